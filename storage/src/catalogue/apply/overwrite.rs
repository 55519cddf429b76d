//! Steps that put, commit, copy and remove share.

use gossamer_records::hash::Hash;
use gossamer_records::history::bucket_of;
use gossamer_records::limits::INLINE_BYTES;
use gossamer_records::name::{self, internal};
use gossamer_records::object;
use gossamer_records::rights::Rights;
use gossamer_records::v1::{self, ChangeKind, EndingKind, Versioning, condition};
use prost::Message;

use super::draft::Draft;
use super::history::{lock, retain, timeline, versions};
pub(super) use super::references::release;
use super::{CommandContext, acl, folder_times, hard_links, links, mount, quota, receipt, references, save};
use crate::catalogue::applied::Applied;
use crate::catalogue::past::recent::Ended;
use crate::catalogue::rows::{file, hard_link};
use crate::kv::backend::BackendError;

/// Returns the current record of this name.
pub(super) fn find(draft: &Draft<'_>, name: &str) -> Result<Option<v1::FileRecord>, BackendError> {
    file::find(&draft.txn, name)
}

/// Returns the refusal if a condition does not hold.
pub(super) fn refusal(condition: Option<&v1::Condition>, found: Option<&v1::FileRecord>) -> Option<Applied> {
    let found = found.map(|record| record.version);
    let holds = match condition.and_then(|condition| condition.kind.as_ref()) {
        None => true,
        Some(condition::Kind::IfAbsent(_)) => found.is_none(),
        Some(condition::Kind::IfVersion(version)) => found == Some(*version),
    };
    (!holds).then_some(Applied::Condition { found })
}

/// Whether the metadata of a record has this hash. An empty hash is no condition.
pub(super) fn has_object(record: Option<&v1::FileRecord>, hash: &[u8]) -> bool {
    hash.is_empty() || record.is_some_and(|record| Hash::of(&record.object).as_bytes() == hash)
}

/// Returns the time of new content: now, or the time that it had where it was imported from. Only owners choose it, because an early time
/// makes the older versions of a name expire.
pub(super) fn created_ms(draft: &Draft<'_>, context: CommandContext, name: &str, object: &[u8]) -> u64 {
    let may_choose = || draft.head.has_history() && draft.has_rights(context.by, Rights::OWN, name);
    object::imported_ms(object).filter(|_| may_choose()).unwrap_or(context.now_ms)
}

/// Returns when the content of a new record was stored. If only the metadata from S3 clients has changed, that is when the content of `old`
/// was stored: new tags do not postpone the day on which an object expires.
pub(super) fn stored_ms(created_ms: u64, blake3: &[u8], object: &[u8], old: Option<&v1::FileRecord>) -> u64 {
    let same = old.filter(|old| old.blake3 == *blake3 && object::stored_ms(object) == Some(old.modified_ms));
    same.map_or(created_ms, |old| old.modified_ms)
}

/// Returns what the bucket of a name retains. `None` if the name has no history.
pub(super) fn history_of(
    draft: &mut Draft<'_>,
    name: &str,
) -> Result<Option<v1::BucketHistory>, BackendError> {
    let has_history = draft.head.has_history() && !internal::is_internal(name);
    has_history.then(|| draft.bucket(bucket_of(name))).transpose()
}

/// Makes `record` the current one in place of `old`, unless its lock is refused or its bucket has no room.
pub(super) fn write(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    old: Option<&v1::FileRecord>,
    mut record: v1::FileRecord,
) -> Result<Applied, BackendError> {
    let history = history_of(draft, name)?;
    let bucket = history.unwrap_or_default();
    acl::inherit_private(draft, context, name, old, &mut record);
    record.named_at = save::named_at(draft, old);
    if let Some(old) = old {
        record.moved_from.clone_from(&old.moved_from);
    }
    record.has_version_id = bucket.versioning() == Versioning::Enabled;
    record.lock = match lock::of_new_version(draft, context, &bucket, record.lock) {
        Ok(lock) => lock,
        Err(refusal) => return Ok(refusal),
    };
    if let Some(refusal) = quota::judge_write(draft, context, name, old, &record)? {
        return Ok(refusal);
    }
    // The new record comes first, so that a chunk named by both always has a reference.
    store(draft, name, old, &record)?;
    links::note_stored(draft, context, name, old, &record)?;
    end(draft, context, history, name, old, EndingKind::Replaced)?;
    let v1::FileRecord { version, modified_ms, .. } = record;
    Ok(match bucket.versioning() {
        Versioning::Off => Applied::Written { version, modified_ms },
        _ => Applied::VersionWritten { version, modified_ms, id: record.version_id() },
    })
}

/// Makes `record` the current one in place of `old`, which has the same content. For S3 clients it stays the same version.
pub(super) fn restate(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    old: &v1::FileRecord,
    record: v1::FileRecord,
) -> Result<Applied, BackendError> {
    let v1::FileRecord { modified_ms, by, object, has_version_id, lock, moved_from, .. } = old.clone();
    let record = v1::FileRecord {
        modified_ms,
        by,
        object,
        has_version_id,
        lock,
        moved_from,
        first_version: old.first_written(),
        named_at: save::named_at(draft, Some(old)),
        ..record
    };
    store(draft, name, Some(old), &record)?;
    if history_of(draft, name)?.is_some() {
        timeline::advance(draft, context)?;
        retain::end(draft, context, name, old, EndingKind::Replaced)?;
    } else {
        release(draft, old)?;
    }
    Ok(Applied::Written { version: record.version, modified_ms })
}

