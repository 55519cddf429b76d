//! What is wrong with a cluster, and what may fail next, judged by the reports of its nodes.

mod level;
mod trust;

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_client::is_incomplete;
use gossamer_proto::limits::RESERVE_BYTES;
use gossamer_proto::outage::{no_room, replicas};
use gossamer_proto::v1::{Barred, Description, NodeReport, NodeState};
use serde::Serialize;

use crate::command::clocks;
use crate::command::nodes::SILENCE_TIMEOUT_MS;
use crate::show::size;
pub(super) use level::cluster_level;

/// A node that is this many log entries behind will not catch up within a moment.
const MAX_LAG_ENTRIES: u64 = 1000;

/// Healing that has fetched nothing for this long is stuck: repair retries at least every ten seconds.
const HEALING_STUCK_MS: u64 = 60_000;
/// No scrub is late before this time: the interval may just have been shortened, or the disk busy for a moment.
const MIN_SCRUB_DEADLINE_MS: u64 = 3_600_000;

/// Shown if the queue server that was asked does not hear all nodes.
pub(in crate::command) const INCOMPLETE: &str = "this list is incomplete";

/// Something to look at. Fields are only ever added.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(in crate::command) struct Concern {
    pub(in crate::command) about: About,
    /// Whether fewer machines may fail than should, for as long as this lasts.
    pub(in crate::command) grave: bool,
    /// The concern in a few words.
    pub(in crate::command) what: String,
    /// The details, and what to do.
    pub(in crate::command) next: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(in crate::command) enum About {
    Node,
    Chunks,
    Disk,
    Spare,
    Trust,
    Version,
    Clock,
}

/// The state of the members, on which advice depends: most commands need a leader, and some help only if other nodes are connected.
struct ClusterState<'a> {
    /// The report of the node that knows the members best.
    best: &'a NodeReport,
    /// Members that do not vote, connected or not.
    replicas: Vec<u64>,
    /// The connected nodes.
    live: Vec<&'a NodeReport>,
    /// Whether there is a leader. Without one nothing can be changed.
    has_leader: bool,
    /// Nodes that take no part, and report that.
    barred: Vec<&'a NodeReport>,
    /// Members that are not heard.
    silent: Vec<u64>,
}

impl<'a> ClusterState<'a> {
    fn of(description: &'a Description, best: &'a NodeReport) -> Self {
        let (replicas, live) = (replicas(description), live(description).collect::<Vec<_>>());
        let members = best.voters.iter().chain(&replicas).copied();
        let barred = barred(description, &members.clone().collect::<Vec<_>>());
        let tells = |id: &u64| live.iter().chain(&barred).any(|report| report.id == *id);
        let silent = members.filter(|id| !tells(id)).collect();
        let has_leader = live.iter().any(|report| report.leading);
        ClusterState { best, replicas, live, has_leader, barred, silent }
    }

    /// Whether another node can vote in the place of one that is gone.
    fn has_spare(&self) -> bool {
        self.live.iter().any(|report| self.replicas.contains(&report.id) && report.missing_chunks == 0)
    }
}

/// All concerns, the most urgent first. `best` is the report of the node that knows the members best.
pub(super) fn all(description: &Description, best: Option<&NodeReport>, insecure: bool) -> Vec<Concern> {
    let Some(best) = best else { return Vec::new() };
    let state = ClusterState::of(description, best);
    let mut concerns: Vec<Concern> = state.barred.iter().map(|report| barred_concern(report)).collect();
    concerns.extend(silent(description, &state));
    concerns.extend(full(description));
    concerns.extend(chunks(&state));
    concerns.extend(stuck(&state));
    concerns.extend(bad(&state.live));
    concerns.extend(late_scrubs(&state));
    concerns.extend(disks(&state.live));
    concerns.extend(behind(&state.live));
    concerns.extend(trust::broken(&state, insecure));
    concerns.extend(clocks_apart(description));
    concerns.extend(versions(&state.live));
    concerns.extend(level::waits(description, &state));
    concerns.extend(trust::unencrypted(&description.unencrypted_clients));
    concerns.extend(spare(&state));
    concerns
}

