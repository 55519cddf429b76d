//! Lets undo give way when writes lack room (ADR 64).
//!
//! # Invariants
//! - Nothing is released for a node that writes can do without, or if everything together would not be enough.
//! - Temporary snapshots end only when undo has nothing left. Named ones and S3 versions are never touched.
//! - What may give way to [`filling`] disks goes first. Apart from that, no clock is asked.

use std::cmp::Reverse;
use std::time::Duration;

use gossamer_proto::report::disk::{self, DiskState};
use gossamer_proto::v1::{self, NodeReport, history_change::Kind};
use tokio::time::Instant;

use super::filling::{self, Filling};
use super::{TrimError, early_trim, propose, wait_for_dereferencing};
use crate::lead::Lead;

/// Time between two checks while clients write.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time between two checks while they do not.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The stored bytes divided by this are released beyond the need, so that the following writes do not have to wait as well.
const MARGIN_DIVISOR: u64 = 20;
/// The smallest such margin. A mount fills a smaller one in less time than it has waited for it.
const MIN_MARGIN_BYTES: u64 = 64 << 20;
/// The largest such margin.
const MAX_MARGIN_BYTES: u64 = 20 << 30;

/// Runs for ever.
pub(super) async fn run(lead: &Lead) {
    let (mut checked, mut led) = (Instant::now(), 0);
    // The term and the entry up to which this node has released. Reports from before it ask for what they are about to get.
    let mut released = (0, 0);
    let mut filling = Filling::new();
    loop {
        lead.pause(CHECK_INTERVAL).await;
        let Some(term) = lead.leading_term() else { continue };
        if released.0 != term {
            released = (term, applied_index(lead));
        }
        if Box::pin(filling.check(lead, term)).await {
            released = (term, applied_index(lead));
        }
        let v1::Retained { undo, snapshots, .. } = lead.node.catalogue.retained();
        let retains = undo.into_iter().chain(snapshots).any(|usage| usage.bytes > 0);
        // A write that waits for room is tried again and again, and so shows in this counter.
        let before = std::mem::replace(&mut led, lead.reporter.leader_tasks());
        let is_idle = before == led && lead.node.chunks.undo.shortfall().lacking_bytes == 0;
        if !retains || (is_idle && checked.elapsed() < IDLE_CHECK_INTERVAL) {
            continue;
        }
        checked = Instant::now();
        if let Some(bytes @ 1..) = lacking(lead, released.1).await {
            if let Err(error) = release(lead, bytes, term).await {
                tracing::debug!(%error, "undo did not give way, which is tried again");
            }
            released = (term, applied_index(lead));
        }
    }
}

fn applied_index(lead: &Lead) -> u64 {
    lead.node.catalogue.applied().at.map_or(0, |at| at.index)
}

/// Returns the bytes that have to be released so that this node and a majority can store. `None` if that would not help.
async fn lacking(lead: &Lead, released_index: u64) -> Option<u64> {
    let own = lead.node.chunks.undo.shortfall();
    if own.lacking_bytes > 0 && lead.node.succession.find_room(own.wanted_bytes).await {
        return None;
    }
    if lead.node.catalogue.placement().is_spread() {
        // A full node has substitutes, so only the leader counts, and uploads that have found none.
        return Some(
            Box::pin(lead.node.spread.lacking_bytes())
                .await
                .max(own.lacking_bytes.min(lead.node.chunks.undo.shortfall().lacking_bytes)),
        );
    }
    let view = lead.node.view.borrow().clone();
    let mut reports = lead.reports(&view.voters).await;
    for report in reports.iter_mut().filter(|report| report.applied_index < released_index) {
        report.lacking_bytes = 0;
    }
    let lacking_bytes = lead.node.chunks.undo.shortfall().lacking_bytes.min(own.lacking_bytes);
    reports.push(NodeReport { lacking_bytes, ..lead.reporter.latest().borrow().clone() });
    Some(lacking_on_majority(&view.configs, &reports)?.max(lacking_bytes))
}

/// Returns the fewest bytes whose release lets a majority of each set of voters store.
fn lacking_on_majority(configs: &[Vec<u64>], reports: &[NodeReport]) -> Option<u64> {
    let can_be_helped = |report: &&NodeReport| match DiskState::of(report) {
        DiskState::Working => true,
        DiskState::Full => report.lacking_bytes > 0 || disk::would_releasing_help(report),
        DiskState::Hanging | DiskState::Failing => false,
    };
    configs.iter().try_fold(0, |most: u64, voters| {
        let able = reports.iter().filter(|report| voters.contains(&report.id)).filter(can_be_helped);
        let mut lacking: Vec<u64> = able.map(|report| report.lacking_bytes).collect();
        lacking.sort_unstable();
        Some(most.max(*lacking.get(voters.len() / 2)?))
    })
}

