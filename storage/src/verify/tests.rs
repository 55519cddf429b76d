//! Whole verifications, with all their reports.

use std::sync::atomic::Ordering;

use gossamer_records::v1::{self, command::Kind};

use super::*;
use crate::catalogue::tests::random::{entry, own, put};
use crate::extents::Purpose;
use crate::extents::tests::{Fixture, chunk};

/// Creates a catalogue that shares its rows with the chunk store.
fn stores(fixture: &Fixture) -> (Arc<Catalogue>, Arc<Chunks>) {
    let chunks = fixture.open();
    (Arc::new(Catalogue::open(fixture.backend.clone(), chunks.clone()).unwrap()), chunks)
}

/// Returns all reports of a verification. Only the last one is marked as such.
async fn reports(
    fixture: &Fixture,
    stores: &(Arc<Catalogue>, Arc<Chunks>),
    request: Request,
) -> Vec<Progress> {
    let (send, mut receive) = mpsc::channel(9);
    let (catalogue, chunks) = stores.clone();
    run(fixture.world.clone(), catalogue, chunks, request, send).await;
    let mut reports = Vec::new();
    while let Some(report) = receive.recv().await {
        reports.push(report);
    }
    assert!(reports.iter().map(|report| report.done).eq((1..=reports.len()).map(|at| at == reports.len())));
    reports
}

fn mark() -> v1::Command {
    own(Kind::Mark(v1::MarkDigest {}))
}

/// Every missing chunk is named with its file, in reports of limited size, and the last one has the digest of the wanted entry.
#[tokio::test(start_paused = true)]
async fn all_missing() {
    let fixture = Fixture::new();
    let stores = stores(&fixture);
    fixture.faults.full.store(true, Ordering::Relaxed);
    let name = |number| format!("files/{number}");
    let file = |number| own(Kind::Put(put(&name(number), name(number).as_bytes())));
    stores.0.apply(vec![entry(2, (0..300).map(file).chain([mark()]).collect())]).unwrap();
    let reports = reports(&fixture, &stores, Request { index: 2, digest_only: false }).await;
    let counts: Vec<_> = reports.iter().map(|report| (report.checked_chunks, report.bad.len())).collect();
    assert_eq!(counts, [(256, 256), (300, 44)]);
    for bad in reports.iter().flat_map(|report| &report.bad) {
        assert_eq!((Hash::of(bad.file.as_bytes()), bad.reason), (bad.hash, "missing"));
    }
    assert_eq!((reports[1].total_chunks, reports[1].digest), (300, Some(stores.0.digest())));
    assert!(reports[1].failure.is_none());
}

/// Chunks that other nodes are still forwarding are waited for, and then checked like all others.
#[tokio::test(start_paused = true)]
async fn chunks_on_their_way() {
    let fixture = Fixture::new();
    let stores = stores(&fixture);
    stores.0.apply(vec![entry(2, vec![mark()])]).unwrap();
    let contents = [chunk(1, 100), chunk(2, 50)];
    fixture.reference(&stores.1, 1, &contents.each_ref().map(|(hash, _)| *hash), 0);
    stores.1.arriving.note();
    let arrive = async {
        sleep(Duration::from_millis(50)).await;
        for (hash, data) in &contents {
            stores.1.put(*hash, data, Purpose::Repair).unwrap();
        }
    };
    let request = Request { index: 2, digest_only: false };
    let (reports, ()) = tokio::join!(reports(&fixture, &stores, request), arrive);
    assert!(reports[0].bad.is_empty());
    assert_eq!((reports[0].checked_chunks, reports[0].checked_bytes), (2, 150));
}

/// The digest of an entry is waited for. If the entry does not come, or if chunks cannot be read, the report says so.
#[tokio::test(start_paused = true)]
async fn what_was_not_verified() {
    let fixture = Fixture::new();
    let stores = stores(&fixture);
    let request = Request { index: 2, digest_only: true };
    let apply = async {
        sleep(APPLY_TIMEOUT / 2).await;
        stores.0.apply(vec![entry(2, vec![mark()])]).unwrap();
    };
    let (in_time, ()) = tokio::join!(reports(&fixture, &stores, request), apply);
    assert_eq!((in_time[0].digest, in_time.len()), (Some(stores.0.digest()), 1));

    let began = Instant::now();
    let late = reports(&fixture, &stores, Request { index: 3, ..request }).await;
    assert!(matches!(late[0].failure, Some(VerifyError::Digest(3))));
    assert!(began.elapsed() >= APPLY_TIMEOUT && began.elapsed() < APPLY_TIMEOUT * 2);

    let (hash, data) = chunk(1, 100);
    stores.1.put(hash, &data, Purpose::Upload).unwrap();
    fixture.reference(&stores.1, 1, &[hash], 0);
    fixture.faults.sync_fails.store(true, Ordering::Relaxed);
    assert!(stores.1.sync().is_err());
    let failed = reports(&fixture, &stores, Request { digest_only: false, ..request }).await;
    assert!(matches!(failed[0].failure, Some(VerifyError::Chunks(_))) && failed[0].digest.is_some());
}
