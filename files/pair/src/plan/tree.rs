//! The rows of all names, and how walks, listings, the feed and finished batches change them.
//!
//! # Invariants
//! - News of the store never replaces newer news: a late change in the feed is ignored, and so is a late answer to a write.
//! - A walk leaves alone a name that a batch has claimed. Such a name is looked at again when the batch is done.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::ops::Bound;

use super::contents::{Contents, Fingerprint};
use super::half_moves::NewNames;
use super::marks::{Mark, Marks};
use super::old_files::{self, Rewritten};
use super::repository::Phase;
use super::row::{Agreed, Here, Row, There};
use super::slot::{Slot, unpack_same};
use crate::{Name, Record, conflict};

/// What has happened while a batch had a name.
#[derive(Clone, Copy, Default)]
pub(super) struct Missed {
    pub(super) walk: bool,
    pub(super) listing: bool,
    /// We have deleted something from this folder in the store.
    pub(super) deletion: bool,
}

/// All names that the base or a side has.
#[derive(Default)]
pub(crate) struct Tree {
    slots: BTreeMap<Name, Slot>,
    claimed: BTreeMap<Name, Missed>,
    /// Names whose rows have changed since they were planned.
    pub(super) changed: BTreeSet<Name>,
    /// Names whose base has changed since it was saved.
    unsaved: BTreeSet<Name>,
    /// The files in the base.
    pub(super) contents: Contents,
    pub(super) files: u64,
    /// The conflict copies on the disk.
    pub(super) conflicts: BTreeSet<Name>,
    /// Folders that are gone from the store, and stay on the disk for their excluded names. Each refresh tries them again.
    pub(super) leftovers: BTreeSet<Name>,
    /// Something has left the disk, which may have been in the way of its twin.
    pub(super) has_made_room: bool,
    pub(crate) marks: Marks,
    pub(crate) new_names: NewNames,
    pub(super) rewritten: Rewritten,
    /// The names that the running walk has left out.
    pub(crate) skipped: Vec<Name>,
    /// Of the git repositories that have one.
    pub(super) phases: BTreeMap<Name, Phase>,
    /// The feed has passed this log entry.
    followed: u64,
    walk: u32,
    listing: u32,
}

impl Tree {
    pub(super) fn row(&self, name: &str) -> Row {
        self.slots.get(name).map(Slot::row).unwrap_or_default()
    }