/// The reports of the connected nodes.
pub(super) fn live(description: &Description) -> impl Iterator<Item = &NodeReport> {
    description.nodes.iter().filter(|node| node.connected).filter_map(|node| node.report.as_ref())
}

fn concern(about: About, grave: bool, what: impl Into<String>, next: impl Into<String>) -> Concern {
    Concern { about, grave, what: what.into(), next: next.into() }
}

/// The nodes that are barred from the cluster. A member is listed from the time it reports being barred until it comes back as another
/// node. Any other node is listed only while it keeps reporting that.
fn barred<'a>(description: &'a Description, members: &[u64]) -> Vec<&'a NodeReport> {
    let reports = || description.nodes.iter().filter_map(|node| node.report.as_ref());
    let replaced = |id: u64| reports().flat_map(|report| &report.replaces).any(|former| former.node_id == id);
    let says_so = |state: &&NodeState| {
        state.report.as_ref().is_some_and(|report| {
            let counts = members.contains(&report.id) || state.age_ms < SILENCE_TIMEOUT_MS;
            report.barred() != Barred::NotBarred && counts && !replaced(report.id)
        })
    };
    description.nodes.iter().filter(says_so).filter_map(|state| state.report.as_ref()).collect()
}

fn barred_concern(report: &NodeReport) -> Concern {
    let id = report.id;
    match report.barred() {
        Barred::Suspended => {
            let what = format!("node {id} has an older copy of its folder");
            let next = match &report.barred_why[..] {
                "" => "it does not vote, and joins anew".to_owned(),
                waiting_for => format!("it does not vote, and waits for {waiting_for}"),
            };
            concern(About::Node, false, what, next)
        }
        _ => {
            let what = format!("node {id} has files that this cluster lacks");
            concern(About::Node, true, what, "`gossamer rescue` there, then `gossamer up --new`")
        }
    }
}

/// The concern about a second cluster with the same token, which `leader` leads.
pub(super) fn second_cluster(leader: &NodeReport) -> Concern {
    let (id, addr) = (leader.id, &leader.control_addr);
    let queue_option =
        leader.queue_servers.first().map_or(String::new(), |queue| format!(" (`--queue {queue}`)"));
    let next = format!(
        "one was recovered without the other, which node {id} at {addr} leads. Choose one; fetch from the other what only that has{queue_option}, \
         stop its machines, empty their folders, and let them join"
    );
    concern(About::Node, true, "two clusters answer to this token", next)
}

/// Members that are not heard.
fn silent(description: &Description, state: &ClusterState<'_>) -> Vec<Concern> {
    if state.silent.is_empty() {
        return Vec::new();
    }
    if is_incomplete(description) {
        let next = format!(
            "{} may be fine, and not heard by the queue server that was asked: ask another with --queue ADDR; `gossamer doctor` \
             finds out what is blocked",
            nodes(&state.silent)
        );
        return vec![concern(About::Node, false, INCOMPLETE, next)];
    }
    let heard: BTreeMap<u64, &NodeState> =
        description.nodes.iter().filter_map(|node| Some((node.report.as_ref()?.id, node))).collect();
    let concern = |id: &u64| {
        let votes = state.best.voters.contains(id);
        let start = match heard.get(id).and_then(|node| Some((node.report.as_ref()?, node.age_ms))) {
            Some((report, age_ms)) => {
                format!("heard {} ago at {}: start it again", age(age_ms), report.control_addr)
            }
            None => "not heard since the queue server started: start it if it does not run".to_owned(),
        };
        let kind = if votes { "votes" } else { "is a replica" };
        let next = format!("it {kind}, {start}{}", if_gone(*id, votes, state));
        concern(About::Node, votes, format!("node {id} does not respond"), next)
    };
    state.silent.iter().map(concern).collect()
}

/// What to do if a silent machine never comes back, provided that this is possible now and loses nothing.
fn if_gone(id: u64, votes: bool, state: &ClusterState<'_>) -> String {
    if !state.has_leader {
        return String::new();
    }
    if state.live.iter().any(|report| report.missing_chunks > 0) {
        return "; it may have the only copy of what is missing".to_owned();
    }
    match votes && !state.has_spare() {
        // Removing the node now would leave fewer voters, of which fewer may fail.
        true => {
            format!(
                "; if it is gone for ever, `gossamer up` on a new machine, then `gossamer node remove {id}`"
            )
        }
        false => format!("; if it is gone for ever, `gossamer node remove {id}`"),
    }
}

