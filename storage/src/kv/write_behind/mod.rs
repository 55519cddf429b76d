//! Keeps writes in memory for a while and passes many of them to the store at once. Each write to the store adds a run that has to be
//! merged ([`super::runs`]), and work that is put off until a busy phase is over delays no request.
//!
//! After a kill the store contains a prefix of the batches, as [`Backend`] demands: batches are written in order, and those
//! written together are written atomically.

mod recent;
#[cfg(test)]
mod tests;

use std::iter;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use bytes::Bytes;
use gossamer_records::budget::Budget;
use gossamer_records::limits::STOP;
use gossamer_world::cgroup::memory_limit;
use parking_lot::{Condvar, Mutex, MutexGuard, RwLock};

use self::recent::PendingWrites;
use super::backend::{Backend, BackendError, Batch, FrozenRows, PROGRESS_KEY};
use super::gaps::{Gaps, MIN_GAP_TOMBSTONES};
use super::newest_rows::NewestRows;
use super::overlay;
use super::packed::Packed;

/// Writes are buffered in memory until none has arrived for this long, unless there are many: the processor time that the store needs for
/// them should not slow down current reads and writes.
const IDLE_DELAY: Duration = Duration::from_secs(3);
/// Longest time that writes are buffered before the first are passed on. A node that is killed applies them again, which takes a
/// fraction of this time.
const MAX_BUFFER_TIME: Duration = Duration::from_secs(30);
/// Number of bytes written to the store together, unless a single batch is larger. The larger the groups are, the fewer runs the store has
/// to merge ([`super::runs`]). The thread needs a few dozen milliseconds for a group.
const GROUP_BYTES: usize = 4 << 20;
/// Number of batches that are dropped from memory at once. Readers and writers wait for that long.
const DROP_STEP_BATCHES: usize = 16;
/// After each group, the thread rests this many times as long as it worked, unless there are many writes: concurrent reads need
/// the processor.
const REST_FACTOR: u32 = 9;
/// If one scan has to skip this many buffered removals, the writes are passed on at once. The store below can get rid of them.
const MAX_SKIPPED_REMOVALS: usize = 4096;

/// A backend that buffers the writes to a slower one.
pub struct WriteBehind {
    shared: Arc<WriteBuffer>,
    writer: Option<JoinHandle<()>>,
}

struct WriteBuffer {
    below: Arc<dyn Backend>,
    state: Mutex<BufferState>,
    /// Signals that there is room again, that there are many writes, or that the thread must end.
    moved: Condvar,
    /// Held while batches are passed to the store.
    passing: Mutex<()>,
    /// Locked for reading while a page of the store is merged with recent rows, and for writing while recent rows are dropped.
    /// Without this lock, a scan could miss a row both in the store and in memory.
    pages: RwLock<()>,
}

#[derive(Default)]
struct BufferState {
    recent: PendingWrites,
    /// Writers wait while `recent` has more bytes than this.
    max_bytes: usize,
    /// Where buffered removals hide many rows of the store.
    gaps: Gaps,
    /// The value of [`PROGRESS_KEY`] in the store.
    settled: Option<Bytes>,
    /// Whether batches are being passed to the store.
    is_writing_back: bool,
    /// The batches before this number slow scans down.
    hurried_upto: u64,
    /// Number of flushes that are under way. They go before tidying.
    flushing: usize,
    is_tidying_over: bool,
    failed: Option<String>,
    /// Whether the thread has to end.
    must_end: bool,
    /// Whether the thread has ended.
    has_ended: bool,
}

impl WriteBehind {
    /// Starts the thread that passes writes to the store.
    pub fn new(below: Arc<dyn Backend>) -> Result<Self, BackendError> {
        let max_bytes = Budget::within(memory_limit()).write_behind_bytes;
        let state = BufferState { max_bytes, settled: below.get(&PROGRESS_KEY)?, ..BufferState::default() };
        let shared = Arc::new(WriteBuffer {
            below,
            state: Mutex::new(state),
            moved: Condvar::new(),
            passing: Mutex::default(),
            pages: RwLock::default(),
        });
        let writing = shared.clone();
        let writer = std::thread::Builder::new().name("write-behind".to_owned()).spawn(move || writing.run());
        let writer = writer.map_err(|error| BackendError::Store(error.to_string()))?;
        Ok(WriteBehind { shared, writer: Some(writer) })
    }
}

