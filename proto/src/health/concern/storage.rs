//! Concerns about disks, and about the copies on them.

use gossamer_world::alerts::one_line;

use super::service::machine;
use super::{About, ClusterState, Concern, WAY_BACK_FOR_CONTENT, age};
use crate::health::content::is_arbiter;
use crate::input::typed::for_shell;
use crate::limits::RESERVE_BYTES;
use crate::report::disk::{
    DiskState, free_without_undo, is_out, is_room_coming, is_waking, would_deleting_help,
    would_releasing_help,
};
use crate::size;
use crate::v1::{DiskCause, DiskReport, DiskUse, NodeReport, ShareReport};

/// Healing that has fetched nothing for this long is stuck: repair retries at least every ten seconds.
const HEALING_STUCK_MS: u64 = 60_000;
/// No scrub is late before this time: the interval may just have been shortened, or the disk busy for a moment.
const MIN_SCRUB_DEADLINE_MS: u64 = 3_600_000;

/// Why a node cannot store, in words.
pub(in crate::health) struct DiskFault {
    /// What its disk does.
    pub(in crate::health) verb: &'static str,
    pub(in crate::health) advice: &'static str,
}

pub(in crate::health) fn disk_fault(report: &NodeReport) -> Option<DiskFault> {
    let (verb, advice) = match DiskState::of(report) {
        DiskState::Working => return None,
        DiskState::Hanging if is_waking(report) => return None,
        DiskState::Full if is_room_coming(report) => {
            ("is full", "wait: the space of deleted files is being freed")
        }
        DiskState::Full if report.chunk_disks.iter().any(is_out) => {
            ("has no room for chunks", "reconnect the missing disk, or add another with `gossamer disk add`")
        }
        DiskState::Full if would_releasing_help(report) => (
            "is full",
            "the undo history is discarded only if writes need this disk; make room there, or discard it with `gossamer purge`",
        ),
        DiskState::Full if would_deleting_help(report) && lasting_bytes(report) > 0 => (
            "is full",
            "make room there, or remove files, snapshots (`gossamer snapshot ls`) or old S3 versions",
        ),
        DiskState::Full if would_deleting_help(report) => ("is full", "make room there, or remove files"),
        DiskState::Full => {
            ("is full", "make room there: deleting all stored files would not free enough space")
        }
        DiskState::Hanging => ("hangs", "see `dmesg` there, and check the disk and its connection"),
        DiskState::Failing => match report.disk_cause() {
            DiskCause::NoInodes => {
                ("has no free inodes", "remove files of other programs there; see `df -i`")
            }
            DiskCause::OverQuota => ("has reached a quota", "raise the quota there"),
            DiskCause::NoPermission => {
                ("denies access", "give the node's user write access to its data folder")
            }
            DiskCause::OtherCause => ("fails", "see `dmesg` and `smartctl` there"),
        },
    };
    Some(DiskFault { verb, advice })
}

/// The most urgent first.
pub(super) fn all(state: &ClusterState<'_>) -> Vec<Concern> {
    let mut concerns = Vec::new();
    for report in &state.live {
        for disk in &report.chunk_disks {
            let Some(concern) = chunk_disk(report, disk, state) else { continue };
            let rank = u8::from(concern.is_problem());
            concerns.push(concern.at_stage(format!("chunk disk {} {:?}", report.id, disk.path), rank));
        }
        concerns.extend(unable(report, state));
    }
    concerns.extend(chunks(state));
    concerns.extend(stuck(state));
    concerns.extend(bad(state));
    concerns.extend(late_scrubs(state));
    concerns.extend(disks(state));
    concerns
}

/// One of several disks of a machine that needs a person.
fn chunk_disk(report: &NodeReport, disk: &DiskReport, state: &ClusterState<'_>) -> Option<Concern> {
    let (node, path) = (state.names.node(report.id), one_line(&disk.path));
    let (why, typed) = (one_line(&disk.why), for_shell(&path));
    let (what, advice) = match disk.state() {
        DiskUse::Absent if disk.is_locked => {
            let next = format!("{why} there ({}), and the node then uses it again", machine(report));
            return Some(Concern::problem(About::Disk, format!("{path} of {node} is locked"), next));
        }
        DiskUse::Absent if why.is_empty() => {
            (format!("{node} lacks {path}"), "is its disk mounted?".to_owned())
        }
        DiskUse::Absent => (format!("{node} lacks {path}"), format!("{why}.")),
        DiskUse::Hanging => {
            (format!("{path} of {node} hangs"), format!("{why}; it is used again when it answers."))
        }
        DiskUse::Failed => (
            format!("{path} of {node} has failed"),
            format!("{why}; see `dmesg` there. `gossamer disk add {typed}` tries it again."),
        ),
        DiskUse::Leaving if !why.is_empty() => {
            return Some(Concern::warning(About::Disk, format!("{node} cannot empty {path}"), why));
        }
        // Its space is not part of the node's sum.
        DiskUse::Spared if disk.room_bytes < reserve(report) && !is_full(report) => {
            let what =
                format!("the data folder of {node} has room for only {}", size::bytes(disk.room_bytes));
            return Some(Concern::warning(
                About::Disk,
                what,
                format!("small files have to fit into {path}: make room there"),
            ));
        }
        _ => return None,
    };
    let next =
        format!("{advice} If it is gone: `gossamer disk remove --lost {typed}` there ({})", machine(report));
    Some(Concern::problem(About::Disk, what, next))
}

