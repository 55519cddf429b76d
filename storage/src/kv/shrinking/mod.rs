//! sled, rewritten into a new folder once its file is mostly empty (ADR 78). sled reuses space, but gives back only the end of its file.
//!
//! The rows are copied and compared a part at a time, and writes go to both trees meanwhile. Then the copy takes the name of the folder.
//! Obsolete rows are left behind, which is much quicker than removing them. A rewrite also ends a [`cleaning`] that would never finish.
//!
//! # Invariants
//! - After a kill, the next start finds one complete tree, and removes the other.
//! - A copy that fails is given up, and nothing else is affected.

mod cleaning;

use std::fs;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bytes::Bytes;
use gossamer_records::limits::CATALOGUE_SEGMENT_BYTES;
use parking_lot::{Mutex, RwLock};

use self::cleaning::{CleaningTime, MIN_ENDLESS_BLOAT};
use super::backend::{Backend, BackendError, Batch, after};
use super::sled_backend::SledBackend;

/// Lies after all keys.
const END_KEY: Bytes = Bytes::from_static(b"\xff");
const SLED_FILE: &str = "db";
const COPY_EXTENSION: &str = "new";
/// The extension of the folder whose place the copy takes.
pub const REPLACED_EXTENSION: &str = "old";
/// A file is rewritten if it is this many times as large as its rows. Merges of runs alone do not take it that far.
const BLOAT_FACTOR: u64 = 8;
/// Counted in addition to the rows: even a new file with few rows takes a segment.
const SLACK_BYTES: u64 = 4 << 20;
/// A file up to this size stays as it is. Under steady writes, sled fills so many segments again within minutes, even with few rows.
const SMALL_FILE_BYTES: u64 = 8 * CATALOGUE_SEGMENT_BYTES as u64;
/// Number of rows that one step copies.
const STEP_ROWS: usize = 64;
/// sled reads all that was written since it was last opened. Opening the copy after so many steps keeps each of them short.
const STEPS_PER_OPENING: u64 = 256;
/// Bytes of the replaced tree that one step frees.
const CUT_BYTES: u64 = 256 << 20;

/// One tree of sled.
pub(super) struct ShrinkingSled {
    dir: PathBuf,
    /// `None` after a replacement has failed.
    tree: RwLock<Option<SledBackend>>,
    /// Held during each write.
    rewrite: Mutex<Rewrite>,
}

#[derive(Default)]
struct Rewrite {
    copy: Option<NewTree>,
    /// The bloat after the last attempt. The next one waits until it has doubled, so that one that does not help is not repeated.
    /// Endless cleaning has a wait of its own.
    last_bloat: u64,
    /// The largest size of the rows during this attempt. Its bloat is relative to that: rows removed meanwhile may already be in the copy.
    peak_row_bytes: u64,
    cleaning: CleaningTime,
}

struct NewTree {
    tree: SledBackend,
    pass: Pass,
    /// The first key that the pass has not reached.
    from: Bytes,
    steps: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    Copying,
    /// sled does not report it if it finds only a part of its file when it is opened.
    Comparing,
}

impl ShrinkingSled {
    pub(super) fn open(dir: &Path) -> Result<Self, BackendError> {
        let replaced = dir.with_extension(REPLACED_EXTENSION);
        if !dir.try_exists().map_err(at(dir))? && replaced.is_dir() {
            fs::rename(&replaced, dir).map_err(at(dir))?;
        }
        let tree = RwLock::new(Some(SledBackend::open(dir)?));
        remove(&replaced).and_then(|()| remove(&dir.with_extension(COPY_EXTENSION))).map_err(at(dir))?;
        Ok(ShrinkingSled { dir: dir.to_owned(), tree, rewrite: Mutex::default() })
    }

