//! The changes of a session in a place that its key may write but not read.
//!
//! # Invariants
//! - Every change has a condition, so it affects only a free name, or a version that the caller has stored.

use bytes::Bytes;
use gossamer_proto::name;
use gossamer_proto::v1::{self, task};

use super::{MountError, Session};
use crate::delete::deletion;
use crate::{Condition, Source};

/// Stores and removes whole files, which needs no right to read. Each call fails with [`MountError::Conflict`] unless its condition holds.
#[derive(Clone, Copy)]
pub struct WriteOnly<'a>(pub &'a Session);

impl WriteOnly<'_> {
    /// Stores a file, and returns its version.
    pub async fn put(
        self,
        name: &str,
        source: &mut dyn Source,
        condition: Condition,
    ) -> Result<u64, MountError> {
        name::check(name)?;
        let stored = self.0.writer().plain_put(name.to_owned(), condition).run(source).await;
        self.0.noting_end(stored.map(|stored| stored.version).map_err(MountError::from))
    }

    /// Stores the record of a folder that has none, and returns its version.
    pub async fn put_folder(self, name: &str) -> Result<u64, MountError> {
        name::check_entry(name)?;
        let put = self.0.writer().plain_put(name.to_owned(), Condition::IfAbsent);
        let stored = Box::pin(put.inline(Bytes::new(), Bytes::new())).await;
        self.0.noting_end(stored.map(|stored| stored.version).map_err(MountError::from))
    }

    /// Removes this version of a file or of an empty folder.
    pub async fn remove(self, name: &str, version: u64) -> Result<(), MountError> {
        let delete = deletion(name.to_owned(), Some(Condition::IfVersion(version)));
        let task = |operation| task::Kind::Delete(v1::Delete { operation, ..delete });
        self.0.noting_end(self.0.volume.client.change_as(Some(self.0.id()), task).await).map(drop)
    }
}
