//! The side of a pair that is in the store. All names are relative to the paired folder.

use gossamer_client::{Attributes, Condition};
use gossamer_proto::hash::Hash;

use crate::{Name, Stamp};

/// One version of a file, or of the record of a folder. A folder also exists without a record, as long as it holds something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record {
    /// The index of the log entry that wrote it. Never 0.
    pub version: u64,
    /// Size in bytes.
    pub size: u64,
    /// The hash of the content. That of a symbolic link differs from that of any file.
    pub hash: Hash,
    /// If the record has none: the time at which it was stored, and not executable.
    pub attributes: Attributes,
    /// A mount has stored it in the middle of a save, less than a minute ago. The engine waits, and asks again.
    pub is_unfinished: bool,
}

/// Which store answers, and how far its history goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Names the cluster and the folder in it. The base of another place is refused.
    pub place: String,
    /// Changes when the cluster is restored or recovered.
    pub epoch: u64,
    /// At least the index of every write that was acknowledged before the call.
    pub index: u64,
}

/// A name was written or removed, or its save was finished.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The log entry that did it.
    pub index: u64,
    /// It need not be a valid [`Name`].
    pub name: String,
    /// `None` if it was removed.
    pub record: Option<Record>,
}

/// A file to be stored.
#[derive(Debug)]
pub struct Upload<File> {
    /// Where its content is.
    pub file: File,
    /// The stamp that it must have when it is opened, and still after its last byte was read. If not, nothing is stored.
    pub stamp: Stamp,
    /// What is stored with it.
    pub attributes: Attributes,
}

/// A file to be fetched.
#[derive(Debug)]
pub struct Download<File> {
    /// Its name in the store.
    pub name: Name,
    /// The version that is wanted.
    pub record: Record,
    /// A new file among the downloads. It gets the content and the attributes, and need not be flushed.
    pub into: File,
    /// The file that it is going to replace, whose permissions it should get. That file must not be changed.
    pub replaces: Option<File>,
}

/// A change or a condition in a transaction. Each name is in at most one of them.
#[derive(Debug)]
#[allow(missing_docs, reason = "the fields are the arguments of the single calls")]
pub enum Part<File> {
    /// As [`Store::put`]. The file is known to have this hash under its stamp.
    Put { name: Name, upload: Upload<File>, hash: Hash, condition: Condition },
    /// Writes the record of a folder.
    PutFolder { name: Name, folder: File, condition: Condition },
    /// As [`Store::delete`].
    Delete { name: Name, version: u64 },
    /// A condition on a name that stays as it is.
    Require { name: Name, condition: Condition },
    /// Every record in the folder is named by another part, or its name begins with one of the exceptions.
    RequireNoOthers { folder: Name, except: Vec<Name> },
}

/// The answer to a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Transacted {
    /// All parts were applied.
    Applied {
        /// The version of every record that it has written.
        version: u64,
    },
    /// Nothing was done, because a condition was not met.
    ConditionFailed {
        /// The name that was not as expected, unless it is no valid one.
        name: Option<Name>,
    },
    /// Nothing was done, because the cluster has no transactions yet.
    Unavailable,
}

/// Why a call to the store has failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// A condition was not met, a name or version is not there, or the local file of an upload has changed. Nothing was done.
    #[error("it has changed meanwhile")]
    Changed,
    /// The change may or may not have happened, and may still happen.
    #[error("{0}")]
    Uncertain(String),
    /// The key lacks the right for this name, or the store does not take the name. Nothing was done.
    #[error("{0}")]
    Denied(String),
    /// It is a device, or a link that is not synced, with the reason and the remedy for the user. Nothing was done.
    #[error("{0}")]
    Unsupported(String),
    /// The record is a symbolic link that is not synced.
    #[error("{0}")]
    Link(crate::SkippedLink),
    /// A program in a mount has locked this SQLite database. Nothing was done.
    #[error("{0} is locked in a mount")]
    Locked(Name),
    /// Anything else that concerns this name alone, such as a full or unreadable disk on either side. It is tried again later.
    #[error("{0}")]
    Failed(String),
    /// The feed has lost changes.
    #[error("the changes of the store are not known any more")]
    Gap,
    /// The cluster does not answer. This ends the run.
    #[error("{0}")]
    Unreachable(String),
    /// The cluster does not accept the key at all. This ends the run.
    #[error("{0}")]
    LoggedOut(String),
}

