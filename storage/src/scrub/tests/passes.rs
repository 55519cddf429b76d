//! What a pass finds and repairs on a machine with one disk, how fast it goes, and where it resumes.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::v1::command::Kind;
use gossamer_world::Files;
use gossamer_world::network::BoxFuture;
use tokio::time::{Instant, sleep};

use super::{MIB, Machine, STEP_TIMEOUT, commit, found_cluster, store};
use crate::catalogue::tests::random::{entry, own, put};
use crate::extents::tests::chunk;
use crate::extents::{self, Purpose};
use crate::kv::backend::Backend;
use crate::log::Log;
use crate::scrub::{Cut, Mark, POLL_INTERVAL, Scrub};

/// The next pass finds chunks whose bytes, header or row in the index have changed, without any client reading them. They are fetched from
/// the other node, and the figures show that. Chunks are missing only in between.
#[tokio::test(start_paused = true)]
async fn flipped_bits_heal() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    let contents: Vec<_> = (0..12).map(|seed| chunk(seed, MIB)).collect();
    store(&machine, &scrub, 4, &contents);
    let node = machine.run(scrub);
    node.pass().await;
    assert_eq!(node.scrub.chunks.index.health().healing(), extents::Healing::default());
    let extent = "/node/extents/000000000001.extent";
    machine.flip(extent, &contents[1].1[500..600]);
    machine.flip(extent, contents[2].0.as_bytes());
    let row = [&b"L"[..], contents[3].0.as_bytes()].concat();
    machine.backend.write(vec![(row.into(), None)]).unwrap();
    node.pass().await;
    node.until("the chunks", |scrub| scrub.chunks.missing_count() == 0).await;
    let healing = node.scrub.chunks.index.health().healing();
    assert_eq!((healing.bad, healing.healed, healing.missing_bytes), (3, 3, 0));
    assert_eq!((healing.fetched, healing.fetched_bytes), (3, 3 * MIB as u64));
    for (hash, data) in &contents {
        assert_eq!(node.scrub.chunks.get_checked(hash).unwrap().as_ref(), Some(data));
    }
    node.pass().await;
    assert_eq!(node.scrub.chunks.index.health().healing().bad, 3, "nothing else is bad");
}

/// 12 MiB at 1 MiB per second take twelve seconds, and a pass begins every minute. A pass that is interrupted halfway resumes there after a
/// restart, and the end time of the previous pass is still known.
#[tokio::test(start_paused = true)]
async fn keeps_its_rate_and_its_place() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    store(&machine, &scrub, 4, &(0..12).map(|seed| chunk(seed, MIB)).collect::<Vec<_>>());
    let node = machine.run(scrub);
    sleep(Duration::from_millis(1)).await;
    let begun = node.scrub.progress.standing();
    assert!(begun.done_bytes == 0 && begun.total_bytes > 12 * MIB as u64, "{begun:?}");
    node.until("the first pass", |scrub| scrub.progress.standing().finished_ms > 0).await;
    let first = node.scrub.progress.standing();
    let took = first.finished_ms - first.begun_ms;
    assert!((12_000..13_500).contains(&took), "{took} ms for 12 MiB");

    node.until("the second pass", |scrub| scrub.progress.standing().done_bytes > 7 * MIB as u64).await;
    let broken_off = node.scrub.progress.standing();
    assert!(broken_off.done_bytes < broken_off.total_bytes);
    assert!((60_000..61_500).contains(&(broken_off.begun_ms - first.begun_ms)));
    node.shutdown.cancel();
    sleep(POLL_INTERVAL).await;
    drop(node);
    machine.disk.kill();
    let began = Instant::now();
    let node = machine.start().await;
    node.until("the rest", |scrub| scrub.progress.standing().finished_ms > first.finished_ms).await;
    let standing = node.scrub.progress.standing();
    assert_eq!(standing.begun_ms, broken_off.begun_ms, "it is the same pass");
    // Two extents of three chunks were done, and the third begins again.
    assert!((6000..6500).contains(&began.elapsed().as_millis()), "{:?} for the rest", began.elapsed());
}

/// The progress is saved about once a minute, so that a kill loses at most a minute of a pass.
#[tokio::test(start_paused = true)]
async fn saved_every_minute() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    // With their headers, three fill an extent.
    store(&machine, &scrub, 4, &[chunk(0, MIB)]);
    for number in 1..66u8 {
        let data = Bytes::from(vec![number; MIB]);
        scrub.chunks.put(Hash::of(&data), &data, Purpose::Upload).unwrap();
    }
    let node = machine.run(scrub);
    let saved = || Mark::read(&node.scrub.world, &node.scrub.dir);
    sleep(Duration::from_secs(59)).await;
    assert!(saved().at.is_some() && !saved().has_checked(1));
    sleep(Duration::from_secs(2)).await;
    assert!(saved().has_checked(19) && !saved().has_checked(21), "{:?}", saved());
}

