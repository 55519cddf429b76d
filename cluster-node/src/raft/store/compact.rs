//! Keeps the log bounded in bytes. openraft counts only entries, and an entry has between 20 bytes and 2 MiB.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_world::Blocking;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::Fatal;

use crate::raft::start::Compaction;
use crate::raft::types::{LogId, Raft, RpcError, Types};
use crate::raft::wire::network::unreachable;
use crate::storage::catalogue::Catalogue;
use crate::storage::log::Log;
use crate::storage::snapshot::Snapshots;

/// How often the size is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The log may be this many times as large as a snapshot.
const SNAPSHOT_FACTOR: u64 = 4;
/// Once the log is this many times as large as it should be, it no longer waits for any follower.
const OVERDUE_FACTOR: u64 = 4;
/// A snapshot up to this size is not worth replacing by a smaller one.
const SMALL_SNAPSHOT_BYTES: u64 = 4 << 20;

/// Index at which the log has to begin, even if a follower still needs earlier entries.
///
/// openraft never cuts entries that it may still send. A follower that takes entries steadily, but more slowly than they are written, would
/// make the log grow for as long as that lasts.
#[derive(Clone, Default)]
pub(in crate::raft) struct Floor(Arc<AtomicU64>);

impl Floor {
    /// Fails for a follower whose next entry lies below the floor. openraft then cuts the log and sends a snapshot.
    pub(in crate::raft) fn check(&self, matching: Option<LogId>) -> Result<(), RpcError> {
        let (next, floor) = (matching.map_or(0, |id| id.index + 1), self.0.load(Ordering::Relaxed));
        if next < floor {
            return Err(unreachable(format_args!(
                "it needs entry {next}, and the log is cut up to {floor}: a snapshot is faster"
            )));
        }
        Ok(())
    }
}

/// Takes the next step towards a log that begins after `index`: first a snapshot that covers it, then the purge. The caller repeats
/// this until the entries are gone.
pub(in crate::raft) async fn towards(raft: &Raft, snapshots: &Snapshots, index: u64) {
    let (applied, snapshot) = {
        let metrics = raft.metrics();
        let metrics = metrics.borrow_watched();
        (metrics.last_applied.map(|id| id.index), metrics.snapshot.map(|id| id.index))
    };
    let done = if snapshot >= Some(index) {
        raft.trigger().purge_log(index).await
    } else if applied >= Some(index) {
        demand_snapshot(raft, snapshots).await
    } else {
        Ok(())
    };
    if let Err(error) = done {
        tracing::debug!(%error, "the log is not cut: raft has ended");
    }
}

/// Takes a snapshot whenever the log is larger than it should be, and cuts the entries that it covers. The newest entries stay, up to half
/// of the size limit, so that a follower that lags a little still finds its entries. Ends with openraft.
///
/// A follower that is sent a snapshot needs the entries written meanwhile: the longer the transfer takes, the more entries have to stay.
pub(in crate::raft) async fn run(
    raft: Raft,
    log: Log,
    catalogue: Arc<Catalogue>,
    snapshots: Arc<Snapshots>,
    blocking: Blocking,
    compaction: Compaction,
    floor: Floor,
) {
    let metrics = raft.metrics();
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let (held, bytes) = (log.indexes(), log.bytes());
        let snapshot_bytes = snapshots.current().map_or(0, |current| current.bytes);
        if is_oversized(&snapshots, &catalogue, blocking).await && raft.trigger().snapshot().await.is_err() {
            return;
        }
        let bound = compaction.bytes.max(SNAPSHOT_FACTOR * snapshot_bytes);
        if bytes <= bound || held.is_empty() {
            continue;
        }
        // The log cannot be cut before rows that the catalogue's store has not written yet. The store counts the bytes of these
        // rows, not those of the files, so it may not flush in time by itself.
        if bytes > 2 * bound {
            let catalogue = catalogue.clone();
            if let Err(error) = blocking.run(move || catalogue.flush()).await {
                tracing::warn!(%error, "the log grows: the catalogue's store does not take what it covers");
            }
        }
        let (applied, snapshot, purged) = {
            let metrics = metrics.borrow_watched();
            let next = |id: Option<u64>| id.map_or(0, |index| index + 1);
            (
                next(metrics.last_applied.map(|id| id.index)),
                next(metrics.snapshot.map(|id| id.index)),
                next(metrics.purged.map(|id| id.index)),
            )
        };
        let entry_bytes = bytes.div_ceil(held.end - held.start);
        // Entries that openraft has purged may still wait for the catalogue's store. Another snapshot would not help them.
        let unpurged = held.end.saturating_sub(purged) * entry_bytes;
        if unpurged <= bound {
            continue;
        }
        let keep = (bound / 2 / entry_bytes).min(compaction.keep);
        let cut = snapshot.min(held.end.saturating_sub(keep));
        let done = if cut > purged {
            let scheduled = raft.trigger().purge_log(cut - 1).await;
            if unpurged > OVERDUE_FACTOR * bound {
                floor.0.store(cut, Ordering::Relaxed);
            }
            scheduled
        } else if applied.saturating_sub(snapshot) > keep / 2 {
            demand_snapshot(&raft, &snapshots).await
        } else {
            Ok(())
        };
        if done.is_err() {
            return;
        }
    }
}

/// Asks for a snapshot, even if another node is installing the current one.
async fn demand_snapshot(raft: &Raft, snapshots: &Snapshots) -> Result<(), Fatal<Types>> {
    snapshots.hold().demand();
    raft.trigger().snapshot().await
}

/// Whether most rows of the snapshot have been removed since. On a quiet cluster, nothing else would replace it.
async fn is_oversized(snapshots: &Snapshots, catalogue: &Arc<Catalogue>, blocking: Blocking) -> bool {
    let older = snapshots.current().filter(|current| current.meta.at < catalogue.applied().at);
    let Some(excess) = older.and_then(|older| older.bytes.checked_sub(SMALL_SNAPSHOT_BYTES)) else {
        return false;
    };
    let catalogue = catalogue.clone();
    blocking.run(move || catalogue.row_bytes()).await.is_some_and(|bytes| 2 * bytes < excess)
}
