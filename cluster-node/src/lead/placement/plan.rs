//! Assigns the shards to nodes, as a pure function of the nodes and the former placement.
//!
//! First each node gets a *quota* of shards, such that the first one is full as late as possible. Then the former assignments are kept, the
//! gaps are filled, and shards move from nodes above their quota to nodes below it.
//!
//! # Invariants
//! - Each shard is in as many zones as possible.
//! - The assignees that stay keep their positions.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use gossamer_proto::placement::{SHARDS, Shard};
use gossamer_proto::v1::{PlacedNode, Placement};

/// Plans `copies` copies on these nodes, which are sorted by id.
pub(super) fn plan(former: &Placement, copies: u32, nodes: Vec<PlacedNode>) -> Placement {
    let mut table = Table::new(copies, &nodes);
    let positions: BTreeMap<u64, usize> = table.takers.iter().map(|at| (nodes[*at].id, *at)).collect();
    for (row, shard) in Shard::all().enumerate() {
        for (slot, id) in former.assignees_of(shard).enumerate() {
            let slot = if slot < table.width {
                Some(slot)
            } else {
                table.rows[row].iter().position(Option::is_none)
            };
            if let (Some(slot), Some(&node)) = (slot, positions.get(&id))
                && table.allows(row, slot, node)
            {
                table.set(row, slot, node);
            }
        }
    }
    table.share_out(&nodes);
    table.fill();
    while table.move_directly() {}
    // Each round brings one shard to a node below its quota.
    for _ in 0..SHARDS * table.width {
        if table.move_along_path().is_none() {
            break;
        }
    }
    let table = table.rows.into_iter().flatten().flatten().map(|node| node as u32).collect();
    Placement { index: former.index, copies, nodes, table, is_gathering: false }
}

/// The capacity that [`plan`] would give, without making a table.
pub(super) fn capacity_bytes(copies: u32, nodes: &[PlacedNode]) -> u64 {
    let mut table = Table::new(copies, nodes);
    table.share_out(nodes);
    let limit = |(node, quota): (&PlacedNode, usize)| {
        node.space_bytes.saturating_mul(SHARDS as u64).checked_div(quota as u64)
    };
    nodes.iter().zip(table.quotas).filter_map(limit).min().unwrap_or(0)
}

/// A table in the making. Nodes are positions in the list, and a zone is the position of its first node.
struct Table {
    takers: Vec<usize>,
    zones: Vec<usize>,
    width: usize,
    /// How many assignees of a shard may be in a zone that already has one.
    repeats: usize,
    rows: Vec<Vec<Option<usize>>>,
    loads: Vec<usize>,
    quotas: Vec<usize>,
}

impl Table {
    fn new(copies: u32, nodes: &[PlacedNode]) -> Self {
        let takers: Vec<usize> = (0..nodes.len()).filter(|at| nodes[*at].takes_shards()).collect();
        let (mut first, mut zones) = (BTreeMap::new(), vec![0; nodes.len()]);
        for at in &takers {
            zones[*at] = *first.entry(nodes[*at].failure_zone()).or_insert(*at);
        }
        let width = takers.len().min(copies as usize);
        let (loads, quotas) = (vec![0; nodes.len()], vec![0; nodes.len()]);
        Table {
            takers,
            zones,
            width,
            repeats: width.saturating_sub(first.len()),
            rows: vec![vec![None; width]; SHARDS],
            loads,
            quotas,
        }
    }

    /// Gives one assignment after the other to the node that has the most space for each then (D'Hondt's method). A zone gets more than
    /// one copy of everything only once all zones have one.
    fn share_out(&mut self, nodes: &[PlacedNode]) {
        let mut of_zones = vec![0; nodes.len()];
        for _ in 0..SHARDS * self.width {
            let merit = |node: &usize| {
                let quota = self.quotas[*node];
                (
                    of_zones[self.zones[*node]] < SHARDS,
                    nodes[*node].space_bytes / (quota as u64 + 1),
                    self.loads[*node] > quota,
                )
            };
            let Some(best) =
                self.takers.iter().copied().filter(|node| self.quotas[*node] < SHARDS).max_by_key(merit)
            else {
                return;
            };
            self.quotas[best] += 1;
            of_zones[self.zones[best]] += 1;
        }
    }

