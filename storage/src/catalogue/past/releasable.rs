//! Estimates the disk space that only undo and temporary snapshots hold.
//!
//! The sizes of old records say little about that: a renamed file shares all its chunks with its old record. So some thousand chunks,
//! evenly spread over the bytes, are looked up. One counts if every record that names it would give way.
//!
//! # What it does not guarantee
//! - Apply goes on meanwhile. The result is exact only if nothing changes, and if nothing is shared or there are few chunks.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_records::hash::Hash;
use gossamer_records::history::bucket_of;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::v1;

use crate::catalogue::Catalogue;
use crate::catalogue::rows::old::{self, Old, Retainer};
use crate::catalogue::rows::{file, shared, versioned};
use crate::extents::{ChunkError, Chunks, Owner, Pieces};
use crate::kv::transaction::Transaction;

/// Number of chunks that are looked up.
const SAMPLES: u64 = 4096;
/// Number of records that are looked at for one chunk. With [`SAMPLES`], it bounds the memory.
const OWNERS_PER_SAMPLE: usize = 128;

/// The bytes that would be freed. A chunk that several records share is divided among them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Releasable {
    /// By undo, for each bucket.
    pub undo: BTreeMap<String, u64>,
    /// By snapshots that are temporary or already removed.
    pub snapshots: u64,
}

impl Releasable {
    /// The sum of all.
    pub fn bytes(&self) -> u64 {
        self.undo.values().sum::<u64>() + self.snapshots
    }

    fn share(&mut self, name: &str, retainer: Retainer) -> &mut u64 {
        match retainer {
            Retainer::Undo => self.undo.entry(bucket_of(name).to_owned()).or_default(),
            _ => &mut self.snapshots,
        }
    }
}

/// Selects old records, each with its name.
type Selection<'a> = &'a dyn Fn(&str, &Old) -> bool;

/// A chunk that frees less than its size, or may do so.
struct Sample {
    bucket: String,
    retainer: Retainer,
    /// The bytes for which it stands.
    bytes: u64,
    /// How often its file has it.
    repeats: usize,
    /// Empty if this node misses the chunk. One that is assigned to other nodes frees space there.
    owners: Vec<Owner>,
}

/// Picks a chunk for every `stride` bytes.
struct Sampler<'a> {
    chunks: &'a Chunks,
    stride: u64,
    bucket: String,
    /// Bytes of this bucket since the last sample.
    skipped: u64,
    samples: Vec<Sample>,
}

impl Sampler<'_> {
    fn add_record(&mut self, name: &str, old: &Old) -> Result<(), ChunkError> {
        if self.bucket != bucket_of(name) {
            (self.bucket, self.skipped) = (bucket_of(name).to_owned(), 0);
        }
        let (named, mut left) = (file::chunks(&old.record)?, old.record.base_size());
        if old.record.depth == 0 {
            return self.add_chunks(&named, old.retainer, &mut left);
        }
        named
            .iter()
            .try_for_each(|list| self.add_chunks(&self.chunks.listed_in(list)?, old.retainer, &mut left))
    }

    /// `left` is the rest of the file in bytes.
    fn add_chunks(&mut self, hashes: &[Hash], retainer: Retainer, left: &mut u64) -> Result<(), ChunkError> {
        for hash in hashes {
            let mut bytes = (*left).min(CHUNK_BYTES as u64);
            *left -= bytes;
            if bytes < self.stride {
                self.skipped += bytes;
                if self.skipped < self.stride {
                    continue;
                }
                bytes = std::mem::take(&mut self.skipped);
            }
            let owners =
                if !Pieces(self.chunks).forms(hash)?.is_empty() || !self.chunks.index.is_assigned(hash) {
                    self.chunks.index.owners(hash, OWNERS_PER_SAMPLE)?
                } else {
                    Vec::new()
                };
            let repeats = hashes.iter().filter(|other| *other == hash).count();
            if owners.len() * repeats != 1 {
                self.samples.push(Sample { bucket: self.bucket.clone(), retainer, bytes, repeats, owners });
            }
        }
        Ok(())
    }
}

impl Catalogue {
    /// Estimates what undo and temporary snapshots could free in `chunks`. Reads all old records once or twice.
    pub fn releasable(&self, chunks: &Chunks) -> Result<Releasable, ChunkError> {
        self.releasable_among(chunks, &|_, _| true)
    }

    /// The same, if only the selected records give way.
    pub(super) fn releasable_among(
        &self,
        chunks: &Chunks,
        selected: Selection<'_>,
    ) -> Result<Releasable, ChunkError> {
        let passing = self.snapshots()?.into_iter().filter(|row| row.is_removed || row.name.is_empty());
        let counted: u64 =
            passing.filter_map(|row| row.retained).chain(self.retained().undo).map(|usage| usage.bytes).sum();
        let mut releasable = Releasable::default();
        if counted == 0 {
            return Ok(releasable);
        }
        let stride = counted.div_ceil(SAMPLES);
        let mut sampler = Sampler { chunks, stride, bucket: String::new(), skipped: 0, samples: Vec::new() };
        self.each_releasable(selected, |name, old| {
            *releasable.share(name, old.retainer) += old.record.base_size()
                + old.record.side_chunks().map(|chunk| chunk.length as u64).sum::<u64>();
            sampler.add_record(name, old)
        })?;
        let mut staying: BTreeSet<Owner> =
            sampler.samples.iter().flat_map(|it| &it.owners).copied().collect();
        if !staying.is_empty() {
            self.each_releasable(selected, |_, old| {
                staying.remove(&file::owner(&old.record));
                Ok(())
            })?;
        }
        for Sample { bucket, retainer, bytes, repeats, owners } in sampler.samples {
            let stays = owners.is_empty() || owners.iter().any(|owner| staying.contains(owner));
            let freed = if stays { 0 } else { bytes.div_ceil((owners.len() * repeats) as u64) };
            let share = releasable.share(&bucket, retainer);
            *share = share.saturating_sub(bytes - freed);
        }
        Ok(releasable)
    }

    /// Visits the selected old records that neither S3 versioning nor a named snapshot wants.
    fn each_releasable(
        &self,
        selected: Selection<'_>,
        mut each: impl FnMut(&str, &Old) -> Result<(), ChunkError>,
    ) -> Result<(), ChunkError> {
        let (_whole, head) = (self.whole()?, self.head());
        let (txn, mut seen_sharers) = (Transaction::new(&*self.backend), BTreeMap::new());
        for row in self.rows_of_kind(old::KIND) {
            let (key, value) = row?;
            let (name, old) = (versioned::parts(&key)?.0, old::decode(value)?);
            let mut named = head.snapshots.iter().filter(|snapshot| !snapshot.name.is_empty());
            let stays = match old.retainer {
                Retainer::Versioning => true,
                Retainer::Snapshot(_) => {
                    named.any(|it| old.was_current_at(it.index) && name.starts_with(&it.folder))
                }
                Retainer::Undo => false,
            };
            if stays || !selected(name, &old) {
                continue;
            }
            // Records that share their references count once, and only if all of them give way.
            let is_alone = old.record.owner_version == 0 && old.ending.kind() == v1::EndingKind::Deleted;
            let sharers = if is_alone { 1 } else { shared::sharers(&txn, &old.record)?.side_chunks.len() };
            if sharers > 1 {
                let seen = seen_sharers.entry(file::owner(&old.record)).or_insert(0);
                *seen += 1;
                if *seen != sharers {
                    continue;
                }
            }
            each(name, &old)?;
        }
        Ok(())
    }
}
