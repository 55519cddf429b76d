//! Finds the former name of a renamed file, so that no content is sent.
//!
//! A rename looks like a new file and a deleted one. If both are known, one task does both. If only the new one is, its content is copied
//! on the side that is written.

use std::collections::BTreeSet;
use std::mem;
use std::time::Duration;

use super::contents::Fingerprint;
use super::decide::decide_step;
use super::moved_edits::{Alternative, MovedEdits};
use super::repository;
use super::row::{Here, Local, Row};
use super::task::{Source, Step, Task};
use super::tree::Tree;
use super::work_queue::WorkQueue;
use crate::{Hash, Name, Record, Side};

/// Up to this size, sending a file costs no more than copying it.
const CHEAP_BYTES: u64 = 64 << 10;
/// How many files with the same content are considered.
const MAX_CANDIDATES: usize = 8;
/// How long a new file whose content is here waits for news that the other name was deleted.
const PATIENCE: Duration = Duration::from_millis(500);
/// The same, if further such files keep coming.
const LONGEST_PATIENCE: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Renames {
    /// Names that may turn out to be part of a rename.
    deferred: BTreeSet<Name>,
    first_at: Duration,
    last_at: Duration,
    /// Those that have waited already.
    resumed: BTreeSet<Name>,
    pub(super) moved_edits: MovedEdits,
}

impl Renames {
    /// Makes the task for a step, unless it is better to wait.
    pub(super) fn make_task(
        &mut self,
        tree: &Tree,
        work_queue: &WorkQueue,
        name: Name,
        step: Step,
        now: Duration,
    ) -> Option<Task> {
        let has_waited = self.resumed.remove(&name);
        match self.moved_edits.check_step(tree, &name, &step, has_waited) {
            Some(Alternative::Task(task)) => return Some(*task),
            Some(Alternative::Wait) => {
                self.defer(name, now);
                return None;
            }
            None => {}
        }
        let search = Search { tree, work_queue, name: &name };
        let (step, source) = match step {
            Step::Put { local, attributes, condition } => {
                let local = search.recognize(local);
                match local.content {
                    None if search.is_worth_reading(local) => (Step::Hash(local.file), None),
                    _ => (Step::Put { local, attributes, condition }, search.find_there(local)),
                }
            }
            Step::Fetch { record, displaced: None } => {
                let source = search.find_here(record);
                let is_copy = source.as_ref().is_some_and(|source| !source.is_leaving);
                if is_copy && !has_waited || source.is_none() && search.has_unread_here(record) {
                    self.defer(name, now);
                    return None;
                }
                (step, source.filter(|_| !is_copy || record.size > CHEAP_BYTES))
            }
            step => (step, None),
        };
        Some(Task::new(name, step, source))
    }

    fn defer(&mut self, name: Name, now: Duration) {
        self.first_at = if self.deferred.is_empty() { now } else { self.first_at };
        self.last_at = now;
        self.deferred.insert(name);
    }

    pub(super) fn is_pending(&self) -> bool {
        !self.deferred.is_empty()
    }

    pub(super) fn is_quiet(&self, now: Duration) -> bool {
        now >= self.last_at + PATIENCE
    }

    pub(super) fn is_overdue(&self, now: Duration) -> bool {
        now >= self.first_at + LONGEST_PATIENCE
    }

    pub(super) fn next_deadline(&self, now: Duration) -> Option<Duration> {
        let overdue_at = self.first_at + LONGEST_PATIENCE;
        self.is_pending()
            .then(|| if self.is_quiet(now) { overdue_at } else { overdue_at.min(self.last_at + PATIENCE) })
    }

    /// Ends the wait, and returns the names.
    pub(super) fn resume(&mut self) -> BTreeSet<Name> {
        self.resumed.extend(self.deferred.iter().cloned());
        mem::take(&mut self.deferred)
    }
}

/// The search for the source of one name.
struct Search<'a> {
    tree: &'a Tree,
    work_queue: &'a WorkQueue,
    name: &'a Name,
}

