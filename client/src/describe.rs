//! Describes the cluster as its queue servers know it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::health::{connected_reports, unheard};
use gossamer_proto::limits::RPC;
use gossamer_proto::report::outage;
use gossamer_proto::report::outdated::OutdatedCluster;
use gossamer_proto::transport::channel::rpc_result;
use gossamer_proto::transport::patience;
use gossamer_proto::v1::door_client::DoorClient;
use gossamer_proto::v1::{Code, DescribeRequest, Description, Failure, NodeReport, NodeState};
use gossamer_world::network::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use crate::queue_servers::{QueueServers, TargetedChannel, reported_addresses};
use crate::retry::AskError;
use crate::{Client, Progress};

/// How long the other queue servers have to report on nodes that the first one does not hear.
const OTHER_SERVERS_TIMEOUT: Duration = Duration::from_millis(250);
/// How long the queue servers have to answer a [survey](Client::survey). Only their answers reveal another cluster with the same token.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(1);

/// How a description is made.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Inquiry {
    /// From the last reports that one queue server has.
    Brief,
    /// From fresh reports. Other queue servers are asked about members that the first does not hear.
    Whole,
    /// As `Whole`, but from the last reports, so that the heartbeats of an idle cluster stay slow.
    Passive,
}

impl Inquiry {
    fn to_request(self) -> DescribeRequest {
        DescribeRequest {
            at_once: self != Inquiry::Whole,
            is_routine: self == Inquiry::Passive,
            ..DescribeRequest::default()
        }
    }
}

impl Client {
    /// Members, queues and the position of the log, as known to the first queue server that answers. A queue server that knows nodes is
    /// preferred to one that knows none. Other queue servers are asked about members that it does not hear.
    pub async fn describe(&self) -> Result<Description, AskError> {
        self.description(&*self.0.progress).await
    }

    /// As [`Client::describe`], but asks nobody about members that the queue server does not hear, and so never waits for a dead machine.
    pub async fn describe_briefly(&self) -> Result<Description, AskError> {
        self.describe_with_retries(&*self.0.progress, Inquiry::Brief).await
    }

    /// As [`Client::describe`], for callers that ask all the time. It does not make an idle cluster busy, whose reports may be a second old.
    pub async fn describe_passively(&self) -> Result<Description, AskError> {
        self.describe_with_retries(&*self.0.progress, Inquiry::Passive).await
    }

    /// What all queue servers of this epoch know together, asked once and without making an idle cluster busy. `None` if none answers.
    pub async fn describe_routinely(&self, epoch: u64) -> Option<Description> {
        let request = DescribeRequest { at_once: true, is_routine: true, is_confidential: true };
        let mut all = ask_all(self.0.queue_servers.clients(), request, SURVEY_TIMEOUT).await;
        all.retain(|description| description.epoch == epoch);
        all.sort_by_key(|description| Reverse(rate_knowledge(description)));
        let mut all = all.into_iter();
        let mut best = all.next()?;
        for other in all {
            merge(&mut best, other);
        }
        self.0.queue_servers.learn_from(&best);
        Some(best)
    }

    /// Names the buckets, applications and persons that the concerns of a description are about, if this client has the token.
    pub async fn add_names(&self, description: &mut Description) {
        let has_nameless = |report: &NodeReport| {
            report.quotas.is_some_and(|quotas| quotas.full + quotas.nearly_full > 0)
                || !report.applications.is_empty()
                || report.smb.is_some()
        };
        let Some(best) = outage::best_informed(description).filter(|best| has_nameless(best)) else { return };
        let id = best.id;
        let request = DescribeRequest { at_once: true, is_confidential: true, ..DescribeRequest::default() };
        let ask = |(_, mut client): (String, DoorClient<TargetedChannel>)| async move {
            timeout(SURVEY_TIMEOUT, client.describe(request)).await.ok()?.ok()
        };
        let mut answers: FuturesUnordered<_> = self.0.queue_servers.clients().map(ask).collect();
        while let Some(answer) = answers.next().await {
            let other = answer.map(tonic::Response::into_inner).filter(|it| it.epoch == description.epoch);
            let Some(named) = other.iter().flat_map(connected_reports).find(|it| it.id == id) else {
                continue;
            };
            let reports = description.nodes.iter_mut().filter_map(|state| state.report.as_mut());
            for report in reports.filter(|report| report.id == id) {
                // The counts have to be those of the names.
                report.quotas = named.quotas;
                report.confidential.clone_from(&named.confidential);
            }
            return;
        }
    }

