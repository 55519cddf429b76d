//! Counts the bytes of chunks that no record names, and estimates how many of them the next two Collects will free.
//!
//! Such a chunk belongs to a deleted file, to an upload that was given up, or to one that is under way. The index does not say which.
//!
//! # What it does not guarantee
//! - The estimate decides only when Collects come and what a refusal says, never what is freed. Two Collects correct one that is too high.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

/// Uploads count as given up if no chunk was stored or pinned for this long. A client whose source pauses pins its chunks every 5 s.
const UPLOAD_SILENCE: Duration = Duration::from_secs(7);

/// The chunks that have a tag.
#[derive(Default)]
pub(in crate::extents) struct Unreferenced {
    bytes: u64,
    /// Bytes of the chunks that lost their last reference, by tag.
    released: BTreeMap<u64, u64>,
    /// The same since the start, whether or not they were freed.
    ever_released: u64,
    /// When an upload last stored or pinned one of the chunks.
    protected_at: Option<Instant>,
}

impl Unreferenced {
    pub(in crate::extents) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the bytes that no running upload seems to need.
    pub(in crate::extents) fn garbage(&self) -> u64 {
        if self.protected_at.is_some_and(|at| at.elapsed() < UPLOAD_SILENCE) {
            self.bytes.min(self.released.values().sum())
        } else {
            self.bytes
        }
    }

    pub(super) fn is_all_released(&self) -> bool {
        self.bytes <= self.released.values().sum()
    }

    pub(super) fn ever_released(&self) -> u64 {
        self.ever_released
    }

    pub(super) fn set(&mut self, bytes: u64) {
        self.bytes = bytes;
    }

    pub(super) fn add(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Notes that chunks were referenced, freed or lost.
    pub(super) fn remove(&mut self, bytes: u64) {
        self.bytes = self.bytes.saturating_sub(bytes);
        if self.bytes == 0 {
            self.released.clear();
        }
    }

    /// Notes that a chunk lost its last reference.
    pub(super) fn release(&mut self, tag: u64, bytes: u64) {
        self.add(bytes);
        self.ever_released += bytes;
        *self.released.entry(tag).or_default() += bytes;
    }

    /// Notes that a chunk, or the part of it that other nodes store, lost its last reference.
    pub(super) fn release_elsewhere(&mut self, bytes: u64) {
        self.ever_released += bytes;
    }

    /// Notes that an upload is under way.
    pub(super) fn protect(&mut self) {
        self.protected_at = Some(Instant::now());
    }

    /// Notes that everything is freed that the Collect with this number allows.
    pub(in crate::extents) fn swept(&mut self, number: u64) {
        self.released.retain(|tag, _| tag + 2 > number);
    }
}
