//! The files in `.gossamer-pair/`: the pairing, the lock, the mark of a pause, the [`status`] with its [`notices`], a request to [`relay`],
//! and what protects them from [`git_clean`]. The engine has its base, downloads and trash there, too.
//!
//! # Invariants
//! - Only the holder of the [`Lock`] opens the base, or writes the status.
//! - Nothing here makes the folder again once it is gone: its absence means that a disk is not mounted.

pub mod git_clean;
pub mod notices;
pub mod relay;
pub mod status;

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use gossamer_client::Kind;
use gossamer_proto::input::typed::for_shell;
use gossamer_sync::Error;
use gossamer_world::small_file::{self, Access, Durability};
use serde::{Deserialize, Serialize};

use crate::real::site::{PAIRING_FILE, PairingError};
use crate::{Base, BaseError, STATE_FOLDER};

/// The name of the file with the [`status::Status`].
pub const STATUS_FILE: &str = "status.json";
pub(super) const REQUEST_FILE: &str = "request.json";
const BASE_FILE: &str = "base.redb";
const PAUSE_FILE: &str = "paused";
const LOCK_FILE: &str = "lock";
/// `--status` takes the lock for an instant, to find out whether it is free.
const LOCK_GRACE: Duration = Duration::from_millis(100);

/// What a folder is paired with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pairing {
    /// The folder in the store, with its slash.
    pub there: String,
    /// As [`Identity::place`](crate::Identity). Empty until the cluster has been asked.
    pub place: String,
    /// Patterns of what is not synced.
    pub exclude: Vec<String>,
    /// The most bytes per second, in each direction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_rate: Option<std::num::NonZeroU64>,
}

/// The state folder of a local folder, whether or not it exists.
pub struct StateFolder {
    root: PathBuf,
    dir: PathBuf,
}

/// The right to sync a folder.
pub struct Lock {
    _file: File,
}

impl StateFolder {
    /// Finds the state folder of a local folder.
    pub fn of(typed: &Path) -> Result<StateFolder, Error> {
        let root = resolve(typed).map_err(|error| failed(typed, &error))?;
        Ok(StateFolder { dir: root.join(STATE_FOLDER), root })
    }

    /// The paired folder: absolute, and without links.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The short form of the command, for hints.
    pub fn command(&self) -> String {
        format!("gossamer pair {}", for_shell(&self.root.to_string_lossy()))
    }

    pub(super) fn path(&self, file: &str) -> PathBuf {
        self.dir.join(file)
    }

    /// Whether there is a pairing.
    pub fn is_paired(&self) -> bool {
        self.path(PAIRING_FILE).exists()
    }

