//! Clean stops by SIGTERM.

use super::large;
use super::load::WriteLoad;
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};

/// The leader hands over to another node and exits with code 0, several times in a row; no client's
/// operation fails.
#[test]
fn of_the_leader() {
    let mut cluster = Cluster::start(3);
    let load = WriteLoad::start(&cluster, 3);
    for _ in 0..3 {
        let leader = Who::Node(cluster.leader());
        assert_eq!(cluster.terminate(leader).code(), Some(0));
        load.wait_for_progress();
        cluster.start_again(leader);
        cluster.wait_voters(3);
    }
    let acked = load.stop();
    cluster.wait_caught_up();
    acked.check(&cluster);
    cluster.verify();
}

/// After all processes were stopped and restarted, all data is there.
#[test]
fn of_all() {
    let mut cluster = Cluster::start(3);
    let path = cluster.dir().join("file");
    content::write(&path, 12, 40 * MIB);
    cluster.run(&["put", path.to_str().unwrap(), "stop/large"]).ok();
    let load = WriteLoad::start(&cluster, 3);
    load.wait_for_progress();
    let acked = load.stop();
    let all = [Who::Node(0), Who::Node(1), Who::Node(2), Who::Queue(0)];
    for who in all {
        assert_eq!(cluster.terminate(who).code(), Some(0), "{who:?}");
    }
    all.into_iter().for_each(|who| cluster.start_again(who));
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    acked.check(&cluster);
    large::check(&cluster, "stop/large", 12, 40 * MIB);
    cluster.verify();
}
