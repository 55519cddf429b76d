//! A cluster with a token, of one node, one queue server and one gateway.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use gossamer_client::{Client, Config as ClientConfig};
use gossamer_cluster_node::config::Config;
use gossamer_cluster_node::{folder::Folder, node};
use gossamer_proto::identity::credentials::Credentials;
use gossamer_proto::identity::machine_key::MachineKey;
use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::level;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::serving::exposure::Exposure;
use gossamer_proto::setting::{ON, TextSetting};
use gossamer_proto::transport::listener::Bound;
use gossamer_queue_server as queue_server;
use gossamer_world::World;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::program::{Program, secret};

/// Longest wait for anything.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
/// Disk space to keep free, less than on a real machine.
const RESERVE_BYTES: u64 = 16 << 20;

/// A running cluster with the name `lab`.
pub(crate) struct Cluster {
    /// A client that may do everything.
    pub(crate) client: Client,
    /// The settings as the machine knows them.
    pub(crate) exposure: watch::Sender<Exposure>,
    pub(crate) server: Arc<gossamer_s3::Server>,
    token: Token,
    gateway: SocketAddr,
    _shutdown: DropGuard,
    _dir: TempDir,
}

impl Cluster {
    /// A cluster, and a program that owns everything. The object `photos/a` has the content `first`, and `s3-public-acls` is on.
    pub(crate) async fn start() -> (Cluster, Program) {
        Cluster::start_with_day(gossamer_s3::DAY).await
    }

    /// The same, with this length of a day in lifecycle rules.
    pub(crate) async fn start_with_day(day: Duration) -> (Cluster, Program) {
        Cluster::start_in(tempfile::tempdir().unwrap(), day).await
    }

    /// The same, in a folder that looks as if the first release had used it.
    pub(crate) async fn start_upgraded() -> (Cluster, Program) {
        let dir = tempfile::tempdir().unwrap();
        let node = dir.path().join("node");
        drop(Folder::open(&World::real(), &node).unwrap());
        std::fs::remove_file(node.join("program")).unwrap();
        Cluster::start_in(dir, gossamer_s3::DAY).await
    }

    async fn start_in(dir: TempDir, day: Duration) -> (Cluster, Program) {
        let (mut world, shutdown) = (World::real(), CancellationToken::new());
        // The other clusters in this process have their own.
        world.alerts = Default::default();
        let token = Token::draw("lab", &*world.random).unwrap();
        let credentials = Credentials::new(token.clone(), MachineKey::draw());
        let trust = Trust::Cluster(credentials.clone());
        let bind =
            async || Bound::bind(&world, SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), &trust).await.unwrap();
        let (grpc, control, data, s3) = (bind().await, bind().await, bind().await, bind().await);
        let (queues, gateway) = (vec![grpc.addr().to_string()], s3.addr());

        let mut config = queue_server::Config::new(world.clone(), dir.path().join("queue"), "");
        config.cluster = queue_server::Cluster::Found { name: "lab".to_owned(), id: Some(*token.cluster()) };
        config.grace = Duration::ZERO;
        tokio::spawn(queue_server::run(config, grpc, None, shutdown.clone()));

        let folder = Folder::open(&world, &dir.path().join("node")).unwrap();
        let mut config = Config::new(world.clone(), queues.clone(), Ipv4Addr::LOCALHOST.to_string());
        (config.reserve_bytes, config.trust) = (RESERVE_BYTES, trust.clone());
        let mut said = config.access.subscribe();
        tokio::spawn(async move {
            while said.changed().await.is_ok() {
                if let Some(access) = said.borrow_and_update().as_ref() {
                    access.take(&credentials);
                }
            }
        });
        let local_port = config.local_port.clone();
        tokio::spawn(node::run(config, folder, control, data, shutdown.clone()));

        let config = ClientConfig { trust, ..ClientConfig::new(world, queues) };
        let client = Client::new(config.clone()).unwrap();
        let (exposure, stop) = (watch::Sender::default(), shutdown.clone());
        let server = gossamer_s3::Server::new(config, local_port, None, exposure.subscribe(), day).unwrap();
        let server = Arc::new(server);
        let serving = server.clone();
        tokio::spawn(async move { serving.serve(s3, stop).await });
        client.configure_level(level::Wish::Now).await.unwrap();
        wait("the highest level", async || {
            let nodes = client.describe().await.map(|all| all.nodes).unwrap_or_default();
            nodes.into_iter().filter_map(|node| node.report).any(|report| report.level == level::HIGHEST)
        })
        .await;

        client.configure_text(TextSetting::S3PublicAcls, ON).await.unwrap();

        let cluster =
            Cluster { client, exposure, server, token, gateway, _shutdown: shutdown.drop_guard(), _dir: dir };
        let main = cluster.key("main", EVERYTHING, Rights::OWN).await;
        main.ask("PUT /photos").gets(200).await;
        main.ask("PUT /photos/a").body("first").gets(200).await;
        (cluster, main)
    }

    /// A program with a new key.
    pub(crate) async fn key(&self, name: &'static str, scope: &str, rights: Rights) -> Program {
        let key = self.token.of_secret(name, &secret(name)).unwrap();
        self.client
            .add_login(&key, (name, &secret(name)), &[(scope.to_owned(), rights)], None)
            .await
            .unwrap();
        let program = Program { at: self.gateway, id: Some(name) };
        wait("the queue server to know the key", async || program.ask("GET /").send().await.status == 200)
            .await;
        program
    }

    /// A program without a key.
    pub(crate) fn stranger(&self) -> Program {
        Program { at: self.gateway, id: None }
    }
}

pub(crate) async fn wait(what: &str, is_done: impl AsyncFn() -> bool) {
    let began = Instant::now();
    while !is_done().await {
        assert!(began.elapsed() < TIMEOUT, "waited in vain for {what}");
        sleep(Duration::from_millis(20)).await;
    }
}
