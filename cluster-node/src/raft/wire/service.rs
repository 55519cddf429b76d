//! Serves the Raft calls of the other nodes.

use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use gossamer_proto::limits::{MESSAGE_BYTES, STALL};
use gossamer_proto::v1::raft_server::RaftServer;
use gossamer_proto::{size, v1};
use gossamer_world::World;
use gossamer_world::known_bug::{self, KnownBug};
use gossamer_world::network::BoxFuture;
use openraft::base::BoxStream;
use openraft::raft::TransferLeaderRequest;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};

use crate::net::peers::Peers;
use crate::raft::convert;
use crate::raft::diverged::DivergenceGuard;
use crate::raft::failover::LeaderSignals;
use crate::raft::terms::History;
use crate::raft::types::{Raft, RaftSnapshot, Vote};
use crate::storage::refill::Refill;
use crate::storage::snapshot::{Receiving, Snapshot, SnapshotError, Snapshots};

/// How long the head of a response may wait for the first answer. The answer to a heartbeat takes less, so both are sent in one write.
const FIRST_ANSWER_WAIT: Duration = Duration::from_millis(5);

/// Serves [`v1::raft_server::Raft`].
#[derive(Clone)]
pub struct Service {
    pub(in crate::raft) raft: Raft,
    pub(in crate::raft) world: World,
    /// The data folder.
    pub(in crate::raft) dir: PathBuf,
    pub(in crate::raft) snapshots: Arc<Snapshots>,
    pub(in crate::raft) refill: Arc<Refill>,
    pub(in crate::raft) guard: DivergenceGuard,
    pub(in crate::raft) peers: Peers,
    /// The highest level that this node knows.
    pub(in crate::raft) highest: u32,
    /// Receives the events that may show that the leader is dead.
    pub(in crate::raft) signals: LeaderSignals,
    /// Held while a snapshot is being received.
    pub(in crate::raft) receiving: Arc<Semaphore>,
    pub(in crate::raft) shutdown: CancellationToken,
}

impl Service {
    /// Returns the tonic service, with the limits that the clients keep to.
    pub fn server(self) -> RaftServer<Self> {
        RaftServer::new(self)
            .max_decoding_message_size(MESSAGE_BYTES)
            .max_encoding_message_size(MESSAGE_BYTES)
    }

    /// Writes the parts to a file, checks the whole file, and lets Raft install it.
    async fn take_snapshot(
        &self,
        mut parts: Streaming<v1::SnapshotPart>,
    ) -> Result<v1::SnapshotAnswer, Status> {
        // Several nodes may send a snapshot: the leader, the parent in the tree, and the former parent.
        let only = self.receiving.clone().try_acquire_owned().map_err(|_| {
            Status::unavailable("a snapshot is on its way to this node already, from somebody else")
        })?;
        let first = next_part(&mut parts).await?.ok_or_else(|| Status::invalid_argument("no part came"))?;
        let vote = convert::given_vote(first.vote)?;
        // Answers an outdated leader at once, before it sends a gigabyte.
        if let Some(higher) = Some(self.own_vote()).filter(|own| *own > vote) {
            return Ok(v1::SnapshotAnswer { vote: Some(convert::from_vote(higher)) });
        }
        let last = first.last_log_id.map(Into::into);
        let told = last.and_then(|last| {
            let starts = first.terms.iter().copied().map(Into::into).collect();
            History::from_wire(starts, last)
        });
        if let Some(last) = last {
            self.guard.snapshot(vote, last, told.as_ref()).map_err(stopped)?;
        }
        self.check_room(first.total_bytes).await?;
        let snapshots = self.snapshots.clone();
        let mut file = self.blocking(move || snapshots.receive()).await?;
        let mut part = Some(first);
        while let Some(v1::SnapshotPart { data, .. }) = part {
            file = self
                .blocking(move || {
                    file.write(&data)?;
                    Ok(file)
                })
                .await?;
            part = next_part(&mut parts).await?;
        }
        // The sender may have disconnected meanwhile. A snapshot that arrived completely is still installed, and no file is left over.
        let service = self.clone();
        let installed = tokio::spawn(async move {
            let _only = only;
            let answer = service.finish(vote, file).await?;
            if let Some(told) = &told {
                service.guard.terms.learn(told);
            }
            Ok(answer)
        });
        installed.await.map_err(stopped)?
    }

