//! What changes of large files cost, in bytes and log entries.

use anyhow::Result;
use gossamer_client::{Bytes, Client};
use gossamer_mount::stand_in::StandIn;

use crate::{configure, start_machine};

/// Returns the index of a new log entry.
async fn add_log_entry(client: &Client) -> Result<u64> {
    Ok(client.put_bytes("other/mark", Bytes::new(), Default::default()).await?.version)
}

/// The other entries renew the reservation.
#[test]
fn a_commit_of_a_database_is_one_log_entry() {
    const COMMITS: u8 = 40;
    let machine = start_machine();
    let test = async {
        let kernel = StandIn::start(&machine.client, configure("try/")).await?;
        let log = kernel.create("log").await?;
        kernel.truncate(&log, 16 << 20).await?;
        kernel.sync(&log).await?;
        let before = add_log_entry(&machine.client).await?;
        for commit in 1..=COMMITS {
            kernel.write(&log, 0, vec![commit; 8192].into()).await?;
            kernel.sync(&log).await?;
        }
        kernel.wait_until_idle().await;
        let entries = add_log_entry(&machine.client).await? - before;
        assert!(entries < u64::from(COMMITS) * 3 / 2, "{entries} entries");
        anyhow::Ok(())
    };
    machine.waiter.wait(Box::pin(test)).unwrap();
}
