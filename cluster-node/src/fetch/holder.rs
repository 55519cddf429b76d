//! Fetches chunks from one node's data port.

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use gossamer_proto::hash::Hash;
use gossamer_proto::hex;
use gossamer_proto::limits::{CHUNK_BYTES, PART_CHUNKS, RPC, STALL, carried};
use gossamer_proto::transport::channel::{Channels, TICKET_HEADER, full};
use gossamer_proto::transport::read::{Question, ReadError};
use gossamer_proto::v1::{self, Failure};
use hyper::Request;

use crate::net::peers::Peers;

/// Number of concurrent requests to a node that accepts only a few chunks per request.
const PARALLEL_REQUESTS: usize = 8;
/// A fetch stops at this many bytes, in case the node sends large chunks where small ones were expected.
const MAX_FETCH_BYTES: usize = PART_CHUNKS * CHUNK_BYTES;

/// Why a chunk was not fetched.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    /// The node holds none of the chunks.
    #[error("node {node} does not hold them")]
    NotHeld {
        /// The node that was asked.
        node: u64,
    },
    /// The node is unknown, not connected or too slow, or it refused.
    #[error("node {node} cannot be reached: {why}")]
    Unreachable {
        /// The node that was asked.
        node: u64,
        /// Reason, as text for people.
        why: String,
    },
    /// The node sent damaged bytes. It has been told and repairs the chunk.
    #[error("node {node} sent bytes that do not match {hash}")]
    Corrupt {
        /// The node that was asked.
        node: u64,
        /// The chunk.
        hash: Hash,
    },
}

/// Result of a fetch.
#[derive(Debug, Default)]
pub struct FetchOutcome {
    /// Chunks whose hashes have been checked.
    pub chunks: Vec<(Hash, Bytes)>,
    /// Why chunks are missing, as far as it is known.
    pub failure: Option<FetchError>,
}

/// Asks `node` for these chunks: `Peer.Offer` for a ticket, then its data port. Takes at most HAVE_HASHES chunks, and at most PART_CHUNKS
/// unless they are small. Every step has a deadline. Hashes are computed on the calling task; a chunk takes about half a millisecond.
pub async fn fetch(channels: &Channels, peers: &Peers, node: u64, hashes: &[Hash]) -> FetchOutcome {
    let holder = Holder { channels, peers, node };
    let offer = match holder.offer(hashes).await {
        Ok(offer) => offer,
        Err(failure) => return failure.into(),
    };
    let together = PART_CHUNKS.max(offer.together as usize);
    if offer.held.len() <= together
        && let Some(fetched) = holder.read(&offer).await
    {
        return fetched;
    }
    // Either the node refuses lists of this length, or a chunk was freed after the offer. Each shorter list needs a ticket of its own, and
    // so a new offer, which leaves out freed chunks.
    let groups: Vec<_> = offer.held.chunks(together).map(|group| holder.ask(group)).collect();
    let mut answers = stream::iter(groups).buffer_unordered(PARALLEL_REQUESTS);
    let (mut all, mut bytes) = (FetchOutcome::default(), 0);
    while let Some(FetchOutcome { chunks, failure }) = answers.next().await {
        bytes += chunks.iter().map(|(_, data)| data.len()).sum::<usize>();
        all.chunks.extend(chunks);
        all.failure = failure.or(all.failure);
        if bytes >= MAX_FETCH_BYTES || matches!(all.failure, Some(FetchError::Unreachable { .. })) {
            break;
        }
    }
    all
}

impl From<FetchError> for FetchOutcome {
    fn from(failure: FetchError) -> Self {
        FetchOutcome { chunks: Vec::new(), failure: Some(failure) }
    }
}

/// Returns which of these chunks (at most HAVE_HASHES) a node holds; none if it cannot be asked.
pub(crate) async fn held(peers: &Peers, node: u64, hashes: &[Hash]) -> Vec<Hash> {
    offer(peers, node, hashes, Keeping::AsBefore).await.map(|offer| offer.held).unwrap_or_default()
}

/// The chunks that a node holds, and a ticket to read them.
pub(super) struct Offer {
    pub(super) ticket: Bytes,
    pub(super) data_addr: String,
    pub(super) held: Vec<Hash>,
    /// Maximum number of chunks per request, if the node states one.
    together: u32,
}

