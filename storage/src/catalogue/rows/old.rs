//! `w` name, NUL, inverted version -> [`v1::OldRecord`], so the newest record of a name comes first.
//!
//! `e` retainer, ending, version, ordinal -> the name. These rows order what undo or a snapshot will release.

use bytes::Bytes;
use gossamer_records::history::bucket_of;
use gossamer_records::mount::{REGULAR, TYPE_BITS};
use gossamer_records::rights::Rights;
use gossamer_records::save::SETTLED_AFTER;
use gossamer_records::v1::{self, EndingKind, SaveState};
use prost::Message;

use super::{message, versioned};
use crate::kv::backend::{BackendError, after};
use crate::kv::transaction::Transaction;

/// First byte of the keys of old records.
pub(in super::super) const KIND: u8 = b'w';
/// First byte of the keys that order them by retainer.
const QUEUE_KIND: u8 = b'e';

/// What keeps an old record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum Retainer {
    Versioning,
    /// The snapshot with this number.
    Snapshot(u64),
    Undo,
}

impl From<Retainer> for v1::Retainer {
    fn from(retainer: Retainer) -> Self {
        match retainer {
            Retainer::Versioning => v1::Retainer::Versioning,
            Retainer::Snapshot(_) => v1::Retainer::Snapshot,
            Retainer::Undo => v1::Retainer::Undo,
        }
    }
}

/// A record that was replaced or deleted.
#[derive(Clone, Debug)]
pub(in super::super) struct Old {
    pub record: v1::FileRecord,
    pub ending: v1::Ending,
    pub retainer: Retainer,
    pub is_purged: bool,
    /// The next record of its name was dropped in a burst.
    pub precedes_gap: bool,
}

impl Old {
    /// Whether it was the current record at the end of the entry with this index.
    pub(in super::super) fn was_current_at(&self, index: u64) -> bool {
        (self.record.version..self.ending.index).contains(&index)
    }

    /// Whether it ended less than a minute after its content was written.
    pub(in super::super) fn was_brief(&self) -> bool {
        u128::from(self.ending.unix_ms.abs_diff(self.record.modified_ms)) < SETTLED_AFTER.as_millis()
    }

    /// Whether it was only a step of a save. Without a mark, only the empty record at the beginning can be recognized.
    pub(in super::super) fn is_unfinished(&self) -> bool {
        let is_empty = self.record.size == 0;
        match self.record.save() {
            SaveState::Finished => false,
            SaveState::Unfinished => is_empty || self.was_brief(),
            SaveState::Unknown => self.is_placeholder() && self.was_brief(),
        }
    }

    /// Whether it is an empty file of a mount, and was replaced.
    pub(in super::super) fn is_placeholder(&self) -> bool {
        let is_regular = |posix: v1::Posix| posix.inode != 0 && posix.mode & TYPE_BITS == REGULAR;
        self.record.size == 0
            && self.record.posix.is_some_and(is_regular)
            && self.ending.kind() == EndingKind::Replaced
    }

    /// The rights that are needed to read it.
    pub(in super::super) fn rights(&self) -> Rights {
        if self.retainer == Retainer::Undo { Rights::READ | Rights::WRITE } else { Rights::READ }
    }

    pub(in super::super) fn usage(&self) -> v1::Usage {
        v1::Usage { records: 1, bytes: self.record.size }
    }

    /// Returns the key of its row in the queue of its retainer. S3 versions are in no queue.
    pub(in super::super) fn queue_key(&self, name: &str) -> Option<Bytes> {
        let queue = match self.retainer {
            Retainer::Versioning => return None,
            Retainer::Snapshot(number) => snapshot_queue(number),
            Retainer::Undo => undo_queue(bucket_of(name)),
        };
        let (version, ordinal) = (self.record.version.to_be_bytes(), self.record.ordinal.to_be_bytes());
        Some([&queue[..], &self.ending.index.to_be_bytes(), &version, &ordinal].concat().into())
    }

    pub(in super::super) fn encode(self) -> Bytes {
        let Old { record, ending, retainer, is_purged, precedes_gap } = self;
        let snapshot = if let Retainer::Snapshot(number) = retainer { number } else { 0 };
        let retainer = v1::Retainer::from(retainer).into();
        v1::OldRecord {
            record: Some(record),
            ending: Some(ending),
            retainer,
            snapshot,
            is_purged,
            precedes_gap,
        }
        .encode_to_vec()
        .into()
    }
}

