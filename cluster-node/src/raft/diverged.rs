//! Detects a leader that lacks entries which are committed on this node.
//!
//! A rightful leader holds every committed entry. One that does not was elected by nodes whose folders were reset to an older copy.
//! openraft assumes that the leader's entries are those committed here: it would apply the next ones on top of different ones, and would
//! replace acknowledged files by the leader's snapshot.
//!
//! # Invariants
//! - Nothing from such a leader reaches openraft: no entry and no snapshot.
//! - A leader of an older term is ignored, however much it lacks: openraft tells it that it was replaced.
//!
//! # What it does not guarantee
//! - Entries that this node does not know to be committed go unnoticed, as do entries that two leaders wrote under equal ids.

use std::fmt;
use std::io;
use std::sync::Arc;

use gossamer_proto::v1;
use openraft::raft::AppendEntriesRequest;
use prost::Message;
use tokio::sync::watch;

use super::convert::{self, to_position};
use super::terms::{History, Terms};
use super::types::{Types, Vote};
use crate::storage::log::Log;
use crate::storage::position::Position;

/// A divergence between this node's log and the leader's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Diverged {
    /// An entry that is committed on this node and missing in the leader's log.
    pub had: Position,
    /// The entry in the leader's log that conflicts with it. None if the leader's log is shorter.
    pub leader_has: Option<Position>,
}

impl fmt::Display for Diverged {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Position { term, node, index } = self.had;
        write!(
            f,
            "entry {index} of term {term} by node {node} is committed here, and the leader lacks it: "
        )?;
        match self.leader_has {
            Some(Position { term, node, index }) => {
                write!(f, "it has entry {index} of term {term} by node {node}")
            }
            None => f.write_str("it wants it cut off"),
        }
    }
}

/// Compares what leaders send with what is committed on this node. Clones share the finding.
#[derive(Clone)]
pub(super) struct DivergenceGuard {
    pub(super) terms: Arc<Terms>,
    log: Log,
    found: watch::Sender<Option<Diverged>>,
}

impl DivergenceGuard {
    pub(super) fn new(terms: Arc<Terms>, log: Log) -> Self {
        DivergenceGuard { terms, log, found: watch::Sender::new(None) }
    }

    /// Fails if the request shows that its sender, a leader, lacks a committed entry. Once that has happened, every later call fails.
    pub(super) fn append(&self, request: &AppendEntriesRequest<Types>) -> Result<(), Diverged> {
        let entries = request.entries.iter().map(|entry| entry.log_id);
        let ids = request.prev_log_id.into_iter().chain(entries).chain(request.leader_commit);
        let lacking = self.terms.lacking(ids.map(to_position));
        self.judge(
            request.vote,
            lacking.map(|(had, leader_has)| Diverged { had, leader_has: Some(leader_has) }),
        )
    }

    /// Fails if a snapshot up to `last`, from a node with the history `told`, shows that its sender lacks a committed entry.
    pub(super) fn snapshot(
        &self,
        vote: Vote,
        last: Position,
        told: Option<&History>,
    ) -> Result<(), Diverged> {
        let own = self.terms.last();
        let told = own.and_then(|own| Some((own, told?.lacking(own)?)));
        let lacking = told.or_else(|| self.terms.lacking([last]));
        self.judge(vote, lacking.map(|(had, leader_has)| Diverged { had, leader_has: Some(leader_has) }))
    }

    /// Fails if cutting the log after `last` would remove an entry that openraft knows to be committed. After a kill, the terms may know of
    /// later committed entries. Those may be removed, because a rightful leader's snapshot holds them.
    pub(super) fn cut(&self, last: Option<u64>) -> io::Result<()> {
        match self.log.committed().and_then(|id| v1::LogId::decode(id).ok()).map(Position::from) {
            Some(had)
                if last.is_none_or(|last| last < had.index) && self.log.indexes().contains(&had.index) =>
            {
                let diverged = self.tell(Diverged { had, leader_has: None });
                Err(io::Error::other(diverged.to_string()))
            }
            _ => Ok(()),
        }
    }

