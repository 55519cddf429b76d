//! What is kept in memory of a run, and how a start gets it back.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::filter::Filter;
use super::merged::MergedRuns;
use super::plan::Census;
use super::summary;
use crate::kv::backend::{Backend, BackendError, Row};
use crate::kv::packed;

/// Length of a key prefix that consists of a kind and a hash. The store is often asked whether any key has such a prefix, so the filters
/// contain these prefixes, too.
pub(super) const PREFIX_BYTES: usize = 33;

/// Rows that were sorted by key and never change.
pub(super) struct Run {
    pub(super) number: u32,
    pub(super) rows: u64,
    pub(super) census: Census,
    pub(super) bytes: u64,
    /// The hashes of all keys, and of the prefixes of keys longer than [`PREFIX_BYTES`].
    pub(super) filter: Filter,
}

impl Run {
    /// Begins a run with at most `rows` rows.
    pub(super) fn new(number: u32, rows: usize) -> Self {
        Run { number, rows: 0, census: Census::default(), bytes: 0, filter: Filter::new(rows) }
    }

    /// Opens a run that should have so many rows. Fails if some are missing.
    pub(super) fn open(below: &dyn Backend, number: u32, rows: u64) -> Result<Self, BackendError> {
        if let Some(run) = summary::read(below, number, rows)? {
            return Ok(run);
        }
        let mut run = Run::new(number, rows as usize);
        let (mut merged, mut last) = (MergedRuns::new(below, std::iter::once(number), b"")?, Bytes::new());
        while let Some(row) = merged.next()? {
            if run.rows > 0 && row.0 <= last {
                return Err(BackendError::Row(format!("run {number} is not sorted")));
            }
            run.note(&row);
            last = row.0;
        }
        if run.rows == rows {
            Ok(run)
        } else {
            Err(BackendError::Row(format!("run {number} has {} of its {rows} rows", run.rows)))
        }
    }

    /// Notes that the run has this row.
    pub(super) fn note(&mut self, row: &Row) {
        self.rows += 1;
        self.census.note(row);
        self.bytes += packed::length(row) as u64;
        self.filter.add(key_hash(&row.0));
        if row.0.len() > PREFIX_BYTES {
            self.filter.add(key_hash(&row.0[..PREFIX_BYTES]));
        }
    }
}

/// The hash by which filters know a key. Stored summaries depend on it.
pub(super) fn key_hash(key: &[u8]) -> u64 {
    xxh3_64(key)
}
