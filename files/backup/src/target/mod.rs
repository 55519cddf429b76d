//! Where backups are stored.
//!
//! # Layout
//! - [`Location`], [`Credentials`]: what the user gives; `folder`, `s3`: the two kinds

mod credentials;
mod folder;
mod location;
mod s3;

use std::ops::Range;

use bytes::Bytes;
pub use credentials::Credentials;
pub use location::{Location, S3Address};

use crate::{Error, Meter};

/// Files in a few folders.
///
/// - A file appears as a whole or not at all, and is durable when `put` returns.
/// - A file that is missing or unreadable for good gives [`Error::Damaged`]. Nothing else does.
/// - A missing folder is empty, and a missing file counts as removed.
trait Store: Send + Sync {
    /// Creates what `put` needs.
    fn create(&self) -> Result<(), Error>;
    /// Returns paths within the folder, and lengths. Subfolders that no format has may be left out.
    fn list(&self, folder: &str) -> Result<Vec<(String, u64)>, Error>;
    /// Whether nobody has stored anything there.
    fn is_empty(&self) -> Result<bool, Error>;
    fn get(&self, file: &str, range: Option<Range<u64>>) -> Result<Bytes, Error>;
    fn put(&self, file: &str, content: Bytes) -> Result<(), Error>;
    /// Stores a small file unless it exists, which then stays. Of several concurrent calls, one stores it.
    fn put_if_absent(&self, file: &str, content: Bytes) -> Result<(), Error>;
    fn remove(&self, file: &str) -> Result<(), Error>;
    /// The error for a target without any of our files.
    fn absent(&self) -> Error;
}

/// Ends the name of a file that is being written.
pub(crate) const PART_SUFFIX: &str = ".part";
/// No file of a target is longer. This bounds the memory that a faulty target can take.
const MAX_FILE_BYTES: u64 = 1 << 30;

/// A folder or an S3 store, with the meter of the operation that uses it.
pub struct Target {
    store: Box<dyn Store>,
    pub(crate) meter: Meter,
}

impl Target {
    /// Prepares the access, without touching the target.
    pub async fn open(location: &Location, meter: Meter) -> Result<Self, Error> {
        let store: Box<dyn Store> = match location {
            Location::Folder(root) => Box::new(folder::Folder { root: root.clone(), meter: meter.clone() }),
            Location::S3 { address, credentials, ca } => {
                Box::new(s3::Bucket::open(address, credentials, ca.clone(), meter.clone()).await?)
            }
        };
        Ok(Target { store, meter })
    }

    pub(crate) fn create(&self) -> Result<(), Error> {
        self.meter.call(|| self.store.create())
    }

    pub(crate) fn list(&self, folder: &str) -> Result<Vec<(String, u64)>, Error> {
        self.meter.call(|| self.store.list(folder))
    }

    pub(crate) fn is_empty(&self) -> Result<bool, Error> {
        self.meter.call(|| self.store.is_empty())
    }

    pub(crate) fn get(&self, file: &str, range: Option<Range<u64>>) -> Result<Bytes, Error> {
        self.meter.call(|| self.store.get(file, range))
    }

    /// Returns the length of the content.
    pub(crate) fn put(&self, file: &str, content: Vec<u8>) -> Result<u64, Error> {
        let length = content.len() as u64;
        self.meter.call(|| self.store.put(file, content.into())).map(|()| length)
    }

    pub(crate) fn put_if_absent(&self, file: &str, content: Vec<u8>) -> Result<(), Error> {
        self.meter.call(|| self.store.put_if_absent(file, content.into()))
    }

    pub(crate) fn remove(&self, file: &str) -> Result<(), Error> {
        self.meter.call(|| self.store.remove(file))
    }

    pub(crate) fn absent(&self) -> Error {
        self.store.absent()
    }
}
