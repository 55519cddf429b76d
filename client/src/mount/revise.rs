//! The content of a file after an edit: its chunks, its hash, and the upload of the chunks that differ.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::LazyLock;

use blake3::hazmat::ChainingValue;
use bytes::Bytes;
use futures_util::future::try_join_all;
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::patch::{chunk_range, lay_over};
use gossamer_proto::transport::local_port::HashedChunk;
use gossamer_proto::v1::FileRecord;
use gossamer_world::network::BoxFuture;

use super::share::{add_staged_subtrees, find_copied_hash, list_originals};
use super::tree::{Tree, leaf};
use super::{CHUNK_BYTES, Edit, File, MountError, Volume};
use crate::put::{Put, Revising};
use crate::{Joined, Source, SourceError};

/// Number of chunks that are put together and sent at a time.
pub(super) const WINDOW_CHUNKS: usize = 8;

/// A chunk within a hole.
pub(super) static ZEROS: LazyLock<HashedChunk> =
    LazyLock::new(|| HashedChunk::of(vec![0; CHUNK_BYTES as usize].into()));

impl Volume {
    /// Returns how many chunks of a file have patches. A write that is not sent as patches stores all of them anew.
    pub async fn count_patched_chunks(&self, file: &File) -> Result<u64, MountError> {
        Ok(self.overlay(file).await?.changed_chunks(file.record().base_size()).len() as u64)
    }
}

#[derive(Clone, Copy)]
pub(super) struct Edited<'a> {
    pub(super) volume: &'a Volume,
    pub(super) base: &'a File,
    pub(super) edit: &'a Edit,
}

impl<'a> Edited<'a> {
    /// Puts one chunk together. What lies beneath the ranges is read only if they leave a gap.
    pub(super) async fn chunk(self, number: u64) -> Result<Bytes, MountError> {
        let range = chunk_range(number, self.edit.size);
        let (ranges, kept) =
            (self.edit.ranges_in(range.clone()), range.start..range.end.min(self.edit.kept_of(self.base)));
        let is_covered =
            ranges.values().map(|content| content.len() as u64).sum::<u64>() == range.end - range.start;
        let beneath = match (self.edit.staged.get(&number), ranges.values().next()) {
            (_, Some(whole)) if is_covered && ranges.len() == 1 => return Ok(whole.clone()),
            _ if is_covered => Bytes::new(),
            (Some(staged), _) if staged.fills_chunk(self.edit.size) => staged.read(self.volume).await?,
            (Some(staged), _) => {
                let short = staged.read(self.volume).await?;
                lay_over(self.volume.read(self.base, kept).await?, range.clone(), [(&range.start, &short)])
            }
            (None, None) if kept.is_empty() => ZEROS.bytes().clone(),
            (None, _) => self.volume.read(self.base, kept).await?,
        };
        Ok(lay_over(beneath, range, &ranges))
    }

