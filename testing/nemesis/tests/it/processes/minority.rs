//! Nodes and clients that are cut off from the majority.

use std::time::Duration;

use gossamer_client::{Client, Kind};
use gossamer_nemesis::cluster::{Layout, WAIT_TIMEOUT};
use gossamer_nemesis::lab::{Firewall, Host, HostRuntime};
use tokio::time::Instant;

use super::Scenario;

/// The time that clients on the side of the minority allow for an operation.
const DEADLINE: Duration = Duration::from_secs(3);
/// Longest time for one read and one write. Each may make some progress before its deadline starts to run, and the machine may be busy;
/// without the deadline they would take a minute.
const MAX_READ_AND_WRITE_TIME: Duration = Duration::from_secs(20);
/// After a partial cut, one stable leader must exist within this time.
const STABLE_LEADER_TIMEOUT: Duration = Duration::from_secs(10);

/// The leader, its queue server and a client are cut off from the others. The client's write and read end with an error within
/// their deadline, and it never reads old content. The majority goes on. After the cut, the minority's write was applied once
/// or not at all, and the majority's write is there.
#[test]
fn errors_and_no_old_data() {
    let Some(scenario) = Scenario::start(Layout::Machines, 3, 0, Vec::new()) else { return };
    let leader = scenario.watch().unwrap().leader(WAIT_TIMEOUT).unwrap();
    let others: Vec<Host> = scenario.first_nodes().into_iter().filter(|host| *host != leader).collect();
    // The client must run on the leader's machine: it learns of all queue servers and would use any that it can reach.
    let beside_leader = HostRuntime::enter(&scenario.lab, leader).unwrap();
    let config = scenario.config(&[leader], DEADLINE);
    let inside = beside_leader.run(async { Client::new(config) }).unwrap();
    let outside = scenario.client(&others, WAIT_TIMEOUT);
    scenario.put(&outside, "minority/x", "old");
    let client = inside.clone();
    let read = beside_leader.run(async move { client.get_bytes("minority/x", 10).await }).unwrap();
    assert_eq!(read.1, "old");

    let pairs = Firewall::between(&[leader], &others);
    let mut firewall = Firewall::new(scenario.nodes());
    firewall.cut(&scenario.lab, &pairs).unwrap();
    scenario.put(&outside, "minority/x", "new");
    for _ in 0..3 {
        let (client, begun) = (inside.clone(), Instant::now());
        let read = beside_leader
            .run(async move { client.get_bytes("minority/x", 10).await.map(|(_, bytes)| bytes) });
        assert_eq!(read.map_err(|error| error.kind()), Err(Kind::Unavailable), "a read");
        let client = inside.clone();
        let write = beside_leader.run(async move {
            client.put_bytes("minority/y", "y".into(), Default::default()).await.map(|stored| stored.version)
        });
        let kind = write.map_err(|error| error.kind());
        assert!(matches!(kind, Err(Kind::Unavailable | Kind::Unknown)), "a write: {kind:?}");
        assert!(begun.elapsed() < MAX_READ_AND_WRITE_TIME, "they took {:?}", begun.elapsed());
    }
    firewall.repair(&scenario.lab, &pairs).unwrap();
    scenario.watch().unwrap().settled(3, WAIT_TIMEOUT).unwrap();
    let client = scenario.client(&[leader], WAIT_TIMEOUT);
    let reader = client.clone();
    let read = scenario.runtime.run(async move { reader.get_bytes("minority/x", 10).await }).unwrap();
    assert_eq!(read.1, "new");
    // The write on the side of the minority may have been applied or not: its client was not told that it was.
    let read = scenario.runtime.run(async move { client.get_bytes("minority/y", 10).await });
    match read {
        Ok((_, bytes)) => assert_eq!(bytes, "y"),
        Err(error) => assert_eq!(error.kind(), Kind::NotFound),
    }
}

/// The leader and another node do not hear each other, but both hear the third. Within ten seconds there is one leader whose
/// term stays the same, and writes succeed all the time.
#[test]
fn a_partial_cut_leaves_one_leader() {
    let Some(scenario) = Scenario::start(Layout::Apart, 3, 0, Vec::new()) else { return };
    let watch = scenario.watch().unwrap();
    let leader = watch.leader(WAIT_TIMEOUT).unwrap();
    let other = scenario.first_nodes().into_iter().find(|host| *host != leader).unwrap();
    let pairs = Firewall::between(&[leader], &[other]);
    let mut firewall = Firewall::new(scenario.nodes());
    firewall.cut(&scenario.lab, &pairs).unwrap();
    std::thread::sleep(STABLE_LEADER_TIMEOUT);
    let term = |seen: &gossamer_nemesis::cluster::Observation| {
        let leader = seen.leader()?;
        Some((leader, seen.report(leader)?.term))
    };
    let before = watch.until("a leader", Duration::from_secs(1), term).unwrap();
    let client = scenario.client(&scenario.queues(), WAIT_TIMEOUT);
    let begun = Instant::now();
    while begun.elapsed() < Duration::from_secs(5) {
        scenario.put(&client, "partial/x", "x");
    }
    assert_eq!(
        watch.until("a leader", Duration::from_secs(1), term).unwrap(),
        before,
        "leader and term changed"
    );
    firewall.repair(&scenario.lab, &pairs).unwrap();
    watch.settled(3, WAIT_TIMEOUT).unwrap();
}
