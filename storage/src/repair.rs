//! Fetches missing chunks in the background. A chunk counts as missing until it is durable on this node, because voters are
//! chosen by that count.
//!
//! Large chunks are stored in the order of their files, because a hard disk would otherwise seek for each of them at every read. A node
//! that has to store a piece copies it if its position has moved. Otherwise it fetches the chunk, and cuts that.
//!
//! # Layout
//! - [`order`]: the orders in which missing chunks are listed; [`backlog`]: which chunks go by which order
//! - [`find`]: finds missing chunks and forms groups; [`pace`]: how much is fetched together; [`sequence`]: stores the groups in order
//! - [`throttle`]: keeps a conversion from filling the disks
//!
//! # Invariants
//! - The chunks of at most [`CONCURRENT_GROUPS`] groups are in memory. A group has up to [`PART_CHUNKS`] chunks, or up to
//!   [`FETCH_BYTES`](gossamer_records::limits::FETCH_BYTES) of small ones.
//! - Endangered chunks do not wait for a conversion. A second search fetches them beside it, with as many groups again.

mod backlog;
mod find;
mod order;
mod pace;
mod sequence;
#[cfg(test)]
mod tests;
mod throttle;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_records::hash::Hash;
use gossamer_records::limits::PART_CHUNKS;
use gossamer_records::placement::PieceId;
use gossamer_world::World;
use gossamer_world::network::BoxFuture;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::backlog::Backlog;
use self::find::{Group, Scope};
use self::order::{Order, Walk};
use self::pace::Pace;
use self::sequence::{Sequence, Turn};
use self::throttle::Throttle;
use super::catalogue::Catalogue;
use super::extents::{ChunkError, Chunks, Pieces, Purpose, expand};
use super::parity::Piece;

/// Number of groups fetched concurrently: while one is being transferred, others are checked, written and synced. They take
/// at most 48 MiB of memory.
const CONCURRENT_GROUPS: usize = 3;
/// First and longest pause when no node has the missing chunks.
const BACK_OFF: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(10));
/// During a conversion: the shortest pause between two searches for endangered chunks.
const ENDANGERED_INTERVAL: Duration = Duration::from_secs(1);
/// Such a search reads the rows of all missing chunks. If it was in vain, the pause is this many times as long as it took.
const ENDANGERED_PAUSE_FACTOR: u32 = 10;

/// Where missing chunks come from: the other nodes, or a fake in tests.
pub trait Source: Send + Sync + 'static {
    /// Returns those of `hashes` that another node had. Their hashes have been checked.
    fn fetch(&self, hashes: Vec<Hash>) -> BoxFuture<'_, Vec<(Hash, Bytes)>>;

    /// Returns those of at most [`PART_CHUNKS`] pieces that another node had. Their checksums have been compared.
    fn copy_pieces(&self, _wanted: Vec<(Hash, PieceId)>) -> BoxFuture<'_, BTreeMap<Hash, Piece>> {
        Box::pin(async { BTreeMap::new() })
    }
}

/// Fetches missing chunks until shutdown. Wakes at once when a chunk becomes missing.
pub async fn run(
    world: World,
    chunks: Arc<Chunks>,
    catalogue: Arc<Catalogue>,
    source: Arc<dyn Source>,
    shutdown: CancellationToken,
) {
    let backlog = Backlog::new(chunks.clone(), catalogue.clone());
    let throttle = Throttle::new(chunks.clone(), world.blocking);
    let repair = Repair { world, chunks, catalogue, backlog, source, pace: Pace::default(), throttle };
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
    catalogue: Arc<Catalogue>,
    backlog: Backlog,
    source: Arc<dyn Source>,
    pace: Pace,
    throttle: Throttle,
}

impl Repair {
    /// Goes once through all hash lists and missing chunks. Returns how many it finished.
    async fn pass(&self) -> Result<usize, ChunkError> {
        let expanded = self.blocking(expand).await?;
        match self.fetch_by_priority().await.inspect_err(|_| self.backlog.note_walk(0)) {
            Ok(fetched) => Ok(expanded + fetched),
            Err(error) if error.is_lack_of_room() => match self.fetch_lists().await? {
                0 => Err(error),
                lists => Ok(expanded + lists),
            },
            Err(error) => Err(error),
        }
    }

    /// A pass through a conversion may take days, so endangered chunks are fetched beside it.
    async fn fetch_by_priority(&self) -> Result<usize, ChunkError> {
        if self.chunks.index.health().healing().moving == 0 {
            return self.fetch_missing().await;
        }
        let has_ended = CancellationToken::new();
        let all = async {
            let fetched = Box::pin(self.fetch_missing()).await;
            has_ended.cancel();
            fetched
        };
        let (fetched, endangered) = tokio::join!(all, Box::pin(self.watch_endangered(&has_ended)));
        Ok(fetched? + endangered)
    }

