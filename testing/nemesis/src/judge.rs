//! The verdict: what must hold once every fault has been undone, and what a run must have seen to count.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use gossamer_client::Client;
use gossamer_history::{Call, Condition, Return, content};
use serde::Serialize;
use tokio::time::Instant;

use crate::cluster::{Cluster, WAIT_TIMEOUT, Watch};
use crate::faults::Kind;
use crate::lab::{Host, HostRuntime};
use crate::load::journal::{Counts, Journal};
use crate::load::operation::perform;

/// Every name must be written and read within this time after the last fault.
pub const SERVICE_TIMEOUT: Duration = Duration::from_secs(10);

/// What happened in a run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Coverage {
    /// Cuts that left the leader on the side of the majority.
    pub leader_in_majority: usize,
    /// Cuts that left the leader on the side of the minority.
    pub leader_in_minority: usize,
    /// Snapshots that nodes installed from others.
    pub snapshots_installed: usize,
    /// Logs that were truncated because a new leader's log differed.
    pub logs_truncated: usize,
    /// Changes of the set of voters.
    pub voters_changed: usize,
    /// The number of the last Collect entry.
    pub collects: usize,
    /// Bytes that interrupted uploads did not have to send again.
    pub resumed_bytes: u64,
    /// Bytes lost in power losses because they were not synced.
    pub lost_bytes: u64,
    /// The highest term, as a measure of how many elections there were.
    pub term: u64,
}

/// Fails unless every name can be written and read in time; records these operations in the journal.
pub fn check_service(cluster: &Cluster, journal: &std::sync::Arc<Journal>) -> anyhow::Result<()> {
    let runtime = HostRuntime::enter(&cluster.lab, cluster.clients())?;
    let client = cluster.connect(&runtime, 1, SERVICE_TIMEOUT)?.remove(0);
    let names: Vec<String> = journal.names().into_keys().collect();
    let (all, journal) = (names.len(), journal.clone());
    let done = runtime.run(async move {
        let both = names.into_iter().map(|name| {
            let (client, journal) = (client.clone(), journal.clone());
            tokio::spawn(async move { write_and_read(&client, &journal, &name).await })
        });
        let both: Vec<_> = both.collect();
        tokio::time::timeout(SERVICE_TIMEOUT, async move {
            for one in both {
                one.await??;
            }
            anyhow::Ok(())
        })
        .await
    });
    done.with_context(|| {
        format!("a write and a read of each of {all} names took longer than {SERVICE_TIMEOUT:?}")
    })?
}

async fn write_and_read(client: &Client, journal: &Journal, name: &str) -> anyhow::Result<()> {
    // Only small files, because all names are written at the same time.
    let mut value = journal.value();
    while content::is_large(value) {
        value = journal.value();
    }
    let put = Call::Put { value, condition: Condition::None };
    let outcome = perform(client, journal, name, put, None).await;
    ensure!(matches!(outcome, Return::Written(_)), "a write of {name} after all was mended: {outcome:?}");
    let outcome = perform(client, journal, name, Call::Get, None).await;
    ensure!(matches!(outcome, Return::Found { .. }), "a read of {name} after all was mended: {outcome:?}");
    Ok(())
}

/// Fails unless all nodes run, are up to date and hold every chunk, and no process panicked. If a disk was damaged (`rotten`),
/// verifying may first have to find and repair the damage.
pub fn check_nodes(cluster: &Cluster, watch: &Watch, rotten: bool) -> anyhow::Result<()> {
    let nodes = cluster.first_nodes();
    for host in &nodes {
        ensure!(cluster.has_node(*host), "the node of {host} ended: {}", log_tail(cluster, *host));
    }
    watch.complete(nodes.len(), WAIT_TIMEOUT)?;
    let runtime = HostRuntime::enter(&cluster.lab, cluster.clients())?;
    let client = cluster.connect(&runtime, 1, WAIT_TIMEOUT)?.remove(0);
    let begun = Instant::now();
    loop {
        let client = client.clone();
        let report = runtime.run(async move { client.verify(&mut |_| {}).await })?;
        if report.is_clean() && report.nodes.len() >= nodes.len() {
            break;
        }
        ensure!(rotten && begun.elapsed() < WAIT_TIMEOUT, "not all are whole: {report:?}");
    }
    for (host, log) in logs(cluster) {
        let panic = panic(&log);
        ensure!(panic.is_none(), "{host}: {}", panic.unwrap_or_default());
    }
    Ok(())
}

