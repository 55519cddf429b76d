//! `Expire`: begins a new generation of remembered operations. Only the new one and the one before it stay valid.

use gossamer_records::v1;

use super::CommandContext;
use super::draft::Draft;
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::operation;
use crate::kv::backend::{BackendError, after, prefix_end};

pub(super) fn apply(draft: &mut Draft<'_>, context: CommandContext, expire: &v1::Expire) -> Applied {
    let globals = &mut draft.head.globals;
    let next = globals.generation + 1;
    if expire.generation > next {
        return Applied::Invalid;
    }
    if expire.generation == next {
        globals.generation = next;
        globals.floor = globals.opened_at;
        globals.opened_at = context.at.index;
        globals.operations = 0;
    }
    Applied::Expired
}

/// Removes some rows of expired generations, which nothing reads any more. An entry removes a limited number of them, but at least twice as
/// many as it adds, so that such rows never pile up.
pub(super) fn sweep(draft: &mut Draft<'_>) -> Result<(), BackendError> {
    let mut allowance = draft.rules().sweep_rows.max(2 * draft.remembered);
    while allowance > 0 && draft.head.globals.oldest_generation + 2 <= draft.head.globals.generation {
        let prefix = operation::prefix(draft.head.globals.oldest_generation);
        // No rows exist before the last one that was swept, but the store may still contain deleted ones and would skip them one by one.
        let from = after(&draft.head.swept).max(prefix.clone());
        let rows = draft.txn.scan(&from, &prefix_end(&prefix), allowance)?;
        if rows.len() < allowance {
            draft.head.globals.oldest_generation += 1;
        }
        allowance -= rows.len();
        for (key, value) in rows {
            draft.head.swept = key.clone();
            draft.remove_known(key, &value);
        }
    }
    Ok(())
}
