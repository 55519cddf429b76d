//! A disk for one test, mounted in a temporary folder.

use std::ops::Deref;
use std::path::PathBuf;

use gossamer_nemesis::disk::Disk;
use gossamer_testbed::{Need, lacks};
use tempfile::TempDir;

pub(super) use gossamer_testbed::say;

/// An empty disk, unmounted when dropped.
pub(super) struct MountedDisk {
    disk: Disk,
    // Declared after the disk, because a mount point cannot be removed.
    _folder: TempDir,
}

impl MountedDisk {
    /// Mounts a disk. Where that is impossible, says so and returns None.
    #[track_caller]
    pub(super) fn new() -> Option<MountedDisk> {
        if lacks(&[Need::Fuse]) {
            return None;
        }
        let folder = tempfile::Builder::new().prefix("gossamer-disk-").tempdir().unwrap();
        Some(MountedDisk { disk: Disk::mount(folder.path()).unwrap(), _folder: folder })
    }

    /// The path under the mount point for `path` on the disk.
    pub(super) fn at(&self, path: &str) -> PathBuf {
        self.disk.path().join(path)
    }
}

impl Deref for MountedDisk {
    type Target = Disk;

    fn deref(&self) -> &Disk {
        &self.disk
    }
}
