//! Full and failing disks.

use gossamer_records::v1::RoomUse;

use gossamer_records::placement::Form;

use super::super::append::Lifetime;
use super::super::{ChunkError, Reservations};
use super::*;
use crate::extents::compact::compact_one;
use crate::extents::free::unlink_some;

/// ENOSPC in the middle of a record leaves a hole. All chunks put before and after it are found, even without an index.
#[test]
fn a_hole_of_a_full_disk_costs_nothing() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let before = put(&chunks, 1, 500);
    fixture.faults.full.store(true, Ordering::Relaxed);
    // Several writes run concurrently, so that the first hole is not the last range of the extent.
    let refused = std::thread::scope(|scope| {
        let tasks = [2, 3, 4].map(|seed| {
            let chunks = &chunks;
            scope.spawn(move || {
                let (hash, data) = chunk(seed, 300);
                chunks.put(hash, &data, Purpose::Apply)
            })
        });
        tasks.map(|task| task.join().unwrap())
    });
    assert!(refused.iter().all(|result| matches!(result, Err(ChunkError::NoSpace { .. }))));
    fixture.faults.full.store(false, Ordering::Relaxed);
    let after: Vec<Hash> = (5..40).map(|seed| put(&chunks, seed, 400)).collect();
    drop(chunks);
    fixture.lose_index();
    let chunks = fixture.open();
    for hash in after.iter().chain([&before]) {
        assert!(chunks.get_checked(hash).unwrap().is_some());
    }
}

/// A full disk takes only a part of a group of small chunks, and another chunk lies behind them. The written part is never mistaken for
/// chunks, not even when the index is lost and later extents declare its extent durable.
#[test]
fn a_torn_group_has_no_chunks() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let reservation = chunks.disks.folder().reserve(Form::Whole, 300, Lifetime::Long).unwrap();
    chunks.disks.folder().release_reservation(&reservation.location);
    let writing = reservation.write_lock.lock();
    let group = [1, 2, 3].map(|seed| chunk(seed, 300));
    let behind = std::thread::scope(|scope| {
        let stored = scope.spawn(|| chunks.put_fetched(&group));
        // The group waits for the write lock once all of its ranges are reserved.
        while chunks.disks.extents_from(0)[0].1 < 128 + 3 * 352 {
            std::thread::yield_now();
        }
        let behind = chunks.disks.folder().reserve(Form::Whole, 300, Lifetime::Long).unwrap();
        fixture.faults.full.store(true, Ordering::Relaxed);
        drop(writing);
        assert!(matches!(stored.join().unwrap(), Err(ChunkError::NoSpace { .. })));
        behind
    });
    fixture.faults.full.store(false, Ordering::Relaxed);
    chunks.disks.folder().release_reservation(&behind.location);
    // Eight more fill the extent.
    let mut others: Vec<Hash> = (10..18).map(|seed| put(&chunks, seed, 300)).collect();
    chunks.sync().unwrap();
    others.push(put(&chunks, 18, 300));
    drop(chunks);
    fixture.lose_index();
    let chunks = fixture.open();
    assert_eq!(chunks.pin(&group.each_ref().map(|(hash, _)| *hash)).unwrap().len(), 3);
    assert!(others.iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()));
}

/// The disk fails while a group that did not fit on it is voided. As after any other failed write, storage stops.
#[test]
fn a_group_cannot_be_voided() {
    let disk = gossamer_world::memory::Memory::new();
    let world = World { files: Arc::new(disk.clone()), blocking: Blocking::Inline, ..World::real() };
    let (dir, rows) = (Path::new("/extents"), Arc::new(Memory::default()));
    let config = Config { extent_bytes: 4096, reserve_bytes: 0, after_crash: false };
    let chunks = Chunks::open(&world, dir, rows.clone(), config).unwrap();
    put(&chunks, 1, 300);
    disk.set_capacity(disk.used() + 100);
    disk.fail_write(2, dir);
    let stored = chunks.index.lock().put(&mut Transaction::new(&*rows), &[chunk(2, 300), chunk(3, 300)]);
    assert!(matches!(stored, Err(ChunkError::Io(_))));
    assert!(matches!(chunks.sync(), Err(ChunkError::Failed(_))));
}

/// Chunks that a full disk refuses take no space: the next chunk is written where they would have been.
#[test]
fn refused_chunks_take_no_place() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    put(&chunks, 1, 300);
    fixture.faults.full.store(true, Ordering::Relaxed);
    let (hash, data) = chunk(2, 300);
    assert!(chunks.put(hash, &data, Purpose::Apply).is_err());
    assert!(chunks.put_fetched(&[chunk(3, 300), chunk(4, 300)]).is_err());
    fixture.faults.full.store(false, Ordering::Relaxed);
    put(&chunks, 5, 300);
    assert_eq!(chunks.disks.extents_from(0), [(1, 128 + 2 * 352)]);
}

