//! Whether a cluster can read and write now, and what it lacks if it cannot, judged by what its nodes have reported to a queue server.
//! Waiting commands, monitors and `gossamer status` all use these words.
//!
//! # What it does not guarantee
//! - That a cluster without an outage answers: reports are a moment old, and a queue server knows only nodes that have connected to it.

#[cfg(test)]
mod tests;
mod words;

use std::time::Duration;

use crate::limits::{CALM_BEAT, SILENCE};
use crate::report::machine_names::MachineNames;
use crate::v1::{Barred, Description, Duty, NodeReport, NodeState};

/// A node that was not heard for this long counts as silent, whatever its heartbeat interval: the queues give it no more tasks.
const SILENCE_TIMEOUT: Duration = Duration::from_millis((CALM_BEAT.as_millis() + SILENCE.as_millis()) as u64);

/// Time after which a node that fell silent is known to be gone: by then the others have noticed and reported it, whatever their heartbeat
/// interval.
const DETECTION_TIME: Duration = Duration::from_secs(3);

/// Why nothing can be read or written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outage {
    /// The cluster has not been founded.
    NotFounded,
    /// The node beside the queue server is still starting, and no other has connected.
    Starting,
    /// A member that is needed takes a while to open its folder.
    Opening {
        /// What messages call it.
        label: String,
        /// How far it is.
        progress: String,
    },
    /// No node has connected to the queue server.
    NoNode,
    /// So many voters are silent that the others are no majority.
    NoMajority {
        /// The silent voters, by id.
        silent: Vec<SilentVoter>,
        /// Number of voters.
        voters: usize,
        /// The leader that others still follow, if it fell silent only a moment ago. It may still lead, unheard by the queue server.
        last: Option<u64>,
        /// What messages call a replica that answers and can continue the cluster, if the silent voter is the only one.
        survivor: Option<String>,
    },
    /// The only voter has started, and waits for its partner, which may have continued the cluster without it.
    NoPartner {
        /// What messages call the voter.
        label: String,
        /// The partner.
        partner: SilentVoter,
    },
    /// Enough voters are there, but none of them leads.
    NoLeader {
        /// The leader that they follow, or followed a moment ago, if the queue server does not hear it.
        last: Option<u64>,
    },
}

/// A voter that does not answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SilentVoter {
    /// Its id.
    pub id: u64,
    /// What messages call it.
    pub label: String,
    /// Its last known address; `None` if the queue server has not heard it since it started.
    pub addr: Option<String>,
    /// Why the node takes no part, if it said so. A node with an older copy of its folder comes back by itself, but only while it runs.
    /// Once it stops, it counts as an ordinary silent voter.
    pub barred: Barred,
}

impl Outage {
    /// What keeps the cluster from working, if anything does.
    pub fn of(description: &Description) -> Option<Outage> {
        let outage = Outage::of_reports(description)?;
        let is_needed = |node: u64| match &outage {
            Outage::Starting | Outage::NoNode => true,
            Outage::NoMajority { silent, .. } => silent.iter().any(|voter| voter.id == node),
            Outage::NoPartner { partner, .. } => partner.id == node,
            _ => false,
        };
        let opening = description.starting.iter().find(|report| is_needed(report.node));
        Some(opening.map_or(outage, |report| Outage::Opening {
            label: MachineNames::of(description).node(report.node),
            progress: report.progress.clone(),
        }))
    }

    fn of_reports(description: &Description) -> Option<Outage> {
        if description.node_starting && description.nodes.is_empty() {
            return Some(Outage::Starting);
        }
        if description.cluster_id.is_empty() && description.nodes.is_empty() {
            return Some(Outage::NotFounded);
        }
        if leader(description).is_some() {
            return None;
        }
        let Some(best) = best_informed(description) else { return Some(Outage::NoNode) };
        let state = |id: u64| {
            description.nodes.iter().find(|state| state.report.as_ref().is_some_and(|report| report.id == id))
        };
        let names = MachineNames::of(description);
        if let Some(awaited) = Outage::of_awaited_partner(description, &names) {
            return Some(awaited);
        }
        let silent: Vec<SilentVoter> = best
            .voters
            .iter()
            .map(|id| (*id, state(*id)))
            .filter(|(_, state)| !state.is_some_and(is_heard))
            .map(|(id, state)| {
                let report = state.and_then(|state| state.report.as_ref());
                let addr = report.map(|report| report.control_addr.clone());
                let barred = match report.map_or(Barred::NotBarred, NodeReport::barred) {
                    Barred::Suspended if !state.is_some_and(is_lately) => Barred::NotBarred,
                    barred => barred,
                };
                SilentVoter { id, label: names.node(id), addr, barred }
            })
            .collect();
        let voters = best.voters.len();
        let heard: Vec<&NodeState> = best
            .voters
            .iter()
            .chain([&best.id])
            .filter_map(|id| state(*id))
            .filter(|state| is_heard(state))
            .collect();
        let leads = |id: u64| {
            heard.iter().any(|state| state.report.as_ref().is_some_and(|report| report.leader == id))
        };
        let last = silent.iter().map(|voter| voter.id).find(|id| leads(*id));
        // A node that follows a leader shows that there is a majority, which the queue server does not hear. But if the leader fell silent
        // a moment ago, that node may not have noticed yet.
        let is_led = last.is_some_and(|id| !state(id).is_some_and(has_just_gone));
        // The founder does not vote yet.
        if voters == 0 || is_led || (voters - silent.len()) * 2 > voters {
            return Some(Outage::NoLeader { last });
        }
        let can_continue = |report: &&NodeReport| report.voters == best.voters && !is_arbiter(report);
        let survivor =
            heard_reports(description).filter(can_continue).max_by_key(|report| report.last_log_index);
        let far =
            description.far.iter().filter(|state| is_heard(state)).find_map(|state| state.report.as_ref());
        let survivor = survivor.or(far).filter(|_| voters == 1).map(|report| names.node(report.id));
        Some(Outage::NoMajority { silent, voters, last, survivor })
    }

