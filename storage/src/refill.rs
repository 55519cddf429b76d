//! Stores small files from the log that did not fit on the disk before. Other nodes may not have them.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::APPEND_BYTES;
use gossamer_records::v1::{self, log_entry::Payload};
use gossamer_world::World;
use gossamer_world::files::is_bad_sector;
use prost::Message;
use tokio::sync::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;

use super::catalogue::Catalogue;
use super::extents::{ChunkError, Chunks, Purpose};
use super::kv::backend::BackendError;
use super::log::Log;

/// Copies refused chunks from the log to the chunk store.
pub struct Refill {
    world: World,
    /// Contains the bytes of the refused chunks until their entries are purged.
    log: Log,
    /// Knows how far the log is applied.
    catalogue: Arc<Catalogue>,
    /// Lacks the refused chunks.
    chunks: Arc<Chunks>,
    /// Held during a pass and while the catalogue is replaced. During a replacement no record names a chunk, so nothing would
    /// seem to be missing.
    passing: Mutex<()>,
}

/// Why a pass failed. It will be tried again.
#[derive(Debug, thiserror::Error)]
pub enum RefillError {
    /// The log cannot be read.
    #[error("the log: {0}")]
    Log(#[from] io::Error),
    /// The chunks cannot be stored.
    #[error(transparent)]
    Chunks(#[from] ChunkError),
}

impl From<BackendError> for RefillError {
    fn from(error: BackendError) -> Self {
        RefillError::Chunks(error.into())
    }
}

impl Refill {
    /// Creates a refill for this node's log.
    pub fn new(world: &World, log: &Log, catalogue: &Arc<Catalogue>, chunks: &Arc<Chunks>) -> Self {
        Refill {
            world: world.clone(),
            log: log.clone(),
            catalogue: catalogue.clone(),
            chunks: chunks.clone(),
            passing: Mutex::default(),
        }
    }

    /// Marks the whole log as refused if any chunk is missing, because this process does not know which chunks the previous one refused.
    /// Called before the log can be purged.
    pub fn begin(&self) {
        let held = self.log.indexes();
        if self.chunks.missing_count() > 0 && !held.is_empty() {
            self.chunks.refused.refuse(held.start);
            self.chunks.refused.refuse(held.end - 1);
        }
    }

    /// Prevents passes until the guard is dropped.
    pub async fn pause(&self) -> MutexGuard<'_, ()> {
        self.passing.lock().await
    }

    /// Goes once through the range of entries whose chunks were refused. Ends early on shutdown, or if there is no room for the next file.
    pub async fn pass(&self, shutdown: &CancellationToken) -> Result<(), RefillError> {
        let _alone = self.passing.lock().await;
        let Some(refused) = self.chunks.refused.range() else { return Ok(()) };
        // The chunks of later entries may still be stored when the entries are applied.
        let applied = self.catalogue.applied().at.map_or(0, |at| at.index);
        let (first, end) = (*refused.start(), applied.min(*refused.end()) + 1);
        let mut next = first.max(self.log.indexes().start);
        let mut taken = 0;
        while next < end && !shutdown.is_cancelled() {
            let entries = self.read(next, end).await?;
            let Some((last, _)) = entries.last() else { break };
            next = last + 1;
            let chunks = self.chunks.clone();
            taken += self.world.blocking.run(move || take(&chunks, entries)).await?;
        }
        if next >= end {
            self.chunks.refused.accept(end - 1);
        }
        if taken > 0 {
            tracing::info!(chunks = taken, "small files that did not fit before are now stored");
        }
        Ok(())
    }

    /// Returns some entries from `next` on. An entry that cannot be read is lost, and is returned as empty.
    async fn read(&self, next: u64, end: u64) -> io::Result<Vec<(u64, Bytes)>> {
        match self.log.read(next..end, APPEND_BYTES).await {
            Err(error) if is_damage(&error) => {}
            read => return read,
        }
        match self.log.read(next..next + 1, APPEND_BYTES).await {
            Err(error) if is_damage(&error) => {
                tracing::error!(index = next, %error, "an entry of the log cannot be read: its content is not stored");
                Ok(vec![(next, Bytes::new())])
            }
            read => read,
        }
    }
}

fn is_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof) || is_bad_sector(error)
}

/// Stores the missing chunks of these entries and returns how many there were. They are durable when this returns. Entries
/// before an error are accepted, so that the log may be purged up to there.
fn take(chunks: &Chunks, entries: Vec<(u64, Bytes)>) -> Result<usize, RefillError> {
    let (mut taken, mut done, mut stopped) = (Vec::new(), None, None);
    for (index, entry) in entries {
        if let Err(error) = take_entry(chunks, entry, &mut taken) {
            stopped = Some(error);
            break;
        }
        done = Some(index);
    }
    // Also covers chunks that another task has just stored, because the log will be purged on this basis.
    chunks.sync()?;
    chunks.index.lock().settle(&taken)?;
    if let Some(index) = done {
        chunks.refused.accept(index);
    }
    stopped.map_or(Ok(taken.len()), Err)
}

fn take_entry(chunks: &Chunks, entry: Bytes, taken: &mut Vec<Hash>) -> Result<(), RefillError> {
    // An entry that cannot be decoded was never applied by any node.
    let Ok(v1::LogEntry { payload: Some(Payload::Batch(batch)), .. }) = v1::LogEntry::decode(entry) else {
        return Ok(());
    };
    for content in batch.commands.iter().flat_map(v1::Command::inline_chunks) {
        let hash = Hash::of(content);
        if chunks.is_missing(&hash)? {
            chunks.put(hash, content, Purpose::Apply)?;
            taken.push(hash);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
