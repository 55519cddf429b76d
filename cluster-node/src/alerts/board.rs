//! Who has the turn to send, and what the receivers were told, as far as this node knows.
//!
//! A node keeps the turn by claiming it from all other watching nodes in each round. Others claim it only when that has stopped, and the
//! lowest id then wins. No majority is needed, so each side of a cut has a sender. A far replica claims nothing: it sends only while it
//! reaches no watching node, as after a fire.

use std::time::Duration;

use gossamer_proto::limits::RPC;
use gossamer_proto::v1;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::ledger::Ledger;
use super::sent::SentMessages;
use super::time::Clock;

/// How often a watching node looks at the cluster.
pub(super) const ROUND_INTERVAL: Duration = Duration::from_secs(5);

/// The sender of a claim that only exchanges what the receivers were told.
const NO_SENDER: u64 = 0;

/// Shared by a node's rounds, its port for other nodes, and the leader's tasks.
pub(crate) struct AlertState {
    pub(super) clock: Clock,
    /// How long a claim holds, in real time. A round may wait for silent nodes.
    pub(super) lease: Duration,
    turn: Mutex<Turn>,
    ledger: Mutex<Ledger>,
    sent: Mutex<SentMessages>,
    /// Wakes the task that saves them.
    pub(super) sent_changed: Notify,
}

struct Turn {
    /// `None` after the start, while this node listens for a sender.
    holder: Option<u64>,
    until: Instant,
}

impl AlertState {
    /// `minute` is the real length of a minute.
    pub(crate) fn new(minute: Duration) -> AlertState {
        let clock = Clock::start(minute);
        let lease = clock.real(ROUND_INTERVAL) * 2 + RPC * 2;
        let turn = Mutex::new(Turn { holder: None, until: Instant::now() + lease });
        AlertState {
            clock,
            lease,
            turn,
            ledger: Mutex::default(),
            sent: Mutex::default(),
            sent_changed: Notify::new(),
        }
    }

    /// Answers the claim of another node.
    pub(crate) fn hear_claim(&self, claim: v1::AlertTurn) -> v1::AlertTurn {
        let claimant = claim.sender;
        self.merge(claim);
        let mut turn = self.turn.lock();
        let wins = Instant::now() >= turn.until || turn.holder.is_none_or(|holder| claimant <= holder);
        if wins && claimant != NO_SENDER {
            *turn = Turn { holder: Some(claimant), until: Instant::now() + self.lease };
        }
        let sender = turn.holder.unwrap_or(claimant);
        drop(turn);
        self.export(sender)
    }

    /// Takes the turn for this node, unless another has it. Returns the claim for the others.
    pub(super) fn make_claim(&self, own_id: u64) -> Option<v1::AlertTurn> {
        let mut turn = self.turn.lock();
        if Instant::now() < turn.until && turn.holder != Some(own_id) {
            return None;
        }
        *turn = Turn { holder: Some(own_id), until: Instant::now() + self.lease };
        drop(turn);
        Some(self.export(own_id))
    }

    /// Takes in the answers to this node's claim. Returns whether it has the turn.
    pub(super) fn hear_answers(&self, own_id: u64, answers: Vec<v1::AlertTurn>) -> bool {
        let is_granted = answers.iter().all(|answer| answer.sender == own_id);
        answers.into_iter().for_each(|answer| self.merge(answer));
        is_granted && self.turn.lock().holder == Some(own_id)
    }

    /// Returns what a far replica sends to the watching nodes in each round.
    pub(super) fn make_far_question(&self) -> v1::AlertTurn {
        self.export(NO_SENDER)
    }

    /// Takes in the answers to that. Returns whether this far replica has the turn.
    pub(super) fn hear_far_answers(&self, answers: Vec<v1::AlertTurn>) -> bool {
        let is_alone = answers.is_empty();
        answers.into_iter().for_each(|answer| self.merge(answer));
        is_alone
    }

    /// Why the last attempt at a receiver has failed. Empty if it has not.
    pub(crate) fn problem(&self, receiver: u64) -> String {
        self.ledger().told(receiver).attempt.problem.clone()
    }

    /// The last messages that receivers have accepted, the newest first.
    pub(crate) fn list_sent(&self) -> Vec<v1::SentAlert> {
        self.sent.lock().export()
    }

    pub(super) fn note_sent(&self, message: v1::SentAlert) {
        self.merge_sent([message]);
    }

    /// Takes in the messages that are saved already.
    pub(super) fn recall_sent(&self, messages: Vec<v1::SentAlert>) {
        self.sent.lock().merge(messages);
    }

    fn merge_sent(&self, messages: impl IntoIterator<Item = v1::SentAlert>) {
        if self.sent.lock().merge(messages) {
            self.sent_changed.notify_one();
        }
    }

    pub(super) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock()
    }

    /// Takes in what another node knows.
    fn merge(&self, other: v1::AlertTurn) {
        self.ledger().merge(other.receivers, self.clock.now());
        self.merge_sent(other.sent);
    }

    /// All that this node knows.
    fn export(&self, sender: u64) -> v1::AlertTurn {
        let receivers = self.ledger().export(self.clock.now());
        v1::AlertTurn { sender, receivers, sent: self.list_sent() }
    }
}
