//! The catalogue with the real chunk store: what is applied decides which chunks stay.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use gossamer_records::hash::Hash;
use gossamer_records::v1::{self, command::Kind};

use super::fake;
use super::random::{entry, own, put};
use crate::catalogue::{Catalogue, Entry};
use crate::extents::tests::Fixture;
use crate::kv::backend::{Backend, BackendError};
use crate::kv::memory::Memory;

/// Returns an entry with a file whose content is its name.
fn file(index: u64, name: &str) -> Entry {
    entry(index, vec![own(Kind::Put(put(name, name.as_bytes())))])
}

fn collect(index: u64, number: u64) -> Entry {
    entry(index, vec![own(Kind::Collect(v1::Collect { number }))])
}

/// The second Collect after the removal of a file frees its chunk. After a snapshot has replaced all rows, the second Collect frees the
/// chunks of files that are not in the snapshot. Other chunks stay.
#[test]
fn freed_with_the_file() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let catalogue = Catalogue::open(fixture.backend.clone(), chunks.clone()).unwrap();
    let names = ["files/a", "files/b", "files/c"];
    let held_after = |entry: Entry| {
        catalogue.apply(vec![entry]).unwrap();
        fixture.sweep(&chunks);
        names.map(|name| chunks.has(&Hash::of(name.as_bytes())).unwrap())
    };
    catalogue.apply((2..).zip(names).map(|(index, name)| file(index, name)).collect()).unwrap();
    let remove = v1::Remove { name: "files/b".into(), condition: None, ..Default::default() };
    assert_eq!(held_after(entry(5, vec![own(Kind::Remove(remove))])), [true; 3]);
    assert_eq!(held_after(collect(6, 1)), [true; 3]);
    assert_eq!(held_after(collect(7, 2)), [true, false, true]);

    let other: Arc<dyn Backend> = Arc::new(Memory::default());
    let (source, _) = fake::catalogue(&other);
    source.apply(vec![file(2, "files/c"), collect(3, 1), collect(8, 2)]).unwrap();
    let rows = fake::rows(&other, "a", "{").into_iter().map(Ok);
    catalogue.replace::<BackendError>(source.applied(), source.digest(), rows).unwrap();
    assert!(catalogue.applied() == source.applied() && catalogue.access() == source.access());
    assert_eq!(held_after(collect(9, 3)), [true, false, true]);
    assert_eq!(held_after(collect(10, 4)), [false, false, true]);
}

/// A failed disk keeps entries from being applied, unlike a full disk.
#[test]
fn a_failed_disk() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let catalogue = Catalogue::open(fixture.backend.clone(), chunks.clone()).unwrap();
    catalogue.apply(vec![file(2, "files/a")]).unwrap();
    fixture.faults.sync_fails.store(true, Ordering::Relaxed);
    assert!(chunks.sync().is_err());
    assert!(matches!(catalogue.apply(vec![file(3, "files/b")]), Err(BackendError::Store(_))));
    assert_eq!(catalogue.applied().at.map(|at| at.index), Some(2));
}
