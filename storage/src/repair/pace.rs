//! Limits the size of a group to the bytes that arrive within [`TARGET_GROUP_TIME`]. On a slow link the groups stay small, so that none
//! takes long, and other traffic on the link is not delayed much.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use gossamer_records::limits::FETCH_BYTES;

/// Target time for the transfer of a group.
const TARGET_GROUP_TIME: Duration = Duration::from_millis(250);
/// Minimum number of bytes requested together: a tenth of a second on a link of 5 Mbit/s.
const MIN_GROUP_BYTES: usize = 64 << 10;

/// Size in bytes of a group of small chunks. Shared by all groups in progress.
pub(super) struct Pace(AtomicUsize);

impl Default for Pace {
    fn default() -> Self {
        Pace(AtomicUsize::new(MIN_GROUP_BYTES))
    }
}

impl Pace {
    /// Returns the size of the next group in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    /// Notes how many bytes arrived, and how long that took. Moves only halfway to the new value, so that a single group that was late for
    /// another reason changes little.
    pub(super) fn note(&self, bytes: usize, took: Duration) {
        let within = bytes as f64 * TARGET_GROUP_TIME.as_secs_f64() / took.as_secs_f64().max(1e-6);
        let next = (self.bytes() + (within as usize).min(FETCH_BYTES)) / 2;
        self.0.store(next.clamp(MIN_GROUP_BYTES, FETCH_BYTES), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size grows to the maximum on a fast link, and shrinks if little or nothing arrives.
    #[test]
    fn follows_the_link() {
        let pace = Pace::default();
        pace.note(MIN_GROUP_BYTES, TARGET_GROUP_TIME / 2);
        assert_eq!(pace.bytes(), MIN_GROUP_BYTES * 3 / 2, "halfway to twice as much");
        (0..30).for_each(|_| pace.note(pace.bytes(), Duration::from_millis(5)));
        assert!(pace.bytes() > FETCH_BYTES * 9 / 10);
        // A link of 5 Mbit/s, shared by three groups.
        (0..30).for_each(|_| pace.note(pace.bytes(), Duration::from_secs_f64(pace.bytes() as f64 / 200e3)));
        assert_eq!(pace.bytes(), MIN_GROUP_BYTES);
        pace.note(0, Duration::ZERO);
        assert_eq!(pace.bytes(), MIN_GROUP_BYTES);
    }
}
