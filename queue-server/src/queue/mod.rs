//! The two queues as a pure state machine without IO or a clock of its own. Messages to be sent are returned as
//! [`Effect`]s.
//!
//! # Layout
//! - [`task`]: a task; [`line`]: the tasks of one queue, and which one gives way when it is full; [`member`]: a node's credits
//! - [`submit`]: requests of clients; [`deliver`]: which node gets the next task; [`lease`]: answers, refusals and
//!   losses
//! - [`tick`]: timeouts; [`median`]: when a read counts as slow; [`pace`]: when a node counts as slow
//! - [`heartbeat`]: how often nodes send heartbeats; [`progress`]: whether tasks succeed; [`log`]: the log lines about a task
//!
//! # Invariants
//! - Every accepted task is answered exactly once, at the latest when its deadline has passed, unless its client cancels
//!   it or disconnects.
//! - A task has one lease, and a read may have a second one (a hedge). An answer under any other lease is dropped.
//! - An unanswered task without a lease waits in its line or is set aside until a certain time, so no task is lost.
//! - Both queues are bounded in items and in bytes. One source of tasks may fill a queue, but has to make room for other sources.

mod deliver;
mod heartbeat;
mod lease;
mod line;
mod log;
mod median;
mod member;
mod pace;
mod progress;
mod submit;
mod task;
mod tick;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use gossamer_proto::budget::Budget;
use gossamer_proto::limits::{LEADER_CREDITS, QUEUE_ITEMS, READ_CREDITS};
use gossamer_proto::trace::RequestIds;
use gossamer_proto::v1::Failure;
use gossamer_world::cgroup::memory_limit;
use gossamer_world::metrics::{Histogram, latencies};
use tokio::time::{Duration, Instant};

pub(crate) use heartbeat::HeartbeatInterval;
use lease::{Lease, Loss};
use line::Line;
use median::ServiceTimes;
use member::Member;
use progress::Progress;
pub(crate) use progress::failure_in;
pub use task::Submission;
use task::Task;

/// Id of a client's stream.
pub type ClientId = u64;
/// Id of a node's stream.
pub type SessionId = u64;
/// Number of a task, in the order of arrival.
pub(crate) type TaskId = u64;

/// Number of parked tasks that are kept for people to look at.
const MAX_PARKED: usize = 100;

/// One of the two queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Queue {
    /// Only the leader takes tasks from this queue.
    Leader,
    /// Any node that serves reads takes tasks from this queue.
    Read,
}

/// A message that has to be sent. The order must be kept.
#[derive(Debug)]
pub enum Effect {
    /// The only answer to a client's request.
    Answer {
        /// The client that gets the answer.
        client: ClientId,
        /// The client's number for the request.
        request: u64,
        /// The node's result, which is not decoded, or the reason why there is none.
        answer: Result<Bytes, Failure>,
        /// Whether a node that lost its lease may still carry out the change, whatever `answer` says.
        in_doubt: bool,
    },
    /// A task for a node.
    Assign {
        /// The session of the node.
        session: SessionId,
        /// The lease under which the node has to answer.
        lease: u64,
        /// The queue of the task.
        queue: Queue,
        /// Time until the client stops waiting.
        time_left: Duration,
        /// The requester: [`rights`](gossamer_proto::rights).
        by: u64,
        /// The task, which is not decoded.
        task: Bytes,
        /// The requests that the task belongs to.
        request_ids: RequestIds,
        /// Time since the task arrived.
        queued: Duration,
    },
    /// A lease has ended, so the node's answer would be dropped.
    Revoke {
        /// The session of the node.
        session: SessionId,
        /// The lease.
        lease: u64,
    },
    /// A new interval for the node's heartbeats.
    HeartbeatInterval {
        /// The session of the node.
        session: SessionId,
        /// Time between two heartbeats.
        every: Duration,
    },
}

/// Limits of each queue. [`Bounds::default`] uses [`QUEUE_ITEMS`] and the [`Budget`] of this process.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Maximum number of unanswered tasks in each queue.
    pub items: usize,
    /// Maximum bytes of unanswered tasks in each queue.
    pub bytes: usize,
}

