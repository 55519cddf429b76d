//! Gives a data folder its chunk disks, after the checks that need the real machine: mounts, owners, and the level of the folder.

use std::os::unix::fs::{DirBuilderExt, MetadataExt, lchown};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io, thread};

use gossamer_cluster_node::folder::{self, Format};
use gossamer_cluster_node::storage::disks::{self, Added, DiskError, Editor};
use gossamer_proto::level;
use gossamer_proto::v1::{DiskReport, DiskReports};
use gossamer_world::World;
use rustix::process::geteuid;

use super::locked::check_disk_unlocked;
use super::{check_fstab, resolved};
use crate::Error;

/// How often, and at which interval, the lock of the list is tried. The node holds it for one write.
const LOCK_ATTEMPTS: usize = 50;
const LOCK_INTERVAL: Duration = Duration::from_millis(100);

/// Changes the list of a data folder's disks, and returns its new revision with the result. After an error the list is unchanged.
pub fn edit<T, E: From<Error>>(
    dir: &Path,
    change: impl FnOnce(&mut Editor) -> Result<T, E>,
) -> Result<(T, u64), E> {
    let mut attempts = 1..LOCK_ATTEMPTS;
    let mut editor = loop {
        match Editor::open(&World::real(), dir) {
            Err(DiskError::InUse(_)) if attempts.next().is_some() => thread::sleep(LOCK_INTERVAL),
            opened => break opened.map_err(Error::from)?,
        }
    };
    let changed = change(&mut editor)?;
    editor.save().map_err(Error::from)?;
    Ok((changed, editor.list().revision))
}

/// Fails unless the folder `dir` may get a disk at `path`. Writes nothing.
pub fn check(dir: &Path, path: &Path) -> Result<(), Error> {
    let world = World::real();
    if folder::member(&world, dir)?.is_some()
        && !Format::new(&world, dir, level::HIGHEST).has_reached(level::CHUNK_DISKS)?
    {
        return Err(Error::DisksNeedLevel);
    }
    check_disk_unlocked(path)?;
    check_fstab(path)?;
    let (disk, data) = (resolved(path), resolved(dir));
    let why = match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => "does not exist: is its disk mounted?",
        Err(error) => return Err(Error::File(path.to_owned(), error)),
        Ok(found) if !found.is_dir() => "is not a folder: mount the disk, and name its mount point",
        _ if disk.starts_with(&data) || data.starts_with(disks::own_dir(&disk)) => {
            "overlaps with the data folder"
        }
        _ => return Ok(()),
    };
    Err(Error::NoDisk(path.to_owned(), why))
}

/// Whether `path` names the data folder `dir` itself.
pub fn is_data_folder(dir: &Path, path: &Path) -> bool {
    path == dir || path == resolved(dir)
}

/// Returns what the node of `dir` reports of the disk at `path`.
pub fn find_report<'a>(dir: &Path, state: &'a DiskReports, path: &Path) -> Option<&'a DiskReport> {
    let is_meant = |disk: &&DiskReport| {
        Path::new(&disk.path) == path || disk.is_data_folder && is_data_folder(dir, path)
    };
    state.disks.iter().find(is_meant)
}

/// Returns the id of the cluster that the disks of `dir` belong to.
pub fn read_cluster_id(dir: &Path) -> Result<Vec<u8>, Error> {
    let why = "this machine is in no cluster yet; start it with `gossamer up --disk PATH`";
    let member = folder::member(&World::real(), dir)?.ok_or_else(|| Error::DiskRefused(why.to_owned()))?;
    Ok(member.cluster_id.to_vec())
}

/// Adds a disk that has passed [`check`]. Returns what was found there, and the new revision of the list.
pub fn add(dir: &Path, path: &Path, cluster_id: &[u8]) -> Result<(Added, u64), Error> {
    edit(dir, |editor| editor.add(&World::real(), path, cluster_id).map_err(Error::from))
}

/// Lets the data folder take large chunks. Returns the new revision of the list.
pub fn use_folder(dir: &Path) -> Result<u64, Error> {
    let change = |editor: &mut Editor| -> Result<(), Error> {
        editor.use_folder();
        Ok(())
    };
    Ok(edit(dir, change)?.1)
}

/// Fails unless the list has `path`, or it is the data folder and another disk stays.
pub fn check_retirable(dir: &Path, path: &Path) -> Result<(), Error> {
    if !is_data_folder(dir, path) {
        return check_listed(dir, path);
    }
    if disks::read_list(&World::real(), dir)?.disks.iter().all(|disk| disk.is_leaving) {
        let why = "no other disk can store the chunks; first run `gossamer disk add PATH`";
        return Err(Error::DiskRefused(why.to_owned()));
    }
    Ok(())
}

/// Lets the node move the large chunks off a disk that has passed [`check_retirable`]. Returns the new revision of the list.
pub fn retire(dir: &Path, path: &Path) -> Result<u64, Error> {
    let change = |editor: &mut Editor| -> Result<(), Error> {
        if is_data_folder(dir, path) {
            editor.spare_folder();
        } else {
            // The node may just have completed an earlier retirement.
            let _ = editor.drain(path);
        }
        Ok(())
    };
    Ok(edit(dir, change)?.1)
}

