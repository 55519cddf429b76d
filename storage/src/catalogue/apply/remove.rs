//! `Remove`: removes a file.

use gossamer_records::v1;

use super::draft::Draft;
use super::{CommandContext, overwrite};
use crate::catalogue::applied::Applied;
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    remove: &v1::Remove,
) -> Result<Applied, BackendError> {
    if draft.rules().names.check_record(&remove.name).is_err() {
        return Ok(Applied::Invalid);
    }
    let found = overwrite::find(draft, &remove.name)?;
    if let Some(refusal) = overwrite::refusal(remove.condition.as_ref(), found.as_ref()) {
        return Ok(refusal);
    }
    if found.is_none() && !remove.marks_missing {
        return Ok(Applied::NotFound);
    }
    if !overwrite::has_object(found.as_ref(), &remove.if_object) {
        return Ok(Applied::Condition { found: found.map(|record| record.version) });
    }
    overwrite::remove(draft, context, &remove.name, found.as_ref(), v1::EndingKind::Deleted)
}
