//! Chooses the disk for a chunk, and adds up the space of several disks.
//!
//! Small chunks go to the data folder, so that apply never waits for a chunk disk. Large ones fill one extent at a time, on the disk with
//! the most room.

pub(super) mod pressure;
pub(super) mod shortfall;

use std::cmp::Reverse;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::{CHUNK_BYTES, INLINE_BYTES};
use gossamer_world::files::Space;

use super::append::AppendedRecord;
use super::disk::Disk;
use super::record::Location;
use super::{ChunkError, Chunks, Purpose, locked};

/// Less room than this is of no use for large chunks: one chunk and its header.
pub(in crate::extents) const MIN_ROOM_BYTES: u64 = CHUNK_BYTES as u64 + 4096;

/// Disks whose space is judged together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::extents) enum Pool {
    /// The data folder. A machine without chunk disks has no other pool.
    Folder,
    /// All disks that take large chunks, which may include the data folder.
    Large,
}

impl Chunks {
    /// Asks for the space that limits uploads, and renews [`Chunks::min_free`]. It is that of all disks for large chunks together,
    /// unless the data folder is full.
    pub fn space(&self) -> io::Result<Space> {
        Ok(self.limiting_space()?.1)
    }

    /// Asks for the space of the data folder, and renews [`Chunks::min_free`].
    pub(crate) fn folder_space(&self) -> io::Result<Space> {
        self.measure(&self.folder)
    }

    pub(in crate::extents) fn limiting_space(&self) -> io::Result<(Pool, Space)> {
        let folder = self.folder_space()?;
        if self.large_pool() == Pool::Folder || folder.free.saturating_sub(self.min_free()) < MIN_ROOM_BYTES {
            return Ok((Pool::Folder, folder));
        }
        Ok((Pool::Large, Space { lacks_inodes: folder.lacks_inodes, ..self.space_of(Pool::Large)? }))
    }

    /// Returns the space of a pool as if it were one disk with the reserve [`Chunks::min_free`].
    pub(in crate::extents) fn space_of(&self, pool: Pool) -> io::Result<Space> {
        if pool == Pool::Folder {
            return self.folder_space();
        }
        let (mut room, mut size) = (0u64, 0u64);
        for disk in self.members(pool) {
            // A disk that does not tell its space takes nothing.
            let (space, reserve) = (self.measure(&disk).unwrap_or_default(), self.reserve_of(&disk));
            if space.free.saturating_sub(reserve) >= MIN_ROOM_BYTES && !disk.space.is_refusing() {
                room = room.saturating_add(space.free - reserve);
            }
            size = size.saturating_add(space.total.saturating_sub(reserve));
        }
        let reserve = self.min_free();
        Ok(Space {
            free: room.saturating_add(reserve),
            total: size.saturating_add(reserve),
            lacks_inodes: false,
        })
    }

    /// Returns the pool to which large chunks go.
    pub(in crate::extents) fn large_pool(&self) -> Pool {
        if self.folder.takes_large() && locked(&self.attached).is_empty() {
            Pool::Folder
        } else {
            Pool::Large
        }
    }

    pub(in crate::extents) fn members(&self, pool: Pool) -> Vec<Arc<Disk>> {
        let mut disks = self.disks();
        disks.retain(|disk| self.pools_of(disk).any(|its| its == pool));
        disks
    }

    pub(in crate::extents) fn pools_of(&self, disk: &Disk) -> impl Iterator<Item = Pool> + use<> {
        let large = (disk.takes_large() && self.large_pool() == Pool::Large).then_some(Pool::Large);
        disk.is_folder().then_some(Pool::Folder).into_iter().chain(large)
    }

    /// Writes a record to a disk that takes it. The caller then writes its index row and calls [`Disk::indexed`].
    pub(in crate::extents) fn place(
        &self,
        hash: &Hash,
        data: &Bytes,
        purpose: Purpose,
    ) -> Result<(Arc<Disk>, AppendedRecord), ChunkError> {
        let span = Location::span_of(data.len());
        if data.len() > INLINE_BYTES && self.large_pool() == Pool::Large {
            for disk in self.candidates(span) {
                if !self.try_claim(&disk, span, purpose).is_ok_and(|claimed| claimed.is_ok()) {
                    continue;
                }
                *locked(&self.filling) = disk.slot;
                match self.append(&disk, hash, data) {
                    Err(error) if disk.is_out() || error.is_lack_of_room() => disk.space.note_refusal(),
                    appended => return Ok((disk, appended?)),
                }
            }
            if purpose != Purpose::Apply {
                return Err(self.refusal(Pool::Large, self.space_of(Pool::Large)?.free, span));
            }
        }
        self.claim(span, purpose)?;
        Ok((self.folder.clone(), self.append(&self.folder, hash, data)?))
    }

    /// Returns the disks for a large record of `span` bytes, the best first.
    fn candidates(&self, span: u64) -> Vec<Arc<Disk>> {
        let (mut disks, filling) = (self.members(Pool::Large), *locked(&self.filling));
        disks.retain(|disk| !disk.space.is_refusing());
        disks.sort_by_cached_key(|disk| {
            let goes_on = disk.slot == filling && disk.has_extent_for(span);
            Reverse((goes_on, self.recent_room(disk).unwrap_or(0)))
        });
        disks
    }
}
