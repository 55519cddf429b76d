//! Random operations, compared with a model.

use std::collections::BTreeSet;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use gossamer_records::placement::Form;

use super::super::append::{Lifetime, NewRecord};
use super::*;

/// The expected state: which records name which chunks, what was put, and until which Collect an unreferenced chunk is protected.
#[derive(Default)]
struct Model {
    files: BTreeMap<u64, Vec<Hash>>,
    contents: BTreeMap<Hash, Bytes>,
    tags: BTreeMap<Hash, u64>,
    collect: u64,
    version: u64,
}

impl Model {
    fn named(&self) -> BTreeSet<Hash> {
        self.files.values().flatten().copied().collect()
    }

    /// Checks that every chunk that was put and is still named or protected is held, byte for byte, and that the
    /// missing ones are exactly those never put.
    fn check(&self, chunks: &Chunks) {
        let named = self.named();
        assert!(named.iter().all(|hash| !is_tagged(chunks, hash)), "a chunk is either named or tagged");
        for (hash, data) in &self.contents {
            let protected = self.tags.get(hash).is_some_and(|tag| tag + 2 > self.collect);
            if named.contains(hash) || protected {
                assert_eq!(chunks.get_checked(hash).unwrap().as_ref(), Some(data));
            }
        }
        let tagged = chunks.index.page(b'U', None, usize::MAX).unwrap();
        let bytes: u64 =
            tagged.iter().map(|(hash, _)| chunks.index.locate(hash).unwrap().unwrap().span()).sum();
        assert_eq!(chunks.index.unreferenced().bytes(), bytes);
        let missing: BTreeSet<Hash> = chunks.index.missing(None, 9999).unwrap().into_iter().collect();
        let absent =
            missing.iter().filter(|hash| !chunks.has(hash).unwrap()).copied().collect::<BTreeSet<_>>();
        assert_eq!(absent, named.iter().filter(|hash| !chunks.has(hash).unwrap()).copied().collect());
        assert_eq!(chunks.missing_count(), missing.len() as u64);
    }
}

fn random_step(fixture: &Fixture, chunks: &mut Arc<Chunks>, model: &mut Model, random: &mut SmallRng) {
    match random.random_range(0..if fixture.backend.row_bytes().is_some() { 22 } else { 20 }) {
        0..9 => {
            let count = random.random_range(1..6);
            let mut some = || chunk(random.random_range(0..200), random.random_range(1..900));
            let some: Vec<_> = (0..count).map(|_| some()).collect();
            match &some[..] {
                [(hash, data)] => chunks.put(*hash, data, Purpose::Upload).unwrap(),
                _ => chunks.put_fetched(&some).unwrap(),
            }
            for (hash, data) in some {
                model.contents.insert(hash, data);
                model.tags.insert(hash, model.collect);
            }
        }
        9..13 => {
            let all: Vec<Hash> = model.contents.keys().copied().collect();
            if all.is_empty() {
                return;
            }
            let mut hashes: Vec<Hash> = (0..5).map(|_| all[random.random_range(0..all.len())]).collect();
            // Like apply, this references chunks that a seal has confirmed. One more chunk is missing.
            hashes.push(Hash::of(&random.random::<u64>().to_le_bytes()));
            model.version += 1;
            fixture.reference(chunks, model.version, &hashes, 0);
            model.files.insert(model.version, hashes);
        }
        13..17 => {
            let versions: Vec<u64> = model.files.keys().copied().collect();
            if versions.is_empty() {
                return;
            }
            let version = versions[random.random_range(0..versions.len())];
            let hashes = model.files.remove(&version).unwrap();
            fixture.dereference(chunks, version, &hashes, 0);
            let named = model.named();
            for hash in hashes.iter().filter(|hash| !named.contains(hash)) {
                model.tags.insert(*hash, model.collect);
            }
            // A freed chunk may be put again. One that was freed while no record named it is not a loss.
            model.contents.retain(|hash, _| named.contains(hash) || chunks.has(hash).unwrap());
        }
        17..19 => {
            model.collect += 1;
            let named = model.named();
            fixture.collect(chunks, model.collect);
            model.contents.retain(|hash, _| {
                let protected = model.tags.get(hash).is_some_and(|tag| tag + 2 > model.collect);
                named.contains(hash) || protected || chunks.has(hash).unwrap()
            });
            let limbo = model.contents.keys().filter(|hash| !named.contains(hash));
            limbo.for_each(|hash| assert!(chunks.has(hash).unwrap()));
        }
        19 => reopen(fixture, chunks, model, random.random()),
        _ => drop(chunks.index.tag_deferred(Some(Hash::of(&[random.random()])), 4).unwrap()),
    }
}

