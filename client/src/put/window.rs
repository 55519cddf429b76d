//! Reads the source in windows of chunks. Each chunk is hashed on other threads while the next one is read.

use std::io;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, FILE_BYTES};
use gossamer_proto::transport::local_port::HashedChunk;
use gossamer_world::Blocking;

use super::{Put, PutError};
use crate::parts::{Tree, WholeHash};
use crate::source::{Source, SourceError};

/// Chunks that are offered and sent together. Two windows are in memory at a time (one being sent, one being read): 64 MiB,
/// and one or two chunks that are being read or sent.
pub(super) const WINDOW_CHUNKS: usize = 32;

/// Chunks of the first window, which is small so that sending begins soon. The second has twice as many, the third the rest
/// of a full window.
const FIRST_WINDOW_CHUNKS: usize = 4;

/// Chunks of a full window while several uploads of a client are sending.
const SHARED_WINDOW_CHUNKS: usize = 8;

/// Chunks of one upload that are hashed at the same time. Two cores hash more than a link of 10 Gbit/s carries.
const HASHING_CHUNKS: usize = 2;

/// Counts the uploads of a client that are sending.
///
/// An upload pauses for a round trip after each window, so a single upload needs large windows. Several uploads use each other's pauses, and
/// large windows would only cost them memory and page faults.
#[derive(Default)]
pub(crate) struct SendingUploads(Arc<()>);

impl SendingUploads {
    /// Counts one more upload until the result is dropped.
    pub(super) fn begin(&self) -> Arc<()> {
        self.0.clone()
    }

    /// Returns the most chunks for the next window of an upload that has read `before` chunks.
    fn next_window_chunks(&self, before: usize) -> usize {
        let sending = Arc::strong_count(&self.0) - 1;
        let full = if sending > 1 { SHARED_WINDOW_CHUNKS } else { WINDOW_CHUNKS };
        match before {
            0 => FIRST_WINDOW_CHUNKS,
            FIRST_WINDOW_CHUNKS => 2 * FIRST_WINDOW_CHUNKS,
            _ => full - before % full,
        }
    }
}

/// One chunk in memory.
#[derive(Clone)]
pub(super) struct Chunk {
    pub(super) content: HashedChunk,
    /// The chunk was sent at least once, or the node already had it.
    pub(super) counted: bool,
}

impl Chunk {
    pub(super) async fn of(blocking: Blocking, bytes: Bytes) -> Self {
        Chunk { content: blocking.run(|| HashedChunk::of(bytes)).await, counted: false }
    }

    pub(super) fn hash(&self) -> Hash {
        self.content.hash()
    }

    pub(super) fn bytes(&self) -> &Bytes {
        self.content.bytes()
    }
}

/// Up to [`WINDOW_CHUNKS`] chunks.
#[derive(Default)]
pub(super) struct Window {
    pub(super) chunks: Vec<Chunk>,
    /// Which of the chunks the node holds: the number of the ticket with which the node was asked, and one flag for each chunk.
    pub(super) held: Option<(u64, Vec<bool>)>,
    /// The most of these chunks that any node was found to hold.
    pub(super) arrived: usize,
}

impl Window {
    pub(super) fn hashes(&self) -> Vec<Hash> {
        self.chunks.iter().map(|chunk| chunk.hash()).collect()
    }
}

/// What is known of the content after all of it was read.
pub(super) struct Content {
    pub(super) size: u64,
    pub(super) blake3: Hash,
    pub(super) hashes: Vec<Hash>,
}

/// Reads a source once from beginning to end.
pub(super) struct Reader<'a> {
    put: &'a Put<'a>,
    source: &'a mut dyn Source,
    /// The piece read ahead; empty at the end. None if the source had no room for it.
    ahead: Option<Bytes>,
    whole: WholeHash,
    size: u64,
    /// Number of chunks so far.
    chunks: usize,
}

impl<'a> Reader<'a> {
    /// Continues after `first`, the piece that was already read.
    pub(super) fn new(put: &'a Put<'a>, source: &'a mut dyn Source, first: Bytes) -> Self {
        Reader { put, source, ahead: Some(first), whole: WholeHash::default(), size: 0, chunks: 0 }
    }