    fn of_awaited_partner(description: &Description, names: &MachineNames) -> Option<Outage> {
        let partnership = heard_reports(description)
            .find_map(|report| report.partner.as_ref().filter(|it| it.is_awaited)?.partnership)?;
        let (id, label) = (partnership.partner, names.node(partnership.leader));
        if let Some(heard) = heard_reports(description).find(|report| report.id == id) {
            let progress = format!("it has to reach {} at {}", names.node(id), heard.control_addr);
            return Some(Outage::Opening { label, progress });
        }
        if !partnership.is_paired() {
            return Some(Outage::Opening { label, progress: format!("it looks for {}", names.node(id)) });
        }
        let report =
            description.nodes.iter().filter_map(|state| state.report.as_ref()).find(|report| report.id == id);
        // Unlike a voter, a suspended partner cannot come back by itself: it needs a leader for that.
        let barred =
            report.map(NodeReport::barred).filter(|barred| *barred == Barred::Diverged).unwrap_or_default();
        let addr = report.map(|report| report.control_addr.clone());
        Some(Outage::NoPartner { label, partner: SilentVoter { id, label: names.node(id), addr, barred } })
    }

    /// Whether this usually passes within a moment, or turns out to be another state.
    pub fn is_passing(&self) -> bool {
        matches!(self, Outage::NoLeader { .. } | Outage::NoMajority { last: Some(_), .. })
    }
}

/// The node that leads with a majority behind it, if the queue server hears it.
pub fn leader(description: &Description) -> Option<&NodeReport> {
    heard_reports(description).filter(|report| report.leading).max_by_key(|report| report.term)
}

fn heard_reports(description: &Description) -> impl Iterator<Item = &NodeReport> {
    description.nodes.iter().filter(|state| is_heard(state)).filter_map(|state| state.report.as_ref())
}

/// Whether the node of this report is an arbiter, or is about to become or to cease to be one.
pub fn is_arbiter(report: &NodeReport) -> bool {
    report.share.as_ref().is_some_and(|share| share.is_arbiter || share.duty() == Duty::Arbiter)
}

/// Whether a node has a session with the queue server, and was heard on it recently.
pub fn is_heard(state: &NodeState) -> bool {
    state.connected && is_lately(state)
}

/// Whether the node has reported recently, even if only that it takes no part.
pub fn is_lately(state: &NodeState) -> bool {
    u128::from(state.age_ms) <= SILENCE_TIMEOUT.as_millis()
}

/// Whether the node fell silent only a moment ago, so that the others may not have noticed yet.
pub fn has_just_gone(state: &NodeState) -> bool {
    !is_heard(state) && u128::from(state.age_ms) < DETECTION_TIME.as_millis()
}

/// The report that knows best which nodes are members. Connected nodes come first, then voters, because others do not report all members,
/// then the highest term, then the leader. A far replica comes after the other connected nodes.
pub fn best_informed(description: &Description) -> Option<&NodeReport> {
    let reports = description
        .nodes
        .iter()
        .chain(&description.far)
        .filter_map(|node| Some((node.connected, node.report.as_ref()?)));
    let votes = |report: &NodeReport| report.voters.contains(&report.id);
    reports
        .max_by_key(|(here, report)| {
            (*here, report.far.is_none(), votes(report), report.term, report.leading, report.applied_index)
        })
        .map(|(_, report)| report)
}

/// The members that do not vote, connected or not. A node whose folder lost its log has come back under another id; its former id is left
/// out.
pub fn replicas(description: &Description) -> Vec<u64> {
    let reports = || description.nodes.iter().filter_map(|node| node.report.as_ref());
    let came_back =
        |id: &u64| reports().flat_map(|report| &report.replaces).any(|former| former.node_id == *id);
    let Some(best) = best_informed(description) else { return Vec::new() };
    let further = best.further.iter().filter(|id| !came_back(id));
    let mut replicas: Vec<u64> = best.replicas.iter().chain(further).copied().collect();
    replicas.sort_unstable();
    replicas
}
