//! Stores small files that only the log has, because the disk was full when they were applied. The log is not cut before they are stored.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::raft::Handle;

/// How often the node checks whether there is room again.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl Handle {
    /// Stores such files as soon as there is room, and then cuts the log if that had to wait. Runs until shutdown, and writes
    /// nothing after it returns.
    pub async fn refill(self, shutdown: CancellationToken) {
        let (refill, store) = (&self.shared.refill, &self.shared.store);
        let mut waits = false;
        loop {
            let passed = refill.pass(&shutdown).await;
            if let Err(error) = &passed
                && !waits
            {
                // Logged once, not every second while the disk is full.
                tracing::warn!(%error, "small files that only the log has wait for room");
            }
            waits = passed.is_err();
            if let Err(error) = store.cut().await {
                tracing::debug!(%error, "the log is not cut");
            }
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = tokio::time::sleep(CHECK_INTERVAL) => {}
            }
        }
    }
}
