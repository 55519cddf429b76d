//! `gossamer status`: is everything fine, and what may fail next? [`Health`] judges that. This file has the status for programs;
//! [`lines`] prints it for people, [`wait`] waits until the cluster is ready.

mod far;
mod lines;
mod reached;
mod safety;
#[cfg(test)]
mod tests;
mod wait;

use gossamer_actions::health::{EncryptedFolders, Grade, History, Space};
use gossamer_client::{Client, best_informed};
use gossamer_proto::health::{Concern, Health, cluster_level, connected_reports};
use gossamer_proto::hex;
use gossamer_proto::limits::RPC;
use gossamer_proto::report::backup::JobStatus;
use gossamer_proto::report::machine_names::MachineNames;
use gossamer_proto::report::outage::{Outage, replicas};
use gossamer_proto::v1::{Description, NodeReport};
use serde::{Serialize, Serializer};

use far::FarRow;
use reached::Reached;
use safety::{ArrayRow, SafetyRow};
pub(super) use wait::wait_for;
#[cfg(feature = "servers")]
pub(super) use {lines::summary, wait::wait_until_caught_up};

use super::rows::JobRow;
use super::{client, nodes};
use crate::args::{self, Common};
use crate::failure::{Failure, UNAVAILABLE};
use crate::show;

/// The status in JSON. Fields are only ever added.
#[derive(Serialize)]
pub(in crate::command) struct Status {
    cluster: String,
    cluster_id: String,
    /// The id of the leader, if it has a quorum.
    pub(super) leader: Option<u64>,
    term: u64,
    /// Voters that are connected and hold everything.
    pub(super) voters: usize,
    voter_ids: Vec<u64>,
    replicas: usize,
    replica_ids: Vec<u64>,
    /// Far replicas, which count nowhere else.
    far: Vec<FarRow>,
    /// How many more machines may fail without stopping writes.
    tolerates: usize,
    pub(super) healthy: bool,
    /// Whether files can be read and written, as `/readyz` says.
    pub(super) ready: bool,
    log_index: u64,
    applied_index: u64,
    /// Log entries that the slowest node is behind.
    lag: u64,
    files: u64,
    stored_bytes: u64,
    #[serde(flatten)]
    history: History,
    backups: Vec<JobRow>,
    /// Left out with `copies all`, unless there is an arbiter.
    #[serde(skip_serializing_if = "Option::is_none")]
    space: Option<Space>,
    encryption: EncryptedFolders,
    pub(super) safety: Option<SafetyRow>,
    arrays: Vec<ArrayRow>,
    disk_free_bytes: u64,
    disk_total_bytes: u64,
    /// Of deleted files and abandoned uploads, on the same node.
    freeing_bytes: u64,
    /// Chunks that some node should hold but does not.
    missing_chunks: u64,
    /// Bytes of the missing chunks, at most.
    missing_bytes: u64,
    /// Those of them that have too few copies or pieces until repair has fetched them. The others are only being converted.
    endangered_chunks: u64,
    endangered_bytes: u64,
    /// Snapshots, log segments and chunks found damaged since the nodes started, and how many of them are whole again.
    bad_found: u64,
    bad_healed: u64,
    /// One entry for each connected node.
    healing: Vec<Healing>,
    leader_queue: u64,
    read_queue: u64,
    parked: u64,
    reads: Vec<Reads>,
    insecure: bool,
    /// Whether the queue servers that answered do not hear all nodes.
    incomplete: bool,
    /// The level of the cluster's log entries. It rises once all nodes run a program that knows the next one.
    level: u32,
    /// Where other machines reach page, S3, MQTT and the shares.
    endpoints: Reached,
    /// Why nothing can be read or written now, if so.
    outage: Option<String>,
    /// What should be looked at, the most pressing first.
    #[serde(serialize_with = "concerns_in_json")]
    pub(super) concerns: Vec<Concern>,
    /// All members, also silent ones.
    machines: Vec<Machine>,
    #[serde(skip)]
    grade: Grade,
    #[serde(skip)]
    names: MachineNames,
    /// The outage, for the first line and what to do.
    #[serde(skip)]
    state: Option<Outage>,
    /// Voters that are connected.
    #[serde(skip)]
    here: usize,
    /// Whether the set of voters is changing: some leave while others join.
    #[serde(skip)]
    changing: bool,
    /// Whether the nodes store different chunks. Unlike `space`, this is also known without a leader.
    #[serde(skip)]
    is_spread: bool,
}

