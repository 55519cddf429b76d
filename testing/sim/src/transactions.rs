//! Clients that change a few names in transactions, and read them one by one. These names have a history of their own.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};
use gossamer_client::{Client, Stored};
use gossamer_history::check::check_with_transactions;
use gossamer_history::perform::{self, Record};
use gossamer_history::{Call, Condition, Operation, Return, Transaction};
use gossamer_proto::level;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;

use crate::setup::Setup;
use crate::workload::{Phase, RunState};

const NAMES: [&str; 3] = ["files/set/a", "files/set/b", "files/set/c"];
/// Longest pause of a client between two operations.
const MAX_PAUSE_MS: u64 = 150;

/// What the clients of one run have done. A get is a transaction of one operation.
#[derive(Default)]
pub struct History(RefCell<Vec<Transaction>>);

/// A client at work.
pub struct Transactor {
    client: Client,
    state: Rc<RunState>,
    may_lack_level: bool,
    /// The last version seen of each name.
    seen: [Option<u64>; NAMES.len()],
}

impl Transactor {
    /// A client that has not seen anything yet.
    pub fn new(client: Client, state: Rc<RunState>, setup: &Setup) -> Self {
        let may_lack_level = setup.older || setup.highest < level::TRANSACTIONS;
        Transactor { client, state, may_lack_level, seen: Default::default() }
    }

    /// Works as long as the run is in [`Phase::Working`].
    pub async fn run(mut self, mut random: SmallRng) {
        self.state.working.set(self.state.working.get() + 1);
        self.state.reaches(Phase::Working).await;
        // A new cluster rises to its level only after it has formed.
        while !self.may_lack_level && self.state.phase.get() == Phase::Working && !self.has_level().await {
            tokio::time::sleep(Duration::from_millis(MAX_PAUSE_MS)).await;
        }
        while self.state.phase.get() == Phase::Working {
            let parts = self.draw(&mut random);
            self.perform(&parts).await;
            tokio::time::sleep(Duration::from_millis(random.random_range(1..MAX_PAUSE_MS))).await;
        }
        self.state.working.set(self.state.working.get() - 1);
    }

    /// Reads every name a last time, and judges the history.
    pub async fn check(mut self) -> Result<()> {
        for name in NAMES {
            let outcomes = self.perform(&[(name, Call::Get)]).await;
            ensure!(
                matches!(outcomes[..], [Return::Found { .. } | Return::Nothing]),
                "a get of {name} gives {outcomes:?}"
            );
        }
        Ok(check_with_transactions(&[], &self.state.transactions.0.borrow())?)
    }

    async fn has_level(&self) -> bool {
        let nodes = self.client.describe().await.map(|description| description.nodes).unwrap_or_default();
        nodes.iter().filter_map(|node| node.report.as_ref()).any(|report| report.level >= level::TRANSACTIONS)
    }

    /// Every transaction has a put with a condition. Otherwise one without an answer could apply at any time, and the search for an
    /// order would not end.
    fn draw(&self, random: &mut SmallRng) -> Vec<(&'static str, Call)> {
        let mut names: Vec<_> = NAMES.into_iter().zip(self.seen).collect();
        names.shuffle(random);
        if random.random() {
            return vec![(names[0].0, Call::Get)];
        }
        let unchanged = |seen: Option<u64>| seen.map_or(Condition::IfAbsent, Condition::IfVersion);
        let put = |condition| Call::Put { value: self.state.value(), condition };
        let mut parts = vec![(names[0].0, put(unchanged(names[0].1)))];
        for &(name, seen) in &names[1..random.random_range(2..=NAMES.len())] {
            let call = match random.random_range(0..6) {
                0 => Call::Delete,
                1 => Call::Require(unchanged(seen)),
                2 => put(unchanged(seen)),
                _ => put(Condition::None),
            };
            parts.push((name, call));
        }
        parts.shuffle(random);
        parts
    }

    async fn perform(&mut self, parts: &[(&str, Call)]) -> Vec<Return> {
        let called_at = self.state.moment();
        let outcomes = match parts {
            [(name, call)] => vec![perform::perform(&self.client, self, name, call).await],
            _ => perform::transact(&self.client, self, parts).await,
        };
        tracing::info!(?parts, back = ?outcomes, "transaction");
        let returned_at = self.state.moment();
        let mut operations = Transaction::new();
        for ((name, call), outcome) in parts.iter().cloned().zip(outcomes.clone()) {
            self.note(name, &call, &outcome);
            operations.push(Operation { name: name.to_owned(), call, outcome, called_at, returned_at });
        }
        self.state.transactions.0.borrow_mut().push(operations);
        outcomes
    }

    fn note(&mut self, name: &str, call: &Call, outcome: &Return) {
        let Some(place) = NAMES.iter().position(|known| *known == name) else { return };
        match (call, outcome) {
            (_, Return::Written(version) | Return::Found { version, .. }) => {
                self.seen[place] = Some(*version)
            }
            (_, Return::Nothing) | (Call::Delete, Return::Committed) => self.seen[place] = None,
            (_, Return::ConditionFailed) => self.state.counter.happened("transaction refused"),
            (Call::Put { .. }, Return::Unknown) => self.state.counter.happened("transaction in doubt"),
            _ => {}
        }
    }
}

impl Record for Transactor {
    fn stored(&self, stored: &Stored) {
        self.state.stored(stored);
    }

    fn is_full(&self) -> bool {
        self.state.is_full()
    }

    fn may_lack_transactions(&self) -> bool {
        self.may_lack_level
    }

    fn note_violation(&self, what: String) {
        self.state.note_violation(what);
    }
}
