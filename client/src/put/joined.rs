//! Stores a file whose chunks the cluster already has, because they are those of other files. Only the list of chunks is sent.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_world::network::BoxFuture;

use super::upload::Upload;
use super::window::{Content, Window};
use super::{ObjectOptions, Put, PutError, Stored};
use crate::Client;
use crate::source::Source;

/// Content of which the cluster has all chunks.
#[derive(Clone, Debug)]
pub struct Joined {
    /// Size in bytes, at least 1.
    pub size: u64,
    /// BLAKE3 of the whole content.
    pub blake3: Hash,
    /// Hashes of the chunks. All have 1 MiB except the last.
    pub chunks: Vec<Hash>,
}

impl Client {
    /// Stores a file that consists of these chunks. `source` is read only if the cluster has lost some of them, or if the client's key has
    /// to send them itself, and only with [`Source::again`]. `tree` is as from [`Client::read_tree`], and may be empty.
    pub async fn put_joined(
        &self,
        name: &str,
        joined: Joined,
        tree: Bytes,
        mut source: impl Source,
        options: ObjectOptions,
    ) -> Result<Stored, PutError> {
        self.new_object_put(name, options)?.joined(joined, tree, &mut source).await
    }
}

impl<'a> Put<'a> {
    fn joined(
        self,
        joined: Joined,
        tree: Bytes,
        source: &'a mut dyn Source,
    ) -> BoxFuture<'a, Result<Stored, PutError>> {
        let Joined { size, blake3, chunks: hashes } = joined;
        let content = Content { size, blake3, hashes };
        Box::pin(async move {
            // Without a length, because nothing takes new space.
            let mut upload = Upload::new(&self, None);
            upload.tree = tree;
            upload.deliver(&mut Window::default()).await?;
            let (chunks, lists) = upload.deliver_lists(&content.hashes).await?;
            let written = upload.commit(&content, &chunks, &lists, source).await?;
            Ok(Stored { sent_bytes: 0, resumed_bytes: size, ..self.stored(&written, size, blake3) })
        })
    }
}
