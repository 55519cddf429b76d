//! How much data an upload sends over the links between the nodes.

use super::lab::Lab;
use super::say;
use crate::cluster::wait;
use crate::content::MIB;

const HOSTS: [&str; 5] = ["h1", "h2", "h3", "h4", "h5"];
const FILE_BYTES: usize = 96 * MIB;
/// Slower than programs and disks, so that the links are the bottleneck.
const LINK_RATE: &str = "200mbit";

/// Bytes that each host's interface has sent.
fn bytes_sent(lab: &Lab) -> [u64; 5] {
    let file = "/sys/class/net/eth0/statistics/tx_bytes";
    HOSTS.map(|host| lab.run(host, &["cat", file]).ok().text().trim().parse().unwrap())
}

/// Each node sends a large file about once, whichever client uploads it. If one node sent it to all other nodes, that node would send it
/// four times.
#[test]
fn one_copy_each() {
    let Some(lab) = Lab::start(6) else { return };
    let clients = lab.found("h1", "lab");
    clients.up(&HOSTS[1..]);
    clients.wait_voters("h6", 5);
    (HOSTS.iter().chain(&["h6"])).for_each(|host| drop(lab.call(&["slow", host, LINK_RATE])));
    // The client runs first on a machine without a node, then on one with a node.
    for (seed, client) in [(1, "h6"), (2, "h3")] {
        let before = bytes_sent(&lab);
        clients.put(client, &format!("links/{client}"), seed, FILE_BYTES);
        // The last nodes get the file a moment after the majority.
        wait("every node to hold the file", || (clients.run("h6", &["verify"]).code == 0).then_some(()));
        let after = bytes_sent(&lab);
        let copies: Vec<f64> = before
            .iter()
            .zip(after)
            .map(|(before, after)| (after - before) as f64 / FILE_BYTES as f64)
            .collect();
        say(&format!("links: from {client}, copies sent by each node: {copies:.2?}"));
        assert!(copies.iter().sum::<f64>() > 3.9, "{copies:?}: not everybody got it over a link");
        assert!(copies.iter().all(|copies| *copies < 1.6), "{copies:?}");
    }
}