    /// Small chunks come first: they are quick, and each may be a whole file.
    async fn fetch_missing(&self) -> Result<usize, ChunkError> {
        let mut done = self.fetch_in(Order::Hashes(None), Scope::All).await?;
        done += self.fetch_queued(Scope::All).await?;
        if self.backlog.is_walk_due() {
            let fetched = self.fetch_in(Order::Files(Walk::new(self.catalogue.clone())), Scope::All).await?;
            self.backlog.note_walk(fetched);
            done += fetched;
        }
        Ok(done)
    }

    /// Fetches endangered chunks whenever there are any, until the pass has ended. Returns how many came.
    async fn watch_endangered(&self, has_ended: &CancellationToken) -> usize {
        let mut done = 0;
        let mut pause = ENDANGERED_INTERVAL;
        while has_ended.run_until_cancelled(tokio::time::sleep(pause)).await.is_some() {
            let began = Instant::now();
            let fetched = self.fetch_endangered().await.unwrap_or_else(|error| {
                tracing::warn!(%error, "fetching endangered chunks stopped early");
                0
            });
            let factor = if fetched == 0 { ENDANGERED_PAUSE_FACTOR } else { 0 };
            pause = ENDANGERED_INTERVAL.max(began.elapsed() * factor);
            done += fetched;
        }
        done
    }

    /// Tries the orders that keep files in one piece first.
    async fn fetch_endangered(&self) -> Result<usize, ChunkError> {
        if self.count_endangered() == 0 {
            return Ok(0);
        }
        let mut done = self.fetch_queued(Scope::Endangered).await?;
        if self.backlog.is_worth_a_walk(self.count_endangered()) {
            done += self.fetch_in(Order::Files(Walk::new(self.catalogue.clone())), Scope::Endangered).await?;
        }
        if self.count_endangered() > 0 {
            done += self.fetch_in(Order::Hashes(None), Scope::Endangered).await?;
        }
        Ok(done)
    }

    /// The missing chunks that would wait behind moving ones. 0 while they are still being counted.
    fn count_endangered(&self) -> u64 {
        let moving = self.chunks.index.health().healing().moving;
        if moving == 0 || self.chunks.is_finding_missing() {
            return 0;
        }
        self.chunks.missing_count().saturating_sub(moving)
    }

    async fn fetch_queued(&self, scope: Scope) -> Result<usize, ChunkError> {
        if self.chunks.index.missing_queue().count() == 0 {
            return Ok(0);
        }
        let queued = self.blocking(|chunks| chunks.index.queued_missing()).await;
        self.fetch_in(Order::Queue(queued), scope).await
    }

