//! What clients do, and the record of it.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use gossamer_client::{Client, Stored};
use gossamer_history::perform::{self, Record};
use gossamer_history::{Call, Condition, Name, Operation, Return, Value};
use rand::RngExt;
use rand::rngs::SmallRng;

use crate::coverage::Counter;

/// Names in use: few, so that clients compete for them.
pub const NAMES: [&str; 5] = ["files/a", "files/b", "files/c", "other/d", "other/ä e"];
/// A client may still report a full disk for this long after the disk has space again. No client retries for longer.
const FULL_DISK_GRACE_PERIOD: Duration = Duration::from_secs(20);

/// The phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// The cluster is forming.
    Founding,
    /// Clients work while faults happen.
    Working,
    /// All faults are over, and the clients finish.
    Repaired,
    /// All checks are done.
    Over,
}

/// The state that all parts of a run share.
pub struct RunState {
    /// The present phase.
    pub phase: Cell<Phase>,
    /// Number of faults in effect.
    pub broken: Cell<usize>,
    /// Number of answered operations that began and ended while something was broken.
    pub despite: Cell<usize>,
    /// Number of clients that are still working.
    pub working: Cell<usize>,
    /// The operations of all clients.
    pub history: RefCell<Vec<Operation>>,
    /// Log indexes that were acknowledged, but not yet checked on the disks.
    pub acknowledged: RefCell<Vec<u64>>,
    /// Whether clients may report a full disk: one is full, or was a moment ago.
    pub full: Cell<bool>,
    full_until: Cell<Duration>,
    /// What the mounts know.
    pub mounts: crate::mounts::Observed,
    /// What the clients with transactions have done.
    pub transactions: crate::transactions::History,
    /// What the judge wants done to the machines, before the next step.
    pub orders: RefCell<Vec<crate::takeover::Order>>,
    /// Counts events for the coverage.
    pub counter: Counter,
    /// Answers that no fault explains, and all other violations.
    pub violations: RefCell<Vec<String>>,
    /// A logical clock that ticks at each call and each answer. It can serve as the time because the simulation has one thread, on which
    /// events happen in a definite order.
    moment: Cell<u64>,
    value: Cell<Value>,
}

impl RunState {
    /// The state at the start of a run.
    pub fn new(clients: usize, counter: Counter) -> Self {
        RunState {
            phase: Cell::new(Phase::Founding),
            broken: Cell::new(0),
            despite: Cell::new(0),
            working: Cell::new(clients),
            history: RefCell::default(),
            acknowledged: RefCell::default(),
            full: Cell::new(false),
            full_until: Cell::new(Duration::ZERO),
            counter,
            violations: RefCell::default(),
            mounts: Default::default(),
            transactions: Default::default(),
            orders: RefCell::default(),
            moment: Cell::new(0),
            value: Cell::new(0),
        }
    }

    /// Waits until the run has reached this phase.
    pub async fn reaches(&self, phase: Phase) {
        while self.phase.get() < phase {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Notes whether a disk is full. Answers to requests from that time may arrive later.
    pub fn see_full(&self, full: bool, now: Duration) {
        if full {
            self.full_until.set(now + FULL_DISK_GRACE_PERIOD);
        }
        self.full.set(now < self.full_until.get());
    }

    /// Advances the logical clock, and returns its time.
    pub fn moment(&self) -> u64 {
        self.moment.set(self.moment.get() + 1);
        self.moment.get()
    }

    /// A value that has never been written.
    pub fn value(&self) -> Value {
        self.value.set(self.value.get() + 1);
        self.value.get()
    }
}

impl Record for RunState {
    fn stored(&self, stored: &Stored) {
        self.acknowledged.borrow_mut().push(stored.version);
        if stored.resumed_bytes > 0 {
            self.counter.happened("upload resumed");
        }
    }

    fn is_full(&self) -> bool {
        self.full.get()
    }

    fn note_violation(&self, what: String) {
        tracing::error!(what, "wrong");
        self.violations.borrow_mut().push(what);
    }
}

/// A client at work, with what it has seen last.
pub struct Worker {
    /// The client.
    pub client: Client,
    /// The state of the run.
    pub state: Rc<RunState>,
    /// Decides what the client does.
    pub random: SmallRng,
    /// Its longest pause between two operations, milliseconds.
    pause_ms: u64,
    /// The name and value of the last put without an answer. It is repeated, and its chunks need not be uploaded again.
    again: Option<(usize, Value)>,
    /// The last version seen of each name.
    seen: [Option<u64>; NAMES.len()],
}

impl Worker {
    /// A client that has not seen anything yet.
    pub fn new(client: Client, state: Rc<RunState>, random: SmallRng, pause_ms: u64) -> Self {
        Worker { client, state, random, pause_ms, again: None, seen: Default::default() }
    }

    /// Works as long as the run is in [`Phase::Working`].
    pub async fn run(mut self) {
        self.state.reaches(Phase::Working).await;
        while self.state.phase.get() == Phase::Working {
            let (name, call) = match self.again.take() {
                Some((name, value)) => (name, Call::Put { value, condition: Condition::None }),
                None => {
                    let name = self.random.random_range(0..NAMES.len());
                    (name, self.draw(name))
                }
            };
            let outcome = perform(&self.client, &self.state, NAMES[name], call.clone()).await;
            match outcome {
                Return::Written(version) | Return::Found { version, .. } => self.seen[name] = Some(version),
                Return::Removed(_) | Return::Nothing => self.seen[name] = None,
                Return::Unknown => {
                    if let Call::Put { value, .. } = call {
                        self.again = Some((name, value));
                    }
                }
                // A failed put is not repeated: its value must never be seen, and writing it again would hide such a violation.
                Return::Failed | Return::ConditionFailed | Return::Committed => {}
            }
            let pause = Duration::from_millis(self.random.random_range(1..self.pause_ms));
            tokio::time::sleep(pause).await;
        }
        self.state.working.set(self.state.working.get() - 1);
    }

    fn draw(&mut self, name: usize) -> Call {
        let condition = match (self.random.random_range(0..100), self.seen[name]) {
            (0..25, _) => Condition::None,
            (25..40, _) => Condition::IfAbsent,
            (40..60, Some(version)) => Condition::IfVersion(version),
            (60..70, _) => return Call::Delete,
            _ => return Call::Get,
        };
        Call::Put { value: self.state.value(), condition }
    }
}

/// Performs one operation and records it.
pub async fn perform(client: &Client, state: &RunState, name: &str, call: Call) -> Return {
    let (called_at, before) = (state.moment(), state.broken.get());
    let outcome = perform::perform(client, state, name, &call).await;
    tracing::info!(name, ?call, back = ?outcome, "operation");
    if before > 0 && state.broken.get() > 0 && !matches!(outcome, Return::Failed | Return::Unknown) {
        state.despite.set(state.despite.get() + 1);
    }
    let operation = Operation {
        name: Name::from(name),
        call,
        outcome: outcome.clone(),
        called_at,
        returned_at: state.moment(),
    };
    state.history.borrow_mut().push(operation);
    outcome
}
