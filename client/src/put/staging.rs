//! Reads and uploads the puts of a transaction, one after the other, and turns each into a change that is not committed yet.
//!
//! # Invariants
//! - No change is longer than its [outline](Put::outline), except by content for which there was room, and by S3 metadata.

use std::collections::BTreeSet;

use bytes::Bytes;
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{FILE_BYTES, HASHES_INLINE, INLINE_BYTES};
use gossamer_proto::v1::{self, Missing, Written, command::Kind};

use super::keep::ArrivedChunks;
use super::upload::Upload;
use super::window::{Chunk, Content};
use super::{Put, PutError, Stored};
use crate::source::Source;

/// Stands for the hashes of content that has not been read.
static UNKNOWN_HASHES: [u8; HASHES_INLINE * Hash::BYTES] = [0; _];

/// The puts of one transaction.
pub(crate) struct Staging<'a> {
    upload_id: Bytes,
    /// The sum of the lengths that the sources have announced.
    announced_bytes: u64,
    /// Bytes of small files for which the request still has room. Further ones are uploaded.
    inline_room: usize,
    /// Of all uploads, so that the first ones are not freed during the last.
    arrived: ArrivedChunks,
    uploads: Vec<Uploaded<'a>>,
}

/// An upload that may have to send chunks again.
struct Uploaded<'a> {
    upload: Upload<'a>,
    source: &'a mut dyn Source,
    content: Content,
    lists: Vec<Chunk>,
}

impl<'a> Staging<'a> {
    pub(crate) fn new(upload_id: Bytes, announced_bytes: u64, inline_room: usize) -> Self {
        Staging {
            upload_id,
            announced_bytes,
            inline_room,
            arrived: ArrivedChunks::new(),
            uploads: Vec::new(),
        }
    }

    /// Returns the change that stores the content, and its result, which has no version yet.
    pub(crate) async fn stage(
        &mut self,
        put: &'a Put<'a>,
        source: &'a mut dyn Source,
    ) -> Result<(Kind, Stored), PutError> {
        let first = source.next().await.map_err(|error| put.unreadable(error))?;
        if first.len() > INLINE_BYTES.min(self.inline_room) {
            return Box::pin(self.upload(put, source, first)).await;
        }
        source.check().await.map_err(|error| put.unreadable(error))?;
        self.inline_room -= first.len();
        let stored = put.stored(&Written::default(), first.len() as u64, Hash::of(&first));
        put.progress.moved(stored.size);
        let change = v1::PutSmall {
            name: put.name.clone(),
            condition: put.condition.map(Into::into),
            data: first,
            blake3: Hash::join(&[stored.blake3]),
            attributes: put.attributes.map(Into::into),
            object: source.object(),
            lock: put.lock,
            revision: put.revision.clone(),
        };
        Ok((Kind::Put(change), stored))
    }

    async fn upload(
        &mut self,
        put: &'a Put<'a>,
        source: &'a mut dyn Source,
        first: Bytes,
    ) -> Result<(Kind, Stored), PutError> {
        let mut upload = Upload::new(put, source.length());
        upload.id = self.upload_id.clone();
        upload.others_size = Some(self.announced_bytes.saturating_sub(source.length().unwrap_or(0)));
        let earlier = self.arrived.hashes.len();
        let reader = upload.deliver_all(source, first, &mut self.arrived).await?;
        let (content, source) = reader.finish(self.arrived.hashes[earlier..].to_vec()).await?;
        let (chunks, lists) = upload.deliver_lists(&content.hashes).await?;
        // Chunks are sent again only after a commit, which may be what breaks a condition.
        upload.committing = true;
        let change = v1::Commit {
            size: content.size,
            blake3: Hash::join(&[content.blake3]),
            chunks: Hash::join(&chunks),
            depth: u32::from(!lists.is_empty()),
            object: source.object(),
            ..put.outline(None)
        };
        let (sent_bytes, resumed_bytes) = (upload.sent_bytes, upload.resumed_bytes);
        let stored = put.stored(&Written::default(), content.size, content.blake3);
        self.uploads.push(Uploaded { upload, source, content, lists });
        Ok((Kind::Commit(change), Stored { sent_bytes, resumed_bytes, ..stored }))
    }

    /// Sends each missing chunk again, from the first source that has it.
    pub(crate) async fn send_again(&mut self, missing: Vec<Hash>) -> Result<(), PutError> {
        let mut missing: BTreeSet<Hash> = missing.into_iter().collect();
        for Uploaded { upload, source, content, lists } in &mut self.uploads {
            let all = lists.iter().map(Chunk::hash).chain(content.hashes.iter().copied());
            let own: Vec<Hash> = all.filter(|hash| missing.remove(hash)).collect();
            if !own.is_empty() {
                upload
                    .send_again(&Missing { hashes: Hash::join(&own) }, content, lists, &mut **source)
                    .await?;
            }
        }
        Ok(())
    }
}

impl Put<'_> {
    /// Returns a commit that is at least as long as the change for content of this length, not counting inline content.
    pub(crate) fn outline(&self, length: Option<u64>) -> v1::Commit {
        let size = length.unwrap_or(FILE_BYTES);
        let hashes = content_chunks(size).clamp(1, HASHES_INLINE as u64) as usize;
        v1::Commit {
            name: self.name.clone(),
            condition: self.condition.map(Into::into),
            size,
            blake3: Bytes::from_static(&UNKNOWN_HASHES[..Hash::BYTES]),
            chunks: Bytes::from_static(&UNKNOWN_HASHES[..hashes * Hash::BYTES]),
            depth: 1,
            attributes: self.attributes.map(Into::into),
            lock: self.lock,
            revision: self.revision.clone(),
            ..Default::default()
        }
    }
}
