//! Measures how long a node's reads take, to detect slow nodes.

use tokio::time::{Duration, Instant};

/// Interval after which the measurement starts again, so that a slow node can show whether it has become faster.
const MEASUREMENT_PERIOD: Duration = Duration::from_secs(10);
/// Number of answers needed before a node is judged.
const MIN_ANSWERS: u32 = 8;
/// Answers faster than this never count as slow.
const MIN_SLOW_READ_TIME: Duration = Duration::from_millis(5);

/// Moving average of one node's answer times.
#[derive(Debug)]
pub(super) struct Pace {
    began: Instant,
    answers: u32,
    average: Duration,
}

impl Pace {
    pub(super) fn new(now: Instant) -> Self {
        Pace { began: now, answers: 0, average: Duration::ZERO }
    }

    /// Notes how long a read took. The average falls quickly and rises slowly, because a single read may have asked for more
    /// than others, or may have been the first after a pause.
    pub(super) fn note(&mut self, took: Duration, now: Instant) {
        if now.saturating_duration_since(self.began) >= MEASUREMENT_PERIOD {
            *self = Pace::new(now);
        }
        self.average = match self.answers {
            0 => took,
            _ if took < self.average => (self.average + took) / 2,
            _ => (self.average * 7 + took.min(self.average * 2 + MIN_SLOW_READ_TIME / 5)) / 8,
        };
        self.answers = self.answers.saturating_add(1);
    }

    /// Returns the average, if there were enough answers recently.
    pub(super) fn known(&self, now: Instant) -> Option<Duration> {
        let judged =
            self.answers >= MIN_ANSWERS && now.saturating_duration_since(self.began) < MEASUREMENT_PERIOD;
        judged.then_some(self.average)
    }

    /// Returns whether reads take several times as long as on the fastest node that could serve them.
    pub(super) fn is_slow(&self, quickest: Duration, now: Instant) -> bool {
        self.known(now).is_some_and(|average| average > MIN_SLOW_READ_TIME.max(quickest * 4))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// One slow answer in ten does not make a node slow, whatever its position. Eight slow answers out of eight do, until the measurement
    /// starts again.
    #[test]
    fn judges_by_many() {
        let now = Instant::now();
        for slow in 0..10 {
            let mut pace = Pace::new(now);
            (0..200).for_each(|n| {
                pace.note(if n % 10 == slow { 100 * MS } else { MS }, now);
                assert!(!pace.is_slow(MS, now), "answer {n}");
            });
        }
        let mut pace = Pace::new(now);
        (0..MIN_ANSWERS - 1).for_each(|_| pace.note(500 * MS, now));
        assert_eq!(pace.known(now), None);
        pace.note(500 * MS, now);
        assert!(pace.is_slow(100 * MS, now) && !pace.is_slow(200 * MS, now));
        let later = now + MEASUREMENT_PERIOD;
        assert_eq!(pace.known(later), None);
        pace.note(MS, later);
        assert_eq!(pace.known(later), None);
    }
}
