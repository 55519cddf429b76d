//! Keeps the count of each bucket, and counts the records that were stored before the level had counts.
//!
//! # Invariants
//! - A count is the sum of the bucket's records up to the name at which counting stands. A change of a later name is left to the step that
//!   reaches it.
//! - The row of a count is written once for a whole group of entries, and wherever the digest is noted.

use std::collections::BTreeMap;

use gossamer_records::level;
use gossamer_records::quota::find_bucket;
use gossamer_records::v1::{self, BucketCount, command, history_change};
use prost::Message;

use crate::catalogue::applied::Applied;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::rows::{file, quota};
use crate::kv::backend::{BackendError, after, prefix_end};

/// A step ends after so many records, or bytes of them. All other writes wait for that long.
const STEP_RECORDS: usize = 2048;
const STEP_BYTES: usize = 4 << 20;
/// Number of rows that are read at once.
const SCAN_ROWS: usize = 256;

/// The counts that a group of entries has read, by bucket.
#[derive(Clone, Default)]
pub(in super::super) struct Counts(BTreeMap<String, CountDraft>);

#[derive(Clone)]
struct CountDraft {
    written: BucketCount,
    changed: BucketCount,
}

/// Returns the count of a bucket.
pub(super) fn read(draft: &Draft<'_>, bucket: &str) -> Result<BucketCount, BackendError> {
    match draft.counts.0.get(bucket) {
        Some(known) => Ok(known.changed),
        None => quota::get_count(&draft.txn, bucket),
    }
}

/// Notes that the row of a name has got another record, or its first, or is gone.
pub(in super::super) fn note_change(
    draft: &mut Draft<'_>,
    name: &str,
    old: Option<&v1::FileRecord>,
    new: Option<&v1::FileRecord>,
) -> Result<(), BackendError> {
    if !draft.head.globals.counts(name) {
        return Ok(());
    }
    let [old, new] =
        [old, new].map(|record| record.map(|it| BucketCount::of_record(name, it.size)).unwrap_or_default());
    if old == new { Ok(()) } else { add(draft, find_bucket(name), new - old) }
}

fn add(draft: &mut Draft<'_>, bucket: &str, more: BucketCount) -> Result<(), BackendError> {
    match draft.counts.0.get_mut(bucket) {
        Some(known) => known.changed = known.changed + more,
        None => {
            let written = quota::get_count(&draft.txn, bucket)?;
            draft.counts.0.insert(bucket.to_owned(), CountDraft { written, changed: written + more });
        }
    }
    Ok(())
}

/// Writes the rows of the counts that have changed.
pub(in super::super) fn write_rows(draft: &mut Draft<'_>) -> Result<(), BackendError> {
    for (bucket, CountDraft { written, changed }) in std::mem::take(&mut draft.counts.0) {
        match changed.encode_to_vec() {
            _ if changed == written => {}
            row if row.is_empty() => draft.remove(quota::count_key(&bucket))?,
            row => draft.set(quota::count_key(&bucket), row.into())?,
        }
    }
    Ok(())
}

/// Whether a command is `CountFiles`.
pub(in super::super) fn is_step(command: &v1::Command) -> bool {
    let Some(command::Kind::History(change)) = &command.kind else { return false };
    matches!(change.kind, Some(history_change::Kind::CountFiles(_)))
}

/// `CountFiles`: counts the next records, if any are left.
pub(in super::super) fn take_step(draft: &mut Draft<'_>) -> Result<Applied, BackendError> {
    if draft.head.globals.level() < level::QUOTAS {
        return Ok(Applied::Invalid);
    }
    let (mut records, mut bytes) = (0, 0);
    while !draft.head.globals.is_counted && records < STEP_RECORDS && bytes < STEP_BYTES {
        let from = after(&file::key(&draft.head.globals.counted_to));
        let rows = draft.txn.scan(&from, &prefix_end(&[file::KIND]), SCAN_ROWS)?;
        let last =
            rows.last().filter(|_| rows.len() == SCAN_ROWS).map(|(key, _)| file::name(key)).transpose()?;
        draft.head.globals.is_counted = last.is_none();
        draft.head.globals.counted_to = last.unwrap_or_default().to_owned();
        for (key, value) in rows {
            (records, bytes) = (records + 1, bytes + value.len());
            note_change(draft, file::name(&key)?, None, Some(&file::decode(value)?))?;
        }
    }
    Ok(Applied::Configured)
}