/// Whether an offer also protects its chunks from the next two Collects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Keeping {
    AsBefore,
    Pinned,
}

pub(super) async fn offer(
    peers: &Peers,
    node: u64,
    hashes: &[Hash],
    keeping: Keeping,
) -> Result<Offer, String> {
    let channel = peers.channel(node).ok_or("its address is not known")?;
    let mut peer = v1::peer_client::PeerClient::with_interceptor(channel, peers.target(node));
    let pins = keeping == Keeping::Pinned;
    let asked = peer.offer(v1::OfferRequest { hashes: Hash::join(hashes), pins, wants_forms: false });
    // The hashes travel in both directions.
    let time = RPC + carried(2 * hashes.len() * Hash::BYTES);
    let offered =
        tokio::time::timeout(time, asked).await.map_err(|_| format!("no answer within {time:?}"))?;
    let v1::OfferAnswer { ticket, data_addr, held, together, .. } =
        offered.map_err(|status| Failure::from(status).message)?.into_inner();
    let held = Hash::list(&held).map_err(|error| error.to_string())?;
    Ok(Offer { ticket, data_addr, held, together })
}

/// The node that is asked.
struct Holder<'a> {
    channels: &'a Channels,
    peers: &'a Peers,
    node: u64,
}

impl Holder<'_> {
    /// Asks the node which of these chunks it holds. Holding none of them is an error, too.
    async fn offer(&self, hashes: &[Hash]) -> Result<Offer, FetchError> {
        let offer = offer(self.peers, self.node, hashes, Keeping::AsBefore)
            .await
            .map_err(|why| self.unreachable(why))?;
        if offer.held.is_empty() { Err(FetchError::NotHeld { node: self.node }) } else { Ok(offer) }
    }

    async fn ask(&self, hashes: &[Hash]) -> FetchOutcome {
        match self.offer(hashes).await {
            Ok(offer) => self.read(&offer).await.unwrap_or_default(),
            Err(failure) => failure.into(),
        }
    }

    /// Reads everything that was offered in one request. None if a chunk has gone since the offer; then nothing was sent.
    async fn read(&self, offer: &Offer) -> Option<FetchOutcome> {
        let Offer { ticket, data_addr, held, .. } = offer;
        let question = Question { ticket: ticket.clone(), list: Hash::join(held), wanted: 0..held.len() };
        let mut answer = match self.channels.read(data_addr, &question).await {
            Ok(answer) => answer,
            Err(ReadError::Gone(_)) => return None,
            Err(ReadError::Broken(why)) => return Some(self.unreachable(why).into()),
        };
        let (mut fetched, mut bytes) = (FetchOutcome::default(), 0);
        for hash in held {
            match answer.next(|_| ()).await {
                Ok(chunk) if Hash::of(&chunk) == *hash => {
                    self.peers.count_received(chunk.len());
                    bytes += chunk.len();
                    fetched.chunks.push((*hash, chunk));
                }
                Ok(end) if end.is_empty() => break,
                Ok(_) => {
                    self.suspect(offer, *hash).await;
                    fetched.failure = Some(FetchError::Corrupt { node: self.node, hash: *hash });
                }
                Err(error) => {
                    fetched.failure = Some(self.unreachable(error.to_string()));
                    break;
                }
            }
            if bytes >= MAX_FETCH_BYTES {
                break;
            }
        }
        Some(fetched)
    }

    /// Tells the node that one of its chunks is damaged. If that fails, the node's own scrubbing will find it.
    async fn suspect(&self, offer: &Offer, hash: Hash) {
        let body = full(Bytes::copy_from_slice(hash.as_bytes()));
        let request = Request::post("/suspect").header(TICKET_HEADER, hex(&offer.ticket)).body(body);
        let Ok(request) = request else { return };
        match tokio::time::timeout(STALL, self.channels.send(&offer.data_addr, request)).await {
            Ok(Ok(_)) => {}
            failed => tracing::info!(%hash, ?failed, "a bad chunk could not be reported to its node"),
        }
    }

    fn unreachable(&self, why: String) -> FetchError {
        FetchError::Unreachable { node: self.node, why }
    }
}
