//! Slow disks.

use std::time::Duration;

use super::cluster::Cluster;
use super::load::Workload;
use super::mounted::say;

/// Extra time that each sync of the slow disk takes.
const SYNC_DELAY: Duration = Duration::from_millis(200);

/// With 200 ms more for each fsync of one follower, no request fails, and most puts do not wait for that follower: otherwise
/// all of them would take 200 ms longer.
#[test]
fn follower() {
    let Some(cluster) = Cluster::start(3, &[]) else { return };
    let mut load = Workload::start(&cluster, 31);
    let measured = |what: &str| {
        let took = load.latencies();
        let at = |share: f64| took[((took.len() - 1) as f64 * share) as usize];
        say(&format!("{what}: {} puts, p50 {:?}, p99 {:?}", took.len(), at(0.5), at(0.99)));
        at(0.5)
    };
    load.latencies();
    load.wait_for_puts(200);
    let healthy = measured("healthy disks");
    let slow = &cluster.nodes[cluster.follower()].disk;
    slow.slow_syncs(SYNC_DELAY);
    while slow.counts().slowed_syncs < 10 {
        load.wait_for_puts(50);
    }
    let beside_slow = measured("a follower whose fsync takes 200 ms more");
    assert!(beside_slow < healthy + SYNC_DELAY, "half of the puts waited for the slow disk");
    slow.heal();
    load.wait_for_puts(200);
    measured("healthy again");
    load.pause();
    load.wait_idle();
    assert_eq!(load.audit(&cluster), [""; 0]);
    cluster.verify();
}
