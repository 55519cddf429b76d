//! Addresses of the other nodes. They are soft state, learned from the queue servers' directory and never written to disk.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::epoch;
use gossamer_proto::limits::RPC;
use gossamer_proto::placement::Forms;
use gossamer_proto::transport::channel::{
    Channels, ConnectError, EPOCH_HEADER, Target, rpc_result, within_rpc,
};
use gossamer_proto::v1::peer_client::PeerClient;
use gossamer_proto::v1::{NodeReport, ReachRequest, StateRequest};
use parking_lot::{Mutex, RwLock};
use tokio::time::Instant;
use tonic::Status;
use tonic::transport::Channel;

/// Why a node was not reached.
#[derive(Debug, thiserror::Error)]
pub enum ReachError {
    /// No queue server has named its address.
    #[error("its address is not known")]
    UnknownAddress,
    /// It belongs to a recovery that has left this node out.
    #[error("the cluster has been recovered since, and that node is in a later epoch")]
    LaterEpoch,
    /// The call failed, with this message.
    #[error("{0}")]
    Failed(String),
}

/// Returns the epoch of a node that has refused a call for another one.
fn read_epoch(refusal: &Status) -> Option<u64> {
    refusal.metadata().get(EPOCH_HEADER)?.to_str().ok()?.parse().ok()
}

/// Identity of the cluster to which the nodes belong.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cluster {
    /// The cluster's id, 16 bytes.
    pub id: Bytes,
    /// The cluster's epoch ([`gossamer_proto::identity::epoch`]).
    pub epoch: u64,
}

/// A node's addresses, each `host:port`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    /// Address for gRPC calls.
    pub control: String,
    /// Address for the bytes of files.
    pub data: String,
}

/// Version of a node's report of its address, as counted by the node itself. If two queue servers report different addresses, the one with
/// the later version is right.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReportVersion {
    /// Counts the starts of the node's folder.
    pub run: u64,
    /// Counts the changes of address since that start.
    pub moves: u64,
}

/// Kind of connection to a node. One connection is one ordered stream of bytes with one window, so traffic that must not
/// wait behind other traffic needs a connection of its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Small calls of any kind.
    #[default]
    Calls,
    /// Raft's heartbeats and votes. If heartbeats are late, the leader loses its leadership.
    Heartbeats,
    /// Raft's log.
    Log,
    /// Snapshots.
    Snapshots,
    /// Messages between MQTT brokers.
    Topics,
}

/// The other nodes. Cheap to clone; clones share the known addresses and the connections.
#[derive(Clone)]
pub struct Peers {
    channels: Channels,
    cluster: Cluster,
    known: Arc<RwLock<BTreeMap<u64, Peer>>>,
    received: Arc<AtomicU64>,
    sent: Arc<AtomicU64>,
    /// When log entries or a heartbeat last arrived.
    followed: Arc<Mutex<Option<Instant>>>,
}

struct Peer {
    address: Address,
    version: ReportVersion,
    lanes: BTreeMap<Lane, Channel>,
}

impl Peers {
    /// Creates an empty directory for `cluster`.
    pub fn new(channels: Channels, cluster: Cluster) -> Self {
        Peers {
            channels,
            cluster,
            known: Arc::default(),
            received: Arc::default(),
            sent: Arc::default(),
            followed: Arc::default(),
        }
    }

