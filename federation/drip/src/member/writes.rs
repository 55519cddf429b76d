//! Carries out the writes of this node's clients, one at a time for each key. A write repeats its vote until one succeeds.

use std::collections::{BTreeSet, VecDeque};

use super::{Action, Entries, Member, Message, Now, Outcome, Timer, Transaction, Write};
use crate::entry::{CLOCK_MAX, Entry, If, Key, Version};
use crate::id::NodeId;

/// How long a client waits for its write at most, in milliseconds.
pub const REQUEST_TIMEOUT_MS: u64 = 30_000;
/// How long a vote takes at most, in milliseconds.
pub const VOTE_MS: u64 = 10_000;
/// Maximum number of writes that wait at a node.
pub const MAX_WAITING_WRITES: usize = 1024;
/// Maximum back-off after the first failed vote, in milliseconds.
const FIRST_BACKOFF_MS: u64 = 400;
/// Maximum back-off after further failed votes, in milliseconds.
const LATER_BACKOFF_MS: u64 = 800;

/// The writes of one key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct WriteQueue {
    /// The first write is in progress, and the others wait for it.
    waiting: VecDeque<Write>,
    phase: Phase,
    /// Whether a vote for the first write has failed.
    has_failed: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
enum Phase {
    /// The next vote begins with [`Timer::Retry`].
    #[default]
    BackingOff,
    /// A vote is running. Only in this phase can the write block the votes of others.
    Asking {
        counter: u64,
        entry: Entry,
        /// The peers that have not answered.
        missing: BTreeSet<NodeId>,
    },
    /// The write was committed, and no peer has confirmed it yet.
    Committed(Version),
}

impl Member {
    /// A client writes.
    pub(super) fn write(&mut self, now: Now, write: Write, out: &mut Vec<Action>) {
        let (key, request) = (write.key.clone(), write.request);
        let waiting: usize = self.write_queues.values().map(|queue| queue.waiting.len()).sum();
        if !self.is_active || waiting >= MAX_WAITING_WRITES {
            let outcome = if self.is_active {
                Outcome::Busy
            } else if self.peers.is_empty() {
                Outcome::Alone
            } else {
                Outcome::Syncing
            };
            return out.push(Action::Answer { request, outcome });
        }
        let timer = Timer::RequestEnds(key.clone(), request);
        out.push(Action::Wake { timer, min_ms: REQUEST_TIMEOUT_MS, max_ms: REQUEST_TIMEOUT_MS });
        let queue = self.write_queues.entry(key.clone()).or_default();
        queue.waiting.push_back(write);
        if queue.waiting.len() == 1 {
            self.ask(now, &key, out);
        }
    }

    /// Begins a vote for the first write that can still succeed.
    fn ask(&mut self, now: Now, key: &Key, out: &mut Vec<Action>) {
        let entry = loop {
            let Some(write) = self.write_queues.get(key).and_then(|queue| queue.waiting.front()) else {
                self.write_queues.remove(key);
                return;
            };
            match self.propose(now, write) {
                Ok(entry) => break entry,
                Err(outcome) => self.answer_first(key, outcome, out),
            }
        };
        if !self.is_active {
            return self.back_off(key, out);
        }
        let flood = self.next_flood();
        let missing = self.peers.keys().copied().collect();
        if let Some(queue) = self.write_queues.get_mut(key) {
            queue.phase = Phase::Asking { counter: flood.counter, entry: entry.clone(), missing };
        }
        self.send_to_others(None, &Message::Voting { flood, hops: 0, entry }, out);
        let timer = Timer::VoteEnds(key.clone(), flood.counter);
        out.push(Action::Wake { timer, min_ms: VOTE_MS, max_ms: VOTE_MS });
    }

