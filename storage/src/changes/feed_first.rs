//! A layer above the catalogue's store. It writes the changes of entries to the feed's files before it passes the rows of these entries on.

use std::sync::Arc;

use bytes::Bytes;

use super::Changes;
use crate::kv::backend::{Backend, BackendError, Batch, FrozenRows};

/// A store that writes the feed's files first, so that its rows are never ahead of the feed.
pub struct FeedFirst {
    changes: Arc<Changes>,
    below: Arc<dyn Backend>,
}

impl FeedFirst {
    /// Puts the layer above `below`.
    pub fn new(changes: Arc<Changes>, below: Arc<dyn Backend>) -> Self {
        FeedFirst { changes, below }
    }
}

impl Backend for FeedFirst {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        self.below.get(key)
    }

    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        self.changes.write();
        self.below.write(batch)
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError> {
        self.below.scan(from, to, limit)
    }

    fn freeze(&self, from: &'static [u8], to: &'static [u8]) -> Result<FrozenRows<'_>, BackendError> {
        self.below.freeze(from, to)
    }

    fn tidy(&self) -> Result<bool, BackendError> {
        self.below.tidy()
    }

    fn row_bytes(&self) -> Option<u64> {
        self.below.row_bytes()
    }

    fn flush(&self) -> Result<(), BackendError> {
        self.below.flush()
    }

    fn write_activity(&self) -> Option<u64> {
        self.below.write_activity()
    }
}
