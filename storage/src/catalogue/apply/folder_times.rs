//! Stamps a folder with the time at which a name last came or went in it (ADR 92). A stamp is no version, and has no history.
//!
//! # Invariants
//! - Only a folder that exists has a stamp. Its index is at least the version of the folder's record, whose time it overrides.
//! - A put reads single rows and scans none, because a scan makes the store sort all recent names.
//!
//! # What it does not guarantee
//! - A folder with neither stamp nor record counts as new. So the first name that comes into one from before level 4 also stamps its parent.

use std::collections::BTreeMap;

use bytes::Bytes;
use gossamer_records::history::bucket_of;
use gossamer_records::mount::folders_above;
use gossamer_records::name::{self, internal};
use gossamer_records::v1::{self, FolderTiming};
use prost::Message;

use super::draft::Draft;
use crate::catalogue::rows::{file, folder};
use crate::kv::backend::{BackendError, after, prefix_end};
use crate::kv::transaction::Transaction;

/// What the entry being applied does to folders.
#[derive(Clone, Default)]
pub(super) struct Stamping {
    /// The stamp of this entry. None if the level has no stamps.
    now: Option<v1::FolderTime>,
    moved: Option<v1::MoveFolder>,
    /// Folders that may have vanished, each with the last name that has left it.
    vacated: BTreeMap<String, String>,
}

/// Begins an entry.
pub(super) fn begin(draft: &mut Draft<'_>, now_ms: u64) {
    let now = draft.head.has_folder_times().then(|| v1::FolderTime::of_entry(draft.index, now_ms));
    draft.stamping = Stamping { now, ..Stamping::default() };
}

/// Lets the folders that the rest of this entry moves keep their times. A move may take several entries.
pub(super) fn begin_move(draft: &mut Draft<'_>, from: &str, to: &str) {
    draft.stamping.moved =
        Some(v1::MoveFolder { from: from.to_owned(), to: to.to_owned(), ..Default::default() });
}

/// Notes that a record was stored in place of `old`.
pub(super) fn note_stored(
    draft: &mut Draft<'_>,
    name: &str,
    old: Option<&v1::FileRecord>,
) -> Result<(), BackendError> {
    if draft.stamping.now.is_none() || internal::is_internal(name) {
        return Ok(());
    }
    if let Some(moved) = draft.stamping.moved.clone().filter(|moved| name.starts_with(&moved.to)) {
        return carry(draft, &moved, name);
    }
    let has_come = match name::is_folder(name) {
        true => !keep(draft, name)? && old.is_none() && !file::has_entries(&draft.txn, name)?,
        false => old.is_none(),
    };
    if has_come { note_arrival(draft, name) } else { Ok(()) }
}

/// Stamps the folder of a name that has come, and goes on upwards if that has come with it.
pub(super) fn note_arrival(draft: &mut Draft<'_>, name: &str) -> Result<(), BackendError> {
    let Some(now) = draft.stamping.now else { return Ok(()) };
    for above in folders_above(name) {
        let had_stamp = write(draft, above, now)?.is_some();
        if had_stamp || draft.txn.get(&file::key(above))?.is_some() {
            break;
        }
    }
    Ok(())
}

/// Notes that the record of a name was removed.
pub(super) fn note_removed(draft: &mut Draft<'_>, name: &str) -> Result<(), BackendError> {
    let left = match name {
        _ if draft.stamping.now.is_none() => None,
        _ if internal::are_settings(name) => {
            draft.remove(folder::top_key(internal::owner(name)))?;
            return vacate(draft, internal::owner(name), internal::owner(name));
        }
        _ if internal::is_internal(name) => None,
        // The folder stays if it has entries.
        _ if name::is_folder(name) => Some(name),
        _ => folders_above(name).next(),
    };
    left.map_or(Ok(()), |left| vacate(draft, left, name))
}

