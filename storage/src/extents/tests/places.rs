//! Where chunks lie, which extents stay, and how they are read and written.

use std::ops::Range;

use parking_lot::Mutex;

use super::super::ChunkError;
use super::super::handles::Handles;
use super::*;
use crate::extents::compact::compact_one;
use crate::extents::free::{free_some, unlink_some};
use crate::extents::walk::live_records;
use crate::extents::{ExtentCheck, take_inventory};
use crate::kv::backend::{BackendError, Batch};

/// A payload lies where the store says, also after a restart. If its extent is gone, the search for it ends with an error.
#[test]
fn payloads() {
    let fixture = Fixture::new();
    let (hash, data) = chunk(1, 700);
    fixture.open().put(hash, &data, Purpose::Upload).unwrap();
    let chunks = fixture.open();
    let payload = chunks.payload(&hash).unwrap().unwrap();
    assert_eq!(payload.file.read_new(payload.length as usize, payload.offset).unwrap(), data);
    assert!(chunks.payload(&Hash::of(b"another")).unwrap().is_none());
    assert!(chunks.disks.folder().handles.get(1).is_some(), "it stays open for the next read");
    // This start indexes nothing, and so opens no extent.
    let chunks = fixture.open();
    std::fs::remove_file(&fixture.extents()[0]).unwrap();
    let gone = chunks.payload(&hash);
    assert!(matches!(gone, Err(ChunkError::Io(error)) if error.kind() == io::ErrorKind::NotFound));
    assert!(matches!(chunks.get(&hash), Err(ChunkError::Corrupt(_))));
}

/// An index that notes the size of its largest batch. Its next answer about the location of a chunk is `old`, if that is set.
#[derive(Default)]
struct SpyIndex {
    rows: Arc<Memory>,
    old: Mutex<Option<Bytes>>,
    largest: AtomicU64,
}

impl Backend for SpyIndex {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        let old = if key.starts_with(b"L") { self.old.lock().take() } else { None };
        if old.is_some() { Ok(old) } else { self.rows.get(key) }
    }
    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        self.largest.fetch_max(batch.len() as u64, Ordering::Relaxed);
        self.rows.write(batch)
    }
    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError> {
        self.rows.scan(from, to, limit)
    }
    fn flush(&self) -> Result<(), BackendError> {
        self.rows.flush()
    }
}

/// If compaction moves a chunk and removes its extent just after a reader has looked it up, the reader finds it in its new place.
#[test]
fn moved_while_read() {
    let fixture = Fixture::new();
    let hash = put(&fixture.open(), 1, 700);
    let index = Arc::new(SpyIndex { rows: fixture.backend.clone(), ..SpyIndex::default() });
    let config = Config { extent_bytes: 4096, reserve_bytes: 0, after_crash: false };
    let chunks = fixture.try_open(index.clone(), config).unwrap();
    let old =
        || Some([&99u64.to_be_bytes()[..], &128u64.to_be_bytes(), &700u32.to_be_bytes()].concat().into());
    *index.old.lock() = old();
    assert_eq!(chunks.payload(&hash).unwrap().unwrap().offset, 128 + 48);
    *index.old.lock() = old();
    assert!(chunks.get(&hash).unwrap().is_some());
}

/// Returns the chunks of an extent in the order of their offsets, and how many reads that took.
fn listed(fixture: &Fixture, chunks: &Chunks, number: u64) -> (Vec<Hash>, u64) {
    fixture.faults.reads.store(0, Ordering::Relaxed);
    let records = live_records(chunks, number, chunks.disks.extent(number).unwrap().live).unwrap();
    (records.into_iter().map(|(hash, _)| hash).collect(), fixture.faults.reads.load(Ordering::Relaxed))
}

