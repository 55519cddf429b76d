//! Writes records. A range is reserved under a lock, and its bytes are written outside the lock, concurrently with others.
//!
//! Each [`Lifetime`] appends to an extent of its own, so that surplus leaves no holes among the pieces that stay.

use std::collections::BTreeSet;
use std::sync::Arc;

use gossamer_records::hash::Hash;
use gossamer_records::limits::WRITE_BACK_BYTES;
use gossamer_records::placement::Form;
use gossamer_world::File;
use gossamer_world::files::Mode;
use parking_lot::{Mutex, MutexGuard};

use super::ChunkError;
use super::disk::{Disk, on_disk};
use super::lock::HeldLock;
use super::record::{self, Checksum, EXTENT_HEADER_BYTES, ExtentHeader, Location, RECORD_HEADER_BYTES};
pub(super) use super::table::Extent;
use super::table::ExtentTable;
use crate::parity::{HEAD_BYTES, Piece, PieceHead};

/// An extent is closed once so many later ones were begun. While it is open, a start has to examine all of those.
const MAX_EXTENTS_BEHIND: u64 = 8;

/// How long a record is expected to stay. Records of one lifetime share extents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lifetime {
    Long,
    /// Whole copies that only stand in for pieces. Their extents die whole.
    Short,
}

/// A payload that is to be written.
#[derive(Clone, Copy)]
pub(super) struct NewRecord<'a> {
    pub(super) form: Form,
    /// That of a piece, unless `bytes` begins with it.
    head: Option<PieceHead>,
    bytes: &'a [u8],
    lifetime: Lifetime,
}

impl<'a> NewRecord<'a> {
    pub(super) fn new(form: Form, payload: &'a [u8], lifetime: Lifetime) -> Self {
        NewRecord { form, head: None, bytes: payload, lifetime }
    }

    pub(super) fn of_piece(piece: &'a Piece) -> Self {
        let head = piece.head();
        NewRecord {
            form: Form::Piece(head.id),
            head: Some(head),
            bytes: piece.body(),
            lifetime: Lifetime::Long,
        }
    }

    pub(super) fn length(&self) -> usize {
        self.head.map_or(0, |_| HEAD_BYTES) + self.bytes.len()
    }
}

/// The extents of one disk. Has its own lock, which is taken after the index lock and never before it.
pub(super) struct Layout {
    pub(super) extents: ExtentTable,
    /// One for each lifetime.
    active: [Option<ActiveExtent>; 2],
    /// That of new extents. It rises with the first piece since the disk was opened.
    format: u32,
    /// Reserved records whose index rows are not written yet: (extent, offset).
    pending: BTreeSet<(u64, u64)>,
    /// Number of the next extent. Numbers are never reused.
    pub(super) next: u64,
    /// Why the last attempt to move chunks off the disk failed.
    pub(super) stuck: Option<String>,
    /// The extent that compaction chose last.
    pub(super) compacted: Option<u64>,
    /// Number of records that were reserved since the disk was opened.
    pub(super) appends: u64,
}

/// An extent to which records are appended. There is none after a restart: records behind a torn tail might not be found, so the
/// first put begins a new extent, and compaction merges the short ones.
struct ActiveExtent {
    number: u64,
    format: u32,
    nonce: u64,
    file: Arc<dyn File>,
    write_lock: Arc<Mutex<()>>,
    written_back: u64,
}

/// A record that is written but not yet in the index.
#[derive(Clone, Copy, Debug)]
pub(super) struct AppendedRecord(pub(super) Location);

/// A range of an extent that is reserved for a record.
pub(super) struct ReservedRecord {
    pub(super) location: Location,
    pub(super) nonce: u64,
    pub(super) file: Arc<dyn File>,
    /// Held while a chunk is written: a file system allows one write into a file at a time, and threads that wait for it would spin.
    pub(super) write_lock: Arc<Mutex<()>>,
    /// Offset and length in bytes of a range that should be written back now.
    write_back: Option<(u64, u64)>,
}

impl Layout {
    pub(super) fn new(extent_bytes: u64) -> Self {
        Layout {
            extents: ExtentTable::new(extent_bytes),
            active: [None, None],
            format: record::PLAIN_FORMAT,
            pending: BTreeSet::new(),
            next: 0,
            stuck: None,
            compacted: None,
            appends: 0,
        }
    }

    pub(super) fn live(&self) -> u64 {
        self.extents.sums().live
    }

    pub(super) fn large(&self) -> u64 {
        self.extents.sums().large
    }

    /// Counts a record that the index now points to.
    pub(super) fn gain(&mut self, at: &Location) {
        if !self.extents.contains_key(&at.extent) {
            self.extents.insert(at.extent, Extent::default());
        }
        self.extents.change(at.extent, |extent| {
            extent.live += at.span();
            extent.large += if at.is_large() { at.span() } else { 0 };
        });
    }

