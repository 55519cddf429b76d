//! Bytes that changed on disk, and their repair.

use std::collections::BTreeSet;
use std::time::Duration;

use gossamer_world::network::BoxFuture;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::super::ChunkError;
use gossamer_records::placement::Form;

use super::super::record::{Checksum, Location, encode_record};
use super::super::scan::Scan;
use super::*;
use crate::{repair, verify};

/// Another node, which has all chunks.
struct FullSource(BTreeMap<Hash, Bytes>);

impl repair::Source for FullSource {
    fn fetch(&self, hashes: Vec<Hash>) -> BoxFuture<'_, Vec<(Hash, Bytes)>> {
        let found = hashes.iter().filter_map(|hash| Some((*hash, self.0.get(hash)?.clone()))).collect();
        Box::pin(async move { found })
    }
}

/// Runs repair until nothing is missing.
async fn heal(fixture: &Fixture, chunks: &Arc<Chunks>, contents: &[(Hash, Bytes)]) {
    let source = Arc::new(FullSource(contents.iter().cloned().collect()));
    let shutdown = CancellationToken::new();
    let task = fixture.repair(chunks, source, shutdown.clone());
    let task = tokio::spawn(task);
    while chunks.missing_count() > 0 {
        tokio::task::yield_now().await;
    }
    shutdown.cancel();
    task.await.unwrap();
}

async fn bad(fixture: &Fixture, chunks: &Arc<Chunks>) -> (u64, BTreeSet<Hash>) {
    let (send, _receive) = mpsc::channel(9);
    let searches = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&searches);
    let files_of: verify::FilesOf = Arc::new(move |hashes: &[Hash]| {
        counted.fetch_add(1, Ordering::Relaxed);
        hashes.iter().map(|hash| (*hash, "files/a".to_owned())).collect()
    });
    let report = verify::walk(&fixture.world, chunks, &files_of, &send).await.unwrap();
    assert!(searches.load(Ordering::Relaxed) <= 1, "one search finds the names for all chunks of a report");
    assert!(report.bad.iter().all(|bad| bad.file == "files/a"));
    assert_eq!(report.checked_chunks, report.total_chunks);
    (report.checked_chunks, report.bad.into_iter().map(|bad| bad.hash).collect())
}

/// Verify reports exactly the damaged and the missing chunk. Repair fetches both, and then everything is in order.
#[tokio::test]
async fn a_flipped_byte_is_found_named_and_healed() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let contents: Vec<_> = (0..50).map(|seed| chunk(seed, 700)).collect();
    let hashes: Vec<Hash> = contents.iter().map(|(hash, _)| *hash).collect();
    for (hash, data) in &contents[..49] {
        chunks.put(*hash, data, Purpose::Upload).unwrap();
    }
    fixture.reference(&chunks, 1, &hashes, 0);
    fixture.reference(&chunks, 2, &hashes, 0);
    fixture.damage(&contents[20].1);
    assert_eq!(chunks.get(&hashes[19]).unwrap().as_ref(), Some(&contents[19].1));
    assert!(
        chunks.get(&hashes[20]).unwrap().is_some_and(|data| data != contents[20].1),
        "get leaves checking to the receiver"
    );
    let expected = [20, 49].map(|at: usize| hashes[at]).into();
    assert_eq!(bad(&fixture, &chunks).await, (50, expected));
    assert_eq!(chunks.missing_count(), 2);
    heal(&fixture, &chunks, &contents).await;
    assert_eq!(bad(&fixture, &chunks).await, (50, BTreeSet::new()));
    assert!(hashes.iter().all(|hash| !is_tagged(&chunks, hash)), "a fetched chunk is named like the others");
    fixture.damage(&contents[3].1);
    assert!(matches!(chunks.get_checked(&hashes[3]), Err(ChunkError::Corrupt(hash)) if hash == hashes[3]));
    assert_eq!(chunks.index.missing(None, 9).unwrap(), [hashes[3]]);
    fixture.damage(&contents[4].1);
    hashes[4..6].iter().for_each(|hash| chunks.suspect(hash).unwrap());
    assert_eq!(chunks.missing_count(), 2, "of two suspected chunks, one is damaged");
}

/// Repair is idle while nothing is missing, and begins at once when a chunk becomes missing.
#[tokio::test(start_paused = true)]
async fn repair_wakes_up() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let (hash, data) = chunk(1, 700);
    let (source, shutdown) = (Arc::new(FullSource([(hash, data)].into())), CancellationToken::new());
    let _stop = shutdown.clone().drop_guard();
    tokio::spawn(fixture.repair(&chunks, source, shutdown));
    tokio::time::sleep(Duration::from_secs(1)).await;
    fixture.reference(&chunks, 1, &[hash], 0);
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(chunks.missing_count(), 0);
}

