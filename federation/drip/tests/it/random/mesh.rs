//! A few members with disks, on a network that delays messages and loses links.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_drip::entry::{Entry, If, Key, Value, Version};
use gossamer_drip::id::{NodeId, Run};
use gossamer_drip::member::{Action, Event, Member, Message, Now, Outcome, Status, Write};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

/// Time between two heartbeats, and the timeout of a call.
const SECOND_MS: u64 = 1000;

#[allow(clippy::large_enum_variant, reason = "nearly all are events of members")]
enum Scheduled {
    Beat,
    Heartbeat { from: usize },
    Member(Event),
}

#[derive(Default)]
struct Node {
    /// None while it is off.
    member: Option<Member>,
    /// Counts the node's starts. Events that were in transit to an earlier run never arrive.
    run: u64,
    /// What was saved, and when.
    disk: BTreeMap<Key, (u64, Entry)>,
}

pub(super) struct Mesh {
    pub(super) random: SmallRng,
    now_ms: u64,
    /// Scheduled events by time and sequence number, each with its node and that node's run.
    due: BTreeMap<(u64, u64), (usize, u64, Scheduled)>,
    planned: u64,
    nodes: Vec<Node>,
    /// The links that do not work.
    broken: BTreeSet<(usize, usize)>,
    requests: u64,
    /// The answers that the test has not taken yet.
    pub(super) answers: BTreeMap<u64, Outcome>,
}

impl Mesh {
    /// Starts nodes that are all linked to each other, and waits until they are active.
    pub(super) fn start(seed: u64, nodes: usize) -> Self {
        let mut mesh = Mesh {
            random: SmallRng::seed_from_u64(seed),
            now_ms: 0,
            due: BTreeMap::new(),
            planned: 0,
            nodes: (0..nodes).map(|_| Node::default()).collect(),
            broken: BTreeSet::new(),
            requests: 0,
            answers: BTreeMap::new(),
        };
        (0..nodes).for_each(|node| mesh.start_node(node));
        mesh.pass(3 * SECOND_MS);
        mesh
    }

    /// Starts a node with what is on its disk, unless it runs.
    pub(super) fn start_node(&mut self, node: usize) {
        let now = self.now(node);
        let state = &mut self.nodes[node];
        if state.member.is_none() {
            state.run += 1;
            let entries = state.disk.values().map(|(saved_ms, entry)| entry.later(now.ms - saved_ms));
            let (run, counter) = (Run(state.run.into()), state.run << 32);
            state.member = Some(Member::new(id(node), run, counter, entries.collect(), now));
            self.plan(0, node, Scheduled::Beat);
        }
    }

    /// Lets a node lose its power.
    pub(super) fn kill(&mut self, node: usize) {
        self.nodes[node].member = None;
    }

    pub(super) fn set_link(&mut self, one: usize, other: usize, works: bool) {
        let link = (one.min(other), one.max(other));
        if works {
            self.broken.remove(&link)
        } else {
            self.broken.insert(link)
        };
    }

    /// Lets a client write at a node, and returns the request. A node that is off never answers.
    pub(super) fn write(
        &mut self,
        node: usize,
        key: Key,
        value: Option<Value>,
        ttl_ms: Option<u64>,
        only_if: If,
    ) -> u64 {
        self.requests += 1;
        let request = self.requests;
        self.happen(node, Event::Write(Write { request, key, value, ttl_ms, only_if }));
        request
    }

    pub(super) fn get(&self, node: usize, key: &Key) -> Option<(Value, Version)> {
        let entry = self.nodes[node].member.as_ref()?.get(self.now(node), key)?;
        Some((entry.value?, entry.version))
    }

    pub(super) fn status(&self, node: usize) -> Status {
        self.nodes[node].member.as_ref().unwrap().status()
    }

    /// Whether no message is in transit.
    pub(super) fn is_quiet(&self) -> bool {
        let is_message = |(_, _, scheduled): &(usize, u64, Scheduled)| {
            matches!(scheduled, Scheduled::Member(Event::Received { .. }))
        };
        !self.due.values().any(is_message)
    }

