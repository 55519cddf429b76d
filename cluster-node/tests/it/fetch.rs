//! Fetches chunks from a node over loopback: many small ones per request, from nodes of old and new versions.

use std::pin::Pin;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::Stream;
use gossamer_cluster_node::data::ticket::{Grant, Tickets};
use gossamer_cluster_node::fetch::{FetchError, FetchOutcome, fetch};
use gossamer_cluster_node::net::peers::{Address, Cluster, Peers, ReportVersion};
use gossamer_cluster_node::storage::extents::{Chunks, Purpose};
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::limits::{CHUNK_BYTES, KEEP_ALIVE, PART_CHUNKS, QUESTION_CHUNKS};
use gossamer_proto::transport::listener::{Bound, server};
use gossamer_proto::v1;
use gossamer_proto::v1::peer_server::PeerServer;
use gossamer_world::World;
use tonic::{Request, Response, Status, Streaming};

use super::port::{Port, chunk};

/// The id of the node that has the chunks.
const HOLDER: u64 = 7;

/// A node with a data port. Of its other RPCs only Offer works.
struct Holder {
    port: Port,
    peers: Peers,
    /// The number of hashes in each Offer.
    offers: Arc<Mutex<Vec<usize>>>,
}

impl Holder {
    /// Starts the node. It reports that its data port accepts `together` chunks per request.
    async fn open(together: usize) -> Self {
        let (port, offers) = (Port::open().await, Arc::<Mutex<Vec<usize>>>::default());
        let bound =
            Bound::bind(&World::real(), "127.0.0.1:0".parse().unwrap(), &Trust::Loopback).await.unwrap();
        let control = bound.addr().to_string();
        let peer = Peer {
            chunks: port.chunks.clone(),
            tickets: port.tickets.clone(),
            data_addr: port.addr.clone(),
            together: together as u32,
            offers: offers.clone(),
        };
        let router = server(KEEP_ALIVE).add_service(PeerServer::new(peer));
        tokio::spawn(router.serve_with_incoming(bound.incoming()));
        let peers = Peers::new(port.channels.clone(), Cluster::default());
        peers.learn(HOLDER, Address { control, data: port.addr.clone() }, ReportVersion::default());
        Holder { port, peers, offers }
    }

    /// Stores chunks of these lengths; returns their sorted hashes.
    fn store(&self, lengths: impl IntoIterator<Item = usize>) -> Vec<Hash> {
        let mut hashes = Vec::new();
        for (seed, length) in (0..).zip(lengths) {
            let content = chunk(seed, length);
            hashes.push(Hash::of(&content));
            self.port.chunks.put(Hash::of(&content), &content, Purpose::Upload).unwrap();
        }
        hashes.sort_unstable();
        hashes
    }

    async fn fetch(&self, hashes: &[Hash]) -> FetchOutcome {
        fetch(&self.port.channels, &self.peers, HOLDER, hashes).await
    }

    fn offers(&self) -> Vec<usize> {
        std::mem::take(&mut self.offers.lock().unwrap())
    }
}

fn hashes(fetched: &FetchOutcome) -> Vec<Hash> {
    let mut hashes: Vec<Hash> = fetched.chunks.iter().map(|(hash, _)| *hash).collect();
    assert!(fetched.chunks.iter().all(|(hash, data)| Hash::of(data) == *hash));
    hashes.sort_unstable();
    hashes
}

/// One request fetches as many small chunks as the node accepts at once, and skips those that it does not hold. A node that reports
/// no such limit, because its version is older, gets lists of at most eight chunks, each with a ticket of its own. A ticket is
/// valid only for its list.
#[tokio::test(flavor = "multi_thread")]
async fn many_at_a_time() {
    let absent = Hash::of(b"absent");
    for (together, questions) in [(QUESTION_CHUNKS, 1), (0, 1 + 1000_usize.div_ceil(PART_CHUNKS))] {
        let holder = Holder::open(together).await;
        let held = holder.store((1..=1000).map(|length| length * 3));
        let wanted: Vec<Hash> = held.iter().copied().chain([absent]).collect();
        let fetched = holder.fetch(&wanted).await;
        assert!(fetched.failure.is_none(), "{:?}", fetched.failure);
        assert_eq!(hashes(&fetched), held);
        let offers = holder.offers();
        assert_eq!((offers[0], offers.len()), (wanted.len(), questions));
        assert!(offers[1..].iter().all(|count| *count <= PART_CHUNKS));
        assert!(matches!(holder.fetch(&[absent]).await.failure, Some(FetchError::NotHeld { node: HOLDER })));
    }
}

