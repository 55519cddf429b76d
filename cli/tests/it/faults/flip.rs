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

/// Flips a bit in each record of the chunk that begins with these bytes. A chunk that was forwarded and fetched at once has two.
#[track_caller]
pub(crate) fn chunk(extents: &Path, beginning: &[u8]) {
    let mut positions = Vec::new();
    for file in files(extents) {
        let bytes = fs::read(&file).unwrap();
        // Chunks begin at multiples of eight.
        let offsets = (0..bytes.len()).step_by(8).filter(|&offset| bytes[offset..].starts_with(beginning));
        positions
            .extend(offsets.map(|offset| BytePosition { file: file.clone(), offset: offset as u64 + 1234 }));
    }
    assert!(!positions.is_empty(), "these bytes are nowhere in {}", extents.display());
    positions.iter().for_each(BytePosition::flip);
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
