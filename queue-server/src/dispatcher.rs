//! Connects sessions with the queues. One lock protects the pure state machine and the outboxes of all streams.
//!
//! The task that reads a message also handles it: it takes the lock, calls the queues, and puts the resulting
//! messages into outboxes, which never block. So a message passes through the queue server without a switch to
//! another tokio task, and messages leave in the order in which the queues decided.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::budget::Budget;
use gossamer_proto::identity::machine_key::PublicKey;
use gossamer_proto::identity::trust::Guests;
use gossamer_proto::limits::{LEADER_CREDITS, LEASE, QUEUE_BYTES, QUEUE_ITEMS, READ_CREDITS};
use gossamer_proto::v1::{self, Answer, Directory, Failure, FromNode, Hello, ToNode, from_node, to_node};
use gossamer_world::cgroup::memory_limit;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::config::Witness;
use crate::nodes::Nodes;
use crate::outbox::{Outbox, OutboxStream, outbox};
use crate::queue::{Bounds, ClientId, Effect, Queue, Queues, SessionId, Submission};

/// Maximum number of messages waiting for a node: all tasks that its credits allow, plus revocations and
/// directories.
const MAX_NODE_MESSAGES: usize = (LEADER_CREDITS + READ_CREDITS) as usize * 2 + 1024;
/// Maximum number of answers waiting for a client: one for each task that it can have in both queues.
const MAX_CLIENT_ANSWERS: usize = QUEUE_ITEMS * 2;

/// The state shared by all sessions, as described in the module documentation.
pub(crate) struct Dispatcher {
    state: Mutex<DispatcherState>,
    /// Signals that the queues are no longer idle.
    woken: Notify,
    boot_nonce: u64,
    /// The highest level that this queue server announces to nodes.
    highest: u32,
}

/// The state that the lock protects.
pub(crate) struct DispatcherState {
    pub(crate) queues: Queues,
    pub(crate) nodes: Nodes,
    sessions: BTreeMap<SessionId, (Outbox<ToNode>, CancellationToken)>,
    clients: BTreeMap<ClientId, Outbox<Answer>>,
    /// An upper bound on the bytes of answers that clients have not read yet. The exact sum is computed only when this exceeds the limit.
    unread: usize,
    max_unread: usize,
    witness: Option<Arc<dyn Witness>>,
    guests: Guests,
    access: watch::Sender<Option<v1::Access>>,
    /// The term of the leader that reported `access`.
    access_term: u64,
    next: u64,
}

impl Dispatcher {
    pub(crate) fn new(
        boot_nonce: u64,
        highest: u32,
        bounds: Bounds,
        witness: Option<Arc<dyn Witness>>,
        guests: Guests,
        access: watch::Sender<Option<v1::Access>>,
    ) -> Self {
        let now = Instant::now();
        let state = DispatcherState {
            queues: Queues::new(boot_nonce, bounds, now),
            nodes: Nodes::new(now),
            sessions: BTreeMap::new(),
            clients: BTreeMap::new(),
            unread: 0,
            max_unread: Budget::within(memory_limit()).unread_bytes,
            witness,
            guests,
            access,
            access_term: 0,
            next: 1,
        };
        Dispatcher { state: Mutex::new(state), woken: Notify::new(), boot_nonce, highest }
    }

    pub(crate) fn boot_nonce(&self) -> u64 {
        self.boot_nonce
    }

