//! A reader that is killed again and again, while leaders are killed, too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use gossamer_client::{Client, Kind, PutOptions};
use serde_json::Value;

use super::{json, read};
use crate::cluster::{Cluster, Who, wait};
use crate::random::SplitMix;

/// How many changes are made, unless `GOSSAMER_CHANGES` says otherwise.
const CHANGES: usize = 1500;
/// The reader is killed once in this many changes, and a leader once in ten times as many.
const CHANGES_PER_KILL: usize = 150;
const WRITERS: usize = 8;
/// Number of names that each writer uses.
const NAMES_PER_WRITER: usize = 20;
/// The file that is written last.
const LAST_FILE: &str = "watched/last";

/// A reader's view of the files. Each change must be consistent with this view, or be a repeat.
#[derive(Default)]
struct LocalCopy {
    files: BTreeMap<String, u64>,
    index: u64,
    /// The names that changed with this index.
    latest: BTreeSet<String>,
}

impl LocalCopy {
    fn take(&mut self, line: &Value) {
        let index = line["index"].as_u64().unwrap();
        assert!(index >= self.index, "{line} after {}", self.index);
        if index > self.index {
            self.index = index;
            self.latest.clear();
        }
        let Some(name) = line["name"].as_str() else { return };
        let version = line["version"].as_u64().unwrap();
        let is_new = self.latest.insert(name.to_owned());
        let before = match line["change"].as_str() {
            Some("removed") => self.files.remove(name),
            _ => self.files.insert(name.to_owned(), version),
        };
        let fits = match line["change"].as_str() {
            Some("created") => before.is_none(),
            Some("replaced") => before.is_some_and(|before| before < version),
            Some("removed") => before == Some(version),
            _ => false,
        };
        assert!(fits || !is_new, "{line}, and there was {before:?}");
    }
}

async fn write(client: Client, writer: usize, count: &AtomicUsize, end: usize) {
    let mut random = SplitMix::new(writer as u64);
    while count.fetch_add(1, Ordering::Relaxed) < end {
        let (one, step) = (random.below(NAMES_PER_WRITER), 1 + random.below(NAMES_PER_WRITER - 1));
        let (name, other) = (name(writer, one), name(writer, (one + step) % NAMES_PER_WRITER));
        let content = Bytes::from(random.next().to_string());
        let failed = match random.below(10) {
            0..6 => {
                let put = client.put_bytes(&name, content, PutOptions::default()).await;
                put.err().map(|error| error.kind())
            }
            6..8 => client.delete(&name, None).await.err().map(|error| error.kind()),
            8 => client.rename(&name, &other, None).await.err().map(|error| error.kind()),
            _ => client.copy(&name, &other, None).await.err().map(|error| error.kind()),
        };
        assert!(failed.is_none_or(|kind| kind == Kind::NotFound), "{name}: {failed:?}");
    }
}

fn name(writer: usize, number: usize) -> String {
    format!("watched/{writer}/{number}")
}

/// While files are written, moved, copied and removed, and leaders are killed, a reader is killed again and again, and resumes at whichever
/// node accepts it. It gets every change in order, and in the end has the files that the store has.
#[test]
fn killed_again_and_again() {
    let changes = std::env::var("GOSSAMER_CHANGES").map_or(CHANGES, |changes| changes.parse().unwrap());
    let mut cluster = Cluster::start(3);
    let (runtime, count) = (tokio::runtime::Runtime::new().unwrap(), Arc::new(AtomicUsize::new(0)));
    let writers: Vec<_> = (0..WRITERS)
        .map(|writer| {
            let (client, count) = (runtime.block_on(async { cluster.client() }), count.clone());
            runtime.spawn(async move { write(client, writer, &count, changes).await })
        })
        .collect();
    let queues = cluster.queue_addrs();
    let reader = std::thread::spawn(move || {
        let (mut copy, mut random, mut lives) = (LocalCopy::default(), SplitMix::new(1), 0);
        while !copy.files.contains_key(LAST_FILE) {
            lives += 1;
            let (from, mut left) = (copy.index.to_string(), 1 + random.below(2 * CHANGES_PER_KILL));
            let mut command = crate::program::gossamer();
            command.env("GOSSAMER_QUEUE", &queues).args(["watch", "watched/", "--json", "--from", &from]);
            read(&mut command, |line| {
                copy.take(&json(line));
                left -= 1;
                left > 0 && !copy.files.contains_key(LAST_FILE)
            });
        }
        (copy, lives)
    });
    for killed in 1..=changes / CHANGES_PER_KILL / 10 + 1 {
        let due = killed * changes / (changes / CHANGES_PER_KILL / 10 + 2);
        wait("changes", || (count.load(Ordering::Relaxed) >= due).then_some(()));
        let leader = Who::Node(cluster.leader());
        cluster.kill(leader);
        cluster.start_again(leader);
        cluster.wait_voters(3);
    }
    runtime.block_on(async {
        for writer in writers {
            writer.await.unwrap();
        }
        let client = cluster.client();
        client.put_bytes(LAST_FILE, Bytes::new(), PutOptions::default()).await.unwrap();
    });
    let (copy, lives) = reader.join().unwrap();
    assert!(lives > changes / CHANGES_PER_KILL / 4, "the reader was killed only {lives} times");
    let there = cluster.run(&["ls", "-r", "--json", "watched/"]).ok().json();
    let version =
        |file: &Value| (file["name"].as_str().unwrap().to_owned(), file["version"].as_u64().unwrap());
    assert_eq!(copy.files, there.iter().map(version).collect());
}
