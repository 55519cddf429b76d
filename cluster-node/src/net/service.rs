//! The gRPC interface for other nodes (and `verify`): converts messages and delegates.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::Stream;
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::epoch;
use gossamer_proto::level::Wish;
use gossamer_proto::limits::{
    HAVE_HASHES, QUESTION_CHUNKS, RPC, SAMPLE, SAMPLE_BYTES, SAMPLE_QUICK, VOTERS_KNOWN,
};
use gossamer_proto::placement::Forms;
use gossamer_proto::v1::peer_client::PeerClient;
use gossamer_proto::v1::peer_server::Peer;
use gossamer_proto::v1::{self, Code, Failure};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use crate::context::NodeContext;
use crate::data::ticket::Grant;
use crate::fetch::list_lacking;
use crate::lead::membership::partner;
use crate::raft::BarrierError;
use crate::report::Reporter;
use crate::storage::extents::Pieces;
use crate::storage::position::Position;
use crate::storage::verify::{self, VerifyError};
use crate::write;

/// Serves the calls that other nodes make to this one.
pub(crate) struct Service {
    pub node: Arc<NodeContext>,
    /// Uploads, for seals.
    pub write: write::Handle,
    pub reporter: Reporter,
    /// Receives the epoch in which this node is to go on alone.
    pub recovery: watch::Sender<Option<u64>>,
}

/// How long a node looks for a leader before it agrees to go on alone: twice as long as an election takes.
const LEADER_SEARCH_TIMEOUT: Duration = Duration::from_secs(1);

