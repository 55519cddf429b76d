//! The children of one node, and the nodes below each of them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::v1::TreeMember;

/// Number of nodes that share a branch if both its child and the successor of that child are silent.
const MAX_SUCCESSORS: usize = 4;

/// The nodes below one node, distributed among its children.
#[derive(Debug)]
pub(super) struct Branches {
    /// Maximum number of children, at least one. Successors may exceed it until the next pulse.
    capacity: usize,
    branches: BTreeMap<u64, Branch>,
}

#[derive(Debug)]
struct Branch {
    /// Number of children that this child takes.
    capacity: usize,
    below: Vec<TreeMember>,
    /// Whether this child has replaced a silent one since the last pulse.
    is_successor: bool,
}

impl Branches {
    pub(super) fn new(capacity: u32) -> Self {
        Branches { capacity: room(capacity), branches: BTreeMap::new() }
    }

    /// Returns the children.
    pub(super) fn children(&self) -> impl Iterator<Item = u64> + '_ {
        self.branches.keys().copied()
    }

    /// Returns the nodes that belong below this child.
    pub(super) fn below(&self, child: u64) -> &[TreeMember] {
        self.branches.get(&child).map_or(&[], |branch| &branch.below)
    }

    /// Distributes `members` below this node. The members with the highest capacity become its children. The others keep their place unless
    /// a branch gets much more than its share.
    pub(super) fn distribute(&mut self, members: Vec<TreeMember>) {
        let mut order = members;
        order.sort_unstable_by_key(|member| {
            (Reverse(member.capacity), !self.branches.contains_key(&member.id), member.id)
        });
        let mut left: BTreeMap<u64, TreeMember> = order.iter().map(|member| (member.id, *member)).collect();
        let mut before = std::mem::take(&mut self.branches);
        for child in order.iter().take(self.capacity) {
            left.remove(&child.id);
            let below = before.remove(&child.id).map_or_else(Vec::new, |branch| branch.below);
            self.branches
                .insert(child.id, Branch { capacity: room(child.capacity), below, is_successor: false });
        }
        for branch in self.branches.values_mut() {
            branch.below.retain(|member| left.remove(&member.id).is_some());
        }
        if left.len() > order.len() / 2 || self.is_uneven(order.len()) {
            // This node has a new position, possibly that of its former parent, so all nodes below its children are distributed again.
            // Otherwise its former siblings would end up below its children.
            let all = self.branches.values_mut().flat_map(|branch| branch.below.drain(..));
            left.extend(all.map(|member| (member.id, member)));
        }
        let mut left: Vec<TreeMember> = left.into_values().collect();
        left.sort_unstable_by_key(rank);
        for member in left {
            // The branch with the lowest load relative to its capacity.
            let load = |branch: &&mut Branch| branch.below.len() * 1024 / branch.capacity;
            if let Some(branch) = self.branches.values_mut().min_by_key(load) {
                branch.below.push(member);
            }
        }
        self.branches.values_mut().for_each(|branch| branch.below.sort_unstable_by_key(rank));
    }

    /// Returns whether a branch has more than one and a half times its share of `members`.
    fn is_uneven(&self, members: usize) -> bool {
        let room: usize = self.branches.values().map(|branch| branch.capacity).sum();
        let share = |branch: &Branch| (members * branch.capacity).div_ceil(room);
        self.branches.values().any(|branch| branch.below.len() > share(branch) * 3 / 2)
    }

    /// Removes lost nodes from below `child`, and returns those that were there.
    pub(super) fn forget(&mut self, child: u64, lost: &[u64]) -> Vec<u64> {
        let Some(branch) = self.branches.get_mut(&child) else { return Vec::new() };
        let lost: BTreeSet<u64> = lost.iter().copied().collect();
        branch.below.extract_if(.., |member| lost.contains(&member.id)).map(|member| member.id).collect()
    }

    /// Replaces a child that is gone by the best node below it, and puts the others below that node. If the successor is gone, too, many
    /// more nodes may be gone: then several nodes share the branch, so that the others need not wait for one dead node after the other.
    /// Returns the successors.
    pub(super) fn succeed(&mut self, child: u64) -> Vec<u64> {
        let Some(branch) = self.branches.remove(&child) else { return Vec::new() };
        let mut below = branch.below.into_iter();
        let successors: Vec<_> =
            below.by_ref().take(if branch.is_successor { MAX_SUCCESSORS } else { 1 }).collect();
        let mut shares = vec![Vec::new(); successors.len()];
        for (place, member) in below.enumerate() {
            shares[place % successors.len()].push(member);
        }
        for (successor, below) in successors.iter().zip(shares) {
            self.branches.insert(
                successor.id,
                Branch { capacity: room(successor.capacity), below, is_successor: true },
            );
        }
        successors.iter().map(|successor| successor.id).collect()
    }
}

/// Treats a capacity of 0 as 1, because otherwise some members would have no place.
fn room(capacity: u32) -> usize {
    capacity.max(1) as usize
}

/// Sort key that puts the nodes with the highest capacity first, and so nearest to the leader.
fn rank(member: &TreeMember) -> (Reverse<u32>, u64) {
    (Reverse(member.capacity), member.id)
}
