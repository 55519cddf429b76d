//! Flipped bits in the log, and a log that is deleted.

use super::flip::{self, BytePosition};
use super::large;
use super::load::WriteLoad;
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};

/// Wherever a bit flips in the log, the cluster ends up with three voters that are equal and hold everything
/// acknowledged. A node whose durable entries were damaged comes back with a new id.
#[test]
fn never_a_silent_loss() {
    let mut cluster = Cluster::start(3);
    let path = cluster.dir().join("file");
    content::write(&path, 7, 8 * MIB);
    cluster.run(&["put", path.to_str().unwrap(), "log/large"]).ok();
    let load = WriteLoad::start(&cluster, 3);
    let mut ids: Vec<u64> = (0..3).map(|node| cluster.id(node)).collect();
    for fraction in [0.0, 0.001, 0.4, 0.8, 1.0] {
        load.wait_for_progress();
        let node = cluster.follower();
        let before = cluster.id(node);
        cluster.kill(Who::Node(node));
        // The node misses entries, and its last report no longer counts when it starts again.
        load.wait_for_progress();
        cluster.wait("the node to be missed", || {
            let is_connected =
                cluster.nodes().iter().any(|one| one["id"] == before && one["connected"] == true);
            (!is_connected).then_some(())
        });
        let (file, written) = flip::newest_segment(&cluster.folder(Who::Node(node)).join("log"));
        let offset = ((written - 1) as f64 * fraction) as u64;
        BytePosition { file, offset }.flip();
        cluster.start_again(Who::Node(node));
        cluster.wait_voters(3);
        let after = cluster.id(node);
        if after != before {
            assert!(!ids.contains(&after), "id {after} is used twice");
            ids.push(after);
        } else {
            assert!(fraction == 1.0, "damage at {offset} of {written} went unnoticed");
        }
    }
    let acked = load.stop();
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    cluster.verify();
    acked.check(&cluster);
    large::check(&cluster, "log/large", 7, 8 * MIB);
}

/// When the log of the founding node is deleted, the machine joins as a new node and replaces the old node.
#[test]
fn founder_without_log() {
    let mut cluster = Cluster::start(3);
    let load = WriteLoad::start(&cluster, 3);
    let founder = (0..3).find(|node| cluster.id(*node) == 1).unwrap();
    assert_eq!(cluster.terminate(Who::Node(founder)).code(), Some(0));
    std::fs::remove_dir_all(cluster.folder(Who::Node(founder)).join("log")).unwrap();
    load.wait_for_progress();
    cluster.start_again(Who::Node(founder));
    cluster.wait_voters(3);
    assert_ne!(cluster.id(founder), 1);
    let acked = load.stop();
    cluster.wait_caught_up();
    let status = cluster.status();
    assert!(!status["voter_ids"].as_array().unwrap().contains(&1.into()), "node 1 is replaced: {status}");
    cluster.verify();
    acked.check(&cluster);
}

/// The only node of a cluster refuses to start with a damaged log; it names the file and changes nothing. Once the
/// bit is restored, all data is there.
#[test]
fn only_copy() {
    let mut cluster = Cluster::start(1);
    let load = WriteLoad::start(&cluster, 3);
    load.wait_for_progress();
    let acked = load.stop();
    cluster.kill(Who::Node(0));
    let (file, written) = flip::newest_segment(&cluster.folder(Who::Node(0)).join("log"));
    let position = BytePosition { file, offset: written / 2 };
    position.flip();
    cluster.start_again(Who::Node(0));
    assert_eq!(cluster.ended(Who::Node(0)).code(), Some(1));
    let said = cluster.log(Who::Node(0));
    let name = position.file.file_name().unwrap().to_str().unwrap();
    assert!(said.contains(name) && said.contains("only voter"), "{said}");
    position.flip();
    cluster.start_again(Who::Node(0));
    cluster.wait_voters(1);
    acked.check(&cluster);
    cluster.verify();
}
