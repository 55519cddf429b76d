//! Seals the content of a file under a placement with parity (ADR 145). Every assignee is asked for its pieces. If these would not
//! survive a loss, substitutes confirm whole copies of the new chunks.
//!
//! Nodes are given the hashes themselves, in the order of the file, so that any pieces which they have to fetch lie in that order.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::SEAL_PAUSE;
use gossamer_proto::placement::{Shard, Shards};
use gossamer_proto::v1::{Code, Failure, SealAnswer, SealRequest};
use tokio::time::{Instant, sleep, timeout};

use super::content::{Listing, Stock};
use super::stripes::{Group, Role, StripeTally};
use super::{BulkSeal, STUCK_TIMEOUT, SUBSTITUTE_AFTER, is_lack_of_room};
use crate::storage::extents::Purpose;
use crate::write::answer::{self, Stop};
use crate::write::commit::{Sealed, pin_failed};

/// Number of hashes in one request: 256 KiB.
const REQUEST_HASHES: usize = 8192;
/// Bytes that a node surely syncs in a second. For a large file, an assignee is slow only after that time.
const SYNCED_BYTES_PER_SECOND: u64 = 32 << 20;

/// The seal of one file.
pub(super) struct ParitySeal<'a> {
    bulk: &'a BulkSeal<'a>,
    /// Each chunk once, in the order of the file.
    chunks: Vec<(Hash, Group)>,
    /// Only its counts of unnamed chunks are filled in.
    stock: Stock,
}

/// A question to one node.
struct Ask {
    node: u64,
    role: Role,
    groups: BTreeSet<Group>,
}

impl<'a> ParitySeal<'a> {
    /// `number` is the Collect number of the hash lists.
    pub(super) async fn run(bulk: &'a BulkSeal<'a>, number: u64) -> Result<Sealed, Stop> {
        let node = &bulk.seal.context.node;
        let listed = bulk.content.list(bulk.seal.context).await.map_err(pin_failed)?;
        let Some(Listing { collect_number, length, chunks }) = listed else { return Ok(Sealed::Overtaken) };
        if length != content_chunks(bulk.size) {
            return Err(answer::invalid(format!("the hash lists name {length} chunks")));
        }
        let mut stock = Stock::default();
        for (_, group) in chunks.iter().filter(|(_, group)| !group.is_named) {
            *stock.unnamed.entry(group.shard).or_default() += 1;
        }
        // A reserved write was admitted with its reservation, and would count twice.
        if bulk.purpose != Purpose::Reserved {
            node.spread.admit(bulk.size.min(stock.unnamed_bytes(|_| true))).await.map_err(answer::failed)?;
        }
        let hashes: Vec<Hash> = chunks.iter().map(|(hash, _)| *hash).collect();
        node.holders.in_flight.await_stored(hashes).await;
        ParitySeal { bulk, chunks, stock }.collect(number.min(collect_number)).await
    }

    /// Asks nodes until every chunk is safe. A node that fails is asked again and again, beside its substitutes.
    async fn collect(&self, mut number: u64) -> Result<Sealed, Stop> {
        let BulkSeal { seal, placement, quorum, size, .. } = self.bulk;
        let groups = self.chunks.iter().map(|(_, group)| *group).collect();
        let (mut tally, mut new_asks) = StripeTally::begin(placement, quorum, seal.view.id, groups);
        let mut unanswered: BTreeSet<u64> = new_asks.keys().map(|(node, _)| *node).collect();
        let patience = SUBSTITUTE_AFTER + Duration::from_secs(size / SYNCED_BYTES_PER_SECOND);
        let mut first_answer_at: Option<Instant> = None;
        let mut feasible_at = Instant::now();
        let mut failures = BTreeMap::<u64, Failure>::new();
        let mut asks = FuturesUnordered::new();
        loop {
            seal.context.leads(seal.view.term)?;
            if seal.context.node.catalogue.placement().index != placement.index {
                return Ok(Sealed::Overtaken);
            }
            let doubtful = self.bulk.doubtful(&failures);
            let mut slow_or_doubtful = doubtful.clone();
            if first_answer_at.is_some_and(|at| at.elapsed() > patience) {
                slow_or_doubtful.extend(&unanswered);
            }
            if tally.close_safe(&slow_or_doubtful) {
                return Ok(Sealed::At(number));
            }
            // A slow node is waited for if nobody can take its place.
            if tally.add_substitutes(&slow_or_doubtful, &mut new_asks)
                || tally.add_substitutes(&doubtful, &mut new_asks)
            {
                feasible_at = Instant::now();
            } else if feasible_at.elapsed() > STUCK_TIMEOUT
                || doubtful.iter().all(|node| failures.get(node).is_some_and(is_lack_of_room))
            {
                let promise = Box::pin(self.bulk.make_room(&self.stock, &doubtful, &failures)).await;
                return Err(promise.map_or_else(|| self.bulk.refusal(&doubtful, &failures), answer::failed));
            }
            for ((node, role), groups) in std::mem::take(&mut new_asks) {
                asks.push(self.ask(Ask { node, role, groups }, Duration::ZERO));
            }
            let (ask, answer) = match timeout(SEAL_PAUSE, asks.next()).await {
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
                    tally.confirm(ask.node, ask.role, &ask.groups);
                    failures.remove(&ask.node);
                    unanswered.remove(&ask.node);
                    first_answer_at =
                        first_answer_at.or_else(|| (ask.node != seal.view.id).then(Instant::now));
                    continue;
                }
                Ok(answer) => match self.bulk.nowhere(Hash::list(&answer.missing).unwrap_or_default()).await?
                {
                    Some(gone) => return Ok(Sealed::Lacking(gone)),
                    None => Failure::new(Code::Unavailable, "it could not fetch the chunks"),
                },
                Err(failure) => failure,
            };
            tracing::debug!(ask.node, failure.message, "a node did not confirm yet");
            failures.insert(ask.node, failure);
            asks.push(self.ask(ask, SEAL_PAUSE));
        }
    }

    async fn ask(&self, ask: Ask, pause: Duration) -> (Ask, Result<SealAnswer, Failure>) {
        if !pause.is_zero() {
            sleep(pause).await;
        }
        let answer = self.ask_in_parts(&ask).await;
        (ask, answer)
    }

    /// Returns the first answer that confirms nothing, or else the one with the lowest Collect number.
    async fn ask_in_parts(&self, Ask { node, role, groups }: &Ask) -> Result<SealAnswer, Failure> {
        let hashes: Vec<Hash> =
            self.chunks.iter().filter(|(_, group)| groups.contains(group)).map(|(hash, _)| *hash).collect();
        let mut collect_number = u64::MAX;
        for part in hashes.chunks(REQUEST_HASHES) {
            let request = SealRequest {
                chunks: Hash::join(part),
                depth: 0,
                wants_pieces: *role == Role::Assignee,
                ..self.bulk.make_request(&part.iter().map(Shard::of).collect::<Shards>())
            };
            let answer = self.bulk.send(*node, request, part).await?;
            if !answer.sealed {
                return Ok(answer);
            }
            collect_number = collect_number.min(answer.collect_number);
        }
        Ok(SealAnswer { sealed: true, collect_number, ..SealAnswer::default() })
    }
}
