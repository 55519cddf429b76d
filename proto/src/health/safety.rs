//! What protects the files against the loss of a disk: other machines, near or far, backups, or arrays (ADR 135).
//!
//! # Invariants
//! - What is not known is no protection: a silent machine, a disk that was not inspected, a backup whose run has warned.
//!
//! # What it does not guarantee
//! - Every node counts as a machine, even if several run on one computer.

use std::fmt;

use gossamer_world::alerts::one_line;

use super::concern::MAX_LAG_ENTRIES;
use super::connected_reports;
use super::content::is_arbiter;
use crate::history::DAY_MS;
use crate::placement::Copies;
use crate::report::backup::JobStatus;
use crate::report::far::FarReplica;
use crate::report::outage::{best_informed, replicas};
use crate::report::redundancy::list_arrays;
use crate::v1::{Description, NodeReport, Redundancy, Role, SpreadReport};

/// A job without a schedule is never overdue. Its backup counts for this long.
const MAX_UNSCHEDULED_AGE_MS: u64 = 30 * DAY_MS;

/// How the files of a cluster are protected. It is displayed as the `safety` line of `gossamer status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Safety {
    /// On how many machines each file should be. `copies K+M` counts as M+1, which survives as much.
    pub machines: usize,
    /// On how many of them each file is known to be.
    pub copies: usize,
    /// The jobs that have a recent backup on another disk.
    pub backups: Vec<String>,
    /// The far replicas that have been whole within the last day. They are not among the machines above.
    pub far: Vec<u64>,
    /// Whether the data folders and all chunk disks of these machines survive the loss of a disk.
    pub redundancy: Redundancy,
    /// The setting `copies`, as far as the placement follows it.
    scheme: Copies,
    /// Whether some large files are still stored as an earlier placement wanted.
    is_converting: bool,
    /// Whether at least one of the folders and disks is redundant.
    has_redundant_folder: bool,
    /// The arrays below them, with their levels.
    arrays: Vec<String>,
}

impl Safety {
    /// `None` while it is not known which machines store the files.
    pub fn of(description: &Description) -> Option<Safety> {
        let (holders, machines) = find_holders(description)?;
        let find_report = |id: &u64| connected_reports(description).find(|report| report.id == *id);
        let reports: Vec<&NodeReport> = holders.iter().filter_map(find_report).collect();
        let newest = reports.iter().map(|report| report.applied_index).max().unwrap_or(0);
        let complete = reports.iter().filter(|report| is_complete(report, newest));

        let mut folders: Vec<Redundancy> =
            reports.iter().flat_map(|report| list_redundancy(report)).collect();
        if reports.len() < holders.len() {
            folders.push(Redundancy::Unknown);
        }
        let weakest = [Redundancy::Absent, Redundancy::Unknown].into_iter().find(|it| folders.contains(it));
        let jobs = JobStatus::all(description).into_iter().filter(is_protective);
        let far = FarReplica::all(description).into_iter().filter(FarReplica::is_protecting);
        let arrays = reports.iter().flat_map(|report| list_arrays(report));
        let spread = best_informed(description)?.spread.as_ref();
        let converting = spread.filter(|spread| spread.converting_bytes > 0);
        // Until a conversion ends, files are only as safe as their former copies or pieces make them.
        let limit = converting.map_or(usize::MAX, |spread| spread.tolerates as usize + 1);
        Some(Safety {
            machines,
            copies: machines.saturating_sub(holders.len() - complete.count()).min(limit),
            scheme: spread.map_or(Copies::All, SpreadReport::scheme),
            is_converting: converting.is_some(),
            backups: jobs.map(|status| one_line(&status.job.name)).collect(),
            far: far.map(|replica| replica.status.id).collect(),
            redundancy: weakest.unwrap_or(Redundancy::Present),
            has_redundant_folder: folders.contains(&Redundancy::Present),
            arrays: arrays.map(|array| array.title_with_level()).collect(),
        })
    }

    /// Whether the files are known to survive the loss of any one disk, at least as of the last backup.
    pub fn is_protected(&self) -> bool {
        self.copies > 1
            || !self.backups.is_empty()
            || !self.far.is_empty()
            || self.redundancy == Redundancy::Present
    }

    /// Whether a single machine stores the files, and nothing protects them.
    pub fn is_on_one_disk(&self) -> bool {
        self.machines == 1 && !self.is_protected()
    }

