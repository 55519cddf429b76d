//! With parity, the leader cuts each chunk of an upload, and sends every assignee its piece (ADR 145). It keeps the chunk in memory until
//! they have answered, and stores it whole only if their pieces would not survive a loss.
//!
//! An assignee delays uploads once, by [`LATE_AFTER`]. It is then *behind*: it gets the pieces for which its connections are free, and
//! nothing waits for it until it has taken one in time.
//!
//! # What it does not guarantee
//! - That a chunk is stored when its client gets the answer. The seal waits for it, and has it sent again if that has failed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::{Form, Quorum, Shard};
use gossamer_proto::v1::Placement;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use super::Port;
use super::forms::encode_piece;
use super::forward::Route;
use super::refusal::Refusal;
use super::sent_chunks::plain_mark;
use crate::fetch::{InFlightGuard, SendError};
use crate::spread::list_substitutes;
use crate::storage::copies::Stripe;
use crate::storage::extents::{Chunks, Pieces, Purpose};
use crate::storage::parity::Piece;

/// Number of pieces that travel to one node at a time, each on a connection of its own.
const PARALLEL_PIECES: usize = 4;
/// How much later than the first assignee the others may answer.
const LATE_AFTER: Duration = Duration::from_secs(1);
/// How long the first one may take after its last answer for any piece. The leader's own link may be the slow one, and a client waits
/// only a little longer.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

/// The state of the assignees, for all uploads.
#[derive(Default)]
pub(super) struct Assignees(Mutex<BTreeMap<u64, Arc<Assignee>>>);

struct Assignee {
    connections: Arc<Semaphore>,
    is_behind: AtomicBool,
    /// When it last took a piece.
    answered_at: Mutex<Instant>,
}

impl Assignees {
    fn get(&self, node: u64) -> Arc<Assignee> {
        let new = || Assignee {
            connections: Arc::new(Semaphore::new(PARALLEL_PIECES)),
            is_behind: false.into(),
            answered_at: Mutex::new(Instant::now()),
        };
        self.0.lock().entry(node).or_insert_with(|| Arc::new(new())).clone()
    }
}

/// A chunk from a client, on its way to its assignees.
pub(super) struct StripeWrite {
    pub(super) port: Arc<Port>,
    pub(super) route: Arc<Route>,
    pub(super) placement: Arc<Placement>,
    pub(super) hash: Hash,
    pub(super) purpose: Purpose,
    /// The permit for the chunk's memory.
    pub(super) room: Arc<OwnedSemaphorePermit>,
}

/// A chunk that is checked and cut. This node has stored its part.
struct Cut {
    chunk: Bytes,
    /// For the other nodes.
    pieces: Vec<(u64, Piece)>,
    /// The nodes that get whole copies instead, because too few assignees keep up.
    substitutes: Vec<u64>,
    /// What this node has stored.
    own: Option<Form>,
}

impl StripeWrite {
    /// Stores this node's part, and begins to send the others. `check` runs on a thread that may block, and returns the chunk if it
    /// matches its hash. Returns once enough earlier chunks of the upload have arrived.
    pub(super) async fn begin(
        self,
        check: impl FnOnce() -> Result<Bytes, Refusal> + Send + 'static,
    ) -> Result<(), Refusal> {
        let cut = self.cut(check).await?;
        let in_flight = self.port.config.holders.in_flight.begin(self.hash);
        self.port.config.holders.striped.note(plain_mark(&self.hash));
        let turn = self.route.take_turn().await;
        tokio::spawn(async move {
            self.deliver(cut, in_flight).await;
            drop(turn);
        });
        Ok(())
    }

    async fn cut(
        &self,
        check: impl FnOnce() -> Result<Bytes, Refusal> + Send + 'static,
    ) -> Result<Cut, Refusal> {
        let StripeWrite { hash, purpose, .. } = *self;
        let leader = self.leader();
        let mut assigned: Vec<(u64, Form)> = self.placement.forms_of(Shard::of(&hash)).collect();
        let expected: Vec<_> = assigned.iter().copied().filter(|(node, _)| self.keeps_up(*node)).collect();
        let substitutes = self.choose_substitutes(&expected);
        assigned.retain(|(node, _)| !substitutes.contains(node));
        let room = self.room.clone();
        let cut = move |chunks: &Chunks| {
            // The thread goes on if the client leaves, and so has to keep the permit.
            let _room = room;
            let chunk = check()?;
            let cut_one = |(node, form): (u64, Form)| Some((node, Piece::cut(&hash, &chunk, form.piece()?)));
            let mut pieces: Vec<(u64, Piece)> = assigned.into_iter().filter_map(cut_one).collect();
            let mut own = None;
            if let Some(at) = pieces.iter().position(|(node, _)| *node == leader) {
                let (_, piece) = pieces.remove(at);
                Pieces(chunks).put(hash, &piece, purpose)?;
                own = Some(Form::Piece(piece.head().id));
            } else if substitutes.contains(&leader) {
                chunks.put(hash, &chunk, purpose)?;
                own = Some(Form::Whole);
            }
            Ok(Cut { chunk, pieces, substitutes, own })
        };
        self.port.chunks(cut).await
    }

