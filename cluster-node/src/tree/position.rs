//! The position of one node in the tree, as a state machine without clock and network.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use gossamer_proto::v1::{TreeMember, TreePulse, Whereabouts};

use super::branches::Branches;

/// Number of intervals without a pulse after which a node asks for a place.
const SILENT_INTERVALS: u32 = 5;
/// Number of pulses after which a node that did not answer is tried again, if it still belongs below this one.
const RETRY_AFTER_PULSES: u64 = 8;

/// A message to another node.
#[derive(Clone, Debug, PartialEq)]
pub enum Call {
    /// To a child. Its answer, or the lack of one, goes to [`TreePosition::answered`].
    Pulse(TreePulse),
    /// To a node that may know the leader. The node that it names goes to [`TreePosition::referred`].
    JoinParent,
}

/// What the leader tells all nodes with its pulses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Notice {
    /// The node that answers to the cluster's names and floating address.
    pub address_owner: Option<u64>,
    /// Unix time by the voters' clocks, a moment ago.
    pub agreed_ms: Option<u64>,
}

/// The position of a node: its parent and the nodes below it. Time is counted from any fixed moment.
#[derive(Debug)]
pub struct TreePosition {
    id: u64,
    interval: Duration,
    /// The newest pulse that arrived, as the parent sent it. On the leader, the newest pulse that it started.
    newest: TreePulse,
    /// When the newest pulse arrived.
    heard: Duration,
    parent: Option<u64>,
    branches: Branches,
    /// Nodes that did not answer, with the number of the pulse.
    lost: BTreeMap<u64, u64>,
    /// Nodes that may know the leader, and when the next of them may be asked.
    candidates: VecDeque<u64>,
    ask_at: Duration,
    calls: Vec<(u64, Call)>,
}

impl TreePosition {
    /// Creates the state of a node that knows no other node yet. It takes `capacity` children, at least one. `interval` is the interval
    /// between the leader's pulses.
    pub fn new(id: u64, capacity: u32, interval: Duration) -> Self {
        TreePosition {
            id,
            interval,
            newest: TreePulse::default(),
            heard: Duration::ZERO,
            parent: None,
            branches: Branches::new(capacity),
            lost: BTreeMap::new(),
            candidates: VecDeque::new(),
            ask_at: Duration::ZERO,
            calls: Vec::new(),
        }
    }

    /// Returns the parent. None if the node leads or has no place yet.
    pub fn parent(&self) -> Option<u64> {
        self.parent
    }

