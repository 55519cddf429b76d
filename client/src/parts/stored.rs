//! Content that is stored already, as a source for another object. Usually only its list of chunks is needed, and no byte moves.

use std::io;
use std::ops::Range;

use bytes::{Bytes, BytesMut};
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::v1;
use gossamer_world::network::BoxFuture;
use prost::Message;

use crate::memory::Room;
use crate::{Client, Object, Source, SourceError};

/// The contents of some objects, one after the other.
pub struct StoredSource {
    client: Client,
    objects: Vec<Object>,
    /// The bytes of the joined contents that this source returns.
    range: Range<u64>,
    given: Bytes,
    room: Room,
    next: u64,
}

impl StoredSource {
    /// `given` is the metadata of the new object.
    pub fn new(client: &Client, objects: Vec<Object>, given: &v1::Object, room: Room) -> Self {
        let range = 0..objects.iter().map(|object| object.info.size).sum();
        let given = given.encode_to_vec().into();
        StoredSource { client: client.clone(), objects, range, given, room, next: 0 }
    }

    /// Limits the source to this range of the joined contents.
    pub fn within(self, range: Range<u64>) -> Self {
        StoredSource { range, ..self }
    }

    fn size(&self) -> u64 {
        self.range.end - self.range.start
    }

    /// Reads `length` bytes from `offset` on.
    pub(super) async fn read(&self, offset: u64, length: usize) -> Result<Bytes, SourceError> {
        let (from, mut begin) = (self.range.start + offset, 0);
        let until = (from + length as u64).min(self.range.end);
        let mut read = BytesMut::with_capacity(length);
        for object in &self.objects {
            let end = begin + object.info.size;
            if begin < until && from < end {
                let range = from.max(begin) - begin..until.min(end) - begin;
                let mut pieces = self.client.read_range(object.clone(), range, self.room.clone());
                while let Some(piece) = pieces.recv().await {
                    read.extend_from_slice(&piece.map_err(io::Error::other)?);
                }
            }
            begin = end;
        }
        Ok(read.freeze())
    }
}

impl Source for StoredSource {
    fn length(&self) -> Option<u64> {
        Some(self.size())
    }

    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(async move {
            let piece =
                self.read(self.next, (self.size() - self.next).min(CHUNK_BYTES as u64) as usize).await?;
            self.next += piece.len() as u64;
            Ok(piece)
        })
    }

    fn again(&mut self, offset: u64, length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(async move { self.read(offset, length).await })
    }

    /// Nothing can have changed: a version keeps its chunks as long as it can be read.
    fn check(&mut self) -> BoxFuture<'_, Result<(), SourceError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// One piece at a time, because their memory is not counted.
    fn has_room(&mut self) -> bool {
        false
    }

    fn object(&mut self) -> Bytes {
        self.given.clone()
    }
}
