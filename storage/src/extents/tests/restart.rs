//! Starts with an index or an extent that a kill left behind, and starts that fail.

use super::super::ChunkError;
use super::*;

fn small(after_crash: bool) -> Config {
    Config { extent_bytes: 4096, reserve_bytes: 0, after_crash }
}

/// Puts the index back to an earlier state, as a kill does.
fn set_back(fixture: &Fixture, rows: &[(Bytes, Bytes)]) {
    fixture.lose_index();
    fixture.backend.write(rows.iter().cloned().map(|(key, value)| (key, Some(value))).collect()).unwrap();
}

/// The index may lack its last writes after a kill. All chunks are found again, wherever in an extent the last indexed chunk lies.
#[test]
fn an_index_that_lags_behind() {
    // Eleven fill an extent.
    for known in [0, 5, 11, 12, 25] {
        let fixture = Fixture::new();
        let chunks = fixture.open();
        let mut hashes: Vec<Hash> = (0..known).map(|seed| put(&chunks, seed, 300)).collect();
        let rows = fixture.backend.scan(b"", &prefix_end(b""), usize::MAX).unwrap();
        hashes.extend((known..30).map(|seed| put(&chunks, seed, 300)));
        drop(chunks);
        set_back(&fixture, &rows);
        let chunks = fixture.open();
        assert_eq!(chunks.pin(&hashes).unwrap(), [], "{known} known");
        assert_eq!(chunks.disks.stored_bytes(), 30 * 352);
    }
}

/// A start that cannot void a torn record fails. Otherwise a later start might take the record for a chunk.
#[test]
fn torn_records_have_to_be_voided() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let rows = fixture.backend.scan(b"", &prefix_end(b""), usize::MAX).unwrap();
    let hash = put(&chunks, 1, 300);
    drop(chunks);
    set_back(&fixture, &rows);
    fixture.damage(&chunk(1, 300).1);
    fixture.faults.full.store(true, Ordering::Relaxed);
    assert!(matches!(fixture.try_open(fixture.backend.clone(), small(false)), Err(ChunkError::Io(_))));
    fixture.faults.full.store(false, Ordering::Relaxed);
    assert!(!fixture.open().has(&hash).unwrap());
}

/// A read that fails for lack of memory says nothing about the disk. It makes a start or a request fail, but costs no chunk.
#[test]
fn a_passing_failure_costs_nothing() {
    for after_crash in [false, true] {
        let fixture = Fixture::new();
        let hashes: Vec<Hash> = {
            let chunks = fixture.open();
            (0..5).map(|seed| put(&chunks, seed, 300)).collect()
        };
        // The start has to search for the second chunk.
        fixture.damage(hashes[0].as_bytes());
        let mut reads = 0;
        let chunks = loop {
            reads += 1;
            if !after_crash {
                fixture.lose_index();
            }
            fixture.faults.failing_read.store(reads, Ordering::Relaxed);
            let opened = fixture.try_open(fixture.backend.clone(), small(after_crash));
            if fixture.faults.failing_read.swap(0, Ordering::Relaxed) > 0 {
                break opened.unwrap();
            }
            assert!(matches!(opened, Err(ChunkError::Io(_))), "read {reads}");
        };
        assert!(reads > 10, "each read of a start has failed once");
        assert_eq!(chunks.pin(&hashes).unwrap(), hashes[..1]);
        fixture.faults.failing_read.store(1, Ordering::Relaxed);
        assert!(matches!(chunks.get_checked(&hashes[1]), Err(ChunkError::Io(_))));
        assert!(chunks.get_checked(&hashes[1]).unwrap().is_some());
    }
}

/// An extent that was created just before a kill may be empty. It does not prevent the start, and its number is not used again.
#[test]
fn an_empty_extent() {
    let fixture = Fixture::new();
    let hash = put(&fixture.open(), 1, 300);
    std::fs::write(fixture.extents()[0].with_file_name("000000000009.extent"), b"").unwrap();
    let chunks = fixture.open();
    put(&chunks, 2, 300);
    assert!(chunks.get_checked(&hash).unwrap().is_some());
    assert!(fixture.extents()[2].ends_with("000000000010.extent"));
}

/// Chunks that were moved and later freed do not return to the index, although their extent is still there.
#[test]
fn freed_chunks_stay_freed() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let hashes: Vec<Hash> = (0..12).map(|seed| put(&chunks, seed, 300)).collect();
    fixture.reference(&chunks, 1, &hashes[..1], 0);
    fixture.reference(&chunks, 2, &hashes[9..], 0);
    let first = fixture.extents().remove(0);
    (1..=2).for_each(|number| fixture.collect(&chunks, number));
    assert!(!fixture.extents().contains(&first));
    fixture.dereference(&chunks, 1, &hashes[..1], 0);
    (3..=4).for_each(|number| fixture.collect(&chunks, number));
    drop(chunks);
    assert_eq!(fixture.open_after(true).pin(&hashes).unwrap(), hashes[..9]);
}
