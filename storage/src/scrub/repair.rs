//! Repairs that do not wait for the next pass. A damaged log segment is removed together with its entries, which are purged
//! once a snapshot covers them. A snapshot that another node could not use is checked.

use tokio::time::sleep;

use super::pace::Pace;
use super::pass::{self, Interruption};
use super::{POLL_INTERVAL, Scrub};

/// Damage in a closed segment of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Damage {
    pub(super) sequence: u64,
    /// The highest index in this segment and all earlier ones. None if there is no entry to purge; the segment is then
    /// removed with later ones.
    pub(super) upto: Option<u64>,
}

/// Waits for damaged segments, and gets them removed. Never ends.
pub(super) async fn log(scrub: &Scrub) {
    let mut damage = scrub.progress.damaged();
    loop {
        // The sender lives as long as `scrub`, which is borrowed here.
        let Ok(found) = damage.wait_for(Option::is_some).await.map(|found| *found) else {
            return std::future::pending().await;
        };
        let Some(Damage { sequence, upto }) = found else { continue };
        while scrub.log.closed().iter().any(|closed| closed.sequence() == sequence) {
            if let Some(index) = upto {
                scrub.cut.towards(index).await;
            }
            sleep(POLL_INTERVAL).await;
        }
        tracing::info!(sequence, "the log no longer needs its damaged segment");
        scrub.progress.note_segment_removed(sequence);
    }
}

/// Waits until the snapshot is suspected, and checks it at the speed of a pass. Ends only if the node must stop, and returns the reason.
pub(super) async fn snapshot(scrub: &Scrub) -> String {
    loop {
        scrub.snapshots.suspected().await;
        match pass::snapshot(scrub, &mut Pace::new()).await {
            Ok(()) => {}
            Err(Interruption::Damaged(why)) => return why,
            // A node that needs the snapshot will ask again, and the snapshot will then be suspected again.
            Err(Interruption::Later(why)) => tracing::warn!(why, "the snapshot could not be checked"),
        }
    }
}
