//! A cluster of real processes in a lab: founds, starts, restarts and observes it. The lab comes from `gossamer-testbed`. This module adds
//! disks and clocks that can fail, and the choice of what runs where, because only the nemesis needs them.
//!
//! - [`Watch`]: what can be observed from outside; `commands`: what a person would type on a machine
//! - `disks`: the machines' disks and their power; `clocks`: their wall clocks; `token`: the clients' credentials

mod clocks;
mod commands;
mod disks;
mod token;
mod watch;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use gossamer_client::{Client, Config};
use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::limits::CLIENT_PATIENCE;
use gossamer_proto::placement::Copies;
use gossamer_world::World;

pub use disks::may_carry_on;
pub use gossamer_testbed::WAIT_TIMEOUT;
pub use watch::{Observation, Watch};

use crate::disk::Disk;
use crate::lab::{Host, HostRuntime, Lab, Process};

/// Disk space that nodes here keep free, MiB: less than on a real machine, but enough to rebuild a catalogue.
pub const RESERVE_MIB: u64 = 256;
/// So short that the shards of silent nodes move within a run.
const REBUILD_AFTER_MS: u64 = 3000;

/// Which programs run on which machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Layout {
    /// `gossamer up` on each machine: a queue server and a node in one process, with a token.
    Machines,
    /// Nodes, and two queue servers, each on a machine of its own.
    Apart,
}

/// Where the cluster keeps large files. By default each machine has all of them in its data folder.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct Spread {
    /// Further disks in each machine, which fail, hang and are drained if there are at least two
    #[arg(long, default_value_t = 0)]
    pub chunk_disks: u8,
    /// The setting `copies`; default: all. With K+M, it changes during the run
    #[arg(long)]
    pub copies: Option<Copies>,
    /// Make the last of the first nodes an arbiter
    #[arg(long)]
    pub arbiter: bool,
}

/// The number of workers of each node in a run with this seed. One worker and several use different schedulers, so half of the seeds get each.
pub fn workers_for(seed: u64) -> u8 {
    if seed.is_multiple_of(2) { 1 } else { 4 }
}

/// The cluster to create.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The lab's name.
    pub lab: String,
    /// The first three numbers of the lab's IPv4 addresses.
    pub net: String,
    /// The `gossamer` under test.
    pub program: PathBuf,
    /// The folder for the hosts' folders.
    pub folder: PathBuf,
    /// Which programs run on which machines.
    pub layout: Layout,
    /// Number of nodes at the start.
    pub nodes: u8,
    /// Number of further hosts on which nodes can be started later.
    pub spare: u8,
    /// Options for every node.
    pub options: Vec<String>,
    /// Whether each data folder is on a [`Disk`] of its own, whose power can fail.
    pub disks: bool,
    /// Whether wall clocks can be made to jump; requires faketime.
    pub clocks: bool,
    /// Where large files are kept.
    pub spread: Spread,
    /// The number of workers of each node. By default it follows from the number of cores.
    pub workers: Option<u8>,
}

/// A running cluster. Host numbers go first to the nodes, then to spare nodes, then to the two queue servers (if apart), and
/// last to the clients' host.
pub struct Cluster {
    /// Declared before the lab, so that disks are unmounted before the lab removes the hosts' folders.
    disks: BTreeMap<Host, Disk>,
    chunk_disks: BTreeMap<Host, Vec<Disk>>,
    /// The lab in which it runs.
    pub lab: Lab,
    plan: Plan,
    trust: Trust,
}

