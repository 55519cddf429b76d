//! Keeps the former name of a moved file until the new one has reached the other side, which may refuse it.
//!
//! A file that was moved on the disk is known by its inode, and one that was moved in the store by its hash.
//!
//! # Invariants
//! - Only names that are not synced yet are indexed, so a pair at rest keeps nothing here.
//! - A deletion that waits is planned anew whenever the row of a new name changes. No order of the user overrides the wait.
//!
//! # What it does not guarantee
//! - A wait if the new name cannot be made before a deletion, as for a rename of `a` to `a/b` or to `A`.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem;

use super::row::{Here, Row, Synced};
use super::tree::Tree;
use crate::known_bug::{self, KnownBug};
use crate::{Hold, Name, Record, Side, Stamp};

/// How many new names with the same content are considered.
const MAX_CANDIDATES: usize = 8;

/// A digest of what a move keeps. If two files share one by chance, a deletion waits needlessly.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(u64);

impl Key {
    fn of(parts: impl Hash) -> Key {
        let mut hasher = DefaultHasher::new();
        parts.hash(&mut hasher);
        Key(hasher.finish())
    }

    pub(super) fn of_inode(stamp: Stamp) -> Key {
        Key(stamp.inode)
    }

    /// For the files under a refused name, which have no rows to compare.
    fn of_stamp(stamp: Stamp) -> Key {
        Key::of((stamp.inode, stamp.size, stamp.modified.seconds, stamp.modified.nanos))
    }

    /// Empty files are told apart by their times.
    pub(super) fn of_record(record: Record) -> Key {
        Key::of((record.hash.as_bytes(), (record.size == 0).then_some(record.attributes.modified.seconds)))
    }

    /// Those of the files that are new under a name, on the disk and in the store.
    fn of_row(name: &Name, row: &Row) -> [Option<Key>; 2] {
        let synced = row.synced();
        let stamp = match row.here {
            Here::File(local) => Some(local.file.stamp),
            _ => None,
        };
        let is_new_here = |stamp: &Stamp| synced.is_none_or(|synced| synced.file.stamp.inode != stamp.inode);
        let is_new_there = |record: &Record| {
            !name.is_folder() && synced.is_none_or(|synced| synced.content.hash != record.hash)
        };
        [stamp.filter(is_new_here).map(Key::of_inode), row.record().filter(is_new_there).map(Key::of_record)]
    }
}

/// The names under which one side has a file that the other side lacks.
#[derive(Default)]
pub(crate) struct NewNames {
    names: BTreeSet<(Key, Name)>,
    /// The files at or below a local name that is refused. They have no rows.
    refused_here: BTreeMap<Name, Vec<Key>>,
    /// The same for the store, with the version of each.
    refused_there: BTreeMap<(Key, String), u64>,
    keys_there: BTreeMap<String, Key>,
    /// The former names, whose deletions wait.
    waiting: BTreeMap<Key, BTreeSet<Name>>,
    woken: Vec<Name>,
}

impl NewNames {
    pub(super) fn update(&mut self, name: &Name, old: &Row, new: &Row) {
        if !matches!(new.here, Here::Unknown(_)) {
            self.see_refused_here(name, &[]);
        }
        for key in Key::of_row(name, old).into_iter().flatten() {
            self.remove(key, name);
        }
        self.names.extend(Key::of_row(name, new).into_iter().flatten().map(|key| (key, name.clone())));
    }

    fn remove(&mut self, key: Key, name: &Name) {
        self.names.remove(&(key, name.clone()));
        self.wake(key);
    }

    fn wake(&mut self, key: Key) {
        self.woken.extend(self.waiting.remove(&key).into_iter().flatten());
    }

    pub(crate) fn see_refused_here(&mut self, name: &Name, files: &[Stamp]) {
        for key in self.refused_here.remove(name).into_iter().flatten() {
            self.remove(key, name);
        }
        if !files.is_empty() {
            let keys: Vec<Key> = files.iter().copied().map(Key::of_stamp).collect();
            self.names.extend(keys.iter().map(|key| (*key, name.clone())));
            self.refused_here.insert(name.clone(), keys);
        }
    }

    pub(crate) fn see_refused_there(&mut self, name: &str, record: Option<Record>) {
        if let Some(key) = self.keys_there.remove(name) {
            self.refused_there.remove(&(key, name.to_owned()));
            self.wake(key);
        }
        if let Some(record) = record.filter(|_| !name.ends_with('/')) {
            let key = Key::of_record(record);
            self.keys_there.insert(name.to_owned(), key);
            self.refused_there.insert((key, name.to_owned()), record.version);
        }
    }

    /// A listing is going to show them again, and all that waits is planned anew after it.
    pub(super) fn begin_listing(&mut self) {
        self.refused_there.clear();
        self.keys_there.clear();
        self.waiting.clear();
    }

    pub(super) fn find(&self, wanted: Key) -> impl Iterator<Item = &Name> {
        let from_key = self.names.range((wanted, Name::top())..);
        from_key.take_while(move |(key, _)| *key == wanted).map(|(_, name)| name)
    }

