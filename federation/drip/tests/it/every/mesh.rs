//! One state of three nodes and their messages, and the states that can follow.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use gossamer_drip::entry::{Entry, If, Key, Value, Version};
use gossamer_drip::id::{NodeId, Run};
use gossamer_drip::member::{
    Action, Event, FloodId, Member, Message, Now, Outcome, State, Timer, Transaction, Write,
};

use super::{Case, Mistake};

/// Time stands still: nothing expires, and timers fire when the search says so.
const NOW: Now = Now { ms: 0, unix_ms: 0 };

/// Long after [`NOW`].
const LATER: Now = Now { ms: 60_000, unix_ms: 0 };

/// Enough rounds for a difference to be synced over two links: a difference counts only from the second heartbeat on.
const HEARTBEAT_ROUNDS: usize = 6;

/// The first counter of a restarted node: above all that it had used.
const COUNTER_AFTER_RESTART: u64 = 1000;

/// How often each of these may still happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Budget {
    /// Votes that are repeated while messages are in transit.
    pub(super) early: u8,
    /// Messages that arrive twice.
    pub(super) copies: u8,
    /// Links that break.
    pub(super) cuts: u8,
    /// Nodes that die.
    pub(super) crashes: u8,
}

/// An event on its way to a node.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Envelope {
    from: usize,
    to: usize,
    event: Event,
}

/// A state of the search.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Mesh {
    /// None for a dead node.
    members: Vec<Option<Member>>,
    links: BTreeSet<(usize, usize)>,
    /// The events in transit, sorted by their hash, so that the order in which they were sent makes no difference.
    in_transit: Vec<(u64, Envelope)>,
    /// The nodes that have not begun to write.
    writers: BTreeSet<usize>,
    /// The nodes that will repeat their vote.
    backing_off: BTreeSet<usize>,
    answers: BTreeMap<usize, Outcome>,
    /// What was committed, with the version that it replaces.
    commits: BTreeSet<(Option<Version>, Version)>,
    budget: Budget,
    /// How many commits there were when last no message was in transit.
    commits_before: usize,
    /// How many more rounds may end without a commit: each fault can make the running votes fail.
    failures: u8,
    /// The votes that nodes were asked for, with the asking node and the asked one. Only a [`Mistake`] needs them.
    pub(super) asked: BTreeSet<(usize, usize, FloodId)>,
    mistake: Option<Mistake>,
}

impl Mesh {
    /// All nodes are active, and nobody has written.
    pub(super) fn start(case: &Case) -> Self {
        let member = |node| Some(Member::new(id(node), Run(0), 0, Vec::new(), NOW));
        let mut mesh = Mesh {
            members: (0..3).map(member).collect(),
            links: case.links.iter().copied().collect(),
            in_transit: Vec::new(),
            writers: BTreeSet::new(),
            backing_off: BTreeSet::new(),
            answers: BTreeMap::new(),
            commits: BTreeSet::new(),
            budget: case.budget,
            commits_before: 0,
            failures: 0,
            asked: BTreeSet::new(),
            mistake: None,
        };
        mesh.connect();
        assert!((0..3).all(|node| mesh.is_active(node)));
        Mesh { writers: case.writers.iter().copied().collect(), mistake: case.mistake, ..mesh }
    }

    /// Makes all neighbours lose each other and reconnect. Sends rounds of heartbeats, and delivers all messages that one round causes
    /// before the next.
    fn connect(&mut self) {
        let ways = self.links.clone().into_iter().flat_map(|(one, other)| [(one, other), (other, one)]);
        let ways: Vec<(usize, usize)> = ways.collect();
        ways.iter().for_each(|(node, peer)| self.handle(*node, Event::Lost(id(*peer))));
        for _ in 0..HEARTBEAT_ROUNDS {
            for (node, peer) in &ways {
                if let Some(status) = self.members[*peer].as_ref().map(Member::status) {
                    self.handle(*node, Event::Heard(status));
                }
            }
            while let Some((_, envelope)) = self.in_transit.pop() {
                self.deliver(envelope);
            }
        }
    }

    /// All states that can follow, or what is wrong with one of them.
    pub(super) fn steps(&self, case: &Case) -> Result<Vec<Mesh>, String> {
        let mut steps = Vec::new();
        for (at, (_, envelope)) in self.in_transit.iter().enumerate() {
            let mut arrived = self.clone();
            arrived.in_transit.remove(at);
            if !matches!(envelope.event, Event::Lost(_)) && !self.is_linked(envelope.from, envelope.to) {
                // The message may have been lost with its link.
                steps.push(arrived.clone());
            }
            arrived.deliver(envelope.clone());
            steps.push(arrived);
            if self.budget.copies > 0 && matches!(envelope.event, Event::Received { .. }) {
                let mut copied = self.clone();
                copied.budget.copies -= 1;
                copied.deliver(envelope.clone());
                steps.push(copied);
            }
        }
        for node in &self.writers {
            let mut mesh = self.clone();
            mesh.writers.remove(node);
            mesh.handle(*node, write(*node));
            steps.push(mesh);
        }
        let is_quiet = self.in_transit.is_empty();
        let may_vote = |node: &&usize| (is_quiet || self.budget.early > 0) && self.is_active(**node);
        for node in self.backing_off.iter().filter(may_vote) {
            let mut mesh = self.clone();
            mesh.backing_off.remove(node);
            mesh.budget.early -= u8::from(!is_quiet);
            mesh.handle(*node, Event::Woke(Timer::Retry(key())));
            steps.push(mesh);
        }
        if self.budget.cuts > 0 {
            steps.extend(self.links.iter().map(|link| self.cut(*link)));
        }
        if self.budget.crashes > 0 {
            steps.extend((0..3).filter(|node| self.members[*node].is_some()).map(|node| self.crash(node)));
        }
        steps.into_iter().map(|step| step.checked(is_quiet, case)).collect()
    }