    /// Returns the entry that a write would store, or the reason why it fails.
    fn propose(&self, now: Now, write: &Write) -> Result<Entry, Outcome> {
        // An entry that has just expired here may still be on other nodes, so the new version has to be greater.
        let base = self.store.last_version(&write.key);
        let there = self.store.get(now.ms, &write.key);
        let visible = there.filter(|there| there.value.is_some()).map(|there| there.version);
        let is_met = match write.only_if {
            If::Any => true,
            If::Absent => visible.is_none(),
            If::Is(version) => visible == Some(version),
        };
        if !is_met {
            return Err(Outcome::Differs(visible));
        }
        let clock = now.unix_ms.max(base.map_or(0, |base| base.clock + 1)).min(CLOCK_MAX);
        let version = Version { clock, node: self.node };
        let (key, value) = (write.key.clone(), write.value.clone());
        // With a time to live of 0, other nodes would ignore the entry and keep the version before it.
        let ttl_ms = write.ttl_ms.map(|ttl_ms| ttl_ms.max(1));
        let entry = Entry { key, value, version, base, ttl_ms, age_ms: 0 };
        if Some(version) > base && self.store.has_room(&entry, 1) { Ok(entry) } else { Err(Outcome::Full) }
    }

    /// A peer has answered a vote of this node.
    pub(super) fn answered(
        &mut self,
        now: Now,
        from: NodeId,
        counter: u64,
        yes: bool,
        out: &mut Vec<Action>,
    ) {
        let asking = self.write_queues.iter_mut().find_map(|(key, queue)| match &mut queue.phase {
            Phase::Asking { counter: own, missing, .. } if *own == counter => Some((key.clone(), missing)),
            _ => None,
        });
        let Some((key, missing)) = asking else { return };
        if !missing.remove(&from) {
            return;
        }
        if !yes {
            self.back_off(&key, out);
        } else if missing.is_empty() {
            self.commit(now, &key, out);
        }
    }

    /// Stores the entry to which all nodes have agreed, in memory only. It is saved to disk once another node has it, too.
    fn commit(&mut self, now: Now, key: &Key, out: &mut Vec<Action>) {
        let Some(queue) = self.write_queues.get_mut(key) else { return };
        let Phase::Asking { entry, .. } = std::mem::take(&mut queue.phase) else { return };
        queue.phase = Phase::Committed(entry.version);
        self.unconfirmed.insert(key.clone(), entry.version);
        self.store.put(now.ms, entry.clone());
        // The commit gets a new counter. With that of the vote, it would look like a copy of the vote.
        let (flood, entries) = (self.next_flood(), [entry].into());
        let message = Message::Commit { flood, hops: 0, transaction: Transaction::Update, entries };
        self.send_to_others(None, &message, out);
    }

    /// A peer has these entries on its disk, or greater ones.
    pub(super) fn confirmed(&mut self, now: Now, entries: &Entries, out: &mut Vec<Action>) {
        for Entry { key, version, .. } in entries.iter() {
            if self.unconfirmed.get(key) != Some(version) {
                continue;
            }
            self.unconfirmed.remove(key);
            // If another entry has replaced this one, it came from another node and is saved already.
            let own = self.store.get(now.ms, key).filter(|stored| stored.version == *version);
            out.extend(own.map(|own| Action::Save([own].into())));
            if self.write_queues.get(key).is_some_and(|queue| queue.phase == Phase::Committed(*version)) {
                self.answer_first(key, Outcome::Written(*version), out);
                self.ask(now, key, out);
            }
        }
    }

    /// A newer version has come from elsewhere, and is stored.
    pub(super) fn overtaken(&mut self, now: Now, by: &Entry, out: &mut Vec<Action>) {
        let own = match self.write_queues.get(&by.key).map(|queue| &queue.phase) {
            Some(Phase::Committed(own)) => Some(*own),
            Some(Phase::Asking { .. }) => return self.back_off(&by.key, out),
            Some(Phase::BackingOff) | None => None,
        };
        if by.base > own && own.is_some() {
            // `by` is based on a version that is later than this node's write and has not arrived here yet. The confirmation of this node's
            // write is still on its way.
            return;
        }
        self.unconfirmed.remove(&by.key);
        if let Some(own) = own {
            // If `by` was written on top of this node's version, another node had received that version. Otherwise it may have reached no
            // other node, and it is replaced now.
            let was_known = by.base == Some(own);
            let outcome = if was_known { Outcome::Written(own) } else { Outcome::Unknown };
            self.answer_first(&by.key, outcome, out);
            self.ask(now, &by.key, out);
        }
    }

