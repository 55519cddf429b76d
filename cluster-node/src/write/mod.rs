//! Writes, as the leader executes them: ticket, seal, commit; also small files and deletes.
//!
//! # Layout
//! - `open`: issues the ticket to upload chunks
//! - `commit`: adds a large file, using `pin`, `gather` and `seal`; `confirm`: the voter's side of a seal; `bring`: which chunks a client
//!   has to send itself
//! - `partner`: the part of the only voter's partner in a seal
//! - `bulk`: seals the content shard by shard, if the cluster has a placement
//! - `transaction`: several puts, commits and deletions as one command
//! - `reserve`: checks the disks for the reservation of a mount
//! - `put`, `copy`, `remove`, `mount`: tasks that need no chunks; `answer`: converts the results of all
//!
//! # Invariants
//! - A commit is proposed only after a majority of the voters, and the partner if there is one, have confirmed that its chunks are on disk,
//!   under the membership and the Collect number that the commit names.
//! - Under a placement, bulk chunks need the quorum of each shard instead.
//! - [`Answer::Refused`] means that nothing was proposed.
//!
//! # What it does not guarantee
//! - Two operations that run at the same time may take effect in either order.

mod answer;
mod bring;
mod bulk;
mod commit;
mod confirm;
mod copy;
mod gather;
mod mount;
mod open;
mod partner;
mod pin;
mod put;
mod remove;
mod reserve;
mod seal;
mod transaction;

use std::sync::Arc;

use gossamer_proto::limits::RPC;
use gossamer_proto::v1;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::context::NodeContext;
use crate::fetch::Fetcher;
use crate::steal::Answer;
use crate::storage::catalogue::Catalogue;
use crate::storage::extents::{ChunkError, Chunks};

/// Number of threads that writes may occupy. If the disk hangs, the rest of the process still gets threads.
const MAX_DISK_THREADS: usize = 128;

/// Handle to the write tasks. Cheap to clone.
#[derive(Clone)]
pub struct Handle(Arc<WriteContext>);

struct WriteContext {
    node: Arc<NodeContext>,
    /// Gets chunks that this node lacks.
    fetcher: Fetcher,
    disk_threads: Arc<Semaphore>,
    partner_wait: partner::PartnerWait,
}

impl Handle {
    /// Creates a handle; nothing runs until a task is given to it.
    pub(crate) fn new(node: Arc<NodeContext>) -> Self {
        let fetcher = Fetcher::new(node.clone());
        let disk_threads = Arc::new(Semaphore::new(MAX_DISK_THREADS));
        Handle(Arc::new(WriteContext {
            node,
            fetcher,
            disk_threads,
            partner_wait: partner::PartnerWait::default(),
        }))
    }

    /// Issues a ticket to upload a file over 64 KiB.
    pub async fn open(&self, task: v1::OpenWrite, by: u64, term: u64) -> Answer {
        open::open(&self.0, task, by, term).await.into()
    }

    /// Writes a file of up to 64 KiB.
    pub async fn put(&self, task: v1::Put, term: u64) -> Answer {
        put::put(&self.0, task, term).await.into()
    }

    /// Commits a file whose chunks were uploaded before.
    pub async fn commit(&self, task: v1::CommitWrite, term: u64, deadline: Instant) -> Answer {
        commit::commit(&self.0, task, term, deadline).await.into()
    }

    /// Applies a transaction, which is that of `task`, decoded and checked.
    pub async fn transact(
        &self,
        task: v1::Transact,
        transaction: v1::Transaction,
        term: u64,
        deadline: Instant,
    ) -> Answer {
        transaction::transact(&self.0, task, transaction, term, deadline).await.into()
    }

    /// Copies or renames a file or folder.
    pub async fn copy(&self, task: v1::Copy, term: u64) -> Answer {
        copy::copy(&self.0, task, term).await.into()
    }

    /// Changes mount sessions or leases, or moves a folder.
    pub async fn change_mount(&self, task: v1::ChangeMount, term: u64) -> Answer {
        mount::change(&self.0, task, term).await.into()
    }

    /// Removes a file.
    pub async fn delete(&self, task: v1::Delete, term: u64) -> Answer {
        remove::remove(&self.0, task, term).await.into()
    }

    /// As a voter, confirms that all chunks are held on disk, after fetching missing ones (`Peer.Seal`).
    pub async fn confirm(&self, request: v1::SealRequest) -> v1::SealAnswer {
        confirm::confirm(&self.0, request).await
    }
}

impl WriteContext {
    /// Checks that this node leads in `term` with a quorum behind it.
    fn leads(&self, term: u64) -> Result<(), answer::Stop> {
        let view = self.node.view.borrow();
        if view.leading && view.term == term { Ok(()) } else { Err(answer::not_leading()) }
    }

    /// Waits until the catalogue reflects everything that was acknowledged before. A newly elected leader may not have
    /// applied yet what its predecessor acknowledged.
    async fn up_to_date(&self) -> Result<(), answer::Stop> {
        let barrier = self.node.raft.barrier(RPC).await;
        barrier.map(drop).map_err(|error| answer::unavailable(error.to_string()))
    }

    /// Runs a call on the chunks on a thread that may block.
    async fn chunks<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Chunks) -> Result<T, ChunkError> + Send + 'static,
    ) -> Result<T, ChunkError> {
        let chunks = self.node.chunks.clone();
        self.blocking(move || call(&chunks)).await
    }

    /// Runs a call on the catalogue on a thread that may block.
    async fn catalogue<T: Send + 'static>(&self, call: impl FnOnce(&Catalogue) -> T + Send + 'static) -> T {
        let catalogue = self.node.catalogue.clone();
        self.blocking(move || call(&catalogue)).await
    }

    async fn blocking<T: Send + 'static>(&self, call: impl FnOnce() -> T + Send + 'static) -> T {
        let permit = self.disk_threads.clone().acquire_owned().await;
        let call = move || {
            let _permit = permit;
            call()
        };
        self.node.world.blocking.run(call).await
    }

    /// Ends a write for which this node lacks `bytes` of room: with `refusal`, unless the next leader can take it.
    async fn without_room(&self, bytes: u64, refusal: answer::Stop) -> answer::Stop {
        if Box::pin(self.node.succession.find_room(bytes)).await { answer::not_leading() } else { refusal }
    }
}
