//! Simulates a DRiP mesh of a thousand nodes: only the [`Member`] of each node is real. Several nodes write the same key at once, the mesh
//! is split, writers are killed, and a tenth of the nodes lose power.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::time::Duration;

use anyhow::{Result, ensure};
use gossamer_drip::entry::{Entry, If, Key, Value};
use gossamer_drip::id::{NodeId, Run};
use gossamer_drip::member::{Action, Event, Member, Message, Now, Outcome, State, Write};
use rand::rngs::SmallRng;
use rand::seq::IteratorRandom;
use rand::{RngExt, SeedableRng};

/// Time from one heartbeat to the next.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a caller waits for a machine without power.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Time between two checks of the mesh while something is measured.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The longest wait for a condition, in simulated time.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);
/// The most peers that a node has.
const MAX_PEERS: usize = 4;
/// What the slowest wall clock shows at the start, in milliseconds since 1970.
const START_UNIX_MS: u64 = 1_750_000_000_000;
/// How far the wall clocks are apart, in milliseconds: an hour.
const MAX_CLOCK_SKEW_MS: u64 = 3_600_000;

/// Runs several fault scenarios on the same mesh, one after the other. Returns what was measured: milliseconds, except for the messages.
/// Fails if a write does not succeed, or if nodes that are connected do not agree in the end.
pub fn run(seed: u64, nodes: usize) -> Result<Vec<(&'static str, f64)>> {
    let mut mesh = Mesh::start(seed, nodes);
    mesh.advance(4 * HEARTBEAT_INTERVAL);
    let is_active = |member: &Member| member.status().state == State::Active;
    ensure!(mesh.members.iter().flatten().all(is_active), "not all nodes are active");

    let before = mesh.messages;
    let everywhere = mesh.write_everywhere()?;
    mesh.advance(HEARTBEAT_INTERVAL);
    let links = mesh.links.iter().map(BTreeSet::len).sum::<usize>() / 2;
    let messages = (mesh.messages - before) as f64 / links as f64;
    let mut measured =
        vec![("a write is everywhere", ms(everywhere)), ("messages per write and link", messages)];

    let rivals = (0..nodes).sample(&mut mesh.random, 10);
    let requests: Vec<u64> = rivals.into_iter().map(|rival| mesh.write(rival)).collect();
    let first = mesh.until(|mesh| requests.iter().any(|request| mesh.written.contains(request)))?;
    let others = mesh.until(|mesh| requests.iter().all(|request| mesh.written.contains(request)))?;
    measured.extend([("the first of 10 rivals has written", ms(first)), ("all 10 have", ms(first + others))]);

    mesh.is_split = true;
    mesh.advance(3 * HEARTBEAT_INTERVAL);
    let halves = [mesh.write(0), mesh.write(nodes - 1)];
    mesh.until(|mesh| halves.iter().all(|request| mesh.written.contains(request)))?;
    mesh.advance(HEARTBEAT_INTERVAL);
    ensure!(mesh.held(0) != mesh.held(nodes - 1), "the halves are not apart");
    mesh.is_split = false;
    measured.push(("halves that wrote agree again", ms(mesh.until(|mesh| mesh.agrees(0))?)));
    mesh.advance(4 * HEARTBEAT_INTERVAL);

    // The vote takes the first two thirds of the time until a write is everywhere, and the commit takes the last third.
    for (what, after) in [
        ("the next write is everywhere: writer killed in its vote", everywhere / 3),
        ("writer killed in its commit", everywhere * 5 / 6),
    ] {
        let killed = mesh.some_node();
        mesh.write(killed);
        mesh.advance(after);
        mesh.kill(killed);
        measured.push((what, ms(mesh.write_everywhere()?)));
        mesh.advance(4 * HEARTBEAT_INTERVAL);
    }
    for node in (0..nodes).sample(&mut mesh.random, nodes / 10) {
        mesh.members[node] = None;
    }
    measured.push(("a tenth of the nodes lost power", ms(mesh.write_everywhere()?)));
    mesh.advance(4 * HEARTBEAT_INTERVAL);
    ensure!((0..nodes).all(|node| mesh.agrees(node)), "nodes that are connected do not agree");
    Ok(measured)
}

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

#[allow(clippy::large_enum_variant, reason = "nearly all are events of members")]
enum MeshEvent {
    /// A second has passed.
    Beat,
    /// A peer sends a heartbeat.
    Heartbeat { from: usize },
    /// Something happens to the member.
    Member(Event),
}

