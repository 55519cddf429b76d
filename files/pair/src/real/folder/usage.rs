//! Finds out whether other programs use a file. All calls block.
//!
//! # What it does not guarantee
//! - On Linux, a program of another user or in a container shows only while it holds a lock. SQLite always does in WAL mode.
//! - Windows tells only whether a file is open for writing. That counts as a lock.

use std::collections::{BTreeSet, HashMap};
use std::io;
use std::path::{Path, PathBuf};

pub(super) use self::system::is_write_locked;
use self::system::{is_locked, list_open_paths};
use crate::Name;

/// `path` is absolute, and has no links.
pub(super) fn is_open(path: &Path) -> io::Result<bool> {
    Ok(is_locked(path)? || list_open_paths().any(|open| open == path))
}

/// Like [`is_open`], with one pass over the processes for all files.
pub(super) fn find_open(files: HashMap<PathBuf, Name>) -> BTreeSet<Name> {
    let locked = files.iter().filter(|(path, _)| is_locked(path).unwrap_or(false)).map(|(_, name)| name);
    locked.chain(list_open_paths().filter_map(|path| files.get(&path))).cloned().collect()
}

#[cfg(unix)]
mod system {
    use std::fs::{self, File};
    use std::io;
    use std::path::{Path, PathBuf};

    use rustix::process::{FlockType, fcntl_getlk};

    pub(in super::super) fn is_write_locked(path: &Path) -> io::Result<bool> {
        is_lock_hindered(path, FlockType::ReadLock)
    }

    pub(super) fn is_locked(path: &Path) -> io::Result<bool> {
        is_lock_hindered(path, FlockType::WriteLock)
    }

    fn is_lock_hindered(path: &Path, kind: FlockType) -> io::Result<bool> {
        Ok(fcntl_getlk(File::open(path)?, &kind.into())?.is_some())
    }

    /// What other processes have open. Only paths are read, because a look at the files themselves could hang on a network drive.
    pub(super) fn list_open_paths() -> impl Iterator<Item = PathBuf> {
        let list = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
        let others = list("/proc".into()).filter(|process| {
            let id = process.file_name().to_str().and_then(|name| name.parse::<u32>().ok());
            id.is_some_and(|id| id != std::process::id())
        });
        let descriptors = others.flat_map(move |process| list(process.path().join("fd")));
        descriptors.filter_map(|descriptor| fs::read_link(descriptor.path()).ok())
    }
}

#[cfg(windows)]
mod system {
    use std::fs::File;
    use std::io;
    use std::os::windows::fs::OpenOptionsExt;
    use std::path::{Path, PathBuf};

    use gossamer_world::user_file;

    const FILE_SHARE_READ: u32 = 1;
    const FILE_SHARE_DELETE: u32 = 4;

    pub(in super::super) fn is_write_locked(path: &Path) -> io::Result<bool> {
        match File::options().read(true).share_mode(FILE_SHARE_READ | FILE_SHARE_DELETE).open(path) {
            Err(error) if user_file::is_busy(&error) => Ok(true),
            opened => opened.map(|_| false),
        }
    }

    /// A file that SQLite has open only for reading cannot be renamed either.
    pub(super) fn is_locked(path: &Path) -> io::Result<bool> {
        is_write_locked(path)
    }

    pub(super) fn list_open_paths() -> impl Iterator<Item = PathBuf> {
        std::iter::empty()
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::fs::File;
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn one_open_file_is_found_among_many() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        let names = (0..200).map(|number| Name::of_valid(&number.to_string()));
        let files = names.map(|name| (root.join(name.as_str()), name)).collect();
        let log = File::create(root.join("150")).unwrap();
        let mut writer = Command::new("cat").stdin(Stdio::piped()).stdout(log).spawn().unwrap();
        let open = find_open(files);
        writer.wait().unwrap();
        assert_eq!(Vec::from_iter(open), [Name::of_valid("150")]);
    }
}