/// Notes that a mount has written the record of a folder or top, with the time in `attributes`.
pub(super) fn note_timing(
    draft: &mut Draft<'_>,
    name: &str,
    timing: FolderTiming,
    attributes: Option<v1::Attributes>,
    old: Option<&v1::FileRecord>,
) -> Result<(), BackendError> {
    let is_set = match timing {
        _ if draft.stamping.now.is_none() => return Ok(()),
        FolderTiming::Set => true,
        FolderTiming::Kept => false,
        // A mount that knows no stamps repeats the time of the record unless a program has set another.
        FolderTiming::Unknown => old.map(v1::FileRecord::attributes_for_copy) != attributes,
    };
    if is_set { draft.remove(folder::time_key(name)) } else { keep(draft, name).map(drop) }
}

/// Ends an entry: removes the stamps of folders that have vanished, the deepest first, and stamps their parents.
pub(super) fn finish(draft: &mut Draft<'_>) -> Result<(), BackendError> {
    while let Some((left, last)) = draft.stamping.vacated.pop_last() {
        if exists(&draft.txn, &left, &last)? {
            continue;
        }
        draft.remove(folder::time_key(&left))?;
        if let Some(above) = folders_above(&left).next() {
            vacate(draft, above, &left)?;
        }
    }
    Ok(())
}

fn vacate(draft: &mut Draft<'_>, left: &str, name: &str) -> Result<(), BackendError> {
    let is_moving = draft.stamping.moved.as_ref().is_some_and(|moved| left.starts_with(&moved.from));
    if let Some(now) = draft.stamping.now.filter(|_| !is_moving) {
        write(draft, left, now)?;
    }
    draft.stamping.vacated.insert(left.to_owned(), name.to_owned());
    Ok(())
}

/// Whether a folder is still there after the name `last` has left it.
fn exists(txn: &Transaction<'_>, name: &str, last: &str) -> Result<bool, BackendError> {
    let (first, middle) = (file::key(name), after(&file::key(last)));
    let signs = match folders_above(name).next() {
        Some(_) => vec![first.clone()],
        None => vec![file::key(&internal::settings(bucket_of(name))), folder::top_key(name)],
    };
    for sign in signs {
        if txn.get(&sign)?.is_some() {
            return Ok(true);
        }
    }
    // Programs remove names in order, so those before the last one are mostly tombstones.
    Ok(txn.any(&middle, &prefix_end(&first))? || txn.any(&first, &middle)?)
}

/// Gives a moved name, and the moved folders above it, the stamps of their sources.
fn carry(draft: &mut Draft<'_>, moved: &v1::MoveFolder, name: &str) -> Result<(), BackendError> {
    let own = name::is_folder(name).then_some(name);
    for target in own.into_iter().chain(folders_above(name)) {
        let Some(rest) = target.strip_prefix(&moved.to) else { break };
        let Some(time) = folder::time(&draft.txn, &format!("{}{rest}", moved.from))? else {
            draft.remove(folder::time_key(target))?;
            continue;
        };
        let time = v1::FolderTime { index: draft.index, ..time };
        if write(draft, target, time)?.is_some_and(|old| old == time.encode_to_vec()) {
            // An earlier name of this entry has done the rest.
            return Ok(());
        }
    }
    note_arrival(draft, &moved.to)
}

/// Lets a stamp outlast a new record of its folder. Returns whether there is one.
fn keep(draft: &mut Draft<'_>, name: &str) -> Result<bool, BackendError> {
    let Some(time) = folder::time(&draft.txn, name)? else { return Ok(false) };
    let time = v1::FolderTime { index: draft.index, ..time };
    write(draft, name, time).map(|_| true)
}

/// Returns the former row. The names of an entry share one write, and one change of the digest.
fn write(draft: &mut Draft<'_>, name: &str, time: v1::FolderTime) -> Result<Option<Bytes>, BackendError> {
    let (key, row) = (folder::time_key(name), Bytes::from(time.encode_to_vec()));
    let old = draft.txn.get(&key)?;
    if old.as_ref() != Some(&row) {
        if let Some(old) = &old {
            draft.head.digest.subtract(&key, old);
        }
        draft.insert(key, row);
    }
    Ok(old)
}
