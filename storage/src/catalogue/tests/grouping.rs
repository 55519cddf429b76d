//! Entries give the same rows however they are grouped and interrupted.

use std::ops::Range;
use std::sync::Arc;

use gossamer_records::v1::{self, command::Kind};

use super::random::{Entries, entry, operation, own, put};
use super::{fake, fake::rows};
use crate::catalogue::{Applied, Entry};
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;
use crate::kv::sled_backend::SledBackend;
use crate::kv::write_behind::WriteBehind;

/// Applies the entries in groups of `size`, and reopens the catalogue before each group. Each group begins with
/// entries that were applied before. Returns all rows and the digest.
fn run(
    backend: Arc<dyn Backend>,
    entries: &[Entry],
    size: usize,
) -> (Vec<(bytes::Bytes, bytes::Bytes)>, [u8; 32]) {
    for start in (0..entries.len()).step_by(size) {
        let (catalogue, _) = fake::catalogue(&backend);
        let again = start.saturating_sub(3);
        let results = catalogue.apply(entries[again..entries.len().min(start + size)].to_vec()).unwrap();
        assert!(results[..start - again].iter().all(Vec::is_empty), "applied twice");
    }
    let (catalogue, _) = fake::catalogue(&backend);
    (rows(&backend, "A", "{"), catalogue.digest())
}

/// Entries are applied one at a time, in odd groups or all at once, in memory or on sled, with restarts in
/// between. All rows are the same, including local ones and noted digests.
#[test]
fn grouping_and_restarts_leave_no_trace() {
    for seed in 100..104 {
        let entries: Vec<_> = Entries::new(seed).take(300).collect();
        let whole = run(Arc::new(Memory::default()), &entries, 300);
        for size in [1, 7, 64] {
            assert!(
                run(Arc::new(Memory::default()), &entries, size) == whole,
                "seed {seed}, groups of {size}"
            );
        }
        let dir = tempfile::tempdir().unwrap();
        assert!(
            run(Arc::new(SledBackend::open(dir.path()).unwrap()), &entries, 50) == whole,
            "seed {seed}, sled"
        );
    }
}

/// Operations of expired generations are removed a few rows at a time until none is left, at least two for each new operation. Operations
/// of later generations stay.
#[test]
fn forgotten_operations_are_swept() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, _) = fake::catalogue(&backend);
    let puts = |numbers: Range<u64>, known_index| {
        let command = |n: u64| v1::Command {
            operation: Some(operation(1, n, known_index)),
            kind: Some(Kind::Put(put("files/a", &n.to_be_bytes()))),
        };
        numbers.map(command).collect::<Vec<_>>()
    };
    catalogue.apply(vec![entry(2, puts(0..200, 0))]).unwrap();
    assert_eq!(catalogue.operations(), (0, 200));
    let outcome = || catalogue.outcome(&operation(1, 7, 0)).unwrap();
    assert!(matches!(outcome(), Some(Applied::Written { version: 2, .. })));
    let expire = |index, generation| entry(index, vec![own(Kind::Expire(v1::Expire { generation }))]);
    catalogue.apply(vec![expire(3, 1)]).unwrap();
    assert_eq!((rows(&backend, "o", "p").len(), catalogue.operations()), (200, (1, 0)));
    assert!(outcome().is_some());
    catalogue.apply(vec![expire(4, 2)]).unwrap();
    assert_eq!((rows(&backend, "o", "p").len(), outcome()), (136, None));
    catalogue.apply(vec![entry(5, puts(200..250, 4))]).unwrap();
    assert_eq!(rows(&backend, "o", "p").len(), 136 - 2 * 50 + 50);
    catalogue.apply((6..8).map(|index| entry(index, vec![])).collect()).unwrap();
    assert_eq!(rows(&backend, "o", "p").len(), 50);
    let (_, recomputed, kept) = catalogue.recompute_digest().unwrap();
    assert_eq!(recomputed, kept);
}

/// The catalogue knows the first entry that would have to be applied again after a kill, and there is none after a flush.
#[test]
fn what_a_kill_would_take() {
    let backend: Arc<dyn Backend> = Arc::new(WriteBehind::new(Arc::new(Memory::default())).unwrap());
    let (catalogue, _) = fake::catalogue(&backend);
    for (index, first) in [(4, 0), (5, 5), (7, 6)] {
        assert_eq!(catalogue.unsettled().unwrap(), None);
        catalogue.apply(vec![entry(index, Vec::new())]).unwrap();
        assert_eq!(catalogue.unsettled().unwrap(), Some(first));
        catalogue.flush().unwrap();
    }
}

/// The digest at a mark covers the whole entry and survives a restart. The 65th mark displaces the first.
#[test]
fn marks_are_kept() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let mark = || own(Kind::Mark(v1::MarkDigest {}));
    let (catalogue, _) = fake::catalogue(&backend);
    catalogue.apply(vec![entry(2, vec![mark(), own(Kind::Put(put("files/a", b"a")))])]).unwrap();
    let digest = catalogue.digest();
    catalogue.apply(vec![entry(3, vec![own(Kind::Put(put("files/a", b"b")))])]).unwrap();
    assert_ne!(catalogue.digest(), digest);
    let (catalogue, _) = fake::catalogue(&backend);
    assert_eq!((catalogue.digest_at(2), catalogue.digest_at(3)), (Some(digest), None));
    catalogue.apply((4..68).map(|index| entry(index, vec![mark()])).collect()).unwrap();
    let noted = [2, 4, 67].map(|index| catalogue.digest_at(index));
    assert_eq!(noted, [None, Some(catalogue.digest()), Some(catalogue.digest())]);
}
