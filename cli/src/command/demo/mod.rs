//! `gossamer demo`: stores and reads files on real processes, and kills the leader in the middle.

mod cluster;
mod large;
mod small;

use std::path::PathBuf;

use gossamer_client::Client;
use gossamer_proto::hex;
use tokio::time::Instant;

use crate::args::Common;
use crate::failure::{FAILED, Failure};
use crate::show::{size, tell};
use cluster::Cluster;
use large::LargeFile;

const NODES: usize = 3;

/// Reports the demo's steps as they happen.
pub(super) struct Narrator {
    began: Instant,
}

impl Narrator {
    /// Prints a line with the time since the start. It goes to standard error, as the demo has no data to output.
    pub(super) fn tell(&self, what: impl std::fmt::Display) {
        tell!("{:7.2} s  {what}", self.began.elapsed().as_secs_f64());
    }
}

/// Size, time and rate, such as `1.5 GiB in 2.00 s, 768 MB/s`.
pub(super) fn rate(bytes: u64, began: Instant) -> String {
    let seconds = began.elapsed().as_secs_f64();
    format!("{} in {seconds:.2} s, {:.0} MB/s", size::bytes(bytes), bytes as f64 / 1e6 / seconds)
}

/// The failure for a check of the demo that does not hold.
pub(super) fn broken(what: impl std::fmt::Display) -> Failure {
    Failure::new(FAILED, format!("demo: {what}"))
}

pub(super) async fn run(common: &Common, file: Option<PathBuf>) -> Result<(), Failure> {
    let file = file.map(large::check).transpose()?;
    let narrator = Narrator { began: Instant::now() };
    let mut cluster = Cluster::start(&narrator).await?;
    let ended = show(common, &narrator, &mut cluster, file).await;
    if let Err(failure) = &ended {
        narrator.tell(format_args!("FAILED: {}", failure.message));
        cluster.tell_logs();
    }
    cluster.clean_up(&narrator).await?;
    if ended.is_ok() {
        narrator.tell("all bytes were correct");
    }
    ended
}

async fn show(
    common: &Common,
    narrator: &Narrator,
    cluster: &mut Cluster,
    file: Option<LargeFile>,
) -> Result<(), Failure> {
    let client = cluster.client(common)?;
    let status = super::status::wait_for(&cluster.common(common), &client, NODES).await?;
    narrator.tell(format_args!("ready: {} voters", status.voters));
    let small = small::put(narrator, &client).await?;
    let large = file.map_or_else(|| large::make(narrator, cluster.dir()), Ok)?;
    large::put_over_a_killed_leader(narrator, &client, cluster, &large).await?;
    small::get(narrator, &client, &small).await?;
    large::get(narrator, &client, cluster.dir(), &large).await?;
    cluster.restart_killed(narrator)?;
    // A node that has just started reports nothing as missing, because it does not yet know of the later writes. So this also waits until
    // the node has applied everything that was written in the meantime.
    super::status::wait_until_caught_up(&cluster.common(common), &client, NODES).await?;
    narrator.tell("the killed node is back, and holds everything again");
    verify(narrator, &client).await
}

async fn verify(narrator: &Narrator, client: &Client) -> Result<(), Failure> {
    let report =
        client.verify(&mut |_| {}).await.map_err(|error| Failure::of("verify", error.kind(), &error))?;
    for node in &report.nodes {
        if let Some(error) = &node.failure {
            return Err(broken(format_args!("node {} could not be verified: {error}", node.node)));
        }
        if let Some(bad) = node.bad.first() {
            return Err(broken(format_args!(
                "node {} has a bad chunk: {} {}",
                node.node,
                hex(&bad.hash),
                bad.reason
            )));
        }
        if node.digest.is_empty() || node.digest != report.nodes[0].digest {
            return Err(broken(format_args!("the catalogue of node {} differs", node.node)));
        }
    }
    if report.nodes.len() != NODES {
        return Err(broken(format_args!("{} nodes were verified, not {NODES}", report.nodes.len())));
    }
    let bytes = size::bytes(report.nodes.iter().map(|node| node.checked_bytes).sum());
    narrator.tell(format_args!(
        "verified: {NODES} equal catalogues at log index {}, {bytes} re-read from disk and hashed",
        report.index
    ));
    Ok(())
}