    /// Returns false if this node has a vote on the key with priority over that of `writer` on `base`. Otherwise gives up its own vote, if
    /// it has one.
    pub(super) fn gives_way(
        &mut self,
        key: &Key,
        base: Option<Version>,
        writer: NodeId,
        out: &mut Vec<Action>,
    ) -> bool {
        if let Some(Phase::Asking { entry, .. }) = self.write_queues.get(key).map(|queue| &queue.phase) {
            if priority(entry.base, self.node) > priority(base, writer) {
                return false;
            }
            self.back_off(key, out);
        }
        true
    }

    /// Gives up each vote for which the answer of this lost peer is missing, because it might have been a no.
    pub(super) fn fail_own_votes(&mut self, peer: NodeId, out: &mut Vec<Action>) {
        let has_asked = |queue: &WriteQueue| matches!(&queue.phase, Phase::Asking { missing, .. } if missing.contains(&peer));
        let asked = self.write_queues.iter().filter(|(_, queue)| has_asked(queue));
        let asked: Vec<Key> = asked.map(|(key, _)| key.clone()).collect();
        asked.iter().for_each(|key| self.back_off(key, out));
    }

    /// Gives up a vote that has taken too long.
    pub(super) fn end_vote(&mut self, key: &Key, ended: u64, out: &mut Vec<Action>) {
        let phase = self.write_queues.get(key).map(|queue| &queue.phase);
        if matches!(phase, Some(Phase::Asking { counter, .. }) if *counter == ended) {
            self.back_off(key, out);
        }
    }

    /// Gives up the running vote, if any, and begins another one after a random time.
    fn back_off(&mut self, key: &Key, out: &mut Vec<Action>) {
        let Some(queue) = self.write_queues.get_mut(key) else { return };
        queue.phase = Phase::BackingOff;
        let max_ms = if queue.has_failed { LATER_BACKOFF_MS } else { FIRST_BACKOFF_MS };
        queue.has_failed = true;
        out.push(Action::Wake { timer: Timer::Retry(key.clone()), min_ms: 0, max_ms });
    }

    /// Begins another vote after a back-off.
    pub(super) fn retry(&mut self, now: Now, key: &Key, out: &mut Vec<Action>) {
        if self.write_queues.get(key).is_some_and(|queue| queue.phase == Phase::BackingOff) {
            self.ask(now, key, out);
        }
    }

    /// Handles the timeout of a client's request.
    pub(super) fn end_request(&mut self, now: Now, key: &Key, ended: u64, out: &mut Vec<Action>) {
        let Some(queue) = self.write_queues.get_mut(key) else { return };
        match queue.waiting.iter().position(|write| write.request == ended) {
            Some(0) => {
                let is_sent = matches!(queue.phase, Phase::Committed(_));
                self.answer_first(key, if is_sent { Outcome::Unknown } else { Outcome::Late }, out);
                self.ask(now, key, out);
            }
            Some(place) => {
                queue.waiting.remove(place);
                out.push(Action::Answer { request: ended, outcome: Outcome::Late });
            }
            None => {}
        }
    }

    /// Answers the first write and makes room for the next one.
    fn answer_first(&mut self, key: &Key, outcome: Outcome, out: &mut Vec<Action>) {
        let Some(queue) = self.write_queues.get_mut(key) else { return };
        (queue.phase, queue.has_failed) = (Phase::BackingOff, false);
        let first = queue.waiting.pop_front();
        out.extend(first.map(|write| Action::Answer { request: write.request, outcome }));
    }
}

/// The priority of a vote: of two, the greater one wins. A vote on a newer version is greater. On the same version a hash decides, which
/// changes from version to version, so that no node always wins.
fn priority(base: Option<Version>, writer: NodeId) -> (Option<Version>, [u8; 32]) {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&base.map_or(0, |base| base.clock).to_le_bytes());
    hasher.update(&writer.0.to_le_bytes());
    (base, *hasher.finalize().as_bytes())
}
