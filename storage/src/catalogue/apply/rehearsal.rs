//! A copy of the draft on which commands are tried. It shows what they would do, by the very rules that will apply them.
//!
//! # Invariants
//! - Nothing that happens to the copy reaches the rows or the chunk index. The result of a command does not depend on that index.

use bytes::Bytes;
use gossamer_records::hash::Hash;

use super::draft::Draft;
use crate::extents::{ChunkError, LockedIndex, Owner};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Returns the copy. It is cheap in an entry that begins its group.
pub(super) fn begin<'a>(draft: &Draft<'a>) -> Draft<'a> {
    let mut copy = draft.clone();
    copy.chunks = &NoIndex;
    copy
}

/// The real index also counts in memory, which could not be taken back.
struct NoIndex;

impl LockedIndex for NoIndex {
    fn put(&self, _: &mut Transaction<'_>, _: &[(Hash, Bytes)]) -> Result<(), ChunkError> {
        Ok(())
    }

    fn reference(
        &self,
        _: &mut Transaction<'_>,
        _: Owner,
        _: &[Hash],
        _: u32,
        _: u64,
    ) -> Result<(), BackendError> {
        Ok(())
    }

    fn dereference(&self, _: &mut Transaction<'_>, _: Owner, _: &[Hash], _: u32) -> Result<(), BackendError> {
        Ok(())
    }

    fn collected(&self, _: &mut Transaction<'_>, _: u64) {}
}
