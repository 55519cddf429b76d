//! The real stores of one node, on a disk in memory.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use gossamer_cluster_node::storage::catalogue::{Catalogue, Entry};
use gossamer_cluster_node::storage::collect;
use gossamer_cluster_node::storage::copies::{Copies, DropRound};
use gossamer_cluster_node::storage::extents::{Chunks, Config, Provision};
use gossamer_cluster_node::storage::kv::memory::Memory as Rows;
use gossamer_proto::hash::Hash;
use gossamer_world::World;
use gossamer_world::memory::Memory;

use crate::world::{self, Connections};

pub(super) struct Machine {
    pub(super) stores: Copies,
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
            stores: Copies { node, catalogue, chunks },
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

    /// Whether it has the chunk, and would still have it after a power cut.
    pub(super) fn holds(&self, hash: &Hash) -> Result<bool> {
        Ok(self.stores.chunks.has(hash)? && self.restarted(0)?.stores.chunks.has(hash)?)
    }
}
