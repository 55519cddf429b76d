//! MinIO mode: a machine that stands in for a MinIO server (ADR 66).
//!
//! # Layout
//! - this file: what the mode is configured with, and the checks of its folder; `setup`: root key and settings
//! - [`environment`]: MinIO's variables; `access_keys`: those of the root user, while its key is replaced
//! - `layout`: the drives of the command; `hosts`: which of its hosts this is; `census`: whether the first one founds a cluster (ADR 118)
//! - `join_secret`: how a listed host gets the token from the others (ADR 164)
//! - `buckets`: those that a start creates; `redundancy`: the parity of a new cluster, and the warning of less than MinIO would keep
//!
//! # Invariants
//! - A folder with MinIO's own data is not changed.
//! - The token is random, as that of every cluster. It has nothing to do with the root password.

mod access_keys;
mod buckets;
pub(crate) mod census;
pub mod environment;
mod hosts;
mod join_secret;
mod layout;
mod redundancy;
mod setup;

use std::path::{Path, PathBuf};

use gossamer_proto::setting::TextSetting;
use gossamer_s3::{BucketFolders, StartFiles};

pub use self::buckets::NewBucket;
pub use self::hosts::{Hosts, HostsError};
pub(crate) use self::join_secret::JoinServer;
pub use self::join_secret::{JoinSecret, JoinSecretError};
pub use self::layout::{Host, Layout, LayoutError, MAX_DRIVES};
pub(crate) use self::redundancy::Redundancy;
pub(crate) use self::setup::{RootDuty, Setup};
use crate::{Config, Error, container, credentials, folders};

/// The data folder within the volume. No bucket can have this name.
pub const DATA_DIR: &str = ".gossamer";
/// The name of the key that the root user stands for.
pub const ROOT_KEY: &str = "minio-root";
/// MinIO keeps this folder beside its buckets.
const MINIO_SYSTEM_DIR: &str = ".minio.sys";

/// What MinIO's command and environment ask for.
#[derive(Clone)]
pub struct Mode {
    /// The first drive that MinIO would have got here. It contains [`DATA_DIR`]. Further drives are the machine's chunk disks.
    pub volume: PathBuf,
    /// How many drives the command lists, on all hosts.
    pub drive_count: usize,
    /// The hosts, if the command lists them. They have to be given the token, or a join secret.
    pub hosts: Option<Hosts>,
    /// With it, the hosts get the token from each other.
    pub join_secret: Option<JoinSecret>,
    /// Buckets that each start creates unless they exist.
    pub buckets: Vec<NewBucket>,
    /// Only a machine that joins can do without.
    pub root: Option<RootUser>,
    /// Settings that the founder stores at each start.
    pub settings: Vec<(TextSetting, String)>,
    /// Whether MinIO's metrics need no token.
    pub has_public_metrics: bool,
    /// The files from which variables were read.
    pub start_files: StartFiles,
}

/// The credentials of the key that owns everything.
#[derive(Clone)]
pub struct RootUser {
    /// The access key id.
    pub id: String,
    /// The secret access key.
    pub password: String,
}

impl Mode {
    /// Checks that the machine may start, before anything is created.
    pub(crate) fn check(&self, machine: &Config) -> Result<(), Error> {
        std::iter::once(&self.volume).chain(&machine.disks).try_for_each(|drive| check_no_data(drive))?;
        match self.folders().one_with_files().map(Error::FolderWithFiles) {
            // Files that have come since must not keep applications from their objects.
            Some(error) if credentials::kept(&machine.dir)?.is_some() => tracing::warn!("{error}"),
            Some(error) => return Err(error),
            None => {}
        }
        let is_founder = || -> Result<bool, Error> {
            Ok(credentials::kept(&machine.dir)?
                .map_or_else(|| machine.token.get().is_none(), |kept| kept.founder))
        };
        if self.root.is_none() && is_founder()? { Err(Error::NoRootUser) } else { Ok(()) }
    }

    fn folders(&self) -> BucketFolders {
        BucketFolders::new(self.volume.clone(), ROOT_KEY)
    }
}

/// Creates further drives that are missing, as MinIO does. The checks of chunk disks name those that cannot be created.
pub(crate) fn create_drives(disks: &[PathBuf]) {
    for disk in disks.iter().filter(|disk| folders::check_fstab(disk).is_ok()) {
        let _ = container::create_open_folder(disk);
    }
}

/// Whether MinIO mode, or MinIO itself, has used this volume.
pub fn has_data(volume: &Path) -> bool {
    [DATA_DIR, MINIO_SYSTEM_DIR].iter().any(|name| volume.join(name).exists())
}

/// Fails if `dir` is a volume of MinIO, or one of its buckets.
pub(crate) fn check_no_data(dir: &Path) -> Result<(), Error> {
    let volume = dir.ancestors().take(2).find(|dir| dir.join(MINIO_SYSTEM_DIR).exists());
    volume.map_or(Ok(()), |volume| Err(Error::MinioData(volume.to_owned())))
}
