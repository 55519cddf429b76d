//! Notes whether the reads and writes of clients succeed. A failure is only a reason to look closer: it may be the client's own fault.

use bytes::Bytes;
use gossamer_proto::task::stores_file;
use gossamer_proto::v1::{Code, Failure, PutOutcome, PutOutcomes, put_outcome};
use prost::Message;

use super::{Queue, Queues, Submission, TaskId};

/// How the tasks of one queue have ended.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Progress {
    /// Number of tasks that the cluster has carried out.
    pub(crate) succeeded: u64,
    /// Whether a task has failed or was abandoned since the last success.
    pub(crate) has_failed: bool,
}

/// The fields of an `Outcome` that can hold failures. Content and listings are skipped, not decoded.
#[derive(Message)]
struct Failures {
    #[prost(message, optional, tag = "15")]
    puts: Option<PutOutcomes>,
    #[prost(message, optional, tag = "32")]
    failure: Option<Failure>,
}

/// The failure in an encoded outcome. Several puts have failed only if all of them have.
pub(crate) fn failure_in(outcome: Bytes) -> Option<Failure> {
    let Failures { puts, failure } = Failures::decode(outcome).ok()?;
    let of_put = |put: PutOutcome| match put.kind? {
        put_outcome::Kind::Failure(failure) => Some(failure),
        put_outcome::Kind::Written(_) => None,
    };
    failure.or_else(|| puts?.outcomes.into_iter().map(of_put).collect::<Option<Vec<_>>>()?.pop())
}

/// Other tasks of the leader say nothing about writes: they may take minutes, or succeed without any disk.
fn counts(submission: &Submission) -> bool {
    submission.queue == Queue::Read || stores_file(&submission.task)
}

impl Queues {
    pub(crate) fn progress(&self, queue: Queue) -> Progress {
        self.progress[queue as usize]
    }

    /// The read or write that has been unanswered for longest.
    pub(crate) fn oldest(&self, queue: Queue) -> Option<TaskId> {
        let mut tasks = self.tasks.iter();
        tasks.find(|(_, task)| task.submission.queue == queue && counts(&task.submission)).map(|(id, _)| *id)
    }

    /// Notes the end of a task. It has no `outcome` if no node has answered.
    pub(super) fn note_end(&mut self, submission: &Submission, outcome: Option<&Bytes>) {
        if !counts(submission) {
            return;
        }
        let progress = &mut self.progress[submission.queue as usize];
        let Some(outcome) = outcome else {
            progress.has_failed = true;
            return;
        };
        match failure_in(outcome.clone()).map(|failure| failure.code()) {
            // The cluster has to work to give these answers.
            None | Some(Code::NotFound | Code::Condition | Code::Expired) => {
                *progress = Progress { succeeded: progress.succeeded + 1, has_failed: false };
            }
            Some(Code::Invalid | Code::Refused) => {}
            Some(_) => progress.has_failed = true,
        }
    }
}
