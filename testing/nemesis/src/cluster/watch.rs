//! What the queue servers know of the nodes: polls all of them at once, and often.

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::Duration;

use anyhow::bail;
use bytes::Bytes;
use gossamer_client::Client;
use gossamer_proto::report::outage;
use gossamer_proto::v1::{Barred, Description, NodeReport};
use tokio::time::Instant;

use super::Cluster;
use crate::lab::{Host, HostRuntime};

/// Timeout for the answer of one queue server.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(400);
/// Older reports say nothing about the present and are ignored.
const MAX_REPORT_AGE: Duration = Duration::from_millis(500);
/// Older reports of diverged nodes are ignored. Such nodes report less often than others.
const MAX_DIVERGED_REPORT_AGE: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Observes a cluster from the clients' host.
pub struct Watch {
    runtime: HostRuntime,
    clients: Vec<Client>,
    hosts: BTreeMap<String, Host>,
}

/// The state of the cluster at one moment.
#[derive(Clone, Debug, Default)]
pub struct Observation {
    /// The newest report of each node that takes part.
    reports: BTreeMap<Host, NodeReport>,
    /// The ids of nodes that have diverged.
    diverged: BTreeMap<Host, u64>,
    /// For each queue server that hears a leader, by its boot nonce: the id and the epoch of its cluster.
    served: BTreeMap<u64, (Bytes, u64)>,
}

impl Watch {
    pub(super) fn new(cluster: &Cluster) -> anyhow::Result<Watch> {
        let runtime = HostRuntime::enter(&cluster.lab, cluster.clients())?;
        let mut clients = Vec::new();
        for host in cluster.queues() {
            let config = cluster.config(&[host], ANSWER_TIMEOUT);
            clients.push(runtime.run(async { Client::new(config) })?);
        }
        let hosts = cluster.nodes().into_iter().map(|host| (cluster.lab.address(host), host)).collect();
        Ok(Watch { runtime, clients, hosts })
    }

    /// The answers of all queue servers that respond.
    pub fn descriptions(&self) -> Vec<Description> {
        let asked: Vec<_> = self
            .clients
            .iter()
            .map(|client| {
                let client = client.clone();
                self.runtime
                    .spawn(async move { tokio::time::timeout(ANSWER_TIMEOUT, client.describe()).await })
            })
            .collect();
        self.runtime.run(async move {
            let mut descriptions = Vec::new();
            for answer in asked {
                if let Ok(Ok(Ok(description))) = answer.await {
                    descriptions.push(description);
                }
            }
            descriptions
        })
    }

    /// Polls the queue servers once.
    pub fn poll(&self) -> Observation {
        let descriptions = self.descriptions();
        let served = descriptions.iter().filter(|description| outage::leader(description).is_some());
        let served = served.map(|description| {
            let cluster = (description.cluster_id.clone(), description.epoch);
            (description.queue.unwrap_or_default().boot_nonce, cluster)
        });
        let served = served.collect();
        let mut diverged = BTreeMap::new();
        let mut freshest: BTreeMap<Host, (u64, NodeReport)> = BTreeMap::new();
        for state in descriptions.into_iter().flat_map(|description| description.nodes) {
            let Some(report) = state.report else { continue };
            let host = report.control_addr.rsplit_once(':').and_then(|(ip, _)| self.hosts.get(ip));
            let (Some(host), age) = (host, state.age_ms) else { continue };
            if report.barred() == Barred::Diverged && u128::from(age) <= MAX_DIVERGED_REPORT_AGE.as_millis() {
                diverged.insert(*host, report.id);
            }
            if !state.connected {
                continue;
            }
            let known = freshest.get(host).is_some_and(|(known, _)| *known <= age);
            if u128::from(age) <= MAX_REPORT_AGE.as_millis() && !known {
                freshest.insert(*host, (age, report));
            }
        }
        let reports: BTreeMap<Host, NodeReport> =
            freshest.into_iter().map(|(host, (_, report))| (host, report)).collect();
        // A host no longer counts as diverged once its node has joined again under a new id.
        diverged.retain(|host, _| !reports.contains_key(host));
        Observation { reports, diverged, served }
    }