    fn find_refused_there(&self, wanted: Key) -> impl Iterator<Item = (&str, u64)> {
        let from_key = self.refused_there.range((wanted, String::new())..);
        let alike = from_key.take_while(move |((key, _), _)| *key == wanted);
        alike.map(|((_, name), version)| (name.as_str(), *version))
    }

    /// The names whose deletions have waited, and have to be planned anew.
    pub(super) fn take_woken(&mut self) -> Vec<Name> {
        mem::take(&mut self.woken)
    }

    pub(super) fn has_woken(&self) -> bool {
        !self.woken.is_empty()
    }
}

/// Says why a file must not be deleted on this side yet, and has it planned anew when that may have changed.
pub(super) fn hold_deletion(tree: &mut Tree, name: &Name, side: Side) -> Option<Hold> {
    let is_all_synced = tree.new_names.names.is_empty() && tree.new_names.refused_there.is_empty();
    if is_all_synced || name.is_folder() {
        return None;
    }
    let (key, hold) = match (find_new_name(tree, name, side), side) {
        (Some((key, to)), Side::There) => (key, Hold::MovedHere { to: to.to_owned() }),
        (Some((key, to)), Side::Here) => (key, Hold::MovedThere { to: to.to_owned() }),
        (None, _) => find_moved_neighbour(tree, name, side)?,
    };
    tree.new_names.waiting.entry(key).or_default().insert(name.clone());
    Some(hold)
}

/// Finds where a file has been moved that is due to be deleted on this side.
pub(super) fn find_new_name<'a>(tree: &'a Tree, name: &Name, side: Side) -> Option<(Key, &'a str)> {
    let synced = tree.row(name.as_str()).synced().filter(|_| !known_bug::is_back(KnownBug::HalfMove))?;
    match side {
        Side::There => find_on_disk(tree, name, synced.file.stamp),
        Side::Here => find_in_store(tree, name, synced),
    }
}

/// An inode is used again, so it proves a move only with the same size and time, or with the same last part of the name.
fn find_on_disk<'a>(tree: &'a Tree, name: &Name, stamp: Stamp) -> Option<(Key, &'a str)> {
    let inode = Key::of_inode(stamp);
    let unedited = Key::of_stamp(stamp);
    let is_moved = |new: &&Name| {
        let is_unedited = matches!(tree.row(new.as_str()).here, Here::File(local) if Key::of_stamp(local.file.stamp) == unedited);
        (is_unedited || new.leaf() == name.leaf()) && !is_obstructed(tree, new, Side::There)
    };
    let with_row = tree.new_names.find(inode).take(MAX_CANDIDATES).find(is_moved).map(|new| (inode, new));
    let (key, new) = with_row.or_else(|| Some((unedited, tree.new_names.find(unedited).next()?)))?;
    Some((key, new.as_str()))
}

fn find_in_store<'a>(tree: &'a Tree, name: &Name, synced: Synced) -> Option<(Key, &'a str)> {
    let key = Key::of_record(synced.record(synced.file.attributes(None)));
    let is_moved = |new: &&Name| {
        let is_later = tree.row(new.as_str()).record().is_some_and(|new| new.version > synced.version);
        is_later && !may_be_twins(name, new) && !is_obstructed(tree, new, Side::Here)
    };
    let with_row = tree.new_names.find(key).take(MAX_CANDIDATES).find(is_moved).map(Name::as_str);
    let mut refused = tree.new_names.find_refused_there(key).take(MAX_CANDIDATES);
    let new =
        with_row.or_else(|| refused.find(|(_, version)| *version > synced.version).map(|(new, _)| new))?;
    Some((key, new))
}

/// A file that was moved with its folder and saved anew has nothing in common with its former self. The first files of that folder tell.
fn find_moved_neighbour(tree: &Tree, name: &Name, side: Side) -> Option<(Key, Hold)> {
    let has_left = |row: &Row| match side {
        Side::There => row.here == Here::Absent,
        Side::Here => row.record().is_none(),
    };
    for folder in name.ancestors().rev() {
        let first: Vec<(&Name, Row)> = tree.within(folder).take(MAX_CANDIDATES).collect();
        if !first.iter().all(|(_, row)| has_left(row)) {
            return None;
        }
        let moved = first.iter().find_map(|(file, _)| Some((find_new_name(tree, file, side)?.0, *file)));
        if let Some((key, file)) = moved {
            return Some((key, Hold::MovedWith { file: file.clone() }));
        }
    }
    None
}

/// Whether this side has a file where a name needs a folder, or the reverse. Some deletion then has to go first.
fn is_obstructed(tree: &Tree, name: &Name, side: Side) -> bool {
    let is_present = |row: Row| match side {
        Side::Here => matches!(row.here, Here::File(_) | Here::Folder),
        Side::There => row.record().is_some(),
    };
    name.ancestors().any(|folder| is_present(tree.row(&folder[..folder.len() - 1])))
        || tree.within(name.to_folder().as_str()).any(|(_, row)| is_present(row))
}

/// Whether a disk may take the first parts in which two names differ for the same one.
fn may_be_twins(one: &Name, other: &Name) -> bool {
    let mut parts = one.as_str().split('/').zip(other.as_str().split('/'));
    parts
        .find(|(one, other)| one != other)
        .is_some_and(|(one, other)| one.eq_ignore_ascii_case(other) || !one.is_ascii() && !other.is_ascii())
}
