//! Sorts names by what they wait for: a batch, another name, quiet, or another attempt. It keeps no steps, which could grow stale.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::Duration;

use super::decide::decide_step;
use super::deletions::Deletions;
use super::open_editors::{self, ConflictEvent};
use super::repository;
use super::task::Step;
use super::tree::Tree;
use super::troubles::RetryTable;
use crate::{Name, Side};

/// Files above this size have batches of their own, so that small ones never wait for them.
const SMALL_BYTES: u64 = 1 << 20;

/// The two kinds of batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    Small,
    Large,
}

/// Names in their order, with their sizes.
#[derive(Default)]
pub(super) struct Queue {
    names: BTreeMap<Name, u64>,
    pub(super) bytes: u64,
}

impl Queue {
    pub(super) fn len(&self) -> usize {
        self.names.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    pub(super) fn has(&self, name: &Name) -> bool {
        self.names.contains_key(name)
    }

    pub(super) fn first(&self) -> Option<(Name, u64)> {
        self.names.first_key_value().map(|(name, bytes)| (name.clone(), *bytes))
    }

    fn insert(&mut self, name: &Name, bytes: u64) {
        self.bytes =
            self.bytes.wrapping_add(bytes).wrapping_sub(self.names.insert(name.clone(), bytes).unwrap_or(0));
    }

    pub(super) fn remove(&mut self, name: &Name) {
        self.bytes = self.bytes.wrapping_sub(self.names.remove(name).unwrap_or(0));
    }

    fn within<'a>(&'a self, folder: &'a str) -> impl Iterator<Item = &'a Name> {
        let from_folder = self.names.range::<str, _>((Bound::Included(folder), Bound::Unbounded));
        from_folder.map(|(name, _)| name).take_while(move |name| name.as_str().starts_with(folder))
    }
}

#[derive(Default)]
pub(super) struct WorkQueue {
    pub(super) small: Queue,
    pub(super) large: Queue,
    /// Names that wait for other names.
    pub(super) blocked: Queue,
    deletions_here: Deletions,
    deletions_there: Deletions,
    pub(super) troubles: RetryTable,
    /// Names to be sorted again although their own rows are unchanged.
    pub(super) unsorted: BTreeSet<Name>,
    /// What the sorted names have shown about conflicts.
    conflict_events: Vec<ConflictEvent>,
}

impl WorkQueue {
    pub(super) fn queue(&mut self, lane: Lane) -> &mut Queue {
        match lane {
            Lane::Small => &mut self.small,
            Lane::Large => &mut self.large,
        }
    }

    pub(super) fn deletions(&self, side: Side) -> &Deletions {
        match side {
            Side::Here => &self.deletions_here,
            Side::There => &self.deletions_there,
        }
    }

    pub(super) fn deletions_mut(&mut self, side: Side) -> &mut Deletions {
        match side {
            Side::Here => &mut self.deletions_here,
            Side::There => &mut self.deletions_there,
        }
    }

    /// Sorts the names whose rows have changed, and those whose steps depend on them. `files` is the size of the pair before these changes.
    pub(super) fn sort_changes(&mut self, tree: &mut Tree, files: u64, now: Duration) {
        tree.changed.extend(tree.new_names.take_woken());
        let changed = std::mem::take(&mut tree.changed);
        let mut parent = "";
        for name in &changed {
            self.troubles.remove(name);
            self.unsorted.extend(self.troubles.take_members(name));
            if name.parent() != parent {
                parent = name.parent();
                name.ancestors().for_each(|folder| self.unsort_path(tree, &Name::of_valid(folder)));
            }
            let folder = name.to_folder();
            if name.is_folder() || tree.within(folder.as_str()).next().is_some() {
                self.unsort_path(tree, &folder);
                self.unsorted.extend(self.blocked.within(folder.as_str()).cloned());
            }
        }
        let unsorted = std::mem::take(&mut self.unsorted);
        changed.union(&unsorted).for_each(|name| self.sort_name(tree, name, files, now));
        self.conflict_events.drain(..).for_each(|event| open_editors::apply_event(tree, event));
    }

    /// Has the names sorted again that may have waited for a batch with these.
    pub(super) fn unsort_above(&mut self, tree: &Tree, released: &[Name]) {
        let folders =
            released.iter().flat_map(|name| name.ancestors().chain(name.is_folder().then(|| name.as_str())));
        for folder in folders.collect::<BTreeSet<&str>>() {
            self.unsort_path(tree, &Name::of_valid(folder));
        }
        for folder in released.iter().filter(|name| !name.is_folder()).map(Name::to_folder) {
            self.unsorted.extend(self.blocked.within(folder.as_str()).cloned());
        }
    }

    fn unsort_path(&mut self, tree: &Tree, folder: &Name) {
        self.unsorted.insert(folder.clone());
        if tree.has(folder.as_path()) {
            self.unsorted.insert(folder.to_file());
        }
    }

    pub(super) fn sort_name(&mut self, tree: &Tree, name: &Name, files: u64, now: Duration) {
        if tree.is_claimed(name.as_str()) {
            return;
        }
        let step = decide_step(tree, name);
        self.conflict_events.extend(open_editors::detect_event(tree, name, &step));
        [&mut self.small, &mut self.large, &mut self.blocked]
            .into_iter()
            .for_each(|queue| queue.remove(name));
        let deleted_side = step.side().filter(|_| step.is_deletion());
        for side in [Side::Here, Side::There].into_iter().filter(|side| Some(*side) != deleted_side) {
            self.deletions_mut(side).remove(name);
        }
        match (step, deleted_side) {
            (Step::Rest, _) => {
                self.troubles.remove(name);
                self.troubles.forget_failures(name);
            }
            (Step::Wait, _) => {
                self.troubles.remove(name);
                let row = tree.row(name.as_str());
                self.blocked.insert(
                    name,
                    row.record().filter(|_| row.base.is_none()).map_or(0, |record| record.size),
                );
            }
            _ if self.troubles.has(name) => {}
            (Step::Skip(trouble), _) => self.troubles.insert(name, trouble, now),
            (_, Some(side)) if !self.deletions(side).is_permitted(name) => {
                self.deletions_mut(side).insert(name, tree.row(name.as_str()).synced(), files, now);
            }
            (_, Some(_)) if repository::is_deleted_by_job(name) => {}
            (step, _) if step.bytes() > SMALL_BYTES => self.large.insert(name, step.bytes()),
            (step, _) => self.small.insert(name, step.bytes()),
        }
    }

    /// Whether a name in this folder waits for a batch.
    pub(super) fn has_queued_within(&self, folder: &str) -> bool {
        self.small.within(folder).chain(self.large.within(folder)).next().is_some()
    }

    /// Takes out a name that a batch claims.
    pub(super) fn remove(&mut self, name: &Name) {
        self.small.remove(name);
        self.large.remove(name);
        self.deletions_here.remove(name);
        self.deletions_there.remove(name);
    }
}
