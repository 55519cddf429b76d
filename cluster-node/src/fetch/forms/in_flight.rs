//! The chunks that the leader has taken from clients, and keeps only in memory until their pieces have arrived. A seal waits for them.

use std::collections::BTreeMap;
use std::sync::Arc;

use gossamer_proto::hash::Hash;
use tokio::sync::watch;

/// How often each chunk is in flight. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct InFlight(Arc<watch::Sender<BTreeMap<Hash, usize>>>);

/// Keeps one chunk among them until it is dropped.
pub(crate) struct InFlightGuard {
    all: InFlight,
    hash: Hash,
}

impl InFlight {
    pub(crate) fn begin(&self, hash: Hash) -> InFlightGuard {
        self.0.send_modify(|chunks| *chunks.entry(hash).or_default() += 1);
        InFlightGuard { all: self.clone(), hash }
    }

    pub(crate) fn contains(&self, hash: &Hash) -> bool {
        self.0.borrow().contains_key(hash)
    }

    /// Waits until those of the chunks that are in flight now are stored, or have failed to be.
    pub(crate) async fn await_stored(&self, hashes: impl IntoIterator<Item = Hash>) {
        let in_flight = self.0.borrow().clone();
        let awaited: Vec<Hash> = hashes.into_iter().filter(|hash| in_flight.contains_key(hash)).collect();
        let are_stored =
            |chunks: &BTreeMap<Hash, usize>| awaited.iter().all(|hash| !chunks.contains_key(hash));
        // This cannot fail, because `self` has the other end.
        let _ = self.0.subscribe().wait_for(are_stored).await;
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.all.0.send_modify(|chunks| {
            chunks.entry(self.hash).and_modify(|count| *count -= 1);
            chunks.retain(|_, count| *count > 0);
        });
    }
}
