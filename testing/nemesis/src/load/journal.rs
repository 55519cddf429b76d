//! The record of a run: its operations, and every violation that was seen.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gossamer_client::Stored;
use gossamer_history::check::{self, Rejection};
use gossamer_history::perform::Record;
use gossamer_history::{Operation, Return, Value};
use tokio::time::Instant;

/// A client may still report a full disk for this long after the disk has space again. No client retries for longer.
const FULL_DISK_GRACE_PERIOD: Duration = Duration::from_secs(60);
/// A handshake that was begun with the former token ends within this time.
const STALE_TOKEN_GRACE_PERIOD: Duration = Duration::from_secs(1);

/// The state that all clients of a run share.
pub struct Journal {
    begun: Instant,
    open: AtomicBool,
    history: Mutex<Vec<Operation>>,
    violations: Mutex<Vec<String>>,
    numbers: AtomicU64,
    value: AtomicU64,
    broken: AtomicUsize,
    despite: AtomicUsize,
    resumed: AtomicU64,
    /// Until when clients may report a full disk, in nanoseconds since the run began.
    full_until: AtomicU64,
    /// The same for a token that is refused.
    stale_token_until: AtomicU64,
}

/// How many operations ended in which way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Counts {
    /// Answered: done, or refused for a reason that the client can expect (no such file, condition not met).
    pub ok: usize,
    /// Failed, and certainly not applied.
    pub failed: usize,
    /// Failed, but perhaps applied.
    pub unknown: usize,
    /// Answered operations that began and ended while something was broken.
    pub despite: usize,
}

impl Journal {
    /// An empty record. The values that it gives out differ from those of other seeds.
    pub fn new(seed: u64) -> Self {
        Journal {
            begun: Instant::now(),
            open: AtomicBool::new(true),
            history: Mutex::default(),
            violations: Mutex::default(),
            numbers: AtomicU64::new(0),
            value: AtomicU64::new((seed & 0xffff) << 32),
            broken: AtomicUsize::new(0),
            despite: AtomicUsize::new(0),
            resumed: AtomicU64::new(0),
            full_until: AtomicU64::new(0),
            stale_token_until: AtomicU64::new(0),
        }
    }

    /// Whether the clients should keep working.
    pub fn is_open(&self) -> bool {
        self.open.load(Relaxed)
    }

    /// Tells the clients to stop.
    pub fn close(&self) {
        self.open.store(false, Relaxed);
    }

    /// Nanoseconds since the run began.
    pub fn moment(&self) -> u64 {
        self.begun.elapsed().as_nanos() as u64
    }

    /// The number of the next operation.
    pub fn next(&self) -> u64 {
        self.numbers.fetch_add(1, Relaxed)
    }

    /// A value that has never been written.
    pub fn value(&self) -> Value {
        self.value.fetch_add(1, Relaxed) + 1
    }

    /// Sets the number of faults in effect.
    pub fn set_broken(&self, count: usize) {
        self.broken.store(count, Relaxed);
    }

    /// The number of faults in effect.
    pub fn broken(&self) -> usize {
        self.broken.load(Relaxed)
    }

    /// Notes that a disk is full. Returns the value that [`Journal::forget_full`] needs to undo this.
    pub fn see_full(&self) -> u64 {
        self.full_until.swap(self.moment() + FULL_DISK_GRACE_PERIOD.as_nanos() as u64, Relaxed)
    }

    /// Undoes [`Journal::see_full`]: no disk was filled after all.
    pub fn forget_full(&self, before: u64) {
        self.full_until.store(before, Relaxed);
    }

    /// Runs the removal of a node. It replaces the token, and the clients are refused until they are given the new one.
    pub fn during_removal<T>(&self, remove: impl FnOnce() -> T) -> T {
        self.stale_token_until.store(u64::MAX, Relaxed);
        let outcome = remove();
        self.stale_token_until.store(self.moment() + STALE_TOKEN_GRACE_PERIOD.as_nanos() as u64, Relaxed);
        outcome
    }

    /// Bytes that interrupted uploads did not have to send again.
    pub fn resumed_bytes(&self) -> u64 {
        self.resumed.load(Relaxed)
    }

    /// All violations so far.
    pub fn violations(&self) -> Vec<String> {
        self.locked_violations().clone()
    }

    /// Records an operation; `before` is the number of faults in effect when it began.
    pub fn note(&self, operation: Operation, before: usize) {
        let answered = !matches!(operation.outcome, Return::Failed | Return::Unknown);
        if answered && before > 0 && self.broken() > 0 {
            self.despite.fetch_add(1, Relaxed);
        }
        self.operations().push(operation);
    }

    /// All operations so far.
    pub fn history(&self) -> Vec<Operation> {
        self.operations().clone()
    }

    /// Whether the history is linearizable.
    pub fn check(&self) -> Result<(), Rejection> {
        check::check(&self.operations())
    }

    /// Counts the operations by how they ended.
    pub fn counts(&self) -> Counts {
        let mut counts = Counts { despite: self.despite.load(Relaxed), ..Counts::default() };
        for operation in self.operations().iter() {
            match operation.outcome {
                Return::Failed => counts.failed += 1,
                Return::Unknown => counts.unknown += 1,
                _ => counts.ok += 1,
            }
        }
        counts
    }

    /// All names, with the number of operations on each.
    pub fn names(&self) -> BTreeMap<String, usize> {
        let mut names = BTreeMap::new();
        for operation in self.operations().iter() {
            *names.entry(operation.name.clone()).or_default() += 1;
        }
        names
    }

    fn operations(&self) -> MutexGuard<'_, Vec<Operation>> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn locked_violations(&self) -> MutexGuard<'_, Vec<String>> {
        self.violations.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Record for Journal {
    fn stored(&self, stored: &Stored) {
        self.resumed.fetch_add(stored.resumed_bytes, Relaxed);
    }

    fn is_full(&self) -> bool {
        self.moment() < self.full_until.load(Relaxed)
    }

    fn is_token_stale(&self) -> bool {
        self.moment() < self.stale_token_until.load(Relaxed)
    }

    fn note_violation(&self, what: String) {
        eprintln!("WRONG: {what}");
        self.locked_violations().push(what);
    }
}
