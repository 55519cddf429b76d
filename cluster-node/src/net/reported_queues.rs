//! Queue servers that other nodes report. They are soft state, learned from the queue servers' directories and never written to disk.
//!
//! A node reports the queue servers that it knows by itself. So each node learns of all of them, however it found the first one. Where
//! broadcasts are blocked, a machine is given the address of one other at its start, and not those of machines that join later.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::watch;

use super::peers::Since;

/// Maximum number of queue servers that one node may report: the one on its machine, and those that an administrator has typed in.
pub(crate) const TOLD_BY_NODE: usize = 8;

/// The reported queue servers. Cheap to clone; clones share them.
#[derive(Clone)]
pub struct Told {
    by_node: Arc<Mutex<BTreeMap<u64, Word>>>,
    all: watch::Sender<Vec<String>>,
}

/// The last report of one node.
struct Word {
    since: Since,
    queue_servers: Vec<String>,
}

impl Told {
    /// Starts without any reports. `all` always contains every reported queue server as `host:port`, each once.
    pub fn new(all: watch::Sender<Vec<String>>) -> Self {
        Told { by_node: Arc::default(), all }
    }

    /// Notes the report of node `id`, unless a later one is known.
    pub(crate) fn learn(&self, id: u64, mut queue_servers: Vec<String>, since: Since) {
        queue_servers.truncate(TOLD_BY_NODE);
        self.change(|by_node| match by_node.get_mut(&id) {
            Some(word) if word.since > since => false,
            // An older program passes on the node's address but leaves out its report.
            Some(word) if word.since == since && queue_servers.is_empty() => false,
            Some(word) if word.queue_servers == queue_servers => {
                word.since = since;
                false
            }
            _ => {
                by_node.insert(id, Word { since, queue_servers });
                true
            }
        });
    }

    /// Drops the reports of nodes that were removed from the cluster, so that no node contacts their queue servers.
    pub(crate) fn forget(&self, removed: &BTreeSet<u64>) {
        // No report can be later than this.
        let since = Since { run: u64::MAX, moves: u64::MAX };
        self.change(|by_node| {
            let mut changed = false;
            for id in removed {
                let before = by_node.insert(*id, Word { since, queue_servers: Vec::new() });
                changed |= before.is_some_and(|word| !word.queue_servers.is_empty());
            }
            changed
        });
    }

    /// Applies `change`, which returns whether the list may have changed. With hundreds of nodes, most reports contain nothing new.
    fn change(&self, change: impl FnOnce(&mut BTreeMap<u64, Word>) -> bool) {
        // Every change leaves the map in a valid state.
        let mut by_node = self.by_node.lock().unwrap_or_else(PoisonError::into_inner);
        if !change(&mut by_node) {
            return;
        }
        let mut seen = BTreeSet::new();
        let all = by_node.values().flat_map(|word| &word.queue_servers);
        let now: Vec<String> = all.filter(|addr| seen.insert(*addr)).cloned().collect();
        self.all.send_if_modified(|before| {
            let changed = *before != now;
            *before = now;
            changed
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The latest report of a node counts, whichever queue server passes it on. A queue server that several nodes report is listed once,
    /// until the last of them drops it.
    #[test]
    fn the_later_word() {
        let (all, known) = watch::channel(Vec::new());
        let told = Told::new(all);
        let words = |words: &[&str]| words.iter().map(|&word| word.to_owned()).collect::<Vec<_>>();
        let since = |run, moves| Since { run, moves };
        told.learn(3, words(&["c:1"]), since(1, 0));
        told.learn(2, words(&["b:1", "c:1"]), since(4, 1));
        assert_eq!(*known.borrow(), ["b:1", "c:1"]);
        told.learn(2, words(&["old:1"]), since(4, 0));
        told.learn(2, Vec::new(), since(4, 1));
        assert_eq!(*known.borrow(), ["b:1", "c:1"]);
        told.learn(2, words(&["new:1"]), since(5, 0));
        assert_eq!(*known.borrow(), ["new:1", "c:1"]);
        told.forget(&BTreeSet::from([3, 9]));
        told.learn(3, words(&["c:1"]), since(2, 0));
        assert_eq!(*known.borrow(), ["new:1"]);
        told.learn(2, (0..99).map(|port| format!("d:{port}")).collect(), since(5, 1));
        assert_eq!(known.borrow().len(), TOLD_BY_NODE);
    }
}
