//! Other clusters: where they are, whether they answer, and copies of files to them.
//!
//! # Layout
//! - `keep`: follows the registry that the settings name; while this node leads, publishes this cluster's addresses there
//! - `ping`: a ping arrives through the leader queue, asks the nodes, and is passed on round the ring of cluster names
//! - `send`: copies a file to another cluster; `stored`: reads its content from this node's extents
//! - `mirror`: keeps a folder in another cluster; `circle`: refuses mirrors that lead back; `place`: and those to a place that is taken
//!
//! # Invariants
//! - A cluster answers each ping once, and passes it only to clusters that it has not visited.
//! - Nothing that this cluster stores depends on a registry or on another cluster.
//!
//! # What it does not guarantee
//! - A copy does not continue by itself when the leader changes. Its client asks again, and then only the missing part is sent.

mod circle;
mod keep;
mod mirror;
mod ping;
mod place;
mod send;
mod stored;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::budget::Budget;
use gossamer_proto::identity::epoch;
use gossamer_proto::v1;
use gossamer_registry::{KnownNeighbours, Neighbour, Record, RegistryKey, record};
use gossamer_world::cgroup::memory_limit;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

pub(crate) use mirror::{Mirror, check_route};
pub(crate) use ping::ping;
pub(crate) use send::send;

use crate::context::NodeContext;
use crate::net::own_address::outside;
use gossamer_proto::setting::TextSetting;

/// Number of ping ids that are remembered: those of some minutes, even at hundreds of pings a second.
const MAX_REMEMBERED_PINGS: usize = 65_536;

/// The other clusters. Cheap to clone; clones share what they know.
#[derive(Clone)]
pub struct Neighbours(Arc<NeighboursInner>);

struct NeighboursInner {
    node: Arc<NodeContext>,
    known: Mutex<KnownNeighbours>,
    /// Why the registry cannot be used. Empty if it can, or if none is set.
    problem: Mutex<String>,
    /// Ids of pings that arrived here, newest last.
    pings: Mutex<VecDeque<Bytes>>,
    sending: Mutex<BTreeMap<Bytes, send::RunningCopy>>,
    /// Ends the copies when the node stops. Each holds this value, and with it the stores.
    stopped: CancellationToken,
    /// Memory for the files being copied, in MiB.
    room: Semaphore,
    /// Copies that succeeded recently, newest last.
    sent: Mutex<VecDeque<(Bytes, v1::FileSending)>>,
    /// The settings that were used for the last attempt to read a registry.
    last_settings: Mutex<keep::Settings>,
}

impl Neighbours {
    /// Starts without knowing any other cluster.
    pub(crate) fn new(node: Arc<NodeContext>) -> Self {
        let (known, problem, pings, sending) = Default::default();
        let room = Semaphore::new(Budget::within(memory_limit()).copy_mib);
        let (sent, last_settings) = (Mutex::default(), Mutex::default());
        Neighbours(Arc::new(NeighboursInner {
            node,
            known,
            problem,
            pings,
            sending,
            stopped: CancellationToken::new(),
            sent,
            room,
            last_settings,
        }))
    }

    /// Follows the registry until shutdown. The copies end with this task, also if it is aborted.
    pub async fn run(self, shutdown: CancellationToken) {
        let _ends_copies = self.0.stopped.clone().drop_guard();
        keep::run(self, shutdown).await;
    }

    /// Lists all known clusters, this one first. None if this node has not read the registry yet; another node may have.
    pub(crate) fn list(&self) -> Option<v1::Neighbours> {
        let registry = gossamer_registry::without_password(&self.text(TextSetting::Registry));
        if !registry.is_empty() && *self.0.last_settings.lock() != keep::settings(self) {
            return None;
        }
        let key = self.key();
        let own = v1::Neighbour { record: Some(self.own(0).to_wire()), ..v1::Neighbour::default() };
        let other = |neighbour: &Neighbour| self.to_wire(neighbour, key.as_ref());
        let clusters = std::iter::once(own).chain(self.others().iter().filter_map(other)).collect();
        Some(v1::Neighbours { clusters, registry, problem: self.problem() })
    }

