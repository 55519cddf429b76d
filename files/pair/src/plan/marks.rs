//! What the base remembers of a few names beside their rows.
//!
//! # Invariants
//! - A mark is saved in the same commit as the rows, and so before any step that follows from it.
//! - A mark only ever makes a step wait, keeps a file in another place, or is reported. One that is outdated loses nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::ops::Bound;

use crate::{Name, Side};

/// The kinds of marks. The numbers are saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mark {
    /// Another disk was mounted on this folder.
    MountPoint = 0,
    /// This file seems to come from a backup, and waits for the user. The value is its modification time.
    OldFile = 1,
    /// A restored cluster lacked the version of this file that the base had, which is the value.
    Lost = 2,
    /// The local version of this file has become a conflict copy. An editor may still have it open.
    Displaced = 3,
    /// The same has happened in the store, by another laptop.
    SetAside = 4,
    /// The deletions that are held on the disk are those in this folder.
    HeldHere = 5,
    /// The same for the store.
    HeldThere = 6,
    /// The user has decided against this old file. The value is its modification time.
    Rejected = 7,
    /// This git repository was deleted on one side and changed on the other. It is listed as a conflict.
    KeptRepository = 8,
}

impl Mark {
    pub(crate) const ALL: [Mark; 9] = [
        Mark::MountPoint,
        Mark::OldFile,
        Mark::Lost,
        Mark::Displaced,
        Mark::SetAside,
        Mark::HeldHere,
        Mark::HeldThere,
        Mark::Rejected,
        Mark::KeptRepository,
    ];

    pub(super) fn of_held(side: Side) -> Mark {
        match side {
            Side::Here => Mark::HeldHere,
            Side::There => Mark::HeldThere,
        }
    }
}

/// A mark that has to be saved, with its value. `None` removes it.
pub(crate) type MarkChange = (Mark, Name, Option<u64>);

#[derive(Default)]
pub(crate) struct Marks {
    values: [BTreeMap<Name, u64>; Mark::ALL.len()],
    unsaved: BTreeSet<(Mark, Name)>,
}

impl Marks {
    /// Adds one that is saved already.
    pub(crate) fn load(&mut self, mark: Mark, name: Name, value: u64) {
        self.values[mark as usize].insert(name, value);
    }

    pub(super) fn get(&self, mark: Mark, name: &Name) -> Option<u64> {
        self.values[mark as usize].get(name).copied()
    }

    pub(super) fn has(&self, mark: Mark, name: &Name) -> bool {
        self.get(mark, name).is_some()
    }

    pub(super) fn list(&self, mark: Mark) -> impl Iterator<Item = &Name> {
        self.values[mark as usize].keys()
    }

    pub(super) fn within<'a>(&'a self, mark: Mark, folder: &'a str) -> impl Iterator<Item = &'a Name> {
        let from_folder = (Bound::Included(folder), Bound::Unbounded);
        let names = self.values[mark as usize].range::<str, _>(from_folder).map(|(name, _)| name);
        names.take_while(move |name| name.as_str().starts_with(folder))
    }

    pub(super) fn set(&mut self, mark: Mark, name: &Name, value: u64) {
        if self.values[mark as usize].insert(name.clone(), value) != Some(value) {
            self.unsaved.insert((mark, name.clone()));
        }
    }

    /// For a kind of mark that at most one name has.
    pub(super) fn set_only(&mut self, mark: Mark, name: Option<&Name>) {
        let former = self.list(mark).next().filter(|former| Some(*former) != name).cloned();
        if let Some(former) = former {
            self.remove(mark, &former);
        }
        if let Some(name) = name {
            self.set(mark, name, 0);
        }
    }

    /// Says whether there was one.
    pub(super) fn remove(&mut self, mark: Mark, name: &Name) -> bool {
        let was_set = self.values[mark as usize].remove(name).is_some();
        if was_set {
            self.unsaved.insert((mark, name.clone()));
        }
        was_set
    }

    /// Removes the marks of all kinds from the names that do not stay.
    pub(super) fn retain(&mut self, stays: impl Fn(&Name) -> bool) {
        for mark in Mark::ALL {
            let removed = self.values[mark as usize].extract_if(.., |name, _| !stays(name));
            self.unsaved.extend(removed.map(|(name, _)| (mark, name)));
        }
    }

    pub(crate) fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    pub(crate) fn take_unsaved(&mut self) -> Vec<MarkChange> {
        let describe = |(mark, name): (Mark, Name)| {
            let value = self.values[mark as usize].get(&name).copied();
            (mark, name, value)
        };
        mem::take(&mut self.unsaved).into_iter().map(describe).collect()
    }
}
