//! What all requests share, and the limits for all of them together.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use gossamer_broker::Broker;
use gossamer_client::memory::{Memory, Room};
use gossamer_client::{ConnectError, parts};
use gossamer_proto::budget::Budget;
use gossamer_proto::identity::seal::Seals;
use gossamer_proto::limits::PAGE_CONNECTIONS_OF_ONE;
use gossamer_proto::serving::exposure::Exposure;
use gossamer_proto::serving::source::Source;
use gossamer_proto::serving::turns::{Busy, Shares, Turn, Turns, share_of_one};
use gossamer_proto::transport::local_port::LocalPort;
use gossamer_thumbnails::{CacheConfig, Thumbnails};
use gossamer_world::World;
use gossamer_world::cgroup::memory_limit;
use tokio::sync::watch;

use crate::clients::Clients;
use crate::cluster::DescriptionCache;
use crate::dav::WebDav;
use crate::guard::Guard;
use crate::history::History;
use crate::logins::Passwords;
use crate::logins::provider::SingleSignOn;
use crate::refusal::{Refusal, RefusalKind};
use crate::sign_outs::SignOuts;

/// How long a line may stand still before the requests in it are refused.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the page waits for the cluster. Users do not wait longer for a page that shows no progress.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum number of long requests that are read at a time.
const MAX_READERS: usize = 8;
/// Maximum number of pages that follow topics at a time. Each has a session at a broker.
const MAX_FOLLOWERS: usize = 128;
/// Maximum number of requests that wait for a thumbnail at a time.
const MAX_THUMBNAILS: usize = 32;

/// What a page is configured with.
pub struct Config {
    /// How it reaches the cluster, as a member of it.
    pub client: gossamer_client::Config,
    /// Under which names and with what encryption browsers reach this machine.
    pub exposure: watch::Receiver<Exposure>,
}

/// The web page of a machine, with everything that its requests share.
pub struct Page {
    pub(crate) world: World,
    pub(crate) clients: Clients,
    pub(crate) seals: Seals,
    pub(crate) sign_outs: SignOuts,
    pub(crate) passwords: Passwords,
    pub(crate) single_sign_on: SingleSignOn,
    pub(crate) webdav: WebDav,
    pub(crate) guard: Guard,
    pub(crate) cluster: DescriptionCache,
    pub(crate) history: History,
    pub(crate) thumbnails: Thumbnails,
    pub(crate) exposure: watch::Receiver<Exposure>,
    pub(crate) broker: Option<Broker>,
    /// Whether the form asks for a name even where passwords are refused.
    pub(crate) has_root_user: bool,
    pub(crate) thumbnail_turns: Turns,
    /// Requests that a listed proxy passes on. They all come over the connections of its one address.
    pub(crate) proxied: Shares<Source>,
    /// Turns to read a long request.
    pub(crate) readers: Turns,
    memory: Memory,
    transfers: Turns,
    followers: Turns,
}

impl Page {
    /// Makes the page, which is served by a queue server. Must be called within a tokio runtime.
    pub fn new(config: Config) -> Result<Self, ConnectError> {
        let Config { client, exposure } = config;
        let world = client.world.clone();
        let client = gossamer_client::Config { patience: CLUSTER_TIMEOUT, ..client };
        let clients = Clients::new(client)?;
        let transfers = Budget::within(memory_limit()).web_transfers;
        Ok(Page {
            sign_outs: SignOuts::new(&world, clients.member()),
            passwords: Passwords::new(&world),
            single_sign_on: SingleSignOn::new(),
            webdav: WebDav::new(&world, clients.member()),
            clients,
            seals: Seals::new(&world),
            guard: Guard::new(exposure.clone()),
            cluster: DescriptionCache::default(),
            history: History::default(),
            thumbnails: Thumbnails::new(world.clone()),
            exposure,
            broker: None,
            has_root_user: false,
            memory: Memory::new(transfers.requests, transfers.spare_chunks),
            thumbnail_turns: Turns::new(MAX_THUMBNAILS, CLUSTER_TIMEOUT),
            proxied: Shares::new(share_of_one(PAGE_CONNECTIONS_OF_ONE), Duration::ZERO),
            transfers: Turns::new(transfers.requests, MEMORY_TIMEOUT),
            readers: Turns::new(MAX_READERS, MEMORY_TIMEOUT),
            followers: Turns::new(MAX_FOLLOWERS, Duration::ZERO),
            world,
        })
    }

    /// Lets MQTT clients reach a broker over WebSockets.
    #[must_use]
    pub fn with_broker(self, broker: Option<Broker>) -> Self {
        Page { broker, ..self }
    }

    /// Lets it keep the thumbnails that it has made.
    #[must_use]
    pub fn with_thumbnail_cache(self, config: CacheConfig) -> Self {
        Page { thumbnails: self.thumbnails.with_cache(config, self.clients.member().clone()), ..self }
    }

    /// Lets content go to and from the node in this process without a connection. `id` is 0 until that node has one.
    #[must_use]
    pub fn with_own_node(mut self, id: Arc<AtomicU64>, port: LocalPort) -> Self {
        self.clients.set_own_node(id, port);
        self
    }

    /// Lets the form ask for the root user of MinIO mode.
    #[must_use]
    pub fn with_root_user(self) -> Self {
        Page { has_root_user: true, ..self }
    }

    /// Removes unfinished uploads and old thumbnails until it is cancelled.
    pub async fn run(&self) {
        tokio::join!(Box::pin(parts::sweep(self.clients.config().clone())), Box::pin(self.thumbnails.run()));
    }

    /// Memory for the content of a request.
    pub(crate) async fn room(&self, source: Source) -> Result<Room, Refusal> {
        let turn = self.transfers.take(source).await?;
        Ok(self.memory.room().await.holding(turn))
    }

    /// A turn for a page that follows topics.
    pub(crate) fn follower(&self, source: Source) -> Result<Turn, Refusal> {
        let busy = |_| {
            Refusal::new(
                RefusalKind::Busy,
                "too many browser tabs follow topics at this machine; use another one",
            )
        };
        self.followers.try_take(source).map_err(busy)
    }
}

impl From<Busy> for Refusal {
    fn from(busy: Busy) -> Self {
        Refusal::new(RefusalKind::Busy, busy.to_string())
    }
}
