//! What a node is configured with when it starts.

use std::sync::Arc;
use std::time::Duration;

use gossamer_broker::Broker;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::limits;
use gossamer_proto::report::standing::Standing;
use gossamer_proto::transport::local_port::LocalPort;
use gossamer_proto::v1::Access;
use gossamer_registry::MemberPort;
use gossamer_world::World;
use gossamer_world::redundancy::System;
use tokio::sync::watch;
use tonic::service::RoutesBuilder;

use crate::identity::Member;
use crate::raft::{Compaction, Timing};
use crate::storage::disks::{self, DiskFiles};
use crate::storage::extents::Provision;
use crate::storage::open;
pub use crate::storage::open::BackendKind;
use crate::witness::Witness;
use crate::{alerts, backup, exposure};

/// Settings of a node. Its identity is kept in its [`crate::folder::Folder`].
#[derive(Clone)]
pub struct Config {
    /// Sockets, files, clock, randomness.
    pub world: World,
    /// The files of the chunk disks.
    pub disk_files: DiskFiles,
    /// Queue servers known at the moment, as `host:port`.
    pub queues: watch::Receiver<Vec<String>>,
    /// Queue servers that this node knows without being told by other nodes: the one on its machine and those in its settings. It reports
    /// them to the other nodes.
    pub own_queues: Vec<String>,
    /// Receives the queue servers that other nodes report. The task that keeps `queues` up to date adds them there.
    pub told: watch::Sender<Vec<String>>,
    /// Receives this node's membership once a cluster has admitted it.
    pub member: watch::Sender<Option<Member>>,
    /// Receives the secrets and public keys by which the members recognize each other, once this node has caught up with a leader. The
    /// credentials in `trust` follow them.
    pub access: watch::Sender<Option<Access>>,
    /// Receives what this node still lacks after its start.
    pub standing: watch::Sender<Standing>,
    /// Host under which other machines currently reach this node's two ports.
    pub advertise: watch::Receiver<String>,
    /// Decides which peers this node connects to and which it accepts.
    pub trust: Trust,
    /// Store that holds the catalogue.
    pub backend: BackendKind,
    /// How often the leader lets unreferenced chunks be freed.
    pub collect_every: Duration,
    /// How often the leader lets remembered operations be forgotten. A client can repeat an operation for two such periods at most.
    pub expire_every: Duration,
    /// How long a minute of alerts lasts, with all their other times in proportion; not zero. Tests cannot wait for a real one.
    pub alert_minute: Duration,
    /// When the log is compacted.
    pub compaction: Compaction,
    /// Raft's heartbeats and election timeouts.
    pub timing: Timing,
    /// Disk space kept for log, catalogue and deletes, bytes.
    pub reserve_bytes: u64,
    /// Zone and space for the content of large files, and whether the node is an arbiter.
    pub provision: Provision,
    /// Size of a log segment, bytes.
    pub segment_bytes: u64,
    /// Maximum number of children in the tree of all nodes; at least one.
    pub children: u32,
    /// Number of replicas to which this node, when it leads, sends the log itself; the others get it through the tree.
    /// At least two, because new voters are chosen from them and the number of voters is odd.
    pub leaders_replicas: usize,
    /// Whether the node looks for other clusters in the registry that the cluster settings name.
    pub neighbours: bool,
    /// Where the arrays below its disks are looked up. `None` if its files are not real.
    pub system: Option<System>,
    /// The port of this machine as a member of a registry without a server, if it is one.
    pub drip: Option<MemberPort>,
    /// The MQTT broker of this machine, if it has one.
    pub broker: Option<Broker>,
    /// Where the gateways of this process find the data port.
    pub local_port: LocalPort,
    /// The port of the page on this machine, if it has one, and whether it speaks TLS.
    pub page: Option<(u16, bool)>,
    /// The connection to the listeners of this machine. Without it, a leader makes no authorities and names no address owner.
    pub exposure: Option<exposure::Link>,
    /// The connection to the backup jobs of this machine.
    pub backup: backup::Link,
    /// The gRPC services of this machine. They are served at the node's port, which admits only members and holders of the token.
    pub services: RoutesBuilder,
    /// Observer that is told what the node does.
    pub witness: Option<Arc<dyn Witness>>,
}

impl Config {
    /// The default settings for a node that is always reached as `advertise` and that asks the queue servers `queues`.
    pub fn new(world: World, queues: Vec<String>, advertise: String) -> Self {
        Config {
            disk_files: disks::files_of(&world),
            world,
            queues: watch::channel(queues).1,
            own_queues: Vec::new(),
            told: watch::Sender::default(),
            member: watch::Sender::default(),
            access: watch::Sender::default(),
            standing: watch::Sender::default(),
            advertise: watch::channel(advertise).1,
            trust: Trust::Loopback,
            backend: BackendKind::Sled,
            collect_every: Duration::from_secs(600),
            expire_every: Duration::from_secs(120),
            alert_minute: alerts::MINUTE,
            compaction: Compaction::default(),
            timing: Timing::default(),
            reserve_bytes: limits::RESERVE_BYTES,
            provision: Provision::default(),
            segment_bytes: limits::SEGMENT_BYTES,
            children: limits::TREE_CHILDREN,
            leaders_replicas: limits::LEADERS_REPLICAS,
            neighbours: true,
            system: None,
            drip: None,
            broker: None,
            local_port: LocalPort::default(),
            page: None,
            exposure: None,
            backup: backup::Link::default(),
            services: RoutesBuilder::default(),
            witness: None,
        }
    }
}

impl From<&Config> for open::Config {
    fn from(config: &Config) -> Self {
        open::Config {
            world: config.world.clone(),
            disk_files: config.disk_files.clone(),
            backend: config.backend,
            segment_bytes: config.segment_bytes,
            reserve_bytes: config.reserve_bytes,
            progress: open::Progress::default(),
        }
    }
}
