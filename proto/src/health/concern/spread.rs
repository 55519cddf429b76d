//! Concerns of a cluster with `copies N`, `copies K+M` or an arbiter.

use std::collections::BTreeMap;

use gossamer_world::alerts::one_line;

use super::{About, ClusterState, Concern, WAY_BACK_FOR_CONTENT};
use crate::health::content::is_arbiter;
use crate::placement::SHARDS;
use crate::size;
use crate::v1::{Duty, ShareReport, SpreadReport};

/// The most urgent first.
pub(super) fn all(state: &ClusterState<'_>) -> Vec<Concern> {
    let Some(spread) = &state.best.spread else { return Vec::new() };
    let of_cluster = [too_few(spread), filling(spread), uneven_zones(spread), zone_with_majority(state)];
    let of_nodes = state.live.iter().map(|report| duty(report.id, report.share.as_ref()?, spread, state));
    of_cluster.into_iter().chain(of_nodes).flatten().collect()
}

/// More machines are silent or gone than there are copies to spare.
pub(super) fn unreadable(state: &ClusterState<'_>) -> Option<Concern> {
    let shards = state.best.spread.as_ref()?.unheard_shards;
    (shards > 0).then(|| {
        let cause = match state.silent.is_empty() {
            true => "were on machines that are gone or cannot store. If content is missing",
            false => "need unreachable machines: start them. If they are gone",
        };
        let next = format!("{shards} of their {SHARDS} shards {cause}, {WAY_BACK_FOR_CONTENT}");
        Concern::problem(About::Chunks, "large files may be unreadable", next)
    })
}

/// The cluster was founded or recovered by an arbiter, which has no large files and takes none.
pub(super) fn arbiter_alone(state: &ClusterState<'_>) -> Option<Concern> {
    let is_spread = state.best.share.as_ref().is_some_and(|share| share.is_spread);
    if state.best.voters != [state.best.id] || !is_arbiter(state.best) || is_spread {
        return None;
    }
    let join = match state.live.iter().filter(|report| !is_arbiter(report)).count() {
        0 => "run `gossamer up` on two other machines",
        1 => "run `gossamer up` on one more machine",
        _ => "the others vote once they have all of them",
    };
    let next = format!("it stores no large files: {join}. If some are lost, {WAY_BACK_FOR_CONTENT}");
    Some(Concern::problem(About::Chunks, "only the arbiter votes", next))
}

fn too_few(spread: &SpreadReport) -> Option<Concern> {
    let copies = spread.scheme();
    let machines = spread.assignees.len();
    (machines < copies.machines()?).then(|| {
        let next = format!("there are {machines} for `copies {copies}`: add one, or change that setting");
        Concern::problem(About::Chunks, "too few machines store data", next)
    })
}

fn filling(spread: &SpreadReport) -> Option<Concern> {
    let free = spread.capacity_bytes.saturating_sub(spread.used_bytes);
    // With fewer than K machines, the use also counts what is lost.
    let is_comparable = spread.copies > 0 && spread.assignees.len() >= spread.data_pieces as usize;
    (is_comparable && free < spread.capacity_bytes / 10).then(|| {
        let next = format!(
            "there is room for {} more, and the undo history is being discarded: add a machine or a disk, or remove files",
            size::bytes(free)
        );
        Concern::warning(About::Disk, "the cluster is nearly full", next)
    })
}

fn uneven_zones(spread: &SpreadReport) -> Option<Concern> {
    spread.are_zones_too_uneven.then(|| {
        let next = format!(
            "the zones are too uneven for `copies {}`, so only machines may fail: add machines in other zones, or change that setting",
            spread.scheme()
        );
        Concern::warning(About::Spare, "large files may not survive the loss of a zone", next)
    })
}

fn zone_with_majority(state: &ClusterState<'_>) -> Option<Concern> {
    let mut votes = BTreeMap::<&str, usize>::new();
    for report in &state.live {
        *votes.entry(&report.share.as_ref()?.zone).or_default() +=
            usize::from(state.best.voters.contains(&report.id));
    }
    let (zone, _) = votes
        .iter()
        .find(|(zone, count)| votes.len() > 1 && !zone.is_empty() && **count * 2 > state.best.voters.len())?;
    let what = format!("zone {} has most of the votes", one_line(zone));
    Some(Concern::warning(
        About::Spare,
        what,
        "the cluster stops if it fails: add a machine or an arbiter in a third zone",
    ))
}

fn duty(id: u64, share: &ShareReport, spread: &SpreadReport, state: &ClusterState<'_>) -> Option<Concern> {
    let node = state.names.node(id);
    let heard = spread.assignees.iter().filter(|id| !state.silent.contains(id)).count();
    let all = if spread.copies > 0 { spread.copies as usize } else { state.best.voters.len() };
    let (what, next) = match share.duty() {
        Duty::Arbiter if heard * 2 <= all && share.space_bytes > 0 => (
            "the arbiter takes second copies".to_owned(),
            format!("there is room for {} more on {node}", size::bytes(share.room_bytes)),
        ),
        Duty::Draining if share.is_drained => {
            (format!("{node} is drained"), format!("`gossamer node remove {id}`"))
        }
        Duty::Draining => {
            (format!("{node} is being drained"), format!("{} are left", size::bytes(share.surplus_bytes)))
        }
        _ => return None,
    };
    Some(Concern::warning(About::Node, what, next))
}
