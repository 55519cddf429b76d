//! Moves one unit from one account to another. Nobody sees it in both or in neither, however many programs do that at once.
//!
//! `GOSSAMER_TOKEN=… cargo run -p gossamer-client --example transactions`

use anyhow::Context;
use gossamer_client::{Client, Condition, Kind, PutOptions, Silent};

const MAX_ATTEMPTS: usize = 100;

#[tokio::main]
pub(crate) async fn main() -> anyhow::Result<()> {
    let token = std::env::var("GOSSAMER_TOKEN").context("set GOSSAMER_TOKEN to a token or a key")?;
    let client = Client::connect(&token).await?;
    for _ in 0..MAX_ATTEMPTS {
        let mut transaction = client.transaction();
        for (account, amount) in [("examples/accounts/anna", -1), ("examples/accounts/ben", 1)] {
            let (balance, unchanged) = read_balance(&client, account).await?;
            let options = PutOptions { condition: Some(unchanged), ..PutOptions::default() };
            transaction.put_bytes(account, (balance + amount).to_string().into(), options);
        }
        transaction.require("examples/accounts/frozen", Condition::IfAbsent);
        match transaction.commit(&Silent).await {
            Ok(committed) => {
                println!("both accounts have version {}", committed.version);
                return Ok(());
            }
            // A condition did not hold, and neither file was written.
            Err(error) if error.kind() == Kind::Condition => {}
            // After `Kind::Unknown` both may have been written, so another attempt might move a second unit.
            Err(error) => return Err(error.into()),
        }
    }
    anyhow::bail!("the accounts are frozen, or others were quicker each time")
}

/// Returns the balance, and the condition that it has not changed.
async fn read_balance(client: &Client, account: &str) -> anyhow::Result<(i64, Condition)> {
    match client.get_bytes(account, 20).await {
        Ok((info, text)) => Ok((str::from_utf8(&text)?.parse()?, Condition::IfVersion(info.version))),
        Err(error) if error.kind() == Kind::NotFound => Ok((0, Condition::IfAbsent)),
        Err(error) => Err(error.into()),
    }
}
