//! Stops a server at SIGTERM or Ctrl-C, or when its terminal is closed.

use std::time::Duration;

use gossamer_machine::{hangup, notify, restart};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::failure::{FAILED, Failure, INTERRUPTED};

/// How long a server may take to stop cleanly.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

fn watch(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind).map_err(|error| Failure::new(FAILED, format!("signals: {error}")))
}

/// Runs a server until it ends or gets a signal, including the SIGHUP of a closed terminal. The first signal asks it to stop cleanly, the
/// second ends it at once.
pub(super) async fn until_signal(
    serving: impl Future<Output = Result<(), Failure>>,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let (mut interrupt, mut terminate) = (watch(SignalKind::interrupt())?, watch(SignalKind::terminate())?);
    let mut hangup = hangup::of_terminal()?;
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
        ended = serving => match ended {
            // The signal wins over a request to restart.
            Err(failure) if failure.code == restart::EXIT_CODE => {}
            ended => ended?,
        },
        _ = interrupt.recv() => return Err(Failure::new(INTERRUPTED, "stopped at once")),
        _ = terminate.recv() => return Err(Failure::new(FAILED, "stopped at once")),
        () = tokio::time::sleep(STOP_TIMEOUT) => {
            return Err(Failure::new(FAILED, format!("did not stop within {STOP_TIMEOUT:?}")));
        }
    }
    if code == 0 { Ok(()) } else { Err(Failure::new(code, "")) }
}
