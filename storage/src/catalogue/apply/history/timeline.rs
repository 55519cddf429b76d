//! Gives each change of a file a time. Only the agreed time counts: a change without one gets that of the next entry that has one, so it
//! never expires early.

use gossamer_records::history::{DAY_MS, MINUTE_MS};
use gossamer_records::{level, v1};
use prost::Message;

use super::RECORDS_PER_COMMAND;
use crate::catalogue::applied::Applied;
use crate::catalogue::apply::CommandContext;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::rows::old::Old;
use crate::catalogue::rows::timeline::{self, Tick, Timeline};
use crate::kv::backend::BackendError;

/// For this long, an agreed time that is behind the timeline counts as wrong. After that the timeline does, and begins again.
const BEHIND_PATIENCE_MS: u64 = DAY_MS;

/// Begins the timeline with the entry being applied.
pub(in super::super) fn begin(draft: &mut Draft<'_>) {
    let index = draft.index;
    let timeline = Timeline {
        begun: index,
        horizon: index,
        last: index,
        has_untimed_changes: true,
        ..Timeline::default()
    };
    draft.head.globals.timeline = Some(timeline);
}

/// Notes that records may be missing from the states before the entry being applied, although no horizon says so.
pub(in super::super) fn note_purge(draft: &mut Draft<'_>) {
    if draft.head.globals.level() >= level::ROLLBACK {
        draft.head.globals.timeline.get_or_insert_default().last_purge = draft.index;
    }
}

/// Notes that the entry being applied changes a file.
pub(in super::super) fn advance(draft: &mut Draft<'_>, context: CommandContext) -> Result<(), BackendError> {
    let mut timeline = draft.head.timeline();
    timeline.has_untimed_changes = true;
    if let Some(agreed_ms) = context.agreed_ms {
        if agreed_ms.saturating_add(MINUTE_MS) >= timeline.last_ms {
            tick(draft, &mut timeline, agreed_ms)?;
        } else if agreed_ms.abs_diff(*timeline.behind_since_ms.get_or_insert(agreed_ms)) >= BEHIND_PATIENCE_MS
        {
            remove_minutes(draft, u64::MAX, usize::MAX)?;
            (timeline.first_ms, timeline.last_ms) = (0, 0);
            tick(draft, &mut timeline, agreed_ms)?;
        }
    }
    draft.head.globals.timeline = Some(timeline);
    Ok(())
}

fn tick(draft: &mut Draft<'_>, timeline: &mut Timeline, agreed_ms: u64) -> Result<(), BackendError> {
    if agreed_ms / 1000 > timeline.last_ms / 1000 {
        let mut minute = timeline::minute(&draft.txn, agreed_ms)?;
        if minute.ticks.is_empty() {
            timeline.minute_index = timeline.last;
        }
        timeline.second_index = timeline.last;
        minute.ticks.push(Tick {
            second: timeline::second(agreed_ms),
            index: timeline.last,
            is_incomplete: false,
        });
        draft.set(timeline::key(agreed_ms), minute.encode_to_vec().into())?;
    }
    if timeline.first_ms == 0 {
        timeline.first_ms = agreed_ms - agreed_ms % 1000;
    }
    (timeline.last, timeline.last_ms) = (draft.index, agreed_ms.max(timeline.last_ms));
    (timeline.has_untimed_changes, timeline.behind_since_ms) = (false, None);
    Ok(())
}

/// Marks the ticks that see a record, all of which lie in the minute of `ended_ms`.
pub(super) fn mark_incomplete(draft: &mut Draft<'_>, ended_ms: u64, old: &Old) -> Result<(), BackendError> {
    let mut minute = timeline::minute(&draft.txn, ended_ms)?;
    let mut is_changed = false;
    for tick in minute.ticks.iter_mut().filter(|tick| !tick.is_incomplete && old.was_current_at(tick.index)) {
        (tick.is_incomplete, is_changed) = (true, true);
    }
    if is_changed { draft.set(timeline::key(ended_ms), minute.encode_to_vec().into()) } else { Ok(()) }
}

/// Forgets the minutes before that of `before_ms`, and gives a time to changes that have none.
pub(super) fn trim(
    draft: &mut Draft<'_>,
    context: CommandContext,
    before_ms: u64,
) -> Result<Applied, BackendError> {
    if draft.head.timeline().has_untimed_changes {
        advance(draft, context)?;
    }
    let timeline = draft.head.globals.timeline.get_or_insert_default();
    // The last minute stays. So `first_ms` never overtakes `last_ms`, by which a clock that was set back is noticed.
    let before_ms = before_ms.min(timeline.last_ms);
    timeline.first_ms = timeline.first_ms.max(before_ms - before_ms % MINUTE_MS);
    let more = remove_minutes(draft, before_ms, RECORDS_PER_COMMAND)? == RECORDS_PER_COMMAND;
    Ok(Applied::Released(Box::new(v1::Released { more, ..Default::default() })))
}

fn remove_minutes(draft: &mut Draft<'_>, before_ms: u64, limit: usize) -> Result<usize, BackendError> {
    let rows = draft.txn.scan(&timeline::key(0), &timeline::key(before_ms), limit)?;
    let removed = rows.len();
    rows.into_iter().for_each(|(key, value)| draft.remove_known(key, &value));
    Ok(removed)
}
