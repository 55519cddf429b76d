//! The data port: uploads by HTTP/1.1, reads by [`gossamer_proto::transport::read`], and changes of files by [`gossamer_proto::transport::changes`].
//!
//! # Layout
//! - `server`: connections, routes; `http`: requests; `slots`: shares the connection limit among sources; `refusal`: errors as answers
//! - `have`, `receive`, `suspect`: what each route does; `frames`: chunks in the body of an upload
//! - `calls`: the same requests from clients in this process
//! - `forward`: sends the chunks of an upload on to the other nodes; `stripe`: sends their pieces instead
//! - `forms`: takes such pieces, and serves pieces to other nodes
//! - `read`: sends chunks to readers, on the threads of `senders`; [`watch`]: sends changes to watchers
//! - `proxy`: passes on chunks that only other nodes hold
//! - [`ticket`]: permission to send or read chunks; `sent_chunks`: which client has sent which chunks
//!
//! # Invariants
//! - No chunk is stored that does not match its hash, and no piece that does not match its checksum.
//! - Chunks being received take at most half of [`Budget::receive_bytes`], chunks being forwarded the other half. A chunk takes nothing
//!   until its bytes begin to arrive, and those that are arriving from one source take at most three quarters of their half.
//! - The kernel sends chunks to readers without a copy in this process. Chunks that are encrypted or small, or that the kernel cannot send,
//!   are copied in pieces of up to 256 KiB, one for each connection.
//! - At most [`WATCHERS`] clients follow the changes. Changes are read for a client only when it has taken the earlier ones, so a slow
//!   client takes no memory.
//! - A transfer in which no byte moves for [`STALL`](gossamer_proto::limits::STALL) is aborted.
//!
//! # What it does not guarantee
//! - A stored chunk is not necessarily on disk: the seal syncs it.

mod calls;
mod forms;
mod forward;
mod frames;
#[doc(hidden)]
pub mod fuzz;
mod have;
mod http;
mod proxy;
mod read;
mod receive;
mod refusal;
mod senders;
mod sent_chunks;
mod server;
mod slots;
mod stripe;
mod suspect;
pub mod ticket;
pub mod watch;

use std::sync::Arc;

use gossamer_proto::budget::Budget;
use gossamer_proto::limits::{WATCHERS, WATCHERS_OF_ONE};
use gossamer_proto::transport::listener::Bound;
use gossamer_proto::transport::local_port::{DataPort, LocalPort};
use gossamer_world::World;
use gossamer_world::cgroup::memory_limit;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

pub(crate) use self::have::Held;
pub(crate) use self::sent_chunks::SentChunks;
pub(crate) use frames::Header;

use self::calls::Calls;
use self::forward::Forwards;
use self::senders::Senders;
use self::watch::{FreshnessCheck, Watchers};
use crate::storage::catalogue::Catalogue;
use crate::storage::changes::Changes;
use crate::storage::extents::Chunks;

/// What the data port needs.
#[derive(Clone)]
pub struct Config {
    /// Where blocking calls run.
    pub world: World,
    /// Connections to the nodes that receive forwarded chunks.
    pub channels: gossamer_proto::transport::channel::Channels,
    /// The chunks of this node.
    pub chunks: Arc<Chunks>,
    /// Checks the tickets of clients and nodes.
    pub tickets: Arc<ticket::Tickets>,
    /// The address that tickets name.
    pub own_address: crate::net::own_address::OwnAddress,
    /// Where clients in this process find the port.
    pub local_port: LocalPort,
    /// Addresses of the other nodes.
    pub peers: crate::net::peers::Peers,
    /// Finds the chunks that this node does not store.
    pub holders: Arc<crate::fetch::Holders>,
    /// Raft's state, which tells to which nodes chunks are forwarded.
    pub view: tokio::sync::watch::Receiver<crate::raft::View>,
    /// The feed of changes.
    pub changes: Arc<Changes>,
    /// The catalogue, whose rights decide which changes a watcher may see.
    pub catalogue: Arc<Catalogue>,
    /// Tells whether this node has everything that the cluster has.
    pub current: Arc<dyn FreshnessCheck>,
    /// The MQTT broker of this machine, if it has one.
    pub broker: Option<gossamer_broker::Broker>,
    /// Sends uploads to another leader if this node cannot store them. Without it, they wait or fail.
    pub succession: Option<crate::lead::succession::Succession>,
}

/// Serves reads, watchers and `POST /have`, `/upload`, `/piece` and `/suspect` until shutdown. Requests in progress then get
/// [`STOP`](gossamer_proto::limits::STOP) to finish. While this runs, the feed of changes also wakes its watchers within this process.
pub async fn run(bound: Bound, config: Config, shutdown: CancellationToken) {
    let forwards = Forwards::new(&config);
    let room = Arc::new(Semaphore::new(Budget::within(memory_limit()).receive_bytes / 2));
    let (watchers, changes) =
        (Watchers::new(WATCHERS, WATCHERS_OF_ONE, &config.world.alerts), config.changes.clone());
    let senders = Senders::new(config.world.blocking);
    let port = Arc::new(Port {
        config,
        forwards,
        assignees: Default::default(),
        room,
        senders,
        proxy: proxy::Proxy::new(),
        watchers,
    });
    let calls: Arc<dyn DataPort> =
        Arc::new(Calls::new(port.clone(), bound.trust().clone(), shutdown.clone()));
    port.config.local_port.offer(&calls);
    tokio::select! {
        () = server::serve(bound, port, shutdown) => {}
        () = changes.signal() => {}
    }
}

/// State shared by all connections.
struct Port {
    config: Config,
    forwards: Forwards,
    assignees: stripe::Assignees,
    /// Permits for the bytes of chunks that are arriving or being stored.
    room: Arc<Semaphore>,
    senders: Senders,
    proxy: proxy::Proxy,
    watchers: Watchers,
}

impl Port {
    /// Runs a call on the chunks on a thread that may block.
    async fn chunks<T: Send + 'static>(&self, call: impl FnOnce(&Chunks) -> T + Send + 'static) -> T {
        let chunks = self.config.chunks.clone();
        self.config.world.blocking.run(move || call(&chunks)).await
    }
}