struct Mesh {
    random: SmallRng,
    now: Duration,
    /// Times and numbers of the pending events, the earliest first.
    due: BinaryHeap<Reverse<(Duration, u64)>>,
    events: BTreeMap<u64, (usize, MeshEvent)>,
    scheduled: u64,
    /// None for a node that is off.
    members: Vec<Option<Member>>,
    links: Vec<BTreeSet<usize>>,
    /// What each wall clock showed at the start.
    unix_ms: Vec<u64>,
    key: Key,
    /// Whether the lower half of the nodes and the upper one cannot reach each other.
    is_split: bool,
    requests: u64,
    /// The writes that succeeded.
    written: BTreeSet<u64>,
    /// The latest answer other than [`Outcome::Written`].
    failed: Option<Outcome>,
    /// Votes, answers and commits so far.
    messages: u64,
}

impl Mesh {
    /// Starts all nodes at once: they form a ring, with up to one random extra link for every two nodes.
    fn start(seed: u64, nodes: usize) -> Self {
        let mut random = SmallRng::seed_from_u64(seed);
        let neighbours = |node: usize| BTreeSet::from([(node + 1) % nodes, (node + nodes - 1) % nodes]);
        let mut links: Vec<BTreeSet<usize>> = (0..nodes).map(neighbours).collect();
        for _ in 0..nodes / 2 {
            let (one, other) = (random.random_range(0..nodes), random.random_range(0..nodes));
            if one != other && links[one].len() < MAX_PEERS && links[other].len() < MAX_PEERS {
                links[one].insert(other);
                links[other].insert(one);
            }
        }
        let member = |node| {
            let run = Run(random.random());
            Some(Member::new(id(node), run, 0, Vec::new(), Now::default()))
        };
        let members = (0..nodes).map(member).collect();
        let unix_ms = (0..nodes).map(|_| START_UNIX_MS + random.random_range(0..MAX_CLOCK_SKEW_MS)).collect();
        let mut mesh = Mesh {
            random,
            now: Duration::ZERO,
            due: BinaryHeap::new(),
            events: BTreeMap::new(),
            scheduled: 0,
            members,
            links,
            unix_ms,
            key: Key::new("key").expect("it is short"),
            is_split: false,
            requests: 0,
            written: BTreeSet::new(),
            failed: None,
            messages: 0,
        };
        for node in 0..nodes {
            let first = mesh.random.random_range(Duration::ZERO..HEARTBEAT_INTERVAL);
            mesh.schedule(first, node, MeshEvent::Beat);
        }
        mesh
    }

    /// Lets a node write its next value, and returns the request.
    fn write(&mut self, node: usize) -> u64 {
        self.requests += 1;
        let value = Value::new(&self.requests.to_string()).ok();
        let (request, key) = (self.requests, self.key.clone());
        self.deliver(node, Event::Write(Write { request, key, value, ttl_ms: None, only_if: If::Any }));
        request
    }

    /// Lets some node write, and returns how long it takes until all nodes that it reaches have the same entry.
    fn write_everywhere(&mut self) -> Result<Duration> {
        let node = self.some_node();
        let request = self.write(node);
        self.until(|mesh| mesh.written.contains(&request) && mesh.agrees(node))
    }

    /// A node that reaches another one.
    fn some_node(&mut self) -> usize {
        let reaches_any = |node: &usize| self.links[*node].iter().any(|peer| self.reaches(*node, *peer));
        let nodes: Vec<usize> = (0..self.members.len()).filter(reaches_any).collect();
        nodes.into_iter().choose(&mut self.random).expect("most nodes are alive")
    }

    /// Kills the process of a node. The connections break at once.
    fn kill(&mut self, node: usize) {
        self.members[node] = None;
        for peer in self.links[node].clone() {
            let latency = self.latency();
            self.schedule(latency, peer, MeshEvent::Member(Event::Lost(id(node))));
        }
    }

    /// The entry that a node has.
    fn held(&self, node: usize) -> Option<Entry> {
        let held = self.members[node].as_ref().and_then(|member| member.get(self.now_at(node), &self.key));
        held.map(|entry| Entry { age_ms: 0, ..entry })
    }

    /// Whether all nodes that this one reaches have the same entry.
    fn agrees(&self, node: usize) -> bool {
        let held = self.held(node);
        let (mut reached, mut next) = (BTreeSet::from([node]), vec![node]);
        while let Some(at) = next.pop() {
            if self.held(at) != held {
                return false;
            }
            let peers = self.links[at].iter().copied().filter(|peer| self.reaches(at, *peer));
            next.extend(peers.filter(|peer| reached.insert(*peer)));
        }
        true
    }

