//! Counts what each bucket holds, and refuses what its quota has no room for (ADR 116).
//!
//! # Layout
//! - this file: `SetQuota`, what a change weighs, and the judgement; [`count`]: the counts; `upload`: writes that replace parts
//! - [`reservation`]: the room that mounts have reserved, which counts as used for all other writers
//!
//! # Invariants
//! - Every new record is judged where it is written, unless its command has [waived](Charge::Waived) that, or its
//!   room was [reserved](Charge::Reserved).
//! - A command is refused before it has changed anything, and only if it raises a counter above its limit.
//!
//! # What it does not guarantee
//! - That a bucket is within its quota: the quota may be lowered, undo may bring files back, and a mount may store more than it has
//!   reserved.

pub(super) mod count;
pub(super) mod reservation;
mod upload;

use std::sync::Arc;

use gossamer_records::history::VersionId;
use gossamer_records::level;
use gossamer_records::quota::{Growth, MAX_QUOTAS, find_bucket};
use gossamer_records::v1::{self, BucketCount, RevisionKind, Usage, Versioning, command::Kind};
use prost::Message;

use super::draft::Draft;
use super::{CommandContext, overwrite};
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::{noncurrent, old, quota};
use crate::kv::backend::BackendError;

/// How a quota judges a write.
#[derive(Clone, Copy)]
pub(super) enum Charge {
    /// Together with what the rest of its command adds to the bucket.
    With(Growth),
    /// Not at all, because a mount has accepted it. It spends that mount's reservation, together with the rest of its command.
    Reserved(Growth),
    /// Not at all: its command was judged as a whole, or may exceed a quota.
    Waived,
}

impl Default for Charge {
    fn default() -> Self {
        Charge::With(Growth::default())
    }
}

/// `SetQuota`.
pub(super) fn set(draft: &mut Draft<'_>, set: &v1::SetQuota) -> Result<Applied, BackendError> {
    let v1::SetQuota { bucket, bytes, files, lifts_bytes, lifts_files } = set;
    let before = draft.head.quotas.get(bucket).copied();
    let after = v1::Quota {
        bytes: bytes.or_else(|| before.and_then(|it| it.bytes).filter(|_| !lifts_bytes)),
        files: files.or_else(|| before.and_then(|it| it.files).filter(|_| !lifts_files)),
    };
    if draft.head.globals.level() < level::QUOTAS
        || bucket.contains('/')
        || draft.rules().names.check_scope(&format!("{bucket}/")).is_err()
        || [*bytes, *files].contains(&Some(0))
    {
        return Ok(Applied::Invalid);
    }
    if after == v1::Quota::default() {
        if before.is_none() {
            return Ok(Applied::NotFound);
        }
        Arc::make_mut(&mut draft.head.quotas).remove(bucket);
        draft.remove(quota::key(bucket))?;
    } else if before.is_none() && draft.head.quotas.len() >= MAX_QUOTAS {
        return Ok(Applied::Refused(v1::HistoryRefusal::TooManyQuotas));
    } else {
        Arc::make_mut(&mut draft.head.quotas).insert(bucket.clone(), after);
        draft.set(quota::key(bucket), after.encode_to_vec().into())?;
    }
    Ok(Applied::Configured)
}

/// Returns the refusal if the bucket has no room for `record` in place of `old`.
pub(super) fn judge_write(
    draft: &mut Draft<'_>,
    context: CommandContext,
    name: &str,
    old: Option<&v1::FileRecord>,
    record: &v1::FileRecord,
) -> Result<Option<Applied>, BackendError> {
    let (Charge::With(rest) | Charge::Reserved(rest)) = context.charge else { return Ok(None) };
    let growth = rest + weigh_write(draft, name, old, record.size)?;
    if let Charge::Reserved(_) = context.charge {
        reservation::spend(draft, context.mount, find_bucket(name), growth)?;
        return Ok(None);
    }
    let refusal = judge(draft, context.mount, name, growth)?;
    if refusal.is_none() || !upload::is_made_of_parts(&draft.txn, name, record)? {
        return Ok(refusal);
    }
    // All uploads are left out, not only its own: others that have just been finished count twice, too.
    judge_by(draft, context.mount, name, growth, |count| BucketCount { uploads: 0, upload_bytes: 0, ..count })
}

/// Returns the refusal if the bucket of a name has no room for this growth. `mount` is the sender's session, or 0.
pub(super) fn judge(
    draft: &mut Draft<'_>,
    mount: u64,
    name: &str,
    growth: Growth,
) -> Result<Option<Applied>, BackendError> {
    judge_by(draft, mount, name, growth, |count| count)
}

