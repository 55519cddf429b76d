//! Shortens the default period of undo when the disks near 80 %, so that no write has to wait for it (ADR 139).
//!
//! # Invariants
//! - The oldest records go first, whatever their bucket. Apply spares those of the last three days, and any period that somebody chose.
//! - A report counts only if it reflects what was last released. So no excess is freed twice.
//! - A node that does not answer costs no history.

use gossamer_proto::history::{SHORT_KEEP_MS, excess_bytes};
use gossamer_proto::report::outage::is_arbiter;
use gossamer_proto::v1::{self, NodeReport, history_change::Kind};
use tokio::time::Instant;

use super::{TrimError, propose, wait_for_dereferencing};
use crate::lead::Lead;
use crate::storage::catalogue::past::AgedUndo;

/// After a measurement that led to nothing, the pause is this many times as long as that took.
const REST_FACTOR: u32 = 100;
/// Nothing is released for less than the stored bytes divided by this. So small an estimate may be an error.
const WORTHWHILE_DIVISOR: u64 = 1000;

/// What the leader remembers between two checks.
pub(super) struct Filling {
    rests_until: Instant,
    /// The last records that were not worth releasing, and the counters of old and current records then.
    fruitless: Option<(AgedUndo, v1::Retained, u64)>,
}

impl Filling {
    pub(super) fn new() -> Self {
        Filling { rests_until: Instant::now(), fruitless: None }
    }

    /// Releases what the disks need. Returns whether anything may have been released.
    pub(super) async fn check(&mut self, lead: &Lead, term: u64) -> bool {
        if Instant::now() < self.rests_until || !may_have_aged_records(lead) {
            return false;
        }
        let excess = find_excess(lead).await;
        if excess == 0 {
            return false;
        }
        self.release(lead, excess, term).await.unwrap_or_else(|error| {
            tracing::debug!(%error, "undo was not shortened, which is tried again");
            true
        })
    }

    async fn release(&mut self, lead: &Lead, excess: u64, term: u64) -> Result<bool, TrimError> {
        let Some(aged) = find_aged(lead).await? else { return Ok(false) };
        let catalogue = &lead.node.catalogue;
        let state = Some((aged.clone(), catalogue.retained(), catalogue.file_count()));
        if state == self.fruitless {
            return Ok(false);
        }
        let began = Instant::now();
        if release_oldest(lead, aged, excess, term).await? > 0 {
            return Ok(true);
        }
        self.fruitless = state;
        self.rests_until = began + began.elapsed() * REST_FACTOR;
        Ok(false)
    }
}

/// Spares young and other clusters the questions to their nodes. Reads no row.
fn may_have_aged_records(lead: &Lead) -> bool {
    let catalogue = &lead.node.catalogue;
    let times = catalogue.history_begins_ms().zip(lead.agreed_ms());
    catalogue.keep_gives_way()
        && catalogue.retained().undo.is_some_and(|undo| undo.bytes > 0)
        && times.is_some_and(|(begins_ms, now_ms)| now_ms.saturating_sub(begins_ms) >= SHORT_KEEP_MS)
}

/// Returns the bytes to free for the disks that writes need.
async fn find_excess(lead: &Lead) -> u64 {
    let catalogue = &lead.node.catalogue;
    let shortened_at = catalogue.shortened_at();
    let is_current =
        |report: &NodeReport| report.applied_index >= shortened_at && report.excess_bytes.is_some();
    let mut needed = lead.node.view.borrow().voters.clone();
    // Of a voter and its partner, a majority is both. That holds while the partner is released, too, so that it can return.
    needed.extend(catalogue.partnership().1.map(|partnership| partnership.partner));
    let mut reports = lead.reports(&needed).await;
    reports.push(lead.reporter.latest().borrow().clone());
    reports.retain(is_current);
    let on_disks = excess_of_majority(&needed, &reports);

    let placement = catalogue.placement();
    if !placement.is_spread() {
        return on_disks;
    }
    let census = lead.node.spread.census();
    let Some(used_bytes) = census.used_bytes.filter(|_| census.reports.values().all(is_current)) else {
        return on_disks;
    };
    let capacity_bytes = placement.capacity_bytes();
    on_disks.max(excess_bytes(capacity_bytes, capacity_bytes.saturating_sub(used_bytes), 0))
}

