//! The part of a backup job that only its machine knows: the file `backup-jobs/NAME` in the data folder.
//!
//! # Invariants
//! - A key that was only ever printed outlives its job, in `backup-jobs/NAME.keys`. The print may be lost, and anybody with the token can
//!   end a job.

use std::num::NonZeroU64;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};
use std::{fs, io};

use gossamer_backup::format::{Owner, list_folders};
use gossamer_backup::target::Location;
use gossamer_backup::{Key, Policy, Retention, TimeOfDay};
use gossamer_proto::report::backup::{ID_BYTES, is_name};
use gossamer_proto::v1::BackupJob;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::{Error, credentials};

pub(super) const FOLDER: &str = "backup-jobs";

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
    /// When its runs begin.
    #[serde(default)]
    pub time: Option<TimeOfDay>,
    /// How many in a hundred packs are read back in a day.
    #[serde(default = "usual_read_back")]
    pub read_back_percent: u8,
    /// Whether the key was given or handed out as a file.
    #[serde(default)]
    pub is_key_saved: bool,
}

fn usual_read_back() -> u8 {
    Policy::USUAL.read_back_percent
}

impl Job {
    /// Reads the job with this name in a data folder, if there is one.
    pub fn read(dir: &Path, name: &str) -> Result<Option<Job>, Error> {
        if is_name(name) { read_file(dir.join(FOLDER).join(name)) } else { Ok(None) }
    }

    /// Reads all jobs in a data folder, with their names. It leaves out those whose file is damaged, as they do not run.
    pub(super) fn read_all(dir: &Path) -> Result<Vec<(String, Job)>, Error> {
        let folder = dir.join(FOLDER);
        let entries = match fs::read_dir(&folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            listed => listed.map_err(|error| Error::File(folder, error))?,
        };
        let names = entries.flatten().filter_map(|entry| entry.file_name().into_string().ok());
        Ok(names.filter_map(|name| Job::read(dir, &name).ok().flatten().map(|job| (name, job))).collect())
    }

    /// Returns the policy. Its interval is in the log, so that every machine knows when a backup is overdue.
    pub fn policy(&self, listed: &BackupJob) -> Policy {
        Policy {
            retention: self.retention,
            every_ms: listed.every_ms().unwrap_or(0),
            time: self.time.clone(),
            read_back_percent: self.read_back_percent,
        }
    }

    /// Saves the job durably, in the place of any other with this name.
    pub fn write(&self, dir: &Path, name: &str) -> Result<(), Error> {
        // This machine may have been off when the former job was ended.
        if let Some(former) = Job::read(dir, name).ok().flatten().filter(|former| former.key != self.key) {
            former.keep_key(dir, name)?;
        }
        write_file(dir, name, self)
    }

    /// Gives the target's folders to the owner of the data folder, because root adds jobs for the service.
    pub(super) fn hand_over_target(&self, dir: &Path) {
        let (Location::Folder(root), Ok(owner)) = (&self.location, fs::metadata(dir)) else { return };
        let is_folder = |path: &Path| path.symlink_metadata().is_ok_and(|found| found.is_dir());
        for name in list_folders().chain([Owner::FILE.to_owned()]) {
            // A link on the disk must not lead root elsewhere.
            if name.match_indices('/').all(|(end, _)| is_folder(&root.join(&name[..end]))) {
                // Some disks have no owners. If it matters, the first run says so.
                let _ = lchown(root.join(name), Some(owner.uid()), None);
            }
        }
    }

    /// Removes the file of a job, unless another job has its name by now.
    pub(super) fn forget(dir: &Path, name: &str, id: &[u8]) -> Result<(), Error> {
        let Some(job) = Job::read(dir, name)?.filter(|job| job.id == id) else { return Ok(()) };
        job.keep_key(dir, name)?;
        let path = dir.join(FOLDER).join(name);
        fs::remove_file(&path).map_err(|error| Error::File(path, error))
    }

    /// Returns the keys that stay of ended jobs with this name, the latest first.
    pub fn read_former_keys(dir: &Path, name: &str) -> Result<Vec<Key>, Error> {
        let keys =
            if is_name(name) { read_file(dir.join(FOLDER).join(format!("{name}.keys")))? } else { None };
        Ok(keys.unwrap_or_default())
    }

    fn keep_key(&self, dir: &Path, name: &str) -> Result<(), Error> {
        if self.is_key_saved {
            return Ok(());
        }
        let mut keys = Job::read_former_keys(dir, name)?;
        keys.retain(|key| *key != self.key);
        keys.insert(0, self.key.clone());
        write_file(dir, &format!("{name}.keys"), &keys)
    }

    pub(super) fn spool(dir: &Path, name: &str) -> PathBuf {
        dir.join(FOLDER).join(format!("{name}.spool"))
    }
}

pub(super) fn read_file<T: DeserializeOwned>(path: PathBuf) -> Result<Option<T>, Error> {
    // The parser's own message might quote a secret.
    let parse = |file: Vec<u8>| serde_json::from_slice(&file).map_err(|_| io::Error::other("it is damaged"));
    match fs::read(&path).and_then(parse) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some).map_err(|error| Error::File(path, error)),
    }
}

/// The file goes to the owner of the data folder.
pub(super) fn write_file(dir: &Path, name: &str, content: &impl Serialize) -> Result<(), Error> {
    let folder = dir.join(FOLDER);
    let write = || {
        fs::create_dir_all(&folder)?;
        credentials::replace(&folder, name, &serde_json::to_vec_pretty(content)?)?;
        fs::File::open(dir)?.sync_all()?;
        let owner = Some(fs::metadata(dir)?.uid());
        lchown(folder.join(name), owner, None).and_then(|()| lchown(&folder, owner, None))
    };
    write().map_err(|error| Error::File(folder.join(name), error))
}
