//! The blocks of runs. Each is one row of the store below, under the number of its run and its last key.

use bytes::Bytes;

use crate::kv::backend::{Backend, BackendError};
use crate::kv::packed::Packed;

/// Successive rows of a run.
#[derive(Clone)]
pub(super) struct Block {
    pub(super) rows: Packed,
    pub(super) last_key: Bytes,
}

impl Block {
    pub(super) fn first_key(&self) -> Option<&[u8]> {
        self.rows.offsets().next().map(|at| self.rows.key(at))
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
) -> Result<Vec<Block>, BackendError> {
    let parse = |(key, value): (Bytes, Bytes)| match Packed::parse(value) {
        Some(rows) => Ok(Block { rows, last_key: key.slice(size_of_val(&run)..) }),
        None => Err(BackendError::Row("a block of rows is damaged".to_owned())),
    };
    below.scan(&block_key(run, from), &block_key(run + 1, b""), limit)?.into_iter().map(parse).collect()
}
