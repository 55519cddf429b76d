//! What it means to drain or remove a machine, and to take a disk out of it.
//!
//! # Layout
//! - `removal`: of a machine; [`disks`]: retiring a disk, and giving one up
//!
//! # What it does not guarantee
//! - That the change is then made. The leader decides about machines, and each machine about its disks.

pub mod disks;
mod removal;

use gossamer_proto::health::connected_reports;
use gossamer_proto::v1::{Description, ShareReport};

use crate::Consequences;
use crate::health::Wording;
use crate::text::size;
pub use removal::{FewerVoters, MachineRemoval, Risk};

/// Whether some content of large files is only on machines that do not answer.
pub fn has_unheard_shards(description: &Description) -> bool {
    connected_reports(description)
        .filter_map(|report| report.spread.as_ref())
        .any(|spread| spread.unheard_shards > 0)
}

/// Returns what draining `node` does. It is harmless: every copy is made elsewhere before the machine drops its own.
pub fn describe_drain(description: &Description, node: u64) -> Consequences {
    let name = Wording::of(description).label(node);
    let bytes = find_share(description, node).map_or(0, |share| share.assigned_bytes + share.surplus_bytes);
    let lines = vec![
        format!("{} of large files move from {name} to the other machines", size::bytes(bytes)),
        "all files stay available meanwhile, and lose no copy".to_owned(),
        format!("afterwards, {name} can be removed"),
    ];
    Consequences { lines, question: None }
}

fn find_share(description: &Description, node: u64) -> Option<&ShareReport> {
    connected_reports(description).find(|report| report.id == node)?.share.as_ref()
}
