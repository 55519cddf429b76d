//! Assigns the shards to nodes, as a pure function of the nodes and the former placement.
//!
//! First each node gets a *quota* of shards, such that the first one is full as late as possible. Then the former assignments are kept, the
//! gaps are filled, and shards move from nodes above their quota to nodes below it.
//!
//! # Invariants
//! - Each shard is in as many zones as possible. With parity, no zone has more than M of its pieces, if that is possible.
//! - The assignees that stay keep their positions. With parity, a position for which no node is left stays vacant.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use super::{Copies, SHARDS, Shard, VACANT, Zone};
use crate::v1::{Duty, FormerTable, PlacedNode, Placement};

/// Why some machines cannot store files as the setting `copies` asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unplaceable {
    /// There are too few.
    #[error("`copies {copies}` needs {needed} machines for data, and there would be {found}")]
    Machines {
        /// The setting.
        copies: Copies,
        /// The number that it needs.
        needed: usize,
        /// The number that there is.
        found: usize,
    },
    /// The loss of a zone would destroy files.
    #[error(
        "with `copies {0}`, a zone would have more pieces of a file than may be lost: add machines in other zones"
    )]
    Zones(Copies),
}

/// Checks that there are enough machines and zones. A cluster whose machines are all in one zone has only machines to lose.
pub fn check_machines(copies: Copies, nodes: &[PlacedNode]) -> Result<(), Unplaceable> {
    let Some(needed) = copies.machines() else { return Ok(()) };
    let zones = count_takers(nodes);
    let found = zones.values().sum();
    if found < needed {
        return Err(Unplaceable::Machines { copies, needed, found });
    }
    if zones.len() > 1 && find_zone_limit(copies, &zones) > copies.survives() {
        return Err(Unplaceable::Zones(copies));
    }
    Ok(())
}

/// Whether no table could survive the loss of a zone, as after the first machine of a second zone has joined. Absent machines count.
pub fn are_zones_too_uneven(placement: &Placement) -> bool {
    if placement.nodes.iter().all(|node| node.zone.is_empty()) {
        return false;
    }
    let mut nodes = placement.nodes.clone();
    for node in nodes.iter_mut().filter(|node| node.duty() == Duty::Absent) {
        node.set_duty(Duty::Data);
        node.space_bytes = 1;
    }
    matches!(check_machines(placement.scheme(), &nodes), Err(Unplaceable::Zones(_)))
}

/// The number of nodes in each zone that can be given shards.
fn count_takers(nodes: &[PlacedNode]) -> BTreeMap<Zone<'_>, usize> {
    let mut zones = BTreeMap::new();
    for node in nodes.iter().filter(|node| node.takes_shards()) {
        *zones.entry(node.failure_zone()).or_default() += 1;
    }
    zones
}

/// How many pieces of a shard one zone may have: M, or more if positions would otherwise stay vacant. `None` without parity.
fn find_zone_limit(copies: Copies, zones: &BTreeMap<Zone<'_>, usize>) -> Option<usize> {
    let Copies::Parity { data, parity } = copies else { return None };
    let pieces = usize::from(data + parity).min(zones.values().sum());
    (parity.into()..).find(|limit| zones.values().map(|count| count.min(limit)).sum::<usize>() >= pieces)
}

/// The content with which a node is full if it has so many shards. `None` if it has none.
pub(super) fn content_bytes(copies: Copies, node: &PlacedNode, shards: usize) -> Option<u64> {
    node.space_bytes.saturating_mul((SHARDS * copies.data_pieces()) as u64).checked_div(shards as u64)
}

/// Assigns the shards to these nodes, which are sorted by id.
pub fn plan(former: &Placement, copies: Copies, nodes: Vec<PlacedNode>) -> Placement {
    let mut table = Table::new(copies, &nodes);
    let positions: BTreeMap<u64, usize> = table.takers.iter().map(|at| (nodes[*at].id, *at)).collect();
    for (row, shard) in Shard::all().enumerate() {
        for (slot, (id, form)) in former.forms_of(shard).enumerate() {
            let slot = form.piece().map_or(slot, |piece| piece.position());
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
    let places = table.rows.into_iter().flatten();
    let vacant = copies.has_parity().then_some(VACANT);
    let planned = Placement {
        index: former.index,
        copies: copies.survives().map_or(0, |spare| spare as u32 + 1),
        nodes,
        table: places.filter_map(|node| node.map(|node| node as u32).or(vacant)).collect(),
        data_pieces: if copies.has_parity() { copies.data_pieces() as u32 } else { 0 },
        may_have_pieces: former.may_have_pieces || copies.has_parity(),
        ..Placement::default()
    };
    Placement { former_tables: FormerTable::list(former, &planned), ..planned }
}

/// The capacity that [`plan`] would give, in bytes of content, without making a table. 0 for `all`.
pub fn capacity_bytes(copies: Copies, nodes: &[PlacedNode]) -> u64 {
    let mut table = Table::new(copies, nodes);
    table.share_out(nodes);
    let limit = |(node, quota)| content_bytes(copies, node, quota);
    nodes.iter().zip(table.quotas).filter_map(limit).min().unwrap_or(0)
}

/// A table in the making. Nodes are positions in the list, and a zone is the position of its first node.
struct Table {
    takers: Vec<usize>,
    zones: Vec<usize>,
    width: usize,
    /// How many assignees of a shard may be in a zone that already has one.
    repeats: usize,
    /// With parity, this rule holds instead: how many assignees of a shard may be in one zone.
    zone_limit: Option<usize>,
    rows: Vec<Vec<Option<usize>>>,
    loads: Vec<usize>,
    quotas: Vec<usize>,
}

impl Table {
    fn new(copies: Copies, nodes: &[PlacedNode]) -> Self {
        let takers: Vec<usize> = (0..nodes.len()).filter(|at| nodes[*at].takes_shards()).collect();
        let mut first = BTreeMap::new();
        let mut zones = vec![0; nodes.len()];
        for at in &takers {
            zones[*at] = *first.entry(nodes[*at].failure_zone()).or_insert(*at);
        }
        let machines = copies.machines().unwrap_or(0);
        let width = if copies.has_parity() { machines } else { machines.min(takers.len()) };
        Table {
            takers,
            zones,
            width,
            repeats: width.saturating_sub(first.len()),
            zone_limit: find_zone_limit(copies, &count_takers(nodes)),
            rows: vec![vec![None; width]; SHARDS],
            loads: vec![0; nodes.len()],
            quotas: vec![0; nodes.len()],
        }
    }

    /// Gives one assignment after the other to the node that has the most space for each then (D'Hondt's method). A zone gets more than
    /// one copy of everything, or than its limit of pieces, only once all zones have that.
    fn share_out(&mut self, nodes: &[PlacedNode]) {
        let mut of_zones = vec![0; nodes.len()];
        for _ in 0..SHARDS * self.width {
            let merit = |node: &usize| {
                let quota = self.quotas[*node];
                (
                    of_zones[self.zones[*node]] < SHARDS * self.zone_limit.unwrap_or(1),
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
        if let Some(limit) = self.zone_limit {
            let in_zone = (0..self.width).filter(|at| zone(*at) == Some(self.zones[node])).count();
            return !row.contains(&Some(node)) && in_zone <= limit;
        }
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
mod tests;
