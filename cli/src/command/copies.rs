//! `gossamer node drain`.

use std::time::Duration;

use gossamer_client::{Client, DrainProgress};
use gossamer_proto::limits::CLIENT_PATIENCE;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::{client, nodes};
use crate::args::Common;
use crate::failure::{FAILED, Failure, UNAVAILABLE};
use crate::show::{self, size, tell};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time between two lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// The result in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Drained {
    id: u64,
    drained: bool,
}

pub(super) async fn drain(common: &Common, node: &str, cancel: bool) -> Result<(), Failure> {
    let (id, client) = (nodes::id_of(common, node).await?, client(common).await?);
    if cancel {
        client.cancel_drain(id).await?;
    } else {
        drain_and_wait(common, &client, id).await?;
    }
    match (common.json, cancel) {
        (true, _) => show::json(&Drained { id, drained: !cancel }),
        (false, true) => show::line(&format!("node {id} stores its share again")),
        (false, false) => {
            show::line(&format!("node {id} is drained; `gossamer node remove {id}` removes it"))
        }
    }
}

async fn drain_and_wait(common: &Common, client: &Client, id: u64) -> Result<(), Failure> {
    let drain = client.drain_node(id).await?;
    let (mut heard, mut told, mut before) = (Instant::now(), Instant::now(), None);
    loop {
        match client.drain_progress(drain).await? {
            DrainProgress::Done => return Ok(()),
            DrainProgress::Cancelled => {
                return Err(Failure::new(FAILED, format!("draining node {id} was cancelled")));
            }
            DrainProgress::Silent if heard.elapsed() > CLIENT_PATIENCE => {
                let why = format!(
                    "node {id} does not respond; the other nodes take over its files anyway, see `gossamer status`"
                );
                return Err(Failure::new(UNAVAILABLE, why));
            }
            DrainProgress::Silent => {}
            DrainProgress::Left(0) if !common.quiet && told.elapsed() >= PROGRESS_INTERVAL => {
                tell!(
                    "gossamer: node {id} waits for one of its disks, which may have more: see `gossamer disk list` there"
                );
                (told, heard) = (Instant::now(), Instant::now());
            }
            DrainProgress::Left(bytes) if !common.quiet && told.elapsed() >= PROGRESS_INTERVAL => {
                let hint = if before.replace(bytes) == Some(bytes) {
                    ", and nothing moves: see `gossamer status`"
                } else {
                    ""
                };
                tell!("gossamer: node {id} has {} left{hint}", size::bytes(bytes));
                (told, heard) = (Instant::now(), Instant::now());
            }
            _ => heard = Instant::now(),
        }
        sleep(POLL_INTERVAL).await;
    }
}
