//! Concerns about the SMB shares of the cluster.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_world::alerts::one_line;

use super::{About, ClusterState, Concern};
use crate::report::machine_names::MachineNames;
use crate::v1::{
    ClosedShare, ClosedShareCause, SmbIncident, SmbIncidentKind, SmbMachine, SmbObstacle, SmbState,
};

const INSTALL: &str = "`sudo gossamer up --service --smb`";
const LOG: &str = "`journalctl -u gossamer-smb`";

impl SmbState {
    /// Why no machine can serve shares, and what to do about that. `None` if one can.
    pub fn explain_obstacle(&self) -> Option<String> {
        match &self.machines[..] {
            [] => Some(format!("no machine runs the SMB service: run {INSTALL} on each")),
            machines if machines.iter().any(SmbMachine::is_ready) => None,
            [first, ..] => Some(describe_obstacle(first)),
        }
    }
}

/// The most urgent first.
pub(super) fn all(smb: &SmbState, state: &ClusterState<'_>) -> Vec<Concern> {
    let mut concerns = Vec::from_iter(unserved(smb));
    concerns.extend(smb.closed.iter().map(closed));
    concerns.extend(obstacles(smb, &state.names));
    concerns.extend(smb.machines.iter().filter_map(|machine| failures(machine, &state.names)));
    concerns.extend(smb.machines.iter().flat_map(|machine| incidents(machine, &state.names)));
    concerns.extend(without_successor(smb, state));
    // Without their names, shares may look alike.
    concerns.dedup();
    concerns
}

fn unserved(smb: &SmbState) -> Option<Concern> {
    if smb.server != 0 {
        return None;
    }
    let next = smb.explain_obstacle().unwrap_or_else(|| "a machine is about to take over".to_owned());
    Some(Concern::problem(About::Smb, "no machine serves the shares", next).at_stage("shares", 0))
}

fn closed(share: &ClosedShare) -> Concern {
    let (which, subject) = match one_line(&share.name).as_str() {
        "" => ("a share".to_owned(), "closed share".to_owned()),
        name => (format!("the share {name}"), format!("closed share/{name}")),
    };
    match share.cause() {
        ClosedShareCause::NoFolder => Concern::problem(
            About::Smb,
            format!("the folder of {which} is gone"),
            "nobody can open it; `gossamer share --list` shows the folder: restore it, or remove the share",
        )
        .at_stage(subject, 1),
        ClosedShareCause::NoAccess => Concern::warning(
            About::Smb,
            format!("nobody can open {which}"),
            "users need read or write access to the folder, and a password from `gossamer connect smb` or the web UI",
        )
        .at_stage(subject, 0),
    }
}

fn failures(machine: &SmbMachine, names: &MachineNames) -> Option<Concern> {
    let node = names.node(machine.node);
    let next =
        format!("{}, which has closed all open files; see {LOG} there", one_line(&machine.last_failure));
    let subject = format!("shares/samba {}", machine.node);
    if machine.keeps_failing() {
        return Some(
            Concern::problem(About::Smb, format!("Samba keeps failing on {node}"), next).at_stage(subject, 1),
        );
    }
    let failed =
        Concern::warning(About::Smb, format!("Samba has failed on {node}"), next).at_stage(subject, 0);
    (machine.failures > 0).then_some(failed)
}

/// Machines with the same obstacle are listed together.
fn obstacles(smb: &SmbState, names: &MachineNames) -> Vec<Concern> {
    let mut hindered: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    let is_hindered = |it: &&SmbMachine| !it.is_ready() && it.obstacle() != SmbObstacle::Starting;
    for machine in smb.machines.iter().filter(is_hindered) {
        hindered.entry(describe_obstacle(machine)).or_default().push(machine.node);
    }
    let concern = |(next, nodes): (String, Vec<u64>)| {
        Concern::of_each(&nodes, |nodes| {
            let what = format!("{} cannot serve the shares", names.nodes(nodes));
            Concern::warning(About::Smb, what, next.as_str())
                .at_stage(format!("shares/obstacle {}", nodes[0]), 0)
        })
    };
    hindered.into_iter().map(concern).collect()
}

fn describe_obstacle(machine: &SmbMachine) -> String {
    match machine.obstacle() {
        SmbObstacle::Starting => "the service is starting".to_owned(),
        SmbObstacle::NoSamba => "Samba is not installed: `sudo apt install samba`".to_owned(),
        SmbObstacle::PortTaken => {
            "another program has port 445, usually the machine's own Samba: `sudo ss -ltnp` shows which"
                .to_owned()
        }
        SmbObstacle::Failed | SmbObstacle::None => format!("{}; see {LOG}", one_line(&machine.cause)),
    }
}

/// One concern for each kind of incident, and for each cause.
fn incidents(machine: &SmbMachine, names: &MachineNames) -> Vec<Concern> {
    let mut alike: BTreeMap<(SmbIncidentKind, String), BTreeSet<String>> = BTreeMap::new();
    for incident in &machine.incidents {
        let SmbIncident { person, cause, .. } = incident;
        let persons = alike.entry((incident.kind(), one_line(cause))).or_default();
        persons.extend((!person.is_empty()).then(|| one_line(person)));
    }
    let node = names.node(machine.node);
    let concern = |((kind, cause), persons): ((SmbIncidentKind, String), BTreeSet<String>)| {
        let why = match kind {
            SmbIncidentKind::WrongPassword => {
                "the password was wrong or has been revoked; create one with `gossamer connect smb`".to_owned()
            }
            SmbIncidentKind::NoPassword => {
                "the name has no password for SMB, or it has been revoked; create one with `gossamer connect smb`"
                    .to_owned()
            }
            SmbIncidentKind::MountFailed if cause.is_empty() => {
                format!("see {LOG} there for the cause")
            }
            SmbIncidentKind::MountFailed => cause,
        };
        let describe = |who: &str| {
            let what = format!("{who} could not connect to the shares on {node}");
            Concern::warning(About::Smb, what, why.as_str())
        };
        let subject = format!("smb incident {}", i32::from(kind));
        if persons.is_empty() {
            return describe("somebody").at_stage(subject, 0);
        }
        Concern::of_each(&Vec::from_iter(persons), |persons| {
            let who = persons.join(", ");
            describe(&who).at_stage(format!("{subject}/{who}"), 0)
        })
    };
    alike.into_iter().map(concern).collect()
}

/// Shares that would fail with their machine, although the cluster has others.
fn without_successor(smb: &SmbState, state: &ClusterState<'_>) -> Option<Concern> {
    if smb.server == 0 || state.live.len() < 2 {
        return None;
    }
    let owner = state.live.iter().find(|report| report.services.as_ref().is_some_and(|it| it.is_owner));
    let next = match owner {
        _ if smb.machines.len() < 2 => format!("no other machine runs the SMB service: run {INSTALL} there"),
        _ if !smb.cluster_hosts.is_empty() => return None,
        Some(owner) if owner.id != smb.server => {
            format!("the cluster's address is on {}, which cannot serve them", state.names.node(owner.id))
        }
        _ => {
            "the cluster has no name or floating address: run `gossamer config set mdns on`, or set `address`"
                .to_owned()
        }
    };
    let what = format!("the shares depend on {}", state.names.node(smb.server));
    Some(Concern::warning(About::Smb, what, next).at_stage("shares/successor", 0))
}