    /// Counts bytes of files or log that arrived from another node or from a client.
    pub fn count_received(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Returns the number of received bytes counted so far.
    pub fn received_bytes(&self) -> u64 {
        self.received.load(Ordering::Relaxed)
    }

    /// Counts bytes of files that the data port has sent to another node or to a client.
    pub fn count_sent(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Returns the number of sent bytes counted so far.
    pub fn sent_bytes(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    /// Notes that log entries or a heartbeat arrived.
    pub(crate) fn note_followed(&self) {
        *self.followed.lock() = Some(Instant::now());
    }

    /// Returns whether log entries or a heartbeat arrived within `time`.
    pub(crate) fn has_followed_within(&self, time: Duration) -> bool {
        let followed = *self.followed.lock();
        followed.is_some_and(|at| at.elapsed() <= time)
    }

    /// Returns the metadata that marks a call as meant for node `id` of this cluster.
    pub fn target(&self, id: u64) -> Target {
        Target { cluster: self.cluster.id.clone(), epoch: Some(self.cluster.epoch), node: id }
    }

    /// Notes the address of node `id`, unless a later one is known. A changed address drops the connections to the old one.
    pub fn learn(&self, id: u64, address: Address, version: ReportVersion) {
        let mut known = self.known.write();
        match known.get_mut(&id) {
            Some(peer) if peer.version > version => {}
            Some(peer) if peer.address == address => peer.version = version,
            _ => {
                known.insert(id, Peer { address, version, lanes: BTreeMap::new() });
            }
        }
    }

    /// Returns the last known address of node `id`.
    pub fn of(&self, id: u64) -> Option<Address> {
        self.known.read().get(&id).map(|peer| peer.address.clone())
    }

    /// Returns all nodes with their last known addresses, by id.
    pub fn all(&self) -> Vec<(u64, Address)> {
        self.known.read().iter().map(|(id, peer)| (*id, peer.address.clone())).collect()
    }

    /// Returns the shared channel for small calls to the node. It connects when first used. None if the node's address is
    /// unknown, or may not be used without a token.
    pub fn channel(&self, id: u64) -> Option<Channel> {
        self.lane(id, Lane::Calls)
    }

    /// Returns a channel like [`Peers::channel`] does, but on a separate connection for this kind of traffic.
    pub fn lane(&self, id: u64, lane: Lane) -> Option<Channel> {
        if let Some(channel) = self.known.read().get(&id).and_then(|peer| peer.lanes.get(&lane)) {
            return Some(channel.clone());
        }
        let mut known = self.known.write();
        let peer = known.get_mut(&id)?;
        if let Some(channel) = peer.lanes.get(&lane) {
            return Some(channel.clone());
        }
        let opened = match lane {
            // This kind of channel soon notices that a connection is dead. A leader whose heartbeats do not arrive loses its leadership.
            Lane::Heartbeats => self.channels.grpc(&peer.address.control),
            Lane::Calls | Lane::Log | Lane::Snapshots => self.channels.grpc_standing(&peer.address.control),
            Lane::Topics => self.channels.links(&peer.address.control),
        };
        match opened {
            Ok(channel) => {
                peer.lanes.insert(lane, channel.clone());
                Some(channel)
            }
            Err(error) => {
                tracing::warn!(node = id, %error, "a node cannot be called");
                None
            }
        }
    }

    /// Checks that the node answers. The error says why it did not within [`RPC`].
    pub async fn reach(&self, id: u64) -> Result<(), ReachError> {
        let channel = self.channel(id).ok_or(ReachError::UnknownAddress)?;
        let mut client = PeerClient::with_interceptor(channel, self.target(id));
        let answer = tokio::time::timeout(RPC, client.reach(ReachRequest {})).await.ok();
        if let Some(Err(refusal)) = &answer
            && read_epoch(refusal)
                .is_some_and(|theirs| epoch::count(theirs) > epoch::count(self.cluster.epoch))
        {
            return Err(ReachError::LaterEpoch);
        }
        rpc_result(answer).map(drop).map_err(|failure| ReachError::Failed(failure.message))
    }

    /// Asks the node for its present report. None if it does not answer within [`RPC`].
    pub async fn report(&self, id: u64, request: StateRequest) -> Option<NodeReport> {
        let mut client = PeerClient::with_interceptor(self.channel(id)?, self.target(id));
        within_rpc(client.state(request)).await.ok()?.into_inner().report
    }

    /// Asks the node which of these chunks it needs and lacks, which pieces it has of those, and for its report. None if it does not
    /// answer within [`RPC`].
    pub async fn lacking(&self, id: u64, hashes: &[Hash]) -> Option<(BTreeMap<Hash, Forms>, NodeReport)> {
        let mut client = PeerClient::with_interceptor(self.channel(id)?, self.target(id));
        let request = StateRequest { chunks: Hash::join(hashes), ..StateRequest::default() };
        let answer = within_rpc(client.state(request)).await.ok()?.into_inner();
        let pieces = answer.pieces.into_iter().map(Forms::decode).chain(std::iter::repeat(Forms::NONE));
        Some((Hash::list(&answer.lacking).ok()?.into_iter().zip(pieces).collect(), answer.report?))
    }

    /// Connects to this address, exchanges proofs and closes the connection.
    pub async fn probe(&self, addr: &str) -> Result<(), ConnectError> {
        self.channels.probe(addr).await
    }

    /// Drops a lane's connection when nothing moves on it. The next use makes a new one.
    pub fn evict(&self, id: u64, lane: Lane) {
        if let Some(peer) = self.known.write().get_mut(&id) {
            peer.lanes.remove(&lane);
        }
    }
}
