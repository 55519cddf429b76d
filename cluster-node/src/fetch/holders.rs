//! Finds and fetches chunks that only some nodes hold. Each is looked for on its assignees, and then on all other nodes, because it may
//! not have moved yet. Far replicas are not asked, because readers and writers wait here. Once a cluster has had parity, chunks are
//! put together from whatever forms they have.
//!
//! # What it does not guarantee
//! - A chunk that moves during a search may not be found. Callers try again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CONNECT, HAVE_HASHES, PART_CHUNKS};
use gossamer_proto::placement::{PieceId, Shard};
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::v1::Serving;
use gossamer_world::Blocking;
use gossamer_world::network::BoxFuture;
use parking_lot::Mutex;
use tokio::time::timeout;

use super::forms::{Assembler, InFlight, Ports, Reach, copy_pieces, pin_readable};
use super::holder::{FetchError, Keeping, Offer, fetch, offer};
use super::nodes::turns::Turns;
use crate::data::SentChunks;
use crate::net::peers::Peers;
use crate::storage::catalogue::Catalogue;
use crate::storage::extents::Chunks;
use crate::storage::parity::Piece;
use crate::storage::repair::Source;

/// How long a reader waits for the ticket of one node. It can do without.
const TICKET_TIMEOUT: Duration = Duration::from_millis(200);
/// How many chunks are remembered that could not be put together.
const MAX_UNFOUND: usize = 4096;

/// The other nodes, as a source of chunks.
pub struct Holders {
    node: u64,
    channels: Channels,
    peers: Peers,
    catalogue: Arc<Catalogue>,
    turns: Turns,
    assembler: Assembler,
    /// The chunks that the last attempt could not put together.
    unfound: Mutex<BTreeSet<Hash>>,
    /// The chunks whose pieces this node is sending to their assignees.
    pub(crate) in_flight: InFlight,
    /// The chunks whose pieces it has sent lately. They may lie anywhere after a change of the placement.
    pub(crate) striped: SentChunks,
}

impl Source for Holders {
    fn fetch(&self, hashes: Vec<Hash>) -> BoxFuture<'_, Vec<(Hash, Bytes)>> {
        Box::pin(async move { Holders::fetch(self, &hashes).await })
    }
}

/// For each chunk that has not been found, the nodes that have yet to be asked, the next one last.
struct Search(BTreeMap<Hash, Vec<u64>>);

impl Search {
    /// Returns what to ask of which nodes now, if anything.
    fn next_round(&mut self) -> Option<BTreeMap<u64, Vec<Hash>>> {
        let mut round = BTreeMap::<u64, Vec<Hash>>::new();
        for (hash, nodes) in &mut self.0 {
            if let Some(node) = nodes.pop() {
                round.entry(node).or_default().push(*hash);
            }
        }
        (!round.is_empty()).then_some(round)
    }

    /// Notes that a chunk was found. Returns whether it was still looked for.
    fn found(&mut self, hash: &Hash) -> bool {
        self.0.remove(hash).is_some()
    }

    fn give_up(&mut self, node: u64) {
        self.0.values_mut().for_each(|nodes| nodes.retain(|other| *other != node));
    }
}

impl Holders {
    /// The nodes other than `node`, whose own pieces are in `chunks`.
    pub fn new(
        node: u64,
        channels: Channels,
        peers: Peers,
        catalogue: Arc<Catalogue>,
        chunks: Arc<Chunks>,
        blocking: Blocking,
    ) -> Arc<Self> {
        let assembler =
            Assembler { node, chunks, blocking, ports: Ports::new(channels.clone(), peers.clone()) };
        Arc::new(Holders {
            node,
            channels,
            peers,
            catalogue,
            turns: Turns::default(),
            assembler,
            unfound: Mutex::default(),
            in_flight: InFlight::default(),
            striped: SentChunks::default(),
        })
    }

    pub(crate) fn ports(&self) -> &Arc<Ports> {
        &self.assembler.ports
    }

    /// Whether the last attempt to put this chunk together has failed.
    pub(crate) fn has_missed(&self, hash: &Hash) -> bool {
        self.unfound.lock().contains(hash)
    }

    /// Whether some nodes are meant to lack chunks.
    pub fn are_spread(&self) -> bool {
        self.catalogue.placement().is_selective()
    }

    /// Returns those of the chunks that some node has, checked and in any order. Takes as many as [`fetch`] does, and stores nothing.
    pub async fn fetch(&self, hashes: &[Hash]) -> Vec<(Hash, Bytes)> {
        let placement = self.catalogue.placement();
        if !placement.may_have_pieces {
            return self.fetch_whole(hashes).await;
        }
        // So many are small, and hardly any of those is bulk.
        let mut found = if hashes.len() > PART_CHUNKS { self.fetch_whole(hashes).await } else { Vec::new() };
        let whole: BTreeSet<Hash> = found.iter().map(|(hash, _)| *hash).collect();
        let rest: Vec<Hash> = hashes.iter().copied().filter(|hash| !whole.contains(hash)).collect();
        for group in rest.chunks(PART_CHUNKS) {
            found.extend(Box::pin(self.assembler.fetch(&placement, &self.list_others(), group)).await);
        }
        let mut unfound = self.unfound.lock();
        if unfound.len() >= MAX_UNFOUND {
            unfound.clear();
        }
        unfound.extend(rest);
        for (hash, _) in &found {
            unfound.remove(hash);
        }
        found
    }