/// Releases old records until `bytes` are on their way back, beginning with the bucket that frees most.
async fn release(lead: &Lead, mut bytes: u64, term: u64) -> Result<(), TrimError> {
    let (before, snapshots) =
        (lead.node.chunks.index.released_bytes(), lead.read(|catalogue, _| catalogue.snapshots()).await?);
    // What a removed snapshot is still releasing may be enough.
    if snapshots.iter().any(|snapshot| snapshot.is_removed) {
        return Ok(());
    }
    let releasable = lead.read(|catalogue, chunks| catalogue.releasable(chunks)).await?;
    bytes = bytes.saturating_sub(lead.node.chunks.index.released_bytes() - before);
    if !(1..=releasable.bytes()).contains(&bytes) {
        return Ok(());
    }
    let margin = (lead.reporter.latest().borrow().stored_bytes / MARGIN_DIVISOR)
        .clamp(MIN_MARGIN_BYTES, MAX_MARGIN_BYTES);
    if Box::pin(filling::shorten(lead, bytes + margin, term)).await? > 0 {
        // The next check shows whether that was enough.
        return Ok(());
    }
    let mut buckets: Vec<_> = releasable.undo.into_iter().filter(|(_, held)| *held > 0).collect();
    buckets.sort_by_key(|(_, held)| Reverse(*held));
    for (bucket, held) in buckets {
        let freed = trim(lead, &bucket, bytes.min(held), margin, term).await?;
        tracing::info!(bucket, freed, "undo has given way, because writes lack room");
        bytes = bytes.saturating_sub(freed);
        if bytes == 0 {
            return Ok(());
        }
    }
    let mut temporary = snapshots.into_iter().filter(|snapshot| snapshot.name.is_empty());
    let oldest = temporary.find(|snapshot| snapshot.retained.is_some_and(|usage| usage.bytes > 0));
    if let Some(v1::FolderSnapshot { number, name, folder, .. }) =
        oldest.filter(|_| releasable.snapshots >= bytes)
    {
        tracing::info!(folder, "a reader loses its temporary snapshot, because writes lack room");
        propose(lead, Kind::RemoveSnapshot(v1::RemoveSnapshot { number, name, folder }), term).await?;
    }
    Ok(())
}

/// Releases the oldest records of a bucket until `bytes` are freed, and returns how many were. Apply counts the sizes of records, so it
/// is asked again if they shared their chunks.
async fn trim(lead: &Lead, bucket: &str, bytes: u64, margin: u64, term: u64) -> Result<u64, TrimError> {
    let (before, mut freed) = (lead.node.chunks.index.released_bytes(), 0);
    loop {
        let at_least = v1::Usage { records: 0, bytes: bytes + margin - freed };
        let released = propose(lead, early_trim(bucket, at_least), term).await?;
        wait_for_dereferencing(lead).await?;
        freed = lead.node.chunks.index.released_bytes() - before;
        let is_empty = released.dropped.unwrap_or_default().bytes < at_least.bytes;
        let is_done = if released.more { freed >= bytes + margin } else { freed >= bytes || is_empty };
        if is_done {
            return Ok(freed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One full voter of three costs no history, unless another one is silent or beyond help. Replicas never count.
    #[test]
    fn only_for_nodes_that_writes_need() {
        let roomy =
            |id| NodeReport { id, disk_free_bytes: 1 << 30, reserve_bytes: 1, ..NodeReport::default() };
        let full = |id, lacking_bytes| NodeReport { lacking_bytes, disk_free_bytes: 0, ..roomy(id) };
        let of_three = |reports: &[NodeReport]| lacking_on_majority(&[vec![1, 2, 3]], reports);
        assert_eq!(of_three(&[roomy(1), roomy(2), full(3, 9), full(4, 9)]), Some(0));
        assert_eq!(of_three(&[roomy(1), full(2, 5), full(3, 9), roomy(4)]), Some(5));
        assert_eq!(of_three(&[roomy(1), full(3, 9)]), Some(9));
        assert_eq!(of_three(&[roomy(1), full(2, 0), full(3, 9)]), Some(9));
        assert_eq!(of_three(&[full(1, 9), full(2, 0), full(3, 0)]), None);
        assert_eq!(lacking_on_majority(&[vec![1], vec![1, 2]], &[roomy(1), full(2, 5)]), Some(5));
    }
}
