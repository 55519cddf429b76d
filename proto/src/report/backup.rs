//! The backup jobs of a cluster, as `gossamer status`, the page and the metrics show them.
//!
//! # Invariants
//! - A job is good only while nothing is known against it, and every problem says what to do.
//!
//! # What it does not guarantee
//! - Damage in a target stays unknown until a run or a check reads it.

pub use gossamer_records::backup::*;
use gossamer_world::alerts::one_line;

use crate::health::connected_reports;
use crate::report::machine_names::MachineNames;
use crate::report::outage::{best_informed, replicas};
use crate::v1::{AbsentDisk, BackupJob, BackupProgress, Description};

/// The file of a new job is written after its log entry. Within this time, nobody misses it.
const INSTALL_MS: u64 = 5000;
/// How long one of the disks that take turns may stay away. It allows for a swap every month.
const MAX_ABSENCE_MS: u64 = 35 * crate::history::DAY_MS;

/// What the cluster hears of the machine that runs a job.
#[derive(Clone, Copy, Debug)]
pub enum Attendance<'a> {
    /// It reports this.
    Heard(&'a BackupProgress),
    /// Nothing, but it may come back.
    Silent,
    /// It was removed from the cluster, or has lost the job's file. No further backup is made.
    Gone,
}

/// How a job fares.
#[derive(Clone, Copy, Debug)]
pub struct JobStatus<'a> {
    /// What the log says.
    pub job: &'a BackupJob,
    /// What its machine says.
    pub attendance: Attendance<'a>,
    /// The time on the cluster's clock.
    pub now_ms: u64,
}

/// Why the backups of a job cannot be relied on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// No machine has the job.
    Abandoned,
    /// Two intervals have passed without a complete backup.
    Overdue,
    /// The last run made no backup.
    Failed,
    /// The last backup lacks files.
    Incomplete,
    /// The last backup is dated in the future.
    Postdated,
    /// The last run has warned of something, such as a target on the cluster's own disk.
    Doubtful,
}

