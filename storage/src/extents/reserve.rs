//! How much of the reserve has to stay free. On a nearly full disk, the reserve pays for the growth of the catalogue (ADR 50).
//!
//! Rows reach the disk up to half a minute after their files, deleting adds further rows, and sled reuses its space but seldom returns it.
//! If uploads had to make up for that, deleting small files would make no room.
//!
//! # Invariants
//! - Uploads leave at least half of the reserve free.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};

use gossamer_records::limits::WRITE_BEHIND_BYTES;
use gossamer_world::files::Mode;

use super::{Chunks, locked};

/// Disk space that the rows in memory may take. With less than this above the reserve, a disk is nearly full.
const LATE_ROWS_BYTES: u64 = 2 * WRITE_BEHIND_BYTES as u64;

/// The part of the reserve that the catalogue has taken.
#[derive(Default)]
pub(super) struct ReserveUse {
    dirs: OnceLock<Vec<PathBuf>>,
    fullness: Mutex<Fullness>,
    bytes: AtomicU64,
}

#[derive(Clone, Copy, Default)]
enum Fullness {
    #[default]
    Unknown,
    Roomy,
    /// Since the catalogue had this size in bytes.
    NearlyFull(u64),
}

impl Chunks {
    /// Returns the free space in bytes below which uploads are refused, as of the last [`Chunks::space`]. Does not block.
    pub fn min_free(&self) -> u64 {
        self.config.reserve_bytes - self.reserve_use.bytes.load(Ordering::Relaxed)
    }

    /// Lets the reserve pay for the growth of the files in these folders. Only the first call counts.
    pub(crate) fn charge_to_reserve(&self, dirs: Vec<PathBuf>) {
        self.reserve_use.dirs.get_or_init(|| dirs);
    }

    /// Renews [`Chunks::min_free`] for a disk with `free` bytes.
    pub(super) fn measure_reserve(&self, free: u64) {
        let (ReserveUse { dirs, fullness, bytes }, whole) = (&self.reserve_use, self.config.reserve_bytes);
        let Some(dirs) = dirs.get() else { return };
        let mut fullness = locked(fullness);
        if free.saturating_sub(whole) >= LATE_ROWS_BYTES {
            *fullness = Fullness::Roomy;
            return bytes.store(0, Ordering::Relaxed);
        }
        let (size, most) = (self.size_of(dirs), (whole / 2).min(whole.saturating_sub(LATE_ROWS_BYTES)));
        let before = match *fullness {
            // What the last run has used is not known. A half keeps the room that deleting has made, and leaves some for more deletes.
            Fullness::Unknown => size.saturating_sub(most / 2),
            Fullness::Roomy => size,
            Fullness::NearlyFull(before) => before,
        };
        *fullness = Fullness::NearlyFull(before);
        bytes.store(size.saturating_sub(before).min(most), Ordering::Relaxed);
    }

    /// Skips what it cannot open, because files come and go meanwhile.
    fn size_of(&self, dirs: &[PathBuf]) -> u64 {
        dirs.iter()
            .flat_map(|dir| self.files.list(dir).into_iter().flatten().map(|name| dir.join(name)))
            .filter_map(|path| self.files.open(&path, Mode::Read).ok()?.len().ok())
            .sum()
    }
}
