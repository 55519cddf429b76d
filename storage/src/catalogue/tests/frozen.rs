//! A frozen view contains exactly the rows as of its entry.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use gossamer_records::v1::{self, command::Kind};

use super::random::{Entries, entry, operation, own, put};
use super::{fake, fake::rows};
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;
use crate::kv::runs::Runs;
use crate::kv::write_behind::WriteBehind;

/// The layers of a data folder, which do not copy the rows.
fn store() -> Arc<dyn Backend> {
    Arc::new(WriteBehind::new(Arc::new(Runs::open(Arc::<Memory>::default()).unwrap())).unwrap())
}

fn many(index: u64, names: impl Iterator<Item = u64>) -> crate::catalogue::Entry {
    let put = |name| own(Kind::Put(put(&format!("files/{name:05}"), &index.to_be_bytes())));
    entry(index, names.map(put).collect())
}

/// While the view is read, apply overwrites, removes and adds rows before, at and after the cursor. The view shows none of that.
#[test]
fn sees_nothing_later() {
    let backend = store();
    let (catalogue, _) = fake::catalogue(&backend);
    // Only even numbers as names, which leaves room for new names everywhere.
    catalogue.apply((0..10).map(|n| many(n + 2, (n * 200..n * 200 + 200).step_by(2))).collect()).unwrap();
    backend.flush().unwrap();
    catalogue.apply(vec![many(12, (0..2000).step_by(10))]).unwrap();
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
        backend.flush().unwrap();
        let Some(first) = frozen.next() else { break };
        seen.extend([first].into_iter().chain(frozen.by_ref().take(40)).map(Result::unwrap));
    }
    assert!(index > 106, "several pages");
    assert_eq!(frozen.applied().at.map(|at| at.index), Some(12));
    drop(frozen);
    assert!(seen == before);
    assert!(rows(&backend, "a", "{") != before);
}

/// The view lacks a new row that comes before all others, and still has the last row after that was removed.
#[test]
fn first_and_last_row() {
    let backend = store();
    let (catalogue, _) = fake::catalogue(&backend);
    let kind = Some(Kind::Put(put("files/a", b"a")));
    let remembered = v1::Command { operation: Some(operation(1, 1, 0)), kind };
    let expire = |index, generation| entry(index, vec![own(Kind::Expire(v1::Expire { generation }))]);
    catalogue.apply(vec![entry(2, vec![remembered]), expire(3, 1)]).unwrap();
    let before = rows(&backend, "a", "{");
    let frozen = catalogue.freeze().unwrap();
    let token =
        v1::ChangeToken { secret: vec![1; 16].into(), replaces: vec![2; 16].into(), ..Default::default() };
    catalogue.apply(vec![entry(4, vec![own(Kind::ChangeToken(token))]), expire(5, 2)]).unwrap();
    let kinds = |rows: &[(Bytes, Bytes)]| rows.iter().map(|(key, _)| key[0]).collect::<Vec<u8>>();
    assert_eq!((kinds(&before), kinds(&rows(&backend, "a", "{"))), (b"fgo".to_vec(), b"afg".to_vec()));
    assert_eq!(frozen.map(Result::unwrap).collect::<Vec<_>>(), before);
}

/// While one thread applies random entries and another freezes views, every recomputed digest equals the one that
/// apply maintained for that entry.
#[test]
fn recomputed_beside_apply() {
    let backend = store();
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
            let apply = |entry| catalogue.apply(vec![entry]).and_then(|_| catalogue.flush());
            let applied = Entries::new(5).skip(4).take(3000).try_for_each(apply);
            done.store(true, Ordering::Relaxed);
            applied.unwrap();
        });
        scope.spawn(recompute);
        recompute();
    });
}
