//! Decides when repair walks through all records to fetch large chunks in the order of their files.
//!
//! # Invariants
//! - While a walk is worth it, at most one large chunk is stored in the order of hashes between two walks.
//! - A walk that fetches nothing or fails is repeated only after that chunk was stored. So content that no node has, or that does not fit,
//!   causes one walk, and a chunk that walks cannot find is fetched all the same.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::{CHUNK_BYTES, INLINE_BYTES, PART_CHUNKS};

use crate::catalogue::Catalogue;
use crate::extents::Chunks;

/// A walk is worth it if it looks at no more records and chunks than this for each missing chunk. That takes about as long as a few seeks.
const LOOKUPS_PER_CHUNK: u64 = 10_000;

/// The large chunks that are missing, and not in the queue of the index.
pub(super) struct Backlog {
    chunks: Arc<Chunks>,
    catalogue: Arc<Catalogue>,
    /// Whether the last walk has fetched nothing, and no large chunk has come since.
    was_in_vain: AtomicBool,
}

impl Backlog {
    pub(super) fn new(chunks: Arc<Chunks>, catalogue: Arc<Catalogue>) -> Self {
        Backlog { chunks, catalogue, was_in_vain: false.into() }
    }

    /// Whether a walk should begin now.
    pub(super) fn is_walk_due(&self) -> bool {
        if !self.is_long() || self.is_growing() {
            self.was_in_vain.store(false, Ordering::Relaxed);
            return false;
        }
        !self.was_in_vain.load(Ordering::Relaxed)
    }

    /// Notes how many chunks a walk has brought. A pass that fails counts as a walk that has brought none.
    pub(super) fn note_walk(&self, fetched: usize) {
        self.was_in_vain.store(fetched == 0, Ordering::Relaxed);
    }

    /// Removes the chunks that will be fetched in the order of their files. Each has its maximum length.
    pub(super) fn leave_out_ordered(&self, missing: &mut Vec<(Hash, usize)>) {
        let awaits_walk = self.is_growing() || self.is_walk_due();
        let queue = self.chunks.index.missing_queue();
        missing.retain(|(hash, length)| *length <= INLINE_BYTES || !(awaits_walk || queue.contains(hash)));
    }

    /// Of chunks that came in the order of hashes, removes those that a walk should fetch again. They show that the other nodes answer.
    pub(super) fn leave_to_walk(&self, fetched: &mut Vec<(Hash, Bytes)>) {
        let is_small = |data: &Bytes| data.len() <= INLINE_BYTES;
        if fetched.iter().all(|(_, data)| is_small(data)) || !self.is_long() {
            return;
        }
        let mut keeps_one = self.was_in_vain.swap(false, Ordering::Relaxed);
        fetched.retain(|(_, data)| is_small(data) || std::mem::take(&mut keeps_one));
    }

    fn is_long(&self) -> bool {
        let index = &self.chunks.index;
        self.is_worth_a_walk(index.health().missing_large().saturating_sub(index.missing_queue().count()))
    }

    /// Whether a walk pays for so many large chunks.
    pub(super) fn is_worth_a_walk(&self, missing: u64) -> bool {
        if missing <= PART_CHUNKS as u64 {
            return false;
        }
        let lookups = self.catalogue.record_count() + self.chunks.disks.large_bytes() / CHUNK_BYTES as u64;
        missing > lookups / LOOKUPS_PER_CHUNK
    }

    /// Whether more chunks are being marked as missing: a disk has left, the shards have changed, or a snapshot is being installed.
    fn is_growing(&self) -> bool {
        self.chunks.is_finding_missing() || self.catalogue.access().is_none()
    }
}
