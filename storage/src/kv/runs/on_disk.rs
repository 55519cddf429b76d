//! The runs of a data folder, in one tree of sled. Converts the stores of older releases, which kept each row directly in sled.
//!
//! Older releases expect sled's file `db` in the same folder. That name now belongs to a folder, so they cannot open it, and rebuild their
//! catalogue from snapshot and log. Otherwise they would begin with an empty catalogue, and leave outdated runs beside it.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_world::World;

use super::Runs;
use crate::kv::backend::{Backend, BackendError, after};
pub use crate::kv::shrinking::REPLACED_EXTENSION;
use crate::kv::shrinking::{ShrinkingSled, remove};
use crate::kv::sled_backend::SledBackend;

/// Name of sled's file in older releases. This release keeps an empty folder under that name.
pub const OLD_SLED_FILE: &str = "db";
/// Name of sled's old file while it is being removed, which takes long if it is large.
const REPLACED_FILE: &str = "db.replaced";
/// Prefixes of the names of the other files that an older release leaves in the folder.
const OLD_FILE_PREFIXES: [&str; 4] = [REPLACED_FILE, "conf", "blobs", "snap."];
/// The folder in which sled keeps the runs.
pub const ROWS_DIR: &str = "rows";
/// Rows that are read from an old store at once. Few of them are large.
const PAGE_ROWS: usize = 1000;
/// Bytes of converted rows that are written as one run.
const RUN_BYTES: usize = 8 << 20;

/// Opens the rows in `dir`, or creates an empty store there. May be interrupted at any point.
pub fn open(world: &World, dir: &Path) -> Result<Runs, BackendError> {
    let (files, of_disk) = (world.files.clone(), dir.to_owned());
    // If the free space is unknown, no merge begins.
    let free = Box::new(move || files.space(&of_disk).map_or(0, |space| space.free));
    Ok(Runs { free, ..open_or_convert(dir)? })
}

fn open_or_convert(dir: &Path) -> Result<Runs, BackendError> {
    let failed = |error: io::Error| BackendError::Store(format!("{}: {error}", dir.display()));
    let (former, rows) = (dir.join(OLD_SLED_FILE), dir.join(ROWS_DIR));
    let has_former = match fs::metadata(&former) {
        Err(error) if error.kind() == ErrorKind::NotFound => false,
        found => found.map_err(failed)?.is_file(),
    };
    let mut converted = None;
    if has_former {
        tracing::info!("the catalogue is converted: about ten seconds for a million files");
        // An earlier attempt may have been interrupted.
        remove(&rows).map_err(failed)?;
        let runs = open_runs(&rows)?;
        convert(&SledBackend::open(dir)?, &runs)?;
        fs::rename(&former, dir.join(REPLACED_FILE)).map_err(failed)?;
        converted = Some(runs);
    }
    fs::create_dir_all(&former).map_err(failed)?;
    remove_old_files(dir).map_err(failed)?;
    converted.map_or_else(|| open_runs(&rows), Ok)
}

fn open_runs(dir: &Path) -> Result<Runs, BackendError> {
    Runs::open(Arc::new(ShrinkingSled::open(dir)?))
}

/// Copies all rows. They have been passed to the operating system when this returns.
fn convert(from: &dyn Backend, to: &dyn Backend) -> Result<(), BackendError> {
    let (mut next, mut rows, mut bytes) = (Bytes::new(), Vec::new(), 0);
    loop {
        let page = from.scan(&next, b"\xff", PAGE_ROWS)?;
        let Some((last, _)) = page.last() else { break };
        next = after(last);
        bytes += page.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>();
        rows.extend(page.into_iter().map(|(key, value)| (key, Some(value))));
        if bytes >= RUN_BYTES {
            to.write(std::mem::take(&mut rows))?;
            bytes = 0;
        }
    }
    to.write(rows)?;
    to.flush()
}

/// Removes the files that an older release left beside its rows.
fn remove_old_files(dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name();
        if OLD_FILE_PREFIXES.iter().any(|left| name.as_encoded_bytes().starts_with(left.as_bytes())) {
            remove(&dir.join(name))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rows of an older release are converted once, even after an interrupted attempt. The older release cannot open the folder any
    /// more, and so does not continue with outdated rows. None of its files are left.
    #[test]
    fn former_rows() {
        let dir = tempfile::tempdir().unwrap();
        let rows: Vec<_> =
            (0..2500_u32).map(|key| (Bytes::from(format!("f{key:04}")), Bytes::from("value"))).collect();
        let former = SledBackend::open(dir.path()).unwrap();
        former.write(rows.iter().cloned().map(|(key, value)| (key, Some(value))).collect()).unwrap();
        drop(former);
        let half = vec![(Bytes::from("half"), Some(Bytes::new()))];
        open_runs(&dir.path().join(ROWS_DIR)).unwrap().write(half).unwrap();
        for _ in 0..3 {
            let runs = open(&World::real(), dir.path()).unwrap();
            assert!(runs.scan(b"", b"\xff", usize::MAX).unwrap() == rows);
            drop(runs);
            let mut names = fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name());
            assert!(names.all(|name| name == OLD_SLED_FILE || name == ROWS_DIR));
            assert!(SledBackend::open(dir.path()).is_err());
            // As after a kill before it was removed.
            fs::write(dir.path().join(REPLACED_FILE), "").unwrap();
        }
        remove(dir.path()).unwrap();
        assert!(open(&World::real(), dir.path()).unwrap().scan(b"", b"\xff", 1).unwrap().is_empty());
    }
}
