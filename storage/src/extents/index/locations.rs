//! Changes the rows that say where a chunk is, or that it is missing.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::{Form, Forms};
use gossamer_world::detachable::Detached;
use parking_lot::MutexGuard;

use super::IndexGuard;
use super::share::{Cause, Need};
use crate::extents::append::{AppendedRecord, Layout};
use crate::extents::bundle::{is_unverified, verify_extent};
use crate::extents::disk::{Disk, Slot, is_damage};
use crate::extents::held::Held;
use crate::extents::record::Location;
use crate::extents::rows::{self, Missing};
use crate::extents::{ChunkError, Purpose};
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

/// What [`IndexGuard::pin`] has found.
#[derive(Default)]
pub(in crate::extents) struct Pinned {
    /// For each chunk.
    pub(in crate::extents) forms: Vec<Forms>,
    /// Records that must not be confirmed before their extents are verified, each with the place of its chunk in the list.
    pub(in crate::extents) unverified: Vec<(usize, Location)>,
}

/// What a pin does to this node's intention to drop the chunk.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PendingDrops {
    Cancel,
    /// The node confirms as an assignee, and stays sufficient after its drop. Assignees that convert would otherwise cancel each other.
    Keep,
}

impl IndexGuard<'_> {
    /// Locks the layout of a disk. Its sealed extents are then reliable, because no writer is between a record and its row.
    pub(in crate::extents) fn lock_layout<'a>(&'a self, disk: &'a Disk) -> MutexGuard<'a, Layout> {
        disk.layout.lock()
    }

    /// Notes that these records get their rows before the lock is released, or need none.
    pub(in crate::extents) fn note_indexed(&self, disk: &Disk, appended: &[AppendedRecord]) {
        disk.indexed(&self.held, appended);
    }

    /// Writes the rows of a record that was appended.
    pub(in crate::extents) fn add_chunk(
        self,
        disk: &Disk,
        hash: Hash,
        at: Location,
        purpose: Purpose,
    ) -> Result<(), ChunkError> {
        if matches!(purpose, Purpose::Upload | Purpose::Reserved) {
            self.unreferenced().protect();
        }
        let held = self.held_or_forget(&hash)?;
        if held.get(at.form).is_some() {
            // Another task stored the chunk first. This record is dead space.
            return Ok(());
        }
        let mut batch = self.rows_of(&hash, held, &at, &rows::number(self.collect_number()))?;
        batch.push(disk.watermark_row());
        Ok(self.backend.write(batch)?)
    }

    pub(in crate::extents) fn add_fetched(
        self,
        absent: &[(Hash, &Bytes)],
        appended: &[AppendedRecord],
    ) -> Result<(), BackendError> {
        self.note_indexed(self.disks.folder(), appended);
        let (tag, mut batch) = (rows::number(self.collect_number()), Vec::with_capacity(absent.len() + 1));
        for ((hash, _), AppendedRecord(at)) in absent.iter().zip(appended) {
            // Otherwise another task stored the chunk first, and this record is dead space.
            let held = self.held_or_forget(hash)?;
            if held.get(Form::Whole).is_none() {
                batch.extend(self.rows_of(hash, held, at, &tag)?);
            }
        }
        batch.push(self.disks.folder().watermark_row());
        self.backend.write(batch)
    }

    pub(in crate::extents) fn pin(self, hashes: &[Hash], drops: PendingDrops) -> Result<Pinned, ChunkError> {
        let now = rows::number(self.collect_number());
        let mut pinned = Pinned::default();
        let mut batch = Batch::new();
        for (place, hash) in hashes.iter().enumerate() {
            let held = self.held(hash)?;
            pinned.forms.push(held.forms());
            if held.is_empty() {
                continue;
            }
            let unverified = held.iter().filter(|at| is_unverified(&self.disks, at.extent));
            pinned.unverified.extend(unverified.map(|at| (place, at)));
            if drops == PendingDrops::Cancel {
                self.cancel_drop(hash);
            }
            batch.extend(self.protected(hash, &now)?);
        }
        if !batch.is_empty() {
            self.backend.write(batch)?;
        }
        Ok(pinned)
    }

    /// Returns the records of a small chunk with this content. Drops the whole one if its extent has changed and no longer has it.
    pub(super) fn find_small(&self, hash: &Hash, content: &Bytes) -> Result<Held, ChunkError> {
        let mut held = self.held_or_forget(hash)?;
        let Some(at) = held.get(Form::Whole).filter(|at| !verify_extent(&self.disks, at.extent)) else {
            return Ok(held);
        };
        match self.disks.read_record(hash, &at) {
            Ok(Some(found)) if found == content => return Ok(held),
            Err(error) if !is_damage(&error) => return Err(error.into()),
            _ => self.forget_record(hash, &at, Loss::Disk)?,
        }
        held.remove(Form::Whole);
        Ok(held)
    }

    /// Returns the row that protects a held chunk until the second Collect after `now`, if it needs one.
    pub(super) fn protected(&self, hash: &Hash, now: &Bytes) -> Result<Option<Row>, BackendError> {
        let row = rows::of(b'U', hash);
        let Some(tag) = self.backend.get(&row)? else { return Ok(None) };
        self.unreferenced().protect();
        Ok((tag != now).then(|| (row, Some(now.clone()))))
    }

    /// Returns the rows of a newly stored record, to be written together with the watermark. `held` has the other forms of its chunk.
    pub(super) fn rows_of(
        &self,
        hash: &Hash,
        mut held: Held,
        at: &Location,
        now: &Bytes,
    ) -> Result<Batch, BackendError> {
        self.disks.gain(at);
        self.cancel_drop(hash);
        held.insert(*at);
        let mut rows = Batch::with_capacity(3);
        rows.push((rows::of(b'L', hash), held.encode()));
        // A chunk that a record names has an M row until it is held. Usually nothing is missing, which saves the look-up.
        let is_missing =
            self.counts.health.missing() > 0 && self.backend.get(&rows::of(b'M', hash))?.is_some();
        if is_missing {
            // The M row stays until `settle`, after a sync has made the chunk durable.
            self.held.wake_repair();
        }
        if (self.is_placed() || held.has_pieces()) && self.is_referenced(hash)? {
            rows.extend(self.surplus_rows(hash, self.need(hash)?, &held)?);
        } else if !is_missing {
            rows.push((rows::of(b'U', hash), Some(now.clone())));
            self.unreferenced().add(at.span());
        }
        Ok(rows)
    }

    fn surplus_rows(&self, hash: &Hash, need: Need, held: &Held) -> Result<Batch, BackendError> {
        let mut txn = Transaction::new(&*self.backend);
        self.set_surplus(&mut txn, hash, need.find_surplus(held))?;
        Ok(txn.into_batch())
    }

    /// Points the rows to the copies, unless their chunks have moved or gone meanwhile.
    pub(in crate::extents) fn move_rows(self, copies: &[Copied]) -> Result<(), ChunkError> {
        copies.iter().try_for_each(|copy| copy.disk.check())?;
        // An extent may have several forms of one chunk.
        let mut txn = Transaction::new(&*self.backend);
        for Copied { hash, from, to, .. } in copies {
            let mut held = Held::of_row(txn.get(&rows::key(b'L', hash))?)?;
            if held.contains(from) {
                held.insert(*to);
                txn.write(rows::of(b'L', hash), held.encode());
                self.disks.lose(from);
                self.disks.gain(to);
            }
        }
        let mut batch = txn.into_batch();
        batch.extend(
            copies
                .chunk_by(|one, next| one.disk.slot == next.disk.slot)
                .map(|same| same[0].disk.watermark_row()),
        );
        Ok(self.backend.write(batch)?)
    }

    /// Stops counting those of `hashes` as missing that are held. Allowed only after a `sync` that began when they were already held.
    pub(crate) fn settle(self, hashes: &[Hash]) -> Result<(), ChunkError> {
        let (mut batch, mut settled) = (Batch::new(), Vec::new());
        for hash in hashes {
            let row = rows::of(b'M', hash);
            let wanted = self.wanted_piece(hash)?.map_or(Form::Whole, Form::Piece);
            if super::suffices(self.held(hash)?.forms(), wanted)
                && let Some(value) = self.backend.get(&row)?
            {
                settled.push(rows::read_missing(&value)?);
                batch.push((row, None));
                self.missing_queue.remove(hash);
            }
        }
        self.backend.write(batch)?;
        settled.into_iter().for_each(|chunk| self.counts.health.regain(chunk));
        Ok(())
    }

    /// Returns whether a chunk is wanted but not held, and gives it an M row if it lacks one.
    pub(in crate::extents) fn confirm_missing(self, hash: &Hash) -> Result<bool, BackendError> {
        let forms = self.held_or_forget(hash)?.forms();
        if forms.has_whole() {
            return Ok(false);
        }
        let need = self.need(hash)?;
        if !need.is_unmet_by(forms) {
            return Ok(false);
        }
        let row = rows::of(b'M', hash);
        if self.backend.get(&row)?.is_none() {
            let cause = if self.is_reconciling() { Cause::Placement } else { Cause::Other };
            let is_moving = cause == Cause::Placement && self.is_rebalance();
            let lost =
                need.describe(Missing { bad: cause == Cause::Other, is_moving, ..Missing::new(CHUNK_BYTES) });
            self.backend.write(vec![(row, Some(rows::missing(lost)))])?;
            self.counts.health.lose(lost);
            if lost.bad {
                self.counts.health.found_bad();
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
        if !self.held_row(hash)?.contains(at) {
            return Ok(false);
        }
        self.forget_record(hash, at, loss)?;
        Ok(true)
    }

    /// Returns the records of a chunk. Those whose disks are out are forgotten now.
    pub(super) fn held_or_forget(&self, hash: &Hash) -> Result<Held, BackendError> {
        let mut held = self.held_row(hash)?;
        let gone: Vec<Location> = held.iter().filter(|at| !self.disks.is_reachable(at)).collect();
        for at in gone {
            self.forget_record(hash, &at, Loss::Crash)?;
            held.remove(at.form);
        }
        Ok(held)
    }

    /// Removes a record to which the index points.
    pub(super) fn forget_record(&self, hash: &Hash, at: &Location, loss: Loss) -> Result<(), BackendError> {
        let mut held = self.held_row(hash)?;
        held.remove(at.form);
        let mut batch: Batch = vec![(rows::of(b'L', hash), held.encode())];
        if held.is_empty() {
            batch.push((rows::of(b'U', hash), None));
        }
        let need = self.need(hash)?;
        batch.extend(self.surplus_rows(hash, need, &held)?);
        if self.backend.get(&rows::key(b'U', hash))?.is_some() {
            self.unreferenced().remove(at.span());
        }
        if need.is_unmet_by(held.forms()) {
            let row = rows::of(b'M', hash);
            let length = at.length as usize * at.form.data_pieces();
            let lost = need.describe(Missing { bad: loss == Loss::Disk, ..Missing::new(length) });
            if let Some(value) = self.backend.get(&row)? {
                // The chunk was held but not durable yet.
                self.counts.health.remove_missing(rows::read_missing(&value)?);
            }
            batch.push((row, Some(rows::missing(lost))));
            self.counts.health.lose(lost);
        }
        self.backend.write(batch)?;
        if loss == Loss::Disk {
            self.counts.health.found_bad();
        }
        self.disks.lose(at);
        self.held.wake_repair();
        Ok(())
    }

    /// Takes a chunk disk out if it holds nothing, and returns whether it did. A write that is under way goes to another one.
    pub(crate) fn release_if_empty(self, slot: Slot) -> bool {
        let empty =
            self.disks.disk_of(slot.extent(0)).ok().filter(|disk| disk.layout.lock().extents.is_empty());
        empty
            .and_then(|disk| disk.detachable.as_ref().map(|files| files.detach(Detached::Released)))
            .is_some()
    }

    /// Frees a page of unreferenced chunks whose tags are old enough, and returns its last. The caller has checked that any may be freed.
    pub(in crate::extents) fn free_page(
        self,
        after: Option<Hash>,
        limit: usize,
    ) -> Result<Option<Hash>, ChunkError> {
        let number = self.collect_number();
        let page = self.page(b'U', after.as_ref(), limit)?;
        let mut batch = Batch::new();
        let mut freed = Vec::new();
        for (hash, tag) in &page {
            if rows::read_number(tag)? + 2 > number {
                continue;
            }
            batch.push((rows::of(b'U', hash), None));
            // No row should have both a tag and a reference. If one does, the reference counts.
            if !self.is_referenced(hash)? {
                batch.push((rows::of(b'L', hash), None));
                freed.extend(self.held_row(hash)?.iter());
            }
        }
        self.backend.write(batch)?;
        freed.iter().for_each(|at| self.disks.lose(at));
        self.unreferenced().remove(freed.iter().map(|at| at.span()).sum());
        Ok(page.last().map(|(hash, _)| *hash))
    }
}