    /// Locks the state. Changes to the queues go through [`Dispatcher::update`] instead, which also sends their messages.
    pub(crate) fn lock(&self) -> MutexGuard<'_, DispatcherState> {
        self.state.lock()
    }

    /// Handles timeouts.
    pub(crate) fn tick(&self) {
        self.update(|state, now| state.queues.tick(now));
    }

    /// Returns as soon as [`Dispatcher::tick`] has to be called again.
    pub(crate) async fn wait_until_busy(&self) {
        while self.lock().queues.is_idle() {
            self.woken.notified().await;
        }
    }

    /// Notes that the state of the nodes is requested. Returns whether the nodes already send frequent heartbeats. If not, they will all
    /// have reported within [`BEAT`].
    ///
    /// [`BEAT`]: gossamer_proto::limits::BEAT
    pub(crate) fn note_request(&self) -> bool {
        self.update(|state, now| state.queues.note_request(now))
    }

    /// Registers a client's stream. `ended` is cancelled if the client does not read its answers.
    pub(crate) fn register_client(&self, ended: CancellationToken) -> (ClientId, OutboxStream<Answer>) {
        let (send, stream) = outbox(MAX_CLIENT_ANSWERS, QUEUE_BYTES, ended);
        let mut state = self.lock();
        let id = state.id();
        state.clients.insert(id, send);
        (id, stream)
    }

    /// Submits a client's task.
    pub(crate) fn submit(&self, client: ClientId, submission: Submission) {
        self.update(|state, now| {
            state.queues.note_request(now);
            state.queues.submit(client, submission, now);
        });
    }

    /// Submits a task that does not come from a client, without switching the nodes to frequent heartbeats. Nodes and the web page submit
    /// tasks all the time, so the heartbeats would never slow down.
    pub(crate) fn submit_unattended(&self, client: ClientId, submission: Submission) {
        self.update(|state, now| state.queues.submit(client, submission, now));
    }

    /// Cancels a client's request.
    pub(crate) fn cancel(&self, client: ClientId, request: u64) {
        self.update(|state, _| state.queues.cancel(client, request));
    }

    /// Answers an invalid request.
    pub(crate) fn reject(&self, client: ClientId, request: u64, failure: Failure) {
        self.lock().answer(client, request, Err(failure), false);
    }

    /// Removes a client whose stream ended.
    pub(crate) fn client_gone(&self, client: ClientId) {
        self.update(|state, _| {
            state.clients.remove(&client);
            state.queues.client_gone(client);
        });
    }

    /// Registers a node's stream. `ended` is cancelled if the node does not read, or when a newer stream
    /// replaces this one.
    pub(crate) fn register_node(
        &self,
        hello: Hello,
        key: Option<PublicKey>,
        ended: CancellationToken,
    ) -> Result<(SessionId, OutboxStream<ToNode>), Failure> {
        // The bytes of tasks are counted in their queue and only shared here.
        let (send, stream) = outbox(MAX_NODE_MESSAGES, QUEUE_BYTES * 4, ended.clone());
        let report = hello.report.unwrap_or_default();
        let (node, leading) = (report.id, report.leading);
        let id = self.update(|state, now| -> Result<SessionId, Failure> {
            let id = state.id();
            let older = state.nodes.hello(id, report, key, state.queues.heartbeat_interval(), now)?;
            if let Some(older) = older {
                state.end_session(older, now);
            }
            let welcome = v1::Welcome {
                boot_nonce: self.boot_nonce,
                lease_ms: LEASE.as_millis() as u64,
                level: self.highest,
            };
            send.push(ToNode { kind: Some(to_node::Kind::Welcome(welcome)) }, 0);
            send.push(ToNode { kind: Some(to_node::Kind::Directory(state.nodes.directory())) }, 0);
            state.broadcast_address(node);
            state.sessions.insert(id, (send, ended));
            state.queues.connected(id, node, now);
            state.queues.heartbeat(id, leading, &[], now);
            Ok(id)
        })?;
        Ok((id, stream))
    }

    /// Handles a node's message after its hello.
    pub(crate) fn heard(&self, session: SessionId, message: FromNode) -> Result<(), Failure> {
        let result = match &message.kind {
            Some(from_node::Kind::Done(done)) => Some(done.lease),
            _ => None,
        };
        self.update_for_result(result.map(|lease| (session, lease)), |state, now| {
            state.heard(session, message, now)
        })
    }

    /// Removes a node whose stream ended.
    pub(crate) fn node_gone(&self, session: SessionId) {
        self.update(|state, now| {
            state.nodes.gone(session);
            state.end_session(session, now);
        });
    }

    /// Forgets all nodes after a recovery. Nodes of the former epoch learn of the recovery when they say hello again.
    pub(crate) fn begin_epoch(&self) {
        self.update(|state, now| {
            let sessions: Vec<SessionId> = state.sessions.keys().copied().collect();
            sessions.into_iter().for_each(|session| state.end_session(session, now));
            (state.nodes, state.access_term) = (Nodes::new(now), 0);
            state.queues.begin_epoch();
        });
    }

    fn update<T>(&self, call: impl FnOnce(&mut DispatcherState, Instant) -> T) -> T {
        self.update_for_result(None, call)
    }

    /// Calls the queues and sends the resulting messages. `result` is the session and the lease if the call
    /// delivers a node's result.
    fn update_for_result<T>(
        &self,
        result: Option<(SessionId, u64)>,
        call: impl FnOnce(&mut DispatcherState, Instant) -> T,
    ) -> T {
        let mut state = self.lock();
        // Read under the lock, so that time never runs backwards for the queues.
        let now = Instant::now();
        let was_idle = state.queues.is_idle();
        let returned = call(&mut state, now);
        if was_idle && !state.queues.is_idle() {
            self.woken.notify_one();
        }
        let effects = state.queues.take_effects();
        if let Some(witness) = &state.witness {
            match result {
                Some((session, lease)) => witness.result(session, lease, &effects),
                None => witness.effects(&effects),
            }
        }
        effects.into_iter().for_each(|effect| state.perform(effect));
        returned
    }
}