/// Fails unless `path` is a chunk disk of `dir`.
pub fn check_forgettable(dir: &Path, path: &Path) -> Result<(), Error> {
    if is_data_folder(dir, path) {
        let why = "a node requires its data folder; see `gossamer node remove --help`";
        return Err(Error::DiskRefused(why.to_owned()));
    }
    check_listed(dir, path)
}

/// Removes a disk from the list, and leaves it as it is. Returns the new revision of the list.
pub fn forget(dir: &Path, path: &Path) -> Result<u64, Error> {
    check_forgettable(dir, path)?;
    Ok(edit(dir, |editor| editor.forget(path).map_err(Error::from))?.1)
}

fn check_listed(dir: &Path, path: &Path) -> Result<(), Error> {
    let list = disks::read_list(&World::real(), dir)?;
    if list.disks.iter().all(|disk| Path::new(&disk.path) != path) {
        return Err(DiskError::Unlisted(path.to_owned()).into());
    }
    Ok(())
}

/// Returns those of `paths` that the folder does not have yet, if it may get them all. A disk that it has may be absent.
pub fn unlisted(dir: &Path, paths: &[PathBuf]) -> Result<Vec<PathBuf>, Error> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let list = disks::read_list(&World::real(), dir)?;
    let new = paths.iter().filter(|path| list.disks.iter().all(|disk| Path::new(&disk.path) != *path));
    new.map(|path| check(dir, path).map(|()| path.clone())).collect()
}

/// Adds the disks that a start names, and makes sure that all are of this cluster. A new folder then takes no large chunks itself.
pub fn provide(dir: &Path, cluster_id: &[u8], paths: &[PathBuf]) -> Result<(), Error> {
    let (world, new) = (&World::real(), unlisted(dir, paths)?);
    let list = disks::read_list(world, dir)?;
    // The folder may have waited with a wrong token. Disks that have chunks by now are refused.
    let foreign = list.disks.iter().filter(|_| list.cluster_id != cluster_id);
    let foreign: Vec<PathBuf> = foreign.map(|disk| disk.path.clone().into()).collect();
    if new.is_empty() && foreign.is_empty() {
        return Ok(());
    }
    let is_unused = folder::member(world, dir)?.is_none();
    if is_unused {
        Format::new(world, dir, level::HIGHEST).blocking_raise(level::CHUNK_DISKS)?;
    }
    let change = |editor: &mut Editor| {
        for path in &foreign {
            disks::read_label(world, path).ok().flatten().ok_or_else(|| DiskError::Absent(path.clone()))?;
            editor.forget(path)?;
        }
        for path in foreign.iter().chain(&new) {
            if editor.add(world, path, cluster_id)? == Added::Adopted {
                tracing::info!(disk = %path.display(), "the chunks on this disk are kept");
            }
        }
        if is_unused {
            editor.spare_folder();
        }
        Ok(())
    };
    edit(dir, change).map(drop)
}

/// Returns another folder that takes large chunks and is on the same file system as `path`. Its free space then counts twice.
pub fn sharing_space(dir: &Path, path: &Path) -> Option<PathBuf> {
    let device = |path: &Path| fs::metadata(path).ok().map(|found| found.dev());
    let (state, own) = (disks::read_state(&World::real(), dir), device(path)?);
    let working = state.disks.into_iter().filter(|disk| disk.state() == gossamer_proto::v1::DiskUse::Working);
    working.map(|disk| PathBuf::from(disk.path)).find(|other| other != path && device(other) == Some(own))
}

/// If this process is root, creates the folders on these disks for the owner of `dir`, who seldom may write to a mount point.
pub fn create_for_owner(dir: &Path, paths: &[PathBuf]) -> Result<(), Error> {
    let Some((uid, gid)) = other_owner(dir) else { return Ok(()) };
    for own in paths.iter().map(disks::own_dir) {
        let created =
            fs::DirBuilder::new().mode(0o700).create(&own).and_then(|()| lchown(&own, Some(uid), Some(gid)));
        match created.and_then(|()| World::real().files.create_dir_durably(&own)) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
                return Err(Error::File(own, error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Runs `work` with the rights of the owner of `dir`, if this process is root. The node can then read what it writes, and links that the
/// owner has made lead root nowhere.
pub fn as_owner<T: Send, E: From<Error> + Send>(
    dir: &Path,
    work: impl FnOnce() -> Result<T, E> + Send,
) -> Result<T, E> {
    let Some(owner) = other_owner(dir) else { return work() };
    let work = move || {
        become_in_thread(owner).map_err(|error| Error::File(dir.to_owned(), error))?;
        work()
    };
    thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// User and group of a folder, if it is not root's but this process is.
fn other_owner(dir: &Path) -> Option<(u32, u32)> {
    let found = fs::metadata(dir).ok().filter(|found| geteuid().is_root() && found.uid() != 0)?;
    Some((found.uid(), found.gid()))
}

#[cfg(target_os = "linux")]
fn become_in_thread((uid, gid): (u32, u32)) -> io::Result<()> {
    use rustix::thread::{Gid, Uid, set_thread_gid, set_thread_groups, set_thread_uid};
    set_thread_groups(&[])?;
    set_thread_gid(Gid::from_raw(gid))?;
    Ok(set_thread_uid(Uid::from_raw(uid))?)
}

#[cfg(not(target_os = "linux"))]
fn become_in_thread((uid, _): (u32, u32)) -> io::Result<()> {
    Err(io::Error::other(format!("run this as its owner, user {uid}")))
}
