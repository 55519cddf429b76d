//! Reads the hash lists of large files, so that the index can add or remove their references.

use gossamer_records::hash::Hash;
use gossamer_records::placement::Form;

use super::lock::yield_lock;
use super::{ChunkError, Chunks, Owner, rows};

/// Processes all hash lists that can be processed. A list can be expanded only if its chunk is held. Returns how many were finished.
pub(crate) fn expand(chunks: &Chunks) -> Result<usize, ChunkError> {
    let mut finished = 0;
    chunks.index.for_each_list::<ChunkError>(|key, _| {
        let (owner, list) = rows::owner_and_list(key)?;
        finished += usize::from(process_list(chunks, owner, &list)?);
        Ok(())
    })?;
    Ok(finished)
}

fn process_list(chunks: &Chunks, owner: Owner, list: &Hash) -> Result<bool, ChunkError> {
    let Some(content) = chunks.get_if_intact(list, Form::Whole)? else {
        return Ok(chunks.index.is_being_dereferenced(owner, list)?
            && chunks.index.dereference_lost_list(owner, list)?);
    };
    let hashes = Hash::list(&content).unwrap_or_else(|error| {
        tracing::error!(%list, %error, "a chunk that a record uses as a hash list is not one");
        Vec::new()
    });
    while chunks.index.lock().advance_list(owner, list, &hashes)? {
        yield_lock();
    }
    Ok(true)
}
