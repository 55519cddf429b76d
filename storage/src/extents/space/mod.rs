//! Decides whether a write fits and which disk takes it, and what a refusal says.
//!
//! Small chunks go to the data folder, so that apply never waits for a chunk disk. Large ones fill one extent at a time, on each disk in
//! turn.
//!
//! # Layout
//! - `pressure`: how urgently space is needed, and how much is coming back; `shortfall`: what undo has to release
//! - `filling`: what the default period of undo should release before that
//! - `reservations`: the space that is kept for mounts; `turns`: which disk takes the next extent

mod filling;
mod pressure;
mod reservations;
mod shortfall;
mod turns;

use std::cmp::Reverse;
use std::io;
use std::sync::Arc;

use gossamer_records::hash::Hash;
use gossamer_world::files;
use parking_lot::Mutex;

pub use self::filling::Filling;
pub use self::pressure::Outlook;
use self::pressure::Pressure;
pub(crate) use self::pressure::Urgency;
pub use self::reservations::Reservations;
pub use self::shortfall::{Shortfall, UndoAccount};
use self::turns::Turns;
use super::account::TooFull;
use super::append::{AppendedRecord, NewRecord};
use super::disk::{Disk, Slot};
use super::disk_set::{DiskSet, MIN_ROOM_BYTES, Pool};
use super::index::Index;
use super::record::{EXTENT_HEADER_BYTES, Location, is_large};
use super::reserve::Reserve;
use super::{ChunkError, Purpose};

/// The space of all disks. It reads the index, and changes no row.
pub struct Space {
    disks: Arc<DiskSet>,
    index: Arc<Index>,
    undo: Arc<UndoAccount>,
    filling: filling::Judgements,
    turns: Mutex<Turns>,
    /// One for each pool.
    pressure: [Mutex<Pressure>; 2],
}

impl Space {
    pub(super) fn new(disks: Arc<DiskSet>, index: Arc<Index>, undo: Arc<UndoAccount>) -> Self {
        Space {
            disks,
            index,
            undo,
            filling: Default::default(),
            turns: Mutex::default(),
            pressure: Default::default(),
        }
    }

    /// Asks for the space that limits uploads, and renews [`Space::min_free`]. It is that of all disks for large chunks together,
    /// unless the data folder is full.
    pub fn measure(&self) -> io::Result<files::Space> {
        Ok(self.limiting_space()?.1)
    }

    /// Asks for the space of the data folder, and renews [`Space::min_free`].
    pub(crate) fn folder_space(&self) -> io::Result<files::Space> {
        self.disks.folder().space.measure()
    }

    pub(super) fn limiting_space(&self) -> io::Result<(Pool, files::Space)> {
        let folder = self.folder_space()?;
        if self.disks.large_pool() == Pool::Folder
            || folder.free.saturating_sub(self.min_free()) < MIN_ROOM_BYTES
        {
            return Ok((Pool::Folder, folder));
        }
        Ok((
            Pool::Large,
            files::Space { lacks_inodes: folder.lacks_inodes, ..self.disks.space_of(Pool::Large)? },
        ))
    }

    /// Writes a record to a disk that takes it. The caller then writes its index row and calls [`Disk::indexed`].
    pub(super) fn place(
        &self,
        hash: &Hash,
        new: NewRecord<'_>,
        purpose: Purpose,
    ) -> Result<(Arc<Disk>, AppendedRecord), ChunkError> {
        let span = Location::span_of(new.length());
        if is_large(new.form, new.length()) && self.disks.large_pool() == Pool::Large {
            for disk in self.candidates(span) {
                if !disk.space.try_claim(span, purpose).is_ok_and(|claimed| claimed.is_ok()) {
                    continue;
                }
                match disk.append(hash, new) {
                    Err(error) if disk.is_out() || error.is_lack_of_room() => disk.space.note_refusal(),
                    appended => return Ok((disk, appended?)),
                }
            }
            if purpose != Purpose::Apply {
                return Err(self.refusal(Pool::Large, self.disks.space_of(Pool::Large)?.free, span));
            }
        }
        self.claim(span, purpose)?;
        Ok((self.disks.folder().clone(), self.disks.folder().append(hash, new)?))
    }