/// The concern that full disks prevent all writes, although there is a leader.
fn full(description: &Description) -> Option<Concern> {
    let why = no_room(description)?;
    let next = format!("{why}: make room there, or remove files");
    Some(concern(About::Disk, true, "no file can be written", next))
}

/// Chunks with too few copies.
fn chunks(state: &ClusterState<'_>) -> Option<Concern> {
    let missing: Vec<&&NodeReport> = state.live.iter().filter(|report| report.missing_chunks > 0).collect();
    let count: u64 = missing.iter().map(|report| report.missing_chunks).sum();
    let what = match count {
        0 => return None,
        1 => "1 chunk has too few copies".to_owned(),
        count => format!("{count} chunks have too few copies"),
    };
    let ids: Vec<u64> = missing.iter().map(|report| report.id).collect();
    let full = || missing.iter().filter(|report| is_full(report)).map(|report| report.id);
    let next = match (state.live.len(), ids.len()) {
        _ if full().next().is_some() => {
            format!(
                "there is no room for it on the disk of {}: make some",
                nodes(&full().collect::<Vec<_>>())
            )
        }
        (1, _) if state.silent.is_empty() => "there is no other node to fetch from".to_owned(),
        (1, _) => "no other node is there to fetch from: start the silent ones".to_owned(),
        (_, 1) => format!("{} fetches from the others", nodes(&ids)),
        _ => format!("{} fetch from the others", nodes(&ids)),
    };
    Some(concern(About::Chunks, true, what, next))
}

/// Nodes that lack chunks and do not get any.
fn stuck(state: &ClusterState<'_>) -> Option<Concern> {
    let is_stuck =
        |report: &&&NodeReport| report.missing_chunks > 0 && report.healing_idle_ms > HEALING_STUCK_MS;
    let stuck: Vec<&&NodeReport> = state.live.iter().filter(is_stuck).collect();
    let longest = stuck.iter().map(|report| report.healing_idle_ms).max()?;
    let ids: Vec<u64> = stuck.iter().map(|report| report.id).collect();
    let full: Vec<u64> = stuck.iter().filter(|report| is_full(report)).map(|report| report.id).collect();
    let why = match (full.is_empty(), state.silent.is_empty(), state.has_leader) {
        (false, ..) => format!("no room on the disk of {}: make some there", nodes(&full)),
        (_, false, _) => "no node that is there has it: start the silent ones".to_owned(),
        (_, true, true) => "no node has it: `gossamer verify` names the files, to be stored again".to_owned(),
        (_, true, false) => "no node has it".to_owned(),
    };
    let next = format!("{} got nothing of what is missing for {}: {why}", nodes(&ids), age(longest));
    Some(concern(About::Chunks, false, "healing makes no progress", next))
}