    /// The word for [`Safety::redundancy`] in JSON.
    pub fn redundancy_name(&self) -> &'static str {
        match self.redundancy {
            Redundancy::Unknown => "unknown",
            Redundancy::Absent => "absent",
            Redundancy::Present => "present",
        }
    }

    /// Where the files are, apart from backups and far replicas.
    pub(super) fn describe_place(&self) -> String {
        let Safety { machines, copies, .. } = *self;
        if self.is_converting || self.scheme.has_parity() {
            return self.describe_margin();
        }
        if machines > 1 {
            return match copies {
                0 => "no machine is known to have all files".to_owned(),
                _ if copies < machines => {
                    format!("some files may be on only {copies} of {machines} machines")
                }
                _ => format!("files are on {machines} machines"),
            };
        }
        let files = if self.has_redundant_folder { "some files" } else { "files" };
        match self.redundancy {
            Redundancy::Present => format!("files are on {}", self.arrays.join(", ")),
            Redundancy::Absent => format!("{files} are on one disk"),
            Redundancy::Unknown => format!("{files} are on one disk, as far as Gossamer can see"),
        }
    }

    /// What large files survive, where a number of machines would not say it.
    fn describe_margin(&self) -> String {
        let loss = match self.copies {
            0 => return "some large files may be incomplete on the running machines".to_owned(),
            1 => return "some large files may not survive the loss of a further machine".to_owned(),
            2 => "1 machine".to_owned(),
            copies => format!("{} machines", copies - 1),
        };
        if self.is_converting {
            format!("files survive the loss of {loss} during the conversion")
        } else if self.copies < self.machines {
            format!("some large files may survive the loss of only {loss}")
        } else {
            format!("files survive the loss of {loss}, with {} pieces", self.scheme)
        }
    }
}

impl fmt::Display for Safety {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe_place())?;
        match self.far.len() {
            0 => {}
            1 => f.write_str("; a far replica has a copy")?,
            count => write!(f, "; {count} far replicas have copies")?,
        }
        match &self.backups[..] {
            [] if self.is_on_one_disk() => f.write_str("; add a backup or a second machine"),
            [] => Ok(()),
            [name] => write!(f, "; backup {name} has a copy"),
            names => write!(f, "; backups {} have copies", names.join(", ")),
        }
    }
}

/// The members that store large files, and on how many of them each file should be.
fn find_holders(description: &Description) -> Option<(Vec<u64>, usize)> {
    let best = best_informed(description)?;
    let mut holders = [best.voters.clone(), replicas(description)].concat();
    let mut limit = usize::MAX;
    // All but one of the data pieces add no safety.
    let mut needed_others = 0;
    match &best.spread {
        Some(spread) if spread.copies > 0 => {
            holders.clone_from(&spread.assignees);
            limit = spread.copies as usize;
            needed_others = spread.scheme().data_pieces() - 1;
        }
        None if best.share.as_ref().is_some_and(|share| share.is_spread) => return None,
        _ => {
            let reports = description.nodes.iter().filter_map(|node| node.report.as_ref());
            for arbiter in reports.filter(|report| is_arbiter(report)) {
                holders.retain(|id| *id != arbiter.id);
            }
        }
    }
    let machines = holders.len().saturating_sub(needed_others).min(limit);
    (machines > 0).then_some((holders, machines))
}

/// A node that is far behind the log entry `newest` does not know yet what it lacks.
fn is_complete(report: &NodeReport, newest: u64) -> bool {
    report.endangered_chunks() == 0
        && report.role() != Role::Joining
        && newest - report.applied_index <= MAX_LAG_ENTRIES
}

/// The redundancy of a node's data folder, and of each chunk disk.
fn list_redundancy(report: &NodeReport) -> impl Iterator<Item = Redundancy> {
    let chunk_disks = report.chunk_disks.iter().filter(|disk| !disk.is_data_folder);
    [""].into_iter().chain(chunk_disks.map(|disk| disk.path.as_str())).map(|path| {
        let folder = report.folders.iter().find(|folder| folder.chunk_disk == path);
        folder.map_or(Redundancy::Unknown, |folder| folder.redundancy())
    })
}

/// A run warns if its target is on one of the machine's own disks.
fn is_protective(status: &JobStatus<'_>) -> bool {
    let has_warned = status.job.succeeded.as_ref().is_some_and(|run| !run.problem.is_empty());
    let is_recent = match (status.age_ms(), status.job.every_ms()) {
        (None, _) => false,
        (Some(_), Some(_)) => !status.is_overdue(),
        (Some(age_ms), None) => age_ms <= MAX_UNSCHEDULED_AGE_MS,
    };
    is_recent && !has_warned
}

#[cfg(test)]
mod tests;
