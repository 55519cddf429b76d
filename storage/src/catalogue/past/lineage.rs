//! Chooses the old record of one name that undo brings back (ADR 86).
//!
//! # Invariants
//! - A file that had content at the moment gets exactly that back. Otherwise no unfinished record is chosen in place of a save.
//! - The number of rows that are read for a name is limited.

use gossamer_records::object;
use gossamer_records::v1::{self, EndingKind};
use gossamer_world::known_bug::{self, KnownBug};

use super::walk::Walk;
use crate::catalogue::rows::old::{self, Old, Retainer};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Number of the newest records that are read one by one, before a binary search takes over.
const LINEAR_SEARCH_RECORDS: usize = 16;
/// Number of steps of a save that are passed one by one, before all later records are read at once.
const SINGLE_STEPS: usize = 4;
/// Maximum number of records that are read at once.
const MAX_SCANNED_RECORDS: usize = 4096;

/// A record to bring back, and what is known of its name.
pub(super) struct Choice {
    pub(super) old: Old,
    pub(super) is_added: bool,
    pub(super) is_short_lived: bool,
}

/// The old records of one name. They are read when they are needed.
pub(super) struct Lineage<'a, 'w> {
    txn: &'a Transaction<'w>,
    walk: &'a mut Walk<'w>,
    name: &'a str,
    /// The newest ones, in that order.
    newest: Vec<Old>,
    has_older: bool,
    /// Number of rows that were read.
    pub(super) visits: usize,
}

impl<'a, 'w> Lineage<'a, 'w> {
    pub(super) fn new(txn: &'a Transaction<'w>, walk: &'a mut Walk<'w>, name: &'a str) -> Self {
        Lineage { txn, walk, name, newest: Vec::new(), has_older: true, visits: 0 }
    }

    /// Chooses the last content of a name that has no current record, if it was deleted after `since`.
    pub(super) fn choose_deleted(&mut self, since: Option<u64>) -> Result<Option<Choice>, BackendError> {
        let is_wanted = |old: &Old| {
            old.ending.kind() == EndingKind::Deleted && Some(old.ending.index) > since && can_undo(old)
        };
        let Some(last) = self.read_nth(0)?.filter(is_wanted) else { return Ok(None) };
        let is_added = since.map_or(Ok(false), |since| self.is_added(since))?;
        let is_short_lived = (is_added || since.is_none()) && has_left_quickly(&last);
        // A log that was deleted while it grew has more than its last save.
        let save = self.find_save_before(&last)?.filter(|save| save.record.size > last.record.size);
        let old = match save {
            Some(save) => Old { ending: last.ending, ..save },
            None => last,
        };
        Ok(Some(Choice { old, is_added, is_short_lived }))
    }

    /// Chooses what a name had at `since`, or else its first save, unless it has that now.
    pub(super) fn choose_changed(
        &mut self,
        since: u64,
        current: Option<&v1::FileRecord>,
    ) -> Result<Option<Choice>, BackendError> {
        let Some(first) = self.find_first_ended_after(since)? else { return Ok(None) };
        let is_added = first.record.named_since() > since;
        let chosen = if is_added {
            self.find_first_save(first, current)?
        } else if first.is_unfinished() && (first.record.size == 0 || first.record.version > since) {
            // The moment lies between the truncation or creation and the first write, or a burst has dropped its record.
            match self.find_save_before(&first)? {
                Some(save) => Some(save),
                None => self.find_first_save(first, current)?,
            }
        } else {
            Some(first)
        };
        let was_temporary = |old: &Old| is_added && old.ending.kind() == EndingKind::Moved;
        let is_wanted =
            |old: &Old| can_undo(old) && !was_temporary(old) && !current.is_some_and(|it| is_same(old, it));
        let Some(old) = chosen.filter(is_wanted) else { return Ok(None) };
        let is_fleeting = |left: Old| {
            has_left_quickly(&left)
                && (left.ending.kind() == EndingKind::Deleted || current.is_none() && old.was_brief())
        };
        let is_short_lived = is_added && self.find_last_departure()?.is_some_and(is_fleeting);
        Ok(Some(Choice { old, is_added, is_short_lived }))
    }

    /// Whether no old record shows that the name existed at `since`.
    pub(super) fn is_added(&mut self, since: u64) -> Result<bool, BackendError> {
        Ok(self.find_first_ended_after(since)?.is_none_or(|first| first.record.named_since() > since))
    }