    fn cut(&self, link: (usize, usize)) -> Mesh {
        let mut mesh = self.clone();
        mesh.budget.cuts -= 1;
        mesh.failures += 1;
        mesh.lose_link(link);
        mesh
    }

    fn crash(&self, node: usize) -> Mesh {
        let mut mesh = self.clone();
        mesh.budget.crashes -= 1;
        mesh.failures += 1;
        mesh.members[node] = None;
        mesh.in_transit.retain(|(_, envelope)| envelope.to != node);
        mesh.writers.remove(&node);
        mesh.backing_off.remove(&node);
        let links = self.links.iter().copied().filter(|(one, other)| [*one, *other].contains(&node));
        links.for_each(|link| mesh.lose_link(link));
        mesh
    }

    fn lose_link(&mut self, (one, other): (usize, usize)) {
        self.links.remove(&(one, other));
        for (from, to) in [(one, other), (other, one)] {
            if self.members[to].is_some() {
                self.post(Envelope { from, to, event: Event::Lost(id(from)) });
            }
        }
    }

    /// Checks what must hold in every state. `was_quiet`: no message was in transit before this step.
    fn checked(mut self, was_quiet: bool, case: &Case) -> Result<Mesh, String> {
        self.settle();
        let bases: BTreeSet<Option<Version>> = self.commits.iter().map(|(base, _)| *base).collect();
        if bases.len() < self.commits.len() && !case.may_fork {
            return Err(format!("two values on one version: {:?}", self.commits));
        }
        let written = |version| self.answers.values().any(|answer| *answer == Outcome::Written(version));
        let written = self.commits.iter().filter(|(_, version)| written(*version));
        let written: Vec<Option<Version>> = written.map(|(base, _)| *base).collect();
        if written.iter().collect::<BTreeSet<_>>().len() < written.len() {
            return Err(format!("two values on one version were confirmed: {:?}", self.commits));
        }
        if !was_quiet && self.in_transit.is_empty() {
            if self.commits.len() == self.commits_before {
                let failures = self.failures.checked_sub(1);
                self.failures = failures.ok_or("all have voted, and nobody has written")?;
            }
            self.commits_before = self.commits.len();
        }
        Ok(self)
    }

    /// Checks what must hold when nothing can happen any more: all writers have an answer, and all nodes have the same value once
    /// everything works again.
    pub(super) fn check_end(&self, case: &Case) -> Result<(), String> {
        let is_broken = self.links.len() < case.links.len();
        for writer in case.writers.iter().filter(|writer| self.is_active(**writer)) {
            match self.answers.get(writer) {
                Some(Outcome::Written(_)) => {}
                Some(_) if is_broken => {}
                answer => return Err(format!("node {writer} was answered {answer:?}")),
            }
        }
        let mut mesh = self.clone();
        if is_broken {
            mesh.links = case.links.iter().copied().collect();
            // A dead node may have been the only link between the others. It comes back with an empty disk.
            for (node, member) in mesh.members.iter_mut().enumerate() {
                member.get_or_insert_with(|| {
                    Member::new(id(node), Run(1), COUNTER_AFTER_RESTART, Vec::new(), NOW)
                });
            }
            mesh.connect();
        }
        let held = mesh.members.iter().flatten().map(|member| member.get(NOW, &key()));
        let held: Vec<Option<Entry>> = held.collect();
        if held.windows(2).any(|pair| pair[0] != pair[1]) {
            return Err(format!("two values in the end: {held:?}"));
        }
        Ok(())
    }

    fn is_active(&self, node: usize) -> bool {
        self.members[node].as_ref().is_some_and(|member| member.status().state == State::Active)
    }

    fn is_linked(&self, one: usize, other: usize) -> bool {
        self.links.contains(&(one.min(other), one.max(other)))
    }

    fn post(&mut self, envelope: Envelope) {
        let hash = hash(&envelope);
        let at = self.in_transit.partition_point(|(other, _)| *other < hash);
        self.in_transit.insert(at, (hash, envelope));
    }

