//! Reads the source in windows of chunks. Each chunk is hashed on other threads while the next one is read.

use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, FILE_BYTES};
use gossamer_world::Blocking;

use super::{Put, PutError};
use crate::source::Source;

/// Chunks that are offered and sent together. Two windows are in memory at a time (one being sent, one being read): 64 MiB,
/// and one or two chunks that are being read or sent.
pub(super) const WINDOW_CHUNKS: usize = 32;

/// Chunks of the first window, which is small so that sending begins soon. The second has twice as many, the third the rest
/// of a full window.
const FIRST_WINDOW_CHUNKS: usize = 4;

/// Chunks of a full window while many uploads of a client are sending.
const MIN_WINDOW_CHUNKS: usize = 8;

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
        let full = (WINDOW_CHUNKS / sending.next_power_of_two()).max(MIN_WINDOW_CHUNKS);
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
    pub(super) hash: Hash,
    pub(super) bytes: Bytes,
    /// The chunk was sent at least once, or the node already had it.
    pub(super) counted: bool,
}

impl Chunk {
    pub(super) async fn of(blocking: Blocking, bytes: Bytes) -> Self {
        let content = bytes.clone();
        let hash = blocking.run(move || Hash::of(&content)).await;
        Chunk { hash, bytes, counted: false }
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
        self.chunks.iter().map(|chunk| chunk.hash).collect()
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
    blocking: Blocking,
    /// The piece read ahead; empty at the end. None if the source had no room for it.
    ahead: Option<Bytes>,
    whole: blake3::Hasher,
    size: u64,
    /// Number of chunks so far.
    chunks: usize,
}

impl<'a> Reader<'a> {
    /// Continues after `first`, the piece that was already read.
    pub(super) fn new(put: &'a Put<'a>, source: &'a mut dyn Source, first: Bytes) -> Self {
        let blocking = put.client.0.world.blocking;
        Reader { put, source, blocking, ahead: Some(first), whole: blake3::Hasher::new(), size: 0, chunks: 0 }
    }

    /// The next window; at the end of the source it has no chunks.
    pub(super) async fn fill(&mut self) -> Result<Window, PutError> {
        let mut window = Window::default();
        let most = self.put.client.0.sending_uploads.next_window_chunks(self.chunks);
        while window.chunks.len() < most {
            let bytes = match self.ahead.take() {
                Some(bytes) => bytes,
                None if window.chunks.is_empty() => {
                    self.source.next().await.map_err(|error| self.put.unreadable(error))?
                }
                // There is room again once these chunks have been sent.
                None => break,
            };
            if bytes.is_empty() {
                self.ahead = Some(bytes);
                break;
            }
            self.size += bytes.len() as u64;
            if self.size > FILE_BYTES {
                return Err(self.put.too_large());
            }
            let chunk = self.read_on(bytes).await?;
            self.chunks += 1;
            window.chunks.push(chunk);
        }
        Ok(window)
    }

    /// Hashes `bytes`, both alone and as part of the whole content, while the next piece is read.
    async fn read_on(&mut self, bytes: Bytes) -> Result<Chunk, PutError> {
        let is_last = bytes.len() < CHUNK_BYTES || self.source.length() == Some(self.size);
        // If the file has only one chunk, both have the same hash.
        let is_single = is_last && self.chunks == 0;
        let (content, mut whole) = (bytes.clone(), mem::take(&mut self.whole));
        let blocking = self.blocking;
        let add = async move {
            if is_single {
                return whole;
            }
            let update = move || {
                whole.update(&content);
                whole
            };
            blocking.run(update).await
        };
        let has_room = is_last || self.source.has_room();
        let next = async {
            match (is_last, has_room) {
                (true, _) => Ok(Some(Bytes::new())),
                (false, true) => self.source.next().await.map(Some),
                (false, false) => Ok(None),
            }
        };
        let (chunk, whole, next) = tokio::join!(Chunk::of(self.blocking, bytes), add, next);
        self.whole = whole;
        self.ahead = next.map_err(|error| self.put.unreadable(error))?;
        Ok(chunk)
    }

    /// Ends the read. Checks that the source has not changed, and returns it with the description of the content.
    pub(super) async fn finish(self, hashes: Vec<Hash>) -> Result<(Content, &'a mut dyn Source), PutError> {
        self.source.check().await.map_err(|error| self.put.unreadable(error))?;
        let blake3 = match hashes[..] {
            [single] => single,
            _ => Hash::from(*self.whole.finalize().as_bytes()),
        };
        Ok((Content { size: self.size, blake3, hashes }, self.source))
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
        assert_eq!(first_five(2), [4, 8, 4, 16, 16]);
        assert_eq!(first_five(100), [4, 8, 4, 8, 8]);
        assert_eq!([first_five(1), first_five(0)], [[4, 8, 20, 32, 32]; 2]);
    }
}
