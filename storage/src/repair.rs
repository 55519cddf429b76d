//! Fetches missing chunks in the background. A chunk counts as missing until it is durable on this node, because voters are
//! chosen by that count.
//!
//! # Layout
//! - [`find`]: finds missing chunks and forms groups; [`pace`]: how much is fetched together
//!
//! # Invariants
//! - The chunks of at most [`CONCURRENT_GROUPS`] groups are in memory. A group has up to [`PART_CHUNKS`] chunks, or up to
//!   [`FETCH_BYTES`](gossamer_records::limits::FETCH_BYTES) of small ones.

mod find;
mod pace;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_records::hash::Hash;
#[cfg(doc)]
use gossamer_records::limits::PART_CHUNKS;
use gossamer_world::World;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::pace::Pace;
use super::extents::{ChunkError, Chunks, Purpose, expand};

/// Number of groups fetched concurrently: while one is being transferred, others are checked, written and synced. They take
/// at most 48 MiB of memory.
const CONCURRENT_GROUPS: usize = 3;
/// First and longest pause when no node has the missing chunks.
const BACK_OFF: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(10));

/// Where missing chunks come from: the other nodes, or a fake in tests.
pub trait Source: Send + Sync + 'static {
    /// Returns those of `hashes` that another node had. Their hashes have been checked.
    fn fetch(&self, hashes: Vec<Hash>) -> gossamer_world::network::BoxFuture<'_, Vec<(Hash, Bytes)>>;
}

/// Fetches missing chunks until shutdown. Wakes at once when a chunk becomes missing.
pub async fn run(world: World, chunks: Arc<Chunks>, source: Arc<dyn Source>, shutdown: CancellationToken) {
    let repair = Repair { world, chunks, source, pace: Pace::default() };
    let mut wait = BACK_OFF.0;
    loop {
        let progress = tokio::select! {
            () = shutdown.cancelled() => return,
            progress = repair.pass() => progress.unwrap_or_else(|error| {
                tracing::warn!(%error, "fetching missing chunks stopped early");
                0
            }),
        };
        if progress > 0 {
            wait = BACK_OFF.0;
            continue;
        }
        let pause = if repair.chunks.missing_count() > 0 { wait } else { BACK_OFF.1 };
        tokio::select! {
            () = shutdown.cancelled() => return,
            () = repair.chunks.index.repair_due().notified() => wait = BACK_OFF.0,
            () = tokio::time::sleep(pause) => wait = (wait * 2).min(BACK_OFF.1),
        }
    }
}

struct Repair {
    world: World,
    chunks: Arc<Chunks>,
    source: Arc<dyn Source>,
    pace: Pace,
}

impl Repair {
    /// Goes once through all hash lists and missing chunks. Returns how many it finished.
    async fn pass(&self) -> Result<usize, ChunkError> {
        let expanded = self.blocking(expand).await?;
        // Searching continues while groups are fetched, so a node that does not answer delays only its own group.
        let (groups, found) = mpsc::channel(1);
        match tokio::try_join!(self.find(groups), self.fetch_all(found)) {
            Ok((arrived, fetched)) => Ok(expanded + arrived + fetched),
            Err(error) if error.is_lack_of_room() => match self.fetch_lists().await? {
                0 => Err(error),
                lists => Ok(expanded + lists),
            },
            Err(error) => Err(error),
        }
    }

    /// Fetches missing hash lists into the reserve, and returns how many came. Without them nothing is freed, and the disk would stay full.
    async fn fetch_lists(&self) -> Result<usize, ChunkError> {
        let mut stored = Vec::new();
        for list in self.blocking(|chunks| chunks.index.absent_lists()).await? {
            let fetched = self.source.fetch(vec![list]).await;
            let Some((_, data)) = fetched.into_iter().find(|(hash, _)| *hash == list) else { continue };
            self.blocking(move |chunks| chunks.put(list, &data, Purpose::Apply)).await?;
            stored.push(list);
        }
        self.settle(stored).await
    }

    async fn fetch_all(&self, mut found: mpsc::Receiver<Vec<Hash>>) -> Result<usize, ChunkError> {
        let (mut fetching, mut done) = (FuturesUnordered::new(), 0);
        loop {
            tokio::select! {
                Some(group) = found.recv(), if fetching.len() < CONCURRENT_GROUPS => fetching.push(self.fetch(group)),
                Some(fetched) = fetching.next() => done += fetched?,
                else => return Ok(done),
            }
        }
    }

    /// Fetches a group, and returns how many of its chunks are now held and durable.
    async fn fetch(&self, group: Vec<Hash>) -> Result<usize, ChunkError> {
        let group = self.blocking(|chunks| chunks.index.bulk_room().worth_fetching(group)).await?;
        if group.is_empty() {
            return Ok(0);
        }
        let began = Instant::now();
        let mut fetched = self.source.fetch(group.clone()).await;
        self.pace.note(fetched.iter().map(|(_, data)| data.len()).sum(), began.elapsed());
        // The hashes of a group are sorted.
        fetched.retain(|(hash, _)| group.binary_search(hash).is_ok());
        let store = move |chunks: &Chunks| {
            chunks.put_fetched(&fetched)?;
            fetched.iter().for_each(|(_, data)| chunks.index.health().fetched(data.len() as u64));
            Ok::<Vec<Hash>, ChunkError>(fetched.into_iter().map(|(hash, _)| hash).collect())
        };
        let stored = self.blocking(store).await?;
        self.settle(stored).await
    }

    async fn settle(&self, held: Vec<Hash>) -> Result<usize, ChunkError> {
        if held.is_empty() {
            return Ok(0);
        }
        let settle = move |chunks: &Chunks| {
            chunks.sync()?;
            chunks.index.lock().settle(&held)?;
            Ok(held.len())
        };
        self.blocking(settle).await
    }

    /// Runs a call on the chunks on a thread that may block.
    async fn blocking<T: Send + 'static>(&self, call: impl FnOnce(&Chunks) -> T + Send + 'static) -> T {
        let chunks = Arc::clone(&self.chunks);
        self.world.blocking.run(move || call(&chunks)).await
    }
}
