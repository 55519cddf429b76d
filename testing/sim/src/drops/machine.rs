//! The real stores of one node, on a disk in memory.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use gossamer_cluster_node::storage::catalogue::{Catalogue, Entry};
use gossamer_cluster_node::storage::copies::{DropRound, Stores};
use gossamer_cluster_node::storage::extents::{Chunks, Config, Pieces, Provision};
use gossamer_cluster_node::storage::kv::memory::Memory as Rows;
use gossamer_cluster_node::storage::{collect, repair};
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::Form;
use gossamer_world::World;
use gossamer_world::memory::Memory;
use gossamer_world::network::BoxFuture;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::decode::Content;
use crate::world::{self, Connections};

/// Enough for one chunk, in simulated time.
const REPAIR_TIME: Duration = Duration::from_millis(100);

/// The chunk, if the other machines give it.
struct Others(Option<Bytes>);

impl repair::Source for Others {
    fn fetch(&self, _: Vec<Hash>) -> BoxFuture<'_, Vec<(Hash, Bytes)>> {
        Box::pin(async { self.0.iter().map(|chunk| (Hash::of(chunk), chunk.clone())).collect() })
    }
}

pub(super) struct Machine {
    pub(super) stores: Stores,
    pub(super) round: Option<DropRound>,
    /// The placement under which it has said that it is drained.
    pub(super) drained_under: Option<u64>,
    disk: Memory,
    world: World,
}

impl Machine {
    /// Starts a node that has applied nothing.
    pub(super) fn start(node: u64, disk: Memory) -> Result<Machine> {
        let (world, rows) =
            (world::of_host("drops", &disk, &Connections::default(), node), Arc::new(Rows::default()));
        let chunks = Chunks::open(&world, Path::new("/node/extents"), rows.clone(), Config::new(0, true))?;
        let catalogue = Arc::new(Catalogue::open(rows, chunks.clone())?);
        chunks.index.lock().assume(node, Provision::default())?;
        Ok(Machine {
            stores: Stores { node, catalogue, chunks },
            round: None,
            drained_under: None,
            disk,
            world,
        })
    }

    /// The machine after a power cut, with this id.
    pub(super) fn restarted(&self, node: u64) -> Result<Machine> {
        Machine::start(node, self.disk.durable_copy())
    }

    /// Applies up to `count` further entries.
    pub(super) fn apply(&self, log: &[Entry], count: usize) -> Result<()> {
        let next = self.stores.catalogue.applied().at.map_or(0, |at| at.index as usize + 1);
        self.stores.catalogue.apply(log[next..].iter().take(count).cloned().collect())?;
        while self.stores.chunks.index.lock().reconcile_some()? {}
        Ok(())
    }

    pub(super) async fn free(&self) -> Result<()> {
        Ok(collect::sweep(&self.world, &self.stores.chunks, Duration::ZERO).await?)
    }

    /// Lets repair run, to which the other machines give this.
    pub(super) async fn repair(&self, chunk: Option<Bytes>) -> Result<()> {
        self.stores.chunks.index.bulk_room().measure_bulk_space()?;
        let Stores { catalogue, chunks, .. } = self.stores.clone();
        let running = repair::run(
            self.world.clone(),
            chunks,
            catalogue,
            Arc::new(Others(chunk)),
            CancellationToken::new(),
        );
        // It never ends.
        let _ = timeout(REPAIR_TIME, Box::pin(running)).await;
        Ok(())
    }

    /// Reads all its forms of a chunk.
    pub(super) fn content(&self, hash: &Hash) -> Result<Content> {
        let mut content: Content =
            self.stores.chunks.get_checked(hash)?.map(|chunk| (Form::Whole, chunk)).into_iter().collect();
        for piece in Pieces(&self.stores.chunks).get_all(hash)? {
            content.insert(
                Form::Piece(piece.head().id),
                [&piece.head().encode()[..], piece.body()].concat().into(),
            );
        }
        Ok(content)
    }

    /// Whether it has the chunk, and would still have it after a power cut.
    pub(super) fn holds(&self, hash: &Hash) -> Result<bool> {
        Ok(self.stores.chunks.has(hash)? && self.restarted(0)?.stores.chunks.has(hash)?)
    }
}