impl Search<'_> {
    /// A file in a renamed folder has kept its whole stamp, and need not be read.
    fn recognize(&self, local: Local) -> Local {
        match self.work_queue.deletions(Side::There).find_inode(local.file.stamp.inode) {
            Some(former) if local.content.is_none() => self.tree.row(former.as_str()).recognize(local.file),
            _ => local,
        }
    }

    fn is_worth_reading(&self, local: Local) -> bool {
        let stamp = local.file.stamp;
        let may_be_copy = stamp.size > CHEAP_BYTES && self.tree.contents.may_have(stamp.size, stamp.modified);
        may_be_copy || self.work_queue.deletions(Side::There).contents.may_have(stamp.size, stamp.modified)
    }

    fn find_there(&self, local: Local) -> Option<Source> {
        let stamp = local.file.stamp;
        let hash = local.content?.hash;
        let fingerprint = Fingerprint::new(stamp.size, stamp.modified, hash);
        let fits = |row: &Row| {
            row.is_same_there()
                && row.record().is_some_and(|record| {
                    local.file.attributes(Some(record)).executable == record.attributes.executable
                })
        };
        let copied = || self.find_staying(fingerprint, hash, fits).filter(|_| stamp.size > CHEAP_BYTES);
        self.find_leaving(Side::There, fingerprint, hash, fits).or_else(copied)
    }

    fn find_here(&self, record: Record) -> Option<Source> {
        let fingerprint = Fingerprint::new(record.size, record.attributes.modified, record.hash);
        let can_move = |row: &Row| {
            row.synced().is_some_and(|synced| {
                synced.file.attributes(Some(record)).executable == record.attributes.executable
            })
        };
        let copied =
            || self.find_staying(fingerprint, record.hash, |row| row.local_hash() == Some(record.hash));
        self.find_leaving(Side::Here, fingerprint, record.hash, can_move).or_else(copied)
    }

    /// Whether a file that had this content is about to be read again, as after its own download.
    fn has_unread_here(&self, record: Record) -> bool {
        let fingerprint = Fingerprint::new(record.size, record.attributes.modified, record.hash);
        self.tree.contents.find(fingerprint).take(MAX_CANDIDATES).any(|name| {
            let is_coming = self.tree.is_claimed(name.as_str())
                || self.work_queue.small.has(name)
                || self.work_queue.large.has(name);
            is_coming && matches!(self.tree.row(name.as_str()).here, Here::File(Local { content: None, .. }))
        })
    }

    fn find_leaving(
        &self,
        side: Side,
        fingerprint: Fingerprint,
        hash: Hash,
        fits: impl Fn(&Row) -> bool,
    ) -> Option<Source> {
        let candidates = self.work_queue.deletions(side).contents.find(fingerprint);
        let candidates = candidates.filter(|name| !repository::is_deleted_by_job(name));
        let source = self.pick(candidates, hash, fits)?;
        let step = decide_step(self.tree, &source.name);
        (step.is_deletion() && step.side() == Some(side)).then_some(Source { is_leaving: true, ..source })
    }

    fn find_staying(
        &self,
        fingerprint: Fingerprint,
        hash: Hash,
        fits: impl Fn(&Row) -> bool,
    ) -> Option<Source> {
        self.pick(self.tree.contents.find(fingerprint), hash, fits)
    }

    fn pick<'n>(
        &self,
        candidates: impl Iterator<Item = &'n Name>,
        hash: Hash,
        fits: impl Fn(&Row) -> bool,
    ) -> Option<Source> {
        candidates.take(MAX_CANDIDATES).filter(|name| *name != self.name).find_map(|name| {
            let row = self.tree.row(name.as_str());
            let mut synced = row.synced().filter(|synced| synced.content.hash == hash && fits(&row))?;
            // The stamp in the base is older if the file was renamed and renamed back.
            if let Here::File(Local { file, content: Some(content) }) = row.here
                && content.hash == hash
            {
                synced.file = file;
                synced.content = content;
            }
            Some(Source { name: name.clone(), synced, is_leaving: false })
        })
    }
}
