//! Faults between the kernel and the disk.

use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// A process that waits for a disk cannot be killed, so a test that fails must not leave it waiting for ever.
const MAX_HANG: Duration = Duration::from_secs(60);

/// An operation on a file that can be made to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Reading its bytes.
    Read,
    /// Writing its bytes; its length can still be changed.
    Write,
    /// Syncing it. As with [`Disk::fail_sync`](super::Disk::fail_sync), a later successful sync does not make the data durable.
    Sync,
}

/// Injected faults since the disk was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Reads that failed on purpose.
    pub failed_reads: u64,
    /// Writes that failed on purpose.
    pub failed_writes: u64,
    /// Syncs that failed because [`Access::Sync`] was broken for their file.
    pub failed_syncs: u64,
    /// Syncs that were delayed.
    pub slowed_syncs: u64,
}

#[derive(Default)]
pub(super) struct Faults {
    state: Mutex<FaultState>,
    healed: Condvar,
}

#[derive(Default)]
struct FaultState {
    broken: Vec<(Access, PathBuf)>,
    delay: Duration,
    hangs: bool,
    counts: Counts,
    failed_sync: Option<PathBuf>,
}

impl Faults {
    pub(super) fn slow_syncs(&self, by: Duration) {
        self.state().delay = by;
    }

    pub(super) fn fail(&self, access: Access, path: &Path) {
        self.state().broken.push((access, path.to_owned()));
    }

    pub(super) fn heal(&self) {
        let mut state = self.state();
        state.broken.clear();
        state.delay = Duration::ZERO;
        state.hangs = false;
        self.healed.notify_all();
    }

    pub(super) fn hang(&self) {
        self.state().hangs = true;
    }

    /// Blocks while the disk hangs.
    pub(super) fn pass(&self) {
        let waited = self.healed.wait_timeout_while(self.state(), MAX_HANG, |state| state.hangs);
        waited.unwrap_or_else(PoisonError::into_inner).0.hangs = false;
    }

    pub(super) fn counts(&self) -> Counts {
        self.state().counts
    }

    /// Whether this read, write or sync is to fail; counts it if so.
    pub(super) fn should_fail(&self, access: Access, path: &Path) -> bool {
        let mut state = self.state();
        let fails = state.broken.iter().any(|(broken, below)| *broken == access && path.starts_with(below));
        if fails {
            match access {
                Access::Read => state.counts.failed_reads += 1,
                Access::Write => state.counts.failed_writes += 1,
                Access::Sync => state.counts.failed_syncs += 1,
            }
        }
        fails
    }

    /// The delay before this sync begins; counts the sync as slowed if the delay is not zero.
    pub(super) fn delay(&self) -> Duration {
        let mut state = self.state();
        if !state.delay.is_zero() {
            state.counts.slowed_syncs += 1;
        }
        state.delay
    }

    /// Forgets which sync failed, because another one is about to fail.
    pub(super) fn expect_failed_sync(&self) {
        self.state().failed_sync = None;
    }

    pub(super) fn sync_failed(&self, path: PathBuf) {
        self.state().failed_sync.get_or_insert(path);
    }

    pub(super) fn failed_sync(&self) -> Option<PathBuf> {
        self.state().failed_sync.clone()
    }

    fn state(&self) -> MutexGuard<'_, FaultState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
