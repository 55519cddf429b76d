//! SIGHUP stops a server that belongs to a terminal, because that was closed, and makes any other server
//! reload its certificates. Signals belong to the process, so a program has to ask for this.

use std::sync::{Arc, LazyLock};

use gossamer_proto::certificate::{Certificate, reload_trusted};
use rustix::fs::{Mode, OFlags};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::Error;

/// Whether SIGHUP stops the server. [`begin`] decides it: later the terminal may be gone, and a handler hides what `nohup` has done.
static ENDS_WITH_TERMINAL: LazyLock<bool> = LazyLock::new(|| has_terminal() && !is_hangup_ignored());

/// Whether the process has a controlling terminal.
fn has_terminal() -> bool {
    rustix::fs::open("/dev/tty", OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty()).is_ok()
}

/// Whether the server was started with `nohup`, to outlive its terminal.
fn is_hangup_ignored() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.is_some_and(|mask| u64::from_str_radix(mask.trim(), 16).is_ok_and(|mask| mask & 1 == 1))
}

fn watch() -> Result<Signal, Error> {
    signal(SignalKind::hangup()).map_err(Error::Signals)
}

/// The first thing that a server does, so that a reload during a long start does not end it.
pub fn begin() -> Result<(), Error> {
    if *ENDS_WITH_TERMINAL {
        return Ok(());
    }
    let mut hangup = watch()?;
    tokio::spawn(async move {
        while hangup.recv().await.is_some() {
            reload_trusted();
            tracing::info!("SIGHUP: reloading certificates");
        }
    });
    Ok(())
}

/// Includes the server's own certificate in every reload.
pub fn reload(certificate: Option<Arc<Certificate>>) -> Result<(), Error> {
    let Some(certificate) = certificate.filter(|_| !*ENDS_WITH_TERMINAL) else { return Ok(()) };
    let mut hangup = watch()?;
    tokio::spawn(async move {
        while hangup.recv().await.is_some() {
            certificate.reload().await;
        }
    });
    Ok(())
}

/// The signal that the server's terminal was closed; `None` if the server does not end with one.
pub fn of_terminal() -> Result<Option<Signal>, Error> {
    ENDS_WITH_TERMINAL.then(watch).transpose()
}