    fn with_tree<T>(
        &self,
        call: impl FnOnce(&SledBackend) -> Result<T, BackendError>,
    ) -> Result<T, BackendError> {
        let tree = self.tree.read();
        call(
            tree.as_ref()
                .ok_or_else(|| BackendError::Store("its folder could not be replaced".to_owned()))?,
        )
    }

    fn file_bytes(&self) -> u64 {
        fs::metadata(self.dir.join(SLED_FILE)).map_or(0, |file| file.len())
    }

    /// The time since sled has last modified its file.
    fn file_age(&self) -> Duration {
        let modified = fs::metadata(self.dir.join(SLED_FILE)).and_then(|file| file.modified());
        modified.ok().and_then(|time| time.elapsed().ok()).unwrap_or(Duration::MAX)
    }

    fn needs_rewrite(&self, rewrite: &Rewrite, row_bytes: u64) -> bool {
        let file_bytes = self.file_bytes();
        let min_bloat = if rewrite.cleaning.is_endless(file_bytes) {
            MIN_ENDLESS_BLOAT
        } else {
            BLOAT_FACTOR.max(2 * rewrite.last_bloat)
        };
        file_bytes > SMALL_FILE_BYTES && self.bloat(row_bytes) >= min_bloat
    }

    /// How many times as large as its rows the file is.
    fn bloat(&self, row_bytes: u64) -> u64 {
        self.file_bytes() / (row_bytes + SLACK_BYTES)
    }

    /// Copies or compares some rows. Returns `None` once the copy is complete and closed.
    fn step(
        &self,
        begun: Option<NewTree>,
        obsolete: &[Range<Bytes>],
    ) -> Result<Option<NewTree>, BackendError> {
        let dir = self.dir.with_extension(COPY_EXTENSION);
        let Some(mut copy) = begun else {
            remove(&dir).map_err(at(&dir))?;
            return Ok(Some(NewTree {
                tree: SledBackend::open(&dir)?,
                pass: Pass::Copying,
                from: Bytes::new(),
                steps: 0,
            }));
        };
        let Range { start, end } = next_needed(copy.from.clone(), obsolete);
        let rows = self.scan(&start, &end, STEP_ROWS)?;
        let next = rows
            .get(STEP_ROWS - 1)
            .map(|(key, _)| after(key))
            .or_else(|| (end != END_KEY).then(|| end.clone()));
        if copy.pass == Pass::Copying {
            copy.tree.write(rows.into_iter().map(|(key, value)| (key, Some(value))).collect())?;
            copy.steps += 1;
            if next.is_none() || copy.steps.is_multiple_of(STEPS_PER_OPENING) {
                drop(copy.tree);
                copy.tree = SledBackend::open(&dir)?;
            }
        } else if copy.tree.scan(&start, &end, STEP_ROWS)? != rows {
            return Err(BackendError::Row("the copy differs".to_owned()));
        }
        Ok(match (next, copy.pass) {
            (Some(from), _) => Some(NewTree { from, ..copy }),
            (None, Pass::Copying) => Some(NewTree { pass: Pass::Comparing, from: Bytes::new(), ..copy }),
            (None, Pass::Comparing) => None,
        })
    }

    /// Frees a part of the replaced tree: a large file takes seconds to remove. Returns whether there was any.
    fn cut_replaced(&self) -> io::Result<bool> {
        let replaced = self.dir.with_extension(REPLACED_EXTENSION);
        let Ok(file) = fs::File::options().write(true).open(replaced.join(SLED_FILE)) else {
            return Ok(false);
        };
        match file.metadata()?.len().checked_sub(CUT_BYTES) {
            Some(rest) => file.set_len(rest)?,
            None => remove(&replaced)?,
        }
        Ok(true)
    }

    fn give_up(&self, rewrite: &mut Rewrite, why: &dyn std::fmt::Display) {
        let closed = without_panic(|| {
            rewrite.copy = None;
            Ok(())
        });
        let removed = remove(&self.dir.with_extension(COPY_EXTENSION));
        tracing::warn!(%why, ?closed, ?removed, "the catalogue keeps its unused space");
    }

