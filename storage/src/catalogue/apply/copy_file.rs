//! `CopyFile`: copies or renames a file without copying its chunks. A majority of the voters has had the chunks on disk since the file was
//! first written, and a change of voters requires that a majority of the new voters has them, too.

use gossamer_records::history::bucket_of;
use gossamer_records::rights::GUESTS;
use gossamer_records::{object, v1};

use super::draft::Draft;
use super::{CommandContext, overwrite};
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::old;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    copy: &v1::CopyFile,
) -> Result<Applied, BackendError> {
    let is_valid = match copy.from_version {
        0 => draft.rules().names.check_copy(&copy.from, &copy.to).is_ok(),
        _ => draft.rules().names.check_restore(&copy.from, &copy.to).is_ok() && !copy.remove,
    };
    if !is_valid {
        return Ok(Applied::Invalid);
    }
    let replaced = overwrite::find(draft, &copy.to)?;
    if let Some(refusal) = overwrite::refusal(copy.condition.as_ref(), replaced.as_ref()) {
        return Ok(refusal);
    }
    let source = match overwrite::find(draft, &copy.from)? {
        Some(current) if [0, current.version].contains(&copy.from_version) => current,
        _ => match old::find(&draft.txn, &copy.from, copy.from_version)? {
            Some(old) if context.by != GUESTS && draft.has_rights(context.by, old.rights(), &copy.from) => {
                old.record
            }
            Some(_) => return Ok(Applied::Denied),
            None => return Ok(Applied::NotFound),
        },
    };
    // An object that everybody may read loses that permission when it is copied or moved to another bucket. A rename within the bucket
    // keeps it, and so does undo.
    let stays = copy.from == copy.to || (copy.remove && bucket_of(&copy.from) == bucket_of(&copy.to));
    let record = v1::FileRecord {
        version: context.at.index,
        ordinal: context.ordinal,
        modified_ms: context.now_ms,
        by: draft.name_of(context.by),
        // A file stored from a stream has no attributes. Its last modification is the time when it was stored.
        attributes: source.attributes.or(Some(v1::Attributes {
            modified_s: (source.modified_ms / 1000) as i64,
            modified_ns: (source.modified_ms % 1000) as u32 * 1_000_000,
            executable: false,
        })),
        object: if stays { source.object.clone() } else { object::closed(&source.object) },
        size: source.size,
        blake3: source.blake3.clone(),
        chunks: source.chunks.clone(),
        depth: source.depth,
        // A copy gets its own S3 version id and lock.
        ..Default::default()
    };
    // Written before the source releases its chunks, so that they always have a reference.
    let written = overwrite::write(draft, context, &copy.to, replaced.as_ref(), record)?;
    if copy.remove && matches!(written, Applied::Written { .. } | Applied::VersionWritten { .. }) {
        overwrite::remove(draft, context, &copy.from, Some(&source), v1::EndingKind::Moved)?;
    }
    Ok(written)
}
