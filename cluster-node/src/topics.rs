//! Gives the MQTT broker of this machine access to the cluster: to the other nodes, the keys of clients, and the files.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use gossamer_broker::Broker;
use gossamer_broker::account::{Account, Refusal};
use gossamer_broker::cluster::{Caller, Cluster};
use gossamer_broker::relays::RelayKey;
use gossamer_client::json::Event;
use gossamer_client::saves::Interest;
use gossamer_client::{Client, PutOptions};
use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::level;
use gossamer_proto::limits::RPC;
use gossamer_proto::rights::{GUESTS, MEMBER, Rights, TOPICS};
use gossamer_proto::setting::{OPEN_TOPICS, TextSetting};
use gossamer_proto::v1;
use gossamer_proto::v1::topics_client::TopicsClient;
use gossamer_world::network::BoxFuture;
use parking_lot::Mutex;
use prost::Message;
use tokio::runtime;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::agreement::gate;
use crate::context::NodeContext;
use crate::net::peers::Lane;
use crate::rights;
use crate::storage::catalogue::client_keys::{ClientKey, ClientKeys};
use crate::storage::catalogue::provider::BoundPeople;

/// Maximum number of store clients that are cached: one for each key that stores files, and one for this machine. Each has connections of
/// its own.
const MAX_STORE_CLIENTS: usize = 64;

/// The broker's access to the cluster: to the other nodes, the keys of clients, and the files.
pub(crate) struct Topics {
    node: Arc<NodeContext>,
    /// The runtime on which the node runs. The node's connections to other nodes must not depend on the broker's thread, which may have a
    /// low priority.
    runtime: runtime::Handle,
    /// The store clients, by the number of their key. The first one, without a number, belongs to this machine.
    storing: Mutex<BTreeMap<Option<u64>, Client>>,
}

/// Makes a broker part of the cluster until this node stops.
pub(crate) async fn run(broker: Broker, topics: Topics, shutdown: CancellationToken) {
    if shutdown.run_until_cancelled(gate::opened(&topics.node.catalogue)).await.is_some() {
        join(broker, Arc::new(topics), shutdown).await;
    }
}

async fn join(broker: Broker, cluster: Arc<dyn Cluster>, shutdown: CancellationToken) {
    broker.join(Some(cluster));
    let _joined = LeaveOnDrop(broker);
    shutdown.cancelled().await;
}

/// Takes a broker out of the cluster when this is dropped, also if the node has failed and aborts its tasks. Otherwise, the broker would
/// keep the catalogue open.
struct LeaveOnDrop(Broker);

impl Drop for LeaveOnDrop {
    fn drop(&mut self) {
        self.0.join(None);
    }
}

impl Topics {
    /// Must be called on the node's runtime.
    pub(crate) fn new(node: Arc<NodeContext>) -> Self {
        Topics { node, runtime: runtime::Handle::current(), storing: Mutex::default() }
    }

    /// Returns the keys that a user name and password may stand for. Either they are an id and its secret, as with S3 clients. Or the user
    /// is the name of a key, and the password is the key itself, whose beginning `NAME@CLUSTER.` may be left out.
    fn keys(own: &Token, clients: &ClientKeys, user: &str, password: &str) -> [Option<Token>; 2] {
        let login = clients.with_id(user).and_then(|known| own.of_secret(&known.record.name, password).ok());
        let whole = format!("{user}@{}.{password}", own.name());
        let key = password.parse::<Token>().or_else(|_| whole.parse()).ok();
        [login, key.filter(|key| key.cluster() == own.cluster() && key.client() == Some(user))]
    }

