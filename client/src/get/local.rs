//! Looks for the chunks of a download on this machine: in what an earlier attempt has left, and in the file that is being replaced.
//!
//! # Invariants
//! - A chunk counts only if it matches its hash. The bytes that were hashed are the ones that are passed on, so the older copy may change
//!   at any time.
//! - The longer the older copy differs, the fewer of its chunks are read. Of an unrelated file, that tends to one in 33.
//!
//! # What it does not guarantee
//! - A chunk is sought only at its own offset. After an insertion, the rest of the file is fetched.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_world::Blocking;

use crate::sink::{Held, Sink};

/// One chunk is skipped for this many that have differed in a row. So a changed range costs at most an eighth more than its size.
const MISSES_PER_SKIP: u64 = 8;
/// The most chunks that are skipped between two comparisons.
const MAX_SKIPPED_CHUNKS: u64 = 32;

/// Where a chunk is.
pub(super) enum Place {
    /// The sink has it already.
    Sink,
    /// The older copy had these bytes.
    OlderCopy(Bytes),
    /// It has to be fetched.
    Cluster,
}

/// The local content of one read. It has to be asked for the chunks in their order.
#[derive(Default)]
pub(super) struct LocalChunks {
    held: Option<Arc<dyn Held>>,
    older_copy: Option<Arc<dyn Held>>,
    /// Number of chunks since the last one that the older copy had.
    misses: u64,
    /// Number of chunks until it is read again.
    to_skip: u64,
}

impl LocalChunks {
    pub(super) fn of(sink: &dyn Sink) -> Self {
        let older_copy = sink.older_copy().filter(|_| sink.is_positioned());
        LocalChunks { held: sink.held(), older_copy, ..LocalChunks::default() }
    }

    pub(super) async fn find(&mut self, blocking: Blocking, hash: Hash, offset: u64, length: usize) -> Place {
        let read_matching = |held: Arc<dyn Held>| {
            blocking.run(move || {
                held.read(offset, length).map(|bytes| (Hash::of(&bytes) == hash).then_some(bytes))
            })
        };
        if let Some(held) = self.held.clone()
            && let Ok(Some(_)) = read_matching(held).await
        {
            return Place::Sink;
        }
        let Some(older_copy) = self.older_copy.clone() else { return Place::Cluster };
        self.misses += 1;
        if self.to_skip > 0 {
            self.to_skip -= 1;
            return Place::Cluster;
        }
        match read_matching(older_copy).await {
            Ok(Some(bytes)) => {
                self.misses = 0;
                return Place::OlderCopy(bytes);
            }
            Ok(None) => self.to_skip = (self.misses / MISSES_PER_SKIP).min(MAX_SKIPPED_CHUNKS),
            // There is no such file, it ends here, or its disk fails.
            Err(_) => self.older_copy = None,
        }
        Place::Cluster
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    /// Has one byte at each offset: 0 before `same_from`, and then 1.
    struct Counting {
        same_from: u64,
        reads: AtomicU64,
    }

    impl Held for Counting {
        fn read(&self, offset: u64, _length: usize) -> io::Result<Bytes> {
            self.reads.fetch_add(1, Ordering::Relaxed);
            Ok(vec![u8::from(offset >= self.same_from)].into())
        }
    }

    /// Returns how many of 2,048 chunks are fetched, and how many are read.
    async fn count(same_from: u64) -> (u64, u64) {
        let older = Arc::new(Counting { same_from, reads: AtomicU64::new(0) });
        let mut local = LocalChunks { older_copy: Some(older.clone()), ..LocalChunks::default() };
        let mut fetched = 0;
        for offset in 0..2048 {
            let place = local.find(Blocking::Inline, Hash::of(&[1]), offset, 1).await;
            fetched += u64::from(matches!(place, Place::Cluster));
        }
        (fetched, older.reads.load(Ordering::Relaxed))
    }

    #[tokio::test]
    async fn an_unrelated_file_is_hardly_read_and_a_changed_range_ends() {
        let (fetched, reads) = count(u64::MAX).await;
        assert!(fetched == 2048 && reads < 2048 / 20, "{reads}");
        for changed in [0, 8, 9, 100, 1000] {
            let (fetched, _) = count(changed).await;
            assert!((changed..=changed + changed / 8).contains(&fetched), "{changed}: {fetched}");
        }
    }
}
