//! Fetches missing chunks for repair, from whichever node has them.

pub(super) mod turns;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::PieceId;
use gossamer_world::network::BoxFuture;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::Holders;
use super::holder::{FetchError, FetchOutcome, fetch};
use crate::context::NodeContext;
use crate::storage::parity::Piece;
use crate::storage::repair::Source;
use turns::Turns;

/// How long this node asks only its parent, even if the parent has none of the chunks: the parent may be fetching them itself.
const PARENT_ONLY_TIMEOUT: Duration = Duration::from_secs(3);

/// Asks the parent first if this node gets everything from it, then the other nodes one after the other. With `copies N`, it asks
/// the assignees first. Far replicas come last.
pub(crate) struct RepairSource {
    node: Arc<NodeContext>,
    /// Since when the parent has had none of the requested chunks.
    parent_empty_since: Mutex<Option<Instant>>,
    turns: Turns,
}

impl RepairSource {
    pub(crate) fn new(node: Arc<NodeContext>) -> Self {
        RepairSource { node, parent_empty_since: Mutex::default(), turns: Turns::default() }
    }

    /// Returns the nodes to ask, in order.
    fn order(&self, parent: Option<u64>) -> Vec<u64> {
        if let Some(parent) = parent
            && self.parent_empty_since.lock().is_none_or(|since| since.elapsed() < PARENT_ONLY_TIMEOUT)
        {
            return vec![parent];
        }
        let mut nodes: Vec<u64> = self.node.peers.all().into_iter().map(|(node, _)| node).collect();
        nodes.retain(|node| Some(*node) != parent && !self.node.catalogue.is_far(*node));
        self.turns.sort(&mut nodes);
        parent.into_iter().chain(nodes).chain(self.list_far()).collect()
    }

    /// Returns the far replicas, except those that have just been asked in vain.
    fn list_far(&self) -> Vec<u64> {
        let far = self.node.catalogue.far_replicas().into_keys();
        far.filter(|node| *node != self.node.member.node_id && !self.turns.avoids(*node)).collect()
    }

    async fn ask(&self, node: u64, hashes: &[Hash]) -> FetchOutcome {
        let request = self.turns.ask(node);
        let fetched = fetch(&self.node.channels, &self.node.peers, node, hashes).await;
        if let Some(error) = &fetched.failure {
            tracing::debug!(%error, "not all chunks could be fetched");
            if matches!(error, FetchError::Unreachable { .. }) {
                request.note_no_answer();
            }
        }
        fetched
    }

    /// Notes whether the parent had any of the chunks.
    fn note(&self, had: bool) {
        let mut since = self.parent_empty_since.lock();
        *since = if had { None } else { since.or_else(|| Some(Instant::now())) };
    }
}

impl Source for RepairSource {
    fn copy_pieces(&self, wanted: Vec<(Hash, PieceId)>) -> BoxFuture<'_, BTreeMap<Hash, Piece>> {
        Box::pin(async move { self.node.holders.copy_pieces(&wanted).await })
    }

    fn fetch(&self, hashes: Vec<Hash>) -> BoxFuture<'_, Vec<(Hash, Bytes)>> {
        Box::pin(async move {
            let parent = self.node.tree.upstream();
            let holders = &*self.node.holders;
            let (mut found, nodes) = match holders.are_spread() {
                true => (Holders::fetch(holders, &hashes).await, self.list_far()),
                false => (Vec::new(), self.order(parent)),
            };
            let mut wanted: BTreeSet<Hash> = hashes.iter().copied().collect();
            for (hash, _) in &found {
                wanted.remove(hash);
            }
            for node in nodes {
                if wanted.is_empty() {
                    break;
                }
                // The caller's order is the one in which the chunks lie on the other node's disk.
                let asked: Vec<Hash> = hashes.iter().copied().filter(|hash| wanted.contains(hash)).collect();
                let FetchOutcome { chunks, .. } = self.ask(node, &asked).await;
                if Some(node) == parent {
                    self.note(!chunks.is_empty());
                }
                chunks.iter().for_each(|(hash, _)| {
                    wanted.remove(hash);
                });
                found.extend(chunks);
            }
            if !wanted.is_empty() && !holders.are_spread() && self.node.catalogue.placement().may_have_pieces
            {
                // Back at `all`, pieces stay until every voter has their chunk.
                found.extend(Holders::fetch(holders, &Vec::from_iter(wanted)).await);
            }
            found
        })
    }
}
