//! In a large catalogue, puts off the question whether a chunk has lost its last reference, and asks it for many chunks in the order of
//! their hashes (ADR 79). One at a time, each answer takes two pages of sled that are not in its cache.
//!
//! # Invariants
//! - The reference itself is removed at once. Only the tag comes later, so a chunk is never freed earlier than it would have been.
//! - A D row only asks to look at a chunk. It does no harm if the chunk was referenced, tagged or freed meanwhile.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CATALOGUE_CACHE_BYTES;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::{Index, IndexGuard};
use crate::extents::rows;
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// A catalogue is large from this size of its rows on, which some 300,000 small files reach.
const LARGE_CATALOGUE_BYTES: u64 = 4 * CATALOGUE_CACHE_BYTES;
/// For how long nothing is deferred after a write has lacked room.
const EXACT_TIME: Duration = Duration::from_secs(60);

/// The chunks that have a D row.
#[derive(Default)]
pub(super) struct Deferred {
    /// Changes only under the index lock.
    count: AtomicU64,
    due: Notify,
    suspended_at: Mutex<Option<Instant>>,
}

impl Deferred {
    pub(super) fn add(&self) {
        self.count.fetch_add(1, Ordering::Relaxed);
        self.due.notify_one();
    }

    pub(super) fn clear(&self) {
        self.count.store(0, Ordering::Relaxed);
    }
}

impl Index {
    /// Whether a look-up of a random row usually misses the cache.
    pub(super) fn is_large(&self) -> bool {
        self.backend.row_bytes() >= Some(LARGE_CATALOGUE_BYTES)
    }

    /// Defers nothing for a while, so that [`Index::is_dereferencing`] becomes false even while files are deleted.
    pub fn suspend_deferring(&self) {
        *self.deferred.suspended_at.lock() = Some(Instant::now());
    }

    /// Returns whether chunks wait for their tags. Does not block.
    pub fn has_deferred(&self) -> bool {
        self.deferred.count.load(Ordering::Relaxed) > 0
    }

    /// Signals that [`Index::tag_deferred`] has work.
    pub(crate) fn deferred_due(&self) -> &Notify {
        &self.deferred.due
    }

    /// Looks at up to `limit` deferred chunks after `after`, and tags those that no record names. Returns where to continue, or `None` at
    /// the end.
    pub(crate) fn tag_deferred(
        &self,
        after: Option<Hash>,
        limit: usize,
    ) -> Result<Option<Hash>, BackendError> {
        // Gets their pages into the cache first, so that apply does not wait for that.
        for (hash, _) in self.page(b'D', after.as_ref(), limit)? {
            self.is_referenced(&hash)?;
            self.held_row(&hash)?;
        }
        let guard = self.lock();
        let page = self.page(b'D', after.as_ref(), limit)?;
        let mut txn = Transaction::new(&*self.backend);
        for (hash, _) in &page {
            txn.remove(rows::of(b'D', hash));
            if !self.is_referenced(hash)? {
                guard.release_chunk(&mut txn, hash, None)?;
            }
        }
        self.backend.write(txn.into_batch())?;
        self.deferred.count.fetch_sub(page.len() as u64, Ordering::Relaxed);
        Ok(page.last().map(|(hash, _)| *hash))
    }
}

impl IndexGuard<'_> {
    /// Notes a chunk that has lost a reference, unless it is better looked at now. Returns whether it was noted.
    pub(super) fn try_defer(&self, txn: &mut Transaction<'_>, hash: &Hash) -> Result<bool, BackendError> {
        let is_deferred = self.is_large()
            && self.deferred.suspended_at.lock().is_none_or(|at| at.elapsed() >= EXACT_TIME)
            // With a placement, the other references decide whether this node wants the chunk.
            && !self.is_placed()
            // A deleted file must stop counting as damaged.
            && txn.get(&rows::key(b'M', hash))?.is_none();
        if is_deferred && txn.get(&rows::key(b'D', hash))?.is_none() {
            txn.set(rows::of(b'D', hash), Bytes::new());
            self.deferred.add();
        }
        Ok(is_deferred)
    }
}
