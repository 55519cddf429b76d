//! Frees chunks after a Collect. Works in the background and in small steps, because an fdatasync is slow while a large file is unlinked.

use std::sync::Arc;
use std::time::Duration;

use gossamer_records::limits::EXTENT_BYTES;
use tokio_util::sync::CancellationToken;

use super::extents::{ChunkError, Chunks};

/// Number of chunks examined in one step, during which the index is locked.
const STEP_CHUNKS: usize = 1024;
/// Number of bytes unlinked in one step.
const UNLINK_BYTES: u64 = EXTENT_BYTES;
/// Pause between steps, in which other tasks can write and sync.
const STEP_PAUSE: Duration = Duration::from_millis(50);

/// Frees the chunks that the applied Collects allow to be freed, and compacts extents that are half empty. Runs until shutdown.
pub async fn run(world: gossamer_world::World, chunks: Arc<Chunks>, shutdown: CancellationToken) {
    loop {
        tokio::select! {
            () = shutdown.cancelled() => return,
            () = chunks.collect_due().notified() => {}
        }
        tracing::info!(number = chunks.collect_number(), "freeing chunks that are unused since this collect");
        tokio::select! {
            () = shutdown.cancelled() => return,
            result = sweep(&world, &chunks, STEP_PAUSE) => if let Err(error) = result {
                // This is tried again after the next Collect.
                tracing::warn!(%error, "freeing chunks stopped early");
            },
        }
    }
}

/// Runs one round: free, unlink, compact, unlink, with a pause after each unlinking step.
pub(super) async fn sweep(
    world: &gossamer_world::World,
    chunks: &Arc<Chunks>,
    pause: Duration,
) -> Result<(), ChunkError> {
    let mut after = None;
    loop {
        let step = Arc::clone(chunks);
        after = world.blocking.run(move || step.free_some(after, STEP_CHUNKS)).await?;
        if after.is_none() {
            break;
        }
        tokio::task::yield_now().await;
    }
    unlink(world, chunks, pause).await?;
    loop {
        let step = Arc::clone(chunks);
        if !world.blocking.run(move || step.compact_one()).await? {
            return Ok(());
        }
        unlink(world, chunks, pause).await?;
    }
}

async fn unlink(
    world: &gossamer_world::World,
    chunks: &Arc<Chunks>,
    pause: Duration,
) -> Result<(), ChunkError> {
    loop {
        let step = Arc::clone(chunks);
        if world.blocking.run(move || step.unlink_some(UNLINK_BYTES)).await? == 0 {
            return Ok(());
        }
        tokio::time::sleep(pause).await;
    }
}
