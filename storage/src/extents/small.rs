//! Stores many small chunks with one write: those from log entries, and those fetched from other nodes.

use std::collections::BTreeSet;
use std::io::IoSlice;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::INLINE_BYTES;

use super::append::{AppendedRecord, ReservedRecord};
use super::record::{self, Location, RECORD_HEADER_BYTES};
use super::{ChunkError, Chunks, Purpose, locked};

/// Records that are adjacent in one extent.
#[derive(Default)]
struct Run<'a> {
    reservations: Vec<ReservedRecord>,
    /// The header and the payload of each.
    records: Vec<([u8; RECORD_HEADER_BYTES], &'a [u8])>,
}

impl Run<'_> {
    /// Returns the bytes of the records in their order.
    fn parts(&self) -> Vec<IoSlice<'_>> {
        let mut parts = Vec::with_capacity(3 * self.records.len());
        for (header, payload) in &self.records {
            let padding = Location::span_of(payload.len()) as usize - header.len() - payload.len();
            parts.extend([&header[..], payload, &[0; 8][..padding]].map(IoSlice::new));
        }
        parts
    }

    /// Returns extent and offset at which the next record would have to begin.
    fn end(&self) -> Option<(u64, u64)> {
        self.reservations
            .last()
            .map(|ReservedRecord { location, .. }| (location.extent, location.offset + location.span()))
    }
}

impl Chunks {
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
        self.sync_if_due()?;
        let appended = self.append_all(&absent, Purpose::Repair)?;
        Ok(self.lock().add_fetched(&absent, &appended)?)
    }

    /// Writes the records of all chunks. If the process is killed, a header may be in the file without its payload. The next start detects
    /// that, because it reads everything that was not synced.
    pub(super) fn append_all(
        &self,
        chunks: &[(Hash, &Bytes)],
        purpose: Purpose,
    ) -> Result<Vec<AppendedRecord>, ChunkError> {
        self.claim(chunks.iter().map(|(_, data)| Location::span_of(data.len())).sum(), purpose)?;
        let mut appended = Vec::with_capacity(chunks.len());
        let written = self.append_runs(chunks, &mut appended);
        if written.is_err() {
            appended.iter().rev().for_each(|AppendedRecord(at)| self.folder.release_reservation(at));
        }
        written.map(|()| appended)
    }

    fn append_runs(
        &self,
        chunks: &[(Hash, &Bytes)],
        appended: &mut Vec<AppendedRecord>,
    ) -> Result<(), ChunkError> {
        let mut run =
            Run { reservations: Vec::with_capacity(chunks.len()), records: Vec::with_capacity(chunks.len()) };
        for (hash, data) in chunks {
            let reservation = self.reserve(&self.folder, data.len())?;
            let at = reservation.location;
            appended.push(AppendedRecord(at));
            // The records are not adjacent: a new extent was begun, or a large chunk, which is reserved without the index lock, lies
            // in between.
            if run.end().is_some_and(|end| end != (at.extent, at.offset)) {
                self.write_run(&std::mem::take(&mut run))?;
            }
            run.records.push((record::encode_record(reservation.nonce, hash, at.length), data));
            run.reservations.push(reservation);
        }
        self.write_run(&run)
    }

    fn write_run(&self, run: &Run<'_>) -> Result<(), ChunkError> {
        let Some(first) = run.reservations.first() else { return Ok(()) };
        let write_lock = locked(&first.write_lock);
        let written = first.file.write_parts_at(&mut run.parts(), first.location.offset);
        drop(write_lock);
        if let Err(error) = written {
            let error = self.failed_write(&self.folder, error);
            if matches!(error, ChunkError::NoSpace { .. }) {
                self.void_run(run)?;
            }
            return Err(error);
        }
        run.reservations.iter().for_each(|reservation| self.folder.wrote(reservation));
        Ok(())
    }

    /// Voids the records of a write for which there was no room, because the disk may have taken a part of them. That part stays in the
    /// extent if other threads have written records after it. Once the extent counts as durable, a rebuild of the index would trust a
    /// header without its payload.
    fn void_run(&self, run: &Run<'_>) -> Result<(), ChunkError> {
        for reservation in &run.reservations {
            let voided = reservation.file.write_all_at(&record::VOID_MAGIC, reservation.location.offset);
            self.folder.syncing.wrote(reservation.location.extent, &reservation.file);
            match voided.map_err(|error| self.failed_write(&self.folder, error)) {
                // If there is no room for these bytes, there was none for the header.
                Ok(()) | Err(ChunkError::NoSpace { .. }) => {}
                failed => return failed,
            }
        }
        Ok(())
    }
}