/// A concern in JSON. Fields are only ever added.
#[derive(Serialize)]
struct ConcernJson<'a> {
    about: &'static str,
    grave: bool,
    what: &'a str,
    next: &'a str,
}

fn concerns_in_json<S: Serializer>(concerns: &[Concern], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(concerns.iter().map(|concern| ConcernJson {
        about: concern.about.name(),
        grave: concern.is_problem(),
        what: &concern.what,
        next: &concern.next,
    }))
}

#[derive(Serialize)]
struct Machine {
    id: u64,
    name: Option<String>,
}

#[derive(Serialize)]
struct Reads {
    id: u64,
    reads: u64,
}

/// The state of a node's disk, and how its healing goes.
#[derive(Serialize)]
struct Healing {
    id: u64,
    /// The name of its machine, if it is known.
    name: Option<String>,
    missing_chunks: u64,
    missing_bytes: u64,
    /// Missing chunks that came from other nodes since the node started.
    fetched_chunks: u64,
    fetched_bytes: u64,
    /// How long nothing has arrived although something is missing.
    idle_ms: u64,
    bad_found: u64,
    bad_healed: u64,
    /// The progress of the current scrub; a total of 0 means that there is none.
    scrub_done_bytes: u64,
    scrub_total_bytes: u64,
    /// Unix time; 0: never.
    scrub_begun_ms: u64,
    scrub_finished_ms: u64,
}

impl Healing {
    fn of(report: &NodeReport) -> Healing {
        Healing {
            id: report.id,
            name: nodes::host_name(report),
            missing_chunks: report.missing_chunks,
            missing_bytes: report.missing_bytes,
            fetched_chunks: report.fetched_chunks,
            fetched_bytes: report.fetched_bytes,
            idle_ms: report.healing_idle_ms,
            bad_found: report.bad_found,
            bad_healed: report.bad_healed,
            scrub_done_bytes: report.scrub_done_bytes,
            scrub_total_bytes: report.scrub_total_bytes,
            scrub_begun_ms: report.scrub_begun_ms,
            scrub_finished_ms: report.scrub_finished_ms,
        }
    }
}

impl Status {
    /// Labels and texts about space, encryption and history.
    fn facts(&self, exact: bool) -> Vec<(&'static str, String)> {
        self.space
            .iter()
            .flat_map(|space| space.facts(&self.names, exact))
            .chain(self.encryption.fact(&self.names))
            .chain(self.history.facts(exact))
            .collect()
    }

