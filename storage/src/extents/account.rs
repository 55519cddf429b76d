//! Decides whether a write fits above the reserve.

use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_records::{size, v1};
use gossamer_world::files::{self, Space};
use tokio::time::Instant;

use super::disk::Disk;
use super::space::Pool;
use super::{ChunkError, Chunks, Purpose, locked};

/// How long the free space that the file system reported is cached. Bytes that this process writes meanwhile are subtracted.
const FREE_SPACE_TTL: Duration = Duration::from_millis(100);
/// How long large chunks avoid a disk that has refused one although it has free space, as for a quota.
const REFUSAL_MEMORY: Duration = Duration::from_secs(5);

/// What would make room for a write that was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Remedy {
    /// Stored files take the space.
    #[error("delete files (this still works) or use larger disks")]
    DeleteFiles,
    /// Snapshots take some of the space.
    #[error(
        "snapshots keep up to {} of deleted and replaced files: see `gossamer snapshot ls` and `gossamer snapshot rm`, or \
         delete other files, or use larger disks",
        size::bytes(*.0)
    )]
    RemoveSnapshots(u64),
    /// Noncurrent S3 versions take some of the space.
    #[error(
        "old S3 versions keep up to {} (`gossamer ls --versions` lists them): remove them with a lifecycle rule or \
         `aws s3api delete-object --version-id`, or delete other files, or use larger disks",
        size::bytes(*.0)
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
    /// All disks for large chunks are out.
    #[error("no disk for large files is in use there: see `gossamer disk list` on that machine")]
    AddDisk,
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

/// What is known of the space of one disk.
#[derive(Default)]
pub(super) struct SpaceAccount {
    /// The free space that the file system reported a moment ago, minus what was written since.
    left: Mutex<Option<FreeSpace>>,
    last_free: AtomicU64,
    refused_at: Mutex<Option<Instant>>,
}

impl SpaceAccount {
    /// Returns the free space in bytes that the file system reported last.
    pub(super) fn last_free(&self) -> u64 {
        self.last_free.load(Ordering::Relaxed)
    }

    pub(super) fn note_refusal(&self) {
        *locked(&self.refused_at) = Some(Instant::now());
    }

    pub(super) fn is_refusing(&self) -> bool {
        locked(&self.refused_at).is_some_and(|at| at.elapsed() < REFUSAL_MEMORY)
    }
}

