//! Which chunks a Collect may free, and when.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::*;

/// A chunk confirmed at Collect number s survives Collect s + 1 and is freed by s + 2. `pin` renews the protection, and a reference
/// protects the chunk for good.
#[test]
fn a_confirmed_chunk_survives_exactly_one_collect() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    // Something else is missing all the time.
    fixture.reference(&chunks, 2, &[Hash::of(b"elsewhere")], 0);
    (1..=5).for_each(|number| fixture.collect(&chunks, number));
    let [confirmed, left, named] = [1, 2, 3].map(|seed| put(&chunks, seed, 100));
    fixture.reference(&chunks, 1, &[named], 0);
    fixture.collect(&chunks, 6);
    assert!(chunks.pin(&[confirmed]).unwrap().is_empty());
    assert!(chunks.has(&left).unwrap());
    fixture.collect(&chunks, 7);
    assert!(!chunks.has(&left).unwrap(), "tag 5, Collect 7");
    assert!(chunks.has(&confirmed).unwrap(), "tag 6, Collect 7");
    fixture.collect(&chunks, 8);
    assert_eq!(chunks.pin(&[confirmed, named]).unwrap(), [confirmed], "tag 6, Collect 8");
    fixture.dereference(&chunks, 1, &[named], 0);
    fixture.collect(&chunks, 9);
    assert!(chunks.get_checked(&named).unwrap().is_some(), "running reads finish");
    fixture.collect(&chunks, 10);
    assert!(chunks.get_checked(&named).unwrap().is_none());
    assert_eq!(chunks.disks.stored_bytes(), 0);
    // With a snapshot, the number jumps.
    let last = put(&chunks, 4, 100);
    fixture.collect(&chunks, 50);
    assert!(chunks.has(&last).unwrap(), "tag 10, but this is the next Collect");
    fixture.collect(&chunks, 51);
    assert!(!chunks.has(&last).unwrap());
}

/// Nothing is freed before the log that existed at startup is replayed. Afterwards every tag is treated as the Collect number at the end of
/// the replay.
#[test]
fn collects_of_the_replayed_log_free_nothing() {
    let fixture = Fixture::new();
    let hash = put(&fixture.open(), 1, 100);
    let chunks = fixture.open();
    (1..=9).for_each(|number| fixture.collect(&chunks, number));
    assert!(chunks.has(&hash).unwrap());
    chunks.index.lock().replayed();
    fixture.sweep(&chunks);
    fixture.collect(&chunks, 10);
    assert!(chunks.has(&hash).unwrap());
    fixture.collect(&chunks, 11);
    assert!(!chunks.has(&hash).unwrap());
}

/// A snapshot replaces the catalogue. None of the chunks in the new catalogue is freed, whatever its Collect number is. The others are
/// freed later.
#[test]
fn a_replaced_catalogue_frees_nothing_early() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let [kept, gone, missing] = [1, 2, 3].map(|seed| chunk(seed, 100).0);
    put(&chunks, 1, 100);
    put(&chunks, 2, 100);
    fixture.reference(&chunks, 1, &[kept, gone, missing], 0);
    fixture.reference(&chunks, 3, &[Hash::of(b"a list")], 1);
    assert_eq!(chunks.missing_count(), 3, "a chunk, and a list that has to be expanded");
    chunks.index.reset_references().unwrap();
    assert_eq!(chunks.missing_count(), 0);
    fixture.collect(&chunks, 50);
    assert!(chunks.pin(&[kept, gone]).unwrap().is_empty());
    fixture.reference(&chunks, 2, &[kept], 0);
    fixture.collect(&chunks, 51);
    assert!(chunks.has(&gone).unwrap());
    fixture.collect(&chunks, 52);
    assert!(chunks.has(&kept).unwrap() && !chunks.has(&gone).unwrap());
}

/// The background task frees chunks and their extents as soon as a Collect allows that. It ends at shutdown.
#[tokio::test(start_paused = true)]
async fn freed_in_the_background() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    for seed in 0..30 {
        put(&chunks, seed, 300);
    }
    let shutdown = CancellationToken::new();
    let task = crate::collect::run(fixture.world.clone(), Arc::clone(&chunks), shutdown.clone());
    let task = tokio::spawn(task);
    for (number, expected) in [(1, (30 * 352, 3)), (2, (0, 1))] {
        fixture.transact(&chunks, |index, txn| index.collected(txn, number));
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert_eq!((chunks.disks.stored_bytes(), fixture.extents().len()), expected);
    }
    shutdown.cancel();
    task.await.unwrap();
}

/// A backup hold outlasts any number of Collects, and no further one is needed after it.
#[test]
fn held_for_a_backup() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let hash = put(&chunks, 1, 100);
    fixture.reference(&chunks, 1, &[hash], 0);
    let hold = chunks.index.hold();
    fixture.dereference(&chunks, 1, &[hash], 0);
    (1..=5).for_each(|number| fixture.collect(&chunks, number));
    assert!(chunks.has(&hash).unwrap());
    drop(hold);
    fixture.sweep(&chunks);
    assert!(!chunks.has(&hash).unwrap());
}