    async fn fetch_in(&self, order: Order, scope: Scope) -> Result<usize, ChunkError> {
        let is_unordered = matches!(order, Order::Hashes(_)) && scope == Scope::All;
        let sequence = (!is_unordered).then(Sequence::default);
        // Searching continues while groups are fetched, so a node that does not answer delays only its own group.
        let (groups, found) = mpsc::channel(1);
        let (arrived, fetched) =
            tokio::try_join!(self.find(order, scope, groups), self.fetch_all(found, sequence))?;
        Ok(arrived + fetched)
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

    /// Without a `sequence`, each group is stored when it arrives.
    async fn fetch_all(
        &self,
        mut found: mpsc::Receiver<Group>,
        mut sequence: Option<Sequence>,
    ) -> Result<usize, ChunkError> {
        let mut fetching = FuturesUnordered::new();
        let mut done = 0;
        loop {
            tokio::select! {
                Some(group) = found.recv(), if fetching.len() < CONCURRENT_GROUPS => {
                    fetching.push(self.fetch(group, sequence.as_mut().map(Sequence::next_turn)));
                }
                Some(fetched) = fetching.next() => done += fetched?,
                else => return Ok(done),
            }
        }
    }

    /// Fetches a group, and returns how many of its chunks are now held and durable.
    async fn fetch(&self, group: Group, mut turn: Option<Turn>) -> Result<usize, ChunkError> {
        let Group { chunks: mut group, permit } = group;
        if turn.is_none() {
            // A walk may have become due since the group was formed.
            self.backlog.leave_out_ordered(&mut group);
        }
        let began = Instant::now();
        let hashes = group.into_iter().map(|(hash, _)| hash).collect();
        let hashes = self.blocking(|chunks| chunks.index.bulk_room().worth_fetching(hashes)).await?;
        let copied = if turn.is_some() { self.copy_moved(&hashes).await? } else { BTreeMap::new() };
        let mut fetched =
            self.request(hashes.iter().copied().filter(|hash| !copied.contains_key(hash)).collect()).await;
        match &mut turn {
            Some(turn) => turn.wait(began.elapsed()).await,
            None => self.backlog.leave_to_walk(&mut fetched),
        }
        if fetched.is_empty() && copied.is_empty() {
            return Ok(0);
        }
        let stored = self.blocking(move |chunks| store(chunks, hashes, fetched, copied)).await?;
        drop(permit);
        drop(turn);
        self.settle(stored).await
    }

    /// Returns those wanted pieces of the chunks that their former assignees still have.
    async fn copy_moved(&self, hashes: &[Hash]) -> Result<BTreeMap<Hash, Piece>, ChunkError> {
        if hashes.len() > PART_CHUNKS || !self.chunks.index.has_parity() {
            return Ok(BTreeMap::new());
        }
        let hashes = hashes.to_vec();
        let wanted = self.blocking(move |chunks| list_moved(chunks, hashes)).await?;
        Ok(if wanted.is_empty() { BTreeMap::new() } else { self.source.copy_pieces(wanted).await })
    }

    /// Returns those of the chunks that another node has sent, in their order.
    async fn request(&self, hashes: Vec<Hash>) -> Vec<(Hash, Bytes)> {
        if hashes.is_empty() {
            return Vec::new();
        }
        let began = Instant::now();
        let mut fetched: BTreeMap<Hash, Bytes> =
            self.source.fetch(hashes.clone()).await.into_iter().collect();
        self.pace.note(fetched.values().map(Bytes::len).sum(), began.elapsed());
        hashes.iter().filter_map(|hash| fetched.remove_entry(hash)).collect()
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

/// Returns the wanted pieces of those chunks that are only moving. After a change of K, no node has them yet.
fn list_moved(chunks: &Chunks, hashes: Vec<Hash>) -> Result<Vec<(Hash, PieceId)>, ChunkError> {
    let mut moved = Vec::new();
    for hash in hashes {
        if let Some(id) = chunks.index.wanted_piece(&hash)?
            && chunks.index.is_moving(&hash)?
            && Pieces(chunks).forms(&hash)?.iter().all(|form| form.data_pieces() == id.data_pieces())
        {
            moved.push((hash, id));
        }
    }
    Ok(moved)
}

/// Whether former forms can go only after this chunk is stored, so that a full disk has to lend its reserve: its own, or those of the
/// chunks behind it in a conversion.
fn is_replacing(chunks: &Chunks, hash: &Hash) -> Result<bool, ChunkError> {
    let index = &chunks.index;
    if !index.may_have_pieces() {
        return Ok(false);
    }
    Ok(!Pieces(chunks).forms(hash)?.is_empty() || (index.surplus_bytes() > 0 && index.is_moving(hash)?))
}

/// Stores what has arrived in the wanted forms, and in the order of `hashes`. Returns the hashes of those chunks.
fn store(
    chunks: &Chunks,
    mut hashes: Vec<Hash>,
    fetched: Vec<(Hash, Bytes)>,
    copied: BTreeMap<Hash, Piece>,
) -> Result<Vec<Hash>, ChunkError> {
    let fetched: BTreeMap<Hash, Bytes> = fetched.into_iter().collect();
    hashes.retain(|hash| fetched.contains_key(hash) || copied.contains_key(hash));
    let mut whole = Vec::new();
    for hash in &hashes {
        let is_replacing = is_replacing(chunks, hash)?;
        let purpose = if is_replacing { Purpose::Replace } else { Purpose::Repair };
        let piece = match (fetched.get(hash), chunks.index.wanted_piece(hash)?) {
            (Some(data), Some(id)) => Piece::cut(hash, data, id),
            (Some(data), None) if is_replacing => {
                chunks.put(*hash, data, purpose)?;
                chunks.index.health().fetched(data.len() as u64);
                continue;
            }
            (Some(data), None) => {
                whole.push((*hash, data.clone()));
                continue;
            }
            (None, _) => copied[hash].clone(),
        };
        Pieces(chunks).put(*hash, &piece, purpose)?;
        chunks.index.health().fetched(piece.body().len() as u64);
    }
    chunks.put_fetched(&whole)?;
    whole.iter().for_each(|(_, data)| chunks.index.health().fetched(data.len() as u64));
    Ok(hashes)
}
