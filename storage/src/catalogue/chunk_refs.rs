//! What the catalogue needs from the chunk store: storing chunks, and tracking which record names them.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::v1;

use crate::extents::{ChunkError, Chunks, Owner};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// A guard that releases a lock when it is dropped.
pub trait IndexGuard {}
impl<T> IndexGuard for T {}

/// The chunk index as apply uses it. It shares the catalogue's backend. All methods block.
///
/// # Contract
/// - `put`, `reference`, `dereference` and `collected` are called with [`ChunkRefs::lock`] held, until their transaction is
///   written. `reset_references` is called without it.
/// - These four methods read and write only local rows, through the transaction: a dereference sees the references made
///   earlier in the same transaction.
/// - A list of hashes may name a chunk more than once.
/// - A chunk that was put but is not named by any record stays at least until the second Collect after that.
pub trait ChunkRefs: Send + Sync {
    /// Stores all of these small chunks, whose hashes were checked, or none. Must come first in a transaction.
    fn put(&self, txn: &mut Transaction<'_>, chunks: &[(Hash, Bytes)]) -> Result<(), ChunkError>;
    /// Notes that there was no room for the chunks of the entry at `index`.
    fn refuse(&self, index: u64);
    /// Locks the index, so that nothing else changes it.
    fn lock(&self) -> Box<dyn IndexGuard + '_>;
    /// Notes that a record of `size` bytes names these chunks.
    fn reference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
        size: u64,
    ) -> Result<(), BackendError>;
    /// Notes that a record was removed or replaced.
    fn dereference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
    ) -> Result<(), BackendError>;
    /// Notes that the Collect with this number is applied.
    fn collected(&self, txn: &mut Transaction<'_>, number: u64);
    /// Notes the placement that holds from now on. Called with the lock held, unless the catalogue is being opened.
    fn place(&self, _placement: &Arc<v1::Placement>) {}
    /// Removes all references, as if no record named any chunk. The chunks stay on disk, unreferenced.
    fn reset_references(&self) -> Result<(), BackendError>;
}

impl ChunkRefs for Chunks {
    fn put(&self, txn: &mut Transaction<'_>, chunks: &[(Hash, Bytes)]) -> Result<(), ChunkError> {
        self.put_small(txn, chunks)
    }

    fn refuse(&self, index: u64) {
        Chunks::refuse(self, index);
    }

    fn lock(&self) -> Box<dyn IndexGuard + '_> {
        Box::new(Chunks::lock(self))
    }

    fn reference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
        size: u64,
    ) -> Result<(), BackendError> {
        Chunks::reference(self, txn, owner, hashes, depth, size)
    }

    fn dereference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
    ) -> Result<(), BackendError> {
        Chunks::dereference(self, txn, owner, hashes, depth)
    }

    fn collected(&self, txn: &mut Transaction<'_>, number: u64) {
        Chunks::collected(self, txn, number);
    }

    fn place(&self, placement: &Arc<v1::Placement>) {
        self.follow_placement(placement);
    }

    fn reset_references(&self) -> Result<(), BackendError> {
        Chunks::reset_references(self)
    }
}