    pub(super) fn of(description: &Description, insecure: bool) -> Status {
        let live: Vec<&NodeReport> = connected_reports(description).collect();
        let best = best_informed(description);
        let members: Vec<u64> = best.map(|report| report.voters.clone()).unwrap_or_default();
        let log_index = live.iter().map(|report| report.last_log_index).max().unwrap_or(0);
        let ready = |id: &u64| live.iter().any(|report| report.id == *id && report.endangered_chunks() == 0);
        let replicas = replicas(description);
        let missing_chunks = live.iter().map(|report| report.missing_chunks).sum();
        let fullest = live.iter().min_by_key(|report| report.disk_free_bytes);
        let queue = description.queue.unwrap_or_default();
        let insecure = insecure || description.insecure;
        let health = Health::of(&Description { insecure, ..description.clone() });
        let names = MachineNames::of(description);
        let machine = |id: &u64| Machine { id: *id, name: names.get(*id).map(str::to_owned) };
        Status {
            machines: members.iter().chain(&replicas).map(machine).collect(),
            far: FarRow::all(description, &names),
            grade: Grade::of(description, &health),
            names,
            cluster: description.cluster_name.clone(),
            cluster_id: hex(&description.cluster_id),
            leader: health.leader,
            term: best.map_or(0, |report| report.term),
            voters: members.iter().filter(|id| ready(id)).count(),
            replicas: replicas.len(),
            replica_ids: replicas,
            tolerates: health.tolerates,
            healthy: health.is_healthy,
            ready: health.is_ready(),
            outage: health.outage.as_ref().map(Outage::to_string),
            state: health.outage,
            voter_ids: members,
            log_index,
            applied_index: live.iter().map(|report| report.applied_index).max().unwrap_or(0),
            lag: live.iter().map(|report| log_index.saturating_sub(report.applied_index)).max().unwrap_or(0),
            files: best.map_or(0, |report| report.files),
            stored_bytes: live.iter().map(|report| report.stored_bytes).max().unwrap_or(0),
            history: History::of(best, health.leader),
            space: best.and_then(|best| best.spread.as_ref()).map(Space::of),
            backups: JobStatus::all(description).iter().map(JobRow::of).collect(),
            encryption: EncryptedFolders::of(description),
            safety: health.safety.as_ref().map(SafetyRow::of),
            arrays: ArrayRow::all(description),
            disk_free_bytes: fullest.map_or(0, |report| report.disk_free_bytes),
            disk_total_bytes: fullest.map_or(0, |report| report.disk_total_bytes),
            freeing_bytes: fullest.map_or(0, |report| report.freeing_bytes),
            missing_chunks,
            missing_bytes: live.iter().map(|report| report.missing_bytes).sum(),
            endangered_chunks: live.iter().map(|report| report.endangered_chunks()).sum(),
            endangered_bytes: live.iter().map(|report| report.endangered_bytes()).sum(),
            bad_found: live.iter().map(|report| report.bad_found).sum(),
            bad_healed: live.iter().map(|report| report.bad_healed).sum(),
            healing: live.iter().map(|report| Healing::of(report)).collect(),
            leader_queue: queue.leader_queued + queue.leader_leased,
            read_queue: queue.read_queued + queue.read_leased,
            parked: queue.parked,
            reads: live.iter().map(|report| Reads { id: report.id, reads: report.reads_served }).collect(),
            insecure,
            incomplete: health.is_incomplete,
            endpoints: Reached::of(description),
            level: cluster_level(&live),
            concerns: health.concerns,
            here: health.voters_heard,
            changing: best.is_some_and(|report| report.joint),
            is_spread: live.iter().filter_map(|report| report.share.as_ref()).any(|share| share.is_spread),
        }
    }
}

pub(super) async fn run(common: &Common, args: args::Status) -> Result<(), Failure> {
    if !common.json {
        // This comes first, even if no cluster answers: it may be the reason.
        crate::this_machine::unmounted()
            .iter()
            .try_for_each(|line| show::safe_line(&show::escape::escaped(line)))?;
    }
    let client = client(common).await?;
    let mut status = match args.wait {
        None => look(common, &client).await?,
        Some(voters) => wait_for(common, &client, voters).await?,
    };
    if status.leader.is_some() {
        // The status matters most when reads do not work.
        let _ = tokio::time::timeout(RPC, status.history.name_shortest(&client)).await;
    }
    if common.json {
        show::json(&status)?;
    } else {
        lines::lines(&status, args.bytes).iter().try_for_each(|line| show::safe_line(line))?;
    }
    match status.leader {
        Some(_) => Ok(()),
        None => Err(Failure::new(UNAVAILABLE, "")),
    }
}

async fn look(common: &Common, client: &Client) -> Result<Status, Failure> {
    let mut description = client.describe().await?;
    client.survey(&mut description).await;
    Box::pin(client.add_names(&mut description)).await;
    Ok(Status::of(&description, is_insecure(common)))
}

/// Whether this client neither authenticates itself nor requires the cluster to.
pub(super) fn is_insecure(common: &Common) -> bool {
    common.insecure && common.token.is_none() && common.token_file.is_none()
}
