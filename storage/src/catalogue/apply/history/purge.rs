//! `Purge`: drops what undo retains of a file or folder. Records that something else retains are marked, so that undo never takes them over.

use gossamer_records::{name, v1};

use super::RECORDS_PER_COMMAND;
use super::retain::{self, Settled};
use super::trim::Tally;
use crate::catalogue::applied::Applied;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::rows::old::{self, Old, Retainer};
use crate::catalogue::rows::versioned;
use crate::kv::backend::{BackendError, after, prefix_end};

pub(super) fn apply(draft: &mut Draft<'_>, purge: &v1::Purge) -> Result<Applied, BackendError> {
    let scope = &purge.scope;
    if draft.rules().names.check_scope(scope).is_err() {
        return Ok(Applied::Invalid);
    }
    let first = [&[old::KIND], scope.as_bytes()].concat();
    let end = if scope.is_empty() || name::is_folder(scope) {
        prefix_end(&first)
    } else {
        versioned::end(old::KIND, scope)
    };
    let resumed = purge.after.as_ref().map(|cursor| after(&old::key(&cursor.name, cursor.version())));
    let rows = draft.txn.scan(&resumed.unwrap_or_default().max(first.into()), &end, RECORDS_PER_COMMAND)?;
    let mut tally = Tally::new(RECORDS_PER_COMMAND);
    for (visited, (key, value)) in (1..).zip(rows) {
        let ((name, version), old) = (versioned::parts(&key)?, old::decode(value)?);
        match old.retainer {
            _ if old.ending.index > purge.upto => {}
            Retainer::Undo => {
                tally.add(&old, Settled::Dropped);
                retain::discard(draft, name, &old)?;
            }
            retainer => {
                tally.add(&old, Settled::Retained(retainer));
                draft.set(key.clone(), Old { is_purged: true, ..old }.encode())?;
            }
        }
        if tally.is_full() || visited == RECORDS_PER_COMMAND {
            return Ok(
                tally.finish(Some(v1::HistoryCursor { name: name.to_owned(), version: Some(version) }))
            );
        }
    }
    Ok(tally.finish(None))
}
