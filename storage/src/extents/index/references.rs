//! Tracks which records name which chunks, and so what a Collect may free.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::chunk_list::content_chunks;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::{Form, is_bulk};
use gossamer_records::v1::Placement;

use super::share::Cause;
use super::{Index, IndexGuard};
use crate::extents::append::AppendedRecord;
use crate::extents::held::Held;
use crate::extents::rows::{self, ListProgress, Missing};
use crate::extents::small::span_of_all;
use crate::extents::{ChunkError, Owner, Purpose};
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

/// What apply does to the index. It holds the lock until its transaction is written.
///
/// # Contract
/// - The methods read and write only local rows, through the transaction: a dereference sees the references made earlier in it.
/// - A list of hashes may name a chunk more than once.
/// - A chunk that was put but is not named by any record stays at least until the second Collect after that.
pub trait LockedIndex {
    /// Stores all of these small chunks, whose hashes were checked, or none. May use the reserve. Must come first in a transaction.
    fn put(&self, txn: &mut Transaction<'_>, chunks: &[(Hash, Bytes)]) -> Result<(), ChunkError>;
    /// Notes that a record of `size` bytes names these chunks, and which of them are missing.
    ///
    /// With `depth` 1, the chunks contain the hash list. It is expanded in the background, because a list has up to 32,768 hashes, too
    /// many for one transaction. Until then the list counts as missing, and nothing is freed.
    fn reference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
        size: u64,
    ) -> Result<(), BackendError>;
    /// Notes that a record was removed or replaced. References from hash lists are removed in the background, as they were added.
    fn dereference(
        &self,
        txn: &mut Transaction<'_>,
        owner: Owner,
        hashes: &[Hash],
        depth: u32,
    ) -> Result<(), BackendError>;
    /// Notes that the Collect with this number is applied.
    fn collected(&self, txn: &mut Transaction<'_>, number: u64);
    /// Follows the placement that holds from now on, and cancels the pending drop.
    fn place(&self, _placement: &Arc<Placement>) {}
}

impl Index {
    /// Returns up to `limit` of the records that name a chunk.
    pub(crate) fn owners(&self, hash: &Hash, limit: usize) -> Result<Vec<Owner>, BackendError> {
        let references = self.backend.scan(&rows::of(b'R', hash), &rows::beyond(b'R', Some(hash)), limit)?;
        references.iter().map(|(key, _)| rows::owner_of(key)).collect()
    }
}

impl LockedIndex for IndexGuard<'_> {
    fn put(&self, txn: &mut Transaction<'_>, chunks: &[(Hash, Bytes)]) -> Result<(), ChunkError> {
        self.disks.check()?;
        let tag = rows::number(self.collect_number());
        let mut batch = Vec::with_capacity(2 * chunks.len() + 1);
        let (mut absent, mut seen) = (Vec::with_capacity(chunks.len()), BTreeSet::new());
        let mut other_forms = Vec::with_capacity(chunks.len());
        for (hash, data) in chunks.iter().filter(|(hash, _)| seen.insert(*hash)) {
            let held = self.find_small(hash, data)?;
            if held.get(Form::Whole).is_some() {
                self.cancel_drop(hash);
                batch.extend(self.protected(hash, &tag)?);
            } else {
                absent.push((*hash, data));
                other_forms.push(held);
            }
        }
        if !absent.is_empty() {
            let folder = self.disks.folder();
            // Only counts the bytes, because this purpose is never refused.
            let _ = folder.space.try_claim(span_of_all(&absent), Purpose::Apply)?;
            let appended = folder.append_all(&absent)?;
            self.note_indexed(folder, &appended);
            for (((hash, _), held), AppendedRecord(at)) in absent.iter().zip(other_forms).zip(&appended) {
                batch.extend(self.rows_of(hash, held, at, &tag)?);
            }
            batch.push(folder.watermark_row());
        }
        batch.into_iter().for_each(|(key, value)| txn.write(key, value));
        Ok(())
    }

