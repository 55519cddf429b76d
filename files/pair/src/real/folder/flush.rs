//! Makes names durable, together with the folders above them.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use gossamer_world::user_file::{self, Kind, Stat};

use crate::Name;

/// Up to this many names are flushed one by one. The whole file system may have much more to write, for other programs.
const MAX_SINGLE_FLUSHES: usize = 16;

pub(super) struct Flush {
    root: PathBuf,
    paths: Vec<PathBuf>,
    is_few: bool,
}

impl Flush {
    pub(super) fn new(root: &Path, names: &[Name]) -> Flush {
        let above = names.iter().flat_map(|name| name.ancestors().chain([""]));
        let all: BTreeSet<&str> = names.iter().map(Name::as_str).chain(above).collect();
        let paths = all.into_iter().filter_map(|name| user_file::join(root, name).ok()).collect();
        Flush { root: root.to_owned(), paths, is_few: names.len() <= MAX_SINGLE_FLUSHES }
    }

    /// Blocks.
    pub(super) fn run(&self) -> io::Result<()> {
        if cfg!(windows) {
            return self.paths.iter().try_for_each(|path| flush_unless_held(&self.root, path));
        }
        if self.is_few && self.paths.iter().try_for_each(|path| flush_one(path)).is_ok() {
            return Ok(());
        }
        user_file::flush_many(&self.root, &self.paths)
    }
}

fn flush_one(path: &Path) -> io::Result<()> {
    match Stat::of_path(path).map(|stat| stat.kind) {
        Ok(Kind::File | Kind::Folder) => File::open(path)?.sync_all(),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Windows flushes only what may be opened for writing. A file of the user's that is read-only or held open must not stop the others, but
/// a download has to be on the disk.
fn flush_unless_held(root: &Path, path: &Path) -> io::Result<()> {
    let is_download = || path.starts_with(root.join(crate::STATE_FOLDER).join("downloads"));
    match user_file::flush_many(root, [path]) {
        Err(error) if user_file::is_busy(&error) && !is_download() => Ok(()),
        flushed => flushed,
    }
}
