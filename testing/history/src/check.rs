//! Checks whether a history is linearizable, by Wing and Gong's search ("Testing and Verifying Concurrent Objects", 1993)
//! with Lowe's memoization ("Testing for linearizability", 2017): a configuration that was seen before is not searched again.
//!
//! Names are independent registers, so each is checked alone (linearizability is local: Herlihy and Wing, 1990). Names that transactions
//! connect are checked together, as one object on which a transaction is one step.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use crate::{Call, Condition, Name, Operation, Return, Transaction, Value};

/// Why a history is rejected.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum Rejection {
    /// No order of the operations explains the answers. Names that were checked together are joined by " and ".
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

/// Maximum steps of the search for one set of names. Each step stores 16 bytes.
const MAX_STEPS: u64 = 10_000_000;

/// Checks a history.
pub fn check(history: &[Operation]) -> Result<(), Rejection> {
    check_with_transactions(history, &[])
}

/// Checks a history in which the operations of each transaction have to take effect at one instant, or not at all.
pub fn check_with_transactions(history: &[Operation], transactions: &[Transaction]) -> Result<(), Rejection> {
    let all = || history.iter().map(std::slice::from_ref).chain(transactions.iter().map(Vec::as_slice));
    if all().flatten().all(|operation| matches!(operation.outcome, Return::Unknown | Return::Failed)) {
        return Err(Rejection::Vacuous);
    }
    let mut given = HashSet::new();
    for Operation { name, outcome, .. } in all().flatten() {
        if let Return::Written(version) = *outcome
            && !given.insert((name, version))
        {
            return Err(Rejection::VersionTwice { name: name.clone(), version });
        }
    }
    let steps: Vec<Step<'_>> = all().filter_map(Step::of).collect();
    connect_names(&steps).into_iter().try_for_each(|names| check_names(&names, &steps))
}

/// Operations that take effect at one instant.
struct Step<'a> {
    /// There is at least one. Either all have an answer, or none.
    operations: Vec<&'a Operation>,
    called_at: u64,
    /// None if there was no answer.
    returned_at: Option<u64>,
}

impl<'a> Step<'a> {
    /// Operations that certainly did not happen, and reads without an answer, put no constraint on the order.
    fn of(operations: &'a [Operation]) -> Option<Self> {
        let matters = |operation: &&Operation| match operation.outcome {
            Return::Failed => false,
            Return::Unknown => operation.call != Call::Get,
            _ => true,
        };
        let operations: Vec<&Operation> = operations.iter().filter(matters).collect();
        let first = *operations.first()?;
        let returned_at = (first.outcome != Return::Unknown).then_some(first.returned_at);
        Some(Step { operations, called_at: first.called_at, returned_at })
    }
}

/// Divides the names into the smallest sets of which no step touches two.
fn connect_names<'a>(steps: &[Step<'a>]) -> BTreeSet<BTreeSet<&'a str>> {
    let mut sets: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for step in steps {
        let mut joined: BTreeSet<&str> =
            step.operations.iter().map(|operation| operation.name.as_str()).collect();
        joined.extend(
            step.operations.iter().filter_map(|operation| sets.get(operation.name.as_str())).flatten(),
        );
        sets.extend(joined.iter().map(|name| (*name, joined.clone())));
    }
    sets.into_values().collect()
}

fn check_names(names: &BTreeSet<&str>, all: &[Step<'_>]) -> Result<(), Rejection> {
    let mut steps: Vec<&Step<'_>> =
        all.iter().filter(|step| names.contains(step.operations[0].name.as_str())).collect();
    // Steps are tried in the order of their answers, which is nearly the order in which they happened. Those without an
    // answer are tried last, because most histories need few of them or none.
    steps.sort_by_key(|step| {
        step.returned_at.map_or((true, step.called_at), |returned_at| (false, returned_at))
    });
    let names: Vec<&str> = names.iter().copied().collect();
    let earlier_equivalents = earlier_equivalents(&steps);
    let mut search = Search { names: &names, steps, earlier_equivalents, seen: HashSet::new(), tries: 0 };
    match search.run() {
        Some(true) => Ok(()),
        Some(false) => Err(Rejection::NotLinearizable(names.join(" and "))),
        None => Err(Rejection::TooLarge { name: names.join(" and "), steps: MAX_STEPS }),
    }
}

/// For each unanswered step, the index of the last earlier step that has the same observable effect. The search tries the later
/// one only after it has used the earlier one: if only one of them happened, it may as well have been the earlier.
fn earlier_equivalents(steps: &[&Step<'_>]) -> Vec<Option<usize>> {
    let operations = || steps.iter().flat_map(|step| &step.operations);
    let found = |operation: &&Operation| match operation.outcome {
        Return::Found { value, .. } => Some(value),
        _ => None,
    };
    let read: HashSet<Value> = operations().filter_map(found).collect();
    // Values that nobody has read cannot be told apart.
    let observable = |operation: &&Operation| match operation.call {
        Call::Put { value, .. } if read.contains(&value) => None,
        Call::Put { condition, .. } => Some((operation.name.clone(), Call::Put { value: 0, condition })),
        ref other => Some((operation.name.clone(), other.clone())),
    };
    let effect = |step: &&Step<'_>| match step.returned_at {
        None => step.operations.iter().map(observable).collect(),
        Some(_) => None,
    };
    let effects: Vec<Option<Vec<(Name, Call)>>> = steps.iter().map(effect).collect();
    let before = |at: usize| effects[..at].iter().rposition(|other| *other == effects[at]);
    (0..steps.len()).map(|at| effects[at].as_ref().and_then(|_| before(at))).collect()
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
    /// In the order of the registers.
    names: &'a [&'a str],
    steps: Vec<&'a Step<'a>>,
    earlier_equivalents: Vec<Option<usize>>,
    /// Hashes of the points that were reached: long enough that two never collide by chance.
    seen: HashSet<u128>,
    tries: u64,
}

