//! Finds the retainer of an old record: S3 versioning, else the newest snapshot that sees it, else undo. Without one, the record is dropped.
//!
//! Undo comes last, so that whatever it releases is dropped, and makes room.

use bytes::Bytes;
use gossamer_records::history::bucket_of;
use gossamer_records::{level, v1};
use prost::Message;

use super::burst;
use crate::catalogue::apply::CommandContext;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::apply::overwrite::release;
use crate::catalogue::rows::old::{self, Old, Retainer};
use crate::catalogue::rows::snapshot;
use crate::kv::backend::BackendError;

/// What became of an old record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Settled {
    Retained(Retainer),
    Dropped,
}

/// Returns the old record that a current one becomes now. It has no rows yet.
pub(super) fn ended(
    draft: &Draft<'_>,
    context: CommandContext,
    record: &v1::FileRecord,
    kind: v1::EndingKind,
) -> Old {
    let tells_mount = kind != v1::EndingKind::Replaced && draft.head.globals.level() >= level::SAVES;
    let ending = v1::Ending {
        index: draft.index,
        unix_ms: context.best_ms(),
        by: draft.name_of(context.by),
        kind: kind.into(),
        by_mount: tells_mount.then_some(context.mount != 0 && !context.rolls_back),
    };
    Old {
        record: record.clone(),
        ending,
        retainer: Retainer::Versioning,
        is_purged: false,
        precedes_gap: false,
    }
}

/// Ends a current record that does not stay as an S3 version.
pub(in super::super) fn end(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    record: &v1::FileRecord,
    kind: v1::EndingKind,
) -> Result<(), BackendError> {
    let old = ended(draft, context, record, kind);
    let series = burst::series_of(draft, &old);
    match settle(draft, name, old)? {
        Settled::Retained(Retainer::Undo) => burst::note(draft, context, name, series, record),
        _ => Ok(()),
    }
}

/// Takes a record from its retainer, and offers it to the others.
pub(super) fn pass_on(draft: &mut Draft<'_>, name: &str, old: Old) -> Result<Settled, BackendError> {
    remove_rows(draft, name, &old)?;
    settle(draft, name, old)
}

/// Drops a record without offering it to another retainer.
pub(super) fn discard(draft: &mut Draft<'_>, name: &str, old: &Old) -> Result<(), BackendError> {
    remove_rows(draft, name, old)?;
    burst::forget(draft, name, old)?;
    release(draft, &old.record)
}

/// Notes that the states before the end of this record are incomplete.
pub(super) fn move_horizon(bucket: &mut v1::BucketHistory, old: &Old) {
    if old.ending.index > bucket.horizon {
        (bucket.horizon, bucket.horizon_ms) = (old.ending.index, old.ending.unix_ms);
        bucket.set_shortening(v1::Shortening::None);
    }
}

fn settle(draft: &mut Draft<'_>, name: &str, old: Old) -> Result<Settled, BackendError> {
    if let Some(retainer) = retainer(draft, name, &old)? {
        insert_rows(draft, name, Old { retainer, ..old })?;
        return Ok(Settled::Retained(retainer));
    }
    if !old.is_purged {
        move_horizon(draft.bucket_mut(bucket_of(name))?, &old);
    }
    release(draft, &old.record)?;
    Ok(Settled::Dropped)
}

fn retainer(draft: &mut Draft<'_>, name: &str, old: &Old) -> Result<Option<Retainer>, BackendError> {
    let newer = draft.head.snapshots.iter().rev().take_while(|snapshot| snapshot.index >= old.record.version);
    let mut seeing =
        newer.filter(|snapshot| old.was_current_at(snapshot.index) && name.starts_with(&snapshot.folder));
    if let Some(snapshot) = seeing.next() {
        return Ok(Some(Retainer::Snapshot(snapshot.number)));
    }
    let bucket = draft.bucket(bucket_of(name))?;
    let is_wanted = !old.is_purged && draft.head.keep_ms(&bucket) > 0 && old.ending.index > bucket.horizon;
    Ok(is_wanted.then_some(Retainer::Undo))
}

pub(super) fn insert_rows(draft: &mut Draft<'_>, name: &str, old: Old) -> Result<(), BackendError> {
    count(draft, name, old.retainer, |usage| *usage += old.usage())?;
    if let Some(key) = old.queue_key(name) {
        draft.insert(key, Bytes::copy_from_slice(name.as_bytes()));
    }
    draft.insert(old::key(name, old.record.version), old.encode());
    Ok(())
}

fn remove_rows(draft: &mut Draft<'_>, name: &str, old: &Old) -> Result<(), BackendError> {
    count(draft, name, old.retainer, |usage| *usage -= old.usage())?;
    if let Some(key) = old.queue_key(name) {
        draft.remove_known(key, name.as_bytes());
    }
    draft.remove(old::key(name, old.record.version))
}

/// Changes the counters of the cluster, the bucket and the snapshot.
fn count(
    draft: &mut Draft<'_>,
    name: &str,
    retainer: Retainer,
    change: impl Fn(&mut v1::Usage),
) -> Result<(), BackendError> {
    let change_share = |retained: &mut Option<v1::Retained>| {
        let retained = retained.get_or_insert_default();
        let share = match retainer {
            Retainer::Versioning => &mut retained.versions,
            Retainer::Snapshot(_) => &mut retained.snapshots,
            Retainer::Undo => &mut retained.undo,
        };
        change(share.get_or_insert_default());
    };
    change_share(&mut draft.head.globals.retained);
    change_share(&mut draft.bucket_mut(bucket_of(name))?.retained);
    if let Retainer::Snapshot(number) = retainer
        && let Some(mut row) = snapshot::find(&draft.txn, number)?
    {
        change(row.retained.get_or_insert_default());
        draft.set(snapshot::key(number), row.encode_to_vec().into())?;
    }
    Ok(())
}