/// Chunks are listed in the order on the disk, also if their headers are damaged or cannot be read. An inventory saves reading the headers.
#[test]
fn listings() {
    let fixture = Fixture::new();
    let chunks = fixture.open_with(Config { extent_bytes: 16 << 10, reserve_bytes: 0, after_crash: false });
    // Each record takes 152 bytes, of which 4 are padding, so 106 fit into an extent.
    let hashes: Vec<Hash> = (0..250).map(|seed| put(&chunks, seed, 100)).collect();
    chunks.sync().unwrap();
    assert!(take_inventory(&chunks.disks).unwrap());
    assert_eq!(listed(&fixture, &chunks, 1), (hashes[..106].to_vec(), 2));
    assert_eq!(listed(&fixture, &chunks, 3).0, hashes[212..]);
    fixture.damage(hashes[170].as_bytes());
    assert_eq!(listed(&fixture, &chunks, 2).0, hashes[106..212]);
    fixture.faults.bad_block.store(2, Ordering::Relaxed);
    assert_eq!(listed(&fixture, &chunks, 2).0, hashes[106..212]);
}

/// A check drops exactly the chunks whose header or payload is damaged or unreadable: with an inventory, without one, and in the extent
/// that is being filled.
#[test]
fn a_check_finds_each_kind_of_damage() {
    let fixture = Fixture::new();
    let chunks = fixture.open_with(Config { extent_bytes: 16 << 10, reserve_bytes: 0, after_crash: false });
    let hashes: Vec<Hash> = (0..318).map(|seed| put(&chunks, seed, 100)).collect();
    chunks.sync().unwrap();
    assert!(take_inventory(&chunks.disks).unwrap());
    let lost_after_check = || -> Vec<usize> {
        for number in 1..=3 {
            let mut check = ExtentCheck::new(number);
            while check.step(&chunks).unwrap().is_some() {}
        }
        (0..318).filter(|at| !chunks.has(&hashes[*at]).unwrap()).collect()
    };
    let in_each_extent = |places: &[usize]| -> Vec<usize> {
        [0, 106, 212].iter().flat_map(|first| places.iter().map(move |place| first + place)).collect()
    };
    assert!(lost_after_check().is_empty());
    in_each_extent(&[105]).into_iter().for_each(|at| fixture.damage(hashes[at].as_bytes()));
    assert_eq!(lost_after_check(), in_each_extent(&[105]));
    in_each_extent(&[90]).into_iter().for_each(|at| fixture.damage(&chunk(at as u64, 100).1));
    assert_eq!(lost_after_check(), in_each_extent(&[90, 105]));
    // The second block of each file has parts of the records 26 to 53.
    fixture.faults.bad_block.store(2, Ordering::Relaxed);
    assert_eq!(lost_after_check(), in_each_extent(&Vec::from_iter((26..=53).chain([90, 105]))));
}

/// Chunks are freed and extents unlinked in steps of limited size, but of at least one extent. An extent with a chunk that a record names
/// stays. The files of unlinked extents are also closed, because only that frees their space.
#[test]
fn freed_in_steps() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    // With its header, each chunk takes 496 bytes, and eight fill an extent to its last byte. So there are four, and an active one.
    let hashes: Vec<Hash> = (0..34).map(|seed| put(&chunks, seed, 448)).collect();
    fixture.reference(&chunks, 1, &hashes[8..9], 0);
    (1..=2).for_each(|number| fixture.transact(&chunks, |index, txn| index.collected(txn, number)));
    let (mut after, mut steps) = (None, 0);
    while let Some(last) = free_some(&chunks, after, 10).unwrap() {
        (after, steps) = (Some(last), steps + 1);
    }
    assert_eq!((steps, chunks.disks.stored_bytes()), (4, 496));
    assert_eq!([8192, 1, 1].map(|most| unlink_some(&chunks, most).unwrap()), [8192, 4096, 0]);
    assert_eq!(fixture.extents().len(), 2);
    assert!([1, 3, 4].iter().all(|extent| chunks.disks.folder().handles.get(*extent).is_none()));
    assert_eq!(chunks.disks.folder().syncing.first_unsynced(), Some(2));
}

/// An extent of which exactly half is live stays: copying it would take as much space as it frees, and two of them may not fit into one.
#[test]
fn half_full_extents_stay() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    // With the header, each chunk takes half of an extent.
    for seed in 0..3 {
        put(&chunks, seed, 2000);
    }
    assert!(compact_one(&chunks,).unwrap().is_none());

    let fixture = Fixture::new();
    let chunks = fixture.open();
    put(&chunks, 1, 300);
    // This chunk takes as much space as the first one and the header of the extent together.
    let kept = put(&chunks, 2, 432);
    fixture.reference(&chunks, 1, &[kept], 0);
    let (before, chunks) = (fixture.extents(), fixture.open());
    chunks.index.lock().replayed();
    (1..=2).for_each(|number| fixture.collect(&chunks, number));
    assert_eq!((fixture.extents(), chunks.disks.stored_bytes()), (before, 480));
}