    /// Waits until a divergence is found, and returns it.
    pub(super) async fn diverged(&self) -> Diverged {
        let mut found = self.found.subscribe();
        loop {
            if let Some(diverged) = *found.borrow_and_update() {
                return diverged;
            }
            if found.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Fails once a divergence has been found.
    pub(super) fn check(&self) -> Result<(), Diverged> {
        (*self.found.borrow()).map_or(Ok(()), Err)
    }

    fn judge(&self, vote: Vote, lacking: Option<Diverged>) -> Result<(), Diverged> {
        self.check()?;
        let Some(lacking) = lacking else { return Ok(()) };
        // The vote is read after the terms: every entry committed there was committed under this vote or an earlier one.
        let own = self.log.vote().and_then(|vote| v1::VoteState::decode(vote).ok()).map(convert::to_vote);
        match own {
            Some(own) if own > vote => Ok(()),
            _ => Err(self.tell(lacking)),
        }
    }

    /// Reports a divergence. Only the first one is kept.
    fn tell(&self, diverged: Diverged) -> Diverged {
        self.found.send_if_modified(|found| {
            let is_first = found.is_none();
            found.get_or_insert(diverged);
            is_first
        });
        diverged
    }
}

#[cfg(test)]
mod tests {
    use gossamer_world::World;

    use super::*;
    use crate::raft::types::{Leader, LogId};
    use crate::storage::log;

    const fn at(term: u64, node: u64, index: u64) -> Position {
        Position { term, node, index }
    }

    fn vote(term: u64, node: u64) -> Vote {
        Vote { leader_id: Leader { term, node_id: node }, committed: true }
    }

    fn heartbeat(vote: Vote, previous: LogId) -> AppendEntriesRequest<Types> {
        AppendEntriesRequest { vote, prev_log_id: Some(previous), entries: Vec::new(), leader_commit: None }
    }

    /// Entries 0 to 9, written by node 1 in term 1, are committed on this node, which has voted in term 4.
    async fn guard(dir: &std::path::Path) -> DivergenceGuard {
        let world = World::real();
        let config = log::Config { segment_bytes: 1 << 20, cache_bytes: 1 << 20 };
        let log = Log::open(&world, &dir.join("log"), config).await.unwrap();
        let entries = (0..10).map(|index| (index, b"entry".as_slice().into())).collect();
        log.append(entries, Box::new(|appended| appended.unwrap())).await.unwrap();
        log.save_vote(convert::from_vote(vote(4, 2)).encode_to_vec().into()).await.unwrap();
        let terms = Arc::new(Terms::open(&world, dir, [7; 16]));
        terms.note((0..10).map(|index| at(1, 1, index)));
        DivergenceGuard::new(terms, log)
    }

    /// A former leader may lack anything, because openraft tells it that it was replaced. If the current leader lacks a committed entry,
    /// the node accepts nothing any more.
    #[tokio::test]
    async fn only_leaders_of_now_count() {
        let dir = tempfile::tempdir().unwrap();
        let guard = guard(dir.path()).await;
        let differs = convert::from_position(at(3, 3, 5));
        guard.append(&heartbeat(vote(3, 3), differs)).unwrap();
        guard.snapshot(vote(3, 3), at(3, 3, 5), None).unwrap();
        guard.append(&heartbeat(vote(5, 3), convert::from_position(at(1, 1, 5)))).unwrap();
        let found = guard.append(&heartbeat(vote(5, 3), differs)).unwrap_err();
        assert_eq!(found, Diverged { had: at(1, 1, 5), leader_has: Some(at(3, 3, 5)) });
        assert_eq!(guard.diverged().await, found);
        guard.append(&heartbeat(vote(6, 2), convert::from_position(at(1, 1, 5)))).unwrap_err();
    }

    /// A snapshot of a log that branched off before this node's last entry is refused, however much further it goes. Without a history, as
    /// older programs send it, such a snapshot is accepted.
    #[tokio::test]
    async fn snapshots() {
        let dir = tempfile::tempdir().unwrap();
        let guard = guard(dir.path()).await;
        let (last, sender) = (at(5, 3, 500), vote(5, 3));
        let told = |starts| History::from_wire(starts, last);
        guard.snapshot(sender, last, None).unwrap();
        guard.snapshot(sender, last, told(vec![at(1, 1, 0), at(5, 3, 10)]).as_ref()).unwrap();
        let found = guard.snapshot(sender, last, told(vec![at(1, 1, 0), at(5, 3, 9)]).as_ref()).unwrap_err();
        assert_eq!(found, Diverged { had: at(1, 1, 9), leader_has: Some(at(5, 3, 9)) });
    }

    /// Entries that openraft knows to be committed are never cut off. Later ones are, for a snapshot that holds them.
    #[tokio::test]
    async fn cuts() {
        let dir = tempfile::tempdir().unwrap();
        let guard = guard(dir.path()).await;
        guard.cut(None).unwrap();
        guard.log.save_committed(v1::LogId::from(at(1, 1, 6)).encode_to_vec().into()).await.unwrap();
        guard.cut(Some(6)).unwrap();
        assert!(guard.check().is_ok());
        guard.cut(Some(5)).unwrap_err();
        assert_eq!(guard.diverged().await, Diverged { had: at(1, 1, 6), leader_has: None });
    }
}
