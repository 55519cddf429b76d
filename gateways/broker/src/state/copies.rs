//! Copies of sessions at a second broker, which takes the place of the first one if that dies.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use gossamer_proto::limits::{MESSAGE_BYTES, TOPIC_CLIENTS, TOPIC_SESSION_S};
use gossamer_proto::v1;
use tokio::time::Instant;

use super::merge::mark_overtaken;
use super::moves::{COPY_RETENTION, Changes};
use super::session::{CopyLacks, InFlight, Location, Session};
use super::stored::{last_id_after_move, received};
use super::{AnswerTicket, BrokerState};

/// How often a broker confirms each session to the broker that has its copy.
pub(super) const COPY_REFRESH_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum bytes of sessions that are copied in one batch. A larger session is sent alone.
const MAX_BATCH_BYTES: usize = MESSAGE_BYTES / 2;

impl BrokerState {
    /// Marks copies as out of date, so that they get either the whole session again or only a progress update, which keeps them alive. `of`
    /// names the broker that has the copies; `None` means all brokers.
    pub(super) fn copy_again(&mut self, of: Option<u64>, lacks: CopyLacks) {
        for session in self.sessions.iter_mut().flatten().filter(|session| session.is_copied()) {
            if of.is_none() || session.keeper == of {
                session.lacks = session.lacks.max(lacks);
            }
        }
    }

    /// Schedules the incomplete copies to be made again, once this broker has received the messages that it had missed.
    pub(super) fn complete_copies(&mut self) {
        for session in self.sessions.iter_mut().flatten().filter(|session| session.is_partly_copied) {
            session.lacks = CopyLacks::All;
        }
        self.copies_due.notify_one();
    }

    /// Delays an answer until the session's copy is up to date, if the session needs a copy.
    pub(super) fn await_copy(&mut self, at: u32, ticket: AnswerTicket) {
        let has_others = self.inlets.values().any(|inlet| inlet.is_heard);
        let Some(session) = self.session(at).filter(|session| has_others && session.lasts()) else { return };
        session.awaits_copy.push(ticket);
        self.hold(ticket);
        self.copies_due.notify_one();
    }

    /// The updates that the copies of sessions need, by the broker that has the copies.
    pub(crate) fn pending_copies(&mut self, now: Instant) -> BTreeMap<u64, v1::KeepSessions> {
        let open = self.reachable();
        // The brokers form a ring, in which each sends its copies to the next.
        let next = open.iter().find(|node| **node > self.node).or_else(|| open.first()).copied();
        self.forget_ended(now);
        let told = self.ended.iter().filter(|(keeper, _)| open.contains(keeper)).flat_map(|(_, ended)| ended);
        let mut bytes = told.map(|(client, ..)| client.len()).sum::<usize>();
        let from = v1::KeepSessions { node: self.node, process: self.process, ..Default::default() };
        let mut all: BTreeMap<u64, v1::KeepSessions> = BTreeMap::new();
        let (mut alone, mut left) = (Vec::new(), None);
        let (first, count) = (self.first_copied, self.sessions.len() as u32);
        for at in (first..count).chain(0..first) {
            let Some(session) = self.session(at).filter(|session| session.is_copied() && !session.is_copy())
            else {
                continue;
            };
            if session.keeper.is_none_or(|keeper| !open.contains(&keeper)) {
                session.former.extend(session.keeper);
                session.former.retain(|former| Some(*former) != next);
                (session.keeper, session.lacks) = (next, CopyLacks::All);
            }
            let (Some(keeper), lacks) = (session.keeper, session.lacks) else {
                alone.append(&mut session.awaits_copy);
                continue;
            };
            if lacks == CopyLacks::Nothing {
                continue;
            }
            let own = if lacks == CopyLacks::All { session.stored_bytes() } else { 0 };
            // A batch has to fit into one message. Even the largest session fits if it is sent alone.
            if !all.is_empty() && bytes + own > MAX_BATCH_BYTES {
                left.get_or_insert(at);
                continue;
            }
            bytes += own;
            session.lacks = CopyLacks::Nothing;
            // A broker that has only taken the place of another one knows no more than its copy did.
            session.version += u64::from(!session.is_standby());
            let Some(stored) = self.stored(at, lacks, now) else { continue };
            if let Some(session) = self.session(at).filter(|_| lacks == CopyLacks::All) {
                session.is_partly_copied = !stored.unheard.is_empty();
            }
            let keep = all.entry(keeper).or_insert_with(|| from.clone());
            let list = if lacks == CopyLacks::All { &mut keep.sessions } else { &mut keep.progress };
            list.push(stored);
        }
        self.first_copied = left.unwrap_or_default();
        self.settle_all(alone);
        for (keeper, ended) in self.ended.iter().filter(|(keeper, _)| open.contains(keeper)) {
            all.entry(*keeper).or_insert_with(|| from.clone()).ended =
                ended.iter().map(|(client, ..)| client.clone()).collect();
        }
        all
    }