impl Drop for WriteBehind {
    /// Discards all waiting writes, as a kill would.
    fn drop(&mut self) {
        self.shared.state.lock().must_end = true;
        self.shared.moved.notify_all();
        let mut state = self.shared.state.lock();
        self.shared.moved.wait_while_for(&mut state, |state| !state.has_ended, STOP);
        let is_finished = state.has_ended;
        drop(state);
        // When this returns, the thread must have released the store. If the store hangs, the thread cannot be joined.
        if let Some(writer) = self.writer.take().filter(|_| is_finished) {
            let _ = writer.join();
        }
    }
}

/// Marks the thread as ended, even if the store panicked.
struct ExitGuard<'a>(&'a WriteBuffer);

impl Drop for ExitGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.has_ended = true;
        if std::thread::panicking() {
            state.failed = Some("it panicked".to_owned());
        }
        self.0.moved.notify_all();
    }
}

impl WriteBuffer {
    fn run(&self) {
        let _exit_guard = ExitGuard(self);
        loop {
            let state = self.gather_until_quiet();
            let (upto, must_end) = (state.recent.written(), state.must_end);
            drop(state);
            // The error is stored, and the next write returns it.
            if must_end || self.write_back_with_pauses(upto).is_err() {
                return;
            }
            let began = Instant::now();
            let no_write_waits = || self.state.lock().recent.written() == upto;
            while (began.elapsed() < IDLE_DELAY || no_write_waits()) && self.tidy() {}
        }
    }

    /// Lets the store tidy up a little, unless there is something more urgent. Returns whether it did.
    fn tidy(&self) -> bool {
        let _passing = self.passing.lock();
        let mut state = self.state.lock();
        let is_busy = state.is_urgent() || state.recent.bytes() >= GROUP_BYTES;
        if is_busy || state.is_tidying_over || state.flushing > 0 {
            return false;
        }
        state.is_writing_back = true;
        drop(state);
        let outcome = self.below.tidy();
        let mut state = self.state.lock();
        state.is_writing_back = false;
        outcome.unwrap_or_else(|error| {
            state.failed = Some(error.to_string());
            self.moved.notify_all();
            false
        })
    }

    /// Waits for the end of a burst of writes, unless there are many rows or the thread has to end.
    fn gather_until_quiet(&self) -> MutexGuard<'_, BufferState> {
        let (began, mut written) = (Instant::now(), self.state.lock().recent.written());
        loop {
            let state = self.gather(IDLE_DELAY);
            let goes_on = state.recent.written() > written && began.elapsed() < MAX_BUFFER_TIME;
            if !goes_on || state.is_urgent() {
                return state;
            }
            written = state.recent.written();
        }
    }

    /// Waits for `time`, unless there are many rows or the thread has to end.
    fn gather(&self, time: Duration) -> MutexGuard<'_, BufferState> {
        let few = |state: &mut BufferState| !state.is_urgent();
        let mut state = self.state.lock();
        self.moved.wait_while_for(&mut state, few, time);
        state
    }

    /// Passes writes on with pauses in between, which leave most of the time to other tasks. There are no pauses if there are many rows.
    fn write_back_with_pauses(&self, upto: u64) -> Result<(), BackendError> {
        loop {
            let began = Instant::now();
            if !self.write_back_some(upto, GROUP_BYTES)? {
                return Ok(());
            }
            // Bounded, because the process may have been suspended for an hour meanwhile.
            if self.gather((began.elapsed() * REST_FACTOR).min(IDLE_DELAY)).must_end {
                return Ok(());
            }
        }
    }

    /// Returns once everything written before the call is in the store.
    fn write_back(&self) -> Result<(), BackendError> {
        let upto = self.state.lock().recent.written();
        // All batches go in one write, because the store merges runs in each write, and a stopping node has little time.
        while self.write_back_some(upto, usize::MAX)? {}
        Ok(())
    }

    /// Passes the oldest waiting batches to the store, with at most `most` bytes but at least one batch. Returns false if all batches up to
    /// `upto` were already in the store.
    fn write_back_some(&self, upto: u64, most: usize) -> Result<bool, BackendError> {
        let _passing = self.passing.lock();
        let mut state = self.state.lock();
        state.check()?;
        if state.recent.below() >= upto {
            return Ok(false);
        }
        let oldest = state.recent.oldest(most);
        state.is_writing_back = true;
        drop(state);
        let batches = oldest.len();
        let rows: Batch = NewestRows::of(oldest, |_| true).collect();
        let progress = rows.iter().find(|(key, _)| *key == PROGRESS_KEY).map(|(_, value)| value.clone());
        let outcome = self.below.write(rows);
        if outcome.is_ok() {
            self.forget(batches);
        }
        let mut state = self.state.lock();
        state.is_writing_back = false;
        match outcome {
            Ok(()) => {
                // Copied, because the value is a slice of its batch.
                let copied = |value: Option<Bytes>| value.map(|value| Bytes::copy_from_slice(&value));
                state.settled = progress.map_or_else(|| state.settled.take(), copied);
            }
            Err(error) => state.failed = Some(error.to_string()),
        }
        self.moved.notify_all();
        Ok(true)
    }

    /// Drops the oldest batches, which are in the store now.
    fn forget(&self, mut batches: usize) {
        while batches > 0 {
            let some = batches.min(DROP_STEP_BATCHES);
            let _no_page = self.pages.write();
            let mut state = self.state.lock();
            state.recent.forget(some);
            if state.recent.bytes() == 0 {
                state.gaps = Gaps::default();
            }
            batches -= some;
        }
    }
}

