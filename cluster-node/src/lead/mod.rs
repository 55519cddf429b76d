//! What only the leader does: the tasks of the leader queue, the membership and the upkeep of the log.
//!
//! # Layout
//! - [`tasks`]: dispatches each task; `put_many`: several puts in one task; `transaction`: changes that apply together
//! - `admit`, `configure`: admit nodes, change settings
//! - [`membership`]: decides which nodes vote, and removes nodes
//! - [`placement`]: decides which nodes store the content of large files
//! - [`upkeep`]: proposes the entries that let old operations be forgotten and chunks be freed; `idle_collects`: when it stops
//! - `level`: raises the level of the cluster; `token`: replaces the token; `keys`: changes and ends keys of people and programs
//! - `provider`: signs people in with OpenID Connect, and confirms them
//! - `address`: names the address owner; `authorities`: makes and replaces certificate authorities
//! - `history`: undo, snapshots and S3 versions; `clock`: finds the time on which most voters agree
//! - `shares`: chooses the machine that serves the SMB shares; `stuck_uploads`: notices that uploads are not committed any more
//! - `backup`: records backup jobs and their runs; `mounts`: renews mount sessions, and ends silent ones
//! - `moves`: takes the steps in which large folders move
//! - `counting`: counts the files that an upgraded cluster has; `far`: sends far replicas the log
//! - `revoke`: checks whether a key or the token has to end; `queue_servers`: records who else gets the next token
//! - `subscriptions`: passes changes of files on to hooks and mirrors; `alerts`: changes and tests their receivers
//! - `links`: finds out whether the leader's link is slow; [`succession`]: hands over leadership

mod address;
mod admit;
mod alerts;
mod authorities;
mod backup;
mod clock;
mod configure;
mod counting;
mod far;
mod history;
mod idle_collects;
mod keys;
mod level;
mod links;
pub mod membership;
mod mounts;
mod moves;
pub mod placement;
mod provider;
mod put_many;
mod queue_servers;
mod revoke;
mod shares;
mod stuck_uploads;
mod subscriptions;
pub mod succession;
pub mod tasks;
mod token;
mod transaction;
pub mod upkeep;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_proto::limits::RPC;
use gossamer_proto::v1;
use tokio::sync::{Mutex, RwLock, mpsc};
use tokio_util::sync::CancellationToken;

use crate::agreement::gate;
use crate::context::NodeContext;
use crate::neighbours::Neighbours;
use crate::raft::ProposeError;
use crate::report::Reporter;
use crate::steal::Claim;
use crate::storage::catalogue::{Applied, Catalogue};
use crate::storage::extents::Chunks;
use crate::{read, write};
use mounts::Renewals;
use stuck_uploads::StuckUploads;
use subscriptions::ProgressTable;

/// What the leader's tasks share.
pub(crate) struct Lead {
    node: Arc<NodeContext>,
    /// Changes of files.
    write: write::Handle,
    /// The lookups that follow the changes of mounts.
    reads: Arc<read::Server>,
    /// Other clusters.
    neighbours: Neighbours,
    /// Has this node's own report.
    reporter: Reporter,
    /// Observes whether uploads are committed.
    stuck_uploads: StuckUploads,
    /// The progress of hooks and mirrors.
    subscriptions: ProgressTable,
    /// When each mount was last heard.
    renewals: Renewals,
    /// What the SMB services have reported.
    smb_rosters: shares::Rosters,
    /// Connections to the OpenID Connect provider.
    provider_senders: Arc<provider::Senders>,
    /// Locked while a placement is planned and proposed.
    planner: Mutex<placement::Planner>,
    /// Locked for reading while a node is admitted or marked as removed, and for writing while the level rises or the token is replaced. So
    /// no node is admitted or marked meanwhile.
    admitting: RwLock<()>,
}

