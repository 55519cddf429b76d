//! A node's data port on loopback, with its stores and the channels of a client.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_cluster_node::data::ticket::{Grant, Tickets};
use gossamer_cluster_node::data::watch::FreshnessCheck;
use gossamer_cluster_node::data::{self, Config};
use gossamer_cluster_node::fetch::Holders;
use gossamer_cluster_node::net::own_address::OwnAddress;
use gossamer_cluster_node::net::peers::{Cluster, Peers};
use gossamer_cluster_node::raft::View;
use gossamer_cluster_node::storage::catalogue::{Catalogue, Entry, Payload};
use gossamer_cluster_node::storage::changes::Changes;
use gossamer_cluster_node::storage::extents::{self, Chunks};
use gossamer_cluster_node::storage::kv::memory::Memory;
use gossamer_cluster_node::storage::position::Position;
use gossamer_proto::hash::Hash;
use gossamer_proto::hex;
use gossamer_proto::identity::trust::{Guests, Trust};
use gossamer_proto::transport::changes::{self, ChangeStream};
use gossamer_proto::transport::channel::{Channels, TICKET_HEADER, full};
use gossamer_proto::transport::listener::Bound;
use gossamer_proto::transport::local_port::LocalPort;
use gossamer_proto::transport::read::{Question, ReadError};
use gossamer_proto::v1::{self, command::Kind};
use gossamer_world::World;
use gossamer_world::network::BoxFuture;
use http_body_util::BodyExt;
use hyper::Request;
use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};

pub(super) struct Port {
    pub(super) addr: String,
    pub(super) channels: Channels,
    pub(super) chunks: Arc<Chunks>,
    pub(super) tickets: Arc<Tickets>,
    pub(super) peers: Peers,
    catalogue: Arc<Catalogue>,
    _view: watch::Sender<View>,
    dir: tempfile::TempDir,
    _shutdown: DropGuard,
}

struct AlwaysCurrent;

impl FreshnessCheck for AlwaysCurrent {
    fn is_current(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { true })
    }
}

impl Port {
    pub(super) async fn open() -> Self {
        Port::between(&Trust::Loopback, Trust::Loopback).await
    }

    /// Opens a port that trusts `server`, and the channels of a client that uses `client`.
    pub(super) async fn between(server: &Trust, client: Trust) -> Self {
        let world = World::real();
        let dir = tempfile::tempdir().unwrap();
        let settings = extents::Config { extent_bytes: 64 << 20, reserve_bytes: 0, after_crash: false };
        let rows = Arc::new(Memory::default());
        let chunks = Chunks::open(&world, dir.path(), rows.clone(), settings).unwrap();
        let feed = Changes::in_memory();
        let catalogue = Catalogue::open(rows, chunks.clone()).unwrap().with_changes(feed.clone());
        let catalogue = Arc::new(catalogue);
        let bound = Bound::bind(&world, "127.0.0.1:0".parse().unwrap(), server).await.unwrap();
        let bound = bound.with_guests(Guests::default());
        let addr = bound.addr().to_string();
        let channels = Channels::new(&world, client);
        let tickets = Arc::new(Tickets::new(&world));
        let (sender, view) = watch::channel(View { id: 1, voters: vec![1], ..View::default() });
        let shutdown = CancellationToken::new();
        let peers = Peers::new(channels.clone(), Cluster::default());
        let local_port = LocalPort::default();
        let channels = channels.with_local_port(local_port.clone());
        let host = watch::Sender::new("127.0.0.1".to_owned()).subscribe();
        let config = Config {
            world,
            channels: channels.clone(),
            chunks: chunks.clone(),
            tickets: tickets.clone(),
            peers: peers.clone(),
            view,
            changes: feed,
            catalogue: catalogue.clone(),
            current: Arc::new(AlwaysCurrent),
            own_address: OwnAddress::new(host, 0, bound.addr().port()),
            local_port,
            holders: Holders::new(
                1,
                channels.clone(),
                peers.clone(),
                catalogue.clone(),
                chunks.clone(),
                gossamer_world::Blocking::Threads,
            ),
            broker: None,
            succession: None,
        };
        tokio::spawn(data::run(bound, config, shutdown.clone()));
        let _shutdown = shutdown.drop_guard();
        Port { addr, channels, chunks, tickets, peers, catalogue, _view: sender, dir, _shutdown }
    }