    /// Returns those of at most [`PART_CHUNKS`] pieces that another node has.
    pub(super) async fn copy_pieces(&self, wanted: &[(Hash, PieceId)]) -> BTreeMap<Hash, Piece> {
        copy_pieces(&self.assembler, &self.list_others(), wanted).await
    }

    async fn fetch_whole(&self, hashes: &[Hash]) -> Vec<(Hash, Bytes)> {
        let (mut search, mut found) = (self.search(hashes), Vec::new());
        while let Some(round) = search.next_round() {
            let asked = round.into_iter().map(|(node, hashes)| async move {
                let request = self.turns.ask(node);
                (node, request, fetch(&self.channels, &self.peers, node, &hashes).await)
            });
            for (node, request, fetched) in join_all(asked).await {
                if let Some(FetchError::Unreachable { .. }) = fetched.failure {
                    request.note_no_answer();
                    search.give_up(node);
                }
                found.extend(fetched.chunks.into_iter().filter(|(hash, _)| search.found(hash)));
            }
        }
        found
    }

    /// Has each chunk pinned on one node, or its pieces on theirs. Returns those for which that succeeded. `reach` matters only for pieces.
    pub(crate) async fn pin(&self, hashes: &[Hash], reach: Reach) -> BTreeSet<Hash> {
        let placement = self.catalogue.placement();
        let mut pinned = BTreeSet::new();
        for some in hashes.chunks(HAVE_HASHES) {
            if placement.may_have_pieces {
                pinned.extend(
                    Box::pin(pin_readable(&self.assembler, &placement, &self.list_others(), some, reach))
                        .await,
                );
                continue;
            }
            pinned.extend(
                self.offers(some, Keeping::Pinned, CONNECT)
                    .await
                    .into_iter()
                    .flat_map(|(_, offer)| offer.held),
            );
        }
        pinned
    }

    /// Returns tickets with which a client can read some of the chunks from their holders.
    pub(crate) async fn tickets(&self, hashes: &[Hash]) -> Vec<Serving> {
        let offers = timeout(2 * TICKET_TIMEOUT, self.offers(hashes, Keeping::AsBefore, TICKET_TIMEOUT))
            .await
            .unwrap_or_default();
        let serving = |(node, Offer { ticket, data_addr, held, .. })| Serving {
            ticket,
            data_addr,
            node,
            hashes: Hash::join(&held),
            holders: Vec::new(),
        };
        offers.into_iter().map(serving).collect()
    }

    /// Each offer has its chunks in the order of `hashes`, in which a reader wants them.
    async fn offers(&self, hashes: &[Hash], keeping: Keeping, patience: Duration) -> Vec<(u64, Offer)> {
        let (mut search, mut offers) = (self.search(hashes), Vec::new());
        while let Some(round) = search.next_round() {
            let asked = round.into_iter().map(|(node, sorted)| async move {
                let wanted: Vec<Hash> =
                    hashes.iter().copied().filter(|hash| sorted.binary_search(hash).is_ok()).collect();
                let request = self.turns.ask(node);
                (node, request, timeout(patience, offer(&self.peers, node, &wanted, keeping)).await)
            });
            for (node, request, answer) in join_all(asked).await {
                let Ok(Ok(offer)) = answer else {
                    request.note_no_answer();
                    search.give_up(node);
                    continue;
                };
                if offer.held.iter().filter(|hash| search.found(hash)).count() > 0 {
                    offers.push((node, offer));
                }
            }
        }
        offers
    }

    fn list_others(&self) -> Vec<u64> {
        let mut nodes: Vec<u64> = self.peers.all().into_iter().map(|(node, _)| node).collect();
        nodes.retain(|node| {
            *node != self.node && !self.catalogue.has_removed(*node) && !self.catalogue.is_far(*node)
        });
        nodes
    }

    fn search(&self, hashes: &[Hash]) -> Search {
        let mut nodes = self.list_others();
        self.turns.sort(&mut nodes);
        let avoided: Vec<u64> = nodes.iter().copied().filter(|node| self.turns.avoids(*node)).collect();
        let placement = self.catalogue.placement();
        let order = |hash: &Hash| {
            let mut order = nodes.clone();
            order.sort_by_key(|node| {
                (
                    avoided.contains(node),
                    !placement.assignees_of(Shard::of(hash)).any(|assignee| assignee == *node),
                )
            });
            order.reverse();
            (*hash, order)
        };
        Search(hashes.iter().map(order).collect())
    }
}
