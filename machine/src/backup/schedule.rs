//! When a job is due. That follows from the log and its time of day, so a run that was missed or interrupted is made up for after a restart.

use gossamer_backup::TimeOfDay;
use gossamer_proto::history::MINUTE_MS;
use gossamer_proto::v1::BackupJob;

/// How long a new job or a failed one waits, unless its interval is shorter.
const RETRY_MS: u64 = 10 * MINUTE_MS;

pub(super) fn is_due(job: &BackupJob, time: Option<&TimeOfDay>, now_ms: u64) -> bool {
    find_next_ms(job, time, now_ms).is_some_and(|next_ms| next_ms <= now_ms)
}

/// Returns when the next run is due, which may be in the past. `None`: only on request.
pub(super) fn find_next_ms(job: &BackupJob, time: Option<&TimeOfDay>, now_ms: u64) -> Option<u64> {
    if job.is_requested() {
        return Some(now_ms);
    }
    let every_ms = job.every_ms()?;
    // A time far ahead comes from a clock that was wrong, and must not stop the backups.
    let add_pause = |then_ms: u64, pause_ms: u64| {
        if then_ms.saturating_sub(now_ms) >= pause_ms { now_ms } else { then_ms.saturating_add(pause_ms) }
    };
    let Some(then_ms) = job.succeeded_ms().filter(|_| job.failed.is_none()) else {
        let tried_ms = job.failed.as_ref().map_or(job.added_ms, |run| run.unix_ms);
        return Some(add_pause(tried_ms, every_ms.min(RETRY_MS)));
    };
    if job.is_postdated(now_ms) {
        return Some(now_ms);
    }
    let at_time = time.and_then(|time| time.find_next(then_ms, every_ms));
    Some(at_time.unwrap_or_else(|| add_pause(then_ms, every_ms)))
}

#[cfg(test)]
mod tests {
    use gossamer_proto::history::DAY_MS;
    use gossamer_proto::input::date::read_rfc3339;
    use gossamer_proto::v1::{BackupPlan, BackupRun};

    use super::*;

    /// A late or requested run does not move the time of day, and neither does the night in which the clocks skip it.
    #[test]
    fn nightly() {
        let time = TimeOfDay { hour: 2, minute: 30, zone: Some("Europe/Berlin".to_owned()) };
        for (days, last, next) in [
            (1, "2027-01-04T01:30:00Z", "2027-01-05T01:30:00Z"),
            (1, "2027-01-04T15:00:00Z", "2027-01-05T01:30:00Z"),
            (1, "2027-01-05T01:00:00Z", "2027-01-05T01:30:00Z"),
            (7, "2027-01-04T01:31:00Z", "2027-01-11T01:30:00Z"),
            (1, "2027-03-27T01:30:00Z", "2027-03-28T01:30:00Z"),
            (1, "2027-03-28T01:30:00Z", "2027-03-29T00:30:00Z"),
            (1, "2027-10-31T00:30:00Z", "2027-11-01T01:30:00Z"),
        ] {
            let [unix_ms, next_ms] = [last, next].map(|text| read_rfc3339(text).unwrap());
            let job = BackupJob {
                plan: Some(BackupPlan { every_ms: days * DAY_MS, ..BackupPlan::default() }),
                succeeded: Some(BackupRun { unix_ms, ..BackupRun::default() }),
                ..BackupJob::default()
            };
            let due =
                [unix_ms - DAY_MS / 2, next_ms - 1, next_ms].map(|now_ms| is_due(&job, Some(&time), now_ms));
            assert_eq!(due, [true, false, true], "{last}");
        }
    }

    /// An hourly job, through its first run, a failure and a request.
    #[test]
    fn hourly() {
        let run =
            |index, minute| Some(BackupRun { index, unix_ms: minute * MINUTE_MS, ..BackupRun::default() });
        let next = |job: &BackupJob, from| (from..999).find(|minute| is_due(job, None, minute * MINUTE_MS));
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
