//! Waits until the cluster is ready.

use std::time::Duration;

use gossamer_client::Client;
use tokio::time::Instant;

use super::{Status, look};
use crate::args::Common;
use crate::failure::{Failure, UNAVAILABLE};
use crate::show::inform;

/// How often the status is checked while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until there is a leader, `voters` are ready and none of them is about to be replaced, but no longer than
/// `--timeout`.
pub(in crate::command) async fn wait_for(
    common: &Common,
    client: &Client,
    voters: usize,
) -> Result<Status, Failure> {
    wait_until(common, client, voters, |_| true).await
}

/// Waits as [`wait_for`] does, and until no node is behind. While others write, that may never be.
pub(in crate::command) async fn wait_until_caught_up(
    common: &Common,
    client: &Client,
    voters: usize,
) -> Result<Status, Failure> {
    wait_until(common, client, voters, |status| status.lag == 0 && status.endangered_chunks == 0).await
}

async fn wait_until(
    common: &Common,
    client: &Client,
    voters: usize,
    more: impl Fn(&Status) -> bool,
) -> Result<Status, Failure> {
    let began = Instant::now();
    let mut seen = String::new();
    loop {
        match look(common, client).await {
            Ok(status) if is_ready(&status, voters) && more(&status) => return Ok(status),
            Ok(status) => {
                let now = match status.leader {
                    None => match &status.outage {
                        Some(outage) => format!("a leader: {outage}"),
                        None => "a leader".to_owned(),
                    },
                    Some(_) if status.voters < voters => {
                        format!("{voters} voters to be ready; {} are", status.voters)
                    }
                    Some(_) if status.changing => "the last change of the voters".to_owned(),
                    Some(_) => "every node to catch up".to_owned(),
                };
                if now != seen {
                    inform!(common, "gossamer: waiting for {now}");
                    seen = now;
                }
            }
            Err(failure) if began.elapsed() >= common.timeout => return Err(failure),
            Err(_) => {}
        }
        if began.elapsed() >= common.timeout {
            let what = format!("after {:?} still waiting for {seen}; see `gossamer nodes`", common.timeout);
            return Err(Failure::new(UNAVAILABLE, what));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Whether there is a leader and enough voters are ready. A cluster whose voters are changing is not ready: those that
/// leave still count, so fewer machines may fail than the number suggests.
pub(super) fn is_ready(status: &Status, voters: usize) -> bool {
    status.leader.is_some() && status.voters >= voters && !status.changing
}