    /// The rows of a folder and of all that it holds.
    pub(super) fn within<'a>(&'a self, folder: &'a str) -> impl Iterator<Item = (&'a Name, Row)> {
        self.slots_within(folder).map(|(name, slot)| (name, slot.row()))
    }

    fn slots_within<'a>(&'a self, folder: &'a str) -> impl Iterator<Item = (&'a Name, &'a Slot)> {
        let from_folder = self.slots.range::<str, _>((Bound::Included(folder), Bound::Unbounded));
        from_folder.take_while(move |(name, _)| name.as_str().starts_with(folder))
    }

    /// What a folder holds directly, including the folders that have no row of their own. It costs nothing for what these hold.
    pub(super) fn list_children(&self, folder: &Name) -> impl Iterator<Item = Name> {
        let folder = folder.clone();
        let mut start = Bound::Excluded(folder.to_string());
        std::iter::from_fn(move || {
            let (next, _) =
                self.slots.range::<str, _>((start.as_ref().map(String::as_str), Bound::Unbounded)).next()?;
            let Some((part, _)) = next.as_str().strip_prefix(folder.as_str())?.split_once('/') else {
                start = Bound::Excluded(next.to_string());
                return Some(next.clone());
            };
            // '0' follows '/'.
            start = Bound::Included(format!("{folder}{part}0"));
            Some(Name::of_valid(&format!("{folder}{part}/")))
        })
    }

    /// The rows have all changes in the store up to this log entry.
    pub(super) fn followed(&self) -> u64 {
        self.followed
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.slots.contains_key(name)
    }

    pub(crate) fn is_folder_here(&self, folder: &str) -> bool {
        folder.is_empty() || self.row(folder).here == Here::Folder
    }

    /// Changes a row, and all that is derived from it.
    pub(super) fn update(&mut self, name: &Name, change: impl FnOnce(&mut Row, &mut Slot)) {
        let entry = self.slots.entry(name.clone());
        // The indexes share the text of this name.
        let name = entry.key().clone();
        let slot = entry.or_default();
        let old = slot.row();
        let mut new = old.clone();
        change(&mut new, slot);
        if new != old {
            slot.set_row(new.clone());
        }
        if slot.is_empty() && slot.as_of <= self.followed && !self.claimed.contains_key(&name) {
            self.slots.remove(&name);
        }
        if new != old {
            self.update_indexes(name, &old, &new);
        }
    }

    fn update_indexes(&mut self, name: Name, old: &Row, new: &Row) {
        self.new_names.update(&name, old, new);
        old_files::note_change(self, &name, old, new);
        if old.base != new.base {
            if let Some(synced) = old.synced() {
                self.contents.remove(Fingerprint::of(synced), &name);
                self.files -= 1;
            }
            if let Some(synced) = new.synced() {
                self.contents.insert(Fingerprint::of(synced), &name);
                self.marks.remove(Mark::Lost, &name);
                self.files += 1;
            }
            self.unsaved.insert(name.clone());
        }
        if matches!(new.here, Here::File(_)) && conflict::is_copy(&name) {
            self.conflicts.insert(name.clone());
        } else {
            self.conflicts.remove(&name);
        }
        self.leftovers.remove(&name);
        self.has_made_room |= old.here != Here::Absent && new.here == Here::Absent;
        self.changed.insert(name);
    }

    pub(super) fn set_base(&mut self, name: &Name, base: Option<Agreed>) {
        self.update(name, |row, _| row.base = base);
    }

    pub(crate) fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty() || self.marks.has_unsaved()
    }

    /// The rows of the base that have to be saved.
    pub(crate) fn take_unsaved(&mut self) -> impl Iterator<Item = (Name, Option<Agreed>)> {
        mem::take(&mut self.unsaved).into_iter().map(|name| {
            let base = self.row(name.as_str()).base;
            (name, base)
        })
    }

    pub(crate) fn begin_walk(&mut self) {
        self.walk = self.walk.wrapping_add(1);
        self.skipped.clear();
    }

    /// Whether the running walk has found this name.
    pub(super) fn is_walked(&self, name: &Name) -> bool {
        self.slots.get(name).is_some_and(|slot| slot.walk == self.walk)
    }

    /// Notes what the walk has found.
    pub(crate) fn see_here(&mut self, name: &Name, here: Here) {
        if let Some(missed) = self.claimed.get_mut(name) {
            missed.walk = true;
            return;
        }
        let walk = self.walk;
        self.update(name, |row, slot| {
            slot.walk = walk;
            row.here = match here {
                Here::File(local) => Here::File(row.recognize(local.file)),
                other => other,
            };
        });
    }

    /// Notes that all else at and below this path is absent.
    pub(crate) fn end_walk(&mut self, path: &Name) {
        let folder = path.to_folder();
        let as_file = self.slots.get_key_value(path.as_path());
        let unseen = as_file.into_iter().chain(self.slots_within(folder.as_str())).filter(|(name, slot)| {
            slot.walk != self.walk && slot.row().here != Here::Absent || self.claimed.contains_key(*name)
        });
        let unseen: Vec<Name> = unseen.map(|(name, _)| name.clone()).collect();
        unseen.iter().for_each(|name| self.see_here(name, Here::Absent));
    }

    /// Begins a listing that shows all writes up to this log entry.
    pub(crate) fn begin_listing(&mut self, index: u64) {
        self.listing = self.listing.wrapping_add(1);
        self.followed = index;
        self.new_names.begin_listing();
        self.claimed.values_mut().for_each(|missed| missed.listing = true);
    }

    pub(crate) fn see_listed(&mut self, name: &Name, record: Record) {
        let listing = self.listing;
        self.update(name, |row, slot| {
            slot.listing = listing;
            slot.as_of = record.version;
            row.there = present(name, record);
        });
    }

    /// What the listing has left out may only be unreadable, so the store is asked about it.
    pub(crate) fn end_listing(&mut self) {
        let unlisted = self.slots.iter().filter(|(_, slot)| slot.listing != self.listing);
        let unlisted: Vec<Name> = unlisted.map(|(name, _)| name.clone()).collect();
        for name in unlisted {
            self.update(&name, |row, slot| {
                slot.as_of = 0;
                if row.there != There::Absent {
                    row.there = There::Unconfirmed;
                }
            });
        }
    }

    /// Notes a change from the feed.
    pub(crate) fn follow(&mut self, name: &Name, index: u64, record: Option<Record>) {
        self.followed = self.followed.max(index);
        self.update(name, |row, slot| {
            if index >= slot.as_of {
                slot.as_of = index;
                row.there = record.map_or(There::Absent, |record| present(name, record));
            }
        });
    }

    /// Notes the answer to a question, unless the feed or a listing has answered it meanwhile.
    pub(super) fn confirm(&mut self, name: &Name, there: There) {
        self.update(name, |row, slot| match there {
            _ if row.there != There::Unconfirmed => {}
            There::Present(record) => {
                row.there = present(name, record);
                slot.as_of = slot.as_of.max(record.version);
            }
            other => row.there = other,
        });
    }

    /// Notes a write of our own.
    pub(super) fn see_written(&mut self, name: &Name, record: Record) {
        self.update(name, |row, slot| {
            if record.version > slot.as_of {
                row.there = present(name, record);
                slot.as_of = record.version;
            }
        });
    }

    /// Notes a deletion of our own.
    pub(super) fn see_deleted(&mut self, name: &Name, version: u64) {
        self.update(name, |row, slot| {
            if slot.as_of <= version || row.record().is_some_and(|record| record.version == version) {
                row.there = There::Absent;
                slot.as_of = slot.as_of.max(version.saturating_add(1));
            }
        });
    }

    /// A folder without a record vanishes from the store with its last file. If we have deleted from one that the user has kept, it counts
    /// as new. So it is either noted again, or gets a record.
    pub(super) fn keep_folder(&mut self, folder: &str) {
        if let Some(missed) = self.claimed.get_mut(folder) {
            missed.deletion = true;
            return;
        }
        let row = self.row(folder);
        if row.base == Some(Agreed::Folder(None)) && row.here == Here::Folder {
            self.set_base(&Name::of_valid(folder), None);
        }
    }

    pub(crate) fn doubt_there(&mut self, name: &Name) {
        self.update(name, |row, _| row.there = There::Unconfirmed);
    }

    /// Whether some record shows that the store has gone back in time.
    pub(crate) fn has_fallen(&self) -> bool {
        self.slots.values().any(|slot| slot.row().has_fallen())
    }

    /// Drops each row of the base that the store does not have just so. Nothing is then deleted or replaced on its word.
    pub(crate) fn join(&mut self) {
        let doubtful = self.within("").filter(|(_, row)| row.base.is_some() && !row.is_same_there());
        let doubtful: Vec<_> =
            doubtful.map(|(name, row)| (name.clone(), row.synced().map(|synced| synced.version))).collect();
        for (name, version) in doubtful {
            self.set_base(&name, None);
            if let Some(version) = version {
                self.marks.set(Mark::Lost, &name, version);
            }
        }
    }

    /// Marks all rows as copied from another state folder. Nothing is then deleted or replaced in the store on its word.
    pub(crate) fn mark_rows_copied(&mut self) {
        let mark = |(name, row): (&Name, Row)| match row.base? {
            Agreed::File(synced) => Some((name.clone(), Some(Agreed::File(synced.to_copied())))),
            Agreed::Folder(_) => (row.here != Here::Folder).then(|| (name.clone(), None)),
        };
        let marked: Vec<_> = self.within("").filter_map(mark).collect();
        marked.into_iter().for_each(|(name, base)| self.set_base(&name, base));
    }

    /// Drops the marks of paths that neither the base nor a side has.
    pub(super) fn drop_stale_marks(&mut self) {
        let slots = &self.slots;
        self.marks.retain(|name| slots.contains_key(name) || slots.contains_key(name.as_path()));
    }

    pub(super) fn is_claimed(&self, name: &str) -> bool {
        self.claimed.contains_key(name)
    }

    pub(super) fn has_claims_within(&self, folder: &str) -> bool {
        let mut from_folder = self.claimed.range::<str, _>((Bound::Included(folder), Bound::Unbounded));
        from_folder.next().is_some_and(|(name, _)| name.as_str().starts_with(folder))
    }

    pub(super) fn claim(&mut self, name: &Name) {
        self.claimed.insert(name.clone(), Missed::default());
    }

    pub(super) fn release(&mut self, name: &Name) -> Missed {
        let missed = self.claimed.remove(name).unwrap_or_default();
        self.update(name, |_, _| {});
        missed
    }
}

