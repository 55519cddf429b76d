//! A damaged log either fails to open, or opens with everything that was acknowledged. It may open with less only if its very end is lost.
//! It never opens with anything that was not written.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::OnceLock;

use bytes::Bytes;
use gossamer_cluster_node::storage::log::{Config, Log, OpenError};
use gossamer_world::memory::Memory;

use crate::disk::{Image, changes, damage, disk, image, world};
use crate::wait;

const DIR: &str = "/log";
/// With these sizes, a few records fill a segment.
const SMALL_CONFIG: Config = Config { segment_bytes: 1024, cache_bytes: 256 };
/// Length of the log's last mark, which no later record confirms.
const MARK_BYTES: usize = 40;

/// What a log holds.
#[derive(Clone, Debug, PartialEq)]
struct Contents {
    vote: Option<Bytes>,
    purged: Option<Bytes>,
    start: u64,
    entries: Vec<(u64, Bytes)>,
}

async fn contents(log: &Log) -> Contents {
    let range = log.indexes();
    let entries = log.read(range.clone(), usize::MAX).await.unwrap();
    Contents { vote: log.vote(), purged: log.purged(), start: range.start, entries }
}

struct OriginalLog {
    image: Image,
    contents: Contents,
    /// Everything that was ever written at each index.
    ever: BTreeMap<u64, BTreeSet<Bytes>>,
    votes: BTreeSet<Bytes>,
}

async fn append(log: &Log, entries: Vec<(u64, Bytes)>) {
    let (done, durable) = tokio::sync::oneshot::channel();
    log.append(entries, Box::new(move |result| drop(done.send(result)))).await.unwrap();
    durable.await.unwrap().unwrap();
}

fn original() -> &'static OriginalLog {
    static ORIGINAL: OnceLock<OriginalLog> = OnceLock::new();
    ORIGINAL.get_or_init(|| {
        let memory = Memory::new();
        let mut ever: BTreeMap<u64, BTreeSet<Bytes>> = BTreeMap::new();
        let mut entries = |range: std::ops::Range<u64>, length: usize| {
            let entries: Vec<_> =
                range.map(|index| (index, Bytes::from(vec![index as u8 + 1; length]))).collect();
            entries.iter().for_each(|(index, bytes)| {
                ever.entry(*index).or_default().insert(bytes.clone());
            });
            entries
        };
        let votes = [&b"vote of term 1"[..], b"vote of term 2"].map(Bytes::from_static);
        let contents = wait(async {
            let log = Log::open(&world(&memory), Path::new(DIR), SMALL_CONFIG).await.unwrap();
            append(&log, entries(0..20, 40)).await;
            log.save_vote(votes[0].clone()).await.unwrap();
            append(&log, entries(20..30, 60)).await;
            log.purge(12, Bytes::from_static(b"12")).await.unwrap();
            log.truncate_after(Some(24)).await.unwrap();
            append(&log, entries(25..40, 30)).await;
            log.save_committed(Bytes::from_static(b"30")).await.unwrap();
            append(&log, entries(40..42, 33)).await;
            log.save_vote(votes[1].clone()).await.unwrap();
            contents(&log).await
        });
        memory.kill();
        OriginalLog { image: image(&memory, Path::new(DIR)), contents, ever, votes: votes.into() }
    })
}

/// The input is a list of changes or, after a byte 255, the first segment itself.
pub fn run(bytes: &[u8]) {
    match bytes.split_first() {
        Some((255, segment)) => open_arbitrary(segment),
        _ => open_damaged(bytes),
    }
}

fn open_damaged(bytes: &[u8]) {
    let original = original();
    let mut image = original.image.clone();
    let done = damage(&mut image, &changes(bytes));
    // The newest segment is the last one before the spare. Its last mark is at the end of its data.
    let newest = image.len() - 2;
    let end = original.image[newest].1.iter().rposition(|byte| *byte != 0).unwrap() + 1;
    let tail = end.next_multiple_of(8) - MARK_BYTES;
    let vouched = !done.has_range_damage && done.flips.iter().all(|(file, at)| *file != newest || *at < tail);
    let memory = disk(Path::new(DIR), &image);
    wait(async {
        match Log::open(&world(&memory), Path::new(DIR), SMALL_CONFIG).await {
            Ok(log) => {
                let found = contents(&log).await;
                if vouched {
                    assert_eq!(found, original.contents, "something acknowledged is lost");
                }
                for (index, entry) in &found.entries {
                    assert!(original.ever[index].contains(entry), "entry {index} was never written");
                }
                assert!(found.vote.iter().all(|vote| original.votes.contains(vote)));
                check_writable(&log).await;
            }
            Err(OpenError::Corrupt { .. } | OpenError::Io(_)) => {}
            Err(OpenError::Newer { .. }) => panic!("damage passed for a newer format"),
        }
    });
}

/// Opens a log with arbitrary bytes as its only segment.
fn open_arbitrary(segment: &[u8]) {
    let image = vec![(Path::new(DIR).join("0000000000000001.log"), segment.to_vec())];
    let memory = disk(Path::new(DIR), &image);
    wait(async {
        if let Ok(log) = Log::open(&world(&memory), Path::new(DIR), SMALL_CONFIG).await {
            contents(&log).await;
        }
    });
}

/// Checks that an opened log can be written.
async fn check_writable(log: &Log) {
    let next = log.indexes().end;
    append(log, vec![(next, Bytes::from_static(b"more"))]).await;
    assert_eq!(log.read(next..next + 1, 100).await.unwrap(), [(next, Bytes::from_static(b"more"))]);
}
