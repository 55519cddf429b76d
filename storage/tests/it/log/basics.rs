//! The log in normal operation, and after a single failure.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use gossamer_records::limits::LOG_RECORD_BYTES;
use gossamer_storage::log::{Config, Log, OpenError};
use gossamer_world::files::Mode;
use gossamer_world::memory::Memory;
use gossamer_world::{Files, World};

use super::{Contents, DIR, SMALL_CONFIG, append, open, process};

fn entry(index: u64, length: usize) -> (u64, Bytes) {
    (index, Bytes::from(vec![index as u8; length]))
}

/// On a real disk and with real threads, the log has the same content after it is reopened, over many segments. A
/// purge frees whole segments.
#[tokio::test]
async fn everything_comes_back_after_a_reopen() {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().join("log");
    let log = Log::open(&World::real(), &dir, SMALL_CONFIG).await.unwrap();
    assert_eq!((log.indexes(), log.vote(), log.purged(), log.bytes()), (0..0, None, None, 1024));
    append(&log, (0..100).map(|index| entry(index, 50)).collect()).await.unwrap();
    log.save_vote(Bytes::from_static(b"vote")).await.unwrap();
    log.truncate_after(Some(89)).await.unwrap();
    assert_eq!(log.indexes(), 0..90);
    assert!(append(&log, vec![entry(91, 1)]).await.is_err(), "a gap is refused");
    append(&log, vec![entry(90, 5000), entry(91, 0)]).await.unwrap();
    let full = log.bytes();
    log.purge(59, Bytes::from_static(b"59")).await.unwrap();
    assert!(log.bytes() < full / 2 + 6000, "{} of {full}", log.bytes());
    assert!(log.truncate_after(Some(58)).await.is_err(), "what is purged cannot be truncated");
    log.save_committed(Bytes::from_static(b"committed")).await.unwrap();
    let before = Contents::of(&log).await.unwrap();
    log.close().await.unwrap();
    assert!(log.save_vote(Bytes::new()).await.is_err());

    let log = Log::open(&World::real(), &dir, SMALL_CONFIG).await.unwrap();
    assert_eq!(log.committed().as_deref(), Some(&b"committed"[..]));
    assert_eq!(Contents::of(&log).await.unwrap(), before);
    assert_eq!(log.indexes(), 60..92);
    // A read is limited in size, but returns at least one entry, and only entries that exist.
    assert_eq!(log.read(60..92, 100).await.unwrap(), [entry(60, 50), entry(61, 50)]);
    assert_eq!(log.read(90..1000, 1).await.unwrap(), [entry(90, 5000)]);
    assert_eq!(log.read(0..61, 1).await.unwrap(), [entry(60, 50)]);

    // A snapshot beyond the end of the log was installed: the log continues after it, even after a restart.
    log.purge(200, Bytes::from_static(b"200")).await.unwrap();
    assert_eq!(log.indexes(), 201..201);
    append(&log, vec![entry(201, 10)]).await.unwrap();
    log.close().await.unwrap();
    let log = Log::open(&World::real(), &dir, SMALL_CONFIG).await.unwrap();
    assert_eq!((log.indexes(), log.purged().as_deref()), (201..202, Some(&b"200"[..])));
    assert_eq!(log.vote().as_deref(), Some(&b"vote"[..]), "carried over every purge");
}

