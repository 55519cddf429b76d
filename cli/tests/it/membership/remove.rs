//! `gossamer node remove`.

use crate::cluster::{Cluster, Who};

fn remove(cluster: &Cluster, id: u64, more: &[&str]) -> crate::program::CommandResult {
    let id = id.to_string();
    cluster.run(&[&["node", "remove", &id, "--timeout", "60s"], more].concat())
}

/// A replica is removed at once; removing it again reports that, and an unknown id is not found. When a voter is removed, a replica takes
/// its place without a prompt, and the number of voters stays the same.
#[test]
fn with_somebody_in_its_place() {
    let mut cluster = Cluster::start(3);
    let spare = cluster.add_node();
    let other = cluster.add_node();
    cluster.wait_voters(5);
    cluster.run(&["config", "set", "voters", "3"]).ok();
    let voters = cluster.wait_voters_count(3);
    let all: Vec<u64> = (0..5).map(|position| cluster.id(position)).collect();
    let replicas: Vec<u64> = all.iter().copied().filter(|id| !voters.contains(id)).collect();
    assert_eq!((replicas.len(), spare, other), (2, 3, 4));
    assert!(remove(&cluster, replicas[0], &[]).ok().text().contains("is removed"));
    // `status` learns of the change with the nodes' next heartbeat.
    cluster.wait("the replica to be no member", || (!cluster.members().contains(&replicas[0])).then_some(()));
    assert!(remove(&cluster, replicas[0], &[]).ok().text().contains("already"));
    let unknown = remove(&cluster, 999_999, &[]).exit(3);
    assert!(unknown.stderr.contains(&replicas[1].to_string()), "{}", unknown.stderr);
    let leader = cluster.id(cluster.leader());
    let voter = *voters.iter().find(|id| **id != leader).unwrap();
    remove(&cluster, voter, &[]).ok();
    let removed = [replicas[0], voter];
    let left: Vec<usize> = (0..5).filter(|position| !removed.contains(&all[*position])).collect();
    cluster.wait_voters_are(&left);
    let json = remove(&cluster, voter, &["--json"]).ok().json();
    assert_eq!((&json[0]["removed"], &json[0]["already"]), (&true.into(), &true.into()));
    // The removed nodes' processes are not needed, and no command lists them.
    for id in removed {
        let position = all.iter().position(|known| *known == id).unwrap();
        cluster.kill_removed(Who::Node(position));
        cluster.wait("a removed node to be shown no more", || {
            cluster.nodes().iter().all(|node| node["id"] != id).then_some(())
        });
    }
    cluster.wait_caught_up();
    cluster.verify();
}

/// If no replica can take its place, a voter is removed only with confirmation, and the number of voters stays odd. The
/// leader hands over before it is removed. The last node cannot be removed.
#[test]
fn with_nobody_in_its_place() {
    let mut cluster = Cluster::start(3);
    cluster.run(&["put", "--if-absent", "-", "kept"]).ok();
    let ids: Vec<u64> = (0..3).map(|position| cluster.id(position)).collect();
    let leader = cluster.leader();
    let refused = remove(&cluster, ids[leader], &[]).exit(2);
    assert!(
        refused.stderr.contains("1 instead of 3") && refused.stderr.contains("--yes"),
        "{}",
        refused.stderr
    );
    assert_eq!(cluster.members().len(), 3, "nothing was done");
    remove(&cluster, ids[leader], &["--yes"]).ok();
    let voters = cluster.wait_voters_count(1);
    assert!(voters[0] != ids[leader], "{voters:?}");
    cluster.kill_removed(Who::Node(leader));
    // The only voter, which is the leader, is replaced by the replica.
    let second = voters[0];
    cluster.wait_caught_up();
    remove(&cluster, second, &[]).ok();
    let position = ids.iter().position(|id| *id == second).unwrap();
    let last = (0..3).find(|other| ![leader, position].contains(other)).unwrap();
    cluster.wait_voters_are(&[last]);
    cluster.kill_removed(Who::Node(position));
    let only = remove(&cluster, ids[last], &["--yes"]).exit(6);
    assert!(only.stderr.contains("only node"), "{}", only.stderr);
    assert_eq!(cluster.run(&["cat", "kept"]).ok().text(), "");
    cluster.verify();
}

/// When one of five voters is removed and no replica takes its place, three voters remain, and the fifth node becomes a
/// replica.
#[test]
fn five_become_three() {
    let mut cluster = Cluster::start(5);
    let ids: Vec<u64> = (0..5).map(|position| cluster.id(position)).collect();
    let follower = cluster.follower();
    // A node that is down can be removed as well.
    cluster.kill(Who::Node(follower));
    remove(&cluster, ids[follower], &["--yes"]).ok();
    let voters = cluster.wait_voters_count(3);
    assert!(!voters.contains(&ids[follower]), "{voters:?}");
    cluster.wait("four members", || (cluster.members().len() == 4).then_some(()));
    cluster.add_node();
    cluster.wait_voters(5);
    cluster.wait_caught_up();
    cluster.verify();
}
