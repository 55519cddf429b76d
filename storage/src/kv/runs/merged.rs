//! Reads several runs as one, in the order of keys.

use std::collections::VecDeque;

use bytes::Bytes;

use super::block;
use super::run::Run;
use crate::kv::backend::{Backend, BackendError, Row, after};
use crate::kv::gaps::{Gaps, MIN_GAP_TOMBSTONES};
use crate::kv::packed::Packed;

/// Number of blocks that are read at once, after the first few.
const READ_AHEAD_BLOCKS: usize = 16;

/// Yields the newest row of each key, even if that row is a tombstone.
pub(super) struct MergedRuns<'a> {
    below: &'a dyn Backend,
    /// Oldest first.
    runs: Vec<Cursor>,
}

/// A read position in a run.
struct Cursor {
    run: u32,
    next: Option<Row>,
    /// Blocks that were read and may have rows after `next`.
    blocks: VecDeque<Packed>,
    /// Offset of the first of these rows in the first block.
    at: u32,
    /// The first key after these blocks.
    from: Bytes,
    ahead: usize,
}

impl<'a> MergedRuns<'a> {
    /// Reads these runs, the oldest first, from the key `from` on.
    pub(super) fn new(
        below: &'a dyn Backend,
        runs: impl Iterator<Item = u32>,
        from: &[u8],
    ) -> Result<Self, BackendError> {
        let begin = |run| {
            let blocks = VecDeque::new();
            let mut cursor =
                Cursor { run, next: None, blocks, at: 0, from: Bytes::copy_from_slice(from), ahead: 1 };
            cursor.advance(below, from)?;
            Ok(cursor)
        };
        Ok(MergedRuns { below, runs: runs.map(begin).collect::<Result<_, BackendError>>()? })
    }

    /// The same for a short scan, which often begins in the block in which the last one did.
    pub(super) fn cached<'r>(
        below: &'a dyn Backend,
        runs: impl Iterator<Item = &'r Run>,
        from: &[u8],
    ) -> Result<Self, BackendError> {
        let mut cursors = Vec::new();
        for run in runs {
            let Some(block) = run.block_at(below, from)? else { continue };
            let (run, blocks) = (run.number, VecDeque::from([block.rows]));
            let mut cursor =
                Cursor { run, next: None, blocks, at: 0, from: after(&block.last_key), ahead: 1 };
            cursor.advance(below, from)?;
            cursors.push(cursor);
        }
        Ok(MergedRuns { below, runs: cursors })
    }

    /// Continues at the key `from`.
    pub(super) fn seek(&mut self, from: &[u8]) -> Result<(), BackendError> {
        *self = MergedRuns::new(self.below, self.runs.iter().map(|cursor| cursor.run), from)?;
        Ok(())
    }

    /// Returns the next row. The row is a slice that keeps its block in memory.
    pub(super) fn next(&mut self) -> Result<Option<Row>, BackendError> {
        let nexts = self.runs.iter().enumerate().filter_map(|(at, run)| Some((&run.next.as_ref()?.0, at)));
        // Among equal keys, the newest run wins.
        let first = nexts.min_by(|(one, at), (other, than)| one.cmp(other).then(than.cmp(at)));
        let Some((_, first)) = first else { return Ok(None) };
        let Some(row) = self.runs[first].next.take() else { return Ok(None) };
        self.runs[first].advance(self.below, b"")?;
        for older in &mut self.runs[..first] {
            if older.next.as_ref().is_some_and(|(key, _)| *key == row.0) {
                older.advance(self.below, b"")?;
            }
        }
        Ok(Some(row))
    }

    /// Returns the next row before `to` that is no tombstone. Jumps over the known gaps, and notes new ones.
    pub(super) fn next_value(
        &mut self,
        gaps: &Gaps,
        to: &[u8],
    ) -> Result<Option<(Bytes, Bytes)>, BackendError> {
        let (mut tombstones, mut first, mut last) = (0_usize, None, Bytes::new());
        let found = loop {
            match self.next()?.filter(|(key, _)| key[..] < *to) {
                None => break None,
                Some((key, Some(value))) => break Some((key, value)),
                Some((key, None)) => last = key,
            }
            first.get_or_insert_with(|| last.clone());
            tombstones += 1;
            if tombstones.is_multiple_of(MIN_GAP_TOMBSTONES)
                && let Some(end) = gaps.end_of(&last)
            {
                self.seek(&end)?;
            }
        };
        if let Some(first) = first.filter(|_| tombstones >= 2 * MIN_GAP_TOMBSTONES) {
            // Copied, because the key would keep its block in memory.
            gaps.note(Bytes::copy_from_slice(&first), after(&last));
        }
        Ok(found)
    }
}

impl Cursor {
    /// Moves on to the next row whose key is at least `least`. Rows that are skipped cost only a comparison, because most scans want a
    /// single row of a block.
    fn advance(&mut self, below: &dyn Backend, least: &[u8]) -> Result<(), BackendError> {
        self.next = None;
        loop {
            while let Some(block) = self.blocks.front() {
                if let Some((at, following)) = block.find(self.at, least) {
                    (self.next, self.at) = (Some(block.row(at)), following);
                    return Ok(());
                }
                self.blocks.pop_front();
                self.at = 0;
            }
            if self.ahead == 0 {
                return Ok(());
            }
            self.read_blocks(below)?;
        }
    }

    fn read_blocks(&mut self, below: &dyn Backend) -> Result<(), BackendError> {
        let blocks = block::read(below, self.run, &self.from, self.ahead)?;
        self.ahead = if blocks.len() < self.ahead { 0 } else { (2 * self.ahead).min(READ_AHEAD_BLOCKS) };
        if let Some(last) = blocks.last() {
            self.from = after(&last.last_key);
        }
        self.blocks.extend(blocks.into_iter().map(|block| block.rows));
        Ok(())
    }
}