/// Entries can be read before they are durable. One sync serves all pending appends, and their callbacks run in
/// order. The committed mark may wait for other writes, but no write waits for the mark's timer.
#[test]
fn one_sync_serves_all_that_wait() {
    let memory = Memory::new();
    process(async {
        let config = Config { segment_bytes: 1 << 20, ..SMALL_CONFIG };
        let log = Log::open(&super::world(&memory), DIR.as_ref(), config).await.unwrap();
        memory.fail_sync(2);
        let told = Arc::new(Mutex::new(Vec::new()));
        let began = tokio::time::Instant::now();
        log.save_committed(Bytes::new()).await.unwrap();
        for index in 0..50 {
            let in_told = told.clone();
            let durable = move |result: std::io::Result<()>| {
                result.unwrap();
                in_told.lock().unwrap().push(index);
            };
            log.append(vec![entry(index, 100)], Box::new(durable)).await.unwrap();
            assert_eq!(log.read(index..index + 1, 1).await.unwrap(), [entry(index, 100)]);
        }
        assert!(told.lock().unwrap().is_empty());
        log.save_vote(Bytes::new()).await.unwrap();
        assert!(told.lock().unwrap().iter().copied().eq(0..50));
        assert!(began.elapsed() < Duration::from_millis(50));
    });
}

/// Up to 16 MiB wait for the disk. Then callers wait, too, even with small entries, until there is room again.
#[test]
fn a_full_queue() {
    process(async {
        let log = open(&Memory::new()).await.unwrap();
        // With its header, each entry takes one MiB.
        let payload = Bytes::from(vec![1; (1 << 20) - 40]);
        for index in 0..16 {
            let append = log.append(vec![(index, payload.clone())], Box::new(|written| written.unwrap()));
            assert!(matches!(append.now_or_never(), Some(Ok(()))), "entry {index} has room");
        }
        let mut next = Box::pin(log.append(vec![entry(16, 100)], Box::new(|written| written.unwrap())));
        assert!(next.as_mut().now_or_never().is_none());
        next.await.unwrap();
    });
}

/// When the last handle is dropped, the log writes what still waits, and then releases its files.
#[test]
fn dropped_with_work_left() {
    let memory = Memory::new();
    process(async {
        let files = Arc::new(memory.clone());
        let world = World { files: files.clone(), ..super::world(&memory) };
        let log = Log::open(&world, Path::new(DIR), SMALL_CONFIG).await.unwrap();
        log.append(vec![entry(0, 10)], Box::new(|written| written.unwrap())).await.unwrap();
        drop((log, world));
        tokio::time::sleep(Duration::from_secs(60)).await;
        assert_eq!(Arc::strong_count(&files), 1);
    });
    memory.crash();
    assert_eq!(process(async { open(&memory).await.unwrap().indexes() }), 0..1);
}

/// A failed sync fails all pending operations and every later one. What was acknowledged before it is there after a restart.
#[test]
fn a_failed_sync_is_final() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        append(&log, vec![entry(0, 10)]).await.unwrap();
        memory.fail_sync(1);
        let (one, two) = tokio::join!(append(&log, vec![entry(1, 10)]), append(&log, vec![entry(2, 10)]));
        assert!(one.is_err() && two.is_err());
        assert!(log.failed().await.to_string().contains("injected"));
        assert!(log.save_vote(Bytes::new()).await.is_err());
        assert!(append(&log, vec![entry(3, 10)]).await.is_err());
        assert!(log.purge(0, Bytes::new()).await.is_err() && log.truncate_after(None).await.is_err());
        assert!(log.read(0..1, 1).await.is_err() && log.close().await.is_err());
    });
    memory.crash();
    process(async {
        let log = open(&memory).await.unwrap();
        assert_eq!(log.read(0..9, usize::MAX).await.unwrap(), [entry(0, 10)]);
    });
}

/// A log opens only if every sync has succeeded, including the sync of its spare segment.
#[test]
fn every_sync_at_the_start_counts() {
    for n in 1..20 {
        let memory = Memory::new();
        memory.fail_sync(n);
        let opened = process(async { open(&memory).await.map(drop) });
        assert_eq!(opened.is_ok(), memory.is_sync_to_fail(), "sync {n}");
    }
}

