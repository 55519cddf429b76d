//! Finds the mounted disks that a machine could add.
//!
//! # Invariants
//! - Only local file systems are asked for their size: a file server may hang.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use gossamer_cluster_node::storage::disks::{MAX_DISKS, read_list};
use gossamer_proto::v1::UnusedDisk;
use gossamer_world::{World, mounts};

use crate::Error;
use crate::folders::{MOUNTINFO, resolved};

const LOCAL_KINDS: [&[u8]; 7] = [b"ext4", b"ext3", b"xfs", b"btrfs", b"zfs", b"f2fs", b"bcachefs"];
/// What is mounted at or below these belongs to the system, or to other programs.
const SYSTEM_FOLDERS: [&str; 7] = ["/boot", "/efi", "/etc", "/snap", "/tmp", "/usr", "/var"];

/// Returns the disks that the data folder `dir` does not use. Blocks. The list is empty on a system that does not tell its mounts.
pub(super) fn list(dir: &Path) -> Result<Vec<UnusedDisk>, Error> {
    let world = World::real();
    let mut used = vec![PathBuf::from("/"), resolved(dir)];
    used.extend(read_list(&world, dir)?.disks.into_iter().map(|disk| PathBuf::from(disk.path)));
    let measure = |path: PathBuf| {
        let space = world.files.space(&path).ok().filter(|_| path.is_dir())?;
        Some(UnusedDisk { path: path.to_str()?.to_owned(), free_bytes: space.free, total_bytes: space.total })
    };
    let mount_points = find_mount_points(&used, &fs::read(MOUNTINFO).unwrap_or_default());
    Ok(mount_points.into_iter().take(MAX_DISKS).filter_map(measure).collect())
}

/// Returns one mount point of each local file system that has none of the `used` folders.
fn find_mount_points(used: &[PathBuf], mountinfo: &[u8]) -> Vec<PathBuf> {
    let mut seen: BTreeSet<&[u8]> = used
        .iter()
        .filter_map(|folder| mounts::find_mount(folder, mountinfo))
        .map(|mount| mount.device)
        .collect();
    mounts::mounts(mountinfo)
        .filter(|mount| LOCAL_KINDS.contains(&mount.kind))
        .filter(|mount| !SYSTEM_FOLDERS.iter().any(|folder| mount.at.starts_with(folder)))
        .filter(|mount| seen.insert(mount.device))
        .map(|mount| mount.at)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_free_local_disks_are_offered() {
        let mountinfo = b"1 0 8:1 / / rw - ext4 /dev/sda1 rw\n\
            2 1 8:2 / /boot rw - ext4 /dev/sda2 rw\n\
            3 1 8:1 /srv /srv rw - ext4 /dev/sda1 rw\n\
            4 1 8:17 / /mnt/used rw - xfs /dev/sdb1 rw\n\
            5 1 8:33 / /mnt/new rw - btrfs /dev/sdc1 rw\n\
            6 1 8:33 /x /mnt/again rw - btrfs /dev/sdc1 rw\n\
            7 1 0:50 / /mnt/nas rw - nfs4 nas:/ rw\n";
        let used = ["/", "/mnt/used/encrypted"].map(PathBuf::from);
        assert_eq!(find_mount_points(&used, mountinfo), [PathBuf::from("/mnt/new")]);
    }
}