    /// Asks all queue servers, and adds to `description` the leaders of other clusters with the same token. Such clusters exist if one part
    /// of a cluster was recovered without the rest.
    pub async fn survey(&self, description: &mut Description) {
        let clients = self.0.queue_servers.clients_also_at(&description.apart);
        let mut others = ask_all(clients, DescribeRequest::default(), SURVEY_TIMEOUT).await;
        others.retain(|other| other.cluster_id == description.cluster_id);
        let apart = others.iter().filter(|other| other.epoch != description.epoch);
        let leaders: BTreeMap<_, _> =
            apart.filter_map(|other| Some((other.epoch, outage::leader(other)?))).collect();
        // The queue server may reach a cluster that this client does not.
        if !leaders.is_empty() {
            description.leaders_beside = leaders.into_values().cloned().collect();
        }
    }

    /// Addresses of the cluster's queue servers, as reported by its connected nodes.
    pub async fn queue_servers(&self) -> Result<Vec<String>, AskError> {
        let described = self.describe_with_retries(&*self.0.progress, Inquiry::Brief).await?;
        Ok(reported_addresses(&described))
    }

    /// Adds queue servers to use if the configured ones fail. Queue servers that the cluster reports are added automatically.
    pub fn learn(&self, queue_servers: &[String]) {
        self.0.queue_servers.learn(queue_servers);
    }

    /// The epoch of the cluster that this client uses, if known: after a recovery there may be two clusters. If an epoch is set, the client
    /// uses the other cluster only if this one does not answer, and the other has not seen it with a leader for 90 s.
    pub fn epoch(&self) -> &watch::Sender<Option<u64>> {
        self.0.queue_servers.epoch()
    }

    pub(crate) async fn description(&self, progress: &dyn Progress) -> Result<Description, AskError> {
        self.describe_with_retries(progress, Inquiry::Whole).await
    }

    pub(crate) async fn describe_with_retries(
        &self,
        progress: &dyn Progress,
        inquiry: Inquiry,
    ) -> Result<Description, AskError> {
        let mut budget = self.budget(progress, "ask for the state of the cluster".to_owned());
        loop {
            let why = match budget.explaining(describe_once(&self.0.queue_servers, inquiry)).await {
                Ok(description) => {
                    self.0.operations.heard(description.known_index);
                    return Ok(description);
                }
                Err(failure) => failure,
            };
            if why.code() == Code::Refused {
                return Err(budget.failed(why));
            }
            budget.wait(&why).await?;
        }
    }
}

/// Among queue servers that are cut off, the one that hears the leader, or else the most nodes, knows best.
pub(crate) fn rate_knowledge(description: &Description) -> (bool, usize) {
    let heard = description.nodes.iter().filter(|state| outage::is_heard(state)).count();
    (outage::leader(description).is_some(), heard)
}

/// Asks the queue servers one after the other, until one of them reports a node. Asking the other queue servers about members that
/// this one does not hear takes up to [`OTHER_SERVERS_TIMEOUT`] if a server is down. After a recovery two clusters may
/// answer: the one that this client used last is preferred.
pub(crate) fn describe_once(
    queue_servers: &QueueServers,
    inquiry: Inquiry,
) -> BoxFuture<'_, Result<Description, Failure>> {
    Box::pin(async move {
        let mut without_nodes = None;
        let mut refusals = Vec::new();
        for (addr, mut client) in queue_servers.clients() {
            let answer = patience::within(RPC, client.describe(inquiry.to_request())).await;
            match rpc_result(answer) {
                Ok(answer) if !answer.get_ref().nodes.is_empty() => {
                    if !refusals.is_empty() && queue_servers.is_configured(&addr) {
                        queue_servers.continue_at(&addr);
                    }
                    let mut description = answer.into_inner();
                    let last = *queue_servers.epoch().borrow();
                    if let Some(last) = last.filter(|last| *last != description.epoch) {
                        let clients = queue_servers.clients();
                        let mut others =
                            ask_all(clients, DescribeRequest::default(), OTHER_SERVERS_TIMEOUT).await;
                        others.retain(|other| other.epoch == last && outage::leader(other).is_some());
                        description = others.pop().unwrap_or(description);
                    }
                    if let Some(outdated) = OutdatedCluster::find(&description) {
                        return Err(Failure::new(Code::Refused, outdated.to_string()));
                    }
                    queue_servers.learn_from(&description);
                    if inquiry != Inquiry::Brief {
                        add_unheard_members(&mut description, queue_servers, &addr).await;
                    }
                    return Ok(description);
                }
                Ok(answer) => without_nodes = Some(answer.into_inner()),
                Err(_) if !queue_servers.is_configured(&addr) => {}
                Err(failure) => refusals.push(queue_servers.why_unanswered(&addr, &failure.message)),
            }
        }
        match without_nodes {
            Some(description) => Ok(description),
            None => Err(queue_servers.no_server_failure(&refusals).await),
        }
    })
}

