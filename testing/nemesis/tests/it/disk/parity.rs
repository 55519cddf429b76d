//! With `copies K+M`, a machine is destroyed right after a power loss of all, or while another one rots.

use std::path::Path;
use std::time::Duration;

use gossamer_proto::level;
use gossamer_testbed::written_length;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::cluster::{Cluster, Machine, wait};
use super::load::Workload;
use super::mounted::say;
use super::outage::outage;
use super::rounds;

/// Starts a cluster that soon replaces a destroyed machine.
fn start(nodes: usize, copies: &str) -> Option<Cluster> {
    let cluster = Cluster::start(nodes, &[])?;
    wait_for_status(&cluster, "the level", |status| status["level"].as_u64() >= Some(level::PARITY.into()));
    for (key, value) in [("replace-after", "2s"), ("rebuild-after", "2s"), ("copies", copies)] {
        cluster.run(&["config", "set", key, value, "--yes"]).ok();
    }
    Some(cluster)
}

#[track_caller]
fn wait_for_status(cluster: &Cluster, what: &str, is_there: impl Fn(&serde_json::Value) -> bool) {
    gossamer_testbed::wait_lasting(what, || {
        let ran = cluster.run(&["status", "--json"]);
        (ran.code == 0 && is_there(&ran.json()[0])).then_some(())
    });
}

/// Waits until the machines that run are all voters, and have what they should and nothing else.
#[track_caller]
fn settle(cluster: &Cluster) {
    cluster.wait_voters(cluster.nodes.len());
    wait_for_status(cluster, "the rebuild", |status| {
        status["tolerates"].as_u64() >= Some(1) && status["space"]["conversion"].is_null()
    });
    cluster.wait_caught_up();
    wait("the surplus to go", || {
        let nodes = cluster.nodes().into_iter().filter(|node| node["connected"] == true);
        (nodes.filter_map(|node| node["surplus_bytes"].as_u64()).sum::<u64>() == 0).then_some(())
    });
}

#[track_caller]
fn audit(load: &Workload, cluster: &Cluster, when: &str) {
    let violations = load.audit(cluster);
    assert!(violations.is_empty(), "{when}: {violations:#?}");
}

/// In each round the setting gets the next of these values, the power fails, and one machine comes back empty.
fn destroy_after_outages(seed: u64, settings: &[&str]) {
    let Some(mut cluster) = start(3, "2+1") else { return };
    let mut random = SmallRng::seed_from_u64(seed);
    let mut load = Workload::start(&cluster, seed);
    for round in 0..rounds(3) {
        load.wait_for_large_puts(8);
        let copies = settings[round as usize % settings.len()];
        cluster.run(&["config", "set", "copies", copies, "--yes"]).ok();
        std::thread::sleep(Duration::from_millis(random.random_range(0..1000)));
        outage(&mut cluster, &mut random, Some(round), || load.pause());
        let destroyed = round as usize % 3;
        cluster.nodes[destroyed].disk.wipe();
        cluster.machines().for_each(Machine::power_on);
        load.wait_idle();
        let when = format!("seed {seed}, round {round}, copies {copies}");
        audit(&load, &cluster, &when);
        settle(&cluster);
        cluster.verify();
        load.resume();
    }
    say(&format!("seed {seed}: {} puts acknowledged, none lost", load.acknowledged()));
}

#[test]
fn any_machine_is_destroyed_after_a_power_loss() {
    destroy_after_outages(61, &["2+1"]);
}

#[test]
fn the_same_during_conversions() {
    destroy_after_outages(62, &["2", "2+1", "all", "2+1"]);
}

/// With two parity pieces, a rebuild gets past damaged pieces of one further machine, and copies none of them.
#[test]
fn rot_during_a_rebuild() {
    let seed = 63;
    let Some(mut cluster) = start(5, "3+2") else { return };
    let mut random = SmallRng::seed_from_u64(seed);
    let mut load = Workload::start(&cluster, seed);
    load.wait_for_large_puts(12);
    load.pause();
    load.wait_idle();
    settle(&cluster);

    let destroyed = &mut cluster.nodes[0];
    destroyed.kill();
    destroyed.reap();
    destroyed.disk.wipe();
    rot_extents(&cluster.nodes[1], &mut random);
    cluster.nodes[0].start();
    audit(&load, &cluster, "during the rebuild");
    // A bad piece is reported once by the command that finds it, and then repaired.
    gossamer_testbed::wait_lasting("the rebuild", || (cluster.run(&["verify"]).code == 0).then_some(()));
    settle(&cluster);
    wait_for_status(&cluster, "the damage to be noticed", |status| status["bad_found"].as_u64() > Some(0));

    // Now every read needs the pieces of both.
    for node in &mut cluster.nodes[3..] {
        node.kill();
        node.reap();
    }
    audit(&load, &cluster, "from the rebuilt and the repaired pieces");
}

/// Flips a bit in every 200 KB of a running node's extents.
fn rot_extents(node: &Machine, random: &mut SmallRng) {
    let files = node.disk.files().unwrap();
    for (file, _) in files.iter().filter(|(file, _)| file.starts_with(Path::new("/data/extents"))) {
        let length = written_length(&node.disk.path().join(file.strip_prefix("/").unwrap())).unwrap_or(0);
        for _ in 0..length / 200_000 {
            node.disk.flip(file, random.random_range(0..length), 1 << random.random_range(0..8)).unwrap();
        }
    }
}