/// A damaged store has lost the row with a chunk's location. Verify detects that, and repair fetches the chunk.
#[tokio::test]
async fn a_lost_row_is_found() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let contents = [chunk(1, 700)];
    let hash = put(&chunks, 1, 700);
    fixture.reference(&chunks, 1, &[hash], 0);
    fixture.backend.write(vec![(super::super::rows::of(b'L', &hash), None)]).unwrap();
    assert_eq!(chunks.missing_count(), 0, "nobody knows");
    assert_eq!(bad(&fixture, &chunks).await.1.len(), 1);
    assert_eq!(chunks.missing_count(), 1);
    heal(&fixture, &chunks, &contents).await;
    assert_eq!(bad(&fixture, &chunks).await, (1, BTreeSet::new()));
}

/// One damaged record header costs one chunk, with or without the index. A damaged extent header costs none.
#[test]
fn a_damaged_header_costs_one_chunk() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let hashes: Vec<Hash> = (0..30).map(|seed| put(&chunks, seed, 300)).collect();
    drop(chunks);
    fixture.damage(hashes[10].as_bytes());
    for path in fixture.extents() {
        let mut bytes = std::fs::read(&path).unwrap();
        bytes[20] ^= 1;
        std::fs::write(&path, bytes).unwrap();
    }
    let held = |chunks: &Chunks| {
        hashes.iter().filter(|hash| matches!(chunks.get_checked(hash), Ok(Some(_)))).count()
    };
    assert_eq!(held(&fixture.open()), 29);
    fixture.lose_index();
    assert_eq!(held(&fixture.open()), 29);
}

/// The first sector has both copies of the header. Its loss costs the records in it, and none that are appended later.
#[test]
fn a_lost_first_sector_costs_what_is_in_it() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let hashes: Vec<Hash> = (0..8).map(|seed| put(&chunks, seed, 300)).collect();
    let [path] = &fixture.extents()[..] else { panic!("they fit into one extent") };
    let mut bytes = std::fs::read(path).unwrap();
    bytes[..512].fill(0);
    std::fs::write(path, bytes).unwrap();
    fixture.damage(&chunk(5, 300).1);
    let later = put(&chunks, 8, 300);
    drop(chunks);
    // The second round finds the extent among those that count as durable.
    for round in 0..2 {
        fixture.lose_index();
        let chunks = fixture.open_after(true);
        assert_eq!(chunks.pin(&hashes).unwrap(), [0, 1, 5].map(|at| hashes[at]), "round {round}");
        assert!(chunks.get_checked(&later).unwrap().is_some());
        put(&chunks, 20 + round, 300);
    }
}

/// If an extent's header is damaged in both copies, compaction loses none of its chunks as long as there is an index.
#[test]
fn compaction_needs_no_extent_header() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let hashes: Vec<Hash> = (0..30).map(|seed| put(&chunks, seed, 300)).collect();
    let kept: Vec<Hash> = hashes.iter().copied().step_by(5).collect();
    fixture.reference(&chunks, 1, &kept, 0);
    let before = fixture.extents();
    fixture.damage(b"GOSSEXT");
    (1..=2).for_each(|number| fixture.collect(&chunks, number));
    assert!(before[..before.len() - 1].iter().all(|path| !path.exists()), "all sealed ones were sparse");
    assert_eq!(chunks.disks.stored_bytes(), 6 * 352);
    assert!(kept.iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()));
}

/// Compaction cannot copy a chunk whose header is damaged, or whose location a damaged store has lost. It removes the extent anyway, and
/// reports the chunk with the damaged header as missing.
#[test]
fn compaction_ends_without_a_chunk() {
    for is_row_lost in [false, true] {
        let fixture = Fixture::new();
        let chunks = fixture.open();
        chunks.index.lock().replayed();
        let hashes: Vec<Hash> = (0..30).map(|seed| put(&chunks, seed, 300)).collect();
        fixture.reference(&chunks, 1, &hashes[..2], 0);
        let first = fixture.extents().remove(0);
        if is_row_lost {
            fixture.backend.write(vec![(super::super::rows::of(b'L', &hashes[1]), None)]).unwrap();
        } else {
            fixture.damage(hashes[1].as_bytes());
        }
        (1..=2).for_each(|number| fixture.collect(&chunks, number));
        assert_eq!((first.exists(), chunks.disks.stored_bytes()), (false, 352));
        let known: &[Hash] = if is_row_lost { &[] } else { &hashes[1..2] };
        assert_eq!(chunks.index.missing(None, 9).unwrap(), known);
        assert!(chunks.get_checked(&hashes[0]).unwrap().is_some());
    }
}

