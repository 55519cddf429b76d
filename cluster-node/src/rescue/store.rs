//! Keeps catalogue and chunk index in sled in scratch space, so that millions of files need little memory.

use std::fs;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_world::World;
use gossamer_world::files::{File, Files, Mode};

use crate::storage::catalogue::chunk_refs::ChunkRefs;
use crate::storage::extents::{ChunkError, LockedIndex, Owner};
use crate::storage::kv::backend::{Backend, BackendError};
use crate::storage::kv::memory::Memory;
use crate::storage::kv::runs::on_disk;
use crate::storage::kv::transaction::Transaction;
use crate::storage::kv::write_behind::WriteBehind;

/// Number of bytes copied at a time.
const COPY_BYTES: u64 = 1 << 20;

/// Opens an empty store in `dir`, or in memory if sled cannot use the disk.
pub(super) fn open_store(dir: &Path) -> Arc<dyn Backend> {
    open_sled(dir).unwrap_or_else(|error| {
        tracing::warn!(dir = %dir.display(), %error, "the catalogue is kept in memory");
        Arc::new(Memory::default())
    })
}

/// Copies the store that a node left in `kept` to `dir`, and opens it.
pub(super) fn copy_store(
    files: &dyn Files,
    kept: &Path,
    dir: &Path,
) -> Result<Arc<dyn Backend>, BackendError> {
    // An older program has its rows directly in `kept`. The node may have died while it was copying them to the subfolder for the new
    // format.
    let former = files.list(&kept.join(on_disk::OLD_SLED_FILE));
    let is_older = former.is_err_and(|error| error.kind() == io::ErrorKind::NotADirectory);
    let within = if is_older { Path::new("") } else { Path::new(on_disk::ROWS_DIR) };
    let mut from = kept.join(within);
    if !files.exists(&from).unwrap_or(true)
        && files.exists(&from.with_extension(on_disk::REPLACED_EXTENSION)).unwrap_or(false)
    {
        // The node died while it replaced the folder by a smaller one.
        from.set_extension(on_disk::REPLACED_EXTENSION);
    }
    copy_files(files, &from, &dir.join(within))
        .map_err(|error| BackendError::Store(format!("{}: {error}", kept.display())))?;
    open_sled(dir)
}

/// Copies the files in a folder. There may be other folders among them, which are not needed.
fn copy_files(files: &dyn Files, from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for name in files.list(from)? {
        match files.open(&from.join(&name), Mode::Read) {
            Ok(file) => copy(&*file, &to.join(name))?,
            Err(error) if error.kind() == io::ErrorKind::IsADirectory => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn copy(from: &dyn File, to: &Path) -> io::Result<()> {
    use std::os::unix::fs::FileExt;
    let (to, length) = (fs::File::create_new(to)?, from.len()?);
    for offset in (0..length).step_by(COPY_BYTES as usize) {
        let piece = from.read_new((length - offset).min(COPY_BYTES) as usize, offset)?;
        to.write_all_at(&piece, offset)?;
    }
    Ok(())
}

fn open_sled(dir: &Path) -> Result<Arc<dyn Backend>, BackendError> {
    // sled panics on some kinds of damage instead of returning an error.
    let open = || -> Result<Arc<dyn Backend>, BackendError> {
        Ok(Arc::new(WriteBehind::new(Arc::new(on_disk::open(&World::real(), dir)?))?))
    };
    let panicked = |_| Err(BackendError::Store("it panicked".to_owned()));
    catch_unwind(AssertUnwindSafe(open)).unwrap_or_else(panicked)
}

/// Ignores references to chunks. Nothing is freed during a rescue, and the content in log entries has been stored before.
pub(super) struct NoChunkRefs;

impl ChunkRefs for NoChunkRefs {
    fn refuse(&self, _index: u64) {}

    fn lock(&self) -> Box<dyn LockedIndex + '_> {
        Box::new(NoChunkRefs)
    }

    fn reset_references(&self) -> Result<(), BackendError> {
        Ok(())
    }
}

impl LockedIndex for NoChunkRefs {
    fn put(&self, _txn: &mut Transaction<'_>, _chunks: &[(Hash, Bytes)]) -> Result<(), ChunkError> {
        Ok(())
    }

    fn reference(
        &self,
        _txn: &mut Transaction<'_>,
        _owner: Owner,
        _hashes: &[Hash],
        _depth: u32,
        _size: u64,
    ) -> Result<(), BackendError> {
        Ok(())
    }

    fn dereference(
        &self,
        _txn: &mut Transaction<'_>,
        _owner: Owner,
        _hashes: &[Hash],
        _depth: u32,
    ) -> Result<(), BackendError> {
        Ok(())
    }

    fn collected(&self, _txn: &mut Transaction<'_>, _number: u64) {}
}

#[cfg(test)]
mod tests {
    use gossamer_world::overlay::Overlay;
    use gossamer_world::read_only::ReadOnly;

    use super::*;
    use crate::storage::kv::sled_backend::SledBackend;

    /// A node died while it converted the rows of an older program. Only the former rows are whole.
    #[test]
    fn half_converted() {
        let (kept, scratch) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let row = vec![(Bytes::from("row"), Some(Bytes::new()))];
        SledBackend::open(kept.path()).unwrap().write(row).unwrap();
        fs::create_dir(kept.path().join(on_disk::ROWS_DIR)).unwrap();
        let files = Overlay::new(Arc::new(ReadOnly), kept.path(), World::real().files, scratch.path());
        let copied = copy_store(&files, kept.path(), &scratch.path().join("copied")).unwrap();
        assert!(copied.get(b"row").unwrap().is_some());
    }
}
