//! How much a cluster with `copies N`, `copies K+M` or an arbiter holds.

use gossamer_proto::placement::Copies;
use gossamer_proto::report::machine_names::MachineNames;
use gossamer_proto::v1::SpreadReport;
use serde::Serialize;

use super::conversion::{Conversion, describe_estimate};
use crate::text::size;

/// The space in JSON. Sizes count the content of large files once. Fields are only ever added.
#[derive(Serialize)]
pub struct Space {
    /// None: all. With parity, the number of whole copies that would be as safe.
    copies: Option<u32>,
    /// None: the copies are whole.
    parity: Option<Parity>,
    returning_to_all: bool,
    used_bytes: u64,
    capacity_bytes: u64,
    /// Nodes whose share would not fit on the others.
    no_room_to_rebuild: Vec<u64>,
    /// Until no copy is missing, at the present rate.
    rebuild_ms: Option<u64>,
    conversion: Option<Conversion>,
}

/// K and M of `copies K+M`.
#[derive(Clone, Copy, Serialize)]
struct Parity {
    data_pieces: u8,
    parity_pieces: u8,
}

impl Space {
    /// Takes it from the report of a node.
    pub fn of(spread: &SpreadReport) -> Space {
        let parity = match spread.scheme() {
            Copies::Parity { data, parity } => Some(Parity { data_pieces: data, parity_pieces: parity }),
            Copies::All | Copies::Whole(_) => None,
        };
        Space {
            parity,
            conversion: Conversion::of(spread),
            copies: Some(spread.copies).filter(|copies| *copies > 0),
            returning_to_all: spread.is_gathering,
            used_bytes: spread.used_bytes,
            capacity_bytes: spread.capacity_bytes,
            no_room_to_rebuild: spread.irreplaceable.clone(),
            rebuild_ms: Some(spread.rebuild_ms).filter(|ms| *ms > 0),
        }
    }

    /// Labels and texts for people.
    pub fn facts(&self, names: &MachineNames, exact: bool) -> Vec<(&'static str, String)> {
        let copies = match (self.parity, self.copies) {
            _ if self.returning_to_all => "going back to copies on all".to_owned(),
            (Some(Parity { data_pieces, parity_pieces }), _) => {
                format!("{data_pieces}+{parity_pieces} pieces")
            }
            (None, Some(copies)) => format!("{copies} copies"),
            (None, None) => "a copy on all but the arbiter".to_owned(),
        };
        let (used, capacity) = (size::of(self.used_bytes, exact), size::of(self.capacity_bytes, exact));
        let mut facts = vec![("space", format!("{used} of {capacity} used, {copies}"))];
        facts.extend(self.conversion.map(|conversion| ("convert", conversion.describe(exact))));
        if let Some(ms) = self.rebuild_ms {
            facts.push(("rebuild", format!("{} left", describe_estimate(ms))));
        } else if !self.no_room_to_rebuild.is_empty() {
            facts.push(("rebuild", format!("no room to rebuild {}", names.nodes(&self.no_room_to_rebuild))));
        }
        facts
    }
}
