//! Lets the commits of short uploads share a seal and a log entry (ADR 43).
//!
//! While several short uploads are still sending, they keep links and processors busy, and their commits will follow soon. So a commit waits
//! for them. The first commit of such a group seals the chunks of all, and then each proposes its own record.
//!
//! # Invariants
//! - A seal begins after all commits of its group have joined, and covers all of their chunks.
//! - A group waits only while at least [`BUSY_UPLOADS`] are sending, and no longer than [`MAX_GROUP_WAIT`]. It never waits for another group.
//! - If the shared seal does not succeed, each commit seals alone, in the time that it has left.
//!
//! # What it does not guarantee
//! - A chunk of another file may hold a commit up, by [`SHARED_SEAL_TIMEOUT`] at most.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::{Instant, timeout};

use super::seal::Sealed;

/// Largest upload that counts as short. For a larger one the commit is a small part of the work, and others would wait long for its chunks.
pub(super) const SHORT_UPLOAD_BYTES: u64 = 2 * CHUNK_BYTES as u64;
/// Number of sending uploads that keep a node busy. With fewer, links and processors would be idle while a group is sealed.
const BUSY_UPLOADS: usize = 3;
/// Maximum number of commits in a group. More would save little, and make the first one wait longer.
const MAX_GROUP_COMMITS: usize = 8;
/// Longest time that a commit waits for others.
const MAX_GROUP_WAIT: Duration = Duration::from_millis(20);
/// If seals take longer than this on average, links or disks set the pace, and no groups are formed. Each commit would wait for the last
/// chunk of its group, and then all of their clients would pause at once.
const SLOW_SEAL_TIME: Duration = Duration::from_millis(25);
/// Longest time for a shared seal. A single chunk that no voter can get must not hold up the other files.
const SHARED_SEAL_TIMEOUT: Duration = Duration::from_secs(1);
/// How long an upload counts as sending. After that, its client is slow or gone.
const SENDING_TTL: Duration = Duration::from_millis(100);
/// Number of sending uploads that are remembered. Only the newest ones matter.
const MAX_SENDING_UPLOADS: usize = 64;

/// The groups of one node.
#[derive(Default)]
pub(super) struct CommitGroups {
    state: Mutex<GroupState>,
    /// Signals that a commit has arrived.
    arrived: Notify,
}

#[derive(Default)]
struct GroupState {
    /// The short uploads whose commits have not arrived yet, and when they were opened. Oldest first.
    sending: VecDeque<([u8; 16], Instant)>,
    /// The way into the waiting group.
    next: Option<mpsc::Sender<WaitingCommit>>,
    /// Moving average of the time that the seals of short uploads take.
    seal_time: Duration,
}

struct WaitingCommit {
    hashes: Vec<Hash>,
    /// Dropped if the commit has to seal alone.
    sealed: oneshot::Sender<Sealed>,
}

impl GroupState {
    fn is_worth_waiting(&self) -> bool {
        self.sending.len() >= BUSY_UPLOADS && self.seal_time <= SLOW_SEAL_TIME
    }
}

impl CommitGroups {
    /// Notes how long the seal of a group or of a short upload took. A single hiccup counts little.
    pub(super) fn note_seal(&self, took: Duration) {
        let average = &mut self.state().seal_time;
        *average = (*average * 7 + took.min(4 * SLOW_SEAL_TIME)) / 8;
    }

    /// Notes that a short upload was opened.
    pub(super) fn expect(&self, upload_id: [u8; 16]) {
        let sending = &mut self.state().sending;
        sending.retain(|(other, _)| *other != upload_id);
        if sending.len() == MAX_SENDING_UPLOADS {
            sending.pop_front();
        }
        sending.push_back((upload_id, Instant::now()));
    }

    /// Returns the seal of the commit's group, or none if it has to seal alone. `seal` is called with the chunks of the whole group if this
    /// commit is the first of several.
    pub(super) async fn join<F>(
        &self,
        upload_id: &[u8],
        hashes: &[Hash],
        seal: impl FnOnce(Vec<Hash>) -> F,
    ) -> Option<Sealed>
    where
        F: Future<Output = Option<Sealed>>,
    {
        let (sealed, is_sealed) = oneshot::channel();
        let began = self.enter(upload_id, WaitingCommit { hashes: hashes.to_vec(), sealed });
        self.arrived.notify_waiters();
        let Some(mut joined) = began else { return is_sealed.await.ok() };
        let _ = timeout(MAX_GROUP_WAIT, self.gather(&joined)).await;
        joined.close();
        let (mut all, mut others) = (hashes.to_vec(), Vec::new());
        while let Some(other) = joined.recv().await {
            all.extend(other.hashes);
            others.push(other.sealed);
        }
        if others.is_empty() {
            return None;
        }
        let sealed = timeout(SHARED_SEAL_TIMEOUT, seal(all)).await;
        let sealed = sealed.inspect_err(|_| self.note_seal(SHARED_SEAL_TIMEOUT)).ok()??;
        for other in others {
            // Its deadline may have passed meanwhile.
            let _ = other.send(sealed);
        }
        Some(sealed)
    }

