//! Chunks that a later write names: sent ahead, or [shared](super::share) with another file. They form a temporary file, so no Collect frees
//! them, and every leader has them.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::patch::chunk_range;
use gossamer_proto::transport::local_port::HashedChunk;
use tokio::runtime::Handle;

use super::revise::Edited;
use super::share::Origin;
use super::tree::{Tree, leaf};
use super::{CHUNK_BYTES, Edit, File, MountError, Session, Volume};
use crate::put::Revising;
use crate::{Condition, Joined};

/// One chunk that the cluster holds for a session, until all that were staged with it are dropped. It is whole, unless it is the last one
/// of a copied file.
#[derive(Clone)]
pub struct Staged {
    pub(super) number: u64,
    pub(super) hash: Hash,
    pub(super) batch: Arc<Batch>,
}

/// Chunks that were staged together.
pub(super) struct Batch {
    pub(super) file: File,
    /// The number of its first chunk in the file that is written.
    pub(super) first: u64,
    /// The known subtrees of these chunks, at their places in that file.
    pub(super) tree: Tree,
    pub(super) origin: Origin,
    pub(super) temporary: Temporary,
}

/// Removes a temporary file when it is dropped.
pub(super) struct Temporary {
    name: String,
    pub(super) session: Session,
    runtime: Handle,
}

impl Session {
    /// Stores whole chunks for the file `name`, from the number `first` on. The file stays as it is, and need not exist.
    pub async fn stage(&self, name: &str, first: u64, chunks: Vec<Bytes>) -> Result<Vec<Staged>, MountError> {
        if chunks.iter().any(|chunk| chunk.len() as u64 != CHUNK_BYTES) {
            return Err(MountError::Invalid("only whole chunks can be staged".to_owned()));
        }
        if chunks.is_empty() {
            return Ok(Vec::new());
        }
        let hash = move || {
            (first..)
                .zip(chunks)
                .map(|(number, chunk)| (leaf(number, &chunk), HashedChunk::of(chunk)))
                .unzip()
        };
        let (leaves, chunks): (Vec<_>, Vec<_>) = self.volume.client.0.world.blocking.run(hash).await;
        let file = self.noting_end(Box::pin(self.store_batch(name, &chunks)).await)?;
        let mut tree = Tree::default();
        (first..).zip(leaves).for_each(|(number, leaf)| tree.set(number, leaf));
        let temporary = Temporary::new(self, file.name());
        let batch = Arc::new(Batch { file, first, tree, origin: Origin::Upload, temporary });
        let each = (first..).zip(chunks);
        Ok(each.map(|(number, chunk)| Staged { number, hash: chunk.hash(), batch: batch.clone() }).collect())
    }

    /// Reads a staged chunk back.
    pub async fn read_staged(&self, staged: &Staged) -> Result<Bytes, MountError> {
        staged.read(&self.volume).await
    }

    async fn store_batch(&self, name: &str, chunks: &[HashedChunk]) -> Result<File, MountError> {
        let put = self.writer().plain_put(self.temporary_name(name), Condition::IfAbsent);
        let (base, size) = (File::new(&put.name, Default::default())?, chunks.len() as u64 * CHUNK_BYTES);
        let ranges = (0..).zip(chunks).map(|(at, chunk)| (at * CHUNK_BYTES, chunk.bytes().clone())).collect();
        let mut source =
            Edited { volume: &self.volume, base: &base, edit: &Edit { size, ranges, ..Edit::of(&base) } };
        let mut upload = Revising::new(&put);
        upload.send(chunks.to_vec()).await?;
        let chunks: Vec<_> = chunks.iter().map(HashedChunk::hash).collect();
        // Nothing reads this file as a whole, so its content is not hashed a third time.
        let joined = Joined { size, blake3: Hash::of(&Hash::join(&chunks)), chunks };
        File::new(&put.name, upload.commit(joined, Bytes::new(), &mut source).await?)
    }
}

impl Staged {
    /// The bytes that it covers in the file that is written.
    pub(super) fn range(&self) -> Range<u64> {
        chunk_range(self.number, self.batch.first * CHUNK_BYTES + self.batch.file.size())
    }

    /// Whether it is all of its chunk in a file of this size.
    pub(super) fn fills_chunk(&self, size: u64) -> bool {
        self.range() == chunk_range(self.number, size)
    }

    pub(super) async fn read(&self, volume: &Volume) -> Result<Bytes, MountError> {
        let offset = (self.number - self.batch.first) * CHUNK_BYTES;
        volume.read(&self.batch.file, offset..offset + CHUNK_BYTES).await
    }
}

impl fmt::Debug for Staged {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Staged").field(&self.number).field(&self.hash).finish()
    }
}

impl Temporary {
    pub(super) fn new(session: &Session, name: &str) -> Temporary {
        Temporary { name: name.to_owned(), session: session.clone(), runtime: Handle::current() }
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        if !self.session.is_ended() {
            let session = self.session.clone();
            let name = std::mem::take(&mut self.name);
            // If this fails, the file goes with the session.
            self.runtime.spawn(async move { session.remove(&name).await });
        }
    }
}
