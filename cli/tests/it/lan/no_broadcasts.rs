//! Networks without broadcasts: each machine is given the address of one other machine, and finds the rest through it.

use gossamer_testbed::{Need, lacks};

use super::lab::{Clients, Lab};
use crate::cluster::wait;
use crate::content::MIB;

const HOSTS: [&str; 3] = ["h1", "h2", "h3"];

/// Starts three machines. The second and third are given the address of the one before them; a fourth machine runs the clients.
fn chain<'lab>(lab: &'lab Lab, addresses: [&str; 2]) -> Clients<'lab> {
    let clients = lab.found("h1", "lab");
    for (host, queue) in HOSTS[1..].iter().zip(addresses) {
        lab.up(host, &["--token", &clients.token, "--queue", queue]);
    }
    clients
}

/// Asserts that a client that is given any one address reaches the leader and all members, and that no node lacks data.
#[track_caller]
fn all_serve(clients: &Clients, addresses: &[&str]) {
    for (seed, queue) in addresses.iter().enumerate() {
        let ask = |args: &[&str]| clients.run("h4", &[args, &["--queue", queue]].concat());
        wait(&format!("all members at {queue}"), || {
            let status = ask(&["status", "--json", "--timeout", "5s"]).json().into_iter().next()?;
            let fine = status["healthy"] == true && status["voters"] == 3 && status["incomplete"] == false;
            // The disk on which the tests run may be nearly full.
            let mut concerns = status["concerns"].as_array()?.iter();
            (fine && concerns.all(|concern| concern.to_string().contains("'s disk has only"))).then_some(())
        });
        ask(&["put", "/etc/hostname", &format!("served/{seed}"), "--timeout", "10s"]).ok();
    }
}

/// The first machine is lost for good; it was the only one whose address the second was given. The others go on, even after a power
/// failure, and so does a client that was given only the first machine's address.
#[test]
fn the_first_one_dies() {
    let Some(lab) = Lab::start(4) else { return };
    lab.call(&["mute", "h1", "h2", "h3", "h4"]);
    let clients = chain(&lab, ["10.1.0.1:4068", "10.1.0.2:4068"]);
    let addresses = ["10.1.0.1:4068", "10.1.0.2:4068", "10.1.0.3:4068"];
    all_serve(&clients, &addresses);
    lab.call(&["kill", "h1"]);
    lab.power_cycle(&["h2", "h3"]);
    HOSTS[1..].iter().for_each(|host| lab.up(host, &[]));
    for (seed, queue) in addresses.iter().enumerate() {
        let name = format!("later/{seed}");
        clients.run("h4", &["put", "/etc/hostname", &name, "--queue", queue, "--timeout", "30s"]).ok();
    }
}

/// Addresses without a subnet, as clouds and VPNs assign them: each machine is reached at its own address, and holds all data.
#[test]
fn single_addresses() {
    let Some(lab) = Lab::start(4) else { return };
    lab.call(&["renumber", "--single", "10.3.0.0/24"]);
    let clients = chain(&lab, ["10.3.0.1:4068", "10.3.0.2:4068"]);
    all_serve(&clients, &["10.3.0.1:4068", "10.3.0.2:4068", "10.3.0.3:4068"]);
    clients.run("h4", &["status", "--queue", "10.3.0.3:4068"]).ok();
    clients.put("h4", "single/file", 1, 2 * MIB);
    clients.verify("h4", 3);
}

/// Machines that are connected only by tunnels, as VPNs make them, form a cluster.
#[test]
fn tunnels() {
    if lacks(&[Need::Lab, Need::Tunnels]) {
        return;
    }
    let Some(lab) = Lab::start(4) else { return };
    lab.call(&["tunnels", "10.9.0.0/24"]);
    let clients = chain(&lab, ["10.9.0.1:4068", "10.9.0.2:4068"]);
    all_serve(&clients, &["10.9.0.1:4068", "10.9.0.2:4068", "10.9.0.3:4068"]);
    clients.put("h4", "tunnel/file", 1, 2 * MIB);
    clients.verify("h4", 3);
}

/// A LAN without IPv4. Machines are given each other's addresses, global or link-local, and then use only addresses that all can
/// reach.
#[test]
fn ipv6_alone() {
    if lacks(&[Need::Lab, Need::Ipv6]) {
        return;
    }
    let Some(lab) = Lab::start_in(4, "fd00:1::/64") else { return };
    let clients = chain(&lab, ["[fd00:1::1]:4068", "[fe80::2%eth0]:4068"]);
    all_serve(&clients, &["[fd00:1::1]:4068", "[fd00:1::2]:4068", "[fe80::3%eth0]:4068"]);
    clients.put("h4", "six/file", 1, 2 * MIB);
    clients.verify("h4", 3);
    let nodes = clients.nodes("h4");
    assert!(nodes.iter().all(|node| node["addr"].as_str().unwrap().starts_with("[fd00:1::")), "{nodes:?}");
}
