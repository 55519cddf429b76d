//! Follows the keys and secrets by which the members of the cluster recognize each other and their clients, as the log is applied here.
//!
//! # Invariants
//! - This node passes none of them on before it has caught up with a leader. Until then its folder may have a later token than its log.
//! - If the queue server of this process has a later token than the log, that token stays until the node has caught up again.
//! - The connections to expelled machines and to queue servers that the log lacks have ended before any queue server is told the next token.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::identity::credentials::Credentials;
use gossamer_proto::identity::token::Token;
use gossamer_proto::level;
use gossamer_proto::limits::RPC;
use gossamer_proto::rights::GUESTS;
use gossamer_proto::v1;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::agreement::others::Others;
use crate::raft;
use crate::storage::catalogue::Catalogue;
use crate::storage::catalogue::access::Access;
use crate::storage::catalogue::provider::BoundPeople;

/// Pause between two attempts to catch up with a leader.
const BARRIER_RETRY_PAUSE: Duration = Duration::from_millis(250);

/// This node's membership according to the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberStatus {
    /// The node is a member, and the log has everything that it should have about the node.
    #[default]
    Complete,
    /// The node is a member, but the log lacks the current key of its machine.
    WithoutKey,
    /// The node was removed.
    Removed,
}

/// The inputs and outputs of [`run`].
pub struct Config {
    /// Raft, which applies the log.
    pub raft: raft::Handle,
    /// The catalogue as applied on this node.
    pub catalogue: Arc<Catalogue>,
    /// The credentials by which this process recognizes others. None in a cluster without a token.
    pub credentials: Option<Credentials>,
    /// The keys that heartbeats have proven.
    pub others: Others,
    /// Receives this node's membership according to the log.
    pub member_status: watch::Sender<MemberStatus>,
    /// Receives the keys and secrets by which the members recognize each other.
    pub access: watch::Sender<Option<v1::Access>>,
}

/// Publishes the member status, the keys and the secrets whenever they change, until shutdown.
pub async fn run(config: Config, shutdown: CancellationToken) {
    let follow = async { tokio::join!(config.publish_status(), config.publish_access()) };
    shutdown.run_until_cancelled(follow).await;
}

impl Config {
    async fn publish_status(&self) {
        let mut changes = self.catalogue.access_changes();
        loop {
            changes.mark_unchanged();
            self.member_status.send_if_modified(|known| {
                let now = self.status_in_log(*known);
                std::mem::replace(known, now) != now
            });
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    async fn publish_access(&self) {
        let Some(credentials) = &self.credentials else { return };
        tokio::select! {
            () = self.catch_up() => {}
            () = self.accept_machines_in_own_log(credentials) => {}
        }
        let mut changes = self.catalogue.access_changes();
        // The token that was ahead of the log before the node last caught up. If it still is, a recovery has lost it.
        let mut ahead: Option<Token> = None;
        loop {
            changes.mark_unchanged();
            let has_heard = self.others.changed();
            if let Some(access) = self.catalogue.access() {
                let heard = unrecorded_keys(&self.others, &access);
                let access = v1::Access {
                    heard: heard.into_values().collect(),
                    lists_queue_servers: self.catalogue.level() >= level::LEAKS,
                    ..to_wire(&access, credentials.token().cluster())
                };
                let is_taken = match ahead.take() {
                    Some(lost) => access.take_instead_of(&lost, credentials),
                    None => access.take(credentials),
                };
                if !is_taken {
                    ahead = Some(credentials.token());
                    self.catch_up().await;
                    continue;
                }
                self.access.send_if_modified(|told| {
                    let is_news = told.as_ref() != Some(&access);
                    *told = Some(access);
                    is_news
                });
            }
            tokio::select! {
                changed = changes.changed() => if changed.is_err() { return },
                () = has_heard => {}
            }
        }
    }

    async fn catch_up(&self) {
        while self.raft.barrier(RPC).await.is_err() {
            tokio::time::sleep(BARRIER_RETRY_PAUSE).await;
        }
    }

    /// Never ends. If this node knows no machines, because it is new or has lost the file that lists them, it accepts those in its own log
    /// until it has caught up. Otherwise, if the token has just been replaced, the node would refuse the others and never learn the new
    /// token.
    async fn accept_machines_in_own_log(&self, credentials: &Credentials) {
        let mut changes = self.catalogue.access_changes();
        if credentials.machines().is_empty() {
            loop {
                changes.mark_unchanged();
                if let Some(access) = self.catalogue.access() {
                    to_wire(&access, &[]).take_machines(credentials);
                }
                if changes.changed().await.is_err() {
                    break;
                }
            }
        }
        std::future::pending().await
    }

    /// Returns this node's membership according to the log, or `before` while the catalogue is being replaced.
    fn status_in_log(&self, before: MemberStatus) -> MemberStatus {
        let Some(access) = self.catalogue.access() else { return before };
        let node = self.raft.id();
        let has_key = self
            .credentials
            .as_ref()
            .is_none_or(|credentials| access.keys.get(&node) == Some(credentials.key().public().as_bytes()));
        match has_key {
            _ if access.removed.contains(&node) => MemberStatus::Removed,
            true => MemberStatus::Complete,
            false => MemberStatus::WithoutKey,
        }
    }
}

/// Whether the leader replaces the token when it expels a machine that knows the token. In a cluster that an older program has founded, a
/// person decides: the users of such a cluster have never seen the token change, and all clients need the new one.
pub(crate) fn renews_token(catalogue: &Catalogue) -> bool {
    catalogue.founded_at() >= level::MACHINE_KEYS
        || catalogue.access().is_some_and(|access| access.is_token_stolen())
}

/// The keys that heartbeats have proven, and that the log lacks. Leaves out removed machines, which may have had further ids. There are
/// none once the token was replaced: the log has then forgotten which keys were expelled.
pub(crate) fn unrecorded_keys(others: &Others, log: &Access) -> BTreeMap<u64, Bytes> {
    if !log.secrets().is_empty() {
        return BTreeMap::new();
    }
    let (recorded, removed) = (log.machines(), others.keys(|node| log.removed.contains(&node)));
    let mut keys = others.keys(|node| !log.keys.contains_key(&node));
    keys.retain(|_, key| {
        !recorded.iter().any(|other| other[..] == key[..]) && !removed.values().any(|other| other == key)
    });
    keys
}

fn to_wire(access: &Access, cluster: &[u8]) -> v1::Access {
    let machines = access.machines().into_iter().map(|key| Bytes::copy_from_slice(&key));
    // The records of guests and groups have no key.
    let clients = access.clients.keys.iter().filter(|(number, key)| **number != GUESTS && !key.is_group());
    let clients = clients.flat_map(|(number, key)| {
        let people = BoundPeople(&access.clients);
        let children = key.logins.children.iter().filter(move |child| people.admit(key, child));
        let children = children.map(|child| (child.requester(*number), &child.public_key, &child.greeting));
        let has_own = !key.record.public_key.is_empty() && !people.hold_back(key);
        let own = has_own.then_some((*number, &key.record.public_key, &key.record.greeting));
        children.chain(own)
    });
    let clients = clients.map(|(number, public_key, greeting)| v1::ClientKey {
        number,
        public_key: public_key.clone(),
        greeting: greeting.clone(),
    });
    v1::Access {
        secrets: access.secrets().to_vec(),
        machines: machines.collect(),
        cluster_id: Bytes::copy_from_slice(cluster),
        clients: clients.collect(),
        leaked: access.leaked_secret().clone(),
        queue_servers: access.queue_servers().iter().map(|server| server.machine_key.clone()).collect(),
        ..v1::Access::default()
    }
}