impl BufferState {
    /// Whether the thread must not wait.
    fn is_urgent(&self) -> bool {
        self.must_end || self.is_nearly_full() || self.recent.below() < self.hurried_upto
    }

    /// Whether there are so many writes that they are passed on at once.
    fn is_nearly_full(&self) -> bool {
        self.recent.bytes() >= self.max_bytes / 4 * 3
    }

    fn check(&self) -> Result<(), BackendError> {
        self.failed.as_ref().map_or(Ok(()), |why| Err(BackendError::Store(why.clone())))
    }
}

impl Backend for WriteBehind {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        if let Some(value) = self.shared.state.lock().recent.get(key) {
            return Ok(value);
        }
        // A row that was just dropped from memory is in the store by now.
        self.shared.below.get(key)
    }

    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        let packed = Packed::new(&batch);
        let full = |state: &mut BufferState| state.recent.bytes() > state.max_bytes && state.failed.is_none();
        let mut state = self.shared.state.lock();
        self.shared.moved.wait_while(&mut state, full);
        state.check()?;
        state.recent.add(packed);
        state.gaps.forget_around(batch.iter().filter(|(_, value)| value.is_some()).map(|(key, _)| key));
        if state.is_nearly_full() {
            self.shared.moved.notify_all();
        }
        Ok(())
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError> {
        let mut removals = 0;
        overlay::scan(from, to, limit, |from, asked| {
            let _nothing_goes = self.shared.pages.read();
            let page = self.shared.below.scan(from, to, asked)?;
            let end = overlay::page_end(&page, asked, to);
            let mut state = self.shared.state.lock();
            let writes =
                state.recent.range(from, &end).inspect(|(_, value)| removals += usize::from(value.is_none()));
            let rows = overlay::merged(page, asked, writes);
            let first = rows.first().map_or(&end, |(key, _)| key);
            if removals >= MIN_GAP_TOMBSTONES && *from < first[..] {
                state.gaps.note(Bytes::copy_from_slice(from), first.clone());
            }
            if removals >= MAX_SKIPPED_REMOVALS {
                (removals, state.hurried_upto) = (0, state.recent.written());
                self.shared.moved.notify_all();
            }
            let next = state.gaps.end_of(&end).unwrap_or(end);
            Ok((rows, next))
        })
    }

    fn freeze(&self, from: &'static [u8], to: &'static [u8]) -> Result<FrozenRows<'_>, BackendError> {
        // Taken first: a batch that is dropped from memory meanwhile is then seen twice, instead of never.
        let waiting = self.shared.state.lock().recent.oldest(usize::MAX);
        // Sorted when the first row is read, because writers wait during this call.
        let writes = iter::once_with(move || NewestRows::of(waiting, |key| (from..to).contains(&key)));
        Ok(overlay::frozen(self.shared.below.freeze(from, to)?, writes.flatten()))
    }

    fn stop_tidying(&self) {
        self.shared.state.lock().is_tidying_over = true;
    }

    fn row_bytes(&self) -> Option<u64> {
        let waiting = self.shared.state.lock().recent.bytes() as u64;
        Some(waiting + self.shared.below.row_bytes()?)
    }

    fn flush(&self) -> Result<(), BackendError> {
        self.shared.state.lock().flushing += 1;
        let written = self.shared.write_back();
        self.shared.state.lock().flushing -= 1;
        written?;
        self.shared.below.flush()
    }

    fn settled(&self) -> Result<Option<Bytes>, BackendError> {
        Ok(self.shared.state.lock().settled.clone())
    }

    fn write_activity(&self) -> Option<u64> {
        let state = self.shared.state.lock();
        state
            .is_writing_back
            .then(|| state.recent.below() + self.shared.below.write_activity().unwrap_or_default())
    }
}
