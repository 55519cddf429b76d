//! Raft's times: how often a leader shows that it lives, and how long its followers wait for that.
//!
//! # Invariant
//! - All times keep the proportions of the defaults in [`limits`], so heartbeats always come well within an election timeout.
//!
//! # What it does not guarantee
//! - That the nodes of a cluster have the same times. If they differ, elections come sooner or later than expected; no data depends on it.

use std::ops::RangeInclusive;
use std::time::Duration;

use gossamer_proto::limits;

/// Raft's times, all derived from the longest election timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    election_max_ms: u64,
}

/// An election timeout outside of [`Timing::ELECTION_TIMEOUTS`].
#[derive(Debug, thiserror::Error)]
#[error("an election timeout has to be between {:?} and {:?}", Timing::ELECTION_TIMEOUTS.start(), Timing::ELECTION_TIMEOUTS.end())]
pub struct TimingError;

impl Timing {
    /// From the default up to a timeout with which an election still ends within [`limits::PROPOSE`].
    pub const ELECTION_TIMEOUTS: RangeInclusive<Duration> =
        Duration::from_millis(limits::ELECTION_MAX_MS)..=Duration::from_secs(2);

    /// The times for this longest election timeout.
    pub fn with_election_timeout(timeout: Duration) -> Result<Self, TimingError> {
        let timing = Timing { election_max_ms: timeout.as_millis() as u64 };
        Self::ELECTION_TIMEOUTS.contains(&timeout).then_some(timing).ok_or(TimingError)
    }

    /// Sets the times of `config`. A follower campaigns after the longest timeout plus a random one of the range.
    pub(super) fn apply_to(self, config: openraft::Config) -> openraft::Config {
        let scale = |default_ms: u64| default_ms * self.election_max_ms / limits::ELECTION_MAX_MS;
        openraft::Config {
            heartbeat_interval: scale(limits::HEARTBEAT_MS),
            election_timeout_min: scale(limits::ELECTION_MIN_MS),
            election_timeout_max: self.election_max_ms,
            ..config
        }
    }
}

impl Default for Timing {
    fn default() -> Self {
        Timing { election_max_ms: limits::ELECTION_MAX_MS }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_keep_their_proportions() {
        let derive_times = |timing: Timing| {
            let config = timing.apply_to(openraft::Config::default()).validate().unwrap();
            [config.heartbeat_interval, config.election_timeout_min, config.election_timeout_max]
        };
        let choose = |ms| Timing::with_election_timeout(Duration::from_millis(ms));
        assert_eq!(derive_times(Timing::default()), [50, 150, 250]);
        assert_eq!(derive_times(choose(2000).unwrap()), [400, 1200, 2000]);
        assert!(choose(249).is_err() && choose(2001).is_err());
    }
}
