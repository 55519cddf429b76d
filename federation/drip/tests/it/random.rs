//! Random runs of a few nodes. They cover what the exhaustive search leaves out: time, several keys, and entries that arrive by sync.

mod mesh;

use std::collections::BTreeMap;

use gossamer_drip::entry::{If, Key, Value};
use gossamer_drip::id::Digest;
use gossamer_drip::member::{Outcome, State};
use rand::RngExt;

use mesh::Mesh;

/// Nodes die and start again from their disks, links break, entries expire and are deleted. Once all that is over, all nodes are active and
/// have the same entries.
#[test]
fn all_become_equal() {
    for seed in 0..200 {
        let mut mesh = Mesh::start(seed, 5);
        for _ in 0..150 {
            let (node, other) = (mesh.random.random_range(0..5), mesh.random.random_range(0..5));
            match mesh.random.random_range(0..20) {
                0 => mesh.kill(node),
                1..3 => mesh.start_node(node),
                3 => mesh.set_link(node, other, false),
                4..7 => mesh.set_link(node, other, true),
                _ => {
                    let key = Key::new(&mesh.random.random_range(0..10).to_string()).unwrap();
                    let value = mesh.random.random_bool(0.7).then(|| Value::new("1").unwrap());
                    let ttl_ms = mesh.random.random_bool(0.5).then(|| mesh.random.random_range(1..20_000));
                    mesh.write(node, key, value, ttl_ms, If::Any);
                }
            }
            let pause_ms = mesh.random.random_range(0..1000);
            mesh.pass(pause_ms);
        }
        for node in 0..5 {
            mesh.start_node(node);
            (0..5).for_each(|other| mesh.set_link(node, other, true));
        }
        // Longer than any entry lives and any write is retried.
        mesh.pass(60_000);
        let status = mesh.status(0);
        assert_eq!(status.state, State::Active, "seed {seed}");
        for node in 1..5 {
            let other = mesh.status(node);
            assert_eq!(
                (other.state, other.digest),
                (status.state, status.digest),
                "seed {seed}, node {node}"
            );
        }
    }
}

/// Entries that expire while copies of them are in transit are not passed on forever.
#[test]
fn short_lives() {
    for seed in 0..50 {
        let mut mesh = Mesh::start(seed, 5);
        for number in 0..20 {
            let (key, value) = (Key::new(&number.to_string()).unwrap(), Value::new("1").unwrap());
            let ttl_ms = mesh.random.random_range(1..30);
            mesh.write(number % 5, key, Some(value), Some(ttl_ms), If::Any);
        }
        mesh.pass(40_000);
        assert!(mesh.is_quiet(), "seed {seed}");
        assert!((0..5).all(|node| mesh.status(node).digest == Digest(0)), "seed {seed}");
    }
}

/// While all nodes are connected, writes keep their conditions: several clients count up one number, and no step is lost.
#[test]
fn conditions_hold() {
    for seed in 0..50 {
        let mut mesh = Mesh::start(seed, 4);
        let key = Key::new("number").unwrap();
        let mut running: BTreeMap<u64, usize> = BTreeMap::new();
        let (mut written, mut refused) = (0, 0);
        for step in 0..400 {
            // Each client writes again once it has its answer.
            for node in 0..4 {
                if step < 300 && !running.values().any(|writer| *writer == node) {
                    let there = mesh.get(node, &key);
                    let number: u64 = there.as_ref().map_or(0, |there| there.0.as_str().parse().unwrap());
                    let only_if = there.map_or(If::Absent, |(_, version)| If::Is(version));
                    let value = Value::new(&(number + 1).to_string()).ok();
                    running.insert(mesh.write(node, key.clone(), value, None, only_if), node);
                }
            }
            mesh.pass(100);
            for (request, outcome) in std::mem::take(&mut mesh.answers) {
                running.remove(&request);
                match outcome {
                    Outcome::Written(_) => written += 1,
                    Outcome::Differs(_) => refused += 1,
                    other => panic!("seed {seed}: {other:?}"),
                }
            }
        }
        assert!(running.is_empty() && written > 20 && refused > 0, "seed {seed}: {written}, {refused}");
        for node in 0..4 {
            let (value, _) = mesh.get(node, &key).unwrap();
            assert_eq!(value.as_str(), written.to_string(), "seed {seed}, node {node}");
        }
    }
}
