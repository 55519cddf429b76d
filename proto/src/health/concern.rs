//! What is wrong with a cluster, and what may fail next, judged by the reports of its nodes.

mod application;
mod backup;
mod closing;
mod encryption;
mod far;
mod level;
mod members;
mod partner;
mod quota;
mod safety;
mod service;
mod shares;
mod snapshots;
mod spread;
mod storage;
mod trust;

use std::fmt;

pub use level::cluster_level;
pub(super) use service::reports_of_closed_port;
pub(super) use storage::disk_fault;

use super::{About, Safety, Severity, connected_reports};
use crate::report::machine_names::MachineNames;
use crate::report::outage::{best_informed, replicas};
use crate::v1::{Barred, Description, NodeReport, NodeState, SmbState};

/// A node that is this many log entries behind will not catch up within a moment.
pub(super) const MAX_LAG_ENTRIES: u64 = 1000;

/// Every node sends several heartbeats in this time.
pub const SILENCE_TIMEOUT_MS: u64 = 10_000;

/// Shown if the queue server that was asked does not hear all nodes.
pub const INCOMPLETE: &str = "this list is incomplete";

/// What to do about chunks that no machine has.
const WAY_BACK_FOR_CONTENT: &str =
    "`gossamer verify` names the files, and `gossamer backup refill` gets their content from a backup";

/// Something to look at.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Concern {
    /// Its subject.
    pub about: About,
    /// How bad it is.
    pub severity: Severity,
    /// The concern in a few words.
    pub what: String,
    /// The details, and what to do.
    pub next: String,
    /// How alerts follow it through time.
    pub identity: Identity,
}

/// What makes a concern the same one as a moment ago.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Identity {
    /// Its few words, without their figures.
    #[default]
    Words,
    /// It is one of the states of a thing, of which `status` shows only the worst.
    Stage {
        /// Names the thing, with a slash before each part of a larger one, as in `quota/photos`. While the thing has a concern, none of its
        /// parts is known to be well.
        subject: String,
        /// While it lasts, no lower rank of the subject is over.
        rank: u8,
    },
    /// It stands for these concerns, each about one machine or client.
    Parts(Vec<Concern>),
}

impl Concern {
    pub(super) fn problem(about: About, what: impl Into<String>, next: impl Into<String>) -> Concern {
        Concern::new(about, Severity::Problem, what, next)
    }

    fn warning(about: About, what: impl Into<String>, next: impl Into<String>) -> Concern {
        Concern::new(about, Severity::Warning, what, next)
    }

    fn new(about: About, severity: Severity, what: impl Into<String>, next: impl Into<String>) -> Concern {
        Concern { about, severity, what: what.into(), next: next.into(), identity: Identity::Words }
    }

    /// Makes it an [`Identity::Stage`].
    pub(super) fn at_stage(self, subject: impl Into<String>, rank: u8) -> Concern {
        Concern { identity: Identity::Stage { subject: subject.into(), rank }, ..self }
    }

    /// One line in `status` for all `subjects`, and one alert for each.
    fn of_each<T>(subjects: &[T], describe: impl Fn(&[T]) -> Concern) -> Concern {
        let parts = subjects.chunks(1).map(&describe).collect();
        Concern { identity: Identity::Parts(parts), ..describe(subjects) }
    }

    /// Whether it is more than a warning.
    pub fn is_problem(&self) -> bool {
        self.severity == Severity::Problem
    }
}

impl fmt::Display for Concern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.what, self.next)
    }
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
    names: MachineNames,
}

impl<'a> ClusterState<'a> {
    fn of(description: &'a Description, best: &'a NodeReport) -> Self {
        let (replicas, live) = (replicas(description), connected_reports(description).collect::<Vec<_>>());
        let members = best.voters.iter().chain(&replicas).copied();
        let barred = barred(description, &members.clone().collect::<Vec<_>>());
        let tells = |id: &u64| live.iter().chain(&barred).any(|report| report.id == *id);
        let silent = members.filter(|id| !tells(id)).collect();
        let has_leader = live.iter().any(|report| report.leading);
        ClusterState {
            best,
            replicas,
            live,
            has_leader,
            barred,
            silent,
            names: MachineNames::of(description),
        }
    }

    /// Writes need voters and the partner, but no other replica. With `copies N`, files need their assignees.
    fn severity_of_losing(&self, id: u64) -> Severity {
        let has_shards = match &self.best.spread {
            Some(spread) => spread.copies > 0 && spread.assignees.contains(&id),
            // A new leader has yet to say which nodes have any.
            None => self.best.share.as_ref().is_some_and(|share| share.is_spread),
        };
        let is_partner = self.best.paired_partner() == Some(id);
        if has_shards || is_partner || self.best.voters.contains(&id) {
            Severity::Problem
        } else {
            Severity::Warning
        }
    }

    /// Whether another node can vote in the place of one that is gone.
    fn has_spare(&self) -> bool {
        self.live.iter().any(|report| self.replicas.contains(&report.id) && report.missing_chunks == 0)
    }
}

/// The concerns about nodes that take no part.
pub(super) fn of_barred_nodes(description: &Description) -> Vec<Concern> {
    let Some(best) = best_informed(description) else { return Vec::new() };
    let state = ClusterState::of(description, best);
    state.barred.iter().map(|report| members::barred_concern(report, &state.names)).collect()
}

/// All other concerns, the most urgent first. `obstacles` are those that stop reads or writes.
pub(super) fn of_service(
    description: &Description,
    obstacles: Vec<Concern>,
    safety: Option<&Safety>,
) -> Vec<Concern> {
    let alerts = service::alerts(description, &obstacles);
    let Some(best) = best_informed(description) else { return alerts };
    let state = ClusterState::of(description, best);
    let mut concerns: Vec<Concern> = description.leaders_beside.iter().map(members::second_cluster).collect();
    concerns.extend(obstacles);
    concerns.extend(spread::unreadable(&state));
    concerns.extend(spread::arbiter_alone(&state));
    concerns.extend(partner::unpaired(&state));
    concerns.extend(members::silent(description, &state));
    concerns.extend(storage::all(&state));
    concerns.extend(safety::degraded_arrays(&state));
    concerns.extend(spread::all(&state));
    concerns.extend(quota::all(state.best));
    concerns.extend(SmbState::of(description).into_iter().flat_map(|smb| shares::all(smb, &state)));
    concerns.extend(application::all(description));
    concerns.extend(service::closed_ports(description, &state.names));
    concerns.extend(members::behind(&state));
    concerns.extend(trust::broken(&state, description.insecure));
    concerns.extend(members::clocks_apart(description));
    concerns.extend(members::versions(&state));
    concerns.extend(level::waits(description, &state));
    concerns.extend(closing::all(&state));
    concerns.extend(backup::all(description, state.best));
    concerns.extend(safety::one_disk(safety, &state));
    concerns.extend(far::all(description, &state.names));
    concerns.extend(snapshots::overdue(&state));
    concerns.extend(trust::roots(state.best));
    concerns.extend(encryption::unconfirmed(&state));
    concerns.extend(alerts);
    concerns.extend(members::spare(&state));
    concerns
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

/// A duration in words, rounded down to the largest unit that fits twice.
pub(crate) fn age(age_ms: u64) -> String {
    match age_ms / 1000 {
        1 => "1 second".to_owned(),
        seconds @ ..120 => format!("{seconds} seconds"),
        seconds @ ..7200 => format!("{} minutes", seconds / 60),
        seconds @ ..172_800 => format!("{} hours", seconds / 3600),
        seconds => format!("{} days", seconds / 86_400),
    }
}
