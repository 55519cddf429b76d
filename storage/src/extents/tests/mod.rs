//! Tests the chunk store on real files with a map in memory, and with disks that fill up or fail on demand.

mod bundle;
mod checksum;
mod damage;
mod deferred;
mod inventory;
mod lists;
mod model;
mod order;
mod pieces;
mod places;
mod pressure;
mod protect;
mod restart;
mod space;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_world::files::{File, Files, Lock, Mode, Space};
use gossamer_world::{Blocking, World, disk::Disk};
use tokio_util::sync::CancellationToken;

use super::{Chunks, Config, LockedIndex, Owner, Purpose};
use crate::catalogue::Catalogue;
use crate::kv::backend::{Backend, prefix_end};
use crate::kv::memory::Memory;
use crate::kv::transaction::Transaction;
use crate::repair;

/// Faults to inject into the disk.
#[derive(Default)]
pub(crate) struct Faults {
    /// Makes every write fail halfway with ENOSPC.
    pub(crate) full: AtomicBool,
    pub(crate) sync_fails: AtomicBool,
    /// Number of the 4096-byte block that cannot be read, counted from 1. 0 for none.
    pub(crate) bad_block: AtomicU64,
    /// Number of the read, counted from 1, that fails once for lack of memory. 0 for none.
    pub(crate) failing_read: AtomicU64,
    /// Number of bytes written so far.
    pub(crate) written: AtomicU64,
    /// Number of reads so far.
    pub(crate) reads: AtomicU64,
    /// Number of writes so far.
    pub(crate) writes: AtomicU64,
    /// Number of bytes whose write-back was started so far.
    pub(crate) written_back: AtomicU64,
    /// Free space to report, in bytes. 0 for a terabyte.
    pub(crate) free: AtomicU64,
}

struct FaultyFiles(Arc<Faults>);
struct FaultyFile(Arc<dyn File>, Arc<Faults>);

impl Files for FaultyFiles {
    fn open(&self, path: &Path, mode: Mode) -> io::Result<Arc<dyn File>> {
        Ok(Arc::new(FaultyFile(Disk.open(path, mode)?, Arc::clone(&self.0))))
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        Disk.rename(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        Disk.remove(path)
    }
    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        Disk.remove_dir_all(path)
    }
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        Disk.create_dir_all(path)
    }
    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        Disk.sync_dir(path)
    }
    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        Disk.list(path)
    }
    fn exists(&self, path: &Path) -> io::Result<bool> {
        Disk.exists(path)
    }
    fn space(&self, _path: &Path) -> io::Result<Space> {
        let free = match self.0.free.load(Ordering::Relaxed) {
            0 => 1 << 40,
            free => free,
        };
        Ok(Space { free, total: 1 << 41, lacks_inodes: false })
    }
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        Disk.lock(path)
    }
}

impl File for FaultyFile {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<usize> {
        self.1.reads.fetch_add(1, Ordering::Relaxed);
        let due = &self.1.failing_read;
        if due.load(Ordering::Relaxed) > 0 && due.fetch_sub(1, Ordering::Relaxed) == 1 {
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        let bad = match self.1.bad_block.load(Ordering::Relaxed) {
            0 => u64::MAX - 4096..u64::MAX,
            block => (block - 1) * 4096..block * 4096,
        };
        if bad.contains(&offset) {
            return Err(io::Error::from_raw_os_error(5));
        }
        // Like Linux, returns the readable bytes first and then the error.
        let readable = if offset < bad.start { bad.start - offset } else { u64::MAX };
        let length = into.len().min(readable as usize);
        self.0.read_at(&mut into[..length], offset)
    }
    fn write_all_at(&self, from: &[u8], offset: u64) -> io::Result<()> {
        if self.1.full.load(Ordering::Relaxed) {
            self.0.write_all_at(&from[..from.len() / 2], offset)?;
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.1.written.fetch_add(from.len() as u64, Ordering::Relaxed);
        self.1.writes.fetch_add(1, Ordering::Relaxed);
        self.0.write_all_at(from, offset)
    }
    fn sync_data(&self) -> io::Result<()> {
        if self.1.sync_fails.load(Ordering::Relaxed) {
            return Err(io::Error::from_raw_os_error(5));
        }
        Ok(())
    }
    fn start_write_back(&self, offset: u64, length: u64) -> io::Result<()> {
        self.1.written_back.fetch_add(length, Ordering::Relaxed);
        self.0.start_write_back(offset, length)
    }
    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }
    fn allocate(&self, length: u64) -> io::Result<()> {
        self.0.allocate(length)
    }
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }
}

/// A folder and a backend that outlive the `Chunks` opened on them.
pub(crate) struct Fixture {
    folder: tempfile::TempDir,
    pub(crate) backend: Arc<Memory>,
    pub(crate) faults: Arc<Faults>,
    pub(crate) world: World,
}

