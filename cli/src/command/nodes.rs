//! `gossamer nodes`: lists the nodes.

use gossamer_client::{Client, best_informed, is_incomplete};
use gossamer_proto::health::{INCOMPLETE, SILENCE_TIMEOUT_MS};
use gossamer_proto::report::far::FarReplica;
use gossamer_proto::report::machine_names::MachineNames;
use gossamer_proto::report::outage::replicas;
use gossamer_proto::v1::{Barred, Duty, NodeReport, NodeState, Role, ShareReport};
use serde::Serialize;

use super::client;
use super::rows::Disk;
use crate::args::{self, Common};
use crate::failure::{Failure, USAGE};
use crate::show::{self, size, table, tell};

/// A node in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Node {
    id: u64,
    role: &'static str,
    addr: String,
    data_addr: String,
    pid: u32,
    /// Log entries that the node has not applied yet.
    lag: u64,
    reads: u64,
    connected: bool,
    /// Time since the node was last heard.
    age_ms: u64,
    term: u64,
    applied_index: u64,
    missing_chunks: u64,
    files: u64,
    stored_bytes: u64,
    disk_free_bytes: u64,
    disk_total_bytes: u64,
    /// Empty if it has only its data folder.
    disks: Vec<Disk>,
    version: String,
    /// The name of its machine, if it is known.
    name: Option<String>,
    /// Left out with `copies all`, unless there is an arbiter.
    #[serde(flatten)]
    share: Option<Share>,
}

/// A node's part in storing large files.
#[derive(Serialize)]
struct Share {
    duty: &'static str,
    space_bytes: u64,
    surplus_bytes: u64,
    zone: Option<String>,
    /// Of the copies and pieces that it has yet to make for a conversion.
    converting_bytes: u64,
}

impl Share {
    const HEADINGS: [&str; 5] = ["DUTY", "SPACE", "SURPLUS", "ZONE", "CONVERT"];

    fn of(share: ShareReport) -> Share {
        let duty = match share.duty() {
            Duty::Data | Duty::Absent => "data",
            Duty::Arbiter => "arbiter",
            Duty::Draining if share.is_drained => "drained",
            Duty::Draining => "draining",
        };
        let converting_bytes = share.moving_bytes + share.uncut_bytes;
        let zone = Some(share.zone).filter(|zone| !zone.is_empty());
        Share {
            duty,
            space_bytes: share.space_bytes,
            surplus_bytes: share.surplus_bytes,
            zone,
            converting_bytes,
        }
    }

    fn cells(&self, exact: bool) -> [String; 5] {
        let zone = self.zone.as_deref().unwrap_or("-").to_owned();
        let size = |bytes| size::of(bytes, exact);
        [
            self.duty.to_owned(),
            size(self.space_bytes),
            size(self.surplus_bytes),
            zone,
            size(self.converting_bytes),
        ]
    }
}

impl Node {
    fn of(state: NodeState, log_index: u64) -> Option<Node> {
        let report = state.report?;
        let role = match report.barred() {
            Barred::Diverged => "diverged",
            Barred::Suspended => "suspended",
            Barred::NotBarred if state.connected => role(&report),
            Barred::NotBarred => "gone",
        };
        Some(Node {
            id: report.id,
            role,
            name: host_name(&report),
            disks: report.chunk_disks.iter().map(Disk::of).collect(),
            addr: report.control_addr,
            data_addr: report.data_addr,
            pid: report.pid,
            lag: log_index.saturating_sub(report.applied_index),
            reads: report.reads_served,
            connected: state.connected,
            age_ms: state.age_ms,
            term: report.term,
            applied_index: report.applied_index,
            missing_chunks: report.missing_chunks,
            files: report.files,
            stored_bytes: report.stored_bytes,
            disk_free_bytes: report.disk_free_bytes,
            disk_total_bytes: report.disk_total_bytes,
            version: report.version,
            share: report.share.map(Share::of).map(|share| match report.far {
                Some(_) => Share { duty: "far", ..share },
                None => share,
            }),
        })
    }

    fn row(&self, exact: bool, verbose: bool) -> Vec<String> {
        let mut row = vec![self.id.to_string(), self.role.to_owned(), self.addr.clone()];
        let figures = [
            self.lag.to_string(),
            self.reads.to_string(),
            self.missing_chunks.to_string(),
            size::of(self.stored_bytes, exact),
            size::of(self.disk_free_bytes, exact),
        ];
        // A barred node does not report these figures.
        let is_barred = ["diverged", "suspended"].contains(&self.role);
        row.extend(figures.map(|figure| if is_barred { "-".to_owned() } else { figure }));
        if verbose {
            row.extend([self.pid.to_string(), self.version.clone()]);
        }
        row.push(self.name.clone().unwrap_or_else(|| "-".to_owned()));
        row.extend(self.share.iter().flat_map(|share| share.cells(exact)));
        row
    }
}

