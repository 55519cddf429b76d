//! Damage in data that no client reads: the scrub finds it, and the other nodes supply the right data.

use bytes::Bytes;
use gossamer_cluster_node::storage::kv::backend::Backend;
use gossamer_cluster_node::storage::kv::runs::on_disk;
use gossamer_world::World;

use super::flip;
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};

const LARGE_BYTES: usize = 20 * MIB;

/// One field of a node's entry in `status --json`.
fn status_field(cluster: &Cluster, id: u64, what: &str) -> u64 {
    cluster.wait("a node to be in the status", || {
        // The exit code does not matter: there may be no leader at this moment.
        let status = cluster.run(&["status", "--json"]).json().pop()?;
        status["healing"].as_array()?.iter().find(|node| node["id"] == id)?[what].as_u64()
    })
}

/// A flipped bit in an extent is repaired on a running node without any read, and `status` reports it.
#[test]
fn heals_by_itself() {
    let cluster = Cluster::start(3);
    let path = cluster.dir().join("file");
    content::write(&path, 41, LARGE_BYTES);
    cluster.run(&["put", path.to_str().unwrap(), "bad/large"]).ok();
    cluster.wait_caught_up();
    cluster.run(&["config", "set", "scrub-every", "1s"]).ok();
    let node = cluster.follower();
    let id = cluster.id(node);
    let passes = status_field(&cluster, id, "scrub_finished_ms");
    cluster.wait("a pass", || (status_field(&cluster, id, "scrub_finished_ms") > passes).then_some(()));
    assert_eq!(status_field(&cluster, id, "bad_found"), 0);
    let fetched = status_field(&cluster, id, "fetched_bytes");

    let content = content::bytes(41, LARGE_BYTES);
    flip::chunk(&cluster.folder(Who::Node(node)).join("extents"), &content[9 * MIB..9 * MIB + 64]);
    cluster.wait("the chunk to heal", || (status_field(&cluster, id, "bad_healed") == 1).then_some(()));
    assert_eq!(status_field(&cluster, id, "bad_found"), 1);
    assert_eq!(status_field(&cluster, id, "fetched_bytes"), fetched + MIB as u64);
    cluster.wait_caught_up();
    let shown = cluster.run(&["status"]).text();
    assert!(shown.contains("1 bad, 1 healed"), "{shown}");
    assert!(shown.contains(&format!("node {id}'s disk returned damaged data in 1 place")), "{shown}");
    cluster.verify();
}

/// A row of a node's catalogue changes while its process is not running, after a clean stop or a kill. The node notices at the next start
/// and rebuilds the catalogue, which then equals the catalogues of the other nodes.
#[test]
fn a_broken_catalogue_is_built_anew() {
    let mut cluster = Cluster::start(3);
    let path = cluster.dir().join("file");
    content::write(&path, 42, 5000);
    cluster.run(&["put", path.to_str().unwrap(), "row/small"]).ok();
    cluster.wait_caught_up();
    let node = Who::Node(cluster.follower());
    assert_eq!(cluster.terminate(node).code(), Some(0));
    break_row(&cluster, node);
    cluster.start_again(node);
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    let built = cluster.log(node).matches("is built anew").count();
    assert!(built > 0, "after a clean stop: {}", cluster.log(node));
    // A clean stop writes the row to the files, so that it is there even if the process is killed later.
    assert_eq!(cluster.terminate(node).code(), Some(0));
    cluster.start_again(node);
    cluster.wait_voters(3);
    cluster.kill(node);
    break_row(&cluster, node);
    cluster.start_again(node);
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    assert!(cluster.log(node).matches("is built anew").count() > built, "killed: {}", cluster.log(node));
    cluster.verify();
}

/// Changes a row in a way that the catalogue's own checksums do not notice.
fn break_row(cluster: &Cluster, node: Who) {
    let rows = on_disk::open(&World::real(), &cluster.folder(node).join("catalogue")).unwrap();
    let key = b"frow/small";
    let mut row = rows.get(key).unwrap().unwrap().to_vec();
    let last = row.len() - 1;
    row[last] ^= 1;
    rows.write(vec![(Bytes::from_static(key), Some(row.into()))]).unwrap();
}
