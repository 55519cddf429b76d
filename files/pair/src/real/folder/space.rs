//! How large the disk of a folder is, and how full.

use std::io;
use std::path::Path;

use crate::DiskSpace;

#[cfg(unix)]
pub(super) fn measure_space(root: &Path) -> io::Result<DiskSpace> {
    let stat = rustix::fs::statvfs(root)?;
    let to_bytes = |blocks: u64| blocks.saturating_mul(stat.f_frsize);
    Ok(DiskSpace { total_bytes: to_bytes(stat.f_blocks), free_bytes: to_bytes(stat.f_bavail) })
}

#[cfg(windows)]
pub(super) fn measure_space(root: &Path) -> io::Result<DiskSpace> {
    Ok(DiskSpace { total_bytes: fs2::total_space(root)?, free_bytes: fs2::available_space(root)? })
}
