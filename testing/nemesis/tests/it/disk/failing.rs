//! Failing fsyncs, reads and writes.

use std::path::Path;
use std::time::{Duration, Instant};

use gossamer_nemesis::cluster::may_carry_on;
use gossamer_nemesis::disk::{Access, Loss};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::cluster::{Cluster, Machine, wait};
use super::load::Workload;
use super::mounted::say;
use super::outage::{machines, outage};
use super::rounds;

/// A node whose fsync fails stops itself, and the others go on. No acknowledged write depended on the failed fsync: none is
/// lost, whether the node restarts with its page cache intact or after a power loss.
fn on_one_of_three(leads: bool, seed: u64) {
    let Some(mut cluster) = Cluster::start(3, &["--snapshot-entries", "300", "--keep-entries", "50"]) else {
        return;
    };
    let mut random = SmallRng::seed_from_u64(seed);
    let mut load = Workload::start(&cluster, seed);
    let mut longest = Duration::ZERO;
    let rounds = rounds(2);
    for round in 0..rounds {
        let at = if leads { cluster.leader() } else { cluster.follower() };
        longest = longest.max(fail(&mut cluster.nodes[at], random.random_range(1..40)));
        load.wait_for_puts(20);
        let node = &mut cluster.nodes[at];
        if round % 2 == 0 {
            node.lose_power(Loss::All);
            node.power_on();
        } else {
            node.start();
        }
        cluster.wait_voters(3);
        load.wait_for_puts(20);
    }
    outage(&mut cluster, &mut random, Some(rounds), || load.pause());
    machines(&mut cluster).for_each(Machine::power_on);
    cluster.wait_voters(3);
    load.wait_idle();
    let violations = load.audit(&cluster);
    assert!(violations.is_empty(), "seed {seed}: {violations:#?}");
    cluster.verify();
    let who = if leads { "the leader" } else { "a follower" };
    say(&format!(
        "{rounds} failed fsyncs of {who}, seed {seed}: it ended within {longest:?}, {} puts acknowledged, none lost",
        load.acknowledged()
    ));
}

/// Makes the `n`-th sync from now fail; returns how long the process then takes to exit with an error. The process
/// may carry on after some failed syncs; then another sync is made to fail, and in the end one of the log. On a busy machine, which
/// takes few writes, many syncs in a row can be sled's.
fn fail(node: &mut Machine, n: u64) -> Duration {
    for _ in 0..5 {
        node.disk.fail_sync(n);
        // The node may still be ending because of the failed sync of the last round. Then no other sync follows.
        let file = wait("a sync to fail", || match node.disk.failed_sync() {
            None if !node.is_alive() => Some(None),
            failed => failed.map(Some),
        });
        let failed = Instant::now();
        eprintln!("the sync of {file:?} has failed");
        if file.is_none_or(|file| !may_carry_on(&file)) {
            assert_eq!(node.ended(), Some(1), "{}", node.stderr());
            // If an earlier failure has ended the node, this one would hit its next start.
            node.disk.cancel_sync_failure();
            return failed.elapsed();
        }
    }
    node.disk.fail(Access::Sync, Path::new("/data/log"));
    let failed = Instant::now();
    assert_eq!(node.ended(), Some(1), "{}", node.stderr());
    node.disk.heal();
    failed.elapsed()
}

/// Asserts that there are three voters, that the load goes on, and that everything acknowledged is there.
fn assert_healthy(cluster: &Cluster, load: &mut Workload) {
    cluster.wait_voters(3);
    load.wait_for_puts(20);
    load.pause();
    load.wait_idle();
    assert_eq!(load.audit(cluster), [""; 0]);
    cluster.verify();
}

/// A follower's syncs of its catalogue fail for a while, which sled reports only in the log. After a clean stop, a power loss discards what
/// was not synced. No acknowledged write is lost, and no read returns wrong data.
#[test]
fn of_the_catalogue() {
    let Some(mut cluster) = Cluster::start(3, &[]) else { return };
    let mut load = Workload::start(&cluster, 26);
    load.wait_for_puts(50);
    let at = cluster.follower();
    let node = &mut cluster.nodes[at];
    node.disk.fail(Access::Sync, Path::new("/data/catalogue"));
    load.wait_for_puts(100);
    wait("syncs to fail", || (node.disk.counts().failed_syncs > 1).then_some(()));
    node.disk.heal();
    load.wait_for_puts(20);
    assert_eq!(node.terminate(), Some(0), "{}", node.stderr());
    assert!(node.stderr().contains("failed to fsync"), "{}", node.stderr());
    node.lose_power(Loss::All);
    node.power_on();
    assert_healthy(&cluster, &mut load);
}

#[test]
fn of_a_follower() {
    on_one_of_three(false, 21);
}

#[test]
fn of_the_leader() {
    on_one_of_three(true, 22);
}

/// The only node fails an fsync, restarts, and serves data that exists only in the page cache: no later fsync makes it
/// durable. Then the power fails. Everything acknowledged or read by then is still there.
#[test]
fn of_the_only_node() {
    let Some(mut cluster) = Cluster::start(1, &[]) else { return };
    let mut random = SmallRng::seed_from_u64(23);
    let mut load = Workload::start(&cluster, 23);
    for round in 0..rounds(1) {
        fail(&mut cluster.nodes[0], random.random_range(1..40));
        cluster.nodes[0].start();
        cluster.wait_voters(1);
        load.wait_for_puts(50);
        outage(&mut cluster, &mut random, Some(round), || load.pause());
        machines(&mut cluster).for_each(Machine::power_on);
        cluster.wait_voters(1);
        load.wait_idle();
        let violations = load.audit(&cluster);
        assert!(violations.is_empty(), "round {round}: {violations:#?}");
        cluster.verify();
        load.resume();
    }
}

/// When the leader can no longer write its extents, another node takes over, and no put fails.
#[test]
fn writes_of_the_leader() {
    let Some(mut cluster) = Cluster::start(3, &[]) else { return };
    let mut load = Workload::start(&cluster, 24);
    let at = cluster.leader();
    let node = &mut cluster.nodes[at];
    node.disk.fail(Access::Write, Path::new("/data/extents"));
    wait("a write to fail", || (node.disk.counts().failed_writes > 0).then_some(()));
    assert_eq!(node.ended(), Some(1), "{}", node.stderr());
    load.wait_for_puts(50);
    cluster.nodes[at].disk.heal();
    cluster.nodes[at].start();
    assert_healthy(&cluster, &mut load);
}

/// When a follower cannot read its extents, clients get the right data from other nodes, and no request fails.
#[test]
fn reads_of_a_follower() {
    let Some(cluster) = Cluster::start(3, &[]) else { return };
    let mut load = Workload::start(&cluster, 25);
    load.wait_for_puts(100);
    let disk = &cluster.nodes[cluster.follower()].disk;
    disk.fail(Access::Read, Path::new("/data/extents"));
    // A node that a busy machine has made slow gets few reads.
    wait("a read to fail", || (disk.counts().failed_reads > 0).then_some(()));
    let read = load.read();
    wait("reads", || (load.read() > read + 50).then_some(()));
    load.wait_for_puts(50);
    disk.heal();
    load.pause();
    load.wait_idle();
    assert_eq!(load.audit(&cluster), [""; 0]);
    wait("what could not be read to be fetched", || (cluster.run(&["verify"]).code == 0).then_some(()));
    cluster.verify();
}
