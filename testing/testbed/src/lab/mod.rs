//! Hosts on a LAN of network namespaces: a Rust interface to the script `deploy/lan-lab/lab`.

mod process;

use std::fmt::{self, Display};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, ensure};

pub use process::Process;

use crate::host_folder::{HostFolder, print_log_tails};
use crate::output::say;
use crate::program::{CommandResult, command, finish};

/// The path of the script.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/lan-lab/lab");

/// Timeout for a command on a host: twice the longest timeout that a test passes to a command.
pub(crate) const RUN_TIMEOUT: Duration = Duration::from_secs(120);
/// The exit code of `timeout` if it had to kill the command.
pub(crate) const KILLED_EXIT_CODE: i32 = 137;

/// A host of a lab, by its number: `h1` is the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Host(pub u8);

impl Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "h{}", self.0)
    }
}

/// A lab. Dropping it stops everything that runs in it. Hosts are given as a [`Host`] or by their names.
pub struct Lab {
    name: String,
    net: String,
    /// The folder that contains the hosts' folders.
    folder: PathBuf,
    program: PathBuf,
    is_stopped: bool,
}

impl Lab {
    /// Creates a lab with this many hosts in a network such as `10.77.0.0/24`. Their folders are created in `folder`, and `program` is the
    /// `gossamer` that they run.
    pub fn start(name: &str, net: &str, hosts: u32, folder: &Path, program: &Path) -> anyhow::Result<Lab> {
        let program = fs::canonicalize(program)
            .with_context(|| format!("no program at {}: cargo build -p gossamer", program.display()))?;
        let (name, net, folder) = (name.to_owned(), net.to_owned(), folder.to_owned());
        let lab = Lab { name, net, folder, program, is_stopped: false };
        lab.call(&["start", &hosts.to_string(), "--net", &lab.net])?;
        Ok(lab)
    }

    /// Runs a command of the script; returns its output.
    pub fn call(&self, args: &[&str]) -> anyhow::Result<String> {
        let mut script = self.command(SCRIPT);
        let ran = run(script.args(["--lab", &self.name]).args(args))?;
        ensure!(ran.code == 0, "lab {args:?}: {}", ran.stderr.trim());
        Ok(ran.text())
    }

    /// Runs a command on a host and waits for its end, whatever its exit code is. The word `gossamer` stands for the program under test.
    pub fn run(&self, host: impl Display, words: &[&str]) -> anyhow::Result<CommandResult> {
        self.run_within(RUN_TIMEOUT, host, words)
    }

    /// Runs a command like [`Lab::run`], but with this timeout, in whole seconds.
    pub fn run_within(
        &self,
        limit: Duration,
        host: impl Display,
        words: &[&str],
    ) -> anyhow::Result<CommandResult> {
        let (host, seconds) = (host.to_string(), limit.as_secs().to_string());
        let mut timeout = self.command("timeout");
        timeout.args(["-s", "KILL", &seconds, SCRIPT, "--lab", &self.name, "run", &host]).args(words);
        let ran = run(&mut timeout)?;
        let has_ended = ran.code != KILLED_EXIT_CODE && ran.code != -1;
        ensure!(has_ended, "{words:?} did not end on {host} within {seconds} s: {}", ran.output());
        Ok(ran)
    }

    fn command(&self, program: &str) -> Command {
        let mut command = command(program);
        // Chromium has to write there.
        command.env("XDG_CONFIG_HOME", self.path("config"));
        command.env_remove("LAB").env("GOSSAMER", &self.program).env("GOSSAMER_LAB_STATE", &self.folder);
        command
    }

    /// Starts a program in the background on a host. `name` identifies its process and its log.
    pub fn spawn(&self, host: impl Display, name: &str, words: &[&str]) -> anyhow::Result<()> {
        self.call(&[&["spawn", &host.to_string(), name], words].concat()).map(drop)
    }

    /// The last process that was started under this name on a host.
    pub fn process(&self, host: impl Display, name: &str) -> anyhow::Result<Process> {
        self.host_folder(host).process(name)
    }

    /// The output of a background program so far, on standard output and standard error.
    pub fn log(&self, host: impl Display, name: &str) -> String {
        self.host_folder(host).log(name)
    }

    /// The token that the first `gossamer up` on a host prints for the other hosts; waits until it is printed.
    pub fn token(&self, host: impl Display) -> anyhow::Result<String> {
        self.host_folder(host).token()
    }

    /// A host's files.
    pub fn host_folder(&self, host: impl Display) -> HostFolder {
        HostFolder(self.path(host))
    }

    /// A host's folder, which contains `data`, `log` and others.
    pub fn path(&self, host: impl Display) -> PathBuf {
        self.folder.join(&self.name).join(host.to_string())
    }

    /// A host's address, if the network is one like `10.77.0.0/24`.
    pub fn address(&self, host: Host) -> String {
        format!("{}{}", self.net.trim_end_matches("0/24"), host.0)
    }

    /// The name of a host's network namespace.
    pub fn space(&self, host: Host) -> String {
        format!("gsm-{}-{host}", self.name)
    }

    /// A host's MAC address, which stays the same when its IP address changes.
    pub fn mac(host: Host) -> String {
        format!("02:67:73:6d:00:{:02x}", host.0)
    }

    /// Ends everything that runs in the lab, and removes it.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        self.is_stopped = true;
        self.call(&["stop"]).map(drop)
    }

    /// Prints what runs on each host, and the last lines of all logs.
    fn print_log_tails(&self) {
        match self.call(&["list"]) {
            Ok(hosts) => eprintln!("{hosts}"),
            Err(error) => eprintln!("{error:#}"),
        }
        print_log_tails(&self.folder.join(&self.name));
    }
}

impl Drop for Lab {
    /// Stops the lab, unless it is stopped already. After a failure, it first shows the last lines of all logs.
    fn drop(&mut self) {
        if self.is_stopped {
            return;
        }
        if std::thread::panicking() {
            self.print_log_tails();
        }
        if let Err(error) = self.stop() {
            eprintln!("{error:#}");
        }
    }
}

fn run(command: &mut Command) -> anyhow::Result<CommandResult> {
    let piped = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    Ok(finish(piped.spawn().with_context(|| format!("{SCRIPT} cannot be run"))?))
}

/// Returns a unique name for the lab of a test. First removes the labs of test processes that were killed.
pub fn free_name() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    stop_leftovers();
    format!("t{}n{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed))
}

fn stop_leftovers() {
    for space in fs::read_dir("/run/netns").into_iter().flatten().flatten() {
        let space = space.file_name().into_string().unwrap_or_default();
        let Some(name) = space.strip_prefix("gsm-").and_then(|rest| rest.strip_suffix("-lan")) else {
            continue;
        };
        let process = name.strip_prefix('t').and_then(|rest| rest.split_once('n')).map(|(pid, _)| pid);
        if process.is_some_and(|pid| pid.parse::<u32>().is_ok() && !Path::new("/proc").join(pid).exists()) {
            say(&format!("lab {name} was left behind, and is removed"));
            let (name, net, program) = (name.to_owned(), String::new(), PathBuf::new());
            let empty = tempfile::tempdir().unwrap();
            drop(Lab { name, net, folder: empty.path().to_owned(), program, is_stopped: false });
        }
    }
}
