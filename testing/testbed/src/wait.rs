//! Polls for what a test expects, and limits how many heavy tests run at a time.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Timeout for any wait in a test: far more than it should need, even on a busy machine.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The shortest pause between two polls.
const SHORT_PAUSE: Duration = Duration::from_millis(20);
/// The longest pause between two polls of [`wait_lasting`].
const LONG_PAUSE: Duration = Duration::from_millis(250);

/// Polls until the condition returns something; panics after [`WAIT_TIMEOUT`].
#[track_caller]
pub fn wait<T>(what: &str, condition: impl FnMut() -> Option<T>) -> T {
    poll(what, SHORT_PAUSE, condition)
}

/// Polls like [`wait`], but less often the longer it takes. For conditions that start a process, and that stay true once they are. It is
/// not for a moment that the test has to catch.
#[track_caller]
pub fn wait_lasting<T>(what: &str, condition: impl FnMut() -> Option<T>) -> T {
    poll(what, LONG_PAUSE, condition)
}

/// Polls with pauses of a quarter of the time so far, from [`SHORT_PAUSE`] up to `longest_pause`.
#[track_caller]
fn poll<T>(what: &str, longest_pause: Duration, mut condition: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(found) = condition() {
            return found;
        }
        assert!(began.elapsed() < WAIT_TIMEOUT, "waited {WAIT_TIMEOUT:?} for {what}");
        std::thread::sleep((began.elapsed() / 4).clamp(SHORT_PAUSE, longest_pause));
    }
}

/// Maximum number of tests in this process that hold a [`Turn`] at the same time. More would slow each other down.
const MAX_TURNS: usize = 2;

static TURNS_TAKEN: Mutex<usize> = Mutex::new(0);
static TURN_RETURNED: Condvar = Condvar::new();

/// A permit to start many processes. Dropping it passes it on to the next test.
#[derive(Debug)]
pub struct Turn(());

/// Waits for a [`Turn`].
pub fn turn() -> Turn {
    let taken = TURNS_TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
    let mut taken =
        TURN_RETURNED.wait_while(taken, |taken| *taken == MAX_TURNS).unwrap_or_else(PoisonError::into_inner);
    *taken += 1;
    Turn(())
}

impl Drop for Turn {
    fn drop(&mut self) {
        *TURNS_TAKEN.lock().unwrap_or_else(PoisonError::into_inner) -= 1;
        TURN_RETURNED.notify_one();
    }
}
