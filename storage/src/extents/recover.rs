//! Opens the extents and updates the index to match them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_world::{File, files::Mode};

use super::append::Extent;
use super::index::{Loss, is_damage};
use super::record::{self, DecodedHeader, EXTENT_HEADER_BYTES, ExtentHeader, FORMAT, Location};
use super::rows::{self, ListProgress};
use super::scan::{BLOCK_BYTES, Scan};
use super::{ChunkError, Chunks, locked};
use crate::kv::backend::{BackendError, Batch};

/// Number of rows in one batch or page.
const PAGE_ROWS: usize = 1024;

impl Chunks {
    pub(super) fn recover(&self) -> Result<(), ChunkError> {
        self.files.create_dir_durably(&self.dir)?;
        let names = self.files.list(&self.dir)?;
        let headers = self.read_headers(&names)?;
        self.find_inventories(&names)?;
        let watermark =
            self.backend.get(&rows::WATERMARK_KEY)?.map(|row| rows::read_watermark(&row)).transpose()?;
        let indexed = watermark.unwrap_or_default();
        // Records that the last run wrote but did not sync may be truncated, torn or missing, but only in these extents.
        let durable_below = headers.values().flatten().map(|header| header.durable_below).max().unwrap_or(0);
        let doubtful = if self.config.after_crash { durable_below } else { u64::MAX };
        let mut unsynced = Vec::new();
        // An inventory proves that its extent was synced.
        let recent = headers.range(durable_below..).filter_map(|(_, header)| *header);
        let synced: BTreeSet<u64> =
            recent.filter(|header| self.inventory(header).is_some()).map(|header| header.number).collect();
        for number in headers
            .range(durable_below..)
            .map(|(number, _)| *number)
            .filter(|number| !synced.contains(number))
        {
            let file = self.files.open(&self.path(number), Mode::Write)?;
            // Chunks found here are confirmed without being written again, so they must not depend on the page cache. They are written
            // again before they are checked: bytes that a check had found in the cache could still be lost during the write.
            if watermark.is_none() || self.config.after_crash {
                rewrite(&*file)?;
            }
            // Kept open, because a handle opened later might miss an error of the kernel's own write-back.
            unsynced.push(file);
        }
        self.drop_lost(|extent| extent >= doubtful && !synced.contains(&extent))?;
        for (number, header) in headers.range(indexed.0.min(doubtful)..) {
            let Some(header) = header else {
                if *number >= doubtful {
                    // The last run died before the first sync of this extent, so it had not confirmed any of its chunks.
                    tracing::info!(extent = number, "the header of an extent did not reach the disk");
                    continue;
                }
                tracing::error!(extent = number, "the header of an extent is damaged: its chunks are lost");
                continue;
            };
            let is_indexed = *number == indexed.0 && *number < doubtful;
            let from = if is_indexed { indexed.1.max(EXTENT_HEADER_BYTES) } else { EXTENT_HEADER_BYTES };
            let Some(mut records) = self.inventory(header) else {
                self.index_extent(header, from, *number >= durable_below)?;
                continue;
            };
            // Records before the watermark that the index lacks were freed, or dropped as damaged.
            records.retain(|(_, at)| (at.extent, at.offset) >= indexed);
            records.chunks(PAGE_ROWS).try_for_each(|page| self.add_found(page.iter().copied().collect()))?;
        }
        unsynced.iter().try_for_each(|file| file.sync_data())?;
        self.files.sync_dir(&self.dir)?;
        let next = headers.last_key_value().map_or(1, |(number, _)| number + 1).max(indexed.0);
        locked(&self.layout).next = next;
        self.backend.write(vec![(rows::WATERMARK_KEY, Some(rows::watermark((next, 0))))])?;
        // The dropped rows must not reappear if this process is killed: new extents may reuse the numbers to which they point.
        self.backend.flush()?;
        self.count_rows()?;
        if watermark.is_none() && self.referenced(None, 1)?.is_empty() {
            let all = self.stored_bytes();
            locked(&self.unreferenced).set(all);
        } else {
            self.count_unreferenced()?;
        }
        Ok(())
    }

