//! The node's folder: its id, the counters that it may use, and its entries, in a file of lines.
//!
//! ```text
//! lock      held while a process uses the folder
//! log       lines of a checksum (CRC-32, 8 hexadecimal digits), a space, and JSON
//! log.new   the next log while it is written
//! ```
//!
//! The first line of the log names the node and the first counter of its next run. One line for each saved entry follows, and the greatest
//! entry of a key counts. At each start, and when most lines are outdated, the log is rewritten.
//!
//! # Invariants
//! - No counter is used twice: before a run begins, the counters of the next one are durably reserved.
//! - Entries are on disk once [`Log::save`] returns. Concurrent saves share one sync.
//! - After a failed sync, nothing more is written.
//!
//! # What it does not guarantee
//! - That all entries are there after damage: those of damaged lines come back from other nodes. If the first line is damaged, the
//!   node gets another id.

mod file;

use std::io;
use std::path::{Path, PathBuf};

use gossamer_world::files::is_full;
use gossamer_world::{Blocking, World};
use tokio::sync::{mpsc, oneshot};

use crate::entry::Entry;
use crate::id::NodeId;
use crate::member::Entries;
use file::LogFile;

/// The version of the log that this program writes and reads.
const FORMAT: u32 = 1;
/// Maximum number of saves that share one sync, and of those that wait for the next one.
const MAX_BATCH_SAVES: usize = 1024;

/// Why a folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process uses the folder.
    #[error("{0} is in use by another process")]
    Locked(PathBuf),
    /// The log was written by a newer program.
    #[error("{0} has format {1}, this program reads up to {FORMAT}; use a newer gossamer")]
    Newer(PathBuf, u32),
    /// An I/O operation failed.
    #[error("{0}: {1}")]
    Io(PathBuf, io::Error),
}

/// Why entries are not saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaveError {
    /// There is no space now.
    #[error("the disk is full")]
    Full,
    /// The disk failed, now or earlier. This lasts until the next start.
    #[error("the disk has failed")]
    Failed,
}

/// An opened folder: its content, and the log for further entries.
pub struct OpenedFolder {
    /// Saves further entries.
    pub log: Log,
    /// The node's id, a new one for a new folder.
    pub node: NodeId,
    /// The first counter that this run may use.
    pub counter: u64,
    /// The saved entries, with their current age.
    pub entries: Vec<Entry>,
}

/// Saves entries. Clones share one log; when the last one is dropped, the folder is free.
#[derive(Clone)]
pub struct Log(mpsc::Sender<Save>);

struct Save {
    entries: Entries,
    done: oneshot::Sender<Result<(), SaveError>>,
}

impl Log {
    /// Opens the folder or creates it.
    pub async fn open(world: &World, dir: &Path) -> Result<OpenedFolder, OpenError> {
        let (in_world, in_dir) = (world.clone(), dir.to_owned());
        let (log_file, counter) = world.blocking.run(move || LogFile::open(in_world, in_dir)).await?;
        let (node, entries) = (log_file.node(), log_file.entries());
        let (log, saves) = mpsc::channel(MAX_BATCH_SAVES);
        tokio::spawn(write(log_file, saves, world.blocking));
        Ok(OpenedFolder { log: Log(log), node, counter, entries })
    }

    /// Returns once these entries, and those of all earlier calls, are on disk.
    pub async fn save(&self, entries: Entries) -> Result<(), SaveError> {
        let (done, saved) = oneshot::channel();
        self.0.send(Save { entries, done }).await.map_err(|_| SaveError::Failed)?;
        saved.await.map_err(|_| SaveError::Failed)?
    }
}

/// Writes pending saves in batches until the log is dropped or the disk fails.
async fn write(mut log_file: LogFile, mut saves: mpsc::Receiver<Save>, blocking: Blocking) {
    let mut batch = Vec::new();
    while saves.recv_many(&mut batch, MAX_BATCH_SAVES).await > 0 {
        let taken = std::mem::take(&mut batch);
        let saving = move || {
            let saved = log_file.save(taken.iter().flat_map(|save| save.entries.iter()));
            (log_file, taken, saved)
        };
        let (back, taken, saved) = blocking.run(saving).await;
        log_file = back;
        let result = match &saved {
            Ok(()) => Ok(()),
            Err(error) if is_full(error) => Err(SaveError::Full),
            Err(_) => Err(SaveError::Failed),
        };
        for save in taken {
            // The caller may have stopped waiting.
            let _ = save.done.send(result);
        }
        if let (Err(SaveError::Failed), Err(error)) = (result, saved) {
            tracing::error!(
                "{}: {error}; nothing more is saved until the next start",
                log_file.dir.display()
            );
            return;
        }
    }
}