    fn reaches(&self, from: usize, to: usize) -> bool {
        let half = self.members.len() / 2;
        let are_on = self.members[from].is_some() && self.members[to].is_some();
        are_on && !(self.is_split && (from < half) != (to < half))
    }

    /// Lets time pass until a condition holds, and returns how long it took.
    fn until(&mut self, condition: impl Fn(&Mesh) -> bool) -> Result<Duration> {
        let began = self.now;
        while !condition(self) {
            ensure!(self.now - began < WAIT_TIMEOUT, "it takes longer than {WAIT_TIMEOUT:?}");
            self.advance(POLL_INTERVAL);
            ensure!(self.failed.is_none(), "a write was answered with {:?}", self.failed);
        }
        Ok(self.now - began)
    }

    fn advance(&mut self, time: Duration) {
        let until = self.now + time;
        while let Some(Reverse((when, number))) = self.due.peek().copied().filter(|next| next.0.0 <= until) {
            self.due.pop();
            self.now = when;
            let (node, mesh_event) = self.events.remove(&number).expect("each is planned once");
            match mesh_event {
                MeshEvent::Beat => self.beat(node),
                MeshEvent::Heartbeat { from } => {
                    if let Some(status) = self.members[node].as_ref().map(Member::status) {
                        let latency = self.latency();
                        self.schedule(latency, from, MeshEvent::Member(Event::Heard(status)));
                    }
                }
                MeshEvent::Member(event) => self.deliver(node, event),
            }
        }
        self.now = until;
    }

    fn schedule(&mut self, after: Duration, node: usize, mesh_event: MeshEvent) {
        self.scheduled += 1;
        self.due.push(Reverse((self.now + after, self.scheduled)));
        self.events.insert(self.scheduled, (node, mesh_event));
    }

    fn beat(&mut self, node: usize) {
        if self.members[node].is_none() {
            return;
        }
        self.deliver(node, Event::Beat);
        for peer in self.links[node].clone() {
            if self.reaches(node, peer) {
                let latency = self.latency();
                self.schedule(latency, peer, MeshEvent::Heartbeat { from: node });
            } else {
                self.schedule(ANSWER_TIMEOUT, node, MeshEvent::Member(Event::Lost(id(peer))));
            }
        }
        self.schedule(HEARTBEAT_INTERVAL, node, MeshEvent::Beat);
    }

    fn deliver(&mut self, node: usize, event: Event) {
        let now = self.now_at(node);
        let confirmed = match &event {
            Event::Received { from, message: Message::Commit { entries, .. } } => {
                Some((*from, entries.clone()))
            }
            _ => None,
        };
        let Some(member) = &mut self.members[node] else {
            if let Event::Received { from, .. } = event {
                self.schedule(ANSWER_TIMEOUT, index(from), MeshEvent::Member(Event::Lost(id(node))));
            }
            return;
        };
        let actions = member.on(now, event);
        if let Some((from, entries)) = confirmed {
            let latency = self.latency();
            self.schedule(latency, index(from), MeshEvent::Member(Event::Confirmed { entries }));
        }
        actions.into_iter().for_each(|action| self.act(node, action));
    }

    fn act(&mut self, node: usize, action: Action) {
        match action {
            Action::Send { to, message } => {
                self.messages += 1;
                if self.reaches(node, index(to)) {
                    let (latency, from) = (self.latency(), id(node));
                    self.schedule(latency, index(to), MeshEvent::Member(Event::Received { from, message }));
                } else {
                    self.schedule(ANSWER_TIMEOUT, node, MeshEvent::Member(Event::Lost(to)));
                }
            }
            Action::Wake { timer, min_ms, max_ms } => {
                let after = Duration::from_millis(self.random.random_range(min_ms..=max_ms));
                self.schedule(after, node, MeshEvent::Member(Event::Woke(timer)));
            }
            Action::Answer { request, outcome: Outcome::Written(_) } => {
                self.written.insert(request);
            }
            Action::Answer { outcome, .. } => self.failed = Some(outcome),
            Action::Save(_) | Action::Warn { .. } => {}
        }
    }

    fn latency(&mut self) -> Duration {
        Duration::from_micros(self.random.random_range(5000..6000))
    }

    fn now_at(&self, node: usize) -> Now {
        let ms = self.now.as_millis() as u64;
        Now { ms, unix_ms: self.unix_ms[node] + ms }
    }
}

fn id(node: usize) -> NodeId {
    NodeId(node as u128)
}

fn index(id: NodeId) -> usize {
    id.0 as usize
}
