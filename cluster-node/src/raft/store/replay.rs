//! Restores from the log what the catalogue's store lost in a kill.

use futures_util::TryStreamExt;
use openraft::RaftLogReader;
use openraft::storage::RaftStateMachine;

use super::log_store::LogStore;
use super::state_machine::StateMachine;
use crate::raft::convert;

impl StateMachine {
    /// Applies the entries of the current snapshot that the catalogue lacks, if the log has all of them. Otherwise openraft replaces all
    /// rows by those of the snapshot, which takes longer the more files there are. openraft still does so if anything fails here.
    pub(in crate::raft) async fn replay(&mut self, mut log: LogStore) {
        let snapshot = self.snapshots.current().and_then(|current| current.meta.at);
        let (Some(applied), Some(snapshot)) = (self.catalogue.applied().at, snapshot) else { return };
        let missing = applied.index + 1..snapshot.index + 1;
        if applied >= snapshot || log.held(missing.clone()) != missing {
            return;
        }
        // A log that contains the snapshot's last entry agrees with the leader's on everything before it. Any other log may end in entries
        // that were never committed.
        let last = log.try_get_log_entries(snapshot.index..=snapshot.index).await;
        if !last.is_ok_and(|last| last.iter().any(|entry| convert::to_position(entry.log_id) == snapshot)) {
            return;
        }
        tracing::info!(
            entries = missing.end - missing.start,
            "the catalogue is brought up to the snapshot from the log"
        );
        let entries = log.entries_stream(missing).await;
        if let Err(error) = self.apply(entries.map_ok(|entry| (entry, None))).await {
            tracing::warn!(%error, "the log does not give it: the snapshot does");
        }
    }
}
