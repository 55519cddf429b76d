//! Keeps the chunk store informed of how much space undo could give back, and has it judge how much of that is needed (ADR 64, 139).
//! Also tells it what mounts have reserved.

use std::sync::Arc;
use std::time::Duration;

use gossamer_records::{level, v1};
use gossamer_world::World;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::catalogue::Catalogue;
use super::extents::{ChunkError, Chunks, Filling, Reservations};

/// Time between two judgements. A refused write waits for two of them.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Unless a write waits, the pause after a measurement is this many times as long as it took.
const REST_FACTOR: u32 = 100;

/// Runs until shutdown.
pub async fn run(world: World, catalogue: Arc<Catalogue>, chunks: Arc<Chunks>, shutdown: CancellationToken) {
    chunks.undo.count_on_undo(&catalogue);
    let checks = async {
        let mut last = Measured { of: v1::Retained::default(), rests_until: Instant::now() };
        loop {
            let (catalogue, chunks) = (catalogue.clone(), chunks.clone());
            match world.blocking.run(move || check(&catalogue, &chunks, last)).await {
                Ok(measured) => last = measured,
                Err(error) => tracing::debug!(%error, "the space of undo was not judged"),
            }
            sleep(CHECK_INTERVAL).await;
        }
    };
    shutdown.run_until_cancelled(checks).await;
}

/// The last measurement.
#[derive(Clone, Copy)]
struct Measured {
    of: v1::Retained,
    rests_until: Instant,
}

fn check(catalogue: &Catalogue, chunks: &Chunks, mut last: Measured) -> Result<Measured, ChunkError> {
    let is_being_replaced = catalogue.access().is_none();
    if is_being_replaced || catalogue.level() < level::HISTORY {
        return Ok(last);
    }
    Reservations(&chunks.space).set(catalogue.mounts().sum_reserved_disk());
    let (retained, began) = (catalogue.retained(), Instant::now());
    let old = [retained.undo, retained.snapshots, retained.versions].into_iter().flatten();
    chunks.space.reserve().reserve_for(catalogue.file_count() + old.map(|usage| usage.records).sum::<u64>());
    let is_due = retained != last.of && began >= last.rests_until && is_nearly_full(chunks)?;
    if is_due || chunks.undo.awaits_measurement(&retained) {
        chunks.undo.note_releasable(retained, catalogue.releasable(chunks)?.bytes());
        last = Measured { of: retained, rests_until: began + began.elapsed() * REST_FACTOR };
    }
    chunks.space.judge_shortfall()?;
    if catalogue.keep_gives_way() {
        Filling(&chunks.space).judge(catalogue.shortened_at())?;
    }
    Ok(last)
}

/// Holds well before `gossamer status` would warn of the disk, so that the warning can take undo into account.
fn is_nearly_full(chunks: &Chunks) -> Result<bool, ChunkError> {
    let space = chunks.space.measure()?;
    Ok(space.free < (space.total / 8).max(chunks.space.min_free().saturating_mul(3)))
}