/// The role that a connected node reports.
pub(super) fn role(report: &NodeReport) -> &'static str {
    match report.role() {
        Role::Leader if report.leading => "leader",
        // The node still believes that it leads, but no quorum answers it.
        Role::Leader | Role::Voter => "voter",
        Role::Replica if report.far.is_some() => "far",
        Role::Replica => "replica",
        Role::Joining | Role::Unspecified => "joining",
    }
}

/// The name of a node's machine, if it is known.
pub(super) fn host_name(report: &NodeReport) -> Option<String> {
    Some(report.host_name.clone()).filter(|name| !name.is_empty())
}

/// Asks the cluster for the names of its machines.
pub(super) async fn names(client: &Client) -> Result<MachineNames, Failure> {
    let description = client.describe().await?;
    Ok(MachineNames::of(&description))
}

/// The id of the node that the user has named by id or by machine.
pub(super) async fn id_of(common: &Common, node: &str) -> Result<u64, Failure> {
    match node.parse() {
        Ok(id) => Ok(id),
        Err(_) => names(&client(common).await?).await?.find(node).map_err(|why| Failure::new(USAGE, why)),
    }
}

/// Column headings; the last two columns are shown with `-v` only. The name follows them, because scripts count columns.
const HEADINGS: [&str; 10] =
    ["ID", "ROLE", "ADDRESS", "LAG", "READS", "MISSING", "STORED", "FREE", "PID", "VERSION"];
/// Columns that hold numbers.
const NUMBER_COLUMNS: [usize; 7] = [0, 3, 4, 5, 6, 7, 8];

pub(super) async fn run(common: &Common, args: args::Nodes) -> Result<(), Failure> {
    let client = client(common).await?;
    let description = client.describe().await?;
    let reports = description.nodes.iter().filter_map(|node| node.report.as_ref());
    let log_index = reports.map(|report| report.last_log_index).max().unwrap_or(0);
    let incomplete = is_incomplete(&description);
    // Nodes that were removed and are gone are not shown.
    let best = best_informed(&description);
    let mut members: Vec<u64> = best
        .map(|best| best.voters.iter().copied().chain(replicas(&description)).collect())
        .unwrap_or_default();
    members.extend(FarReplica::all(&description).iter().map(|replica| replica.status.id));
    let there = |state: &NodeState| {
        let id = state.report.as_ref().map_or(0, |report| report.id);
        // A barred node takes no part; it sends heartbeats only to say that it is barred.
        let is_barred = state.report.as_ref().is_some_and(|report| report.barred() != Barred::NotBarred)
            && state.age_ms < SILENCE_TIMEOUT_MS;
        state.connected || is_barred || members.is_empty() || members.contains(&id)
    };
    let mut shares = description
        .nodes
        .iter()
        .filter_map(|node| node.report.as_ref().filter(|_| node.connected)?.share.as_ref());
    let has_shares = best.is_some_and(|best| best.spread.is_some())
        || shares.any(|share| share.is_spread || share.is_arbiter);
    let states = description.nodes.into_iter().chain(description.far).filter(there);
    let nodes: Vec<Node> = states
        .filter_map(|state| Node::of(state, log_index))
        .map(|node| Node { share: node.share.filter(|_| has_shares), ..node })
        .collect();
    if incomplete && !common.quiet {
        tell!(
            "gossamer: {INCOMPLETE}: the queue server that was asked does not hear all nodes; ask another with --queue ADDR"
        );
    }
    if common.json {
        return nodes.iter().try_for_each(show::json);
    }
    let verbose = common.verbose > 0;
    let shown = if verbose { HEADINGS.len() } else { HEADINGS.len() - 2 };
    let mut rows = vec![
        HEADINGS[..shown]
            .iter()
            .chain(&["NAME"])
            .chain(Share::HEADINGS.iter().filter(|_| has_shares))
            .map(|&head| head.to_owned())
            .collect(),
    ];
    rows.extend(nodes.iter().map(|node| node.row(args.bytes, verbose)));
    let numbers: Vec<usize> = NUMBER_COLUMNS
        .into_iter()
        .filter(|column| *column < shown)
        .chain([shown + 2, shown + 3, shown + 5])
        .collect();
    table::lines(&rows, &numbers).iter().try_for_each(|line| show::line(line))
}
