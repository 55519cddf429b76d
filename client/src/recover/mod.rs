//! Recovers a cluster that has lost a majority of its voters for ever.
//!
//! One node goes on alone, with everything that it holds. The other nodes that are left join it by themselves.

mod left;

use std::cmp::Reverse;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_proto::identity::epoch::count;
use gossamer_proto::identity::known_voters::entry_order;
use gossamer_proto::limits::{BEAT, LEADERLESS};
use gossamer_proto::placement::SHARDS;
use gossamer_proto::report::outage::{self, Outage, SilentVoter, is_heard};
use gossamer_proto::transport::channel::{Target, within_rpc};
use gossamer_proto::v1::peer_client::PeerClient;
use gossamer_proto::v1::work_client::WorkClient;
use gossamer_proto::v1::{
    Barred, Code, Description, Failure, KnownVoters, LogId, RecoverAnswer, RecoverRequest,
};
use tokio::time::{Instant, sleep};

use self::left::sort;
pub use self::left::{Holding, Left, Lost, Verdict};
use crate::Client;
use crate::progress::Silent;
use crate::retry::AskError;

/// The reason not to recover a cluster whose voters have older copies of their folders.
const COMES_BACK_MESSAGE: &str = "the machines that do not vote now rejoin automatically; `gossamer status` shows what they are waiting for";

/// Returns whether a person may declare this voter lost. A node with an older copy runs and comes back by itself. One that has diverged
/// never does.
fn is_lost(voter: &SilentVoter) -> bool {
    voter.barred != Barred::Suspended
}

/// Returns whether no voter has to be declared lost.
fn comes_back(silent: &[SilentVoter]) -> bool {
    !silent.iter().any(is_lost)
}

/// A node that runs and does not say what it holds, such as one on a busy machine.
struct QueryFailure {
    node: u64,
    addr: String,
    failure: Failure,
}

/// Splits the answers into what the running nodes hold, and a reason not to recover the cluster. There is such a reason if a node does not
/// answer the question, because it may hold more than all others.
fn split_answers(answers: Vec<Result<Holding, QueryFailure>>) -> (Vec<Holding>, Option<String>) {
    let (mut nodes, mut why) = (Vec::new(), None);
    for answer in answers {
        match answer {
            Ok(node) => nodes.push(node),
            Err(QueryFailure { node, addr, failure }) => {
                let met = failure.message;
                why = Some(format!(
                    "node {node} at {addr} runs, and does not say what it holds, which may be more than the others: {met}. Try again; \
                     stop it if it never answers"
                ));
            }
        }
    }
    (nodes, why)
}

impl Client {
    /// Finds out what is left of the cluster. Changes nothing.
    pub async fn left(&self) -> Result<Left, AskError> {
        let (description, outage) = self.wait_until_settled().await?;
        let cluster =
            Target { cluster: description.cluster_id.clone(), epoch: Some(description.epoch), node: 0 };
        let (silent, voters, refusal) = match outage {
            Some(Outage::NoMajority { last: Some(last), .. }) => {
                let refusal = format!("node {last} led until a moment ago, and others still follow it");
                (Vec::new(), 0, Some(refusal))
            }
            Some(Outage::NoMajority { silent, voters, last: None, .. }) => {
                let refusal = comes_back(&silent).then(|| COMES_BACK_MESSAGE.to_owned());
                (silent, voters, refusal)
            }
            Some(Outage::NoPartner { partner, .. }) => (vec![partner], 1, None),
            Some(outage) => (Vec::new(), 0, Some(outage.to_string())),
            None => {
                let leader = outage::leader(&description).map_or(0, |leader| leader.id);
                (Vec::new(), 0, Some(format!("node {leader} leads, with a majority of the voting machines")))
            }
        };
        let known = self.known_voters(&cluster).await;
        let confirmed = |id: u64| {
            let voter = known
                .voters
                .iter()
                .find(|voter| voter.node_id == id && is_current_epoch(voter.epoch, &cluster));
            voter.and_then(|voter| voter.confirmed)
        };
        let lost = silent.into_iter().filter(is_lost);
        let lost =
            lost.map(|voter| Lost { node: voter.id, addr: voter.addr, confirmed: confirmed(voter.id) });
        let lost = lost.collect();
        let (nodes, unknown) = self.holdings(&description, &known, &cluster).await;
        let (lost_shards, unknown) = match self.lost_shards(&cluster, &nodes).await {
            Ok(shards) => (shards, unknown),
            Err(failure) => (0, split_answers(vec![Err(failure)]).1),
        };
        Ok(Left { nodes, lost, voters, refusal: refusal.or(unknown), cluster, lost_shards })
    }

