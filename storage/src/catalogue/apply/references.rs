//! Tells the chunk index which chunks a record names.
//!
//! A record has one reference for each MiB. So that a patch or a rename does not write them all again, the new record shares those of its
//! predecessor, which undo may still retain (ADR 73). That helps small files, too: in a large catalogue, finding the row of one chunk takes
//! longer than all the rest of a rename.
//!
//! # Invariants
//! - An owner references exactly the chunks that its records name.
//! - Only the successor of a current record shares. A copy never does, because both files could then get different patches.

use gossamer_records::{level, v1};
use gossamer_world::known_bug::{self, KnownBug};
use prost::Message;

use super::draft::Draft;
use crate::catalogue::rows::{file, shared};
use crate::extents::LockedIndex;
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Maximum number of records with one owner, which bounds their row.
const MAX_SHARERS: usize = 512;

/// Returns a copy of the `current` record that is to take its place, and shares its references if possible.
pub(super) fn successor(draft: &Draft<'_>, current: &v1::FileRecord) -> Result<v1::FileRecord, BackendError> {
    let shares = draft.head.globals.level() >= level::MOUNTS
        && shared::is_worthwhile(current)
        && shared::sharers(&draft.txn, current)?.side_chunks.len() < MAX_SHARERS;
    let (owner, record) = (file::owner(current), file::unshared(current.clone()));
    Ok(if shares {
        v1::FileRecord { owner_version: owner.version, owner_ordinal: owner.ordinal, ..record }
    } else {
        record
    })
}

/// Returns a copy of a record that is to exist beside it, as another file.
pub(super) fn copy(source: &v1::FileRecord) -> v1::FileRecord {
    let copy = v1::FileRecord { link_id: 0, moved_from: String::new(), ..source.clone() };
    if known_bug::is_back(KnownBug::CopyInheritsOwner) { copy } else { file::unshared(copy) }
}

/// References the chunks of a new record, which takes the place of `old` under its name.
pub(super) fn add(
    draft: &mut Draft<'_>,
    record: &v1::FileRecord,
    old: Option<&v1::FileRecord>,
) -> Result<(), BackendError> {
    if record.owner_version == 0 {
        return add_all(draft.chunks, &mut draft.txn, record);
    }
    if old.is_none() && known_bug::is_back(KnownBug::CopyInheritsOwner) {
        return Ok(());
    }
    // A predecessor with another name has the same chunks as the record itself.
    let predecessor = old.filter(|old| file::owner(old) == file::owner(record)).unwrap_or(record);
    let mut sharers = shared::sharers(&draft.txn, predecessor)?;
    add_side_chunks(draft.chunks, &mut draft.txn, record, predecessor.side_chunks().count())?;
    sharers.side_chunks.push(record.side_chunks().count() as u32);
    draft.set(shared::key(record), sharers.encode_to_vec().into())
}

/// References all chunks of a record.
pub(in super::super) fn add_all(
    chunks: &dyn LockedIndex,
    txn: &mut Transaction<'_>,
    record: &v1::FileRecord,
) -> Result<(), BackendError> {
    chunks.reference(txn, file::owner(record), &file::chunks(record)?, record.depth, record.base_size())?;
    add_side_chunks(chunks, txn, record, 0)
}

/// References each side chunk after the `known` ones like a small file.
fn add_side_chunks(
    chunks: &dyn LockedIndex,
    txn: &mut Transaction<'_>,
    record: &v1::FileRecord,
    known: usize,
) -> Result<(), BackendError> {
    let mut new = record.side_chunks().skip(known);
    new.try_for_each(|chunk| {
        chunks.reference(txn, file::side_owner(record), &[chunk.hash], 0, chunk.length as u64)
    })
}

/// Releases the chunks of a record that nothing retains, except those that other records of its owner name.
pub(super) fn release(draft: &mut Draft<'_>, old: &v1::FileRecord) -> Result<(), BackendError> {
    let side: Vec<_> = old.side_chunks().map(|chunk| chunk.hash).collect();
    let mut others = shared::sharers(&draft.txn, old)?;
    if let Some(own) = others.side_chunks.iter().position(|count| *count as usize == side.len()) {
        others.side_chunks.remove(own);
    }
    match others.side_chunks.len() {
        0 => draft.chunks.dereference(&mut draft.txn, file::owner(old), &file::chunks(old)?, old.depth)?,
        1 => draft.remove(shared::key(old))?,
        _ => draft.set(shared::key(old), others.encode_to_vec().into())?,
    }
    let (named, rest) =
        side.split_at(others.side_chunks.last().map_or(0, |most| side.len().min(*most as usize)));
    let unnamed: Vec<_> = rest.iter().filter(|hash| !named.contains(hash)).copied().collect();
    draft.chunks.dereference(&mut draft.txn, file::side_owner(old), &unnamed, 0)
}
