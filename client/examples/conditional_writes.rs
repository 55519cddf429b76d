//! Adds one to a counter. Many programs can do that at once, and none overwrites what another has added.
//!
//! `GOSSAMER_TOKEN=… cargo run -p gossamer-client --example conditional_writes`

use anyhow::Context;
use gossamer_client::{Client, Condition, Kind, PutOptions};

const COUNTER: &str = "examples/counter";
const MAX_ATTEMPTS: usize = 100;

#[tokio::main]
pub(crate) async fn main() -> anyhow::Result<()> {
    let token = std::env::var("GOSSAMER_TOKEN").context("set GOSSAMER_TOKEN to a token or a key")?;
    let client = Client::connect(&token).await?;
    for _ in 0..MAX_ATTEMPTS {
        let (next, condition) = match client.get_bytes(COUNTER, 20).await {
            Ok((info, text)) => {
                (str::from_utf8(&text)?.parse::<u64>()? + 1, Condition::IfVersion(info.version))
            }
            Err(error) if error.kind() == Kind::NotFound => (1, Condition::IfAbsent),
            Err(error) => return Err(error.into()),
        };
        let options = PutOptions { condition: Some(condition), ..PutOptions::default() };
        match client.put_bytes(COUNTER, next.to_string().into(), options).await {
            Ok(_) => {
                println!("counted to {next}");
                return Ok(());
            }
            // Another program was quicker, and nothing was written.
            Err(error) if error.kind() == Kind::Condition => {}
            // After `Kind::Unknown` the write may have happened, so another attempt might count twice.
            Err(error) => return Err(error.into()),
        }
    }
    anyhow::bail!("others were quicker each time")
}