/// A node that cannot store.
fn unable(report: &NodeReport, state: &ClusterState<'_>) -> Option<Concern> {
    let DiskFault { verb, advice } = disk_fault(report)?;
    let detail = match DiskState::of(report) {
        DiskState::Full if report.chunk_disks.iter().any(is_out) => "a chunk disk is out of use".to_owned(),
        DiskState::Full => format!(
            "{} free, and the last {} are reserved",
            size::bytes(report.disk_free_bytes),
            size::bytes(reserve(report))
        ),
        DiskState::Hanging => format!("an I/O request has been pending for {}", age(report.disk_waiting_ms)),
        DiskState::Failing | DiskState::Working => one_line(&report.disk_error),
    };
    let what = format!("{} {verb}", state.names.disk(report.id));
    let next = format!("{detail}: {advice} ({})", machine(report));
    let concern = Concern::new(About::Disk, state.severity_of_losing(report.id), what, next);
    let rank = if is_full(report) { 1 } else { 2 };
    Some(concern.at_stage(format!("disk/{}", report.id), rank))
}

/// Chunks with too few copies.
fn chunks(state: &ClusterState<'_>) -> Option<Concern> {
    let missing: Vec<&&NodeReport> =
        state.live.iter().filter(|report| report.endangered_chunks() > 0).collect();
    let count: u64 = missing.iter().map(|report| report.endangered_chunks()).sum();
    let what = match count {
        0 => return None,
        1 => "1 chunk has too few copies".to_owned(),
        count => format!("{count} chunks have too few copies"),
    };
    let ids: Vec<u64> = missing.iter().map(|report| report.id).collect();
    let full = || missing.iter().filter(|report| is_full(report)).map(|report| report.id);
    let is_any_complete =
        state.live.iter().any(|report| report.endangered_chunks() == 0 && !is_arbiter(report));
    let next = match (state.live.len(), ids.len()) {
        _ if full().next().is_some() => {
            format!(
                "there is no room for it on the disk of {}: make some",
                state.names.nodes(&full().collect::<Vec<_>>())
            )
        }
        _ if let Some(advice) = beyond_share(&missing, state) => advice,
        (1, _) if state.silent.is_empty() => {
            format!("there is no other node to fetch from: {WAY_BACK_FOR_CONTENT}")
        }
        (1, _) => "no other node is available to fetch from: start the unreachable nodes".to_owned(),
        _ if !is_any_complete && state.has_leader => {
            format!("no node has all chunks. If this persists, {WAY_BACK_FOR_CONTENT}")
        }
        _ if state.has_leader && exceeds_spare_copies(&ids, state) => format!(
            "large files may be unreadable, if {} lack the same ones. If this persists, {WAY_BACK_FOR_CONTENT}",
            state.names.nodes(&ids)
        ),
        (_, 1) => format!("{} fetches from the others", state.names.nodes(&ids)),
        _ => format!("{} fetch from the others", state.names.nodes(&ids)),
    };
    Some(Concern::problem(About::Chunks, what, next))
}

/// Whether more of these nodes are assignees than a chunk can do without.
fn exceeds_spare_copies(ids: &[u64], state: &ClusterState<'_>) -> bool {
    state.best.spread.as_ref().is_some_and(|spread| {
        let lacking = ids.iter().filter(|id| spread.assignees.contains(id)).count();
        spread.scheme().survives().is_some_and(|spare| lacking > spare)
    })
}

/// What to do if some of these nodes were assigned more than their space.
fn beyond_share(reports: &[&&NodeReport], state: &ClusterState<'_>) -> Option<String> {
    let is_overfull = |share: &ShareReport| share.is_spread && share.assigned_bytes > share.space_bytes;
    let ids: Vec<u64> = reports
        .iter()
        .filter(|report| report.share.as_ref().is_some_and(is_overfull))
        .map(|report| report.id)
        .collect();
    let advice = "add a disk or a machine, raise `--space`, or remove files and `gossamer purge`";
    (!ids.is_empty()).then(|| format!("the space of {} is used up: {advice}", state.names.nodes(&ids)))
}

