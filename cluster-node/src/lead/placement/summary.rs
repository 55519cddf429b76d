//! How much fits, what may fail next, and how long a rebuild takes.

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_proto::placement::{
    Copies, Quorum, SHARDS, Shard, are_zones_too_uneven, capacity_bytes, for_uploads,
};
use gossamer_proto::v1::{FormerTable, NodeReport, Placement, SpreadReport};
use tokio::time::Instant;

use crate::lead::Lead;
use crate::spread::Census;

/// For so many of the largest nodes it is worked out whether the others could take their shards.
const LARGEST_NODES: usize = 8;
/// A conversion starts slowly. Its rate counts once the bytes divided by this are done, or after [`RATE_SAMPLE_TIME`].
const RATE_SAMPLE_DIVISOR: u64 = 10;
const RATE_SAMPLE_TIME: Duration = Duration::from_secs(300);

/// What is remembered between two summaries.
#[derive(Default)]
pub(super) struct Summaries {
    /// The index of a placement, and its capacity without each of the largest nodes.
    without: (u64, Vec<(u64, u64)>),
    /// For each node that misses chunks: since when, and how many bytes it had fetched then.
    fetching: BTreeMap<u64, (Instant, u64)>,
    /// For each node that converts chunks: since when, and how many bytes were left then.
    converting: BTreeMap<u64, (Instant, u64)>,
}

impl Summaries {
    pub(super) async fn next(&mut self, lead: &Lead, census: &Census) -> Option<SpreadReport> {
        let placement = Some(lead.node.catalogue.placement()).filter(|placement| placement.is_selective())?;
        if self.without.0 != placement.index {
            self.converting.clear();
            let of = placement.clone();
            self.without =
                (placement.index, lead.node.world.blocking.run(move || capacities_without(&of)).await);
        }
        let voters = lead.node.view.borrow().voters.clone();
        let quorum = Quorum::new(&placement, &voters);
        let mut live = quorum.candidates();
        live.retain(|node| census.share(*node).is_some_and(|share| share.space_bytes > 0));
        let used_bytes = census.used_bytes.unwrap_or(0);
        let capacity = measure_capacity(&placement);
        let shares = census.reports.values().filter_map(|report| report.share.as_ref());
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
            data_pieces: placement.data_pieces,
            are_zones_too_uneven: are_zones_too_uneven(&placement),
            converting_bytes: census.reports.values().map(count_unconverted).sum(),
            converting_total_bytes: shares.map(|share| share.assigned_bytes).sum(),
            converting_ms: self.converting_ms(&placement, census),
        })
    }

    /// The time that the slowest node needs, at its mean rate so far. 0 while the rate of some node is not known.
    fn converting_ms(&mut self, placement: &Placement, census: &Census) -> u64 {
        let mut longest = Some(0);
        for (node, report) in &census.reports {
            let left = count_unconverted(report);
            if left == 0 {
                self.converting.remove(node);
            } else if census.settled_share(*node, placement).is_some() {
                let (since, before) = self.converting.entry(*node).or_insert_with(|| (Instant::now(), left));
                if left > *before {
                    *since = Instant::now();
                    *before = left;
                }
                let estimate = estimate_ms(since.elapsed(), *before - left, left);
                longest = longest.zip(estimate).map(|(longest, ms)| u64::max(longest, ms));
            }
        }
        longest.unwrap_or(0)
    }

    fn rebuild_ms(&mut self, census: &Census) -> u64 {
        self.fetching.retain(|node, (_, before)| {
            census
                .reports
                .get(node)
                .is_some_and(|now| now.endangered_bytes() > 0 && now.fetched_bytes >= *before)
        });
        let times =
            census.reports.values().filter(|report| report.endangered_bytes() > 0).filter_map(|report| {
                let (since, before) =
                    *self.fetching.entry(report.id).or_insert_with(|| (Instant::now(), report.fetched_bytes));
                (since.elapsed().as_millis() * u128::from(report.endangered_bytes()))
                    .checked_div((report.fetched_bytes - before).into())
            });
        times.max().map_or(0, |ms| ms.try_into().unwrap_or(u64::MAX))
    }
}

/// Returns the time that the bytes which are left will take. `None` until the rate means something.
fn estimate_ms(elapsed: Duration, done_bytes: u64, left_bytes: u64) -> Option<u64> {
    if elapsed < RATE_SAMPLE_TIME && done_bytes < (done_bytes + left_bytes) / RATE_SAMPLE_DIVISOR {
        return None;
    }
    let ms = (elapsed.as_millis() * u128::from(left_bytes)).checked_div(done_bytes.into())?;
    Some(ms.try_into().unwrap_or(u64::MAX))
}

