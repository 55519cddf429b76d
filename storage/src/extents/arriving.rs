//! Chunks that other nodes forward without being asked. A node that lacks chunks waits for these before it fetches anything.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use gossamer_records::hash::Hash;
use gossamer_records::limits::FORWARD_QUIET;
use gossamer_world::Blocking;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::{ChunkError, Chunks, locked};

/// If no chunk arrives for this long, none is being forwarded.
const ARRIVAL_WAIT: Duration = Duration::from_millis(10);
/// Up to this many missing chunks are looked up whenever a chunk arrives.
const MAX_EAGER_LOOKUPS: usize = 32;
/// Interval between look-ups of the missing chunks. If only a few are missing, an arriving chunk ends the wait early.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Tracks chunks that arrive without having been requested.
#[derive(Default)]
pub struct ArrivalTracker {
    last: Mutex<Option<Instant>>,
    came: Notify,
}

impl ArrivalTracker {
    /// Notes that a chunk begins to arrive.
    pub fn note(&self) {
        *locked(&self.last) = Some(Instant::now());
    }

    /// Notes that a chunk was stored.
    pub fn came(&self) {
        self.came.notify_waiters();
    }

    /// Returns how long to wait for the next chunk.
    fn wait_limit(&self) -> Duration {
        let is_forwarding = locked(&self.last).is_some_and(|last| last.elapsed() < FORWARD_QUIET);
        if is_forwarding { FORWARD_QUIET } else { ARRIVAL_WAIT }
    }
}

impl Chunks {
    /// Returns the tracker of chunks that other nodes are forwarding.
    pub fn arriving(&self) -> &ArrivalTracker {
        &self.arriving
    }

    /// Returns the chunks of `missing` that other nodes do not forward. Waits as long as chunks keep arriving.
    pub async fn await_arriving(
        self: &Arc<Self>,
        blocking: Blocking,
        mut missing: Vec<Hash>,
    ) -> Result<Vec<Hash>, ChunkError> {
        let mut progress = Instant::now();
        while !missing.is_empty() && progress.elapsed() < self.arriving.wait_limit() {
            let mut came = std::pin::pin!(self.arriving.came.notified());
            // From here on, no arrival is missed.
            came.as_mut().enable();
            let (chunks, before) = (Arc::clone(self), missing.len());
            missing = blocking.run(move || chunks.absent(missing)).await?;
            if missing.len() < before {
                progress = Instant::now();
            }
            if missing.len() > MAX_EAGER_LOOKUPS {
                tokio::time::sleep(POLL_INTERVAL).await;
            } else if !missing.is_empty() {
                let _ = timeout(self.arriving.wait_limit().min(POLL_INTERVAL), came).await;
            }
        }
        Ok(missing)
    }

    fn absent(&self, mut hashes: Vec<Hash>) -> Result<Vec<Hash>, ChunkError> {
        let mut failed = None;
        hashes.retain(|hash| match self.has(hash) {
            Ok(has) => !has,
            Err(error) => {
                failed = Some(error);
                true
            }
        });
        failed.map_or(Ok(hashes), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::extents::tests::{Fixture, chunk, put};

    /// While chunks are being forwarded, a node waits for those that it lacks until none has come for a while. Otherwise it hardly waits.
    #[tokio::test(start_paused = true)]
    async fn waits_while_chunks_come() {
        let fixture = Fixture::new();
        let chunks = fixture.open();
        let hashes: Vec<Hash> = (0..3).map(|seed| chunk(seed, 100).0).collect();
        let began = Instant::now();
        let forward = async {
            for seed in 0..2 {
                chunks.arriving().note();
                tokio::time::sleep(Duration::from_millis(150)).await;
                put(&chunks, seed, 100);
                chunks.arriving().came();
            }
        };
        let (rest, ()) = tokio::join!(chunks.await_arriving(Blocking::Inline, hashes.clone()), forward);
        assert_eq!(rest.unwrap(), hashes[2..]);
        assert!((300..550).contains(&began.elapsed().as_millis()), "{:?}", began.elapsed());

        tokio::time::sleep(FORWARD_QUIET).await;
        let began = Instant::now();
        assert_eq!(chunks.await_arriving(Blocking::Inline, hashes).await.unwrap().len(), 1);
        assert!(began.elapsed() < FORWARD_QUIET / 4, "{:?}", began.elapsed());
    }
}
