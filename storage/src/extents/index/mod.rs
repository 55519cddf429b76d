//! The rows that locate the chunks and record which are needed, and the counters that follow them.
//!
//! # Layout
//! - `locations`: where chunks are, and which are missing; `health`: counts damaged and missing chunks and their repair
//! - `references`: which records name which chunks; `lists`: references from hash lists; `reset`: replaces all references
//! - `deferred`: tags the chunks of a large catalogue later; `unreferenced`: counts what waits for a Collect
//! - `share`: which bulk chunks this node has to store, and which it may drop; `hold`: keeps chunks while a backup reads them
//! - `order`: the order in which large chunks became missing
//! - `recover`: updates the rows to match the disks
//!
//! # Invariants
//! - Rows of chunks change only under the lock. It is taken before any other lock of the store, and is not reentrant.

mod deferred;
mod health;
mod hold;
mod lists;
mod locations;
mod order;
mod recover;
mod references;
mod reset;
mod share;
mod unreferenced;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::placement::Form;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use self::deferred::Deferred;
pub use self::health::Healing;
use self::health::Health;
pub use self::hold::BackupHold;
pub(crate) use self::locations::PendingDrops;
pub(super) use self::locations::{Copied, Loss};
use self::order::MissingQueue;
pub(super) use self::recover::recover;
pub(crate) use self::recover::{attach, forget_disks};
pub use self::references::LockedIndex;
use self::share::Share;
pub use self::share::{BulkRefusal, BulkSpace, Provision};
pub(crate) use self::share::{OwnForm, PendingDrop, suffices};
use self::unreferenced::Unreferenced;
use super::disk_set::DiskSet;
use super::held::Held;
use super::lock::{HeldLock, IndexLock};
use super::record::Location;
use super::{ChunkError, rows};
use crate::kv::backend::{Backend, BackendError};

/// Number of rows in one batch or page.
const PAGE_ROWS: usize = 1024;

/// The index of chunks. Look-ups need no lock.
pub struct Index {
    disks: Arc<DiskSet>,
    backend: Arc<dyn Backend>,
    lock: IndexLock,
    counts: Counts,
    unreferenced: Mutex<Unreferenced>,
    deferred: Deferred,
    share: Mutex<Share>,
    missing_queue: MissingQueue,
}

/// The locked index. Its methods are the rules that need the lock. Those that take it by value write their rows and release it.
pub struct IndexGuard<'a> {
    index: &'a Index,
    held: HeldLock<'a>,
}

impl std::ops::Deref for IndexGuard<'_> {
    type Target = Index;

    fn deref(&self) -> &Index {
        self.index
    }
}

/// Counters kept in memory. They change only under the index lock.
#[derive(Default)]
struct Counts {
    health: Health,
    /// Number of X rows of lists that have to be expanded.
    unexpanded: AtomicU64,
    /// Number of the last applied Collect.
    collect: AtomicU64,
    /// Lower bound for tags: a smaller tag is treated as this number.
    floor: AtomicU64,
    /// Number of Collects that must still be applied after a reset before anything is freed.
    grace: AtomicU64,
    /// Number of backups that are reading chunks.
    backup_holds: AtomicU64,
    replayed: AtomicBool,
    /// Whether bulk references wait for [`Index::complete_references`].
    postpones_bulk: AtomicBool,
}

impl Index {
    pub(super) fn new(disks: Arc<DiskSet>, backend: Arc<dyn Backend>) -> Self {
        Index {
            disks,
            backend,
            lock: IndexLock::default(),
            counts: Counts::default(),
            unreferenced: Mutex::default(),
            deferred: Deferred::default(),
            share: Mutex::default(),
            missing_queue: MissingQueue::default(),
        }
    }