    /// The hash and the tree of a content with several chunks, given the `leaves` of some of them.
    pub(super) fn hash(
        self,
        leaves: Vec<(u64, ChainingValue)>,
    ) -> BoxFuture<'a, Result<(Hash, Tree), MountError>> {
        Box::pin(async move {
            let mut tree = self.unchanged_tree().await?;
            leaves.into_iter().for_each(|(number, leaf)| tree.set(number, leaf));
            Ok((self.complete(&mut tree).await?, tree))
        })
    }

    /// Sends the chunks that differ from those of the base, which includes all that have patches, and commits them.
    pub(super) async fn revise(mut self, put: &Put<'_>) -> Result<(FileRecord, Option<Tree>), MountError> {
        let (count, mut upload) = (content_chunks(self.edit.size), Revising::new(put));
        let (mut chunks, changed) = self.unchanged_hashes().await?;
        let mut tree = if count > 1 { Some(self.unchanged_tree().await?) } else { None };
        let mut sent = BTreeSet::new();
        for window in changed.chunks(WINDOW_CHUNKS) {
            let mut new = Vec::new();
            for (number, (chunk, leaf)) in
                window.iter().zip(try_join_all(window.iter().map(|it| self.hashed(*it))).await?)
            {
                chunks[*number as usize] = chunk.hash();
                if let Some((tree, leaf)) = tree.as_mut().zip(leaf) {
                    tree.set(*number, leaf);
                }
                if sent.insert(chunk.hash()) {
                    self.volume.cache.insert(chunk.hash(), chunk.bytes());
                    new.push(chunk);
                }
            }
            upload.send(new).await?;
        }
        if self.hole().any(|number| chunks[number as usize] == ZEROS.hash()) && sent.insert(ZEROS.hash()) {
            upload.send(vec![ZEROS.clone()]).await?;
        }
        let blake3 = match (find_copied_hash(self.edit), &mut tree) {
            (Some(copied), _) => copied,
            (None, Some(tree)) => self.complete(tree).await?,
            (None, None) => chunks[0],
        };
        let encoded = tree.as_mut().map(|tree| tree.encode(count)).unwrap_or_default();
        upload.name_originals(list_originals(self.edit));
        Ok((upload.commit(Joined { size: self.edit.size, blake3, chunks }, encoded, &mut self).await?, tree))
    }

    /// The whole chunks behind what is kept of the base. They are zeros unless they are written.
    fn hole(self) -> Range<u64> {
        let first = self.edit.kept_of(self.base).div_ceil(CHUNK_BYTES);
        first..first.max(self.edit.size / CHUNK_BYTES)
    }

    /// The hashes of all chunks, and the numbers of those whose hashes are yet to be filled in.
    async fn unchanged_hashes(self) -> Result<(Vec<Hash>, Vec<u64>), MountError> {
        let Edited { volume, base, edit } = self;
        let (count, base_size) = (content_chunks(edit.size), base.record().base_size());
        let kept = edit.resized_from(base).unwrap_or(count).min(content_chunks(base_size));
        let hole = self.hole();
        let (mut hashes, mut changed) = (
            volume.hashes(base, 0..kept).await?,
            BTreeSet::from_iter((kept..hole.start).chain(hole.end..count)),
        );
        if kept > 0 {
            changed.extend(volume.overlay(base).await?.changed_chunks(base_size).range(..kept));
        }
        hashes.resize(count as usize, ZEROS.hash());
        for (number, staged) in &edit.staged {
            if staged.fills_chunk(edit.size) {
                hashes[*number as usize] = staged.hash;
                changed.remove(number);
            } else {
                changed.insert(*number);
            }
        }
        changed.extend(edit.written_chunks());
        Ok((hashes, changed.into_iter().collect()))
    }

    async fn hashed(self, number: u64) -> Result<(HashedChunk, Option<ChainingValue>), MountError> {
        let (content, has_tree) = (self.chunk(number).await?, self.edit.size > CHUNK_BYTES);
        let hash = move || {
            let leaf = has_tree.then(|| leaf(number, &content));
            (if content == ZEROS.bytes() { ZEROS.clone() } else { HashedChunk::of(content) }, leaf)
        };
        Ok(self.volume.client.0.world.blocking.run(hash).await)
    }

    /// What is known of the new tree without hashing anything new.
    async fn unchanged_tree(self) -> Result<Tree, MountError> {
        let resized = self.edit.resized_from(self.base);
        let mut tree = match self.base.take_tree() {
            _ if resized == Some(0) => Tree::default(),
            Some(tree) => tree,
            None => Box::pin(self.stored_tree()).await?,
        };
        resized.into_iter().for_each(|number| tree.forget_from(number));
        self.volume.holes().fill(&mut tree, self.hole());
        add_staged_subtrees(&mut tree, self.edit);
        self.edit.written_chunks().into_iter().for_each(|number| tree.forget(number));
        Ok(tree)
    }

    /// The tree of the base. It is empty if none is stored, or if that does not give the hash of the file.
    pub(super) async fn stored_tree(self) -> Result<Tree, MountError> {
        let (Edited { volume, base, .. }, base_size) = (self, self.base.record().base_size());
        let Some(chunk) = base.record().tree_chunk().filter(|_| base_size > CHUNK_BYTES) else {
            return Ok(Tree::default());
        };
        let mut tree =
            Tree::decode(&volume.chunks(base, 0, vec![chunk]).await?.concat(), content_chunks(base_size));
        volume
            .overlay(base)
            .await?
            .changed_chunks(base_size)
            .into_iter()
            .for_each(|number| tree.forget(number));
        let hash = Edited { volume, base, edit: &Edit::of(base) }.complete(&mut tree).await?;
        Ok(if hash == base.blake3() { tree } else { Tree::default() })
    }

    /// Hashes the chunks that the tree lacks, and returns its root.
    async fn complete(self, tree: &mut Tree) -> Result<Hash, MountError> {
        let count = content_chunks(self.edit.size);
        for window in tree.unknown(count).chunks(WINDOW_CHUNKS) {
            let leaves = window.iter().copied().map(|number| async move {
                let content = self.chunk(number).await?;
                Ok::<_, MountError>(
                    self.volume.client.0.world.blocking.run(move || (number, leaf(number, &content))).await,
                )
            });
            try_join_all(leaves).await?.into_iter().for_each(|(number, leaf)| tree.set(number, leaf));
        }
        Ok(tree.root(count).expect("there are several chunks, and none is unknown"))
    }
}

/// Gives a commit the chunks that the cluster turns out to lack.
impl Source for Edited<'_> {
    fn length(&self) -> Option<u64> {
        Some(self.edit.size)
    }

    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(std::future::ready(Err(io::Error::from(io::ErrorKind::Unsupported).into())))
    }

    fn again(&mut self, offset: u64, _length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(async move { Ok(self.chunk(offset / CHUNK_BYTES).await.map_err(io::Error::other)?) })
    }
}
