//! Checks whether a history is linearizable, by Wing and Gong's search ("Testing and Verifying Concurrent Objects", 1993)
//! with Lowe's memoization ("Testing for linearizability", 2017): a configuration that was seen before is not searched again.
//!
//! Names are independent registers, so each is checked alone (linearizability is local: Herlihy and Wing, 1990).

use std::collections::{BTreeMap, HashSet};

use crate::{Call, Condition, Name, Operation, Return, Value};

/// Why a history is rejected.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum Rejection {
    /// No order of the operations explains the answers.
    #[error("the operations on {0:?} have no linearization")]
    NotLinearizable(Name),
    /// Two puts returned the same version.
    #[error("version {version} of {name:?} was given to two puts")]
    VersionTwice {
        /// The name.
        name: Name,
        /// The version.
        version: u64,
    },
    /// The search became too large. That counts as a failure, because nothing was proven.
    #[error("the operations on {name:?} need more than {steps} steps to check")]
    TooLarge {
        /// The name.
        name: Name,
        /// The number of steps that were allowed.
        steps: u64,
    },
    /// No operation succeeded: such a history proves nothing.
    #[error("no operation of the history succeeded")]
    Vacuous,
}

/// Maximum steps of the search for one name. Each step stores 16 bytes.
const MAX_STEPS: u64 = 10_000_000;

/// Checks a history.
pub fn check(history: &[Operation]) -> Result<(), Rejection> {
    let ok = |outcome: &Return| !matches!(outcome, Return::Unknown | Return::Failed);
    if !history.iter().any(|operation| ok(&operation.outcome)) {
        return Err(Rejection::Vacuous);
    }
    let mut names: BTreeMap<&Name, Vec<&Operation>> = BTreeMap::new();
    for operation in history {
        names.entry(&operation.name).or_default().push(operation);
    }
    names.into_iter().try_for_each(|(name, operations)| check_name(name, operations))
}

fn check_name(name: &Name, operations: Vec<&Operation>) -> Result<(), Rejection> {
    let mut given = HashSet::new();
    for operation in &operations {
        if let Return::Written(version) = operation.outcome
            && !given.insert(version)
        {
            return Err(Rejection::VersionTwice { name: name.clone(), version });
        }
    }
    // Operations that certainly did not happen, and reads without an answer, put no constraint on the order.
    let matters = |operation: &&&Operation| match operation.outcome {
        Return::Failed => false,
        Return::Unknown => operation.call != Call::Get,
        _ => true,
    };
    let mut operations: Vec<&Operation> = operations.iter().filter(matters).copied().collect();
    // Operations are tried in the order of their answers, which is nearly the order in which they happened. Those without an
    // answer are tried last, because most histories need few of them or none.
    operations.sort_by_key(|operation| match operation.outcome {
        Return::Unknown => (true, operation.called_at),
        _ => (false, operation.returned_at),
    });
    let earlier_equivalents = earlier_equivalents(&operations);
    let mut search = Search { operations, earlier_equivalents, seen: HashSet::new(), steps: 0 };
    match search.run() {
        Some(true) => Ok(()),
        Some(false) => Err(Rejection::NotLinearizable(name.clone())),
        None => Err(Rejection::TooLarge { name: name.clone(), steps: MAX_STEPS }),
    }
}

/// For each unanswered operation, the index of the last earlier operation that has the same observable effect. The search tries the later
/// one only after it has used the earlier one: if only one of them happened, it may as well have been the earlier.
fn earlier_equivalents(operations: &[&Operation]) -> Vec<Option<usize>> {
    let kind = |operation: &Operation| match (&operation.call, &operation.outcome) {
        (Call::Delete, Return::Unknown) => Some(None),
        (Call::Put { value, condition }, Return::Unknown) if !is_read(operations, *value) => {
            Some(Some(*condition))
        }
        _ => None,
    };
    let kinds: Vec<Option<Option<Condition>>> = operations.iter().map(|operation| kind(operation)).collect();
    let before = |at: usize| kinds[..at].iter().rposition(|other| *other == kinds[at]);
    (0..operations.len()).map(|at| kinds[at].and_then(|_| before(at))).collect()
}

fn is_read(operations: &[&Operation], wanted: Value) -> bool {
    let reads = |outcome: &Return| matches!(outcome, Return::Found { value, .. } if *value == wanted);
    operations.iter().any(|operation| reads(&operation.outcome))
}

/// The content of a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Register {
    value: Option<Value>,
    /// The version of the value; unknown if the put that wrote it got no answer and no client has read it.
    version: Option<u64>,
    /// The highest version seen so far, because versions only grow.
    highest: u64,
}

struct Search<'a> {
    operations: Vec<&'a Operation>,
    earlier_equivalents: Vec<Option<usize>>,
    /// Hashes of the points that were reached: long enough that two never collide by chance.
    seen: HashSet<u128>,
    steps: u64,
}

/// A point of the search: the operations that are already linearized, and the resulting state of the register.
struct Point {
    done: Vec<u64>,
    state: Register,
    /// The next operation to try from here.
    next: usize,
}

