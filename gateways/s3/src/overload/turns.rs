//! Lets a limited number of requests work at a time. The others wait in the order of their arrival, as long as the line moves.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use gossamer_proto::source::Source;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use super::share_of_one;
use crate::error::S3Error;

/// How long a line may stand still before those in it are refused. Most SDKs give up after a minute.
const STANDSTILL_TIMEOUT: Duration = Duration::from_secs(30);

/// A limited number of turns.
pub(crate) struct Turns {
    all: Line,
    per_source: usize,
    /// A request waits in the line of its source first, so that one source cannot fill the line of all.
    sources: Mutex<BTreeMap<Source, Weak<Line>>>,
}

/// The turn of one request. It ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Turn {
    _permits: [OwnedSemaphorePermit; 2],
    _line: Arc<Line>,
}

#[derive(Debug)]
struct Line {
    permits: Arc<Semaphore>,
    moved_at: Mutex<Instant>,
}

impl Turns {
    pub(crate) fn new(all: usize) -> Self {
        Turns { all: Line::new(all), per_source: share_of_one(all), sources: Mutex::default() }
    }

    /// Waits for a turn, or fails with `SlowDown`.
    pub(crate) async fn take(&self, source: Source) -> Result<Turn, S3Error> {
        let (line, arrived) = (self.line_of(source), Instant::now());
        let permits = [line.wait(arrived).await?, self.all.wait(arrived).await?];
        Ok(Turn { _permits: permits, _line: line })
    }

    fn line_of(&self, source: Source) -> Arc<Line> {
        let mut sources = locked(&self.sources);
        sources.get(&source).and_then(Weak::upgrade).unwrap_or_else(|| {
            sources.retain(|_, line| line.strong_count() > 0);
            let line = Arc::new(Line::new(self.per_source));
            sources.insert(source, Arc::downgrade(&line));
            line
        })
    }
}

impl Line {
    fn new(permits: usize) -> Self {
        Line { permits: Arc::new(Semaphore::new(permits)), moved_at: Mutex::new(Instant::now()) }
    }

    async fn wait(&self, arrived: Instant) -> Result<OwnedSemaphorePermit, S3Error> {
        let mut permit = pin!(self.permits.clone().acquire_owned());
        let deadline = || arrived.max(*locked(&self.moved_at)) + STANDSTILL_TIMEOUT;
        loop {
            if let Ok(permit) = timeout_at(deadline(), &mut permit).await {
                *locked(&self.moved_at) = Instant::now();
                return Ok(permit.expect("it is never closed"));
            }
            if deadline() <= Instant::now() {
                return Err(S3Error::slow_down("this machine has too many requests at a time; try again"));
            }
        }
    }
}

/// A poisoned lock is harmless: every change leaves the value valid.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use futures_util::future::join_all;
    use tokio::time::sleep;

    use super::*;

    /// For requests from these hosts, which all work equally long: after how many seconds each got its turn or was refused.
    async fn waits(hosts: &[u8], work_seconds: u64) -> Vec<Result<u64, u64>> {
        let (turns, began) = (Turns::new(4), Instant::now());
        let request = async |host: &u8| {
            let turn = turns.take(IpAddr::from([10, 0, 0, *host]).into()).await;
            let waited = began.elapsed().as_secs();
            sleep(Duration::from_secs(work_seconds)).await;
            turn.map(|_| waited).map_err(|_| waited)
        };
        join_all(hosts.iter().map(request)).await
    }

    #[tokio::test(start_paused = true)]
    async fn a_moving_line_refuses_nobody() {
        assert_eq!(waits(&[1, 1, 1, 1, 1, 1, 1, 2], 20).await, [0, 0, 0, 20, 20, 20, 40, 0].map(Ok));
    }

    #[tokio::test(start_paused = true)]
    async fn a_standing_line_is_refused() {
        assert_eq!(waits(&[1, 1, 1, 1, 2, 3], 99).await, [Ok(0), Ok(0), Ok(0), Err(30), Ok(0), Err(30)]);
    }
}
