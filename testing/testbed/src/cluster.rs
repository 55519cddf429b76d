//! A cluster of real processes on loopback. Tests can start, kill, pause and restart them.

use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use gossamer_client::{Client, Config};
use gossamer_proto::limits::BEAT;
use gossamer_world::World;
use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use crate::address::address;
use crate::program::{CommandResult, command, finish};
use crate::server::Server;
use crate::wait::{WAIT_TIMEOUT, wait};

/// Disk space that nodes here keep free, MiB: less than on a real machine, because test clusters are small.
pub const RESERVE_MIB: u64 = 16;

/// Queue servers and nodes; each is a process with its own folder and log.
pub struct Cluster<M = Server> {
    /// The machines of the queue servers.
    pub queues: Vec<M>,
    /// The machines of the nodes.
    pub nodes: Vec<M>,
    queue_addrs: Vec<String>,
    program: PathBuf,
    tuning: Vec<String>,
    // Declared after the servers, so that they end before the folder is removed.
    dir: TempDir,
}

/// What one server runs on. Usually that is the server alone; a test may add a disk of its own, for example.
pub trait Machine {
    /// The server.
    fn server(&self) -> &Server;

    /// The server, to be started or ended.
    fn server_mut(&mut self) -> &mut Server;
}

impl Machine for Server {
    fn server(&self) -> &Server {
        self
    }

    fn server_mut(&mut self) -> &mut Server {
        self
    }
}

/// Identifies a process of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// A queue server, by position.
    Queue(usize),
    /// A node, by position (which is not its id).
    Node(usize),
}

impl Cluster {
    /// Starts queue servers, and nodes with these options; waits until as many nodes vote as an odd number of voters allows.
    pub fn start(program: impl Into<PathBuf>, queues: usize, nodes: usize, tuning: &[&str]) -> Self {
        let mut cluster = Self::empty(program, queues, tuning);
        for _ in 0..nodes {
            cluster.add_node();
        }
        cluster.wait_voters(if nodes % 2 == 1 { nodes } else { nodes - 1 });
        cluster
    }

    /// Starts queue servers, but no nodes yet.
    pub fn empty(program: impl Into<PathBuf>, queues: usize, tuning: &[&str]) -> Self {
        let mut cluster = Self::new(program, tuning);
        for _ in 0..queues {
            cluster.add_queue_on(|server| server);
        }
        cluster
    }

    /// Starts one more node; returns its position.
    pub fn add_node(&mut self) -> usize {
        self.add_node_on(|server| server)
    }
}

impl<M: Machine> Cluster<M> {
    /// A cluster without any servers yet, whose nodes will have these options.
    pub fn new(program: impl Into<PathBuf>, tuning: &[&str]) -> Self {
        Cluster {
            queues: Vec::new(),
            nodes: Vec::new(),
            queue_addrs: Vec::new(),
            program: program.into(),
            tuning: tuning.iter().map(|&option| option.to_owned()).collect(),
            dir: tempfile::Builder::new().prefix("gossamer-test-").tempdir().unwrap(),
        }
    }

    /// Starts one more queue server on a machine. All queue servers must start before the first node.
    pub fn add_queue_on(&mut self, machine: impl FnOnce(Server) -> M) {
        let (number, listen, http) = (self.queues.len(), address(), address());
        let args = ["queue", "--cluster", "test", "--listen", &listen, "--http", &http];
        let server = Server::new(&self.program, self.dir.path(), &format!("queue-{number}"), &args);
        self.queues.push(machine(server));
        self.queue_addrs.push(listen);
        self.start_again(Who::Queue(number));
    }

    /// Starts one more node on a machine; returns its position.
    pub fn add_node_on(&mut self, machine: impl FnOnce(Server) -> M) -> usize {
        let (number, listen, data) = (self.nodes.len(), address(), address());
        let (queues, reserve) = (self.queue_addrs(), RESERVE_MIB.to_string());
        let mut args = vec!["node", "--listen", &listen, "--data", &data, "--reserve", &reserve];
        args.extend(["--queue", &queues]);
        args.extend(self.tuning.iter().map(String::as_str));
        let server = Server::new(&self.program, self.dir.path(), &format!("node-{number}"), &args);
        self.nodes.push(machine(server));
        self.start_again(Who::Node(number));
        number
    }

    /// All machines.
    pub fn machines(&mut self) -> impl Iterator<Item = &mut M> {
        self.nodes.iter_mut().chain(&mut self.queues)
    }

    /// The folder that contains the data folders of all processes. Tests may put their own files there, too.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// A process's data folder.
    pub fn folder(&self, who: Who) -> &Path {
        self.server(who).folder()
    }

    /// The output of a process on standard error so far.
    pub fn log(&self, who: Who) -> String {
        self.server(who).log()
    }

    /// The addresses of all queue servers, separated by commas, as `--queue` takes them.
    pub fn queue_addrs(&self) -> String {
        self.queue_addrs.join(",")
    }

    /// A client of this cluster. Call it within a tokio runtime.
    pub fn client(&self) -> Client {
        self.patient_client(WAIT_TIMEOUT)
    }

    /// A client whose requests time out after `patience`. Call it within a tokio runtime.
    pub fn patient_client(&self, patience: Duration) -> Client {
        let config = Config::new(World::real(), self.queue_addrs.clone());
        Client::new(Config { patience, ..config }).unwrap()
    }

