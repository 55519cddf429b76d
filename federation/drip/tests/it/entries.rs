//! Entries as JSON, and the store against a model that is too simple to be wrong.

use std::collections::BTreeMap;

use gossamer_drip::entry::{
    CLOCK_MAX, Entry, If, Invalid, Key, MAX_KEY_BYTES, MAX_VALUE_BYTES, TOMBSTONE_MS, Value, Version,
};
use gossamer_drip::id::NodeId;
use gossamer_drip::store::Store;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

const NODE: &str = "000000000000000000000000000000ab";

/// Everything comes back as it was written, also numbers that no float can hold.
#[test]
fn entries_travel_as_json() {
    let json = format!(
        r#"{{"key":"a","value":{{"b":[12345678901234567890123,"\" c"]}},"version":[7,"{NODE}"],"base":null,"ttl_ms":null,"age_ms":5}}"#
    );
    let entry: Entry = serde_json::from_str(&json).unwrap();
    assert_eq!(serde_json::to_string(&entry).unwrap(), json);
    assert_eq!(entry.version, Version { clock: 7, node: NodeId(0xab) });

    let deleted = format!(r#"{{"key":"a","value":null,"version":[7,"{NODE}"],"base":[6,"{NODE}"]}}"#);
    let deleted: Entry = serde_json::from_str(&deleted).unwrap();
    assert_eq!((deleted.value.clone(), deleted.left_ms()), (None, Some(TOMBSTONE_MS)));
    assert_eq!(deleted.later(TOMBSTONE_MS).left_ms(), Some(0));
}

#[test]
fn bad_entries_are_refused() {
    let long = "x".repeat(MAX_KEY_BYTES + 1);
    for json in [
        format!(r#"{{"key":"a","version":[7,"{NODE}"]}}"#),
        format!(r#"{{"key":"","value":1,"version":[7,"{NODE}"]}}"#),
        format!(r#"{{"key":"{long}","value":1,"version":[7,"{NODE}"]}}"#),
        format!(r#"{{"key":"a","value":1,"version":[{},"{NODE}"]}}"#, CLOCK_MAX + 1),
        format!(r#"{{"key":"a","value":1,"version":[7,"{}"]}}"#, NODE.to_uppercase()),
        format!(r#"{{"key":"a","value":1,"version":[-7,"{NODE}"]}}"#),
        r#"{"key":"a","value":1,"version":[7,"ab"]}"#.to_owned(),
    ] {
        assert!(serde_json::from_str::<Entry>(&json).is_err(), "{json}");
    }
}

#[test]
fn values_are_one_line_of_json() {
    assert_eq!(
        Value::new(" { \"a b\\\\\" :\n[ 1.0 , \"\\\" c\" ] }\n").unwrap().as_str(),
        r#"{"a b\\":[1.0,"\" c"]}"#
    );
    assert_eq!(Value::new("{\"a\":"), Err(Invalid::Value));
    let text = |length| format!("  \"{}\"", "x".repeat(length));
    assert!(Value::new(&text(MAX_VALUE_BYTES - 2)).is_ok());
    assert_eq!(Value::new(&text(MAX_VALUE_BYTES - 1)), Err(Invalid::ValueLength));
}

#[test]
fn conditions_are_versions_or_null() {
    assert_eq!(serde_json::from_str::<If>("null").unwrap(), If::Absent);
    let version = Version { clock: 7, node: NodeId(0xab) };
    assert_eq!(serde_json::from_str::<If>(&format!(r#"[7,"{NODE}"]"#)).unwrap(), If::Is(version));
}

/// Two stores that take the same entries in different orders become equal, expire the same ones, and find what differs by digests.
#[test]
fn stores_become_equal() {
    for seed in 0..200 {
        let mut random = SmallRng::seed_from_u64(seed);
        let entries: Vec<Entry> = (0..random.random_range(1..60)).map(|_| entry(&mut random)).collect();
        let [mut one, mut other] = [Store::default(), Store::default()];
        entries.iter().for_each(|entry| take(&mut one, 0, entry));
        // The model: the greatest entry of each key.
        let mut greatest: BTreeMap<&Key, &Entry> = BTreeMap::new();
        for entry in &entries {
            let there = greatest.entry(&entry.key).or_insert(entry);
            if there.rank() < entry.rank() {
                *there = entry;
            }
        }
        let expected: Vec<Entry> = greatest.into_values().cloned().collect();
        assert_eq!(one.list(0, "").collect::<Vec<_>>(), expected, "seed {seed}");

        entries.iter().skip(entries.len() / 2).rev().for_each(|entry| take(&mut other, 0, entry));
        let missing: Vec<Entry> = one.differing(0, other.buckets().as_deref()).collect();
        missing.iter().for_each(|entry| take(&mut other, 0, entry));
        assert_eq!((one.digest(), one.buckets()), (other.digest(), other.buckets()), "seed {seed}");
        assert_eq!(one.differing(0, other.buckets().as_deref()).count(), 0, "seed {seed}");

        for now_ms in [50, 100, u64::MAX] {
            one.expire(now_ms);
            let left = expected.iter().filter(|entry| entry.left_ms().is_none_or(|left_ms| left_ms > now_ms));
            let left: Vec<Entry> = left.map(|entry| entry.later(now_ms)).collect();
            assert_eq!(one.list(now_ms, "").collect::<Vec<_>>(), left, "seed {seed}, after {now_ms} ms");
        }
        let forever = expected.iter().any(|entry| entry.left_ms().is_none());
        assert_eq!(one.buckets().is_some(), forever, "seed {seed}");
    }
}

fn take(store: &mut Store, now_ms: u64, entry: &Entry) {
    if store.is_new(entry) {
        store.put(now_ms, entry.clone());
    }
}

/// One of few keys, versions and values, so that many entries compete.
fn entry(random: &mut SmallRng) -> Entry {
    let mut version =
        || Version { clock: random.random_range(0..4), node: NodeId(random.random_range(0..3)) };
    let (version, base) = (version(), Some(version()));
    Entry {
        key: Key::new(&format!("key {}", random.random_range(0..20))).unwrap(),
        value: random.random_bool(0.8).then(|| Value::new(&random.random_range(0..3).to_string()).unwrap()),
        version,
        base,
        ttl_ms: random.random_bool(0.5).then(|| random.random_range(2..200)),
        age_ms: random.random_range(0..2),
    }
}
