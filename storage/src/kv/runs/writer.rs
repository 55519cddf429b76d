//! Writes the rows of a new run in blocks.

use super::block::block_key;
use super::run::Run;
use super::summary::{self, Checksum};
use crate::kv::backend::{Backend, BackendError, Batch, Row};
use crate::kv::packed::{self, Packed};

/// Size in bytes at which a block is complete. To find a row, the store reads the whole block that contains it. Writing a block takes one
/// change of the store instead of dozens.
const BLOCK_BYTES: usize = 4 << 10;
/// Bytes of blocks that are written to the store together. Readers of the store wait for that long, less than a millisecond.
const BATCH_BYTES: usize = 256 << 10;

/// A run that is being written.
pub(super) struct Writer {
    run: Run,
    /// Rows of the next block.
    rows: Vec<Row>,
    /// Size of `rows` in bytes.
    length: usize,
    /// Complete blocks that are not in the store yet.
    blocks: Batch,
    /// Size of `blocks` in bytes.
    waiting: usize,
    checksum: Checksum,
}

impl Writer {
    /// Begins a run with at most `rows` rows.
    pub(super) fn new(number: u32, rows: usize) -> Self {
        let run = Run::new(number, rows);
        Writer {
            run,
            rows: Vec::new(),
            length: 0,
            blocks: Batch::new(),
            waiting: 0,
            checksum: Checksum::default(),
        }
    }

    /// Adds a row, whose key lies after all those before it.
    pub(super) fn add(&mut self, row: Row, below: &dyn Backend) -> Result<(), BackendError> {
        self.run.note(&row);
        self.length += packed::length(&row);
        self.rows.push(row);
        if self.length >= BLOCK_BYTES {
            self.end_block();
            if self.waiting >= BATCH_BYTES {
                self.waiting = 0;
                below.write(std::mem::take(&mut self.blocks))?;
            }
        }
        Ok(())
    }

    /// Returns the run, and the blocks that still have to be written.
    pub(super) fn finish(mut self, below: &dyn Backend) -> Result<(Run, Batch), BackendError> {
        self.end_block();
        summary::write(below, &self.run, self.checksum)?;
        Ok((self.run, self.blocks))
    }

    fn end_block(&mut self) {
        if let Some((last, _)) = self.rows.last() {
            let block = Packed::new(&self.rows).into_bytes();
            self.checksum.add(&block);
            self.waiting += block.len();
            self.blocks.push((block_key(self.run.number, last), Some(block)));
        }
        self.rows.clear();
        self.length = 0;
    }
}

/// Returns the approximate number of blocks that these bytes fill.
pub(super) fn blocks(bytes: usize) -> usize {
    bytes / BLOCK_BYTES
}
