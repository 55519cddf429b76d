//! Machines that are replaced one after the other, as happens over the years.

use crate::content::MIB;
use crate::hosts::{Clients, Hosts};

/// Each of three machines is lost for good and replaced by a new one, until none of the original machines is left. Files can be put and
/// read at any moment, and in the end every file is on the new machines.
#[test]
fn one_by_one() {
    let Some(hosts) = Hosts::on_loopback(7) else { return };
    let clients = hosts.found("h1", "lab");
    clients.up(&["h2", "h3"]);
    clients.wait_voters("h7", 3);
    clients.run("h7", &["config", "set", "replace-after", "2s"]).ok();
    clients.put("h7", "replaced/large", 0, 9 * MIB + 1);
    for (lost, new, round) in [("h1", "h4", 1), ("h2", "h5", 2), ("h3", "h6", 3)] {
        let gone = clients.id("h7", lost);
        hosts.kill(&[lost]);
        clients.put("h7", &format!("replaced/{round}-without"), round, 80_000);
        check(&clients, round, round - 1);
        clients.up(&[new]);
        let id = clients.id("h7", new);
        let voters = || clients.wait_voters("h7", 3)["voter_ids"].clone();
        crate::cluster::wait(&format!("{new} in the place of {lost}"), || {
            let voters = voters();
            let votes = |id: u64| voters.as_array().is_some_and(|voters| voters.contains(&id.into()));
            (votes(id) && !votes(gone)).then_some(())
        });
        clients.put("h7", &format!("replaced/{round}-with"), 10 + round, 80_000);
    }
    check(&clients, 3, 3);
    clients.verify("h7", 3);
}

/// Asserts that the large file is there, and those that were put in these rounds: before and after the new machine
/// joined.
#[track_caller]
fn check(clients: &Clients, without: u64, with: u64) {
    clients.check("h7", "replaced/large", 0, 9 * MIB + 1);
    (1..=without).for_each(|round| clients.check("h7", &format!("replaced/{round}-without"), round, 80_000));
    (1..=with).for_each(|round| clients.check("h7", &format!("replaced/{round}-with"), 10 + round, 80_000));
}
