//! Where a target really lies: on a disk that the machine's own data is on, or in a folder of a cluster.
//!
//! # What it does not guarantee
//! - A network folder may be on the disk of another machine of the cluster, and two virtual disks may be on one real one.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use gossamer_backup::format::Owner;
use gossamer_backup::target::Location;
use gossamer_cluster_node::storage::disks;
use gossamer_world::redundancy::System;
use gossamer_world::{World, mounts};

use crate::folders::{MOUNTINFO, check_fstab, resolved};

/// Why a target would be lost together with what it saves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum SiteRisk {
    #[error("the target is on the same disk as the data folder, and would be lost with it")]
    DataDisk,
    #[error("the target is on one of the machine's chunk disks, and would be lost with it")]
    ChunkDisk,
    #[error("the target is below a mount point of /etc/fstab whose disk is not mounted")]
    Unmounted,
}

/// Something whose loss takes a folder with it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FailureDomain {
    FileSystem(u64),
    /// Its folder in sysfs.
    Disk(PathBuf),
    ZfsPool(PathBuf),
}

impl SiteRisk {
    /// Examines the target of a job of the data folder `dir`. Blocks.
    pub(super) fn find(location: &Location, dir: &Path) -> Option<SiteRisk> {
        let Location::Folder(root) = location else { return None };
        let table = fs::read(MOUNTINFO).unwrap_or_default();
        let of_target = find_domains(root, &table);
        let is_shared = |folder: &Path| !find_domains(folder, &table).is_disjoint(&of_target);
        let chunk_disks = disks::read_list(&World::real(), dir).unwrap_or_default().disks;
        if is_shared(dir) {
            Some(SiteRisk::DataDisk)
        } else if chunk_disks
            .iter()
            .map(|disk| disks::own_dir(&disk.path))
            .any(|own| own.exists() && is_shared(&own))
        {
            Some(SiteRisk::ChunkDisk)
        } else {
            check_fstab(root).err().map(|_| SiteRisk::Unmounted)
        }
    }

    /// The same, but only if the target is there. The bare mount point of a disk that is away is no risk.
    pub(super) fn find_for_present(location: &Location, dir: &Path) -> Option<SiteRisk> {
        let is_present = matches!(location, Location::Folder(root) if root.join(Owner::FILE).exists());
        is_present.then(|| SiteRisk::find(location, dir)).flatten()
    }

    /// Returns the risk for the job `name`, with the way out.
    pub fn explain(self, name: &str) -> String {
        format!(
            "{self}; mount another disk there and repeat `gossamer backup add {name} TARGET --key-file FILE`, or \
             `gossamer backup rm {name}` and add it with another target"
        )
    }
}

/// Returns the name that a target has in a cluster, if that cluster stores it. It ends with a slash. Blocks.
pub(super) fn find_name_in_cluster(location: &Location) -> Option<String> {
    match location {
        Location::S3 { address, .. } => Some(address.folder()),
        Location::Folder(root) => find_mounted_name(&resolved(root), &fs::read(MOUNTINFO).ok()?),
    }
}

fn find_mounted_name(root: &Path, table: &[u8]) -> Option<String> {
    let mount = mounts::find_mount(root, table).filter(|mount| mount.kind == b"fuse.gossamer")?;
    let parts = [&mount.source, &mount.root, root.strip_prefix(&mount.at).ok()?];
    let parts = parts.into_iter().flat_map(Path::iter).filter(|part| *part != "/");
    parts.map(|part| Some(format!("{}/", part.to_str()?))).collect()
}

/// For a folder that does not exist yet, those of the folder above it.
fn find_domains(folder: &Path, table: &[u8]) -> BTreeSet<FailureDomain> {
    let folder = resolved(folder);
    let existing = folder.ancestors().find_map(|above| fs::metadata(above).ok());
    let mut domains = BTreeSet::from_iter(existing.map(|found| FailureDomain::FileSystem(found.dev())));
    // Each subvolume of btrfs, each dataset of ZFS and each file system of FUSE has a number of its own.
    if let Some(mount) = mounts::find_mount(&folder, table).filter(|mount| mount.kind == b"zfs") {
        domains.extend(mount.source.iter().next().map(|pool| FailureDomain::ZfsPool(pool.into())));
    }
    domains.extend(System::real().inspect(&folder).disks.into_iter().map(FailureDomain::Disk));
    domains
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_in_mounts() {
        let table = b"1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 0:50 / /all rw - fuse.gossamer / rw\n\
            3 1 0:51 /sub /part rw - fuse.gossamer safe/my\\040disk/ rw\n";
        let name = |root: &str| find_mounted_name(Path::new(root), table);
        assert_eq!(name("/all/safe/lab").as_deref(), Some("safe/lab/"));
        assert_eq!(name("/part/lab").as_deref(), Some("safe/my disk/sub/lab/"));
        assert_eq!(name("/mnt/usb"), None);
    }
}