    /// Whether the node may take this place.
    fn allows(&self, row: usize, slot: usize, node: usize) -> bool {
        let row = &self.rows[row];
        let zone = |at: usize| if at == slot { Some(node) } else { row[at] }.map(|node| self.zones[node]);
        let is_repeated =
            |at: &usize| zone(*at).is_some() && (0..*at).any(|earlier| zone(earlier) == zone(*at));
        !row.contains(&Some(node)) && (0..self.width).filter(is_repeated).count() <= self.repeats
    }

    fn set(&mut self, row: usize, slot: usize, node: usize) {
        if let Some(former) = self.rows[row][slot].replace(node) {
            self.loads[former] -= 1;
        }
        self.loads[node] += 1;
    }

    /// By how many shards the node is above its quota.
    fn excess(&self, node: usize) -> isize {
        self.loads[node] as isize - self.quotas[node] as isize
    }

    /// The emptiest node for a place. Ties are broken as if by chance, so that every node shares shards with all others, and all of them
    /// take part in a rebuild.
    fn emptiest(&self, row: usize, slot: usize, among: &[usize]) -> Option<usize> {
        let fullness =
            |node: usize| ((self.loads[node] + 1) << 20).checked_div(self.quotas[node]).unwrap_or(usize::MAX);
        among
            .iter()
            .copied()
            .filter(|node| self.allows(row, slot, *node))
            .min_by_key(|node| (fullness(*node), scramble(row, *node)))
    }

    fn fill(&mut self) {
        for (row, slot) in self.places() {
            if self.rows[row][slot].is_none()
                && let Some(node) = self.emptiest(row, slot, &self.takers)
            {
                self.set(row, slot, node);
            }
        }
    }

    /// Moves at most one copy of each shard from above a quota to below one. Returns whether any has moved.
    fn move_directly(&mut self) -> bool {
        let mut has_moved = false;
        // Otherwise all nodes that join would get the first shards, and share them only with each other.
        let mut rows: Vec<usize> = (0..SHARDS).collect();
        rows.sort_by_key(|row| scramble(*row, self.takers.len()));
        for row in rows {
            let below: Vec<usize> =
                self.takers.iter().copied().filter(|node| self.excess(*node) < 0).collect();
            let above = (0..self.width)
                .filter_map(|slot| Some((slot, self.excess(self.rows[row][slot]?))))
                .filter(|(_, excess)| *excess > 0);
            let moves = above.filter_map(|(slot, excess)| {
                Some((Reverse(excess), slot, self.emptiest(row, slot, &below)?))
            });
            if let Some((_, slot, node)) = moves.min() {
                self.set(row, slot, node);
                has_moved = true;
            }
        }
        has_moved
    }

    /// Passes shards on along a shortest chain of nodes, from one above its quota to one below it. `None` if there is no such chain.
    fn move_along_path(&mut self) -> Option<()> {
        let mut queue: VecDeque<usize> =
            self.takers.iter().copied().filter(|node| self.excess(*node) > 0).collect();
        let mut givers: BTreeMap<usize, Option<usize>> = queue.iter().map(|node| (*node, None)).collect();
        let mut taker = loop {
            let giver = queue.pop_front()?;
            if self.excess(giver) < 0 {
                break giver;
            }
            for taker in &self.takers {
                if !givers.contains_key(taker) && self.place_to_pass(giver, *taker).is_some() {
                    givers.insert(*taker, Some(giver));
                    queue.push_back(*taker);
                }
            }
        };
        while let Some(giver) = givers[&taker] {
            let (row, slot) = self.place_to_pass(giver, taker)?;
            self.set(row, slot, taker);
            taker = giver;
        }
        Some(())
    }

    fn place_to_pass(&self, giver: usize, taker: usize) -> Option<(usize, usize)> {
        self.places()
            .find(|(row, slot)| self.rows[*row][*slot] == Some(giver) && self.allows(*row, *slot, taker))
    }

    fn places(&self) -> impl Iterator<Item = (usize, usize)> + use<> {
        let width = self.width;
        (0..SHARDS * width).map(move |place| (place / width, place % width))
    }
}