    /// Counts a record that the index no longer points to.
    pub(super) fn lose(&mut self, at: &Location) {
        self.extents.change(at.extent, |extent| {
            let lost = at.span().min(extent.live);
            extent.live -= lost;
            extent.large -= if at.is_large() { lost.min(extent.large) } else { 0 };
            extent.blocked_by = 0;
        });
    }

    /// Notes that the index points to no record of an extent. Bytes may still be counted if a damaged store has lost rows.
    pub(super) fn lose_rest(&mut self, number: u64) {
        self.extents.change(number, |extent| (extent.live, extent.large) = (0, 0));
    }

    /// Like [`Layout::lose_rest`], for the large chunks only.
    pub(super) fn lose_large(&mut self, number: u64) {
        self.extents.change(number, |extent| {
            extent.live = extent.live.saturating_sub(extent.large);
            extent.large = 0;
        });
    }

    /// Whether an extent is no longer written to, and its records are all in the index or dead. Reliable only under the index lock,
    /// because writers hold it until they have written the index rows of their records.
    pub(super) fn is_sealed(&self, number: u64) -> bool {
        self.active_numbers().all(|active| active != number)
            && self.pending.range((number, 0)..=(number, u64::MAX)).next().is_none()
    }

    /// Returns the sealed extents from this number on.
    pub(super) fn sealed_from(&self, first: u64) -> impl Iterator<Item = (u64, Extent)> {
        let extents = self.extents.range(first..).map(|(number, extent)| (*number, *extent));
        extents.filter(|(number, _)| self.is_sealed(*number))
    }

    /// Returns the oldest sealed extent that has no inventory.
    pub(super) fn lacking_inventory(&self) -> Option<(u64, Extent)> {
        self.extents.uninventoried().find(|(number, _)| self.is_sealed(*number))
    }

    /// Returns the oldest sealed extent without a live record.
    pub(super) fn first_empty(&mut self) -> Option<(u64, Extent)> {
        self.extents.rank_changed();
        let mut empty = self.extents.short().take_while(|(_, extent)| extent.live == 0);
        empty.find(|(number, _)| self.is_sealed(*number))
    }

    fn active_numbers(&self) -> impl Iterator<Item = u64> {
        self.active.iter().flatten().map(|active| active.number)
    }

    /// Whether the open extent of a lifetime takes a record of this form and size.
    fn has_room(&self, lifetime: Lifetime, form: Form, span: u64, extent_bytes: u64) -> bool {
        self.active[lifetime as usize].as_ref().is_some_and(|active| {
            self.extents[&active.number].end + span <= extent_bytes
                && (form == Form::Whole || active.format == record::FORMAT)
        })
    }

    /// Lets the next record begin a new extent, for each lifetime whose extent meets the condition. That is given the extent up to the first
    /// record that is not in the index yet.
    pub(super) fn close_active_if(&mut self, is_due: impl Fn(&Extent) -> bool) {
        for open in &mut self.active {
            open.take_if(|active| {
                let Some(extent) = self.extents.get(&active.number) else { return false };
                let pending = self.pending.range((active.number, 0)..=(active.number, u64::MAX)).next();
                is_due(&Extent { end: pending.map_or(extent.end, |(_, offset)| *offset), ..*extent })
            });
        }
    }

    /// Returns the extent and offset before which every record is in the index or dead.
    pub(super) fn watermark(&self) -> (u64, u64) {
        let ends = self.active_numbers().map(|number| (number, self.extents[&number].end));
        self.pending.first().copied().into_iter().chain(ends).min().unwrap_or((self.next, 0))
    }
}

impl Disk {
    /// Writes a record whose space was claimed, and whose hash the caller has checked. It is pending until [`Disk::indexed`].
    pub(super) fn append(&self, hash: &Hash, new: NewRecord<'_>) -> Result<AppendedRecord, ChunkError> {
        let reservation = self.reserve(new.form, new.length(), new.lifetime)?;
        let at = reservation.location;
        let checksum = if new.form == Form::Whole { Checksum::of(hash, new.bytes) } else { Checksum::ABSENT };
        // The header is written last, so that after a kill of the process every existing header has its payload.
        let mut header = [0; RECORD_HEADER_BYTES + HEAD_BYTES];
        let (of_record, of_piece) = header.split_at_mut(RECORD_HEADER_BYTES);
        of_record.copy_from_slice(&record::encode_record(
            reservation.nonce,
            hash,
            at.form,
            at.length,
            checksum,
        ));
        new.head.iter().for_each(|head| of_piece.copy_from_slice(&head.encode()));
        let header = &header[..RECORD_HEADER_BYTES + new.length() - new.bytes.len()];
        let write_lock = reservation.write_lock.lock();
        let written = reservation
            .file
            .write_all_at(new.bytes, at.offset + header.len() as u64)
            .and_then(|()| reservation.file.write_all_at(header, at.offset));
        drop(write_lock);
        if let Err(error) = written {
            self.release_reservation(&at);
            return Err(self.failed_write(error));
        }
        self.wrote(&reservation);
        Ok(AppendedRecord(at))
    }