impl Cluster {
    /// Creates the lab and starts everything; returns when all nodes are voters.
    pub fn found(plan: Plan) -> anyhow::Result<Cluster> {
        let hosts = plan.nodes + plan.spare + 3;
        let net = format!("{}.0/24", plan.net);
        let lab = Lab::start(&plan.lab, &net, hosts.into(), &plan.folder, &plan.program)?;
        let mut cluster = Cluster {
            disks: BTreeMap::new(),
            chunk_disks: BTreeMap::new(),
            lab,
            plan,
            trust: Trust::Insecure,
        };
        cluster.mount_disks()?;
        cluster.nodes().into_iter().try_for_each(|host| cluster.set_clock(host, 0))?;
        match cluster.plan.layout {
            Layout::Machines => cluster.found_by_up()?,
            Layout::Apart => cluster.queues().into_iter().try_for_each(|host| cluster.start_queue(host))?,
        }
        let first = usize::from(cluster.plan.layout == Layout::Machines);
        cluster.first_nodes().into_iter().skip(first).try_for_each(|host| cluster.start_node(host))?;
        let watch = cluster.watch()?;
        // Of two nodes, only one votes.
        let voters = if cluster.plan.nodes == 2 { 1 } else { cluster.plan.nodes };
        watch.settled(voters.into(), WAIT_TIMEOUT)?;
        if let Some(copies) = cluster.plan.spread.copies {
            cluster.set_copies(copies)?;
        }
        Ok(cluster)
    }

    fn set_copies(&self, copies: Copies) -> anyhow::Result<()> {
        let runtime = HostRuntime::enter(&self.lab, self.clients())?;
        let admin = self.connect(&runtime, 1, WAIT_TIMEOUT)?.remove(0);
        let configure = async move {
            admin.configure("rebuild-after", REBUILD_AFTER_MS).await?;
            admin.configure("copies", copies.to_setting()).await
        };
        runtime.run(configure).context("copies")
    }

    /// Lets the first machine found the cluster and print the token that the others need.
    fn found_by_up(&mut self) -> anyhow::Result<()> {
        let first = Host(1);
        self.start_node(first)?;
        let token: Token = self.lab.token(first)?.parse().context("the printed token")?;
        self.trust = Trust::Cluster(token.into());
        Ok(())
    }

    /// Whether this host runs the arbiter.
    pub fn is_arbiter(&self, host: Host) -> bool {
        self.plan.spread.arbiter && host == Host(self.plan.nodes)
    }

    /// The hosts of the original nodes.
    pub fn first_nodes(&self) -> Vec<Host> {
        (1..=self.plan.nodes).map(Host).collect()
    }

    /// The hosts on which nodes may run.
    pub fn nodes(&self) -> Vec<Host> {
        (1..=self.plan.nodes + self.plan.spare).map(Host).collect()
    }

    /// The hosts on which queue servers run.
    pub fn queues(&self) -> Vec<Host> {
        match self.plan.layout {
            Layout::Machines => self.first_nodes(),
            Layout::Apart => [1, 2].map(|number| Host(self.plan.nodes + self.plan.spare + number)).to_vec(),
        }
    }

    /// The host of the clients.
    pub fn clients(&self) -> Host {
        Host(self.plan.nodes + self.plan.spare + 3)
    }

    /// Whether the setting `copies` is not `all`.
    pub fn is_spread(&self) -> bool {
        self.plan.spread.copies.is_some_and(|copies| copies != Copies::All)
    }

    /// Whether the cluster began with `copies K+M`.
    pub fn has_parity(&self) -> bool {
        self.plan.spread.copies.is_some_and(Copies::has_parity)
    }

    /// Which programs run on which machines.
    pub fn layout(&self) -> Layout {
        self.plan.layout
    }

    /// The address on which a queue server listens.
    pub fn queue_addr(&self, host: Host) -> String {
        format!("{}:4068", self.lab.address(host))
    }

    /// Starts (or restarts) the node of a host, and in [`Layout::Machines`] its queue server with it.
    pub fn start_node(&self, host: Host) -> anyhow::Result<()> {
        self.start_node_with(host, &[])
    }

    /// Starts (or restarts) a queue server of [`Layout::Apart`].
    pub fn start_queue(&self, host: Host) -> anyhow::Result<()> {
        let dir = self.data(host, "queue");
        let place = ["--dir", &dir, "--listen", "0.0.0.0:4068", "--cluster", "nemesis"];
        self.lab.spawn(host, "queue", &[&["gossamer", "queue", "--insecure", "-v"], &place[..]].concat())
    }

