//! Turns the parts of a transaction into a request of the client library.
//!
//! # Invariants
//! - A file is stored only with the hash that the plan has for it, or else with its stamp.

use std::io::{self, Read};
use std::path::PathBuf;

use gossamer_client::transaction::Invalid;
use gossamer_client::{Bytes, BytesSource, PutError, PutOptions, Source, Transaction, TransactionError};
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_sync::rule::{self, describe_within_mode};

use super::upload::StampedFile;
use super::{Link, read_mode};
use crate::sets::git;
use crate::{Condition, FolderError, Hash, Name, Part, StoreError, Transacted, Upload};

/// A larger one is not held in memory.
const MAX_SHARED_INDEX_BYTES: u64 = 256 << 20;

type File = Option<PathBuf>;

pub(super) struct Request<'a> {
    link: &'a Link,
    transaction: Transaction<'a>,
}

impl<'a> Request<'a> {
    pub(super) fn new(link: &'a Link) -> Self {
        Request { link, transaction: link.client.transaction() }
    }

    pub(super) async fn commit(mut self, parts: Vec<Part<File>>) -> Result<Transacted, StoreError> {
        for part in parts {
            self.add_part(part).await?;
        }
        let link = self.link;
        match Box::pin(self.transaction.commit(&*link.progress)).await {
            Ok(committed) => Ok(Transacted::Applied { version: committed.version }),
            Err(TransactionError::Condition { name, .. }) => {
                let name = name.strip_prefix(&link.there).and_then(|name| Name::parse(name).ok());
                Ok(Transacted::ConditionFailed { name })
            }
            Err(TransactionError::Unsupported { .. }) => Ok(Transacted::Unavailable),
            Err(TransactionError::Content(PutError::Changed { .. })) => Err(StoreError::Changed),
            Err(TransactionError::Invalid(Invalid::TooManyParts(_) | Invalid::TooLarge(_))) => {
                let why = "this git repository has too many references and logs for one transaction; run \
                    `git pack-refs --all`, and delete old logs in .git/logs/refs/";
                Err(StoreError::Unsupported(why.to_owned()))
            }
            Err(error) => Err(link.judge(error.kind(), error).await),
        }
    }

    async fn add_part(&mut self, part: Part<File>) -> Result<(), StoreError> {
        let link = self.link;
        match part {
            Part::Put { name, upload: Upload { file, stamp, attributes }, hash, condition } => {
                let options = PutOptions { condition: Some(condition), attributes: Some(attributes) };
                let upload =
                    rule::Upload { name: &link.complete(&name), options, mode: read_mode(file.as_deref()) };
                // A source keeps its file open, and a new repository may have thousands of small ones. A shared index gets a new stamp
                // whenever git reads it.
                let max_bytes =
                    if git::is_shared_index(&name) { MAX_SHARED_INDEX_BYTES } else { INLINE_BYTES as u64 };
                if stamp.size <= max_bytes {
                    self.add_put(upload, BytesSource::new(self.read_whole(file, stamp.size, hash).await?))
                        .await?;
                } else {
                    self.add_put(upload, StampedFile::open(&link.world, file, stamp).await?).await?;
                }
            }
            Part::PutFolder { name, folder, condition } => {
                let options = PutOptions { condition: Some(condition), attributes: None };
                let upload =
                    rule::Upload { name: &link.complete(&name), options, mode: read_mode(folder.as_deref()) };
                self.add_put(upload, BytesSource::new(Bytes::new())).await?;
            }
            Part::Delete { name, version } => {
                self.transaction.delete(&link.complete(&name), Some(Condition::IfVersion(version)));
            }
            Part::Require { name, condition } => {
                self.transaction.require(&link.complete(&name), condition);
            }
            Part::RequireNoOthers { folder, except } => {
                let except: Vec<String> = except.iter().map(|name| link.complete(name)).collect();
                let except: Vec<&str> = except.iter().map(String::as_str).collect();
                self.transaction.require_no_others(&link.complete(&folder), &except);
            }
        }
        Ok(())
    }

    async fn add_put(
        &mut self,
        upload: rule::Upload<'_>,
        source: impl Source + 'a,
    ) -> Result<(), StoreError> {
        match describe_within_mode(&self.link.client, upload).await {
            Ok(Some(like)) => self.transaction.put_like(upload.name, source, upload.options, &like),
            Ok(None) if upload.name.ends_with('/') => {
                self.transaction.put_folder(upload.name, upload.options)
            }
            Ok(None) => self.transaction.put(upload.name, source, upload.options),
            Err(error) => return Err(self.link.judge(error.kind(), error).await),
        };
        Ok(())
    }

    async fn read_whole(&self, file: File, size: u64, hash: Hash) -> Result<Bytes, StoreError> {
        let read = move || {
            let mut content = Vec::new();
            let file = std::fs::File::open(file.ok_or(io::ErrorKind::NotFound)?)?;
            file.take(size + 1).read_to_end(&mut content).map(|_| content)
        };
        match self.link.world.blocking.run(read).await.map_err(FolderError::from) {
            Ok(content) if Hash::of(&content) == hash => Ok(content.into()),
            Err(FolderError::Failed(why)) => Err(StoreError::Failed(why)),
            _ => Err(StoreError::Changed),
        }
    }
}