    /// Locks the index. The lock is not reentrant: its holder must not call methods that take it, as most of `Chunks` may.
    pub fn lock(&self) -> IndexGuard<'_> {
        IndexGuard { index: self, held: self.lock.take() }
    }

    /// Signals new work for repair.
    pub(crate) fn repair_due(&self) -> &Notify {
        &self.lock.repair
    }

    /// Signals that something may be freed.
    pub(crate) fn collect_due(&self) -> &Notify {
        &self.lock.collect
    }

    /// Returns the hashes and values of up to `limit` rows of one kind after `after`.
    pub(super) fn page(
        &self,
        kind: u8,
        after: Option<&Hash>,
        limit: usize,
    ) -> Result<Vec<(Hash, Bytes)>, BackendError> {
        let rows = self.backend.scan(&rows::beyond(kind, after), &rows::end(kind), limit)?;
        rows.into_iter().map(|(key, value)| Ok((rows::hash_of(&key)?, value))).collect()
    }

    /// Visits the hashes and values of all rows of one kind. It reads a page at a time, so `visit` may change rows.
    pub(super) fn for_each_row<E: From<BackendError>>(
        &self,
        kind: u8,
        mut visit: impl FnMut(Hash, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut after = None;
        loop {
            let page = self.page(kind, after.as_ref(), PAGE_ROWS)?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            after = Some(*last);
            page.iter().try_for_each(|(hash, value)| visit(*hash, value))?;
        }
    }

    /// Makes the rows durable.
    pub(super) fn flush(&self) -> Result<(), BackendError> {
        self.backend.flush()
    }

    /// Returns where a chunk is, if it is held whole.
    pub(super) fn locate(&self, hash: &Hash) -> Result<Option<Location>, BackendError> {
        self.locate_form(hash, Form::Whole)
    }

    pub(super) fn locate_form(&self, hash: &Hash, form: Form) -> Result<Option<Location>, BackendError> {
        Ok(self.held_row(hash)?.get(form).filter(|at| self.disks.is_reachable(at)))
    }

    /// Returns the records of a chunk.
    pub(super) fn held(&self, hash: &Hash) -> Result<Held, BackendError> {
        let mut held = self.held_row(hash)?;
        held.retain(|at| self.disks.is_reachable(at));
        Ok(held)
    }

    /// Returns the records that the index has of a chunk, even if their disks are out.
    fn held_row(&self, hash: &Hash) -> Result<Held, BackendError> {
        Held::of_row(self.backend.get(&rows::key(b'L', hash))?)
    }

    /// Returns whether a record names this chunk.
    pub fn is_referenced(&self, hash: &Hash) -> Result<bool, BackendError> {
        let from = rows::of(b'R', hash);
        Ok(!self.backend.scan(&from, &rows::beyond(b'R', Some(hash)), 1)?.is_empty())
    }

    /// Returns up to `limit` chunks after `after`, in the order of hashes, that a record names but that are not held or not yet known to
    /// be durable.
    pub fn missing(&self, after: Option<Hash>, limit: usize) -> Result<Vec<Hash>, ChunkError> {
        Ok(self.page(b'M', after.as_ref(), limit)?.into_iter().map(|(hash, _)| hash).collect())
    }

    /// Returns missing chunks like [`Index::missing`] does, each with the maximum number of its bytes.
    pub(crate) fn missing_lengths(
        &self,
        after: Option<Hash>,
        limit: usize,
    ) -> Result<Vec<(Hash, usize)>, BackendError> {
        let rows = self.page(b'M', after.as_ref(), limit)?.into_iter();
        rows.map(|(hash, value)| Ok((hash, rows::read_missing(&value)?.length as usize))).collect()
    }

    /// Returns the maximum number of bytes of a chunk, if it is missing.
    pub(crate) fn missing_length(&self, hash: &Hash) -> Result<Option<usize>, BackendError> {
        let row = self.backend.get(&rows::key(b'M', hash))?;
        row.map(|value| Ok(rows::read_missing(&value)?.length as usize)).transpose()
    }

    /// Returns whether a chunk is missing only because a rebalance moves or converts it.
    pub(crate) fn is_moving(&self, hash: &Hash) -> Result<bool, BackendError> {
        let row = self.backend.get(&rows::key(b'M', hash))?;
        row.map_or(Ok(false), |value| Ok(rows::read_missing(&value)?.is_moving))
    }

    pub(crate) fn missing_queue(&self) -> &MissingQueue {
        &self.missing_queue
    }

    /// Returns the chunks of the [`MissingQueue`] in order. Takes the lock, so that apply has written the rows of all of them.
    pub(crate) fn queued_missing(&self) -> VecDeque<Hash> {
        let guard = self.lock();
        let mut places = self.missing_queue.places();
        drop(guard);
        places.sort_unstable();
        places.into_iter().map(|(_, hash)| hash).collect()
    }

    /// Returns about `limit` chunks after `after` that some record names, each once. Empty at the end.
    pub(crate) fn referenced(&self, after: Option<Hash>, limit: usize) -> Result<Vec<Hash>, BackendError> {
        let mut hashes: Vec<Hash> =
            self.page(b'R', after.as_ref(), limit)?.into_iter().map(|(hash, _)| hash).collect();
        hashes.dedup();
        Ok(hashes)
    }

    /// Returns the number of the last applied Collect, or 0 if there was none.
    pub(crate) fn collect_number(&self) -> u64 {
        self.counts.collect.load(Ordering::Relaxed)
    }

    /// Until log and hash lists are read, chunks without a reference may well belong to files.
    pub(super) fn knows_references(&self) -> bool {
        self.counts.replayed.load(Ordering::Relaxed) && self.count_unexpanded() == 0
    }

    /// Returns whether anything may be freed now.
    pub(crate) fn may_free(&self) -> bool {
        self.knows_references() && self.counts.grace.load(Ordering::Relaxed) == 0
    }

    pub(super) fn lowest_tag(&self) -> u64 {
        self.counts.floor.load(Ordering::Relaxed)
    }

    pub(super) fn count_unexpanded(&self) -> u64 {
        self.counts.unexpanded.load(Ordering::Relaxed)
    }

    /// Returns the counts of missing, damaged and repaired chunks.
    pub fn health(&self) -> &Health {
        &self.counts.health
    }

    pub(super) fn unreferenced(&self) -> MutexGuard<'_, Unreferenced> {
        self.unreferenced.lock()
    }

    /// Returns whether chunks seem to be held for an upload, which may be running or interrupted. Does not block.
    pub fn holds_uploads(&self) -> bool {
        !self.unreferenced().is_all_released()
    }

    /// Returns the bytes of all chunks that have lost their last reference since the start. Does not block.
    pub fn released_bytes(&self) -> u64 {
        self.unreferenced().ever_released()
    }
}
