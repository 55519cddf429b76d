//! Stores, reads and protects chunks, using both extents and index. A chunk is *held* here only if it is whole: see [`super::Pieces`].

use std::collections::BTreeSet;
use std::io;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::INLINE_BYTES;
use gossamer_records::placement::{Form, Forms};

use super::append::{Lifetime, NewRecord};
use super::bundle::{is_unverified, verify_extent};
use super::disk::is_damage;
use super::index::{Loss, PendingDrops};
use super::record::{RECORD_HEADER_BYTES, is_intact};
use super::small::span_of_all;
use super::{ChunkError, Chunks, Payload, Purpose};
use crate::kv::backend::BackendError;

/// What a read compares.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    /// Only that the record belongs to the chunk.
    Record,
    Bytes,
}

impl Chunks {
    /// Stores a chunk whose hash the caller has checked. It is readable when this returns, and durable after `sync`. If the chunk is
    /// already held, nothing is written, but it is protected as by [`Chunks::pin`].
    /// `Purpose::Upload` and `Purpose::Repair` respect the reserve; the other purposes may use it.
    pub fn put(&self, hash: Hash, data: &Bytes, purpose: Purpose) -> Result<(), ChunkError> {
        let is_upload = matches!(purpose, Purpose::Upload | Purpose::Reserved);
        let lifetime = if is_upload && self.index.has_parity() { Lifetime::Short } else { Lifetime::Long };
        self.put_record(hash, NewRecord::new(Form::Whole, data, lifetime), purpose)
    }

    pub(super) fn put_record(
        &self,
        hash: Hash,
        new: NewRecord<'_>,
        purpose: Purpose,
    ) -> Result<(), ChunkError> {
        if self.pin_forms(&[hash], usize::MAX, PendingDrops::Cancel)?[0].contains(new.form) {
            return Ok(());
        }
        self.disks.sync_if_due()?;
        let (disk, at, guard) = loop {
            let (disk, appended) = self.space.place(&hash, new, purpose)?;
            let guard = self.index.lock();
            guard.note_indexed(&disk, &[appended]);
            // The rows of a disk that is out may have been removed already.
            if !disk.is_out() {
                break (disk, appended.0, guard);
            }
        };
        guard.add_chunk(&disk, hash, at, purpose)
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
        self.space.claim(span_of_all(&absent), Purpose::Repair)?;
        let appended = self.disks.folder().append_all(&absent)?;
        Ok(self.index.lock().add_fetched(&absent, &appended)?)
    }

    /// Returns the chunk's bytes, or `None` if it is not held. Checks only that the record belongs to the chunk; the receiver checks the
    /// bytes against the hash.
    pub fn get(&self, hash: &Hash) -> Result<Option<Bytes>, ChunkError> {
        self.read(hash, Form::Whole, Check::Record)
    }

    /// Returns the location of the chunk's bytes, or `None` if it is not held. Does not read them; the receiver checks the hash.
    pub fn payload(&self, hash: &Hash) -> Result<Option<Payload>, ChunkError> {
        self.find_payload(hash, Form::Whole)
    }

