//! Prints the files in `examples/`, and then every change, until Ctrl-C. It misses none when machines die.
//!
//! `GOSSAMER_TOKEN=… cargo run -p gossamer-client --example watch`

use anyhow::Context;
use gossamer_client::{Client, Watch, What};

#[tokio::main]
pub(crate) async fn main() -> anyhow::Result<()> {
    let token = std::env::var("GOSSAMER_TOKEN").context("set GOSSAMER_TOKEN to a token or a key")?;
    let client = Client::connect(&token).await?;
    let mut watch = Watch::new(&client, "examples/", None)?;
    watch.list().await?;
    while let Some(info) = watch.listed().await? {
        println!("found {}", info.name);
    }
    loop {
        for change in watch.next().await?.changes {
            match change.what {
                What::Created(info) => println!("created {}", info.name),
                What::Replaced(info) => println!("replaced {}", info.name),
                What::Removed { name, .. } => println!("removed {name}"),
            }
        }
    }
}
