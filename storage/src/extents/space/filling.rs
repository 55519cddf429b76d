//! Judges how many bytes have to be freed so that this node's disks stay below 80 % (ADR 139). The leader decides whether undo does that.
//!
//! # Invariants
//! - Space that is on its way back counts as free. After undo has given way, nothing is reported until all of that space is known.
//! - Nothing is asked for while a chunk disk is out, because that disk's room may return.

use std::time::Duration;

use gossamer_records::history::excess_bytes;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::Space;
use crate::extents::ChunkError;
use crate::extents::disk_set::Pool;

/// How long after undo has given way its space is reclaimed without delay.
const HURRY_TIME: Duration = Duration::from_secs(600);

/// What is remembered between two judgements. Its lock is never held during a call to the disk.
#[derive(Default)]
pub(super) struct Judgements(Mutex<Judged>);

#[derive(Default)]
struct Judged {
    /// The entry in which undo had last given way.
    shortened_at: u64,
    /// When this node noticed that entry.
    noticed: Option<Instant>,
    /// The last two results since. A single one may have missed bytes that were just being freed.
    excess: [Option<u64>; 2],
}

/// Judges how far the disks are beyond the level to which the default period of undo may fill them.
pub struct Filling<'a>(pub &'a Space);

impl Filling<'_> {
    /// Returns the excess of a moment ago, if that reflects the entry in which undo last gave way. Does not block.
    pub fn excess_bytes(&self, shortened_at: u64) -> Option<u64> {
        let judged = self.0.filling.0.lock();
        let [earlier, later] = judged.excess;
        earlier.min(later).filter(|_| judged.shortened_at == shortened_at)
    }

    /// Whether undo has given way lately.
    pub(super) fn is_hurried(&self) -> bool {
        self.0.filling.0.lock().noticed.is_some_and(|at| at.elapsed() < HURRY_TIME)
    }

    /// Renews [`Filling::excess_bytes`].
    pub(crate) fn judge(&self, shortened_at: u64) -> Result<(), ChunkError> {
        let mut judged = self.0.filling.0.lock();
        if judged.shortened_at != shortened_at {
            *judged = Judged { shortened_at, noticed: Some(Instant::now()), excess: [None; 2] };
        }
        drop(judged);
        let excess = self.measure()?;
        let mut judged = self.0.filling.0.lock();
        judged.excess = [judged.excess[1], excess];
        Ok(())
    }

    fn measure(&self) -> Result<Option<u64>, ChunkError> {
        let Space { disks, index, undo, .. } = self.0;
        if !index.knows_references() {
            return Ok(None);
        }
        if self.is_hurried() && index.is_dereferencing()? {
            index.suspend_deferring();
            return Ok(None);
        }
        if undo.has_unused_disk() {
            return Ok(Some(0));
        }
        let (large, _) = self.measure_pool(disks.large_pool())?;
        if disks.large_pool() == Pool::Folder {
            return Ok(Some(large));
        }
        // Beside chunk disks, the data folder has only small files. If other things fill its disk, no history is given up for it.
        let (small, stored_bytes) = self.measure_pool(Pool::Folder)?;
        Ok(Some(if small <= stored_bytes { large.max(small) } else { large }))
    }

    /// Returns the excess of a pool, and the bytes that it stores.
    fn measure_pool(&self, pool: Pool) -> Result<(u64, u64), ChunkError> {
        let space = self.0.disks.space_of(pool)?;
        let coming = self.0.coming(pool, space.free);
        let expected = space.free + coming.bytes + self.0.pressure(pool).copied_bytes;
        Ok((excess_bytes(space.total, expected, self.0.min_free()), coming.stored))
    }
}