    pub(super) fn reserve(
        &self,
        form: Form,
        length: usize,
        lifetime: Lifetime,
    ) -> Result<ReservedRecord, ChunkError> {
        let span = Location::span_of(length);
        let _alone = self.reserving.lock();
        let mut layout = self.layout.lock();
        if form != Form::Whole {
            layout.format = record::FORMAT;
        }
        if !layout.has_room(lifetime, form, span, self.extent_bytes) {
            layout = self.begin_extent(layout, lifetime)?;
        }
        layout.appends += 1;
        let Layout { extents, active, pending, .. } = &mut *layout;
        let Some(active) = &mut active[lifetime as usize] else {
            return Err(ChunkError::Failed("no active extent".to_owned()));
        };
        let offset = extents[&active.number].end;
        extents.change(active.number, |extent| extent.end += span);
        pending.insert((active.number, offset));
        // The end of the extent moves back when ranges are released.
        let behind = offset.saturating_sub(active.written_back);
        let write_back = (behind >= WRITE_BACK_BYTES).then_some((active.written_back, behind));
        if write_back.is_some() {
            active.written_back = offset;
        }
        // Cannot overflow, because a chunk has at most CHUNK_BYTES.
        let location = Location { extent: active.number, offset, length: length as u32, form };
        let (file, write_lock) = (Arc::clone(&active.file), Arc::clone(&active.write_lock));
        Ok(ReservedRecord { location, nonce: active.nonce, file, write_lock, write_back })
    }

    /// Releases the lock of the layout while it writes.
    fn begin_extent<'a>(
        &'a self,
        mut layout: MutexGuard<'a, Layout>,
        lifetime: Lifetime,
    ) -> Result<MutexGuard<'a, Layout>, ChunkError> {
        let number = layout.next;
        let format = layout.format;
        let other_extent = &mut layout.active[1 - lifetime as usize];
        other_extent.take_if(|other| other.number + MAX_EXTENTS_BEHIND <= number);
        let still_open = other_extent.as_ref().map_or(number, |other| other.number);
        let unwritten = layout.pending.first().map_or(still_open, |(extent, _)| still_open.min(*extent));
        let durable_below = self.syncing.first_unsynced().map_or(unwritten, |first| first.min(unwritten));
        drop(layout);
        // Checked after `first_unsynced`: a failed sync leaves no unsynced extents behind, but they must not be declared durable.
        self.check()?;
        let header = ExtentHeader {
            number: on_disk(number),
            nonce: self.random.number(),
            durable_below: on_disk(durable_below),
        };
        let path = self.path(number);
        let file = self.files.open(&path, Mode::Create).map_err(|error| self.write_error(error))?;
        if let Err(error) = file.write_all_at(&header.encode(format), 0) {
            self.layout.lock().next += 1;
            // The file is empty. If it cannot be removed either, the next start finds it unreadable and without chunks.
            let _ = self.files.remove(&path);
            return Err(self.failed_write(error));
        }
        self.syncing.began(number, &file);
        self.handles.keep(number, &file);
        let mut layout = self.layout.lock();
        layout.next += 1;
        layout.extents.insert(number, Extent::new(EXTENT_HEADER_BYTES));
        layout.active[lifetime as usize] = Some(ActiveExtent {
            number,
            format,
            nonce: header.nonce,
            file,
            write_lock: Arc::default(),
            written_back: 0,
        });
        Ok(layout)
    }

    /// Notes that a record was written and has to be synced.
    pub(super) fn wrote(&self, reservation: &ReservedRecord) {
        self.syncing.wrote(reservation.location.extent, &reservation.file);
        if let Some((from, length)) = reservation.write_back {
            // This only starts the write-back. fdatasync reports whether the bytes arrived.
            let _ = reservation.file.start_write_back(from, length);
        }
    }

    /// Notes that the index rows of these records are written or not needed.
    pub(super) fn indexed(&self, _: &HeldLock<'_>, appended: &[AppendedRecord]) {
        let mut layout = self.layout.lock();
        for AppendedRecord(at) in appended {
            layout.pending.remove(&(at.extent, at.offset));
        }
    }

    /// Releases the range after a failed write. Unless it is the extent's last range, it becomes a hole that a scan skips.
    pub(super) fn release_reservation(&self, at: &Location) {
        let mut layout = self.layout.lock();
        layout.pending.remove(&(at.extent, at.offset));
        layout.extents.change(at.extent, |extent| {
            if extent.end == at.offset + at.span() {
                extent.end = at.offset;
            }
        });
    }
}