/// Collects the rows of the saved base. Building the maps from all of them at once is quicker, and fills their nodes.
#[derive(Default)]
pub(crate) struct Loader {
    slots: Vec<(Name, Slot)>,
    contents: Vec<(Fingerprint, Name)>,
    tree: Tree,
}

impl Loader {
    /// Both sides count as unchanged until they are read. So a file needs no planning unless one of them says otherwise.
    pub(crate) fn add_row(&mut self, name: Name, agreed: Agreed) {
        let mut slot = Slot::default();
        match agreed {
            Agreed::File(synced) => {
                slot.set_row(unpack_same(synced, synced.file.attributes(None)));
                self.contents.push((Fingerprint::of(synced), name.clone()));
                self.tree.conflicts.extend(conflict::is_copy(&name).then(|| name.clone()));
                self.tree.files += 1;
            }
            Agreed::Folder(version) => {
                slot.set_row(Row {
                    base: Some(agreed),
                    here: Here::Folder,
                    there: version.map(Record::of_folder).into(),
                });
                self.tree.changed.insert(name.clone());
            }
        }
        self.slots.push((name, slot));
    }

    pub(crate) fn add_mark(&mut self, mark: Mark, name: Name, value: u64) {
        self.tree.marks.load(mark, name, value);
    }

    /// Has a row removed from the base instead.
    pub(crate) fn discard_row(&mut self, name: Name) {
        self.tree.unsaved.insert(name);
    }

    pub(crate) fn finish(self) -> Tree {
        Tree { slots: self.slots.into_iter().collect(), contents: Contents::of(self.contents), ..self.tree }
    }
}

fn present(name: &Name, record: Record) -> There {
    There::Present(if name.is_folder() { Record::of_folder(record.version) } else { record })
}
