//! Checks which chunks of a file are held, including those that contain hash lists.

use std::collections::BTreeSet;

use gossamer_proto::hash::{Hash, NotHashes};
use gossamer_proto::limits::HAVE_HASHES;

use super::WriteContext;
use crate::storage::extents::{ChunkError, Chunks, DiskMark};

/// Result of the look-up.
pub(super) struct PinOutcome {
    /// The Collect number before the look-up. Held chunks are protected from the next two Collects.
    pub(super) collect_number: u64,
    /// The state of the disks before the look-up.
    pub(super) disks: DiskMark,
    /// Chunks that are not held. The look-up stops at about [`HAVE_HASHES`] of them. If chunks that contain hash lists are missing, only
    /// those are reported.
    pub(super) missing: Vec<Hash>,
    /// Number of chunks in the file's content. Complete only if none is missing.
    pub(super) content: u64,
}

/// Why the look-up failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum PinError {
    /// The disk or the index failed.
    #[error(transparent)]
    Chunks(#[from] ChunkError),
    /// A chunk that should contain a hash list does not.
    #[error("chunk {0} is not a valid hash list: {1}")]
    List(Hash, NotHashes),
}

/// Looks up all chunks, and protects those that are held.
pub(super) async fn pin(
    context: &WriteContext,
    hashes: Vec<Hash>,
    depth: u32,
) -> Result<PinOutcome, PinError> {
    let (catalogue, chunks) = (context.node.catalogue.clone(), context.node.chunks.clone());
    let call = move || look(&chunks, catalogue.collect_number(), &hashes, depth);
    context.blocking(call).await
}

/// Looks up and protects chunks like [`pin`], and syncs them if all are held. Doing both in one blocking call saves two thread switches.
pub(super) async fn pin_durably(
    context: &WriteContext,
    hashes: Vec<Hash>,
    depth: u32,
) -> Result<PinOutcome, PinError> {
    let (catalogue, chunks) = (context.node.catalogue.clone(), context.node.chunks.clone());
    let call = move || {
        let held = look(&chunks, catalogue.collect_number(), &hashes, depth)?;
        if held.missing.is_empty() {
            // Every chunk found by the look-up had already been written, so this sync makes all of them durable.
            chunks.disks.sync_since(held.disks)?;
        }
        Ok(held)
    };
    context.blocking(call).await
}

fn look(chunks: &Chunks, collect_number: u64, hashes: &[Hash], depth: u32) -> Result<PinOutcome, PinError> {
    let disks = chunks.disks.disk_mark();
    let mut missing: BTreeSet<Hash> = chunks.pin(hashes)?.into_iter().collect();
    let mut content = hashes.len() as u64;
    if depth == 1 && missing.is_empty() {
        content = 0;
        for list in hashes {
            // The list's hash is checked, because a list damaged on disk would name chunks that do not exist.
            let bytes = match chunks.get_checked(list) {
                Ok(Some(bytes)) => bytes,
                Ok(None) | Err(ChunkError::Corrupt(_)) => {
                    missing.insert(*list);
                    break;
                }
                Err(error) => return Err(error.into()),
            };
            let listed = Hash::list(&bytes).map_err(|error| PinError::List(*list, error))?;
            content += listed.len() as u64;
            missing.extend(chunks.pin(&listed)?);
            if missing.len() >= HAVE_HASHES {
                break;
            }
        }
    }
    Ok(PinOutcome {
        collect_number,
        disks,
        missing: missing.into_iter().take(HAVE_HASHES).collect(),
        content,
    })
}
