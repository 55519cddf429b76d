//! A new cluster with its default settings, as a laptop with Avahi sees it: name, certificates and floating address.

mod application;
mod failover;
mod first_steps;
mod settings;
mod trust;
mod web_ui;

use gossamer_testbed::{Need, lacks};

use super::lab::{Clients, Lab};
use crate::cluster::wait_lasting;
use crate::program::CommandResult;

const LAPTOP: &str = "h4";
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/lan/address/laptop");

/// Three hosts for machines, and the laptop, which answers to `h4.local`.
#[track_caller]
fn lab() -> Option<Lab> {
    if lacks(&[Need::Lab, Need::Download("cli/tests/it/lan/address/install")]) {
        return None;
    }
    let lab = Lab::start(4)?;
    let avahi = r"printf '[server]\nenable-dbus=no\n' >avahi.conf; exec avahi-daemon -f $HOME/avahi.conf --no-drop-root --no-chroot --no-rlimits";
    lab.spawn(LAPTOP, "avahi", &[SCRIPT, avahi], &[]);
    Some(lab)
}

/// The owner of a cluster, at the laptop.
struct Laptop<'a> {
    lab: &'a Lab,
    clients: Clients<'a>,
}

impl Laptop<'_> {
    #[track_caller]
    fn sh(&self, script: &str) -> CommandResult {
        self.lab.run(LAPTOP, &["env", &format!("GOSSAMER_TOKEN={}", self.clients.token), SCRIPT, script])
    }

    /// Repeats a script until it succeeds.
    #[track_caller]
    fn until(&self, script: &str) {
        wait_lasting(script, || (self.sh(script).code == 0).then_some(()));
    }

    /// Waits until `status` has this warning, or no longer has it. The cluster has to be healthy.
    #[track_caller]
    fn until_warned(&self, warning: &str, is_shown: bool) {
        wait_lasting(warning, || {
            let status = self.clients.status(LAPTOP)?;
            (status["healthy"] == true && status["concerns"].to_string().contains(warning) == is_shown)
                .then_some(())
        });
    }
}
