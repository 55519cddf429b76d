//! The requests of one client.

use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context, ensure};
use bytes::Bytes;
use gossamer_client::{Client, PutOptions};
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_s3_client::{self as s3, Method, Request, Store};

use crate::cluster::Cluster;
use crate::lab::{Host, HostRuntime};

/// The bucket, and the id of its key.
const BUCKET: &str = "load";
const READ_NAME: &str = "load/read";
const SMALL_BYTES: usize = 4 << 10;
const LARGE_BYTES: usize = 4 << 20;
/// More than the connections that a gateway serves for one address.
const FLOOD_CLIENTS: usize = 3300;

static NEXT_FILE: AtomicU64 = AtomicU64::new(1);

/// What all clients do. Small files have 4 KiB, and large ones 4 MiB.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Work {
    /// Store small files with the client library.
    SmallPuts,
    /// Read a small file with it.
    SmallGets,
    /// Store large files with it.
    LargePuts,
    /// Store small files at one S3 gateway, without retries.
    S3Puts,
    /// The same with so many clients that the gateway has to refuse some.
    S3Flood,
}

pub(super) enum Outcome {
    Answered,
    Refused,
}

pub(super) enum Worker {
    Put { client: Client, bytes: usize },
    Get(Client),
    S3(Box<Store>),
}

impl Work {
    /// Over how many hosts the clients are spread. Servers limit what a single address gets.
    pub fn hosts(self) -> u8 {
        if self == Work::S3Flood { 1 } else { 4 }
    }

    /// The fewest clients of the overload.
    pub(super) fn min_clients(self) -> usize {
        if self == Work::S3Flood { FLOOD_CLIENTS } else { 0 }
    }
}

/// Stores the file that is read, and returns the secret of a new S3 key.
pub(super) fn prepare(cluster: &Cluster, runtime: &HostRuntime) -> anyhow::Result<String> {
    let key = cluster
        .command(cluster.clients(), &["key", "add", BUCKET, "--id", BUCKET, "--own", "/", "--json"])?;
    let key = key.json().pop().context(key.stderr)?;
    let client = cluster.connect(runtime, 1, Cluster::CLIENT_PATIENCE)?.remove(0);
    runtime.run(async move {
        client.put_bytes(READ_NAME, content(0, SMALL_BYTES), PutOptions::default()).await
    })?;
    Ok(key["secret"].as_str().context("the key has no secret")?.to_owned())
}

impl Worker {
    /// Does not connect yet.
    pub(super) fn new(
        cluster: &Cluster,
        runtime: &HostRuntime,
        work: Work,
        number: usize,
        secret: &str,
    ) -> anyhow::Result<Self> {
        let client = || {
            let mut queues = cluster.queues();
            queues.rotate_left(number % cluster.queues().len());
            let config = cluster.config(&queues, Cluster::CLIENT_PATIENCE);
            runtime.run(async { Client::new(config) })
        };
        Ok(match work {
            Work::SmallPuts => Worker::Put { client: client()?, bytes: SMALL_BYTES },
            Work::LargePuts => Worker::Put { client: client()?, bytes: LARGE_BYTES },
            Work::SmallGets => Worker::Get(client()?),
            Work::S3Puts | Work::S3Flood => {
                let (endpoint, _) =
                    s3::Endpoint::parse(&format!("http://{}:4070", cluster.lab.address(Host(1))))?;
                let credentials =
                    Some(s3::Credentials { id: BUCKET.into(), secret: secret.into(), session_token: None });
                Worker::S3(runtime.run(Store::new(s3::Config::new(endpoint, credentials)))?.into())
            }
        })
    }

    pub(super) async fn request(&self) -> anyhow::Result<Outcome> {
        let file = NEXT_FILE.fetch_add(1, Ordering::Relaxed);
        match self {
            Worker::Put { client, bytes } => {
                client
                    .put_bytes(&format!("{BUCKET}/{file}"), content(file, *bytes), PutOptions::default())
                    .await?;
            }
            Worker::Get(client) => {
                let (_, found) = client.get_bytes(READ_NAME, SMALL_BYTES as u64).await?;
                ensure!(found == content(0, SMALL_BYTES), "wrong content");
            }
            Worker::S3(store) => {
                let put =
                    Request::new(Method::PUT, BUCKET, &file.to_string()).body(content(file, SMALL_BYTES));
                match store.call(&put).await {
                    Err(error) if error.code() == s3::Code::SlowDown => return Ok(Outcome::Refused),
                    answer => answer?,
                };
            }
        }
        Ok(Outcome::Answered)
    }
}

/// Every chunk of every file is different, because equal chunks are stored once.
fn content(file: u64, bytes: usize) -> Bytes {
    let mut content = vec![0; bytes];
    for (number, chunk) in (0..).zip(content.chunks_mut(CHUNK_BYTES)) {
        chunk[..16].copy_from_slice([file, number].map(u64::to_le_bytes).as_flattened());
    }
    content.into()
}
