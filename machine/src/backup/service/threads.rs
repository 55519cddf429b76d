//! Waits for calls to targets. Such a call may hang for ever, as on a network folder whose server is gone, and then keeps its thread.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use gossamer_backup::{Error, Meter};
use gossamer_world::World;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::error::RequestError;
use crate::backup::runner::SILENCE_TIMEOUT;

/// Maximum number of threads on which requests wait for targets.
const MAX_THREADS: usize = 16;
/// How long a request waits for a target. An S3 store that cannot be reached is given up sooner, with the cause.
pub(super) const TARGET_TIMEOUT: Duration = Duration::from_secs(25);
/// How often long work looks whether its target is silent.
const SILENCE_INTERVAL: Duration = Duration::from_secs(1);

/// The threads for the short calls of requests.
pub(super) struct Threads(Arc<Semaphore>);

impl Threads {
    pub(super) fn new() -> Self {
        Threads(Arc::new(Semaphore::new(MAX_THREADS)))
    }

    /// Runs a blocking call, and waits for at most [`TARGET_TIMEOUT`].
    pub(super) async fn run<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> Result<T, RequestError> + Send + 'static,
    ) -> Result<T, RequestError> {
        let busy =
            |_| RequestError::Busy("too many requests wait for the targets of this machine; try again later");
        let permit = self.0.clone().try_acquire_owned().map_err(busy)?;
        let thread = World::real().blocking.run(move || {
            let _permit = permit;
            call()
        });
        timeout(TARGET_TIMEOUT, thread).await.map_err(|_| Error::Silent(TARGET_TIMEOUT.as_secs()))?
    }
}

/// Runs long blocking work, and gives up once its target has been silent for as long as a run would wait.
pub(super) async fn run_unless_silent<T: Send + 'static>(
    meter: &Meter,
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let mut thread = pin!(World::real().blocking.run(work));
    while meter.silence() < SILENCE_TIMEOUT {
        if let Ok(ended) = timeout(SILENCE_INTERVAL, &mut thread).await {
            return ended;
        }
    }
    Err(Error::Silent(SILENCE_TIMEOUT.as_secs()))
}
