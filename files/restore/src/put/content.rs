//! The content of a file in a backup, as the source of a put.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_backup::Reader;
use gossamer_client::{Source, SourceError};
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::patch::Overlay;
use gossamer_proto::v1::FileRecord;
use gossamer_world::World;
use gossamer_world::network::BoxFuture;

use super::saved::object_of;

/// Number of chunks that are read together.
const BATCH_CHUNKS: u64 = 8;

/// Gives the chunks of one record, with its patches laid over them.
pub struct Content<'a> {
    reader: &'a Arc<Reader>,
    record: &'a FileRecord,
    /// Read with the first chunk.
    layout: Option<(Vec<Hash>, Overlay)>,
    ahead: VecDeque<Bytes>,
    /// The number of the first chunk that was not read yet.
    unread: u64,
}

impl<'a> Content<'a> {
    /// `whole` is all content of a small file, if that was read together with others.
    pub fn new(reader: &'a Arc<Reader>, record: &'a FileRecord, whole: Option<Bytes>) -> Self {
        let ahead = VecDeque::from_iter(whole);
        Content { reader, record, layout: None, unread: ahead.len() as u64, ahead }
    }

    async fn read_chunks(&mut self, numbers: Range<u64>) -> io::Result<Vec<Bytes>> {
        let layout = match self.layout.take() {
            Some(layout) => layout,
            None => self.read_layout().await?,
        };
        let (hashes, overlay) = &*self.layout.insert(layout);
        // Patches may have appended chunks.
        let stored: Vec<Hash> =
            numbers.clone().map_while(|number| hashes.get(number as usize).copied()).collect();
        let mut stored = read_whole(self.reader, stored).await?.into_iter();
        Ok(numbers.map(|number| overlay.chunk(number, stored.next().unwrap_or_default())).collect())
    }

    async fn read_layout(&self) -> io::Result<(Vec<Hash>, Overlay)> {
        let (reader, record) = (self.reader.clone(), self.record.clone());
        let hashes =
            World::real().blocking.run(move || reader.content(&record)).await.map_err(io::Error::other)?;
        let hashes = hashes.filter(|all| all.len() as u64 == content_chunks(self.record.base_size()));
        let patches =
            read_whole(self.reader, self.record.patch_chunks().map(|patch| patch.hash).collect()).await?;
        hashes.zip(Overlay::new(self.record.size, patches).ok()).ok_or_else(damaged)
    }
}

impl Source for Content<'_> {
    fn length(&self) -> Option<u64> {
        Some(self.record.size)
    }

    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(async move {
            let numbers = self.unread..content_chunks(self.record.size).min(self.unread + BATCH_CHUNKS);
            if self.ahead.is_empty() && !numbers.is_empty() {
                self.ahead = self.read_chunks(numbers.clone()).await?.into();
                self.unread = numbers.end;
            }
            Ok(self.ahead.pop_front().unwrap_or_default())
        })
    }

    fn again(&mut self, offset: u64, _length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        let number = offset / CHUNK_BYTES as u64;
        Box::pin(async move { Ok(self.read_chunks(number..number + 1).await?.pop().unwrap_or_default()) })
    }

    fn object(&mut self) -> Bytes {
        object_of(self.record)
    }
}

/// Reads chunks, and fails unless the backup has all of them.
async fn read_whole(reader: &Arc<Reader>, hashes: Vec<Hash>) -> io::Result<Vec<Bytes>> {
    let reader = reader.clone();
    let chunks =
        World::real().blocking.run(move || reader.chunks(&hashes)).await.map_err(io::Error::other)?;
    chunks.into_iter().collect::<Option<_>>().ok_or_else(damaged)
}

fn damaged() -> io::Error {
    io::Error::other("its content is damaged or missing in the backup")
}