    /// Judges by the placement of the node that would go on, with the tables that a conversion has yet to leave.
    async fn lost_shards(&self, cluster: &Target, nodes: &[Holding]) -> Result<usize, QueryFailure> {
        if nodes.iter().any(|left| left.is_far) {
            return Ok(0);
        }
        let Some(Holding { node, addr, .. }) = nodes.first().cloned() else { return Ok(0) };
        let answer = self.call_recover(cluster, node, &addr, RecoverRequest::default()).await;
        let placement =
            answer.map_err(|failure| QueryFailure { node, addr, failure })?.placement.unwrap_or_default();
        if nodes.iter().all(|left| placement.is_arbiter(left.node)) {
            return Ok(SHARDS);
        }
        Ok(placement.count_shards_at_risk(|id| nodes.iter().any(|left| left.node == id)))
    }

    /// Returns the state of the cluster, once it is clear whether a leader has a majority. For a moment, queue servers still report a
    /// leader that is gone.
    async fn wait_until_settled(&self) -> Result<(Description, Option<Outage>), AskError> {
        let begun = Instant::now();
        loop {
            let description = self.description(&*self.0.progress).await?;
            let outage = Outage::of(&description);
            let is_clear = match &outage {
                None => is_led_since(&description, begun.elapsed()),
                Some(outage) => !outage.is_passing(),
            };
            if is_clear || begun.elapsed() >= LEADERLESS {
                return Ok((description, outage));
            }
            sleep(BEAT).await;
        }
    }

    /// Returns what the queue servers remember of the voters.
    async fn known_voters(&self, cluster: &Target) -> KnownVoters {
        let asked = self.0.queue_servers.clients().filter_map(|(addr, _)| {
            let channel = self.0.channels.grpc(&addr).ok()?;
            let mut client = WorkClient::with_interceptor(channel, cluster.clone());
            Some(async move { within_rpc(client.recall(KnownVoters::default())).await })
        });
        let mut known = KnownVoters::default();
        for answer in join_all(asked.collect::<Vec<_>>()).await.into_iter().flatten() {
            known.merge(answer.into_inner());
        }
        known
    }

    /// Returns what each running node holds, and the reason if one of them does not say.
    async fn holdings(
        &self,
        description: &Description,
        known: &KnownVoters,
        cluster: &Target,
    ) -> (Vec<Holding>, Option<String>) {
        // A node that takes no part may report an entry that was never committed.
        let reports =
            description.nodes.iter().chain(&description.far).filter_map(|state| state.report.as_ref());
        let reported = reports.filter(|report| report.barred() == Barred::NotBarred);
        let reported = reported.filter_map(|report| report.confirmed);
        let remembered = known.voters.iter().filter(|voter| is_current_epoch(voter.epoch, cluster));
        let remembered = remembered.filter_map(|voter| voter.confirmed);
        let mut committed: Vec<LogId> = remembered.chain(reported).collect();
        let (mut nodes, mut unknown) = (Vec::new(), None);
        // The second question includes what the nodes answered to the first one.
        for _ in 0..2 {
            committed.sort_unstable_by_key(|entry| Reverse(entry_order(entry)));
            committed.dedup();
            (nodes, unknown) = split_answers(self.ask_each(description, cluster, &committed).await);
            committed.extend(nodes.iter().filter_map(|node| node.committed));
        }
        sort(&mut nodes);
        (nodes, unknown)
    }

    /// Asks each connected node which of these entries it has.
    async fn ask_each(
        &self,
        description: &Description,
        cluster: &Target,
        committed: &[LogId],
    ) -> Vec<Result<Holding, QueryFailure>> {
        let heard = description.nodes.iter().chain(&description.far).filter(|state| is_heard(state));
        let asked = heard.filter_map(|state| state.report.as_ref()).map(|report| {
            let (node, addr) = (report.id, report.control_addr.clone());
            let request = RecoverRequest { committed: committed.to_vec(), ..RecoverRequest::default() };
            async move {
                let answer = self.call_recover(cluster, node, &addr, request).await;
                match answer {
                    Ok(RecoverAnswer {
                        held: committed, last, missing_chunks, partnership, last_ms, ..
                    }) => {
                        let is_far = report.far.is_some();
                        let last_ms = Some(last_ms).filter(|ms| *ms > 0);
                        Ok(Holding {
                            node,
                            addr,
                            committed,
                            last,
                            missing_chunks,
                            is_far,
                            partnership,
                            last_ms,
                        })
                    }
                    Err(failure) => Err(QueryFailure { node, addr, failure }),
                }
            }
        });
        join_all(asked.collect::<Vec<_>>()).await
    }

