//! The file `backup-jobs/NAME.lock`. A run relies on packs that no manifest lists yet, so nothing may prune beside it.

use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;
use std::time::{Duration, Instant};

use gossamer_world::World;
use tokio::time::sleep;

use super::job::FOLDER;
use crate::Error;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The sole right to change the target of a job. It ends when it is dropped, or with its process.
pub struct JobLock {
    _file: File,
}

impl JobLock {
    /// Returns `None` if another run or pruning still has the lock after `patience`.
    pub async fn acquire(dir: &Path, name: &str, patience: Duration) -> Result<Option<JobLock>, Error> {
        let (path, began) = (dir.join(FOLDER).join(format!("{name}.lock")), Instant::now());
        loop {
            let (dir, file) = (dir.to_owned(), path.clone());
            let taken = World::real().blocking.run(move || JobLock::try_acquire(&dir, &file)).await;
            match taken.map_err(|error| Error::File(path.clone(), error))? {
                None if began.elapsed() < patience => sleep(POLL_INTERVAL).await,
                taken => return Ok(taken),
            }
        }
    }

    fn try_acquire(dir: &Path, path: &Path) -> io::Result<Option<JobLock>> {
        let file = match File::create_new(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                File::options().write(true).open(path)?
            }
            created => {
                // Root prunes for the service.
                let file = created?;
                fchown(&file, Some(fs::metadata(dir)?.uid()), None)?;
                file
            }
        };
        match file.try_lock() {
            Ok(()) => Ok(Some(JobLock { _file: file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}