impl<'a> JobStatus<'a> {
    /// Returns the status of each job.
    pub fn all(description: &'a Description) -> Vec<Self> {
        let Some(best) = best_informed(description) else { return Vec::new() };
        let Some(backups) = &best.backups else { return Vec::new() };
        let far = best.far_replicas.iter().map(|replica| replica.id).collect();
        let members = [replicas(description), best.voters.clone(), far].concat();
        let names = MachineNames::of(description);
        let far = || description.far.iter().filter(|node| node.connected).flat_map(|node| &node.report);
        let reports =
            || connected_reports(description).chain(far()).filter(|report| members.contains(&report.id));
        let status = |job: &'a BackupJob| {
            let may_have_job = |member: &u64| {
                names.get(*member).is_none_or(|name| one_line(job.machine()).starts_with(name))
                    && !reports()
                        .any(|report| report.id == *member && report.lacked_backups.contains(&job.id))
            };
            let attendance =
                match reports().flat_map(|report| &report.backup_progress).find(|it| it.id == job.id) {
                    Some(progress) => Attendance::Heard(progress),
                    None if best.unix_ms.abs_diff(job.added_ms) < INSTALL_MS => Attendance::Silent,
                    None if members.iter().any(may_have_job) => Attendance::Silent,
                    None => Attendance::Gone,
                };
            JobStatus { job, attendance, now_ms: best.unix_ms }
        };
        backups.jobs.iter().map(status).collect()
    }

    /// Returns the status of a job that was just read from the log. `reported` may be a heartbeat behind, and not know the job yet.
    pub fn find(job: &'a BackupJob, reported: &[JobStatus<'a>], now_ms: u64) -> Self {
        match reported.iter().find(|status| status.job.id == job.id) {
            Some(status) => JobStatus { job, ..*status },
            None => JobStatus { job, attendance: Attendance::Silent, now_ms },
        }
    }

    /// Whether two intervals have passed without a complete backup.
    pub fn is_overdue(&self) -> bool {
        self.job.is_overdue(self.now_ms)
    }

    /// The disks that take turns, but have not come back. A rare job gives each of them two of its turns.
    pub fn list_overdue_disks(&self) -> Vec<AbsentDisk> {
        let Attendance::Heard(progress) = self.attendance else { return Vec::new() };
        let turns = 2 * (progress.absent_disks.len() as u64 + 1);
        let limit_ms = self.job.every_ms().unwrap_or(0).saturating_mul(turns).max(MAX_ABSENCE_MS);
        let is_overdue = |disk: &AbsentDisk| self.now_ms.saturating_sub(disk.written_ms) > limit_ms;
        progress.absent_disks.iter().copied().filter(is_overdue).collect()
    }

    /// Whether a backup is being made.
    pub fn is_running(&self) -> bool {
        matches!(self.attendance, Attendance::Heard(progress) if progress.is_running)
    }

    /// Whether there is a backup, and nothing is known against it or its job.
    pub fn is_good(&self) -> bool {
        self.good_ms().is_some() && self.fault().is_none()
    }

    /// The time of the last complete backup, unless its date is wrong.
    pub fn good_ms(&self) -> Option<u64> {
        self.job.complete_ms().filter(|_| !self.job.is_postdated(self.now_ms))
    }

    /// The age of that backup.
    pub fn age_ms(&self) -> Option<u64> {
        self.good_ms().map(|then| self.now_ms.saturating_sub(then))
    }

    /// That age in words, such as `3 h ago`.
    pub fn age(&self) -> String {
        match self.age_ms().map(|age| age / 1000) {
            None if self.job.succeeded.is_some() => "no good one".to_owned(),
            None => "never".to_owned(),
            Some(seconds @ ..120) => format!("{seconds} s ago"),
            Some(seconds @ 120..7200) => format!("{} min ago", seconds / 60),
            Some(seconds @ 7200..172_800) => format!("{} h ago", seconds / 3600),
            Some(seconds) => format!("{} days ago", seconds / 86_400),
        }
    }

    /// The gravest fault.
    pub fn fault(&self) -> Option<Fault> {
        let faults = [
            (Fault::Abandoned, matches!(self.attendance, Attendance::Gone)),
            (Fault::Overdue, self.is_overdue()),
            (Fault::Failed, self.job.failed.is_some()),
            (Fault::Incomplete, self.job.succeeded.as_ref().is_some_and(|run| run.lost_files > 0)),
            (Fault::Postdated, self.job.is_postdated(self.now_ms)),
            (Fault::Doubtful, self.job.problem().is_some()),
        ];
        faults.into_iter().find_map(|(fault, applies)| applies.then_some(fault))
    }

    /// What is wrong and what to do, if that is known.
    pub fn problem(&self) -> Option<String> {
        let (name, machine) = (&self.job.name, one_line(self.job.machine()));
        let replace = format!(
            "`gossamer backup rm {name}`, and then `gossamer backup add {name} TARGET --key-file FILE` on a machine of the cluster"
        );
        match (self.fault()?, self.attendance) {
            (Fault::Abandoned, _) => {
                Some(format!("its machine, {machine}, was removed or has lost the job's file: {replace}"))
            }
            (Fault::Overdue, Attendance::Silent) => {
                Some(format!("its machine, {machine}, is unreachable: start it, or {replace}"))
            }
            (Fault::Postdated, _) => Some(format!(
                "the last backup is dated in the future: correct the clocks, including on {machine}, and run `gossamer backup run {name}`"
            )),
            _ => self.job.problem().map(one_line),
        }
    }

    /// All of it, such as `far OVERDUE, 2 days ago: the target refuses the credentials`.
    pub fn line(&self) -> String {
        let fault = match self.fault() {
            _ if self.is_overdue() => "OVERDUE, ",
            Some(Fault::Abandoned) => "ABANDONED, ",
            Some(Fault::Incomplete) => "INCOMPLETE, ",
            _ => "",
        };
        let running = if self.is_running() { ", running now" } else { "" };
        let problem = self.problem().map(|problem| format!(": {problem}")).unwrap_or_default();
        format!("{} {fault}{}{running}{problem}", self.job.name, self.age())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::DAY_MS;
    use crate::v1::{BackupPlan, BackupRun, Backups, NodeReport, NodeState};

    const NOW_MS: u64 = 100 * DAY_MS;

    /// Judges a daily job of `pc2`, after `change` to its last run and to the reports of `pc1` and `pc2`.
    fn judge(change: impl FnOnce(&mut BackupRun, &mut [NodeState; 2])) -> (Option<Fault>, Option<u64>) {
        let mut run = BackupRun { unix_ms: NOW_MS - 7, ..BackupRun::default() };
        let mut nodes = [1, 2].map(|id| {
            let host_name = format!("pc{id}");
            let backup_progress = Vec::from_iter((id == 2).then(BackupProgress::default));
            let report = NodeReport {
                id,
                voters: vec![1],
                host_name,
                backup_progress,
                unix_ms: NOW_MS,
                ..Default::default()
            };
            NodeState { report: Some(NodeReport { replicas: vec![2], ..report }), age_ms: 0, connected: true }
        });
        change(&mut run, &mut nodes);
        let plan = Some(BackupPlan { machine: "pc2".to_owned(), every_ms: DAY_MS });
        let jobs = vec![BackupJob { plan, succeeded: Some(run), ..BackupJob::default() }];
        report(&mut nodes[0]).backups = Some(Backups { jobs, ..Backups::default() });
        let description = Description { nodes: nodes.into(), ..Description::default() };
        let status = JobStatus::all(&description)[0];
        assert_eq!(status.is_good(), status.fault().is_none());
        (status.fault(), status.age_ms())
    }

    fn report(node: &mut NodeState) -> &mut NodeReport {
        node.report.as_mut().unwrap()
    }

    #[test]
    fn only_a_complete_backup_with_a_right_date_has_an_age() {
        assert_eq!(judge(|_, _| {}), (None, Some(7)));
        assert_eq!(judge(|run, _| run.unix_ms += DAY_MS), (Some(Fault::Postdated), None));
        let incomplete = |age_ms| judge(|run, _| (run.lost_files, run.complete_ms) = (1, NOW_MS - age_ms));
        assert_eq!(incomplete(DAY_MS), (Some(Fault::Incomplete), Some(DAY_MS)));
        assert_eq!(incomplete(3 * DAY_MS), (Some(Fault::Overdue), Some(3 * DAY_MS)));
    }

    /// A machine that is silent, or has not looked for the file yet, may still have the job.
    #[test]
    fn abandoned_long_before_it_is_overdue() {
        assert_eq!(judge(|_, nodes| nodes[1].connected = false).0, None);
        assert_eq!(judge(|_, nodes| report(&mut nodes[1]).backup_progress.clear()).0, None);
        assert_eq!(judge(|_, nodes| report(&mut nodes[0]).replicas.clear()).0, Some(Fault::Abandoned));
        let lose_file = |_: &mut BackupRun, nodes: &mut [NodeState; 2]| {
            let report = report(&mut nodes[1]);
            report.lacked_backups = report.backup_progress.drain(..).map(|progress| progress.id).collect();
        };
        assert_eq!(judge(lose_file).0, Some(Fault::Abandoned));
    }
}
