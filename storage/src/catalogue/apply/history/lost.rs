//! `DropLost`: drops a record whose content no node has, whatever retains or locks it. Its missing chunks would block new voters for ever.

use gossamer_records::v1;

use super::{retain, timeline, versions};
use crate::catalogue::applied::Applied;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::apply::{CommandContext, overwrite};
use crate::catalogue::rows::{noncurrent, old};
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    lost: &v1::DropLost,
) -> Result<Applied, BackendError> {
    let name = &lost.name;
    if draft.rules().names.check_record(name).is_err() {
        return Ok(Applied::Invalid);
    }
    if let Some(record) = overwrite::find(draft, name)?.filter(|record| record.version == lost.version) {
        timeline::advance(draft, context)?;
        versions::uncover(draft, context, name, Some(&record), record.first_written())?;
        overwrite::release(draft, &record)?;
        return Ok(Applied::Configured);
    }
    let Some(old) = old::find(&draft.txn, name, lost.version)? else { return Ok(Applied::NotFound) };
    let listed = noncurrent::find(&draft.txn, name, old.record.version_id())?;
    if let Some(row) = listed.filter(|row| row.version == Some(lost.version)) {
        versions::remove_row(draft, name, &row)?;
    }
    retain::discard(draft, name, &old)?;
    Ok(Applied::Configured)
}
