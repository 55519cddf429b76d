//! The lock that serializes all changes of references, tags and locations.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::Notify;

use super::locked;

/// Pause between two steps of a long task: more than a thread needs to wake up.
const YIELD_PAUSE: Duration = Duration::from_millis(1);

/// The lock for all rows of chunks, and the tasks to wake when it is released.
#[derive(Default)]
pub(super) struct IndexLock {
    lock: Mutex<()>,
    /// Whether the transaction being written contains work for the repair task.
    pub(super) repair_due: AtomicBool,
    /// Whether the transaction being written contains work for the collect task.
    pub(super) collect_due: AtomicBool,
    pub(super) repair: Notify,
    pub(super) collect: Notify,
}

/// Holds the index lock. Dropped after the transaction is written, and only then wakes the background tasks, so that they find its rows.
pub struct IndexGuard<'a> {
    index: &'a IndexLock,
    _held: MutexGuard<'a, ()>,
}

impl IndexLock {
    pub(super) fn take(&self) -> IndexGuard<'_> {
        IndexGuard { index: self, _held: locked(&self.lock) }
    }
}

impl Drop for IndexGuard<'_> {
    fn drop(&mut self) {
        // Notify stores one permit, so a task that is not waiting yet is woken when it does.
        if self.index.repair_due.swap(false, Ordering::Relaxed) {
            self.index.repair.notify_one();
        }
        if self.index.collect_due.swap(false, Ordering::Relaxed) {
            self.index.collect.notify_one();
        }
    }
}

/// Called between two steps of a long task that take the lock. A mutex is not fair: without a pause, the task would usually take it again
/// before a waiting thread, such as apply, has woken up.
pub(super) fn yield_lock() {
    std::thread::sleep(YIELD_PAUSE);
}
