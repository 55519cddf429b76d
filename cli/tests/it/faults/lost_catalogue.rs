//! Deletes the catalogue (sled's folder), which can be rebuilt from the snapshot, the log and the extents.

use super::large;
use super::load::WriteLoad;
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};

/// A node that was stopped and one that was killed lose their catalogues; both rebuild them and end
/// up equal to the others, one of them from a snapshot.
#[test]
fn comes_back_equal() {
    let mut cluster = Cluster::tuned(1, 3, &["--snapshot-entries", "100", "--keep-entries", "20"]);
    let path = cluster.dir().join("file");
    content::write(&path, 4, 40 * MIB);
    cluster.run(&["put", path.to_str().unwrap(), "lost/large"]).ok();
    let load = WriteLoad::start(&cluster, 3);
    load.wait_for_progress();
    let stopped = Who::Node(cluster.follower());
    assert_eq!(cluster.terminate(stopped).code(), Some(0));
    std::fs::remove_dir_all(cluster.folder(stopped).join("catalogue")).unwrap();
    load.wait_for_progress();
    cluster.start_again(stopped);
    cluster.wait_voters(3);
    let killed = Who::Node(cluster.leader());
    cluster.kill(killed);
    std::fs::remove_dir_all(cluster.folder(killed).join("catalogue")).unwrap();
    load.wait_for_progress();
    cluster.start_again(killed);
    cluster.wait_voters(3);
    let acked = load.stop();
    cluster.wait_caught_up();
    cluster.verify();
    acked.check(&cluster);
    large::check(&cluster, "lost/large", 4, 40 * MIB);
}
