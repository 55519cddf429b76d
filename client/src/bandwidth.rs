//! Limits the rate at which a client sends and fetches the content of files.
//!
//! A transfer waits for its turn before its request begins, and then runs at full speed. So no connection stalls, no deadline runs
//! meanwhile, and no node looks slow. The transfers are kept short instead.
//!
//! # Invariants
//! - Transfers get their turns in the order in which they asked. One that is dropped while it waits costs the others nothing.
//!
//! # What it does not guarantee
//! - The rate is an average: a chunk of 1 MiB is never divided. Metadata and repeated attempts do not count.

use std::num::NonZeroU64;
use std::time::Duration;

use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::rate::Rate;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

/// A shorter delay is left to a later transfer. Timers are too coarse to space small files one by one.
const MIN_DELAY: Duration = Duration::from_millis(10);
/// How soon a waiting transfer notices a refund, or another limit.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The limits of one client.
#[derive(Default)]
pub(crate) struct Bandwidth {
    pub(crate) up: Limit,
    pub(crate) down: Limit,
}

/// The limit in one direction, if there is one.
#[derive(Default)]
pub(crate) struct Limit {
    rate: Mutex<Option<Rate>>,
    /// Held by the transfer whose turn is next. This lock is fair.
    next_turn: tokio::sync::Mutex<()>,
}

impl Bandwidth {
    pub(crate) fn set_limits(&self, bytes_per_second: Option<NonZeroU64>) {
        for limit in [&self.up, &self.down] {
            *limit.rate.lock() = bytes_per_second.map(Rate::new);
        }
    }
}

impl Limit {
    pub(crate) fn is_set(&self) -> bool {
        self.rate.lock().is_some()
    }

    /// Returns the most chunks that one transfer should have.
    pub(crate) fn step_chunks(&self) -> usize {
        let chunks = self.rate.lock().map(|rate| rate.step_bytes().div_ceil(CHUNK_BYTES as u64));
        chunks.and_then(|chunks| chunks.try_into().ok()).unwrap_or(usize::MAX)
    }

    /// Waits until a transfer of `bytes` may begin.
    pub(crate) async fn wait_turn(&self, bytes: usize) {
        if self.is_set() {
            // Most clients have no limit, and their futures stay small.
            Box::pin(self.wait_in_line(bytes)).await;
        }
    }

    /// Takes back bytes that had their turn, but were not transferred.
    pub(crate) fn refund(&self, bytes: usize) {
        if let Some(rate) = &mut *self.rate.lock() {
            rate.refund(bytes as u64);
        }
    }

    async fn wait_in_line(&self, bytes: usize) {
        let _next = self.next_turn.lock().await;
        while let Some(delay) = self.charge_if_due(bytes) {
            sleep(delay.min(CHECK_INTERVAL)).await;
        }
    }

    /// Returns the time that is left, or else counts the transfer.
    fn charge_if_due(&self, bytes: usize) -> Option<Duration> {
        let mut rate = self.rate.lock();
        let rate = rate.as_mut()?;
        let now = Instant::now().into_std();
        let delay = rate.delay(now);
        if delay >= MIN_DELAY {
            return Some(delay);
        }
        rate.charge(now, bytes as u64);
        None
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn transfers_share_the_rate_and_pay_only_for_what_they_move() {
        let limit = Limit { rate: Mutex::new(NonZeroU64::new(1000).map(Rate::new)), ..Limit::default() };
        let began = Instant::now();
        let turn = async |bytes| {
            limit.wait_turn(bytes).await;
            began.elapsed().as_secs_f64().round() as u64
        };
        assert_eq!(join_all([2000, 1000, 9000].map(&turn)).await, [0, 2, 3]);
        limit.refund(4000);
        assert!(timeout(Duration::from_secs(1), turn(50_000)).await.is_err());
        assert_eq!(turn(1000).await, 8);

        sleep(Duration::from_secs(92)).await;
        assert_eq!(join_all([3000, 60_000].map(&turn)).await, [100, 103], "idle time earns no credit");
        let lift = async {
            sleep(Duration::from_secs(1)).await;
            *limit.rate.lock() = None;
        };
        assert_eq!(tokio::join!(turn(1), lift).0, 104);
    }
}
