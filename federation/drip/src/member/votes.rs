//! Relays the votes of other nodes. When a peer asks this node, it asks all its other peers, and gives one answer for all of them.

use std::collections::BTreeSet;

use super::{Action, FloodId, Member, Message, Now, Transaction};
use crate::entry::{Entry, Key, Version};
use crate::id::NodeId;

/// Maximum number of relays between a writer and a node.
const MAX_HOPS: u32 = 1000;
/// Maximum number of votes that are remembered.
const MAX_VOTES: usize = 4096;
/// How long a vote is remembered, in milliseconds.
const VOTE_RETENTION_MS: u64 = 60_000;

/// A vote of another node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Vote {
    key: Key,
    base: Option<Version>,
    /// The peer that asked first. Only this peer waits for the answers of the others.
    first: NodeId,
    /// The peers that have been asked and have not answered.
    missing: BTreeSet<NodeId>,
    answer: Option<bool>,
    came_ms: u64,
}

impl Member {
    /// A peer asks whether this entry may be written.
    pub(super) fn asked(
        &mut self,
        now: Now,
        from: NodeId,
        flood: FloodId,
        hops: u32,
        entry: Entry,
        out: &mut Vec<Action>,
    ) {
        let known = self.votes.get(&flood);
        if flood.node == self.node || known.is_some_and(|vote| vote.first != from) {
            // A yes is harmless here: either the vote is this node's own, or its real answer goes to the peer that asked first.
            return answer(from, flood, true, out);
        }
        if let Some(vote) = known {
            // The peer that asked first relies on this node's answer, so it gets none before the other peers have answered.
            return vote.answer.into_iter().for_each(|yes| answer(from, flood, yes, out));
        }
        let is_remembered = self.votes.len() < MAX_VOTES;
        let may = is_remembered && hops <= MAX_HOPS && self.agrees_to(now, from, flood.node, &entry, out);
        let others = self.peers.keys().copied().filter(|peer| may && *peer != from);
        let missing: BTreeSet<NodeId> = others.collect();
        let found = (!may || missing.is_empty()).then_some(may);
        let (key, base) = (entry.key.clone(), entry.base);
        if let Some(yes) = found {
            answer(from, flood, yes, out);
        } else {
            self.send_to_others(Some(from), &Message::Voting { flood, hops: hops + 1, entry }, out);
        }
        if is_remembered {
            let vote = Vote { key, base, first: from, missing, answer: found, came_ms: now.ms };
            self.votes.insert(flood, vote);
        }
    }

    /// Returns whether this node agrees to an entry: it has no newer version, it has room, and no vote of its own has priority. If it has a
    /// newer version, sends that to the peer that asked.
    fn agrees_to(
        &mut self,
        now: Now,
        from: NodeId,
        writer: NodeId,
        entry: &Entry,
        out: &mut Vec<Action>,
    ) -> bool {
        let stored = self.store.get(now.ms, &entry.key);
        if let Some(newer) = stored.filter(|stored| Some(stored.version) > entry.base) {
            let (flood, entries) = (self.next_flood(), [newer].into());
            let message = Message::Commit { flood, hops: 0, transaction: Transaction::Update, entries };
            out.push(Action::Send { to: from, message });
            return false;
        }
        self.store.has_room(entry, 1) && self.gives_way(&entry.key, entry.base, writer, out)
    }

    /// A peer has answered the vote of another node.
    pub(super) fn relay_answer(&mut self, from: NodeId, flood: FloodId, yes: bool, out: &mut Vec<Action>) {
        let Some(vote) = self.votes.get_mut(&flood) else { return };
        if vote.missing.remove(&from) && (!yes || vote.missing.is_empty()) {
            self.conclude(flood, yes, out);
        }
    }

    /// Answers no to each vote for which the answer of this lost peer is missing, because it might have been a no.
    pub(super) fn fail_relayed_votes(&mut self, peer: NodeId, out: &mut Vec<Action>) {
        let asked = self.votes.iter().filter(|(_, vote)| vote.missing.contains(&peer));
        let asked: Vec<FloodId> = asked.map(|(flood, _)| *flood).collect();
        asked.into_iter().for_each(|flood| self.conclude(flood, false, out));
    }

    fn conclude(&mut self, flood: FloodId, yes: bool, out: &mut Vec<Action>) {
        let Some(vote) = self.votes.get_mut(&flood) else { return };
        // A newer version may have come since the others were asked.
        let yes = yes && self.store.version(&vote.key) <= vote.base;
        vote.answer = Some(yes);
        vote.missing.clear();
        answer(vote.first, flood, yes, out);
    }

    /// Forgets old votes. Their writers have given up long ago.
    pub(super) fn forget_votes(&mut self, now: Now) {
        self.votes.retain(|_, vote| now.ms.saturating_sub(vote.came_ms) < VOTE_RETENTION_MS);
    }

    /// Forgets all answered votes early, other than those in `except`. For tests that search all states: votes that no peer will ask for
    /// again would make equal states look different.
    #[doc(hidden)]
    pub fn forget_answered(&mut self, except: &BTreeSet<FloodId>) {
        self.votes.retain(|flood, vote| vote.answer.is_none() || except.contains(flood));
    }
}

fn answer(to: NodeId, flood: FloodId, yes: bool, out: &mut Vec<Action>) {
    out.push(Action::Send { to, message: Message::Answer { flood, yes } });
}