    fn replace(&self) -> Result<(), BackendError> {
        let (dir, replaced) = (&self.dir, self.dir.with_extension(REPLACED_EXTENSION));
        let mut tree = self.tree.write();
        *tree = None;
        fs::rename(dir, &replaced)
            .and_then(|()| fs::rename(dir.with_extension(COPY_EXTENSION), dir))
            .map_err(at(dir))?;
        *tree = Some(SledBackend::open(dir)?);
        tracing::info!("the catalogue was rewritten, to give back unused space");
        Ok(())
    }
}

impl Backend for ShrinkingSled {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        self.with_tree(|tree| tree.get(key))
    }

    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        let mut rewrite = self.rewrite.lock();
        if let Some(Err(error)) = rewrite.copy.as_ref().map(|copy| copy.tree.write(batch.clone())) {
            self.give_up(&mut rewrite, &error);
        }
        rewrite.cleaning.note_pause(Instant::now(), self.file_age());
        let written = self.with_tree(|tree| tree.write(batch));
        rewrite.cleaning.note_write(Instant::now());
        written
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError> {
        self.with_tree(|tree| tree.scan(from, to, limit))
    }

    fn shrink(
        &self,
        row_bytes: u64,
        free_bytes: u64,
        obsolete: &[Range<Bytes>],
    ) -> Result<bool, BackendError> {
        let mut rewrite = self.rewrite.lock();
        match self.cut_replaced() {
            Ok(false) => {}
            cut => {
                return Ok(cut
                    .inspect_err(|error| tracing::debug!(%error, "the replaced catalogue stays"))
                    .is_ok());
            }
        }
        let room_bytes = BLOAT_FACTOR * (row_bytes + SLACK_BYTES);
        if rewrite.copy.is_none() {
            rewrite.cleaning.note_pause(Instant::now(), self.file_age());
            if !self.needs_rewrite(&rewrite, row_bytes) || free_bytes < 2 * room_bytes {
                return Ok(false);
            }
            rewrite.peak_row_bytes = 0;
        } else if free_bytes < room_bytes {
            self.give_up(&mut rewrite, &"the disk is filling up");
            return Ok(false);
        }
        rewrite.peak_row_bytes = rewrite.peak_row_bytes.max(row_bytes);
        match without_panic(|| self.step(rewrite.copy.take(), obsolete)) {
            Ok(Some(copy)) => {
                rewrite.copy = Some(copy);
                return Ok(true);
            }
            Ok(None) => self.replace()?,
            Err(error) => self.give_up(&mut rewrite, &error),
        }
        rewrite.last_bloat = self.bloat(rewrite.peak_row_bytes);
        let bloat = rewrite.last_bloat;
        rewrite.cleaning.note_rewrite(bloat);
        Ok(true)
    }

    fn flush(&self) -> Result<(), BackendError> {
        self.with_tree(SledBackend::flush)
    }
}

/// Returns the first stretch of keys from `start` on that lies in none of the sorted ranges.
fn next_needed(mut start: Bytes, obsolete: &[Range<Bytes>]) -> Range<Bytes> {
    for range in obsolete {
        if start < range.start {
            return start..range.start.clone();
        }
        start = start.max(range.end.clone());
    }
    start..END_KEY
}

/// sled panics if its last sync fails.
fn without_panic<T>(call: impl FnOnce() -> Result<T, BackendError>) -> Result<T, BackendError> {
    catch_unwind(AssertUnwindSafe(call))
        .unwrap_or_else(|_| Err(BackendError::Store("it panicked".to_owned())))
}

fn at(path: &Path) -> impl Fn(io::Error) -> BackendError {
    move |error| BackendError::Store(format!("{}: {error}", path.display()))
}

/// Removes a file, or a folder with everything in it, if it is there.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