    fn data(&self, host: Host, name: &str) -> String {
        self.lab.path(host).join("data").join(name).display().to_string()
    }

    /// The data folder of a host's node.
    pub fn node_folder(&self, host: Host) -> PathBuf {
        match self.plan.layout {
            Layout::Machines => self.lab.path(host).join("data"),
            Layout::Apart => self.lab.path(host).join("data/node"),
        }
    }

    /// The name under which the lab runs a host's node.
    fn node_name(&self) -> &'static str {
        match self.plan.layout {
            Layout::Machines => "up",
            Layout::Apart => "node",
        }
    }

    /// The process of a host's node.
    pub fn node(&self, host: Host) -> anyhow::Result<Process> {
        self.lab.process(host, self.node_name())
    }

    /// The process of a host's queue server.
    pub fn queue(&self, host: Host) -> anyhow::Result<Process> {
        self.lab.process(host, if self.plan.layout == Layout::Machines { "up" } else { "queue" })
    }

    /// Whether a node is running on a host.
    pub fn has_node(&self, host: Host) -> bool {
        self.node(host).is_ok_and(|process| process.is_alive())
    }

    /// The log of a host's node so far.
    pub fn node_log(&self, host: Host) -> String {
        self.lab.log(host, self.node_name())
    }

    /// Blocks broadcasts from these machines (`mute`), or lets them pass again (`unmute`).
    pub(crate) fn set_mute(&self, word: &str, hosts: &[Host]) -> anyhow::Result<()> {
        let hosts: Vec<String> = hosts.iter().map(Host::to_string).collect();
        let hosts = hosts.iter().map(String::as_str);
        self.lab.call(&std::iter::once(word).chain(hosts).collect::<Vec<_>>()).map(drop)
    }

    /// The configuration of a client that prefers the queue servers in this order. Call it within [`HostRuntime`].
    pub fn config(&self, queues: &[Host], patience: Duration) -> Config {
        let queues = queues.iter().map(|host| self.queue_addr(*host)).collect();
        Config { trust: self.trust.clone(), patience, ..Config::new(World::real(), queues) }
    }

    /// Clients on the clients' host, each of which prefers a different queue server.
    pub fn connect(
        &self,
        runtime: &HostRuntime,
        count: usize,
        patience: Duration,
    ) -> anyhow::Result<Vec<Client>> {
        let mut queues = self.queues();
        let mut clients = Vec::new();
        for _ in 0..count {
            let config = self.config(&queues, patience);
            clients.push(runtime.run(async { Client::new(config) })?);
            queues.rotate_left(1);
        }
        Ok(clients)
    }

    /// How long a client waits without progress by default.
    pub const CLIENT_PATIENCE: Duration = CLIENT_PATIENCE;

    /// An observer of the cluster, on the clients' host.
    pub fn watch(&self) -> anyhow::Result<Watch> {
        Watch::new(self)
    }

    /// Saves the stack traces of each node's threads, to show where a node hangs.
    pub fn keep_stacks(&self, to: &Path) -> anyhow::Result<()> {
        for number in 1..=self.clients().0 {
            if let Some(stacks) = self.node(Host(number)).ok().and_then(|node| node.stacks()) {
                std::fs::write(to.join(format!("h{number}-stacks")), stacks)?;
            }
        }
        Ok(())
    }

    /// Copies all logs to a folder before the lab is removed, together with the state of each node's threads, to show where a node hangs.
    pub fn keep_logs(&self, to: &Path) -> anyhow::Result<()> {
        std::fs::create_dir_all(to)?;
        for number in 1..=self.clients().0 {
            if let Ok(node) = self.node(Host(number)) {
                std::fs::write(to.join(format!("h{number}-threads")), node.threads())?;
            }
            let folder = self.lab.path(Host(number)).join("log");
            for log in std::fs::read_dir(folder)?.flatten() {
                std::fs::copy(log.path(), to.join(format!("h{number}-{}", log.file_name().display())))?;
            }
        }
        Ok(())
    }
}
