//! The data ports of the other nodes, for pieces. One ticket for each node serves all requests, so a piece costs one round trip.
//!
//! A node that has failed to answer counts as silent until a probe in the background reaches it. So only one request waits for it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream;
use gossamer_proto::hash::Hash;
use gossamer_proto::hex;
use gossamer_proto::limits::{STALL, TICKET};
use gossamer_proto::placement::Forms;
use gossamer_proto::transport::channel::{Channels, TICKET_HEADER, within_rpc};
use gossamer_proto::transport::read::Question;
use gossamer_proto::v1::OfferRequest;
use gossamer_proto::v1::peer_client::PeerClient;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::Frame;
use hyper::header::CONTENT_LENGTH;
use hyper::{Request, StatusCode};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::search::Ask;
use crate::net::peers::Peers;
use crate::storage::parity::PieceHead;

/// Stands for [`Ask::FormsOnly`] in a request. It is the byte of no form.
pub(crate) const ASK_FORMS_ONLY: u8 = u8::MAX;
/// Time between two probes of a silent node.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// Why a node has not taken a request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SendError {
    #[error("it does not answer")]
    Silent,
    #[error("it has answered {0}")]
    Refused(StatusCode),
}

/// The ports of all other nodes.
pub(crate) struct Ports {
    channels: Channels,
    peers: Peers,
    states: Mutex<BTreeMap<u64, State>>,
}

enum State {
    Open(Arc<Access>),
    /// Since then, or since the last probe began.
    Silent(Instant),
    /// It has been slow for a read, as a busy disk is. Reads treat it as silent, but it still gets its pieces.
    Late(Instant),
}

struct Access {
    ticket: Bytes,
    data_addr: String,
    issued_at: Instant,
}

impl Ports {
    pub(crate) fn new(channels: Channels, peers: Peers) -> Arc<Self> {
        Arc::new(Ports { channels, peers, states: Mutex::default() })
    }

    /// Whether the node should not be waited for. Begins a probe if one is due.
    pub(crate) fn is_silent(self: &Arc<Self>, node: u64) -> bool {
        let mut states = self.states.lock();
        let Some(State::Silent(since) | State::Late(since)) = states.get_mut(&node) else { return false };
        if since.elapsed() >= PROBE_INTERVAL {
            *since = Instant::now();
            let ports = self.clone();
            tokio::spawn(async move { ports.offer(node, OfferRequest::default()).await.is_some() });
        }
        true
    }

    /// Like [`Ports::is_silent`], but false for a node that has only been late.
    pub(crate) fn has_failed(self: &Arc<Self>, node: u64) -> bool {
        self.is_silent(node) && matches!(self.states.lock().get(&node), Some(State::Silent(_)))
    }

    pub(super) fn note_late(&self, node: u64) {
        let mut states = self.states.lock();
        if !matches!(states.get(&node), Some(State::Silent(_))) {
            states.insert(node, State::Late(Instant::now()));
        }
    }

    pub(super) fn note_silent(&self, node: u64) {
        self.states.lock().insert(node, State::Silent(Instant::now()));
    }

    /// Has a node protect its forms of these chunks, and returns them.
    pub(super) async fn pin(&self, node: u64, hashes: &[Hash]) -> Option<Vec<Forms>> {
        let request = OfferRequest { hashes: Hash::join(hashes), pins: true, ..OfferRequest::default() };
        Some(self.offer(node, request).await?.1)
    }

    /// Returns the forms that a node has of these chunks.
    pub(super) async fn list_forms(&self, node: u64, hashes: &[Hash]) -> Option<Vec<Forms>> {
        Some(
            self.offer(node, OfferRequest { hashes: Hash::join(hashes), ..OfferRequest::default() }).await?.1,
        )
    }

    /// Asks for forms and for a ticket, and notes whether the node answers.
    async fn offer(&self, node: u64, request: OfferRequest) -> Option<(Arc<Access>, Vec<Forms>)> {
        let ask = async {
            let mut peer = PeerClient::with_interceptor(self.peers.channel(node)?, self.peers.target(node));
            within_rpc(peer.offer(OfferRequest { wants_forms: true, ..request })).await.ok()
        };
        let Some(answer) = Box::pin(ask).await.map(tonic::Response::into_inner) else {
            self.note_silent(node);
            return None;
        };
        let access = Arc::new(Access {
            ticket: answer.ticket,
            data_addr: answer.data_addr,
            issued_at: Instant::now(),
        });
        self.states.lock().insert(node, State::Open(access.clone()));
        Some((access, answer.forms.into_iter().map(Forms::decode).collect()))
    }

