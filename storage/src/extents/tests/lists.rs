//! Files whose hash list is stored in chunks.

use super::*;
use crate::extents::expand;

/// A file has 3,000 chunks in two lists, one of which arrives late.
#[test]
fn lists_are_expanded_when_they_come_and_taken_back() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let content: Vec<Hash> = (0..3000).map(|seed| chunk(seed, 8).0).collect();
    for seed in 0..2500 {
        put(&chunks, seed, 8);
    }
    let lists = [Hash::join(&content[..2000]), Hash::join(&content[2000..])];
    let names = [Hash::of(&lists[0]), Hash::of(&lists[1])];
    chunks.put(names[0], &lists[0], Purpose::Upload).unwrap();
    fixture.reference(&chunks, 7, &names, 1);
    assert_eq!(chunks.missing_count(), 3, "one list, and two to be expanded");
    assert_eq!(expand(&chunks).unwrap(), 1);
    (1..=5).for_each(|number| fixture.collect(&chunks, number));
    assert!(chunks.has(&content[2400]).unwrap(), "a list that is not here may name it");
    chunks.put(names[1], &lists[1], Purpose::Repair).unwrap();
    assert_eq!(expand(&chunks).unwrap(), 1);
    assert_eq!(chunks.missing_count(), 501, "500 chunks, and the list until it is durable");
    (6..=9).for_each(|number| fixture.collect(&chunks, number));
    assert!(content[..2500].iter().all(|hash| chunks.has(hash).unwrap()));

    // One list is lost before the file is removed, but its references are still found.
    fixture.damage(&lists[0]);
    chunks.suspect(&names[0]).unwrap();
    fixture.dereference(&chunks, 7, &names, 1);
    expand(&chunks).unwrap();
    assert_eq!(chunks.missing_count(), 0);
    (10..=11).for_each(|number| fixture.collect(&chunks, number));
    assert_eq!(chunks.disks.stored_bytes(), 0);
    assert!(chunks.index.referenced(None, 9).unwrap().is_empty());
}

/// A file that is removed before its list was expanded leaves nothing behind. The counters survive a restart.
#[test]
fn a_list_that_never_came_leaves_nothing() {
    let fixture = Fixture::new();
    let list = Hash::of(b"elsewhere");
    fixture.reference(&fixture.open(), 1, &[list], 1);
    let chunks = fixture.open();
    assert_eq!(
        (chunks.missing_count(), chunks.index.health().healing().missing_bytes),
        (2, 32),
        "a list with one hash"
    );
    fixture.dereference(&chunks, 1, &[list], 1);
    assert_eq!(chunks.missing_count(), 0);
    assert_eq!(expand(&chunks).unwrap(), 0);
    assert!(chunks.index.missing(None, 9).unwrap().is_empty());
}
