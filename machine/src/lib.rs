//! Assembles and runs the servers of one machine: queue server, node, MQTT broker, S3 gateway and page.
//!
//! [`Machine::bind`] checks the data folder, settles the token and binds the ports. [`Machine::run`] then
//! serves until shutdown.
//!
//! # Layout
//! - [`config`], [`Error`], [`Event`]: what goes in and comes out
//! - `bind`: the steps before serving; `run`: connects the servers; `servers`: one file for each
//! - [`join`]: which cluster a machine joins or founds; [`wrong_cluster`]: keeps it out of others
//! - [`credentials`]: the token and the keys in the data folder
//! - [`folders`]: detects disks that are not mounted; [`owner_only`]: keeps data folders private
//! - `disk_service`: lets the web UI of any machine change the disks of this one
//! - [`place`]: default folders and ports; `lan`: tracks queue servers and this machine's address
//! - `exposure`: ports, certificates, name and floating address for browsers and clients of S3 and MQTT
//! - [`application`]: the name and addresses of an exclusive mount
//! - [`backup`]: runs the backup jobs of this machine, and restores a cluster into its folder
//! - [`notify`]: reports to systemd; [`hangup`]: reloads certificates; [`restart`]: starts a server in MinIO mode again
//! - `memory_limit`: logs that of the container
//! - [`minio`]: stands in for a MinIO server; `container`: user and health check in the image; [`step_down`]: its user, without capabilities
//! - [`doctor`]: checks the folder, disks, ports and clock of this machine
//! - [`relay`]: serves MQTT clients on a machine that stores no files
//!
//! # Invariants
//! - Nothing is printed. What the user should know is an [`Event`]; diagnostics go to `tracing`.
//! - However many clients keep the queue server and the gateways busy, a node's tasks do not wait in line behind theirs.
//! - The token of a new cluster is saved only after all ports are bound.
//!
//! # What it does not guarantee
//! - That messages are safe for a terminal: they repeat paths and names as they are.

pub mod backup;
mod bind;
pub mod config;
mod container;
pub mod credentials;
mod disk_service;
pub mod doctor;
mod error;
mod event;
mod exposure;
pub mod folders;
pub mod hangup;
pub mod join;
mod lan;
mod memory_limit;
pub mod minio;
pub mod notify;
pub mod owner_only;
pub mod place;
pub mod provision;
pub mod relay;
pub mod restart;
mod run;
mod servers;
pub mod step_down;
pub mod wrong_cluster;

use std::net::SocketAddr;

use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;

pub use self::config::Config;
pub use self::error::Error;
pub use self::event::{Event, Events};
pub use self::exposure::application;
use self::servers::node::Node;
use self::servers::queue::QueueServer;
use self::servers::s3::Gateway;

/// The servers of one machine, with their ports bound.
pub struct Machine {
    config: Config,
    trust: Trust,
    new_token: Option<Token>,
    /// Queue servers that the nodes always use.
    queues: Vec<String>,
    queue: Option<QueueServer>,
    nodes: Vec<Node>,
    s3: Option<Gateway>,
}

/// The two addresses of a queue server or a node.
#[derive(Clone, Copy, Debug)]
pub struct Addresses {
    /// For gRPC.
    pub grpc: SocketAddr,
    /// For HTTP: the page and monitors of a queue server, the chunks of a node.
    pub http: SocketAddr,
}

impl Machine {
    /// The token of the cluster, if it has one.
    pub fn token(&self) -> Option<Token> {
        self.trust.token()
    }

    /// The token, if this start has generated it for a new cluster.
    pub fn new_token(&self) -> Option<&Token> {
        self.new_token.as_ref()
    }

    /// Where the queue server listens, if there is one.
    pub fn queue_server(&self) -> Option<Addresses> {
        self.queue.as_ref().map(QueueServer::addresses)
    }

    /// Where the first node listens, if there is one.
    pub fn node(&self) -> Option<Addresses> {
        self.nodes.first().map(Node::addresses)
    }

    /// Where MQTT clients are served from the start.
    pub fn mqtt(&self) -> impl Iterator<Item = SocketAddr> {
        self.nodes.iter().flat_map(|node| node.mqtt.addresses())
    }

    /// Where a browser on this machine finds the page.
    pub fn page_url(&self) -> Option<String> {
        self.queue_server().map(|queue| self.url(place::reached_locally(queue.http)))
    }

    /// Where S3 is served from the start.
    pub fn s3_url(&self) -> Option<String> {
        self.s3.as_ref()?.listener.addr().map(|addr| self.url(addr))
    }

    fn url(&self, addr: SocketAddr) -> String {
        let scheme = if self.config.certificate.is_some() { "https" } else { "http" };
        format!("{scheme}://{addr}")
    }
}
