//! Keeps a conversion from taking the room of uploads (ADR 144).
//!
//! It waits rather than skips: a former form can go only once all assignees have the same chunk, so they have to keep to one order.
//!
//! # Invariants
//! - Chunks that are being fetched count as stored.
//! - While an assignee is silent, no drops can come, and the headroom is not lowered.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_records::hash::Hash;
use gossamer_world::Blocking;
use tokio::time::{Instant, sleep};

use crate::extents::{ChunkError, Chunks};

/// How long a conversion waits at least for drops to make room. It waits a second more for each [`SURVEYED_BYTES_PER_SECOND`] of surplus.
const DROP_PATIENCE: Duration = Duration::from_secs(10);
/// How much surplus a sweep surely surveys in a second, before it drops any.
const SURVEYED_BYTES_PER_SECOND: u64 = 10 << 30;
const ROOM_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Admits groups of large chunks.
pub(super) struct Throttle {
    chunks: Arc<Chunks>,
    blocking: Blocking,
    in_flight_bytes: Arc<AtomicU64>,
}

/// Counts the first chunks of a group as in flight until it is dropped.
pub(super) struct Permit {
    /// Their number: at least one.
    pub(super) chunks: usize,
    bytes: u64,
    in_flight_bytes: Arc<AtomicU64>,
}

impl Throttle {
    pub(super) fn new(chunks: Arc<Chunks>, blocking: Blocking) -> Self {
        Throttle { chunks, blocking, in_flight_bytes: Arc::default() }
    }

    /// Waits until some chunks of a group that is not empty may be fetched. `None` if the conversion has to pause.
    pub(super) async fn admit(&self, group: &[(Hash, usize)]) -> Result<Option<Permit>, ChunkError> {
        let index = &self.chunks.index;
        let patience = DROP_PATIENCE + Duration::from_secs(index.surplus_bytes() / SURVEYED_BYTES_PER_SECOND);
        let deadline = Instant::now() + patience;
        loop {
            let fitting = self.count_fitting(group).await?;
            if fitting > 0 {
                return Ok(Some(self.issue_permit(&group[..fitting])));
            }
            if Instant::now() >= deadline {
                break;
            }
            sleep(ROOM_POLL_INTERVAL).await;
        }
        if index.bulk_room().has_silent_assignee() {
            return Ok(None);
        }
        index.bulk_room().lower_headroom();
        Ok(Some(self.issue_permit(&group[..1])))
    }

    /// Returns how many of the first chunks leave the headroom free, both of the node's space and of its disks.
    async fn count_fitting(&self, group: &[(Hash, usize)]) -> Result<usize, ChunkError> {
        // Read first, so that a chunk which is stored meanwhile counts twice rather than not at all.
        let mut needed = self.in_flight_bytes.load(Ordering::Relaxed);
        let bulk_room = self.chunks.index.bulk_room();
        let Some(headroom) = bulk_room.find_headroom() else { return Ok(group.len()) };
        let chunks = self.chunks.clone();
        // What was dropped takes its place on the disks until compaction.
        let disk_room = self.blocking.run(move || chunks.space.measure_large_room()).await?;
        let allowed = disk_room.min(bulk_room.bulk_space().room).saturating_sub(headroom);
        let fits = |chunk: &&(Hash, usize)| {
            needed += self.count_stored_bytes(chunk);
            needed <= allowed
        };
        Ok(group.iter().take_while(fits).count())
    }

    fn issue_permit(&self, chunks: &[(Hash, usize)]) -> Permit {
        let bytes = chunks.iter().map(|chunk| self.count_stored_bytes(chunk)).sum();
        self.in_flight_bytes.fetch_add(bytes, Ordering::Relaxed);
        Permit { chunks: chunks.len(), bytes, in_flight_bytes: self.in_flight_bytes.clone() }
    }

    fn count_stored_bytes(&self, (hash, length): &(Hash, usize)) -> u64 {
        let data_pieces = self.chunks.index.assigned_form(hash).map_or(1, |form| form.data_pieces());
        length.div_ceil(data_pieces) as u64
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.in_flight_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