/// After a failed sync or a power loss, the index may not know that chunks are gone. After a run without a clean stop, a chunk whose bytes
/// or header are missing does not count as held, even if it is in the index. All other chunks count as held.
#[test]
fn after_a_crash_the_index_is_not_believed() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let hashes: Vec<Hash> = (0..30).map(|seed| put(&chunks, seed, 300)).collect();
    fixture.reference(&chunks, 1, &hashes, 0);
    drop(chunks);
    let lost = [hashes[0], hashes[29]];
    fixture.damage(lost[0].as_bytes());
    fixture.damage(&chunk(29, 300).1);
    assert_eq!(fixture.open_after(false).pin(&hashes).unwrap(), []);
    let chunks = fixture.open_after(true);
    assert_eq!(chunks.pin(&hashes).unwrap(), lost);
    assert_eq!(chunks.missing_count(), 2);
    assert_eq!(chunks.disks.stored_bytes(), 28 * 352);
    assert!(hashes[1..29].iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()));
    // The header of the last chunk was voided, so a rebuild does not take it for a chunk.
    drop(chunks);
    fixture.lose_index();
    assert_eq!(fixture.open().pin(&hashes).unwrap(), lost);
}

/// After a kill, the index may again contain chunks that were freed together with their extent. Only real changes count as disk damage:
/// an extent that is missing after a clean stop, and a flipped bit in any case.
#[test]
fn a_kill_is_no_damage() {
    let bad = |after_crash: bool, flip: bool| {
        let fixture = Fixture::new();
        let chunks = fixture.open();
        let hashes: Vec<Hash> = (0..30).map(|seed| put(&chunks, seed, 300)).collect();
        fixture.reference(&chunks, 1, &hashes, 0);
        drop(chunks);
        if flip {
            fixture.damage(&chunk(29, 300).1);
        } else {
            std::fs::remove_file(&fixture.extents()[0]).unwrap();
        }
        let chunks = fixture.open_after(after_crash);
        let missing = chunks.missing_count();
        assert!(missing > 0, "what is not here is fetched, whatever lost it");
        let healing = chunks.index.health().healing();
        assert_eq!(healing.healed, 0, "nothing has come yet");
        (healing.bad, missing)
    };
    assert_eq!(bad(true, false).0, 0);
    let (found, missing) = bad(false, false);
    assert_eq!(found, missing);
    assert_eq!(bad(true, true), (1, 1));
}

/// A tail that was never synced may be cut anywhere. Whole chunks are found, torn ones are not, and none is wrongly reported as held.
#[test]
fn a_torn_tail_is_never_held() {
    for lost_index in [false, true] {
        for cut in [0, 1, 40, 128, 177, 500, 900] {
            let fixture = Fixture::new();
            let chunks = fixture.open();
            let hashes: Vec<Hash> = (0..25).map(|seed| put(&chunks, seed, 300)).collect();
            fixture.reference(&chunks, 1, &hashes, 0);
            drop(chunks);
            let active = fixture.extents().pop().unwrap();
            let file = std::fs::OpenOptions::new().write(true).open(&active).unwrap();
            let length = file.metadata().unwrap().len();
            file.set_len(cut.min(length)).unwrap();
            // The length may have reached the disk without the bytes.
            file.set_len(length).unwrap();
            if lost_index {
                fixture.lose_index();
            }
            let chunks = fixture.open();
            let fresh = put(&chunks, 99, 300);
            for hash in &hashes {
                let held = chunks.has(hash).unwrap();
                let sound = matches!(chunks.get_checked(hash), Ok(Some(_)));
                assert!(sound || !held || !lost_index);
                assert!(sound || lost_index || chunks.index.missing(None, 99).unwrap().contains(hash));
            }
            assert!(chunks.get_checked(&fresh).unwrap().is_some());
        }
    }
}

/// A record whose header reached the disk without its payload is never taken for the chunk: not after a crash or when the index is lost,
/// and not when the index is lost again, after later extents have declared the record's extent durable. A new copy of the chunk is found.
#[test]
fn a_torn_record_never_comes_back() {
    for (put_again, after_crash) in [(false, false), (true, false), (false, true)] {
        let fixture = Fixture::new();
        let chunks = fixture.open();
        let hashes: Vec<Hash> = (0..5).map(|seed| put(&chunks, seed, 300)).collect();
        drop(chunks);
        fixture.damage(&chunk(2, 300).1);
        for loss in 0..4 {
            if loss > 0 || !after_crash {
                fixture.lose_index();
            }
            let chunks = fixture.open_after(after_crash && loss == 0);
            if put_again && loss == 0 {
                assert_eq!(put(&chunks, 2, 300), hashes[2]);
            }
            // This begins a new extent.
            put(&chunks, 10 + loss, 300);
            for hash in &hashes {
                let there = *hash != hashes[2] || put_again;
                assert_eq!(chunks.has(hash).unwrap(), there, "loss {loss}");
                assert_eq!(matches!(chunks.get_checked(hash), Ok(Some(_))), there, "loss {loss}");
            }
        }
    }
}

