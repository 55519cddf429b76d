//! Starts after a power loss, with inventories that are right, damaged or outdated.

use super::*;
use crate::extents::take_inventory;

/// Stores 300 chunks in ten extents with a single sync at the end, as one upload does.
fn stored(fixture: &Fixture, first_seed: u64) -> Vec<Hash> {
    let chunks = fixture.open();
    let hashes = (first_seed..first_seed + 300).map(|seed| put(&chunks, seed, 80)).collect();
    assert!(!take_inventory(&chunks.disks).unwrap(), "nothing is durable yet");
    chunks.sync().unwrap();
    while take_inventory(&chunks.disks).unwrap() {}
    hashes
}

/// Rebuilds the index, which must then have exactly these chunks, and completes the inventories. Returns the number of reads of the start.
fn reads_to_find(fixture: &Fixture, hashes: &[Hash]) -> u64 {
    fixture.lose_index();
    fixture.faults.reads.store(0, Ordering::Relaxed);
    let chunks = fixture.open_after(true);
    let reads = fixture.faults.reads.load(Ordering::Relaxed);
    assert_eq!(chunks.disks.stored_bytes(), hashes.len() as u64 * 128);
    assert!(hashes.iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()));
    while take_inventory(&chunks.disks).unwrap() {}
    reads
}

/// Only the extent that was open is scanned, and one whose inventory is damaged. That inventory is replaced.
#[test]
fn a_start_reads_no_listed_record() {
    let fixture = Fixture::new();
    let hashes = stored(&fixture, 0);
    assert!(reads_to_find(&fixture, &hashes) < 80);
    let listed = reads_to_find(&fixture, &hashes);
    assert!(listed <= 3 * 10);
    std::fs::write(fixture.extents()[3].with_extension("inventory"), "torn").unwrap();
    assert!(reads_to_find(&fixture, &hashes) > listed);
    assert_eq!(reads_to_find(&fixture, &hashes), listed);
}

/// A program that knows no inventories has removed extents, and has given their numbers to others of the same length.
#[test]
fn after_an_older_program() {
    let (fixture, other) = (Fixture::new(), Fixture::new());
    stored(&fixture, 0);
    let (hashes, extents) = (stored(&other, 1000), fixture.extents());
    extents.iter().for_each(|extent| std::fs::remove_file(extent).unwrap());
    std::fs::copy(&other.extents()[0], &extents[0]).unwrap();
    reads_to_find(&fixture, &hashes[..31]);
    assert!(!extents[1].with_extension("inventory").exists());
}
