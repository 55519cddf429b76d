//! Reads several runs as one, in the order of keys.

use std::collections::binary_heap::{BinaryHeap, PeekMut};

use bytes::Bytes;

use super::block;
use super::cursor::Cursor;
use super::run::Run;
use crate::kv::backend::{Backend, BackendError, after};
use crate::kv::gaps::{Gaps, MIN_GAP_TOMBSTONES};
use crate::kv::overlay::Rows;
use crate::kv::packed::RowRef;

/// Yields the newest row of each key, even if that row is a tombstone. It is of no use after an error.
pub(super) struct MergedRuns<'a> {
    below: &'a dyn Backend,
    /// At the row that was returned last. It stays out of the heap, because the next row is often in the same run.
    current: Option<Box<Cursor>>,
    others: BinaryHeap<Box<Cursor>>,
}

impl<'a> MergedRuns<'a> {
    /// Reads these runs, the oldest first, from the key `from` on.
    pub(super) fn new(below: &'a dyn Backend, runs: &[u32], from: &[u8]) -> Result<Self, BackendError> {
        let mut others = BinaryHeap::new();
        for (rank, run) in runs.iter().enumerate() {
            let block = block::read(below, *run, from, 1)?.pop();
            others.extend(block.and_then(|block| Cursor::new(*run, rank, block, from)));
        }
        Ok(MergedRuns { below, current: None, others })
    }

    /// The same for a short scan, which often begins in the block in which the last one did.
    fn cached(below: &'a dyn Backend, runs: &[&Run], from: &[u8]) -> Result<Self, BackendError> {
        let mut others = BinaryHeap::new();
        for (rank, run) in runs.iter().enumerate() {
            let block = run.block_at(below, from)?;
            others.extend(block.and_then(|block| Cursor::new(run.number, rank, block, from)));
        }
        Ok(MergedRuns { below, current: None, others })
    }

    pub(super) fn next(&mut self) -> Result<Option<RowRef<'_>>, BackendError> {
        if let Some(current) = &mut self.current {
            while let Some(mut hidden) = self.others.peek_mut().filter(|other| other.key() == current.key()) {
                if !hidden.advance(self.below)? {
                    PeekMut::pop(hidden);
                }
            }
            if !current.advance(self.below)? {
                self.current = self.others.pop();
            } else if let Some(mut first) = self.others.peek_mut().filter(|other| **other > *current) {
                std::mem::swap(current, &mut first);
            }
        } else {
            self.current = self.others.pop();
        }
        Ok(self.current.as_deref().map(Cursor::row))
    }
}

/// Returns at most `limit` rows with from <= key < to that are no tombstones. Jumps over the known gaps, and notes new ones.
pub(super) fn scan(
    below: &dyn Backend,
    runs: &[&Run],
    gaps: &Gaps,
    (from, to): (&[u8], &[u8]),
    limit: usize,
) -> Result<Rows, BackendError> {
    let (mut merged, mut rows) = (MergedRuns::cached(below, runs, from)?, Rows::new());
    while rows.len() < limit {
        let (mut tombstones, mut first, mut last) = (0_usize, None, Bytes::new());
        let found = loop {
            let key = match merged.next()?.filter(|(key, _)| *key < to) {
                None => break None,
                Some((key, Some(value))) => {
                    break Some((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
                }
                Some((key, None)) => key,
            };
            tombstones += 1;
            if tombstones.is_multiple_of(MIN_GAP_TOMBSTONES) {
                last = Bytes::copy_from_slice(key);
                first.get_or_insert_with(|| last.clone());
                if let Some(end) = gaps.end_of(&last) {
                    merged = MergedRuns::cached(below, runs, &end)?;
                }
            }
        };
        if let Some(first) = first.filter(|first| *first < last) {
            gaps.note(first, after(&last));
        }
        let Some(row) = found else { break };
        rows.push(row);
    }
    Ok(rows)
}
