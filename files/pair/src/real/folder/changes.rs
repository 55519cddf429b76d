//! Passes on what the system reports about a folder. A task of its own listens, so that the engine may stop waiting at any moment.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use gossamer_sync::watch::FolderWatcher;
use gossamer_sync::{Exclude, Seen};
use tokio::sync::{Mutex, mpsc, watch};
use tokio_util::task::AbortOnDropHandle;

use crate::{Name, Touched};

/// Reports that wait for the engine. Further changes wait in the system, which says so if it has to drop some.
const MAX_WAITING_REPORTS: usize = 16;
/// The pause before listening begins anew, so that a storm of changes does not cause one walk after the other.
const RESTART_DELAY: Duration = Duration::from_secs(1);
/// How often everything is walked if the system reports nothing.
const POLL_INTERVAL: Duration = Duration::from_secs(30);

pub(super) struct Changes {
    reports: Mutex<mpsc::Receiver<Touched>>,
    /// The patterns of this laptop.
    own_patterns: Vec<String>,
    exclude: watch::Sender<Exclude>,
    _listener: AbortOnDropHandle<()>,
}

struct Listener {
    root: PathBuf,
    exclude: watch::Receiver<Exclude>,
    reports: mpsc::Sender<Touched>,
}

impl Changes {
    /// Every later change is reported. The error says why that will be late.
    pub(super) async fn begin(root: &Path, own: &[String], shared: &[String]) -> (Changes, io::Result<()>) {
        let (reports, received) = mpsc::channel(MAX_WAITING_REPORTS);
        let (exclude, followed) = watch::channel(combine_patterns(own, shared));
        let mut listener = Listener { root: root.to_owned(), exclude: followed, reports };
        let (watcher, listening) = match listener.watch().await {
            Ok(watcher) => (Some(watcher), Ok(())),
            Err(error) => (None, Err(error)),
        };
        let _listener = AbortOnDropHandle::new(tokio::spawn(listener.run(watcher)));
        (Changes { reports: Mutex::new(received), own_patterns: own.to_vec(), exclude, _listener }, listening)
    }

    /// Listens anew, with these patterns of the ignore file.
    pub(super) fn set_shared_patterns(&self, shared: &[String]) {
        self.exclude.send_replace(combine_patterns(&self.own_patterns, shared));
    }

    pub(super) async fn next(&self) -> Touched {
        match self.reports.lock().await.recv().await {
            Some(touched) => touched,
            None => std::future::pending().await,
        }
    }
}

/// Without patterns, more folders are watched than need be.
fn combine_patterns(own: &[String], shared: &[String]) -> Exclude {
    Exclude::of_saved(&[own, shared].concat()).unwrap_or_default()
}

impl Listener {
    async fn watch(&mut self) -> io::Result<FolderWatcher> {
        let exclude = self.exclude.borrow_and_update().clone();
        FolderWatcher::new(&self.root, exclude, Seen::default()).await
    }

    async fn run(mut self, mut watcher: Option<FolderWatcher>) {
        loop {
            let pause = match watcher.take() {
                Some(watcher) => {
                    let mut exclude = self.exclude.clone();
                    tokio::select! {
                        () = self.pass_on(watcher) => {}
                        _ = exclude.changed() => {}
                    }
                    RESTART_DELAY
                }
                None => POLL_INTERVAL,
            };
            tokio::time::sleep(pause).await;
            // Listening begins before the walk, so nothing is missed in between.
            watcher = self.watch().await.ok();
            if self.reports.send(Touched::Everything).await.is_err() {
                return;
            }
        }
    }

    /// Returns when changes may have been missed.
    async fn pass_on(&self, mut watcher: FolderWatcher) {
        while let Ok(changes) = watcher.next().await
            && !changes.is_incomplete
        {
            let names = changes.paths.keys().filter_map(|path| Name::parse(path).ok()).collect();
            if self.reports.send(Touched::Names(names)).await.is_err() {
                return;
            }
        }
    }
}
