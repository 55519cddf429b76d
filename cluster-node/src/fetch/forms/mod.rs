//! Gets chunks that may be stored in pieces (ADR 146). It asks the assignees for their forms at once, and looks further only if they
//! lack them, or are late.
//!
//! # Layout
//! - this file: runs the requests of one fetch; `search`: what to ask of whom for one chunk
//! - `ports`: the data ports of the other nodes, and which are silent; `pin`: finds and protects forms without reading them
//! - `in_flight`: chunks of uploads whose pieces have not all arrived; `copy`: gets single pieces for repair
//!
//! # Invariants
//! - A chunk is returned only if it matches its hash. The holder of a wrong piece is told.

mod copy;
mod in_flight;
mod pin;
mod ports;
mod search;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::Shard;
use gossamer_proto::v1::Placement;
use gossamer_world::Blocking;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

pub(super) use self::copy::copy_pieces;
pub(crate) use self::in_flight::{InFlight, InFlightGuard};
pub(crate) use self::pin::Reach;
pub(super) use self::pin::pin_readable;
pub(crate) use self::ports::{ASK_FORMS_ONLY, Ports, SendError};
use self::search::{Ask, Decoded, Search};
use crate::storage::extents::{Chunks, Pieces};

/// A node that has sent nothing for this long is late. Others are then asked beside it.
const LATE_AFTER: Duration = Duration::from_millis(300);
/// How often a fetch looks for late nodes.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Puts chunks together from the forms on this node and on others.
pub(super) struct Assembler {
    pub(super) node: u64,
    pub(super) chunks: Arc<Chunks>,
    pub(super) blocking: Blocking,
    pub(super) ports: Arc<Ports>,
}

/// Something that a fetch has waited for. Chunks are named by their places among its searches.
enum Event {
    /// The answers of a node, as far as they came.
    Answered(u64, Vec<(usize, Ask)>, Vec<Bytes>),
    Decoded(Vec<(usize, Decoded)>),
}

/// For each node with open requests: their number, and when it last sent something.
#[derive(Default)]
struct Awaited(Mutex<BTreeMap<u64, (usize, Instant)>>);

impl Awaited {
    fn begin(&self, node: u64) {
        self.0.lock().entry(node).or_insert_with(|| (0, Instant::now())).0 += 1;
    }

    fn note_progress(&self, node: u64) {
        self.0.lock().entry(node).and_modify(|(_, heard_at)| *heard_at = Instant::now());
    }

    fn end(&self, node: u64) {
        let mut nodes = self.0.lock();
        nodes.entry(node).and_modify(|(requests, _)| *requests -= 1);
        nodes.retain(|_, (requests, _)| *requests > 0);
    }

    fn list_late(&self) -> BTreeSet<u64> {
        let nodes = self.0.lock();
        nodes
            .iter()
            .filter(|(_, (_, heard_at))| heard_at.elapsed() >= LATE_AFTER)
            .map(|(node, _)| *node)
            .collect()
    }
}

impl Assembler {
    /// Returns those of a few chunks that this node and the `others` can give, in any order.
    pub(super) async fn fetch(
        &self,
        placement: &Placement,
        others: &[u64],
        hashes: &[Hash],
    ) -> Vec<(Hash, Bytes)> {
        let mut searches = self.search_here(placement, others, hashes).await;
        let awaited = Awaited::default();
        let mut events = FuturesUnordered::new();
        while searches.iter().any(|search| search.chunk().is_none()) {
            let ready: Vec<_> = (0..)
                .zip(&mut searches)
                .filter_map(|(at, search)| Some((at, search.begin_decoding()?)))
                .collect();
            if !ready.is_empty() {
                let decode = move || ready.into_iter().map(|(at, parts)| (at, parts.decode())).collect();
                events.push(self.blocking.run(decode).map(Event::Decoded).boxed());
            }
            for (node, asks) in self.plan(&mut searches, &awaited.list_late()) {
                let wanted = asks.iter().map(|(at, ask)| (searches[*at].hash(), *ask)).collect();
                awaited.begin(node);
                events.push(self.ask(node, asks, wanted, &awaited).boxed());
            }
            match timeout(CHECK_INTERVAL, events.next()).await {
                Ok(None) => break,
                Ok(Some(event)) => self.note(event, &mut searches),
                Err(_) => {}
            }
        }
        awaited.list_late().into_iter().for_each(|node| self.ports.note_late(node));
        searches.iter().filter_map(|search| Some((search.hash(), search.chunk()?.clone()))).collect()
    }

    /// Begins each search with what this node has. Whatever it cannot read comes from others.
    async fn search_here(&self, placement: &Placement, others: &[u64], hashes: &[Hash]) -> Vec<Search> {
        let mut seen = BTreeSet::new();
        let begin = |hash: &Hash| Search::new(*hash, placement.forms_of(Shard::of(hash)), others);
        let mut searches: Vec<Search> = hashes.iter().filter(|hash| seen.insert(**hash)).map(begin).collect();
        let node = self.node;
        let chunks = self.chunks.clone();
        let read = move || {
            for search in &mut searches {
                let hash = search.hash();
                if let Ok(Some(chunk)) = chunks.get_checked(&hash) {
                    search.finish(chunk);
                    continue;
                }
                let pieces = Pieces(&chunks);
                let ids = pieces.forms(&hash).unwrap_or_default().iter().filter_map(|form| form.piece());
                ids.filter_map(|id| pieces.get(&hash, id).ok()?)
                    .for_each(|piece| search.add_piece(node, piece));
            }
            searches
        };
        self.blocking.run(read).await
    }

    /// Returns what to ask of each node now.
    fn plan(&self, searches: &mut [Search], late: &BTreeSet<u64>) -> BTreeMap<u64, Vec<(usize, Ask)>> {
        let is_late = |node| late.contains(&node);
        let is_silent = |node| self.ports.is_silent(node);
        let mut asks = BTreeMap::<u64, Vec<_>>::new();
        for (at, search) in searches.iter_mut().enumerate() {
            for (node, ask) in search.plan(&is_late, &is_silent) {
                asks.entry(node).or_default().push((at, ask));
            }
        }
        asks
    }

    async fn ask(
        &self,
        node: u64,
        asks: Vec<(usize, Ask)>,
        wanted: Vec<(Hash, Ask)>,
        awaited: &Awaited,
    ) -> Event {
        let answers = self.ports.read(node, &wanted, &|| awaited.note_progress(node)).await;
        awaited.end(node);
        Event::Answered(node, asks, answers)
    }

    fn note(&self, event: Event, searches: &mut [Search]) {
        match event {
            Event::Answered(node, asks, answers) => {
                let mut answers = answers.into_iter();
                for (at, ask) in asks {
                    if searches[at].note_answer(node, ask, answers.next()).is_err() {
                        self.ports.report(node, searches[at].hash(), None);
                    }
                }
            }
            Event::Decoded(results) => {
                for (at, decoded) in results {
                    let hash = searches[at].hash();
                    for (node, right) in searches[at].end_decoding(decoded) {
                        if node != self.node {
                            self.ports.report(node, hash, right);
                            continue;
                        }
                        let chunks = self.chunks.clone();
                        let blocking = self.blocking;
                        let check = move || match right {
                            Some(head) => Pieces(&chunks).compare(&hash, head.id, head.checksum),
                            None => chunks.suspect(&hash),
                        };
                        // If that fails, the scrub finds the piece.
                        tokio::spawn(async move { blocking.run(check).await.is_ok() });
                    }
                }
            }
        }
    }
}
