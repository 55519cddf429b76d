//! Scrubbing: a node slowly reads everything that it stores, and repairs damage.
//!
//! # Layout
//! - [`pass`]: one pass over everything; [`pace`]: its speed; [`mark`]: its progress, kept across restarts
//! - [`repair`]: removes damaged log segments; other damage is repaired where it is found
//! - [`progress`]: progress and findings, for reports
//!
//! # Invariants
//! - Scrubbing works in small steps, each followed by a pause that keeps the rate. Other reads and writes never wait for more
//!   than one chunk to be read.
//! - Data is replaced only by data that is known to be good: chunks come from other nodes and match their hash, a snapshot is
//!   built from rows that match their digest, and a log segment is removed only once a snapshot covers it.
//!
//! # What it does not guarantee
//! - The log segment being written, the vote and the identity are checked only at the next start.

mod mark;
mod pace;
mod pass;
mod progress;
mod repair;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use gossamer_records::setting::Setting;
use gossamer_world::World;
use gossamer_world::network::BoxFuture;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::catalogue::Catalogue;
use super::extents::Chunks;
use super::log::Log;
use super::snapshot::Snapshots;
use mark::Mark;
use pass::Interruption;
pub use progress::{Progress, Standing};

/// How often scrubbing checks whether a pass is due.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Pause before an interrupted pass is continued.
const RETRY_DELAY: Duration = Duration::from_secs(60);
/// How often the progress is saved.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);

/// Shortens the log.
pub trait Cut: Send + Sync + 'static {
    /// Takes the next step that makes entries up to `index` unnecessary: a snapshot or the purge. Called until they are gone.
    fn towards(&self, index: u64) -> BoxFuture<'_, ()>;
}

/// What scrubbing checks, and what it needs for that. Cheap to clone.
#[derive(Clone)]
pub struct Scrub {
    /// Clock, files and threads.
    pub world: World,
    /// The data folder.
    pub dir: PathBuf,
    /// The catalogue, which is compared with its digest. It also contains the settings for interval and speed.
    pub catalogue: Arc<Catalogue>,
    /// The chunks, which are compared with their hashes.
    pub chunks: Arc<Chunks>,
    /// The snapshots, which are compared with their checksum.
    pub snapshots: Arc<Snapshots>,
    /// The log, whose records are compared with their checksums.
    pub log: Log,
    /// Shortens the log to get rid of a damaged segment.
    pub cut: Arc<dyn Cut>,
    /// Receives progress and findings.
    pub progress: Arc<Progress>,
    /// Held during each step, so that the last step ends before [`run`] returns, and so before the files are closed.
    pub stepping: Arc<Mutex<()>>,
}

/// Scrubs until shutdown. Ends early if the catalogue is damaged: see [`Progress::failed`].
pub async fn run(scrub: Scrub, shutdown: CancellationToken) {
    let mut mark = scrub.blocking(|scrub| Mark::read(&scrub.world, &scrub.dir)).await;
    scrub.progress.note(&mark);
    let why = tokio::select! {
        () = shutdown.cancelled() => None,
        why = scrub.run_passes(&mut mark) => Some(why),
        () = repair::log(&scrub) => None,
        why = repair::snapshot(&scrub) => Some(why),
    };
    match why {
        Some(why) => scrub.progress.fail(why),
        // The next start continues from here.
        None => scrub.save_progress(&mark).await,
    }
}

impl Scrub {
    async fn blocking<T: Send + 'static>(&self, call: impl FnOnce(Scrub) -> T + Send + 'static) -> T {
        let (scrub, step) = (self.clone(), self.stepping.clone().lock_owned().await);
        let call = move || {
            let done = call(scrub);
            drop(step);
            done
        };
        self.world.blocking.run(call).await
    }

    fn every_ms(&self) -> u64 {
        self.catalogue.setting(Setting::ScrubEvery)
    }

    /// Runs one pass after the other. Returns only if the node must stop, with the reason.
    async fn run_passes(&self, mark: &mut Mark) -> String {
        loop {
            while mark.at.is_none() && !mark.is_due(self.world.clock.unix_ms(), self.every_ms()) {
                sleep(POLL_INTERVAL).await;
            }
            if mark.at.is_none() {
                mark.begin(self.world.clock.unix_ms());
                self.save_progress(mark).await;
            }
            match pass::pass(self, mark).await {
                Ok(()) => {
                    mark.finish(self.world.clock.unix_ms());
                    self.save_progress(mark).await;
                    let took = Duration::from_millis(mark.finished_ms.saturating_sub(mark.begun_ms));
                    tracing::debug!(?took, "everything was read again");
                }
                Err(Interruption::Damaged(why)) => return why,
                Err(Interruption::Later(why)) => {
                    tracing::warn!(why, "scrubbing pauses");
                    sleep(RETRY_DELAY).await;
                }
            }
        }
    }

    /// Saves the progress. If that fails, the next start begins a new pass, which only costs time.
    async fn save_progress(&self, mark: &Mark) {
        self.progress.note(mark);
        let mark = *mark;
        let kept = self.blocking(move |scrub| mark.write(&scrub.world, &scrub.dir)).await;
        if let Err(error) = kept {
            tracing::warn!(%error, "how far the scrub is could not be kept");
        }
    }

    /// Saves the progress if that was not done recently.
    async fn save_progress_if_due(&self, mark: &Mark, kept: &mut Instant) {
        if kept.elapsed() >= SAVE_INTERVAL {
            *kept = Instant::now();
            self.save_progress(mark).await;
        }
    }
}
