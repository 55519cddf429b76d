//! Puts load on etcd, and prints how fast it was. Reads are linearizable, like Gossamer's.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use bytes::Bytes;
use clap::Parser;
use etcd_client::{Certificate, ConnectOptions, TlsOptions};
use gossamer_load::load::{Client, Load};

/// Puts load on etcd
#[derive(Parser)]
struct Arguments {
    /// Address of a member, e.g. http://127.0.0.1:2379
    endpoint: String,
    /// The member's certificate, for an address with https://
    certificate: Option<PathBuf>,
    #[command(flatten)]
    load: Load,
}

#[derive(Clone)]
struct Etcd(etcd_client::Client);

#[tokio::main]
async fn main() -> Result<()> {
    let Arguments { endpoint, certificate, load } = Arguments::parse();
    let trusted = certificate.map(fs::read).transpose()?.map(Certificate::from_pem);
    let options =
        trusted.map(|trusted| ConnectOptions::new().with_tls(TlsOptions::new().ca_certificate(trusted)));
    // Each client has its own connection: on a shared one they would wait for each other.
    let mut clients = Vec::new();
    for _ in 0..load.concurrency {
        clients.push(Etcd(etcd_client::Client::connect([&endpoint], options.clone()).await?));
    }
    println!("{}", serde_json::to_string(&load.run(&clients).await?)?);
    Ok(())
}

impl Client for Etcd {
    async fn put(&mut self, number: u64, content: Vec<Bytes>) -> Result<()> {
        self.0.put(key(number), content.concat(), None).await?;
        Ok(())
    }

    async fn get(&mut self, number: u64) -> Result<u64> {
        let got = self.0.get(key(number), None).await?;
        let found = got.kvs().first().with_context(|| format!("there is no {}", key(number)))?;
        Ok(found.value().len() as u64)
    }
}

fn key(number: u64) -> String {
    format!("load/{number}")
}
