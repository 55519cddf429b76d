//! Hash lists of large files: expands them into references, and removes these again, in bounded steps.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;

use super::IndexGuard;
use super::references::Class;
use crate::extents::lock::yield_lock;
use crate::extents::rows::{self, ListProgress};
use crate::extents::{ChunkError, Chunks, Owner};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Number of hashes in one transaction. It holds the index lock, so apply waits for it.
const STEP_HASHES: usize = 1024;
/// Number of lists in one page.
const PAGE_LISTS: usize = 256;

impl Chunks {
    /// Processes all hash lists that can be processed. A list can be expanded only if its chunk is held. Returns how many were finished.
    pub(crate) fn expand(&self) -> Result<usize, ChunkError> {
        let mut finished = 0;
        let mut from = Bytes::from_static(b"X");
        loop {
            let page = self.backend.scan(&from, &rows::end(b'X'), PAGE_LISTS)?;
            let Some((last, _)) = page.last() else { return Ok(finished) };
            // The smallest key larger than `last`.
            from = [last.as_ref(), &[0]].concat().into();
            for (key, _) in &page {
                let (owner, list) = rows::owner_and_list(key)?;
                finished += usize::from(self.process_list(owner, &list)?);
            }
        }
    }

    /// Returns some of the lists that cannot be expanded because they are not held.
    pub(crate) fn absent_lists(&self) -> Result<BTreeSet<Hash>, BackendError> {
        let mut absent = BTreeSet::new();
        for (key, _) in self.backend.scan(b"X", &rows::end(b'X'), PAGE_LISTS)? {
            let (_, list) = rows::owner_and_list(&key)?;
            if self.locate(&list)?.is_none() {
                absent.insert(list);
            }
        }
        Ok(absent)
    }

    /// Returns whether the chunks of a record that was released still have to lose their references, or to get their tags.
    pub fn is_dereferencing(&self) -> Result<bool, BackendError> {
        // A list may leave deferred chunks when it ends, so it is looked at first.
        let lists = self.backend.scan(b"X", &rows::end(b'X'), PAGE_LISTS)?;
        let is_released = |state| matches!(rows::read_list_progress(state), Ok(ListProgress::Dereference(_)));
        Ok(lists.iter().any(|(_, state)| is_released(state)) || self.has_deferred())
    }

    /// Returns the hashes in one chunk of a hash list, or none if this node lacks it.
    pub fn listed_in(&self, list: &Hash) -> Result<Vec<Hash>, ChunkError> {
        match self.get_checked(list) {
            Err(ChunkError::Corrupt(_)) => Ok(Vec::new()),
            held => Ok(held?.and_then(|content| Hash::list(&content).ok()).unwrap_or_default()),
        }
    }

    fn process_list(&self, owner: Owner, list: &Hash) -> Result<bool, ChunkError> {
        let held = match self.get_checked(list) {
            Ok(held) => held,
            // The damaged list was dropped and will be fetched again.
            Err(ChunkError::Corrupt(_)) => None,
            Err(error) => return Err(error),
        };
        let Some(content) = held else {
            return Ok(self.is_being_dereferenced(owner, list)? && self.dereference_lost_list(owner, list)?);
        };
        let hashes = Hash::list(&content).unwrap_or_else(|error| {
            tracing::error!(%list, %error, "a chunk that a record uses as a hash list is not one");
            Vec::new()
        });
        while self.lock().advance_list(owner, list, &hashes)? {
            yield_lock();
        }
        Ok(true)
    }

    fn is_being_dereferenced(&self, owner: Owner, list: &Hash) -> Result<bool, BackendError> {
        let state = self.backend.get(&rows::list(owner, list))?;
        Ok(matches!(
            state.map(|value| rows::read_list_progress(&value)).transpose()?,
            Some(ListProgress::Dereference(_))
        ))
    }

    /// Removes all references of an owner whose list was lost after it had been expanded. Searches all references.
    fn dereference_lost_list(&self, owner: Owner, list: &Hash) -> Result<bool, BackendError> {
        let mut from = Bytes::from_static(b"R");
        loop {
            let guard = self.lock();
            let page = self.backend.scan(&from, &rows::end(b'R'), STEP_HASHES)?;
            let mut txn = Transaction::new(&*self.backend);
            for (key, _) in &page {
                if rows::owner_of(key)? == owner {
                    guard.dereference_one(&mut txn, owner, &rows::hash_of(key)?)?;
                }
            }
            if let Some((last, _)) = page.last() {
                from = [last.as_ref(), &[0]].concat().into();
            } else {
                txn.remove(rows::list(owner, list));
            }
            self.backend.write(txn.into_batch())?;
            if page.is_empty() {
                return Ok(true);
            }
            drop(guard);
            yield_lock();
        }
    }
}

impl IndexGuard<'_> {
    /// Processes one transaction's share of a list. Returns false at the end of the list.
    pub(in crate::extents) fn advance_list(
        self,
        owner: Owner,
        list: &Hash,
        hashes: &[Hash],
    ) -> Result<bool, BackendError> {
        let key = rows::list(owner, list);
        let mut txn = Transaction::new(&*self.index.backend);
        let Some(state) = txn.get(&key)? else { return Ok(false) };
        let (ListProgress::Reference(done) | ListProgress::Dereference(done)) =
            rows::read_list_progress(&state)?;
        let adding = matches!(rows::read_list_progress(&state)?, ListProgress::Reference(_));
        let rest = hashes.get(done as usize..).unwrap_or_default();
        let part = &rest[..rest.len().min(STEP_HASHES)];
        for hash in part {
            if adding {
                self.reference_one(&mut txn, owner, hash, CHUNK_BYTES, Class::Bulk)?;
            } else {
                self.dereference_one(&mut txn, owner, hash)?;
            }
        }
        let more = part.len() < rest.len();
        // Cannot overflow, because a list chunk has at most HASHES_PER_CHUNK hashes.
        let done = done + part.len() as u32;
        if more {
            txn.set(
                key,
                rows::list_progress(if adding {
                    ListProgress::Reference(done)
                } else {
                    ListProgress::Dereference(done)
                }),
            );
        } else {
            txn.remove(key);
            if !adding {
                self.dereference_one(&mut txn, owner, list)?;
            }
        }
        self.index.backend.write(txn.into_batch())?;
        if adding && !more {
            self.index.counts.unexpanded.fetch_sub(1, Ordering::Relaxed);
            self.held.wake_collect();
        }
        Ok(more)
    }
}
