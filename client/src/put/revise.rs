//! Puts with POSIX metadata: those of mounts, which send only the chunks that they have changed, and copies from other clusters.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::name;
use gossamer_proto::patch::SizedChunk;
use gossamer_proto::transport::local_port::HashedChunk;
use gossamer_proto::v1::{FileRecord, Posix, Revision};

use super::upload::Upload;
use super::window::{Chunk, Content, Window};
use super::{Joined, Put, PutError, PutOptions, Stored};
use crate::{Client, Progress, Source};

/// An upload whose caller decides which chunks are sent.
pub(crate) struct Revising<'a>(Upload<'a>);

impl<'a> Revising<'a> {
    pub(crate) fn new(put: &'a Put<'a>) -> Self {
        Revising(Upload::new(put, None))
    }

    pub(crate) async fn send(&mut self, chunks: Vec<HashedChunk>) -> Result<(), PutError> {
        if chunks.is_empty() {
            return Ok(());
        }
        let chunks = chunks.into_iter().map(|content| Chunk { content, counted: false }).collect();
        Box::pin(self.0.deliver(&mut Window { chunks, ..Window::default() })).await
    }

    /// Tells the leader of files whose chunks the commit shares. A key that may read them need not send those.
    pub(crate) fn name_originals(&mut self, names: Vec<String>) {
        self.0.originals = names;
    }

    /// Returns the new record without its metadata. `source` is read as in [`Client::put_joined`].
    pub(crate) async fn commit(
        &mut self,
        joined: Joined,
        tree: Bytes,
        source: &mut dyn Source,
    ) -> Result<FileRecord, PutError> {
        let (upload, Joined { size, blake3, chunks: hashes }) = (&mut self.0, joined);
        let (chunks, lists) = Box::pin(upload.deliver_lists(&hashes)).await?;
        let named_tree = if tree.is_empty() { Bytes::new() } else { SizedChunk::of(&tree).appended_to(&[]) };
        upload.revision.get_or_insert_default().tree = tree;
        let written =
            Box::pin(upload.commit(&Content { size, blake3, hashes }, &chunks, &lists, source)).await?;
        Ok(FileRecord {
            version: written.version,
            modified_ms: written.modified_ms,
            size,
            blake3: Hash::join(&[blake3]),
            chunks: Hash::join(&chunks),
            depth: u32::from(!lists.is_empty()),
            tree: named_tree,
            ..Default::default()
        })
    }
}

impl Client {
    /// For nodes. Stores a file or folder with the mode, owner and extended attributes of `original`.
    pub async fn put_like(
        &self,
        name: &str,
        mut source: impl Source,
        options: PutOptions,
        original: &FileRecord,
        progress: &dyn Progress,
    ) -> Result<Stored, PutError> {
        let mut put = self.new_put(name::complete_entry(name)?, options, progress);
        put.revision = Some(revision_like(original));
        put.run(&mut source).await
    }
}

/// Returns what gives a new file the mode, owner and extended attributes of `original`.
pub(crate) fn revision_like(original: &FileRecord) -> Box<Revision> {
    let posix = original.posix.and_then(Posix::for_copy);
    Box::new(Revision { posix, xattrs: original.xattrs.clone(), ..Default::default() })
}