    /// Forgets ended sessions once no copy of them can be left. An unreachable broker still has its copies when it returns.
    fn forget_ended(&mut self, now: Instant) {
        let inlets = &self.inlets;
        self.ended.retain(|keeper, ended| {
            ended.retain(|(_, _, since)| *since + COPY_RETENTION > now);
            // The latest ones matter most.
            ended.drain(..ended.len().saturating_sub(TOPIC_CLIENTS));
            inlets.contains_key(keeper) && !ended.is_empty()
        });
    }

    /// Handles the answer of `keeper` to an update of its copies. `outdated` is `None` if it could not be reached. Otherwise it lists the
    /// clients that have a later session there, and their sessions here end.
    pub(crate) fn finish_copying(
        &mut self,
        keeper: u64,
        kept: &v1::KeepSessions,
        outdated: Option<&[String]>,
        now: Instant,
    ) {
        if outdated.is_some()
            && let Some(ended) = self.ended.get_mut(&keeper)
        {
            ended.drain(..kept.ended.len());
            if ended.is_empty() {
                self.ended.remove(&keeper);
            }
        }
        for stored in &kept.sessions {
            let Some(session) = self.of_client(&stored.client) else { continue };
            if outdated.is_none() {
                session.lacks = CopyLacks::All;
            } else if session.lacks == CopyLacks::All {
                // The session has changed since it was sent, and the answers have to wait for the next copy.
                self.copies_due.notify_one();
                continue;
            }
            let waiting = std::mem::take(&mut session.awaits_copy);
            self.settle_all(waiting);
        }
        for stored in kept.progress.iter().filter(|_| outdated.is_none()) {
            let Some(session) = self.of_client(&stored.client) else { continue };
            session.lacks = session.lacks.max(CopyLacks::Progress);
        }
        let outdated: BTreeSet<&String> = outdated.unwrap_or_default().iter().collect();
        let told = kept.sessions.iter().chain(&kept.progress);
        for stored in told.filter(|stored| outdated.contains(&stored.client)) {
            // Meanwhile, the later session may have arrived here, with its client or as a copy. That one must not end.
            let is_it = |session: &mut Session| session.epoch <= stored.epoch && !session.is_copy();
            if let Some(at) = self.clients.get(stored.client.as_str()).copied()
                && self.session(at).is_some_and(is_it)
            {
                if let Some(session) = self.session(at) {
                    (session.will, session.keeper) = (None, None);
                    session.former.clear();
                }
                self.take_over(at, now);
                self.end(at, now);
            }
        }
    }

