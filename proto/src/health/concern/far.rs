//! Concerns about far replicas. All are warnings, because nothing at home depends on one.

use gossamer_world::alerts::one_line;

use super::storage::disk_fault;
use super::{Concern, age};
use crate::health::About;
use crate::report::disk::is_out;
use crate::report::far::FarReplica;
use crate::report::machine_names::MachineNames;
use crate::report::redundancy::list_arrays;
use crate::v1::{Description, NodeReport};

pub(super) fn all(description: &Description, names: &MachineNames) -> Vec<Concern> {
    let mut concerns = Vec::new();
    for replica in FarReplica::all(description) {
        let name = format!("far {}", names.node(replica.status.id));
        if replica.is_overdue() {
            concerns.push(overdue(&replica, &name));
        }
        concerns.extend(replica.report().into_iter().flat_map(|report| list_faults(report, &name)));
    }
    concerns
}

fn overdue(replica: &FarReplica<'_>, name: &str) -> Concern {
    let id = replica.status.id;
    let advice = match (replica.status.is_reached, replica.report()) {
        (true, _) => "it is catching up; check its disk, its link and the setting `far-rate`".to_owned(),
        (false, Some(report)) => format!("it runs, but the leader needs a route to {}", report.control_addr),
        (false, None) => format!(
            "check the machine and the VPN; if it is permanently lost, run `gossamer node remove {id}`"
        ),
    };
    let next = format!("it has not been whole for {}: {advice}", age(replica.behind_ms()));
    Concern::warning(About::Node, format!("{name} is out of date"), next)
}

/// What would be problems or warnings on a machine at home.
fn list_faults(report: &NodeReport, name: &str) -> Vec<Concern> {
    let mut faults = Vec::new();
    if let Some(fault) = disk_fault(report) {
        faults.push(Concern::warning(
            About::Disk,
            format!("the disk of {name} {}", fault.verb),
            fault.advice,
        ));
    }
    if report.chunk_disks.iter().any(is_out) {
        let what = format!("a chunk disk of {name} is out of use");
        faults.push(Concern::warning(About::Disk, what, "run `gossamer disk list` there"));
    }
    for array in list_arrays(report).into_iter().filter(|array| array.is_degraded()) {
        faults.push(Concern::warning(
            About::Disk,
            format!("{} of {name} is degraded", array.title()),
            array.advice(),
        ));
    }
    for alert in &report.alerts {
        let about = About::ALL.iter().find(|about| about.name() == alert.about);
        let what = one_line(&alert.what);
        let next = one_line(&alert.next);
        faults.push(Concern::warning(*about.unwrap_or(&About::Node), format!("{what}, on {name}"), next));
    }
    faults
}
