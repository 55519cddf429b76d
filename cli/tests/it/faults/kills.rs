//! Processes that are killed (`kill -9`).

use super::large::{self, LargePut};
use super::load::WriteLoad;
use crate::cluster::{Cluster, Who};
use crate::content::MIB;

const LARGE_MIB: usize = 96;
/// Number of kills: the leader, a follower, the queue server.
const KILLS: u64 = 3;

/// Each kind of process is killed in turn, while clients put small files and a large one. Every acknowledged file is there with its version
/// and content, and nothing was applied twice. The large upload succeeds without starting over: for each kill at most a tenth of the file
/// is sent again.
#[test]
fn each_process_in_turn() {
    let mut cluster = Cluster::start(3);
    let load = WriteLoad::start(&cluster, 3);
    let upload = LargePut::start(&cluster, "large/one", 1, LARGE_MIB);
    // The client sends in windows of 32 MiB. A kill can interrupt only what has been read and not sent yet.
    upload.pass(40, 32);
    let leader = Who::Node(cluster.leader());
    cluster.kill(leader);
    load.wait_for_progress();
    upload.pass(32, 64);
    cluster.start_again(leader);
    cluster.wait_voters(3);
    let follower = Who::Node(cluster.follower());
    cluster.kill(follower);
    load.wait_for_progress();
    cluster.start_again(follower);
    cluster.wait_voters(3);
    cluster.kill(Who::Queue(0));
    upload.pass(20, 64);
    cluster.start_again(Who::Queue(0));
    load.wait_for_progress();
    let stored = upload.finish();
    let again = stored.sent_bytes.saturating_sub(stored.size);
    // Each kill may lose data in flight: a leader holds up to 8 MiB that it has not forwarded yet.
    assert!(again <= KILLS * stored.size / 10, "{again} bytes of {} were sent again", stored.size);
    let acked = load.stop();
    cluster.wait_caught_up();
    acked.check(&cluster);
    large::check(&cluster, "large/one", 1, LARGE_MIB * MIB);
    cluster.verify();
    no_disk_is_blamed(&cluster);
}

/// All nodes are killed at once and restarted: clients only have to wait, and nothing acknowledged is lost.
#[test]
fn all_nodes_at_once() {
    let mut cluster = Cluster::start(3);
    let load = WriteLoad::start(&cluster, 3);
    let upload = LargePut::start(&cluster, "large/two", 2, 40);
    upload.pass(40, 32);
    upload.finish();
    (0..3).for_each(|node| cluster.kill(Who::Node(node)));
    (0..3).for_each(|node| cluster.start_again(Who::Node(node)));
    load.wait_for_progress();
    let acked = load.stop();
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    acked.check(&cluster);
    large::check(&cluster, "large/two", 2, 40 * MIB);
    cluster.verify();
    no_disk_is_blamed(&cluster);
}

/// Asserts that no node mistakes a half-written entry, which a kill leaves behind, for damage on its disk.
fn no_disk_is_blamed(cluster: &Cluster) {
    let status = cluster.status();
    assert_eq!(status["bad_found"], 0, "{status}");
}
