//! Which nodes have to hold a bulk chunk before its write is acknowledged.

use super::{Shard, Zone};
use crate::v1::{Duty, Placement};

/// The rule for bulk chunks under one placement and one set of voters.
pub struct Quorum<'a> {
    placement: &'a Placement,
    voters: &'a [u64],
    needs_two_zones: bool,
}

impl<'a> Quorum<'a> {
    /// The voters matter only with `copies all`.
    pub fn new(placement: &'a Placement, voters: &'a [u64]) -> Self {
        let storing =
            placement.nodes.iter().filter(|node| node.takes_shards() || node.duty() == Duty::Absent);
        let needs_two_zones = placement.is_spread() && differ(storing.map(|node| node.failure_zone()));
        Quorum { placement, voters, needs_two_zones }
    }

    /// The number of machines: a majority of the copies, or of the voters.
    pub fn size(&self) -> usize {
        let all = if self.placement.is_spread() { self.placement.copies as usize } else { self.voters.len() };
        all / 2 + 1
    }

    /// The nodes that are asked first.
    pub fn assignees(&self, shard: Shard) -> Vec<u64> {
        if self.placement.is_spread() {
            return self.placement.assignees_of(shard).collect();
        }
        self.voters.iter().copied().filter(|voter| !self.placement.is_arbiter(*voter)).collect()
    }

    /// All nodes whose copies count.
    pub fn candidates(&self) -> Vec<u64> {
        if !self.placement.is_spread() {
            return self.voters.to_vec();
        }
        self.placement.nodes.iter().filter(|node| node.duty() != Duty::Draining).map(|node| node.id).collect()
    }

    /// What fails together with this node: its zone, or the node alone if all are in one zone.
    pub fn failure_zone(&self, node: u64) -> Zone<'a> {
        if self.needs_two_zones { self.placement.zone_of(node) } else { Zone::Alone(node) }
    }

    /// How many more machines are needed beside these different candidates.
    pub fn lacking(&self, holders: &[u64]) -> usize {
        let lacks_zone =
            self.needs_two_zones && !differ(holders.iter().map(|node| self.placement.zone_of(*node)));
        self.size().saturating_sub(holders.len()).max(lacks_zone.into())
    }
}

fn differ<T: PartialEq>(mut items: impl Iterator<Item = T>) -> bool {
    items.next().is_some_and(|first| items.any(|other| other != first))
}
