//! When a job is due. That follows from the log alone, so a run that was missed or interrupted is made up for after a restart.

use gossamer_proto::history::MINUTE_MS;
use gossamer_proto::v1::BackupJob;

/// How long a new job or a failed one waits, unless its interval is shorter.
const RETRY_MS: u64 = 10 * MINUTE_MS;

pub(super) fn is_due(job: &BackupJob, now_ms: u64) -> bool {
    // A time far ahead comes from a clock that was wrong, and must not stop the backups.
    let has_passed = |then_ms: u64, pause_ms| now_ms.abs_diff(then_ms) >= pause_ms;
    let tried_ms = job.failed.as_ref().map_or(job.added_ms, |run| run.unix_ms);
    job.is_requested()
        || job.every_ms().is_some_and(|every_ms| match job.succeeded_ms() {
            Some(then_ms) if job.failed.is_none() => has_passed(then_ms, every_ms),
            _ => has_passed(tried_ms, every_ms.min(RETRY_MS)),
        })
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{BackupPlan, BackupRun};

    use super::*;

    /// An hourly job, through its first run, a failure and a request.
    #[test]
    fn hourly() {
        let run =
            |index, minute| Some(BackupRun { index, unix_ms: minute * MINUTE_MS, ..BackupRun::default() });
        let next = |job: &BackupJob, from| (from..999).find(|minute| is_due(job, minute * MINUTE_MS));
        let plan = Some(BackupPlan { every_ms: 60 * MINUTE_MS, ..BackupPlan::default() });
        let mut job = BackupJob { plan, ..BackupJob::default() };
        assert_eq!(next(&job, 0), Some(10));
        job.succeeded = run(5, 100);
        assert_eq!((next(&job, 100), next(&job, 0)), (Some(160), Some(0)));
        job.failed = run(7, 160);
        assert_eq!(next(&job, 160), Some(170));
        assert!(!job.is_overdue(220 * MINUTE_MS) && job.is_overdue(221 * MINUTE_MS));
        (job.plan, job.requested) = (None, 7);
        assert_eq!(next(&job, 160), None);
        job.requested = 8;
        assert_eq!(next(&job, 160), Some(160));
    }
}
