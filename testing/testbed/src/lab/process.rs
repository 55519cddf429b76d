//! Pauses, resumes and kills a process; each call waits until the effect is visible.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, ensure};
use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::Instant;

/// Timeout for the kernel to act on a signal.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_micros(200);

/// A process that is not a child of this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Process {
    /// The process id.
    pub pid: i32,
}

impl Process {
    /// The process with this id.
    pub fn new(pid: i32) -> Self {
        Process { pid }
    }

    /// The state from `/proc/PID/stat`; None if the process does not exist, or is a zombie without other threads.
    pub fn state(&self) -> Option<char> {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.pid)).ok()?;
        let state = stat.rsplit_once(") ")?.1.chars().next()?;
        // The main thread is a zombie already while the other threads end. Until they have ended, files stay locked and ports stay in use.
        let has_threads =
            || fs::read_dir(format!("/proc/{}/task", self.pid)).is_ok_and(|all| all.count() > 1);
        (!matches!(state, 'Z' | 'X') || has_threads()).then_some(state)
    }

    /// Whether the process exists, running or paused.
    pub fn is_alive(&self) -> bool {
        self.state().is_some()
    }

    /// The threads of the process, with what the kernel is doing for each of them; empty when the process has ended.
    pub fn threads(&self) -> String {
        let tasks = fs::read_dir(format!("/proc/{}/task", self.pid)).into_iter().flatten().flatten();
        let said = |of: &Path, what| fs::read_to_string(of.join(what)).unwrap_or_default();
        let thread = |of: &Path| format!("{}{}\n", said(of, "comm"), said(of, "stack"));
        tasks.map(|task| thread(&task.path())).collect()
    }

    /// The stack trace of each thread, if gdb is installed.
    pub fn stacks(&self) -> Option<Vec<u8>> {
        let attach = ["-batch", "-ex", "thread apply all backtrace 60", "-p"];
        let said = Command::new("gdb").args(attach).arg(self.pid.to_string()).output();
        said.ok().map(|said| said.stdout)
    }

    /// Sends SIGKILL and waits until the process is gone. Returns the time at which the signal was sent.
    pub fn kill(&self) -> anyhow::Result<Instant> {
        let sent = Instant::now();
        self.signal(Signal::KILL)?;
        self.wait("to be gone", |state| state.is_none())?;
        Ok(sent)
    }

    /// Sends SIGKILL without waiting. Does nothing if the process has already ended.
    pub fn begin_kill(&self) -> anyhow::Result<()> {
        match kill_process(self.id()?, Signal::KILL) {
            Ok(()) | Err(Errno::SRCH) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Waits until the process is gone.
    pub fn ended(&self) -> anyhow::Result<()> {
        self.wait("to be gone", |state| state.is_none())
    }

    /// Sends SIGTERM and waits until the process has ended.
    pub fn stop(&self) -> anyhow::Result<()> {
        self.begin_stop()?;
        self.wait("to have stopped", |state| state.is_none())
    }

    /// Sends SIGTERM without waiting.
    pub fn begin_stop(&self) -> anyhow::Result<()> {
        self.signal(Signal::TERM)
    }

    /// Sends SIGSTOP and waits until the process is paused. Returns the time at which the signal was sent.
    pub fn pause(&self) -> anyhow::Result<Instant> {
        let sent = Instant::now();
        self.signal(Signal::STOP)?;
        self.wait("to stand still", |state| state == Some('T'))?;
        Ok(sent)
    }

    /// Resumes a paused process.
    pub fn resume(&self) -> anyhow::Result<()> {
        ensure!(self.state() == Some('T'), "process {} did not stand still all the time", self.pid);
        self.signal(Signal::CONT)?;
        self.wait("to go on", |state| state.is_some_and(|state| state != 'T'))
    }

    fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        ensure!(self.is_alive(), "process {} ended before anybody told it to", self.pid);
        Ok(kill_process(self.id()?, signal)?)
    }

    fn id(&self) -> anyhow::Result<Pid> {
        Pid::from_raw(self.pid).with_context(|| format!("{} is no process", self.pid))
    }

    fn wait(&self, what: &str, is_so: impl Fn(Option<char>) -> bool) -> anyhow::Result<()> {
        let begun = Instant::now();
        while !is_so(self.state()) {
            ensure!(
                begun.elapsed() < SIGNAL_TIMEOUT,
                "waited {SIGNAL_TIMEOUT:?} for process {} {what}",
                self.pid
            );
            sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}
