//! Flips bits in stored data, as failing disks do.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use gossamer_testbed::written_length;

/// The position of a byte in a file.
pub(crate) struct BytePosition {
    pub(crate) file: PathBuf,
    pub(crate) offset: u64,
}

impl BytePosition {
    /// Flips one bit of the byte.
    pub(crate) fn flip(&self) {
        let file = File::options().read(true).write(true).open(&self.file).unwrap();
        let mut byte = [0];
        file.read_exact_at(&mut byte, self.offset).unwrap();
        file.write_all_at(&[byte[0] ^ 0x10], self.offset).unwrap();
    }
}

/// Finds where these bytes are stored in the files of a folder.
#[track_caller]
pub(crate) fn find(folder: &Path, wanted: &[u8]) -> BytePosition {
    for file in files(folder) {
        let bytes = fs::read(&file).unwrap();
        // Chunks begin at multiples of eight, and random test data occurs only once.
        let offset = (0..bytes.len()).step_by(8).find(|&offset| bytes[offset..].starts_with(wanted));
        if let Some(offset) = offset {
            return BytePosition { file, offset: offset as u64 };
        }
    }
    panic!("these bytes are nowhere in {}", folder.display());
}

/// The files of a folder, sorted by name: log segments come out from old to new.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

/// The newest segment of a log, and the length of its written part.
pub(crate) fn newest_segment(log: &Path) -> (PathBuf, u64) {
    let is_segment = |file: &PathBuf| file.extension().is_some_and(|extension| extension == "log");
    let file = files(log).into_iter().rfind(is_segment).unwrap();
    let written = written_length(&file).unwrap();
    assert!(written > 0, "nothing is written in {}", file.display());
    (file, written)
}