/// Disks on which data was found damaged.
fn bad(live: &[&NodeReport]) -> Vec<Concern> {
    let found = live.iter().filter(|report| report.bad_found > 0);
    found
        .map(|report| {
            let (id, found, healed) = (report.id, report.bad_found, report.bad_healed.min(report.bad_found));
            let next = format!(
                "{healed} of them healed, since it started: see `dmesg` and `smartctl` there; if it goes on, replace the disk",
            );
            let places = if found == 1 { "1 place".to_owned() } else { format!("{found} places") };
            concern(About::Disk, false, format!("node {id}'s disk returned damaged data in {places}"), next)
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
    let next = "it takes longer than `scrub-every` allows: `gossamer config set scrub-rate 50MiB`, or scrub less often";
    Some(concern(About::Disk, false, format!("{} did not re-read everything in time", nodes(&ids)), next))
}

/// Disks of which less than a tenth is free, or less than twice the reserve.
fn disks(live: &[&NodeReport]) -> Vec<Concern> {
    let asked = live.iter().filter(|report| report.disk_total_bytes > 0);
    let mut fullest: Vec<&&NodeReport> = asked
        .filter(|report| {
            report.disk_free_bytes < report.disk_total_bytes / 10
                || report.disk_free_bytes < 2 * reserve(report)
        })
        .collect();
    fullest.sort_by_key(|report| (report.disk_free_bytes, report.id));
    let filling = |report: &&NodeReport| {
        let (id, free, total) = (report.id, report.disk_free_bytes, report.disk_total_bytes);
        let percent = u128::from(free) * 100 / u128::from(total);
        let next = format!(
            "{} of {} free; below {} it takes no files: make room there, remove files, or give it a larger disk",
            size::bytes(free),
            size::bytes(total),
            size::bytes(reserve(report)),
        );
        concern(About::Disk, false, format!("node {id}'s disk has only {percent} % free"), next)
    };
    fullest.into_iter().map(filling).collect()
}

/// Bytes that a node keeps free. Older nodes do not report this, so the default is assumed.
fn reserve(report: &NodeReport) -> u64 {
    if report.reserve_bytes > 0 { report.reserve_bytes } else { RESERVE_BYTES }
}

fn is_full(report: &NodeReport) -> bool {
    report.disk_total_bytes > 0 && report.disk_free_bytes < reserve(report)
}

fn behind(live: &[&NodeReport]) -> Vec<Concern> {
    let newest = live.iter().map(|report| report.last_log_index).max().unwrap_or(0);
    let lag = |report: &NodeReport| newest.saturating_sub(report.applied_index);
    let late = live.iter().filter(|report| lag(report) > MAX_LAG_ENTRIES);
    late.map(|report| {
        let next = format!("by {} log entries: it catches up, or its disk or network is slow", lag(report));
        concern(About::Node, false, format!("node {} is behind", report.id), next)
    })
    .collect()
}

fn clocks_apart(description: &Description) -> Option<Concern> {
    let worst = clocks::worst(&clocks::of_nodes(description)).filter(|drift| !drift.is_negligible())?;
    let next = format!(
        "{} is {}, so {}: `timedatectl set-ntp true` there",
        worst.whose,
        worst.distance(),
        worst.harm()
    );
    Some(concern(About::Clock, false, "clocks are apart", next))
}

fn versions(live: &[&NodeReport]) -> Option<Concern> {
    let mut of_version: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    live.iter().for_each(|report| of_version.entry(&report.version).or_default().push(report.id));
    if of_version.len() < 2 {
        return None;
    }
    let list: Vec<String> =
        of_version.iter().map(|(version, ids)| format!("{version} on {}", nodes(ids))).collect();
    let next = format!("{}: install the newest one everywhere, one machine after the other", list.join(", "));
    Some(concern(About::Version, false, "versions differ", next))
}

/// Too few voters for any of them to fail.
fn spare(state: &ClusterState<'_>) -> Option<Concern> {
    let (best, votes) = (state.best, state.best.voters.len());
    // Without a leader no node can join, and a silent node is more urgent.
    if votes >= 3 || !state.has_leader || !state.silent.is_empty() {
        return None;
    }
    let next = match votes + state.replicas.len() {
        1 => "with three machines one may fail: `gossamer up` on two more",
        2 => "with three machines one may fail: `gossamer up` on one more",
        _ if best.voter_target >= 3 => {
            "with three voters one machine may fail: the others vote once they hold everything"
        }
        _ => "with three voters one machine may fail: `gossamer config set voters 3`",
    };
    let votes = if votes == 1 { "1 node votes" } else { "2 nodes vote" };
    Some(concern(About::Spare, false, votes, next))
}

/// Nodes in words, such as `node 3` or `nodes 1 2`.
fn nodes(ids: &[u64]) -> String {
    let list: Vec<String> = ids.iter().map(u64::to_string).collect();
    format!("{} {}", if ids.len() == 1 { "node" } else { "nodes" }, list.join(" "))
}

/// A duration in whole seconds, or in milliseconds below one second.
fn age(age_ms: u64) -> String {
    let whole = if age_ms < 1000 { age_ms } else { age_ms / 1000 * 1000 };
    humantime::format_duration(Duration::from_millis(whole)).to_string()
}
