//! What users type and what they get, for valid and invalid input. Most tests share one cluster.

mod changing;
mod closed;
mod conditions;
mod copying;
mod dev;
mod doctor;
mod expiry;
mod fill;
mod finding;
mod folders;
mod full;
mod gets;
mod interrupt;
mod json;
mod listing;
mod log;
mod manual;
mod minio_mode;
mod names;
mod not_utf8;
mod quotas;
mod refusals;
mod removing;
mod rights;
mod service;
mod sizes;
mod stat;
mod status;
mod streams;
mod typed;
mod up_as_service;
mod uploads;

use std::ffi::OsStr;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::cluster::{Cluster, wait};
use crate::program::{CommandResult, finish, gossamer};

/// Three nodes that tests share as long as one of these tests is running. A plain static would not do: it is never dropped, and the
/// processes would outlive the tests.
fn shared() -> Arc<Cluster> {
    static SHARED: Mutex<Weak<Cluster>> = Mutex::new(Weak::new());
    let mut shared = SHARED.lock().unwrap_or_else(PoisonError::into_inner);
    shared.upgrade().unwrap_or_else(|| {
        let cluster = Arc::new(Cluster::start(3));
        *shared = Arc::downgrade(&cluster);
        cluster
    })
}

/// Held by a test while it binds the usual ports of this machine, so that no other test does. Also held while `dev` starts or stops: the
/// nodes of one that stops would join the queue server that gets its port.
pub(crate) fn usual_ports() -> MutexGuard<'static, ()> {
    static PORTS: Mutex<()> = Mutex::new(());
    PORTS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A user with a folder of their own, in which their commands run, and the shared cluster.
pub(crate) struct User {
    pub(crate) cluster: Arc<Cluster>,
    dir: TempDir,
    /// Gets the files that downloads replace.
    state: TempDir,
}

impl User {
    pub(crate) fn new() -> Self {
        User::of(shared())
    }

    /// A user with a cluster of their own, for a test that counts what belongs to a whole cluster.
    pub(crate) fn alone() -> Self {
        User::of(Arc::new(Cluster::start(1)))
    }

    fn of(cluster: Arc<Cluster>) -> Self {
        User { cluster, dir: tempfile::tempdir().unwrap(), state: tempfile::tempdir().unwrap() }
    }

    /// A path in the user's folder.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The names of all entries in the user's folder, sorted.
    pub(crate) fn files(&self) -> Vec<String> {
        let entries = std::fs::read_dir(self.dir.path()).unwrap();
        let mut names: Vec<String> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    /// A command with piped output, not started yet.
    pub(crate) fn command<S: AsRef<OsStr>>(&self, args: &[S]) -> Command {
        let mut command = gossamer();
        command.env("GOSSAMER_QUEUE", self.cluster.queue_addrs()).args(args).current_dir(self.dir.path());
        command.env("XDG_STATE_HOME", self.state.path());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs a command to its end.
    pub(crate) fn run<S: AsRef<OsStr>>(&self, args: &[S]) -> CommandResult {
        finish(self.command(args).spawn().unwrap())
    }

    /// Runs a command to its end with `input` on its standard input.
    pub(crate) fn feed<S: AsRef<OsStr>>(&self, args: &[S], input: &[u8]) -> CommandResult {
        let mut child = self.command(args).stdin(Stdio::piped()).spawn().unwrap();
        let mut pipe = child.stdin.take().unwrap();
        std::thread::scope(|scope| {
            // A write error is ignored: a command that fails early stops reading, and its exit code shows the failure.
            scope.spawn(move || pipe.write_all(input));
            finish(child)
        })
    }

    /// Runs a `get` that replaces the file `old`, and interrupts it once `begun` returns something. If a busy machine delays the signal
    /// until the whole file is there, the file is fetched again.
    #[track_caller]
    pub(crate) fn interrupted_get<T>(
        &self,
        get: &[&str],
        old: &str,
        begun: impl Fn() -> Option<T>,
    ) -> (T, CommandResult) {
        wait("a get to be interrupted", || {
            std::fs::write(self.path(old), "old").unwrap();
            let mut child = self.command(get).spawn().unwrap();
            let begun = wait("the get to begin", || match begun() {
                None => child.try_wait().unwrap().map(|_| None),
                begun => Some(begun),
            });
            if child.try_wait().unwrap().is_none() {
                kill_process(Pid::from_child(&child), Signal::INT).unwrap();
            }
            let ran = finish(child);
            assert!(begun.is_some() || ran.code == 0, "{ran:?}");
            begun.filter(|_| ran.code != 0).map(|begun| (begun, ran))
        })
    }
}

/// Runs a command without the address of the shared cluster.
fn run(args: &[&str]) -> CommandResult {
    let mut command = gossamer();
    command.args(args).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    finish(command.spawn().unwrap())
}
