//! Decides whether a job that is added over the network may have a target. All of it blocks.
//!
//! # Invariants
//! - The target is empty, and neither in nor around that of another job, also if that job's disk is away.
//! - This process can write there, and what it writes is what the machine's users see at that path.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use gossamer_backup::Repository;
use gossamer_backup::format::Owner;
use gossamer_backup::target::Location;
use gossamer_cluster_node::storage::disks;
use gossamer_proto::input::typed::for_shell;
use gossamer_world::{World, mounts};
use rustix::fs::{Access, access};
use rustix::io::Errno;

use super::error::RequestError;
use crate::backup::Job;
use crate::backup::addition::check_folder;
use crate::container;
use crate::folders::{MOUNTINFO, is_private_tmp, is_volatile, resolved};

/// Why a job cannot be added over the network.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unfit {
    #[error("there is a backup job {0} already; choose another name")]
    NameTaken(String),
    #[error("this is the target of the job {0}, or lies in or around it; choose another place")]
    Overlaps(String),
    #[error("{0} has the backups of another job; choose a folder outside of it")]
    InOtherTarget(PathBuf),
    #[error("{0} has the machine's own data; choose a folder outside of it")]
    InChunkDisk(PathBuf),
    #[error(
        "{0} is not empty; name a new folder in it. To continue backups that are there, run `gossamer backup add NAME TARGET \
         --key-file FILE` on that machine"
    )]
    NotEmpty(String),
    #[error(
        "Gossamer runs as a service on that machine, from which {0} is hidden; choose a disk that is mounted below /mnt or /srv"
    )]
    Hidden(PathBuf),
    #[error(
        "Gossamer runs in a container on that machine, and {0} is not a volume of it; give the container the disk as a volume first"
    )]
    NoVolume(PathBuf),
    #[error(
        "the user that runs Gossamer may not enter {0}; choose a disk that is mounted below /mnt or /srv"
    )]
    Closed(PathBuf),
    #[error(
        "{0} is read-only for Gossamer: its disk is mounted so, or it is a system folder, in which the service may not write"
    )]
    ReadOnly(PathBuf),
    #[error(
        "the user that runs Gossamer may not write there. Run `sudo install -d -o {uid} {quoted}` on that machine, and try again. \
         A disk without owners, such as exFAT, has to be mounted with `uid={uid}` instead"
    )]
    Forbidden { quoted: String, uid: u32 },
}

/// Fails unless the machine with the data folder `dir` may get a job of this name and target.
pub(super) fn check(
    dir: &Path,
    name: &str,
    location: &Location,
    repository: &Repository,
) -> Result<(), RequestError> {
    // The cluster may not list it, as when the file system takes `USB` for `usb`.
    if Job::read(dir, name)?.is_some() {
        return Err(Unfit::NameTaken(name.to_owned()).into());
    }
    if let Some((other, _)) =
        Job::read_all(dir)?.into_iter().find(|(_, job)| overlaps(&job.location, location))
    {
        return Err(Unfit::Overlaps(other).into());
    }
    if let Location::Folder(given) = location {
        let root = resolved(given);
        check_visible(&root, &fs::read(MOUNTINFO).unwrap_or_default())?;
        if container::is_in_image() && is_temporary(dir, location) {
            return Err(Unfit::NoVolume(root).into());
        }
        check_entry_allowed(&root)?;
        check_folder(given, dir)?;
        check_surroundings(&root, dir)?;
    }
    if !repository.is_empty()? {
        return Err(Unfit::NotEmpty(location.to_string()).into());
    }
    // This comes last, so that nobody is told to give away a folder that has files.
    if let Location::Folder(given) = location {
        check_writable(&resolved(given))?;
    }
    Ok(())
}

/// Whether a restart would empty a target of the machine with the data folder `dir`.
pub(super) fn is_temporary(dir: &Path, location: &Location) -> bool {
    let Location::Folder(root) = location else { return false };
    is_volatile(&resolved(dir), &resolved(root), &fs::read(MOUNTINFO).unwrap_or_default())
}

fn overlaps(one: &Location, other: &Location) -> bool {
    // The parts of a URL compare like those of a path.
    let as_path = |location: &Location| match location {
        Location::Folder(root) => resolved(root),
        Location::S3 { address, .. } => PathBuf::from(address.to_string()),
    };
    let one = as_path(one);
    let other = as_path(other);
    one.starts_with(&other) || other.starts_with(&one)
}