    /// Sends a message, which is lost if there is no link.
    pub(super) fn send(&mut self, from: usize, to: usize, message: Message) {
        if self.is_linked(from, to) {
            if let Some(mistake) = self.mistake {
                mistake.sent(self, from, to, &message);
            }
            self.post(Envelope { from, to, event: Event::Received { from: id(from), message } });
        }
    }

    fn deliver(&mut self, Envelope { from, to, event }: Envelope) {
        if self.members[to].is_none() {
            return;
        }
        let stored = match &event {
            Event::Received { message: Message::Commit { entries, .. }, .. } => Some(entries.clone()),
            _ => None,
        };
        if !self.mistake.is_some_and(|mistake| mistake.handle(self, to, &event)) {
            self.handle(to, event);
        }
        if let Some(entries) = stored.filter(|_| self.is_linked(from, to)) {
            self.post(Envelope { from: to, to: from, event: Event::Confirmed { entries } });
        }
    }

    /// Delivers all events that have the same effect whenever they arrive, so that their orders need not be searched.
    fn settle(&mut self) {
        while let Some(at) = self.in_transit.iter().position(|(_, envelope)| self.is_settled(envelope)) {
            let (_, envelope) = self.in_transit.remove(at);
            self.deliver(envelope);
        }
        // The answer to a vote is remembered only while a message in transit still asks for it.
        let question = |(_, envelope): &(u64, Envelope)| match envelope.event {
            Event::Received { message: Message::Voting { flood, .. }, .. } => Some(flood),
            _ => None,
        };
        let questions: BTreeSet<FloodId> = self.in_transit.iter().filter_map(question).collect();
        self.members.iter_mut().flatten().for_each(|member| member.forget_answered(&questions));
        if self.in_transit.is_empty() {
            // However much time passes, no node does anything by itself.
            for member in self.members.iter_mut().flatten() {
                assert!(member.on(LATER, Event::Beat).is_empty());
            }
        }
        // Each node writes once, so there is nothing left to repeat.
        self.backing_off.retain(|node| !self.answers.contains_key(node));
    }

    /// Whether it makes no difference when this event arrives.
    fn is_settled(&self, envelope: &Envelope) -> bool {
        let Some(member) = &self.members[envelope.to] else { return true };
        let mut after = member.clone();
        let actions = after.on(NOW, envelope.event.clone());
        let is_same = after == *member;
        match &envelope.event {
            // If there is no answer now, there may be one later.
            Event::Received { message: Message::Voting { .. }, .. } => is_same && !actions.is_empty(),
            // A yes that is not the last one is only counted, unless its sender may be lost first.
            Event::Received { message: Message::Answer { yes: true, .. }, .. } => {
                is_same || (actions.is_empty() && !self.may_lose())
            }
            // A relay that gets a no answers no, whatever came before. But at the writer the timing matters: its vote may block others
            // until then.
            Event::Received { message: Message::Answer { flood, .. }, .. } => {
                is_same || flood.node != id(envelope.to)
            }
            Event::Received { message: Message::Commit { .. }, .. } | Event::Confirmed { .. } => is_same,
            _ => false,
        }
    }

    /// Whether a peer may still be lost.
    fn may_lose(&self) -> bool {
        let is_loss = |(_, envelope): &(u64, Envelope)| matches!(envelope.event, Event::Lost(_));
        self.budget.cuts > 0 || self.budget.crashes > 0 || self.in_transit.iter().any(is_loss)
    }

    /// The actions that a node would take for `event`. Changes nothing.
    pub(super) fn try_out(&self, node: usize, event: &Event) -> Vec<Action> {
        self.members[node].clone().map_or_else(Vec::new, |mut member| member.on(NOW, event.clone()))
    }

    pub(super) fn handle(&mut self, node: usize, event: Event) {
        let Some(member) = &mut self.members[node] else { return };
        for action in member.on(NOW, event) {
            match action {
                Action::Send { to, message } => {
                    if let Message::Commit { hops: 0, transaction: Transaction::Update, entries, .. } =
                        &message
                    {
                        let own = entries.iter().filter(|entry| entry.version.node == id(node));
                        self.commits.extend(own.map(|entry| (entry.base, entry.version)));
                    }
                    self.send(node, index(to), message);
                }
                Action::Wake { timer: Timer::Retry(_), .. } => {
                    self.backing_off.insert(node);
                }
                Action::Answer { outcome, .. } => {
                    self.answers.insert(node, outcome);
                }
                Action::Wake { .. } | Action::Save(_) | Action::Warn { .. } => {}
            }
        }
    }
}

fn write(node: usize) -> Event {
    let value = Value::new(&node.to_string()).ok();
    Event::Write(Write { request: 0, key: key(), value, ttl_ms: None, only_if: If::Any })
}

fn key() -> Key {
    Key::new("key").unwrap()
}

fn id(node: usize) -> NodeId {
    NodeId(node as u128)
}

pub(super) fn index(id: NodeId) -> usize {
    id.0 as usize
}

pub(super) fn hash(of: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    of.hash(&mut hasher);
    hasher.finish()
}
