//! A disk for real processes whose power can fail: [`gossamer_world::memory::Memory`], mounted as a file system.
//!
//! - [`mount`](Disk::mount): mounting and unmounting
//! - `fuse`: the kernel's requests; `adapter`: what they mean for the disk; `inodes`: which files the kernel knows
//! - `faults`: faults injected in front of the disk itself: delays, and files that cannot be read or written
//!
//! The kernel caches nothing: every read, write and lookup arrives here. As on Linux, `sync_file_range` makes nothing
//! durable. A name becomes durable only when its directory is synced, even if the new file itself was synced: harsher than
//! most file systems, but all that POSIX promises.

mod adapter;
mod faults;
mod fuse;
mod inodes;
mod mount;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fuser::BackgroundSession;
use gossamer_world::memory::{Events, Memory};

use adapter::Adapter;
pub use faults::{Access, Counts};

/// What happens to writes that were not synced when the power fails. Names that were not synced are always lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// All of them are lost.
    All,
    /// Each sector of 512 bytes is kept or lost at random, decided by this seed.
    Torn(u64),
}

/// A mounted disk, empty at first, with its content in memory. Dropping it unmounts it. Paths are absolute paths on the disk:
/// `/` is the mount point.
pub struct Disk {
    memory: Memory,
    adapter: Arc<Adapter>,
    at: PathBuf,
    /// None while the disk is not mounted.
    session: Mutex<Option<BackgroundSession>>,
}

/// A copy of a disk, for [`Disk::set_back`].
pub struct Backup(Memory);

impl Loss {
    fn seed(self) -> Option<u64> {
        match self {
            Loss::All => None,
            Loss::Torn(seed) => Some(seed),
        }
    }
}

impl Disk {
    /// The mount point.
    pub fn path(&self) -> &Path {
        &self.at
    }

    /// Cuts the power now. Every call fails until [`Disk::power_on`], even for processes that still run, and files that are
    /// open now never work again.
    pub fn lose_power(&self, loss: Loss) {
        self.memory.power_off(loss.seed());
    }

    /// Cuts the power in place of the `n`-th sync from now (1 is the next).
    pub fn lose_power_at_sync(&self, n: u64, loss: Loss) {
        self.memory.crash_at_sync(n, loss.seed());
    }

    /// Ends a power loss and cancels every pending fault except [`Disk::lie`]. Returns whether the power was off.
    pub fn power_on(&self) -> bool {
        self.adapter.forget_all();
        self.heal();
        self.memory.power_on()
    }

    /// Makes the `n`-th sync from now (1 is the next) fail with EIO; nothing becomes durable by it. As on Linux, the pages
    /// count as clean afterwards, so a later sync does not write them either.
    pub fn fail_sync(&self, n: u64) {
        self.adapter.faults.expect_failed_sync();
        self.memory.fail_sync(n);
    }

    /// Cancels the failure of [`Disk::fail_sync`], if it has not happened yet.
    pub fn cancel_sync_failure(&self) {
        self.memory.cancel_sync_failure();
    }

    /// The file or directory whose sync was the first to fail since [`Disk::fail_sync`], by its path at the time of opening.
    pub fn failed_sync(&self) -> Option<PathBuf> {
        self.adapter.faults.failed_sync()
    }

    /// Delays every sync by this much from now on.
    pub fn slow_syncs(&self, by: Duration) {
        self.adapter.faults.slow_syncs(by);
    }

    /// If `lies`, syncs succeed from now on without making anything durable; otherwise they work again.
    pub fn lie(&self, lies: bool) {
        self.memory.lie(lies);
    }

    /// Makes this access fail with EIO for every file that was opened at or below `path`.
    pub fn fail(&self, access: Access, path: &Path) {
        self.adapter.faults.fail(access, path);
    }

    /// Makes writes and syncs wait, for at most a minute. Once a few of them wait, all other calls do, too.
    pub fn hang(&self) {
        self.adapter.faults.hang();
    }

    /// Ends the faults of [`Disk::fail`], [`Disk::hang`] and [`Disk::slow_syncs`].
    pub fn heal(&self) {
        self.adapter.faults.heal();
    }

    /// Limits the sum of all file lengths, bytes (0 means no limit). Writes beyond it fail with ENOSPC.
    pub fn set_capacity(&self, bytes: u64) {
        self.memory.set_capacity(bytes);
    }

    /// Sum of all file lengths, bytes.
    pub fn used(&self) -> u64 {
        self.memory.used()
    }

    /// Flips the bits set in `mask` in one byte, durably, as bit rot does.
    pub fn flip(&self, path: &Path, offset: u64, mask: u8) -> io::Result<()> {
        self.memory.flip(path, offset, mask)
    }

    /// All files by path, with their lengths in bytes.
    pub fn files(&self) -> io::Result<Vec<(PathBuf, u64)>> {
        self.memory.files()
    }

    /// Empties the disk, as if it had been replaced by a new one. Open files never work again.
    pub fn wipe(&self) {
        self.adapter.forget_all();
        self.memory.wipe();
    }

    /// Copies what a power loss would leave on the disk now. No program may be writing meanwhile: the files would be copied at different
    /// moments.
    pub fn back_up(&self) -> Backup {
        Backup(self.memory.durable_copy())
    }

    /// Replaces the whole content by an older copy. Open files never work again.
    pub fn set_back(&self, backup: &Backup) {
        self.adapter.forget_all();
        self.memory.set_back(&backup.0);
    }

    /// What has happened to the stored data so far.
    pub fn events(&self) -> Events {
        self.memory.events()
    }

    /// Faults injected between the kernel and the disk so far.
    pub fn counts(&self) -> Counts {
        self.adapter.faults.counts()
    }
}