/// Without an index, a block that the disk cannot read costs only the chunks in it. That also holds if a damaged header before the block
/// makes the scan search for the next one. Everything except the block is written again.
#[test]
fn an_unreadable_block_costs_what_is_in_it() {
    let fixture = Fixture::new();
    let config = || Config { extent_bytes: 2 << 20, reserve_bytes: 10_000, after_crash: false };
    let chunks = fixture.open_with(config());
    let hashes: Vec<Hash> = (0..100).map(|seed| put(&chunks, seed, 12_000)).collect();
    drop(chunks);
    let length = std::fs::metadata(fixture.extents().pop().unwrap()).unwrap().len();
    for at in [0, 3] {
        fixture.damage(hashes[at].as_bytes());
    }
    fixture.lose_index();
    fixture.faults.bad_block.store(10, Ordering::Relaxed);
    let before = fixture.faults.written.load(Ordering::Relaxed);
    let chunks = fixture.open_with(config());
    assert!(fixture.faults.written.load(Ordering::Relaxed) - before >= length - 4096);
    // Each record takes 12,048 bytes, the first begins at 128. So the block from 36,864 on is in the fourth.
    for (at, hash) in hashes.iter().enumerate() {
        assert_eq!(chunks.has(hash).unwrap(), ![0, 3].contains(&at), "chunk {at}");
    }
}

/// A scan finds the next record after a hole of any length, even if it reads the hole in several pieces or the record ends at the last
/// byte. It finds no record whose last byte is missing.
#[test]
fn a_record_after_a_hole() {
    let disk = gossamer_world::memory::Memory::new();
    let file = disk.open(Path::new("/extent"), Mode::Create).unwrap();
    let hash = Hash::of(b"content");
    for offset in (0..304).chain(65_000..66_000).chain(131_000..131_200).step_by(8) {
        for length in [0, 9] {
            file.set_len(0).unwrap();
            file.write_all_at(&encode_record(5, &hash, Form::Whole, length, Checksum::ABSENT), offset)
                .unwrap();
            file.set_len(offset + 48 + u64::from(length)).unwrap();
            let mut scan = Scan::new(&*file, 3, 5, 0).unwrap();
            assert_eq!(
                scan.next().unwrap(),
                Some((hash, Location { extent: 3, offset, length, form: Form::Whole }))
            );
            assert_eq!(scan.next().unwrap(), None);
        }
        file.set_len(offset + 48 + 8).unwrap();
        assert_eq!(Scan::new(&*file, 3, 5, 0).unwrap().next().unwrap(), None);
    }
}

/// A repaired chunk stays intact when the index is lost: of two records, the later one counts.
#[test]
fn a_mended_chunk_stays_mended() {
    let fixture = Fixture::new();
    let hash = put(&fixture.open(), 1, 300);
    put(&fixture.open(), 2, 300);
    fixture.damage(&chunk(1, 300).1);
    let chunks = fixture.open();
    assert!(matches!(chunks.get_checked(&hash), Err(ChunkError::Corrupt(_))));
    put(&chunks, 1, 300);
    let stored = chunks.disks.stored_bytes();
    drop(chunks);
    fixture.lose_index();
    let chunks = fixture.open();
    assert!(chunks.get_checked(&hash).unwrap().is_some());
    assert_eq!(chunks.disks.stored_bytes(), stored, "a record that another one replaced is not counted");
}

/// An extent with a newer format is refused, not overwritten.
#[test]
fn a_newer_format_is_refused() {
    let fixture = Fixture::new();
    put(&fixture.open(), 1, 100);
    let path = fixture.extents().pop().unwrap();
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[8] = 3;
    let crc = crc32fast::hash(&bytes[..60]);
    bytes[60..64].copy_from_slice(&crc.to_le_bytes());
    std::fs::write(&path, bytes).unwrap();
    let config = Config { extent_bytes: 4096, reserve_bytes: 0, after_crash: false };
    let opened = Chunks::open(&fixture.world, path.parent().unwrap(), Arc::default() as Arc<Memory>, config);
    assert!(matches!(opened.err(), Some(ChunkError::Newer { found: 3, known: 2, .. })));
}
