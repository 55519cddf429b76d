//! How a server in MinIO mode starts again: on request, or because its data folder has a new owner (ADR 168).
//!
//! A server that has given up root can neither become another user nor read root's secrets again. So in the image, the first process stays
//! root, and runs the server as its child. Elsewhere, the server replaces its own process.
//!
//! # Invariants
//! - The parent opens neither a port nor the data folder.
//! - A server that has given up root is never started again as root, whatever it has done to its data folder.
//! - The server does not outlive its parent, and is not started again after a signal to stop.

use std::os::unix::process::{CommandExt, ExitStatusExt, parent_id};
use std::process::{Command, ExitStatus};
use std::{env, io};

use rustix::process::{Pid, Signal, geteuid, kill_process, set_parent_process_death_signal};
use rustix::thread::{CapabilitySet, capabilities};
use tokio::signal::unix::{SignalKind, signal};

use crate::container;

/// A server that ends with this code is started again. It is `EX_TEMPFAIL`.
pub const EXIT_CODE: u8 = 75;
/// Has the id of the process that runs [`supervise`].
const PARENT_VARIABLE: &str = "GOSSAMER_PARENT";
/// Is set for a server whose predecessor had given up root.
const RESTARTED_VARIABLE: &str = "GOSSAMER_RESTARTED";
/// Shells add this to the number of the signal that has killed a program.
const KILLED_BASE: i32 = 128;

/// Whether this process is to [`supervise`] the server instead of being it.
pub fn needs_parent() -> bool {
    let needed = CapabilitySet::SETUID | CapabilitySet::SETGID | CapabilitySet::KILL;
    container::is_in_image()
        && geteuid().is_root()
        && !has_parent()
        && capabilities(None).is_ok_and(|sets| sets.effective.contains(needed))
}

fn has_parent() -> bool {
    env::var(PARENT_VARIABLE).is_ok_and(|id| id == parent_id().to_string())
}

/// Whether this server has to give up root, because its predecessor did.
pub(crate) fn must_leave_root() -> bool {
    has_parent() && env::var_os(RESTARTED_VARIABLE).is_some()
}

/// Lets a supervised server end with its parent. The kernel forgets this whenever the process changes its user.
pub fn tie_to_parent() {
    if has_parent()
        && let Err(error) = set_parent_process_death_signal(Some(Signal::KILL))
    {
        tracing::warn!(%error, "the server would outlive its parent");
    }
}

/// Runs this program with the same arguments, as often as it asks for that, and passes signals on. Returns its exit code.
pub async fn supervise() -> io::Result<u8> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut hangup = signal(SignalKind::hangup())?;
    let mut is_stopping = false;
    let mut command = prepare_server()?;
    loop {
        let mut server = command.spawn()?;
        let pid = server.id().and_then(|id| Pid::from_raw(id.cast_signed()));
        let status = loop {
            let received = tokio::select! {
                status = server.wait() => break status?,
                _ = terminate.recv() => Signal::TERM,
                _ = interrupt.recv() => Signal::INT,
                _ = hangup.recv() => Signal::HUP,
            };
            is_stopping |= received != Signal::HUP;
            if let Some(pid) = pid {
                kill_process(pid, received)?;
            }
        };
        match find_exit_code(status) {
            EXIT_CODE if is_stopping => return Ok(0),
            EXIT_CODE => {
                command.env(RESTARTED_VARIABLE, "1");
            }
            code => return Ok(code),
        }
    }
}

fn prepare_server() -> io::Result<tokio::process::Command> {
    let mut arguments = env::args_os();
    let mut command = Command::new(env::current_exe()?);
    command.arg0(arguments.next().unwrap_or_default()).args(arguments);
    command.env(PARENT_VARIABLE, std::process::id().to_string());
    // Otherwise Ctrl-C would reach the server twice, which stops it at once.
    command.process_group(0);
    Ok(command.into())
}

fn find_exit_code(status: ExitStatus) -> u8 {
    let code = status.code().unwrap_or_else(|| KILLED_BASE + status.signal().unwrap_or_default());
    u8::try_from(code).unwrap_or(u8::MAX)
}

/// Takes the exit code of a server that has ended, and returns that of the process. Does not return if it can replace the process.
pub fn conclude(code: u8) -> io::Result<u8> {
    if has_parent() && !geteuid().is_root() {
        // The change of the owner may have made any step fail, also during the start.
        return Ok(if code != 0 && container::has_lost_access() { EXIT_CODE } else { code });
    }
    if code != EXIT_CODE {
        return Ok(code);
    }
    let mut arguments = env::args_os();
    Err(Command::new(arguments.next().unwrap_or_default()).args(arguments).exec())
}
