//! A view of the replicated rows as of one entry, while apply continues.
//!
//! The reader walks through the rows page by page, and apply writes between two pages. Before apply changes a row
//! that the reader has not reached, it saves the old value, which the reader then uses instead of the current one.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::Catalogue;
use super::applied::AppliedState;
use super::apply::draft::Head;
use super::digest::Digest;
use super::rows::REPLICATED_RANGE;
use crate::kv::backend::{Backend, BackendError, Batch, after};

/// Number of rows in one page. The longest have 33 KiB, so this bounds how long apply waits for the reader.
const PAGE_ROWS: usize = 256;
/// Approximate overhead of a saved row in bytes, beside its key and value. Most such rows are new files, with a key and no old value.
const ROW_OVERHEAD_BYTES: usize = 128;

/// Old rows that apply saves for the reader.
pub(super) struct Freeze {
    /// The first key the reader has not reached.
    cursor: Bytes,
    /// Old values of the rows from `cursor` on that apply has changed.
    before: BTreeMap<Bytes, Option<Bytes>>,
    bytes: usize,
}

impl Freeze {
    fn new() -> Self {
        Freeze { cursor: Bytes::from_static(REPLICATED_RANGE.0), before: BTreeMap::new(), bytes: 0 }
    }

    /// Returns the size of the saved rows in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Saves the replicated rows that a batch is about to change. Local rows are skipped, because their keys come before those of all
    /// replicated ones, and so before the cursor.
    pub(super) fn save(&mut self, batch: &Batch, backend: &dyn Backend) -> Result<(), BackendError> {
        for (key, _) in batch {
            if *key < self.cursor || self.before.contains_key(key) {
                continue;
            }
            let value = backend.get(key)?;
            self.bytes += bytes(key, value.as_ref());
            self.before.insert(key.clone(), value);
        }
        Ok(())
    }

    /// Returns the next rows as they were, and whether they are the last.
    fn page(&mut self, backend: &dyn Backend) -> Result<(Vec<(Bytes, Bytes)>, bool), BackendError> {
        let now = backend.scan(&self.cursor, REPLICATED_RANGE.1, PAGE_ROWS)?;
        let last = now.len() < PAGE_ROWS;
        let end = match now.last() {
            Some((key, _)) if !last => after(key),
            _ => Bytes::from_static(REPLICATED_RANGE.1),
        };
        let mut rows: BTreeMap<Bytes, Bytes> = now.into_iter().collect();
        let later = self.before.split_off(&end);
        for (key, value) in std::mem::replace(&mut self.before, later) {
            self.bytes -= bytes(&key, value.as_ref());
            match value {
                Some(value) => rows.insert(key, value),
                None => rows.remove(&key),
            };
        }
        self.cursor = end;
        Ok((rows.into_iter().collect(), last))
    }
}

fn bytes(key: &Bytes, value: Option<&Bytes>) -> usize {
    ROW_OVERHEAD_BYTES + key.len() + value.map_or(0, Bytes::len)
}

/// A frozen view of the rows. Apply saves old rows for it until it is dropped.
pub struct Frozen<'a> {
    catalogue: &'a Catalogue,
    head: Arc<Head>,
    done: bool,
}

impl Catalogue {
    /// Freezes the replicated rows as they are now. There can be only one view at a time, so this waits until the previous one is dropped.
    pub fn freeze(&self) -> Result<Frozen<'_>, BackendError> {
        let mut view = self.lock_unfrozen();
        self.check_whole()?;
        *view = Some(Freeze::new());
        Ok(Frozen { catalogue: self, head: self.head(), done: false })
    }

    /// Computes the digest from all rows as of one entry, while apply continues. Returns the applied state, the
    /// computed digest, and the one maintained by apply.
    pub fn recompute_digest(&self) -> Result<(AppliedState, [u8; 32], [u8; 32]), BackendError> {
        let mut frozen = self.freeze()?;
        let mut digest = Digest::default();
        while let Some(rows) = frozen.next_page()? {
            rows.iter().for_each(|(key, value)| digest.add(key, value));
        }
        Ok((frozen.applied().clone(), digest.to_bytes(), frozen.digest()))
    }
}

impl Frozen<'_> {
    /// Returns the applied state at the time when the view was frozen.
    pub fn applied(&self) -> &AppliedState {
        &self.head.applied
    }

    /// Returns the level of the view's rows.
    pub fn level(&self) -> u32 {
        self.head.globals.level()
    }

    /// Returns the digest of the view's rows.
    pub fn digest(&self) -> [u8; 32] {
        self.head.digest.to_bytes()
    }

    /// Returns the next rows in order, or `None` after the last.
    pub fn next_page(&mut self) -> Result<Option<Vec<(Bytes, Bytes)>>, BackendError> {
        if self.done {
            return Ok(None);
        }
        let mut view = self.catalogue.write_lock();
        let freeze = view.as_mut().expect("only Drop of this view ends the freeze");
        let (rows, last) = freeze.page(&*self.catalogue.backend)?;
        self.done = last;
        self.catalogue.progress.notify_all();
        Ok(Some(rows))
    }
}

impl Drop for Frozen<'_> {
    fn drop(&mut self) {
        *self.catalogue.write_lock() = None;
        self.catalogue.progress.notify_all();
    }
}
