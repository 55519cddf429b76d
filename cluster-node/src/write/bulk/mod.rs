//! Seals a large file under a placement: its hash lists on a majority of the voters, and each shard of its content on a [`Quorum`].
//!
//! # Layout
//! - this file: the leader's side; `tally`: which nodes it asks; `confirm`: their side; `content`: what a node holds
//! - `parity`: the leader's side with `copies K+M`; `stripes`: which nodes it asks then
//!
//! # Invariants
//! - The leader counts only for shards of which it holds all chunks, and fetches only what any other node would in its place.

mod confirm;
mod content;
mod parity;
mod stripes;
mod tally;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, HAVE_HASHES, RPC, SEAL_PAUSE};
use gossamer_proto::placement::{Quorum, Shard, Shards};
use gossamer_proto::trace::RequestId;
use gossamer_proto::v1::{Code, Failure, Placement, SealAnswer, SealRequest};
use tokio::time::{Instant, sleep, timeout, timeout_at};

pub(super) use self::confirm::confirm;
use self::content::{Content, Stock};
use self::parity::ParitySeal;
use self::tally::{Fitness, Tally};
use super::answer::{self, FREEING_RETRY_MS, Stop};
use super::commit::{Sealed, pin_failed, seal_on_voters};
use super::seal::Seal;
use crate::context::NodeContext;
use crate::fetch::Reach;
use crate::spread::Upload;
use crate::storage::extents::Purpose;

/// A node that misses heartbeats for this long gets a substitute.
const SUBSTITUTE_AFTER: Duration = Duration::from_secs(1);
/// How long a seal waits for silent nodes that it cannot do without. The client is then told why.
const STUCK_TIMEOUT: Duration = RPC;

/// Seals a file of `size` bytes.
pub(super) async fn seal(
    seal: Seal<'_>,
    placement: &Placement,
    hashes: &[Hash],
    size: u64,
) -> Result<Sealed, Stop> {
    let mut number = u64::MAX;
    if seal.depth > 0 {
        let lists = Seal { depth: 0, chunks: seal.chunks.clone(), ..seal };
        match seal_on_voters(&lists, hashes, hashes.len() as u64).await? {
            Sealed::At(of_lists) => number = of_lists,
            other => return Ok(other),
        }
    }
    let plain = Seal { purpose: Purpose::Upload, chunks: seal.chunks.clone(), ..seal };
    let purpose = seal.purpose;
    match seal_content(plain, purpose, placement, hashes, size, number).await {
        // Nodes go beyond their limits only if there are no substitutes.
        Err(Stop::Failed(failure))
            if purpose == Purpose::Reserved && matches!(failure.code(), Code::Full | Code::NoSpace) =>
        {
            seal_content(seal, purpose, placement, hashes, size, number).await
        }
        sealed => sealed,
    }
}

/// `purpose` is that of the write, whatever nodes are told. `number` is the Collect number of the hash lists.
async fn seal_content(
    seal: Seal<'_>,
    purpose: Purpose,
    placement: &Placement,
    hashes: &[Hash],
    size: u64,
    number: u64,
) -> Result<Sealed, Stop> {
    let content = Content { hashes: hashes.to_vec(), depth: seal.depth, shards: Shards::ALL };
    let bulk = BulkSeal {
        seal: &seal,
        purpose,
        placement,
        quorum: Quorum::new(placement, &seal.view.voters),
        content,
        size,
    };
    let late = |_| answer::unavailable("too few nodes confirmed the chunks in time");
    tokio::select! {
        biased;
        sealed = timeout_at(seal.deadline, Box::pin(bulk.run(number))) => sealed.map_err(late)?,
        Err(error) = bulk.content.keep(seal.context) => Err(pin_failed(error)),
    }
}

struct BulkSeal<'a> {
    seal: &'a Seal<'a>,
    /// That of the write. In the first attempt, `seal` tells nodes nothing of a reservation.
    purpose: Purpose,
    placement: &'a Placement,
    quorum: Quorum<'a>,
    content: Content,
    size: u64,
}