    /// Polls until a condition gives a result.
    pub fn until<T>(
        &self,
        what: &str,
        patience: Duration,
        mut condition: impl FnMut(&Observation) -> Option<T>,
    ) -> anyhow::Result<T> {
        let begun = Instant::now();
        loop {
            let seen = self.poll();
            if let Some(so) = condition(&seen) {
                return Ok(so);
            }
            if begun.elapsed() > patience {
                bail!("waited {patience:?} for {what}; what is seen: {seen:?}");
            }
            sleep(POLL_INTERVAL);
        }
    }

    /// The host of the leader; waits until there is one.
    pub fn leader(&self, patience: Duration) -> anyhow::Result<Host> {
        self.until("a leader", patience, Observation::leader)
    }

    /// Waits until at least this many voters report, one of them leads, and all nodes are up to date.
    pub fn settled(&self, voters: usize, patience: Duration) -> anyhow::Result<()> {
        self.until(&format!("{voters} voters, all even"), patience, |seen| {
            seen.is_settled(voters).then_some(())
        })
    }

    /// Waits like [`Watch::settled`], and until every node holds the chunks of all writes before the call. A node that is only settled may
    /// be a few entries behind, and not know yet which chunks it lacks.
    pub fn complete(&self, voters: usize, patience: Duration) -> anyhow::Result<()> {
        // After this, no report from before the call counts any more.
        sleep(MAX_REPORT_AGE);
        let mut written = None;
        self.until(&format!("{voters} voters that hold all that was written"), patience, |seen| {
            let leader = seen.report(seen.leader()?)?;
            let written = *written.get_or_insert(leader.last_log_index);
            let is_applied = seen.reports().all(|(_, report)| report.applied_index >= written);
            (is_applied && seen.is_settled(voters)).then_some(())
        })
    }
}

impl Observation {
    /// The host of the leader with a quorum: of the nodes that claim to lead, the one with the highest term.
    pub fn leader(&self) -> Option<Host> {
        let leaders = self.reports.iter().filter(|(_, report)| report.leading);
        leaders.max_by_key(|(_, report)| report.term).map(|(host, _)| *host)
    }

    /// The newest report of each node that reports.
    pub fn reports(&self) -> impl Iterator<Item = (Host, &NodeReport)> {
        self.reports.iter().map(|(host, report)| (*host, report))
    }

    /// The report of one node.
    pub fn report(&self, host: Host) -> Option<&NodeReport> {
        self.reports.get(&host)
    }

    /// The nodes that say that they have files which their cluster lacks: their hosts and ids.
    pub fn diverged(&self) -> &BTreeMap<Host, u64> {
        &self.diverged
    }

    /// Whether this many queue servers hear a leader, and all of them serve the same cluster.
    pub fn is_one_cluster(&self, queues: usize) -> bool {
        let mut served = self.served.values();
        let first = served.next();
        self.served.len() == queues && served.all(|other| Some(other) == first)
    }

    /// Whether at least this many voters report, one of them leads, and all nodes are up to date.
    pub fn is_settled(&self, voters: usize) -> bool {
        let Some(leader) = self.leader().and_then(|host| self.report(host)) else { return false };
        let here = leader.voters.iter().filter(|id| self.reports.values().any(|report| report.id == **id));
        here.count() >= voters && self.is_caught_up()
    }

    /// Whether one node leads, the voters are not changing, and all nodes that take part are up to date.
    pub fn is_caught_up(&self) -> bool {
        let Some(leader) = self.leader().and_then(|host| self.report(host)) else { return false };
        let last = leader.last_log_index;
        let is_up_to_date = |report: &NodeReport| {
            report.term == leader.term && report.applied_index + 20 > last && report.missing_chunks == 0
        };
        // A node that was wiped keeps its shards for a while, and meanwhile no other one misses them.
        let spread = leader.spread.iter().filter(|spread| spread.copies > 0);
        let mut assignees = spread.flat_map(|spread| &spread.assignees);
        let is_placed = assignees.all(|id| self.reports.values().any(|report| report.id == *id));
        !leader.joint && is_placed && self.reports.values().all(is_up_to_date)
    }
}