/// Extents that restarts left short are merged. A single short extent stays, and so do full extents, because copying them would free
/// nothing.
#[test]
fn short_extents_are_merged() {
    let fixture = Fixture::new();
    let store = |seeds: Range<u64>| {
        let (chunks, version) = (fixture.open(), seeds.start);
        let hashes: Vec<Hash> = seeds.map(|seed| put(&chunks, seed, 300)).collect();
        fixture.reference(&chunks, version, &hashes, 0);
        hashes
    };
    let mut hashes = [store(0..11), store(11..13)].concat();
    assert!(compact_one(&fixture.open(),).unwrap().is_none(), "a full extent and a short one");
    hashes.extend([store(13..15), store(15..17)].concat());
    let before = fixture.extents();
    let chunks = fixture.open();
    fixture.sweep(&chunks);
    let after = fixture.extents();
    // Two of the three short extents were merged into the active one.
    assert_eq!((before.len(), after.len(), &before[0]), (4, 3, &after[0]));
    assert!(hashes.iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()));
}

/// Compaction moves the rows of many small chunks in batches of limited size. No chunk stays behind.
#[test]
fn rows_move_in_steps() {
    let fixture = Fixture::new();
    let config = || Config { extent_bytes: 1 << 20, reserve_bytes: 0, after_crash: false };
    let stored = [0..2500, 2500..5000].map(|seeds: Range<u64>| {
        let some: Vec<_> = seeds.map(|seed| chunk(seed, 16)).collect();
        fixture.open_with(config()).put_fetched(&some).unwrap();
        some
    });
    let index = Arc::new(SpyIndex { rows: fixture.backend.clone(), ..SpyIndex::default() });
    let chunks = fixture.try_open(index.clone(), config()).unwrap();
    assert!(compact_one(&chunks,).unwrap().is_some());
    assert_eq!(index.largest.load(Ordering::Relaxed), 1024 + 1, "the rows of the chunks, and the watermark");
    fixture.sweep(&chunks);
    assert!(!fixture.extents()[0].ends_with("000000000001.extent"));
    assert!(stored.iter().flatten().all(|(hash, _)| chunks.get_checked(hash).unwrap().is_some()));
}

/// When too many files are open, the least recently used ones are closed.
#[test]
fn open_files() {
    let (handles, disk) = (Handles::default(), gossamer_world::memory::Memory::new());
    let file = disk.open(Path::new("/extent"), Mode::Create).unwrap();
    (0..128).for_each(|extent| handles.keep(extent, &file));
    (0..64).for_each(|extent| assert!(handles.get(extent).is_some()));
    (128..192).for_each(|extent| handles.keep(extent, &file));
    let open = (0..192).filter(|extent| handles.get(*extent).is_some());
    assert!(open.eq((0..64).chain(128..192)));
}

/// At most sixteen extents wait for a sync, even if nobody asks for one.
#[test]
fn synced_in_between() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    // Eight fill an extent.
    for seed in 0..200 {
        put(&chunks, seed, 448);
    }
    assert_eq!(chunks.disks.folder().syncing.first_unsynced(), Some(16));
}

/// All chunks of a large upload except the last are being written to the disk before anybody waits for a sync. Small chunks that arrive
/// together take one write.
#[test]
fn few_writes_and_early_ones() {
    let fixture = Fixture::new();
    let chunks = fixture.open_with(Config::new(0, false));
    for seed in 0..4 {
        put(&chunks, seed, 1 << 20);
    }
    assert_eq!(fixture.faults.written_back.load(Ordering::Relaxed), 128 + 3 * (48 + (1 << 20)));
    let before = fixture.faults.writes.load(Ordering::Relaxed);
    chunks.put_fetched(&(10..20).map(|seed| chunk(seed, 300)).collect::<Vec<_>>()).unwrap();
    assert_eq!(fixture.faults.writes.load(Ordering::Relaxed) - before, 1);
}
