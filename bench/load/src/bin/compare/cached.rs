//! Keeps the files of a store in the page cache while it is measured.
//!
//! The limit reads a file that it has just written, so gets can be compared with it only if they come from the cache, too. Some virtual
//! machines drop pages within seconds, however much memory is free.
//!
//! # What it does not guarantee
//! - A file is locked only while no store writes to it: the kernel needs longer to write back pages that are mapped.
//! - Locking takes processor time while files are stored, which counts against the store.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use memmap2::Mmap;

/// Time between two searches for files. A file that has not changed for this long is locked.
const SEARCH_INTERVAL: Duration = Duration::from_millis(500);
/// Smaller files hold no content of a large put.
const MIN_FILE_BYTES: u64 = 512 << 10;

/// Runs `measure`, and meanwhile locks the files below `dir` in memory.
pub(crate) fn while_locked<T>(dir: &Path, measure: impl FnOnce() -> Result<T>) -> Result<T> {
    // Signals only by being closed.
    let (measuring, ended) = mpsc::sync_channel::<()>(0);
    thread::scope(|scope| {
        let locking = scope.spawn(move || {
            let mut locked = BTreeMap::new();
            while ended.recv_timeout(SEARCH_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                lock_all(dir, &mut locked)?;
            }
            io::Result::Ok(())
        });
        let measured = measure();
        drop(measuring);
        let locked = locking.join().ok().context("the thread that locks files panicked")?;
        locked
            .context("--keep-cached cannot lock files in memory; it needs root, or a higher `ulimit -l`")?;
        measured
    })
}

fn lock_all(dir: &Path, locked: &mut BTreeMap<PathBuf, Mmap>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        match lock(entry?.path(), locked) {
            // Stores remove files while they run.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            other => other?,
        }
    }
    Ok(())
}

fn lock(path: PathBuf, locked: &mut BTreeMap<PathBuf, Mmap>) -> io::Result<()> {
    let found = fs::symlink_metadata(&path)?;
    if found.is_dir() {
        return lock_all(&path, locked);
    }
    let is_at_rest = found.modified()?.elapsed().is_ok_and(|age| age >= SEARCH_INTERVAL);
    let is_locked = locked.get(&path).is_some_and(|pages| pages.len() as u64 == found.len());
    if found.is_file() && found.len() >= MIN_FILE_BYTES && is_at_rest && !is_locked {
        #[allow(unsafe_code, reason = "the bytes are never looked at, so they may change")]
        let pages = unsafe { Mmap::map(&File::open(&path)?) }?;
        pages.lock()?;
        locked.insert(path, pages);
    }
    Ok(())
}
