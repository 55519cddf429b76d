//! Power losses of all machines at once.

use std::time::Duration;

use gossamer_nemesis::disk::Loss;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::cluster::{Cluster, Machine};
use super::load::Workload;
use super::mounted::say;
use super::rounds;

/// How many rounds may lose no data for each round that loses some.
const MAX_LOSSLESS_ROUNDS_RATIO: u32 = 10;

/// Whatever was acknowledged or read survives every power loss, and every put is applied exactly once. A round in which no
/// un-synced data was lost proves little, and does not count.
fn outages(nodes: usize, seed: u64, rounds: u32) {
    let Some(mut cluster) = Cluster::start(nodes, &["--snapshot-entries", "400", "--keep-entries", "50"])
    else {
        return;
    };
    let mut random = SmallRng::seed_from_u64(seed);
    let mut load = Workload::start(&cluster, seed);
    let (mut round, mut lossless_rounds) = (0, 0);
    while round < rounds {
        std::thread::sleep(Duration::from_millis(random.random_range(300..1500)));
        load.wait_for_puts(10);
        let before = lost_bytes(&cluster);
        outage(&mut cluster, &mut random, Some(round), || load.pause());
        let counts = lost_bytes(&cluster) > before;
        machines(&mut cluster).for_each(Machine::power_on);
        cluster.wait_voters(nodes);
        load.wait_idle();
        let violations = load.audit(&cluster);
        assert!(violations.is_empty(), "seed {seed}, round {round}: {violations:#?}");
        cluster.verify();
        load.resume();
        round += u32::from(counts);
        lossless_rounds += u32::from(!counts);
        assert!(
            lossless_rounds <= MAX_LOSSLESS_ROUNDS_RATIO * rounds,
            "seed {seed}: hardly anything un-synced is ever lost"
        );
    }
    let lost = lost_bytes(&cluster);
    say(&format!(
        "{nodes} nodes, seed {seed}: {rounds} power losses that took {lost} un-synced bytes, {} puts acknowledged, {} files read, none lost",
        load.acknowledged(),
        load.read()
    ));
}

/// Cuts the power of all machines within 50 ms; some processes run on for a moment without a disk. With a `turn`, every other
/// machine loses all un-synced data and the rest lose a random half of it, alternating from turn to turn; without one, all
/// machines lose everything un-synced.
pub(super) fn outage(cluster: &mut Cluster, random: &mut SmallRng, turn: Option<u32>, killed: impl FnOnce()) {
    for (machine, position) in machines(cluster).zip(0..) {
        let torn = turn.is_some_and(|turn| (turn + position) % 2 == 1);
        let loss = if torn { Loss::Torn(random.random()) } else { Loss::All };
        let without_disk = random.random();
        std::thread::sleep(Duration::from_millis(random.random_range(0..12)));
        if without_disk {
            machine.lose_power(loss);
            machine.kill();
        } else {
            machine.kill();
            machine.lose_power(loss);
        }
    }
    killed();
    machines(cluster).for_each(Machine::reap);
}

pub(super) fn machines(cluster: &mut Cluster) -> impl Iterator<Item = &mut Machine> {
    cluster.machines()
}

fn lost_bytes(cluster: &Cluster) -> u64 {
    cluster.nodes.iter().map(|node| node.disk.events().lost_bytes).sum()
}

#[test]
fn of_one_node() {
    outages(1, 11, rounds(2));
}

#[test]
fn of_three_nodes() {
    outages(3, 12, rounds(2));
}

/// All nodes are stopped cleanly under full load, and then their power fails. A node trusts what a clean stop left behind and
/// does not check it at the next start; the test proves that nothing is missing.
#[test]
fn right_after_a_clean_stop() {
    let Some(mut cluster) = Cluster::start(3, &["--snapshot-entries", "400", "--keep-entries", "50"]) else {
        return;
    };
    let mut random = SmallRng::seed_from_u64(14);
    let mut load = Workload::start(&cluster, 14);
    for round in 0..rounds(3) {
        load.wait_for_puts(random.random_range(20..200));
        cluster.nodes.iter().for_each(Machine::begin_stop);
        for node in &mut cluster.nodes {
            assert_eq!(node.ended(), Some(0), "round {round}: {}", node.stderr());
            node.lose_power(if random.random() { Loss::Torn(random.random()) } else { Loss::All });
        }
        cluster.nodes.iter_mut().for_each(Machine::power_on);
        cluster.wait_voters(3);
        load.wait_for_puts(20);
        load.pause();
        load.wait_idle();
        let violations = load.audit(&cluster);
        assert!(violations.is_empty(), "round {round}: {violations:#?}");
        cluster.verify();
        load.resume();
    }
    for node in &cluster.nodes {
        assert!(!node.stderr().contains("built anew"), "it was not believed: {}", node.stderr());
    }
}

/// On disks that report syncs without performing them, acknowledged files are lost and the audit notices. This proves that
/// the tests above are able to fail. (With torn writes the nodes would notice by themselves, because their logs have holes.)
#[test]
fn lying_disks_are_found_out() {
    let Some(mut cluster) = Cluster::start(3, &[]) else { return };
    let mut load = Workload::start(&cluster, 13);
    cluster.nodes.iter().for_each(|node| node.disk.lie(true));
    load.wait_for_puts(200);
    load.pause();
    load.wait_idle();
    assert!(load.audit(&cluster).is_empty(), "all is well until the power fails");
    outage(&mut cluster, &mut SmallRng::seed_from_u64(13), None, || {});
    cluster.nodes.iter().for_each(|node| node.disk.lie(false));
    machines(&mut cluster).for_each(Machine::power_on);
    cluster.wait_voters(3);
    let violations = load.audit(&cluster);
    let lies: u64 = cluster.nodes.iter().map(|node| node.disk.events().lies).sum();
    assert!(lies > 0 && violations.len() > 10, "{lies} lies, {} found", violations.len());
}
