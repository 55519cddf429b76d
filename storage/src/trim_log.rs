//! Gives back the closed segments of the log on a disk that is nearly full.
//!
//! Small files are in the log as well as in extents, and the log grows by whole segments, also into the reserve. It usually shrinks only
//! after further writes. Once those are refused, deleting files might never make up for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use gossamer_world::Blocking;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::log::Log;
use crate::open::Storage;
use crate::scrub::Cut;
use crate::snapshot::Snapshots;

/// How often the room is checked while the log has closed segments.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The log is trimmed when the room is less than this many segments: small files that fill one segment take twice its size.
const MIN_ROOM_SEGMENTS: u64 = 2;
/// After this long, refusals no longer count on the space of a segment: a follower or a failing snapshot may hold it for any time.
const TRIM_PATIENCE: Duration = Duration::from_secs(15);

/// The space that the log can give back.
pub(crate) struct LogSurplus {
    log: Log,
    snapshots: Arc<Snapshots>,
    /// Bytes that were being trimmed at the last check. They may have left the log, and not yet show as free.
    trimming_bytes: AtomicU64,
    is_overdue: AtomicBool,
}

/// The closed segments of the log.
struct Closed {
    first_sequence: u64,
    last_index: u64,
    bytes: u64,
}

impl LogSurplus {
    /// Returns the bytes that a disk with this free space and room is about to get back.
    pub(crate) fn coming(&self, free: u64, room: u64) -> u64 {
        if self.is_overdue.load(Ordering::Relaxed) {
            return 0;
        }
        self.due(free, room)
            .map_or_else(|| self.trimming_bytes.load(Ordering::Relaxed), |closed| closed.bytes)
    }

    /// Returns the closed segments if their space is needed, and if the snapshot that replaces them is worth it and fits.
    fn due(&self, free: u64, room: u64) -> Option<Closed> {
        let (segments, snapshot_bytes) =
            (self.log.closed(), self.snapshots.current().map_or(0, |current| current.bytes));
        let count = segments.len() as u64;
        let segment_bytes = self.log.bytes() / (count + 1);
        let closed = Closed {
            first_sequence: segments.first()?.sequence(),
            last_index: segments.iter().filter_map(|segment| segment.last_index()).max()?,
            bytes: count * segment_bytes,
        };
        (room < MIN_ROOM_SEGMENTS * segment_bytes && snapshot_bytes < closed.bytes.min(free / 2))
            .then_some(closed)
    }
}

/// Runs until shutdown.
pub async fn run(storage: Storage, blocking: Blocking, cut: Arc<dyn Cut>, shutdown: CancellationToken) {
    tokio::select! {
        () = shutdown.cancelled() => {}
        () = trim(storage, blocking, &*cut) => {}
    }
}

async fn trim(storage: Storage, blocking: Blocking, cut: &dyn Cut) {
    let Storage { log, snapshots, chunks, catalogue, .. } = storage;
    let surplus = Arc::new(LogSurplus { log, snapshots, trimming_bytes: 0.into(), is_overdue: false.into() });
    chunks.space.count_on(&surplus);
    let (mut flushed, mut began) = (None, None);
    loop {
        sleep(CHECK_INTERVAL).await;
        let (asked, chunks) = (Arc::clone(&surplus), Arc::clone(&chunks));
        let due = match surplus.log.closed().is_empty() {
            true => None,
            false => {
                blocking
                    .run(move || asked.due(chunks.space.folder_space().ok()?.free, chunks.space.room().ok()?))
                    .await
            }
        };
        let first = due.as_ref().map(|closed| closed.first_sequence);
        began = began
            .filter(|(sequence, _)| Some(*sequence) == first)
            .or_else(|| first.zip(Some(Instant::now())));
        surplus
            .is_overdue
            .store(began.is_some_and(|(_, at)| at.elapsed() > TRIM_PATIENCE), Ordering::Relaxed);
        surplus.trimming_bytes.store(due.as_ref().map_or(0, |closed| closed.bytes), Ordering::Relaxed);
        let Some(Closed { last_index, .. }) = due else { continue };
        // The log keeps the entries whose rows the catalogue's store has not written yet.
        let applied = catalogue.applied().at.map(|at| at.index);
        if flushed < Some(last_index) && Some(last_index) <= applied {
            let catalogue = Arc::clone(&catalogue);
            match blocking.run(move || catalogue.flush()).await {
                Ok(()) => flushed = applied,
                Err(error) => tracing::warn!(%error, "the log cannot be trimmed"),
            }
        }
        cut.towards(last_index).await;
    }
}
