//! Checks a path that somebody has named from afar. Unlike `gossamer disk add`, they cannot look at the machine, and this process is not
//! root: a sandbox or container may hide the path, or show a temporary folder in its place.

use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path};
use std::{fs, io};

use gossamer_actions::Consequences;
use gossamer_cluster_node::storage::disks::{own_dir, read_list};
use gossamer_proto::input::typed::for_shell;
use gossamer_world::World;
use rustix::fs::{Access, access};
use rustix::io::Errno;

use crate::folders::{MOUNTINFO, disks, is_volatile, resolved};
use crate::{Error, container, place};

/// Returns what adding `path` to the data folder `dir` does, or why this process cannot do it. Writes nothing.
pub(super) fn plan(dir: &Path, path: &Path) -> Result<Consequences, Error> {
    if disks::is_data_folder(dir, path) {
        return Ok(Consequences::default());
    }
    if !path.is_absolute() || path.components().any(|part| part == Component::ParentDir) {
        return Err(Error::NoDisk(path.to_owned(), "is not a full path, such as /mnt/disk2"));
    }
    if read_list(&World::real(), dir)?.disks.iter().any(|disk| Path::new(&disk.path) == path) {
        return disks::check(dir, path).map(|()| Consequences::default());
    }
    check_access(dir, path)?;
    disks::check(dir, path)?;
    if is_volatile(&resolved(dir), &resolved(path), &fs::read(MOUNTINFO).unwrap_or_default()) {
        return Err(unseen(path, "is a temporary folder, whose content would not survive a restart"));
    }
    Ok(describe(dir, path))
}

/// Adds a path that has passed [`plan`].
pub(super) fn add(dir: &Path, path: &Path) -> Result<(), Error> {
    if disks::is_data_folder(dir, path) {
        return disks::use_folder(dir).map(drop);
    }
    disks::add(dir, path, &disks::read_cluster_id(dir)?).map(drop)
}

fn describe(dir: &Path, path: &Path) -> Consequences {
    let shown = path.display();
    let mut lines = vec![
        format!("large files are stored in {}; nothing else there is touched", own_dir(path).display()),
        "it takes a part of what is written from now on; stored files stay where they are".to_owned(),
    ];
    let shared =
        disks::sharing_space(dir, path).or_else(|| is_same_device(dir, path).then(|| dir.to_owned()));
    let is_system_disk = is_same_device(Path::new("/"), path);
    if let Some(other) = &shared {
        lines.push(format!("{shown} is on the same file system as {}, so it adds no space", other.display()));
    }
    let question = if is_system_disk {
        lines.push(format!("no disk is mounted at {shown}, so the files would fill the system disk"));
        Some(format!("use the folder {shown} on the system disk"))
    } else {
        shared.map(|_| format!("add {shown} anyway"))
    };
    Consequences { lines, question }
}

fn is_same_device(one: &Path, other: &Path) -> bool {
    let device = |path: &Path| fs::metadata(path).ok().map(|found| found.dev());
    device(one).is_some_and(|own| device(other) == Some(own))
}

/// Fails if this process cannot write to the disk. Other faults of the path are left to [`disks::check`].
fn check_access(dir: &Path, path: &Path) -> Result<(), Error> {
    match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => return Err(needs_root(dir, path)),
        Err(_) if container::is_in_image() => return Err(unseen(path, "does not exist")),
        Ok(found) if found.is_dir() => {}
        _ => return Ok(()),
    }
    let own = own_dir(path);
    let written = if own.exists() { own.as_path() } else { path };
    match access(written, Access::WRITE_OK | Access::EXEC_OK) {
        Err(Errno::ACCESS | Errno::PERM) => Err(needs_root(dir, path)),
        Err(Errno::ROFS) => Err(Error::NoDisk(path.to_owned(), "is read-only for Gossamer")),
        _ => Ok(()),
    }
}

/// The error for a path at which this process sees no disk.
fn unseen(path: &Path, why: &str) -> Error {
    let advice = if container::is_in_image() {
        "Gossamer runs in a container there, so give that the disk as a volume first"
    } else {
        "name the place where a disk is mounted"
    };
    Error::DiskRefused(format!("{} {why}; {advice}", path.display()))
}

/// The error with the command that gives this process its folder on the disk, and lets the service see it.
fn needs_root(dir: &Path, path: &Path) -> Error {
    let mut command = format!("gossamer disk add {}", for_shell(&path.to_string_lossy()));
    if dir != Path::new(place::ROOT_DATA_DIR) {
        command += &format!(" --dir {}", for_shell(&dir.to_string_lossy()));
    }
    let advice = if container::is_in_image() {
        format!("as root in its container: `{command}`")
    } else {
        format!("on that machine: `sudo {command}`")
    };
    Error::DiskRefused(format!(
        "Gossamer runs without root's rights, and may not write to {}. To add this disk, run once {advice}",
        path.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_can_be_pasted() {
        let error = needs_root(Path::new("/srv/data"), Path::new("/mnt/Anna's disk")).to_string();
        assert!(error.ends_with(r"gossamer disk add '/mnt/Anna'\''s disk' --dir /srv/data`"), "{error}");
    }
}
