//! In a large catalogue, tags come later.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::*;

/// Deferred chunks outlast Collects and a restart. The background task then tags all that are not named again, and later ones, too.
#[tokio::test(start_paused = true)]
async fn tagged_in_the_background() {
    let fixture = Fixture { backend: Arc::new(Memory::large()), ..Fixture::new() };
    let chunks = fixture.open();
    let hashes: Vec<_> = (0..600).map(|seed| put(&chunks, seed, 20)).collect();
    fixture.reference(&chunks, 1, &hashes, 0);
    fixture.dereference(&chunks, 1, &hashes, 0);
    fixture.reference(&chunks, 2, &hashes[..1], 0);
    fixture.transact(&chunks, |index, txn| index.collected(txn, 9));
    drop(chunks);
    let chunks = fixture.open();
    let tags = || chunks.index.page(b'U', None, usize::MAX).unwrap();
    assert!(tags().is_empty() && chunks.index.is_dereferencing().unwrap());
    tokio::spawn(crate::collect::run(fixture.world.clone(), Arc::clone(&chunks), CancellationToken::new()));
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(!is_tagged(&chunks, &hashes[0]) && !chunks.index.is_dereferencing().unwrap());
    assert_eq!(tags().iter().filter(|(_, tag)| tag[..] == 9_u64.to_be_bytes()).count(), 599);
    fixture.dereference(&chunks, 2, &hashes[..1], 0);
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(tags().len(), 600);
}

/// A write that needs the space of deferred chunks is told to wait. For a while, chunks are then tagged at once.
#[tokio::test(start_paused = true)]
async fn not_while_room_is_lacking() {
    let fixture = Fixture { backend: Arc::new(Memory::large()), ..Fixture::new() };
    fixture.faults.free.store(1 << 20, Ordering::Relaxed);
    let chunks = fixture.open();
    chunks.index.lock().replayed();
    let hashes = [1, 2, 3].map(|seed| put(&chunks, seed, 2000));
    fixture.reference(&chunks, 1, &hashes, 0);
    fixture.dereference(&chunks, 1, &hashes[..1], 0);
    let refusal = chunks.space.would_fit((1 << 20) - 10_000 + 1000);
    assert!(matches!(refusal, Err(crate::extents::ChunkError::Freeing { .. })), "{refusal:?}");
    fixture.dereference(&chunks, 1, &hashes[1..2], 0);
    tokio::time::advance(Duration::from_secs(60)).await;
    fixture.dereference(&chunks, 1, &hashes[2..], 0);
    assert_eq!(hashes.map(|hash| is_tagged(&chunks, &hash)), [false, true, false]);
}
