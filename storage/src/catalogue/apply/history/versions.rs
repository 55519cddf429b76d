//! S3 versions and delete markers.
//!
//! A version that becomes current again is written anew, with a new `version` and its old id, time and lock. So past states stay true, and
//! watchers and mirrors see an ordinary change.

use gossamer_records::history::VersionId;
use gossamer_records::v1::{
    self, EndingKind, HistoryRefusal, VersionCondition, Versioning, history_change::Kind,
};
use prost::Message;

use super::lock::{self, Allowed};
use super::{retain, timeline};
use crate::catalogue::applied::Applied;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::apply::{CommandContext, links, overwrite, references, save};
use crate::catalogue::rows::noncurrent::{self, Noncurrent, Version};
use crate::catalogue::rows::old;
use crate::kv::backend::BackendError;

/// Ends the `current` record of a name, before a new record or a delete marker takes its place.
pub(in super::super) fn supersede(
    draft: &mut Draft<'_>,
    context: CommandContext,
    versioning: Versioning,
    name: &str,
    current: Option<&v1::FileRecord>,
    kind: EndingKind,
) -> Result<(), BackendError> {
    timeline::advance(draft, context)?;
    // The successor will be the null version.
    if versioning == Versioning::Suspended
        && let Some(null) = noncurrent::find(&draft.txn, name, VersionId::Null)?
    {
        remove_noncurrent(draft, name, &null)?;
    }
    let Some(record) = current else { return Ok(()) };
    if versioning != Versioning::Enabled && !record.has_version_id {
        return retain::end(draft, context, name, record, kind);
    }
    let (first_written, is_null) = (record.first_written(), !record.has_version_id);
    insert_row(
        draft,
        name,
        &Noncurrent { first_written, is_null, version: Some(record.version), ..Noncurrent::default() },
    )?;
    let old = retain::ended(draft, context, record, kind);
    retain::insert_rows(draft, name, old)
}

/// Adds a delete marker to a name that has no current record, and returns its id.
pub(in super::super) fn add_marker(
    draft: &mut Draft<'_>,
    context: CommandContext,
    versioning: Versioning,
    name: &str,
) -> Result<VersionId, BackendError> {
    let marker = Noncurrent {
        first_written: draft.index,
        is_null: versioning == Versioning::Suspended,
        version: None,
        modified_ms: context.now_ms,
        by: draft.name_of(context.by),
    };
    insert_row(draft, name, &marker)?;
    Ok(marker.id())
}

/// `RemoveVersion`.
pub(super) fn remove(
    draft: &mut Draft<'_>,
    context: CommandContext,
    remove: &v1::RemoveVersion,
) -> Result<Applied, BackendError> {
    let (name, id) = (&remove.name, remove.version_id.into());
    if draft.rules().names.check_entry(name).is_err() || !VersionCondition::is_valid(remove.condition) {
        return Ok(Applied::Invalid);
    }
    let Some(version) = noncurrent::find_version(&draft.txn, name, Some(id))? else {
        return Ok(Applied::NotFound);
    };
    let (record, is_latest) = match &version {
        Version::Current(record) => (Some((**record).clone()), true),
        Version::Noncurrent(row) => {
            let old = row.version.map(|version| old::get(&draft.txn, name, version)).transpose()?;
            (old.map(|old| old.record), noncurrent::is_latest(&draft.txn, name, row)?)
        }
    };
    let (written, first_written) = match &version {
        Version::Current(record) => (record.version, record.first_written()),
        Version::Noncurrent(row) => (row.version.unwrap_or(row.first_written), row.first_written),
    };
    let holds = match remove.condition() {
        VersionCondition::None => true,
        VersionCondition::Noncurrent => !is_latest,
        VersionCondition::LoneMarker => {
            record.is_none()
                && is_latest
                && noncurrent::newest(&draft.txn, name, first_written, 2)?.len() == 1
        }
    };
    if !(holds
        && [0, written].contains(&remove.if_version)
        && overwrite::has_object(record.as_ref(), &remove.if_object))
    {
        return Ok(Applied::Condition { found: Some(written) });
    }
    let lock = record.as_ref().and_then(|record| record.lock).unwrap_or_default();
    if lock.legal_hold() {
        return Ok(Applied::Refused(HistoryRefusal::LegalHold));
    }
    match lock::check_end(
        context,
        lock.retention,
        remove.bypasses_governance && lock::may_override(draft, context, true),
    ) {
        Ok(Allowed::Freely) => {}
        Ok(Allowed::ByOverride) => super::audit(draft, context, Kind::RemoveVersion(remove.clone()))?,
        Err(refusal) => return Ok(refusal),
    }
    timeline::advance(draft, context)?;
    match &version {
        Version::Current(record) => retain::end(draft, context, name, record, EndingKind::Deleted)?,
        Version::Noncurrent(row) => remove_noncurrent(draft, name, row)?,
    }
    if is_latest {
        uncover(draft, context, name, record.as_ref(), first_written)?;
    }
    Ok(Applied::VersionChanged { id, is_marker: record.is_none() })
}

/// Makes the next version current, after the latest one was removed. That one was `first_written` in this entry, and has left the `ended`
/// record in the row of the file, unless it was a marker.
pub(super) fn uncover(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    ended: Option<&v1::FileRecord>,
    first_written: u64,
) -> Result<(), BackendError> {
    let next = noncurrent::newest(&draft.txn, name, first_written, 1)?.pop();
    let Some((version, row)) = next.and_then(|row| Some((row.version?, row))) else {
        let Some(ended) = ended else { return Ok(()) };
        overwrite::forget(draft, name, ended)?;
        return links::note_vacated(draft, context, name, ended);
    };
    let uncovered = old::get(&draft.txn, name, version)?.record;
    let record = v1::FileRecord {
        version: draft.index,
        ordinal: context.ordinal,
        first_version: row.first_written,
        // Its inode may have moved to another name.
        posix: uncovered.posix.and_then(v1::Posix::for_copy),
        named_at: save::named_at(draft, ended),
        moved_from: ended.map(|ended| ended.moved_from.clone()).unwrap_or_default(),
        ..save::finished(references::copy(&uncovered))
    };
    overwrite::store(draft, name, ended, &record)?;
    links::note_stored(draft, context, name, ended, &record)?;
    remove_noncurrent(draft, name, &row)
}

fn remove_noncurrent(draft: &mut Draft<'_>, name: &str, row: &Noncurrent) -> Result<(), BackendError> {
    if let Some(version) = row.version {
        let old = old::get(&draft.txn, name, version)?;
        retain::pass_on(draft, name, old)?;
    }
    remove_row(draft, name, row)
}

fn insert_row(draft: &mut Draft<'_>, name: &str, row: &Noncurrent) -> Result<(), BackendError> {
    if row.is_null {
        draft.set(noncurrent::null_key(name), row.first_written.encode_to_vec().into())?;
    }
    draft.insert(noncurrent::key(name, row.first_written), row.encode_to_vec().into());
    Ok(())
}

pub(super) fn remove_row(draft: &mut Draft<'_>, name: &str, row: &Noncurrent) -> Result<(), BackendError> {
    if row.is_null {
        draft.remove(noncurrent::null_key(name))?;
    }
    draft.remove(noncurrent::key(name, row.first_written))
}
