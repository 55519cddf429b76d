//! When the file is rewritten, and which rows come through.

use std::sync::Arc;

use super::*;
use crate::kv::memory::Memory;
use crate::kv::runs::Runs;

/// 800 such rows are more than `SMALL_FILE_BYTES`.
const ROW_BYTES: usize = 90_000;

/// A file is rewritten only once it has outgrown the size that steady writes keep up.
#[test]
fn a_small_file_stays() {
    let folder = tempfile::tempdir().unwrap();
    let store = ShrinkingSled::open(&folder.path().join("rows")).unwrap();
    let mut rows =
        (0..800u16).map(|key| (key.to_be_bytes().to_vec().into(), Some(vec![7; ROW_BYTES].into())));
    let mut grow_beyond = |bytes| {
        while store.file_bytes() <= bytes {
            store.write(vec![rows.next().unwrap()]).and_then(|()| store.flush()).unwrap();
        }
    };
    grow_beyond(48 << 20);
    assert!(store.bloat(0) >= BLOAT_FACTOR && !store.shrink(0, u64::MAX, &[]).unwrap());
    grow_beyond(64 << 20);
    assert!(store.shrink(0, u64::MAX, &[]).unwrap());
}

#[test]
fn endless_cleaning_rewrites_a_half_free_file() {
    let folder = tempfile::tempdir().unwrap();
    let store = ShrinkingSled::open(&folder.path().join("rows")).unwrap();
    let row = |key: u16| (Bytes::copy_from_slice(&key.to_be_bytes()), Some(vec![7; ROW_BYTES].into()));
    store.write((0..800).map(row).collect()).unwrap();
    let file_bytes = store.file_bytes();
    let mut rewrite = Rewrite::default();
    assert!(!store.needs_rewrite(&rewrite, file_bytes / 3));
    let began = Instant::now();
    rewrite.cleaning.note_write(began);
    rewrite.cleaning.note_pause(began + Duration::from_secs(600), Duration::ZERO);
    assert!(store.needs_rewrite(&rewrite, file_bytes / 3));
    assert!(!store.needs_rewrite(&rewrite, file_bytes), "a copy would be no smaller");
}

/// Rows are written and removed on both sides of the copy's position. A first attempt is cut short between the two renames.
#[test]
fn rewritten_during_writes() {
    let (folder, model) = (tempfile::tempdir().unwrap(), Memory::default());
    let dir = folder.path().join("rows");
    let write = |store: &ShrinkingSled, key: u16, bytes: Option<usize>| {
        let batch =
            vec![(Bytes::copy_from_slice(&key.to_be_bytes()), bytes.map(|bytes| vec![7; bytes].into()))];
        model.write(batch.clone()).and_then(|()| store.write(batch)).unwrap();
    };
    let store = ShrinkingSled::open(&dir).unwrap();
    (0..800).for_each(|key| write(&store, key, Some(ROW_BYTES)));
    assert!(
        !store.shrink(800 * ROW_BYTES as u64, u64::MAX, &[]).unwrap()
            && !store.shrink(0, SLACK_BYTES, &[]).unwrap()
    );
    assert!(store.shrink(0, u64::MAX, &[]).unwrap());
    drop(store);
    fs::rename(&dir, dir.with_extension(REPLACED_EXTENSION)).unwrap();

    let store = ShrinkingSled::open(&dir).unwrap();
    (0..64).for_each(|key| write(&store, key, Some(1)));
    assert!(store.shrink(0, u64::MAX, &[]).unwrap());
    (64..800).for_each(|key| write(&store, key, Some(1)));
    for step in (0..100).take_while(|_| store.shrink(0, u64::MAX, &[]).unwrap()) {
        for (key, bytes) in [(step, None), (20 + step, Some(2)), (799 - step, None), (900 + step, Some(3))] {
            write(&store, key, bytes);
        }
    }
    assert!(store.bloat(0) <= 2 && fs::read_dir(folder.path()).unwrap().count() == 1);
    drop(store);
    let all = |store: &dyn Backend| store.scan(b"", b"\xff", usize::MAX).unwrap();
    assert!(all(&ShrinkingSled::open(&dir).unwrap()) == all(&model));
}