impl DispatcherState {
    fn id(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    fn heard(&mut self, session: SessionId, message: FromNode, now: Instant) -> Result<(), Failure> {
        let queues = &mut self.queues;
        match message.kind {
            Some(from_node::Kind::Done(done)) => queues.done(session, done.lease, done.outcome, now),
            Some(from_node::Kind::Credit(credit)) => match credit.queue() {
                v1::Queue::LeaderQueue if credit.withdraw => queues.withdraw(session, Queue::Leader, now),
                v1::Queue::ReadQueue if credit.withdraw => queues.withdraw(session, Queue::Read, now),
                v1::Queue::LeaderQueue => queues.offer_leading(session, credit.count, credit.term, now),
                v1::Queue::ReadQueue => queues.offer_reads(session, credit.count, now),
                v1::Queue::Unspecified => {
                    return Err(Failure::new(v1::Code::Invalid, "credits for no queue"));
                }
            },
            Some(from_node::Kind::Refused(refused)) => {
                queues.refused(session, refused.lease, &refused.failure.unwrap_or_default(), now);
            }
            Some(from_node::Kind::Beat(beat)) => {
                let report = beat.report.unwrap_or_default();
                if report.leading {
                    // The leader's settings are current. An invalid token admits no guest.
                    self.guests.let_in(beat.guest_token.parse().ok());
                    // A former leader may not know yet that it was replaced.
                    if beat.access.is_some() && report.term >= self.access_term {
                        self.access_term = report.term;
                        self.access.send_replace(beat.access);
                    }
                }
                queues.heartbeat(session, report.leading, &beat.leases, now);
                let node = report.id;
                if self.nodes.heartbeat(session, report, now) {
                    self.broadcast_address(node);
                }
            }
            Some(from_node::Kind::Hello(_)) => return Err(Failure::new(v1::Code::Invalid, "a second hello")),
            // A kind of message that only newer versions know.
            None => {}
        }
        Ok(())
    }

    fn end_session(&mut self, session: SessionId, now: Instant) {
        if let Some((_, ended)) = self.sessions.remove(&session) {
            ended.cancel();
        }
        if let Some(witness) = &self.witness {
            witness.session_over(session);
        }
        self.queues.disconnected(session, now);
    }

    /// Sends this node's address to all nodes. Each has received the other addresses since its session began.
    fn broadcast_address(&self, node: u64) {
        let directory = Directory { peers: self.nodes.address(node).into_iter().collect() };
        for (outbox, _) in self.sessions.values() {
            outbox.push(ToNode { kind: Some(to_node::Kind::Directory(directory.clone())) }, 0);
        }
    }

    fn answer(&mut self, client: ClientId, request: u64, answer: Result<Bytes, Failure>, in_doubt: bool) {
        let Some(outbox) = self.clients.get(&client) else { return };
        let (outcome, failure) = match answer {
            Ok(outcome) => (outcome, None),
            Err(failure) => (Bytes::new(), Some(failure)),
        };
        let bytes = outcome.len();
        outbox.push(Answer { id: request, outcome, failure, in_doubt }, bytes);
        self.unread += bytes;
        if self.unread > self.max_unread {
            self.limit_unread();
        }
    }

    /// Sums the bytes of the answers that clients have not read yet. While the sum exceeds the limit, the client with the most is
    /// disconnected, and has to ask again.
    fn limit_unread(&mut self) {
        loop {
            self.unread = self.clients.values().map(Outbox::bytes).sum();
            let most = self.clients.iter().max_by_key(|(_, outbox)| outbox.bytes());
            let Some((client, outbox)) = most.filter(|_| self.unread > self.max_unread) else { return };
            tracing::warn!(
                client,
                bytes = outbox.bytes(),
                "disconnected, as too many answers wait for clients"
            );
            outbox.cut();
        }
    }

    fn perform(&mut self, effect: Effect) {
        let (session, kind, bytes) = match effect {
            Effect::Answer { client, request, answer, in_doubt } => {
                return self.answer(client, request, answer, in_doubt);
            }
            Effect::Assign { session, lease, queue, time_left, by, task, request_ids, queued } => {
                let queue = match queue {
                    Queue::Leader => v1::Queue::LeaderQueue,
                    Queue::Read => v1::Queue::ReadQueue,
                };
                let (bytes, time_left_ms) = (task.len(), time_left.as_millis() as u64);
                let queued_us = match request_ids.non_empty() {
                    Some(_) => u32::try_from(queued.as_micros()).unwrap_or(u32::MAX),
                    None => 0,
                };
                let request_ids = request_ids.encode();
                let assign =
                    v1::Assign { lease, queue: queue as i32, time_left_ms, task, by, request_ids, queued_us };
                (session, to_node::Kind::Assign(assign), bytes)
            }
            Effect::Revoke { session, lease } => {
                (session, to_node::Kind::Revoke(v1::Revoke { leases: vec![lease] }), 0)
            }
            Effect::HeartbeatInterval { session, every } => {
                (session, to_node::Kind::Rhythm(v1::Rhythm { beat_ms: every.as_millis() as u64 }), 0)
            }
        };
        if let Some((outbox, _)) = self.sessions.get(&session) {
            outbox.push(ToNode { kind: Some(kind) }, bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Clients that do not read their answers cannot fill the memory together: the client with the most unread bytes is disconnected.
    #[tokio::test]
    async fn answers_that_nobody_reads() {
        let dispatcher =
            Dispatcher::new(1, 1, Bounds::default(), None, Guests::default(), watch::Sender::new(None));
        let ended = [(); 3].map(|()| CancellationToken::new());
        let (clients, mut streams): (Vec<ClientId>, Vec<_>) =
            ended.iter().map(|ended| dispatcher.register_client(ended.clone())).unzip();
        let third = dispatcher.lock().max_unread / 3;
        for (client, bytes) in clients.into_iter().zip([third, third + 3, third]) {
            assert!(!ended.iter().any(CancellationToken::is_cancelled));
            dispatcher.lock().answer(client, 1, Ok(vec![0; bytes].into()), false);
        }
        assert_eq!(ended.each_ref().map(CancellationToken::is_cancelled), [false, true, false]);
        assert!(streams[1].next().await.is_none());
        assert_eq!(streams[2].next().await.unwrap().outcome.len(), third);
        assert_eq!(dispatcher.lock().unread, 2 * third);
    }
}
