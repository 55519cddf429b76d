//! Moves the large chunks off a disk that no longer takes any. It works like compaction, so a crash at any moment loses nothing.

use super::compact::Destination;
use super::disk::Disk;
use super::{ChunkError, Chunks, locked};

impl Chunks {
    /// Whether a disk has extents that it should give up.
    pub(crate) fn is_draining(&self) -> bool {
        let mut leaving = self.disks.in_use().into_iter().filter(|disk| !disk.takes_large());
        leaving.any(|disk| {
            locked(&disk.layout).extents.values().any(|extent| extent.large > 0 || !disk.is_folder())
        })
    }

    /// Moves the large chunks of one extent to other disks. Returns false if there is none, or no room.
    pub(super) fn drain_one(&self, disk: &Disk) -> Result<bool, ChunkError> {
        let guard = self.index.lock();
        let mut layout = guard.lock_layout(disk);
        if layout.active().is_some_and(|active| active.large > 0 || !disk.is_folder()) {
            layout.close_active();
        }
        let Some((number, extent)) = layout.sealed().find(|(_, extent)| extent.large > 0) else {
            return Ok(false);
        };
        drop(layout);
        drop(guard);
        let moved = self.live_records(number, extent.live).and_then(|mut records| {
            records.retain(|(_, at)| at.is_large());
            self.move_chunks(records, Destination::OtherDisks)
        });
        let mut layout = locked(&disk.layout);
        layout.stuck = match &moved {
            Ok(()) | Err(ChunkError::Freeing { .. } | ChunkError::DiskLeft) => None,
            Err(error) if error.is_lack_of_room() => Some("the other disks have no room".to_owned()),
            Err(error) => Some(error.to_string()),
        };
        match moved {
            Ok(()) => layout.lose_large(number),
            Err(error) if error.is_lack_of_room() => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }
}
