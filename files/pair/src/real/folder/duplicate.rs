//! The system calls with which a conflict copy of a git repository is made. All of them block.

use std::fs;
use std::io;
use std::path::Path;

use gossamer_world::user_file::{self, Kind, Stat};

use crate::Duplicate;

/// The new file or folder is no more open than the old one.
pub(super) fn duplicate(from: &Path, to: &Path, how: Duplicate) -> io::Result<()> {
    match Stat::of_path(from)?.kind {
        Kind::Folder => {
            fs::create_dir(to)?;
            user_file::ignore_unsupported(fs::set_permissions(to, fs::metadata(from)?.permissions()))
        }
        Kind::File if how == Duplicate::Link && fs::hard_link(from, to).is_ok() => Ok(()),
        Kind::File => fs::copy(from, to).map(drop),
        Kind::Link | Kind::Other => Err(io::ErrorKind::NotFound.into()),
    }
}

/// Some file systems cannot refuse to replace. There, a rename replaces at most an empty folder.
pub(super) fn rename_folder(from: &Path, to: &Path) -> io::Result<()> {
    match user_file::rename_new(from, to) {
        Err(error) if error.kind() == io::ErrorKind::Unsupported => fs::rename(from, to),
        renamed => renamed,
    }
}
