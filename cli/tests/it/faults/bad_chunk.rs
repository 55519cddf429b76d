//! Flipped bits in extents.

use super::flip;
use super::large;
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};

const LARGE_BYTES: usize = 40 * MIB;
const SMALL_BYTES: usize = 5000;

fn prepare() -> Cluster {
    let cluster = Cluster::start(3);
    for (name, seed, length) in [("bad/large", 5, LARGE_BYTES), ("bad/small", 6, SMALL_BYTES)] {
        let path = cluster.dir().join("file");
        content::write(&path, seed, length);
        cluster.run(&["put", path.to_str().unwrap(), name]).ok();
    }
    cluster.wait_caught_up();
    cluster
}

/// Flips a bit in the fourth MiB of the large file and one in the small file, on one node; returns the names of
/// both chunks.
fn flip_both(cluster: &Cluster, node: usize) -> [String; 2] {
    let extents = cluster.folder(Who::Node(node)).join("extents");
    let (large, small) = (content::bytes(5, LARGE_BYTES), content::bytes(6, SMALL_BYTES));
    [&large[3 * MIB..4 * MIB], &small[..]].map(|chunk| {
        let position = flip::find(&extents, &chunk[..64]);
        // The first bytes stay as they are, because they are what `find` looks for.
        flip::BytePosition { offset: position.offset + 1234, ..position }.flip();
        blake3::hash(chunk).to_string()
    })
}

/// `verify` names the node, chunk and file of both damaged chunks and nothing else; after a while both are
/// repaired.
#[test]
fn verify_names_it() {
    let cluster = prepare();
    let follower = cluster.follower();
    let (id, mut chunks) = (cluster.id(follower), flip_both(&cluster, follower));
    let report = cluster.run(&["verify", "--json"]).exit(1).json();
    assert_eq!(report.len(), 3);
    for node in &report {
        assert_eq!(node["equal"], true, "the catalogues are equal: {node}");
        let mut bad: Vec<String> = node["bad"]
            .as_array()
            .unwrap()
            .iter()
            .map(|bad| bad["hash"].as_str().unwrap().to_owned())
            .collect();
        bad.sort();
        chunks.sort();
        if node["node"] == id {
            assert_eq!(bad, chunks, "node {id} has two bad chunks: {node}");
            assert!(
                node.to_string().contains("bad/large") && node.to_string().contains("bad/small"),
                "{node}"
            );
        } else {
            assert!(bad.is_empty(), "{node}");
        }
    }
    cluster.wait("the bad chunks to be healed", || (cluster.run(&["verify"]).code == 0).then_some(()));
    cluster.verify();
    for (name, seed, length) in [("bad/large", 5, LARGE_BYTES), ("bad/small", 6, SMALL_BYTES)] {
        large::check(&cluster, name, seed, length);
    }
}

/// Both followers, which serve the reads, have the same damaged chunks. A read still returns the right data, and
/// the damage that it finds is repaired.
#[test]
fn reads_are_right() {
    let cluster = prepare();
    let leader = cluster.leader();
    for follower in (0..3).filter(|node| *node != leader) {
        flip_both(&cluster, follower);
    }
    for (name, seed, length) in [("bad/large", 5, LARGE_BYTES), ("bad/small", 6, SMALL_BYTES)] {
        (0..4).for_each(|_| large::check(&cluster, name, seed, length));
    }
    cluster.wait("the bad chunks to be healed", || (cluster.run(&["verify"]).code == 0).then_some(()));
    cluster.verify();
}