impl Default for Bounds {
    fn default() -> Self {
        Bounds { items: QUEUE_ITEMS, bytes: Budget::within(memory_limit()).queue_bytes }
    }
}

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Tasks of the leader queue answered by a node.
    pub leader_answered: u64,
    /// Tasks of the read queue answered by a node.
    pub read_answered: u64,
    /// Tasks whose deadline passed.
    pub expired: u64,
    /// Leases that were lost and whose task returned to its line.
    pub redelivered: u64,
    /// Tasks that a node gave back without having started them.
    pub refused: u64,
    /// Reads that were assigned to a second node.
    pub hedged: u64,
    /// Answers that arrived after their lease had ended.
    pub late: u64,
    /// Tasks that were parked because they were lost too often.
    pub parked: u64,
    /// Tasks that were refused because the queue was full.
    pub full: u64,
    /// Bytes of accepted tasks.
    pub task_bytes: u64,
    /// Bytes of results that were relayed.
    pub outcome_bytes: u64,
}

/// Current state of one queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueStats {
    /// Number of tasks without a lease.
    pub queued: u64,
    /// Number of leases.
    pub leased: u64,
    /// Bytes of all unanswered tasks.
    pub bytes: u64,
}

/// Both queues, the nodes that serve them, and all leases.
pub struct Queues {
    bounds: Bounds,
    tasks: BTreeMap<TaskId, Task>,
    requests: BTreeMap<(ClientId, u64), TaskId>,
    deadlines: BTreeSet<(Instant, TaskId)>,
    aside: BTreeSet<(Instant, TaskId)>,
    leader: Line,
    read: Line,
    members: BTreeMap<SessionId, Member>,
    leases: BTreeMap<u64, Lease>,
    /// Leases that have ended. Used only while [`KnownBug::LateResultAccepted`] is switched on.
    over: BTreeMap<u64, TaskId>,
    /// The highest term for which leader credits were offered, and the node that offered them. If two nodes have won the
    /// same term, the one with the higher id leads (openraft's leader ids in their full form).
    newest_leader: (u64, u64),
    heartbeats: HeartbeatInterval,
    service: ServiceTimes,
    next_task: TaskId,
    next_lease: u64,
    next_turn: u64,
    counts: Counts,
    /// Indexed by [`Queue`].
    progress: [Progress; 2],
    /// Indexed by [`Queue`].
    durations: [Histogram; 2],
    parked: VecDeque<String>,
    effects: Vec<Effect>,
}

impl Queues {
    /// Creates empty queues. Lease ids contain a part of `boot_nonce`, to distinguish them from those of an earlier
    /// process.
    pub fn new(boot_nonce: u64, bounds: Bounds, now: Instant) -> Self {
        Queues {
            bounds,
            tasks: BTreeMap::new(),
            requests: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            aside: BTreeSet::new(),
            leader: Line::default(),
            read: Line::default(),
            members: BTreeMap::new(),
            leases: BTreeMap::new(),
            over: BTreeMap::new(),
            newest_leader: (0, 0),
            heartbeats: HeartbeatInterval::new(now),
            service: ServiceTimes::default(),
            next_task: 0,
            // 24 bits of the nonce, then a counter for 2^40 leases, which lasts eight months at 50,000 leases per
            // second.
            next_lease: (boot_nonce << 40) + 1,
            next_turn: 0,
            counts: Counts::default(),
            progress: Default::default(),
            durations: [latencies(), latencies()],
            parked: VecDeque::new(),
            effects: Vec::new(),
        }
    }

    /// Registers a node's session.
    pub fn connected(&mut self, session: SessionId, node: u64, now: Instant) {
        // A new session starts with frequent heartbeats.
        self.note_request(now);
        let turn = self.turn();
        self.members.insert(session, Member::new(node, turn, now));
    }

    /// Removes a session that broke. Its tasks go to other nodes at once.
    pub fn disconnected(&mut self, session: SessionId, now: Instant) {
        let Some(member) = self.members.remove(&session) else { return };
        for lease in member.read_leases.into_iter().chain(member.leader_leases) {
            self.lose(lease, Loss::Disconnected);
        }
        self.deliver(now);
    }

    /// Handles a node's heartbeat. Extends all leases that it lists, and those whose task may not have reached the node
    /// yet.
    pub fn heartbeat(&mut self, session: SessionId, leading: bool, leases: &[u64], now: Instant) {
        self.heard(session, now);
        if let Some(member) = self.members.get_mut(&session) {
            member.reports_leading = leading;
            let (named, lasts) = (leases.iter().collect::<BTreeSet<_>>(), self.heartbeats.lease());
            for id in member.read_leases.iter().chain(&member.leader_leases) {
                if let Some(lease) = self.leases.get_mut(id) {
                    lease.heartbeat(named.contains(id), now, lasts);
                }
            }
        }
        self.deliver(now);
    }

