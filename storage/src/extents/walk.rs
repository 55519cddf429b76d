//! Lists the chunks extent by extent, in the order in which they lie on the disk.

use std::io;
use std::sync::Arc;

use gossamer_records::hash::Hash;
use gossamer_world::File;
use gossamer_world::files::Mode;

use super::disk::is_damage;
use super::disk_set::DiskSet;
use super::record::{DecodedHeader, EXTENT_HEADER_BYTES, ExtentHeader, Location};
use super::scan::Scan;
use super::{ChunkError, Chunks, locked, rows};
use crate::kv::backend::BackendError;

/// Number of rows in one page when the whole index is searched.
const PAGE_ROWS: usize = 1024;
/// Approximate size of an index row in bytes.
const ROW_BYTES: u64 = 64;
/// Number of records in one step of a listing.
const STEP_RECORDS: usize = 64;
/// Number of bytes that the disk reads for one record's header.
const DISK_PAGE_BYTES: u64 = 4096;

/// Chunks with their locations.
pub(super) type Records = Vec<(Hash, Location)>;

/// A listing of the chunks in one extent, made step by step.
pub(crate) struct Listing {
    number: u64,
    next: ListingCursor,
    found: Records,
}

/// Where a listing continues.
enum ListingCursor {
    /// At this byte of the extent.
    Record(u64),
    /// After this row of the index.
    Row(Option<Hash>),
    End,
}

impl Listing {
    /// Returns the chunks in disk order, with offsets and lengths in bytes.
    pub(crate) fn into_chunks(mut self) -> Vec<(Hash, u64, u32)> {
        self.found.sort_unstable_by_key(|(_, at)| at.offset);
        self.found.into_iter().map(|(hash, at)| (hash, at.offset, at.length)).collect()
    }
}

impl Chunks {
    /// Starts a listing of an extent's chunks that are in the index.
    pub(crate) fn listing(&self, number: u64) -> Listing {
        let sealed = self
            .disks
            .disk_of(number)
            .is_ok_and(|disk| locked(&disk.layout).sealed().any(|(extent, _)| extent == number));
        let next = if sealed { ListingCursor::Record(EXTENT_HEADER_BYTES) } else { ListingCursor::Row(None) };
        Listing { number, next, found: Vec::new() }
    }

    /// Executes one small step of a listing. Returns the number of bytes read for it, or `None` at the end.
    ///
    /// The listing includes chunks that a scan cannot find, because the header of their record is damaged or unreadable. The
    /// index then points to more bytes than the scan has found, and the whole index is searched.
    pub(crate) fn list(&self, listing: &mut Listing) -> Result<Option<u64>, ChunkError> {
        match &listing.next {
            ListingCursor::Record(from) => self.list_records(listing, *from).map(Some),
            ListingCursor::Row(after) => Ok(Some(self.list_rows(listing, *after)?)),
            ListingCursor::End => Ok(None),
        }
    }

    fn list_records(&self, listing: &mut Listing, from: u64) -> Result<u64, ChunkError> {
        let number = listing.number;
        let scanned = match scan_records(&self.disks, number, from, STEP_RECORDS) {
            Err(error) if is_damage(&error) => None,
            scanned => scanned?,
        };
        let Some((records, next)) = scanned else {
            (listing.found, listing.next) = (Vec::new(), ListingCursor::Row(None));
            return Ok(0);
        };
        let (read, at_end) = (records.len() as u64 * DISK_PAGE_BYTES, records.len() < STEP_RECORDS);
        for (hash, at) in records {
            if self.index.locate(&hash)? == Some(at) {
                listing.found.push((hash, at));
            }
        }
        listing.next = ListingCursor::Record(next);
        if at_end {
            // The live bytes of a sealed extent only decrease, so everything counted now existed during the scan.
            let counted: u64 = listing.found.iter().map(|(_, at)| at.span()).sum();
            let live = locked(&self.disks.disk_of(number)?.layout)
                .extents
                .get(&number)
                .map_or(0, |extent| extent.live);
            if counted < live {
                (listing.found, listing.next) = (Vec::new(), ListingCursor::Row(None));
            } else {
                listing.next = ListingCursor::End;
            }
        }
        Ok(read)
    }

    fn list_rows(&self, listing: &mut Listing, after: Option<Hash>) -> Result<u64, BackendError> {
        let page = self.index.page(b'L', after.as_ref(), PAGE_ROWS)?;
        for (hash, value) in &page {
            let at = rows::read_location(value)?;
            listing.found.extend((at.extent == listing.number).then_some((*hash, at)));
        }
        listing.next = page.last().map_or(ListingCursor::End, |(last, _)| ListingCursor::Row(Some(*last)));
        Ok(page.len() as u64 * ROW_BYTES)
    }
}

/// Returns at most `count` records from an offset where one begins, and the offset of the next one. `None` if both copies
/// of the extent's header are damaged.
pub(super) fn scan_records(
    disks: &DiskSet,
    number: u64,
    from: u64,
    count: usize,
) -> io::Result<Option<(Records, u64)>> {
    let Some((file, header)) = open_with_header(disks, number)? else { return Ok(None) };
    let mut scan = Scan::new(&*file, number, header.nonce, from)?;
    let mut records = Vec::new();
    while records.len() < count
        && let Some(record) = scan.next()?
    {
        records.push(record);
    }
    Ok(Some((records, scan.at())))
}

/// Opens an extent. `None` if both copies of its header are damaged.
pub(super) fn open_with_header(
    disks: &DiskSet,
    number: u64,
) -> io::Result<Option<(Arc<dyn File>, ExtentHeader)>> {
    let disk = disks.disk_of(number)?;
    let file = disk.files.open(&disk.path(number), Mode::Read)?;
    let mut header = [0; EXTENT_HEADER_BYTES as usize];
    file.read_exact_at(&mut header, 0)?;
    let DecodedHeader::Known(header) = ExtentHeader::decode(&header) else { return Ok(None) };
    Ok(Some((file, header)))
}

impl Chunks {
    /// Returns the records of an extent. Reads them from the extent, or from the whole index if the extent's header or a part
    /// of it cannot be read.
    pub(super) fn records_of(&self, number: u64) -> Result<Records, ChunkError> {
        match scan_records(&self.disks, number, EXTENT_HEADER_BYTES, usize::MAX) {
            Ok(Some((records, _))) => Ok(records),
            Ok(None) => Ok(self.index.rows_into(number)?),
            Err(error) if is_damage(&error) => Ok(self.index.rows_into(number)?),
            Err(error) => Err(error.into()),
        }
    }
}
