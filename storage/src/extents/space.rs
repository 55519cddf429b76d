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

    /// Claims the room for an upload without blocking. False if [`Chunks::has_room`] has to decide.
    pub fn has_room_now(&self, bytes: u64) -> bool {
        let Ok(mut account) = self.space.0.try_lock() else { return false };
        account.as_mut().is_some_and(|left| left.is_fresh() && self.take(left, bytes, Purpose::Upload))
    }

    /// Returns an error if the file system has no room for `bytes` right now. Claims nothing.
    pub fn would_fit(&self, bytes: u64) -> Result<(), ChunkError> {
        let free = self.free()?;
        if free.saturating_sub(self.config.reserve_bytes) >= bytes {
            Ok(())
        } else {
            Err(self.refusal(free, bytes))
        }
    }

    /// Asks the file system for its free space in bytes.
    pub(crate) fn free(&self) -> io::Result<u64> {
        Ok(self.files.space(&self.dir)?.free)
    }

    /// Asks the file system for the free space above the reserve, in bytes.
    pub(crate) fn room(&self) -> io::Result<u64> {
        Ok(self.free()?.saturating_sub(self.config.reserve_bytes))
    }

    /// Returns the free space of a moment ago in bytes, without blocking. `None` if the file system has to be asked first, or another
    /// thread is asking it right now.
    pub fn free_now(&self) -> Option<u64> {
        Some(self.space.0.try_lock().ok()?.filter(FreeSpace::is_fresh)?.free)
    }

    /// Reserves `bytes`. Fails if that would touch the reserve and the purpose may not use it.
    pub(super) fn claim(&self, bytes: u64, purpose: Purpose) -> Result<(), ChunkError> {
        let mut account = locked(&self.space.0);
        let space_left = match account.filter(FreeSpace::is_fresh) {
            Some(space_left) => space_left,
            None => FreeSpace { at: Instant::now(), free: self.free()? },
        };
        if self.take(account.insert(space_left), bytes, purpose) {
            return Ok(());
        }
        drop(account);
        Err(self.refusal(space_left.free, bytes))
    }

    /// Subtracts `bytes` if the purpose may have them, and returns whether it did.
    fn take(&self, left: &mut FreeSpace, bytes: u64, purpose: Purpose) -> bool {
        let fits = purpose == Purpose::Apply || left.free >= self.config.reserve_bytes.saturating_add(bytes);
        if fits {
            left.free = left.free.saturating_sub(bytes);
        }
        fits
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