    /// Adds `count` credits for the read queue.
    pub fn offer_reads(&mut self, session: SessionId, count: u32, now: Instant) {
        self.heard(session, now);
        let turn = self.turn();
        if let Some(member) = self.members.get_mut(&session) {
            // A node that had no credits starts to wait now. Otherwise it keeps its place.
            if member.read_credits == 0 {
                member.turn = turn;
            }
            member.read_credits = member.read_credits.saturating_add(count).min(READ_CREDITS);
        }
        self.deliver(now);
    }

    /// Adds `count` credits for the leader queue, offered by the leader of `term`.
    pub fn offer_leading(&mut self, session: SessionId, count: u32, term: u64, now: Instant) {
        self.heard(session, now);
        let Some(node) = self.members.get(&session).map(|member| member.node) else { return };
        if (term, node) < self.newest_leader {
            return;
        }
        if (term, node) > self.newest_leader {
            self.newest_leader = (term, node);
            self.revoke_older_terms(session);
        }
        if let Some(member) = self.members.get_mut(&session) {
            member.is_leader = true;
            member.leader_credits = member.leader_credits.saturating_add(count).min(LEADER_CREDITS);
        }
        self.deliver(now);
    }

    /// Accepts the next leader whatever its term is. After a recovery the term may be lower, because the recovered node may have missed the
    /// last elections.
    pub fn begin_epoch(&mut self) {
        self.newest_leader = (0, 0);
    }

    /// Withdraws all credits that a node has offered for one queue.
    pub fn withdraw(&mut self, session: SessionId, queue: Queue, now: Instant) {
        self.heard(session, now);
        let Some(member) = self.members.get_mut(&session) else { return };
        match queue {
            Queue::Read => member.read_credits = 0,
            Queue::Leader => {
                member.leader_credits = 0;
                member.is_leader = false;
            }
        }
        self.deliver(now);
    }

    /// Returns the messages caused by the calls so far.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Returns the counters since the start.
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Returns how long tasks were in a queue until a node answered them, or their time ran out.
    pub(crate) fn durations(&self, queue: Queue) -> &Histogram {
        &self.durations[queue as usize]
    }

    fn note_duration(&self, id: TaskId, now: Instant) {
        if let Some(task) = self.tasks.get(&id) {
            self.durations(task.submission.queue).observe((now - task.arrived).as_secs_f64());
        }
    }

    /// Returns the current state of a queue.
    pub fn stats(&self, queue: Queue) -> QueueStats {
        let line = self.line(queue);
        let aside = self
            .aside
            .iter()
            .filter(|(_, id)| self.tasks.get(id).is_some_and(|t| t.submission.queue == queue));
        QueueStats {
            queued: (line.waiting.len() + aside.count()) as u64,
            leased: line.leased,
            bytes: line.bytes as u64,
        }
    }

    /// Returns the most recent parked tasks, oldest first, one line each.
    pub fn parked(&self) -> impl Iterator<Item = &str> {
        self.parked.iter().map(String::as_str)
    }

    /// Ends the leadership of all nodes except `successor`'s session, and revokes all leases of the leader queue. A node
    /// that leads again in a higher term also loses its leases from the lower one, because it no longer answers for
    /// them.
    fn revoke_older_terms(&mut self, successor: SessionId) {
        let mut over = Vec::new();
        for (session, member) in &mut self.members {
            member.is_leader = false;
            member.leader_credits = 0;
            if *session != successor {
                // Cleared until the node's next report says again that it leads, with the new term.
                member.reports_leading = false;
            }
            over.extend(member.leader_leases.iter().map(|lease| (*session, *lease)));
        }
        for (session, lease) in over {
            self.effects.push(Effect::Revoke { session, lease });
            self.lose(lease, Loss::NewLeader);
        }
    }

    fn heard(&mut self, session: SessionId, now: Instant) {
        if let Some(member) = self.members.get_mut(&session) {
            member.heard = now;
        }
    }

    fn turn(&mut self) -> u64 {
        self.next_turn += 1;
        self.next_turn
    }

    fn line(&self, queue: Queue) -> &Line {
        match queue {
            Queue::Leader => &self.leader,
            Queue::Read => &self.read,
        }
    }

    fn line_mut(&mut self, queue: Queue) -> &mut Line {
        match queue {
            Queue::Leader => &mut self.leader,
            Queue::Read => &mut self.read,
        }
    }
}