/// Refuses what systemd has replaced for this process. A private /tmp would take backups, and lose them when the service stops.
fn check_visible(root: &Path, mount_table: &[u8]) -> Result<(), Unfit> {
    let Some(mount) = mounts::find_mount(root, mount_table) else { return Ok(()) };
    if is_private_tmp(&mount) || mount.root.iter().any(|part| part == "inaccessible") {
        return Err(Unfit::Hidden(mount.at));
    }
    Ok(())
}

/// A folder above the target that cannot be entered would make it look as if its disk were not mounted.
fn check_entry_allowed(root: &Path) -> Result<(), Unfit> {
    let is_denied =
        |path: &&Path| fs::metadata(path).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied);
    match root.ancestors().take_while(is_denied).last().and_then(Path::parent) {
        Some(closed) => Err(Unfit::Closed(closed.to_owned())),
        None => Ok(()),
    }
}

fn check_surroundings(root: &Path, dir: &Path) -> Result<(), Unfit> {
    // Its job may be one of another machine or cluster, or may have ended.
    if let Some(target) = root.ancestors().skip(1).find(|above| above.join(Owner::FILE).is_file()) {
        return Err(Unfit::InOtherTarget(target.to_owned()));
    }
    let listed = disks::read_list(&World::real(), dir).unwrap_or_default().disks;
    // A disk that was given up can be added again. Retiring it then removes all that is among its extents.
    let found = root.ancestors().filter(|above| disks::extents_dir(above).is_dir());
    let mut own_dirs =
        listed.iter().map(|disk| resolved(&disks::own_dir(&disk.path))).chain(found.map(disks::own_dir));
    match own_dirs.find(|own| root.starts_with(own)) {
        Some(own) => Err(Unfit::InChunkDisk(own)),
        None => Ok(()),
    }
}

fn check_writable(root: &Path) -> Result<(), Unfit> {
    let existing = root.ancestors().find(|above| above.exists()).unwrap_or(root);
    match access(existing, Access::WRITE_OK | Access::EXEC_OK) {
        Err(Errno::ROFS) => Err(Unfit::ReadOnly(existing.to_owned())),
        Err(Errno::ACCESS) if is_read_only(existing) => Err(Unfit::ReadOnly(existing.to_owned())),
        Err(Errno::ACCESS) => Err(Unfit::Forbidden {
            quoted: for_shell(&root.to_string_lossy()).into_owned(),
            uid: rustix::process::getuid().as_raw(),
        }),
        // The first write names any other cause.
        _ => Ok(()),
    }
}

/// `access` reports a missing right before a read-only mount, where another owner would not help.
fn is_read_only(folder: &Path) -> bool {
    rustix::fs::statvfs(folder)
        .is_ok_and(|found| found.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY))
}

#[cfg(test)]
mod tests {
    use gossamer_backup::target::{Credentials, S3Address};

    use super::*;

    #[test]
    fn what_systemd_has_replaced_is_hidden() {
        let table = b"1 0 8:1 / / rw - ext4 /dev/sda1 rw\n\
            2 1 8:1 /tmp/systemd-private-1a-gossamer.service-x/tmp /tmp rw - ext4 /dev/sda1 rw\n\
            3 1 0:25 /systemd/inaccessible/dir /home ro - tmpfs tmpfs rw\n";
        let is_hidden = |root: &str| check_visible(Path::new(root), table).is_err();
        assert_eq!(["/tmp/usb", "/home/anna/usb", "/mnt/usb"].map(is_hidden), [true, true, false]);
    }

    #[test]
    fn a_chunk_disk_that_was_given_up_takes_targets_only_beside_its_folder() {
        let disk = tempfile::tempdir().unwrap();
        let extents = disks::extents_dir(disk.path());
        fs::create_dir_all(&extents).unwrap();
        let dir = disk.path().join("data");
        assert!(matches!(check_surroundings(&extents.join("usb"), &dir), Err(Unfit::InChunkDisk(_))));
        assert!(check_surroundings(&disk.path().join("usb"), &dir).is_ok());
    }

    #[test]
    fn targets_overlap_by_whole_names() {
        let folder = |path: &str| Location::Folder(format!("/no-such-folder{path}").into());
        let bucket = |path: &str| Location::S3 {
            address: S3Address::parse(&format!("https://s3.example{path}")).unwrap(),
            credentials: Credentials::new("id".to_owned(), "secret".to_owned(), String::new()).unwrap(),
            ca: None,
        };
        for (other, expected) in
            [("/usb", true), ("/usb/lab/", true), ("/usb/x/../lab/packs", true), ("/usb/lab2", false)]
        {
            assert_eq!(overlaps(&folder("/usb/lab"), &folder(other)), expected, "{other}");
            assert_eq!(overlaps(&bucket("/usb/lab"), &bucket(other)), expected, "{other}");
        }
    }
}
