//! `Transaction`: applies all of its changes, or none (ADR 138).
//!
//! # Invariants
//! - Each change passes through the rules of a command of its own, first in a [`rehearsal`]. Only the quota judges them together.
//! - A refused transaction has changed nothing.

use std::collections::BTreeSet;

use gossamer_records::level;
use gossamer_records::limits::TRANSACTION_RECORD_BYTES;
use gossamer_records::quota::{Growth, Limit};
use gossamer_records::rights::Rights;
use gossamer_records::v1;
use gossamer_world::known_bug::{self, KnownBug};

use super::draft::Draft;
use super::quota::{self, Charge};
use super::{CommandContext, command, overwrite, rehearsal};
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::file;
use crate::kv::backend::{BackendError, after, prefix_end};

/// Number of rows that are read at once.
const SCAN_ROWS: usize = 256;

/// `verified` says that the bytes of all small files match their hashes.
pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    transaction: &v1::Transaction,
    verified: bool,
) -> Result<Applied, BackendError> {
    let is_valid = draft.head.globals.level() >= level::TRANSACTIONS
        && context.mount == 0
        && transaction.check(&draft.rules().names).is_ok();
    if !is_valid {
        return Ok(Applied::Invalid);
    }
    if let Some(refusal) = judge_conditions(draft, context, transaction)? {
        return Ok(refusal);
    }
    let changes = &transaction.changes;
    if !known_bug::is_back(KnownBug::TransactionAppliedInPart) {
        let rehearsed = execute_changes(&mut rehearsal::begin(draft), context, changes, verified)?;
        if !matches!(rehearsed, Applied::Transacted { .. }) {
            return Ok(rehearsed);
        }
    }
    if let Some(refusal) = judge_quota(draft, context, changes)? {
        return Ok(refusal);
    }
    execute_changes(draft, context, changes, verified)
}

/// Executes the changes up to the first that is refused.
fn execute_changes(
    draft: &mut Draft<'_>,
    context: CommandContext,
    changes: &[v1::Command],
    verified: bool,
) -> Result<Applied, BackendError> {
    let (mut version_id, mut record_bytes) = (None, 0);
    for (ordinal, change) in (0..).zip(changes) {
        let name = name_of(change);
        record_bytes += draft.txn.get(&file::key(name))?.map_or(0, |row| row.len());
        let context = CommandContext { ordinal, charge: Charge::Waived, ..context };
        match command::judge_and_execute(draft, context, change, verified)? {
            refusal if !refusal.has_changed_file() => return Ok(refusal.for_part(name)),
            _ if record_bytes > TRANSACTION_RECORD_BYTES => return Ok(Applied::TooLarge.for_part(name)),
            Applied::VersionWritten { id, .. } => version_id = Some(id),
            _ => {}
        }
    }
    Ok(Applied::Transacted { version: context.at.index, modified_ms: context.now_ms, version_id })
}

fn name_of(change: &v1::Command) -> &str {
    change.affected_names().next().unwrap_or_default()
}

/// Returns the refusal if the bucket has no room for what the changes add together. It names the one that adds the most.
fn judge_quota(
    draft: &mut Draft<'_>,
    context: CommandContext,
    changes: &[v1::Command],
) -> Result<Option<Applied>, BackendError> {
    let Some(first) = changes.first() else { return Ok(None) };
    let mut weights = Vec::with_capacity(changes.len());
    for change in changes {
        weights.push((name_of(change), quota::weigh_change(draft, change)?));
    }
    let sum = weights.iter().fold(Growth::default(), |sum, (_, growth)| sum + *growth);
    let Some(refusal) = quota::judge(draft, context.mount, name_of(first), sum)? else { return Ok(None) };
    let largest = weights.into_iter().max_by_key(|(_, growth)| match refusal {
        Applied::OverQuota(Limit::Files(_)) => growth.files,
        _ => growth.bytes,
    });
    Ok(largest.map(|(name, _)| refusal.for_part(name)))
}

/// Returns the refusal if a condition on a name or folder does not hold.
fn judge_conditions(
    draft: &Draft<'_>,
    context: CommandContext,
    transaction: &v1::Transaction,
) -> Result<Option<Applied>, BackendError> {
    for name in transaction.read_names() {
        if !draft.has_rights(context.by, Rights::READ, name) {
            return Ok(Some(Applied::Denied.for_part(name)));
        }
    }
    if let Some(other) = draft.head.moves.find_hiding(transaction) {
        return Ok(Some(Applied::AwaitsMove { stepped_at: other.stepped_at }));
    }
    for v1::NameCondition { name, condition } in &transaction.conditions {
        let found = overwrite::find(draft, name)?;
        if let Some(refusal) = overwrite::refusal(condition.as_ref(), found.as_ref()) {
            return Ok(Some(refusal.for_part(name)));
        }
    }
    let named: BTreeSet<&str> = transaction.names().collect();
    for condition in &transaction.folders {
        if let Some((name, version)) = find_other(draft, condition, &named)? {
            return Ok(Some(Applied::Condition { found: Some(version) }.for_part(&name)));
        }
    }
    Ok(None)
}

/// Returns the first name in a folder that is neither `named` nor an exception, with its version. Reads no row of an exception.
fn find_other(
    draft: &Draft<'_>,
    condition: &v1::FolderCondition,
    named: &BTreeSet<&str>,
) -> Result<Option<(String, u64)>, BackendError> {
    let folder = file::key(&condition.folder);
    let exceptions: BTreeSet<_> = condition.exceptions.iter().map(|exception| file::key(exception)).collect();
    let mut from = after(&folder);
    for end in exceptions.into_iter().chain([prefix_end(&folder)]) {
        while from < end {
            let rows = draft.txn.scan(&from, &end, SCAN_ROWS)?;
            from = rows.get(SCAN_ROWS - 1).map_or_else(|| end.clone(), |(last, _)| after(last));
            for (key, row) in rows {
                let name = file::name(&key)?;
                if !named.contains(name) {
                    return Ok(Some((name.to_owned(), file::decode(row)?.version)));
                }
            }
        }
        from = from.max(prefix_end(&end));
    }
    Ok(None)
}
