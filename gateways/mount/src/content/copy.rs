//! `copy_file_range`: the draft of the target names the chunks of the source, so that no content moves (ADR 171).
//!
//! # Invariants
//! - The target gets what a read of the source would have returned during the call.
//! - The source's content becomes readable only to those who may read the source, unless all of it is copied.
//! - What cannot be shared is refused with [`UNSHARED`] before the target has changed.

use std::ops::Range;
use std::sync::Arc;

use gossamer_client::mount::{CHUNK_BYTES, File, Original, Staged};
use rustix::io::{Errno, Result};

use super::open::HandleId;
use super::read::Prefetch;
use super::reserve::{Change, Reserver};
use super::write::Position;
use crate::names::find::{Detail, Freshness};
use crate::node::{Node, NodeId, Place};
use crate::state::FileSystem;

/// At this answer, the kernel copies the range by reading and writing.
pub(crate) const UNSHARED: Errno = Errno::OPNOTSUPP;
/// A smaller file moves in less time than it takes to hold it in the cluster.
const MIN_SOURCE_BYTES: u64 = CHUNK_BYTES;
/// The most that one call takes. Programs ask again for the rest.
const MAX_CALL_BYTES: u64 = 16 << 30;

/// A position in an open file.
#[derive(Clone, Copy)]
pub(crate) struct Cursor {
    pub(crate) handle: HandleId,
    pub(crate) offset: u64,
}

/// One call.
#[derive(Clone, Copy)]
struct Copier<'a> {
    fs: &'a Arc<FileSystem>,
    source: NodeId,
    target: NodeId,
    /// That of the target.
    handle: HandleId,
}

/// Copies up to `length` bytes, and returns how many. That is none only at the end of the source.
pub(crate) async fn copy_range(fs: &Arc<FileSystem>, from: Cursor, to: Cursor, length: u64) -> Result<u64> {
    let target = fs.state().check(to.handle)?;
    let source = fs.state().check(from.handle).or(Err(UNSHARED))?;
    let is_large = fs.with_node(source, |node| node.size() >= MIN_SOURCE_BYTES && has_name(node))?;
    // The hash of a file depends on where each byte is, so content that changes its position has to be read anyway.
    if from.offset != to.offset || !is_large || fs.is_dropped(target) {
        return Err(UNSHARED);
    }
    fs.state().admit(target)?;
    let copier = Copier { fs, source, target, handle: to.handle };
    let file = Box::pin(copier.store_source()).await?;
    let wanted = from.offset..from.offset.saturating_add(length).min(file.entry().size);
    if wanted.is_empty() {
        return Ok(0);
    }
    let shared = Box::pin(copier.share(file, wanted.clone())).await?;
    if shared > 0 {
        return Ok(shared);
    }
    // A part of a chunk, or one with patches. After a refusal, the kernel would also read all that follows.
    let chunk_end = (wanted.start + 1).next_multiple_of(CHUNK_BYTES);
    let part = wanted.start..wanted.end.min(chunk_end);
    let data = Box::pin(fs.read_range(source, from.handle, part, Prefetch::Never)).await?;
    let written = data.len() as u64;
    if written > 0 {
        Box::pin(fs.write(to.handle, Position::At(to.offset), data)).await?;
    }
    Ok(written)
}

/// The cluster can hold only the current version of a name: neither a deleted file nor one in a snapshot.
fn has_name(node: &Node) -> bool {
    matches!(node.place, Place::Stored | Place::Delayed)
}

fn has_unstored_content(node: &Node) -> bool {
    node.draft.as_ref().is_some_and(|draft| !draft.content.is_empty())
}

/// Whether chunks that end here leave nothing of the target's own in the last of them.
fn covers_last_chunk(target: &Node, end: u64) -> bool {
    end.is_multiple_of(CHUNK_BYTES) || target.size() <= end
}

impl Copier<'_> {
    /// Returns a stored version with all that this mount has written to the source.
    async fn store_source(self) -> Result<File> {
        let Copier { fs, source, .. } = self;
        if fs.with_node(source, |node| has_unstored_content(node))? {
            fs.commit(source).await?;
        }
        fs.refresh(source, Freshness::Recent, Detail::File).await.or(Err(UNSHARED))?;
        fs.with_node(source, |node| node.file.clone().filter(|_| !has_unstored_content(node)))?
            .ok_or(UNSHARED)
    }

    /// Gives the target the chunks with which a range begins, and returns their bytes. Those may be none.
    async fn share(self, file: File, wanted: Range<u64>) -> Result<u64> {
        let size = file.entry().size;
        let mut end = wanted.end.min(wanted.start + MAX_CALL_BYTES);
        if end < size || !self.fs.with_node(self.target, |node| covers_last_chunk(node, end))? {
            end -= end % CHUNK_BYTES;
        }
        if !wanted.start.is_multiple_of(CHUNK_BYTES) || end <= wanted.start {
            return Ok(0);
        }
        let original = self.hold_source(file, &wanted).await?;
        let numbers = wanted.start / CHUNK_BYTES..end.div_ceil(CHUNK_BYTES);
        let chunks = Box::pin(original.share(numbers)).await.or(Err(UNSHARED))?;
        let length = (chunks.len() as u64 * CHUNK_BYTES).min(end - wanted.start);
        if length > 0 {
            Box::pin(self.add_to_draft(&original, wanted.start..wanted.start + length, chunks)).await?;
        }
        Ok(length)
    }

    /// Samba copies a MiB at a time, so the draft usually has the original already.
    async fn hold_source(self, file: File, wanted: &Range<u64>) -> Result<Original> {
        let find_held =
            |node: &mut Node| Original::find(node.draft.as_ref()?.staged.values().next_back()?, &file);
        if let Some(original) = self.fs.with_node(self.target, find_held)? {
            return Ok(original);
        }
        let owner = if *wanted == (0..file.entry().size) {
            self.fs.path_of(self.target)
        } else if self.fs.state().may_write(&file.entry().name) {
            file.entry().name.clone()
        } else {
            return Err(UNSHARED);
        };
        // If the call is interrupted, the original is dropped when it has arrived.
        let holding = self.fs.detach(async move |fs| {
            let session = fs.session().await?;
            Original::hold(&session, &file, &owner).await.map_err(|error| {
                tracing::debug!(%error, "a copy cannot share the chunks of its source");
                UNSHARED
            })
        });
        holding.result().await
    }

    async fn add_to_draft(self, original: &Original, range: Range<u64>, chunks: Vec<Staged>) -> Result<()> {
        let Copier { fs, target, handle, .. } = self;
        fs.prepare_hole(target, range.start).await?;
        fs.keep_appends_apart(target, Position::At(range.start)).await?;
        {
            let (_turn, hold) = Reserver(fs).prepare_change(target, Change::Share(range.end)).await?;
            let mut state = fs.state();
            state.check(handle)?;
            state.admit(target)?;
            // The end of a session loses the drafts that have staged chunks, but only those that have them by then.
            if !original.is_held() || !covers_last_chunk(state.node(target)?, range.end) {
                return Err(UNSHARED);
            }
            state.add_hold(target, hold)?;
            state.edit(target, |draft| {
                draft.touch();
                draft.content.uncover(range.clone());
                draft.staged.extend((range.start / CHUNK_BYTES..).zip(chunks));
            })?;
            state.note_write(target, handle);
        }
        fs.commit_if_at_risk(target, handle).await
    }
}