/// A full disk refuses a group in the middle of which a write-back was due. The next chunk is written before that point.
#[test]
fn a_refused_group_spans_a_write_back() {
    let fixture = Fixture::new();
    let chunks = fixture.open_with(Config::new(0, false));
    // With the headers of extent and record, this ends eight bytes before a write-back is due.
    put(&chunks, 1, gossamer_records::limits::WRITE_BACK_BYTES as usize - 128 - 48 - 8);
    fixture.faults.full.store(true, Ordering::Relaxed);
    assert!(chunks.put_fetched(&[chunk(2, 300), chunk(3, 300)]).is_err());
    fixture.faults.full.store(false, Ordering::Relaxed);
    let hash = put(&chunks, 4, 300);
    assert!(chunks.get_checked(&hash).unwrap().is_some());
    assert_eq!(fixture.faults.written_back.load(Ordering::Relaxed), 0);
}

/// Below the reserve, uploads and repair are refused, bytes from the log are accepted, and chunks can still be freed.
#[test]
fn the_reserve_is_for_the_log() {
    let fixture = Fixture::new();
    fixture.faults.free.store(10_100, Ordering::Relaxed);
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let (hash, data) = chunk(1, 200);
    for purpose in [Purpose::Upload, Purpose::Repair] {
        let refused = chunks.put(hash, &data, purpose);
        assert!(matches!(refused, Err(ChunkError::NoSpace { reserve: 10_000, .. })));
    }
    chunks.put(hash, &data, Purpose::Apply).unwrap();
    (1..=2).for_each(|number| fixture.collect(&chunks, number));
    assert!(!chunks.has(&hash).unwrap());
}

/// Other uploads leave what mounts have reserved. Overwrites get an eighth of the reserve, and accepted writes all but an eighth.
#[tokio::test(start_paused = true)]
async fn reservations_are_kept_free() {
    let fixture = Fixture::new();
    fixture.faults.free.store(11_000, Ordering::Relaxed);
    let chunks = fixture.open();
    let reservations = Reservations(&chunks.space);
    reservations.set(600);
    assert_eq!(reservations.find_room(1000, RoomUse::Growth).unwrap(), 1000);
    assert!(matches!(reservations.find_room(1001, RoomUse::Growth), Err(ChunkError::NoSpace { .. })));
    assert_eq!(reservations.find_room(2250, RoomUse::Overwrite).unwrap(), 1000);
    assert!(reservations.find_room(2251, RoomUse::Overwrite).is_err());
    assert!(chunks.space.has_room(401).is_err());
    chunks.space.has_room(400).unwrap();
    assert!(chunks.space.claim(9351, Purpose::Reserved).is_err());
    chunks.space.claim(9350, Purpose::Reserved).unwrap();
}

/// The bytes of an upload are subtracted at once. The disk is asked again a moment later, because other programs use it, too.
#[tokio::test(start_paused = true)]
async fn room_is_counted() {
    let fixture = Fixture::new();
    fixture.faults.free.store(10_300, Ordering::Relaxed);
    let chunks = fixture.open();
    assert!(!chunks.space.has_room_now(0, Purpose::Upload), "this needs an answer of the disk");
    assert!(matches!(
        chunks.space.has_room(301),
        Err(ChunkError::NoSpace { free: 10_300, reserve: 10_000, .. })
    ));
    chunks.space.has_room(200).unwrap();
    assert!(!chunks.space.has_room_now(101, Purpose::Upload));
    assert!(chunks.space.has_room_now(100, Purpose::Upload));
    fixture.faults.free.store(20_000, Ordering::Relaxed);
    assert!(chunks.space.has_room(1).is_err(), "the last answer is fresh");
    tokio::time::advance(std::time::Duration::from_millis(100)).await;
    assert!(!chunks.space.has_room_now(0, Purpose::Upload));
    chunks.space.has_room(10_000).unwrap();
}

/// Compaction does not start what it cannot finish: repeated interrupted attempts would use up the reserve and free nothing.
#[test]
fn compaction_leaves_room_for_the_log() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let hashes: Vec<Hash> = (0..30).map(|seed| put(&chunks, seed, 300)).collect();
    let kept: Vec<Hash> = hashes.iter().copied().step_by(5).collect();
    fixture.reference(&chunks, 1, &kept, 0);
    let before = fixture.extents();
    // The emptiest extent has one chunk of 352 bytes to copy, and half of so little free space has to stay.
    let enough = 2 * 352;
    fixture.faults.free.store(enough - 2, Ordering::Relaxed);
    (1..=2).for_each(|number| fixture.collect(&chunks, number));
    assert_eq!(fixture.extents(), before, "nothing is copied");
    fixture.faults.free.store(enough, Ordering::Relaxed);
    fixture.sweep(&chunks);
    assert!(!fixture.extents().contains(&before[2]));
    assert!(kept.iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()));
}

