//! What undo retains, for how long, and for whom.

use HistorySelection::{All, Changed, Deleted};
use gossamer_records::history::{DAY_MS, MINUTE_MS};
use gossamer_records::rights::GUESTS;

use super::*;
use crate::catalogue::past::PastError;

#[test]
fn three_days_in_new_clusters_and_off_in_upgraded_ones() {
    let mut upgraded = Store::raised(v1::Raise { level: 3, ..Default::default() });
    let versions = [upgraded.put("try/a", "1"), upgraded.put("try/a", "2")];
    assert_eq!(upgraded.versions(All, None), versions[1..]);

    let mut store = Store::new();
    let first = store.put("try/a", "1");
    store.apply(MEMBER, remove("try/a"));
    store.now_ms += 3 * DAY_MS;
    store.trim();
    assert_eq!(store.versions(Deleted, None), [first]);
    store.now_ms += 1000;
    store.trim();
    assert_eq!(store.versions(All, None), []);
    let since = v1::ListHistory { since: Some(first), ..Default::default() };
    assert!(matches!(
        store.catalogue.past(MEMBER).unwrap().list(&since),
        Err(PastError::BeforeHorizon { .. })
    ));
}

/// A deletion has its three days even if the clocks disagreed then, or were far behind.
#[test]
fn wrong_clocks_shorten_nothing() {
    for clocks_agree in [false, true] {
        let mut store = Store::new();
        let first = store.put("try/a", "1");
        (store.now_ms, store.clocks_agree) = (5000, clocks_agree);
        store.apply(MEMBER, remove("try/a"));
        store.trim();
        (store.now_ms, store.clocks_agree) = (FOUNDED_MS + 30 * DAY_MS, true);
        store.trim();
        assert_eq!(store.versions(Deleted, None), [first]);
        store.now_ms += 3 * DAY_MS + 1000;
        store.trim();
        assert_eq!(store.versions(All, None), []);
    }
}

/// A journal that is made and deleted for three minutes leaves its first ten records, one for each minute, and the last.
#[test]
fn a_burst_belongs_to_the_name() {
    let (mut store, mut written) = (Store::new(), Vec::new());
    for round in 0..1790 {
        written.push(store.put("try/journal", &round.to_string()));
        store.now_ms += 100;
        store.apply(MEMBER, remove("try/journal"));
    }
    let expected = (0..10).chain([599, 1199, 1789]).rev().map(|round| written[round]);
    assert_eq!(store.versions(All, None), expected.collect::<Vec<_>>());
}

/// The record before the damage is found, however often it was overwritten, and although the file was renamed.
#[test]
fn changed_since() {
    let mut store = Store::new();
    store.put("try/a", "draft");
    let good = ["try/a", "try/b", "try/same"].map(|name| store.put(name, "good"));
    for round in 0..100 {
        store.now_ms += MINUTE_MS;
        store.put("try/a", &round.to_string());
    }
    store.put("try/same", "good");
    store.put("try/tmp", "bad");
    for (from, to) in [("try/tmp", "try/b"), ("try/b", "try/b.locked")] {
        store.apply(
            MEMBER,
            Kind::CopyFile(v1::CopyFile {
                from: from.into(),
                to: to.into(),
                remove: true,
                ..Default::default()
            }),
        );
    }
    assert_eq!(store.versions(Changed, Some(good[2])), good[..2]);
    assert_eq!(store.versions(Deleted, Some(good[2])), []);
}

/// Listing, purging and trimming take several steps, and a purge leaves a snapshot whole.
#[test]
fn many_files() {
    let mut store = Store::new();
    let names = || (0..5000).map(|number| format!("try/{number}"));
    store.batch(names().map(|name| own(Kind::Put(put(&name, b"x")))).collect());
    let Applied::SnapshotAdded(moment) = store.change(snapshot("s", "")) else { panic!() };
    store.batch(names().map(|name| own(remove(&name))).collect());
    let mut after = None;
    for step in 1..=5 {
        let purge = v1::Purge { scope: "try/".into(), upto: u64::MAX, after };
        let Applied::Released(released) = store.change(Change::Purge(purge)) else { panic!() };
        assert_eq!(released.more, step < 5);
        after = released.next;
    }
    assert_eq!(store.versions(Deleted, None), []);
    let seen = pages(v1::ListHistory::default(), |list| {
        store.catalogue.past(MEMBER).unwrap().list_at(&moment, list).unwrap()
    });
    assert_eq!(seen.len(), 5000);
    store.change(Change::RemoveSnapshot(v1::RemoveSnapshot {
        number: 1,
        name: "s".into(),
        folder: String::new(),
    }));
    store.trim();
    assert_eq!(
        (fake::rows(&store.backend, "R", "S"), fake::rows(&store.backend, "w", "{")),
        (vec![], vec![])
    );
}