    /// Describes another cluster to a client. None if guests need a key there and this cluster has none. Also None if this cluster
    /// admits anyone: strangers would then get the token that admits them there.
    fn to_wire(&self, neighbour: &Neighbour, key: Option<&RegistryKey>) -> Option<v1::Neighbour> {
        let record = &neighbour.record;
        let guest_token = match record.insecure {
            true => String::new(),
            false => key
                .filter(|_| self.0.node.config.trust.token().is_some())?
                .guests(&record.name, record.cluster)
                .ok()?
                .to_string(),
        };
        Some(v1::Neighbour {
            record: Some(record.to_wire()),
            age_ms: neighbour.age().as_millis() as u64,
            stale: neighbour.is_stale(),
            guest_token,
        })
    }

    fn others(&self) -> Vec<Neighbour> {
        let (id, name) = (&self.0.node.member.cluster_id, &self.0.node.member.cluster_name);
        let is_other = |other: &&Neighbour| other.record.cluster != id[..] && other.record.name != *name;
        self.0.known.lock().all().filter(is_other).cloned().collect()
    }

    /// Returns a client that is a guest in the cluster of this name.
    pub(crate) fn guest(&self, cluster: &str) -> Result<gossamer_client::Client, String> {
        self.client(&self.named(cluster)?, None)
    }

    /// Returns the id of the cluster of this name.
    pub(crate) fn id(&self, cluster: &str) -> Result<Bytes, String> {
        Ok(Bytes::copy_from_slice(&self.named(cluster)?.record.cluster))
    }

    fn named(&self, cluster: &str) -> Result<Neighbour, String> {
        let known = self.others().into_iter().find(|other| other.record.name == cluster);
        known.ok_or_else(|| self.unknown(cluster))
    }

    /// Returns a client that is a guest in another cluster, with the given session or a new one.
    fn client(
        &self,
        neighbour: &Neighbour,
        session: Option<[u8; 16]>,
    ) -> Result<gossamer_client::Client, String> {
        let wire = self.to_wire(neighbour, self.key().as_ref()).and_then(gossamer_client::Neighbour::of_wire);
        let lacking = if self.0.node.config.trust.token().is_none() { "token" } else { "registry key" };
        let cluster =
            wire.ok_or_else(|| format!("it asks for a proof, but this cluster has no {lacking}"))?;
        let like = gossamer_client::Config::new(self.0.node.world.clone(), Vec::new());
        let like = gossamer_client::Config { session, ..like };
        cluster.client(like).map_err(|error| error.to_string())
    }

    fn problem(&self) -> String {
        self.0.problem.lock().clone()
    }

    fn text(&self, setting: TextSetting) -> String {
        self.0.node.catalogue.text(setting)
    }

    /// Returns the key that seals records and by which guests prove themselves. None if a key is required and none is set.
    fn key(&self) -> Option<RegistryKey> {
        match RegistryKey::of_hex(&self.text(TextSetting::RegistryKey)) {
            Ok(key) => Some(key),
            Err(_) => self.0.node.config.trust.token().is_none().then(RegistryKey::open),
        }
    }

    /// Returns the record by which other clusters know this one.
    fn own(&self, beat: u64) -> Record {
        let node = &self.0.node;
        let mut queues = outside(&node.config.queues.borrow(), &node.config.advertise.borrow());
        queues.truncate(record::QUEUES);
        let mut cluster = [0; 16];
        let length = node.member.cluster_id.len().min(16);
        cluster[..length].copy_from_slice(&node.member.cluster_id[..length]);
        Record {
            name: node.member.cluster_name.clone(),
            cluster,
            epoch: epoch::leader(node.member.epoch, node.view.borrow().term),
            beat,
            queues,
            insecure: node.config.trust.token().is_none(),
        }
    }
}
