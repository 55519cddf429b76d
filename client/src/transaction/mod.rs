//! Transactions: puts, deletions and conditions in one bucket that apply together or not at all.
//!
//! # Layout
//! - this file: collects the parts; `commit`: checks the limits, uploads the content and sends the request; `error`
//!
//! # Invariants
//! - All changes have one log index, which is the version of every stored file.
//! - A transaction that exceeds a limit of its request is refused before a source is read or the cluster is asked.
//!
//! # What it does not guarantee
//! - That two reads see the same state. A transaction of conditions shows whether they did.

mod commit;
mod error;

use bytes::Bytes;
use gossamer_proto::name::{self, NameError};
pub use gossamer_proto::transaction::Invalid;
use gossamer_proto::v1::{self, FileRecord, Revision, command::Kind};

pub use error::TransactionError;

use crate::put::revision_like;
use crate::{BytesSource, Client, Condition, PutOptions, Source, Stored};

/// Changes and conditions that apply together or not at all. Each name may occur once, and all are in one bucket.
///
/// Nothing is read, sent or checked before [`Transaction::commit`].
///
/// ```no_run
/// # use gossamer_client::{Client, Condition, PutOptions, Silent, TransactionError};
/// # async fn publish(client: &Client, draft: u64) -> Result<(), TransactionError> {
/// let mut transaction = client.transaction();
/// transaction.put_bytes("site/index.html", "<a href=news.html>".into(), PutOptions::default());
/// transaction.put_bytes("site/news.html", "News".into(), PutOptions::default());
/// transaction.delete("site/draft.html", Some(Condition::IfVersion(draft)));
/// let committed = transaction.commit(&Silent).await?;
/// println!("both files have version {}", committed.version);
/// # Ok(())
/// # }
/// ```
#[must_use = "a transaction does nothing until it is committed"]
pub struct Transaction<'a> {
    client: &'a Client,
    puts: Vec<PlannedPut<'a>>,
    /// The deletions and conditions.
    rest: v1::Transaction,
    /// The first name that was refused.
    invalid_name: Option<NameError>,
}

struct PlannedPut<'a> {
    name: String,
    options: PutOptions,
    revision: Option<Box<Revision>>,
    source: Box<dyn Source + 'a>,
}

/// The result of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Committed {
    /// The log index of all its changes, and so the version of every file that it has stored.
    pub version: u64,
    /// One for each put, in their order.
    pub stored: Vec<Stored>,
}

impl<'a> Transaction<'a> {
    pub(crate) fn new(client: &'a Client) -> Self {
        Transaction { client, puts: Vec::new(), rest: v1::Transaction::default(), invalid_name: None }
    }

    /// Stores `source` under `name`, like [`Client::put`]. The source stays open until the transaction ends.
    pub fn put(&mut self, name: &str, source: impl Source + 'a, options: PutOptions) -> &mut Self {
        let name = self.accept(name::complete(name));
        self.puts.push(PlannedPut { name, options, revision: None, source: Box::new(source) });
        self
    }

    /// Stores bytes from memory.
    pub fn put_bytes(&mut self, name: &str, bytes: Bytes, options: PutOptions) -> &mut Self {
        self.put(name, BytesSource::new(bytes), options)
    }

    /// Stores a folder, whose `name` ends with a slash.
    pub fn put_folder(&mut self, name: &str, options: PutOptions) -> &mut Self {
        let source = Box::new(BytesSource::new(Bytes::new()));
        self.puts.push(PlannedPut { name: name.to_owned(), options, revision: None, source });
        self
    }

    /// Stores a file, folder or symbolic link with the mode, owner and extended attributes of `original`.
    pub fn put_like(
        &mut self,
        name: &str,
        source: impl Source + 'a,
        options: PutOptions,
        original: &FileRecord,
    ) -> &mut Self {
        let name = self.accept(name::complete_entry(name));
        let revision = Some(revision_like(original));
        self.puts.push(PlannedPut { name, options, revision, source: Box::new(source) });
        self
    }

    /// Deletes a file, or the record of a folder. The transaction is refused if there is none.
    pub fn delete(&mut self, name: &str, condition: Option<Condition>) -> &mut Self {
        let name = self.accept(name::complete_entry(name));
        let remove = v1::Remove { name, condition: condition.map(Into::into), ..Default::default() };
        self.rest.changes.push(v1::Command { operation: None, kind: Some(Kind::Remove(remove)) });
        self
    }

    /// Adds a condition on a name that the transaction does not change.
    pub fn require(&mut self, name: &str, condition: Condition) -> &mut Self {
        let name = self.accept(name::complete_entry(name));
        self.rest.conditions.push(v1::NameCondition { name, condition: Some(condition.into()) });
        self
    }

    /// Adds the condition that `folder` has no other files or records of folders, at any depth, than those that this transaction puts,
    /// deletes or requires. Full names that begin with one of `except` do not count.
    pub fn require_no_others(&mut self, folder: &str, except: &[&str]) -> &mut Self {
        let exceptions = except.iter().map(|prefix| (*prefix).to_owned()).collect();
        self.rest.folders.push(v1::FolderCondition { folder: folder.to_owned(), exceptions });
        self
    }

    /// Returns a valid name, or keeps the error for the commit.
    fn accept(&mut self, name: Result<String, NameError>) -> String {
        name.unwrap_or_else(|error| {
            self.invalid_name.get_or_insert(error);
            String::new()
        })
    }
}