fn reopen(fixture: &Fixture, chunks: &mut Arc<Chunks>, model: &mut Model, lost: bool) {
    if lost {
        fixture.lose_index();
    }
    *chunks = fixture.open();
    if lost {
        // Adds the references again, as a rebuild of the catalogue does.
        for (version, hashes) in &model.files {
            fixture.reference(chunks, *version, hashes, 0);
        }
        fixture.transact(chunks, |index, txn| index.collected(txn, model.collect));
    }
    chunks.index.lock().replayed();
    model.tags.values_mut().for_each(|tag| *tag = model.collect);
}

/// Mixes puts, references, removals, Collects with compaction, and restarts with and without the index. Some seeds defer tags.
#[test]
fn random_work_loses_nothing_and_frees_the_rest() {
    for seed in 0..20 {
        let backend = Arc::new(if seed < 12 { Memory::default() } else { Memory::large() });
        let fixture = Fixture { backend, ..Fixture::new() };
        let mut chunks = fixture.open();
        chunks.index.lock().replayed();
        let mut model = Model::default();
        let mut random = SmallRng::seed_from_u64(seed);
        for step in 0..300 {
            if seed % 2 == 1 && step == 100 {
                // From now on, every dead byte is needed.
                fixture.faults.free.store(1 << 20, Ordering::Relaxed);
            }
            let _ = chunks.space.would_fit((1 << 20) - 10_000 + 1);
            random_step(&fixture, &mut chunks, &mut model, &mut random);
        }
        model.check(&chunks);
        chunks.index.tag_deferred(None, usize::MAX).unwrap();
        let is_decided = |hash| is_tagged(&chunks, hash) || chunks.index.is_referenced(hash).unwrap();
        assert!(
            model.contents.keys().filter(|hash| chunks.has(hash).unwrap()).all(is_decided),
            "seed {seed}"
        );
        assert!(!chunks.index.is_dereferencing().unwrap());
        reopen(&fixture, &mut chunks, &mut model, true);
        model.check(&chunks);
        for (version, hashes) in std::mem::take(&mut model.files) {
            fixture.dereference(&chunks, version, &hashes, 0);
        }
        chunks.index.tag_deferred(None, usize::MAX).unwrap();
        (1..=2).for_each(|more| fixture.collect(&chunks, model.collect + more));
        assert_eq!((chunks.disks.stored_bytes(), chunks.missing_count()), (0, 0), "seed {seed}");
        assert!(fixture.extents().len() <= 1, "seed {seed}");
    }
}

/// Threads put the same chunks concurrently, with syncs in between.
#[test]
fn puts_run_side_by_side() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    std::thread::scope(|scope| {
        for shift in 0..4 {
            let chunks = &chunks;
            scope.spawn(move || {
                for seed in 0..200 {
                    put(chunks, (seed + shift * 50) % 200, 250);
                    if seed % 40 == shift {
                        chunks.sync().unwrap();
                    }
                }
            });
        }
    });
    assert_eq!(chunks.disks.stored_bytes(), 200 * 304);
    fixture.lose_index();
    assert_eq!(fixture.open().disks.stored_bytes(), 200 * 304);
}

/// Large chunks reserve ranges between small ones that are written together. Neither overwrites the other.
#[test]
fn small_ones_between_large_ones() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let small = |group: u64| (0..200).map(move |one| chunk(10_000 + group * 200 + one, 30));
    let large = std::thread::scope(|scope| {
        let appending = scope.spawn(|| {
            // Appends without the index lock, which would almost always keep the two apart.
            let append = |seed| {
                let (hash, data) = chunk(seed, 300);
                (
                    hash,
                    chunks
                        .disks
                        .folder()
                        .append(&hash, NewRecord::new(Form::Whole, &data, Lifetime::Long))
                        .unwrap()
                        .0,
                )
            };
            (0..3000).map(append).collect::<Vec<_>>()
        });
        for group in 0..50 {
            let small: Vec<_> = small(group).collect();
            fixture.transact(&chunks, |index, txn| index.put(txn, &small).unwrap());
        }
        appending.join().unwrap()
    });
    for (hash, data) in (0..50).flat_map(small) {
        assert_eq!(chunks.get_checked(&hash).unwrap(), Some(data));
    }
    for (hash, at) in large {
        let read = chunks.disks.read_record(&hash, &at).unwrap();
        assert!(read.is_some_and(|data| Hash::of(&data) == hash), "{at:?} was written over");
    }
}
