//! The deletions that are due on one side. They wait until no more come, and are held if they look like an accident.
//!
//! # Invariants
//! - Once held, they stay held until the user decides or the files are back, however many files are added meanwhile.
//! - If one vanished folder is the cause, only that is held. Other deletions go on, unless they are most of what is left.
//! - A file whose content the other side has under another name does not count: it was renamed.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

use super::contents::{Contents, Fingerprint};
use super::half_moves::find_new_name;
use super::row::Synced;
use super::tree::Tree;
use crate::{Hash, Name, Side};

/// Deletions wait until none has come for this long. So a save by rename deletes nothing, and `rm -r` is judged as a whole.
const QUIET: Duration = Duration::from_secs(5);
/// They are judged after this long even if the pair is never quiet.
const LONGEST_WAIT: Duration = Duration::from_secs(60);
/// From this many files on, losing most of them is worth a question, as for `sync --delete`.
const LARGE_PAIR_FILES: u64 = 20;

/// Deletions without a quiet time between them.
#[derive(Clone, Copy)]
struct Burst {
    files_before: u64,
    /// The files that were let through because they had waited too long.
    released_files: u64,
    last_at: Duration,
}

#[derive(Default)]
pub(super) struct Deletions {
    /// With the inode of a file.
    waiting: BTreeMap<Name, Option<(Fingerprint, u64)>>,
    waiting_files: u64,
    waiting_since: Duration,
    /// The waiting files, as sources of renames.
    pub(super) contents: Contents,
    inodes: BTreeMap<u64, Name>,
    /// Those that may be carried out.
    permitted: BTreeSet<Name>,
    burst: Option<Burst>,
    pub(super) is_held: bool,
    /// If only the deletions in this folder are held.
    pub(super) held_folder: Option<Name>,
    /// Those that wait outside it.
    outside: BTreeSet<Name>,
}

impl Deletions {
    pub(super) fn is_permitted(&self, name: &Name) -> bool {
        self.permitted.contains(name)
    }

    pub(super) fn has_permitted(&self) -> bool {
        !self.permitted.is_empty()
    }

    /// Whether some wait for time to pass.
    pub(super) fn is_pending(&self) -> bool {
        !self.is_held && !self.waiting.is_empty() || !self.outside.is_empty()
    }

    pub(super) fn find_inode(&self, inode: u64) -> Option<&Name> {
        self.inodes.get(&inode)
    }

    pub(super) fn list_held(&self) -> Vec<Name> {
        let is_held = |name: &&Name| self.is_held && !name.is_folder() && !self.outside.contains(*name);
        self.waiting.keys().filter(is_held).cloned().collect()
    }

    /// Adds a deletion from a pair that had `files` files.
    pub(super) fn insert(&mut self, name: &Name, synced: Option<Synced>, files: u64, now: Duration) {
        let file = synced.map(|synced| (Fingerprint::of(synced), synced.file.stamp.inode));
        if self.waiting.get(name) == Some(&file) {
            return;
        }
        self.remove(name);
        if !self.is_pending() {
            self.waiting_since = now;
        }
        let is_first = self.waiting_files == 0 || self.held_folder.is_some() && self.outside.is_empty();
        if self.held_folder.as_ref().is_some_and(|folder| !name.as_str().starts_with(folder.as_str())) {
            self.outside.insert(name.clone());
        }
        if let Some((fingerprint, inode)) = file {
            if is_first && self.is_quiet(now) {
                self.burst = None;
            }
            self.burst
                .get_or_insert(Burst { files_before: files, released_files: 0, last_at: now })
                .last_at = now;
            self.waiting_files += 1;
            self.contents.insert(fingerprint, name);
            self.inodes.insert(inode, name.clone());
        }
        self.waiting.insert(name.clone(), file);
    }

    pub(super) fn remove(&mut self, name: &Name) {
        self.permitted.remove(name);
        self.outside.remove(name);
        if let Some(Some((fingerprint, inode))) = self.waiting.remove(name) {
            self.waiting_files -= 1;
            self.contents.remove(fingerprint, name);
            self.inodes.remove(&inode);
        }
    }

    fn quiet_at(&self) -> Duration {
        self.burst.as_ref().map_or(Duration::ZERO, |burst| burst.last_at + QUIET)
    }

    pub(super) fn is_quiet(&self, now: Duration) -> bool {
        now >= self.quiet_at()
    }

    pub(super) fn is_overdue(&self, now: Duration) -> bool {
        self.is_pending() && now >= self.waiting_since + LONGEST_WAIT
    }

    /// When one of the two above becomes true.
    pub(super) fn next_deadline(&self, now: Duration) -> Option<Duration> {
        let overdue_at = self.waiting_since + LONGEST_WAIT;
        self.is_pending()
            .then(|| if self.is_quiet(now) { overdue_at } else { self.quiet_at().min(overdue_at) })
    }

