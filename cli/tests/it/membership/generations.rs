//! Clusters that outlive their machines.

use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};
use crate::faults::large;
use crate::faults::load::WriteLoad;

/// A killed voter is replaced by a replica after it has been silent for as long as the setting says; a replica that is
/// down itself never takes its place.
#[test]
fn replaced_after() {
    let mut cluster = Cluster::start(3);
    cluster.add_node();
    cluster.add_node();
    cluster.wait_voters(5);
    cluster.run(&["config", "set", "voters", "3"]).ok();
    let voters = cluster.wait_voters_count(3);
    let (leader, positions) = (cluster.leader(), 0..5);
    let (voting, waiting): (Vec<usize>, Vec<usize>) = positions
        .filter(|position| *position != leader)
        .partition(|position| voters.contains(&cluster.id(*position)));
    let dead = cluster.id(waiting[0]);
    cluster.kill(Who::Node(waiting[0]));
    let lost = cluster.id(voting[0]);
    cluster.kill(Who::Node(voting[0]));
    cluster.run(&["config", "set", "replace-after", "2s"]).ok();
    cluster.wait_voters_are(&[leader, voting[1], waiting[1]]);
    let members = cluster.members();
    assert!(members.contains(&lost) && members.contains(&dead), "they stay replicas: {members:?}");
    // The killed nodes come back as replicas that hold all data.
    cluster.start_again(Who::Node(waiting[0]));
    cluster.start_again(Who::Node(voting[0]));
    cluster.wait_caught_up();
    cluster.wait_voters_count(3);
    cluster.verify();
}

/// One machine after the other is lost for good and replaced by a new one, until none of the original machines is left, while clients
/// write. There is always a quorum, and no file is lost.
#[test]
fn none_of_the_first_is_left() {
    let mut cluster = Cluster::start(3);
    cluster.run(&["config", "set", "replace-after", "2s"]).ok();
    let path = cluster.dir().join("file");
    content::write(&path, 21, 24 * MIB);
    cluster.run(&["put", path.to_str().unwrap(), "old/large"]).ok();
    let load = WriteLoad::start(&cluster, 2);
    for lost in 0..3 {
        let id = cluster.id(lost);
        cluster.kill(Who::Node(lost));
        load.wait_for_progress();
        let newcomer = cluster.add_node();
        let new = cluster.id(newcomer);
        cluster.wait("the newcomer to vote in place of the lost one", || {
            let voters = cluster.voters()?;
            assert_eq!(voters.len(), 3, "never more, never fewer");
            (voters.contains(&new) && !voters.contains(&id)).then_some(())
        });
        let gone = cluster.run(&["node", "remove", &id.to_string(), "--timeout", "60s"]).ok();
        assert!(gone.text().contains("is removed"), "{}", gone.text());
        load.wait_for_progress();
    }
    let acked = load.stop();
    cluster.wait_caught_up();
    let ids: Vec<u64> = (3..6).map(|position| cluster.id(position)).collect();
    assert_eq!(cluster.members().iter().filter(|id| !ids.contains(id)).count(), 0);
    cluster.verify();
    acked.check(&cluster);
    large::check(&cluster, "old/large", 21, 24 * MIB);
}

/// Files that only a snapshot has reach every new machine, through Raft snapshots. Removing it frees their space there.
#[test]
fn a_snapshot_outlives_them() {
    let mut cluster =
        Cluster::tuned(1, 3, &["--snapshot-entries", "10", "--keep-entries", "2", "--collect-every", "1s"]);
    cluster.run(&["config", "set", "replace-after", "2s"]).ok();
    let sizes = [("try/small", 100), ("try/large", 3 * MIB)];
    for (name, bytes) in sizes {
        content::write(&cluster.dir().join("file"), 22, bytes);
        cluster.run(&["put", "file", name]).ok();
    }
    cluster.run(&["snapshot", "add", "kept"]).ok();
    cluster.run(&["rm", "-r", "--yes", "try/"]).ok();
    cluster.run(&["purge", "--yes", "try/"]).ok();
    for lost in 0..3 {
        (0..12).for_each(|_| drop(cluster.verify()));
        let id = cluster.id(lost);
        cluster.kill(Who::Node(lost));
        cluster.add_node();
        cluster.wait_voters_are(&[lost + 1, lost + 2, lost + 3]);
        cluster.run(&["node", "remove", &id.to_string(), "--timeout", "60s"]).ok();
    }
    for (name, bytes) in sizes {
        assert!(
            cluster.run(&["cat", "--at", "kept", name]).ok().stdout == content::bytes(22, bytes),
            "{name}"
        );
    }
    cluster.run(&["snapshot", "rm", "kept"]).ok();
    cluster.wait("the space to be freed", || (cluster.status()["stored_bytes"] == 0).then_some(()));
}
