//! Lets a write name the chunks of another file, at the same positions, so that a copy moves no content (ADR 171).
//!
//! # Invariants
//! - The chunks are those of a temporary copy of the file's record. So what becomes of the file does not matter to the write.
//! - No chunk is shared that has patches.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::v1::{self, mount_change::Kind};
use gossamer_world::network::BoxFuture;

use super::revise::Edited;
use super::stage::{Batch, Temporary};
use super::tree::Tree;
use super::{Edit, File, MountError, Session, Staged};

/// Where the chunks of a batch come from.
pub(super) enum Origin {
    Upload,
    /// The batch has a whole file.
    Copy {
        patched_chunks: BTreeSet<u64>,
    },
}

/// One version of a file whose chunks can be shared. The cluster holds it as long as this or one of those chunks exists.
pub struct Original(Arc<Batch>);

impl Original {
    /// Fails unless the file still has this name and content. Meanwhile, all of it can be read with the rights to the name `owner`, which the
    /// session has to have for writing.
    pub fn hold<'a>(
        session: &'a Session,
        file: &'a File,
        owner: &'a str,
    ) -> BoxFuture<'a, Result<Original, MountError>> {
        Box::pin(async move {
            let volume = &session.volume;
            let name = session.temporary_name(owner);
            let inode = file.entry().metadata.inode.0;
            session
                .change(Kind::KeepOpen(v1::KeepOpen {
                    from: file.name().to_owned(),
                    inode,
                    to: name.clone(),
                }))
                .await?;
            let temporary = Temporary::new(session, &name);
            let held = volume.record(&name).await?.ok_or(MountError::Ended)?;
            if held.blake3() != file.blake3() {
                return Err(MountError::Conflict);
            }
            let patched_chunks = volume.overlay(&held).await?.changed_chunks(held.record().base_size());
            let tree = Box::pin(Edited { volume, base: &held, edit: &Edit::of(&held) }.stored_tree()).await?;
            let origin = Origin::Copy { patched_chunks };
            Ok(Original(Arc::new(Batch { file: held, first: 0, tree, origin, temporary })))
        })
    }

    /// Returns the original of a shared chunk, if that has the content of this file.
    pub fn find(staged: &Staged, file: &File) -> Option<Original> {
        let held = &staged.batch.file;
        let is_same = staged.batch.is_copy()
            && held.entry().metadata.inode == file.entry().metadata.inode
            && held.blake3() == file.blake3();
        is_same.then(|| Original(staged.batch.clone()))
    }

    /// Whether the cluster still holds it, as far as the session knows.
    pub fn is_held(&self) -> bool {
        !self.0.temporary.session.is_ended()
    }

    /// Returns the chunks with these numbers, up to the first one that has patches.
    pub async fn share(&self, mut numbers: Range<u64>) -> Result<Vec<Staged>, MountError> {
        let batch = &self.0;
        if let Origin::Copy { patched_chunks } = &batch.origin
            && let Some(patched) = patched_chunks.range(numbers.start..).next()
        {
            numbers.end = numbers.end.min(*patched);
        }
        if numbers.is_empty() {
            return Ok(Vec::new());
        }
        let hashes = batch.temporary.session.volume.hashes(&batch.file, numbers.clone()).await?;
        Ok(numbers.zip(hashes).map(|(number, hash)| Staged { number, hash, batch: batch.clone() }).collect())
    }
}

impl Batch {
    fn is_copy(&self) -> bool {
        matches!(self.origin, Origin::Copy { .. })
    }
}

/// Gives the tree of an edit what is known of its staged chunks, and forgets what they replace.
pub(super) fn add_staged_subtrees(tree: &mut Tree, edit: &Edit) {
    edit.staged.keys().for_each(|number| tree.forget(*number));
    let filling: Vec<&Staged> = edit.staged.values().filter(|staged| staged.fills_chunk(edit.size)).collect();
    for run in
        filling.chunk_by(|one, next| one.number + 1 == next.number && Arc::ptr_eq(&one.batch, &next.batch))
    {
        let first = run[0];
        let mut numbers = first.number..first.number + run.len() as u64;
        if numbers.end == content_chunks(edit.size) && first.batch.file.size() == edit.size {
            // Both files end here, so their last subtrees are the same, however short those are.
            numbers.end = u64::MAX;
        }
        tree.copy_from(&first.batch.tree, numbers);
    }
}

/// Returns the hash of the content if that is all of one original, which then needs no tree.
pub(super) fn find_copied_hash(edit: &Edit) -> Option<Hash> {
    let batch = &edit.staged.values().next()?.batch;
    let is_whole_copy = batch.is_copy()
        && batch.file.size() == edit.size
        && edit.ranges.is_empty()
        && edit.staged.len() as u64 == content_chunks(edit.size)
        && edit.staged.values().all(|staged| Arc::ptr_eq(&staged.batch, batch));
    is_whole_copy.then(|| batch.file.blake3())
}

/// Returns the names of the temporary files whose chunks an edit shares.
pub(super) fn list_originals(edit: &Edit) -> Vec<String> {
    let shared = edit.staged.values().filter(|staged| staged.batch.is_copy());
    let names: BTreeSet<&str> = shared.map(|staged| staged.batch.file.name()).collect();
    names.into_iter().map(str::to_owned).collect()
}
