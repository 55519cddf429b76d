//! Stores bytes, fetches them into the local file `hello.txt`, and stores that file under another name.
//!
//! `GOSSAMER_TOKEN=… cargo run -p gossamer-client --example put_and_get`

use std::path::Path;

use anyhow::Context;
use gossamer_client::{Client, FileSink, FileSource, PutOptions, Silent, World};

#[tokio::main]
pub(crate) async fn main() -> anyhow::Result<()> {
    let token = std::env::var("GOSSAMER_TOKEN").context("set GOSSAMER_TOKEN to a token or a key")?;
    let client = Client::connect(&token).await?;

    let stored = client.put_bytes("examples/hello.txt", "Hello".into(), PutOptions::default()).await?;
    println!("stored {} as version {}", stored.name, stored.version);

    // Files of any size pass through in bounded memory. `Silent` ignores the progress.
    let (world, path) = (World::real(), Path::new("hello.txt"));
    client.get("examples/hello.txt", &mut FileSink::new(&world, path)?, &Silent).await?;
    let source = FileSource::open(&world, path).await?;
    client.put("examples/copy.txt", source, PutOptions::default(), &Silent).await?;

    let (info, content) = client.get_bytes("examples/copy.txt", 1024).await?;
    println!("{} says {}", info.name, String::from_utf8_lossy(&content));
    Ok(())
}