/// For chunks that were never held, the node knows how many bytes are missing and how long ago the last one arrived.
#[tokio::test(start_paused = true)]
async fn what_is_missing_is_known() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    let contents = [chunk(1, MIB), chunk(2, MIB), chunk(3, 100)];
    commit(&machine, &scrub, 4, &contents[..1]);
    sleep(STEP_TIMEOUT / 2).await;
    commit(&machine, &scrub, 5, &contents[1..]);
    sleep(STEP_TIMEOUT / 2).await;
    let healing = scrub.chunks.index.health().healing();
    assert_eq!((scrub.chunks.missing_count(), healing.missing_bytes), (3, 2 * MIB as u64 + 100));
    assert_eq!((healing.idle, healing.bad), (STEP_TIMEOUT, 0));
    drop(scrub);
    machine.disk.kill();
    let node = machine.start().await;
    assert_eq!(
        node.scrub.chunks.index.health().healing().missing_bytes,
        2 * MIB as u64 + 100,
        "also after a restart"
    );
    node.until("the chunks", |scrub| scrub.chunks.missing_count() == 0).await;
    let expected = extents::Healing { fetched: 3, fetched_bytes: 2 * MIB as u64 + 100, ..Default::default() };
    assert_eq!(node.scrub.chunks.index.health().healing(), expected);
}

/// A damaged snapshot is replaced by a new one built from the catalogue: by a pass, or at once if another node could not use it.
#[tokio::test(start_paused = true)]
async fn a_damaged_snapshot_is_built_anew() {
    for suspected in [false, true] {
        let machine = Machine::new();
        let scrub = machine.open().await;
        found_cluster(&scrub);
        let files = (0..50).map(|n| own(Kind::Put(put(&format!("files/{n}"), b"content")))).collect();
        scrub.catalogue.apply(vec![entry(4, files)]).unwrap();
        scrub.snapshots.build(&scrub.catalogue, &|| Ok(())).unwrap();
        let node = machine.run(scrub);
        node.pass().await;
        machine.flip("/node/snapshots/current", b"files/33");
        assert!(node.scrub.snapshots.check().is_err());
        if suspected {
            node.scrub.snapshots.suspect();
            node.until("a sound snapshot", |scrub| scrub.snapshots.check().is_ok()).await;
        } else {
            node.pass().await;
        }
        node.scrub.snapshots.check().unwrap();
        assert_eq!(node.scrub.snapshots.current().unwrap().meta.at, node.scrub.catalogue.applied().at);
        let standing = node.scrub.progress.standing();
        assert_eq!((standing.bad, standing.healed), (1, 1));
    }
}

/// A damaged segment is counted once, however often it is found before it is gone.
#[tokio::test(start_paused = true)]
async fn one_damage_is_counted_once() {
    /// Never shortens the log.
    struct Idle;
    impl Cut for Idle {
        fn towards(&self, _: u64) -> BoxFuture<'_, ()> {
            Box::pin(async {})
        }
    }
    let machine = Machine::new();
    let scrub = Scrub { cut: Arc::new(Idle), ..machine.open().await };
    found_cluster(&scrub);
    fill(&scrub.log).await;
    let node = machine.run(scrub);
    node.pass().await;
    machine.flip("/node/log/0000000000000002.log", &[8; 100]);
    for _ in 0..3 {
        node.pass().await;
        let standing = node.scrub.progress.standing();
        assert_eq!((standing.bad, standing.healed), (1, 0));
    }
}

/// Writes forty entries, which fill several segments.
async fn fill(log: &Log) {
    for index in 0..40u64 {
        let (done, durable) = tokio::sync::oneshot::channel();
        let entry = (index, Bytes::from(vec![index as u8 + 1; 100]));
        log.append(vec![entry], Box::new(move |result| drop(done.send(result)))).await.unwrap();
        durable.await.unwrap().unwrap();
    }
}

/// A damaged closed segment is purged, and the log can be opened again without it.
#[tokio::test(start_paused = true)]
async fn a_damaged_segment_goes() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    fill(&scrub.log).await;
    let node = machine.run(scrub);
    node.pass().await;
    assert_eq!((node.scrub.log.indexes(), node.scrub.progress.standing().bad), (0..40, 0));
    let newest = format!("/node/log/{:016}.log", node.scrub.log.closed().len());
    machine.flip("/node/log/0000000000000002.log", &[8; 100]);
    node.pass().await;
    node.until("the segment to go", |scrub| scrub.progress.standing().healed == 1).await;
    let held = node.scrub.log.indexes();
    assert!(held.start > 8 && held.end == 40, "{held:?}");
    assert!(machine.disk.exists(Path::new(&newest)).unwrap(), "no more than need be");
    drop(node);
    machine.disk.kill();
    assert_eq!(machine.open().await.log.indexes(), held);
}

/// A row that differs from what was applied stops the node. The reason is noted, so that the next start rebuilds the catalogue,
/// and no snapshot is made of the damaged rows.
#[tokio::test(start_paused = true)]
async fn a_changed_row_stops_the_node() {
    let machine = Machine::new();
    let node = machine.start().await;
    found_cluster(&node.scrub);
    node.scrub.catalogue.apply(vec![entry(4, vec![own(Kind::Put(put("files/1", b"x")))])]).unwrap();
    node.pass().await;
    let row = machine.backend.get(b"ffiles/1").unwrap().unwrap();
    let changed = [&row[..row.len() - 1], &[row[row.len() - 1] ^ 1]].concat();
    machine.backend.write(vec![(Bytes::from_static(b"ffiles/1"), Some(changed.into()))]).unwrap();
    assert!(node.scrub.snapshots.build(&node.scrub.catalogue, &|| Ok(())).is_err());
    assert!(node.scrub.snapshots.current().is_none());
    let why = tokio::time::timeout(STEP_TIMEOUT, node.scrub.progress.failed()).await.unwrap();
    assert!(why.contains("do not match its digest"), "{why}");
}
