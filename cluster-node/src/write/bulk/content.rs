//! Looks up and protects the part of a file's content that lies in some shards.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, HAVE_HASHES, SEAL_PAUSE};
use gossamer_proto::placement::{Shard, Shards};
use tokio::time::sleep;

use super::stripes::Group;
use crate::storage::extents::{ChunkError, Chunks, Pieces};
use crate::write::WriteContext;
use crate::write::pin::PinError;

/// The chunks that a seal is about.
#[derive(Clone)]
pub(super) struct Content {
    /// As in the record.
    pub(super) hashes: Vec<Hash>,
    pub(super) depth: u32,
    pub(super) shards: Shards,
}

/// What a node has of them.
#[derive(Default)]
pub(super) struct Stock {
    /// The Collect number before the look-up.
    pub(super) collect_number: u64,
    /// If there are any, the other fields are incomplete.
    pub(super) missing_lists: Vec<Hash>,
    pub(super) missing: BTreeSet<Hash>,
    /// The number of different chunks in each shard that has any.
    pub(super) counts: BTreeMap<Shard, u64>,
    /// The number of chunks in the whole content.
    pub(super) length: u64,
    /// Like `counts`, for the chunks that no record names yet.
    pub(super) unnamed: BTreeMap<Shard, u64>,
}

/// All chunks of a file.
pub(super) struct Listing {
    /// The Collect number before the look-up.
    pub(super) collect_number: u64,
    /// The number of chunks in the content.
    pub(super) length: u64,
    /// Each once, in the order of the file.
    pub(super) chunks: Vec<(Hash, Group)>,
}

impl Stock {
    /// The most that the unnamed chunks of some shards may take.
    pub(super) fn unnamed_bytes(&self, is_counted: impl Fn(Shard) -> bool) -> u64 {
        let counted = self.unnamed.iter().filter(|(shard, _)| is_counted(**shard));
        counted.map(|(_, count)| count * CHUNK_BYTES as u64).sum()
    }
}

impl Content {
    /// Protects the chunks that are held from the next two Collects, and makes them durable.
    pub(super) async fn secure(&self, context: &WriteContext) -> Result<Stock, PinError> {
        let (content, catalogue, chunks) =
            (self.clone(), context.node.catalogue.clone(), context.node.chunks.clone());
        let secure = move || {
            let disks = chunks.disks.disk_mark();
            let stock = content.pin(&chunks, catalogue.collect_number())?;
            chunks.disks.sync_since(disks)?;
            Ok(stock)
        };
        context.blocking(secure).await
    }

    /// Lists the chunks, and finds out which of them a record names already. `None` if a hash list is missing.
    pub(super) async fn list(&self, context: &WriteContext) -> Result<Option<Listing>, PinError> {
        let content = self.clone();
        let node = context.node.clone();
        context.blocking(move || content.read_listing(&node.chunks, node.catalogue.collect_number())).await
    }

    fn read_listing(&self, chunks: &Chunks, collect_number: u64) -> Result<Option<Listing>, PinError> {
        let mut hashes = if self.depth == 0 { self.hashes.clone() } else { Vec::new() };
        for list in self.hashes.iter().filter(|_| self.depth > 0) {
            match chunks.get_checked(list) {
                Ok(Some(bytes)) => {
                    hashes.extend(Hash::list(&bytes).map_err(|error| PinError::List(*list, error))?)
                }
                Ok(None) | Err(ChunkError::Corrupt(_)) => return Ok(None),
                Err(error) => return Err(error.into()),
            }
        }
        let mut listing = Listing { collect_number, length: hashes.len() as u64, chunks: Vec::new() };
        // Other nodes may have freed the chunks of a record whose references this one has yet to remove.
        let released = chunks.index.list_released().map_err(ChunkError::from)?;
        let mut seen = BTreeSet::new();
        for hash in hashes.into_iter().filter(|hash| seen.insert(*hash)) {
            // A client may have had to send it again because it was lost. Then the other assignees have nothing to fall back on.
            let is_named = chunks.index.is_named(&hash, &released).map_err(ChunkError::from)?
                && !Pieces(chunks).forms(&hash)?.has_whole();
            listing.chunks.push((hash, Group { shard: Shard::of(&hash), is_named }));
        }
        Ok(Some(listing))
    }

    /// Protects them again after each Collect, for as long as a seal takes.
    pub(super) async fn keep(&self, context: &WriteContext) -> Result<!, PinError> {
        let mut number = context.node.catalogue.collect_number();
        loop {
            sleep(SEAL_PAUSE).await;
            if context.node.catalogue.collect_number() > number {
                number = self.secure(context).await?.collect_number;
            }
        }
    }

    fn pin(&self, chunks: &Chunks, collect_number: u64) -> Result<Stock, PinError> {
        let mut stock = Stock { collect_number, ..Stock::default() };
        if self.depth == 0 {
            self.pin_listed(chunks, self.hashes.clone(), &mut stock)?;
            return Ok(stock);
        }
        chunks.pin(&self.hashes)?;
        for list in &self.hashes {
            match chunks.get_checked(list) {
                Ok(Some(bytes)) => {
                    let listed = Hash::list(&bytes).map_err(|error| PinError::List(*list, error))?;
                    self.pin_listed(chunks, listed, &mut stock)?;
                }
                Ok(None) | Err(ChunkError::Corrupt(_)) => stock.missing_lists.push(*list),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(stock)
    }

    fn pin_listed(
        &self,
        chunks: &Chunks,
        mut listed: Vec<Hash>,
        stock: &mut Stock,
    ) -> Result<(), ChunkError> {
        stock.length += listed.len() as u64;
        listed.retain(|hash| self.shards.covers(hash));
        listed.sort_unstable();
        listed.dedup();
        // The index is locked for one step at a time.
        for step in listed.chunks(HAVE_HASHES) {
            stock.missing.extend(chunks.pin(step)?);
            for hash in step {
                *stock.counts.entry(Shard::of(hash)).or_default() += 1;
                if !chunks.index.is_referenced(hash)? {
                    *stock.unnamed.entry(Shard::of(hash)).or_default() += 1;
                }
            }
        }
        Ok(())
    }
}