/// On a full disk, the log can still write one segment of entries into its spare file. Then it fails, and nothing acknowledged is lost.
#[test]
fn a_full_disk_still_takes_small_entries() {
    let memory = Memory::new();
    let acknowledged = process(async {
        let log = open(&memory).await.unwrap();
        memory.set_capacity(memory.used());
        let mut index = 0;
        while append(&log, vec![entry(index, 10)]).await.is_ok() {
            index += 1;
        }
        assert_eq!(log.failed().await.kind(), std::io::ErrorKind::StorageFull);
        index
    });
    assert!(acknowledged > 15, "only {acknowledged} entries: the spare segment was not used");
    memory.kill();
    process(async {
        let log = open(&memory).await.unwrap();
        assert!(log.indexes().end >= acknowledged);
        let read = log.read(0..acknowledged, usize::MAX).await.unwrap();
        assert!(read.into_iter().eq((0..acknowledged).map(|index| entry(index, 10))));
        // Every purge makes room again, in the log and for its spare file.
        for _ in 0..20 {
            let start = log.indexes().end;
            log.purge(start - 1, Bytes::new()).await.unwrap();
            append(&log, (start..start + 8).map(|index| entry(index, 10)).collect()).await.unwrap();
        }
    });
}

/// On a full disk, there is no spare file once a segment is full. The spare file is created again with the first write after a purge has
/// made room.
#[test]
fn the_reserve_comes_back() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        memory.set_capacity(memory.used());
        let has_reserve = || memory.exists(&Path::new(DIR).join("spare")).unwrap();
        // With its mark, an entry takes 184 bytes, so five of them fit into a segment.
        for index in 0..6 {
            assert!(has_reserve());
            append(&log, vec![entry(index, 100)]).await.unwrap();
        }
        assert!(!has_reserve());
        log.purge(4, Bytes::new()).await.unwrap();
        append(&log, vec![entry(6, 0)]).await.unwrap();
        assert!(has_reserve());
    });
}

/// A second caller asks for a purge whose record is still in the queue. No segment is removed before that record is durable.
#[test]
fn a_repeated_purge_waits_for_the_first() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        append(&log, (0..30).map(|index| entry(index, 50)).collect()).await.unwrap();
        assert!(log.purge(19, Bytes::new()).now_or_never().is_none(), "the writer has not run yet");
        log.purge(19, Bytes::new()).await.unwrap();
    });
    memory.crash();
    assert_eq!(process(async { open(&memory).await.unwrap().indexes() }), 20..30);
}

/// The committed mark survives a power loss even if nothing was written after it.
#[test]
fn the_last_committed_mark_is_durable() {
    for marks in [&["last"][..], &["first", "last"]] {
        let memory = Memory::new();
        process(async {
            let log = open(&memory).await.unwrap();
            append(&log, vec![entry(0, 10)]).await.unwrap();
            for mark in marks {
                log.save_committed(Bytes::copy_from_slice(mark.as_bytes())).await.unwrap();
            }
            // The paused clock advances by itself when no task has anything else to do.
            tokio::time::sleep(Duration::from_millis(150)).await;
            memory.crash();
        });
        let committed = process(async { open(&memory).await.unwrap().committed() });
        assert_eq!(committed.as_deref(), Some(&b"last"[..]));
    }
}

/// A log without work soon leaves the disk alone.
#[test]
fn an_idle_log_rests() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        append(&log, vec![entry(0, 10)]).await.unwrap();
        tokio::time::sleep(Duration::from_secs(60)).await;
        let events = memory.events();
        tokio::time::sleep(Duration::from_secs(600)).await;
        assert_eq!(memory.events(), events);
    });
}

/// A segment is filled to its last byte, and the log opens again as it was. The committed mark takes space only once. A larger entry gets a
/// segment that it fills.
#[test]
fn a_full_segment_is_full() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        log.save_committed(Bytes::from_static(b"12345678")).await.unwrap();
        append(&log, vec![entry(0, 16)]).await.unwrap();
        // The segment's header takes 72 bytes; these two records and the log's own mark 144. The next mark needs 40.
        append(&log, vec![entry(1, 1024 - 72 - 144 - 40 - 40)]).await.unwrap();
        assert_eq!(log.bytes(), 1024);
        append(&log, vec![entry(2, 0)]).await.unwrap();
        assert_eq!(log.bytes(), 2048);
        // The new segment repeats the committed mark, which takes 48 bytes.
        append(&log, vec![entry(3, 5000)]).await.unwrap();
        assert_eq!(log.bytes(), 2048 + 72 + 48 + 5040 + 40);
        append(&log, vec![entry(4, 0)]).await.unwrap();
    });
    memory.kill();
    assert_eq!(process(async { open(&memory).await.unwrap().indexes() }), 0..5);
}

