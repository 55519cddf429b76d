//! Makes the kernel drop what it has cached of files that others have changed. That fails only if it has nothing of them.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use fuser::{INodeNo, Notifier};
use tokio::sync::Mutex;

use crate::node::NodeId;

#[derive(Default)]
pub(crate) struct Pages {
    notifier: OnceLock<Notifier>,
    invalidating: Arc<Mutex<()>>,
}

impl Pages {
    pub(super) fn connect(&self, notifier: Notifier) {
        self.notifier.get_or_init(|| notifier);
    }

    /// Never blocks.
    pub(super) fn invalidate_attributes(&self, id: NodeId) {
        if let Some(notifier) = self.notifier.get() {
            let _ = notifier.inval_inode(INodeNo(id.0), -1, 0);
        }
    }

    /// Returns when these files and those of earlier calls have no old pages. The kernel first waits for their reads and writes, so the
    /// caller must not have the turn of a node.
    pub(crate) async fn invalidate(&self, take: impl FnOnce() -> BTreeSet<NodeId>) {
        let invalidating = self.invalidating.clone().lock_owned().await;
        let ids = take();
        let Some(notifier) = self.notifier.get().filter(|_| !ids.is_empty()).cloned() else { return };
        let done = tokio::task::spawn_blocking(move || {
            for id in ids {
                let _ = notifier.inval_inode(INodeNo(id.0), 0, 0);
            }
            drop(invalidating);
        });
        let _ = done.await;
    }
}
