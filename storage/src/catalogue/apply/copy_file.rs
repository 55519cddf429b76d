//! `CopyFile`: copies or renames a file without copying its chunks. A majority of the voters has had the chunks on disk since the file was
//! first written, and a change of voters requires that a majority of the new voters has them, too.

use gossamer_records::{object, v1};

use super::draft::Draft;
use super::{CommandContext, overwrite};
use crate::catalogue::applied::Applied;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    copy: &v1::CopyFile,
) -> Result<Applied, BackendError> {
    if draft.rules().names.check_copy(&copy.from, &copy.to).is_err() {
        return Ok(Applied::Invalid);
    }
    let replaced = overwrite::find(draft, &copy.to)?;
    if let Some(refusal) = overwrite::refusal(copy.condition.as_ref(), replaced.as_ref()) {
        return Ok(refusal);
    }
    let Some(source) = overwrite::find(draft, &copy.from)? else { return Ok(Applied::NotFound) };
    // An object that everybody may read loses that permission when it is copied or moved to another bucket. A rename within the bucket
    // keeps it.
    let stays = copy.remove && bucket(&copy.from) == bucket(&copy.to);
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
        ..source.clone()
    };
    // Written before the source releases its chunks, so that they always have a reference.
    let written = overwrite::write(draft, &copy.to, replaced.as_ref(), &record)?;
    if copy.remove {
        overwrite::release(draft, &source)?;
        overwrite::forget(draft, &copy.from, &source)?;
    }
    Ok(written)
}

fn bucket(name: &str) -> Option<&str> {
    name.split('/').next()
}