    /// Refuses a snapshot if there is too little free space. Otherwise it would fill the disk and fail each time, and the leader sends it
    /// again after a fifth of a second. If it filled the disk only while it is installed, the node would even end.
    async fn check_room(&self, bytes: u64) -> Result<(), Status> {
        let (files, dir) = (self.world.files.clone(), self.dir.clone());
        let needed = needed(bytes, self.snapshots.current().map_or(0, |current| current.bytes));
        match self.world.blocking.run(move || files.space(&dir)).await {
            Ok(space) if space.free < needed => Err(Status::resource_exhausted(format!(
                "a snapshot of {} does not fit: it needs {}, and {} are free",
                size::bytes(bytes),
                size::bytes(needed),
                size::bytes(space.free)
            ))),
            // If the free space is not known, writing shows whether there is enough.
            _ => Ok(()),
        }
    }

    async fn finish(&self, vote: Vote, file: Receiving) -> Result<v1::SnapshotAnswer, Status> {
        let snapshot = self.blocking(move || Receiving::finish(file)).await?;
        let (snapshots, path) = (self.snapshots.clone(), snapshot.path.clone());
        let installed = self.install(vote, snapshot).await;
        self.blocking(move || snapshots.discard(&path)).await?;
        installed
    }

    async fn install(&self, vote: Vote, snapshot: Snapshot) -> Result<v1::SnapshotAnswer, Status> {
        // The log is purged after the installation. If there is no room for files that only the log has, the leader must try again later.
        let stored = self.refill.pass(&self.shutdown).await;
        stored.map_err(|error| Status::resource_exhausted(error.to_string()))?;
        check_level(Some(snapshot.level), self.highest)?;
        let meta = convert::to_snapshot_meta(&snapshot.meta)?;
        let installed = self.raft.install_full_snapshot(vote, RaftSnapshot { meta, snapshot }).await;
        let answer = installed.map_err(stopped)?;
        Ok(v1::SnapshotAnswer { vote: Some(convert::from_vote(answer.vote)) })
    }

    fn own_vote(&self) -> Vote {
        use openraft::async_runtime::watch::WatchReceiver;
        self.raft.metrics().borrow_watched().vote
    }

    async fn blocking<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> Result<T, SnapshotError> + Send + 'static,
    ) -> Result<T, Status> {
        self.world.blocking.run(call).await.map_err(|error| match error {
            // The sender's snapshot is damaged.
            SnapshotError::Corrupt { .. } => Status::data_loss(error.to_string()),
            error => {
                if let SnapshotError::Io(failed) = &error
                    && !error.is_full()
                {
                    self.snapshots.fail(failed);
                }
                Status::internal(error.to_string())
            }
        })
    }
}

/// Returns the free space that a snapshot needs: for its file, and for the rows that are then written to the catalogue. The current
/// snapshot file and its rows, of `replaced` bytes each, are freed, but only once the new file is complete.
fn needed(bytes: u64, replaced: u64) -> u64 {
    bytes.saturating_add(bytes.saturating_sub(replaced))
}

async fn next_part(parts: &mut Streaming<v1::SnapshotPart>) -> Result<Option<v1::SnapshotPart>, Status> {
    tokio::time::timeout(STALL, parts.message())
        .await
        .map_err(|_| Status::deadline_exceeded(format!("no part of the snapshot came for {STALL:?}")))?
}

/// Refuses what only newer programs can read. The leader tells this node to stop when it asks whether it still is a member.
fn check_level(found: Option<u32>, highest: u32) -> Result<(), Status> {
    let Some(level) = found.filter(|level| *level > highest) else { return Ok(()) };
    let why = format!("the cluster is at level {level}, and this program knows up to level {highest}");
    tracing::warn!(why, "nothing is taken from the leader");
    Err(Status::failed_precondition(why))
}

