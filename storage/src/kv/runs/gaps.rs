//! Remembers long stretches of tombstones that scans have crossed, so that the next scans jump over them. A deleted folder leaves such a
//! stretch, and in a large catalogue it is not worth a merge.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;

use super::merged::MergedRuns;
use crate::kv::backend::{BackendError, after};

/// Number of successive tombstones after which a scan asks for a gap, and by which it must go on to note one. A jump reads a block of
/// each run, which takes about as long as skipping these.
const MIN_GAP_TOMBSTONES: usize = 64;
/// Maximum number of gaps.
const MAX_GAPS: usize = 1024;

/// Ranges of keys that have only tombstones: the first key of each, by its last one. Valid until the runs change.
#[derive(Default)]
pub(super) struct Gaps(Mutex<BTreeMap<Bytes, Bytes>>);

impl Gaps {
    /// Returns the next row before `to` that is no tombstone.
    pub(super) fn next_value(
        &self,
        rows: &mut MergedRuns<'_>,
        to: &[u8],
    ) -> Result<Option<(Bytes, Bytes)>, BackendError> {
        let (mut tombstones, mut first, mut last) = (0, None, Bytes::new());
        let found = loop {
            match rows.next()?.filter(|(key, _)| key[..] < *to) {
                None => break None,
                Some((key, Some(value))) => break Some((key, value)),
                Some((key, None)) => last = key,
            }
            first.get_or_insert_with(|| last.clone());
            tombstones += 1;
            if tombstones == MIN_GAP_TOMBSTONES
                && let Some(end) = self.end_of(&last)
            {
                rows.seek(&after(&end))?;
            }
        };
        if let Some(first) = first.filter(|_| tombstones >= 2 * MIN_GAP_TOMBSTONES) {
            self.note(&first, &last);
        }
        Ok(found)
    }

    /// Returns the last key of a gap that contains `key`.
    fn end_of(&self, key: &Bytes) -> Option<Bytes> {
        let gaps = self.locked();
        gaps.range::<Bytes, _>(key..).next().filter(|(_, first)| *first <= key).map(|(last, _)| last.clone())
    }

    fn note(&self, first: &[u8], last: &[u8]) {
        let mut gaps = self.locked();
        // Copied, because the keys would keep their blocks in memory.
        let (first, last) = (Bytes::copy_from_slice(first), Bytes::copy_from_slice(last));
        gaps.retain(|end, _| !(&first..=&last).contains(&end));
        if gaps.len() < MAX_GAPS {
            gaps.insert(last, first);
        }
    }

    pub(super) fn clear(&self) {
        self.locked().clear();
    }

    fn locked(&self) -> MutexGuard<'_, BTreeMap<Bytes, Bytes>> {
        // Every change leaves it valid.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
