//! Decides whether a write fits above the reserve of one disk.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_records::{size, v1};
use gossamer_world::Files;
use gossamer_world::files::Space;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::Purpose;
use super::reserve::Reserve;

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
pub(super) struct SpaceAccount {
    files: Arc<dyn Files>,
    dir: PathBuf,
    pub(super) reserve: Reserve,
    /// The free space that the file system reported a moment ago, minus what was written since.
    left: Mutex<Option<FreeSpace>>,
    last_free: AtomicU64,
    refused_at: Mutex<Option<Instant>>,
}

impl SpaceAccount {
    pub(super) fn new(files: Arc<dyn Files>, dir: PathBuf, reserve: Reserve) -> Self {
        SpaceAccount { files, dir, reserve, left: None.into(), last_free: 0.into(), refused_at: None.into() }
    }

    /// Returns the free space in bytes that the file system reported last.
    pub(super) fn last_free(&self) -> u64 {
        self.last_free.load(Ordering::Relaxed)
    }

    pub(super) fn note_refusal(&self) {
        *self.refused_at.lock() = Some(Instant::now());
    }

    pub(super) fn is_refusing(&self) -> bool {
        self.refused_at.lock().is_some_and(|at| at.elapsed() < REFUSAL_MEMORY)
    }

    /// Claims the room for an upload without blocking. False if [`SpaceAccount::try_claim`] has to decide.
    pub(super) fn claim_now(&self, bytes: u64, purpose: Purpose) -> bool {
        let Some(mut account) = self.left.try_lock() else { return false };
        account.as_mut().is_some_and(|left| left.is_fresh() && self.take(left, bytes, purpose))
    }

    /// Returns the free space of a moment ago, if that needs no waiting.
    pub(super) fn free_now(&self) -> Option<u64> {
        Some(self.left.try_lock()?.filter(FreeSpace::is_fresh)?.free)
    }

    /// Asks the disk for its space, and renews its reserve.
    pub(super) fn measure(&self) -> io::Result<Space> {
        let space = self.files.space(&self.dir)?;
        self.last_free.store(space.free, Ordering::Relaxed);
        self.reserve.measure(&*self.files, &space);
        Ok(space)
    }

    /// Reserves `bytes` if the purpose may have them. Does not start to make room otherwise.
    pub(super) fn try_claim(&self, bytes: u64, purpose: Purpose) -> io::Result<Result<(), TooFull>> {
        self.with_account(|left| {
            if self.take(left, bytes, purpose) { Ok(()) } else { Err(TooFull { free: left.free }) }
        })
    }

    /// Returns the free space above the reserve as of a moment ago.
    pub(super) fn recent_room(&self) -> io::Result<u64> {
        self.with_account(|left| left.free.saturating_sub(self.reserve.min_free()))
    }

    fn with_account<T>(&self, then: impl FnOnce(&mut FreeSpace) -> T) -> io::Result<T> {
        let mut account = self.left.lock();
        let left = match account.filter(FreeSpace::is_fresh) {
            Some(left) => left,
            None => FreeSpace { at: Instant::now(), free: self.measure()?.free },
        };
        Ok(then(account.insert(left)))
    }

    /// Subtracts `bytes` if the purpose may have them, and returns whether it did.
    fn take(&self, left: &mut FreeSpace, bytes: u64, purpose: Purpose) -> bool {
        let leaves = |min_free: u64| left.free >= min_free.saturating_add(bytes);
        let fits = match purpose {
            Purpose::Upload | Purpose::Repair => leaves(self.reserve.min_free()),
            Purpose::Reserved | Purpose::Replace => leaves(self.reserve.min_free_for_reserved()),
            Purpose::Apply => true,
        };
        if fits {
            left.free = left.free.saturating_sub(bytes);
        }
        fits
    }
}

/// A claim that was refused.
pub(super) struct TooFull {
    pub(super) free: u64,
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