/// A committed mark that is written alone begins no new segment, because a full disk may have no room for another one. The mark waits for
/// the next entry.
#[test]
fn a_mark_begins_no_segment() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        // This leaves 104 bytes, and the two marks would need 112.
        append(&log, vec![entry(0, 1024 - 72 - 40 - 40 - 104)]).await.unwrap();
        log.save_committed(Bytes::from_static(&[1; 32])).await.unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert_eq!(log.bytes(), 1024);
        append(&log, vec![entry(1, 0)]).await.unwrap();
    });
    memory.crash();
    let committed = process(async { open(&memory).await.unwrap().committed() });
    assert_eq!(committed.as_deref(), Some(&[1; 32][..]));
}

/// A new log may begin at any index. Once it held an entry, it has no gaps, not even when it is empty again or was reopened.
#[test]
fn no_gaps_after_the_first_entry() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        append(&log, vec![entry(7, 10)]).await.unwrap();
        append(&log, vec![entry(8, 10)]).await.unwrap();
    });
    memory.kill();
    process(async {
        let log = open(&memory).await.unwrap();
        assert_eq!(log.read(0..99, usize::MAX).await.unwrap(), [entry(7, 10), entry(8, 10)]);
        log.truncate_after(None).await.unwrap();
        assert_eq!(log.indexes(), 7..7);
        assert!(append(&log, vec![entry(8, 10)]).await.is_err());
        append(&log, vec![entry(7, 10)]).await.unwrap();
    });
}

/// A purge that removes nothing new changes nothing.
#[test]
fn purged_twice() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        append(&log, (0..4).map(|index| entry(index, 10)).collect()).await.unwrap();
        for (upto, id) in [(2, "first"), (2, "same"), (1, "earlier")] {
            log.purge(upto, Bytes::from(id)).await.unwrap();
            assert_eq!((log.indexes(), log.purged()), (3..4, Some(Bytes::from("first"))));
        }
    });
}

/// A record that is too large is refused, and the log goes on. The largest one gets a segment of its own.
#[test]
fn too_large_for_the_log() {
    process(async {
        let log = open(&Memory::new()).await.unwrap();
        let large = Bytes::from(vec![1; LOG_RECORD_BYTES + 1]);
        assert!(append(&log, vec![(0, large.clone())]).await.is_err());
        assert!(log.save_vote(large.clone()).await.is_err());
        append(&log, vec![(0, large.slice(1..))]).await.unwrap();
        assert!(log.read(0..1, 0).await.unwrap() == [(0, large.slice(1..))]);
    });
}

/// A log of a newer program is refused and left unchanged, and the error says so.
#[test]
fn a_newer_format_is_refused() {
    let memory = Memory::new();
    process(async { append(&open(&memory).await.unwrap(), vec![entry(0, 10)]).await.unwrap() });
    let path = Path::new(DIR).join("0000000000000001.log");
    let mut prefix = [0; 20];
    let file = memory.open(&path, Mode::Write).unwrap();
    file.read_exact_at(&mut prefix[8..], 0).unwrap();
    prefix[16] = 2;
    file.write_all_at(&prefix[16..], 8).unwrap();
    file.write_all_at(&crc32fast::hash(&prefix).to_le_bytes(), 12).unwrap();
    let error = process(open(&memory)).map(drop).unwrap_err();
    assert!(matches!(error, OpenError::Newer { found: 2, known: 1, .. }), "{error}");
}