impl Search<'_> {
    /// Whether there is a linearization; None if the search became too large.
    fn run(&mut self) -> Option<bool> {
        let words = self.operations.len().div_ceil(64).max(1);
        let start = Register { value: None, version: None, highest: 0 };
        let mut path = vec![Point { done: vec![0; words], state: start, next: 0 }];
        while let Some(point) = path.last_mut() {
            self.steps += 1;
            if self.steps > MAX_STEPS {
                return None;
            }
            if is_complete(&self.operations, &point.done) {
                return Some(true);
            }
            let horizon = earliest_return(&self.operations, &point.done);
            match candidate(&self.operations, &self.earlier_equivalents, point, horizon) {
                None => {
                    path.pop();
                }
                Some((index, state)) => {
                    let mut done = point.done.clone();
                    done[index / 64] |= 1 << (index % 64);
                    if self.seen.insert(fingerprint(&done, &state)) {
                        path.push(Point { done, state, next: 0 });
                    }
                }
            }
        }
        Some(false)
    }
}

fn fingerprint(done: &[u64], state: &Register) -> u128 {
    let mut hasher = blake3::Hasher::new();
    for word in done.iter().chain(&[state.highest, u64::from(state.value.is_some())]) {
        hasher.update(&word.to_le_bytes());
    }
    for number in [state.value, state.version] {
        // `u64::MAX` stands for None: it is never a real version.
        hasher.update(&number.unwrap_or(u64::MAX).to_le_bytes());
    }
    let mut first = [0; 16];
    hasher.finalize_xof().fill(&mut first);
    u128::from_le_bytes(first)
}

fn is_done(done: &[u64], index: usize) -> bool {
    done[index / 64] & (1 << (index % 64)) != 0
}

/// Whether every answered operation is linearized. Those without an answer may never have happened.
fn is_complete(operations: &[&Operation], done: &[u64]) -> bool {
    operations.iter().enumerate().all(|(index, it)| it.outcome == Return::Unknown || is_done(done, index))
}

/// The time of the earliest answer among the operations that are not linearized yet. An operation called later than that cannot come next.
fn earliest_return(operations: &[&Operation], done: &[u64]) -> u64 {
    let waiting = operations.iter().enumerate().filter(|(index, _)| !is_done(done, *index));
    let answered = waiting.filter(|(_, operation)| operation.outcome != Return::Unknown);
    answered.map(|(_, operation)| operation.returned_at).min().unwrap_or(u64::MAX)
}

/// The next operation that may follow at this point, and the state of the register after it.
fn candidate(
    operations: &[&Operation],
    earlier_equivalents: &[Option<usize>],
    point: &mut Point,
    horizon: u64,
) -> Option<(usize, Register)> {
    while let Some(operation) = operations.get(point.next) {
        let index = point.next;
        point.next += 1;
        if operation.called_at <= horizon
            && !is_done(&point.done, index)
            && earlier_equivalents[index].is_none_or(|other| is_done(&point.done, other))
            && let Some(state) = step(&point.state, operation)
        {
            return Some((index, state));
        }
    }
    None
}

/// The state of the register after the operation; None if its answer contradicts the present state.
fn step(state: &Register, operation: &Operation) -> Option<Register> {
    match (&operation.call, &operation.outcome) {
        (Call::Put { value, condition }, Return::Written(version)) => {
            let grows = *version > state.highest;
            let written = Register { value: Some(*value), version: Some(*version), highest: *version };
            (grows && condition_may_hold(state, *condition)).then_some(written)
        }
        (Call::Put { value, condition }, Return::Unknown) => {
            let written = Register { value: Some(*value), version: None, highest: state.highest };
            condition_may_hold(state, *condition).then_some(written)
        }
        (Call::Put { condition, .. }, Return::ConditionFailed) => {
            condition_may_fail(state, *condition).then_some(*state)
        }
        (Call::Get, Return::Nothing) | (Call::Delete, Return::Nothing) => {
            state.value.is_none().then_some(*state)
        }
        (Call::Get, Return::Found { version, value }) => {
            let same = state.value == Some(*value) && may_have_version(state, *version);
            let highest = state.highest.max(*version);
            same.then_some(Register { version: Some(*version), highest, ..*state })
        }
        (Call::Delete, Return::Removed(version)) => {
            let there = state.value.is_some() && may_have_version(state, *version);
            there.then_some(Register { value: None, version: None, highest: state.highest.max(*version) })
        }
        (Call::Delete, Return::Unknown) => {
            Some(Register { value: None, version: None, highest: state.highest })
        }
        _ => None,
    }
}

/// Whether the register may have this version.
fn may_have_version(state: &Register, version: u64) -> bool {
    match state.version {
        Some(known) => known == version,
        None => version > state.highest,
    }
}

fn condition_may_hold(state: &Register, condition: Condition) -> bool {
    match condition {
        Condition::None => true,
        Condition::IfAbsent => state.value.is_none(),
        Condition::IfVersion(version) => state.value.is_some() && may_have_version(state, version),
    }
}

/// Whether the condition may fail. This is not the opposite of [`condition_may_hold`] while the version is unknown.
fn condition_may_fail(state: &Register, condition: Condition) -> bool {
    match condition {
        Condition::None => false,
        Condition::IfAbsent => state.value.is_some(),
        Condition::IfVersion(version) => state.value.is_none() || state.version != Some(version),
    }
}
