//! Remembers the names of the nodes' machines, so that one that does not come back after a power cut can still be named.
//!
//! # What it does not guarantee
//! - That they survive: they are only shown to people, and nodes report them again.

use std::collections::BTreeMap;
use std::sync::Arc;

use gossamer_proto::v1::NodeReport;
use gossamer_world::World;
use gossamer_world::alerts::one_line;
use tokio::sync::watch;

use crate::folder::Folder;

/// Above this number, the oldest nodes are forgotten.
const MAX_NAMES: usize = 512;

pub(crate) struct RememberedNames {
    folder: Arc<Folder>,
    by_node: watch::Sender<BTreeMap<u64, String>>,
    /// Has seen what the folder had at the start.
    unwritten: watch::Receiver<BTreeMap<u64, String>>,
}

impl RememberedNames {
    /// Blocking.
    pub(crate) fn read(folder: Arc<Folder>) -> Self {
        let (by_node, unwritten) = watch::channel(folder.machine_names());
        RememberedNames { folder, by_node, unwritten }
    }

    pub(crate) fn all(&self) -> BTreeMap<u64, String> {
        self.by_node.borrow().clone()
    }

    pub(crate) fn learn(&self, report: &NodeReport) {
        let name = one_line(&report.host_name);
        self.by_node.send_if_modified(|by_node| {
            if name.is_empty() || by_node.get(&report.id) == Some(&name) {
                return false;
            }
            by_node.insert(report.id, name);
            if by_node.len() > MAX_NAMES {
                by_node.pop_first();
            }
            true
        });
    }

    /// Never returns.
    pub(crate) async fn write_changes(&self, world: &World) {
        let mut unwritten = self.unwritten.clone();
        while unwritten.changed().await.is_ok() {
            let (folder, names) = (self.folder.clone(), self.all());
            if let Err(error) = world.blocking.run(move || folder.write_machine_names(&names)).await {
                tracing::warn!(%error, "the names of the machines cannot be saved");
            }
        }
    }
}
