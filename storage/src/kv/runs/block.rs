//! The blocks of runs. Each is one row of the store below, under the number of its run and its last key.

use std::sync::Arc;

use bytes::Bytes;

use crate::kv::backend::{Backend, BackendError};
use crate::kv::packed::{Packed, RowRef};

/// Successive rows of a run, at least one.
pub(super) struct Block {
    rows: Packed,
    offsets: Box<[u32]>,
}

impl Block {
    /// `None` unless the bytes are rows that end with this key.
    fn parse(last_key: &[u8], bytes: Bytes) -> Option<Self> {
        let rows = Packed::parse(bytes)?;
        let offsets: Box<[u32]> = rows.offsets().collect();
        (rows.key(*offsets.last()?) == last_key).then_some(Block { rows, offsets })
    }

    pub(super) fn rows(&self) -> usize {
        self.offsets.len()
    }

    pub(super) fn key(&self, position: usize) -> &[u8] {
        self.rows.key(self.offsets[position])
    }

    pub(super) fn last_key(&self) -> &[u8] {
        self.key(self.rows() - 1)
    }

    pub(super) fn row(&self, position: usize) -> RowRef<'_> {
        self.rows.row_ref(self.offsets[position])
    }

    /// Returns the position of the first row whose key is at least `least`.
    pub(super) fn position_of(&self, least: &[u8]) -> Option<usize> {
        let position = self.offsets.partition_point(|at| self.rows.key(*at) < least);
        (position < self.rows()).then_some(position)
    }
}

/// Returns the key under which the store keeps the block that ends with the row `last` of a run.
pub(super) fn block_key(run: u32, last: &[u8]) -> Bytes {
    [&run.to_be_bytes(), last].concat().into()
}

/// Returns the first `limit` blocks of a run that end with the key `from` or a later one.
pub(super) fn read(
    below: &dyn Backend,
    run: u32,
    from: &[u8],
    limit: usize,
) -> Result<Vec<Arc<Block>>, BackendError> {
    let parse = |(key, value): (Bytes, Bytes)| match Block::parse(&key[size_of_val(&run)..], value) {
        Some(block) => Ok(Arc::new(block)),
        None => Err(BackendError::Row("a block of rows is damaged".to_owned())),
    };
    below.scan(&block_key(run, from), &block_key(run + 1, b""), limit)?.into_iter().map(parse).collect()
}
