//! Lets a follower that nobody reads from apply many entries at once (ADR 44).
//!
//! No write waits for a follower to apply it. So while entries keep arriving, such a follower passes the leader's commit index on to openraft
//! only every [`APPLY_INTERVAL`]. Entries are written and acknowledged without any delay.
//!
//! # Invariants
//! - A commit index is only ever replaced by an earlier one of the same stream, as if the leader had committed more slowly.
//! - It is held back only in a request with an uncommitted entry. Another request follows once that is committed, or else a heartbeat.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use openraft::raft::AppendEntriesRequest;
use tokio::time::Instant;

use super::types::{LogId, Types};

/// Time between two applies. It covers about ten entries of a busy leader.
const APPLY_INTERVAL: Duration = Duration::from_millis(20);
/// How long a node applies each entry at once after a reader has needed it. The first read after that may wait for the next commit.
const READER_TTL: Duration = Duration::from_millis(100);

/// When a reader last needed this node to be current. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Readers(Arc<Mutex<Option<Instant>>>);

impl Readers {
    pub(super) fn note(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    fn are_recent(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|at| at.elapsed() < READER_TTL)
    }
}

/// Paces the commit index of one append stream.
pub(super) struct ApplyPace {
    readers: Readers,
    /// The commit index that was passed on last, and when.
    passed: Option<(Option<LogId>, Instant)>,
}

impl ApplyPace {
    pub(super) fn new(readers: Readers) -> Self {
        ApplyPace { readers, passed: None }
    }

    /// Takes a new commit index out of the request, if it can wait.
    pub(super) fn pace(&mut self, mut request: AppendEntriesRequest<Types>) -> AppendEntriesRequest<Types> {
        let is_followed = request.entries.last().map(|entry| entry.log_id) > request.leader_commit;
        match self.passed {
            Some((commit, at))
                if is_followed && at.elapsed() < APPLY_INTERVAL && !self.readers.are_recent() =>
            {
                request.leader_commit = request.leader_commit.min(commit);
            }
            _ => self.passed = Some((request.leader_commit, Instant::now())),
        }
        request
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1;
    use openraft::EntryPayload;
    use openraft::entry::RaftEntry;
    use tokio::time::advance;

    use super::*;
    use crate::raft::convert;
    use crate::raft::types::Entry;

    /// A commit index waits only for a while, only if a later one has to follow, and only on a node without readers.
    #[tokio::test(start_paused = true)]
    async fn what_is_held_back() {
        let at = |index| convert::to_log_id(v1::LogId { term: 1, node: 1, index });
        let readers = Readers::default();
        let mut stream = ApplyPace::new(readers.clone());
        let mut passed = |entries: &[u64], commit| {
            let request = AppendEntriesRequest {
                vote: openraft::Vote::new(1, 1),
                prev_log_id: None,
                entries: entries.iter().map(|index| Entry::new(at(*index), EntryPayload::Blank)).collect(),
                leader_commit: Some(at(commit)),
            };
            stream.pace(request).leader_commit.unwrap().index
        };
        assert_eq!([passed(&[2], 1), passed(&[3], 2), passed(&[4, 5], 4)], [1, 1, 1]);
        advance(APPLY_INTERVAL).await;
        assert_eq!([passed(&[6], 5), passed(&[7], 6)], [5, 5]);
        assert_eq!(passed(&[], 7), 7, "the writes have ended");
        assert_eq!(passed(&[8], 8), 8, "a parent in the tree sends only what is committed");
        readers.note();
        assert_eq!(passed(&[9, 10], 9), 9);
        advance(READER_TTL).await;
        assert_eq!([passed(&[11], 10), passed(&[12], 11)], [10, 10]);
    }
}
