//! Runs fdatasync once for all concurrent callers, and handles its failure.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use gossamer_world::File;
use gossamer_world::known_bug::{self, KnownBug};

use super::disk::Disk;
use super::disk_set::DiskMark;
use super::{ChunkError, Chunks, locked};

/// Number of extents that may wait for a sync. Each is an open file, and all of them are read again after a crash. A large upload
/// requests a sync only at its end.
const MAX_UNSYNCED_EXTENTS: usize = 16;

/// Extents that contain data that is not durable yet.
#[derive(Default)]
pub(super) struct SyncTracker {
    state: Mutex<SyncRounds>,
    round_over: Condvar,
}

#[derive(Default)]
struct SyncRounds {
    dirty: BTreeMap<u64, Arc<dyn File>>,
    /// Whether an extent was created since the directory was last synced.
    new_names: bool,
    /// The lowest extent in the running round.
    running: Option<u64>,
    started: u64,
    finished: u64,
}

impl SyncTracker {
    pub(super) fn wrote(&self, extent: u64, file: &Arc<dyn File>) {
        locked(&self.state).dirty.entry(extent).or_insert_with(|| Arc::clone(file));
    }

    pub(super) fn began(&self, extent: u64, file: &Arc<dyn File>) {
        self.wrote(extent, file);
        locked(&self.state).new_names = true;
    }

    /// Drops an extent whose bytes are no longer needed.
    pub(super) fn forget(&self, extent: u64) {
        locked(&self.state).dirty.remove(&extent);
    }

    /// Returns whether a sync is due although no caller has requested one.
    pub(super) fn is_due(&self) -> bool {
        locked(&self.state).dirty.len() >= MAX_UNSYNCED_EXTENTS
    }

    /// Returns the lowest extent that may contain data that is not durable.
    pub(super) fn first_unsynced(&self) -> Option<u64> {
        let state = locked(&self.state);
        let dirty = state.dirty.first_key_value().map(|(extent, _)| *extent);
        [dirty, state.running].into_iter().flatten().min()
    }
}

impl Chunks {
    /// Makes everything durable that was put before the call and is still held, by fdatasync. A failure is final: a chunk disk is taken
    /// out, and if it is the data folder, the node stops.
    pub fn sync(&self) -> Result<(), ChunkError> {
        self.disks().iter().try_for_each(|disk| self.unless_disk_fails(disk, disk.sync()).map(drop))
    }

    /// Makes all chunks durable that were held at some time since `mark`. Fails with [`ChunkError::DiskLeft`] if a disk may have taken some
    /// of them away. Chunks may be confirmed only after this.
    pub fn sync_since(&self, mark: DiskMark) -> Result<(), ChunkError> {
        self.sync()?;
        let is_whole = self.disk_mark() == mark || known_bug::is_back(KnownBug::ConfirmedOnFailedDisk);
        if is_whole { Ok(()) } else { Err(ChunkError::DiskLeft) }
    }

    /// Syncs if too many extents are waiting for that.
    pub(super) fn sync_if_due(&self) -> Result<(), ChunkError> {
        if self.disks().iter().any(|disk| disk.syncing.is_due()) { self.sync() } else { Ok(()) }
    }

    /// Syncs the data folder if a full extent of small chunks waits for that. No write asks for it, because the log has them, but a start
    /// after a kill would check each one.
    pub(crate) fn sync_small_chunks(&self) -> Result<(), ChunkError> {
        let Some(first) = self.folder.syncing.first_unsynced() else { return Ok(()) };
        let is_due = locked(&self.folder.layout)
            .sealed()
            .any(|(number, extent)| number >= first && extent.large < extent.live / 2);
        if is_due { self.folder.sync() } else { Ok(()) }
    }

    /// Waits until a write or a sync in the data folder has failed. The node must then stop, and the operation is never retried.
    pub async fn failed(&self) -> io::Error {
        io::Error::other(self.folder.failed.noted().await)
    }

    /// Fails if a write or a sync in the data folder has failed before.
    pub(super) fn check(&self) -> Result<(), ChunkError> {
        self.folder.check()
    }
}

impl Disk {
    /// Makes everything durable that was written before the call. Callers that arrive while a sync runs share the next one.
    pub(super) fn sync(&self) -> Result<(), ChunkError> {
        self.check()?;
        let mut state = locked(&self.syncing.state);
        // A running round began after the writes to the files that it took, so it covers everything that is no longer dirty.
        let needed = if state.dirty.is_empty() { state.started } else { state.started + 1 };
        while state.finished < needed {
            if state.running.is_some() {
                state = self.syncing.round_over.wait(state).unwrap_or_else(PoisonError::into_inner);
                self.check()?;
            } else {
                state = self.round(state)?;
            }
        }
        self.check()
    }

    fn round<'a>(
        &'a self,
        mut state: MutexGuard<'a, SyncRounds>,
    ) -> Result<MutexGuard<'a, SyncRounds>, ChunkError> {
        let dirty = std::mem::take(&mut state.dirty);
        let new_names = std::mem::take(&mut state.new_names);
        state.running = Some(dirty.first_key_value().map_or(u64::MAX, |(extent, _)| *extent));
        state.started += 1;
        let round = state.started;
        drop(state);
        let mut synced = dirty.values().try_for_each(|file| file.sync_data());
        if synced.is_ok() && new_names {
            synced = self.files.sync_dir(&self.dir);
        }
        if let Err(error) = &synced {
            self.fail(error);
        }
        let mut state = locked(&self.syncing.state);
        state.running = None;
        state.finished = round;
        self.syncing.round_over.notify_all();
        self.check()?;
        Ok(state)
    }

    /// Makes the names in the directory durable. A failure is final, because it may concern the name of a new extent.
    pub(super) fn sync_names(&self) -> Result<(), ChunkError> {
        Ok(self.files.sync_dir(&self.dir).inspect_err(|error| self.fail(error))?)
    }
}