/// This node's Raft has stopped. The caller pauses and tries again.
fn stopped(error: impl ToString) -> Status {
    Status::unavailable(error.to_string())
}

#[tonic::async_trait]
impl v1::raft_server::Raft for Service {
    type AppendStream = BoxStream<'static, Result<v1::AppendAnswer, Status>>;

    async fn append(
        &self,
        request: Request<Streaming<v1::AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        // A broken or unreadable request ends the stream. The leader then repeats all unanswered requests.
        let from = (request.into_inner(), self.peers.clone(), self.guard.clone(), self.signals.appends());
        let highest = self.highest;
        let requests = stream::unfold(from, move |(mut requests, peers, guard, mut appends)| async move {
            let request = requests.message().await.ok()?;
            appends.note(request.is_some());
            let request = request?;
            peers.note_followed();
            peers.count_received(request.entries.iter().map(Bytes::len).sum());
            let mut request = convert::to_append(request)
                .inspect_err(|error| tracing::warn!(%error, "an append request was dropped"))
                .ok()?;
            if known_bug::is_back(KnownBug::NewBeforeLevel) {
                convert::skip_later(&mut request.entries, highest);
            }
            check_level(convert::raised_to(&request.entries), highest).ok()?;
            guard.append(&request).ok()?;
            Some((request, (requests, peers, guard, appends)))
        });
        let answers = self.raft.stream_append(requests);
        let answers = answers.map(|answer| answer.map(convert::from_appended).map_err(stopped));
        let mut answers = answers.boxed().peekable();
        let _ = tokio::time::timeout(FIRST_ANSWER_WAIT, Pin::new(&mut answers).peek()).await;
        Ok(Response::new(answers.boxed()))
    }

    async fn vote(&self, request: Request<v1::VoteRequest>) -> Result<Response<v1::VoteAnswer>, Status> {
        self.guard.check().map_err(stopped)?;
        let request = convert::to_vote_request(request.into_inner(), self.own_vote())?;
        let answer = self.raft.vote(request).await.map_err(stopped)?;
        Ok(Response::new(convert::from_vote_answer(answer)))
    }

    async fn pre_vote(&self, request: Request<v1::VoteRequest>) -> Result<Response<v1::VoteAnswer>, Status> {
        self.guard.check().map_err(stopped)?;
        let request = convert::to_vote_request(request.into_inner(), self.own_vote())?;
        let answer = self.raft.pre_vote(request).await.map_err(stopped)?;
        if !answer.vote_granted {
            self.signals.note_refusal();
        }
        Ok(Response::new(convert::from_vote_answer(answer)))
    }

    async fn snapshot(
        &self,
        request: Request<Streaming<v1::SnapshotPart>>,
    ) -> Result<Response<v1::SnapshotAnswer>, Status> {
        let taken: BoxFuture<'_, _> = Box::pin(self.take_snapshot(request.into_inner()));
        Ok(Response::new(taken.await?))
    }

    async fn transfer_leader(
        &self,
        request: Request<v1::TransferRequest>,
    ) -> Result<Response<v1::TransferAnswer>, Status> {
        let v1::TransferRequest { from, to, last_log_id } = request.into_inner();
        let from = convert::given_vote(from)?;
        let request = TransferLeaderRequest::new(from, to, last_log_id.map(convert::to_log_id));
        let taken = self.raft.handle_transfer_leader(request).await.map_err(stopped)?;
        Ok(Response::new(v1::TransferAnswer { accepted: taken.is_ok() }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A new node needs room for the file and the rows. One that was behind has most of the rows.
    #[test]
    fn room_for_a_snapshot() {
        assert_eq!([needed(0, 0), needed(100, 0), needed(100, 90), needed(100, 200)], [0, 200, 110, 100]);
        assert_eq!(needed(u64::MAX, 0), u64::MAX);
    }
}