impl Fixture {
    pub(crate) fn new() -> Self {
        let faults = Arc::new(Faults::default());
        let files = Arc::new(FaultyFiles(Arc::clone(&faults)));
        let world = World { files, blocking: Blocking::Inline, ..World::real() };
        Fixture { folder: tempfile::tempdir().unwrap(), backend: Arc::default(), faults, world }
    }

    /// Opens the chunks with small extents, so that there are many.
    pub(crate) fn open(&self) -> Arc<Chunks> {
        self.open_after(false)
    }

    /// Opens the chunks as after a process that ended with or without a clean stop.
    pub(crate) fn open_after(&self, after_crash: bool) -> Arc<Chunks> {
        self.open_with(Config { extent_bytes: 4096, reserve_bytes: 10_000, after_crash })
    }

    pub(crate) fn open_with(&self, config: Config) -> Arc<Chunks> {
        self.try_open(self.backend.clone(), config).unwrap()
    }

    fn try_open(&self, backend: Arc<dyn Backend>, config: Config) -> Result<Arc<Chunks>, super::ChunkError> {
        Chunks::open(&self.world, &self.folder.path().join("extents"), backend, config)
    }

    /// Removes all rows. The next opening rebuilds the index from the extents.
    pub(crate) fn lose_index(&self) {
        let rows = self.backend.scan(b"", &prefix_end(b""), usize::MAX).unwrap();
        self.backend.write(rows.into_iter().map(|(key, _)| (key, None)).collect()).unwrap();
    }

    /// Returns the extent files, oldest first.
    pub(crate) fn extents(&self) -> Vec<PathBuf> {
        let dir = self.folder.path().join("extents");
        Disk.list(&dir)
            .unwrap()
            .into_iter()
            .filter(|name| name.ends_with(".extent"))
            .map(|name| dir.join(name))
            .collect()
    }

    /// Flips a bit wherever these bytes occur.
    pub(crate) fn damage(&self, what: &[u8]) {
        let mut found = 0;
        for path in self.extents() {
            let mut bytes = std::fs::read(&path).unwrap();
            while let Some(at) = bytes.windows(what.len()).position(|window| window == what) {
                bytes[at] ^= 0x40;
                found += 1;
            }
            std::fs::write(&path, bytes).unwrap();
        }
        assert!(found > 0, "nothing to damage");
    }

    pub(crate) fn transact(
        &self,
        chunks: &Chunks,
        change: impl FnOnce(&dyn LockedIndex, &mut Transaction<'_>),
    ) {
        let guard = chunks.index.lock();
        let mut txn = Transaction::new(&*self.backend);
        change(&guard, &mut txn);
        self.backend.write(txn.into_batch()).unwrap();
    }

    pub(crate) fn reference(&self, chunks: &Chunks, version: u64, hashes: &[Hash], depth: u32) {
        let size = hashes.len() as u64 * 1000;
        self.transact(chunks, |index, txn| {
            index.reference(txn, owner(version), hashes, depth, size).unwrap()
        });
    }

    pub(crate) fn dereference(&self, chunks: &Chunks, version: u64, hashes: &[Hash], depth: u32) {
        self.transact(chunks, |index, txn| index.dereference(txn, owner(version), hashes, depth).unwrap());
    }

    pub(crate) fn collect(&self, chunks: &Arc<Chunks>, number: u64) {
        self.transact(chunks, |index, txn| index.collected(txn, number));
        self.sweep(chunks);
    }

    /// Returns the task that fetches missing chunks. It sees the records that are in the backend now.
    pub(crate) fn repair(
        &self,
        chunks: &Arc<Chunks>,
        source: Arc<dyn repair::Source>,
        shutdown: CancellationToken,
    ) -> impl Future<Output = ()> + use<> {
        let catalogue = Arc::new(Catalogue::open(self.backend.clone(), chunks.clone()).unwrap());
        repair::run(self.world.clone(), chunks.clone(), catalogue, source, shutdown)
    }

    pub(crate) fn sweep(&self, chunks: &Arc<Chunks>) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let sweep = crate::collect::sweep(&self.world, chunks, std::time::Duration::ZERO);
        runtime.block_on(sweep).unwrap();
    }
}

fn owner(version: u64) -> Owner {
    Owner { version, ordinal: 0 }
}

/// Returns whether the chunk has a row that lets a later Collect free it.
fn is_tagged(chunks: &Chunks, hash: &Hash) -> bool {
    chunks.index.page(b'U', None, usize::MAX).unwrap().iter().any(|(tagged, _)| tagged == hash)
}

/// Returns a unique chunk of `length` bytes.
pub(crate) fn chunk(seed: u64, length: usize) -> (Hash, Bytes) {
    let mut content = vec![0; length];
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    for byte in &mut content {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        *byte = (state >> 33) as u8;
    }
    (Hash::of(&content), content.into())
}

pub(crate) fn put(chunks: &Chunks, seed: u64, length: usize) -> Hash {
    let (hash, data) = chunk(seed, length);
    chunks.put(hash, &data, Purpose::Upload).unwrap();
    hash
}
