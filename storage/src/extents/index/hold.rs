//! A backup hold keeps this node from freeing chunks while a backup reads them. Other nodes are not affected.
//!
//! # What it does not guarantee
//! - It gives way while the node lacks room that Collects would free. Even then a chunk stays as long as a record names it, so a backup
//!   loses one only after undo has given up its file.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use super::Index;

/// Lasts until it is dropped.
pub struct BackupHold(Weak<Index>);

impl Index {
    /// Keeps every chunk that a record names from now on, even if that record is dropped.
    pub fn hold(self: &Arc<Self>) -> BackupHold {
        let _guard = self.lock();
        self.counts.backup_holds.fetch_add(1, Ordering::Relaxed);
        BackupHold(Arc::downgrade(self))
    }

    pub(in crate::extents) fn has_backup_hold(&self) -> bool {
        self.counts.backup_holds.load(Ordering::Relaxed) > 0
    }
}

impl Drop for BackupHold {
    fn drop(&mut self) {
        if let Some(index) = self.0.upgrade() {
            let guard = index.lock();
            index.counts.backup_holds.fetch_sub(1, Ordering::Relaxed);
            // An idle cluster proposes no further Collect.
            guard.held.wake_collect();
        }
    }
}