    /// A client command, not started yet.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = command(&self.program);
        command.env("GOSSAMER_QUEUE", self.queue_addrs()).args(args).stdin(Stdio::null());
        command.current_dir(self.dir.path());
        command
    }

    /// Runs a client command to its end.
    pub fn run(&self, args: &[&str]) -> CommandResult {
        finish(self.command(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
    }

    /// `gossamer nodes --json`: what the queue servers know of each node.
    pub fn nodes(&self) -> Vec<Value> {
        self.run(&["nodes", "--json"]).ok().json()
    }

    /// What the queue servers know of this node; None if its present process is not connected.
    pub fn node(&self, position: usize) -> Option<Value> {
        self.last_report(position).filter(|node| node["connected"] == true)
    }

    /// What the queue servers know of this node, connected or not; None if its present process has not reported yet.
    pub fn last_report(&self, position: usize) -> Option<Value> {
        let pid = self.nodes[position].server().pid()?;
        self.nodes().into_iter().find(|node| node["pid"] == pid)
    }

    /// The id of a running node; waits until it is known.
    pub fn id(&self, position: usize) -> u64 {
        self.wait("a node's id", || self.node(position)?["id"].as_u64())
    }

    /// The position of the leader; waits until there is one with a quorum.
    pub fn leader(&self) -> usize {
        self.wait("a leader", || {
            let leaders = self.nodes().into_iter().filter(|node| node["role"] == "leader");
            let leader = leaders.max_by_key(|node| node["term"].as_u64())?;
            let pid = leader["pid"].as_u64()?;
            self.nodes.iter().position(|node| node.server().pid().is_some_and(|own| u64::from(own) == pid))
        })
    }

    /// The position of some running node that is not the leader.
    pub fn follower(&self) -> usize {
        let leader = self.leader();
        let running = |position: &usize| self.nodes[*position].server().pid().is_some();
        (0..self.nodes.len()).filter(running).find(|position| *position != leader).unwrap()
    }

    /// Waits until this many voters are ready, with a leader.
    #[track_caller]
    pub fn wait_voters(&self, voters: usize) {
        let timeout = format!("{}s", WAIT_TIMEOUT.as_secs());
        self.run(&["status", "--wait", &voters.to_string(), "--timeout", &timeout, "--quiet"]).ok();
    }

    /// Waits until every running node is connected, has applied everything and lacks no chunk. Reports from before the call, or
    /// from just after it, may be older than the last write, and do not count.
    #[track_caller]
    pub fn wait_caught_up(&self) {
        let pids: Vec<u32> = self.nodes.iter().filter_map(|node| node.server().pid()).collect();
        let (called, too_early) = (Instant::now(), 3 * BEAT);
        // Until then no report counts, so asking would only start processes.
        std::thread::sleep(too_early);
        self.wait("all nodes to be even", || {
            let nodes = self.nodes();
            let latest = called.elapsed().saturating_sub(too_early).as_millis() as u64;
            let even = |pid: &u32| {
                nodes.iter().any(|node| {
                    node["pid"] == *pid
                        && node["connected"] == true
                        && node["age_ms"].as_u64().is_some_and(|age| age < latest)
                        && node["lag"] == 0
                        && node["missing_chunks"] == 0
                })
            };
            pids.iter().all(even).then_some(())
        });
    }

    /// Asserts that all running nodes hold the same data, by reading every chunk again; returns the output of `verify --json`.
    #[track_caller]
    pub fn verify(&self) -> Vec<Value> {
        let report = self.run(&["verify", "--json"]).ok().json();
        let running = self.nodes.iter().filter(|node| node.server().pid().is_some()).count();
        assert_eq!(report.len(), running, "every running node is verified: {report:?}");
        report
    }

    /// Polls until the condition returns something.
    #[track_caller]
    pub fn wait<T>(&self, what: &str, condition: impl FnMut() -> Option<T>) -> T {
        wait(what, condition)
    }

    /// Restarts a process that is not running, with its old folder and ports.
    #[track_caller]
    pub fn start_again(&mut self, who: Who) {
        self.server_mut(who).start();
    }

    /// A socket that receives the notifications of a process for its supervisor, beginning with the next start of the process.
    pub fn supervise(&self, who: Who) -> UnixDatagram {
        self.server(who).supervise()
    }

    /// Sends SIGKILL and waits until the process is gone.
    #[track_caller]
    pub fn kill(&mut self, who: Who) {
        self.server_mut(who).kill();
    }

    /// Sends SIGTERM and waits until the process is gone.
    #[track_caller]
    pub fn terminate(&mut self, who: Who) -> ExitStatus {
        self.server_mut(who).terminate()
    }

    /// Waits until a process exits by itself.
    #[track_caller]
    pub fn ended(&mut self, who: Who) -> ExitStatus {
        self.server_mut(who).ended()
    }

    /// Sends SIGSTOP and waits until it has taken effect: the process still exists, but does nothing.
    #[track_caller]
    pub fn pause(&self, who: Who) {
        self.signal(who, Signal::STOP);
        wait("a process to stop", || self.server(who).is_stopped().then_some(()));
    }

    /// Resumes a paused process (SIGCONT).
    #[track_caller]
    pub fn resume(&self, who: Who) {
        self.signal(who, Signal::CONT);
    }

    #[track_caller]
    fn signal(&self, who: Who, signal: Signal) {
        self.server(who).signal(signal);
    }

    fn server(&self, who: Who) -> &Server {
        match who {
            Who::Queue(position) => self.queues[position].server(),
            Who::Node(position) => self.nodes[position].server(),
        }
    }

    fn server_mut(&mut self, who: Who) -> &mut Server {
        match who {
            Who::Queue(position) => self.queues[position].server_mut(),
            Who::Node(position) => self.nodes[position].server_mut(),
        }
    }
}
