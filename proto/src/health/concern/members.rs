//! Concerns about the members: those that are barred, silent or behind, a second cluster, clocks, versions, and too few voters.

use std::collections::BTreeMap;

use gossamer_world::alerts::one_line;

use super::{About, ClusterState, Concern, INCOMPLETE, Identity, MAX_LAG_ENTRIES, age};
use crate::health::{clocks, is_incomplete};
use crate::report::disk::is_encrypted;
use crate::report::machine_names::MachineNames;
use crate::v1::{Barred, Description, NodeReport, NodeState};

pub(super) fn barred_concern(report: &NodeReport, names: &MachineNames) -> Concern {
    let node = names.node(report.id);
    match report.barred() {
        Barred::Suspended => {
            let what = format!("{node} has an older copy of its folder");
            let next = match &report.barred_why[..] {
                "" => "it does not vote, and will rejoin as a new node".to_owned(),
                waiting_for => format!("it does not vote, and waits for {waiting_for}"),
            };
            Concern::warning(About::Node, what, next)
        }
        _ => {
            let what = format!("{node} has files that this cluster lacks");
            Concern::problem(About::Node, what, "run `gossamer rescue` there, then `gossamer up --new`")
        }
    }
}

/// The concern about a second cluster with the same token, which `leader` leads.
pub(super) fn second_cluster(leader: &NodeReport) -> Concern {
    let id = leader.id;
    let addr = &leader.control_addr;
    let name = if leader.host_name.is_empty() {
        String::new()
    } else {
        format!(" ({})", one_line(&leader.host_name))
    };
    let queue_option =
        leader.queue_servers.first().map_or(String::new(), |queue| format!(" (`--queue {queue}`)"));
    let next = format!(
        "one was recovered without the other, which node {id} at {addr}{name} leads. Choose one cluster. Download the files that only \
         the other has{queue_option}, \
         stop its machines, empty their data folders, and let them rejoin"
    );
    Concern::problem(About::Node, "two clusters answer to this token", next)
}

/// Members that are not heard.
pub(super) fn silent(description: &Description, state: &ClusterState<'_>) -> Vec<Concern> {
    if state.silent.is_empty() {
        return Vec::new();
    }
    if is_incomplete(description) {
        let next = format!(
            "{} may be running, but not connected to the queue server that was asked: try another with --queue ADDR, or run `gossamer \
            doctor` to find what is blocked",
            state.names.nodes(&state.silent)
        );
        return vec![Concern::warning(About::Node, INCOMPLETE, next).at_stage("silence", 0)];
    }
    let heard: BTreeMap<u64, &NodeState> =
        description.nodes.iter().filter_map(|node| Some((node.report.as_ref()?.id, node))).collect();
    let concern = |id: &u64| {
        if let Some(report) = description.starting.iter().find(|report| report.node == *id) {
            let (what, next) =
                (format!("{} is still starting", state.names.node(*id)), report.progress.clone());
            return Concern::new(About::Node, state.severity_of_losing(*id), what, next)
                .at_stage(format!("silence/{id}"), 0);
        }
        let votes = state.best.voters.contains(id);
        let start = match heard.get(id).and_then(|node| Some((node.report.as_ref()?, node.age_ms))) {
            Some((report, age_ms)) => {
                let unlock =
                    if is_encrypted(report.encryption()) { ", and unlock its data folder" } else { "" };
                format!(
                    "was last seen {} ago at {}: start it again{unlock}",
                    age(age_ms),
                    report.control_addr
                )
            }
            None => "has not been seen since the queue server started: start it if it is stopped".to_owned(),
        };
        let kind = if votes { "voter" } else { "replica" };
        let next = format!("this {kind} {start}{}", if_gone(*id, votes, state));
        let what = format!("{} does not respond", state.names.node(*id));
        Concern::new(About::Node, state.severity_of_losing(*id), what, next)
            .at_stage(format!("silence/{id}"), 0)
    };
    state.silent.iter().map(concern).collect()
}

