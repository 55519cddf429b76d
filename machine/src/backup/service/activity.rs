//! Long work on the targets of this machine. It goes on without the request that has begun it.
//!
//! # Invariants
//! - Of each kind, one runs at a time, because each takes about as much memory as a run.
//!
//! # What it does not guarantee
//! - A restart ends the work, and forgets its result.

use std::sync::Arc;

use gossamer_proto::report::backup::{ID_BYTES, MAX_JOBS};
use gossamer_proto::v1::BackupActivity;
use gossamer_world::World;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::error::RequestError;

/// Maximum number of lines in the details of an outcome.
const MAX_DETAILS: usize = 20;

/// The last activity of one kind for each job. Only the last in the list may be running.
pub(super) struct Activities {
    all: Arc<Mutex<Vec<Activity>>>,
    shutdown: CancellationToken,
}

/// What is being done.
pub(super) struct Task {
    pub(super) job: [u8; ID_BYTES],
    /// The name that it is about, if any.
    pub(super) subject: String,
    /// Returns the bytes that are done, and their total.
    pub(super) read_progress: Box<dyn Fn() -> (u64, u64) + Send>,
}

/// How an activity has ended.
#[derive(Clone, Default)]
pub(super) struct Outcome {
    pub(super) has_failed: bool,
    /// It names no stored file.
    pub(super) summary: String,
    pub(super) details: Vec<String>,
}

struct Activity {
    task: Task,
    stop: CancellationToken,
    /// With the time.
    ended: Option<(u64, Outcome)>,
}

impl Outcome {
    pub(super) fn failure(why: impl std::fmt::Display) -> Self {
        Outcome { has_failed: true, summary: why.to_string(), details: Vec::new() }
    }

    /// Keeps the first lines, and counts the others.
    pub(super) fn with_details(self, mut lines: impl Iterator<Item = String>) -> Self {
        let mut details = Vec::from_iter(lines.by_ref().take(MAX_DETAILS));
        let more = lines.count();
        if more > 0 {
            details.push(format!("and {more} more"));
        }
        Outcome { details, ..self }
    }
}

impl Activities {
    pub(super) fn new(shutdown: CancellationToken) -> Self {
        Activities { all: Arc::default(), shutdown }
    }

    /// Spawns `work`, which is dropped when it is stopped. `busy` is the refusal if another activity runs.
    pub(super) fn begin(
        &self,
        task: Task,
        busy: &'static str,
        work: impl Future<Output = Outcome> + Send + 'static,
    ) -> Result<(), RequestError> {
        let mut all = self.all.lock();
        if all.last().is_some_and(|last| last.ended.is_none()) {
            return Err(RequestError::Busy(busy));
        }
        all.retain(|former| former.task.job != task.job);
        if all.len() >= MAX_JOBS {
            all.remove(0);
        }
        let stop = self.shutdown.child_token();
        all.push(Activity { task, stop: stop.clone(), ended: None });
        // A task of its own, so that even a panic ends the activity.
        let working = AbortOnDropHandle::new(tokio::spawn(work));
        let shared = self.all.clone();
        tokio::spawn(async move {
            let outcome = match stop.run_until_cancelled(working).await {
                Some(Ok(outcome)) => outcome,
                Some(Err(_)) => Outcome::failure(RequestError::Crashed),
                None => Outcome::failure("it was stopped before its end"),
            };
            if let Some(activity) = shared.lock().last_mut() {
                activity.ended = Some((World::real().clock.unix_ms(), outcome));
            }
        });
        Ok(())
    }

    pub(super) fn stop(&self, job: &[u8]) {
        if let Some(activity) = self.all.lock().iter().find(|activity| activity.task.job == job) {
            activity.stop.cancel();
        }
    }

    pub(super) fn describe(&self, job: &[u8]) -> Option<BackupActivity> {
        let all = self.all.lock();
        let activity = all.iter().find(|activity| activity.task.job == job)?;
        let (done_bytes, total_bytes) = (activity.task.read_progress)();
        let (ended_ms, Outcome { has_failed, summary, details }) = activity.ended.clone().unwrap_or_default();
        let subject = activity.task.subject.clone();
        Some(BackupActivity { subject, ended_ms, done_bytes, total_bytes, has_failed, summary, details })
    }
}
