//! The local side of a pair.

use std::collections::BTreeSet;

use gossamer_client::{Attributes, Modified};
use gossamer_proto::hash::Hash;

use crate::{Name, SkippedLink, Trouble};

/// What the disk says about a file without reading it. A write changes it, unless it falls into the same tick of the disk's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// The inode or file id. A rename keeps it.
    pub inode: u64,
    /// Size in bytes.
    pub size: u64,
    /// The modification time.
    pub modified: Modified,
    /// The change time, in nanoseconds of Unix time. A rename may change it.
    pub changed_ns: i64,
}

/// A regular file, or a symbolic link that is synced. The content of a link is its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LocalFile {
    /// Its stamp.
    pub stamp: Stamp,
    /// `None` if the disk has no such bit. The store's then stays.
    pub executable: Option<bool>,
}

/// What is at a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// Certainly nothing, also because a part above it is missing or is a file.
    Absent,
    /// Nothing in this spelling, but the disk takes the path, or a folder above it, for another one that exists.
    Twin,
    /// A regular file.
    File(LocalFile),
    /// A folder on the same file system.
    Folder,
    /// Anything else, with the reason for the user: a link that is not synced or a path through one, a device, another file system, a name that is no Unicode.
    Unknown(Trouble),
}

/// Why a name takes no part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Skip {
    /// The user has excluded it, or a folder above it. It is not listed.
    Excluded,
    /// The disk cannot hold it, for this reason. It is listed.
    Refused(String),
}

/// What is behind a name that a walk has left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Skipped {
    /// Another file system.
    MountPoint,
    /// The name is refused. These files are at or below it.
    Files(Vec<Stamp>),
    /// Anything else, or it cannot be read.
    Other,
}

/// The identity of the state folder: its inode. A copy has another one, and mounting the disk again keeps it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Marker(pub u64);

/// The size of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskSpace {
    /// All of it.
    pub total_bytes: u64,
    /// What this user can still fill.
    pub free_bytes: u64,
}

/// Where something may have changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Touched {
    /// At these paths, with or without a slash. A folder is walked, so name one only if it has come, gone, or changed its permissions.
    Names(Vec<Name>),
    /// Anywhere: events were lost.
    Everything,
}

/// How [`Folder::duplicate`] treats a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duplicate {
    /// The new one has its own content.
    Copy,
    /// It is a hard link, if the disk has these.
    Link,
}

/// Why a call to the disk has failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FolderError {
    /// The file, or a folder above it, is not there.
    #[error("it is not there any more")]
    Missing,
    /// The target exists, perhaps in another spelling. For [`Folder::remove`], the folder is not empty.
    #[error("something else is in the way")]
    Occupied,
    /// A link that is not synced is in the way, or would result.
    #[error("{0}")]
    Link(SkippedLink),
    /// Anything else: no permission, a full disk, a file that another program holds. It is listed, and tried again later.
    #[error("{0}")]
    Failed(String),
}

/// A folder on a disk, which its user changes between any two calls.
///
/// Names below [`STATE_FOLDER`](crate::STATE_FOLDER) are used like any others: the engine keeps `downloads/` and `trash/` there, and makes
/// both. No call follows a link, and none makes a missing parent. Nothing is durable before [`Folder::flush`].
#[allow(async_fn_in_trait)]
pub trait Folder {
    /// How the [`Store`](crate::Store) reaches a file, such as its path.
    type File;

    /// The handle for a name, which need not exist. Does not touch the disk.
    fn file(&self, name: &Name) -> Self::File;

    /// Whether a name takes part. Does not touch the disk. The engine asks this of every name from either side before it uses it.
    fn admit(&self, name: &Name) -> Result<(), Skip>;

    /// Reads the [ignore file](crate::IGNORE_FILE) again, and says whether its rules have changed. Only this changes what is admitted.
    async fn reload_ignore_file(&self) -> bool {
        false
    }

    /// Fails if the ignore file was invalid when it was last read. The store must not be changed then. Does not touch the disk.
    fn check_ignore_file(&self) -> Result<(), Trouble> {
        Ok(())
    }

    /// `None` if the disk does not tell. The trash then has no bound.
    async fn measure_space(&self) -> Option<DiskSpace> {
        None
    }

    /// The state folder that is at the folder's path now. `None` if there is none, as when the disk is not mounted.
    async fn marker(&self) -> Result<Option<Marker>, FolderError>;

