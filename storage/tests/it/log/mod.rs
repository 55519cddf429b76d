//! The log on disks that fail, lose data and damage it.

mod basics;
mod crashes;
mod damage;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use gossamer_storage::log::{Config, Log, OpenError};
use gossamer_world::memory::Memory;
use gossamer_world::{Blocking, Random, World};

const DIR: &str = "/log";

/// Small enough that a few records fill a segment, and that entries must be read from disk.
const SMALL_CONFIG: Config = Config { segment_bytes: 1024, cache_bytes: 256 };

/// Never returns the same number twice, which is random enough for nonces in a test.
struct Counter(AtomicU64);

impl Random for Counter {
    fn fill(&self, into: &mut [u8]) {
        let number = self.0.fetch_add(1, Ordering::SeqCst).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        for (byte, from) in into.iter_mut().zip(number.to_le_bytes().into_iter().cycle()) {
            *byte = from;
        }
    }
}

static NEXT_COUNTER_START: AtomicU64 = AtomicU64::new(1);

fn world(memory: &Memory) -> World {
    let start = NEXT_COUNTER_START.fetch_add(1 << 32, Ordering::SeqCst);
    World {
        files: Arc::new(memory.clone()),
        random: Arc::new(Counter(AtomicU64::new(start))),
        blocking: Blocking::Inline,
        ..World::real()
    }
}

async fn open(memory: &Memory) -> Result<Log, OpenError> {
    Log::open(&world(memory), Path::new(DIR), SMALL_CONFIG).await
}

/// Simulates one run of a process: its tasks end with it. The clock is paused, so that waiting takes no time.
fn process<T>(life: impl Future<Output = T>) -> T {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().start_paused(true).build().unwrap().block_on(life)
}

/// Appends entries and waits until they are durable.
async fn append(log: &Log, entries: Vec<(u64, Bytes)>) -> std::io::Result<()> {
    let (done, outcome) = tokio::sync::oneshot::channel();
    log.append(entries, Box::new(move |result| drop(done.send(result)))).await?;
    outcome.await.unwrap()
}

/// The content of a log, except for the committed mark.
#[derive(Clone, Debug, Default, PartialEq)]
struct Contents {
    vote: Option<Bytes>,
    purged: Option<Bytes>,
    start: u64,
    entries: Vec<Bytes>,
}

impl Contents {
    async fn of(log: &Log) -> std::io::Result<Contents> {
        let range = log.indexes();
        let read = log.read(range.clone(), usize::MAX).await?;
        assert!(read.iter().map(|(index, _)| *index).eq(range.clone()), "all indexes, in order");
        let entries = read.into_iter().map(|(_, payload)| payload).collect();
        Ok(Contents { vote: log.vote(), purged: log.purged(), start: range.start, entries })
    }
}
