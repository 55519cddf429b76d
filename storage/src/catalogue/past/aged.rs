//! Finds the records that may give way when the disks are filling, and orders them by age across the buckets (ADR 139).

use std::collections::{BTreeMap, BTreeSet};

use gossamer_records::history::bucket_of;
use gossamer_records::v1;

use crate::catalogue::Catalogue;
use crate::catalogue::rows::bucket;
use crate::catalogue::rows::old::{self, Old, Retainer};
use crate::extents::{ChunkError, Chunks};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Number of records that one step looks at, in all buckets together.
const STEP_RECORDS: usize = 512;
/// The fewest that it looks at in each bucket.
const MIN_PAGE_RECORDS: usize = 16;

/// What undo has retained for more than three days, in the buckets that follow the default period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgedUndo {
    /// These records ended in this log entry or before.
    upto: u64,
    buckets: BTreeSet<String>,
}

impl AgedUndo {
    /// Returns `None` if there is no such record. Reads a few rows for each bucket.
    pub fn find(catalogue: &Catalogue, agreed_ms: Option<u64>) -> Result<Option<Self>, BackendError> {
        let all = catalogue.buckets("", usize::MAX)?;
        let _whole = catalogue.whole()?;
        let txn = Transaction::new(&*catalogue.backend);
        let Some(upto) = catalogue.head().find_aged_index(&txn, agreed_ms)? else { return Ok(None) };
        let mut buckets = BTreeSet::new();
        for (name, bucket) in all.into_iter().filter(|(_, bucket)| bucket.keep_ms.is_none()) {
            let oldest = old::queued(&txn, &old::undo_queue(&name), bucket.trimmed, 1)?;
            if oldest.iter().any(|queued| queued.ended <= upto) {
                buckets.insert(name);
            }
        }
        Ok((!buckets.is_empty()).then_some(AgedUndo { upto, buckets }))
    }

    /// Leaves out the buckets whose records would free nothing, and estimates what the others would free. Reads all old records.
    pub fn measure(&mut self, catalogue: &Catalogue, chunks: &Chunks) -> Result<u64, ChunkError> {
        let releasable = catalogue.releasable_among(chunks, &|name, old| self.includes(name, old))?;
        self.buckets.retain(|bucket| releasable.undo.get(bucket).is_some_and(|bytes| *bytes > 0));
        Ok(releasable.bytes())
    }

    fn includes(&self, name: &str, old: &Old) -> bool {
        old.retainer == Retainer::Undo
            && old.ending.index <= self.upto
            && self.buckets.contains(bucket_of(name))
    }

    /// Returns the commands that release the oldest records, until their sizes add up to `bytes` or the step is full.
    pub fn plan_step(&self, catalogue: &Catalogue, bytes: u64) -> Result<Vec<v1::ShortenUndo>, BackendError> {
        let _whole = catalogue.whole()?;
        let txn = Transaction::new(&*catalogue.backend);
        let page_records = (STEP_RECORDS / self.buckets.len().max(1)).max(MIN_PAGE_RECORDS);
        let mut upto = self.upto;
        let mut oldest = Vec::new();
        for name in &self.buckets {
            let trimmed = bucket::get(&txn, name)?.trimmed;
            let page = old::queued(&txn, &old::undo_queue(name), trimmed, page_records)?;
            // Beyond a full page, this bucket may have older records than the others.
            if let Some(last) = page.get(page_records - 1) {
                upto = upto.min(last.ended);
            }
            oldest.extend(page);
        }
        oldest.retain(|queued| queued.ended <= upto);
        oldest.sort_by_key(|queued| queued.ended);

        let mut planned_bytes = 0;
        let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
        for queued in &oldest {
            if planned_bytes >= bytes {
                break;
            }
            // Apply goes on meanwhile, so the record may be gone.
            if let Some(old) = old::find(&txn, &queued.name, queued.version)? {
                planned_bytes += old.usage().bytes;
                *counts.entry(bucket_of(&queued.name)).or_default() += 1;
            }
        }
        let command =
            |(bucket, records): (&str, u64)| v1::ShortenUndo { bucket: bucket.to_owned(), upto, records };
        Ok(counts.into_iter().map(command).collect())
    }
}
