//! What is left of a cluster, which node would continue it, and what that node may lack. Nothing here makes a call.

use std::cmp::Reverse;

use gossamer_proto::identity::known_voters::entry_order;
use gossamer_proto::transport::channel::Target;
use gossamer_proto::v1::{LogId, Partnership};

/// The nodes of a cluster that are left, and those that are lost.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Left {
    /// The nodes that answer. The first one holds the most, and will continue the cluster.
    pub nodes: Vec<Holding>,
    /// The voters that do not answer, or have diverged. All of them must be lost for ever, or their files safe.
    pub lost: Vec<Lost>,
    /// Number of voters.
    pub voters: usize,
    /// Why the cluster must not be recovered now, if so.
    pub refusal: Option<String>,
    pub(super) cluster: Target,
    pub(super) lost_shards: usize,
}

/// A node that answers, and what it holds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Holding {
    /// Its id.
    pub node: u64,
    /// Its control address.
    pub addr: String,
    /// The last entry of its log that is known to be committed.
    pub committed: Option<LogId>,
    /// The last entry of its log, committed or not.
    pub last: Option<LogId>,
    /// Chunks of files that it lacks.
    pub missing_chunks: u64,
    /// Whether it is a far replica.
    pub is_far: bool,
    /// The partnership at the end of its log.
    pub partnership: Option<Partnership>,
    /// The Unix time of the last entry of its log, if that is known.
    pub last_ms: Option<u64>,
}

/// What is known of the acknowledged writes that the best remaining node lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// A queue server remembers a later commit.
    Missing,
    /// Writes were acknowledged without waiting for this node.
    MayBeMissing,
    /// The node's log ends paired with this lost node. Nothing is missing, unless that one went on alone afterwards. That cannot be ruled
    /// out, because a partner is released precisely when it cannot be told.
    InStepWith(u64),
}

/// A voter that does not answer.
#[derive(Clone, Debug, PartialEq)]
pub struct Lost {
    /// Its id.
    pub node: u64,
    /// Its last known address.
    pub addr: Option<String>,
    /// The last committed entry that it is known to have had on its disk.
    pub confirmed: Option<LogId>,
}

impl Left {
    /// How many of the 1,024 shards of large files are assigned to no node that answers. 0 if every node stores everything.
    pub fn lost_shards(&self) -> usize {
        self.lost_shards
    }

    /// Whether a lost voter had a committed entry that the best remaining node lacks. If so, acknowledged changes are missing.
    pub fn lacks(&self) -> bool {
        let best = self.nodes.first().and_then(|node| node.committed).as_ref().map(entry_order);
        self.lost.iter().any(|lost| lost.confirmed.as_ref().map(entry_order) > best)
    }

    /// Returns the lost voter's partner, if that does not answer either. It may have writes that all remaining nodes lack.
    pub fn silent_partner(&self) -> Option<u64> {
        let partner = self.nodes.first()?.partnership?.partner;
        let answers = self.nodes.iter().any(|left| left.node == partner);
        let is_lost = self.lost.iter().any(|lost| lost.node == partner);
        (!answers && !is_lost).then_some(partner)
    }

    /// Judges what a recovery would lose.
    pub fn verdict(&self) -> Verdict {
        if self.lacks() {
            return Verdict::Missing;
        }
        let other = self.nodes.first().and_then(|best| best.partnership?.find_other(best.node));
        other.map_or(Verdict::MayBeMissing, Verdict::InStepWith)
    }
}

/// Puts the node that holds most first. Entries that are known to be committed count more than the end of the log, which may come from a
/// leader that no other node followed any more. With equal logs, a far replica keeps its role.
pub(super) fn sort(nodes: &mut [Holding]) {
    let entry = |entry: &Option<LogId>| entry.as_ref().map(entry_order);
    nodes.sort_by_key(|node| {
        let is_paired = node.partnership.is_some_and(|it| it.find_other(node.node).is_some());
        (
            Reverse((entry(&node.committed), entry(&node.last))),
            node.is_far,
            node.missing_chunks,
            !is_paired,
            node.node,
        )
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(node: u64, committed: (u64, u64), last: (u64, u64), missing_chunks: u64) -> Holding {
        let entry = |(term, index)| Some(LogId { term, node: 1, index });
        let (committed, last) = (entry(committed), entry(last));
        Holding { node, committed, last, missing_chunks, ..Holding::default() }
    }

    /// The node that holds most comes first: by committed entries, then by its log, then by its chunks.
    #[test]
    fn holds_most() {
        let best = |mut nodes: Vec<Holding>| {
            sort(&mut nodes);
            nodes[0].node
        };
        assert_eq!(best(vec![node(1, (2, 8), (2, 8), 0), node(2, (2, 9), (2, 9), 5)]), 2);
        // Node 1 led again, wrote an entry that no other node got, and lacks an acknowledged one (figure 8 of the Raft paper).
        assert_eq!(best(vec![node(1, (2, 8), (5, 9), 0), node(2, (4, 9), (4, 9), 0)]), 2);
        assert_eq!(best(vec![node(1, (2, 8), (2, 12), 0), node(2, (2, 8), (3, 9), 0)]), 2);
        assert_eq!(best(vec![node(1, (2, 8), (2, 9), 3), node(2, (2, 8), (2, 9), 1)]), 2);
        assert_eq!(best(vec![node(2, (2, 8), (2, 9), 0), node(1, (2, 8), (2, 9), 0)]), 1);
        let far = Holding { is_far: true, ..node(1, (2, 8), (2, 8), 0) };
        assert_eq!(best(vec![far.clone(), node(2, (2, 8), (2, 8), 9)]), 2);
        assert_eq!(best(vec![far, node(2, (2, 7), (2, 7), 0)]), 1);
        let none = Holding { committed: None, ..node(1, (0, 0), (9, 99), 0) };
        assert_eq!(best(vec![none, node(2, (1, 1), (1, 1), 0)]), 2, "it has nothing that is committed");
    }

    #[test]
    fn a_third_node_names_the_silent_partner() {
        let partnership = Some(Partnership { leader: 1, partner: 4, ..Partnership::default() });
        let find = |here: &[u64], lost: u64| {
            let nodes =
                here.iter().map(|id| Holding { node: *id, partnership, ..Holding::default() }).collect();
            let lost = vec![Lost { node: lost, addr: None, confirmed: None }];
            Left { nodes, lost, ..Left::default() }.silent_partner()
        };
        assert_eq!([find(&[7], 1), find(&[7, 4], 1), find(&[1], 4)], [Some(4), None, None]);
    }

    /// A change is missing if a lost voter had confirmed it and the best node lacks it.
    #[test]
    fn what_is_missing() {
        let lost = |index| Lost { node: 3, addr: None, confirmed: Some(LogId { term: 2, node: 1, index }) };
        let left = |index| Left {
            nodes: vec![node(1, (2, 8), (2, 8), 0)],
            lost: vec![lost(index)],
            ..Left::default()
        };
        assert_eq!((left(8).verdict(), left(9).verdict()), (Verdict::MayBeMissing, Verdict::Missing));
        let paired = |index, partner| {
            let mut left = left(index);
            left.nodes[0].partnership = Some(Partnership { leader: 3, partner, ..Partnership::default() });
            left.verdict()
        };
        assert_eq!(
            [paired(8, 1), paired(9, 1), paired(8, 7)],
            [Verdict::InStepWith(3), Verdict::Missing, Verdict::MayBeMissing]
        );
    }
}