/// Returns the fewest bytes whose release leaves a majority of these nodes without excess.
fn excess_of_majority(nodes: &[u64], reports: &[NodeReport]) -> u64 {
    let find_report = |node: &u64| reports.iter().find(|report| report.id == *node);
    let of_node = |node: &u64| find_report(node).map_or(0, NodeReport::excess_bytes);
    // An arbiter is no lasting home for large files, so it relieves no other node.
    let storing = nodes.iter().filter(|node| !find_report(node).is_some_and(is_arbiter));
    let mut excess: Vec<u64> = storing.map(of_node).collect();
    excess.sort_unstable();
    excess.get(nodes.len() / 2).or_else(|| excess.last()).copied().unwrap_or(0)
}

/// Releases up to about `bytes` of what may give way, and returns how many were freed.
pub(super) async fn shorten(lead: &Lead, bytes: u64, term: u64) -> Result<u64, TrimError> {
    match find_aged(lead).await? {
        Some(aged) => release_oldest(lead, aged, bytes, term).await,
        None => Ok(0),
    }
}

async fn find_aged(lead: &Lead) -> Result<Option<AgedUndo>, TrimError> {
    let agreed_ms = lead.agreed_ms();
    Ok(lead.read(move |catalogue, _| AgedUndo::find(catalogue, agreed_ms)).await?)
}

/// Each step counts the sizes of records, so another one follows if they shared their chunks.
async fn release_oldest(lead: &Lead, mut aged: AgedUndo, bytes: u64, term: u64) -> Result<u64, TrimError> {
    let measure =
        lead.read(move |catalogue, chunks| aged.measure(catalogue, chunks).map(|bytes| (aged, bytes)));
    let (aged, releasable) = measure.await?;
    if releasable <= lead.reporter.latest().borrow().stored_bytes / WORTHWHILE_DIVISOR {
        return Ok(0);
    }
    let wanted = bytes.min(releasable);
    let before = lead.node.chunks.index.released_bytes();
    let mut freed = 0;
    while freed < wanted {
        let aged = aged.clone();
        let mut dropped_records = 0;
        for command in lead.read(move |catalogue, _| aged.plan_step(catalogue, wanted - freed)).await? {
            let released = propose(lead, Kind::ShortenUndo(command), term).await?;
            dropped_records += released.dropped.unwrap_or_default().records;
        }
        if dropped_records == 0 {
            break;
        }
        wait_for_dereferencing(lead).await?;
        freed = lead.node.chunks.index.released_bytes() - before;
    }
    if freed > 0 {
        tracing::info!(freed, "undo older than three days has given way, because the disks are filling");
    }
    Ok(freed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_disks_that_writes_need_count() {
        let node = |id, bytes| NodeReport { id, excess_bytes: Some(bytes), ..NodeReport::default() };
        let share = Some(v1::ShareReport { is_arbiter: true, ..Default::default() });
        let arbiter = NodeReport { share, ..node(3, 0) };
        assert_eq!(excess_of_majority(&[1], &[node(1, 5), node(2, 9)]), 5);
        assert_eq!(excess_of_majority(&[1, 2], &[node(1, 0), node(2, 9)]), 9, "a partner");
        assert_eq!(excess_of_majority(&[1, 2, 3], &[node(1, 0), node(2, 0), node(3, 9)]), 0);
        assert_eq!(excess_of_majority(&[1, 2, 3], &[node(1, 0), node(2, 5), node(3, 9)]), 5);
        assert_eq!(excess_of_majority(&[1, 2, 3], &[node(1, 0), node(3, 9)]), 0, "one is silent");
        assert_eq!(excess_of_majority(&[1, 2, 3], &[node(1, 0), node(2, 9), arbiter]), 9);
    }

    #[test]
    fn begins_just_below_80_percent_and_well_above_the_reserve() {
        assert_eq!([210, 209, 100].map(|free| excess_bytes(1000, free, 10)), [0, 11, 120]);
        assert_eq!([550, 549].map(|free| excess_bytes(1000, free, 500)), [0, 11]);
    }
}