    /// Reads the pairing, if there is one.
    pub fn read_pairing(&self) -> Result<Option<Pairing>, Error> {
        let path = self.path(PAIRING_FILE);
        let bytes = match fs::read(&path) {
            Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
                return Ok(None);
            }
            read => read.map_err(|error| failed(&path, &error))?,
        };
        serde_json::from_slice(&bytes).map(Some).map_err(|error| {
            let remedy = format!("run `{} --end`, and pair the folder again", self.command());
            Error::new(
                Kind::Failed,
                format!("{} is damaged, or from a newer gossamer ({error}); {remedy}", path.display()),
            )
        })
    }

    /// Reads the pairing, and fails if there is none.
    pub fn require_pairing(&self) -> Result<Pairing, Error> {
        self.read_pairing()?.ok_or_else(|| self.refuse_unpaired())
    }

    /// The error for a folder that is not paired.
    pub fn refuse_unpaired(&self) -> Error {
        let root = self.root.display();
        let command = self.command();
        let mut above = self
            .root
            .ancestors()
            .skip(1)
            .map(|root| StateFolder { dir: root.join(STATE_FOLDER), root: root.to_owned() });
        if let Some(pair) = above.find(StateFolder::is_paired) {
            let why = format!(
                "{root} is in the paired folder {}; name that: `{}`",
                pair.root.display(),
                pair.command()
            );
            return Error::new(Kind::Usage, why);
        }
        let cause = if self.root.join(".git").exists() {
            format!("has `git clean` removed {STATE_FOLDER}/?")
        } else {
            format!("is its disk not mounted, or was {STATE_FOLDER}/ removed?")
        };
        Error::new(
            Kind::Usage,
            format!("{root} is not paired: {cause} Nothing was changed. `{command} BUCKET/FOLDER/` pairs it"),
        )
    }

    /// The error for a folder that cannot be paired.
    pub fn refuse_unfit(&self, unfit: &PairingError) -> Error {
        Error::new(Kind::Refused, format!("{} cannot be paired: {unfit}", self.root.display()))
    }

    /// The error for a folder that another process syncs.
    pub fn refuse_busy(&self) -> Error {
        let why = format!(
            "another `gossamer pair` is running in {}; --status shows what it does",
            self.root.display()
        );
        Error::new(Kind::Refused, why)
    }

    /// Whether the user has paused the pair.
    pub fn is_paused(&self) -> bool {
        self.path(PAUSE_FILE).exists()
    }

    /// Marks the pair as paused. A run ends when it sees that.
    pub fn pause(&self) -> Result<(), Error> {
        self.write(PAUSE_FILE, b"", Durability::OldOrNew)
    }

    /// Removes that mark.
    pub fn resume(&self) -> Result<(), Error> {
        self.remove(PAUSE_FILE)
    }

    /// Makes the state folder, and the paired one if only its last part is missing. A base without a pairing describes unknown sides.
    pub fn begin(&self, pairing: &Pairing) -> Result<(), Error> {
        let mut private = DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut private, 0o700);
        for (builder, dir) in [(&DirBuilder::new(), &self.root), (&mut private, &self.dir)] {
            match builder.create(dir) {
                Err(_) if fs::symlink_metadata(dir).is_ok_and(|found| found.is_dir()) => {}
                made => made.map_err(|error| failed(dir, &error))?,
            }
        }
        let _lock = self.try_lock()?.ok_or_else(|| self.refuse_busy())?;
        [BASE_FILE, STATUS_FILE, PAUSE_FILE].into_iter().try_for_each(|file| self.remove(file))?;
        // The folder may be the top of a repository.
        self.write(".gitignore", b"*\n", Durability::Unsynced)?;
        self.write_pairing(pairing)
    }

    /// Replaces the pairing.
    pub fn write_pairing(&self, pairing: &Pairing) -> Result<(), Error> {
        self.write_json(PAIRING_FILE, pairing, Durability::OldOrNew)
    }

    /// Replaces a file in the state folder.
    pub fn write_json(
        &self,
        file: &str,
        value: &impl Serialize,
        durability: Durability,
    ) -> Result<(), Error> {
        self.write(
            file,
            &serde_json::to_vec(value).map_err(|error| Error::new(Kind::Failed, error))?,
            durability,
        )
    }

    fn write(&self, file: &str, bytes: &[u8], durability: Durability) -> Result<(), Error> {
        let path = self.path(file);
        small_file::replace_private(&path, bytes, Access::Owner, durability)
            .map_err(|error| failed(&path, &error))
    }

    /// Removes a file or folder from the state folder, if it is there.
    pub fn remove(&self, file: &str) -> Result<(), Error> {
        let path = self.path(file);
        match if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) } {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed(&path, &error)),
            _ => Ok(()),
        }
    }

    /// Takes the lock, with a second attempt after a moment.
    /// `None` if another process syncs the folder.
    pub async fn lock(&self) -> Result<Option<Lock>, Error> {
        if let Some(lock) = self.try_lock()? {
            return Ok(Some(lock));
        }
        tokio::time::sleep(LOCK_GRACE).await;
        self.try_lock()
    }

    /// Takes the lock if it is free.
    pub fn try_lock(&self) -> Result<Option<Lock>, Error> {
        let path = self.path(LOCK_FILE);
        let opened = File::options().create(true).write(true).truncate(false).open(&path);
        let file = opened.map_err(|error| failed(&path, &error))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Lock { _file: file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(failed(&path, &error)),
        }
    }

    /// Whether there is a pairing with a base.
    pub fn has_base(&self) -> bool {
        self.is_paired() && self.path(BASE_FILE).exists()
    }

    /// Opens the base, or creates it.
    pub fn open_base(&self) -> Result<Base, BaseError> {
        Base::open(&self.path(BASE_FILE))
    }

    /// Removes a damaged base.
    /// The next run then joins the sides.
    pub fn discard_base(&self) -> Result<(), Error> {
        self.remove(BASE_FILE)
    }

    /// Removes all but the trash and the rejected files, and returns the trash if it has files.
    pub fn end(&self, lock: Lock) -> Result<Option<PathBuf>, Error> {
        [
            BASE_FILE,
            PAIRING_FILE,
            STATUS_FILE,
            REQUEST_FILE,
            PAUSE_FILE,
            git_clean::NESTED_REPOSITORY,
            "downloads",
        ]
        .into_iter()
        .try_for_each(|file| self.remove(file))?;
        drop(lock);
        self.remove(LOCK_FILE)?;
        let trash = self.path("trash");
        if !remove_if_bare(&trash) {
            return Ok(Some(trash));
        }
        if remove_if_bare(&self.path("rejected")) {
            self.remove(".gitignore")?;
            remove_if_bare(&self.dir);
        }
        Ok(None)
    }
}

fn failed(path: &Path, error: &io::Error) -> Error {
    Error::because(path.display(), error)
}

/// Makes a path absolute, and resolves the links in as much of it as exists.
fn resolve(path: &Path) -> io::Result<PathBuf> {
    let absolute = std::path::absolute(path)?;
    let resolve_at =
        |above: &Path| Some(dunce::canonicalize(above).ok()?.join(absolute.strip_prefix(above).ok()?));
    Ok(absolute.ancestors().find_map(resolve_at).as_ref().unwrap_or(&absolute).components().collect())
}

/// The name that a path has in a paired folder, if it is below that. The path itself may be a link.
pub fn name_within(path: &Path, root: &Path) -> Option<String> {
    let path = resolve(path.parent()?).ok()?.join(path.file_name()?);
    let parts: Vec<_> = path.strip_prefix(root).ok()?.iter().map(|part| part.to_string_lossy()).collect();
    (!parts.is_empty()).then(|| parts.join("/"))
}

/// Removes a tree of empty folders. Returns whether it is gone.
fn remove_if_bare(folder: &Path) -> bool {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            remove_if_bare(&entry.path());
        }
    }
    fs::remove_dir(folder).is_ok() || !folder.exists()
}