    pub(super) fn pass(&mut self, time_ms: u64) {
        let until_ms = self.now_ms + time_ms;
        while let Some(next) = self.due.first_entry().filter(|next| next.key().0 <= until_ms) {
            let ((when_ms, _), (node, run, scheduled)) = next.remove_entry();
            self.now_ms = when_ms;
            if self.nodes[node].run != run || self.nodes[node].member.is_none() {
                if let Scheduled::Member(Event::Received { from, .. }) = scheduled {
                    self.plan(SECOND_MS, index(from), Scheduled::Member(Event::Lost(id(node))));
                }
                continue;
            }
            match scheduled {
                Scheduled::Beat => self.beat(node),
                Scheduled::Heartbeat { from } => {
                    let (delay_ms, status) = (self.delay_ms(), self.status(node));
                    self.plan(delay_ms, from, Scheduled::Member(Event::Heard(status)));
                }
                Scheduled::Member(event) => self.happen(node, event),
            }
        }
        self.now_ms = until_ms;
    }

    fn beat(&mut self, node: usize) {
        self.happen(node, Event::Beat);
        for peer in (0..self.nodes.len()).filter(|peer| *peer != node) {
            if self.reaches(node, peer) {
                let delay_ms = self.delay_ms();
                self.plan(delay_ms, peer, Scheduled::Heartbeat { from: node });
            } else {
                self.plan(SECOND_MS, node, Scheduled::Member(Event::Lost(id(peer))));
            }
        }
        self.plan(SECOND_MS, node, Scheduled::Beat);
    }

    fn happen(&mut self, node: usize, event: Event) {
        let now = self.now(node);
        let stored = match &event {
            Event::Received { from, message: Message::Commit { entries, .. } } => {
                Some((*from, entries.clone()))
            }
            _ => None,
        };
        let Some(member) = &mut self.nodes[node].member else { return };
        for action in member.on(now, event) {
            self.act(node, action);
        }
        if let Some((from, entries)) = stored {
            let delay_ms = self.delay_ms();
            self.plan(delay_ms, index(from), Scheduled::Member(Event::Confirmed { entries }));
        }
    }

    fn act(&mut self, node: usize, action: Action) {
        match action {
            Action::Send { to, message } if self.reaches(node, index(to)) => {
                let (delay_ms, from) = (self.delay_ms(), id(node));
                self.plan(delay_ms, index(to), Scheduled::Member(Event::Received { from, message }));
            }
            Action::Send { to, .. } => self.plan(SECOND_MS, node, Scheduled::Member(Event::Lost(to))),
            Action::Save(entries) => {
                let saved = entries.iter().map(|entry| (entry.key.clone(), (self.now_ms, entry.clone())));
                self.nodes[node].disk.extend(saved);
            }
            Action::Answer { request, outcome } => {
                self.answers.insert(request, outcome);
            }
            Action::Wake { timer, min_ms, max_ms } => {
                let after_ms = self.random.random_range(min_ms..=max_ms);
                self.plan(after_ms, node, Scheduled::Member(Event::Woke(timer)));
            }
            Action::Warn { .. } => {}
        }
    }

    fn plan(&mut self, after_ms: u64, node: usize, scheduled: Scheduled) {
        self.planned += 1;
        self.due.insert((self.now_ms + after_ms, self.planned), (node, self.nodes[node].run, scheduled));
    }

    fn reaches(&self, from: usize, to: usize) -> bool {
        self.nodes[to].member.is_some() && !self.broken.contains(&(from.min(to), from.max(to)))
    }

    /// Most messages are fast, and some are overtaken by many others.
    fn delay_ms(&mut self) -> u64 {
        let longest_ms = if self.random.random_bool(0.02) { 400 } else { 10 };
        self.random.random_range(1..longest_ms)
    }

    /// The wall clocks are seconds apart.
    fn now(&self, node: usize) -> Now {
        Now { ms: self.now_ms, unix_ms: self.now_ms + 5000 * node as u64 }
    }
}

fn id(node: usize) -> NodeId {
    NodeId(node as u128)
}

fn index(id: NodeId) -> usize {
    id.0 as usize
}
