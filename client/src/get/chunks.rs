//! Fetches single chunks of a file.

use bytes::Bytes;
use gossamer_proto::limits::{CHUNK_BYTES, PART_CHUNKS};
use gossamer_proto::patch::SizedChunk;
use tokio::sync::mpsc;

use super::GetError;
use super::nodes::Nodes;
use super::part::Part;
use crate::{Client, Info, Object, Silent};

impl Client {
    /// Returns the hash tree that is stored with the chunks of an object. It is empty if there is none.
    pub async fn read_tree(&self, object: &Object) -> Result<Bytes, GetError> {
        let mut tree = Bytes::new();
        if let Some(chunk) = object.record.tree_chunk() {
            Box::pin(self.fetch_chunks(&object.info, 0, &[chunk], |content| tree = content)).await?;
        }
        Ok(tree)
    }

    /// Passes up to [`PART_CHUNKS`] chunks to `each`, in order and checked. Those of the content must be consecutive from number `first`.
    pub(crate) async fn fetch_chunks(
        &self,
        info: &Info,
        first: u64,
        chunks: &[SizedChunk],
        mut each: impl FnMut(Bytes),
    ) -> Result<(), GetError> {
        let (hashes, lengths) = chunks.iter().map(|chunk| (chunk.hash, chunk.length)).unzip();
        let part = Part::new(self, info, hashes, first * CHUNK_BYTES as u64, 0, &Silent, &Nodes::default());
        let (sender, mut receiver) = mpsc::channel(PART_CHUNKS);
        let pass_on = async {
            while let Some((_, chunk)) = receiver.recv().await {
                each(chunk);
            }
        };
        let (ended, ()) = tokio::join!(part.with_lengths(lengths).run(None, sender), pass_on);
        ended.map_err(|ended| ended.into_error(&info.name))
    }
}