/// Nodes that lack chunks and do not get any.
fn stuck(state: &ClusterState<'_>) -> Option<Concern> {
    let is_stuck =
        |report: &&&NodeReport| report.missing_chunks > 0 && report.healing_idle_ms > HEALING_STUCK_MS;
    let stuck: Vec<&&NodeReport> = state.live.iter().filter(is_stuck).collect();
    let longest = stuck.iter().map(|report| report.healing_idle_ms).max()?;
    let ids: Vec<u64> = stuck.iter().map(|report| report.id).collect();
    let full: Vec<u64> = stuck.iter().filter(|report| is_full(report)).map(|report| report.id).collect();
    let is_converting = stuck.iter().all(|report| report.endangered_chunks() == 0);
    let why = match (full.is_empty(), state.silent.is_empty(), state.has_leader) {
        (false, ..) => format!("no room on the disk of {}: make some there", state.names.nodes(&full)),
        _ if let Some(advice) = beyond_share(&stuck, state) => advice,
        (_, true, _) if is_converting => "see the log there".to_owned(),
        (_, false, _) => "no running node has it: start the unreachable nodes".to_owned(),
        (_, true, true) => format!("no node has it: {WAY_BACK_FOR_CONTENT}"),
        (_, true, false) => "no node has it".to_owned(),
    };
    let next = format!(
        "{} has received none of the missing chunks for {}: {why}",
        state.names.nodes(&ids),
        age(longest)
    );
    let what = if is_converting { "the conversion makes no progress" } else { "healing makes no progress" };
    Some(Concern::warning(About::Chunks, what, next))
}

/// Disks on which data was found damaged.
fn bad(ClusterState { live, names, .. }: &ClusterState<'_>) -> Vec<Concern> {
    let found = live.iter().filter(|report| report.bad_found > 0);
    found
        .map(|report| {
            let (id, found, healed) = (report.id, report.bad_found, report.bad_healed.min(report.bad_found));
            let next = format!(
                "{healed} of them healed, since it started: see `dmesg` and `smartctl` there; if this continues, replace the disk",
            );
            let places = if found == 1 { "1 place".to_owned() } else { format!("{found} places") };
            Concern::warning(About::Disk, format!("{} returned damaged data in {places}", names.disk(id)), next)
        })
        .collect()
}

/// Nodes that have not re-read everything within twice the interval that is set.
fn late_scrubs(state: &ClusterState<'_>) -> Option<Concern> {
    let late = |report: &&&NodeReport| {
        let last =
            if report.scrub_finished_ms > 0 { report.scrub_finished_ms } else { report.scrub_begun_ms };
        last > 0
            && report.scrub_every_ms > 0
            && report.unix_ms.saturating_sub(last)
                > report.scrub_every_ms.saturating_mul(2).max(MIN_SCRUB_DEADLINE_MS)
    };
    let ids: Vec<u64> = state.live.iter().filter(late).map(|report| report.id).collect();
    // Without a leader no setting can be changed, and there is something more urgent to do.
    if ids.is_empty() || !state.has_leader {
        return None;
    }
    let next = "it takes longer than `scrub-every` allows: raise `scrub-rate` with `gossamer config set`, or scrub less often";
    Some(Concern::of_each(&ids, |ids| {
        let what = format!("{} did not re-read everything in time", state.names.nodes(ids));
        Concern::warning(About::Disk, what, next)
    }))
}

/// Disks of which less than a tenth is free, or less than twice the reserve. What undo would release counts as free.
fn disks(ClusterState { live, names, .. }: &ClusterState<'_>) -> Vec<Concern> {
    let asked = live.iter().filter(|report| report.disk_total_bytes > 0 && disk_fault(report).is_none());
    let mut fullest: Vec<&&NodeReport> = asked
        .filter(|report| {
            let free = free_without_undo(report);
            free < report.disk_total_bytes / 10 || free < 2 * reserve(report)
        })
        .collect();
    fullest.sort_by_key(|report| (report.disk_free_bytes, report.id));
    let filling = |report: &&NodeReport| {
        let (id, free, total) = (report.id, report.disk_free_bytes, report.disk_total_bytes);
        let left = match u128::from(free) * 100 / u128::from(total) {
            percent @ ..10 => format!("only {percent} % free"),
            _ => format!("room for only {}", size::bytes(free.saturating_sub(reserve(report)))),
        };
        let mut next = format!(
            "{} of {} free; below {} it accepts no files: make room there, remove files, or give it a larger disk",
            size::bytes(free),
            size::bytes(total),
            size::bytes(reserve(report)),
        );
        if let bytes @ 1.. = lasting_bytes(report) {
            next += &format!("; snapshots and old S3 versions keep up to {}", size::bytes(bytes));
        }
        Concern::warning(About::Disk, format!("{} has {left}", names.disk(id)), next)
            .at_stage(format!("disk/{id}"), 0)
    };
    fullest.into_iter().map(filling).collect()
}

/// Bytes of the old records that never give way.
fn lasting_bytes(report: &NodeReport) -> u64 {
    let retained = report.history.and_then(|history| history.retained).unwrap_or_default();
    retained.snapshots.unwrap_or_default().bytes.saturating_add(retained.versions.unwrap_or_default().bytes)
}

/// Bytes that a node keeps free. Older nodes do not report this, so the default is assumed.
fn reserve(report: &NodeReport) -> u64 {
    if report.reserve_bytes > 0 { report.reserve_bytes } else { RESERVE_BYTES }
}

fn is_full(report: &NodeReport) -> bool {
    DiskState::of(report) == DiskState::Full
}
