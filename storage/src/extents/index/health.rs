//! Counts missing and damaged chunks and their repair, for the node's report.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_records::limits::INLINE_BYTES;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::extents::rows::Missing;

/// Counters kept in memory. Those of missing chunks change only under the index lock.
#[derive(Default)]
pub struct Health {
    /// Number of M rows.
    missing: AtomicU64,
    /// Number of those that are not bulk.
    missing_common: AtomicU64,
    /// Number of those that may have more than [`INLINE_BYTES`].
    missing_large: AtomicU64,
    /// Upper bound for the bytes of the missing chunks.
    missing_bytes: AtomicU64,
    /// The part of `missing` and `missing_bytes` that is as safe as before.
    moving: AtomicU64,
    moving_bytes: AtomicU64,
    fetched: AtomicU64,
    fetched_bytes: AtomicU64,
    bad: AtomicU64,
    healed: AtomicU64,
    /// When a missing chunk last arrived, or when the first became missing.
    moved: Mutex<Option<Instant>>,
}

/// State of a node's chunks. Except for missing chunks, everything is counted since the node's start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Healing {
    /// Upper bound for the bytes of chunks that records name and this node lacks. The length of some is unknown.
    pub missing_bytes: u64,
    /// Number of missing chunks that a rebalance moves or converts. They are as safe as before.
    pub moving: u64,
    /// Their part of `missing_bytes`.
    pub moving_bytes: u64,
    /// Number of missing chunks that were fetched from other nodes.
    pub fetched: u64,
    /// Size of these fetched chunks in bytes.
    pub fetched_bytes: u64,
    /// Number of chunks whose bytes on disk were damaged.
    pub bad: u64,
    /// Number of damaged chunks that were replaced with an intact copy.
    pub healed: u64,
    /// Time since a missing chunk last arrived. Zero if none is missing.
    pub idle: Duration,
}

impl Health {
    pub(in crate::extents) fn missing(&self) -> u64 {
        self.missing.load(Ordering::Relaxed)
    }

    pub(in crate::extents) fn missing_common(&self) -> u64 {
        self.missing_common.load(Ordering::Relaxed)
    }

    pub(crate) fn missing_large(&self) -> u64 {
        self.missing_large.load(Ordering::Relaxed)
    }

    /// Notes that a chunk is missing.
    pub(super) fn lose(&self, chunk: Missing) {
        self.missing_large.fetch_add(u64::from(chunk.length as usize > INLINE_BYTES), Ordering::Relaxed);
        self.missing_common.fetch_add(u64::from(!chunk.is_bulk), Ordering::Relaxed);
        self.missing_bytes.fetch_add(chunk.bytes(), Ordering::Relaxed);
        if chunk.is_moving {
            self.moving.fetch_add(1, Ordering::Relaxed);
            self.moving_bytes.fetch_add(chunk.bytes(), Ordering::Relaxed);
        }
        if self.missing.fetch_add(1, Ordering::Relaxed) == 0 {
            *self.moved.lock() = Some(Instant::now());
        }
    }

    /// Stops counting a chunk as missing: it is not needed any more, or it is held again.
    pub(super) fn remove_missing(&self, chunk: Missing) {
        self.missing_large.fetch_sub(u64::from(chunk.length as usize > INLINE_BYTES), Ordering::Relaxed);
        self.missing_common.fetch_sub(u64::from(!chunk.is_bulk), Ordering::Relaxed);
        self.missing.fetch_sub(1, Ordering::Relaxed);
        self.missing_bytes.fetch_sub(chunk.bytes(), Ordering::Relaxed);
        if chunk.is_moving {
            self.moving.fetch_sub(1, Ordering::Relaxed);
            self.moving_bytes.fetch_sub(chunk.bytes(), Ordering::Relaxed);
        }
    }

    /// Notes that a missing chunk is held again and durable.
    pub(super) fn regain(&self, chunk: Missing) {
        self.remove_missing(chunk);
        self.healed.fetch_add(u64::from(chunk.bad), Ordering::Relaxed);
        *self.moved.lock() = Some(Instant::now());
    }

    /// Resets the counters before missing chunks are counted anew.
    pub(super) fn recount(&self) {
        self.missing_large.store(0, Ordering::Relaxed);
        self.missing_common.store(0, Ordering::Relaxed);
        self.missing.store(0, Ordering::Relaxed);
        self.missing_bytes.store(0, Ordering::Relaxed);
        self.moving.store(0, Ordering::Relaxed);
        self.moving_bytes.store(0, Ordering::Relaxed);
    }

    /// Notes that the bytes of a chunk are damaged.
    pub(super) fn found_bad(&self) {
        self.bad.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the state of the node's chunks.
    pub fn healing(&self) -> Healing {
        let count = |number: &AtomicU64| number.load(Ordering::Relaxed);
        let idle = self.moved.lock().filter(|_| self.missing() > 0).map(|moved| moved.elapsed());
        Healing {
            missing_bytes: count(&self.missing_bytes),
            moving: count(&self.moving),
            moving_bytes: count(&self.moving_bytes),
            fetched: count(&self.fetched),
            fetched_bytes: count(&self.fetched_bytes),
            bad: count(&self.bad),
            healed: count(&self.healed),
            idle: idle.unwrap_or_default(),
        }
    }

    /// Notes that a missing chunk was fetched from another node.
    pub(crate) fn fetched(&self, bytes: u64) {
        self.fetched.fetch_add(1, Ordering::Relaxed);
        self.fetched_bytes.fetch_add(bytes, Ordering::Relaxed);
    }
}
