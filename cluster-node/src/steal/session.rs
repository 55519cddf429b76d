//! Keeps a session with one queue server, reconnecting without end.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use gossamer_proto::v1::{Code, Failure};
use gossamer_world::Random;
use gossamer_world::alerts::{About, Alert};
use gossamer_world::known_bug::{self, KnownBug};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::Config;
use super::stream::{self, MAX_LEASES, OpenError};

/// First and longest pause between two attempts.
const PAUSE_RANGE: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(1000));

/// Longest pause after a queue server has refused the session: it may already have one with this node at another of its addresses. When
/// that session ends, the node tries again without a pause.
const MAX_PAUSE_AFTER_REFUSAL: Duration = Duration::from_secs(30);

/// Keeps a stream open to the queue server at `addr` until shutdown. A broken stream is opened again while the queue server is
/// `wanted`. All sessions share `ends`, which signals the end of any stream.
pub(super) async fn run(
    config: Arc<Config>,
    addr: String,
    wanted: Arc<AtomicBool>,
    ends: watch::Sender<()>,
    shutdown: CancellationToken,
) {
    let (mut back_off, mut others) = (BackOff::new(), ends.subscribe());
    let mut answers = mpsc::channel(MAX_LEASES);
    while wanted.load(Relaxed) && !shutdown.is_cancelled() {
        others.mark_unchanged();
        let opened = tokio::select! {
            biased;
            () = shutdown.cancelled() => return,
            opened = stream::open(&config, &addr) => opened,
        };
        let mut is_refused = false;
        match opened {
            Ok(stream) => {
                tracing::info!(queue = %addr, "session with the queue server");
                back_off = BackOff::new();
                if !known_bug::is_back(KnownBug::LateResultAccepted) {
                    // Answers to leases of an earlier stream must not reach the new one.
                    answers = mpsc::channel(MAX_LEASES);
                }
                config.others.session_began(&addr, stream.level);
                let why = stream.run(&config, &mut answers, &shutdown).await;
                config.others.session_ended(&addr);
                ends.send_replace(());
                tracing::info!(queue = %addr, %why, "the session with the queue server ended");
            }
            Err(OpenError::Connect(error)) => {
                // The address itself is invalid, so further attempts would fail, too.
                tracing::error!(queue = %addr, %error, "this queue server cannot be used");
                return;
            }
            Err(error @ OpenError::Older) => {
                is_refused = true;
                tracing::warn!(queue = %addr, %error, "no session with the queue server");
                let alert =
                    Alert::warning(About::Port, "a queue server cannot be used", format!("{addr}: {error}"));
                config.world.alerts.raise_for("older queue server", MAX_PAUSE_AFTER_REFUSAL * 2, alert);
            }
            Err(error) => {
                is_refused = matches!(&error, OpenError::Status(status) if refuses(status));
                tracing::debug!(queue = %addr, %error, "no session with the queue server");
            }
        }
        tokio::select! {
            biased;
            () = shutdown.cancelled() => return,
            () = back_off.pause(&*config.world.random, is_refused, &mut others) => {}
        }
    }
}

/// Whether the queue server has refused the session. A queue server that already has a session with this node at another address names a
/// time to retry after. One that is unavailable for another reason names no such time, and is asked again soon.
fn refuses(status: &Status) -> bool {
    // Only our own program sends details with the status.
    let failure = (!status.details().is_empty()).then(|| Failure::from(status.clone()));
    failure.is_some_and(|failure| failure.code() != Code::Unavailable || failure.retry_after_ms > 0)
}

/// Pauses that double each time. Each pause is drawn at random between half of its limit and the limit, so that nodes do not all return at
/// once.
struct BackOff {
    longest: Duration,
}

impl BackOff {
    fn new() -> Self {
        BackOff { longest: PAUSE_RANGE.0 }
    }

    /// Waits before the next attempt. After a refusal, the wait ends early if any other stream ends. Usually that was a session with
    /// another queue server, so the pauses do not start over.
    async fn pause(&mut self, random: &dyn Random, is_refused: bool, others: &mut watch::Receiver<()>) {
        let pause = self.next(random, if is_refused { MAX_PAUSE_AFTER_REFUSAL } else { PAUSE_RANGE.1 });
        tokio::select! {
            Ok(()) = others.changed(), if is_refused => self.longest = self.longest.min(PAUSE_RANGE.1),
            () = tokio::time::sleep(pause) => {}
        }
    }

    fn next(&mut self, random: &dyn Random, most: Duration) -> Duration {
        let half = self.longest.min(most) / 2;
        let jitter = Duration::from_micros(random.number() % (half.as_micros() as u64 + 1));
        self.longest = (self.longest * 2).min(most);
        half + jitter
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The n-th pause lies in the upper half of 50 ms doubled n times, and never exceeds a second.
    #[test]
    fn pauses_double_up_to_a_second() {
        let world = gossamer_world::World::real();
        let mut back_off = BackOff::new();
        for longest in [50, 100, 200, 400, 800, 1000, 1000] {
            let pause = back_off.next(&*world.random, PAUSE_RANGE.1);
            assert!(pause >= Duration::from_millis(longest / 2) && pause <= Duration::from_millis(longest));
        }
    }

    /// Only a refusal that lasts makes the pauses long.
    #[test]
    fn refusals() {
        let refused = |code, ms| refuses(&Failure::new(code, "why").retry_after(ms).into());
        assert!(
            refused(Code::Refused, 0) && refused(Code::Unavailable, 400) && !refused(Code::Unavailable, 0)
        );
        assert!(!refuses(&Status::unavailable("the connection broke")));
    }

    /// A queue server with two addresses refuses the second one, so the node asks there rarely. When the session by the first address
    /// breaks, the node tries the second one at once, and soon again while the queue server has not noticed the break.
    #[tokio::test(start_paused = true)]
    async fn the_other_address_takes_over() {
        let world = gossamer_world::World::real();
        let (ends, mut others) = watch::channel(());
        let mut back_off = BackOff::new();
        for _ in 0..12 {
            back_off.pause(&*world.random, true, &mut others).await;
        }
        let broke = tokio::time::Instant::now();
        ends.send_replace(());
        back_off.pause(&*world.random, true, &mut others).await;
        assert_eq!(broke.elapsed(), Duration::ZERO);
        back_off.pause(&*world.random, true, &mut others).await;
        assert!(broke.elapsed() <= PAUSE_RANGE.1 + Duration::from_millis(1), "{:?}", broke.elapsed());
    }
}