/// Uploads have filled the disk down to the reserve, and then two of three chunks in each extent are deleted. Their space is freed,
/// although copies can only go into the reserve.
#[test]
fn a_disk_filled_by_uploads_is_freed() {
    let fixture = Fixture::new();
    let chunks = fixture.open_with(Config::new(16 << 20, false));
    chunks.index.lock().replayed();
    let hashes: Vec<Hash> = (0..160).map(|seed| put(&chunks, seed, 1 << 20)).collect();
    let kept: Vec<Hash> = hashes.into_iter().step_by(3).collect();
    fixture.reference(&chunks, 1, &kept, 0);
    fixture.faults.free.store(16 << 20, Ordering::Relaxed);
    (1..=2).for_each(|number| fixture.collect(&chunks, number));
    let left: u64 = fixture.extents().iter().map(|path| path.metadata().unwrap().len()).sum();
    assert!(left < 80 << 20, "{left} bytes for {} MiB", kept.len());
}

/// A failed fdatasync is final, and tasks that wait for it learn of it. This also holds for a new extent, whose name is synced, too.
#[tokio::test]
async fn a_failed_sync_fails_everything_after_it() {
    for is_new in [false, true] {
        let fixture = Fixture::new();
        let chunks = fixture.open();
        let hash = put(&chunks, 1, 100);
        if !is_new {
            chunks.sync().unwrap();
            put(&chunks, 2, 100);
        }
        fixture.faults.sync_fails.store(true, Ordering::Relaxed);
        assert!(chunks.sync().is_err());
        fixture.faults.sync_fails.store(false, Ordering::Relaxed);
        assert!(matches!(chunks.sync(), Err(ChunkError::Failed(_))));
        assert!(matches!(chunks.pin(&[hash]), Err(ChunkError::Failed(_))));
        let (hash, data) = chunk(3, 100);
        assert!(matches!(chunks.put(hash, &data, Purpose::Apply), Err(ChunkError::Failed(_))));
        chunks.disks.failed().await;
    }
}

/// A power loss destroys nothing that was synced, however many extents it is in. Partly written records are not taken for chunks.
#[test]
fn a_power_loss_spares_what_was_synced() {
    for count in 1..30 {
        let disk = gossamer_world::memory::Memory::new();
        let world = World { files: Arc::new(disk.clone()), blocking: Blocking::Inline, ..World::real() };
        let open = || {
            let config = Config { extent_bytes: 4096, reserve_bytes: 0, after_crash: true };
            // The index was lost with the power.
            let backend = Arc::new(Memory::default());
            Chunks::open(&world, Path::new("/extents"), backend, config).unwrap()
        };
        let chunks = open();
        let hashes: Vec<Hash> = (0..count).map(|seed| put(&chunks, seed, 300)).collect();
        chunks.sync().unwrap();
        put(&chunks, 99, 300);
        disk.crash_torn(count);
        let chunks = open();
        assert!(hashes.iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()), "{count} chunks");
        let last = chunk(99, 300).0;
        assert_eq!(chunks.has(&last).unwrap(), chunks.get_checked(&last).unwrap().is_some());
    }
}

/// An extent is full and mostly dead, but the index rows of its last chunks are still being written. Compaction neither removes the
/// extent nor empties it as if these chunks were damaged.
#[test]
fn compaction_waits_for_rows() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    for seed in 1..=2 {
        put(&chunks, seed, 1000);
    }
    (1..=3).for_each(|number| fixture.collect(&chunks, number));
    assert_eq!(chunks.disks.stored_bytes(), 0);
    let late = [3, 4].map(|seed| chunk(seed, 1000));
    let hashes = late.each_ref().map(|(hash, _)| *hash);
    std::thread::scope(|scope| {
        fixture.transact(&chunks, |index, txn| {
            index.put(txn, &late).unwrap();
            index.reference(txn, owner(1), &hashes, 0, 2000).unwrap();
            scope.spawn(|| {
                compact_one(&chunks).unwrap();
                unlink_some(&chunks, u64::MAX).unwrap();
            });
            // Long enough for a compaction that does not wait.
            std::thread::sleep(std::time::Duration::from_millis(100));
        });
    });
    assert_eq!(chunks.missing_count(), 0);
    for hash in &hashes {
        assert!(chunks.get_checked(hash).unwrap().is_some());
    }
}
