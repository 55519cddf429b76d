//! Frees chunks that no record names, as far as the applied Collects allow. Works in small steps.

use gossamer_records::hash::Hash;

use super::disk::Disk;
use super::{ChunkError, Chunks};

impl Chunks {
    /// Notes that all unreferenced chunks were examined after the Collect with this number.
    pub(crate) fn swept(&self, number: u64) {
        if self.may_free_after(number) {
            self.index.unreferenced().swept(number);
        }
    }

    fn may_free_after(&self, number: u64) -> bool {
        let is_held = || self.index.has_backup_hold() && !self.outlook().needs_collect;
        self.index.may_free() && !is_held() && self.index.lowest_tag() + 2 <= number
    }

    /// Examines up to `limit` unreferenced chunks after `after`. Removes those from the index whose tag is at most the number of
    /// the last Collect minus 2. Returns where to continue, or `None` at the end or if nothing may be freed.
    pub(crate) fn free_some(&self, after: Option<Hash>, limit: usize) -> Result<Option<Hash>, ChunkError> {
        let guard = self.index.lock();
        if !self.may_free_after(self.index.collect_number()) {
            return Ok(None);
        }
        guard.free_page(after, limit)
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
            let guard = self.index.lock();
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