/// What to do if a silent machine never comes back, provided that this is possible now and loses nothing.
fn if_gone(id: u64, votes: bool, state: &ClusterState<'_>) -> String {
    if !state.has_leader {
        return String::new();
    }
    if state.live.iter().any(|report| report.missing_chunks > 0) {
        return "; it may have the only copy of what is missing".to_owned();
    }
    if state.best.spread.as_ref().is_some_and(|spread| {
        spread.unheard_shards > 0 || (1..=state.silent.len()).contains(&(spread.copies as usize))
    }) {
        return "; the unreachable nodes may have the only copies of some files".to_owned();
    }
    match votes && !state.has_spare() {
        // Removing the node now would leave fewer voters, of which fewer may fail.
        true => {
            format!(
                "; if it is permanently lost, run `gossamer up` on a new machine, then `gossamer node remove {id}`"
            )
        }
        false => format!("; if it is permanently lost, run `gossamer node remove {id}`"),
    }
}

pub(super) fn behind(ClusterState { live, names, .. }: &ClusterState<'_>) -> Vec<Concern> {
    let newest = live.iter().map(|report| report.last_log_index).max().unwrap_or(0);
    let lag = |report: &NodeReport| newest.saturating_sub(report.applied_index);
    let late = live.iter().filter(|report| lag(report) > MAX_LAG_ENTRIES);
    late.map(|report| {
        let next =
            format!("by {} log entries: it is catching up, or its disk or network is slow", lag(report));
        Concern::warning(About::Node, format!("{} is behind", names.node(report.id)), next)
    })
    .collect()
}

pub(super) fn clocks_apart(description: &Description) -> Option<Concern> {
    let drifts = clocks::list_wrong(&clocks::of_nodes(description));
    let describe = |drifts: &[clocks::Drift]| {
        let worst = &drifts[0];
        let next = format!(
            "{} is {}, so {}: run `timedatectl set-ntp true` there",
            worst.whose,
            worst.distance(),
            worst.harm()
        );
        Concern::warning(About::Clock, "clocks are apart", next)
    };
    let part = |(at, drift): (usize, &clocks::Drift)| {
        let what = format!("clocks are apart, on {}", drift.whose);
        Concern { what, ..describe(&drifts[at..]) }
    };
    let identity = Identity::Parts(drifts.iter().enumerate().map(part).collect());
    (!drifts.is_empty()).then(|| Concern { identity, ..describe(&drifts) })
}

pub(super) fn versions(ClusterState { live, names, .. }: &ClusterState<'_>) -> Option<Concern> {
    let mut of_version: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    live.iter().for_each(|report| of_version.entry(&report.version).or_default().push(report.id));
    if of_version.len() < 2 {
        return None;
    }
    let list: Vec<String> =
        of_version.iter().map(|(version, ids)| format!("{version} on {}", names.nodes(ids))).collect();
    let next = format!("{}: upgrade all machines to the newest version, one at a time", list.join(", "));
    Some(Concern::warning(About::Version, "versions differ", next))
}

/// Too few voters for any of them to fail.
pub(super) fn spare(state: &ClusterState<'_>) -> Option<Concern> {
    let (best, votes) = (state.best, state.best.voters.len());
    // Without a leader no node can join, and a silent node is more urgent.
    if votes >= 3 || !state.has_leader || !state.silent.is_empty() {
        return None;
    }
    let next = match votes + state.replicas.len() {
        // A single machine has the safety line instead.
        1 => return None,
        2 => "three machines can tolerate one failure: run `gossamer up` on one more",
        _ if best.voter_target >= 3 => {
            "three voters can tolerate one failure: the other nodes will vote once they have caught up"
        }
        _ => "three voters can tolerate one failure: run `gossamer config set voters 3`",
    };
    let votes = if votes == 1 { "1 node votes" } else { "2 nodes vote" };
    Some(Concern::warning(About::Spare, votes, next))
}