    pub(super) fn find_payload(&self, hash: &Hash, form: Form) -> Result<Option<Payload>, ChunkError> {
        self.disks.check()?;
        let mut stale = None;
        loop {
            let Some(at) = self.index.locate_form(hash, form)? else { return Ok(None) };
            if !verify_extent(&self.disks, at.extent) && self.get_if_intact(hash, form)?.is_none() {
                return Ok(None);
            }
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
        self.read(hash, Form::Whole, Check::Bytes)
    }

    /// Returns the payload of a form like [`Chunks::get_checked`], but reads it from the disk itself, as far as the system allows that.
    pub(crate) fn get_from_disk(&self, hash: &Hash, form: Form) -> Result<Option<Bytes>, ChunkError> {
        if let Some(at) = self.index.locate_form(hash, form)?
            && let Ok(file) = self.disks.file(at.extent)
        {
            file.drop_cached(at.offset, at.span());
        }
        self.read(hash, form, Check::Bytes)
    }

    /// Called when a receiver reports damaged bytes: reads all forms of the chunk again from disk, and drops those that are damaged.
    pub fn suspect(&self, hash: &Hash) -> Result<(), ChunkError> {
        self.disks.check()?;
        self.index.held(hash)?.iter().try_for_each(|at| self.get_if_intact(hash, at.form).map(drop))
    }

    /// Like [`Chunks::get_checked`], but a damaged chunk counts as absent: it was dropped, and is fetched again if it is needed.
    pub(crate) fn get_if_intact(&self, hash: &Hash, form: Form) -> Result<Option<Bytes>, ChunkError> {
        match self.read(hash, form, Check::Bytes) {
            Err(ChunkError::Corrupt(_)) => Ok(None),
            held => held,
        }
    }

    /// Returns those of `hashes` that are not held. The others are protected until the second Collect from now.
    pub fn pin(&self, hashes: &[Hash]) -> Result<Vec<Hash>, ChunkError> {
        let forms = self.pin_forms(hashes, usize::MAX, PendingDrops::Cancel)?;
        Ok(hashes.iter().zip(forms).filter(|(_, forms)| !forms.has_whole()).map(|(hash, _)| *hash).collect())
    }

    /// Protects the chunks, and returns the forms of each. Makes at most `max_checks` checks of extents that the start has not opened.
    /// Forms that would need further ones are left out.
    pub(crate) fn pin_forms(
        &self,
        hashes: &[Hash],
        max_checks: usize,
        drops: PendingDrops,
    ) -> Result<Vec<Forms>, ChunkError> {
        self.disks.check()?;
        let pinned = self.index.lock().pin(hashes, drops)?;
        if pinned.unverified.is_empty() {
            return Ok(pinned.forms);
        }
        let mut unverified =
            pinned.unverified.into_iter().filter(|(_, at)| is_unverified(&self.disks, at.extent));
        for (place, at) in unverified.by_ref().take(max_checks) {
            if !verify_extent(&self.disks, at.extent) {
                self.get_if_intact(&hashes[place], at.form)?;
            }
        }
        let unchecked: Vec<_> = unverified.collect();
        let mut forms = self.index.lock().pin(hashes, drops)?.forms;
        for (place, at) in unchecked {
            forms[place] = forms[place].without(at.form);
        }
        Ok(forms)
    }

    /// Returns whether the chunk is held now. To keep it, use [`Chunks::pin`].
    pub fn has(&self, hash: &Hash) -> Result<bool, ChunkError> {
        self.disks.check()?;
        Ok(self.index.locate(hash)?.is_some())
    }

    /// Returns whether this chunk is wanted here, but held neither whole nor in the wanted form. If a damaged store has lost the row with the chunk's location, the
    /// loss is only discovered here, and the chunk is reported to the repair task.
    pub fn is_missing(&self, hash: &Hash) -> Result<bool, BackendError> {
        self.index.lock().confirm_missing(hash)
    }

    /// Returns those of `hashes` that a record names, and that are neither whole in an extent nor about to be copied there from the log.
    /// Returns none while a disk has gone out that the node's reports do not show yet, because its chunks would be taken for lost.
    pub fn lacking(&self, hashes: &[Hash]) -> Result<Vec<Hash>, BackendError> {
        let mut lacking = Vec::new();
        if self.refused.range().is_none() {
            for hash in hashes {
                if (self.is_missing(hash)? || self.index.is_elsewhere(hash)?)
                    && self.index.locate(hash)?.is_none()
                {
                    lacking.push(*hash);
                }
            }
        }
        if self.disks.count_out() > 0 && !self.undo.has_unused_disk() {
            lacking.clear();
        }
        Ok(lacking)
    }

    /// Returns the hashes in one chunk of a hash list, or none if this node lacks it.
    pub fn listed_in(&self, list: &Hash) -> Result<Vec<Hash>, ChunkError> {
        Ok(self
            .get_if_intact(list, Form::Whole)?
            .and_then(|content| Hash::list(&content).ok())
            .unwrap_or_default())
    }

    pub(super) fn read(&self, hash: &Hash, form: Form, check: Check) -> Result<Option<Bytes>, ChunkError> {
        self.disks.check()?;
        let mut stale = None;
        loop {
            let Some(at) = self.index.locate_form(hash, form)? else { return Ok(None) };
            let unreadable = match self.disks.read_record(hash, &at) {
                Ok(Some(data)) if check == Check::Record || is_intact(hash, form, &data) => {
                    return Ok(Some(data));
                }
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
            // If the whole extent has changed, the next start must not take its records from a bundle.
            verify_extent(&self.disks, at.extent);
            if self.index.lock().forget(hash, &at, Loss::Disk)? {
                return Err(ChunkError::Corrupt(*hash));
            }
        }
    }
}