    /// Makes a request with the known ticket. If that fails, the node may have restarted or moved, so it is repeated with a new one.
    async fn call<T, F>(&self, node: u64, request: impl Fn(Arc<Access>) -> F) -> Option<T>
    where
        F: Future<Output = Option<T>>,
    {
        let known = match self.states.lock().get(&node) {
            Some(State::Open(access)) if access.issued_at.elapsed() < TICKET / 2 => Some(access.clone()),
            _ => None,
        };
        let began = Instant::now();
        let mut answer = None;
        if let Some(access) = known {
            answer = request(access).await;
        }
        if answer.is_none() && began.elapsed() < STALL {
            answer = request(self.offer(node, OfferRequest::default()).await?.0).await;
        }
        if answer.is_none() {
            self.note_silent(node);
        }
        answer
    }

    /// Returns a node's answers to the first of these questions, unchecked. The forms follow the ticket, one byte for each chunk.
    pub(super) async fn read(
        &self,
        node: u64,
        wanted: &[(Hash, Ask)],
        on_progress: &(dyn Fn() + Sync),
    ) -> Vec<Bytes> {
        let (hashes, forms): (Vec<Hash>, Vec<u8>) =
            wanted.iter().map(|(hash, ask)| (*hash, encode(*ask))).unzip();
        let list = &Hash::join(&hashes);
        let forms = &forms;
        let ask = |access: Arc<Access>| async move {
            let ticket = [&access.ticket[..], forms].concat().into();
            let question = Question { ticket, list: list.clone(), wanted: 0..forms.len() };
            self.channels.read(&access.data_addr, &question).await.ok()
        };
        let mut answers = Vec::with_capacity(wanted.len());
        let Some(mut stream) = self.call(node, ask).await else { return answers };
        on_progress();
        while answers.len() < wanted.len() {
            match stream.next(|_| on_progress()).await {
                Ok(bytes) if !bytes.is_empty() => {
                    self.peers.count_received(bytes.len());
                    answers.push(bytes);
                }
                _ => {
                    self.note_silent(node);
                    break;
                }
            }
        }
        answers
    }

    /// Posts a body that consists of these parts. Fails if nothing moves for [`STALL`].
    pub(crate) async fn post(&self, node: u64, path: &'static str, parts: &[Bytes]) -> Result<(), SendError> {
        let send = |access: Arc<Access>| async move {
            let frames: Vec<io::Result<_>> = parts.iter().cloned().map(Frame::data).map(Ok).collect();
            let request = Request::post(path)
                .header(TICKET_HEADER, hex(&access.ticket))
                .header(CONTENT_LENGTH, parts.iter().map(Bytes::len).sum::<usize>())
                .body(StreamBody::new(stream::iter(frames)).boxed_unsync());
            let status = self.channels.send(&access.data_addr, request.ok()?).await.ok()?.status();
            (status != StatusCode::FORBIDDEN).then_some(status)
        };
        match self.call(node, send).await.ok_or(SendError::Silent)? {
            StatusCode::OK => Ok(()),
            refusal => Err(SendError::Refused(refusal)),
        }
    }

    /// Tells a node in the background to check its forms of a chunk, or that its piece should have the `right` head.
    pub(super) fn report(self: &Arc<Self>, node: u64, hash: Hash, right: Option<PieceHead>) {
        let ports = self.clone();
        let head = right.map(|head| Bytes::copy_from_slice(&head.encode()));
        let parts: Vec<Bytes> = [Hash::join(&[hash])].into_iter().chain(head).collect();
        tokio::spawn(async move {
            if !matches!(timeout(STALL, ports.post(node, "/suspect", &parts)).await, Ok(Ok(()))) {
                tracing::info!(%hash, node, "a bad piece could not be reported to its node");
            }
        });
    }
}

fn encode(ask: Ask) -> u8 {
    match ask {
        Ask::Bytes(form) => form.encode(),
        Ask::FormsOnly => ASK_FORMS_ONLY,
    }
}
