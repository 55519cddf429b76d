//! Sends a snapshot file in parts.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, stream};
use gossamer_proto::limits::{SNAPSHOT_PART_BYTES, STALL, carried};
use gossamer_proto::v1;
use gossamer_world::World;
use openraft::errors::NetworkError;
use openraft::raft::SnapshotResponse;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;

use super::network::{Client, refused, undecodable, unreachable};
use crate::raft::convert;
use crate::raft::terms::Terms;
use crate::raft::types::{RpcError, Types, Vote};
use crate::storage::snapshot::{Snapshot, SnapshotError, Snapshots};

/// The parts of one snapshot file.
pub(in crate::raft) struct Parts {
    world: World,
    snapshots: Arc<Snapshots>,
    snapshot: Snapshot,
    terms: Arc<Terms>,
}

impl Parts {
    pub(in crate::raft) fn new(
        world: World,
        snapshots: Arc<Snapshots>,
        snapshot: Snapshot,
        terms: Arc<Terms>,
    ) -> Self {
        Parts { world, snapshots, snapshot, terms }
    }

    fn stream(self, vote: Vote) -> impl Stream<Item = Result<v1::SnapshotPart, SnapshotError>> {
        let (total, at) = (self.snapshot.bytes, self.snapshot.meta.at);
        let terms = at.map(|at| self.terms.up_to(at)).unwrap_or_default();
        let (parts, terms) = (Arc::new(self), Arc::new(terms));
        stream::try_unfold(0, move |offset| {
            let (parts, terms) = (parts.clone(), terms.clone());
            async move {
                if offset >= total {
                    return Ok(None);
                }
                parts.snapshots.hold().note_sent(offset, total);
                let world = parts.world.clone();
                let length = SNAPSHOT_PART_BYTES.min(usize::try_from(total - offset).unwrap_or(usize::MAX));
                let read = move || parts.snapshots.read(&parts.snapshot, offset, length);
                let data = world.blocking.run(read).await?;
                let next = offset + data.len() as u64;
                let mut part = v1::SnapshotPart { data, ..Default::default() };
                if offset == 0 {
                    part.vote = Some(convert::from_vote(vote));
                    part.last_log_id = at.map(Into::into);
                    part.total_bytes = total;
                    part.terms = terms.iter().copied().map(Into::into).collect();
                }
                // A file that is shorter than expected would otherwise be read without end.
                let next = if next == offset { total } else { next };
                Ok(Some((part, next)))
            }
        })
    }
}

/// Bytes that a connection may still have to send after it has accepted the last part: its own buffers and the kernel's.
const MAX_BUFFERED_BYTES: usize = 3 << 20;

/// Sends all parts and waits for the installation, at most `install` after they have arrived. Gives up if the receiver takes no
/// part for [`STALL`], because openraft would wait for ever. A snapshot that cannot be read, or that the receiver finds damaged,
/// is marked as suspect: sending it again would not help.
pub(in crate::raft) async fn send(
    mut client: Client,
    vote: Vote,
    parts: Parts,
    install: Duration,
) -> Result<SnapshotResponse<Types>, RpcError> {
    let snapshots = parts.snapshots.clone();
    if snapshots.hold().awaits_successor(parts.snapshot.bytes) {
        return Err(unreachable(format_args!("a newer snapshot is being built")));
    }
    let (sender, receiver) = mpsc::channel(2);
    let fed = async {
        feed(parts, vote, sender).await?;
        tokio::time::sleep(install + carried(MAX_BUFFERED_BYTES)).await;
        Err(unreachable(format_args!("the snapshot was sent, but not installed within {install:?}")))
    };
    tokio::select! {
        // An answer before the last part is a refusal, which says more than the failure to send a part.
        biased;
        answer = client.snapshot(ReceiverStream::new(receiver)) => {
            let answer = answer.map_err(|status| {
                if status.code() == Code::DataLoss {
                    snapshots.suspect();
                }
                refused(&status)
            })?;
            let answer = answer.into_inner();
            Ok(SnapshotResponse::new(convert::given_vote(answer.vote).map_err(undecodable)?))
        }
        given_up = fed => given_up,
    }
}

async fn feed(parts: Parts, vote: Vote, sender: mpsc::Sender<v1::SnapshotPart>) -> Result<(), RpcError> {
    use futures_util::StreamExt;
    let snapshots = parts.snapshots.clone();
    let mut parts = std::pin::pin!(parts.stream(vote));
    while let Some(part) = parts.next().await {
        // A newer snapshot may have replaced the file meanwhile. openraft then asks for the current one and tries again.
        let part = part.map_err(|error| {
            snapshots.suspect();
            RpcError::Network(NetworkError::new(&error))
        })?;
        match tokio::time::timeout(STALL, sender.send(part)).await {
            Ok(Ok(())) => {}
            // The transport closed the stream; its own answer says why.
            Ok(Err(_)) => std::future::pending().await,
            Err(_) => {
                return Err(unreachable(format_args!("no part of the snapshot was taken for {STALL:?}")));
            }
        }
    }
    Ok(())
}
