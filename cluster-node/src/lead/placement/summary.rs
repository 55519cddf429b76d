//! How much fits, what may fail next, and how long a rebuild takes.

use std::collections::BTreeMap;

use gossamer_proto::placement::{Quorum, SHARDS, Shard, for_uploads};
use gossamer_proto::v1::{Placement, SpreadReport};
use tokio::time::Instant;

use super::plan::capacity_bytes;
use crate::lead::Lead;
use crate::spread::Census;

/// For so many of the largest nodes it is worked out whether the others could take their shards.
const LARGEST_NODES: usize = 8;

/// What is remembered between two summaries.
#[derive(Default)]
pub(super) struct Summaries {
    /// The index of a placement, and its capacity without each of the largest nodes.
    without: (u64, Vec<(u64, u64)>),
    /// For each node that misses chunks: since when, and how many bytes it had fetched then.
    fetching: BTreeMap<u64, (Instant, u64)>,
}

impl Summaries {
    pub(super) async fn next(&mut self, lead: &Lead, census: &Census) -> Option<SpreadReport> {
        let placement = Some(lead.node.catalogue.placement()).filter(|placement| placement.is_selective())?;
        if self.without.0 != placement.index {
            let of = placement.clone();
            self.without =
                (placement.index, lead.node.world.blocking.run(move || capacities_without(&of)).await);
        }
        let voters = lead.node.view.borrow().voters.clone();
        let quorum = Quorum::new(&placement, &voters);
        let mut live = quorum.candidates();
        live.retain(|node| census.share(*node).is_some_and(|share| share.space_bytes > 0));
        let used_bytes = census.used_bytes.unwrap_or(0);
        let capacity = placement.capacity_bytes();
        Some(SpreadReport {
            copies: placement.copies,
            is_gathering: placement.is_gathering,
            capacity_bytes: if placement.is_spread() { for_uploads(capacity) } else { capacity },
            used_bytes,
            tolerates: spare_copies(&placement, &quorum, census)
                .min(spare_machines(&placement, &quorum, &live)) as u32,
            can_seal: quorum.lacking(&live) == 0,
            assignees: placement.shard_counts().into_keys().collect(),
            irreplaceable: self
                .without
                .1
                .iter()
                .filter(|(_, bytes)| *bytes < used_bytes)
                .map(|(node, _)| *node)
                .collect(),
            unheard_shards: unheard_shards(&placement, census) as u32,
            rebuild_ms: self.rebuild_ms(census),
        })
    }

    fn rebuild_ms(&mut self, census: &Census) -> u64 {
        self.fetching.retain(|node, (_, before)| {
            census.reports.get(node).is_some_and(|now| now.missing_bytes > 0 && now.fetched_bytes >= *before)
        });
        let times = census.reports.values().filter(|report| report.missing_bytes > 0).filter_map(|report| {
            let (since, before) =
                *self.fetching.entry(report.id).or_insert_with(|| (Instant::now(), report.fetched_bytes));
            (since.elapsed().as_millis() * u128::from(report.missing_bytes))
                .checked_div((report.fetched_bytes - before).into())
        });
        times.max().map_or(0, |ms| ms.try_into().unwrap_or(u64::MAX))
    }
}

/// The number of shards of which no holder answers. With `copies all`, every node but the arbiter holds all of them.
fn unheard_shards(placement: &Placement, census: &Census) -> usize {
    let answers = |node: u64| census.reports.contains_key(&node);
    if placement.is_spread() {
        return placement.shards_without(answers);
    }
    let mut holders = census.members.iter().copied().filter(|node| !placement.is_arbiter(*node)).peekable();
    if holders.peek().is_none() || holders.any(answers) { 0 } else { SHARDS }
}

/// Empty unless the cluster has a machine to spare.
fn capacities_without(placement: &Placement) -> Vec<(u64, u64)> {
    let mut nodes = placement.nodes.clone();
    nodes.retain(|node| node.takes_shards());
    if !placement.is_spread() || nodes.len() <= placement.copies as usize {
        return Vec::new();
    }
    nodes.sort_by_key(|node| node.space_bytes);
    let without = |at: usize| {
        (nodes[at].id, capacity_bytes(placement.copies, &[&nodes[..at], &nodes[at + 1..]].concat()))
    };
    let mut capacities: Vec<_> = (0..nodes.len()).rev().take(LARGEST_NODES).map(without).collect();
    capacities.sort_unstable();
    capacities
}

/// How many machines may be lost with their copies. An assignee that misses anything does not count.
fn spare_copies(placement: &Placement, quorum: &Quorum<'_>, census: &Census) -> usize {
    let copies = |shard| {
        quorum.assignees(shard).into_iter().filter(|node| census.is_complete(*node, placement)).count()
    };
    Shard::all().map(copies).min().unwrap_or(0).saturating_sub(1)
}

/// How many machines may fail before large writes stop. At worst, those of the smallest zones fail first.
fn spare_machines(placement: &Placement, quorum: &Quorum<'_>, live: &[u64]) -> usize {
    let mut order = live.to_vec();
    order.sort_by_cached_key(|node| {
        let zone = placement.zone_of(*node);
        (live.iter().filter(|other| placement.zone_of(**other) == zone).count(), zone)
    });
    (1..order.len()).take_while(|failed| quorum.lacking(&order[*failed..]) == 0).count()
}
