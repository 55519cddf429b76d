//! The file that a download is going to replace, as a source of chunks. It is only read, and may change at any time.

use std::fs::{File, OpenOptions};
use std::io;
#[cfg(unix)]
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bytes::Bytes;
use gossamer_world::user_file;

use super::Held;

/// Opens its file with the first read.
pub(super) struct OlderCopy {
    path: PathBuf,
    file: OnceLock<Option<File>>,
}

impl OlderCopy {
    pub(super) fn new(path: &Path) -> Self {
        OlderCopy { path: path.to_owned(), file: OnceLock::new() }
    }

    /// Opens only a regular file. The name may have come to mean a pipe, which would block.
    fn open(&self) -> Option<File> {
        let mut options = OpenOptions::new();
        options.read(true);
        #[cfg(unix)]
        options.custom_flags(rustix::fs::OFlags::NONBLOCK.bits().cast_signed());
        options.open(&self.path).ok().filter(|file| file.metadata().is_ok_and(|there| there.is_file()))
    }
}

impl Held for OlderCopy {
    fn read(&self, offset: u64, length: usize) -> io::Result<Bytes> {
        let file = self.file.get_or_init(|| self.open()).as_ref().ok_or(io::ErrorKind::NotFound)?;
        let mut piece = vec![0; length];
        let mut filled = 0;
        while filled < length {
            match user_file::read_at(file, &mut piece[filled..], offset + filled as u64)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => filled += count,
            }
        }
        Ok(piece.into())
    }
}