    /// Reads the headers of all extents, with `None` for a damaged one. Notes the sizes of the extents.
    fn read_headers(&self, names: &[String]) -> Result<BTreeMap<u64, Option<ExtentHeader>>, ChunkError> {
        let mut headers = BTreeMap::new();
        for name in names {
            let Some(number) = name.strip_suffix(".extent").and_then(|number| number.parse().ok()) else {
                continue;
            };
            let file = self.files.open(&self.path(number), Mode::Read)?;
            let mut bytes = [0; EXTENT_HEADER_BYTES as usize];
            let end = file.len()?;
            let header = match file.read_exact_at(&mut bytes, 0) {
                Ok(()) => ExtentHeader::decode(&bytes),
                Err(error) if is_damage(&error) => DecodedHeader::Damaged,
                Err(error) => return Err(error.into()),
            };
            let header = match header {
                DecodedHeader::Known(header) => Some(header).filter(|header| header.number == number),
                DecodedHeader::Newer(found) => {
                    return Err(ChunkError::Newer { file: name.clone(), found, known: FORMAT });
                }
                DecodedHeader::Damaged => None,
            };
            locked(&self.layout).extents.insert(number, Extent::new(end));
            headers.insert(number, header);
        }
        Ok(headers)
    }

    /// Drops rows that point beyond the end of an extent or to a missing one. In doubtful extents, also drops rows whose record
    /// is not whole. Counts the bytes of the others. [`Chunks::index_extent`] voids the torn records.
    ///
    /// The index survives a failed sync, and also a power loss followed by a kill, but the records may not. After a kill it may also
    /// contain rows of freed extents again, if their removal was still in memory.
    fn drop_lost(&self, is_doubtful: impl Fn(u64) -> bool) -> Result<(), ChunkError> {
        let (mut after, mut crashed) = (None, 0u64);
        loop {
            let page = self.page(b'L', after.as_ref(), PAGE_ROWS)?;
            let Some((last, _)) = page.last() else { break };
            after = Some(*last);
            for (hash, value) in page {
                let at = rows::read_location(&value)?;
                let end = locked(&self.layout).extents.get(&at.extent).map(|extent| extent.end);
                if end.is_some() {
                    // Counted even if the record is dropped next, because that subtracts it again.
                    locked(&self.layout).gain(&at);
                }
                let within = end.is_some_and(|end| at.end() <= end);
                if within && (!is_doubtful(at.extent) || self.is_whole(&hash, &at)?) {
                    continue;
                }
                // A record is written before its row, and no row survives a power loss. So this record was whole, and the disk has changed
                // it since.
                let loss = if self.config.after_crash && end.is_none() { Loss::Crash } else { Loss::Disk };
                if loss == Loss::Disk {
                    tracing::warn!(%hash, extent = at.extent, "a chunk of the index is not in its extent any more");
                }
                crashed += u64::from(loss == Loss::Crash);
                self.forget(&hash, &at, loss)?;
            }
        }
        if crashed > 0 {
            tracing::info!(chunks = crashed, "freed chunks were in the index again, after a kill");
        }
        Ok(())
    }

