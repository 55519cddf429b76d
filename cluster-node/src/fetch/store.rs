//! Fetches chunks of uploads, and stores them.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{PART_CHUNKS, SEAL_FETCHES};
use gossamer_proto::placement::{Form, Shard};
use gossamer_proto::v1::Placement;
use tokio::sync::Semaphore;

use super::holder::fetch;
use crate::context::NodeContext;
use crate::storage::extents::{ChunkError, Pieces, Purpose};

/// Fetches at most [`SEAL_FETCHES`] groups of chunks at the same time, for all uploads together.
pub(crate) struct Fetcher {
    node: Arc<NodeContext>,
    /// Permits for groups of chunks that are being fetched.
    groups: Semaphore,
}

impl Fetcher {
    pub(crate) fn new(node: Arc<NodeContext>) -> Self {
        Fetcher { node, groups: Semaphore::new(SEAL_FETCHES) }
    }

    /// Fetches chunks from `holder` and stores them. Returns those that arrived.
    pub(crate) async fn fetch(
        &self,
        holder: u64,
        missing: &[Hash],
        purpose: Purpose,
    ) -> Result<Vec<Hash>, ChunkError> {
        let groups: Vec<Vec<Hash>> = missing.chunks(PART_CHUNKS).map(<[Hash]>::to_vec).collect();
        stream::iter(groups.into_iter().map(|group| self.fetch_group(holder, group, purpose)))
            .buffer_unordered(SEAL_FETCHES)
            .try_concat()
            .await
    }

    async fn fetch_group(
        &self,
        holder: u64,
        group: Vec<Hash>,
        purpose: Purpose,
    ) -> Result<Vec<Hash>, ChunkError> {
        let _permit = self.groups.acquire().await.expect("it is never closed");
        let fetched = fetch(&self.node.channels, &self.node.peers, holder, &group).await;
        if let Some(error) = fetched.failure {
            tracing::info!(%error, "not all chunks of an upload could be fetched");
        }
        self.store(fetched.chunks, purpose).await
    }

    /// Fetches chunks from whichever nodes have them, and stores them. Returns those that arrived.
    pub(crate) async fn fetch_anywhere(
        &self,
        missing: &[Hash],
        purpose: Purpose,
    ) -> Result<Vec<Hash>, ChunkError> {
        let mut arrived = Vec::new();
        for group in missing.chunks(PART_CHUNKS) {
            let _permit = self.groups.acquire().await.expect("it is never closed");
            arrived.extend(self.store(self.node.holders.fetch(group).await, purpose).await?);
        }
        Ok(arrived)
    }

    /// Fetches chunks, and stores in their order the forms that `placement` asks of this node. Ends at the first group of which none can be
    /// had. Returns whether any has arrived.
    pub(crate) async fn fetch_pieces(
        &self,
        placement: &Arc<Placement>,
        missing: &[Hash],
        purpose: Purpose,
    ) -> Result<bool, ChunkError> {
        let mut has_any = false;
        for group in missing.chunks(PART_CHUNKS) {
            let _permit = self.groups.acquire().await.expect("it is never closed");
            let mut arrived = self.node.holders.fetch(group).await;
            if arrived.is_empty() {
                break;
            }
            has_any = true;
            arrived.sort_by_key(|(hash, _)| group.iter().position(|listed| listed == hash));
            let node = self.node.clone();
            let placement = placement.clone();
            let store = move |(hash, chunk): (Hash, Bytes)| match placement
                .form_of(node.member.node_id, Shard::of(&hash))
            {
                Some(Form::Piece(id)) => Pieces(&node.chunks).cut(hash, &chunk, id, purpose),
                Some(Form::Whole) | None => node.chunks.put(hash, &chunk, purpose),
            };
            self.node.world.blocking.run(move || arrived.into_iter().try_for_each(store)).await?;
        }
        Ok(has_any)
    }

    async fn store(&self, arrived: Vec<(Hash, Bytes)>, purpose: Purpose) -> Result<Vec<Hash>, ChunkError> {
        let chunks = self.node.chunks.clone();
        let store = move || -> Result<Vec<Hash>, ChunkError> {
            let mut stored = Vec::with_capacity(arrived.len());
            for (hash, bytes) in arrived {
                chunks.put(hash, &bytes, purpose)?;
                stored.push(hash);
            }
            Ok(stored)
        };
        self.node.world.blocking.run(store).await
    }
}