/// A point of the search: the steps that are already linearized, and the resulting state of the registers.
struct Point {
    done: Vec<u64>,
    state: Vec<Register>,
    /// The next step to try from here.
    next: usize,
}

impl Search<'_> {
    /// Whether there is a linearization; None if the search became too large.
    fn run(&mut self) -> Option<bool> {
        let words = self.steps.len().div_ceil(64).max(1);
        let start = vec![Register { value: None, version: None, highest: 0 }; self.names.len()];
        let mut path = vec![Point { done: vec![0; words], state: start, next: 0 }];
        while let Some(point) = path.last_mut() {
            self.tries += 1;
            if self.tries > MAX_STEPS {
                return None;
            }
            // Steps without an answer may never have happened.
            let Some(horizon) = self.earliest_return(&point.done) else { return Some(true) };
            match self.candidate(point, horizon) {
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

    /// The time of the earliest answer among the steps that are not linearized yet. A step called later than that cannot come next.
    fn earliest_return(&self, done: &[u64]) -> Option<u64> {
        let waiting = self.steps.iter().enumerate().filter(|(index, _)| !is_done(done, *index));
        waiting.filter_map(|(_, step)| step.returned_at).min()
    }

    /// The next step that may follow at this point, and the state of the registers after it.
    fn candidate(&self, point: &mut Point, horizon: u64) -> Option<(usize, Vec<Register>)> {
        while let Some(step) = self.steps.get(point.next) {
            let index = point.next;
            point.next += 1;
            if step.called_at <= horizon
                && !is_done(&point.done, index)
                && self.earlier_equivalents[index].is_none_or(|other| is_done(&point.done, other))
                && let Some(state) = self.take_step(&point.state, step)
            {
                return Some((index, state));
            }
        }
        None
    }

    fn take_step(&self, before: &[Register], step: &Step<'_>) -> Option<Vec<Register>> {
        let mut after = before.to_vec();
        for operation in &step.operations {
            let place = self.names.iter().position(|name| *name == operation.name)?;
            after[place] = apply(&before[place], operation)?;
        }
        Some(after)
    }
}

fn fingerprint(done: &[u64], registers: &[Register]) -> u128 {
    let mut hasher = blake3::Hasher::new();
    for word in done {
        hasher.update(&word.to_le_bytes());
    }
    for state in registers {
        for number in
            [Some(state.highest), Some(u64::from(state.value.is_some())), state.value, state.version]
        {
            // `u64::MAX` stands for None: it is never a real version.
            hasher.update(&number.unwrap_or(u64::MAX).to_le_bytes());
        }
    }
    let mut first = [0; 16];
    hasher.finalize_xof().fill(&mut first);
    u128::from_le_bytes(first)
}

fn is_done(done: &[u64], index: usize) -> bool {
    done[index / 64] & (1 << (index % 64)) != 0
}

/// The state of the register after the operation; None if its answer contradicts the present state.
fn apply(state: &Register, operation: &Operation) -> Option<Register> {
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
        (Call::Require(condition), Return::Committed | Return::Unknown) => {
            condition_may_hold(state, *condition).then_some(*state)
        }
        (Call::Delete, Return::Committed) => {
            state.value.map(|_| Register { value: None, version: None, ..*state })
        }
        (Call::Put { condition, .. } | Call::Require(condition), Return::ConditionFailed) => {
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
