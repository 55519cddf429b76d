//! Simulates the tree of a thousand nodes: only the [`TreePosition`] of each node is real. Hundreds of nodes are killed at once, together
//! with the leader; others join, leave and come back.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::time::Duration;

use anyhow::{Result, ensure};
use gossamer_cluster_node::tree::position::{Call, TreePosition};
use gossamer_proto::limits::{TREE_ANSWER, TREE_BEAT};
use gossamer_proto::v1::{TreeMember, Whereabouts};
use rand::rngs::SmallRng;
use rand::seq::{IteratorRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

/// The numbers of children that nodes accept, each for a quarter of the nodes.
const CAPACITIES: [u32; 4] = [1, 2, 4, 8];
/// Time from the death of a leader to the first pulse of the next one: what a failover takes. A beat is 500 ms.
const ELECTION_TIME: Duration = Duration::from_millis(450);
/// Checks of the tree per beat.
const CHECKS_PER_BEAT: u32 = 16;

/// The outcome of one fault scenario, or the worst outcome of several of the same kind.
#[derive(Clone, Copy, Debug, Default)]
pub struct Outcome {
    /// Beats until every living node had a chain of living parents up to the leader.
    pub beats: f64,
    /// How much deeper the tree ended up than the lowest possible tree.
    pub too_deep: usize,
    /// The most requests and answers per node in any beat.
    pub messages: f64,
}

impl Outcome {
    /// Combines two outcomes, with the worse value of each field.
    pub fn worst_of(self, other: Outcome) -> Outcome {
        Outcome {
            beats: self.beats.max(other.beats),
            too_deep: self.too_deep.max(other.too_deep),
            messages: self.messages.max(other.messages),
        }
    }
}

/// Runs several fault scenarios on the same nodes, one after the other. Fails if a node is ever its own ancestor, or ends up with two
/// parents or none.
pub fn run(seed: u64, nodes: usize) -> Result<Vec<(&'static str, Outcome)>> {
    let mut tree = SimulatedTree::with_nodes(seed, nodes);
    let mut outcomes = vec![("all start at once", tree.settle(6)?)];
    for (what, share) in [("1 % killed, the leader too", 1), ("10 %", 10), ("30 %", 30)] {
        tree.kill(tree.living.len() * share / 100);
        tree.replace_leader();
        outcomes.push((what, tree.settle(10)?));
    }
    tree.kill(tree.living.len() * 30 / 100);
    outcomes.push(("30 % killed, but not the leader", tree.settle(10)?));
    tree.revive();
    outcomes.push(("all of them come back", tree.settle(20)?));
    let mut changing = Outcome::default();
    for _ in 0..100 {
        // In each beat of half a second, five nodes join and five leave: twenty changes a second.
        for _ in 0..5 {
            tree.kill(1);
            tree.add();
        }
        changing.messages = changing.messages.max(tree.beat()?.0);
    }
    outcomes.push(("10 join and 10 leave a second, for 50 s; and then", changing.worst_of(tree.settle(10)?)));
    Ok(outcomes)
}

enum Event {
    Tick(u64),
    Asked { from: u64, to: u64, call: Call },
    Pulsed { child: u64, by: u64, answer: Option<Whereabouts> },
    Referred { to: u64, node: u64 },
}

struct SimulatedTree {
    random: SmallRng,
    now: Duration,
    /// Times and numbers of the pending events, the earliest first.
    due: BinaryHeap<Reverse<(Duration, u64)>>,
    events: BTreeMap<u64, Event>,
    scheduled: u64,
    /// The members according to the log.
    members: Vec<TreeMember>,
    living: BTreeMap<u64, TreePosition>,
    leader: u64,
    term: u64,
    /// When the present leader starts to lead.
    leads_at: Duration,
    messages: u64,
}

impl SimulatedTree {
    fn with_nodes(seed: u64, nodes: usize) -> Self {
        let mut tree = SimulatedTree {
            random: SmallRng::seed_from_u64(seed),
            now: Duration::ZERO,
            due: BinaryHeap::new(),
            events: BTreeMap::new(),
            scheduled: 0,
            members: Vec::new(),
            living: BTreeMap::new(),
            leader: 1,
            term: 1,
            leads_at: Duration::ZERO,
            messages: 0,
        };
        (0..nodes).for_each(|_| tree.add());
        tree
    }

    /// Adds a member and starts its node.
    fn add(&mut self) {
        let id = self.members.last().map_or(1, |last| last.id + 1);
        let capacity = CAPACITIES[self.random.random_range(0..CAPACITIES.len())];
        self.members.push(TreeMember { id, capacity });
        self.start(id);
    }

    fn start(&mut self, id: u64) {
        self.living.insert(id, TreePosition::new(id, self.capacity(id), TREE_BEAT));
        let first = self.random.random_range(Duration::ZERO..TREE_BEAT / 8);
        self.schedule(first, Event::Tick(id));
    }

    fn capacity(&self, id: u64) -> u32 {
        self.members[id as usize - 1].capacity
    }

    /// Kills this many nodes, but not the leader.
    fn kill(&mut self, count: usize) {
        let others = self.living.keys().copied().filter(|id| *id != self.leader);
        for id in others.sample(&mut self.random, count) {
            self.living.remove(&id);
        }
    }

    /// Kills the leader and makes another node lead.
    fn replace_leader(&mut self) {
        self.living.remove(&self.leader);
        self.leader = *self.living.keys().choose(&mut self.random).expect("not all were killed");
        self.term += 1;
        self.leads_at = self.now + ELECTION_TIME;
    }

    /// Restarts all killed nodes, with empty memory.
    fn revive(&mut self) {
        let mut dead: Vec<u64> =
            self.members.iter().map(|member| member.id).filter(|id| !self.living.contains_key(id)).collect();
        dead.shuffle(&mut self.random);
        dead.into_iter().for_each(|id| self.start(id));
    }

    /// Lets this many beats pass and measures how the tree recovers.
    fn settle(&mut self, beats: u32) -> Result<Outcome> {
        let mut outcome = Outcome::default();
        for beat in 0..beats {
            let (messages, apart) = self.beat()?;
            outcome.messages = outcome.messages.max(messages);
            if apart > 0 {
                outcome.beats = f64::from(beat) + f64::from(apart) / f64::from(CHECKS_PER_BEAT);
            }
        }
        let depths = self.depths();
        ensure!(depths.len() == self.living.len(), "{} of {} have a place", depths.len(), self.living.len());
        let mut parents: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        for (id, position) in &self.living {
            position.children().for_each(|child| parents.entry(child).or_default().push(*id));
        }
        for (id, position) in &self.living {
            let listed = parents.remove(id).unwrap_or_default();
            ensure!(
                listed == position.parent().into_iter().collect::<Vec<_>>(),
                "node {id} is a child of {listed:?}"
            );
        }
        outcome.too_deep = depths.into_values().max().unwrap_or(0).saturating_sub(self.lowest());
        Ok(outcome)
    }

    /// Lets one beat pass. Returns the messages per node, and the last check at which some node was not connected to the leader (0
    /// if all were at every check).
    fn beat(&mut self) -> Result<(f64, u32)> {
        let (before, began) = (self.messages, self.now);
        let mut apart = 0;
        for check in 1..=CHECKS_PER_BEAT {
            self.advance(began + TREE_BEAT * check / CHECKS_PER_BEAT);
            if self.depths().len() < self.living.len() {
                apart = check;
            }
            self.check_no_cycles()?;
        }
        Ok(((self.messages - before) as f64 / self.living.len() as f64, apart))
    }

    fn schedule(&mut self, after: Duration, event: Event) {
        self.scheduled += 1;
        self.due.push(Reverse((self.now + after, self.scheduled)));
        self.events.insert(self.scheduled, event);
    }

    fn advance(&mut self, until: Duration) {
        while let Some(Reverse((when, number))) = self.due.peek().copied().filter(|next| next.0.0 <= until) {
            self.due.pop();
            self.now = when;
            let event = self.events.remove(&number).expect("each is planned once");
            self.deliver(event);
        }
        self.now = until;
    }

    fn deliver(&mut self, event: Event) {
        let now = self.now;
        let at = match event {
            Event::Tick(id) => {
                let Some(position) = self.living.get_mut(&id) else { return };
                if id != self.leader {
                    let members = &self.members;
                    let some = self.random.random_range(0..members.len());
                    position.follow(|| members[some..].iter().take(8).map(|member| member.id).collect(), now);
                } else if now >= self.leads_at && position.is_due(self.term, now) {
                    position.lead(self.term, self.members.clone(), now);
                }
                self.schedule(TREE_BEAT / 8, Event::Tick(id));
                id
            }
            Event::Asked { from, to, call } => {
                let (back, answers) = match self.living.get_mut(&to) {
                    Some(_) => (self.latency(), 1),
                    // A machine that is gone does not refuse the connection, so the caller waits for its timeout.
                    None => (TREE_ANSWER, 0),
                };
                self.messages += answers;
                let position = self.living.get_mut(&to);
                let answer = match call {
                    Call::Pulse(pulse) => {
                        let answer = position.map(|position| position.pulsed(pulse, now));
                        Event::Pulsed { child: to, by: from, answer }
                    }
                    Call::JoinParent => Event::Referred {
                        to: position.map_or(0, |position| position.joined(from)),
                        node: from,
                    },
                };
                self.schedule(back, answer);
                to
            }
            Event::Pulsed { child, by, answer } => {
                if let Some(position) = self.living.get_mut(&by) {
                    position.answered(child, answer.as_ref(), now);
                }
                by
            }
            Event::Referred { to, node } => {
                if let Some(position) = self.living.get_mut(&node) {
                    position.referred(to);
                }
                node
            }
        };
        let calls = self.living.get_mut(&at).map(TreePosition::calls).unwrap_or_default();
        for (to, call) in calls {
            self.messages += 1;
            let there = self.latency();
            self.schedule(there, Event::Asked { from: at, to, call });
        }
    }

    fn latency(&mut self) -> Duration {
        Duration::from_micros(self.random.random_range(100..3000))
    }

    /// The distance to the leader in hops, for each node that is connected to it.
    fn depths(&self) -> BTreeMap<u64, usize> {
        let mut children: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        for (id, position) in self.living.iter().filter(|(id, _)| **id != self.leader) {
            position.parent().into_iter().for_each(|parent| children.entry(parent).or_default().push(*id));
        }
        let mut depths = BTreeMap::from([(self.leader, 0)]);
        let mut next = vec![self.leader];
        while let Some(parent) = next.pop() {
            for child in children.remove(&parent).unwrap_or_default() {
                depths.insert(child, depths[&parent] + 1);
                next.push(child);
            }
        }
        depths
    }

    fn check_no_cycles(&self) -> Result<()> {
        let mut checked = BTreeSet::new();
        for start in self.living.keys() {
            let (mut path, mut at) = (BTreeSet::new(), Some(*start));
            while let Some(id) = at.filter(|id| !checked.contains(id)) {
                ensure!(path.insert(id), "node {id} is below itself");
                at = self.living.get(&id).and_then(TreePosition::parent);
            }
            checked.extend(path);
        }
        Ok(())
    }

    /// The depth of the lowest possible tree with this leader.
    fn lowest(&self) -> usize {
        let others = self.living.keys().filter(|id| **id != self.leader);
        let mut capacities: Vec<usize> = others.map(|id| self.capacity(*id) as usize).collect();
        capacities.sort_unstable_by_key(|capacity| Reverse(*capacity));
        let (mut depth, mut room, mut left) = (0, self.capacity(self.leader) as usize, &capacities[..]);
        while !left.is_empty() {
            let (level, below) = left.split_at(room.min(left.len()));
            (depth, room, left) = (depth + 1, level.iter().sum(), below);
        }
        depth
    }
}
