//! `Expire`: begins a new generation of remembered operations. Only the new one and the one before it stay valid.

use gossamer_records::{level, v1};

use super::CommandContext;
use super::draft::Draft;
use crate::catalogue::applied::Applied;
use crate::catalogue::rows::operation;
use crate::kv::backend::{BackendError, after, prefix_end};

/// Number of expired rows that each Expire removes, even a repeated one. It is a rule of [`level::QUICK_SWEEPS`].
const QUICK_SWEEP_ROWS: usize = 2048;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    expire: &v1::Expire,
) -> Result<Applied, BackendError> {
    let globals = &mut draft.head.globals;
    let next = globals.generation + 1;
    if expire.generation > next {
        return Ok(Applied::Invalid);
    }
    if expire.generation == next {
        globals.generation = next;
        globals.floor = globals.opened_at;
        globals.opened_at = context.at.index;
        globals.operations = 0;
    }
    if globals.level() >= level::QUICK_SWEEPS {
        sweep_up_to(draft, QUICK_SWEEP_ROWS)?;
    }
    Ok(Applied::Expired)
}

/// Removes some rows of expired generations, which nothing reads any more. An entry removes a limited number of them, but at least twice as
/// many as it adds, so that such rows never pile up.
pub(super) fn sweep(draft: &mut Draft<'_>) -> Result<(), BackendError> {
    sweep_up_to(draft, draft.rules().sweep_rows.max(2 * draft.remembered))
}

fn sweep_up_to(draft: &mut Draft<'_>, mut allowance: usize) -> Result<(), BackendError> {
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
