//! The writer task: combines all waiting requests into one batch, and makes it durable with one fdatasync.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_world::Blocking;
use tokio::time::Instant;

use super::record::{Kind, Record};
use super::state::{Request, SharedLog};
use super::tail::Tail;

/// If nothing is written for this long, the writer starts to fill the segment with zeros for the next burst.
const IDLE_DELAY: Duration = Duration::from_secs(1);
/// Pause between two steps of filling the segment with zeros. A write that arrives meanwhile waits for at most one step. A new log is
/// filled without any pause until its first write, because a user who starts a cluster may want to store thousands of files at once.
const FILL_PAUSE: Duration = Duration::from_millis(50);
/// Longest time that the committed mark waits for a batch that can include it.
const MAX_MARK_DELAY: Duration = Duration::from_millis(100);

/// The next action of the writer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    /// Write all waiting requests.
    Write,
    /// Write all waiting requests, and the committed mark even if there are none.
    Mark,
    /// Fill a piece of the segment with zeros.
    Fill,
}

/// Runs until the log is closed or fails.
pub(super) async fn run(shared: Arc<SharedLog>, mut tail: Tail, blocking: Blocking) {
    let is_new = tail.checkpoint.next == 0;
    let (mut pause, mut fill_pause) =
        if is_new { (Duration::ZERO, Duration::ZERO) } else { (IDLE_DELAY, FILL_PAUSE) };
    let mut mark_at: Option<Instant> = None;
    loop {
        let next = tokio::select! {
            biased;
            () = shared.wake.notified() => Action::Write,
            () = tokio::time::sleep_until(mark_at.unwrap_or_else(Instant::now)), if mark_at.is_some() => Action::Mark,
            () = tokio::time::sleep(pause), if !tail.is_filled() => Action::Fill,
        };
        match next {
            Action::Write => {
                // Entries are committed soon after they were written. If the timer runs by then, their mark need not wake this task.
                shared.state().mark_is_timed = true;
                if shared.waits_for_mark() {
                    mark_at.get_or_insert_with(|| Instant::now() + MAX_MARK_DELAY);
                    continue;
                }
                (pause, fill_pause, mark_at) =
                    (IDLE_DELAY, FILL_PAUSE, Some(Instant::now() + MAX_MARK_DELAY));
            }
            Action::Mark => {
                mark_at = None;
                shared.state().mark_is_timed = false;
                if !shared.waits_for_mark() {
                    continue;
                }
            }
            Action::Fill => pause = fill_pause,
        }
        let state = shared.clone();
        let work = move || match next {
            Action::Write | Action::Mark => write_all(&state, tail, next == Action::Mark),
            Action::Fill => fill(&state, tail),
        };
        match blocking.run(work).await {
            Some(returned) => tail = returned,
            None => return,
        }
    }
}

/// Writes until no request is waiting. This stays on one thread, because the disk would be idle while control returns to the busy
/// runtime. Returns None if the log has ended.
fn write_all(shared: &SharedLog, mut tail: Tail, is_mark_due: bool) -> Option<Tail> {
    // Removing segments may have failed while the writer was idle.
    while shared.failure.borrow().is_none() {
        // On a full disk there may be no next segment, and only a request that a caller waits for justifies using up the current segment.
        let (batch, committed, closed) = take(shared, is_mark_due && tail.has_room_for_marks());
        let records: Vec<&Record> =
            batch.iter().flat_map(|request| &request.records).chain(&committed).collect();
        if records.is_empty() {
            if batch.is_empty() {
                return (!closed).then_some(tail);
            }
            finish(batch);
            continue;
        }
        let written = match tail.write(&records) {
            Ok(written) => written,
            Err(error) => {
                shared.fail(&error, batch);
                return None;
            }
        };
        let rolled = !written.rolled.is_empty();
        shared.written(&batch, written, &tail.checkpoint);
        finish(batch);
        // Done after the callbacks, because no caller waits for this. If there was no room for a spare file, the writer tries again when
        // space may have been freed.
        let freed = std::mem::take(&mut shared.state().freed);
        if (rolled || freed || tail.is_behind())
            && let Err(error) = tail.prepare_spare().and_then(|()| tail.write_ahead())
        {
            shared.fail(&error, Vec::new());
            return None;
        }
    }
    None
}

fn fill(shared: &SharedLog, mut tail: Tail) -> Option<Tail> {
    match tail.fill() {
        Ok(()) => Some(tail),
        Err(error) => {
            shared.fail(&error, Vec::new());
            None
        }
    }
}

/// Takes all waiting requests. The newest committed mark is written with them, when the log is closed, or when its timer has expired.
fn take(shared: &SharedLog, is_mark_due: bool) -> (Vec<Request>, Option<Record>, bool) {
    let mut state = shared.state();
    let batch: Vec<Request> = state.queue.drain(..).collect();
    let includes_mark =
        is_mark_due || state.closed || batch.iter().any(|request| !request.records.is_empty());
    let includes_mark = includes_mark && state.committed_waits;
    state.committed_waits &= !includes_mark;
    let committed = state.committed.clone().filter(|_| includes_mark);
    let record = |payload: Bytes| Record { kind: Kind::Committed, index: 0, payload };
    (batch, committed.map(record), state.closed)
}

fn finish(batch: Vec<Request>) {
    for request in batch {
        (request.done)(Ok(()));
    }
}
