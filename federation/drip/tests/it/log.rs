//! The log on disks that lose power, are full or damage what they hold.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use gossamer_drip::entry::{Entry, Key, Value, Version};
use gossamer_drip::id::NodeId;
use gossamer_drip::log::{Log, OpenError, OpenedFolder, SaveError};
use gossamer_world::memory::Memory;
use gossamer_world::{Blocking, World};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

const DIR: &str = "/drip";

async fn open(memory: &Memory) -> Result<OpenedFolder, OpenError> {
    let world = World { files: Arc::new(memory.clone()), blocking: Blocking::Inline, ..World::real() };
    Log::open(&world, Path::new(DIR)).await
}

/// Runs a future like a process: all its tasks end with it.
fn process<T>(life: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(life)
}

fn entry(key: u64, clock: u64, value: &str) -> Entry {
    Entry {
        key: Key::new(&key.to_string()).unwrap(),
        value: Value::new(value).ok(),
        version: Version { clock, node: NodeId(1) },
        base: None,
        ttl_ms: None,
        age_ms: 0,
    }
}

/// Whenever the power fails, the node keeps its id and all entries that were reported as saved, and uses no counter twice.
#[test]
fn power_losses() {
    for seed in 0..300 {
        let mut random = SmallRng::seed_from_u64(seed);
        let memory = Memory::new();
        let mut saved: BTreeMap<Key, u64> = BTreeMap::new();
        let (mut clock, mut identity) = (0, None);
        for life in 0..8 {
            memory.crash_at_sync(random.random_range(1..12), Some(random.random()));
            process(async {
                let Ok(opened) = open(&memory).await else { return };
                let what = format!("seed {seed}, life {life}");
                let (node, counter) = identity.unwrap_or((opened.node, 0));
                assert!(opened.node == node && opened.counter >= counter, "{what}");
                identity = Some((node, opened.counter + 1));
                let found: BTreeMap<Key, Entry> =
                    opened.entries.into_iter().map(|entry| (entry.key.clone(), entry)).collect();
                for (key, clock) in &saved {
                    assert!(
                        found.get(key).is_some_and(|entry| entry.version.clock >= *clock),
                        "{what}: {key}"
                    );
                }
                for entry in found.values() {
                    assert_eq!(entry.value, Value::new(&entry.version.clock.to_string()).ok(), "{what}");
                }
                loop {
                    let some = 0..random.random_range(1..4);
                    let entries = some.map(|_| {
                        clock += 1;
                        entry(random.random_range(0..5), clock, &clock.to_string())
                    });
                    let entries: Vec<Entry> = entries.collect();
                    if opened.log.save(entries.clone().into()).await.is_err() {
                        return;
                    }
                    saved.extend(entries.into_iter().map(|entry| (entry.key, entry.version.clock)));
                }
            });
            assert!(memory.power_on(), "the power failed in each life");
        }
        assert!(identity.is_some(), "seed {seed}: the folder was never opened");
    }
}

/// A damaged line loses only its own entry. If it is the first line, the used counters are unknown, so the node gets a new id.
#[test]
fn damaged_lines() {
    let memory = Memory::new();
    let first = process(async {
        let opened = open(&memory).await.unwrap();
        let entries = [entry(1, 1, "1"), entry(2, 1, "2"), entry(3, 1, "3")];
        opened.log.save(entries.into()).await.unwrap();
        opened.node
    });
    memory.kill();
    let log = Path::new(DIR).join("log");
    let length = memory.files().unwrap().into_iter().find(|(path, _)| *path == log).unwrap().1;
    memory.flip(&log, length - 10, 1).unwrap();
    let node = process(async {
        let opened = open(&memory).await.unwrap();
        assert_eq!(opened.entries.len(), 2);
        opened.node
    });
    assert_eq!(node, first);
    memory.kill();
    memory.flip(&log, 20, 1).unwrap();
    process(async {
        let opened = open(&memory).await.unwrap();
        assert_eq!(opened.entries.len(), 2);
        assert_ne!(opened.node, first);
    });
}

/// The log does not grow forever. A full disk fails only the saves that do not fit.
#[test]
fn many_saves_and_a_full_disk() {
    let memory = Memory::new();
    let long = format!("\"{}\"", "x".repeat(10_000));
    process(async {
        let opened = open(&memory).await.unwrap();
        assert!(matches!(open(&memory).await, Err(OpenError::Locked(_))));
        for clock in 1..=1000 {
            opened.log.save([entry(clock % 3, clock, &long)].into()).await.unwrap();
            assert!(memory.used() < 3 << 20, "{} bytes after {clock} saves", memory.used());
        }
        memory.set_capacity(memory.used() + 100);
        assert_eq!(opened.log.save([entry(7, 1, &long)].into()).await, Err(SaveError::Full));
        memory.set_capacity(0);
        opened.log.save([entry(8, 1, "8")].into()).await.unwrap();
    });
    memory.kill();
    let entries = process(async { open(&memory).await.unwrap().entries });
    let clocks: Vec<(&str, u64)> =
        entries.iter().map(|entry| (entry.key.as_str(), entry.version.clock)).collect();
    assert_eq!(clocks, [("0", 999), ("1", 1000), ("2", 998), ("8", 1)]);
}
