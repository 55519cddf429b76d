//! Hash lists of large files: expands them into references, and removes these again, in bounded steps.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;

use super::references::Class;
use super::{Index, IndexGuard};
use crate::extents::Owner;
use crate::extents::lock::yield_lock;
use crate::extents::rows::{self, ListProgress};
use crate::kv::backend::{BackendError, after};
use crate::kv::transaction::Transaction;

/// Number of hashes in one transaction. It holds the index lock, so apply waits for it.
const STEP_HASHES: usize = 1024;
/// Number of lists in one page.
const PAGE_LISTS: usize = 256;

impl Index {
    /// Visits the keys and values of the rows of all lists whose references have to be added or removed.
    pub(in crate::extents) fn for_each_list<E: From<BackendError>>(
        &self,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut from = Bytes::from_static(b"X");
        loop {
            let page = self.backend.scan(&from, &rows::end(b'X'), PAGE_LISTS)?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            from = after(last);
            page.iter().try_for_each(|(key, value)| visit(key, value))?;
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

    /// Returns the records that were released, but whose chunks still have their references.
    pub fn list_released(&self) -> Result<BTreeSet<Owner>, BackendError> {
        let mut released = BTreeSet::new();
        self.for_each_list::<BackendError>(|key, state| {
            if let ListProgress::Dereference(_) = rows::read_list_progress(state)? {
                released.insert(rows::owner_and_list(key)?.0);
            }
            Ok(())
        })?;
        Ok(released)
    }

    /// Returns whether a record names this chunk that is not among the `released` ones.
    pub fn is_named(&self, hash: &Hash, released: &BTreeSet<Owner>) -> Result<bool, BackendError> {
        Ok(self.owners(hash, released.len() + 1)?.iter().any(|owner| !released.contains(owner)))
    }

    pub(in crate::extents) fn is_being_dereferenced(
        &self,
        owner: Owner,
        list: &Hash,
    ) -> Result<bool, BackendError> {
        let state = self.backend.get(&rows::list(owner, list))?;
        Ok(matches!(
            state.map(|value| rows::read_list_progress(&value)).transpose()?,
            Some(ListProgress::Dereference(_))
        ))
    }

    /// Removes all references of an owner whose list was lost after it had been expanded. Searches all references.
    pub(in crate::extents) fn dereference_lost_list(
        &self,
        owner: Owner,
        list: &Hash,
    ) -> Result<bool, BackendError> {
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
        let mut txn = Transaction::new(&*self.backend);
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
            let progress = if adding { ListProgress::Reference } else { ListProgress::Dereference };
            txn.set(key, rows::list_progress(progress(done)));
        } else {
            txn.remove(key);
            if !adding {
                self.dereference_one(&mut txn, owner, list)?;
            }
        }
        self.backend.write(txn.into_batch())?;
        if adding && !more {
            self.counts.unexpanded.fetch_sub(1, Ordering::Relaxed);
            self.held.wake_collect();
        }
        Ok(more)
    }
}