    /// What is at a path, in exactly this spelling. The slash at the end of `name` makes no difference.
    async fn look(&self, name: &Name) -> Result<Found, FolderError>;

    /// All that a folder holds directly, in any order, by full names as the disk spells them. Only those of [`Found::Folder`] end with a
    /// slash. Fails rather than leave out a name that was there all the time. Excluded names may be left out.
    async fn list(&self, folder: &Name) -> Result<Vec<(Name, Found)>, FolderError>;

    /// Looks behind names that are [refused](Skip::Refused) or [unknown](Found::Unknown). There is a result for each, in order.
    async fn examine(&self, names: &[Name]) -> Vec<Skipped>;

    /// Reads a file, without holding it in memory. The engine compares its stamps before and after.
    async fn hash(&self, name: &Name) -> Result<Hash, FolderError>;

    /// Reads the first [`HEADER_BYTES`](gossamer_client::sqlite::HEADER_BYTES) of a file, or all of a shorter one. Fails with
    /// [`FolderError::Missing`] if no regular file is there.
    async fn read_start(&self, name: &Name) -> Result<Vec<u8>, FolderError>;

    /// Whether another program has locked any part of a file for writing. It takes no lock itself.
    async fn is_write_locked(&self, name: &Name) -> Result<bool, FolderError>;

    /// Whether another program has a file open, as far as the system tells. This may be slow.
    async fn is_open(&self, name: &Name) -> Result<bool, FolderError>;

    /// Those of these files that are [open](Folder::is_open). A disk that tells its size asks the system once for all of them.
    async fn find_open(&self, names: &[Name]) -> BTreeSet<Name> {
        let mut open = BTreeSet::new();
        for name in names {
            if self.is_open(name).await == Ok(true) {
                open.insert(name.clone());
            }
        }
        open
    }

    /// Renames a file in one step, and **never replaces** anything: then it fails with [`FolderError::Occupied`].
    async fn rename(&self, from: &Name, to: &Name) -> Result<(), FolderError>;

    /// Copies the content of a file to a new one among the downloads. The engine checks the copy's hash.
    async fn copy(&self, from: &Name, to: &Name) -> Result<(), FolderError>;

    /// Renames a file onto another one, in one step. Only the state of a git repository is replaced like this.
    async fn replace(&self, from: &Name, to: &Name) -> Result<(), FolderError>;

    /// Like [`Folder::rename`], for a folder.
    async fn rename_folder(&self, from: &Name, to: &Name) -> Result<(), FolderError>;

    /// Makes a new file, or a new empty folder, with the permissions of an existing one.
    async fn duplicate(&self, from: &Name, to: &Name, how: Duplicate) -> Result<(), FolderError>;

    /// Makes a small new file in the state folder.
    async fn create(&self, name: &Name, content: &[u8]) -> Result<(), FolderError>;

    /// Reads a file into memory, up to this size.
    async fn read(&self, name: &Name, max_bytes: u64) -> Result<Vec<u8>, FolderError>;

    /// A stamp that changes when a name in this folder comes or goes. `None` if there is no such stamp, or no such folder.
    async fn stamp_folder(&self, name: &Name) -> Result<Option<Stamp>, FolderError>;

    /// Sets the modification time and the executable bit of a file, as far as the disk keeps them.
    async fn set_attributes(&self, name: &Name, attributes: Attributes) -> Result<(), FolderError>;

    /// Makes one folder. Fails with [`FolderError::Occupied`] if anything is there.
    async fn make_folder(&self, name: &Name) -> Result<(), FolderError>;

    /// Removes an empty folder if `name` ends with a slash, and otherwise a file. The engine removes files only within the state folder,
    /// and from the state of a git repository.
    async fn remove(&self, name: &Name) -> Result<(), FolderError>;

    /// Makes these names durable as they are now: their content, and their presence or absence in the folders above them. It is called
    /// once or twice for a batch of up to a few thousand names, so many of them are best flushed with the whole file system.
    async fn flush(&self, names: &[Name]) -> Result<(), FolderError>;

    /// Waits until something has changed since the last call, or since the folder was opened. Nothing is lost if the call is dropped. The
    /// engine acts at once, so this holds back a file that is still being written. It may report the engine's own changes.
    async fn touched(&self) -> Touched;
}