/// Asks these queue servers at once, and returns the descriptions that arrive in time.
async fn ask_all(
    queue_servers: impl Iterator<Item = (String, DoorClient<TargetedChannel>)>,
    request: DescribeRequest,
    within: Duration,
) -> Vec<Description> {
    let asked = queue_servers
        .map(|(_, mut client)| async move { timeout(within, client.describe(request)).await.ok()?.ok() });
    join_all(asked).await.into_iter().flatten().map(tonic::Response::into_inner).collect()
}

/// Adds what the other queue servers know of members that the one at `asked` does not hear.
async fn add_unheard_members(description: &mut Description, queue_servers: &QueueServers, asked: &str) {
    if unheard(description).is_empty() {
        return;
    }
    let others = queue_servers.clients().filter(|(addr, _)| addr != asked);
    let mut answers: FuturesUnordered<_> = others
        .map(|(_, mut client)| async move { client.describe(DescribeRequest::default()).await })
        .collect();
    let deadline = Instant::now() + OTHER_SERVERS_TIMEOUT;
    while let Ok(Some(answer)) = timeout_at(deadline, answers.next()).await {
        if let Ok(answer) = answer {
            merge(description, answer.into_inner());
            if unheard(description).is_empty() {
                return;
            }
        }
    }
}

/// Takes over the entries for which `other` has newer information.
fn merge(description: &mut Description, other: Description) {
    if (&other.cluster_id, other.epoch) != (&description.cluster_id, description.epoch) {
        return;
    }
    description.known_index = description.known_index.max(other.known_index);
    description.remembered_names.extend(other.remembered_names);
    merge_nodes(&mut description.nodes, other.nodes);
    merge_nodes(&mut description.far, other.far);
}

fn merge_nodes(nodes: &mut Vec<NodeState>, others: Vec<NodeState>) {
    let id = |state: &NodeState| state.report.as_ref().map_or(0, |report| report.id);
    for state in others {
        match nodes.iter_mut().find(|known| id(known) == id(&state)) {
            Some(known) if (known.connected, state.age_ms) >= (state.connected, known.age_ms) => {}
            Some(known) => *known = state,
            None => nodes.push(state),
        }
    }
    nodes.sort_by_key(id);
}

#[cfg(test)]
mod tests {
    use gossamer_proto::health::{heard, is_incomplete};
    use gossamer_proto::v1::QueueState;

    use super::*;

    fn state(id: u64, connected: bool, leader: u64) -> NodeState {
        let voters = vec![1, 2, 3];
        let report =
            NodeReport { id, voters, leader, leading: leader == id, term: 4, ..NodeReport::default() };
        NodeState { report: Some(report), age_ms: if connected { 50 } else { 60_000 }, connected }
    }

    fn description(nodes: Vec<NodeState>) -> Description {
        let queue = Some(QueueState { uptime_ms: 60_000, ..QueueState::default() });
        Description { nodes, queue, ..Description::default() }
    }

    /// A description is incomplete if the queue server hears only a follower of a leader that it does not hear. It is complete if the queue
    /// server hears the leader, or if its nodes have no leader.
    #[test]
    fn incomplete() {
        let one = description(vec![state(2, true, 1)]);
        assert!(is_incomplete(&one) && unheard(&one) == [1, 3]);
        let mut led = description(vec![state(1, true, 1), state(2, true, 1)]);
        assert!(!is_incomplete(&led) && unheard(&led) == [3] && !heard(&led).contains(&3));
        led.nodes[0].report.as_mut().unwrap().heard = vec![2, 3];
        assert!(heard(&led).contains(&3) && is_incomplete(&led));
        led.nodes.push(state(3, false, 1));
        assert!(is_incomplete(&led));
        led.nodes[2].age_ms = 900;
        assert!(!is_incomplete(&led), "it has just died");
        let mut alone = description(vec![state(2, true, 0)]);
        assert!(!is_incomplete(&alone));
        alone.queue.as_mut().unwrap().uptime_ms = 200;
        assert!(is_incomplete(&alone), "the others may be on their way");
    }

    /// If two queue servers know a node, the one that hears it counts, or else the one that heard it last.
    #[test]
    fn together() {
        let mut here = description(vec![state(2, true, 1), state(3, false, 1)]);
        let mut there = description(vec![state(1, true, 1), state(2, false, 0), state(3, false, 1)]);
        there.nodes[2].age_ms = 7;
        merge(&mut here, there);
        let known: Vec<_> = here.nodes.iter().map(|node| (node.connected, node.age_ms)).collect();
        assert_eq!(known, [(true, 50), (true, 50), (false, 7)]);
        assert_eq!(unheard(&here), [3]);
    }
}
