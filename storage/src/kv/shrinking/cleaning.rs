//! Notices that sled's own thread never finishes moving rows (ADR 173).
//!
//! sled 0.34 empties its last segment in use whenever it has filled one and half of the file is free. But it serves the segments that wait
//! for this from the first to the last. So it may never reach the end of the file, and move the same rows for ever, at 40 MB a second.

use std::time::{Duration, Instant};

use gossamer_records::limits::CATALOGUE_SEGMENT_BYTES;

/// sled cleans without end only a file that is at least half free.
pub(super) const MIN_ENDLESS_BLOAT: u64 = 2;
/// A shorter pause between two writes says nothing, because the file is recent anyway.
const MIN_PAUSE: Duration = Duration::from_secs(2);
/// sled's thread has nothing to do if it has not written for this long.
const REST_TIME: Duration = Duration::from_secs(1);
/// How long useful cleaning may take for each segment of the file. It needs a fifth of that.
const TIME_PER_SEGMENT: Duration = Duration::from_secs(1);

/// Measures for how long sled has written by itself without a rest.
#[derive(Default)]
pub(super) struct CleaningTime {
    /// The end of the last write or pause.
    counted_until: Option<Instant>,
    total: Duration,
    /// Rewrites in a row that have left the file half free. Each doubles the wait for the next.
    failures: u32,
}

impl CleaningTime {
    pub(super) fn note_write(&mut self, ended: Instant) {
        self.counted_until = Some(ended);
    }

    /// `file_age` is the time since sled has last modified its file.
    pub(super) fn note_pause(&mut self, now: Instant, file_age: Duration) {
        let pause = now - *self.counted_until.get_or_insert(now);
        if pause >= MIN_PAUSE {
            self.total = if file_age < REST_TIME { self.total + pause } else { Duration::ZERO };
            self.counted_until = Some(now);
        }
    }

    pub(super) fn is_endless(&self, file_bytes: u64) -> bool {
        let segments = file_bytes.div_ceil(CATALOGUE_SEGMENT_BYTES as u64);
        let useful = TIME_PER_SEGMENT.saturating_mul(segments.try_into().unwrap_or(u32::MAX));
        self.total > useful.saturating_mul(2_u32.saturating_pow(self.failures))
    }

    /// Starts over after a rewrite that has left a file of `bloat` times its rows.
    pub(super) fn note_rewrite(&mut self, bloat: u64) {
        let failures = if bloat < MIN_ENDLESS_BLOAT { 0 } else { self.failures + 1 };
        *self = CleaningTime { failures, ..CleaningTime::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE_BYTES: u64 = 50 * CATALOGUE_SEGMENT_BYTES as u64;

    /// Returns the second at which the cleaning counts as endless, if the catalogue writes at this interval.
    fn watch(write_interval: u64, find_file_age: impl Fn(u64) -> u64) -> Option<u64> {
        let began = Instant::now();
        let mut time = CleaningTime::default();
        (0..600).find(|second| {
            let now = began + Duration::from_secs(*second);
            time.note_pause(now, Duration::from_secs(find_file_age(*second)));
            if second.is_multiple_of(write_interval) {
                time.note_write(now);
            }
            time.is_endless(FILE_BYTES)
        })
    }

    #[test]
    fn only_cleaning_without_a_rest_is_endless() {
        assert_eq!(watch(1000, |_| 0), Some(52));
        assert_eq!(watch(30, |_| 0), Some(52), "writes do not hide it");
        assert_eq!(watch(1, |_| 0), None, "these are the catalogue's own writes");
        assert_eq!(watch(30, |second| (second % 30).saturating_sub(20)), None, "it ends before each write");
    }
}
