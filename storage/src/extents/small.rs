//! Stores many small chunks with one write: those from log entries, and those fetched from other nodes.

use std::io::IoSlice;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::placement::Form;

use super::ChunkError;
use super::append::{AppendedRecord, Lifetime, ReservedRecord};
use super::disk::Disk;
use super::record::{self, Checksum, Location, RECORD_HEADER_BYTES};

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

    fn write(&self, disk: &Disk) -> Result<(), ChunkError> {
        let Some(first) = self.reservations.first() else { return Ok(()) };
        let write_lock = first.write_lock.lock();
        let written = first.file.write_parts_at(&mut self.parts(), first.location.offset);
        drop(write_lock);
        if let Err(error) = written {
            let error = disk.failed_write(error);
            if matches!(error, ChunkError::NoSpace { .. }) {
                self.void(disk)?;
            }
            return Err(error);
        }
        self.reservations.iter().for_each(|reservation| disk.wrote(reservation));
        Ok(())
    }

    /// Voids the records of a write for which there was no room, because the disk may have taken a part of them. That part stays in the
    /// extent if other threads have written records after it. Once the extent counts as durable, a rebuild of the index would trust a
    /// header without its payload.
    fn void(&self, disk: &Disk) -> Result<(), ChunkError> {
        for reservation in &self.reservations {
            let voided = reservation.file.write_all_at(&record::VOID_MAGIC, reservation.location.offset);
            disk.syncing.wrote(reservation.location.extent, &reservation.file);
            match voided.map_err(|error| disk.failed_write(error)) {
                // If there is no room for these bytes, there was none for the header.
                Ok(()) | Err(ChunkError::NoSpace { .. }) => {}
                failed => return failed,
            }
        }
        Ok(())
    }
}

/// Returns the number of bytes that the records of these chunks take.
pub(super) fn span_of_all(chunks: &[(Hash, &Bytes)]) -> u64 {
    chunks.iter().map(|(_, data)| Location::span_of(data.len())).sum()
}

impl Disk {
    /// Writes records whose space was claimed. If the process is killed, a header may be in the file without its payload. The next start
    /// detects that, because it reads everything that was not synced.
    pub(super) fn append_all(&self, chunks: &[(Hash, &Bytes)]) -> Result<Vec<AppendedRecord>, ChunkError> {
        let mut appended = Vec::with_capacity(chunks.len());
        let written = self.append_runs(chunks, &mut appended);
        if written.is_err() {
            appended.iter().rev().for_each(|AppendedRecord(at)| self.release_reservation(at));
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
            let reservation = self.reserve(Form::Whole, data.len(), Lifetime::Long)?;
            let at = reservation.location;
            appended.push(AppendedRecord(at));
            // The records are not adjacent: a new extent was begun, or a large chunk, which is reserved without the index lock, lies
            // in between.
            if run.end().is_some_and(|end| end != (at.extent, at.offset)) {
                std::mem::take(&mut run).write(self)?;
            }
            let header = record::encode_record(reservation.nonce, hash, at.form, at.length, Checksum::ABSENT);
            run.records.push((header, data));
            run.reservations.push(reservation);
        }
        run.write(self)
    }
}
