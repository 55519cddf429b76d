//! Counts the confirmations of a file's chunks under a placement with parity, and chooses the nodes to ask, without any input or output.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::placement::{Form, Quorum, Shard};
use gossamer_proto::v1::Placement;

use crate::spread::list_substitutes;
use crate::storage::copies::Stripe;

/// Chunks of a file that need the same confirmations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Group {
    pub(super) shard: Shard,
    /// Whether a record names them already.
    pub(super) is_named: bool,
}

/// What a node is asked to confirm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// Its own pieces.
    Assignee,
    /// Whole copies.
    Substitute,
}

/// What to ask of which nodes.
pub(super) type Asks = BTreeMap<(u64, Role), BTreeSet<Group>>;

/// The groups that are not safe yet.
pub(super) struct StripeTally<'a> {
    placement: &'a Placement,
    leader: u64,
    open: BTreeMap<Group, OpenGroup<'a>>,
}

struct OpenGroup<'a> {
    confirmed: Stripe<'a>,
    asked: Vec<(u64, Form)>,
}

impl<'a> StripeTally<'a> {
    /// Also returns the first questions: to every assignee.
    pub(super) fn begin(
        placement: &'a Placement,
        quorum: &'a Quorum<'a>,
        leader: u64,
        groups: BTreeSet<Group>,
    ) -> (Self, Asks) {
        let mut asks = Asks::new();
        let mut open = BTreeMap::new();
        for group in groups {
            let asked: Vec<_> = placement.forms_of(group.shard).collect();
            for (node, _) in &asked {
                asks.entry((*node, Role::Assignee)).or_default().insert(group);
            }
            open.insert(group, OpenGroup { confirmed: Stripe::new(placement, quorum), asked });
        }
        (StripeTally { placement, leader, open }, asks)
    }

    /// Notes that a node has these groups on its disk.
    pub(super) fn confirm(&mut self, node: u64, role: Role, groups: &BTreeSet<Group>) {
        for group in groups {
            let form = match role {
                Role::Assignee => self.placement.form_of(node, group.shard),
                Role::Substitute => Some(Form::Whole),
            };
            if let Some((open, form)) = self.open.get_mut(group).zip(form) {
                open.confirmed.add(node, form);
            }
        }
    }

    /// Closes the groups that are safe if the `doubtful` nodes never answer. Returns whether none is left.
    pub(super) fn close_safe(&mut self, doubtful: &BTreeSet<u64>) -> bool {
        self.open.retain(|group, OpenGroup { confirmed, .. }| {
            let has_answered =
                |(node, form): (u64, Form)| confirmed.has(node, form) || doubtful.contains(&node);
            let is_deduplicated = group.is_named
                && confirmed.suffices_for_named()
                && self.placement.forms_of(group.shard).all(has_answered);
            !(is_deduplicated || confirmed.survives_loss())
        });
        self.open.is_empty()
    }

    /// Adds to `asks` the substitutes that are needed without the `doubtful` nodes. Returns whether they are enough for all groups.
    pub(super) fn add_substitutes(&mut self, doubtful: &BTreeSet<u64>, asks: &mut Asks) -> bool {
        let mut are_enough = true;
        for (group, open) in self.open.iter_mut().filter(|(_, open)| !open.expects_safety(doubtful)) {
            let expected = open.list_expected(doubtful);
            if group.is_named && expected.suffices_for_named() {
                continue;
            }
            let mut candidates = list_substitutes(self.placement, self.leader, group.shard);
            candidates.retain(|node| !doubtful.contains(node));
            let chosen = expected.choose_substitutes(&candidates);
            are_enough &= chosen.is_some();
            for node in chosen.into_iter().flatten().filter(|node| !expected.has(*node, Form::Whole)) {
                open.asked.push((node, Form::Whole));
                asks.entry((node, Role::Substitute)).or_default().insert(*group);
            }
        }
        are_enough
    }
}

impl<'a> OpenGroup<'a> {
    /// What is confirmed, and what may still be.
    fn list_expected(&self, doubtful: &BTreeSet<u64>) -> Stripe<'a> {
        let mut expected = self.confirmed.clone();
        self.asked
            .iter()
            .filter(|(node, _)| !doubtful.contains(node))
            .for_each(|(node, form)| expected.add(*node, *form));
        expected
    }

    fn expects_safety(&self, doubtful: &BTreeSet<u64>) -> bool {
        self.list_expected(doubtful).survives_loss()
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::placement::SHARDS;
    use gossamer_proto::v1::PlacedNode;

    use super::*;

    #[test]
    fn with_a_silent_assignee_only_new_chunks_need_whole_copies() {
        let nodes = (0..3).map(|id| PlacedNode { id, space_bytes: 1, ..PlacedNode::default() }).collect();
        let table = [0, 1, 2].repeat(SHARDS);
        let placement = Placement { copies: 2, data_pieces: 2, nodes, table, ..Placement::default() };
        let quorum = Quorum::new(&placement, &[]);
        let [new, named] =
            [false, true].map(|is_named| Group { shard: Shard::all().next().unwrap(), is_named });
        let (mut tally, first) = StripeTally::begin(&placement, &quorum, 1, [new, named].into());
        assert_eq!(first.len(), 3);
        (1..3).for_each(|node| tally.confirm(node, Role::Assignee, &[new, named].into()));
        let mut asks = Asks::new();
        assert!(tally.add_substitutes(&[].into(), &mut asks) && asks.is_empty());
        assert!(!tally.close_safe(&[].into()) && tally.open.len() == 2);

        let silent = [0].into();
        assert!(!tally.add_substitutes(&[0, 2].into(), &mut asks) && asks.is_empty());
        assert!(!tally.close_safe(&silent) && tally.add_substitutes(&silent, &mut asks));
        assert_eq!(asks, [1, 2].map(|node| ((node, Role::Substitute), [new].into())).into());
        tally.confirm(1, Role::Substitute, &[new].into());
        assert!(!tally.close_safe(&silent));
        tally.confirm(2, Role::Substitute, &[new].into());
        assert!(tally.close_safe(&silent));
    }
}
