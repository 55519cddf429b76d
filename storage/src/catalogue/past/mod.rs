//! Reads old records: past states, deleted files and S3 versions. A caller that needs the latest state must pass a read barrier first.
//!
//! # Layout
//! - [`Past`]: the entry point; `moment`: times and snapshots, and whether their states are complete; `file`: one record
//! - `list`: pages of records; [`Differences`]: what a rollback changes; `walk`: visits names in order
//! - `lineage`: chooses the record of a name that undo brings back
//! - `due`: what the leader has to release; [`AgedUndo`]: what it may release on filling disks
//! - `recent`: records that running downloads may still need
//! - `reach`: how far undo reaches back; `releasable`: the space that it holds; `damaged`: records that lack chunks
//!
//! # Invariants
//! - Apply waits while a [`Past`] exists, so all its reads see one state. Each of them visits a limited number of rows.
//! - Snapshots and S3 versions need the right to read. What undo retains needs the right to write, too. Guests and links get none of it.

mod aged;
mod damaged;
mod differences;
mod due;
mod file;
mod lineage;
mod list;
mod moment;
mod reach;
pub(super) mod recent;
mod releasable;
mod walk;

use std::sync::Arc;

use gossamer_records::history::{VersionId, bucket_of};
use gossamer_records::rights::Rights;
use gossamer_records::v1;
use parking_lot::MutexGuard;

use super::Catalogue;
use super::access::Access;
use super::apply::draft::Head;
use super::client_keys::Missing;
use super::rows::{bucket, noncurrent, snapshot};
use crate::kv::backend::{BackendError, after, prefix_end};
use crate::kv::transaction::Transaction;
pub use aged::AgedUndo;
pub use damaged::Damaged;
pub use differences::Differences;
pub use reach::Reach;
pub use releasable::Releasable;

/// Why old records cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum PastError {
    /// The time lies before the timeline, which begins at `first_ms`.
    #[error("this time is forgotten")]
    Forgotten {
        /// Unix time.
        first_ms: u64,
    },
    /// Undo has released records of this state.
    #[error("this state of {bucket}/ is no longer complete")]
    BeforeHorizon {
        /// The bucket's name.
        bucket: String,
        /// Its row, with the `keep_ms` that is in effect.
        history: Box<v1::BucketHistory>,
    },
    /// A burst has dropped a record of this state.
    #[error(
        "this moment is no longer complete, because a file was rewritten very often; the beginning of its minute is"
    )]
    Thinned,
    /// A burst may have dropped the record that this name had at a log index.
    #[error(
        "what {0} held at this log index may be forgotten, because it was rewritten very often; give a time instead"
    )]
    Gap(String),
    /// A folder was half moved. Its move began in this log entry.
    #[error(
        "a large folder was being moved at this moment; give an earlier or a later one, such as the log index {0}"
    )]
    HalfMoved(u64),
    /// A purge may have dropped records of this state.
    #[error("this state may be incomplete, because of a later purge (see `gossamer audit`)")]
    Purged,
    /// Recent changes have no time yet.
    #[error(
        "recent changes have no time yet, because the clocks of the machines do not agree or were set back"
    )]
    Untimed,
    /// The log has not reached this index.
    #[error("there is no log index {0} yet")]
    Future(u64),
    /// The snapshot does not exist any more.
    #[error("the snapshot was removed")]
    SnapshotRemoved,
    /// The name lies outside this folder of the snapshot.
    #[error("the snapshot has only {0}")]
    OutsideSnapshot(String),
    /// The requester lacks a right.
    #[error("a right is missing")]
    Denied(Missing),
    /// The catalogue cannot be read.
    #[error(transparent)]
    Backend(#[from] BackendError),
}

/// The catalogue with its old records, as one requester may see it. All methods block.
pub struct Past<'a> {
    txn: Transaction<'a>,
    head: Arc<Head>,
    access: Arc<Access>,
    by: u64,
    _apply_waits: MutexGuard<'a, ()>,
}

impl Catalogue {
    /// Opens the old records for the requester `by`. Apply waits until the result is dropped.
    pub fn past(&self, by: u64) -> Result<Past<'_>, BackendError> {
        let lock = self.write_lock.lock();
        self.check_whole()?;
        let head = self.head();
        let access = head.access.clone().ok_or(BackendError::Replacing)?;
        Ok(Past { txn: Transaction::new(&*self.backend), head, access, by, _apply_waits: lock })
    }

    /// Returns how much undo, snapshots and S3 versioning retain in all buckets.
    pub fn retained(&self) -> v1::Retained {
        self.head().globals.retained.unwrap_or_default()
    }

    /// Returns the earliest time for which the cluster knows its state, unless a bucket's horizon is later.
    pub fn history_begins_ms(&self) -> Option<u64> {
        Some(self.head().timeline().first_ms).filter(|first_ms| *first_ms > 0)
    }

    /// Returns what a bucket retains.
    pub fn bucket(&self, name: &str) -> Result<v1::BucketHistory, BackendError> {
        let _whole = self.whole()?;
        bucket::get(&Transaction::new(&*self.backend), name)
    }

    /// Returns the delete marker that is the latest S3 version of a name without a current record. Apply does not wait for this.
    pub fn delete_marker(&self, name: &str) -> Result<Option<VersionId>, BackendError> {
        let _whole = self.whole()?;
        let txn = Transaction::new(&*self.backend);
        // This is cheaper than the scan, which no Bloom filter can spare.
        if bucket::get(&txn, bucket_of(name))?.versioning() == v1::Versioning::Off {
            return Ok(None);
        }
        let newest = noncurrent::newest(&txn, name, u64::MAX, 1)?.pop();
        Ok(newest.filter(|row| row.version.is_none()).map(|marker| marker.id()))
    }

    /// Returns up to `limit` buckets that have settings or history, beginning after the one named `last`.
    pub fn buckets(
        &self,
        last: &str,
        limit: usize,
    ) -> Result<Vec<(String, v1::BucketHistory)>, BackendError> {
        let _whole = self.whole()?;
        let rows = self.backend.scan(&after(&bucket::key(last)), &prefix_end(&[bucket::KIND]), limit)?;
        rows.into_iter().map(bucket::decode).collect()
    }

    /// Returns an entry after which no record was purged. `None` at a level that does not note this.
    pub fn last_purge(&self) -> Option<u64> {
        let head = self.head();
        (head.globals.level() >= gossamer_records::level::ROLLBACK).then(|| head.timeline().last_purge)
    }

    /// Returns all snapshots, the oldest first. Temporary ones are among them, and removed ones that still retain records.
    pub fn snapshots(&self) -> Result<Vec<v1::FolderSnapshot>, BackendError> {
        let _whole = self.whole()?;
        snapshot::all(&Transaction::new(&*self.backend))
    }

    /// Returns the schedules of snapshots, by name.
    pub fn schedules(&self) -> Result<Vec<v1::SnapshotSchedule>, BackendError> {
        let _whole = self.whole()?;
        super::rows::schedule::all(&Transaction::new(&*self.backend))
    }
}

impl Past<'_> {
    fn check(&self, needed: Rights, name: &str) -> Result<(), PastError> {
        self.check_sees_history()?;
        self.access.clients.check(self.by, needed, name).map_err(PastError::Denied)
    }

    fn check_sees_history(&self) -> Result<(), PastError> {
        if self.access.clients.sees_history(self.by) {
            Ok(())
        } else {
            Err(PastError::Denied(Missing::Token))
        }
    }
}
