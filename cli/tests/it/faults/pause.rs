//! Paused processes (SIGSTOP), and which nodes serve reads.

use std::collections::BTreeMap;

use super::large;
use super::load::WriteLoad;
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};

/// How many of the more than 200 reads may be so slow at a follower that they are also sent to the leader.
const MAX_LATE_READS: u64 = 10;

/// The number of reads that each node has served, by position.
fn reads(cluster: &Cluster) -> BTreeMap<usize, u64> {
    let read = |node| cluster.wait("a report", || cluster.node(node)?["reads"].as_u64());
    (0..3).map(|node| (node, read(node))).collect()
}

/// Gets small files one after the other, a few hundred in all.
fn read_small(cluster: &Cluster, rounds: u64) {
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = cluster.client();
        for number in 0..rounds {
            let (_, got) = client.get_bytes("pause/small", 10_000).await.unwrap();
            assert!(got == content::bytes(11, 5000), "read {number} is right");
        }
    });
}

/// The followers serve the reads; the leader gets a read only if a follower is slow, as on a busy machine. A paused follower gets no new
/// work, while reads and writes go on without errors; when it resumes, it catches up and serves reads again.
#[test]
fn follower() {
    let cluster = Cluster::start(3);
    for (name, seed, length) in [("pause/large", 10, 40 * MIB), ("pause/small", 11, 5000)] {
        let path = cluster.dir().join("file");
        content::write(&path, seed, length);
        cluster.run(&["put", path.to_str().unwrap(), name]).ok();
    }
    cluster.wait_caught_up();
    // A busy machine may elect another leader meanwhile. Then the reads are counted again.
    let (leader, before, after) = cluster.wait("reads under one leader", || {
        let (leader, before) = (cluster.leader(), reads(&cluster));
        read_small(&cluster, 200);
        large::check(&cluster, "pause/large", 10, 40 * MIB);
        let after = cluster.wait("reads to be reported", || {
            let after = reads(&cluster);
            (after.values().sum::<u64>() > before.values().sum::<u64>() + 200).then_some(after)
        });
        (cluster.leader() == leader).then_some((leader, before, after))
    });
    for node in 0..3 {
        let served = after[&node] - before[&node];
        let is_right = if node == leader { served <= MAX_LATE_READS } else { served > MAX_LATE_READS };
        assert!(is_right, "node {node} served {served}, node {leader} leads");
    }

    let paused = cluster.follower();
    // After this wait, the follower has reported its last read.
    cluster.wait_caught_up();
    let before = reads(&cluster)[&paused];
    cluster.pause(Who::Node(paused));
    cluster.wait("the pause to be noticed", || {
        (cluster.last_report(paused)?["age_ms"].as_u64()? > 500).then_some(())
    });
    let load = WriteLoad::start(&cluster, 3);
    read_small(&cluster, 200);
    large::check(&cluster, "pause/large", 10, 40 * MIB);
    load.wait_for_progress();
    cluster.resume(Who::Node(paused));
    let acked = load.stop();
    cluster.wait_caught_up();
    assert_eq!(reads(&cluster)[&paused], before, "it got no work while it was silent");
    cluster.wait("it to work again", || {
        read_small(&cluster, 20);
        (reads(&cluster)[&paused] > before).then_some(())
    });
    acked.check(&cluster);
    cluster.verify();
}

/// A paused leader is replaced; when it resumes, it never returns stale data.
#[test]
fn leader() {
    let cluster = Cluster::start(3);
    let load = WriteLoad::start(&cluster, 3);
    for _ in 0..3 {
        let leader = Who::Node(cluster.leader());
        cluster.pause(leader);
        load.wait_for_progress();
        cluster.resume(leader);
        load.wait_for_progress();
    }
    let acked = load.stop();
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    acked.check(&cluster);
    cluster.verify();
}