fn judge_by(
    draft: &mut Draft<'_>,
    mount: u64,
    name: &str,
    growth: Growth,
    select: fn(BucketCount) -> BucketCount,
) -> Result<Option<Applied>, BackendError> {
    let bucket = find_bucket(name);
    let Some(quota) = draft.head.quotas.get(bucket).copied() else { return Ok(None) };
    let used = read_used(draft, mount, bucket, select)?;
    Ok(quota.find_exceeded(used, growth).map(Applied::OverQuota))
}

/// Returns what counts against the quota of a bucket, with the reservations of all sessions but `mount`.
fn read_used(
    draft: &mut Draft<'_>,
    mount: u64,
    bucket: &str,
    select: fn(BucketCount) -> BucketCount,
) -> Result<Usage, BackendError> {
    let versions = draft.bucket(bucket)?.retained.and_then(|retained| retained.versions);
    let mut used = select(count::read(draft, bucket)?).sum_with(versions.unwrap_or_default());
    used += draft.head.mounts.sum_reserved_by_others(mount, bucket).to_usage();
    Ok(used)
}

/// Returns what a record of this size adds in place of `old`. Like all weights, it is zero in a bucket without a quota.
pub(super) fn weigh_write(
    draft: &mut Draft<'_>,
    name: &str,
    old: Option<&v1::FileRecord>,
    size: u64,
) -> Result<Growth, BackendError> {
    if !draft.head.quotas.contains_key(find_bucket(name)) {
        return Ok(Growth::default());
    }
    Ok(weigh_record(name, size) + weigh_end(draft, name, old)?)
}

/// Returns what the removal of a move's source adds to the bucket of its target. That is negative, unless it stays as an S3 version.
pub(super) fn weigh_source(
    draft: &mut Draft<'_>,
    copy: &v1::CopyFile,
    source: &v1::FileRecord,
) -> Result<Growth, BackendError> {
    let bucket = find_bucket(&copy.to);
    if !copy.remove || find_bucket(&copy.from) != bucket || !draft.head.quotas.contains_key(bucket) {
        return Ok(Growth::default());
    }
    weigh_end(draft, &copy.from, Some(source))
}

/// Returns what the change of a file adds under its further names.
pub(super) fn weigh_repetitions(
    draft: &mut Draft<'_>,
    repetitions: &[v1::Command],
) -> Result<Growth, BackendError> {
    let mut growth = Growth::default();
    for repetition in repetitions {
        growth = growth + weigh_change(draft, repetition)?;
    }
    Ok(growth)
}

/// Returns what a put, commit or removal adds under its own name.
pub(super) fn weigh_change(draft: &mut Draft<'_>, change: &v1::Command) -> Result<Growth, BackendError> {
    let (name, size) = match &change.kind {
        Some(Kind::Put(put)) => {
            let patch = put.revision.as_ref().filter(|it| it.kind() == RevisionKind::Patch);
            (&put.name, Some(patch.map_or(put.data.len() as u64, |patch| patch.size)))
        }
        Some(Kind::Commit(commit)) => (&commit.name, Some(commit.size)),
        Some(Kind::Remove(remove)) => (&remove.name, None),
        _ => return Ok(Growth::default()),
    };
    if !draft.head.quotas.contains_key(find_bucket(name)) {
        return Ok(Growth::default());
    }
    let old = overwrite::find(draft, name)?;
    match size {
        Some(size) => weigh_write(draft, name, old.as_ref(), size),
        None => weigh_end(draft, name, old.as_ref()),
    }
}

fn weigh_record(name: &str, size: u64) -> Growth {
    BucketCount::of_record(name, size).sum_with(Usage::default()).into()
}

/// Returns what [`supersede`](super::history::versions::supersede) adds when a record or delete marker takes the place of `current`.
fn weigh_end(
    draft: &mut Draft<'_>,
    name: &str,
    current: Option<&v1::FileRecord>,
) -> Result<Growth, BackendError> {
    let as_version = |record: &v1::FileRecord| Growth::from(Usage { records: 1, bytes: record.size });
    let versioning = overwrite::history_of(draft, name)?.unwrap_or_default().versioning();
    let mut growth = Growth::default();
    if versioning == Versioning::Suspended
        && let Some(version) =
            noncurrent::find(&draft.txn, name, VersionId::Null)?.and_then(|null| null.version)
    {
        growth = growth - as_version(&old::get(&draft.txn, name, version)?.record);
    }
    if let Some(record) = current {
        growth = growth - weigh_record(name, record.size);
        if versioning == Versioning::Enabled || record.has_version_id {
            growth = growth + as_version(record);
        }
    }
    Ok(growth)
}
