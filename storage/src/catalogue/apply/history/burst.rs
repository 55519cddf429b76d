//! Thins out what undo retains of a name that is rewritten very often, such as a log or the journal of a database.
//!
//! Of a burst, undo retains the first ten records, the last one, and the one at the beginning of each minute. A burst belongs to the name,
//! so it goes on if the file is deleted and made again.

use gossamer_records::history::MINUTE_MS;
use gossamer_records::{level, v1};
use prost::Message;

use super::{retain, timeline};
use crate::catalogue::apply::CommandContext;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::rows::burst::{self, Burst};
use crate::catalogue::rows::old::{self, Old};
use crate::kv::backend::BackendError;

/// Number of records at the beginning of a burst that are all retained.
const LEADING_RECORDS: u32 = 10;

/// Notes that undo retains a record that has just ended. That may make its predecessor dispensable.
pub(super) fn note(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    record: &v1::FileRecord,
) -> Result<(), BackendError> {
    let timeline = draft.head.timeline();
    if timeline.has_untimed_changes || context.now_ms.abs_diff(record.modified_ms) >= MINUTE_MS {
        return Ok(());
    }
    let stored = burst::find(&draft.txn, name)?;
    let before = stored.as_ref().filter(|before| timeline.last_ms.abs_diff(before.ended_ms) < MINUTE_MS);
    let burst = Burst {
        records: before.map_or(1, |before| before.records.saturating_add(1)),
        version: record.version,
        ended_ms: timeline.last_ms,
        spans_minute: record.version <= timeline.minute_index,
        spans_second: record.version <= timeline.second_index,
    };
    if let Some(stored) = &stored {
        draft.remove_known(burst::key(name), &stored.encode_to_vec());
    }
    draft.insert(burst::key(name), burst.encode_to_vec().into());
    let Some(before) = before.filter(|before| before.records > LEADING_RECORDS && !before.spans_minute)
    else {
        return Ok(());
    };
    let dispensable = old::get(&draft.txn, name, before.version)?;
    if before.spans_second {
        timeline::mark_incomplete(draft, before.ended_ms, &dispensable)?;
    }
    mark_gap(draft, name, before.version)?;
    retain::discard(draft, name, &dispensable)
}

/// Marks the predecessor of a record that is dropped. Otherwise the name would seem not to have existed meanwhile.
fn mark_gap(draft: &mut Draft<'_>, name: &str, dropped: u64) -> Result<(), BackendError> {
    if draft.head.globals.level() < level::ROLLBACK {
        return Ok(());
    }
    let Some(last) = old::newest_upto(&draft.txn, name, dropped - 1)?.filter(|last| !last.precedes_gap)
    else {
        return Ok(());
    };
    draft.set(old::key(name, last.record.version), Old { precedes_gap: true, ..last }.encode())
}

/// Ends the burst of a name if its last record is dropped.
pub(super) fn forget(draft: &mut Draft<'_>, name: &str, version: u64) -> Result<(), BackendError> {
    match burst::find(&draft.txn, name)? {
        Some(burst) if burst.version == version => draft.remove(burst::key(name)),
        _ => Ok(()),
    }
}