/// A folder in the store, which others change between any two calls. Every call has a deadline, and is linearizable.
#[allow(async_fn_in_trait)]
pub trait Store {
    /// The same as [`Folder::File`](crate::Folder::File).
    type File;
    /// See [`Store::list`].
    type Feed: Feed;
    /// How many deletions a transaction takes beside the state of a repository.
    const MAX_DELETIONS: usize;

    /// Asks the cluster, never a cache. It is called once or twice for each batch, so it should be one round trip.
    async fn identity(&self) -> Result<Identity, StoreError>;

    /// Begins a listing of all names, which the changes since then follow.
    async fn list(&self) -> Result<Self::Feed, StoreError>;

    /// The current record. `None` only if there is certainly none: a name that the key may not read is [`StoreError::Denied`].
    async fn stat(&self, name: &Name) -> Result<Option<Record>, StoreError>;

    /// Like [`Folder::read_start`](crate::Folder::read_start), of the current version, even if it is unfinished. `None` if there is none.
    async fn read_start(&self, name: &Name) -> Result<Option<Vec<u8>>, StoreError>;

    /// Stores a file if the condition holds. The result has the hash of the bytes that were stored.
    async fn put(
        &self,
        name: &Name,
        upload: Upload<Self::File>,
        condition: Condition,
    ) -> Result<Record, StoreError>;

    /// Writes the record of a folder if there is none, and returns its version. `folder` is the local one.
    async fn put_folder(&self, name: &Name, folder: Self::File) -> Result<u64, StoreError>;

    /// Takes the permissions from a local file or folder that `name` does not have in the store. A store without modes does nothing.
    fn restrict(&self, _name: &Name, _local: Self::File) -> Result<(), StoreError> {
        Ok(())
    }

    /// Whether `name` is more open in the store than a private local file.
    fn exposes(&self, _name: &Name, _local: Self::File) -> bool {
        false
    }

    /// Whether this record is a symbolic link. [`Store::stat`] refuses one that is a git hook as [`StoreError::Link`].
    fn is_link(&self, _name: &Name, _record: Record) -> bool {
        false
    }

    /// Copies exactly this version of `from`, with its attributes, if the condition holds for `to`. Sends no content. Returns the version
    /// of `to`. After any failure that has changed nothing, the engine uploads the file instead.
    async fn copy(
        &self,
        from: &Name,
        version: u64,
        to: &Name,
        condition: Condition,
    ) -> Result<u64, StoreError>;

    /// Like [`Store::copy`], and deletes `from` in the same step, if this version is still its current one. It needs no room. Older
    /// clusters refuse it.
    async fn rename(
        &self,
        from: &Name,
        version: u64,
        to: &Name,
        condition: Condition,
    ) -> Result<u64, StoreError>;

    /// Deletes a file, or the record of a folder, if it has this version.
    async fn delete(&self, name: &Name, version: u64) -> Result<(), StoreError>;

    /// Applies all parts at one index, or none. If they are all conditions, it needs only the right to read.
    async fn transact(&self, parts: Vec<Part<Self::File>>) -> Result<Transacted, StoreError>;

    /// Fetches some small files or one large one, with a result for each, in order. Success means that the wanted version was **current**
    /// at some moment of the call, that it was not [unfinished](Record::is_unfinished), and that the bytes have its hash. Another
    /// version, an unfinished one, or none is [`StoreError::Changed`]. The engine removes what a failure leaves behind.
    async fn fetch(&self, downloads: Vec<Download<Self::File>>) -> Vec<Result<(), StoreError>>;
}

/// A listing, and then the changes since it began. Both silently leave out what the key may not read.
#[allow(async_fn_in_trait)]
pub trait Feed {
    /// The next page of the listing, with files and records of folders. `None` after the last. A name need not be a valid [`Name`]. If a
    /// listing cannot tell that a record is unfinished, [`Store::stat`] and [`Store::fetch`] must.
    async fn listed(&mut self) -> Result<Option<Vec<(String, Record)>>, StoreError>;

    /// Waits for the next changes, in the order of the log. There may be none. Nothing is lost if the call is dropped. The engine drops it
    /// whenever something else happens, so it must make progress all the same. A run that does not watch never calls it.
    async fn changes(&mut self) -> Result<Vec<Change>, StoreError>;
}
