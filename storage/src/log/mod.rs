//! The log stores vote, entries and committed mark as one stream of checksummed records in segment files.
//!
//! # Layout
//! - `record`, `segment`: the format on disk; `checkpoint`: the state that a new segment carries over
//! - `tail`: writes at the end; `writer`: the task that does this, with one fdatasync per batch
//! - `state`: entries by index, and the queue; `read`: reads entries back
//! - `recover`, `scan`: open the log; `error`: why that may fail; `check`: checks closed segments, for scrub
//!
//! # On disk
//! All numbers are little-endian, and all checksums are CRC-32 (IEEE). A *position* counts the bytes of the whole stream,
//! including segment headers. Segments are files named `<sequence, 16 digits>.log`, numbered without gaps and preallocated. The
//! file `spare` will become the next one. A segment begins with 72 bytes:
//!
//! | bytes | |
//! | --- | --- |
//! | 0..16 | `GOSSLOG\n`, format (u32), checksum of both (u32): the same in every format |
//! | 16..40 | sequence; position of the file's first byte, where the previous segment ends; index of the next entry |
//! | 40..56 | length of the file; position up to which the stream was durable before the file got its name |
//! | 56..72 | random nonce (u64), 0 (u32), checksum of all before (u32) |
//!
//! Records follow, each padded with zeros to eight bytes. The first ones repeat vote, committed mark and purge, so that older
//! segments can be removed. The nonce seeds every checksum in the segment, so that neither old bytes on the disk nor a user's
//! file that contains records are taken for records.
//!
//! | bytes | |
//! | --- | --- |
//! | 0..4 | `GLR`, kind (1 vote, 2 entry, 3 truncate, 4 purge, 5 committed, 6 mark) |
//! | 4..8 | length of the payload |
//! | 8..24 | position of the record; index (entry: its own; truncate: the first removed; purge: the last removed) |
//! | 24..32 | durable mark: position up to which the stream was known fdatasync'ed when the record was written |
//! | 32..40 | checksum of the padded payload; checksum of this header |
//!
//! # Invariants
//! - The log reports nothing as durable before fdatasync has returned. After a failed write or sync it writes nothing more.
//! - A segment is completely durable before the next one exists. A new segment, including the records carried over, is durable
//!   before it gets its name. So a file with a segment's name has a durable header.
//! - After every batch a mark is written. Damage below the highest mark is corruption, and the log refuses to open. Unreadable
//!   data above it is a torn tail, which is cut off and overwritten with zeros before anything is written there.
//! - Segments are removed oldest first, after the purge that allows it is durable. Each removal is durable before the next.
//!
//! # What it does not guarantee
//! - The last mark itself is not synced: after a power loss, damage to the very last batch looks like a torn tail. So does
//!   damage to everything from some point to the end, including the last mark.
//! - The log does not notice if its newest segments disappear together with their names.

mod check;
mod checkpoint;
mod error;
mod read;
mod record;
mod recover;
mod scan;
mod segment;
mod state;
mod tail;
mod writer;

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::limits::LOG_RECORD_BYTES;
use gossamer_world::{Blocking, Files, World};
use tokio::sync::{Mutex, oneshot};

pub use error::OpenError;
use record::{Kind, Record};
use segment::Segment;
use state::{LogState, Request, SharedLog};

/// Called once with the result: the data is durable, or writing it has failed. Must not block.
pub type Durable = Box<dyn FnOnce(io::Result<()>) + Send>;

/// Size limits of the log.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    /// Size of a segment in bytes. A larger record gets a larger segment.
    pub segment_bytes: u64,
    /// Maximum bytes of written entries that are kept in memory.
    pub cache_bytes: usize,
}

/// A handle to the log. Clones share one log. When the last one is dropped, the writer finishes the queue and ends.
#[derive(Clone)]
pub struct Log(Arc<Inner>);

struct Inner {
    shared: Arc<SharedLog>,
    files: Arc<dyn Files>,
    dir: PathBuf,
    blocking: Blocking,
    /// Held while segments are removed, so that only one task does so at a time, oldest first.
    removal: Mutex<()>,
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.shared.state().closed = true;
        self.shared.wake.notify_one();
    }
}