/// Reads wait for a trim, so it is short unless it asks for more records, or for room.
#[test]
fn steps_of_trims() {
    let mut store = Store::new();
    let names = || (0..3000).map(|number| format!("try/{number}"));
    store.batch(names().map(|name| own(Kind::Put(put(&name, b"x")))).collect());
    store.batch(names().map(|name| own(remove(&name))).collect());
    for (records, bytes, expected) in [(0, 0, 128), (300, 0, 300), (5000, 0, 1024), (0, 1, 1024)] {
        let at_least = Some(v1::Usage { records, bytes });
        let trim = v1::TrimUndo { bucket: "try".into(), upto: store.index(), at_least };
        let Applied::Released(released) = store.change(Change::TrimUndo(trim)) else { panic!() };
        assert_eq!((released.dropped.unwrap().records, released.more), (expected, true));
    }
}

/// Very many records of undo or of a snapshot go in longer steps, because each step waits for the disks.
#[test]
fn steps_of_many_records() {
    const RECORDS: u64 = 128 * 130;
    let removal = v1::RemoveSnapshot { number: 1, name: "s".into(), folder: String::new() };
    let trim = v1::TrimUndo { bucket: "try".into(), upto: u64::MAX, at_least: None };
    for first_step in [Change::TrimUndo(trim), Change::RemoveSnapshot(removal)] {
        let mut store = Store::new();
        let has_snapshot = matches!(first_step, Change::RemoveSnapshot(_));
        let names = || (0..RECORDS).map(|number| format!("try/{number}"));
        store.batch(names().map(|name| own(Kind::Put(put(&name, b"")))).collect());
        if has_snapshot {
            store.change(snapshot("s", ""));
        }
        store.batch(names().map(|name| own(remove(&name))).collect());
        store.change(first_step);
        let v1::Retained { undo, snapshots, .. } = store.catalogue.retained();
        assert_eq!(if has_snapshot { snapshots } else { undo }.unwrap().records, RECORDS - 130);
    }
}

/// A rename leaves the index of chunks alone, even for a small file. The chunk stays until both names are gone.
#[test]
fn a_renamed_file_shares_its_references() {
    let mut store = Store::new();
    store.put("try/a", "content");
    let references = |store: &Store| fake::rows(&store.backend, "R", "S");
    let before = references(&store);
    let rename =
        v1::CopyFile { from: "try/a".into(), to: "try/b".into(), remove: true, ..Default::default() };
    store.apply(MEMBER, Kind::CopyFile(rename));
    assert_eq!(references(&store), before);
    store.change(purge("try/a"));
    assert_eq!((before.len(), references(&store)), (1, before));
    store.apply(MEMBER, remove("try/b"));
    store.change(purge("try/b"));
    assert_eq!((references(&store), fake::rows(&store.backend, "gs", "gt")), (vec![], vec![]));
}

#[test]
fn rights() {
    let mut store = Store::new();
    let reader = store.add_key("reader", "try/", Rights::READ);
    let writer = store.add_key("writer", "try/", Rights::READ | Rights::WRITE);
    let stranger = store.add_key("stranger", "other/", Rights::OWN);
    let link = store.add_key("link-0123456789abcdef", "try/a", Rights::READ);
    let in_snapshot = store.put("try/a", "1");
    store.change(snapshot("s", ""));
    let in_undo = store.put("try/a", "2");
    store.put("try/a", "3");
    for (by, expected, listed) in [
        (reader, [true, false], 2),
        (writer, [true; 2], 3),
        (stranger, [false; 2], 0),
        (GUESTS, [false; 2], 0),
        (link, [false; 2], 0),
    ] {
        let past = store.catalogue.past(by).unwrap();
        assert_eq!(
            [in_snapshot, in_undo]
                .map(|version| past.file("try/a", &v1::view::Kind::Version(version)).is_ok()),
            expected
        );
        assert_eq!(past.list(&v1::ListHistory::default()).map_or(0, |page| page.entries.len()), listed);
    }
    store.apply(MEMBER, keys::grant("reader", &[("own/", Rights::OWN)], &[]));
    let copy = v1::CopyFile {
        from: "try/a".into(),
        to: "own/a".into(),
        from_version: in_undo,
        ..Default::default()
    };
    assert_eq!(store.apply(reader, Kind::CopyFile(copy)), Applied::Denied);
    let remove_snapshot = |name: &str| {
        Change::RemoveSnapshot(v1::RemoveSnapshot { number: 1, name: name.into(), folder: String::new() })
    };
    for change in [purge("try/"), Change::SetBucket(bucket()), snapshot("t", "try/"), remove_snapshot("s")] {
        assert_eq!(store.apply(writer, history(change)), Applied::Denied);
    }
    assert_eq!(store.apply(writer, history(remove_snapshot(""))), Applied::NotFound);
}
