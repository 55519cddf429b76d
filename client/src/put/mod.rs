//! Stores files. A file of up to 64 KiB goes through the queue (`inline`), where concurrent puts `combine` their requests. The chunks of
//! a larger one go directly to the leader (`upload`, in `window`s, each `send` over HTTP). The client makes the leader `keep` them
//! until a `commit` turns them into the file. A file can also be `joined` from chunks that the cluster has already. A mount
//! can `revise` some chunks of a file. A transaction has its puts in `staging` until it commits them together,
//! and `inline_room` for some of them.

mod combine;
mod commit;
mod error;
mod inline;
mod inline_room;
mod joined;
mod keep;
mod revise;
mod send;
mod staging;
mod upload;
mod window;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::history::VersionId;
use gossamer_proto::limits::{FILE_BYTES, INLINE_BYTES};
use gossamer_proto::name::{self, NameError};
use gossamer_proto::v1::{ObjectLock, Operation, Revision, Written};
use gossamer_world::network::BoxFuture;

pub(crate) use combine::Combiner;
pub(crate) use commit::{MAX_RESEND_ROUNDS, SEALED_BYTES_PER_SECOND};
pub use error::PutError;
pub use joined::Joined;
pub(crate) use revise::{Revising, revision_like};
pub(crate) use staging::Staging;
pub(crate) use window::SendingUploads;

use crate::progress::{Progress, Silent};
use crate::retry::{AskError, RetryBudget};
use crate::source::{BytesSource, Source};
use crate::{Attributes, Client, Condition, Transaction};

/// Options of a put.
#[derive(Clone, Copy, Debug, Default)]
pub struct PutOptions {
    /// What must hold for the file to be stored.
    pub condition: Option<Condition>,
    /// Attributes of the original file, to be stored with the content.
    pub attributes: Option<Attributes>,
}

/// Options for storing an object.
#[derive(Clone, Copy, Debug, Default)]
pub struct ObjectOptions {
    /// What must hold for the file to be stored.
    pub condition: Option<Condition>,
    /// Attributes of the original file.
    pub attributes: Option<Attributes>,
    /// Names this write. If it is sent again under the same name, also through another client, it is applied once and has the same result.
    pub operation: Option<[u8; 16]>,
    /// The lock of the new S3 version. Unless it has a retention, the version gets the default of its bucket. If the lock cannot be set,
    /// nothing is stored.
    pub lock: Option<ObjectLock>,
}

/// The result of a put.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Full name, `bucket/key`.
    pub name: String,
    /// Its new version.
    pub version: u64,
    /// Its S3 version; `None` if its bucket has no versioning.
    pub version_id: Option<VersionId>,
    /// Size in bytes.
    pub size: u64,
    /// BLAKE3 of the whole content.
    pub blake3: Hash,
    /// When the file was written, by the leader's clock: Unix time in milliseconds.
    pub modified_ms: u64,
    /// Bytes of content that went over the network; bytes that were sent twice count twice.
    pub sent_bytes: u64,
    /// Bytes that the cluster already had, from an interrupted upload or from another file.
    pub resumed_bytes: u64,
}

/// A put in progress.
pub(crate) struct Put<'a> {
    pub(crate) client: &'a Client,
    pub(crate) name: String,
    pub(crate) condition: Option<Condition>,
    pub(crate) attributes: Option<Attributes>,
    /// See [`ObjectOptions::operation`].
    pub(crate) operation: Option<[u8; 16]>,
    pub(crate) lock: Option<ObjectLock>,
    /// The mount session, or 0.
    pub(crate) mount: u64,
    /// Whether that session has reserved the room.
    pub(crate) is_reserved: bool,
    pub(crate) revision: Option<Box<Revision>>,
    pub(crate) progress: &'a dyn Progress,
}

