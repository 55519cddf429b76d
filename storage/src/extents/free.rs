//! Frees chunks that no record names, as far as the applied Collects allow. Works in small steps.

use std::sync::atomic::Ordering;

use gossamer_records::hash::Hash;

use super::disk::Disk;
use super::{ChunkError, Chunks, locked, rows};
use crate::kv::backend::Batch;

impl Chunks {
    /// Returns whether anything may be freed now.
    pub(crate) fn may_free(&self) -> bool {
        self.counts.replayed.load(Ordering::Relaxed)
            && self.counts.grace.load(Ordering::Relaxed) == 0
            // A hash list that has not been expanded may name any chunk.
            && self.counts.unexpanded.load(Ordering::Relaxed) == 0
    }

    /// Returns whether chunks seem to be held for an upload, which may be running or interrupted. Does not block.
    pub fn holds_uploads(&self) -> bool {
        !locked(&self.unreferenced).is_all_released()
    }

    /// Notes that all unreferenced chunks were examined after the Collect with this number.
    pub(crate) fn swept(&self, number: u64) {
        if self.may_free_after(number) {
            locked(&self.unreferenced).swept(number);
        }
    }

    fn may_free_after(&self, number: u64) -> bool {
        self.may_free() && !self.is_held() && self.counts.floor.load(Ordering::Relaxed) + 2 <= number
    }

    /// Examines up to `limit` unreferenced chunks after `after`. Removes those from the index whose tag is at most the number of
    /// the last Collect minus 2. Returns where to continue, or `None` at the end or if nothing may be freed.
    pub(crate) fn free_some(&self, after: Option<Hash>, limit: usize) -> Result<Option<Hash>, ChunkError> {
        let _guard = self.lock();
        let number = self.collect_number();
        if !self.may_free_after(number) {
            return Ok(None);
        }
        let page = self.page(b'U', after.as_ref(), limit)?;
        let mut batch = Batch::new();
        let mut freed = Vec::new();
        for (hash, tag) in &page {
            if rows::read_number(tag)? + 2 > number {
                continue;
            }
            batch.push((rows::of(b'U', hash), None));
            // No row should have both a tag and a reference. If one does, the reference counts.
            if !self.is_referenced(hash)?
                && let Some(at) = self.location_row(hash)?
            {
                batch.push((rows::of(b'L', hash), None));
                freed.push(at);
            }
        }
        self.backend.write(batch)?;
        freed.iter().for_each(|at| self.disks.lose(at));
        locked(&self.unreferenced).remove(freed.iter().map(|at| at.span()).sum());
        Ok(page.last().map(|(hash, _)| *hash))
    }

    /// Unlinks extents without live chunks, up to `max_bytes` but at least one. Returns the number of bytes unlinked, or 0 if
    /// there were none.
    pub(crate) fn unlink_some(&self, max_bytes: u64) -> Result<u64, ChunkError> {
        let mut unlinked = self.disks.in_use().into_iter().map(|disk| self.unlink_from(&disk, max_bytes));
        unlinked.find(|bytes| !matches!(bytes, Ok(0))).unwrap_or(Ok(0))
    }

    fn unlink_from(&self, disk: &Disk, max_bytes: u64) -> Result<u64, ChunkError> {
        let (pools, mut unlinked) = (Vec::from_iter(self.disks.pools_of(disk)), 0);
        loop {
            let guard = self.lock();
            let mut layout = guard.lock_layout(disk);
            let dead = layout.sealed().find(|(_, extent)| extent.live == 0);
            let Some((number, extent)) = dead else { return Ok(unlinked) };
            if unlinked > 0 && unlinked + extent.end > max_bytes {
                return Ok(unlinked);
            }
            pools.iter().for_each(|pool| self.pressure(*pool).removing(unlinked + extent.end));
            layout.extents.remove(&number);
            drop(layout);
            drop(guard);
            disk.handles.forget(number);
            // The directory is not synced afterwards: if the file comes back, the next start indexes it, and its chunks are freed again.
            disk.files.remove(&disk.path(number))?;
            // Forgotten only after the removal: a new extent that declares this one durable is then created later, and the sync that makes
            // its name durable covers the removal, too.
            disk.syncing.forget(number);
            disk.remove_inventory(number)?;
            unlinked += extent.end.max(1);
        }
    }
}