/// A number that looks unrelated to both.
fn scramble(row: usize, node: usize) -> u64 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mixed = ((node * SHARDS + row) as u64).wrapping_mul(ODD);
    (mixed ^ (mixed >> 32)).wrapping_mul(ODD)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use gossamer_proto::placement::for_uploads;

    use super::*;

    fn draw(seed: usize, what: usize, below: u64) -> u64 {
        (scramble(what, seed + 1) >> 32) % below
    }

    fn equal(ids: impl IntoIterator<Item = u64>) -> Vec<PlacedNode> {
        ids.into_iter().map(|id| PlacedNode { id, space_bytes: 1 << 40, ..PlacedNode::default() }).collect()
    }

    /// The most that fits if chunks could be divided at will, by bisection.
    fn ideal_bytes(copies: u64, nodes: &[PlacedNode]) -> u64 {
        let fits = |bytes: u64| {
            let mut zones = BTreeMap::new();
            for node in nodes {
                *zones.entry(node.failure_zone()).or_insert(0) += node.space_bytes.min(bytes);
            }
            let once: u64 = zones.values().map(|space| bytes.min(*space)).sum();
            once >= copies.min(zones.len() as u64) * bytes && zones.values().sum::<u64>() >= copies * bytes
        };
        (0..56).rev().fold(0, |bytes, bit| if fits(bytes | 1 << bit) { bytes | 1 << bit } else { bytes })
    }

    /// Each plan begins with that of the seed before, whose nodes, zones and copies are others.
    #[test]
    fn uneven_machines_fill_up_together() {
        let mut former = Placement::default();
        for seed in 0..40 {
            let (copies, zones) = (2 + draw(seed, 0, 3), draw(seed, 1, 5));
            let node = |id: u64| PlacedNode {
                id,
                space_bytes: (1 + draw(seed, 10 + id as usize, 32)) << 38,
                zone: if zones == 0 {
                    String::new()
                } else {
                    draw(seed, 100 + id as usize, zones).to_string()
                },
                duty: 0,
            };
            let nodes: Vec<_> = (0..copies + draw(seed, 2, 10)).map(node).collect();
            let placed = plan(&former, copies as u32, nodes.clone());
            assert!(placed.is_valid() && placed.table.len() == SHARDS * copies as usize, "seed {seed}");
            assert_eq!(placed.capacity_bytes(), capacity_bytes(placed.copies, &nodes), "seed {seed}");
            assert!(
                for_uploads(placed.capacity_bytes()) * 10 >= ideal_bytes(copies, &nodes) * 9,
                "seed {seed}"
            );
            let zones = nodes.iter().map(PlacedNode::failure_zone).collect::<BTreeSet<_>>().len();
            for shard in Shard::all() {
                let used: BTreeSet<_> = placed.assignees_of(shard).map(|node| placed.zone_of(node)).collect();
                assert_eq!(used.len(), zones.min(copies as usize), "seed {seed}");
            }
            assert!(
                plan(&placed, placed.copies, nodes) == placed,
                "seed {seed}: shards move without a reason"
            );
            former = placed;
        }
    }

    #[test]
    fn a_machine_that_joins_or_leaves_moves_little_more_than_its_share() {
        for seed in 0..8 {
            let copies = 2 + seed as u32 % 3;
            let mut ids: Vec<u64> = (0..u64::from(copies) + draw(seed, 0, 12)).collect();
            let mut former = plan(&Placement::default(), copies, equal(ids.clone()));
            for step in 1..12 {
                if ids.len() > copies as usize && draw(seed, step, 2) == 0 {
                    ids.remove(draw(seed, 100 + step, ids.len() as u64) as usize);
                } else {
                    ids.push(100 + step as u64);
                }
                let placed = plan(&former, copies, equal(ids.clone()));
                let new = |shard| {
                    placed
                        .assignees_of(shard)
                        .filter(|node| former.assignees_of(shard).all(|old| old != *node))
                        .count()
                };
                let (moved, share) = (
                    Shard::all().map(new).sum::<usize>(),
                    placed.table.len() / ids.len().max(former.nodes.len()),
                );
                assert!(moved * 10 <= share * 12, "seed {seed}, step {step}: {moved} for a share of {share}");
                former = placed;
            }
        }
    }

    #[test]
    fn all_survivors_take_part_in_a_rebuild() {
        let grown = (3..=9).fold(Placement::default(), |former, count| plan(&former, 3, equal(0..count)));
        for lost in 0..9 {
            let shards = Shard::all().filter(|shard| grown.assignees_of(*shard).any(|node| node == lost));
            assert_eq!(shards.flat_map(|shard| grown.assignees_of(shard)).collect::<BTreeSet<_>>().len(), 9);
        }
    }
}
