//! Changes of the setting `copies`, whose conversions then meet the other faults.

use gossamer_client::Kind;
use gossamer_proto::placement::Copies;
use gossamer_proto::setting::Setting;
use rand::seq::IndexedRandom;

use super::{Injector, Undo};

/// Each survives the loss of a machine, and lets a node be drained.
const CHOICES: [Copies; 5] = [
    Copies::Whole(2),
    Copies::Parity { data: 2, parity: 1 },
    Copies::Parity { data: 3, parity: 1 },
    Copies::Parity { data: 2, parity: 2 },
    Copies::Parity { data: 3, parity: 2 },
];

impl Injector<'_> {
    /// Gives the setting a random value, which it keeps until the next change.
    pub(super) fn change_copies(&mut self) -> anyhow::Result<Option<Undo>> {
        // Machines that start without broadcasts cannot find each other.
        if self.is_changing || self.is_cut || self.is_muted || !self.down.is_empty() {
            return Ok(None);
        }
        let mut machines = self.cluster.first_nodes();
        machines.retain(|host| !self.cluster.is_arbiter(*host));
        let choices: Vec<Copies> =
            CHOICES.into_iter().filter(|copies| copies.machines() <= Some(machines.len())).collect();
        let Some(copies) = choices.choose(&mut self.random).copied() else { return Ok(None) };
        let admin = self.admin.clone();
        match self
            .runtime
            .run(async move { admin.configure(Setting::Copies.key(), copies.to_setting()).await })
        {
            Ok(_) => {
                eprintln!("          copies {copies}");
                Ok(Some(Undo::Nothing))
            }
            // A node that has just started is not counted yet.
            Err(error) if error.kind() == Kind::Refused => Ok(None),
            Err(error) => Err(error.into()),
        }
    }
}