/// The copy does not wait for the removal of obsolete runs. Runs that are written and merged during it come through whole.
#[test]
fn rewritten_without_obsolete_runs() {
    let (folder, model) = (tempfile::tempdir().unwrap(), Memory::default());
    let dir = folder.path().join("rows");
    let sled = Arc::new(ShrinkingSled::open(&dir).unwrap());
    let unlisted = |run: u8, block: u8| Bytes::from(vec![0, 0, 0, run, block]);
    let blocks = |run| (0..200).map(move |block| (unlisted(run, block), Some(vec![7; ROW_BYTES].into())));
    [1, 2, 3, 5].into_iter().for_each(|run| sled.write(blocks(run).collect()).unwrap());
    let runs = Runs::open(sled.clone()).unwrap();
    let write = |keys: Range<u16>| {
        let row = |key: u16| (Bytes::copy_from_slice(&key.to_be_bytes()), Some(vec![7; 100].into()));
        model.write(keys.clone().map(row).collect()).unwrap();
        runs.write(keys.map(row).collect()).unwrap();
    };
    assert!(runs.tidy().unwrap() && dir.with_extension(COPY_EXTENSION).exists());
    assert!(sled.get(&unlisted(5, 0)).unwrap().is_some(), "nothing is removed first");
    for step in 0..20 {
        write(step * 500..step * 500 + 900);
        runs.tidy().unwrap();
    }
    assert!((0..100).any(|_| !runs.tidy().unwrap()) && sled.bloat(0) < BLOAT_FACTOR);
    drop((runs, sled));
    let runs = Runs::open(Arc::new(ShrinkingSled::open(&dir).unwrap())).unwrap();
    let all = |store: &dyn Backend| store.scan(b"", &END_KEY, usize::MAX).unwrap();
    assert!(all(&runs) == all(&model));
}

/// The summaries of obsolete runs take hundreds of megabytes after ten million files. That of a run between them stays.
#[test]
fn rewritten_without_obsolete_summaries() {
    let folder = tempfile::tempdir().unwrap();
    let sled = Arc::new(ShrinkingSled::open(&folder.path().join("rows")).unwrap());
    let header = |run: u8| [0, 0, 0, 0, 0, 0, 0, run];
    let write_summary = |run| {
        let key = |piece: u32| [&header(run)[..], &piece.to_be_bytes()].concat().into();
        sled.write((0..500).map(|piece| (key(piece), Some(vec![7; ROW_BYTES].into()))).collect()).unwrap();
    };
    write_summary(1);
    let row = |key: u32| (Bytes::copy_from_slice(&key.to_be_bytes()), Some(Bytes::new()));
    Runs::open(sled.clone()).unwrap().write((0..70_000).map(row).collect()).unwrap();
    [1, 3].into_iter().for_each(write_summary);
    let listed = sled.scan(&header(2), &header(3), usize::MAX).unwrap();

    let runs = Runs::open(sled.clone()).unwrap();
    assert!(runs.tidy().unwrap());
    assert!((0..100).any(|_| runs.tidy().unwrap() && sled.rewrite.lock().copy.is_none()));
    assert!(!listed.is_empty() && sled.scan(&header(1), &header(4), usize::MAX).unwrap() == listed);
    assert!(Runs::open(sled).unwrap().get(&row(69_999).0).unwrap().is_some());
}

/// Rows that become obsolete once they are in the copy are left behind by a second one.
#[test]
fn rewritten_again_if_emptied_meanwhile() {
    let folder = tempfile::tempdir().unwrap();
    let store = ShrinkingSled::open(&folder.path().join("rows")).unwrap();
    let key = |number: u16| Bytes::copy_from_slice(&number.to_be_bytes());
    let write = |number| store.write(vec![(key(number), Some(vec![7; ROW_BYTES].into()))]).unwrap();
    (0..800).for_each(write);
    assert!(store.shrink(0, u64::MAX, &[key(0)..key(800)]).unwrap());
    (800..1600).for_each(write);
    assert!(store.shrink(800 * ROW_BYTES as u64, u64::MAX, &[key(0)..key(800)]).unwrap());
    assert!((0..100).any(|_| !store.shrink(0, u64::MAX, &[key(0)..key(1599)]).unwrap()));
    assert!(store.bloat(0) <= 2, "{}", store.bloat(0));
    assert!(store.get(&key(1599)).unwrap().is_some());
}

/// Exactly the rows outside of the ranges remain, whether a range touches the next one or lies between two steps.
#[test]
fn only_obsolete_rows_vanish() {
    let folder = tempfile::tempdir().unwrap();
    let store = ShrinkingSled::open(&folder.path().join("rows")).unwrap();
    let key = |number: u16| Bytes::copy_from_slice(&number.to_be_bytes());
    store.write((0..800).map(|number| (key(number), Some(vec![7; ROW_BYTES].into()))).collect()).unwrap();
    let obsolete = [0..10, 74..300, 300..500, 501..790].map(|range| key(range.start)..key(range.end));
    assert!((0..100).any(|_| !store.shrink(0, u64::MAX, &obsolete).unwrap()));
    let left = store.scan(b"", &END_KEY, usize::MAX).unwrap().into_iter().map(|(key, _)| key);
    assert!(left.eq((10..74).chain([500]).chain(790..800).map(key)));
}