    /// A client that stores files in the name of the account's key, or in that of this machine if the key is not known here.
    fn storing(&self, account: &Account) -> Result<Client, String> {
        let mut storing = self.storing.lock();
        let by = account.key.is_some().then_some(account.by);
        if let Some(client) = storing.get(&by) {
            return Ok(client.clone());
        }
        let trust = account
            .key
            .clone()
            .map_or_else(|| self.node.config.trust.clone(), |key| Trust::Cluster(key.into()));
        let queues = self.node.config.queues.borrow().clone();
        let config = gossamer_client::Config {
            trust,
            ..gossamer_client::Config::new(self.node.world.clone(), queues)
        };
        let client = Client::new(config).map_err(|error| error.to_string())?;
        if storing.len() >= MAX_STORE_CLIENTS {
            storing.pop_last();
        }
        storing.insert(by, client.clone());
        Ok(client)
    }
}

impl Cluster for Topics {
    fn node(&self) -> u64 {
        self.node.raft.id()
    }

    fn others(&self) -> BTreeSet<u64> {
        // Messages are acknowledged by other brokers, and sessions stored there. Neither may wait for another site.
        if self.node.config.provision.is_far {
            return BTreeSet::new();
        }
        // After a start, addresses are known only of nodes that run. The catalogue may still lack the last entries of the log.
        let mut all: BTreeSet<u64> = self.node.peers.all().into_iter().map(|(node, _)| node).collect();
        let access = self.node.catalogue.last_known_access().unwrap_or_default();
        all.extend(access.keys.keys());
        let view = self.node.view.borrow().clone();
        all.extend(view.voters.iter().chain(&view.replicas));
        all.retain(|node| {
            *node != self.node() && !access.removed.contains(node) && !access.far.contains_key(node)
        });
        all
    }

    fn caller(&self, node: u64) -> Option<Caller> {
        let channel = self.node.peers.lane(node, Lane::Topics)?;
        Some(TopicsClient::with_interceptor(channel, self.node.peers.target(node)))
    }

    fn sign_in(&self, user: Option<&str>, password: Option<&[u8]>) -> Result<Account, Refusal> {
        if self.node.config.provision.is_far {
            return Err(Refusal::Unavailable);
        }
        let Trust::Cluster(credentials) = &self.node.config.trust else { return Ok(Account::of_everybody()) };
        let Some(access) = self.node.catalogue.access() else { return Err(Refusal::Unavailable) };
        let has_password = password.is_some();
        let password = password.and_then(|password| str::from_utf8(password).ok());
        let known = |key: Token| {
            let public = key.client_key()?.public();
            let is_it = |known: &ClientKey| known.record.public_key[..] == public.as_bytes()[..];
            let (number, _) = access.clients.keys.iter().find(|(_, known)| is_it(known))?;
            Some((*number, key))
        };
        let key = user.zip(password).and_then(|(user, password)| {
            let keys = Topics::keys(&credentials.token(), &access.clients, user, password);
            keys.into_iter().flatten().find_map(known)
        });
        if let Some((by, key)) = key {
            let grants = self.grants(by).ok_or(Refusal::Credentials)?;
            self.node.key_use.note(by);
            return Ok(Account { by, key: Some(key), grants });
        }
        // Some firmware sends a built-in login unless it is given another. But a client that means to use a key must not silently get
        // another session and other rights.
        let is_key = |user| access.clients.named(user).is_some() || access.clients.with_id(user).is_some();
        let has_form_of_key = |password: &str| {
            let whole = format!("{}@{}.{password}", user.unwrap_or_default(), credentials.token().name());
            password.parse::<Token>().or_else(|_| whole.parse()).is_ok()
        };
        let means_key = has_password && user.is_some_and(is_key) || password.is_some_and(has_form_of_key);
        match list_open_grants(&self.node) {
            Some(grants) if !means_key => Ok(Account { by: GUESTS, key: None, grants }),
            _ => Err(Refusal::Credentials),
        }
    }

    fn grants(&self, by: u64) -> Option<Vec<(String, Rights)>> {
        if by == GUESTS {
            return list_open_grants(&self.node);
        }
        let access = self.node.catalogue.last_known_access()?;
        let is_admitted =
            access.clients.keys.get(&by).is_some_and(|key| !BoundPeople(&access.clients).hold_back(key));
        is_admitted.then(|| access.clients.list_rights(by).into_iter().collect())
    }