/// Returns whether there is a log in `dir`. A spare file alone does not count.
pub fn is_there(files: &dyn Files, dir: &Path) -> io::Result<bool> {
    match files.list(dir) {
        Ok(names) => Ok(names.iter().any(|name| segment::sequence(name).is_some())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

impl Log {
    /// Opens the log in `dir` or creates it, and starts its writer task on the current runtime.
    pub async fn open(world: &World, dir: &Path, config: Config) -> Result<Log, OpenError> {
        let (in_world, in_dir) = (world.clone(), dir.to_owned());
        let (state, tail) = world.blocking.run(move || recover::open(&in_world, &in_dir, &config)).await?;
        let shared = Arc::new(SharedLog::new(state, config.cache_bytes));
        let writer = tokio::spawn(writer::run(shared.clone(), tail, world.blocking));
        let watched = shared.clone();
        tokio::spawn(async move {
            if let Err(error) = writer.await {
                watched.fail(&io::Error::other(error), Vec::new());
            }
        });
        let (files, blocking) = (world.files.clone(), world.blocking);
        Ok(Log(Arc::new(Inner { shared, files, dir: dir.to_owned(), blocking, removal: Mutex::default() })))
    }

    /// Returns the last durable vote, as opaque bytes.
    pub fn vote(&self) -> Option<Bytes> {
        self.0.shared.state().vote.clone()
    }

    /// Saves the vote. It is durable when this returns.
    pub async fn save_vote(&self, vote: Bytes) -> io::Result<()> {
        let record = Record { kind: Kind::Vote, index: 0, payload: vote };
        self.write(record, |_| Ok(true)).await
    }

    /// Returns the last saved committed mark, as opaque bytes.
    pub fn committed(&self) -> Option<Bytes> {
        self.0.shared.state().committed.clone()
    }

    /// Saves the committed mark with the next write. If no write follows soon, the mark is written alone, so that a node
    /// that loses power knows what was committed.
    pub async fn save_committed(&self, committed: Bytes) -> io::Result<()> {
        check_size(&committed)?;
        let mut state = self.0.shared.alive()?;
        state.committed = Some(committed);
        let waited = std::mem::replace(&mut state.committed_waits, true);
        let is_seen = waited || state.mark_is_timed;
        drop(state);
        if !is_seen {
            self.0.shared.wake.notify_one();
        }
        Ok(())
    }

    /// Returns the id that the last `purge` was given, as opaque bytes.
    pub fn purged(&self) -> Option<Bytes> {
        self.0.shared.state().purged.as_ref().map(|(_, id)| id.clone())
    }

    /// Returns the indexes in the log. If it has no entries, the range is empty and starts at the next index that may be appended.
    pub fn indexes(&self) -> Range<u64> {
        let state = self.0.shared.state();
        state.first..state.next()
    }

    /// Appends consecutive entries. They are readable when this returns. `durable` is called in the order of appends, once the
    /// entries are synced or have failed, even if this returns an error. A log that never held an entry may begin at any index.
    pub async fn append(&self, entries: Vec<(u64, Bytes)>, durable: Durable) -> io::Result<()> {
        match self.try_append(entries, durable).await {
            Ok(()) => Ok(()),
            Err((error, durable)) => {
                durable(Err(io::Error::new(error.kind(), error.to_string())));
                Err(error)
            }
        }
    }

    async fn try_append(
        &self,
        entries: Vec<(u64, Bytes)>,
        durable: Durable,
    ) -> Result<(), (io::Error, Durable)> {
        if let Some(error) = entries.iter().find_map(|(_, payload)| check_size(payload).err()) {
            return Err((error, durable));
        }
        let bytes = entries.iter().map(|(_, payload)| payload.len() + record::HEADER_BYTES as usize).sum();
        let permits = match self.0.shared.room(bytes).await {
            Ok(permits) => permits,
            Err(error) => return Err((error, durable)),
        };
        let mut state = match self.0.shared.alive() {
            Ok(state) => state,
            Err(error) => return Err((error, durable)),
        };
        if let Err(error) = check_order(&state, &entries) {
            return Err((error, durable));
        }
        let number = state.next_number;
        for (index, payload) in &entries {
            state.append(*index, payload);
        }
        let record = |(index, payload)| Record { kind: Kind::Entry, index, payload };
        let records = entries.into_iter().map(record).collect();
        state.queue.push_back(Request { records, number, done: durable, _permits: permits });
        self.0.shared.wake.notify_one();
        Ok(())
    }

    /// Removes every entry after `last`, or all entries if it is None. The removal is durable when this returns.
    pub async fn truncate_after(&self, last: Option<u64>) -> io::Result<()> {
        let index = match last {
            Some(last) => last + 1,
            None => self.indexes().start,
        };
        let record = Record { kind: Kind::Truncate, index, payload: Bytes::new() };
        self.write(record, |state| {
            if index < state.first {
                return Err(invalid(format!("cannot truncate to {index}: purged up to {}", state.first)));
            }
            let removes = index < state.next();
            if removes {
                state.truncate(index);
            }
            Ok(removes)
        })
        .await
    }

    /// Removes entries up to and including `upto`, and remembers `id`. The removal is durable when this returns. Deletes
    /// segments that are not needed any more.
    pub async fn purge(&self, upto: u64, id: Bytes) -> io::Result<()> {
        let record = Record { kind: Kind::Purge, index: upto, payload: id.clone() };
        self.write(record, |state| {
            let purges = state.purged.as_ref().is_none_or(|(purged, _)| *purged < upto);
            if purges {
                state.purged = Some((upto, id));
                state.purge(upto);
            }
            Ok(purges)
        })
        .await?;
        self.remove_segments(upto).await
    }

    /// Returns the existing entries of `range` in order. Stops before `max_bytes` would be exceeded, but returns at least one.
    pub async fn read(&self, range: Range<u64>, max_bytes: usize) -> io::Result<Vec<(u64, Bytes)>> {
        read::read(&self.0.shared, self.0.blocking, range, max_bytes).await
    }

    /// Returns the size of all segments in bytes, without the spare one.
    pub fn bytes(&self) -> u64 {
        self.0.shared.state().segments.iter().map(|held| held.segment.header.length).sum()
    }

    /// Waits until a write or a sync has failed. The node must then stop, and the operation is never retried.
    pub async fn failed(&self) -> io::Error {
        let mut failure = self.0.shared.failure.subscribe();
        match failure.wait_for(Option::is_some).await.map(|failure| failure.clone()) {
            Ok(Some(failure)) => failure.error(),
            // The sender is owned by `self`.
            Ok(None) | Err(_) => std::future::pending().await,
        }
    }

    /// Waits until everything in the queue is durable, and stops the writer. All later calls fail, except those that only return state.
    pub async fn close(&self) -> io::Result<()> {
        let (done, outcome) = oneshot::channel();
        let permits = self.0.shared.room(0).await?;
        {
            let mut state = self.0.shared.alive()?;
            state.closed = true;
            state.queue.push_back(Request {
                records: Vec::new(),
                number: 0,
                done: reply_to(done),
                _permits: permits,
            });
        }
        self.0.shared.wake.notify_one();
        await_outcome(outcome).await
    }

    /// Queues one record and waits until it is durable. If `change` reports that nothing has to be done, waits only for the queue: another
    /// caller may have made the same change, whose record is not durable yet.
    async fn write(
        &self,
        record: Record,
        change: impl FnOnce(&mut LogState) -> io::Result<bool>,
    ) -> io::Result<()> {
        check_size(&record.payload)?;
        let (done, outcome) = oneshot::channel();
        let permits = self.0.shared.room(record.size() as usize).await?;
        {
            let mut state = self.0.shared.alive()?;
            let records = if change(&mut state)? { vec![record] } else { Vec::new() };
            state.queue.push_back(Request { records, number: 0, done: reply_to(done), _permits: permits });
        }
        self.0.shared.wake.notify_one();
        await_outcome(outcome).await
    }

    /// Removes the oldest segments, as long as they never contained an entry above `upto`.
    async fn remove_segments(&self, upto: u64) -> io::Result<()> {
        let _removal = self.0.removal.lock().await;
        let removed: Vec<Arc<Segment>> = {
            let mut state = self.0.shared.alive()?;
            let older = state.segments.len() - 1;
            let purged = state.segments.iter().take(older).take_while(|held| held.last_index <= Some(upto));
            let purged = purged.count();
            state.segments.drain(..purged).map(|held| held.segment).collect()
        };
        let (files, dir) = (self.0.files.clone(), self.0.dir.clone());
        let result = self.0.blocking.run(move || remove(&*files, &dir, &removed)).await;
        match &result {
            Ok(()) => self.0.shared.state().freed = true,
            Err(error) => self.0.shared.fail(error, Vec::new()),
        }
        result
    }
}

/// Each removal is durable before the next, so that a power loss never leaves a gap.
fn remove(files: &dyn Files, dir: &Path, segments: &[Arc<Segment>]) -> io::Result<()> {
    for segment in segments {
        files.remove(&dir.join(segment.name()))?;
        files.sync_dir(dir)?;
    }
    Ok(())
}

fn reply_to(done: oneshot::Sender<io::Result<()>>) -> Durable {
    Box::new(move |result| {
        // The caller may have given up waiting. The record is written anyway.
        let _ = done.send(result);
    })
}

async fn await_outcome(outcome: oneshot::Receiver<io::Result<()>>) -> io::Result<()> {
    outcome.await.unwrap_or_else(|_| Err(io::Error::other("the log's writer is gone")))
}

fn check_size(payload: &Bytes) -> io::Result<()> {
    if payload.len() > LOG_RECORD_BYTES {
        return Err(invalid(format!("a record of {} bytes is too large for the log", payload.len())));
    }
    Ok(())
}

fn check_order(state: &LogState, entries: &[(u64, Bytes)]) -> io::Result<()> {
    let Some((first, _)) = entries.first() else { return Ok(()) };
    let untouched = state.slots.is_empty() && state.purged.is_none() && state.first == 0;
    let start = if untouched { *first } else { state.next() };
    match (start..).zip(entries).find(|(expected, (index, _))| expected != index) {
        Some((expected, (index, _))) => {
            Err(invalid(format!("cannot append entry {index}: the next is {expected}")))
        }
        None => Ok(()),
    }
}

fn invalid(what: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, what)
}
