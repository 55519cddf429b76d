//! The backup jobs of a cluster, as `gossamer status`, the page and the metrics show them.

pub use gossamer_records::backup::*;
use gossamer_world::alerts::one_line;

use crate::health::connected_reports;
use crate::outage::best_informed;
use crate::v1::{BackupJob, BackupProgress, Description};

/// How a job fares.
#[derive(Clone, Copy, Debug)]
pub struct JobStatus<'a> {
    /// What the log says.
    pub job: &'a BackupJob,
    /// What its machine reports. `None` if that is not heard.
    pub progress: Option<&'a BackupProgress>,
    /// The time on the cluster's clock.
    pub now_ms: u64,
}

impl<'a> JobStatus<'a> {
    /// Returns the status of each job.
    pub fn all(description: &'a Description) -> Vec<Self> {
        let Some(best) = best_informed(description) else { return Vec::new() };
        let reported = || connected_reports(description).flat_map(|report| &report.backup_progress);
        let status = |job: &'a BackupJob| JobStatus {
            job,
            progress: reported().find(|progress| progress.id == job.id),
            now_ms: best.unix_ms,
        };
        best.backups.iter().flat_map(|backups| &backups.jobs).map(status).collect()
    }

    /// Whether two intervals have passed without a good backup.
    pub fn is_overdue(&self) -> bool {
        self.job.is_overdue(self.now_ms)
    }

    /// Whether a backup is being made.
    pub fn is_running(&self) -> bool {
        self.progress.is_some_and(|progress| progress.is_running)
    }

    /// The age of the last good backup.
    pub fn age_ms(&self) -> Option<u64> {
        self.job.succeeded_ms().map(|then| self.now_ms.saturating_sub(then))
    }

    /// That age in words, such as `3 h ago`.
    pub fn age(&self) -> String {
        match self.age_ms().map(|age| age / 1000) {
            None => "never".to_owned(),
            Some(seconds @ ..120) => format!("{seconds} s ago"),
            Some(seconds @ 120..7200) => format!("{} min ago", seconds / 60),
            Some(seconds @ 7200..172_800) => format!("{} h ago", seconds / 3600),
            Some(seconds) => format!("{} days ago", seconds / 86_400),
        }
    }

    /// What is wrong, if that is known.
    pub fn problem(&self) -> Option<String> {
        if self.progress.is_none() && self.is_overdue() {
            return Some(format!("its machine, {}, is not heard", one_line(self.job.machine())));
        }
        self.job.problem().map(one_line)
    }

    /// All of it, such as `far OVERDUE, 2 days ago: the target refuses the credentials`.
    pub fn line(&self) -> String {
        let overdue = if self.is_overdue() { "OVERDUE, " } else { "" };
        let running = if self.is_running() { ", running now" } else { "" };
        let problem = self.problem().map(|problem| format!(": {problem}")).unwrap_or_default();
        format!("{} {overdue}{}{running}{problem}", self.job.name, self.age())
    }
}
