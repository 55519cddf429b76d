//! `GET /api/machines`: every machine with its disks, and what is moving between them. It is made from the cached description alone.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use gossamer_actions::health::{Conversion, Wording};
use gossamer_client::best_informed;
use gossamer_client::endpoints::machine_host;
use gossamer_proto::health::connected_reports;
use gossamer_proto::report::disk::{DiskState, is_waking, use_name};
use gossamer_proto::report::far::FarReplica;
use gossamer_proto::report::outage::{is_arbiter, is_lately, replicas};
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{Barred, Description, DiskReport, Duty, NodeReport, NodeState};
use hyper::Response;
use serde::Serialize;

use crate::answer::json;
use crate::page::Page;
use crate::refusal::Refusal;

/// Fields are only ever added.
#[derive(Serialize)]
struct MachinesResponse<'a> {
    machines: Vec<Machine<'a>>,
    /// Whether each machine has only a part of the large files, so that it can be drained.
    is_spread: bool,
    /// Until no copy is missing, at the present rate.
    rebuild_ms: Option<u64>,
    conversion: Option<Conversion>,
}

/// One machine. Unknown values are null. The disks of one that does not run are as it has last reported them.
#[derive(Serialize)]
struct Machine<'a> {
    id: u64,
    name: String,
    address: Option<&'a str>,
    version: Option<&'a str>,
    /// Whether it serves this request.
    is_here: bool,
    is_running: bool,
    silent_ms: Option<u64>,
    /// Why it takes no part, although it runs.
    problem: Option<&'a str>,
    is_far: bool,
    is_arbiter: bool,
    rebuild: Option<Rebuild>,
    drain: Option<Drain>,
    disks: Vec<Disk<'a>>,
}

/// What a machine has, and has yet to fetch from the others.
#[derive(Serialize)]
struct Rebuild {
    stored_bytes: u64,
    missing_bytes: u64,
    /// For how long nothing has arrived.
    idle_ms: u64,
}

#[derive(Serialize)]
struct Drain {
    is_done: bool,
    /// Null while the machine counts.
    left_bytes: Option<u64>,
}

#[derive(Serialize)]
struct Disk<'a> {
    /// Null for a data folder without chunk disks.
    path: Option<&'a str>,
    is_data_folder: bool,
    /// As in `gossamer disk list`, or `full`.
    state: &'static str,
    why: Option<&'a str>,
    /// What a retirement has yet to move.
    large_bytes: u64,
    free_bytes: u64,
    total_bytes: u64,
}

pub(super) async fn list(page: &Page) -> Result<Response<Body>, Refusal> {
    let description = page.description().await?;
    let wording = Wording::of(&description);
    let here = find_own_node(page);
    let far: Vec<u64> = FarReplica::all(&description).iter().map(|replica| replica.status.id).collect();
    let draw = |id: u64| {
        let state = description
            .nodes
            .iter()
            .chain(&description.far)
            .find(|state| state.report.as_ref().is_some_and(|report| report.id == id));
        let machine = Machine::of(id, wording.label(id), state);
        Machine { is_here: id == here, is_far: far.contains(&id), ..machine }
    };
    let spread = best_informed(&description).and_then(|best| best.spread.as_ref());
    Ok(json(&MachinesResponse {
        machines: list_nodes(&description).into_iter().map(draw).collect(),
        is_spread: spread.is_some_and(|spread| spread.copies > 0),
        rebuild_ms: spread.map(|spread| spread.rebuild_ms).filter(|ms| *ms > 0),
        conversion: spread.and_then(Conversion::of),
    }))
}

/// Returns the node in this process, or 0.
pub(super) fn find_own_node(page: &Page) -> u64 {
    page.clients.config().near.load(Ordering::Relaxed)
}

/// Returns all members, and the nodes that are joining.
fn list_nodes(description: &Description) -> BTreeSet<u64> {
    let mut nodes: BTreeSet<u64> = replicas(description).into_iter().collect();
    nodes.extend(best_informed(description).iter().flat_map(|best| &best.voters));
    nodes.extend(FarReplica::all(description).iter().map(|replica| replica.status.id));
    nodes.extend(connected_reports(description).map(|report| report.id));
    nodes
}

impl<'a> Machine<'a> {
    fn of(id: u64, name: String, state: Option<&'a NodeState>) -> Self {
        let report = state.and_then(|state| state.report.as_ref());
        let is_running = state.is_some_and(|state| state.connected);
        let running = report.filter(|_| is_running);
        let barred =
            report.filter(|report| report.barred() != Barred::NotBarred && state.is_some_and(is_lately));
        Machine {
            id,
            name,
            address: report.map(machine_host),
            version: report.map(|report| report.version.as_str()),
            is_here: false,
            is_running,
            silent_ms: state.filter(|_| !is_running).map(|state| state.age_ms),
            problem: barred.map(|report| report.barred_why.as_str()),
            is_far: false,
            is_arbiter: report.is_some_and(is_arbiter),
            rebuild: running.and_then(Rebuild::of),
            drain: running.and_then(Drain::of),
            disks: report.map(Disk::all).unwrap_or_default(),
        }
    }
}

impl Rebuild {
    fn of(report: &NodeReport) -> Option<Self> {
        (report.endangered_chunks() > 0).then(|| Rebuild {
            stored_bytes: report.stored_bytes,
            missing_bytes: report.endangered_bytes(),
            idle_ms: report.healing_idle_ms,
        })
    }
}

impl Drain {
    fn of(report: &NodeReport) -> Option<Self> {
        let share = report.share.as_ref().filter(|share| share.duty() == Duty::Draining)?;
        Some(Drain {
            is_done: share.is_settled && share.is_drained,
            left_bytes: share.is_settled.then_some(share.surplus_bytes),
        })
    }
}

impl<'a> Disk<'a> {
    fn all(report: &'a NodeReport) -> Vec<Self> {
        if !report.chunk_disks.is_empty() {
            return report.chunk_disks.iter().map(Disk::of).collect();
        }
        // A node that takes no part reports no disk.
        if report.disk_total_bytes == 0 { Vec::new() } else { vec![Disk::of_data_folder(report)] }
    }

    fn of(disk: &'a DiskReport) -> Self {
        Disk {
            path: Some(&disk.path),
            is_data_folder: disk.is_data_folder,
            state: use_name(disk),
            why: Some(disk.why.as_str()).filter(|why| !why.is_empty()),
            large_bytes: disk.large_bytes,
            free_bytes: disk.free_bytes,
            total_bytes: disk.total_bytes,
        }
    }

    fn of_data_folder(report: &'a NodeReport) -> Self {
        let state = match DiskState::of(report) {
            DiskState::Hanging if !is_waking(report) => "hanging",
            DiskState::Working | DiskState::Hanging => "working",
            DiskState::Full => "full",
            DiskState::Failing => "failed",
        };
        Disk {
            path: None,
            is_data_folder: true,
            state,
            why: Some(report.disk_error.as_str()).filter(|why| !why.is_empty()),
            large_bytes: 0,
            free_bytes: report.disk_free_bytes,
            total_bytes: report.disk_total_bytes,
        }
    }
}