    /// Returns the nodes directly below this one.
    pub fn children(&self) -> impl Iterator<Item = u64> + '_ {
        self.branches.children()
    }

    /// Returns the number of hops to the leader, or 0 without a parent.
    pub fn depth(&self) -> u32 {
        if self.parent.is_none() { 0 } else { self.newest.depth + 1 }
    }

    /// On the leader, returns all other nodes that have a place. Empty until every node has been tried.
    pub fn present(&self) -> Vec<u64> {
        if self.newest.leader != self.id || self.newest.number < 3 {
            return Vec::new();
        }
        let below = |child| self.branches.below(child).iter().map(|member| member.id).chain([child]);
        self.children().flat_map(below).collect()
    }

    /// Returns the notice of the newest pulse.
    pub fn notice(&self) -> Notice {
        let known = |number| (number > 0).then_some(number);
        Notice { address_owner: known(self.newest.address_owner), agreed_ms: known(self.newest.agreed_ms) }
    }

    /// On the leader, sets the notice of the next pulses. Until then, it repeats that of its predecessor.
    pub fn announce(&mut self, notice: Notice) {
        self.newest.address_owner = notice.address_owner.unwrap_or_default();
        self.newest.agreed_ms = notice.agreed_ms.unwrap_or_default();
    }

    /// Takes the messages that have to be sent now.
    pub fn calls(&mut self) -> Vec<(u64, Call)> {
        std::mem::take(&mut self.calls)
    }

    /// Returns whether this node, which leads in `term`, has to send a pulse.
    pub fn is_due(&self, term: u64, now: Duration) -> bool {
        term >= self.newest.term && now >= self.pulse_at(term)
    }

    /// Returns when this node has to send the next pulse if it leads in `term`.
    pub fn pulse_at(&self, term: u64) -> Duration {
        match self.newest.number {
            0 => Duration::ZERO,
            _ if term == self.newest.term => self.heard + self.pause(),
            _ => self.heard + self.interval,
        }
    }

    /// Returns the time between the newest pulse of this leader and the next one. The first pulse reaches all nodes that died with
    /// the previous leader, so it gets more time to find a way around them.
    fn pause(&self) -> Duration {
        if self.newest.number == 1 { self.interval * 2 } else { self.interval }
    }

    /// Sends a pulse as the leader. `members` are all members recorded in the log.
    pub fn lead(&mut self, term: u64, members: Vec<TreeMember>, now: Duration) {
        let begins = term > self.newest.term;
        if begins {
            self.lost.clear();
        }
        let number = if begins { 1 } else { self.newest.number + 1 };
        self.parent = None;
        let TreePulse { address_owner, agreed_ms, .. } = self.newest;
        self.take(
            TreePulse {
                term,
                number,
                leader: self.id,
                below: members,
                address_owner,
                agreed_ms,
                ..TreePulse::default()
            },
            now,
        );
    }

    /// Returns when this node has to ask for a place if it does not lead and hears no pulse until then.
    pub fn search_at(&self) -> Duration {
        (self.heard + self.interval * SILENT_INTERVALS).max(self.ask_at)
    }

    /// Asks for a place if no pulse has arrived for too long. Must be called at [`TreePosition::search_at`] while this node does not lead;
    /// earlier calls are harmless. `others` returns all known nodes in any order.
    pub fn follow(&mut self, others: impl FnOnce() -> Vec<u64>, now: Duration) {
        if now < self.heard + self.interval * SILENT_INTERVALS {
            return;
        }
        // From now on, read barriers are requested from the leader itself.
        self.parent = None;
        if now < self.ask_at {
            return;
        }
        if self.candidates.is_empty() {
            // The nearest nodes come first.
            let kin = &self.newest;
            let near = [kin.grandparent, kin.leader]
                .into_iter()
                .chain(kin.uncles.clone())
                .chain(kin.siblings.clone());
            self.candidates = near.chain(others()).filter(|node| *node != 0 && *node != self.id).collect();
        }
        if let Some(node) = self.candidates.pop_front() {
            self.ask_at = now + self.interval / 2;
            self.calls.push((node, Call::JoinParent));
        }
    }

    /// Handles a pulse. The sender becomes the parent if this is the first copy of a newer pulse.
    pub fn pulsed(&mut self, pulse: TreePulse, now: Duration) -> Whereabouts {
        if (pulse.term, pulse.number) > (self.newest.term, self.newest.number) {
            self.parent = Some(pulse.from);
            self.take(pulse, now);
        } else if self.parent != Some(pulse.from) {
            return Whereabouts { elsewhere: true, ..Whereabouts::default() };
        }
        Whereabouts { lost: self.lost.keys().copied().collect(), ..Whereabouts::default() }
    }

    /// Handles a child's answer, or None if nothing arrived in time.
    pub fn answered(&mut self, child: u64, answer: Option<&Whereabouts>, now: Duration) {
        let number = self.newest.number;
        if let Some(whereabouts) = answer {
            let lost = self.branches.forget(child, &whereabouts.lost);
            self.lost.extend(lost.into_iter().map(|node| (node, number)));
        } else if self.children().any(|known| known == child) {
            self.lost.insert(child, number);
            let successors = self.branches.succeed(child);
            if !successors.is_empty() && self.newest.leader == self.id {
                // The next pulse follows at least one interval after this one.
                self.heard = self.heard.max((now + self.interval).saturating_sub(self.pause()));
            }
            successors.into_iter().for_each(|successor| self.tell(successor));
        }
    }

    /// Handles a node that hears no pulses and asks for a place. Returns the node to ask instead, or 0 if it will get a place here.
    pub fn joined(&mut self, node: u64) -> u64 {
        if self.newest.leader != self.id {
            return self.newest.leader;
        }
        self.lost.remove(&node);
        0
    }

    /// Handles the answer of a node that names another one to ask.
    pub fn referred(&mut self, to: u64) {
        if to != 0 && to != self.id {
            self.candidates.push_front(to);
        }
    }

    /// Accepts a pulse and passes it on to all children at once.
    fn take(&mut self, mut pulse: TreePulse, now: Duration) {
        let mut below = std::mem::take(&mut pulse.below);
        self.newest = pulse;
        self.heard = now;
        self.candidates.clear();
        if self.newest.leader != self.id {
            // If a lost node no longer belongs below this one, the nodes above already know that it is lost.
            let newest = self.newest.number;
            let listed = |node: &u64| below.iter().any(|member| member.id == *node);
            self.lost.retain(|node, number| {
                (*number..*number + RETRY_AFTER_PULSES).contains(&newest) && listed(node)
            });
        }
        below.retain(|member| member.id != self.id && !self.lost.contains_key(&member.id));
        self.branches.distribute(below);
        for child in self.children().collect::<Vec<_>>() {
            self.tell(child);
        }
    }

    fn tell(&mut self, child: u64) {
        let pulse = TreePulse {
            from: self.id,
            depth: self.depth(),
            grandparent: self.parent.unwrap_or_default(),
            siblings: self.children().filter(|other| *other != child).collect(),
            uncles: self.newest.siblings.clone(),
            below: self.branches.below(child).to_vec(),
            ..self.newest
        };
        self.calls.push((child, Call::Pulse(pulse)));
    }
}
