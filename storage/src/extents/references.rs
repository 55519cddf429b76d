//! Tracks which records name which chunks, and so what a Collect may free.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::chunk_list::content_chunks;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::is_bulk;

use super::rows::{self, ListProgress, Missing};
use super::share::Need;
use super::{Chunks, Owner, locked};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Which nodes a reference asks to store its chunk.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// All.
    Common,
    /// The assignees.
    Bulk,
}

impl Chunks {
    /// Notes that a record names these chunks, and which of them are missing. Called under [`Chunks::lock`], in the catalogue's
    /// transaction.
    ///
    /// With `depth` 1, the chunks contain the hash list. It is expanded in the background ([`Chunks::expand`]), because a list
    /// has up to 32,768 hashes, too many for one transaction. Until then the list counts as missing, and nothing is freed.
    ///
    /// `size` is the size of the record's content in bytes. It gives the length of missing chunks.
    pub(crate) fn reference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
        size: u64,
    ) -> Result<(), BackendError> {
        let named = if depth == 0 { size } else { content_chunks(size) * Hash::BYTES as u64 };
        let class = if depth == 0 && is_bulk(size) { Class::Bulk } else { Class::Common };
        for (at, hash) in hashes.iter().enumerate() {
            let rest = named.saturating_sub((at * CHUNK_BYTES) as u64);
            self.reference_one(txn, owner, hash, rest.min(CHUNK_BYTES as u64) as usize, class)?;
            let list = rows::list(owner, hash);
            if depth > 0 && txn.get(&list)?.is_none() {
                txn.set(list, rows::list_progress(ListProgress::Reference(0)));
                self.counts.unexpanded.fetch_add(1, Ordering::Relaxed);
                self.index.repair_due.store(true, Ordering::Relaxed);
            }
        }
        Ok(())
    }

    /// Notes that a record was removed or replaced. Called under [`Chunks::lock`], in the catalogue's transaction. References
    /// from hash lists are removed in the background, as they were added.
    pub(crate) fn dereference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
    ) -> Result<(), BackendError> {
        for hash in hashes {
            if depth == 0 || self.never_expanded(txn, owner, hash)? {
                self.dereference_one(txn, owner, hash)?;
            }
        }
        Ok(())
    }

    /// Notes that the Collect with this number is applied, in the same transaction.
    pub fn collected(&self, txn: &mut Transaction<'_>, number: u64) {
        let before = self.collect_number();
        txn.set(rows::COLLECT_KEY, rows::number(number));
        self.counts.collect.store(number, Ordering::Relaxed);
        if number > before + 1 {
            // A snapshot made the number jump, so tags assigned since then may be too low.
            self.counts.floor.fetch_max(number - 1, Ordering::Relaxed);
        }
        let grace = self.counts.grace.load(Ordering::Relaxed);
        self.counts.grace.store(grace.saturating_sub(1), Ordering::Relaxed);
        self.index.collect_due.store(true, Ordering::Relaxed);
    }

    /// Notes that the log that existed at startup is applied. Before that, nothing is freed. From then on, every chunk without a reference
    /// counts as tagged with the current number, because an upload that this node confirmed before the restart may not be in the log yet.
    pub fn replayed(&self) {
        let _guard = self.lock();
        self.counts.floor.fetch_max(self.collect_number(), Ordering::Relaxed);
        self.counts.replayed.store(true, Ordering::Relaxed);
        self.index.collect_due.store(true, Ordering::Relaxed);
    }

    /// Returns up to `limit` of the records that name a chunk.
    pub(crate) fn owners(&self, hash: &Hash, limit: usize) -> Result<Vec<Owner>, BackendError> {
        let references = self.backend.scan(&rows::of(b'R', hash), &rows::beyond(b'R', Some(hash)), limit)?;
        references.iter().map(|(key, _)| rows::owner_of(key)).collect()
    }

    /// Returns those of `hashes` that a record names, and that are neither in an extent nor about to be copied there from the log.
    pub fn lacking(&self, hashes: &[Hash]) -> Result<Vec<Hash>, BackendError> {
        let mut lacking = Vec::new();
        if self.refused().is_none() {
            for hash in hashes {
                if (self.is_missing(hash)? || self.is_elsewhere(hash)?) && self.locate(hash)?.is_none() {
                    lacking.push(*hash);
                }
            }
        }
        Ok(lacking)
    }

    /// Adds one reference. `length` is the maximum length of the chunk in bytes.
    pub(super) fn reference_one(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hash: &Hash,
        length: usize,
        class: Class,
    ) -> Result<(), BackendError> {
        let (reference, bulk_length) =
            (rows::reference(hash, owner), (class == Class::Bulk).then_some(length as u32));
        // A record may name one chunk in both ways, and then all nodes need it.
        if class == Class::Common || txn.get(&reference)?.is_none() {
            txn.set(reference, rows::bulk_length(bulk_length));
        }
        let need = self.need_of(hash, bulk_length);
        let (location_key, tag) = (rows::key(b'L', hash), rows::key(b'U', hash));
        if let Some(location) = txn.get(&location_key)? {
            let is_new = txn.sets(&location_key);
            if txn.sets(&tag) || !is_new && txn.get(&tag)?.is_some() {
                let bytes = rows::read_location(&location)?.span();
                locked(&self.unreferenced).remove(bytes);
                if need == Need::Elsewhere {
                    self.set_surplus(txn, hash, Some(bytes))?;
                }
            } else if class == Class::Common {
                self.make_common(txn, hash)?;
            }
            if is_new {
                // The chunk was stored in this transaction, and its only tag is from this transaction, too.
                txn.discard_write(&tag);
            } else {
                txn.remove(Bytes::copy_from_slice(&tag));
            }
            return Ok(());
        }
        let missing = rows::of(b'M', hash);
        if need.is_wanted() && txn.get(&missing)?.is_none() {
            let chunk = Missing { is_bulk: need.is_bulk(), ..Missing::new(length) };
            txn.set(missing, rows::missing(chunk));
            self.counts.health.lose(chunk);
            self.index.repair_due.store(true, Ordering::Relaxed);
        } else if class == Class::Common {
            self.make_common(txn, hash)?;
        }
        Ok(())
    }

    /// Corrects the rows of a chunk whose earlier references may all have been bulk.
    fn make_common(&self, txn: &mut Transaction<'_>, hash: &Hash) -> Result<(), BackendError> {
        if self.is_placed()
            && (txn.get(&rows::key(b'S', hash))?.is_some() || txn.get(&rows::key(b'M', hash))?.is_some())
        {
            self.reconcile(txn, hash)?;
        }
        Ok(())
    }

    pub(super) fn dereference_one(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hash: &Hash,
    ) -> Result<(), BackendError> {
        let reference = rows::reference(hash, owner);
        let removed = if self.is_placed() { txn.get(&reference)? } else { None };
        txn.remove(reference.clone());
        if self.try_defer(txn, hash)? {
            return Ok(());
        }
        // Checks newer references first. When a file is overwritten with the same content, or many names of one content are
        // removed, older references leave deleted rows behind, which a scan from the start would have to skip each time.
        let other = match txn.scan(&reference, &rows::beyond(b'R', Some(hash)), 1)?.pop() {
            None => txn.scan(&rows::of(b'R', hash), &reference, 1)?.pop(),
            newer => newer,
        };
        if let Some((_, other)) = other {
            let may_be_bulk_now = removed.is_some_and(|removed| removed.is_empty()) && !other.is_empty();
            return if may_be_bulk_now { self.reconcile(txn, hash) } else { Ok(()) };
        }
        self.release_chunk(txn, hash, removed.and_then(|removed| rows::read_bulk_length(&removed)))
    }

    /// Tags a chunk that no record names any more. `bulk_length` is what its last reference said.
    pub(super) fn release_chunk(
        &self,
        txn: &mut Transaction<'_>,
        hash: &Hash,
        bulk_length: Option<u32>,
    ) -> Result<(), BackendError> {
        if self.is_placed() {
            self.set_surplus(txn, hash, None)?;
        }
        if let Some(location) = txn.get(&rows::key(b'L', hash))? {
            let (tag, number) = (rows::of(b'U', hash), self.collect_number());
            // A file may name a chunk more than once.
            if txn.get(&tag)?.is_none() {
                locked(&self.unreferenced).release(number, rows::read_location(&location)?.span());
            }
            txn.set(tag, rows::number(number));
        } else if let Some(length) = bulk_length
            && !self.is_assigned(hash)
        {
            locked(&self.unreferenced).release_elsewhere(length.into());
        }
        let missing = rows::of(b'M', hash);
        if let Some(value) = txn.get(&missing)? {
            self.counts.health.remove_missing(rows::read_missing(&value)?);
            txn.remove(missing);
        }
        Ok(())
    }

    /// Notes that the references of a list must be removed. Returns true if none of it was expanded, so that only the reference
    /// to the list itself exists.
    fn never_expanded(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hash: &Hash,
    ) -> Result<bool, BackendError> {
        let list = rows::list(owner, hash);
        let state = txn.get(&list)?.map(|value| rows::read_list_progress(&value)).transpose()?;
        if let Some(ListProgress::Reference(_)) = state {
            self.counts.unexpanded.fetch_sub(1, Ordering::Relaxed);
        }
        match state {
            Some(ListProgress::Reference(0)) => {
                txn.remove(list);
                return Ok(true);
            }
            Some(ListProgress::Dereference(_)) => {}
            Some(ListProgress::Reference(_)) | None => {
                txn.set(list, rows::list_progress(ListProgress::Dereference(0)));
                self.index.repair_due.store(true, Ordering::Relaxed);
            }
        }
        Ok(false)
    }
}