impl Client {
    /// Stores `source` under `name`. A name without a bucket goes into the bucket `files`.
    ///
    /// When this returns, the file is on the disks of a majority. After an error it was not stored, except for
    /// [`Kind::Unknown`](crate::Kind::Unknown), when the outcome is not known. A put that is repeated after an interruption
    /// sends only what is missing.
    pub async fn put(
        &self,
        name: &str,
        mut source: impl Source,
        options: PutOptions,
        progress: &dyn Progress,
    ) -> Result<Stored, PutError> {
        let put = self.new_put(name::complete(name)?, options, progress);
        put.run(&mut source).await
    }

    /// Stores a folder, whose `name` ends with a slash. This keeps its attributes, and keeps the folder even if it is empty.
    pub async fn put_folder(&self, name: &str, options: PutOptions) -> Result<Stored, PutError> {
        name::check_entry(name)?;
        let put = self.new_put(name.to_owned(), options, &*self.0.progress);
        put.inline(Bytes::new(), Bytes::new()).await
    }

    pub(crate) fn new_put<'a>(
        &'a self,
        name: String,
        options: PutOptions,
        progress: &'a dyn Progress,
    ) -> Put<'a> {
        let PutOptions { condition, attributes } = options;
        Put {
            client: self,
            name,
            condition,
            attributes,
            operation: None,
            lock: None,
            mount: 0,
            is_reserved: false,
            revision: None,
            progress,
        }
    }

    /// Stores an object. `name` may end with a slash if the content is empty, and may be [internal](gossamer_proto::name::internal).
    pub async fn put_object(
        &self,
        name: &str,
        mut source: impl Source,
        options: ObjectOptions,
    ) -> Result<Stored, PutError> {
        self.new_object_put(name, options)?.run(&mut source).await
    }

    fn new_object_put(&self, name: &str, options: ObjectOptions) -> Result<Put<'_>, NameError> {
        name::check_record(name)?;
        let ObjectOptions { condition, attributes, operation, lock } = options;
        let put = self.new_put(name.to_owned(), PutOptions { condition, attributes }, &Silent);
        Ok(Put { operation, lock, ..put })
    }

    /// Stores bytes from memory, of any length.
    pub async fn put_bytes(&self, name: &str, bytes: Bytes, options: PutOptions) -> Result<Stored, PutError> {
        self.put(name, BytesSource::new(bytes), options, &Silent).await
    }

    /// Begins a transaction.
    pub fn transaction(&self) -> Transaction<'_> {
        Transaction::new(self)
    }
}

impl<'a> Put<'a> {
    pub(crate) fn run(self, source: &'a mut dyn Source) -> BoxFuture<'a, Result<Stored, PutError>> {
        Box::pin(async move {
            self.progress.total(source.length());
            self.check_length(source.length())?;
            let first = source.next().await.map_err(|error| self.unreadable(error))?;
            if first.len() <= INLINE_BYTES {
                source.check().await.map_err(|error| self.unreadable(error))?;
                self.inline(first, source.object()).await
            } else {
                // Boxed, so that small files need no room for this future.
                Box::pin(self.upload(source, first)).await
            }
        })
    }

    pub(crate) fn check_length(&self, length: Option<u64>) -> Result<(), PutError> {
        if length.is_some_and(|length| length > FILE_BYTES) { Err(self.too_large()) } else { Ok(()) }
    }

    /// The name to show in errors. For the internal files of an upload in parts, this is the name of the object.
    fn display_name(&self) -> String {
        name::internal::owner(&self.name).to_owned()
    }

    /// Whether another client may have sent this write before.
    fn is_shared(&self) -> bool {
        self.operation.is_some() || self.client.0.operations.shared
    }

    async fn operation(&self, budget: &mut RetryBudget<'_>) -> Result<Operation, AskError> {
        Ok(Operation {
            mount: self.mount,
            is_reserved: self.is_reserved,
            ..self.client.named_operation(self.operation, budget).await?
        })
    }

    fn stored(&self, written: &Written, size: u64, blake3: Hash) -> Stored {
        Stored {
            name: self.name.clone(),
            version: written.version,
            version_id: written.version_id.map(Into::into),
            size,
            blake3,
            modified_ms: written.modified_ms,
            sent_bytes: size,
            resumed_bytes: 0,
        }
    }
}
