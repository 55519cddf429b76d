//! Remembers who has sent a chunk: an upload, or the key of a person or program.
//!
//! A client may commit a file that names chunks which the cluster holds already. In this way, a client that may not read everything could
//! turn the hash of a chunk into its content. So it has to send each chunk itself.
//!
//! # What it does not guarantee
//! - A chunk is forgotten after some hundred thousand others, and at a restart. The client is then asked for it again.

use std::collections::BTreeSet;

use gossamer_proto::hash::Hash;
use parking_lot::Mutex;

/// Chunks are remembered in two halves of this size. That covers at least the last 256 GiB of large files, in at most 8 MiB of memory.
const CHUNKS_PER_HALF: usize = 1 << 18;

/// The sender of a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChunkSender {
    /// An upload. Other nodes know only its id.
    Upload([u8; 16]),
    /// A client, by the number of its key.
    Key(u64),
}

/// The chunks that were sent lately.
#[derive(Default)]
pub(crate) struct SentChunks(Mutex<Halves>);

#[derive(Default)]
struct Halves {
    now: BTreeSet<u64>,
    before: BTreeSet<u64>,
}

impl SentChunks {
    pub(super) fn note(&self, mark: u64) {
        let mut halves = self.0.lock();
        if halves.now.len() >= CHUNKS_PER_HALF {
            halves.before = std::mem::take(&mut halves.now);
        }
        halves.now.insert(mark);
    }

    pub(super) fn has(&self, mark: u64) -> bool {
        let halves = self.0.lock();
        halves.now.contains(&mark) || halves.before.contains(&mark)
    }
}

/// A short hash of a chunk alone, for a memory in which a wrong hit does no harm.
pub(super) fn plain_mark(chunk: &Hash) -> u64 {
    chunk.as_bytes().first_chunk().copied().map_or(0, u64::from_be_bytes)
}

/// A short hash of a chunk and its sender. Because `key` is secret, an attacker cannot search for a chunk that has the same hash as
/// another.
pub(super) fn mark(key: &[u8; 32], sender: ChunkSender, chunk: &Hash) -> u64 {
    let mut hasher = blake3::Hasher::new_keyed(key);
    match sender {
        ChunkSender::Upload(id) => hasher.update(b"upload").update(&id),
        ChunkSender::Key(number) => hasher.update(b"key").update(&number.to_be_bytes()),
    };
    let digest = hasher.update(chunk.as_bytes()).finalize();
    let mut mark = [0; 8];
    mark.copy_from_slice(&digest.as_bytes()[..8]);
    u64::from_be_bytes(mark)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A chunk counts only for its own sender. It is remembered at least until as many others have come as fit into one half.
    #[test]
    fn remembered() {
        let (sent, chunk) = (SentChunks::default(), Hash::of(b"chunk"));
        let of = |sender| mark(&[7; 32], sender, &chunk);
        let [key, upload] = [ChunkSender::Key(7), ChunkSender::Upload([7; 16])].map(of);
        sent.note(key);
        assert!(sent.has(key) && !sent.has(upload) && !sent.has(of(ChunkSender::Key(8))));
        (0..CHUNKS_PER_HALF as u64).for_each(|other| sent.note(other));
        assert!(sent.has(key));
        (0..CHUNKS_PER_HALF as u64).for_each(|other| sent.note(CHUNKS_PER_HALF as u64 + other));
        assert!(!sent.has(key));
    }
}