    /// Returns the disks for a large record of `span` bytes, the best first.
    fn candidates(&self, span: u64) -> Vec<Arc<Disk>> {
        let mut disks = self.disks.members(Pool::Large);
        disks.retain(|disk| !disk.space.is_refusing());
        let rooms: Vec<(Slot, u64)> =
            disks.iter().map(|disk| (disk.slot, disk.space.recent_room().unwrap_or(0))).collect();
        let turn_bytes = self.disks.folder().extent_bytes - EXTENT_HEADER_BYTES;
        let turn = self.turns.lock().take(&rooms, span, turn_bytes);
        let room_of = |disk: &Disk| rooms.iter().find(|(slot, _)| *slot == disk.slot).map(|(_, room)| *room);
        disks.sort_by_cached_key(|disk| Reverse((Some(disk.slot) == turn, room_of(disk))));
        disks
    }

    /// Returns the free space in bytes below which uploads are refused, as of the last measurement. Does not block.
    pub fn min_free(&self) -> u64 {
        self.reserve().min_free()
    }

    /// Returns the reserve of the data folder.
    pub(crate) fn reserve(&self) -> &Reserve {
        &self.disks.folder().space.reserve
    }

    /// Returns an error if small files of this size would be refused.
    pub fn has_room(&self, bytes: u64) -> Result<(), ChunkError> {
        self.claim(bytes, Purpose::Upload)
    }

    /// Claims the room for an upload without blocking. False if [`Space::claim`] has to decide.
    pub fn has_room_now(&self, bytes: u64, purpose: Purpose) -> bool {
        self.disks.folder().space.claim_now(bytes, purpose)
    }

    /// Returns an error if the disks have no room for `bytes` of large chunks right now. Claims nothing.
    pub fn would_fit(&self, bytes: u64) -> Result<(), ChunkError> {
        let pool = self.disks.large_pool();
        let free = self.disks.space_of(pool)?.free;
        if free.saturating_sub(self.min_free()) >= bytes {
            Ok(())
        } else {
            Err(self.refusal(pool, free, bytes))
        }
    }

    /// Returns whether `bytes` of large chunks will fit above the reserve only once dead records are removed. Starts nothing.
    pub fn waits_for_dead_space(&self, bytes: u64) -> io::Result<bool> {
        let disks = self.disks.members(self.disks.large_pool());
        let dead: u64 = disks.iter().map(|disk| disk.layout.lock().extents.sums().dead).sum();
        Ok(self.measure_large_room()? < bytes && dead >= bytes)
    }

    /// Asks the disks for large chunks for their free space above the reserve, in bytes.
    pub(crate) fn measure_large_room(&self) -> io::Result<u64> {
        Ok(self.disks.space_of(self.disks.large_pool())?.free.saturating_sub(self.min_free()))
    }

    /// Asks the data folder for the free space above the reserve, in bytes.
    pub(crate) fn room(&self) -> io::Result<u64> {
        Ok(self.folder_space()?.free.saturating_sub(self.min_free()))
    }

    /// Returns the free space of a moment ago in bytes, without blocking. `None` if the disks have to be asked first, or another
    /// thread is asking right now.
    pub fn free_now(&self) -> Option<u64> {
        let free = self.disks.folder().space.free_now()?;
        (self.disks.large_pool() == Pool::Folder).then_some(free)
    }

    /// Reserves `bytes` in the data folder. Fails if that would touch the reserve and the purpose may not use it.
    pub fn claim(&self, bytes: u64, purpose: Purpose) -> Result<(), ChunkError> {
        self.disks
            .folder()
            .space
            .try_claim(bytes, purpose)?
            .map_err(|TooFull { free }| self.refusal(Pool::Folder, free, bytes))
    }
}
