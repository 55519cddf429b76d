//! The rules of DRiP as a pure state machine: an event comes in, actions go out.
//!
//! A writer asks all nodes before it commits: its vote spreads through the mesh, and each node answers the peer that asked it first. A yes
//! locks nothing. A vote can block a competing one only while it is running, and only on its own writer's node. If two votes compete, all
//! nodes agree on which one gives way.
//!
//! # Layout
//! - [`event`], [`action`]: what comes in and goes out; [`message`]: what nodes send each other
//! - `writes`: the writes of this node's clients, and their votes; `votes`: the votes of other nodes
//! - `commits`: stores and relays committed entries; `peers`: tracks the peers that answer, and fetches entries that this node lacks
//!
//! # Invariants
//! - A node keeps the greatest version of each key that it has heard of.
//! - A node passes each version on only once, so no message circulates forever.
//! - A writer commits only if every peer that it asked says yes. Such a peer says yes only if every peer that it asked in turn does, too. A
//!   peer that is lost meanwhile counts as a no.
//! - Among the votes on one version of a key, the one with the highest priority gives way only to a commit, never to another vote.
//! - No IO, no clock and no randomness: the same events at the same times give the same actions.
//!
//! # What it does not guarantee
//! - That only one value is committed on a version if the mesh is split or a writer dies. The greater version remains everywhere.
//! - That merged meshes have room for everything: above twice the limits, an entry is not stored.

pub mod action;
mod commits;
pub mod event;
pub mod message;
mod peers;
mod votes;
mod writes;

use std::collections::BTreeMap;

use crate::entry::{Entry, Key, Version};
use crate::id::{NodeId, Run};
use crate::store::Store;
use peers::Peer;
use votes::Vote;
use writes::WriteQueue;

pub use action::{Action, Outcome};
pub use event::{Event, Timer, Write};
pub use message::{Entries, FloodId, Message, State, Status, Transaction};
pub use peers::MAX_PEERS;
pub use writes::{MAX_WAITING_WRITES, REQUEST_TIMEOUT_MS, VOTE_MS};

/// Maximum length of the entries of a commit as JSON, in bytes: what fits in a body of 64 KiB.
pub const MAX_COMMIT_BYTES: usize = 60 << 10;

/// The current time on both clocks.
#[derive(Clone, Copy, Debug, Default)]
pub struct Now {
    /// Milliseconds since some moment before the start; never goes back.
    pub ms: u64,
    /// The wall clock: milliseconds since 1970.
    pub unix_ms: u64,
}

/// One node of the mesh.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    node: NodeId,
    run: Run,
    /// The counter of the next message.
    counter: u64,
    store: Store,
    /// The peers that answer. A lost one is not in it.
    peers: BTreeMap<NodeId, Peer>,
    /// Whether a peer has sent all its entries since this node last had no peers.
    is_active: bool,
    /// The votes of others.
    votes: BTreeMap<FloodId, Vote>,
    /// The pending writes of clients, by key.
    write_queues: BTreeMap<Key, WriteQueue>,
    /// The versions that this node has committed and no other one has confirmed. They are not on disk yet, so a crash may lose them.
    unconfirmed: BTreeMap<Key, Version>,
}

impl Member {
    /// Starts a member with the entries that its disk has. `counter` is above all that this node has ever used.
    pub fn new(node: NodeId, run: Run, counter: u64, entries: Vec<Entry>, now: Now) -> Self {
        let mut store = Store::default();
        for entry in entries {
            if store.is_new(&entry) {
                store.put(now.ms, entry);
            }
        }
        Member {
            node,
            run,
            counter,
            store,
            peers: BTreeMap::new(),
            is_active: false,
            votes: BTreeMap::new(),
            write_queues: BTreeMap::new(),
            unconfirmed: BTreeMap::new(),
        }
    }

    /// Handles an event.
    pub fn on(&mut self, now: Now, event: Event) -> Vec<Action> {
        let mut actions = Vec::new();
        let out = &mut actions;
        self.store.expire(now.ms);
        match event {
            Event::Beat => {
                self.forget_votes(now);
                self.ask_late_peers(now, out);
            }
            Event::Heard(status) => self.heard(now, status, out),
            Event::Lost(peer) => self.lost(peer, out),
            Event::Received { from, message } => self.received(now, from, message, out),
            Event::Confirmed { entries } => self.confirmed(now, &entries, out),
            Event::Write(write) => self.write(now, write, out),
            Event::Woke(Timer::Retry(key)) => self.retry(now, &key, out),
            Event::Woke(Timer::VoteEnds(key, counter)) => self.end_vote(&key, counter, out),
            Event::Woke(Timer::RequestEnds(key, request)) => self.end_request(now, &key, request, out),
        }
        actions
    }

    fn received(&mut self, now: Now, from: NodeId, message: Message, out: &mut Vec<Action>) {
        match message {
            Message::Voting { flood, hops, entry } => self.asked(now, from, flood, hops, entry, out),
            Message::Answer { flood, yes } if flood.node == self.node => {
                self.answered(now, from, flood.counter, yes, out);
            }
            Message::Answer { flood, yes } => self.relay_answer(from, flood, yes, out),
            Message::Commit { flood, hops, transaction, entries } => {
                let onward = match transaction {
                    Transaction::Update => Some((flood, hops.saturating_add(1))),
                    // An active node passes on what a sync brings, because its other peers may lack it, too. A node that is not active only
                    // catches up with them.
                    Transaction::Sync { .. } => self.is_active.then(|| (self.next_flood(), 0)),
                };
                self.committed(now, from, &entries, onward, out);
                if transaction == (Transaction::Sync { complete: true }) {
                    self.synced(from);
                }
            }
            Message::Sync { buckets } => self.send_differing(now, from, buckets.as_deref(), out),
        }
    }

    /// What this node reports about itself.
    pub fn status(&self) -> Status {
        let state = if self.is_active {
            State::Active
        } else if self.peers.is_empty() {
            State::Inactive
        } else {
            State::Sync
        };
        Status { state, node: self.node, run: self.run, digest: self.store.digest() }
    }

    /// The entry of a key, even if it is a deleted one.
    pub fn get(&self, now: Now, key: &Key) -> Option<Entry> {
        self.store.get(now.ms, key)
    }

    /// Whether a commit of this entry would be new here.
    pub fn lacks(&self, entry: &Entry) -> bool {
        self.store.is_new(entry)
    }

    /// The entries with a value whose keys begin with `prefix`, in their order.
    pub fn list<'a>(&'a self, now: Now, prefix: &'a str) -> impl Iterator<Item = Entry> + 'a {
        self.store.list(now.ms, prefix).filter(|entry| entry.value.is_some())
    }

    /// The peers that answer, and what they said last.
    pub fn peers(&self) -> impl Iterator<Item = Status> + '_ {
        self.peers.values().map(|peer| peer.status)
    }

    /// Allocates the id for the next message of this node.
    fn next_flood(&mut self) -> FloodId {
        self.counter += 1;
        FloodId { node: self.node, counter: self.counter - 1 }
    }

    /// Sends a message to all peers except one.
    fn send_to_others(&self, except: Option<NodeId>, message: &Message, out: &mut Vec<Action>) {
        let others = self.peers.keys().copied().filter(|peer| Some(*peer) != except);
        out.extend(others.map(|to| Action::Send { to, message: message.clone() }));
    }
}