    /// Returns the save that an unfinished record was about to replace.
    fn find_save_before(&mut self, step: &Old) -> Result<Option<Old>, BackendError> {
        if !step.is_unfinished() {
            return Ok(None);
        }
        let mut below = step.record.version;
        while self.visits < MAX_SCANNED_RECORDS {
            self.visits += 1;
            let older = old::newest_upto(self.txn, self.name, below.saturating_sub(1))?;
            match older.filter(|old| old.ending.index >= step.record.named_since() && can_undo(old)) {
                Some(old) if old.is_unfinished() => below = old.record.version,
                save => return Ok(save),
            }
        }
        Ok(None)
    }

    /// Returns the oldest save from `first` on. An empty file that only reserves the name is none. A name that is gone without any save
    /// has its last record instead.
    fn find_first_save(
        &mut self,
        first: Old,
        current: Option<&v1::FileRecord>,
    ) -> Result<Option<Old>, BackendError> {
        let is_save = |old: &Old| {
            (!old.is_unfinished() && !old.is_placeholder())
                || known_bug::is_back(KnownBug::UnfinishedSaveIsFirstState)
        };
        let mut step = first;
        for _ in 0..SINGLE_STEPS {
            if is_save(&step) {
                return Ok(Some(step));
            }
            match self.find_first_ended_after(step.ending.index)? {
                Some(next) => step = next,
                None => return Ok(current.is_none().then_some(step)),
            }
        }
        let mut later = old::newest_from(self.txn, self.name, step.record.version, MAX_SCANNED_RECORDS)?;
        self.visits += later.len();
        let place = later.iter().rposition(is_save).or_else(|| current.is_none().then_some(0));
        Ok(place.filter(|place| *place < later.len()).map(|place| later.swap_remove(place)))
    }

    /// Returns the last record that was deleted or moved, if it is among the newest.
    fn find_last_departure(&mut self) -> Result<Option<Old>, BackendError> {
        for place in 0..LINEAR_SEARCH_RECORDS {
            match self.read_nth(place)? {
                Some(old) if old.ending.kind() == EndingKind::Replaced => {}
                left => return Ok(left),
            }
        }
        Ok(None)
    }

    /// Returns the oldest record that ended after the entry `index`.
    fn find_first_ended_after(&mut self, index: u64) -> Result<Option<Old>, BackendError> {
        let is_later = |old: &Old| old.ending.index > index;
        let (mut first, mut high) = (None, u64::MAX);
        for place in 0..LINEAR_SEARCH_RECORDS {
            let Some(old) = self.read_nth(place)?.filter(is_later) else { return Ok(first) };
            (high, first) = (old.record.version, Some(old));
        }
        let mut low = index;
        while low < high {
            let middle = low.midpoint(high);
            match old::newest_upto(self.txn, self.name, middle)?.filter(is_later) {
                Some(old) => (high, first) = (old.record.version, Some(old)),
                None => low = middle + 1,
            }
            self.visits += 1;
        }
        Ok(first)
    }

    /// Returns the record that has `place` newer ones.
    fn read_nth(&mut self, place: usize) -> Result<Option<Old>, BackendError> {
        while self.has_older && self.newest.len() <= place {
            let below = self.newest.last().map_or(u64::MAX, |old| old.record.version);
            let older = self.walk.version_below(self.name, below)?.map(old::decode).transpose()?;
            self.has_older = older.is_some();
            self.visits += usize::from(self.has_older);
            self.newest.extend(older);
        }
        Ok(self.newest.get(place).cloned())
    }
}

/// A purge takes nothing away from S3 versioning.
fn can_undo(old: &Old) -> bool {
    !old.is_purged || old.retainer == Retainer::Versioning
}

/// Whether a mount has deleted or moved a record soon after it was written. Below level 4, a mount's inode is the only sign of that.
fn has_left_quickly(old: &Old) -> bool {
    let is_of_mount = || old.record.posix.is_some_and(|posix| posix.inode != 0 && posix.mode != 0);
    old.was_brief()
        && old.ending.by_mount.unwrap_or_else(is_of_mount)
        && !known_bug::is_back(KnownBug::JournalsRevived)
}

fn is_same(old: &Old, current: &v1::FileRecord) -> bool {
    current.blake3 == old.record.blake3
        && (old.record.attributes.is_none() || current.attributes == old.record.attributes)
        && object::closed(&current.object) == object::closed(&old.record.object)
}
