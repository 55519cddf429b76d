//! Writes the rows of a new run in blocks.

use bytes::Bytes;

use super::block::block_key;
use super::run::{Run, filter_entries};
use super::summary::{self, Checksum};
use crate::kv::backend::{Backend, BackendError, Batch};
use crate::kv::packed::{self, RowRef};

/// Size in bytes at which a block is complete. To find a row, the store reads the whole block that contains it. Writing a block takes one
/// change of the store instead of dozens.
const BLOCK_BYTES: usize = 4 << 10;
/// Bytes of blocks that are written to the store together. Readers of the store wait for that long, less than a millisecond.
const BATCH_BYTES: usize = 256 << 10;

/// A run that is being written.
pub(super) struct Writer {
    run: Run,
    /// The packed rows of the next block.
    rows: Vec<u8>,
    last_key: Vec<u8>,
    /// What these rows add to the filter. Each hash misses the processor's cache, and in one loop the misses are served together.
    hashes: Vec<u64>,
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
            last_key: Vec::new(),
            hashes: Vec::new(),
            blocks: Batch::new(),
            waiting: 0,
            checksum: Checksum::default(),
        }
    }

    /// Adds a row, whose key lies after all those before it.
    pub(super) fn add(&mut self, row: RowRef<'_>, below: &dyn Backend) -> Result<(), BackendError> {
        self.run.count(row);
        self.hashes.extend(filter_entries(row.0));
        packed::append(&mut self.rows, row);
        row.0.clone_into(&mut self.last_key);
        if self.rows.len() >= BLOCK_BYTES {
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
        if self.rows.is_empty() {
            return;
        }
        self.hashes.drain(..).for_each(|hash| self.run.filter.add(hash));
        self.checksum.add(&self.rows);
        self.waiting += self.rows.len();
        let block = Bytes::copy_from_slice(&self.rows);
        self.blocks.push((block_key(self.run.number, &self.last_key), Some(block)));
        self.rows.clear();
    }
}

/// Returns the approximate number of blocks that these bytes fill.
pub(super) fn blocks(bytes: usize) -> usize {
    bytes / BLOCK_BYTES
}
