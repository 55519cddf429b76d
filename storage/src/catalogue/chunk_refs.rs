//! What the catalogue needs from the chunk store: storing chunks, and tracking which record names them.

use crate::extents::{Chunks, LockedIndex};
use crate::kv::backend::BackendError;

/// The chunk index as apply uses it. It shares the catalogue's backend. All methods block.
pub trait ChunkRefs: Send + Sync {
    /// Notes that there was no room for the chunks of the entry at `index`.
    fn refuse(&self, index: u64);
    /// Locks the index, so that nothing else changes it.
    fn lock(&self) -> Box<dyn LockedIndex + '_>;
    /// Removes all references, as if no record named any chunk. The chunks stay on disk, unreferenced. Takes the lock itself.
    fn reset_references(&self) -> Result<(), BackendError>;
}

impl ChunkRefs for Chunks {
    fn refuse(&self, index: u64) {
        self.refused.refuse(index);
    }

    fn lock(&self) -> Box<dyn LockedIndex + '_> {
        Box::new(self.index.lock())
    }

    fn reset_references(&self) -> Result<(), BackendError> {
        self.index.reset_references()
    }
}