/// Removes a name with the current record `old`, and adds a delete marker if the bucket has S3 versioning.
pub(super) fn remove(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    old: Option<&v1::FileRecord>,
    kind: EndingKind,
) -> Result<Applied, BackendError> {
    let history = history_of(draft, name)?;
    let (versioning, version) = (history.unwrap_or_default().versioning(), old.map_or(0, |old| old.version));
    match old {
        Some(old) => {
            remember(draft, name, old);
            forget(draft, name, old)?;
            links::note_vacated(draft, context, name, old)?;
            acl::note_vacated(draft, context, name, old, kind);
        }
        None if versioning == Versioning::Off => return Ok(Applied::NotFound),
        None => {}
    }
    end(draft, context, history, name, old, kind)?;
    Ok(match versioning {
        Versioning::Off => Applied::Removed { version },
        _ => Applied::MarkerAdded { version, id: versions::add_marker(draft, context, versioning, name)? },
    })
}

fn end(
    draft: &mut Draft<'_>,
    context: CommandContext,
    history: Option<v1::BucketHistory>,
    name: &str,
    old: Option<&v1::FileRecord>,
    kind: EndingKind,
) -> Result<(), BackendError> {
    match history {
        Some(bucket) => versions::supersede(draft, context, bucket.versioning(), name, old, kind),
        None => old.map_or(Ok(()), |old| release(draft, old)),
    }
}

/// Writes the row of a file, and references its chunks. The caller ends the record `old` that was in that row.
pub(super) fn store(
    draft: &mut Draft<'_>,
    name: &str,
    old: Option<&v1::FileRecord>,
    record: &v1::FileRecord,
) -> Result<(), BackendError> {
    references::add(draft, record, old)?;
    if let Some(old) = old.filter(|old| file::owner(old) != file::owner(record)) {
        remember(draft, name, old);
    }
    let (key, row) = (file::key(name), record.encode_to_vec().into());
    if let Some(old) = old {
        receipt::note_ended(draft, name, old)?;
        draft.set(key, row)?;
    } else {
        draft.head.globals.files += counted(name);
        mount::session::note_created(draft, name)?;
        draft.insert(key, row);
    }
    quota::count::note_change(draft, name, old, Some(record))?;
    receipt::note_stored(draft, name, record)?;
    folder_times::note_stored(draft, name, old)?;
    let kind = if old.is_some() { ChangeKind::Replaced } else { ChangeKind::Created };
    let is_merge = old.is_some_and(|old| {
        old.is_patched()
            && !record.is_patched()
            && old.blake3 == record.blake3
            && old.attributes == record.attributes
    });
    let unlinked = hard_links::note_replaced(draft, name, old, Some(record))?;
    let linked = hard_link::of_record(&draft.txn, record)?;
    changed(draft, v1::Change { is_merge, linked, unlinked, ..describe_write(draft, name, record, kind) });
    Ok(())
}

/// Returns what watchers are told of a record.
pub(super) fn describe_write(
    draft: &Draft<'_>,
    name: &str,
    record: &v1::FileRecord,
    kind: ChangeKind,
) -> v1::Change {
    v1::Change {
        name: name.to_owned(),
        index: draft.index,
        kind: kind.into(),
        version: record.version,
        size: record.size,
        blake3: record.blake3.clone(),
        modified_ms: record.modified_ms,
        attributes: record.attributes,
        posix: record.posix,
        is_unfinished: record.is_unfinished(),
        is_merge: false,
        linked: None,
        unlinked: None,
    }
}

/// Removes the row of a file. The caller ends the record `old` that was in it.
pub(super) fn forget(draft: &mut Draft<'_>, name: &str, old: &v1::FileRecord) -> Result<(), BackendError> {
    draft.remove(file::key(name))?;
    draft.head.globals.files -= counted(name);
    quota::count::note_change(draft, name, Some(old), None)?;
    mount::session::note_removed(draft, name)?;
    receipt::note_ended(draft, name, old)?;
    folder_times::note_removed(draft, name)?;
    let unlinked = hard_links::note_replaced(draft, name, Some(old), None)?;
    changed(
        draft,
        v1::Change {
            name: name.to_owned(),
            index: draft.index,
            kind: ChangeKind::Removed.into(),
            version: old.version,
            unlinked,
            ..v1::Change::default()
        },
    );
    Ok(())
}

/// Adds a change to the feed, unless its name is internal.
fn changed(draft: &mut Draft<'_>, change: v1::Change) {
    if !internal::is_internal(&change.name) {
        draft.changed(&change);
    }
}

/// Returns 1 for a file and 0 for a folder or an internal name, which do not count as files.
fn counted(name: &str) -> u64 {
    u64::from(!name::is_folder(name) && !internal::is_internal(name))
}

/// Lets running downloads of a record finish.
fn remember(draft: &mut Draft<'_>, name: &str, old: &v1::FileRecord) {
    if old.size > INLINE_BYTES as u64 && internal::upload_parts(name).is_none() {
        draft.ended.push(Ended::new(name, old, draft.head.globals.collect_number));
    }
}