    fn relay_key(&self, by: u64) -> Option<RelayKey> {
        if by == MEMBER {
            return Some(RelayKey { name: String::new(), is_listed: true, is_open: true });
        }
        let name = self.node.catalogue.last_known_access()?.clients.keys.get(&by)?.record.name.clone();
        let is_in = |setting| self.node.catalogue.text(setting).split(',').any(|listed| listed == name);
        let is_listed = is_in(TextSetting::Relays);
        let is_open = self.node.catalogue.level() < level::CLOSED_DEFAULTS || is_in(TextSetting::OpenRelays);
        Some(RelayKey { name, is_listed, is_open })
    }

    fn rights_changed(&self) -> watch::Receiver<()> {
        self.node.catalogue.access_changes()
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.node.changes.latest()
    }

    fn changes(&self, after: u64) -> Option<(Vec<(String, Bytes)>, u64)> {
        let piece = self.node.changes.read(after)?;
        let reports = Interest::Changes.select(v1::Changes::decode(piece.changes).ok()?)?;
        let told = reports.iter().filter_map(|report| {
            let json = serde_json::to_vec(&Event::reported(report)).ok()?;
            Some((report.change.name().to_owned(), Bytes::from(json)))
        });
        Some((told.collect(), piece.last))
    }

    fn store(
        &self,
        account: &Account,
        name: String,
        content: Bytes,
    ) -> BoxFuture<'static, Result<(), String>> {
        let client = self.storing(account);
        // Without the key itself, this machine stores the file in its own name, and the cluster does not judge by the key.
        let judged = (account.key.is_none() && account.by != MEMBER)
            .then(|| self.runtime.spawn(check(self.node.clone(), account.by, name.clone())));
        Box::pin(async move {
            if let Some(judged) = judged {
                judged.await.map_err(|error| error.to_string())??;
            }
            let stored = client?.put_bytes(&name, content, PutOptions::default()).await;
            stored.map(drop).map_err(|error| error.to_string())
        })
    }
}

/// Returns the rights of MQTT clients without a key; `None` if the cluster does not admit them.
pub(crate) fn list_open_grants(node: &NodeContext) -> Option<Vec<(String, Rights)>> {
    let is_open = node.catalogue.text(TextSetting::Topics) == OPEN_TOPICS;
    is_open.then(|| {
        vec![(format!("{TOPICS}#"), Rights::READ | Rights::WRITE), (format!("{TOPICS}$SYS/#"), Rights::READ)]
    })
}

/// Checks that a key may write this file now. A key that has ended may not, however far this node lags behind.
async fn check(node: Arc<NodeContext>, by: u64, name: String) -> Result<(), String> {
    node.raft.barrier(RPC).await.map_err(|error| error.to_string())?;
    let access = node.catalogue.access().ok_or("the catalogue is being replaced")?;
    let checked = access.clients.check(by, Rights::WRITE, &name);
    checked.map_err(|missing| rights::text(&access.clients, by, &missing))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use gossamer_broker::cluster::StaticPeers;
    use gossamer_proto::transport::channel::Channels;
    use gossamer_world::World;
    use tokio::task::yield_now;

    use super::*;

    /// The broker holds on to nothing of a node that has aborted its tasks.
    #[tokio::test]
    async fn aborted() {
        let world = World::real();
        let broker = Broker::new(&world, PathBuf::new());
        let channels = Channels::new(&world, Trust::Loopback);
        let cluster: Arc<dyn Cluster> = Arc::new(StaticPeers::new(1, BTreeMap::new(), channels));
        let held = Arc::downgrade(&cluster);
        let task = tokio::spawn(join(broker.clone(), cluster, CancellationToken::new()));
        yield_now().await;
        assert!(held.upgrade().is_some());
        task.abort();
        assert!(task.await.unwrap_err().is_cancelled());
        assert!(held.upgrade().is_none());
        assert_eq!(broker.counts().clients, 0);
    }
}
