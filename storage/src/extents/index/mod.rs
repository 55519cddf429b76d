//! Stores, reads and protects chunks, using both extents and index.

pub(super) mod deferred;
pub(super) mod health;
pub(super) mod hold;
pub(super) mod lists;
pub(super) mod recover;
pub(super) mod references;
pub(super) mod reset;
pub(super) mod share;
pub(super) mod unreferenced;

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::{CHUNK_BYTES, INLINE_BYTES};
use gossamer_world::detachable::Detached;
use gossamer_world::files::is_bad_sector;

use self::share::Need;
use super::append::{AppendedRecord, Layout};
use super::disk::{Disk, Slot};
use super::lock::HeldLock;
use super::record::{Location, RECORD_HEADER_BYTES};
use super::rows::{self, Missing};
use super::small::span_of_all;
use super::{ChunkError, Chunks, Payload, Purpose, locked};
use crate::kv::backend::{BackendError, Batch, Row};
use crate::kv::transaction::Transaction;

/// Why a record is missing although the index points to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::extents) enum Loss {
    /// The disk lost or changed data that it had stored.
    Disk,
    /// The process or the machine died before the record was durable, or before the index had recorded that it was freed. Or its
    /// whole disk is out.
    Crash,
}

/// A chunk that has been copied.
pub(in crate::extents) struct Copied {
    pub(in crate::extents) hash: Hash,
    pub(in crate::extents) from: Location,
    pub(in crate::extents) to: Location,
    /// The disk of the copy.
    pub(in crate::extents) disk: Arc<Disk>,
}

/// The locked index. Rules that hold only under the lock are its methods. One that takes it by value writes its rows, and releases the lock.
pub struct IndexGuard<'a> {
    pub(in crate::extents) index: &'a Chunks,
    pub(in crate::extents) held: HeldLock<'a>,
}

impl Chunks {
    /// Stores a chunk whose hash the caller has checked. It is readable when this returns, and durable after `sync`. If the chunk is
    /// already held, nothing is written, but it is protected as by [`Chunks::pin`].
    /// `Purpose::Upload` and `Purpose::Repair` respect the reserve; `Purpose::Apply` may use it.
    pub fn put(&self, hash: Hash, data: &Bytes, purpose: Purpose) -> Result<(), ChunkError> {
        if self.pin(&[hash])?.is_empty() {
            return Ok(());
        }
        self.disks.sync_if_due()?;
        let (disk, at, guard) = loop {
            let (disk, appended) = self.place(&hash, data, purpose)?;
            let guard = self.lock();
            guard.note_indexed(&disk, &[appended]);
            // The rows of a disk that is out may have been removed already.
            if !disk.is_out() {
                break (disk, appended.0, guard);
            }
        };
        guard.add_chunk(&disk, hash, at, purpose)
    }

    /// Returns the chunk's bytes, or `None` if it is not held. Checks only that the record belongs to the chunk; the receiver checks the
    /// bytes against the hash.
    pub fn get(&self, hash: &Hash) -> Result<Option<Bytes>, ChunkError> {
        self.read(hash, false)
    }