    fn reference(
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
                self.held.wake_repair();
            }
        }
        Ok(())
    }

    fn dereference(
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

    fn collected(&self, txn: &mut Transaction<'_>, number: u64) {
        let before = self.collect_number();
        txn.set(rows::COLLECT_KEY, rows::number(number));
        self.counts.collect.store(number, Ordering::Relaxed);
        if number > before + 1 {
            // A snapshot made the number jump, so tags assigned since then may be too low.
            self.counts.floor.fetch_max(number - 1, Ordering::Relaxed);
        }
        let grace = self.counts.grace.load(Ordering::Relaxed);
        self.counts.grace.store(grace.saturating_sub(1), Ordering::Relaxed);
        self.held.wake_collect();
    }

    fn place(&self, placement: &Arc<Placement>) {
        self.share.lock().follow(placement.clone());
    }
}

impl IndexGuard<'_> {
    /// Notes that the log that existed at startup is applied. Before that, nothing is freed. From then on, every chunk without a reference
    /// counts as tagged with the current number, because an upload that this node confirmed before the restart may not be in the log yet.
    pub fn replayed(self) {
        self.counts.floor.fetch_max(self.collect_number(), Ordering::Relaxed);
        self.counts.replayed.store(true, Ordering::Relaxed);
        self.held.wake_collect();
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
        if class == Class::Bulk && self.counts.postpones_bulk.load(Ordering::Relaxed) {
            return Ok(());
        }
        self.follow_reference(txn, hash, length, class)
    }

    /// Corrects the rows of a chunk that has got a reference: removes its tag, or marks it as missing or surplus.
    pub(super) fn follow_reference(
        &self,
        txn: &mut Transaction<'_>,
        hash: &Hash,
        length: usize,
        class: Class,
    ) -> Result<(), BackendError> {
        let need = self.need_of(hash, (class == Class::Bulk).then_some(length as u32));
        let (location_key, tag) = (rows::key(b'L', hash), rows::key(b'U', hash));
        if let Some(location) = txn.get(&location_key)? {
            let held = Held::decode(&location)?;
            // The chunk was stored in this transaction, and so its only tag is from this transaction, too.
            let is_new = txn.sets(&location_key) && !held.has_pieces();
            if txn.sets(&tag) || !is_new && txn.get(&tag)?.is_some() {
                self.unreferenced().remove(held.span());
                if need.is_unmet_by(held.forms()) {
                    self.missing_queue.push(hash, length);
                    self.reconcile(txn, hash, Cause::Other)?;
                } else if let surplus @ Some(_) = need.find_surplus(&held) {
                    self.set_surplus(txn, hash, surplus)?;
                }
            } else if class == Class::Common && held.has_pieces() {
                self.reconcile(txn, hash, Cause::Other)?;
            } else if class == Class::Common {
                self.make_common(txn, hash)?;
            }
            if is_new {
                txn.discard_write(&tag);
            } else {
                txn.remove(Bytes::copy_from_slice(&tag));
            }
            return Ok(());
        }
        let missing = rows::of(b'M', hash);
        if need.is_wanted() && txn.get(&missing)?.is_none() {
            let chunk = need.describe(Missing::new(length));
            txn.set(missing, rows::missing(chunk));
            self.missing_queue.push(hash, length);
            self.counts.health.lose(chunk);
            self.held.wake_repair();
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
            self.reconcile(txn, hash, Cause::Other)?;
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
            return if may_be_bulk_now { self.reconcile(txn, hash, Cause::Other) } else { Ok(()) };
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
        let held = Held::of_row(txn.get(&rows::key(b'L', hash))?)?;
        if self.is_placed() || held.has_pieces() {
            self.set_surplus(txn, hash, None)?;
        }
        if let Some(first) = held.iter().next() {
            let (tag, number) = (rows::of(b'U', hash), self.collect_number());
            // A file may name a chunk more than once.
            if txn.get(&tag)?.is_none() {
                let mut unreferenced = self.unreferenced();
                unreferenced.release(number, held.span());
                let content_bytes = first.span() * first.form.data_pieces() as u64;
                unreferenced.release_elsewhere(content_bytes.saturating_sub(held.span()));
            }
            txn.set(tag, rows::number(number));
        } else if let Some(length) = bulk_length
            && !self.is_assigned(hash)
        {
            self.unreferenced().release_elsewhere(length.into());
        }
        let missing = rows::of(b'M', hash);
        if let Some(value) = txn.get(&missing)? {
            self.counts.health.remove_missing(rows::read_missing(&value)?);
            self.missing_queue.remove(hash);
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
                self.held.wake_repair();
            }
        }
        Ok(false)
    }
}