impl BulkSeal<'_> {
    async fn run(&self, number: u64) -> Result<Sealed, Stop> {
        if self.placement.has_parity() {
            return Box::pin(ParitySeal::run(self, number)).await;
        }
        let spread = &self.seal.context.node.spread;
        let stock = self.content.secure(self.seal.context).await.map_err(pin_failed)?;
        if !stock.missing_lists.is_empty() {
            return Ok(Sealed::Overtaken);
        }
        if stock.length != content_chunks(self.size) {
            return Err(answer::invalid(format!("the hash lists name {} chunks", stock.length)));
        }
        if let Some(gone) = self.nowhere(stock.missing.iter().copied().collect()).await? {
            return Ok(Sealed::Lacking(gone));
        }
        // A reserved write was admitted with its reservation, and would count twice.
        if self.purpose != Purpose::Reserved {
            spread.admit(self.size.min(stock.unnamed_bytes(|_| true))).await.map_err(answer::failed)?;
        }

        let census = spread.census();
        let fitness = |node| Fitness {
            is_for_data: !self.placement.is_arbiter(node),
            room_bytes: census.share(node).map_or(0, |share| share.room_bytes),
        };
        let mut tally = Tally::new(&self.quorum, &stock.counts, fitness);
        let own_refusal = self.count_leader(&stock, &mut tally).err();
        self.collect(&stock, tally, own_refusal, number.min(stock.collect_number)).await
    }

    /// Returns some of these chunks that no node has, if there are any.
    async fn nowhere(&self, hashes: Vec<Hash>) -> Result<Option<Vec<Hash>>, Stop> {
        for some in hashes.chunks(HAVE_HASHES).map(<[Hash]>::to_vec) {
            let mut gone = self.seal.context.chunks(move |chunks| chunks.pin(&some)).await?;
            let elsewhere = self.seal.context.node.holders.pin(&gone, Reach::Everybody).await;
            gone.retain(|hash| !elsewhere.contains(hash));
            if !gone.is_empty() {
                return Ok(Some(gone));
            }
        }
        Ok(None)
    }

    /// Counts the shards that this node holds, as far as it has room to keep them. Its own come first.
    fn count_leader(&self, stock: &Stock, tally: &mut Tally<'_>) -> Result<(), Failure> {
        let (leader, chunks) = (self.seal.view.id, &self.seal.context.node.chunks);
        let incomplete: BTreeSet<Shard> = stock.missing.iter().map(Shard::of).collect();
        let held = stock.counts.keys().filter(|shard| !incomplete.contains(shard));
        let (own, others): (Vec<Shard>, Vec<Shard>) =
            held.partition(|shard| self.quorum.assignees(**shard).contains(&leader));
        let leaving = others.iter().map(|shard| stock.counts[shard] * CHUNK_BYTES as u64).sum::<u64>()
            + chunks.index.surplus_bytes();
        for (shards, leaving) in [(own, leaving), (others, 0)] {
            if !stock.unnamed.is_empty() && self.seal.purpose != Purpose::Reserved {
                chunks.index.bulk_room().takes_bulk(0, leaving).map_err(confirm::no_room)?;
            }
            tally.confirm(leader, &shards);
        }
        Ok(())
    }

    /// Asks nodes until every shard has its quorum. A node that fails is asked again and again, beside its substitutes.
    async fn collect(
        &self,
        stock: &Stock,
        mut tally: Tally<'_>,
        own_refusal: Option<Failure>,
        mut number: u64,
    ) -> Result<Sealed, Stop> {
        let Seal { context, view, .. } = self.seal;
        let excluded = own_refusal.is_some().then_some(view.id);
        let mut failures: BTreeMap<u64, Failure> = excluded.zip(own_refusal).into_iter().collect();
        let mut asks = FuturesUnordered::new();
        let mut feasible_at = Instant::now();
        while !tally.is_complete() {
            context.leads(view.term)?;
            if context.node.catalogue.placement().index != self.placement.index {
                return Ok(Sealed::Overtaken);
            }
            let doubtful = self.doubtful(&failures);
            let step = tally.next(&doubtful, excluded);
            let are_all_full = doubtful.iter().all(|node| failures.get(node).is_some_and(is_lack_of_room));
            if !step.is_stuck {
                feasible_at = Instant::now();
            } else if are_all_full || feasible_at.elapsed() > STUCK_TIMEOUT {
                let promise = Box::pin(self.make_room(stock, &doubtful, &failures)).await;
                return Err(promise.map_or_else(|| self.refusal(&doubtful, &failures), answer::failed));
            }
            asks.extend(step.asks.into_iter().map(|(node, shards)| self.ask(node, shards, Duration::ZERO)));
            let (node, shards, answer) = match timeout(SEAL_PAUSE, asks.next()).await {
                Ok(Some(answered)) => answered,
                Ok(None) => {
                    sleep(SEAL_PAUSE).await;
                    continue;
                }
                Err(_) => continue,
            };
            let failure = match answer {
                Ok(SealAnswer { sealed: true, collect_number, .. }) => {
                    number = number.min(collect_number);
                    tally.confirm(node, &shards);
                    failures.remove(&node);
                    continue;
                }
                Ok(answer) => match self.nowhere(Hash::list(&answer.missing).unwrap_or_default()).await? {
                    Some(gone) => return Ok(Sealed::Lacking(gone)),
                    None => Failure::new(Code::Unavailable, "it could not fetch the chunks"),
                },
                Err(failure) => failure,
            };
            tracing::debug!(node, failure.message, "a node did not confirm yet");
            failures.insert(node, failure);
            asks.push(self.ask(node, shards, SEAL_PAUSE));
        }
        Ok(Sealed::At(number))
    }

    /// The candidates that cannot be counted on.
    fn doubtful(&self, failures: &BTreeMap<u64, Failure>) -> BTreeSet<u64> {
        let NodeContext { spread, raft, .. } = &*self.seal.context.node;
        let (census, silent) = (spread.census(), raft.silent(SUBSTITUTE_AFTER));
        // Without a selective placement, the census is not renewed.
        let is_silent =
            |node: &u64| silent.contains(node) || (self.placement.is_selective() && census.is_silent(*node));
        self.quorum
            .candidates()
            .into_iter()
            .filter(|node| failures.contains_key(node) || is_silent(node))
            .collect()
    }

    async fn ask(
        &self,
        node: u64,
        shards: Vec<Shard>,
        pause: Duration,
    ) -> (u64, Vec<Shard>, Result<SealAnswer, Failure>) {
        if !pause.is_zero() {
            sleep(pause).await;
        }
        let request = self.make_request(&shards.iter().copied().collect());
        let answer = self.send(node, request, &self.content.hashes).await;
        (node, shards, answer)
    }

    fn make_request(&self, shards: &Shards) -> SealRequest {
        let Seal { chunks, depth, view, deadline, purpose, .. } = self.seal;
        SealRequest {
            chunks: chunks.clone(),
            depth: *depth,
            holder: view.id,
            time_left_ms: deadline.duration_since(Instant::now()).as_millis() as u64,
            placed_under: self.placement.index,
            applied: view.membership_at.map_or(0, |at| at.index).max(self.placement.index),
            shards: shards.encode(),
            is_reserved: *purpose == Purpose::Reserved,
            request_id: RequestId::encode(RequestId::of_scope()),
            ..SealRequest::default()
        }
    }

    /// `hashes` are those of the request.
    async fn send(&self, node: u64, request: SealRequest, hashes: &[Hash]) -> Result<SealAnswer, Failure> {
        match node == self.seal.view.id {
            true => Box::pin(confirm(self.seal.context, &request, hashes.to_vec())).await,
            false => self.seal.context.node.spread.ask(node, request).await,
        }
    }

    /// Lets undo give way if only the room on some nodes is missing for a quorum. Returns the answer that makes the client wait for that.
    async fn make_room(
        &self,
        stock: &Stock,
        doubtful: &BTreeSet<u64>,
        failures: &BTreeMap<u64, Failure>,
    ) -> Option<Failure> {
        let (full, absent): (Vec<u64>, Vec<u64>) =
            doubtful.iter().partition(|node| failures.get(node).is_some_and(is_lack_of_room));
        let present = |mut nodes: Vec<u64>| {
            nodes.retain(|node| !absent.contains(node));
            nodes
        };
        let is_freeing = failures.values().any(|failure| failure.code() == Code::Full);
        if is_freeing || full.is_empty() || self.quorum.lacking(&present(self.quorum.candidates())) > 0 {
            return None;
        }
        let part = |node: u64| {
            stock.unnamed_bytes(|shard| {
                let assignees = present(self.quorum.assignees(shard));
                assignees.contains(&node) || self.quorum.lacking(&assignees) > 0
            })
        };
        let refused_parts = full.into_iter().map(|node| (node, part(node))).collect();
        let upload = Upload { bytes: self.size.min(stock.unnamed_bytes(|_| true)), refused_parts };
        self.seal.context.node.spread.make_room(upload).await
    }

    fn refusal(&self, doubtful: &BTreeSet<u64>, failures: &BTreeMap<u64, Failure>) -> Stop {
        let cause = |node: &u64| {
            let node_name = self.seal.context.node.spread.name_of(*node);
            match failures.get(node).filter(|failure| is_lack_of_room(failure)) {
                Some(failure) => format!("{node_name} is full ({})", failure.message),
                None => format!("{node_name} does not confirm"),
            }
        };
        let causes = match doubtful.is_empty() {
            true => "the cluster has too few".to_owned(),
            false => doubtful.iter().map(cause).collect::<Vec<_>>().join(", and "),
        };
        let why = format!("{} machines have to store each chunk, but {causes}", self.quorum.size());
        let any = |code| failures.values().any(|failure| failure.code() == code);
        if any(Code::Full) {
            answer::failed(Failure::new(Code::Full, why).retry_after(FREEING_RETRY_MS))
        } else if any(Code::NoSpace) {
            answer::failed(Failure::new(Code::NoSpace, why))
        } else {
            answer::unavailable(why)
        }
    }
}

fn is_lack_of_room(failure: &Failure) -> bool {
    matches!(failure.code(), Code::Full | Code::NoSpace)
}
