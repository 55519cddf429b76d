//! Estimates the clock of a node. Each heartbeat carries the node's time, but may arrive late, so the least delayed one counts.

use std::time::Duration;

use tokio::time::Instant;

/// How long heartbeats are compared with each other: long enough for several, even when they are rare. A clock that was set back is noticed
/// after twice this time.
const COMPARISON_PERIOD: Duration = Duration::from_secs(2);

/// The time in a heartbeat, and when the heartbeat arrived.
#[derive(Clone, Copy)]
struct ClockReading {
    unix_ms: u64,
    at: Instant,
}

impl ClockReading {
    /// What the node's clock shows now, assuming that the heartbeat had no delay. There always is some, so this is a lower bound.
    fn unix_ms_at(self, now: Instant) -> u64 {
        let age = now.saturating_duration_since(self.at);
        self.unix_ms.saturating_add(age.as_millis() as u64)
    }
}

/// The clock of a node.
#[derive(Default)]
pub(crate) struct Clock {
    /// When the current period began.
    since: Option<Instant>,
    /// The least delayed heartbeat of the current period.
    quickest: Option<ClockReading>,
    /// The least delayed heartbeat of the previous period.
    before: Option<ClockReading>,
}

impl Clock {
    /// Notes the time in a heartbeat that has just arrived.
    pub(crate) fn heard(&mut self, unix_ms: u64, now: Instant) {
        // Barred nodes do not report their time.
        if unix_ms == 0 {
            return;
        }
        if self.since.is_none_or(|since| now.saturating_duration_since(since) >= COMPARISON_PERIOD) {
            (self.since, self.before) = (Some(now), self.quickest.take());
        }
        if self.quickest.is_none_or(|quickest| quickest.unix_ms_at(now) <= unix_ms) {
            self.quickest = Some(ClockReading { unix_ms, at: now });
        }
    }

    /// What the clock shows now, as Unix time; 0 if no heartbeat has reported a time.
    pub(crate) fn unix_ms_at(&self, now: Instant) -> u64 {
        let reading = self.quickest.into_iter().chain(self.before);
        reading.map(|reading| reading.unix_ms_at(now)).max().unwrap_or_default()
    }
}