    /// Holds the deletions, or permits and returns them.
    pub(super) fn judge(&mut self, tree: &Tree, side: Side, is_over: bool) -> Vec<Name> {
        let is_folder_back =
            self.held_folder.as_ref().is_some_and(|folder| self.list_files(folder).next().is_none());
        if is_folder_back || self.waiting_files == 0 {
            self.is_held = false;
            self.held_folder = None;
            self.outside.clear();
        }
        if self.is_held || self.waiting.is_empty() {
            return self.judge_outside(is_over);
        }
        let mut burst = self.burst.take();
        if let Some(burst) = &mut burst {
            let is_doubtful = |lost_files: u64| {
                let all = lost_files + burst.released_files;
                lost_files > 0
                    && (all >= burst.files_before
                        || burst.files_before >= LARGE_PAIR_FILES && all * 2 > burst.files_before)
            };
            // The pass over all names is made only for many deletions.
            let lost_files = if is_doubtful(self.waiting_files) {
                self.count_lost(tree, side)
            } else {
                self.waiting_files
            };
            if is_doubtful(lost_files) {
                self.is_held = true;
                if is_over && let Some(folder) = self.find_vanished_folder(tree) {
                    let outside =
                        self.waiting.keys().filter(|name| !name.as_str().starts_with(folder.as_str()));
                    self.outside = outside.cloned().collect();
                    self.held_folder = Some(folder);
                }
                self.burst = Some(*burst);
                return self.judge_outside(is_over);
            }
            burst.released_files += lost_files;
        }
        let names = self.permit();
        self.burst = burst.filter(|_| !is_over);
        names
    }

    /// Holds all that wait, if files are among them.
    pub(super) fn hold_all(&mut self) {
        self.is_held = self.waiting_files > 0;
        self.held_folder = None;
        self.outside.clear();
    }

    fn list_files<'a>(&'a self, folder: &'a Name) -> impl Iterator<Item = &'a Name> {
        let within = self.waiting.range::<Name, _>(folder..);
        let within = within.take_while(|(name, _)| name.as_str().starts_with(folder.as_str()));
        within.filter(|(_, file)| file.is_some()).map(|(name, _)| name)
    }

    /// The outermost folder that has over nine tenths of the waiting files, and in which no file stays.
    fn find_vanished_folder(&self, tree: &Tree) -> Option<Name> {
        let top = Name::top();
        let median = self.list_files(&top).nth(usize::try_from(self.waiting_files / 2).ok()?)?;
        let has_vanished = |folder: &Name| {
            tree.within(folder.as_str())
                .all(|(name, row)| row.synced().is_none() || self.waiting.contains_key(name))
        };
        let folder = median.ancestors().map(Name::of_valid).find(has_vanished)?;
        let files = self.list_files(&folder).count() as u64;
        (files * 10 > self.waiting_files * 9).then_some(folder)
    }

    /// Permits and returns the deletions beside a held folder, or holds them too.
    fn judge_outside(&mut self, is_over: bool) -> Vec<Name> {
        let names = mem::take(&mut self.outside);
        let files = names.iter().filter(|name| !name.is_folder()).count() as u64;
        let held_files = self.waiting_files - files;
        let is_doubtful = self.burst.as_mut().is_some_and(|burst| {
            burst.released_files += files;
            files > 0 && burst.released_files * 2 > burst.files_before.saturating_sub(held_files)
        });
        self.burst.take_if(|_| is_over);
        if is_doubtful {
            self.hold_all();
            return Vec::new();
        }
        for name in &names {
            self.remove(name);
            self.permitted.insert(name.clone());
        }
        names.into_iter().collect()
    }

    /// Counts the waiting files whose content the other side has under no name. Each name there makes up for only one of them.
    fn count_lost(&self, tree: &Tree, side: Side) -> u64 {
        let mut lost: BTreeMap<Hash, u64> = BTreeMap::new();
        let names = self.waiting.keys().filter(|name| find_new_name(tree, name, side).is_none());
        for synced in names.filter_map(|name| tree.row(name.as_str()).synced()) {
            *lost.entry(synced.content.hash).or_default() += 1;
        }
        for (_, row) in tree.within("") {
            let kept = match side {
                Side::Here => row.record().map(|record| record.hash),
                Side::There => row.local_hash(),
            };
            if let Some(count) = kept.and_then(|hash| lost.get_mut(&hash)) {
                *count = count.saturating_sub(1);
            }
        }
        lost.values().sum()
    }

    /// Permits all that wait, and returns them.
    pub(super) fn permit(&mut self) -> Vec<Name> {
        let names = self.take_waiting();
        self.permitted.extend(names.iter().cloned());
        names
    }

    pub(super) fn take_waiting(&mut self) -> Vec<Name> {
        let permitted = mem::take(&mut self.permitted);
        mem::replace(self, Deletions { permitted, ..Deletions::default() }).waiting.into_keys().collect()
    }
}
