//! How large the disk of a folder is, and how full.

use std::io;
use std::path::Path;

use crate::Room;

#[cfg(unix)]
pub(super) fn measure_room(root: &Path) -> io::Result<Room> {
    let stat = rustix::fs::statvfs(root)?;
    let to_bytes = |blocks: u64| blocks.saturating_mul(stat.f_frsize);
    Ok(Room { total_bytes: to_bytes(stat.f_blocks), free_bytes: to_bytes(stat.f_bavail) })
}

#[cfg(windows)]
pub(super) fn measure_room(root: &Path) -> io::Result<Room> {
    Ok(Room { total_bytes: fs2::total_space(root)?, free_bytes: fs2::available_space(root)? })
}
