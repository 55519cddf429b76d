//! Decides whether a write fits above the reserve.

use std::io;
use std::sync::Mutex;
use std::time::Duration;

use gossamer_records::v1;
use gossamer_world::files::{self, Space};
use tokio::time::Instant;

use super::{ChunkError, Chunks, Purpose, locked};

/// How long the free space that the file system reported is cached. Bytes that this process writes meanwhile are subtracted.
const FREE_SPACE_TTL: Duration = Duration::from_millis(100);

/// What would make room for a write that was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Remedy {
    /// Stored files take the space.
    #[error("delete files (this still works) or use larger disks")]
    DeleteFiles,
    /// Snapshots take some of the space.
    #[error(
        "snapshots keep up to {0} bytes of deleted and replaced files: see `gossamer snapshot ls` and `gossamer snapshot rm`, or \
         delete other files, or use larger disks"
    )]
    RemoveSnapshots(u64),
    /// Noncurrent S3 versions take some of the space.
    #[error(
        "old S3 versions keep up to {0} bytes (`gossamer ls --versions` lists them): remove them with a lifecycle rule or \
         `aws s3api delete-object --version-id`, or delete other files, or use larger disks"
    )]
    RemoveVersions(u64),
    /// Even an empty store would have no room.
    #[error("all stored files take less than is lacking, so free other space there or use larger disks")]
    FreeOtherSpace,
    /// The file system has as many files as it can have.
    #[error("it has no free inodes, so remove files of other programs there")]
    FreeInodes,
    /// The node's user may store no more.
    #[error("the disk quota is used up, so raise it")]
    RaiseQuota,
}

impl Remedy {
    /// The remedy if stored content takes the space. Of snapshots and S3 versions, it names those that retain more.
    pub(super) fn for_stored(retained: &v1::Retained) -> Remedy {
        match (retained.snapshots.unwrap_or_default().bytes, retained.versions.unwrap_or_default().bytes) {
            (0, 0) => Remedy::DeleteFiles,
            (snapshots, versions) if snapshots >= versions => Remedy::RemoveSnapshots(snapshots),
            (_, versions) => Remedy::RemoveVersions(versions),
        }
    }
}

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
        let free = self.space()?.free;
        if free.saturating_sub(self.min_free()) >= bytes { Ok(()) } else { Err(self.refusal(free, bytes)) }
    }

    /// Asks the file system for its space, and renews [`Chunks::min_free`].
    pub fn space(&self) -> io::Result<Space> {
        self.files.space(&self.dir).inspect(|space| self.measure_reserve(space))
    }

    /// Asks the file system for the free space above the reserve, in bytes.
    pub(crate) fn room(&self) -> io::Result<u64> {
        Ok(self.space()?.free.saturating_sub(self.min_free()))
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
            None => FreeSpace { at: Instant::now(), free: self.space()?.free },
        };
        if self.take(account.insert(space_left), bytes, purpose) {
            return Ok(());
        }
        drop(account);
        Err(self.refusal(space_left.free, bytes))
    }

    /// Subtracts `bytes` if the purpose may have them, and returns whether it did.
    fn take(&self, left: &mut FreeSpace, bytes: u64, purpose: Purpose) -> bool {
        let fits = purpose == Purpose::Apply || left.free >= self.min_free().saturating_add(bytes);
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
        let (Space { free, lacks_inodes, .. }, reserve) = (self.space().unwrap_or_default(), self.min_free());
        let remedy = match error.kind() {
            io::ErrorKind::QuotaExceeded => Remedy::RaiseQuota,
            _ if lacks_inodes && free > reserve => Remedy::FreeInodes,
            _ => Remedy::DeleteFiles,
        };
        ChunkError::NoSpace { free, reserve, remedy }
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
