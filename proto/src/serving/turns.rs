//! Lets a limited number of requests work at a time. The others wait in the order of their arrival, as long as the line moves.
//!
//! # Invariants
//! - One address gets at most three quarters of the turns, unless there is only one.
//!
//! # What it does not guarantee
//! - A turn for a third address while two others take all that they may.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use http_body_util::BodyExt;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use crate::serving::source::Source;
use crate::transport::channel::Body;

/// No turn has become free in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this machine has too many concurrent requests; try again")]
pub struct Busy;

/// A limited number of turns.
pub struct Turns {
    all: Line,
    /// A request waits in the line of its source first, so that one source cannot fill the line of all.
    sources: Shares<Source>,
}

/// The turn of one request. It ends when this is dropped.
#[derive(Debug)]
pub struct Turn {
    _permit: OwnedSemaphorePermit,
    _share: Share,
}

/// A limit for each client, and none for all together.
pub struct Shares<Client> {
    each: usize,
    standstill: Duration,
    lines: Mutex<BTreeMap<Client, Weak<Line>>>,
}

/// One request within the limit of its client. It counts until this is dropped.
#[derive(Debug)]
pub struct Share {
    _permit: OwnedSemaphorePermit,
    _line: Arc<Line>,
}

#[derive(Debug)]
struct Line {
    permits: Arc<Semaphore>,
    standstill: Duration,
    moved_at: Mutex<Instant>,
}

/// The part of a limit that one address may use.
pub const fn share_of_one(all: usize) -> usize {
    all * 3 / 4
}

impl Turns {
    /// Makes `all` turns. Those who wait are refused once their line has stood still for `standstill`.
    pub fn new(all: usize, standstill: Duration) -> Self {
        Turns { all: Line::new(all, standstill), sources: Shares::new(share_of_one(all).max(1), standstill) }
    }

    /// Waits for a turn.
    pub async fn take(&self, source: Source) -> Result<Turn, Busy> {
        let arrived = Instant::now();
        let share = self.sources.take(source).await?;
        Ok(Turn { _permit: self.all.wait(arrived).await?, _share: share })
    }

    /// Takes a turn if one is free.
    pub fn try_take(&self, source: Source) -> Result<Turn, Busy> {
        let share = self.sources.try_take(source)?;
        Ok(Turn { _permit: self.all.try_pass()?, _share: share })
    }
}

impl<Client: Ord> Shares<Client> {
    /// Lets each client have `each` requests. `standstill` is as for [`Turns::new`].
    pub fn new(each: usize, standstill: Duration) -> Self {
        Shares { each, standstill, lines: Mutex::default() }
    }

    /// Waits until the client is below its limit.
    pub async fn take(&self, client: Client) -> Result<Share, Busy> {
        let line = self.line_of(client);
        Ok(Share { _permit: line.wait(Instant::now()).await?, _line: line })
    }

    /// Fails if the client is at its limit.
    pub fn try_take(&self, client: Client) -> Result<Share, Busy> {
        let line = self.line_of(client);
        Ok(Share { _permit: line.try_pass()?, _line: line })
    }

    fn line_of(&self, client: Client) -> Arc<Line> {
        let mut lines = self.lines.lock();
        lines.get(&client).and_then(Weak::upgrade).unwrap_or_else(|| {
            lines.retain(|_, line| line.strong_count() > 0);
            let line = Arc::new(Line::new(self.each, self.standstill));
            lines.insert(client, Arc::downgrade(&line));
            line
        })
    }
}

impl Share {
    /// Lets the request count until this body of its answer has been sent.
    pub fn hold_during(self, body: Body) -> Body {
        let hold = move |error| {
            let _held = &self;
            error
        };
        body.map_err(hold).boxed_unsync()
    }
}

impl Line {
    fn new(permits: usize, standstill: Duration) -> Self {
        Line { permits: Arc::new(Semaphore::new(permits)), standstill, moved_at: Mutex::new(Instant::now()) }
    }

    fn try_pass(&self) -> Result<OwnedSemaphorePermit, Busy> {
        self.permits.clone().try_acquire_owned().map_err(|_| Busy)
    }

    async fn wait(&self, arrived: Instant) -> Result<OwnedSemaphorePermit, Busy> {
        let mut permit = pin!(self.permits.clone().acquire_owned());
        let deadline = || arrived.max(*self.moved_at.lock()) + self.standstill;
        loop {
            if let Ok(permit) = timeout_at(deadline(), &mut permit).await {
                *self.moved_at.lock() = Instant::now();
                return Ok(permit.expect("it is never closed"));
            }
            if deadline() <= Instant::now() {
                return Err(Busy);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use futures_util::future::join_all;
    use tokio::time::sleep;

    use super::*;

    /// For requests from these hosts, which all work equally long: after how many seconds each got its turn or was refused.
    async fn waits(hosts: &[u8], work_seconds: u64) -> Vec<Result<u64, u64>> {
        let (turns, began) = (Turns::new(4, Duration::from_secs(30)), Instant::now());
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

    #[test]
    fn a_single_turn_can_be_taken() {
        let turns = Turns::new(1, Duration::ZERO);
        let take = |host: u8| turns.try_take(IpAddr::from([10, 0, 0, host]).into());
        let _first = take(1).unwrap();
        assert!(take(2).is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn a_standing_line_is_refused() {
        assert_eq!(waits(&[1, 1, 1, 1, 2, 3], 99).await, [Ok(0), Ok(0), Ok(0), Err(30), Ok(0), Err(30)]);
    }
}