    /// Adds a commit to the waiting group. If that is full or has left, begins a new one, and returns the commits that will join it.
    fn enter(&self, upload_id: &[u8], commit: WaitingCommit) -> Option<mpsc::Receiver<WaitingCommit>> {
        let mut state = self.state();
        state.sending.retain(|(other, opened)| other != upload_id && opened.elapsed() < SENDING_TTL);
        if state.next.as_ref().is_some_and(|group| group.try_send(commit).is_ok()) {
            return None;
        }
        let (group, joined) = mpsc::channel(MAX_GROUP_COMMITS - 1);
        state.next = Some(group);
        Some(joined)
    }

    /// Waits until the group is full, or further commits are not worth waiting for.
    async fn gather(&self, joined: &mpsc::Receiver<WaitingCommit>) {
        loop {
            let arrived = self.arrived.notified();
            if joined.capacity() == 0 || !self.state().is_worth_waiting() {
                return;
            }
            arrived.await;
        }
    }

    fn state(&self) -> MutexGuard<'_, GroupState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};
    use std::ops::Range;

    use futures_util::future::join_all;
    use tokio::time::advance;

    use super::*;
    use crate::storage::position::Position;

    fn sending(uploads: u8) -> CommitGroups {
        let groups = CommitGroups::default();
        (0..uploads).for_each(|upload| groups.expect([upload; 16]));
        groups
    }

    /// Commits these uploads at once. Returns for each the uploads whose chunks its seal covers, as bits, and how long all of that took.
    async fn commit(groups: &CommitGroups, uploads: Range<u8>) -> (Vec<u64>, Duration) {
        let seal = |hashes: Vec<Hash>| {
            let covered = (0..16).filter(|upload| hashes.contains(&Hash::of(&[*upload])));
            let number = covered.map(|upload| 1 << upload).sum();
            ready(Some(Sealed { under: Position { term: 1, node: 1, index: 1 }, number }))
        };
        let began = Instant::now();
        let commits = uploads.map(|upload| async move {
            groups.join(&[upload; 16], &[Hash::of(&[upload])], seal).await.map_or(0, |sealed| sealed.number)
        });
        (join_all(commits).await, began.elapsed())
    }

    /// A group leaves when few uploads are sending, when it is full, or when its time is over. Each seal covers exactly its group.
    #[tokio::test(start_paused = true)]
    async fn when_a_group_leaves() {
        assert_eq!(commit(&sending(5), 0..3).await, (vec![0b111; 3], Duration::ZERO));
        let groups = sending(20);
        assert_eq!(commit(&groups, 0..16).await, ([[0xff; 8], [0xff00; 8]].concat(), Duration::ZERO));
        assert_eq!(commit(&groups, 0..2).await, (vec![0b11; 2], MAX_GROUP_WAIT));
    }

    /// A commit does not wait on a quiet node, for clients that are gone, or while seals are slow.
    #[tokio::test(start_paused = true)]
    async fn when_nothing_waits() {
        let alone = (vec![0], Duration::ZERO);
        assert_eq!(commit(&sending(3), 0..1).await, alone);
        let groups = sending(200);
        assert_eq!(groups.state().sending.len(), MAX_SENDING_UPLOADS);
        advance(SENDING_TTL).await;
        assert_eq!(commit(&groups, 0..1).await, alone);

        let groups = sending(20);
        (0..8).for_each(|_| groups.note_seal(2 * SLOW_SEAL_TIME));
        assert_eq!(commit(&groups, 0..1).await, alone);
        (0..8).for_each(|_| groups.note_seal(SLOW_SEAL_TIME / 2));
        assert_eq!(commit(&groups, 1..2).await, (vec![0], MAX_GROUP_WAIT));
    }

    /// A commit goes on alone if the shared seal fails or hangs, and if the first commit of its group is dropped before or during the seal.
    #[tokio::test(start_paused = true)]
    async fn others_go_on_alone() {
        let (for_ever, hashes) = (10 * SHARED_SEAL_TIMEOUT, [Hash::of(&[0])]);
        for (hangs, patience, expected) in [
            (false, for_ever, MAX_GROUP_WAIT),
            (true, for_ever, MAX_GROUP_WAIT + SHARED_SEAL_TIMEOUT),
            (true, MAX_GROUP_WAIT / 2, MAX_GROUP_WAIT / 2),
            (true, MAX_GROUP_WAIT * 2, MAX_GROUP_WAIT * 2),
        ] {
            let groups = sending(20);
            let seal = async |_| if hangs { pending().await } else { None };
            let first = timeout(patience, groups.join(&[0; 16], &hashes, seal));
            let (_, other) = tokio::join!(first, commit(&groups, 1..2));
            assert_eq!(other, (vec![0], expected));
            let has_timed_out = expected > SHARED_SEAL_TIMEOUT;
            assert_eq!(!groups.state().seal_time.is_zero(), has_timed_out, "such a seal counts as slow");
        }
    }
}