    /// Returns the location of the chunk's bytes, or `None` if it is not held. Does not read them; the receiver checks the hash.
    pub fn payload(&self, hash: &Hash) -> Result<Option<Payload>, ChunkError> {
        self.disks.check()?;
        let mut stale = None;
        loop {
            let Some(at) = self.locate(hash)? else { return Ok(None) };
            match self.disks.file(at.extent) {
                Ok(file) => {
                    let offset = at.offset + RECORD_HEADER_BYTES as u64;
                    return Ok(Some(Payload { file, offset, length: at.length }));
                }
                // Compaction moved the chunk between the look-up and the opening of the file. The index has the new location.
                Err(error) if error.kind() == io::ErrorKind::NotFound && stale != Some(at) => {
                    stale = Some(at)
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Returns the chunk's bytes like [`Chunks::get`], but also checks the hash. A damaged chunk is dropped, and marked as missing if a
    /// record names it.
    pub fn get_checked(&self, hash: &Hash) -> Result<Option<Bytes>, ChunkError> {
        self.read(hash, true)
    }

    /// Returns the chunk's bytes like [`Chunks::get_checked`], but reads them from the disk itself, as far as the system allows that.
    pub(crate) fn get_from_disk(&self, hash: &Hash) -> Result<Option<Bytes>, ChunkError> {
        if let Some(at) = self.locate(hash)?
            && let Ok(file) = self.disks.file(at.extent)
        {
            file.drop_cached(at.offset, at.span());
        }
        self.get_checked(hash)
    }

    /// Called when a receiver reports damaged bytes: reads the chunk again from disk, and drops it if it is damaged.
    pub fn suspect(&self, hash: &Hash) -> Result<(), ChunkError> {
        match self.get_checked(hash) {
            Ok(_) | Err(ChunkError::Corrupt(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Returns those of `hashes` that are not held. The others are protected until the second Collect from now.
    pub fn pin(&self, hashes: &[Hash]) -> Result<Vec<Hash>, ChunkError> {
        self.disks.check()?;
        self.lock().pin(hashes)
    }

    /// Returns whether the chunk is held now. To keep it, use [`Chunks::pin`].
    pub fn has(&self, hash: &Hash) -> Result<bool, ChunkError> {
        self.disks.check()?;
        Ok(self.locate(hash)?.is_some())
    }

    /// Returns up to `limit` chunks after `after`, in the order of hashes, that a record names but that are not held or not yet known to
    /// be durable.
    pub fn missing(&self, after: Option<Hash>, limit: usize) -> Result<Vec<Hash>, ChunkError> {
        Ok(self.page(b'M', after.as_ref(), limit)?.into_iter().map(|(hash, _)| hash).collect())
    }

    /// Returns missing chunks like [`Chunks::missing`] does, each with the maximum number of its bytes.
    pub(crate) fn missing_lengths(
        &self,
        after: Option<Hash>,
        limit: usize,
    ) -> Result<Vec<(Hash, usize)>, BackendError> {
        let rows = self.page(b'M', after.as_ref(), limit)?.into_iter();
        rows.map(|(hash, value)| Ok((hash, rows::read_missing(&value)?.length as usize))).collect()
    }

    /// Returns about `limit` chunks after `after` that some record names, each once. Empty at the end.
    pub(crate) fn referenced(&self, after: Option<Hash>, limit: usize) -> Result<Vec<Hash>, BackendError> {
        let mut hashes: Vec<Hash> =
            self.page(b'R', after.as_ref(), limit)?.into_iter().map(|(hash, _)| hash).collect();
        hashes.dedup();
        Ok(hashes)
    }

    /// Returns whether this chunk is wanted here but not held. If a damaged store has lost the row with the chunk's location, the
    /// loss is only discovered here, and the chunk is reported to the repair task.
    pub fn is_missing(&self, hash: &Hash) -> Result<bool, BackendError> {
        self.lock().confirm_missing(hash)
    }

    fn read(&self, hash: &Hash, check: bool) -> Result<Option<Bytes>, ChunkError> {
        self.disks.check()?;
        let mut stale = None;
        loop {
            let Some(at) = self.locate(hash)? else { return Ok(None) };
            let unreadable = match self.disks.read_record(hash, &at) {
                Ok(Some(data)) if !check || Hash::of(&data) == *hash => return Ok(Some(data)),
                Ok(Some(_)) => {
                    self.disks.void_damaged(&at);
                    None
                }
                Ok(None) => None,
                // Compaction moved the chunk between the look-up and the read. The index has the new location.
                Err(error) if error.kind() == io::ErrorKind::NotFound && stale != Some(at) => {
                    stale = Some(at);
                    continue;
                }
                Err(error) => {
                    self.disks.disk_of(at.extent).iter().for_each(|disk| disk.check_presence());
                    if !self.disks.is_reachable(&at) {
                        continue;
                    } else if !is_damage(&error) {
                        return Err(error.into());
                    }
                    Some(error)
                }
            };
            tracing::warn!(%hash, extent = at.extent, offset = at.offset, error = ?unreadable, "chunk is damaged on disk");
            if self.lock().forget(hash, &at, Loss::Disk)? {
                return Err(ChunkError::Corrupt(*hash));
            }
        }
    }

    /// Returns the number of the last applied Collect, or 0 if there was none.
    pub(crate) fn collect_number(&self) -> u64 {
        self.counts.collect.load(Ordering::Relaxed)
    }

    /// Stores chunks that were fetched from other nodes and whose hashes the caller has checked, like [`Chunks::put`] does. All small
    /// chunks share one write and one batch of rows.
    pub fn put_fetched(&self, chunks: &[(Hash, Bytes)]) -> Result<(), ChunkError> {
        let is_small = |(_, data): &&(Hash, Bytes)| data.len() <= INLINE_BYTES;
        let (small, large): (Vec<_>, Vec<_>) = chunks.iter().partition(is_small);
        large.into_iter().try_for_each(|(hash, data)| self.put(*hash, data, Purpose::Repair))?;
        let hashes: Vec<Hash> = small.iter().map(|(hash, _)| *hash).collect();
        let mut absent: BTreeSet<Hash> = self.pin(&hashes)?.into_iter().collect();
        let absent: Vec<_> =
            small.iter().filter(|(hash, _)| absent.remove(hash)).map(|(hash, data)| (*hash, data)).collect();
        if absent.is_empty() {
            return Ok(());
        }
        self.disks.sync_if_due()?;
        self.claim(span_of_all(&absent), Purpose::Repair)?;
        let appended = self.disks.folder().append_all(&absent)?;
        Ok(self.lock().add_fetched(&absent, &appended)?)
    }
}

impl IndexGuard<'_> {
    /// Locks the layout of a disk. Its sealed extents are then reliable, because no writer is between a record and its row.
    pub(in crate::extents) fn lock_layout<'a>(&'a self, disk: &'a Disk) -> MutexGuard<'a, Layout> {
        locked(&disk.layout)
    }

    /// Notes that these records get their rows before the lock is released, or need none.
    pub(in crate::extents) fn note_indexed(&self, disk: &Disk, appended: &[AppendedRecord]) {
        disk.indexed(&self.held, appended);
    }

    pub(in crate::extents) fn add_chunk(
        self,
        disk: &Disk,
        hash: Hash,
        at: Location,
        purpose: Purpose,
    ) -> Result<(), ChunkError> {
        if purpose == Purpose::Upload {
            locked(&self.index.unreferenced).protect();
        }
        if self.locate_or_forget(&hash)?.is_some() {
            // Another task stored the chunk first. This record is dead space.
            return Ok(());
        }
        let mut batch = self.rows_of(&hash, &at, &rows::number(self.index.collect_number()))?;
        batch.push(disk.watermark_row());
        Ok(self.index.backend.write(batch)?)
    }

    pub(in crate::extents) fn add_fetched(
        self,
        absent: &[(Hash, &Bytes)],
        appended: &[AppendedRecord],
    ) -> Result<(), BackendError> {
        self.note_indexed(self.index.disks.folder(), appended);
        let (tag, mut batch) =
            (rows::number(self.index.collect_number()), Vec::with_capacity(absent.len() + 1));
        for ((hash, _), AppendedRecord(at)) in absent.iter().zip(appended) {
            // Otherwise another task stored the chunk first, and this record is dead space.
            if self.locate_or_forget(hash)?.is_none() {
                batch.extend(self.rows_of(hash, at, &tag)?);
            }
        }
        batch.push(self.index.disks.folder().watermark_row());
        self.index.backend.write(batch)
    }

    pub(in crate::extents) fn pin(self, hashes: &[Hash]) -> Result<Vec<Hash>, ChunkError> {
        let now = rows::number(self.index.collect_number());
        let mut absent = Vec::new();
        let mut batch = Batch::new();
        for hash in hashes {
            if self.index.locate(hash)?.is_none() {
                absent.push(*hash);
            } else {
                batch.extend(self.protected(hash, &now)?);
            }
        }
        if !batch.is_empty() {
            self.index.backend.write(batch)?;
        }
        Ok(absent)
    }

    /// Returns the row that protects a held chunk until the second Collect after `now`, if it needs one.
    pub(in crate::extents) fn protected(
        &self,
        hash: &Hash,
        now: &Bytes,
    ) -> Result<Option<Row>, BackendError> {
        self.cancel_drop(hash);
        let row = rows::of(b'U', hash);
        let Some(tag) = self.index.backend.get(&row)? else { return Ok(None) };
        locked(&self.index.unreferenced).protect();
        Ok((tag != now).then(|| (row, Some(now.clone()))))
    }

    /// Returns the rows of a newly stored chunk, to be written together with the watermark.
    pub(in crate::extents) fn rows_of(
        &self,
        hash: &Hash,
        at: &Location,
        now: &Bytes,
    ) -> Result<Batch, BackendError> {
        self.index.disks.gain(at);
        self.cancel_drop(hash);
        let mut rows = Batch::with_capacity(3);
        rows.push((rows::of(b'L', hash), Some(rows::location(at))));
        // A chunk that a record names has an M row until it is held. Usually nothing is missing, which saves the look-up.
        if self.index.counts.health.missing() > 0 && self.index.backend.get(&rows::of(b'M', hash))?.is_some()
        {
            // The M row stays until `settle`, after a sync has made the chunk durable.
            self.held.wake_repair();
        } else if self.index.is_placed() && self.index.is_referenced(hash)? {
            rows.extend(
                self.surplus_rows(hash, (self.index.need(hash)? == Need::Elsewhere).then(|| at.span()))?,
            );
        } else {
            rows.push((rows::of(b'U', hash), Some(now.clone())));
            locked(&self.index.unreferenced).add(at.span());
        }
        Ok(rows)
    }

    fn surplus_rows(&self, hash: &Hash, bytes: Option<u64>) -> Result<Batch, BackendError> {
        let mut txn = Transaction::new(&*self.index.backend);
        self.set_surplus(&mut txn, hash, bytes)?;
        Ok(txn.into_batch())
    }

    /// Points the rows to the copies, unless their chunks have moved or gone meanwhile.
    pub(in crate::extents) fn move_rows(self, copies: &[Copied]) -> Result<(), ChunkError> {
        copies.iter().try_for_each(|copy| copy.disk.check())?;
        let mut batch = Batch::new();
        for Copied { hash, from, to, .. } in copies {
            if self.index.location_row(hash)? == Some(*from) {
                batch.push((rows::of(b'L', hash), Some(rows::location(to))));
                self.index.disks.lose(from);
                self.index.disks.gain(to);
            }
        }
        batch.extend(
            copies
                .chunk_by(|one, next| one.disk.slot == next.disk.slot)
                .map(|same| same[0].disk.watermark_row()),
        );
        Ok(self.index.backend.write(batch)?)
    }

    /// Stops counting those of `hashes` as missing that are held. Allowed only after a `sync` that began when they were already held.
    pub(crate) fn settle(self, hashes: &[Hash]) -> Result<(), ChunkError> {
        let (mut batch, mut settled) = (Batch::new(), Vec::new());
        for hash in hashes {
            let row = rows::of(b'M', hash);
            if self.index.locate(hash)?.is_some()
                && let Some(value) = self.index.backend.get(&row)?
            {
                settled.push(rows::read_missing(&value)?);
                batch.push((row, None));
            }
        }
        self.index.backend.write(batch)?;
        settled.into_iter().for_each(|chunk| self.index.counts.health.regain(chunk));
        Ok(())
    }

    pub(in crate::extents) fn confirm_missing(self, hash: &Hash) -> Result<bool, BackendError> {
        if self.locate_or_forget(hash)?.is_some() {
            return Ok(false);
        }
        let need = self.index.need(hash)?;
        if !need.is_wanted() {
            return Ok(false);
        }
        let row = rows::of(b'M', hash);
        if self.index.backend.get(&row)?.is_none() {
            let lost = Missing {
                bad: !self.index.is_reconciling(),
                is_bulk: need.is_bulk(),
                ..Missing::new(CHUNK_BYTES)
            };
            self.index.backend.write(vec![(row, Some(rows::missing(lost)))])?;
            self.index.counts.health.lose(lost);
            if lost.bad {
                self.index.counts.health.found_bad(true);
            }
            self.held.wake_repair();
        }
        Ok(true)
    }

    /// Removes a lost record from the index, unless the chunk has moved or gone meanwhile.
    pub(in crate::extents) fn forget(
        self,
        hash: &Hash,
        at: &Location,
        loss: Loss,
    ) -> Result<bool, ChunkError> {
        if self.index.location_row(hash)? != Some(*at) {
            return Ok(false);
        }
        self.forget_record(hash, at, loss)?;
        Ok(true)
    }

    /// Returns where a chunk is held. If its disk is out, marks it as missing now.
    pub(in crate::extents) fn locate_or_forget(&self, hash: &Hash) -> Result<Option<Location>, BackendError> {
        match self.index.location_row(hash)? {
            Some(at) if !self.index.disks.is_reachable(&at) => {
                self.forget_record(hash, &at, Loss::Crash).map(|()| None)
            }
            held => Ok(held),
        }
    }

    /// Removes the record to which the index points.
    pub(in crate::extents) fn forget_record(
        &self,
        hash: &Hash,
        at: &Location,
        loss: Loss,
    ) -> Result<(), BackendError> {
        let mut batch: Batch = vec![(rows::of(b'L', hash), None), (rows::of(b'U', hash), None)];
        batch.extend(self.surplus_rows(hash, None)?);
        let need = self.index.need(hash)?;
        let (row, wanted) = (rows::of(b'M', hash), need.is_wanted());
        if self.index.backend.get(&rows::key(b'U', hash))?.is_some() {
            locked(&self.index.unreferenced).remove(at.span());
        }
        if wanted {
            let lost = Missing { length: at.length, bad: loss == Loss::Disk, is_bulk: need.is_bulk() };
            if let Some(value) = self.index.backend.get(&row)? {
                // The chunk was held but not durable yet.
                self.index.counts.health.remove_missing(rows::read_missing(&value)?);
            }
            batch.push((row, Some(rows::missing(lost))));
            self.index.counts.health.lose(lost);
        }
        self.index.backend.write(batch)?;
        if loss == Loss::Disk {
            self.index.counts.health.found_bad(wanted);
        }
        self.index.disks.lose(at);
        self.held.wake_repair();
        Ok(())
    }

    /// Takes a chunk disk out if it holds nothing, and returns whether it did. A write that is under way goes to another one.
    pub(crate) fn release_if_empty(self, slot: Slot) -> bool {
        let empty = self
            .index
            .disks
            .disk_of(slot.extent(0))
            .ok()
            .filter(|disk| locked(&disk.layout).extents.is_empty());
        empty
            .and_then(|disk| disk.detachable.as_ref().map(|files| files.detach(Detached::Released)))
            .is_some()
    }
}

/// Returns whether an error is permanent, unlike, for example, too many open files.
pub fn is_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::NotFound) || is_bad_sector(error)
}
