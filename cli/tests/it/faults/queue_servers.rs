//! Queue servers can be lost at any time, because they hold no state that matters.

use super::load::WriteLoad;
use crate::cluster::{Cluster, Who};

/// The queue server is killed and restarted, with its folder and without. Clients only have to retry, and the cluster stays the same.
#[test]
fn killed_and_forgetful() {
    let mut cluster = Cluster::start(3);
    let load = WriteLoad::start(&cluster, 3);
    let id = |cluster: &Cluster| cluster.status()["cluster_id"].clone();
    let before = id(&cluster);
    for forget in [false, true, true] {
        cluster.kill(Who::Queue(0));
        if forget {
            std::fs::remove_dir_all(cluster.folder(Who::Queue(0))).unwrap();
        }
        cluster.start_again(Who::Queue(0));
        load.wait_for_progress();
    }
    let acked = load.stop();
    cluster.wait_voters(3);
    assert_eq!(id(&cluster), before);
    acked.check(&cluster);
    cluster.verify();
}

/// With two queue servers, either may be lost: clients and nodes that know both go on.
#[test]
fn two_at_once() {
    let mut cluster = Cluster::tuned(2, 3, &[]);
    let load = WriteLoad::start(&cluster, 3);
    for queue in [0, 1, 0] {
        cluster.kill(Who::Queue(queue));
        load.wait_for_progress();
        cluster.wait_voters(3);
        cluster.start_again(Who::Queue(queue));
        load.wait_for_progress();
    }
    let acked = load.stop();
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    acked.check(&cluster);
    cluster.verify();
}
