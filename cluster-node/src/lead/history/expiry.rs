//! Releases what undo and snapshots have kept long enough, and what exceeds `keep-rows`. Proposes nothing while nothing is due.

use std::time::Duration;

use gossamer_proto::history::{SHORT_TRIM_RECORDS, count_undo_rows};
use gossamer_proto::setting::Setting;
use gossamer_proto::v1::{self, history_change::Kind};
use tokio::time::Instant;

use super::{TrimError, early_trim, propose};
use crate::lead::Lead;
use crate::storage::catalogue::Catalogue;
use crate::storage::kv::backend::BackendError;

/// Shortest and longest time between two searches for what is due.
const SEARCH_INTERVAL_RANGE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// Within these bounds, the pause is this many times as long as the search, which reads a few rows for each bucket.
const REST_FACTOR: u32 = 200;
/// The surplus over `keep-rows` is released in short steps, unless that takes more than so many. So trims keep up with any rate of writes.
const SURPLUS_STEPS: u64 = 1024;

/// Runs for ever.
pub(super) async fn run(lead: &Lead) {
    // Signals changes of settings, also those of buckets, and removed snapshots.
    let mut changes = lead.node.catalogue.access_changes();
    loop {
        lead.pause(Duration::ZERO).await;
        let pause = match lead.leading_term() {
            Some(term) => propose_due(lead, term).await.unwrap_or_else(|error| {
                tracing::debug!(%error, "old records were not released, which is tried again");
                SEARCH_INTERVAL_RANGE.0
            }),
            None => SEARCH_INTERVAL_RANGE.0,
        };
        // The catalogue keeps the channel open.
        let _ = tokio::time::timeout(pause, changes.changed()).await;
    }
}

/// Proposes one step of everything that is due, and returns the time until the next search. Steps are not simply repeated, because
/// `keep` may have been raised meanwhile.
async fn propose_due(lead: &Lead, term: u64) -> Result<Duration, TrimError> {
    let (agreed_ms, began) = (lead.agreed_ms(), Instant::now());
    let due = lead.read(move |catalogue, _| catalogue.due_trims(agreed_ms)).await?;
    let rest = (began.elapsed() * REST_FACTOR).clamp(SEARCH_INTERVAL_RANGE.0, SEARCH_INTERVAL_RANGE.1);
    let mut more = false;
    for kind in due {
        more |= propose(lead, kind, term).await?.more;
    }
    if !more && let Some(kind) = lead.read(|catalogue, _| surplus(catalogue)).await? {
        more = propose(lead, kind, term).await?.more;
    }
    Ok(if more { Duration::ZERO } else { rest })
}

/// Returns the trim of the bucket with the most rows, if undo has too many.
fn surplus(catalogue: &Catalogue) -> Result<Option<Kind>, BackendError> {
    let all = catalogue.retained().undo.unwrap_or_default();
    let surplus = count_undo_rows(all).saturating_sub(catalogue.setting(Setting::KeepRows));
    if surplus == 0 {
        return Ok(None);
    }
    let buckets = catalogue.buckets("", usize::MAX)?.into_iter();
    let used = buckets.filter_map(|(name, bucket)| Some((name, bucket.retained?.undo?)));
    Ok(used.max_by_key(|(_, usage)| count_undo_rows(*usage)).map(|(name, usage)| {
        let records = surplus.saturating_mul(usage.records).div_ceil(count_undo_rows(usage).max(1));
        let step = SHORT_TRIM_RECORDS.max(records / SURPLUS_STEPS);
        early_trim(&name, v1::Usage { records: records.min(step), bytes: 0 })
    }))
}
