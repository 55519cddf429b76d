//! Clusters with `copies K+M`.
//!
//! # Layout
//! - this file: the setting, and a machine that is down
//! - `conversion`: changes of the setting and of the machines; `interfaces`: S3, a mount, released clients; `disasters`: `rescue`, `recover`, backups

mod conversion;
mod disasters;
mod interfaces;

use gossamer_proto::level;
use serde_json::json;

use super::{CLIENT, FILE_MIB, Spread};
use crate::content::MIB;
use crate::hosts::Hosts;

/// Starts machines with these options on h2 and the hosts after it, and sets `copies`.
fn start<'hosts>(hosts: &'hosts Hosts, machines: &[&str], copies: &str) -> Spread<'hosts> {
    let cluster = Spread::start(hosts, machines);
    cluster.clients.wait_level(CLIENT, level::PARITY);
    set_copies(&cluster, copies);
    cluster
}

#[track_caller]
fn set_copies(cluster: &Spread<'_>, copies: &str) {
    cluster.sh(&format!("g config set copies {copies} --yes")).ok();
}

fn sum_stored_mib(cluster: &Spread<'_>) -> usize {
    let nodes = cluster.clients.nodes(CLIENT);
    nodes.iter().filter_map(|node| node["stored_bytes"].as_u64()).sum::<u64>() as usize / MIB
}

/// Waits until no conversion is left, and `verify` finds so many nodes whole.
#[track_caller]
fn await_conversion(cluster: &Spread<'_>, nodes: usize, copies: &str) {
    let parity = copies.split_once('+').map(|(data, parity)| {
        json!({ "data_pieces": data.parse::<u8>().unwrap(), "parity_pieces": parity.parse::<u8>().unwrap() })
    });
    cluster.status(&format!("the conversion to {copies}"), |status| {
        let space = &status["space"];
        let is_placed = if copies == "all" { space.is_null() } else { space["parity"] == json!(parity) };
        is_placed && space["conversion"].is_null() && status["missing_chunks"] == 0
    });
    cluster.clients.verify(CLIENT, nodes);
}

/// The user learns the consequences, stored files are converted, and the cluster reads and writes without its leader.
#[test]
fn two_plus_one_on_three_machines() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = start(&hosts, &["--space 100MiB"; 3], "all");
    cluster.put(1);
    for wrong in ["7+1", "2+3", "2+0", "2+", "two"] {
        cluster.sh(&format!("g config set copies {wrong}")).fails(2, "K+M");
    }
    for yes in ["", "--yes"] {
        cluster.sh(&format!("g config set copies 3+2 {yes}")).fails(6, "5 machines");
    }
    let asked = cluster.sh("g config set copies 2+1").fails(2, "--yes").stderr;
    assert!(asked.contains("copies 2+1: capacity 194.0 MiB, files survive the loss of 1 machine"), "{asked}");
    assert_eq!(cluster.sh("g config get copies").ok().text(), "all\n");
    assert_eq!(cluster.sh("g config set copies 2+1 --yes").ok().text(), "copies 2+1\n");

    cluster.put(1);
    cluster.settles(3, 2 * FILE_MIB * 3 / 2);
    let status = cluster.status("the conversion to end", |status| {
        status["safety"]["text"] == "files survive the loss of 1 machine, with 2+1 pieces"
            && status["space"]["used_bytes"].as_u64().is_some_and(|bytes| bytes >> 20 == 6)
    });
    assert!(status["healthy"] == true && status["tolerates"] == 1, "{status}");

    hosts.kill(&[cluster.clients.leader(CLIENT, &["h2", "h3", "h4"])]);
    cluster.put(1);
    cluster.same("g");
}
