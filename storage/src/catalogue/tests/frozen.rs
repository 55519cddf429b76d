//! A frozen view contains exactly the rows as of its entry.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_records::v1::{self, command::Kind};

use super::random::{Entries, entry, operation, own, put};
use super::{fake, fake::rows};
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;

fn many(index: u64, names: impl Iterator<Item = u64>) -> crate::catalogue::Entry {
    let put = |name| own(Kind::Put(put(&format!("files/{name:05}"), &index.to_be_bytes())));
    entry(index, names.map(put).collect())
}

/// While the view is read, apply overwrites, removes and adds rows before, at and after the cursor. The view shows none of that.
#[test]
fn sees_nothing_later() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, _) = fake::catalogue(&backend);
    // Only even numbers as names, which leaves room for new names everywhere.
    catalogue.apply((0..10).map(|n| many(n + 2, (n * 200..n * 200 + 200).step_by(2))).collect()).unwrap();
    let before = rows(&backend, "a", "{");
    let mut frozen = catalogue.freeze().unwrap();
    let mut seen: Vec<(Bytes, Bytes)> = Vec::new();
    let mut index = 100;
    loop {
        catalogue.apply(vec![many(index, (0..2000).step_by(7))]).unwrap();
        let remove = |n: u64| {
            own(Kind::Remove(v1::Remove {
                name: format!("files/{n:05}"),
                condition: None,
                ..Default::default()
            }))
        };
        catalogue
            .apply(vec![entry(index + 1, (index % 10..2000).step_by(30).map(remove).collect())])
            .unwrap();
        index += 2;
        match frozen.next_page().unwrap() {
            Some(page) => seen.extend(page),
            None => break,
        }
    }
    assert!(index > 106, "several pages");
    assert_eq!(frozen.applied().at.map(|at| at.index), Some(11));
    drop(frozen);
    assert!(seen == before);
    assert!(rows(&backend, "a", "{") != before);
}

/// The view lacks a new row that comes before all others, and still has the last row after that was removed.
#[test]
fn first_and_last_row() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, _) = fake::catalogue(&backend);
    let kind = Some(Kind::Put(put("files/a", b"a")));
    let remembered = v1::Command { operation: Some(operation(1, 1, 0)), kind };
    let expire = |index, generation| entry(index, vec![own(Kind::Expire(v1::Expire { generation }))]);
    catalogue.apply(vec![entry(2, vec![remembered]), expire(3, 1)]).unwrap();
    let before = rows(&backend, "a", "{");
    let mut frozen = catalogue.freeze().unwrap();
    let token =
        v1::ChangeToken { secret: vec![1; 16].into(), replaces: vec![2; 16].into(), ..Default::default() };
    catalogue.apply(vec![entry(4, vec![own(Kind::ChangeToken(token))]), expire(5, 2)]).unwrap();
    let kinds = |rows: &[(Bytes, Bytes)]| rows.iter().map(|(key, _)| key[0]).collect::<Vec<u8>>();
    assert_eq!((kinds(&before), kinds(&rows(&backend, "a", "{"))), (b"fgo".to_vec(), b"afg".to_vec()));
    assert_eq!(frozen.next_page().unwrap(), Some(before));
}

/// While one thread applies random entries and another freezes views, every recomputed digest equals the one that
/// apply maintained for that entry.
#[test]
fn recomputed_beside_apply() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, _) = fake::catalogue(&backend);
    catalogue.apply((0..4).map(|n| many(n, n * 300..n * 300 + 300)).collect()).unwrap();
    let done = AtomicBool::new(false);
    let recompute = || {
        while !done.load(Ordering::Relaxed) {
            let (_, recomputed, kept) = catalogue.recompute_digest().unwrap();
            assert_eq!(recomputed, kept);
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let apply = |entry| catalogue.apply(vec![entry]).map(drop);
            let applied = Entries::new(5).skip(4).take(3000).try_for_each(apply);
            done.store(true, Ordering::Relaxed);
            applied.unwrap();
        });
        scope.spawn(recompute);
        recompute();
    });
}

/// Each old row that is saved for a view counts with its key and its value, until the view has passed it.
#[test]
fn saved_rows_are_counted() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, _) = fake::catalogue(&backend);
    catalogue.apply(vec![many(2, 0..300)]).unwrap();
    let files = rows(&backend, "f", "g");
    let size = |rows: &[(Bytes, Bytes)]| -> usize {
        rows.iter().map(|(key, value)| 128 + key.len() + value.len()).sum()
    };
    let mut frozen = catalogue.freeze().unwrap();
    let counted = || catalogue.write_lock().as_ref().unwrap().bytes();
    assert_eq!(counted(), 0);
    (3..5).for_each(|index| drop(catalogue.apply(vec![many(index, 0..300)]).unwrap()));
    assert_eq!(counted(), size(&files));
    let page = frozen.next_page().unwrap().unwrap();
    assert!(page == files[..page.len()]);
    assert_eq!(counted(), size(&files[page.len()..]));
}

/// When the old rows saved for a view reach their limit, apply waits until the view advances or is dropped.
#[test]
fn apply_waits_for_a_slow_reader() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (mut catalogue, _) = fake::catalogue(&backend);
    catalogue.freeze_bytes = 1000;
    catalogue.apply(vec![many(2, 0..200)]).unwrap();
    let before = rows(&backend, "a", "{");
    let mut frozen = catalogue.freeze().unwrap();
    catalogue.apply(vec![many(3, 0..200)]).unwrap();
    let (applied, done) = mpsc::channel();
    std::thread::scope(|scope| {
        let catalogue = &catalogue;
        scope.spawn(move || applied.send(catalogue.apply(vec![many(4, 0..1)]).map(|_| ())));
        assert!(done.recv_timeout(Duration::from_millis(10)).is_err(), "applied beyond the bound");
        assert!(frozen.next_page().unwrap().unwrap() == before);
        done.recv().unwrap().unwrap();
    });
}
