//! The runs of a data folder, in one tree of sled. Takes over the rows of former programs, which kept each of them in a row of sled.
//!
//! Former programs expect sled's file `db` in the same folder. Now a folder has that name, so they cannot open it, and build their catalogue
//! anew from snapshot and log. Otherwise they would begin with an empty catalogue, and leave outdated runs beside it.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_world::World;

use super::Runs;
use crate::kv::backend::{Backend, BackendError, after};
use crate::kv::sled_backend::SledBackend;

/// sled's file in the folder of a former program; an empty folder since then.
pub const FORMER: &str = "db";
/// Name of that file while it is removed, which takes long if it is large.
const REPLACED_FILE: &str = "db.replaced";
/// Beginnings of the names of the other files that a former program leaves there.
const OLD_FILE_PREFIXES: [&str; 4] = [REPLACED_FILE, "conf", "blobs", "snap."];
/// The folder in which sled keeps the runs.
pub const ROWS: &str = "rows";
/// Rows that are read from a former store at once. Few of them are large.
const PAGE_ROWS: usize = 1000;
/// Bytes of such rows that are written as one run.
const RUN_BYTES: usize = 8 << 20;

/// Opens the rows in `dir`, or creates an empty store there. May be interrupted at any point.
pub fn open(world: &World, dir: &Path) -> Result<Runs, BackendError> {
    let (files, of_disk) = (world.files.clone(), dir.to_owned());
    // If the free space is not known, no room is taken for a merge.
    let free = Box::new(move || files.space(&of_disk).map_or(0, |space| space.free));
    Ok(Runs { free, ..open_or_convert(dir)? })
}

fn open_or_convert(dir: &Path) -> Result<Runs, BackendError> {
    let failed = |error: io::Error| BackendError::Store(format!("{}: {error}", dir.display()));
    let (former, rows) = (dir.join(FORMER), dir.join(ROWS));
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
    Runs::open(Arc::new(SledBackend::open(dir)?))
}

/// Copies all rows. They are with the operating system when it returns.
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

/// Removes a file, or a folder with everything in it, if it is there.
fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Removes what a former program left beside its rows.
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

    /// The rows of a former program are taken over once, also after an attempt that was interrupted. The former program cannot open the
    /// folder any more, and so does not go on with rows that are no longer up to date. Nothing of it is left.
    #[test]
    fn former_rows() {
        let dir = tempfile::tempdir().unwrap();
        let rows: Vec<_> =
            (0..2500_u32).map(|key| (Bytes::from(format!("f{key:04}")), Bytes::from("value"))).collect();
        let former = SledBackend::open(dir.path()).unwrap();
        former.write(rows.iter().cloned().map(|(key, value)| (key, Some(value))).collect()).unwrap();
        drop(former);
        let half = vec![(Bytes::from("half"), Some(Bytes::new()))];
        open_runs(&dir.path().join(ROWS)).unwrap().write(half).unwrap();
        for _ in 0..3 {
            let runs = open(&World::real(), dir.path()).unwrap();
            assert!(runs.scan(b"", b"\xff", usize::MAX).unwrap() == rows);
            drop(runs);
            let mut names = fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name());
            assert!(names.all(|name| name == FORMER || name == ROWS));
            assert!(SledBackend::open(dir.path()).is_err());
            // As after a kill before it was removed.
            fs::write(dir.path().join(REPLACED_FILE), "").unwrap();
        }
        remove(dir.path()).unwrap();
        assert!(open(&World::real(), dir.path()).unwrap().scan(b"", b"\xff", 1).unwrap().is_empty());
    }
}
