//! Recognizes a bind mount, which has the device number of the folder above it.

use std::path::Path;

#[cfg(target_os = "linux")]
use rustix::fs::{AtFlags, CWD, FileType, Statx, StatxAttributes, StatxFlags, makedev, statx};

/// Whether something is mounted on this folder. Linux tells since version 5.8. Blocks.
#[cfg(target_os = "linux")]
pub(super) fn is_mount_point(folder: &Path) -> bool {
    read_status(folder).is_some_and(|status| status.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
}

/// Whether a single call shows that this is a folder on `device`, and no mount point. Blocks.
#[cfg(target_os = "linux")]
pub(super) fn is_ordinary_folder(path: &Path, device: u64) -> bool {
    read_status(path).is_some_and(|status| {
        FileType::from_raw_mode(status.stx_mode.into()) == FileType::Directory
            && makedev(status.stx_dev_major, status.stx_dev_minor) == device
            && !status.stx_attributes.contains(StatxAttributes::MOUNT_ROOT)
    })
}

#[cfg(target_os = "linux")]
fn read_status(path: &Path) -> Option<Statx> {
    statx(CWD, path, AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT, StatxFlags::TYPE).ok()
}

#[cfg(not(target_os = "linux"))]
pub(super) fn is_mount_point(_: &Path) -> bool {
    false
}

#[cfg(not(target_os = "linux"))]
pub(super) fn is_ordinary_folder(_: &Path, _: u64) -> bool {
    false
}
