//! The disk space reserved for log, catalogue and deletes.

use std::io;
use std::sync::Mutex;
use std::time::Duration;

use gossamer_world::files;
use tokio::time::Instant;

use super::{ChunkError, Chunks, Purpose, locked};

/// How long the free space that the file system reported is cached. Bytes that this process writes meanwhile are subtracted.
const FREE_SPACE_TTL: Duration = Duration::from_millis(100);

/// The free space that the file system reported last, minus what was written since.
#[derive(Default)]
pub(super) struct SpaceAccount(Mutex<Option<FreeSpace>>);

#[derive(Clone, Copy)]
struct FreeSpace {
    at: Instant,
    /// Free space in bytes.
    free: u64,
}

impl FreeSpace {
    fn is_fresh(&self) -> bool {
        self.at.elapsed() < FREE_SPACE_TTL
    }
}

impl Chunks {
    /// Returns an error if an upload of this size would be refused.
    pub fn has_room(&self, bytes: u64) -> Result<(), ChunkError> {
        self.claim(bytes, Purpose::Upload)
    }

    /// Checks the room for an upload without blocking. `None` if the file system has to be asked first, or another thread is asking it
    /// right now.
    pub fn has_room_now(&self, bytes: u64) -> Option<Result<(), ChunkError>> {
        let mut account = self.space.0.try_lock().ok()?;
        let space_left = account.filter(FreeSpace::is_fresh)?;
        Some(self.take(&mut account, space_left, bytes, Purpose::Upload))
    }

    /// Returns the free space of a moment ago in bytes, without blocking. `None` as for [`Chunks::has_room_now`].
    pub fn free_now(&self) -> Option<u64> {
        Some(self.space.0.try_lock().ok()?.filter(FreeSpace::is_fresh)?.free)
    }

    /// Reserves `bytes`. Fails if that would touch the reserve and the purpose may not use it.
    pub(super) fn claim(&self, bytes: u64, purpose: Purpose) -> Result<(), ChunkError> {
        let mut account = locked(&self.space.0);
        let space_left = match account.filter(FreeSpace::is_fresh) {
            Some(space_left) => space_left,
            None => FreeSpace { at: Instant::now(), free: self.files.space(&self.dir)?.free },
        };
        self.take(&mut account, space_left, bytes, purpose)
    }

    fn take(
        &self,
        account: &mut Option<FreeSpace>,
        space_left: FreeSpace,
        bytes: u64,
        purpose: Purpose,
    ) -> Result<(), ChunkError> {
        let (free, reserve) = (space_left.free, self.config.reserve_bytes);
        let refused = purpose != Purpose::Apply && free < reserve.saturating_add(bytes);
        let left = if refused { free } else { free.saturating_sub(bytes) };
        *account = Some(FreeSpace { free: left, ..space_left });
        if refused { Err(ChunkError::NoSpace { free, reserve }) } else { Ok(()) }
    }

    /// Converts the error of a failed write. A full disk becomes [`ChunkError::NoSpace`].
    pub(super) fn write_error(&self, error: io::Error) -> ChunkError {
        self.needs_probe.store(true, std::sync::atomic::Ordering::Relaxed);
        if !files::is_full(&error) {
            return error.into();
        }
        let free = self.files.space(&self.dir).map_or(0, |space| space.free);
        ChunkError::NoSpace { free, reserve: self.config.reserve_bytes }
    }

    /// Converts the error of a failed write to an open file. Unless the disk was full, the disk has failed, and the node stops, so that
    /// other nodes store the chunk.
    pub(super) fn failed_write(&self, error: io::Error) -> ChunkError {
        let error = self.write_error(error);
        if let ChunkError::Io(error) = &error {
            self.fail(error);
        }
        error
    }
}
