//! Brings old records back, or purges them. Undo copies records, so no content moves, nothing is deleted, and it can be undone.

use gossamer_proto::name;
use gossamer_proto::v1::{self, history_change};

use super::Usage;
use crate::{AskError, Client, Condition, CopyError};

/// The result of a purge.
#[derive(Clone, Copy, Debug, Default)]
pub struct Purged {
    /// The records that are gone.
    pub dropped: Usage,
    /// The records that snapshots or S3 versioning still retain.
    pub retained: Usage,
}

impl Client {
    /// Makes a copy of an old version the current one, and returns the version of the copy.
    pub async fn restore(
        &self,
        name: &str,
        version: u64,
        condition: Option<Condition>,
    ) -> Result<u64, CopyError> {
        let name = name::complete_entry(name)?;
        self.copy_record(name.clone(), Some(version), name, condition, false).await
    }

    /// Drops what undo retains of a file, a folder, or with `""` of everything. Needs the right to own it.
    pub async fn purge(&self, scope: &str) -> Result<Purged, AskError> {
        let upto = self.last_index().await?;
        self.purge_upto(scope, upto).await
    }

    /// The same, but only for what was deleted or replaced up to this log entry: see [`Client::last_index`].
    pub async fn purge_upto(&self, scope: &str, upto: u64) -> Result<Purged, AskError> {
        let mut purge = v1::Purge { scope: scope.to_owned(), upto, after: None };
        let mut purged = Purged::default();
        loop {
            let step = self.change_history(
                format!("purge {scope:?}"),
                history_change::Kind::Purge(purge.clone()),
                None,
            );
            let released = step.await?.released.unwrap_or_default();
            purged.dropped += released.dropped.unwrap_or_default();
            purged.retained += released.retained.unwrap_or_default();
            purge.after = released.next;
            if purge.after.is_none() {
                return Ok(purged);
            }
        }
    }
}
