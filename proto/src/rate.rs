//! A limit on the bytes per second, for backups and for clients.

use std::num::NonZeroU64;
use std::time::{Duration, Instant};

/// Spaces transfers so that they keep a rate. Each may begin once those before it have had their time. Idle time earns no credit.
#[derive(Clone, Copy, Debug)]
pub struct Rate {
    bytes_per_second: NonZeroU64,
    /// When the next transfer may begin.
    due: Option<Instant>,
}

impl Rate {
    /// A rate that allows the first transfer at once.
    pub fn new(bytes_per_second: NonZeroU64) -> Self {
        Rate { bytes_per_second, due: None }
    }

    /// Returns the size of a step, so that a second has at least eight of them.
    pub fn step_bytes(&self) -> u64 {
        (self.bytes_per_second.get() / 8).max(1)
    }

    /// Returns how long the next transfer has to wait.
    pub fn delay(&self, now: Instant) -> Duration {
        self.due.map_or(Duration::ZERO, |due| due.saturating_duration_since(now))
    }

    /// Counts a transfer.
    pub fn charge(&mut self, now: Instant, bytes: u64) {
        self.due = Some(now + self.delay(now) + self.time_for(bytes));
    }

    /// Takes back bytes that were charged, but not transferred.
    pub fn refund(&mut self, bytes: u64) {
        self.due = self.due.and_then(|due| due.checked_sub(self.time_for(bytes)));
    }

    fn time_for(&self, bytes: u64) -> Duration {
        Duration::from_secs_f64(bytes as f64 / self.bytes_per_second.get() as f64)
    }
}