/// Fewer than K machines cannot read their pieces, so they hold only what fits in whole copies.
fn measure_capacity(placement: &Placement) -> u64 {
    let machines = placement.nodes.iter().filter(|node| node.takes_shards()).count();
    if machines < placement.data_pieces as usize {
        return capacity_bytes(Copies::Whole(2), &placement.nodes);
    }
    placement.capacity_bytes()
}

/// The bytes that a node has yet to store in other forms or places, while they are safe in their former ones.
fn count_unconverted(report: &NodeReport) -> u64 {
    report.share.as_ref().map_or(0, |share| share.moving_bytes + share.uncut_bytes)
}

/// The number of shards of which too few holders answer. With `copies all`, every node but the arbiter holds all of them.
fn unheard_shards(placement: &Placement, census: &Census) -> usize {
    let answers = |node: u64| census.reports.contains_key(&node);
    if placement.is_spread() {
        return placement.count_shards_at_risk(answers);
    }
    let mut holders = census.members.iter().copied().filter(|node| !placement.is_arbiter(*node)).peekable();
    if holders.peek().is_none() || holders.any(answers) { 0 } else { SHARDS }
}

/// Empty unless the cluster has a machine to spare.
fn capacities_without(placement: &Placement) -> Vec<(u64, u64)> {
    let mut nodes = placement.nodes.clone();
    nodes.retain(|node| node.takes_shards());
    if placement.scheme().machines().is_none_or(|needed| nodes.len() <= needed) {
        return Vec::new();
    }
    nodes.sort_by_key(|node| node.space_bytes);
    let without = |at: usize| {
        (nodes[at].id, capacity_bytes(placement.scheme(), &[&nodes[..at], &nodes[at + 1..]].concat()))
    };
    let mut capacities: Vec<_> = (0..nodes.len()).rev().take(LARGEST_NODES).map(without).collect();
    capacities.sort_unstable();
    capacities
}

/// How many machines may be lost with their copies. An assignee whose chunks are endangered does not count. Chunks that are still in
/// their former forms are known to survive only one loss.
fn spare_copies(placement: &Placement, quorum: &Quorum<'_>, census: &Census) -> usize {
    let is_safe = |node: &u64| {
        let has_counted = placement.is_rebalance || census.settled_share(*node, placement).is_some();
        has_counted && census.reports.get(node).is_some_and(|report| report.endangered_chunks() == 0)
    };
    let copies = |shard| quorum.assignees(shard).into_iter().filter(is_safe).count();
    let spare = Shard::all().map(copies).min().unwrap_or(0).saturating_sub(placement.scheme().data_pieces());
    let spare =
        placement.former_tables.iter().map(|table| count_spare(table, is_safe)).fold(spare, usize::min);
    let is_moving = |report: &NodeReport| report.endangered_chunks() < report.missing_chunks;
    if census.reports.values().any(is_moving) { spare.min(1) } else { spare }
}

/// How many of its safe assignees the weakest shard of a former table can lose.
fn count_spare(former: &FormerTable, is_safe: impl Fn(&u64) -> bool) -> usize {
    let count_safe = |row: &[u32]| {
        row.iter().filter_map(|at| former.nodes.get(*at as usize)).filter(|node| is_safe(node)).count()
    };
    let rows = former.table.chunks((former.table.len() / SHARDS).max(1));
    rows.map(count_safe).min().unwrap_or(0).saturating_sub(former.data_pieces.max(1) as usize)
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

#[cfg(test)]
mod tests {
    use gossamer_proto::placement::plan;
    use gossamer_proto::v1::PlacedNode;

    use super::*;

    #[test]
    fn unconverted_chunks_have_no_spare_once_a_former_assignee_is_down() {
        let former = FormerTable { data_pieces: 2, nodes: vec![1, 2, 3], table: [0, 1, 2].repeat(SHARDS) };
        assert_eq!(count_spare(&former, |node| *node != 4), 1);
        assert_eq!(count_spare(&former, |node| *node != 1), 0);
        assert_eq!(count_spare(&FormerTable { data_pieces: 0, ..former }, |node| *node != 1), 1);
    }

    #[test]
    fn one_machine_gains_nothing_from_parity() {
        let measure = |machines: u64| {
            let nodes =
                (0..machines).map(|id| PlacedNode { id, space_bytes: 1 << 30, ..PlacedNode::default() });
            measure_capacity(&plan(
                &Placement::default(),
                Copies::Parity { data: 2, parity: 1 },
                nodes.collect(),
            ))
        };
        assert_eq!([measure(1), measure(3)], [1 << 30, 2 << 30]);
    }

    #[test]
    fn the_time_left_is_unknown_until_the_rate_means_something() {
        let estimate = |seconds, done| estimate_ms(Duration::from_secs(seconds), done, 1000 - done);
        assert_eq!([estimate(2, 1), estimate(600, 0)], [None, None]);
        assert_eq!([estimate(2, 200), estimate(600, 10)], [Some(8000), Some(59_400_000)]);
    }
}
