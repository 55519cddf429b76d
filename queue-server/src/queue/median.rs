//! Tracks how long recent reads took.

use std::time::Duration;

/// Number of answers that are remembered: enough for a steady median, few enough to follow a change
/// within moments.
const WINDOW_ANSWERS: usize = 64;
/// No read counts as slow below this time, because a hedge would cost more than waiting.
const MIN_HEDGE_DELAY: Duration = Duration::from_millis(50);

/// Service times of the most recent reads.
#[derive(Debug, Default)]
pub(super) struct ServiceTimes {
    recent: Vec<Duration>,
    next: usize,
    /// Twice the median, once it has been computed.
    slow: Option<Duration>,
}

impl ServiceTimes {
    pub(super) fn add(&mut self, took: Duration) {
        if self.recent.len() < WINDOW_ANSWERS {
            self.recent.push(took);
        } else {
            self.recent[self.next] = took;
        }
        self.next = (self.next + 1) % WINDOW_ANSWERS;
        self.slow = None;
    }

    /// Returns the time after which a read is offered to a second node.
    pub(super) fn slow(&mut self) -> Duration {
        *self.slow.get_or_insert_with(|| {
            let mut sorted = self.recent.clone();
            sorted.sort_unstable();
            let median = sorted.get(sorted.len() / 2).copied().unwrap_or_default();
            (median * 2).max(MIN_HEDGE_DELAY)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The limit is twice the median of the last 64 answers, and never less than 50 ms.
    #[test]
    fn follows_the_recent() {
        let mut times = ServiceTimes::default();
        assert_eq!(times.slow(), MIN_HEDGE_DELAY);
        for _ in 0..WINDOW_ANSWERS {
            times.add(Duration::from_millis(100));
        }
        assert_eq!(times.slow(), Duration::from_millis(200));
        for _ in 0..WINDOW_ANSWERS {
            times.add(Duration::from_millis(1));
        }
        assert_eq!(times.slow(), MIN_HEDGE_DELAY);
    }
}