    /// Stores copies of another broker's sessions, and what has changed in them. Returns the clients that have a later session here, and
    /// the changes that other brokers have to be told.
    pub(crate) fn keep(&mut self, keep: &v1::KeepSessions, now: Instant) -> (Vec<String>, Changes) {
        if let Some(inlet) = self.inlets.get_mut(&keep.node)
            && inlet.process != 0
            && ![0, inlet.process, inlet.next].contains(&keep.process)
        {
            // The other broker has restarted, and this one has not reached it yet. The copies that are already here belong to its former
            // process; those that arrive now belong to the new one. Its timeout starts again now.
            (inlet.next, inlet.closed) = (keep.process, inlet.closed.map(|_| now));
            self.promote_copies_of(keep.node, now);
        }
        let (mut outdated, mut changes) = (Vec::new(), Vec::new());
        for client in &keep.ended {
            let Some(at) = self.clients.get(client.as_str()).copied() else { continue };
            let is_its = |session: &&mut Session| session.owner() == Some(keep.node);
            if let Some(session) = self.session(at).filter(is_its) {
                // Its broker has decided about the will.
                session.will = None;
                self.end(at, now);
            }
        }
        for stored in &keep.sessions {
            if let Some(heard) = self.install(stored, Location::Copy(keep.node), now) {
                changes.extend(heard);
                continue;
            }
            // The copy was refused. Without a session here, the reason was lack of room. A session that is still arriving may need what the
            // other broker has. In neither case is the other broker's session outdated.
            if self.of_client(&stored.client).is_some_and(|session| !session.is_arriving) {
                outdated.push(stored.client.clone());
            }
        }
        for progress in &keep.progress {
            if !self.progress(keep.node, progress, now) {
                outdated.push(progress.client.clone());
            }
        }
        (outdated, changes)
    }

    /// Applies to a copy what its client has acknowledged at the broker `node`. Returns false if the client has since moved to another
    /// broker, and `node` could not be told.
    fn progress(&mut self, node: u64, progress: &v1::StoredSession, now: Instant) -> bool {
        let Some(at) = self.clients.get(progress.client.as_str()).copied() else { return true };
        let Some(session) = self.session(at) else { return true };
        if !matches!(session.location, Location::Copy(owner) if owner == node) {
            return session.epoch <= progress.epoch || session.is_arriving;
        }
        for v1::StoredProgress { source, number } in &progress.done {
            for known in [&mut session.done, &mut session.seen] {
                let known = known.entry(*source).or_default();
                *known = (*known).max(*number);
            }
        }
        (session.lost, session.until) = (progress.lost, Some(now + COPY_RETENTION));
        session.version = session.version.max(progress.version);
        // A client may change the expiry when it disconnects.
        session.expiry_s = progress.expiry_s.min(TOPIC_SESSION_S);
        (session.last_id, session.received) = (last_id_after_move(progress), received(progress));
        if progress.caught_up {
            session.missing.clear();
        }
        if !progress.has_will {
            session.will = None;
        }
        if !progress.owes_kept {
            session.owed.clear();
        }
        // Messages that were sent return to the queue, so that `merge` removes those that the client has acknowledged.
        let sent = std::mem::take(&mut session.flight);
        let (sent, released): (VecDeque<InFlight>, VecDeque<InFlight>) =
            sent.into_iter().partition(|flight| flight.queued.is_some());
        session.flight = released;
        let sent = sent.into_iter().rev().filter_map(|flight| flight.queued);
        sent.for_each(|queued| session.queue.push_front(queued));
        mark_overtaken(session.queue.iter_mut(), &session.done);
        self.merge(at, Vec::new());
        true
    }

    /// All persistent sessions, if no other broker can have copies of them. A broker that stops saves them.
    pub(crate) fn sessions_to_save(&mut self, now: Instant) -> Vec<v1::StoredSession> {
        if !self.reachable().is_empty() {
            return Vec::new();
        }
        let all = 0..self.sessions.len() as u32;
        all.filter_map(|at| self.stored(at, CopyLacks::All, now))
            .filter(|stored| stored.expiry_s > 0)
            .collect()
    }
}
