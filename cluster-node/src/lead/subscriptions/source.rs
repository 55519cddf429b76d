//! Gets the next changes for a hook or mirror from the feed of this node or, if that does not reach back far enough, from another node.

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::saves::{Interest, Reports};
use gossamer_client::{Client, Watch, WatchError};
use gossamer_proto::limits::RPC;
use gossamer_proto::v1;
use gossamer_world::network::BoxFuture;
use prost::Message;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::work;
use crate::context::NodeContext;
use crate::rights;

/// How long a leader waits for silent machines before changes count as gone. A restart of a machine is the most common reason for a new
/// leader.
const RESTART_GRACE_PERIOD: Duration = Duration::from_secs(300);

/// The changes for one hook or mirror.
pub(super) struct Source {
    pub(super) node: Arc<NodeContext>,
    /// The term in which this node leads.
    pub(super) term: u64,
    pub(super) subscription: v1::Subscription,
    /// When this node began to pass the changes on.
    pub(super) began: Instant,
    /// Limits how many subscriptions ask other nodes at the same time. Each request occupies a watcher's slot there for a moment.
    pub(super) remote_reads: Arc<Semaphore>,
}

impl work::Source for Source {
    fn ready(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async {
            let mut view = self.node.view.clone();
            // An error means that Raft has ended, and this task soon will.
            let _ = view.wait_for(|view| view.leading && view.term == self.term).await;
            let access = self.node.catalogue.access().ok_or("the catalogue is being replaced")?;
            let by = self.subscription.by;
            let checked = access.clients.check_subscription(by, &self.subscription);
            checked.map_err(|missing| rights::text(&access.clients, by, &missing))
        })
    }

    fn revoked(&self) -> BoxFuture<'_, String> {
        Box::pin(rights::revoked(&self.node.catalogue, self.subscription.by, move |clients| {
            clients.check_subscription(self.subscription.by, &self.subscription)
        }))
    }

    fn after(&self, index: u64) -> BoxFuture<'_, Result<Option<Reports>, String>> {
        Box::pin(async move {
            let (feed, prefix) = (self.node.changes.clone(), self.subscription.prefix.clone());
            let read = move || feed.read(index).map(|piece| piece.of(&prefix));
            let changed = match self.node.world.blocking.run(read).await {
                Some(piece) => {
                    let changes = v1::Changes::decode(piece.changes).map_err(|error| error.to_string())?;
                    let reports =
                        self.interest().select(changes).ok_or("the feed has an unknown kind of change")?;
                    Some(Reports { reports, next: piece.last + 1 })
                }
                None => self.read_remotely(index).await?,
            };
            if let Some(changed) = &changed {
                // A feed has changes a moment before they are applied. The target may look up the changed files, and must not find older
                // ones.
                self.node.raft.applied(changed.next - 1).await.map_err(|error| error.to_string())?;
            }
            Ok(changed)
        })
    }

    fn applied(&self) -> u64 {
        self.node.catalogue.applied().at.map_or(0, |at| at.index)
    }
}

impl Source {
    fn interest(&self) -> Interest {
        match &self.subscription.target {
            Some(v1::subscription::Target::Hook(hook)) => Interest::of_hook(hook),
            _ => Interest::Changes,
        }
    }

    /// Asks the cluster for the next changes, as any client does. This node may lack them because it has joined late, or was rebuilt.
    async fn read_remotely(&self, index: u64) -> Result<Option<Reports>, String> {
        let _slot = self.remote_reads.acquire().await.map_err(|error| error.to_string())?;
        let config = &self.node.config;
        let like = gossamer_client::Config::new(config.world.clone(), config.queues.borrow().clone());
        let cluster = self.node.member.cluster_id.clone();
        let client = Client::new(gossamer_client::Config { trust: config.trust.clone(), cluster, ..like });
        let client = client.map_err(|error| error.to_string())?;
        let watch = Watch::new(&client, &self.subscription.prefix, Some(index + 1));
        let mut watch = watch.map_err(|error| error.to_string())?;
        match Box::pin(watch.next_reports(self.interest())).await {
            Ok(changed) => Ok(Some(changed)),
            // Waiting is worthwhile: if the changes count as gone, a mirror never carries out the deletions among them.
            Err(WatchError::Compacted { .. })
                if self.began.elapsed() < RESTART_GRACE_PERIOD && !self.node.raft.silent(RPC).is_empty() =>
            {
                Err("only machines that do not answer may still know the next changes".to_owned())
            }
            Err(WatchError::Compacted { .. }) => Ok(None),
            Err(error) => Err(error.to_string()),
        }
    }
}