    /// Applies an entry that stores an empty file.
    pub(super) fn put(&self, index: u64, name: &str) {
        let blake3 = Bytes::copy_from_slice(Hash::of(b"").as_bytes());
        let put = v1::PutSmall { name: name.to_owned(), blake3, ..v1::PutSmall::default() };
        self.apply(index, Kind::Put(put));
    }

    pub(super) fn apply(&self, index: u64, kind: Kind) {
        let commands = vec![v1::Command { operation: None, kind: Some(kind) }];
        let payload = Payload::Batch(v1::Batch { commands, now_ms: 1, ..Default::default() });
        let at = Position { term: 1, node: 1, index };
        self.catalogue.apply(vec![Entry { at, payload }]).unwrap();
    }

    /// Follows the changes after an entry with a ticket for `granted`.
    pub(super) async fn watch(&self, granted: &str, prefix: &str, after: u64) -> ChangeStream {
        let ticket = self.tickets.issue(&Grant::Watch { prefix: Hash::of(granted.as_bytes()) });
        let question = changes::Question { ticket, prefix: prefix.to_owned(), after };
        self.channels.follow(&self.addr, &question).await.unwrap()
    }

    /// Follows the changes after an entry. Returns the names in the first message that has any, and the last entry that it covers.
    pub(super) async fn next_changes(
        &self,
        granted: &str,
        prefix: &str,
        after: u64,
    ) -> std::io::Result<(Vec<String>, u64)> {
        let mut stream = self.watch(granted, prefix, after).await;
        loop {
            let message = stream.next().await?;
            if !message.changes.is_empty() {
                return Ok((names(message.changes), message.upto));
            }
        }
    }

    /// Flips a bit at the first place on disk where these bytes are stored.
    pub(super) fn damage(&self, content: &[u8]) {
        for entry in std::fs::read_dir(self.dir.path()).unwrap() {
            let path = entry.unwrap().path();
            let mut extent = std::fs::read(&path).unwrap();
            if let Some(at) = extent.windows(content.len()).position(|window| window == content) {
                extent[at] ^= 1;
                return std::fs::write(&path, extent).unwrap();
            }
        }
        panic!("it is on no disk");
    }

    pub(super) async fn post(
        &self,
        path: &str,
        ticket: &[u8],
        headers: &[(&str, usize)],
        body: Bytes,
    ) -> (u16, Bytes) {
        let mut request = Request::post(path).header(TICKET_HEADER, hex(ticket));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let answer = self.channels.send(&self.addr, request.body(full(body)).unwrap()).await.unwrap();
        let status = answer.status().as_u16();
        (status, answer.into_body().collect().await.unwrap().to_bytes())
    }

    /// Reads chunks; returns them in the order in which they arrive.
    pub(super) async fn read(
        &self,
        ticket: &Bytes,
        list: &Bytes,
        wanted: Range<usize>,
    ) -> Result<Vec<Bytes>, ReadError> {
        let question = Question { ticket: ticket.clone(), list: list.clone(), wanted };
        let mut answer = self.channels.read(&self.addr, &question).await?;
        let mut chunks = Vec::new();
        loop {
            match answer.next(|_| ()).await? {
                end if end.is_empty() => return Ok(chunks),
                chunk => chunks.push(chunk),
            }
        }
    }

    pub(super) fn ticket(&self, grant: Grant) -> Bytes {
        self.tickets.issue(&grant)
    }
}

pub(super) fn chunk(seed: u64, length: usize) -> Bytes {
    let mut bytes = vec![0; length];
    blake3::Hasher::new().update(&seed.to_le_bytes()).finalize_xof().fill(&mut bytes);
    bytes.into()
}

pub(super) fn names(changes: Vec<v1::Change>) -> Vec<String> {
    changes.into_iter().map(|change| change.name).collect()
}
