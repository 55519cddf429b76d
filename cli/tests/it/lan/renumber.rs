//! A new router that assigns different addresses.

use super::lab::{Clients, Lab};
use crate::content::MIB;

const HOSTS: [&str; 3] = ["h1", "h2", "h3"];

/// All addresses change while the programs run: the cluster continues with the new ones, without a restart.
#[test]
fn running() {
    let Some(lab) = Lab::start(4) else { return };
    let (clients, cluster) = start_three(&lab);
    lab.call(&["renumber", "10.2.0.0/24"]);
    assert_usable(&clients, &cluster);
}

/// All addresses change while the machines are off: each comes back with an address that no other machine knows.
#[test]
fn off() {
    let Some(lab) = Lab::start(4) else { return };
    let (clients, cluster) = start_three(&lab);
    lab.power_cycle(&HOSTS);
    lab.call(&["renumber", "10.2.0.0/24"]);
    HOSTS.iter().for_each(|host| lab.up(host, &[]));
    assert_usable(&clients, &cluster);
}

/// Starts three voters and puts a file; returns the clients and the cluster's id.
fn start_three(lab: &Lab) -> (Clients<'_>, serde_json::Value) {
    let clients = lab.found("h1", "lab");
    clients.up(&HOSTS[1..]);
    let cluster = clients.wait_voters("h4", 3)["cluster_id"].clone();
    clients.put("h4", "renumber/before", 1, 2 * MIB);
    (clients, cluster)
}

/// Asserts that all hosts see the same cluster, the file is there, another can be put, and every node has all
/// data.
#[track_caller]
fn assert_usable(clients: &Clients, cluster: &serde_json::Value) {
    for host in HOSTS.into_iter().chain(["h4"]) {
        assert_eq!(&clients.wait_voters(host, 3)["cluster_id"], cluster, "seen from {host}");
    }
    clients.check("h4", "renumber/before", 1, 2 * MIB);
    clients.put("h4", "renumber/after", 2, 2 * MIB);
    clients.check("h1", "renumber/after", 2, 2 * MIB);
    clients.verify("h4", 3);
}
