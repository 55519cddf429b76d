//! Voters that need longer to fetch a file than unreferenced chunks are normally kept.

use super::lab::Lab;
use crate::content::MIB;

/// Bandwidth of the followers' links: the file takes them more than ten seconds.
const LINK_RATE: &str = "20mbit";
/// The hosts. On a busy machine, the leader may not be the first host.
const HOSTS: [&str; 3] = ["h1", "h2", "h3"];
/// These options matter only at the leader. Every host gets them, because any of them may lead.
const COLLECT_OPTIONS: [&str; 2] = ["--collect-every", "1s"];

/// A Collect frees unreferenced chunks every second, while the followers are still fetching the chunks of an upload from the
/// leader. The leader keeps these chunks until a majority has them, and the upload succeeds.
#[test]
fn are_waited_for() {
    let Some(lab) = Lab::start(3) else { return };
    let clients = lab.found_with("h1", &[&["--cluster", "lab"][..], &COLLECT_OPTIONS].concat());
    for host in &HOSTS[1..] {
        lab.up(host, &[&["--token", &clients.token][..], &COLLECT_OPTIONS].concat());
    }
    clients.wait_voters("h1", 3);
    let leader = clients.leader("h1", &HOSTS);
    let followers: Vec<&str> = HOSTS.into_iter().filter(|host| *host != leader).collect();
    followers.iter().for_each(|host| drop(lab.call(&["slow", host, LINK_RATE])));
    clients.put(leader, "slow/file", 1, 24 * MIB);
    followers.iter().for_each(|host| drop(lab.call(&["fast", host])));
    clients.check("h2", "slow/file", 1, 24 * MIB);
    clients.verify("h1", 3);
}
