//! The catalogue's backend on a disk: one tree of sled.
//!
//! sled is trusted after the crash of a process, but not after the crash of a machine: its `flush` does not reach the disk. So it holds
//! nothing that snapshot, log and extents cannot rebuild. It also holds no value over 128 KiB, which it would store in a file of its own.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use gossamer_records::budget::Budget;
use gossamer_records::limits::CATALOGUE_SEGMENT_BYTES;
use gossamer_world::cgroup::memory_limit;

use super::backend::{Backend, BackendError, Batch};

/// How often sled's own thread writes changes back and syncs the file, in milliseconds, even while nothing changes. No row depends on that,
/// because every batch is written at once. For up to half of this interval, the thread moves rows out of segments that are mostly dead.
/// Only this thread does so between writes. With a longer interval it could keep all of sled's I/O threads busy, and sled could deadlock:
/// see [`SledBackend::write`]. Without the thread, the file gets much larger under steady writes (ADR 115).
const FLUSH_EVERY_MS: u64 = 200;

/// How long to wait until an earlier use of the files has ended. When a node becomes a new node, the same process opens the files again
/// while connections of the former node are still timing out.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between attempts to take sled's lock.
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A backend that stores its rows in one tree of sled.
pub struct SledBackend {
    tree: sled::Db,
}

impl SledBackend {
    /// Opens the tree in `dir`, or creates it. Waits for an earlier use to end.
    pub fn open(dir: &Path) -> Result<Self, BackendError> {
        let config = sled::Config::new()
            .path(dir)
            .cache_capacity(Budget::within(memory_limit()).catalogue_cache_bytes as u64)
            // sled 0.34 ignores the mode. It always moves the rest of a segment once half of it is dead.
            .mode(sled::Mode::HighThroughput)
            .segment_size(CATALOGUE_SEGMENT_BYTES)
            .flush_every_ms(Some(FLUSH_EVERY_MS));
        await_release(dir);
        Ok(SledBackend { tree: config.open()? })
    }
}

/// Waits until nothing else holds sled's lock. Other errors are ignored here, because sled reports them.
fn await_release(dir: &Path) {
    let Ok(file) = File::open(dir.join("db")) else { return };
    let deadline = Instant::now() + LOCK_TIMEOUT;
    while let Err(TryLockError::WouldBlock) = file.try_lock()
        && Instant::now() < deadline
    {
        std::thread::sleep(LOCK_POLL_INTERVAL);
    }
}

impl From<sled::Error> for BackendError {
    fn from(error: sled::Error) -> Self {
        BackendError::Store(error.to_string())
    }
}

/// Copies the value, because sled's value may keep a whole page in memory.
fn copied(bytes: &sled::IVec) -> Bytes {
    Bytes::copy_from_slice(bytes)
}

impl Backend for SledBackend {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        Ok(self.tree.get(key)?.as_ref().map(copied))
    }

    /// Returns once the batch has been handed to the operating system.
    ///
    /// This wait is not for durability. sled 0.34 deadlocks when it needs a segment at the end of a file that is still being
    /// truncated while each of its seven I/O threads has written something and waits to record it (spacejam/sled#1269, fixed
    /// after its last release). With large segments and this wait, at least one thread stays free to do the truncation.
    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        let mut changes = sled::Batch::default();
        for (key, value) in &batch {
            match value {
                Some(value) => changes.insert(&key[..], &value[..]),
                None => changes.remove(&key[..]),
            }
        }
        self.tree.apply_batch(changes)?;
        self.flush()
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError> {
        if from >= to {
            return Ok(Vec::new());
        }
        let rows = self.tree.range(from..to).take(limit);
        rows.map(|row| row.map(|(key, value)| (copied(&key), copied(&value))).map_err(Into::into)).collect()
    }

    fn flush(&self) -> Result<(), BackendError> {
        self.tree.flush()?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The tree can be opened again once its earlier use has ended, and has all rows.
    #[test]
    fn opened_again() {
        let dir = tempfile::tempdir().unwrap();
        let key = Bytes::from_static(b"key");
        let before = SledBackend::open(dir.path()).unwrap();
        before.write(vec![(key.clone(), Some(Bytes::new()))]).unwrap();
        std::thread::scope(|scope| {
            let again = scope.spawn(|| SledBackend::open(dir.path()));
            std::thread::sleep(5 * LOCK_POLL_INTERVAL);
            assert!(!again.is_finished());
            drop(before);
            assert_eq!(again.join().unwrap().unwrap().get(&key).unwrap(), Some(Bytes::new()));
        });
    }

    /// As soon as a batch is written it is in the files, where the next process finds it after a kill.
    #[test]
    fn written_before_a_kill() {
        let dir = tempfile::tempdir().unwrap();
        let store = SledBackend::open(dir.path()).unwrap();
        for number in 0..3 {
            let key = Bytes::copy_from_slice(&[number]);
            store.write(vec![(key.clone(), Some(Bytes::new()))]).unwrap();
            let killed = tempfile::tempdir().unwrap();
            for file in fs::read_dir(dir.path()).unwrap().map(Result::unwrap) {
                if file.file_type().unwrap().is_file() {
                    fs::copy(file.path(), killed.path().join(file.file_name())).unwrap();
                }
            }
            let next = SledBackend::open(killed.path()).unwrap();
            assert_eq!(next.get(&key).unwrap(), Some(Bytes::new()));
        }
    }
}
