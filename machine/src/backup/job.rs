//! The part of a backup job that only its machine knows: the file `backup-jobs/NAME` in the data folder.

use std::num::NonZeroU64;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};
use std::{fs, io};

use gossamer_backup::format::{FOLDERS, Owner};
use gossamer_backup::target::Location;
use gossamer_backup::{Key, Retention};
use gossamer_proto::backup::{ID_BYTES, is_name};
use serde::{Deserialize, Serialize};

use crate::{Error, credentials};

const FOLDER: &str = "backup-jobs";

/// Where a job writes to, and how.
#[derive(Clone, Serialize, Deserialize)]
pub struct Job {
    /// As the cluster knows it.
    pub id: [u8; ID_BYTES],
    /// The target.
    pub location: Location,
    /// Its key.
    pub key: Key,
    /// Which backups stay.
    pub retention: Retention,
    /// The limit for writing to the target.
    pub bytes_per_second: Option<NonZeroU64>,
}

impl Job {
    /// Reads the job with this name in a data folder, if there is one.
    pub fn read(dir: &Path, name: &str) -> Result<Option<Job>, Error> {
        if !is_name(name) {
            return Ok(None);
        }
        let path = dir.join(FOLDER).join(name);
        // The parser's own message might quote a secret.
        let parse =
            |file: Vec<u8>| serde_json::from_slice(&file).map_err(|_| io::Error::other("it is damaged"));
        match fs::read(&path).and_then(parse) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => read.map(Some).map_err(|error| Error::File(path, error)),
        }
    }

    /// Saves the job durably. Its file and the target's folders go to the owner of the data folder, because root adds jobs for the service.
    pub fn write(&self, dir: &Path, name: &str) -> Result<(), Error> {
        let folder = dir.join(FOLDER);
        let write = || {
            fs::create_dir_all(&folder)?;
            credentials::replace(&folder, name, &serde_json::to_vec_pretty(self)?)?;
            fs::File::open(dir)?.sync_all()?;
            let owner = fs::metadata(dir)?;
            let hand_over = |path: &Path| lchown(path, Some(owner.uid()), None);
            if let Location::Folder(root) = &self.location {
                // Some disks have no owners. If it matters, the first run says so.
                FOLDERS.iter().chain([&Owner::FILE]).for_each(|name| drop(hand_over(&root.join(name))));
            }
            hand_over(&folder.join(name)).and_then(|()| hand_over(&folder))
        };
        write().map_err(|error| Error::File(folder.join(name), error))
    }

    /// Removes the file of a job, unless another job has its name by now.
    pub(super) fn forget(dir: &Path, name: &str, id: &[u8]) -> Result<(), Error> {
        let path = dir.join(FOLDER).join(name);
        match Job::read(dir, name)? {
            Some(job) if job.id == id => fs::remove_file(&path).map_err(|error| Error::File(path, error)),
            _ => Ok(()),
        }
    }

    pub(super) fn spool(dir: &Path, name: &str) -> PathBuf {
        dir.join(FOLDER).join(format!("{name}.spool"))
    }
}