impl Lead {
    pub(crate) fn new(
        node: Arc<NodeContext>,
        write: write::Handle,
        neighbours: Neighbours,
        reporter: Reporter,
    ) -> Arc<Self> {
        Arc::new(Lead {
            stuck_uploads: StuckUploads::new(node.world.alerts.clone()),
            subscriptions: ProgressTable::default(),
            renewals: Renewals::default(),
            smb_rosters: shares::Rosters::default(),
            provider_senders: provider::Senders::new(&node),
            planner: Mutex::default(),
            admitting: RwLock::default(),
            reads: Arc::new(read::Server::new(node.clone(), neighbours.clone(), reporter.clone())),
            node,
            write,
            neighbours,
            reporter,
        })
    }

    /// Returns the term in which this node leads with a quorum behind it, if it does.
    fn leading_term(&self) -> Option<u64> {
        let view = self.node.view.borrow();
        view.leading.then_some(view.term)
    }

    /// Proposes a command that belongs to no operation of a client.
    fn propose(
        &self,
        kind: v1::command::Kind,
        term: u64,
    ) -> impl Future<Output = Result<Applied, ProposeError>> {
        self.node.proposer.propose(v1::Command { operation: None, kind: Some(kind) }, term)
    }

    /// Reads the stores on a thread that may block.
    async fn read<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Catalogue, &Chunks) -> T + Send + 'static,
    ) -> T {
        let catalogue = self.node.catalogue.clone();
        let chunks = self.node.chunks.clone();
        self.node.world.blocking.run(move || call(&catalogue, &chunks)).await
    }

    /// Returns the time on which most voters agree, if there is one.
    fn agreed_ms(&self) -> Option<u64> {
        self.node.proposer.agreed_time().now_ms(self.node.world.clock.unix_ms())
    }

    /// The voters, and the replicas that the leader serves itself.
    fn nearest_nodes(&self) -> Vec<u64> {
        let view = self.node.view.borrow();
        view.voters.iter().chain(&view.replicas).copied().collect()
    }

    /// Waits until this node leads, and then for `pause`.
    async fn pause(&self, pause: Duration) {
        let mut view = self.node.view.clone();
        // An error means that Raft has ended, and this task soon will.
        let _ = view.wait_for(|view| view.leading).await;
        tokio::time::sleep(pause).await;
    }

    /// Asks these nodes for their reports. This node, and those that do not answer, are left out.
    async fn reports(&self, nodes: &[u64]) -> Vec<v1::NodeReport> {
        let silent = self.node.raft.silent(RPC);
        let others = nodes.iter().filter(|node| **node != self.node.raft.id() && !silent.contains(node));
        let asked = others.map(|node| self.node.peers.report(*node, v1::StateRequest::default()));
        join_all(asked).await.into_iter().flatten().collect()
    }
}

/// Runs until shutdown. Does nothing while the node does not lead.
pub(crate) async fn run(lead: Arc<Lead>, claims: mpsc::Receiver<Claim>, shutdown: CancellationToken) {
    let after_rise = async {
        gate::opened(&lead.node.catalogue).await;
        Box::pin(maintain(&lead)).await;
    };
    tokio::join!(
        tasks::run(lead.clone(), claims, shutdown.clone()),
        level::run(&lead, shutdown.clone()),
        // The rise may need another leader.
        membership::run(&lead, shutdown.clone()),
        shutdown.run_until_cancelled(lead.node.succession.clone().run()),
        shutdown.run_until_cancelled(membership::partner::watch(&lead)),
        shutdown.run_until_cancelled(after_rise),
    );
}

/// Runs the background work of a cluster that serves clients. Shutdown cancels it at any point.
async fn maintain(lead: &Arc<Lead>) {
    tokio::join!(
        upkeep::run(lead),
        queue_servers::run(lead),
        revoke::run(lead),
        subscriptions::run(lead),
        Box::pin(address::run(lead)),
        Box::pin(clock::run(lead)),
        Box::pin(counting::run(lead)),
        Box::pin(far::run(lead)),
        Box::pin(history::run(lead)),
        Box::pin(mounts::run(lead)),
        Box::pin(moves::run(lead)),
        Box::pin(placement::run(lead)),
        Box::pin(provider::confirm::run(lead)),
        links::run(lead),
    );
}
