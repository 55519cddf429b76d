//! Where no pair may be: in or around another one, in the data of a node, or on a disk on which the promise cannot be kept.
//!
//! All calls block.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use gossamer_sync::rule::{Bounds, Links, is_data_folder};
use gossamer_world::user_file::{Kind, Stat};

use crate::STATE_FOLDER;

/// The file in the state folder that makes a folder a paired one.
pub const PAIRING_FILE: &str = "pairing.json";

/// The file by which a data folder is known.
pub(super) const FORMAT_FILE: &str = "format";

/// A folder that another part of Gossamer writes to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Taken {
    /// It has a pairing of its own.
    #[error("a paired folder")]
    Pair,
    /// It is a data folder, or the folder on a chunk disk.
    #[error("a data folder of Gossamer")]
    Data,
}

/// Why a folder cannot be paired.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum PairingError {
    /// It is such a folder, or lies in one.
    #[error("{} is {}", .0.display(), .1)]
    Within(PathBuf, Taken),
    /// Two pairs would sync the same files.
    #[error("it holds {}, which is a paired folder", .0.display())]
    AroundPair(PathBuf),
    /// It has the login, or keys.
    #[error("it is where Gossamer keeps credentials")]
    Credentials,
    /// The files are in the store already.
    #[error("it is in a mount of Gossamer, so its files are in the store already")]
    Mount,
    /// The disk keeps neither the identity of a file nor the time of its last change.
    #[error(
        "it is on a FAT disk, on which edits cannot be detected reliably; `gossamer sync` copies one way"
    )]
    Fat,
    /// Other machines write there without a report, and caches hide that.
    #[error(
        "it is on a network drive, on which edits cannot be detected reliably; `gossamer sync` copies one way"
    )]
    Network,
}

impl Taken {
    pub(super) fn of(folder: &Path) -> Option<Taken> {
        if folder.join(STATE_FOLDER).join(PAIRING_FILE).exists() {
            return Some(Taken::Pair);
        }
        is_data_folder(folder).then_some(Taken::Data)
    }
}

/// Checks the disk of a folder, and what is above it. `root` is absolute and has no links, but need not exist.
pub fn check_place(root: &Path) -> Result<(), PairingError> {
    for above in root.ancestors() {
        match Taken::of(above) {
            Some(Taken::Pair) if above == root => {}
            Some(taken) => return Err(PairingError::Within(above.to_owned(), taken)),
            None => {}
        }
    }
    Bounds::new(root, Links::Inside).check_top().map_err(|_| PairingError::Credentials)?;
    check_disk(root)
}

/// Looks for a pair below a folder. One that gets there later is left out, and listed.
pub fn check_content(root: &Path) -> Result<(), PairingError> {
    let device = |folder: &Path| {
        Stat::of_path(folder).ok().filter(|stat| stat.kind == Kind::Folder).map(|stat| stat.stamp.id.device)
    };
    let own_device = device(root);
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(&folder).into_iter().flatten().flatten();
        for entry in entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())) {
            if entry.file_name() != STATE_FOLDER {
                folders.extend(Some(entry.path()).filter(|path| device(path) == own_device));
            } else if folder != root && Taken::of(&folder) == Some(Taken::Pair) {
                return Err(PairingError::AroundPair(folder));
            }
        }
    }
    Ok(())
}

#[cfg(unix)]
fn check_disk(root: &Path) -> Result<(), PairingError> {
    judge_mount(root, &fs::read("/proc/self/mountinfo").unwrap_or_default())
}

#[cfg(unix)]
fn judge_mount(root: &Path, mountinfo: &[u8]) -> Result<(), PairingError> {
    let kind = gossamer_world::mounts::kind(root, mountinfo).unwrap_or_default();
    match kind.strip_prefix(b"fuse.").unwrap_or(kind) {
        b"gossamer" => Err(PairingError::Mount),
        b"vfat" | b"msdos" | b"exfat" | b"fusefat" | b"fatfuse" => Err(PairingError::Fat),
        b"nfs" | b"nfs4" | b"cifs" | b"smb3" | b"9p" | b"afs" | b"ceph" | b"glusterfs" | b"vboxsf"
        | b"sshfs" | b"rclone" | b"gvfsd-fuse" | b"s3fs" | b"davfs" => Err(PairingError::Network),
        // exFAT and NTFS in user space have the same type.
        b"fuseblk" if has_coarse_times(root) => Err(PairingError::Fat),
        _ => Ok(()),
    }
}

#[cfg(windows)]
fn check_disk(root: &Path) -> Result<(), PairingError> {
    use std::path::{Component, Prefix};
    // A drive letter of a share resolves to its UNC path.
    let real = root.ancestors().find_map(|folder| folder.canonicalize().ok()).unwrap_or_default();
    match real.components().next() {
        Some(Component::Prefix(prefix))
            if matches!(prefix.kind(), Prefix::UNC(..) | Prefix::VerbatimUNC(..)) =>
        {
            Err(PairingError::Network)
        }
        _ if has_coarse_times(root) => Err(PairingError::Fat),
        _ => Ok(()),
    }
}

/// Tries whether the disk drops the milliseconds of a time, as FAT and exFAT do.
fn has_coarse_times(root: &Path) -> bool {
    let Some(folder) = root.ancestors().find(|folder| folder.is_dir()) else { return false };
    // Walks skip this name.
    let path = gossamer_client::FileSink::part_of(&folder.join(STATE_FOLDER));
    let time = gossamer_world::user_file::Time { seconds: 1_000_000_001, nanos: 123_000_000 };
    let set = File::create(&path).and_then(|file| gossamer_world::user_file::set_modified(&file, time));
    let is_coarse = set.and_then(|()| Stat::of_path(&path)).is_ok_and(|stat| stat.stamp.modified != time);
    let _ = fs::remove_file(&path);
    is_coarse
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn disks() {
        let judge = |kind: &str| {
            let mounts = format!("1 1 8:1 / / rw - ext4 /dev/a rw\n2 1 0:9 / /mnt rw - {kind} source rw\n");
            assert_eq!(judge_mount(Path::new("/home/anna"), mounts.as_bytes()), Ok(()));
            judge_mount(Path::new("/mnt/docs"), mounts.as_bytes()).err()
        };
        let judged = ["btrfs", "fuse.gocryptfs", "fuse.gossamer", "exfat", "nfs4", "fuse.sshfs"].map(judge);
        assert_eq!(
            judged,
            [
                None,
                None,
                Some(PairingError::Mount),
                Some(PairingError::Fat),
                Some(PairingError::Network),
                Some(PairingError::Network)
            ]
        );
    }
}
