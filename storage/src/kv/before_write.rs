//! A layer above a store that runs a function before it passes each batch on.

use std::sync::Arc;

use bytes::Bytes;

use super::backend::{Backend, BackendError, Batch, FrozenRows, Row};

/// A store that calls `prepare` with each batch, and only then writes it.
pub(crate) struct BeforeWrite<F> {
    below: Arc<dyn Backend>,
    prepare: F,
}

impl<F: Fn(&[Row])> BeforeWrite<F> {
    /// Puts the layer above `below`.
    pub(crate) fn new(below: Arc<dyn Backend>, prepare: F) -> Self {
        BeforeWrite { below, prepare }
    }
}

impl<F: Fn(&[Row]) + Send + Sync> Backend for BeforeWrite<F> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        self.below.get(key)
    }

    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        (self.prepare)(&batch);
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
