//! Scrubbing: a node slowly reads everything that it stores, and repairs damage.
//!
//! # Layout
//! - [`pass`]: one pass over everything; [`disks`]: its chunks; [`pace`]: its speed; [`mark`]: its progress, kept across restarts
//! - [`repair`]: removes damaged log segments; other damage is repaired where it is found
//! - [`progress`]: progress and findings, for reports
//!
//! # Invariants
//! - Scrubbing works in small steps, each followed by a pause that keeps the rate of its disk. Other reads and writes never wait for more
//!   than one chunk to be read.
//! - Between two passes, no chunk disk is touched.
//! - Data is replaced only by data that is known to be good: chunks come from other nodes and match their hash, a snapshot is
//!   built from rows that match their digest, and a log segment is removed only once a snapshot covers it.
//!
//! # What it does not guarantee
//! - The log segment being written, the vote and the identity are checked only at the next start.

mod disks;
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
use parking_lot::Mutex;
use tokio::sync::RwLock;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::catalogue::Catalogue;
use super::extents::Chunks;
use super::log::Log;
use super::repair::Source;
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
    /// Gives the chunks with which parity is compared.
    pub others: Option<Arc<dyn Source>>,
    /// Receives progress and findings.
    pub progress: Arc<Progress>,
    /// Held during each step, so that the last step ends before [`run`] returns, and so before the files are closed. Only steps on
    /// extents share it.
    pub stepping: Arc<RwLock<()>>,
}

/// Scrubs until shutdown. Ends early if the catalogue is damaged: see [`Progress::failed`].
pub async fn run(scrub: Scrub, shutdown: CancellationToken) {
    let mark = scrub.blocking(|scrub| Mark::read(&scrub.world, &scrub.dir)).await;
    scrub.progress.note(&mark);
    let mark = Mutex::new(mark);
    let why = tokio::select! {
        () = shutdown.cancelled() => None,
        why = scrub.run_passes(&mark) => Some(why),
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
        self.run_step(self.stepping.clone().write_owned().await, call).await
    }

    async fn blocking_in_parallel<T: Send + 'static>(
        &self,
        call: impl FnOnce(Scrub) -> T + Send + 'static,
    ) -> T {
        self.run_step(self.stepping.clone().read_owned().await, call).await
    }

    async fn run_step<T: Send + 'static>(
        &self,
        step: impl Send + 'static,
        call: impl FnOnce(Scrub) -> T + Send + 'static,
    ) -> T {
        let scrub = self.clone();
        let call = move || {
            let done = call(scrub);
            drop(step);
            done
        };
        self.world.blocking.run(call).await
    }

    /// Returns the bytes per second that may be read from each disk.
    fn rate(&self) -> u64 {
        self.catalogue.setting(Setting::ScrubRate)
    }

    /// Runs one pass after the other. Returns only if the node must stop, with the reason.
    async fn run_passes(&self, mark: &Mutex<Mark>) -> String {
        let is_due =
            || mark.lock().is_due(self.world.clock.unix_ms(), self.catalogue.setting(Setting::ScrubEvery));
        loop {
            if mark.lock().at.is_none() {
                while !is_due() {
                    sleep(POLL_INTERVAL).await;
                }
                mark.lock().begin(self.world.clock.unix_ms());
                self.save_progress(mark).await;
            }
            match pass::pass(self, mark).await {
                Ok(()) => {
                    mark.lock().finish(self.world.clock.unix_ms());
                    self.save_progress(mark).await;
                    let Standing { begun_ms, finished_ms, .. } = self.progress.standing();
                    let took = Duration::from_millis(finished_ms.saturating_sub(begun_ms));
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
    async fn save_progress(&self, mark: &Mutex<Mark>) {
        let mark = mark.lock().clone();
        self.progress.note(&mark);
        let kept = self.blocking(move |scrub| mark.write(&scrub.world, &scrub.dir)).await;
        if let Err(error) = kept {
            tracing::warn!(%error, "how far the scrub is could not be kept");
        }
    }
}
