//! What only the leader does: the tasks of the leader queue, the membership and the upkeep of the log.
//!
//! # Layout
//! - [`tasks`]: dispatches each task; `put_many`: several puts in one task; `admit`, `configure`: admit nodes, change settings
//! - [`membership`]: decides which nodes vote, and removes nodes
//! - [`placement`]: decides which nodes store the content of large files
//! - [`upkeep`]: proposes the entries that let old operations be forgotten and chunks be freed; `idle_collects`: when it stops
//! - `level`: raises the level of the cluster; `token`: replaces the token; `keys`: changes and ends keys of people and programs
//! - `address`: names the address owner; `authorities`: makes and replaces certificate authorities
//! - `history`: undo, snapshots and S3 versions; `clock`: finds the time on which most voters agree
//! - `stuck_uploads`: notices that uploads are not committed any more
//! - `backup`: records backup jobs and their runs; `mounts`: renews mount sessions, and ends silent ones
//! - `revoke`: checks whether a key or the token has to end; `queue_servers`: records who else gets the next token
//! - `subscriptions`: passes changes of files on to hooks and mirrors
//! - `links`: finds out whether the leader's link is slow; [`succession`]: hands over leadership

mod address;
mod admit;
mod authorities;
mod backup;
mod clock;
mod configure;
mod history;
mod idle_collects;
mod keys;
mod level;
mod links;
pub mod membership;
mod mounts;
pub mod placement;
mod put_many;
mod queue_servers;
mod revoke;
mod stuck_uploads;
mod subscriptions;
pub mod succession;
pub mod tasks;
mod token;
pub mod upkeep;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use gossamer_proto::limits::RPC;
use gossamer_proto::v1;
use tokio::sync::{RwLock, mpsc, watch};
use tokio_util::sync::CancellationToken;

use crate::agreement::Agreement;
use crate::agreement::others::Others;
use crate::config::Config;
use crate::neighbours::Neighbours;
use crate::net::peers::Peers;
use crate::raft::{self, View};
use crate::steal::Claim;
use crate::storage::catalogue::Catalogue;
use crate::storage::changes::Changes;
use crate::storage::extents::Chunks;
use crate::tree::Tree;
use crate::{exposure, write};
pub use mounts::Renewals;
pub use stuck_uploads::StuckUploads;
pub use subscriptions::ProgressTable;

/// Everything that the leader's tasks need. Cheap to clone.
#[derive(Clone)]
pub struct Lead {
    /// The node's settings.
    pub config: Config,
    /// The cluster this node belongs to.
    pub cluster_id: Bytes,
    /// The cluster's name.
    pub cluster_name: String,
    /// The cluster's epoch, which changes with each recovery.
    pub epoch: u64,
    /// Handle to Raft.
    pub raft: raft::Handle,
    /// Raft's current state.
    pub view: watch::Receiver<View>,
    /// Proposes the leader's commands.
    pub proposer: raft::Proposer,
    /// Changes of files.
    pub write: write::Handle,
    /// Observes whether uploads are committed.
    pub stuck_uploads: Arc<StuckUploads>,
    /// The catalogue as applied on this node.
    pub catalogue: Arc<Catalogue>,
    /// Its settings for third-party clients.
    pub exposure: exposure::Reader,
    /// Chunks of this node.
    pub chunks: Arc<Chunks>,
    /// The feed of changes.
    pub changes: Arc<Changes>,
    /// The progress of hooks and mirrors.
    pub subscriptions: Arc<ProgressTable>,
    /// When each mount was last heard.
    pub renewals: Arc<Renewals>,
    /// Addresses of the other nodes.
    pub peers: Peers,
    /// Finds chunks on them.
    pub holders: Arc<crate::fetch::Holders>,
    /// Knows their room.
    pub spread: Arc<crate::spread::Spread>,
    /// Locked while a placement is planned and proposed.
    pub planner: Arc<tokio::sync::Mutex<placement::Planner>>,
    /// This node's own report.
    pub report: watch::Receiver<v1::NodeReport>,
    /// Number of tasks of the leader queue that this node has answered. A `PutMany` counts once for each put.
    pub led: Arc<AtomicU64>,
    /// The level to which this node agrees.
    pub agreement: Agreement,
    /// The levels to which the other nodes agree.
    pub others: Others,
    /// Locked for reading while a node is admitted or marked as removed, and for writing while the level rises or the token is replaced. So
    /// no node is admitted or marked meanwhile.
    pub admitting: Arc<RwLock<()>>,
    /// Other clusters.
    pub neighbours: Neighbours,
    /// The tree of all nodes.
    pub tree: Tree,
    /// Hands over leadership.
    pub succession: succession::Succession,
}

impl Lead {
    /// Returns the term in which this node leads with a quorum behind it, if it does.
    pub fn leading_term(&self) -> Option<u64> {
        let view = self.view.borrow();
        view.leading.then_some(view.term)
    }

    /// Returns the time on which most voters agree, if there is one.
    fn agreed_ms(&self) -> Option<u64> {
        self.proposer.agreed_time().now_ms(self.config.world.clock.unix_ms())
    }

    /// The voters, and the replicas that the leader serves itself.
    pub(crate) fn nearest_nodes(&self) -> Vec<u64> {
        let view = self.view.borrow();
        view.voters.iter().chain(&view.replicas).copied().collect()
    }

    /// Waits until this node leads, and then for `pause`.
    async fn pause(&self, pause: Duration) {
        let mut view = self.view.clone();
        // An error means that Raft has ended, and this task soon will.
        let _ = view.wait_for(|view| view.leading).await;
        tokio::time::sleep(pause).await;
    }

    /// Asks these nodes for their reports. This node, and those that do not answer, are left out.
    async fn reports(&self, nodes: &[u64]) -> Vec<v1::NodeReport> {
        let silent = self.raft.silent(RPC);
        let others = nodes.iter().filter(|node| **node != self.raft.id() && !silent.contains(node));
        let asked = others.map(|node| self.peers.report(*node, v1::StateRequest::default()));
        join_all(asked).await.into_iter().flatten().collect()
    }
}

/// Runs until shutdown. Does nothing while the node does not lead.
pub async fn run(lead: Lead, claims: mpsc::Receiver<Claim>, shutdown: CancellationToken) {
    tokio::join!(
        tasks::run(lead.clone(), claims, shutdown.clone()),
        membership::run(lead.clone(), shutdown.clone()),
        upkeep::run(lead.clone(), shutdown.clone()),
        level::run(lead.clone(), shutdown.clone()),
        queue_servers::run(lead.clone(), shutdown.clone()),
        revoke::run(lead.clone(), shutdown.clone()),
        subscriptions::run(lead.clone(), shutdown.clone()),
        lead.succession.clone().run(shutdown.clone()),
        Box::pin(address::run(lead.clone(), shutdown.clone())),
        Box::pin(clock::run(lead.clone(), shutdown.clone())),
        Box::pin(history::run(lead.clone(), shutdown.clone())),
        Box::pin(mounts::run(lead.clone(), shutdown.clone())),
        Box::pin(placement::run(lead.clone(), shutdown.clone())),
        links::run(lead, shutdown),
    );
}
