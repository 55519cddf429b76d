//! One process of a cluster on loopback: a queue server or a node, with a folder and a log of its own.

use std::fs::{self, File};
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::output::print_tail;
use crate::program::command;
use crate::wait::{WAIT_TIMEOUT, wait};

/// Replaces the kernel's boot id for this process only, then runs the program in its place.
const WITH_BOOT_ID: &str = r#"mount --bind "$1" /proc/sys/kernel/random/boot_id && shift && exec "$@""#;

/// A server that can be started again with its old folder and ports. Dropping it kills its process.
pub struct Server {
    name: String,
    program: PathBuf,
    args: Vec<String>,
    folder: PathBuf,
    log: PathBuf,
    child: Option<Child>,
}

impl Server {
    /// A server that is not started yet. Its folder and its log will be in `dir`.
    pub(crate) fn new(program: &Path, dir: &Path, name: &str, args: &[&str]) -> Self {
        Server {
            name: name.to_owned(),
            program: program.to_owned(),
            args: args.iter().map(|&arg| arg.to_owned()).collect(),
            folder: dir.join(name),
            log: dir.join(format!("{name}.log")),
            child: None,
        }
    }

    /// Returns this server with another data folder.
    pub fn in_folder(mut self, folder: PathBuf) -> Self {
        self.folder = folder;
        self
    }

    /// The server's data folder.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The server's output on standard error so far.
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// The server's process id; None if the process was not started, or has been reaped.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Whether all threads of the process are stopped. After SIGSTOP they keep running until one of them is scheduled and handles the
    /// signal.
    pub(crate) fn is_stopped(&self) -> bool {
        let Some(threads) = self.pid().and_then(|pid| fs::read_dir(format!("/proc/{pid}/task")).ok()) else {
            return false;
        };
        // The state follows the name, which is in brackets.
        let is_stopped = |stat: String| stat.rsplit(") ").next().is_some_and(|rest| rest.starts_with('T'));
        threads.flatten().all(|thread| fs::read_to_string(thread.path().join("stat")).is_ok_and(is_stopped))
    }

    /// Gives the machine a new boot id, as after a power failure. Without this, all servers see the kernel's boot id. Needs root.
    pub fn boot(&self) {
        fs::copy("/proc/sys/kernel/random/uuid", self.boot_id()).unwrap();
    }

    /// The file that replaces the kernel's boot id, if it exists.
    fn boot_id(&self) -> PathBuf {
        self.log.with_extension("boot-id")
    }

    /// Starts the server's process.
    #[track_caller]
    pub fn start(&mut self) {
        assert!(self.child.is_none(), "{} is running", self.name);
        let log = File::options().create(true).append(true).open(&self.log).unwrap();
        let mut command = if self.boot_id().exists() {
            let mut unshare = command("unshare");
            unshare.args(["--mount", "sh", "-c", WITH_BOOT_ID, "sh"]).arg(self.boot_id()).arg(&self.program);
            unshare
        } else {
            command(&self.program)
        };
        command.args(&self.args).arg("--dir").arg(&self.folder);
        if self.supervisor().exists() {
            command.env("NOTIFY_SOCKET", self.supervisor());
        }
        let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn();
        self.child = Some(child.unwrap());
    }

    /// A socket that receives the notifications of the process for its supervisor, beginning with the next start of the process.
    pub fn supervise(&self) -> UnixDatagram {
        let socket = UnixDatagram::bind(self.supervisor()).unwrap();
        socket.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        socket
    }

    /// The path of the supervisor's socket, which exists only if the server is supervised.
    fn supervisor(&self) -> PathBuf {
        self.log.with_extension("socket")
    }

    /// Sends SIGKILL and waits until the process is gone.
    #[track_caller]
    pub fn kill(&mut self) {
        self.begin_kill();
        self.reap();
    }

    /// Sends SIGKILL without waiting.
    #[track_caller]
    pub fn begin_kill(&mut self) {
        self.child.as_mut().unwrap().kill().unwrap();
    }

    /// Waits until a killed process is gone.
    #[track_caller]
    pub fn reap(&mut self) {
        self.child.take().unwrap().wait().unwrap();
    }

    /// Sends SIGTERM and waits until the process is gone.
    #[track_caller]
    pub fn terminate(&mut self) -> ExitStatus {
        self.signal(Signal::TERM);
        self.ended()
    }

    /// Waits until the process exits by itself.
    #[track_caller]
    pub fn ended(&mut self) -> ExitStatus {
        let child = self.child.as_mut().unwrap();
        let status = wait(&format!("{} to end", self.name), || child.try_wait().unwrap());
        self.child = None;
        status
    }

    /// Sends a signal.
    #[track_caller]
    pub fn signal(&self, signal: Signal) {
        let child = self.child.as_ref().unwrap();
        kill_process(Pid::from_child(child), signal).unwrap();
    }
}

impl Drop for Server {
    /// Kills the process. After a failure, it also prints the last lines of the log.
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            // An error means that the process has already ended.
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            print_tail(&self.name, &self.log());
        }
    }
}
