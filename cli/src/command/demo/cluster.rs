//! The demo's processes: a queue server and three nodes, each with a folder and a log of its own.
//! The demo is part of the program, so it cannot use the runner of the tests, `gossamer-testbed`.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use gossamer_client::{Client, Config};
use gossamer_machine::place;
use gossamer_world::World;

use super::{NODES, Narrator, broken};
use crate::args::Common;
use crate::failure::{FAILED, Failure};
use crate::show::tell;

/// MiB to keep free: less than on a real machine, as the demo's files take only a few hundred MiB.
const RESERVE_MIB: &str = "64";

pub(super) struct Cluster {
    dir: PathBuf,
    queue: Child,
    queue_addr: String,
    /// In the order of their numbers, which begin at 1.
    nodes: Vec<Child>,
    /// The index of the node that was killed.
    killed: Option<usize>,
}

impl Cluster {
    pub(super) async fn start(narrator: &Narrator) -> Result<Self, Failure> {
        let dir = place::temporary("demo");
        fs::create_dir_all(&dir)
            .map_err(|error| Failure::new(FAILED, format!("{}: {error}", dir.display())))?;
        let (queue, queue_addr) = start_queue(&dir)?;
        narrator.tell(format_args!("queue server: pid {}, {queue_addr}", queue.id()));
        let mut cluster = Cluster { dir, queue, queue_addr, nodes: Vec::new(), killed: None };
        for number in 1..=NODES {
            let child = cluster.start_node(number)?;
            narrator.tell(format_args!("node process {number}: pid {}", child.id()));
            cluster.nodes.push(child);
        }
        Ok(cluster)
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    /// The user's options, but with the address of this cluster.
    pub(super) fn common(&self, common: &Common) -> Common {
        Common {
            queue: vec![self.queue_addr.clone()],
            insecure: false,
            token: None,
            token_file: None,
            quiet: true,
            ..common.clone()
        }
    }

    pub(super) fn client(&self, common: &Common) -> Result<Client, Failure> {
        let config = Config::new(World::real(), vec![self.queue_addr.clone()]);
        Client::new(Config { patience: common.timeout, ..config }).map_err(broken)
    }

    /// Sends SIGKILL and waits until the process is gone.
    pub(super) fn kill(&mut self, pid: u32) -> Result<(), Failure> {
        let index = self.nodes.iter().position(|node| node.id() == pid);
        let index = index.ok_or_else(|| broken(format_args!("no node has pid {pid}")))?;
        let node = &mut self.nodes[index];
        node.kill().and_then(|()| node.wait()).map_err(broken)?;
        self.killed = Some(index);
        Ok(())
    }

    pub(super) fn restart_killed(&mut self, narrator: &Narrator) -> Result<(), Failure> {
        if let Some(index) = self.killed.take() {
            let number = index + 1;
            let child = self.start_node(number)?;
            narrator.tell(format_args!("node process {number} started again: pid {}", child.id()));
            self.nodes[index] = child;
        }
        Ok(())
    }

    fn start_node(&self, number: usize) -> Result<Child, Failure> {
        let dir = self.dir.join(format!("node-{number}"));
        gossamer(&self.dir, &format!("node-{number}"))?
            .args([
                "node",
                "--new",
                "--listen",
                "127.0.0.1:0",
                "--data",
                "127.0.0.1:0",
                "--reserve",
                RESERVE_MIB,
            ])
            .args(["--queue", &self.queue_addr, "--dir"])
            .arg(dir)
            .spawn()
            .map_err(broken)
    }

    /// Prints the last log lines of every process, to help find the cause of a failure.
    pub(super) fn tell_logs(&self) {
        for name in ["queue-server".to_owned()].into_iter().chain((1..=NODES).map(|n| format!("node-{n}"))) {
            let text = fs::read_to_string(self.dir.join(format!("{name}.log"))).unwrap_or_default();
            let lines: Vec<&str> = text.lines().collect();
            tell!("--- the last lines of {name}:");
            lines[lines.len().saturating_sub(12)..].iter().for_each(|line| tell!("{line}"));
        }
    }

    pub(super) async fn clean_up(mut self, narrator: &Narrator) -> Result<(), Failure> {
        self.stop();
        fs::remove_dir_all(&self.dir)
            .map_err(|error| broken(format_args!("{}: {error}", self.dir.display())))?;
        narrator.tell("all processes stopped, all files removed");
        Ok(())
    }

    fn stop(&mut self) {
        for child in self.nodes.iter_mut().chain([&mut self.queue]) {
            // It does not matter if the process is gone already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

impl Drop for Cluster {
    /// Runs at Ctrl-C, too, so that no process and no file stays behind.
    fn drop(&mut self) {
        self.stop();
        let _ = fs::remove_dir_all(&self.dir);
    }
}

/// A command that runs this program again, with its standard error in a file of the demo's folder.
fn gossamer(dir: &Path, name: &str) -> Result<Command, Failure> {
    let log =
        File::options().create(true).append(true).open(dir.join(format!("{name}.log"))).map_err(broken)?;
    let mut command = Command::new(std::env::current_exe().map_err(broken)?);
    // These variables are for the user's own clusters.
    for setting in ["GOSSAMER_QUEUE", "GOSSAMER_TOKEN", "GOSSAMER_INSECURE"] {
        command.env_remove(setting);
    }
    // The demo's folders are soon gone, so nothing should remember them.
    command.env("GOSSAMER_KNOWN", "/dev/null");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
    Ok(command)
}

/// Starts the queue server on a port that the kernel chooses, and reads the address from its first line of output.
fn start_queue(dir: &Path) -> Result<(Child, String), Failure> {
    let mut child = gossamer(dir, "queue-server")?
        .args(["queue", "--new", "--listen", "127.0.0.1:0", "--cluster", "demo", "--dir"])
        .arg(dir.join("queue-server"))
        .stderr(Stdio::piped())
        .spawn()
        .map_err(broken)?;
    let stderr = child.stderr.take().ok_or_else(|| broken("the queue server has no standard error"))?;
    let mut lines = BufReader::new(stderr).lines();
    let first = lines.next().and_then(Result::ok).unwrap_or_default();
    let addr =
        first.strip_prefix("queue server on ").and_then(|rest| rest.split(',').next()).map(str::to_owned);
    let log = dir.join("queue-server.log");
    // This thread writes the rest of the output to a log. Otherwise, the pipe would fill up and block the queue server.
    std::thread::spawn(move || {
        if let Ok(mut log) = File::options().create(true).append(true).open(log) {
            for line in lines.map_while(Result::ok) {
                let _ = std::io::Write::write_all(&mut log, format!("{line}\n").as_bytes());
            }
        }
    });
    match addr {
        Some(addr) => Ok((child, addr)),
        None => {
            let _ = child.kill();
            Err(broken(format_args!("the queue server did not start: {first}")))
        }
    }
}