pub(in super::super) fn key(name: &str, version: u64) -> Bytes {
    versioned::key(KIND, name, version)
}

pub(in super::super) fn decode(value: Bytes) -> Result<Old, BackendError> {
    let row: v1::OldRecord = message(value, "an old record")?;
    let wrong = || BackendError::Row("an old record is incomplete".to_owned());
    let retainer = match row.retainer() {
        v1::Retainer::Versioning => Retainer::Versioning,
        v1::Retainer::Snapshot => Retainer::Snapshot(row.snapshot),
        v1::Retainer::Undo => Retainer::Undo,
        v1::Retainer::None => return Err(wrong()),
    };
    let (record, ending) = row.record.zip(row.ending).ok_or_else(wrong)?;
    Ok(Old { record, ending, retainer, is_purged: row.is_purged, precedes_gap: row.precedes_gap })
}

pub(in super::super) fn find(
    txn: &Transaction<'_>,
    name: &str,
    version: u64,
) -> Result<Option<Old>, BackendError> {
    txn.get(&key(name, version))?.map(decode).transpose()
}

/// Returns an old record to which another row points.
pub(in super::super) fn get(txn: &Transaction<'_>, name: &str, version: u64) -> Result<Old, BackendError> {
    find(txn, name, version)?
        .ok_or_else(|| BackendError::Row(format!("version {version} of {name:?} is missing")))
}

/// Returns the newest old record of a name with at most this version.
pub(in super::super) fn newest_upto(
    txn: &Transaction<'_>,
    name: &str,
    version: u64,
) -> Result<Option<Old>, BackendError> {
    let mut rows = txn.scan(&key(name, version), &versioned::end(KIND, name), 1)?;
    rows.pop().map(|(_, value)| decode(value)).transpose()
}

/// Returns the newest old records of a name with at least this version.
pub(in super::super) fn newest_from(
    txn: &Transaction<'_>,
    name: &str,
    version: u64,
    limit: usize,
) -> Result<Vec<Old>, BackendError> {
    let rows = txn.scan(&key(name, u64::MAX), &after(&key(name, version)), limit)?;
    rows.into_iter().map(|(_, value)| decode(value)).collect()
}

/// Returns the newest old record of a name whose version lies between these two.
pub(in super::super) fn newest_between(
    txn: &Transaction<'_>,
    name: &str,
    above: u64,
    below: u64,
) -> Result<Option<Old>, BackendError> {
    if below <= above + 1 {
        return Ok(None);
    }
    let mut rows = txn.scan(&key(name, below - 1), &key(name, above), 1)?;
    rows.pop().map(|(_, value)| decode(value)).transpose()
}

/// Returns the common prefix of the queue of what undo retains in a bucket.
pub(in super::super) fn undo_queue(bucket: &str) -> Vec<u8> {
    [&[QUEUE_KIND, b'u'], bucket.as_bytes(), &[0]].concat()
}

/// Returns the common prefix of the queue of what a snapshot retains.
pub(in super::super) fn snapshot_queue(number: u64) -> Vec<u8> {
    [&[QUEUE_KIND, b's'][..], &number.to_be_bytes()].concat()
}

/// A row of a queue.
pub(in super::super) struct Queued {
    pub name: String,
    pub ended: u64,
    pub version: u64,
}

/// Returns the first rows of a queue. It has none that ended before `trimmed`, but a scan there would have to skip the removed ones.
pub(in super::super) fn queued(
    txn: &Transaction<'_>,
    queue: &[u8],
    trimmed: u64,
    limit: usize,
) -> Result<Vec<Queued>, BackendError> {
    let bound = |ended: u64| [queue, &ended.to_be_bytes()].concat();
    let read = |(key, name): (Bytes, Bytes)| match (
        key[queue.len()..].as_chunks::<8>(),
        String::from_utf8(name.into()),
    ) {
        (([ended, version], _), Ok(name)) => {
            Ok(Queued { name, ended: u64::from_be_bytes(*ended), version: u64::from_be_bytes(*version) })
        }
        _ => Err(BackendError::Row("the queue of a retainer".to_owned())),
    };
    txn.scan(&bound(trimmed), &bound(u64::MAX), limit)?.into_iter().map(read).collect()
}
