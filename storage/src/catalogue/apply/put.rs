//! `PutSmall`: adds a folder, or a file or patch whose bytes are in the command. By now they are in the extents, or noted as missing.

use bytes::Bytes;
use gossamer_records::hard_link::LinkId;
use gossamer_records::{name, v1};

use super::draft::Draft;
use super::{CommandContext, folder_times, overwrite, revision, save};
use crate::catalogue::applied::Applied;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    put: &v1::PutSmall,
) -> Result<Applied, BackendError> {
    if draft.rules().names.check_content(&put.name, put.data.len()).is_err() {
        return Ok(Applied::Invalid);
    }
    let found = overwrite::find(draft, &put.name)?.map(|old| save::corrected(old, put.revision.as_deref()));
    if let Some(refusal) = overwrite::refusal(put.condition.as_ref(), found.as_ref()) {
        return Ok(refusal);
    }
    let created_ms = overwrite::created_ms(draft, context, &put.name, &put.object);
    let record = v1::FileRecord {
        version: context.at.index,
        ordinal: context.ordinal,
        size: put.data.len() as u64,
        blake3: put.blake3.clone(),
        modified_ms: overwrite::stored_ms(created_ms, &put.blake3, &put.object, found.as_ref()),
        // The only chunk is the whole content. An empty file has none.
        chunks: if put.data.is_empty() { Bytes::new() } else { put.blake3.clone() },
        depth: 0,
        attributes: put.attributes,
        by: draft.name_of(context.by),
        object: put.object.clone(),
        lock: put.lock,
        // With the id from the start, the link need not write this name a second time in one entry.
        link_id: put.carried_name().map_or(0, |_| LinkId::new(context.at.index, context.ordinal).0),
        ..Default::default()
    };
    let applied = match put.revision.as_deref() {
        Some(patch) if patch.kind() == v1::RevisionKind::Patch => {
            revision::patch(draft, context, put, found.as_ref(), patch)
        }
        Some(other) if other.kind() == v1::RevisionKind::Merge || !other.tree.is_empty() => {
            Ok(Applied::Invalid)
        }
        other => revision::write(draft, context, &put.name, found.as_ref(), record, other),
    }?;
    if let Some(revision) = &put.revision
        && name::is_folder(&put.name)
        && applied.has_changed_file()
    {
        folder_times::note_timing(draft, &put.name, revision.timing(), put.attributes, found.as_ref())?;
    }
    Ok(applied)
}