type Answer<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Peer for Service {
    type ReadIndexStream = Pin<Box<dyn Stream<Item = Result<v1::ReadIndexAnswer, Status>> + Send>>;

    async fn read_index(
        &self,
        request: Request<Streaming<v1::ReadIndexRequest>>,
    ) -> Answer<Self::ReadIndexStream> {
        Ok(Response::new(Box::pin(self.node.raft.serve_read_index(request.into_inner()))))
    }

    async fn receive(&self, request: Request<v1::ReceiveRequest>) -> Answer<v1::ReceiveAnswer> {
        let upload_id = request.into_inner().upload_id;
        let upload_id =
            <[u8; 16]>::try_from(upload_id.as_ref()).map_err(|_| invalid("an upload id has 16 bytes"))?;
        let ticket = self.node.tickets.issue(&Grant::Receive { upload_id });
        Ok(Response::new(v1::ReceiveAnswer { ticket, data_addr: self.node.own_address.data() }))
    }

    async fn seal(&self, request: Request<v1::SealRequest>) -> Answer<v1::SealAnswer> {
        Ok(Response::new(self.write.confirm(request.into_inner()).await))
    }

    async fn offer(&self, request: Request<v1::OfferRequest>) -> Answer<v1::OfferAnswer> {
        let v1::OfferRequest { hashes, pins, wants_forms } = request.into_inner();
        let hashes = Hash::list(&hashes).map_err(|error| invalid(&error.to_string()))?;
        if hashes.len() > HAVE_HASHES {
            return Err(invalid("too many hashes in one offer"));
        }
        if wants_forms {
            return self.offer_forms(hashes, pins).await.map(Response::new);
        }
        let chunks = self.node.chunks.clone();
        let held = self.node.world.blocking.run(move || -> Result<Vec<Hash>, Status> {
            if pins {
                chunks.pin(&hashes).map_err(internal)?;
            }
            let mut held = Vec::with_capacity(hashes.len());
            for hash in hashes {
                if chunks.has(&hash).map_err(internal)? {
                    held.push(hash);
                }
            }
            Ok(held)
        });
        let held = Hash::join(&held.await?);
        let ticket = self.node.tickets.issue(&Grant::Read { list: Hash::of(&held) });
        Ok(Response::new(v1::OfferAnswer {
            ticket,
            data_addr: self.node.own_address.data(),
            held,
            together: QUESTION_CHUNKS as u32,
            forms: Vec::new(),
        }))
    }

    async fn state(&self, request: Request<v1::StateRequest>) -> Answer<v1::StateAnswer> {
        let v1::StateRequest { settled, probe_disk, chunks, wants_placement, stopping_partner } =
            request.into_inner();
        if stopping_partner != 0 {
            partner::release(&self.node, stopping_partner, v1::PartnerState::Stopped).await;
        }
        if wants_placement {
            self.node.spread.plan_due.notify_one();
        }
        if probe_disk {
            let probed = tokio::time::timeout(RPC, self.node.disk.probe()).await;
            probed.map_err(|_| Status::deadline_exceeded("the disk has not answered"))?;
        }
        self.node.disk.recheck_if_full().await;
        // A node whose disk hangs cannot settle, and the leader has to learn why.
        let hangs = self.node.disk.status().borrow().hangs();
        let applied_index = if hangs { 0 } else { self.settle(settled).await? };
        // The leader asks in order to decide about voters, so the answer must contain the current state, not that of the last heartbeat.
        let mut report = self.reporter.now();
        report.applied_index = applied_index;
        self.node.spread.count_missing(&mut report);
        let (lacking, pieces) = self.lacking(&chunks).await?;
        Ok(Response::new(v1::StateAnswer {
            lacking,
            report: Some(report),
            collect_number: self.node.catalogue.collect_number(),
            digest: self.node.catalogue.digest().to_vec().into(),
            pieces,
        }))
    }

    async fn reach(&self, _: Request<v1::ReachRequest>) -> Answer<v1::ReachAnswer> {
        Ok(Response::new(v1::ReachAnswer {}))
    }

    async fn sample(&self, _: Request<v1::SampleRequest>) -> Answer<v1::SampleAnswer> {
        Ok(Response::new(v1::SampleAnswer { data: Bytes::from_static(&[0; SAMPLE_BYTES]) }))
    }

    async fn compare(&self, request: Request<v1::CompareRequest>) -> Answer<v1::CompareAnswer> {
        let v1::CompareRequest { nodes, times } = request.into_inner();
        let (mut micros, mut limit) = (Vec::new(), SAMPLE);
        for node in nodes.into_iter().take(2) {
            let took = self.sample_from(node, limit).await.unwrap_or_default();
            micros.push(took.as_micros() as u64);
            if times > 0 {
                limit = took.saturating_mul(times).clamp(SAMPLE_QUICK * 2, SAMPLE);
            }
        }
        Ok(Response::new(v1::CompareAnswer { micros }))
    }

    async fn recover(&self, request: Request<v1::RecoverRequest>) -> Answer<v1::RecoverAnswer> {
        let v1::RecoverRequest { committed, begin, epoch } = request.into_inner();
        let known = committed.into_iter().take(2 * VOTERS_KNOWN).map(Position::from).collect();
        let (held, last) = self.node.raft.held(known).await.map_err(internal)?;
        let held = held.max(self.node.raft.confirmed()).max(self.node.view.borrow().applied);
        let (partnership, last_ms) = self.node.raft.read_log_end().await.map_err(internal)?;
        let epoch = if begin { self.go_on_alone(epoch).await? } else { 0 };
        Ok(Response::new(v1::RecoverAnswer {
            held: held.map(Into::into),
            last: last.map(Into::into),
            partnership,
            last_ms: last_ms.unwrap_or(0),
            missing_chunks: self.node.chunks.missing_count(),
            epoch,
            placement: Some(v1::Placement::clone(&self.node.catalogue.placement())),
        }))
    }

    async fn level(&self, request: Request<v1::LevelRequest>) -> Answer<v1::LevelAnswer> {
        let wish =
            Wish::of_name(&request.into_inner().wish).ok_or_else(|| invalid("there is no such level"))?;
        self.node.agreement.decide(wish).await.map_err(internal)?;
        Ok(Response::new(v1::LevelAnswer {}))
    }

    async fn claim_alerts(&self, request: Request<v1::AlertTurn>) -> Answer<v1::AlertTurn> {
        Ok(Response::new(self.node.alerts.hear_claim(request.into_inner())))
    }

    type VerifyStream = ReceiverStream<Result<v1::VerifyProgress, Status>>;

    async fn verify(&self, request: Request<v1::VerifyRequest>) -> Answer<Self::VerifyStream> {
        let (to_client, stream) = mpsc::channel(4);
        let (progress, mut from_verify) = mpsc::channel(4);
        let v1::VerifyRequest { index, digest_only } = request.into_inner();
        tokio::spawn(verify::run(
            self.node.world.clone(),
            self.node.catalogue.clone(),
            self.node.chunks.clone(),
            verify::Request { index, digest_only },
            progress,
        ));
        tokio::spawn(async move {
            while let Some(progress) = from_verify.recv().await {
                if to_client.send(Ok(progress_to_wire(progress))).await.is_err() {
                    return;
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

impl Service {
    /// Returns the forms that this node has of each chunk, and a ticket for any form of any chunk.
    async fn offer_forms(&self, hashes: Vec<Hash>, pins: bool) -> Result<v1::OfferAnswer, Status> {
        let chunks = self.node.chunks.clone();
        let look_up = move || match pins {
            true => Pieces(&chunks).pin(&hashes),
            false => hashes.iter().map(|hash| Pieces(&chunks).forms(hash)).collect(),
        };
        let forms = self.node.world.blocking.run(look_up).await.map_err(internal)?;
        Ok(v1::OfferAnswer {
            ticket: self.node.tickets.issue(&Grant::Forms),
            data_addr: self.node.own_address.data(),
            forms: forms.into_iter().map(Forms::encode).collect(),
            ..v1::OfferAnswer::default()
        })
    }

    /// Returns those of the chunks that a record names and this node lacks, and its pieces of them, if it has any.
    async fn lacking(&self, hashes: &[u8]) -> Result<(Bytes, Vec<u32>), Status> {
        let hashes = Hash::list(hashes).map_err(|error| Status::invalid_argument(error.to_string()))?;
        if hashes.is_empty() {
            return Ok(Default::default());
        }
        let chunks = self.node.chunks.clone();
        let lacking = self.node.world.blocking.run(move || list_lacking(&chunks, &hashes)).await;
        let lacking = lacking.map_err(|error| Status::internal(error.to_string()))?;
        let (hashes, mut pieces): (Vec<Hash>, Vec<Forms>) = lacking.into_iter().unzip();
        if pieces.iter().all(|forms| forms.is_empty()) {
            pieces.clear();
        }
        Ok((Hash::join(&hashes), pieces.into_iter().map(Forms::encode).collect()))
    }

    /// Makes this node go on alone in an epoch after `last`, and returns that new epoch. Refuses if a leader still has a majority.
    async fn go_on_alone(&self, last: u64) -> Result<u64, Status> {
        // A node that lags has a leader, too.
        match self.node.raft.barrier(LEADER_SEARCH_TIMEOUT).await {
            Err(BarrierError::NoLeader(_)) => {}
            Err(error @ BarrierError::Stopped(_)) => return Err(internal(error)),
            Ok(_) | Err(BarrierError::Late) => {
                let why = "this node follows a leader that has a majority";
                return Err(Failure::new(Code::Refused, why).into());
            }
        }
        let last = self.node.peers.target(0).epoch.map_or(last, |own| own.max(last));
        let next = epoch::next(last, self.node.world.random.number());
        let mut epoch = next;
        // If this was ordered before, that epoch stays.
        self.recovery.send_modify(|ordered| epoch = *ordered.get_or_insert(next));
        Ok(epoch)
    }

    /// Returns how long the node takes to send a sample, at most `limit`. None if it does not answer.
    async fn sample_from(&self, node: u64, limit: Duration) -> Option<Duration> {
        // Connects first, because the time for that is not part of the measurement.
        tokio::time::timeout(SAMPLE, self.node.peers.reach(node)).await.ok()?.ok()?;
        let mut peer =
            PeerClient::with_interceptor(self.node.peers.channel(node)?, self.node.peers.target(node));
        let began = tokio::time::Instant::now();
        if let Ok(answer) = tokio::time::timeout(limit, peer.sample(v1::SampleRequest {})).await {
            answer.ok()?;
        }
        Some(began.elapsed())
    }

    /// Waits for a limited time until the entry is applied, then syncs the chunks, so that every chunk reported as held is on disk.
    /// For entry 0 it does neither. Returns the entry up to which that is true: entries applied during the sync may name chunks that
    /// arrived too late for it.
    async fn settle(&self, index: u64) -> Result<u64, Status> {
        let applied = || self.node.view.borrow().applied.map_or(0, |at| at.index);
        if index == 0 {
            return Ok(applied());
        }
        // If this times out, the answer says how far the node is.
        let _ = tokio::time::timeout(RPC / 2, self.node.raft.applied(index)).await;
        let (settled, chunks) = (applied(), self.node.chunks.clone());
        self.node.world.blocking.run(move || chunks.sync()).await.map_err(internal)?;
        Ok(settled)
    }
}

fn progress_to_wire(progress: verify::Progress) -> v1::VerifyProgress {
    let bad = progress.bad.into_iter().map(|bad| v1::BadChunk {
        hash: Bytes::copy_from_slice(bad.hash.as_bytes()),
        reason: bad.reason.to_owned(),
        file: bad.file,
    });
    let failure = progress.failure.map(|error| {
        let code = match error {
            VerifyError::Chunks(_) => Code::Internal,
            VerifyError::Digest(_) => Code::Unavailable,
        };
        Failure::new(code, error.to_string())
    });
    v1::VerifyProgress {
        checked_chunks: progress.checked_chunks,
        checked_bytes: progress.checked_bytes,
        total_chunks: progress.total_chunks,
        digest: progress.digest.map(|digest| Bytes::copy_from_slice(&digest)).unwrap_or_default(),
        bad: bad.collect(),
        done: progress.done,
        failure,
    }
}

fn invalid(why: &str) -> Status {
    Failure::new(Code::Invalid, why).into()
}

fn internal(error: impl std::fmt::Display) -> Status {
    Failure::new(Code::Internal, error.to_string()).into()
}
