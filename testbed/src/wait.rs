//! Polls for what a test expects, and limits how many heavy tests run at a time.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Timeout for any wait in a test: far more than it should need, even on a busy machine.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Polls until the condition returns something; panics after [`WAIT_TIMEOUT`].
#[track_caller]
pub fn wait<T>(what: &str, mut condition: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(found) = condition() {
            return found;
        }
        assert!(began.elapsed() < WAIT_TIMEOUT, "waited {WAIT_TIMEOUT:?} for {what}");
        std::thread::sleep(Duration::from_millis(20));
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
