//! Decides what becomes of a record that is replaced or deleted, and applies the commands about such records (ADR 63).
//!
//! # Layout
//! - [`retain`]: finds the retainer of an old record, or drops it; [`burst`]: thins out a name that is rewritten very often
//! - [`timeline`]: gives each change a time
//! - [`versions`]: S3 versions and delete markers; [`lock`]: object locks; [`amend`]: changes a version in place
//! - [`bucket`], [`snapshot`], [`purge`], [`lost`]: commands of people; [`trim`]: those of the leader
//! - [`schedule`]: schedules of snapshots, with commands of both
//!
//! # Invariants
//! - An old record keeps the references to its chunks. So Collect, repair and scrub treat it like a current one.
//! - Every state that a snapshot sees is complete. So is every tick from its bucket's horizon on, unless it is marked or files were purged.
//! - Only [`lost`] removes a locked version.

mod amend;
mod bucket;
pub(super) mod burst;
pub(super) mod lock;
mod lost;
mod purge;
pub(super) mod retain;
mod schedule;
mod snapshot;
pub(super) mod timeline;
mod trim;
pub(super) mod versions;

use gossamer_records::level;
use gossamer_records::v1::{self, command, history_change::Kind};

use super::draft::Draft;
use super::{CommandContext, note, quota};
use crate::catalogue::applied::Applied;
use crate::kv::backend::BackendError;

/// Maximum number of records that one command releases or looks at.
const RECORDS_PER_COMMAND: usize = 1024;
/// Number of chunks after which a command releases no further record.
const CHUNKS_PER_COMMAND: usize = 4096;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::HistoryChange,
) -> Result<Applied, BackendError> {
    let Some(kind) = change.kind.as_ref().filter(|_| draft.head.has_history()) else {
        return Ok(Applied::Invalid);
    };
    let applied = match kind {
        Kind::SetBucket(set) => bucket::set(draft, set),
        Kind::AddSnapshot(add) => snapshot::add(draft, context, add, None),
        Kind::RemoveSnapshot(remove) => snapshot::remove(draft, context, remove),
        Kind::RenewSnapshot(number) => snapshot::renew(draft, context, *number),
        Kind::Purge(purge) => purge::apply(draft, purge),
        Kind::RemoveVersion(remove) => versions::remove(draft, context, remove),
        Kind::Amend(amend) => amend::apply(draft, context, amend),
        Kind::DropLost(lost) => lost::apply(draft, context, lost),
        Kind::SetQuota(set) => quota::set(draft, set),
        Kind::CountFiles(_) => quota::count::take_step(draft),
        Kind::TrimUndo(trim) => trim::undo(draft, trim),
        Kind::ShortenUndo(shorten) => trim::shorten(draft, context, shorten),
        Kind::TrimSnapshot(number) => trim::snapshot(draft, *number),
        Kind::TrimTimeline(before_ms) => timeline::trim(draft, context, *before_ms),
        // Without a schedule, the other commands of this level change nothing.
        Kind::SetSchedule(_) | Kind::KeepSnapshot(_) if draft.head.globals.level() < level::SCHEDULES => {
            Ok(Applied::Invalid)
        }
        Kind::SetSchedule(set) => schedule::set(draft, context, set),
        Kind::RemoveSchedule(remove) => schedule::remove(draft, remove),
        Kind::KeepSnapshot(keep) => schedule::keep(draft, keep),
        Kind::TakeScheduled(take) => schedule::take(draft, context, take),
        Kind::PruneScheduled(prune) => schedule::prune(draft, context, prune),
    }?;
    let is_audited = match (kind, &applied) {
        (Kind::SetBucket(_) | Kind::SetQuota(_) | Kind::DropLost(_), Applied::Configured) => true,
        (Kind::SetSchedule(_) | Kind::RemoveSchedule(_) | Kind::KeepSnapshot(_), Applied::Configured) => true,
        (Kind::AddSnapshot(add), Applied::SnapshotAdded(_)) => !add.name.is_empty(),
        (Kind::RemoveSnapshot(remove), Applied::Configured) => !remove.name.is_empty(),
        (Kind::Purge(purge), Applied::Released(_)) => purge.after.is_none(),
        _ => false,
    };
    if matches!(kind, Kind::Purge(_) | Kind::DropLost(_)) {
        timeline::note_purge(draft);
    }
    if is_audited {
        audit(draft, context, kind.clone())?;
    }
    Ok(applied)
}

fn audit(draft: &mut Draft<'_>, context: CommandContext, kind: Kind) -> Result<(), BackendError> {
    note::note(draft, context, command::Kind::History(v1::HistoryChange { kind: Some(kind) }), 0)
}
