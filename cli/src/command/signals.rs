//! What signals mean to a server. SIGTERM and Ctrl-C stop it. SIGHUP stops a server that belongs to a terminal, because that was closed,
//! and makes any other server reload its certificates.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use gossamer_proto::certificate::{Certificate, reload_trusted};
use rustix::fs::{Mode, OFlags};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::failure::{FAILED, Failure, INTERRUPTED};
use crate::notify;

/// How long a server may take to stop cleanly.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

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

fn watch(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind).map_err(|error| Failure::new(FAILED, format!("signals: {error}")))
}

/// The first thing that a server does, so that a reload during a long start does not end it.
pub(super) fn begin() -> Result<(), Failure> {
    if *ENDS_WITH_TERMINAL {
        return Ok(());
    }
    let mut hangup = watch(SignalKind::hangup())?;
    tokio::spawn(async move {
        while hangup.recv().await.is_some() {
            reload_trusted();
            tracing::info!("SIGHUP: reloading certificates");
        }
    });
    Ok(())
}

/// Includes the server's own certificate in every reload.
pub(super) fn reload_at_hangup(certificate: Option<Arc<Certificate>>) -> Result<(), Failure> {
    let Some(certificate) = certificate.filter(|_| !*ENDS_WITH_TERMINAL) else { return Ok(()) };
    let mut hangup = watch(SignalKind::hangup())?;
    tokio::spawn(async move {
        while hangup.recv().await.is_some() {
            certificate.reload().await;
        }
    });
    Ok(())
}

/// Runs a server until it ends or gets a signal, including the SIGHUP of a closed terminal. The first signal asks it to stop cleanly, the
/// second ends it at once.
pub(super) async fn until_signal(
    serving: impl Future<Output = Result<(), Failure>>,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let (mut interrupt, mut terminate) = (watch(SignalKind::interrupt())?, watch(SignalKind::terminate())?);
    let mut hangup = ENDS_WITH_TERMINAL.then(|| watch(SignalKind::hangup())).transpose()?;
    let gone = async {
        match &mut hangup {
            Some(hangup) => hangup.recv().await,
            None => std::future::pending().await,
        }
    };
    let mut serving = Box::pin(serving);
    let code = tokio::select! {
        ended = &mut serving => return ended,
        _ = interrupt.recv() => INTERRUPTED,
        _ = terminate.recv() => 0,
        _ = gone => 0,
    };
    notify::stopping();
    shutdown.cancel();
    tokio::select! {
        ended = serving => ended?,
        _ = interrupt.recv() => return Err(Failure::new(INTERRUPTED, "stopped at once")),
        _ = terminate.recv() => return Err(Failure::new(FAILED, "stopped at once")),
        () = tokio::time::sleep(STOP_TIMEOUT) => {
            return Err(Failure::new(FAILED, format!("did not stop within {STOP_TIMEOUT:?}")));
        }
    }
    if code == 0 { Ok(()) } else { Err(Failure::new(code, "")) }
}
