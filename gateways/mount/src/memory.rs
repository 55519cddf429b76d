//! How much memory a mount takes.

/// The limits of its caches.
#[derive(Clone, Copy)]
pub(crate) struct Memory {
    /// Chunks that were read.
    pub(crate) chunk_bytes: usize,
    /// How far all readers together are ahead. It is well below `chunk_bytes`, so that no chunk is dropped before it is read.
    pub(crate) ahead_bytes: u64,
    /// All drafts. It exceeds a batch of staged chunks.
    pub(crate) dirty_bytes: u64,
    /// Names, apart from [large folders](crate::names::budget) that are in use.
    pub(crate) name_bytes: usize,
}

impl Memory {
    pub(crate) const USUAL: Memory =
        Memory { chunk_bytes: 96 << 20, ahead_bytes: 32 << 20, dirty_bytes: 64 << 20, name_bytes: 32 << 20 };

    /// For the shares of the cluster, which have a mount for each person.
    pub(crate) const ONE_OF_MANY: Memory =
        Memory { chunk_bytes: 12 << 20, ahead_bytes: 4 << 20, dirty_bytes: 24 << 20, name_bytes: 12 << 20 };
}
