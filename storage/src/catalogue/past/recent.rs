//! Remembers large records that were just replaced or deleted, for as long as their chunks stay. A client with a limited key gets only chunks
//! of files that it may read, and so can finish its download even if nothing retains the record.
//!
//! # What it does not guarantee
//! - The records are only in memory, and the oldest ones are forgotten early if there are very many.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use bytes::Bytes;
use gossamer_records::v1;

use crate::catalogue::Catalogue;
use crate::catalogue::rows::{file, old};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Enough for the hashes of half a terabyte.
const MAX_BYTES: usize = 16 << 20;
/// Number of Collects after which the chunks of a record are gone.
const COLLECTS: u64 = 2;

/// The chunks of a record that has ended.
#[derive(Clone)]
pub(in super::super) struct Ended {
    name: String,
    /// Its own, and those of the predecessors whose references it shares. It has all their chunks.
    versions: RangeInclusive<u64>,
    chunks: Bytes,
    /// Tree and patches, as one list.
    side_chunks: Bytes,
    depth: u32,
    collect_number: u64,
}

impl Ended {
    pub(in super::super) fn new(name: &str, record: &v1::FileRecord, collect_number: u64) -> Self {
        // Copied, because a slice would keep its whole buffer in memory.
        let chunks = Bytes::copy_from_slice(&record.chunks);
        let side_chunks = [&record.tree[..], &record.patches].concat().into();
        Ended {
            name: name.to_owned(),
            versions: file::owner(record).version..=record.version,
            chunks,
            side_chunks,
            depth: record.depth,
            collect_number,
        }
    }

    fn bytes(&self) -> usize {
        size_of::<Self>() + self.name.len() + self.chunks.len() + self.side_chunks.len()
    }
}

#[derive(Default)]
pub(in super::super) struct RecentlyEnded {
    records: VecDeque<Ended>,
    bytes: usize,
}

impl RecentlyEnded {
    pub(in super::super) fn add(&mut self, ended: Vec<Ended>, collect_number: u64) {
        self.bytes += ended.iter().map(Ended::bytes).sum::<usize>();
        self.records.extend(ended);
        while let Some(oldest) = self.records.front()
            && (self.bytes > MAX_BYTES || oldest.collect_number + COLLECTS < collect_number)
        {
            self.bytes -= oldest.bytes();
            self.records.pop_front();
        }
    }
}

impl Catalogue {
    /// Returns former records of a name that a download may be reading, with at least their chunks. Older clients name no `version`.
    pub fn former_records(
        &self,
        name: &str,
        version: Option<u64>,
    ) -> Result<Vec<v1::FileRecord>, BackendError> {
        let _whole = self.whole()?;
        if let Some(version) = version
            && let Some(old) = old::find(&Transaction::new(&*self.backend), name, version)?
        {
            return Ok(vec![old.record]);
        }
        let recent = self.recently_ended.lock();
        let matching = recent
            .records
            .iter()
            .rev()
            .filter(|ended| version.is_none_or(|it| ended.versions.contains(&it)) && ended.name == name);
        Ok(matching
            .map(|ended| v1::FileRecord {
                chunks: ended.chunks.clone(),
                patches: ended.side_chunks.clone(),
                depth: ended.depth,
                ..Default::default()
            })
            .collect())
    }
}
