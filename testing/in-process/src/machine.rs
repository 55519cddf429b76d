//! One `gossamer up` in this process: on free ports of loopback, with a runtime and a temporary folder of its own.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result};
use gossamer_client::{Client, Token, Trust, World};
use gossamer_machine::Config;
use gossamer_machine::config::{GivenQueues, GivenToken, MqttAt, Ports, Surroundings, Tuning};
use gossamer_proto::level;
use gossamer_proto::v1::NodeReport;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;

use crate::{Traffic, Waiter};

/// Disk space to keep free, less than on a real machine.
pub const RESERVE_BYTES: u64 = 16 << 20;

/// A running machine. Dropping it ends its servers, and removes its files.
pub struct Machine {
    /// Runs calls on its runtime.
    pub waiter: Waiter,
    /// The token of its cluster.
    pub token: Token,
    /// It has the token.
    pub client: Client,
    queue: SocketAddr,
    /// Where it serves the page.
    pub page: SocketAddr,
    /// Where it serves S3.
    pub s3_url: String,
    /// It is dropped before the folder, and ends all servers at once.
    _runtime: Runtime,
    folder: TempDir,
}

impl Machine {
    /// Starts in a restored data folder, or founds a cluster in an empty one. Returns when the cluster is at the highest level.
    pub fn start(folder: TempDir) -> Result<Machine> {
        let machine = Machine::run(configure(&folder)?, folder)?;
        machine.wait_for_report("the highest level", |report| report.level == level::HIGHEST)?;
        Ok(machine)
    }

    /// Starts two more machines in the cluster of this one. Returns when all three vote.
    pub fn add_two_voters(&self) -> Result<[Machine; 2]> {
        let added = [self.start_peer()?, self.start_peer()?];
        self.wait_for_report("three voters", |report| {
            report.leading && report.voters.len() == 3 && !report.joint
        })?;
        Ok(added)
    }

    /// The path of its data folder.
    pub fn data_folder(&self) -> PathBuf {
        self.folder.path().to_owned()
    }

    /// A client of its own, as another program would have.
    pub fn connect(&self, key: Token) -> Result<Client> {
        connect(&self.waiter, World::real(), self.queue, key)
    }

    /// The same, with a counter of its bytes.
    pub fn connect_counted(&self, key: Token) -> Result<(Client, Traffic)> {
        let traffic = Traffic::default();
        let world = World { network: Arc::new(traffic.clone()), ..World::real() };
        Ok((connect(&self.waiter, world, self.queue, key)?, traffic))
    }

    fn start_peer(&self) -> Result<Machine> {
        let folder = tempfile::tempdir()?;
        let config = Config {
            token: GivenToken::Token(self.token.clone()),
            queues: GivenQueues { addresses: vec![self.queue.to_string()], is_exported: false },
            ..configure(&folder)?
        };
        Machine::run(config, folder)
    }

    fn run(config: Config, folder: TempDir) -> Result<Machine> {
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        let waiter = Waiter(runtime.handle().clone());
        let bound = waiter.wait(gossamer_machine::Machine::bind(config))?;
        let token = bound.token().context("the machine has no token")?;
        let queue = bound.queue_server().context("the machine has no queue server")?;
        let s3_url = bound.s3_url().context("the machine serves no S3")?;
        runtime.spawn(Box::pin(bound.run(CancellationToken::new())));
        Ok(Machine {
            client: connect(&waiter, World::real(), queue.grpc, token.clone())?,
            waiter,
            token,
            queue: queue.grpc,
            page: queue.http,
            s3_url,
            _runtime: runtime,
            folder,
        })
    }

    fn wait_for_report(&self, what: &str, is_awaited: impl Fn(&NodeReport) -> bool) -> Result<()> {
        self.waiter.poll(what, async || {
            let nodes = self.client.describe().await.ok()?.nodes;
            nodes.iter().filter_map(|node| node.report.as_ref()).any(&is_awaited).then_some(())
        })
    }
}

fn configure(folder: &TempDir) -> Result<Config> {
    let free = Some("127.0.0.1:0".parse()?);
    Ok(Config {
        dir: folder.path().to_owned(),
        surroundings: Surroundings::Isolated,
        ports: Ports {
            queue: free,
            http: free,
            node: free,
            data: free,
            s3: free,
            mqtt: Some(MqttAt::Off),
            drip: None,
        },
        tuning: Tuning { reserve_bytes: Some(RESERVE_BYTES), ..Tuning::default() },
        has_page: true,
        ..Config::default()
    })
}

fn connect(waiter: &Waiter, world: World, queue: SocketAddr, key: Token) -> Result<Client> {
    let plain = gossamer_client::Config::new(world, vec![queue.to_string()]);
    waiter.wait(async { Client::new(gossamer_client::Config { trust: Trust::Cluster(key.into()), ..plain }) })
}