    async fn deliver(&self, Cut { chunk, pieces, substitutes, own }: Cut, _in_flight: InFlightGuard) {
        let (mut held, ()) = tokio::join!(self.send_all(pieces), self.forward(&chunk, &substitutes));
        held.extend(own.map(|form| (self.leader(), form)));
        held.extend(substitutes.iter().map(|node| (*node, Form::Whole)));
        let mut more = self.choose_substitutes(&held);
        more.retain(|node| !substitutes.contains(node));
        if more.contains(&self.leader()) {
            let StripeWrite { hash, purpose, .. } = *self;
            let whole = chunk.clone();
            if let Err(error) = self.port.chunks(move |chunks| chunks.put(hash, &whole, purpose)).await {
                tracing::info!(%hash, %error, "a chunk whose pieces have not arrived cannot be stored");
            }
        }
        self.forward(&chunk, &more).await;
    }

    /// Returns the nodes that should store whole copies beside these forms. If there are any, this node is the first, so that the seal
    /// has a source whatever becomes of the others.
    fn choose_substitutes(&self, held: &[(u64, Form)]) -> Vec<u64> {
        let quorum = Quorum::new(&self.placement, &[]);
        let mut stripe = Stripe::new(&self.placement, &quorum);
        held.iter().for_each(|(node, form)| stripe.add(*node, *form));
        if stripe.survives_loss() {
            return Vec::new();
        }
        let mut candidates = list_substitutes(&self.placement, self.leader(), Shard::of(&self.hash));
        candidates.retain(|node| self.keeps_up(*node));
        let mut chosen = stripe.choose_substitutes(&candidates).unwrap_or_default();
        if !chosen.contains(&self.leader()) {
            chosen.insert(0, self.leader());
        }
        chosen
    }

    async fn forward(&self, chunk: &Bytes, substitutes: &[u64]) {
        let others: Vec<u64> = substitutes.iter().copied().filter(|node| *node != self.leader()).collect();
        if !others.is_empty() {
            self.route.pass(self.hash, chunk, others).await;
        }
    }

    /// Returns the pieces that have arrived in time.
    async fn send_all(&self, pieces: Vec<(u64, Piece)>) -> Vec<(u64, Form)> {
        let mut awaited = Vec::new();
        let mut answers = FuturesUnordered::new();
        for (node, piece) in pieces {
            let connections = self.port.assignees.get(node).connections.clone();
            if self.keeps_up(node) {
                awaited.push(node);
                answers.push(async move {
                    let connection = connections.acquire_owned().await.expect("it is never closed");
                    let form = Form::Piece(piece.head().id);
                    (node, matches!(self.send(node, piece, connection).await, Ok(Ok(()))).then_some(form))
                });
            } else if !self.port.config.holders.ports().has_failed(node)
                && let Ok(connection) = connections.try_acquire_owned()
            {
                drop(self.send(node, piece, connection));
            }
        }
        let mut arrived = Vec::new();
        let mut deadline = Instant::now() + FIRST_ANSWER_TIMEOUT;
        loop {
            let (node, form) = match timeout_at(deadline, answers.next()).await {
                Ok(Some(answer)) => answer,
                Err(_)
                    if arrived.is_empty()
                        && let Some(later) = self.extend_deadline(&awaited) =>
                {
                    deadline = later;
                    continue;
                }
                Ok(None) | Err(_) => break,
            };
            awaited.retain(|other| *other != node);
            if let Some(form) = form {
                deadline = deadline.min(Instant::now() + LATE_AFTER);
                arrived.push((node, form));
            }
        }
        awaited
            .into_iter()
            .for_each(|node| self.port.assignees.get(node).is_behind.store(true, Ordering::Relaxed));
        arrived
    }

    /// Returns a later deadline if these nodes are busy with the pieces of earlier chunks.
    fn extend_deadline(&self, nodes: &[u64]) -> Option<Instant> {
        let answered_at =
            nodes.iter().map(|node| *self.port.assignees.get(*node).answered_at.lock()).max()?;
        Some(answered_at + FIRST_ANSWER_TIMEOUT).filter(|deadline| *deadline > Instant::now())
    }

    /// Sends a piece on a task of its own, which goes on if nobody waits for it.
    fn send(
        &self,
        node: u64,
        piece: Piece,
        connection: OwnedSemaphorePermit,
    ) -> tokio::task::JoinHandle<Result<(), SendError>> {
        let port = self.port.clone();
        let permits = (connection, self.room.clone());
        let body = encode_piece(self.hash, &piece, self.route.upload_id());
        tokio::spawn(async move {
            let began = Instant::now();
            let sent = port.config.holders.ports().post(node, "/piece", &body).await;
            drop(permits);
            let assignee = port.assignees.get(node);
            let is_behind = &assignee.is_behind;
            match &sent {
                Ok(()) => {
                    *assignee.answered_at.lock() = Instant::now();
                    port.config.peers.count_sent(piece.body().len());
                    is_behind.fetch_and(began.elapsed() >= LATE_AFTER, Ordering::Relaxed);
                }
                Err(error) if !is_behind.swap(true, Ordering::Relaxed) => {
                    tracing::info!(node, %error, "uploads no longer wait for the pieces of this node");
                }
                Err(_) => {}
            }
            sent
        })
    }

    fn keeps_up(&self, node: u64) -> bool {
        node == self.leader()
            || !(self.port.config.holders.ports().has_failed(node)
                || self.port.assignees.get(node).is_behind.load(Ordering::Relaxed))
    }

    fn leader(&self) -> u64 {
        self.port.config.view.borrow().id
    }
}
