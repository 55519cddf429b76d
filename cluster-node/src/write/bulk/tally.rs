//! Counts the confirmations of each shard, and chooses the nodes to ask, without any input or output.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::placement::{Quorum, Shard};

/// How good a substitute a node is. The greatest is the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fitness {
    /// An arbiter is the last choice.
    pub(super) is_for_data: bool,
    pub(super) room_bytes: u64,
}

/// The shards of a file that still lack their quorum.
pub(super) struct Tally<'a> {
    quorum: &'a Quorum<'a>,
    substitutes: BTreeMap<u64, Fitness>,
    open: BTreeMap<Shard, OpenShard>,
}

struct OpenShard {
    bytes: u64,
    confirmed: Vec<u64>,
    /// Those, and the nodes that are being asked.
    asked: Vec<u64>,
}

/// What to do next.
#[derive(Default)]
pub(super) struct Step {
    pub(super) asks: BTreeMap<u64, Vec<Shard>>,
    /// Some shard has no quorum without a doubtful node.
    pub(super) is_stuck: bool,
}

impl<'a> Tally<'a> {
    /// `counts` has the number of chunks in each shard.
    pub(super) fn new(
        quorum: &'a Quorum<'a>,
        counts: &BTreeMap<Shard, u64>,
        fitness: impl Fn(u64) -> Fitness,
    ) -> Self {
        let open =
            |count| OpenShard { bytes: count * CHUNK_BYTES as u64, confirmed: Vec::new(), asked: Vec::new() };
        Tally {
            quorum,
            substitutes: quorum.candidates().into_iter().map(|node| (node, fitness(node))).collect(),
            open: counts.iter().map(|(shard, count)| (*shard, open(*count))).collect(),
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.open.is_empty()
    }

    /// Notes that a node has these shards on its disk. It counts once, and only if it is a candidate.
    pub(super) fn confirm(&mut self, node: u64, shards: &[Shard]) {
        for shard in shards.iter().filter(|_| self.substitutes.contains_key(&node)) {
            let Some(open) = self.open.get_mut(shard) else { continue };
            for nodes in
                [&mut open.confirmed, &mut open.asked].into_iter().filter(|nodes| !nodes.contains(&node))
            {
                nodes.push(node);
            }
            if self.quorum.lacking(&open.confirmed) == 0 {
                self.open.remove(shard);
            }
        }
    }

    /// Asks all assignees but the `excluded` node, and as many substitutes as are needed without the `doubtful` nodes.
    pub(super) fn next(&mut self, doubtful: &BTreeSet<u64>, excluded: Option<u64>) -> Step {
        let mut step = Step::default();
        for (shard, open) in &mut self.open {
            let before = open.asked.len();
            let mut assignees = self.quorum.assignees(*shard);
            assignees.retain(|node| !open.asked.contains(node) && Some(*node) != excluded);
            open.asked.extend(assignees);
            let mut expected = open.asked.clone();
            expected.retain(|node| open.confirmed.contains(node) || !doubtful.contains(node));
            while let lacking @ 1.. = self.quorum.lacking(&expected) {
                let helps = |node: u64| {
                    !open.asked.contains(&node)
                        && !doubtful.contains(&node)
                        && self.quorum.lacking(&[&expected[..], &[node]].concat()) < lacking
                };
                let best = self
                    .substitutes
                    .iter_mut()
                    .filter(|(node, _)| helps(**node))
                    .max_by_key(|(_, fitness)| **fitness);
                let Some((node, fitness)) = best else {
                    step.is_stuck = true;
                    break;
                };
                fitness.room_bytes = fitness.room_bytes.saturating_sub(open.bytes);
                expected.push(*node);
                open.asked.push(*node);
            }
            open.asked[before..].iter().for_each(|node| step.asks.entry(*node).or_default().push(*shard));
        }
        step
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::placement::SHARDS;
    use gossamer_proto::v1::{Duty, PlacedNode, Placement};

    use super::*;

    #[test]
    fn a_substitute_is_in_another_zone_and_the_arbiter_comes_last() {
        let nodes = [
            ("a", Duty::Data),
            ("b", Duty::Data),
            ("b", Duty::Data),
            ("a", Duty::Data),
            ("", Duty::Arbiter),
            ("", Duty::Draining),
        ];
        let nodes = (0..).zip(nodes).map(|(id, (zone, duty))| PlacedNode {
            id,
            space_bytes: 1,
            zone: zone.to_owned(),
            duty: duty.into(),
        });
        let placement = Placement {
            copies: 2,
            nodes: nodes.collect(),
            table: [0, 1].repeat(SHARDS),
            ..Placement::default()
        };
        let (quorum, shard) = (Quorum::new(&placement, &[]), Shard::all().next().unwrap());
        let mut tally =
            Tally::new(&quorum, &[(shard, 1)].into(), |id| Fitness { is_for_data: id != 4, room_bytes: id });
        for (doubtful, asked) in
            [(vec![], vec![0, 1]), (vec![1], vec![2]), (vec![1, 2], vec![4]), (vec![1, 2, 4], vec![])]
        {
            let step = tally.next(&doubtful.into_iter().collect(), None);
            assert_eq!((step.is_stuck, step.asks.into_keys().collect()), (asked.is_empty(), asked));
        }
        for node in [0, 0, 3, 5, 9, 1] {
            assert!(!tally.is_complete(), "before node {node}");
            tally.confirm(node, &[shard]);
        }
        assert!(tally.is_complete());
    }
}