    /// The next window; at the end of the source it has no chunks.
    pub(super) async fn fill(&mut self) -> Result<Window, PutError> {
        let most = self.put.client.0.sending_uploads.next_window_chunks(self.chunks);
        let (mut hashing, mut hashed) = (FuturesOrdered::new(), Vec::with_capacity(most));
        for taken in 0..most {
            let bytes = match self.ahead.take() {
                Some(bytes) => bytes,
                None if taken == 0 => self.source.next().await.map_err(|error| self.put.unreadable(error))?,
                // There is room again once these chunks have been sent.
                None => break,
            };
            if bytes.is_empty() {
                self.ahead = Some(bytes);
                break;
            }
            let offset = self.size;
            let is_last = self.count(&bytes)?;
            hashing.push_back(self.put.client.0.world.blocking.run(move || hash(bytes, offset, is_last)));
            let mut next = pin!(read_ahead(self.source, is_last));
            self.ahead = loop {
                tokio::select! {
                    biased;
                    Some(chunk) = hashing.next() => hashed.push(chunk),
                    next = &mut next, if hashing.len() < HASHING_CHUNKS => {
                        break next.map_err(|error| self.put.unreadable(error))?;
                    }
                }
            };
        }
        hashed.extend(hashing.collect::<Vec<_>>().await);
        let (chunks, trees): (Vec<_>, Vec<_>) = hashed.into_iter().unzip();
        trees.into_iter().for_each(|tree| self.whole.append(tree));
        Ok(Window { chunks, ..Window::default() })
    }

    /// Counts the next piece of the content. Returns whether it is known to be the last one.
    fn count(&mut self, piece: &Bytes) -> Result<bool, PutError> {
        if piece.len() > CHUNK_BYTES {
            let why = format!("a piece has {} bytes, and {CHUNK_BYTES} are the most", piece.len());
            return Err(self.put.unreadable(io::Error::new(io::ErrorKind::InvalidData, why).into()));
        }
        self.chunks += 1;
        self.size += piece.len() as u64;
        if self.size > FILE_BYTES {
            return Err(self.put.too_large());
        }
        Ok(piece.len() < CHUNK_BYTES || self.source.length() == Some(self.size))
    }

    /// Returns the hash tree of the content, once all of that is read.
    pub(super) fn encode_tree(&mut self) -> Bytes {
        self.whole.encode_tree(self.size)
    }

    /// Ends the read. Checks that the source has not changed, and returns it with the description of the content.
    pub(super) async fn finish(self, hashes: Vec<Hash>) -> Result<(Content, &'a mut dyn Source), PutError> {
        self.source.check().await.map_err(|error| self.put.unreadable(error))?;
        let blake3 = match hashes[..] {
            [single] => single,
            _ => self.whole.finish().expect("no upload is empty, so there are two chunks or more"),
        };
        Ok((Content { size: self.size, blake3, hashes }, self.source))
    }
}

/// Hashes the chunk at `offset`, both alone and as part of the whole content. One call does both, because each call wakes two threads.
fn hash(bytes: Bytes, offset: u64, is_last: bool) -> (Chunk, Tree) {
    let mut tree = Tree::at(offset);
    // If the file has only one chunk, both have the same hash.
    if offset > 0 || !is_last {
        tree.update(&bytes);
    }
    (Chunk { content: HashedChunk::of(bytes), counted: false }, tree)
}

/// Reads the piece after a chunk. None if the source has no room for it.
async fn read_ahead(source: &mut dyn Source, was_last: bool) -> Result<Option<Bytes>, SourceError> {
    match was_last {
        true => Ok(Some(Bytes::new())),
        false if source.has_room() => source.next().await.map(Some),
        false => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Windows shrink while other uploads are sending, and grow again when those have ended.
    #[test]
    fn uploads_share_the_window() {
        let uploads = SendingUploads::default();
        let first_five = |sending: usize| {
            let _sending: Vec<_> = (0..sending).map(|_| uploads.begin()).collect();
            let mut read = 0;
            [(); 5].map(|()| {
                let chunks = uploads.next_window_chunks(read);
                read += chunks;
                chunks
            })
        };
        assert_eq!([first_five(2), first_five(100)], [[4, 8, 4, 8, 8]; 2]);
        assert_eq!([first_five(1), first_five(0)], [[4, 8, 20, 32, 32]; 2]);
    }
}
