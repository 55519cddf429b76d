//! A file that holds disk space for the catalogue, so that a node can start and delete files after another program has filled its disk.
//!
//! The file shrinks just before the space is needed, and only by what is lacking: that program may take whatever is free.
//!
//! # What it does not guarantee
//! - That there is any ballast. A nearly full disk gets none, and some file systems cannot set space aside.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use gossamer_records::limits::CATALOGUE_SEGMENT_BYTES;
use gossamer_world::files::{Files, Mode};

use crate::kv::backend::Row;
use crate::kv::packed;

/// In the catalogue's folder, where all releases ignore it.
const BALLAST_NAME: &str = "ballast";
/// Enough to delete tens of thousands of files before the space of the first one is back.
const MAX_BALLAST_BYTES: u64 = 32 << 20;
/// Space that any write may need: sled may move the rest of a segment.
const MIN_FREE_BYTES: u64 = CATALOGUE_SEGMENT_BYTES as u64;
/// Disk space for each byte of a row: sled writes some blocks more than once.
const SPACE_PER_ROW_BYTE: u64 = 3;

/// Gives up ballast if the catalogue in `dir` lacks the space for `row_bytes` of rows. If that fails, the write reports the full disk.
pub(crate) fn make_room(files: &dyn Files, dir: &Path, row_bytes: u64) {
    let shrink = || -> io::Result<()> {
        let lacking =
            (MIN_FREE_BYTES + SPACE_PER_ROW_BYTE * row_bytes).saturating_sub(files.space(dir)?.free);
        if lacking == 0 {
            return Ok(());
        }
        let file = files.open(&dir.join(BALLAST_NAME), Mode::Write)?;
        file.set_len(file.len()?.saturating_sub(lacking))?;
        // A journalling file system reuses blocks only after a commit.
        file.sync_data()
    };
    if let Err(error) = shrink() {
        tracing::debug!(%error, "no ballast was given up");
    }
}

/// The ballast of one catalogue.
pub(crate) struct Ballast {
    files: Arc<dyn Files>,
    dir: PathBuf,
    reserve_bytes: u64,
}

impl Ballast {
    /// Creates the ballast in `dir`, the folder of the catalogue's store, if there is room for it.
    pub(crate) fn new(files: Arc<dyn Files>, dir: &Path, reserve_bytes: u64) -> Self {
        let ballast = Ballast { files, dir: dir.to_owned(), reserve_bytes };
        ballast.refill();
        ballast
    }

    /// Adjusts the ballast just before the store writes `batch`.
    pub(crate) fn adjust_for(&self, batch: &[Row]) {
        self.refill();
        make_room(&*self.files, &self.dir, batch.iter().map(packed::length).sum::<usize>() as u64);
    }

    /// Takes at most half of the room, so that the first space that deleting frees goes to uploads.
    fn refill(&self) {
        let bytes = MAX_BALLAST_BYTES.min(self.reserve_bytes / 4);
        let grow = || -> io::Result<()> {
            if self.files.space(&self.dir)?.free.saturating_sub(self.reserve_bytes) < 2 * bytes {
                return Ok(());
            }
            let file = self.files.open(&self.dir.join(BALLAST_NAME), Mode::CreateOrWrite)?;
            if file.len()? < bytes { file.allocate(bytes) } else { Ok(()) }
        };
        if let Err(error) = grow() {
            tracing::debug!(%error, "the ballast was not refilled");
        }
    }
}

#[cfg(test)]
mod tests {
    use gossamer_world::memory::Memory as MemoryDisk;

    use super::*;

    /// Another program takes all free space several times. The ballast returns only when uploads have room, too.
    #[test]
    fn given_up_in_steps() {
        let (disk, dir, reserve) = (MemoryDisk::new(), Path::new("/"), 512 << 20);
        let ballast = Ballast::new(Arc::new(disk.clone()), dir, reserve);
        let free_after_write = |free| {
            disk.set_capacity(disk.used() + free);
            ballast.adjust_for(&[]);
            disk.space(dir).unwrap().free
        };
        assert_eq!([0; 4].map(free_after_write), [MIN_FREE_BYTES; 4]);
        assert_eq!(free_after_write(reserve + MAX_BALLAST_BYTES), reserve + MAX_BALLAST_BYTES);
        assert_eq!(free_after_write(2 * reserve), 2 * reserve - MAX_BALLAST_BYTES);
    }
}
