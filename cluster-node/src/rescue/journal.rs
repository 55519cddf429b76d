//! The log in a data folder, as far as it can be read.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{APPEND_BYTES, SEGMENT_BYTES};
use gossamer_proto::v1::{self, log_entry};
use gossamer_world::World;
use gossamer_world::files::{Files, Mode};
use prost::Message;

use super::RescueError;
use crate::storage::catalogue::{Entry, Payload};
use crate::storage::extents::{ChunkError, Chunks, Purpose};
use crate::storage::log::{self, Log};
use crate::storage::position::Position;

/// The entries of a log, and where it holds the content of small files.
pub(super) struct Journal {
    log: Log,
    /// Description of the first damage. The entries after it are left out.
    pub(super) damage: Option<String>,
    /// The last entry that is known to be committed.
    pub(super) committed: Option<Position>,
    pub(super) last: Option<Position>,
    /// Location of the content of small files: the first bytes of the hash, and the index of the entry. Sorted.
    small: Vec<(u64, u64)>,
}

impl Journal {
    /// Opens the log in `dir`, whose files are changed if the log is damaged.
    pub(super) async fn open(world: &World, dir: &Path) -> Result<Journal, RescueError> {
        let config = log::Config { segment_bytes: SEGMENT_BYTES, cache_bytes: 0 };
        let (mut damage, mut seen) = (None, BTreeSet::new());
        let log = loop {
            match Log::open(world, dir, config).await {
                Err(error @ log::OpenError::Corrupt { .. }) => {
                    let log::OpenError::Corrupt { file, offset, .. } = &error else { continue };
                    // If the segment is still damaged after it was cut, it is removed as a whole.
                    let from = if seen.insert((file.clone(), *offset)) { *offset } else { 0 };
                    cut(&*world.files, dir, file, from).map_err(|error| RescueError::io(dir, error))?;
                    damage.get_or_insert_with(|| error.to_string());
                }
                opened => break opened.map_err(|error| RescueError::damaged(dir, error))?,
            }
        };
        let decode = |id: Bytes| v1::LogId::decode(id).ok().map(Position::from);
        let committed = log.committed().and_then(decode).max(log.purged().and_then(decode));
        let mut journal = Journal { log, damage, committed, last: None, small: Vec::new() };
        let end = journal.end();
        journal.last = match journal.position(end.saturating_sub(1)).await {
            None => journal.log.purged().and_then(decode),
            last => last,
        };
        Ok(journal)
    }

    /// Returns the first index in the log.
    pub(super) fn begins(&self) -> u64 {
        self.log.indexes().start
    }

    /// Returns the index after the last entry.
    pub(super) fn end(&self) -> u64 {
        self.log.indexes().end
    }

    /// Returns the id of the entry at this index.
    pub(super) async fn position(&self, index: u64) -> Option<Position> {
        let entries = self.log.read(index..index + 1, APPEND_BYTES).await.ok()?;
        entries.first().and_then(|(_, bytes)| Some(decode(bytes.clone())?.at))
    }

    /// Returns some entries from `next` on, before `end`. Returns none at the end or if the next entry cannot be read.
    pub(super) async fn entries(&self, next: u64, end: u64) -> Vec<Entry> {
        let read = self.log.read(next..end, APPEND_BYTES).await.unwrap_or_else(|error| {
            tracing::error!(index = next, %error, "the log cannot be read");
            Vec::new()
        });
        let is_next = |(entry, index): &(Entry, u64)| entry.at.index == *index;
        let decoded = read.into_iter().map_while(|(_, bytes)| decode(bytes)).zip(next..);
        decoded.take_while(is_next).map(|(entry, _)| entry).collect()
    }

    /// Stores the content of small files that the extents lack, for example after a power cut, and notes where the log has it.
    pub(super) async fn keep_small(&mut self, world: &World, chunks: &Arc<Chunks>) -> Result<(), ChunkError> {
        let (mut next, end) = (self.begins(), self.end());
        while next < end {
            let entries = self.entries(next, end).await;
            next += entries.len() as u64;
            if entries.is_empty() {
                break;
            }
            let chunks = chunks.clone();
            self.small.extend(world.blocking.run(move || keep_small(&chunks, &entries)).await?);
        }
        self.small.sort_unstable();
        Ok(())
    }

    /// Returns whether the log may hold the bytes of a chunk.
    pub(super) fn may_have(&self, hash: &Hash) -> bool {
        !self.places(hash).is_empty()
    }

    /// Returns the bytes of a chunk if the log holds them.
    pub(super) async fn small(&self, hash: &Hash) -> Option<Bytes> {
        for (_, index) in self.places(hash) {
            let entries = self.entries(*index, index + 1).await;
            let found = entries.iter().flat_map(small_files).find(|content| Hash::of(content) == *hash);
            if found.is_some() {
                return found.cloned();
            }
        }
        None
    }

    fn places(&self, hash: &Hash) -> &[(u64, u64)] {
        let begins = hash_prefix(hash);
        let from = self.small.partition_point(|(other, _)| *other < begins);
        let length = self.small[from..].partition_point(|(other, _)| *other == begins);
        &self.small[from..from + length]
    }
}

fn hash_prefix(hash: &Hash) -> u64 {
    hash.as_bytes().first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes))
}

fn decode(bytes: Bytes) -> Option<Entry> {
    let entry = v1::LogEntry::decode(bytes).ok()?;
    let payload = match entry.payload? {
        log_entry::Payload::Blank(_) => Payload::Blank,
        log_entry::Payload::Batch(batch) => Payload::Batch(batch),
        log_entry::Payload::Membership(membership) => Payload::Membership(membership),
        log_entry::Payload::Raise(raise) => Payload::Raise(raise),
    };
    Some(Entry { at: entry.id?.into(), payload })
}

/// Returns the small files, patches and hash trees that came with an entry.
fn small_files(entry: &Entry) -> impl Iterator<Item = &Bytes> {
    let commands = match &entry.payload {
        Payload::Batch(batch) => &batch.commands[..],
        Payload::Blank | Payload::Membership(_) | Payload::Raise(_) => &[],
    };
    commands.iter().flat_map(v1::Command::inline_chunks)
}

fn keep_small(chunks: &Chunks, entries: &[Entry]) -> Result<Vec<(u64, u64)>, ChunkError> {
    let mut places = Vec::new();
    for entry in entries {
        for content in small_files(entry) {
            let hash = Hash::of(content);
            places.push((hash_prefix(&hash), entry.at.index));
            if !chunks.has(&hash)? {
                match chunks.put(hash, content, Purpose::Apply) {
                    // Without space, each chunk is read from the log when it is needed.
                    Err(ChunkError::NoSpace { .. }) | Ok(()) => {}
                    failed => failed?,
                }
            }
        }
    }
    Ok(places)
}

/// Removes the part of a log that follows a damaged place.
fn cut(files: &dyn Files, dir: &Path, file: &str, offset: u64) -> io::Result<()> {
    tracing::warn!(dir = %dir.display(), file, offset, "the log is damaged, and read up to there");
    let is_segment = |name: &String| name.ends_with(".log");
    let behind = |name: &String| name.as_str() > file || offset == 0 && name == file;
    for name in files.list(dir)?.iter().filter(|name| is_segment(name) && behind(name)) {
        files.remove(&dir.join(name))?;
    }
    if offset > 0 {
        let segment = files.open(&dir.join(file), Mode::Write)?;
        let length = segment.len()?;
        segment.set_len(offset)?;
        segment.set_len(length)?;
    }
    Ok(())
}