/// A claim that was refused.
pub(super) struct TooFull {
    free: u64,
}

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
    /// Returns an error if small files of this size would be refused.
    pub fn has_room(&self, bytes: u64) -> Result<(), ChunkError> {
        self.claim(bytes, Purpose::Upload)
    }

    /// Claims the room for an upload without blocking. False if [`Chunks::has_room`] has to decide.
    pub fn has_room_now(&self, bytes: u64) -> bool {
        let Ok(mut account) = self.folder.space.left.try_lock() else { return false };
        account
            .as_mut()
            .is_some_and(|left| left.is_fresh() && self.take(&self.folder, left, bytes, Purpose::Upload))
    }

    /// Returns an error if the disks have no room for `bytes` of large chunks right now. Claims nothing.
    pub fn would_fit(&self, bytes: u64) -> Result<(), ChunkError> {
        let pool = self.large_pool();
        let free = self.space_of(pool)?.free;
        if free.saturating_sub(self.min_free()) >= bytes {
            Ok(())
        } else {
            Err(self.refusal(pool, free, bytes))
        }
    }

    /// Asks a disk for its space. For the data folder, renews [`Chunks::min_free`].
    pub(super) fn measure(&self, disk: &Disk) -> io::Result<Space> {
        let space = disk.files.space(&disk.dir)?;
        disk.space.last_free.store(space.free, Ordering::Relaxed);
        if disk.is_folder() {
            self.measure_reserve(&space);
        }
        Ok(space)
    }

    /// Returns the bytes that uploads leave free. A chunk disk needs them only for compaction.
    pub(super) fn reserve_of(&self, disk: &Disk) -> u64 {
        if disk.is_folder() { self.min_free() } else { self.config.reserve_bytes }
    }

    /// Asks the data folder for the free space above the reserve, in bytes.
    pub(crate) fn room(&self) -> io::Result<u64> {
        Ok(self.folder_space()?.free.saturating_sub(self.min_free()))
    }

    /// Returns the free space of a moment ago in bytes, without blocking. `None` if the disks have to be asked first, or another
    /// thread is asking right now.
    pub fn free_now(&self) -> Option<u64> {
        let free = self.folder.space.left.try_lock().ok()?.filter(FreeSpace::is_fresh)?.free;
        (self.large_pool() == Pool::Folder).then_some(free)
    }

    /// Reserves `bytes` in the data folder. Fails if that would touch the reserve and the purpose may not use it.
    pub(super) fn claim(&self, bytes: u64, purpose: Purpose) -> Result<(), ChunkError> {
        self.try_claim(&self.folder, bytes, purpose)?
            .map_err(|TooFull { free }| self.refusal(Pool::Folder, free, bytes))
    }

    /// Reserves `bytes` on a disk if the purpose may have them. Does not start to make room otherwise.
    pub(super) fn try_claim(
        &self,
        disk: &Disk,
        bytes: u64,
        purpose: Purpose,
    ) -> io::Result<Result<(), TooFull>> {
        self.with_account(disk, |left| {
            if self.take(disk, left, bytes, purpose) { Ok(()) } else { Err(TooFull { free: left.free }) }
        })
    }

    /// Returns the free space above a disk's reserve as of a moment ago.
    pub(super) fn recent_room(&self, disk: &Disk) -> io::Result<u64> {
        self.with_account(disk, |left| left.free.saturating_sub(self.reserve_of(disk)))
    }

    fn with_account<T>(&self, disk: &Disk, then: impl FnOnce(&mut FreeSpace) -> T) -> io::Result<T> {
        let mut account = locked(&disk.space.left);
        let left = match account.filter(FreeSpace::is_fresh) {
            Some(left) => left,
            None => FreeSpace { at: Instant::now(), free: self.measure(disk)?.free },
        };
        Ok(then(account.insert(left)))
    }

    /// Subtracts `bytes` if the purpose may have them, and returns whether it did.
    fn take(&self, disk: &Disk, left: &mut FreeSpace, bytes: u64, purpose: Purpose) -> bool {
        let fits = purpose == Purpose::Apply || left.free >= self.reserve_of(disk).saturating_add(bytes);
        if fits {
            left.free = left.free.saturating_sub(bytes);
        }
        fits
    }

    /// Converts the error of a failed write. A full disk becomes [`ChunkError::NoSpace`].
    pub(super) fn write_error(&self, disk: &Disk, error: io::Error) -> ChunkError {
        self.needs_probe.fetch_or(disk.is_folder(), Ordering::Relaxed);
        if !files::is_full(&error) {
            if !disk.is_folder() && !files::is_lack_of_resources(&error) {
                disk.fail(&error);
            }
            return error.into();
        }
        let (Space { free, lacks_inodes, .. }, reserve) =
            (self.measure(disk).unwrap_or_default(), self.reserve_of(disk));
        let remedy = match error.kind() {
            io::ErrorKind::QuotaExceeded => Remedy::RaiseQuota,
            _ if lacks_inodes && free > reserve => Remedy::FreeInodes,
            _ => Remedy::DeleteFiles,
        };
        ChunkError::NoSpace { free, reserve, remedy }
    }

    /// Converts the error of a failed write to an open file. Unless the disk was full, it has failed, and other disks or nodes
    /// have to store the chunk.
    pub(super) fn failed_write(&self, disk: &Disk, error: io::Error) -> ChunkError {
        let error = self.write_error(disk, error);
        if let ChunkError::Io(error) = &error {
            disk.fail(error);
        }
        error
    }
}
