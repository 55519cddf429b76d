//! Warnings about backups that fail or are overdue, and about a restore that nobody has confirmed.

use super::{About, Concern};
use crate::backup::JobStatus;
use crate::v1::{Backups, Description, NodeReport};

pub(super) fn all(description: &Description, best: &NodeReport) -> Vec<Concern> {
    let mut concerns: Vec<_> = JobStatus::all(description).iter().filter_map(of_job).collect();
    if best.backups.as_ref().is_some_and(Backups::is_expiry_paused) {
        let next = "lifecycle rules and the expiry of snapshots wait for `gossamer backup resume`";
        concerns.push(Concern::warning(About::Backup, "restored from a backup", next));
    }
    concerns
}

fn of_job(status: &JobStatus<'_>) -> Option<Concern> {
    let (name, problem) = (&status.job.name, status.problem());
    let what = match &problem {
        _ if status.is_overdue() => "is overdue",
        Some(_) if status.job.failed.is_some() => "has failed",
        Some(_) => "needs attention",
        None => return None,
    };
    let next = problem.unwrap_or_else(|| format!("`gossamer backup run {name}` shows its progress"));
    Some(Concern::warning(About::Backup, format!("backup {name} {what}"), next))
}
