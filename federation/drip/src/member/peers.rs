//! Tracks the peers that answer, and fetches the entries that this node lacks from them.

use super::{Action, Entries, MAX_COMMIT_BYTES, Member, Message, Now, State, Status, Transaction};
use crate::entry::Entry;
use crate::id::{Digest, NodeId};

/// Maximum number of peers.
pub const MAX_PEERS: usize = 16;
/// How long a peer may take to complete a sync, in milliseconds. Then it is asked again.
const SYNC_TIMEOUT_MS: u64 = 10_000;

/// A peer that answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Peer {
    /// The peer's last reported status.
    pub(super) status: Status,
    /// Whether its digest differed from this node's at the last heartbeat.
    differed: bool,
    /// When the peer was asked for a sync; none if no sync is pending.
    asked_ms: Option<u64>,
    /// Whether the peer has completed a sync since it last came back.
    is_complete: bool,
    /// Whether a sync of this peer has ever timed out.
    is_late: bool,
}

impl Member {
    /// A peer has answered a heartbeat.
    pub(super) fn heard(&mut self, now: Now, status: Status, out: &mut Vec<Action>) {
        let peer = status.node;
        if self.peers.get(&peer).is_some_and(|known| known.status.run != status.run) {
            // The peer has restarted, and has forgotten what its former run was asked.
            self.lost(peer, out);
        }
        let digest = self.store.digest();
        let is_due = if let Some(known) = self.peers.get_mut(&peer) {
            // A single difference is nearly always a commit that is on its way.
            let differs = status.digest != digest;
            let is_due = differs && known.differed && known.asked_ms.is_none();
            (known.status, known.differed) = (status, differs);
            is_due
        } else if peer != self.node && self.peers.len() < MAX_PEERS {
            let new = Peer { status, differed: false, asked_ms: None, is_complete: false, is_late: false };
            self.peers.insert(peer, new);
            true
        } else {
            false
        };
        if is_due {
            self.ask_for_differing(now, peer, out);
        }
        self.update_state();
    }

    /// Handles a lost peer. Its missing answers to votes count as no.
    pub(super) fn lost(&mut self, peer: NodeId, out: &mut Vec<Action>) {
        if self.peers.remove(&peer).is_some() {
            self.fail_relayed_votes(peer, out);
            self.fail_own_votes(peer, out);
            self.is_active &= !self.peers.is_empty();
            self.update_state();
        }
    }

    /// Repeats the syncs that have timed out.
    pub(super) fn ask_late_peers(&mut self, now: Now, out: &mut Vec<Action>) {
        let is_late =
            |peer: &Peer| peer.asked_ms.is_some_and(|asked_ms| now.ms >= asked_ms + SYNC_TIMEOUT_MS);
        let late = self.peers.iter_mut().filter(|(_, peer)| is_late(peer));
        let late: Vec<NodeId> = late
            .map(|(id, peer)| {
                peer.is_late = true;
                *id
            })
            .collect();
        late.into_iter().for_each(|peer| self.ask_for_differing(now, peer, out));
        self.update_state();
    }

    fn ask_for_differing(&mut self, now: Now, to: NodeId, out: &mut Vec<Action>) {
        if let Some(peer) = self.peers.get_mut(&to) {
            peer.asked_ms = Some(now.ms);
            out.push(Action::Send { to, message: Message::Sync { buckets: self.store.buckets() } });
        }
    }

    /// A peer has completed a sync.
    pub(super) fn synced(&mut self, from: NodeId) {
        if let Some(peer) = self.peers.get_mut(&from) {
            (peer.asked_ms, peer.is_complete, peer.differed) = (None, true, false);
            self.update_state();
        }
    }

    /// Becomes active once an active peer has sent all its entries. Any peer will do if no sync from an active peer is still expected.
    /// Otherwise the nodes of a mesh that all start together would wait for each other.
    fn update_state(&mut self) {
        let is_active = |peer: &Peer| peer.status.state == State::Active;
        let mut complete = self.peers.values().filter(|peer| peer.is_complete).peekable();
        let mut others = self.peers.values().filter(|peer| !peer.is_complete);
        let is_any_enough = complete.peek().is_some() && !others.any(|peer| is_active(peer) && !peer.is_late);
        self.is_active |= is_any_enough || complete.any(is_active);
    }

    /// A peer wants the entries of the buckets that differ.
    pub(super) fn send_differing(
        &mut self,
        now: Now,
        to: NodeId,
        buckets: Option<&[Digest]>,
        out: &mut Vec<Action>,
    ) {
        let differing: Vec<Entry> = self.store.differing(now.ms, buckets).collect();
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for entry in differing {
            let more = entry.json_bytes_max();
            if bytes + more > MAX_COMMIT_BYTES {
                self.send_batch(to, std::mem::take(&mut batch).into(), false, out);
                bytes = 0;
            }
            bytes += more;
            batch.push(entry);
        }
        self.send_batch(to, batch.into(), true, out);
    }

    fn send_batch(&mut self, to: NodeId, entries: Entries, complete: bool, out: &mut Vec<Action>) {
        let (flood, transaction) = (self.next_flood(), Transaction::Sync { complete });
        out.push(Action::Send { to, message: Message::Commit { flood, hops: 0, transaction, entries } });
    }
}
