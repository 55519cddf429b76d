//! What the threads of one operation share with its observer: progress, the limit of the rate, signs of life, and cancellation.

use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::{Duration, Instant};

use gossamer_proto::rate::Rate;
use parking_lot::Mutex;

use crate::Error;

/// Most bytes that are written in one step.
const MAX_STEP_BYTES: u64 = 256 << 10;

/// Observes and steers one operation. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct Meter {
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    done_bytes: u64,
    total_bytes: u64,
    rate: Option<Rate>,
    pending_calls: usize,
    heard: Option<Instant>,
    is_cancelled: bool,
}

impl Meter {
    /// A meter that limits how fast the target is written to.
    pub fn limited(bytes_per_second: Option<NonZeroU64>) -> Self {
        let state = State { rate: bytes_per_second.map(Rate::new), ..State::default() };
        Meter { state: Arc::new(Mutex::new(state)) }
    }

    /// Returns the bytes that are done, and their total. Both are 0 until the total is known.
    pub fn progress(&self) -> (u64, u64) {
        let state = self.state.lock();
        (state.done_bytes.min(state.total_bytes), state.total_bytes)
    }

    /// Returns for how long calls to the target have been waiting without any sign of life.
    pub fn silence(&self) -> Duration {
        let state = self.state.lock();
        state.heard.filter(|_| state.pending_calls > 0).map_or(Duration::ZERO, |heard| heard.elapsed())
    }

    /// Makes the operation fail at its next step.
    pub fn cancel(&self) {
        self.state.lock().is_cancelled = true;
    }

    pub(crate) fn check(&self) -> Result<(), Error> {
        if self.state.lock().is_cancelled { Err(Error::Stopped) } else { Ok(()) }
    }

    pub(crate) fn is_limited(&self) -> bool {
        self.state.lock().rate.is_some()
    }

    pub(crate) fn begin(&self, total_bytes: u64) {
        let mut state = self.state.lock();
        (state.done_bytes, state.total_bytes) = (0, total_bytes);
    }

    pub(crate) fn advance(&self, bytes: u64) {
        self.state.lock().done_bytes += bytes;
    }

    pub(crate) fn hear(&self) {
        self.state.lock().heard = Some(Instant::now());
    }

    /// Makes a call to the target, unless the operation was cancelled.
    pub(crate) fn call<T>(&self, call: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        self.check()?;
        self.hear();
        self.state.lock().pending_calls += 1;
        let result = call();
        self.hear();
        self.state.lock().pending_calls -= 1;
        result
    }

    pub(crate) fn step_bytes(&self) -> usize {
        self.state.lock().rate.map_or(MAX_STEP_BYTES, |rate| rate.step_bytes().min(MAX_STEP_BYTES)) as usize
    }

    /// Counts a step of a write, and returns how long it has to wait.
    pub(crate) fn step(&self, bytes: usize) -> Result<Duration, Error> {
        self.check()?;
        let (mut state, now) = (self.state.lock(), Instant::now());
        state.done_bytes += bytes as u64;
        state.heard = Some(now);
        let Some(rate) = &mut state.rate else { return Ok(Duration::ZERO) };
        let delay = rate.delay(now);
        rate.charge(now, bytes as u64);
        Ok(delay)
    }
}
