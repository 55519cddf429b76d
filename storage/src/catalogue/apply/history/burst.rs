//! Thins out what undo retains of a name that is rewritten very often, such as a log or the journal of a database.
//!
//! Of a burst, undo retains the first ten records, the last one, and the one at the beginning of each minute. A burst belongs to the name,
//! so it goes on if the file is deleted and made again. Unfinished records have a burst of their own, so that they displace no save.

use gossamer_records::history::MINUTE_MS;
use gossamer_records::{level, v1};
use prost::Message;

use super::{retain, timeline};
use crate::catalogue::apply::CommandContext;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::rows::burst::{self, Burst, Series};
use crate::catalogue::rows::old::{self, Old, Retainer};
use crate::kv::backend::BackendError;

/// Number of records at the beginning of a burst that are all retained.
const LEADING_RECORDS: u32 = 10;

/// Returns the series in which a record is thinned out.
pub(super) fn series_of(draft: &Draft<'_>, old: &Old) -> Series {
    let knows_saves = draft.head.globals.level() >= level::SAVES;
    if knows_saves && old.is_unfinished() { Series::Unfinished } else { Series::Saves }
}

/// Notes that undo retains a record that has just ended. That may make its predecessor dispensable.
pub(super) fn note(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    series: Series,
    record: &v1::FileRecord,
) -> Result<(), BackendError> {
    let timeline = draft.head.timeline();
    if timeline.has_untimed_changes || context.now_ms.abs_diff(record.modified_ms) >= MINUTE_MS {
        return Ok(());
    }
    let stored = burst::find(&draft.txn, name, series)?;
    let before = stored.as_ref().filter(|before| timeline.last_ms.abs_diff(before.ended_ms) < MINUTE_MS);
    let mut burst = Burst {
        records: before.map_or(1, |before| before.records.saturating_add(1)),
        version: record.version,
        ended_ms: timeline.last_ms,
        spans_minute: record.version <= timeline.minute_index,
        spans_second: record.version <= timeline.second_index,
        ..before.cloned().unwrap_or_default()
    };
    let thinned = before.filter(|before| before.records > LEADING_RECORDS && !before.spans_minute);
    let mut dispensable = thinned.map(|before| old::get(&draft.txn, name, before.version)).transpose()?;
    if let Some(old) = dispensable.as_ref().filter(|_| draft.head.globals.level() >= level::ROLLBACK)
        && !mark_gap(draft, name, old, &mut burst)?
    {
        dispensable = None;
    }
    if let Some(stored) = &stored {
        draft.remove_known(burst::key(name, series), &stored.encode_to_vec());
    }
    draft.insert(burst::key(name, series), burst.encode_to_vec().into());
    let Some((before, dispensable)) = thinned.zip(dispensable) else { return Ok(()) };
    if before.spans_second {
        timeline::mark_incomplete(draft, before.ended_ms, &dispensable)?;
    }
    retain::discard(draft, name, &dispensable)
}

/// Marks the predecessor of a record that is to be dropped. Otherwise the name would seem not to have existed meanwhile. Returns false if
/// none has ended within a minute: the record then stays, so that a gap never outlasts its mark by more than that.
fn mark_gap(
    draft: &mut Draft<'_>,
    name: &str,
    dropped: &Old,
    burst: &mut Burst,
) -> Result<bool, BackendError> {
    let is_near = |ended_ms: u64| dropped.ending.unix_ms.abs_diff(ended_ms) < MINUTE_MS;
    // A scan that went further back would have to skip the removed rows of the whole gap.
    match old::newest_between(&draft.txn, name, burst.dropped_version, dropped.record.version)? {
        Some(last) if !last.is_purged && is_near(last.ending.unix_ms) => {
            burst.mark_ms = last.ending.unix_ms;
            if !last.precedes_gap {
                draft
                    .set(old::key(name, last.record.version), Old { precedes_gap: true, ..last }.encode())?;
            }
        }
        None if burst.dropped_version > 0 && is_near(burst.mark_ms) => {}
        _ => return Ok(false),
    }
    burst.dropped_version = dropped.record.version;
    Ok(true)
}

/// Moves a record that has turned out to be a save to the burst of saves, unless a later one is there already.
pub(in super::super) fn note_finished(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    old: &Old,
) -> Result<(), BackendError> {
    let version = old.record.version;
    if let Some(steps) =
        burst::find(&draft.txn, name, Series::Unfinished)?.filter(|steps| steps.version == version)
    {
        // That burst goes on, but does not drop this record.
        let steps = Burst { spans_minute: true, ..steps };
        draft.set(burst::key(name, Series::Unfinished), steps.encode_to_vec().into())?;
    }
    let is_latest = burst::find(&draft.txn, name, Series::Saves)?.is_none_or(|burst| burst.version < version);
    if is_latest && old.retainer == Retainer::Undo {
        note(draft, context, name, Series::Saves, &old.record)
    } else {
        Ok(())
    }
}

/// Ends a burst of a name if its last record is dropped.
pub(super) fn forget(draft: &mut Draft<'_>, name: &str, old: &Old) -> Result<(), BackendError> {
    forget_in(draft, name, Series::Saves, old.record.version)?;
    let is_of_mount = old.record.save() != v1::SaveState::Unknown || old.is_placeholder();
    if is_of_mount { forget_in(draft, name, Series::Unfinished, old.record.version) } else { Ok(()) }
}

fn forget_in(draft: &mut Draft<'_>, name: &str, series: Series, version: u64) -> Result<(), BackendError> {
    match burst::find(&draft.txn, name, series)? {
        Some(burst) if burst.version == version => draft.remove(burst::key(name, series)),
        _ => Ok(()),
    }
}