    async fn call_recover(
        &self,
        cluster: &Target,
        node: u64,
        addr: &str,
        request: RecoverRequest,
    ) -> Result<RecoverAnswer, Failure> {
        let channel = self.0.channels.grpc(addr);
        let channel = channel.map_err(|error| Failure::new(Code::Refused, error.to_string()))?;
        let mut peer = PeerClient::with_interceptor(channel, Target { node, ..cluster.clone() });
        Ok(within_rpc(peer.recover(request)).await?.into_inner())
    }

    /// Makes the node that holds most the only voter, and returns once it leads. Changes that only lost voters had are lost.
    pub async fn recover(&self, left: &Left) -> Result<(), AskError> {
        // The usual report, that voters do not answer, would only repeat what the user knows.
        let mut budget = self.budget(&Silent, "recover the cluster".to_owned());
        let refuse = |why: &str| Failure::new(Code::Refused, why);
        if let Some(why) = &left.refusal {
            return Err(budget.failed(refuse(why)));
        }
        let Some(best) = left.nodes.first() else {
            return Err(budget.failed(refuse("no responding node can continue the cluster")));
        };
        let last = left.cluster.epoch.unwrap_or(0);
        let request = RecoverRequest { begin: true, epoch: last, ..RecoverRequest::default() };
        let order = || self.call_recover(&left.cluster, best.node, &best.addr, request.clone());
        match order().await {
            // The node may have begun although its answer was lost.
            Err(failure) if !failure.is_retryable() => return Err(budget.failed(failure)),
            _ => {}
        }
        budget.uncertain = true;
        // Queue servers that had a leader until a moment ago do not accept the recovery at once.
        budget.extend(LEADERLESS);
        self.0.progress.waiting(&format!("node {} to go on alone", best.node));
        loop {
            // Requests to machines that are gone may take half a minute to time out.
            let description = budget.explaining(Box::pin(self.description(&Silent))).await?;
            if count(description.epoch) > count(last) && outage::leader(&description).is_some() {
                self.epoch().send_replace(Some(description.epoch));
                return Ok(());
            }
            let why = format!("node {} does not lead yet", best.node);
            budget.wait(&Failure::new(Code::Unavailable, why)).await?;
            // Sends the order again, because it may have been lost, or the node may have stopped before it noted it. This does no harm: a
            // node that has begun cannot be reached, and one that has finished refuses calls of the former epoch.
            let _ = order().await;
        }
    }
}

/// Whether a leader was heard within this time.
fn is_led_since(description: &Description, time: Duration) -> bool {
    let mut heard = description.nodes.iter().filter(|state| u128::from(state.age_ms) < time.as_millis());
    heard.any(|state| is_heard(state) && state.report.as_ref().is_some_and(|report| report.leading))
}

/// Whether this is the current epoch of the cluster.
fn is_current_epoch(epoch: u64, cluster: &Target) -> bool {
    Some(epoch) == cluster.epoch
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Voters that are silent or have diverged have to be named as lost; those with older copies come back.
    #[test]
    fn who_is_lost() {
        let voter = |barred| SilentVoter { id: 1, label: String::new(), addr: None, barred };
        let [silent, suspended, diverged] =
            [Barred::NotBarred, Barred::Suspended, Barred::Diverged].map(voter);
        assert_eq!([&silent, &suspended, &diverged].map(is_lost), [true, false, true]);
        assert!(comes_back(std::slice::from_ref(&suspended)) && !comes_back(&[suspended, diverged]));
    }

    /// The cluster is not recovered while a node that runs may hold more than all others.
    #[test]
    fn all_must_answer() {
        let one = Holding { node: 4, ..Holding::default() };
        assert_eq!(split_answers(vec![Ok(one.clone())]), (vec![one.clone()], None));
        let failure = Failure::new(Code::Internal, "unknown call");
        let silent = QueryFailure { node: 5, addr: "10.0.0.5:4168".to_owned(), failure };
        let (nodes, why) = split_answers(vec![Err(silent), Ok(one.clone())]);
        assert_eq!(nodes, [one]);
        assert!(why.is_some_and(|why| why.starts_with("node 5 at 10.0.0.5:4168")));
    }
}