/// The first unexpected panic in a log. Two kinds of panics in sled are expected: on opening a damaged catalogue, which the node reports
/// and then rebuilds; and on closing after a failed sync, which is harmless because the node is exiting for that very reason.
fn panic(log: &str) -> Option<&str> {
    let mut caught =
        log.matches("built anew error=the catalogue: the catalogue's store: it panicked").count();
    let why = log.lines().skip(1).chain([""]);
    let mut panics = log.lines().zip(why).filter(|(line, _)| line.contains("panicked at"));
    let panic = panics.find(|(line, why)| {
        let is_sled = line.contains("/sled-");
        let is_caught = is_sled && !why.contains(DISK_ERROR_TEXT) && caught > 0;
        caught -= usize::from(is_caught);
        !(is_caught || is_sled && why.contains(DISK_ERROR_TEXT))
    });
    panic.map(|(line, _)| line)
}

/// The error text of an I/O error that the disk was told to return.
const DISK_ERROR_TEXT: &str = "Os { code: 5,";

fn log_tail(cluster: &Cluster, host: Host) -> String {
    let log = cluster.node_log(host);
    let lines: Vec<&str> = log.lines().collect();
    lines[lines.len().saturating_sub(5)..].join(" | ")
}

/// The logs of all programs on all hosts.
fn logs(cluster: &Cluster) -> Vec<(Host, String)> {
    let hosts = (1..=cluster.clients().0).map(Host);
    let named =
        hosts.flat_map(|host| ["up", "node", "queue"].map(|name| (host, cluster.lab.log(host, name))));
    named.collect()
}

/// Collects the coverage of a run from the logs and the faults.
pub fn coverage(
    cluster: &Cluster,
    watch: &Watch,
    faults: &BTreeMap<Kind, usize>,
    journal: &Journal,
) -> Coverage {
    use Kind::{Deaf, IsolateFollower, IsolateLeader, MajorityWithLeader, MinorityWithLeader, Mute};
    let logs = logs(cluster);
    let said =
        |what: &str| logs.iter().map(|(_, log)| log.lines().filter(|line| line.contains(what)).count()).sum();
    let times = |kinds: &[Kind]| kinds.iter().filter_map(|kind| faults.get(kind)).sum();
    Coverage {
        leader_in_majority: times(&[IsolateFollower, MajorityWithLeader]),
        leader_in_minority: times(&[IsolateLeader, MinorityWithLeader, Mute, Deaf]),
        snapshots_installed: said("snapshot installed"),
        logs_truncated: said("the log is truncated"),
        voters_changed: said("changing the voters"),
        collects: logs.iter().filter_map(|(_, log)| last_collect(log)).max().unwrap_or(0),
        resumed_bytes: journal.resumed_bytes(),
        lost_bytes: cluster.lost_bytes(),
        term: watch.poll().reports().map(|(_, report)| report.term).max().unwrap_or(0),
    }
}

/// The number of the last Collect entry that a log mentions.
fn last_collect(log: &str) -> Option<usize> {
    let line = log.lines().rev().find(|line| line.contains("since this collect"))?;
    let digits = line.rsplit_once("number=")?.1.split_whitespace().next()?;
    digits.parse().ok()
}

impl Coverage {
    /// Fails if the run lacks something that every long run must have seen.
    pub fn is_complete(&self) -> anyhow::Result<()> {
        let Coverage { leader_in_majority, leader_in_minority, snapshots_installed, .. } = *self;
        let seen = [
            ("a leader in the majority", leader_in_majority),
            ("a leader in the minority", leader_in_minority),
            ("a snapshot installed", snapshots_installed),
            ("a log truncated", self.logs_truncated),
            ("the voters changed", self.voters_changed),
            ("a collect", self.collects),
            ("a resumed upload", self.resumed_bytes as usize),
            ("un-synced bytes lost with the power", self.lost_bytes as usize),
        ];
        for (what, times) in seen {
            ensure!(times > 0, "the run shows nothing: never {what}");
        }
        Ok(())
    }
}

/// Fails unless some operation succeeded, and at least one of them while something was broken.
pub fn check_not_vacuous(counts: Counts) -> anyhow::Result<()> {
    ensure!(counts.ok > 0, "the run shows nothing: no operation succeeded");
    ensure!(counts.despite > 0, "the run shows nothing: no operation succeeded while something was broken");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::panic;

    /// As many panics of sled are forgiven as the node has reported; no others are.
    #[test]
    fn panics() {
        let sled = "thread 'a' panicked at /src/sled-0.34.7/src/x.rs:6:1:\n";
        let told = "WARN the catalogue cannot be used and is built anew error=the catalogue: the catalogue's store: it panicked\n";
        let ours = "thread 'a' panicked at cluster-node/src/y.rs:6:1:\n";
        let disk = "called `Result::unwrap()` on an `Err` value: Os { code: 5, kind: Uncategorized }\n";
        assert_eq!(panic(&[sled, disk, sled, told].concat()), None);
        assert_eq!(panic(&[ours, disk].concat()), Some(ours.trim()));
        assert_eq!(panic(&[sled, told].concat()), None);
        assert_eq!(panic(&[sled, told, sled].concat()), Some(sled.trim()));
        assert_eq!(panic(&[told, ours].concat()), Some(ours.trim()));
    }
}