    /// Adds the records of one extent, from byte `from`, that the index lacks. If a chunk has two records, the later one counts: it was
    /// written because the earlier one was lost, damaged or being moved.
    fn index_extent(&self, header: &ExtentHeader, from: u64, check: bool) -> Result<(), ChunkError> {
        let file = self.file(header.number)?;
        let mut scan = Scan::new(&*file, header.number, header.nonce, from)?;
        let mut found: BTreeMap<Hash, Location> = BTreeMap::new();
        loop {
            let (hash, at) = match scan.next() {
                Ok(Some(record)) => record,
                Ok(None) => break,
                Err(error) if is_damage(&error) => {
                    tracing::warn!(extent = header.number, offset = scan.at(), %error, "a part of an extent cannot be read");
                    scan.skip();
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            if check && !self.is_whole(&hash, &at)? {
                let loss = if self.config.after_crash { Loss::Crash } else { Loss::Disk };
                tracing::info!(%hash, extent = at.extent, offset = at.offset, ?loss, "a chunk did not reach the disk whole");
                match self.void(&at) {
                    // If the record cannot be read, it cannot be mistaken for a chunk either.
                    Err(error) if !is_damage(&error) => return Err(error.into()),
                    _ => self.forget(&hash, &at, loss)?,
                };
                continue;
            }
            found.insert(hash, at);
            if found.len() == PAGE_ROWS {
                self.add_found(std::mem::take(&mut found))?;
            }
        }
        self.add_found(found)
    }

    /// Returns whether the record contains the chunk undamaged. False if it cannot be read.
    fn is_whole(&self, hash: &Hash, at: &Location) -> Result<bool, ChunkError> {
        match self.read_record(hash, at) {
            Ok(read) => Ok(read.is_some_and(|data| Hash::of(&data) == *hash)),
            Err(error) if is_damage(&error) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// Voids a torn record. Later extents will declare the record's extent durable although the payload never was, so the next rebuild of
    /// the index would trust the record's header.
    ///
    /// The change becomes durable when the extent is synced. Until then no later extent exists, and a start checks the record again.
    fn void(&self, at: &Location) -> io::Result<()> {
        // The magic lies within one sector, so this write cannot be torn itself. Length and hash stay for diagnosis.
        self.files.open(&self.path(at.extent), Mode::Write)?.write_all_at(&record::VOID_MAGIC, at.offset)
    }

    fn add_found(&self, found: BTreeMap<Hash, Location>) -> Result<(), ChunkError> {
        let tag = self.backend.get(&rows::COLLECT_KEY)?.unwrap_or_else(|| rows::number(0));
        let mut batch = Batch::new();
        for (hash, at) in found {
            let before = self.locate(&hash)?;
            batch.push((rows::of(b'L', &hash), Some(rows::location(&at))));
            if !self.is_referenced(&hash)? {
                batch.push((rows::of(b'U', &hash), Some(tag.clone())));
            }
            let mut layout = locked(&self.layout);
            if let Some(before) = before {
                layout.lose(&before);
            }
            layout.gain(&at);
        }
        Ok(self.backend.write(batch)?)
    }

    fn count_unreferenced(&self) -> Result<(), BackendError> {
        let (mut after, mut bytes) = (None, 0);
        loop {
            let page = self.page(b'U', after.as_ref(), PAGE_ROWS)?;
            for (hash, _) in &page {
                bytes += self.locate(hash)?.map_or(0, |at| at.span());
            }
            let Some((last, _)) = page.last() else { break };
            after = Some(*last);
        }
        locked(&self.unreferenced).set(bytes);
        Ok(())
    }

    fn count_rows(&self) -> Result<(), BackendError> {
        let mut after = None;
        self.counts.health.recount();
        loop {
            let page = self.page(b'M', after.as_ref(), PAGE_ROWS)?;
            for (_, value) in &page {
                self.counts.health.lose(rows::read_missing(value)?);
            }
            let Some((last, _)) = page.last() else { break };
            after = Some(*last);
        }
        let mut unexpanded = 0;
        let mut from = Bytes::from_static(b"X");
        loop {
            let page = self.backend.scan(&from, &rows::end(b'X'), PAGE_ROWS)?;
            for (_, value) in &page {
                unexpanded +=
                    u64::from(matches!(rows::read_list_progress(value)?, ListProgress::Reference(_)));
            }
            let Some((last, _)) = page.last() else { break };
            from = [last.as_ref(), &[0]].concat().into();
        }
        self.counts.unexpanded.store(unexpanded, Ordering::Relaxed);
        let collect = self.backend.get(&rows::COLLECT_KEY)?.map_or(Ok(0), |row| rows::read_number(&row))?;
        self.counts.collect.store(collect, Ordering::Relaxed);
        Ok(())
    }
}

/// Writes the whole file again. If the last run ended with a failed sync, the page cache may contain bytes that are not on the disk
/// but are marked as clean. Another sync alone would not write them.
fn rewrite(file: &dyn File) -> io::Result<()> {
    let (mut piece, length) = (vec![0; CHUNK_BYTES], file.len()?);
    for offset in (0..length).step_by(CHUNK_BYTES) {
        let part = &mut piece[..(length - offset).min(CHUNK_BYTES as u64) as usize];
        if !copy_onto_itself(file, part, offset)? {
            for (block, part) in
                (offset..).step_by(BLOCK_BYTES as usize).zip(part.chunks_mut(BLOCK_BYTES as usize))
            {
                // A block that cannot be read stays as it is. The next read of the chunk detects it.
                copy_onto_itself(file, part, block)?;
            }
        }
    }
    Ok(())
}

/// Reads and rewrites a part of the file. Returns whether it could be read.
fn copy_onto_itself(file: &dyn File, part: &mut [u8], offset: u64) -> io::Result<bool> {
    match file.read_exact_at(part, offset) {
        Ok(()) => file.write_all_at(part, offset).map(|()| true),
        Err(error) if is_damage(&error) => Ok(false),
        Err(error) => Err(error),
    }
}