/// Large chunks are fetched as well as small ones. A damaged chunk is reported to its node, and all others still arrive.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_one_costs_no_other() {
    let holder = Holder::open(QUESTION_CHUNKS).await;
    let sizes = [CHUNK_BYTES, 10, 65_536, 20, CHUNK_BYTES, 65_537, 30];
    let held = holder.store(sizes);
    assert_eq!(hashes(&holder.fetch(&held).await), held);
    let damaged = Hash::of(&chunk(3, sizes[3]));
    holder.port.damage(&chunk(3, sizes[3]));
    let fetched = holder.fetch(&held).await;
    let rest: Vec<Hash> = held.iter().copied().filter(|hash| *hash != damaged).collect();
    assert_eq!(hashes(&fetched), rest);
    assert!(matches!(fetched.failure, Some(FetchError::Corrupt { hash, .. }) if hash == damaged));
    assert!(!holder.port.chunks.has(&damaged).unwrap(), "it was told, and has looked");
}

/// Answers Offer as a node does, but with a configurable limit.
struct Peer {
    chunks: Arc<Chunks>,
    tickets: Arc<Tickets>,
    data_addr: String,
    together: u32,
    offers: Arc<Mutex<Vec<usize>>>,
}

type Answers<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

fn absent<T>() -> Result<Response<T>, Status> {
    Err(Status::unimplemented("not part of this scenario"))
}

#[tonic::async_trait]
impl v1::peer_server::Peer for Peer {
    type VerifyStream = Answers<v1::VerifyProgress>;
    type ReadIndexStream = Answers<v1::ReadIndexAnswer>;

    async fn offer(&self, request: Request<v1::OfferRequest>) -> Result<Response<v1::OfferAnswer>, Status> {
        let mut held = Hash::list(&request.into_inner().hashes).unwrap();
        self.offers.lock().unwrap().push(held.len());
        held.retain(|hash| self.chunks.has(hash).unwrap());
        let held: Bytes = Hash::join(&held);
        let ticket = self.tickets.issue(&Grant::Read { list: Hash::of(&held) });
        let (data_addr, together) = (self.data_addr.clone(), self.together);
        Ok(Response::new(v1::OfferAnswer { ticket, data_addr, held, together, forms: Vec::new() }))
    }
    async fn read_index(
        &self,
        _: Request<Streaming<v1::ReadIndexRequest>>,
    ) -> Result<Response<Self::ReadIndexStream>, Status> {
        absent()
    }
    async fn receive(&self, _: Request<v1::ReceiveRequest>) -> Result<Response<v1::ReceiveAnswer>, Status> {
        absent()
    }
    async fn seal(&self, _: Request<v1::SealRequest>) -> Result<Response<v1::SealAnswer>, Status> {
        absent()
    }
    async fn state(&self, _: Request<v1::StateRequest>) -> Result<Response<v1::StateAnswer>, Status> {
        absent()
    }
    async fn reach(&self, _: Request<v1::ReachRequest>) -> Result<Response<v1::ReachAnswer>, Status> {
        absent()
    }
    async fn sample(&self, _: Request<v1::SampleRequest>) -> Result<Response<v1::SampleAnswer>, Status> {
        absent()
    }
    async fn compare(&self, _: Request<v1::CompareRequest>) -> Result<Response<v1::CompareAnswer>, Status> {
        absent()
    }
    async fn claim_alerts(&self, _: Request<v1::AlertTurn>) -> Result<Response<v1::AlertTurn>, Status> {
        absent()
    }
    async fn level(&self, _: Request<v1::LevelRequest>) -> Result<Response<v1::LevelAnswer>, Status> {
        absent()
    }
    async fn recover(&self, _: Request<v1::RecoverRequest>) -> Result<Response<v1::RecoverAnswer>, Status> {
        absent()
    }
    async fn verify(&self, _: Request<v1::VerifyRequest>) -> Result<Response<Self::VerifyStream>, Status> {
        absent()
    }
}
