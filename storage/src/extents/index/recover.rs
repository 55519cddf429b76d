//! Updates the index to match the extents: at the start, and when a chunk disk comes or goes.
//!
//! A chunk disk is always opened as after a crash, because it may have failed while the node stopped cleanly.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::placement::Form;

use super::locations::Loss;
use super::{Index, PAGE_ROWS};
use crate::extents::ChunkError;
use crate::extents::bundle::InventoryReader;
use crate::extents::disk::{Disk, Slot, is_damage};
use crate::extents::disk_set::ChunkDisk;
use crate::extents::held::Held;
use crate::extents::lock::yield_lock;
use crate::extents::record::{EXTENT_HEADER_BYTES, ExtentHeader, Location, is_intact};
use crate::extents::rows::{self, ListProgress};
use crate::extents::scan::Scan;
use crate::extents::survey::Survey;
use crate::kv::backend::{BackendError, Batch};

/// Records that are to be added to the index.
type Found = BTreeMap<(Form, Hash), Location>;

pub(in crate::extents) fn recover(
    index: &Index,
    disks: &[ChunkDisk],
    after_crash: bool,
) -> Result<(), ChunkError> {
    index.disks.folder().files.create_dir_durably(&index.disks.folder().dir)?;
    let watermark = read_watermark(index, Slot::FOLDER)?;
    let (mut surveys, mut unknown) =
        (vec![Survey::take(index.disks.folder(), watermark, after_crash)?], Vec::new());
    let stamps = take_stamps(index)?;
    for new in disks {
        if stamps.get(&rows::stamp_key(new.slot)) == Some(&rows::number(new.last_stamp)) {
            let disk = index.disks.insert(new);
            surveys.extend(disk.absorb_failure(Survey::take(
                &disk,
                read_watermark(index, new.slot)?,
                true,
            ))?);
        } else {
            unknown.push(new);
        }
    }
    let has_lost_rows = drop_lost(index, &surveys)? > 0;
    if has_lost_rows {
        // An earlier record of such a chunk may still be whole.
        surveys.iter_mut().for_each(|survey| survey.has_lost_rows = true);
    }
    for survey in &surveys {
        if survey.disk.absorb_failure(index_disk(index, survey))?.is_some()
            && let Some(new) = disks.iter().find(|new| new.slot == survey.disk.slot)
        {
            begin_use(index, &survey.disk, new.stamp)?;
        }
    }
    // New extents may reuse the numbers to which dropped rows, stamps or the former watermark point, so these must not reappear if this
    // process is killed. Added rows may wait: the next start would find their records again.
    let is_watermark_valid =
        watermark.is_some_and(|former| former <= index.disks.folder().layout.lock().watermark());
    if has_lost_rows || !is_watermark_valid || !stamps.is_empty() {
        index.backend.flush()?;
    }
    count_rows(index)?;
    if watermark.is_none() && index.referenced(None, 1)?.is_empty() {
        let all = index.disks.stored_bytes();
        index.unreferenced.lock().set(all);
    } else {
        count_unreferenced(index)?;
    }
    unknown.into_iter().try_for_each(|new| attach(index, new))?;
    forget_disks(index)
}

/// Adds the chunks of a disk of which the index has no row.
fn recover_new(index: &Index, disk: &Arc<Disk>, stamp: u64) -> Result<(), ChunkError> {
    let survey = Survey { is_late: true, ..Survey::take(disk, None, true)? };
    // A chunk may be confirmed as soon as it has a row.
    survey.sync()?;
    let mark = index.disks.disk_mark();
    index_disk(index, &survey)?;
    // Its records of chunks that another disk has are dead from now on, so those must be durable there.
    if index.disks.sync_since(mark).is_err() {
        disk.fail(&io::ErrorKind::NotFound.into());
        return index.disks.check();
    }
    Ok(begin_use(index, disk, stamp)?)
}

fn begin_use(index: &Index, disk: &Disk, stamp: u64) -> Result<(), BackendError> {
    index.backend.write(vec![(rows::stamp_key(disk.slot), Some(rows::number(stamp)))])?;
    disk.is_open.store(true, Ordering::Release);
    Ok(())
}

/// Removes the stamps of all chunk disks from the index, because those that are absent now lose their rows.
fn take_stamps(index: &Index) -> Result<BTreeMap<Bytes, Bytes>, BackendError> {
    let rows = index.backend.scan(b"W", &rows::end(b'W'), usize::MAX)?;
    let stamps: BTreeMap<_, _> =
        rows.into_iter().filter(|(key, _)| matches!(key[..], [_, _, _, b's'])).collect();
    if !stamps.is_empty() {
        index.backend.write(stamps.keys().map(|key| (key.clone(), None)).collect())?;
    }
    Ok(stamps)
}

fn read_watermark(index: &Index, slot: Slot) -> Result<Option<(u64, u64)>, BackendError> {
    index.backend.get(&rows::watermark_key(slot))?.map(|row| rows::read_watermark(&row)).transpose()
}

/// Adds the records that the index lacks, and makes the disk's extents durable.
fn index_disk(index: &Index, survey: &Survey) -> Result<(), ChunkError> {
    let Survey { ref disk, ref headers, indexed, durable_below, doubtful, .. } = *survey;
    let mut inventories = InventoryReader::new(disk);
    for (number, header) in headers.range(indexed.0.min(doubtful)..) {
        let Some(header) = header else {
            if *number >= doubtful {
                tracing::info!(
                    extent = number,
                    "the header of an extent is damaged, or did not reach the disk"
                );
            } else {
                tracing::warn!(
                    extent = number,
                    "the header of an extent is damaged, so all its chunks are checked"
                );
            }
            salvage_extent(index, survey, *number)?;
            continue;
        };
        if *number < indexed.0 && survey.synced.contains(number) {
            continue;
        }
        let is_indexed = *number == indexed.0 && *number < doubtful;
        let from = if is_indexed { indexed.1.max(EXTENT_HEADER_BYTES) } else { EXTENT_HEADER_BYTES };
        let Some(mut records) = inventories.read(header)? else {
            index_extent(index, survey, header, from, *number >= durable_below)?;
            continue;
        };
        // Records before the watermark that the index lacks were freed, or dropped as damaged.
        records.retain(|(_, at)| (at.extent, at.offset) >= indexed);
        for page in records.chunks(PAGE_ROWS) {
            add_found(index, survey, page.iter().map(|(hash, at)| ((at.form, *hash), *at)).collect())?;
        }
    }
    survey.sync()?;
    let last_used = headers.keys().next_back().copied().max(disk.bundles.lock().last());
    disk.layout.lock().next = last_used.map_or_else(|| disk.slot.extent(1), |last| last + 1).max(indexed.0);
    Ok(index.backend.write(vec![disk.watermark_row()])?)
}

/// Drops rows that point beyond the end of an extent or to a missing one. In doubtful extents, also drops rows whose record
/// is not whole. Returns their number, and counts the bytes of the others. [`index_extent`] voids the torn records.
///
/// The index survives a failed sync, and also a power loss followed by a kill, but the records may not. After a kill it may also
/// contain rows of freed extents again, if their removal was still in memory.
fn drop_lost(index: &Index, surveys: &[Survey]) -> Result<u64, ChunkError> {
    let (mut dropped, mut crashed) = (0, 0u64);
    let mut check = |hash: Hash, at: Location| -> Result<(), ChunkError> {
        let Some(survey) = surveys.iter().find(|survey| survey.disk.slot == Slot::of(at.extent)) else {
            index.lock().forget(&hash, &at, Loss::Crash)?;
            dropped += 1;
            return Ok(());
        };
        let mut layout = survey.disk.layout.lock();
        let end = layout.extents.get(&at.extent).map(|extent| extent.end);
        if end.is_some() {
            // Counted even if the record is dropped next, because that subtracts it again.
            layout.gain(&at);
        }
        drop(layout);
        let within = end.is_some_and(|end| at.end() <= end);
        let is_trusted =
            at.extent < survey.doubtful || survey.synced.contains(&at.extent) || survey.disk.is_out();
        // The rows of a disk that fails here are removed later.
        if within && (is_trusted || survey.disk.absorb_failure(is_whole(index, &hash, &at))? != Some(false)) {
            return Ok(());
        }
        // A record is written before its row, and no row survives a power loss. So this record was whole, and the disk has changed
        // it since.
        let loss = if survey.after_crash && end.is_none() { Loss::Crash } else { Loss::Disk };
        if loss == Loss::Disk {
            tracing::warn!(%hash, extent = at.extent, "a chunk of the index is not in its extent any more");
        }
        dropped += 1;
        crashed += u64::from(loss == Loss::Crash);
        index.lock().forget(&hash, &at, loss).map(drop)
    };
    index.for_each_row(b'L', |hash, value| Held::decode(value)?.iter().try_for_each(|at| check(hash, at)))?;
    if crashed > 0 {
        tracing::info!(chunks = crashed, "freed chunks were in the index again, after a kill");
    }
    Ok(dropped)
}

/// Adds the records of one extent, from byte `from`, that the index lacks. If a form has two records, the later one counts: it was
/// written because the earlier one was lost, damaged or being moved.
fn index_extent(
    index: &Index,
    survey: &Survey,
    header: &ExtentHeader,
    from: u64,
    check: bool,
) -> Result<(), ChunkError> {
    let number = survey.disk.slot.extent(header.number);
    let file = survey.disk.file(number)?;
    let mut scan = Scan::new(&*file, number, header.nonce, from)?;
    let mut found = Found::new();
    while let Some((hash, at)) = next_readable(&mut scan, number)? {
        if check && !is_whole(index, &hash, &at)? {
            let loss = if survey.after_crash { Loss::Crash } else { Loss::Disk };
            tracing::info!(%hash, extent = at.extent, offset = at.offset, ?loss, "a chunk did not reach the disk whole");
            match survey.disk.void(&at) {
                // If the record cannot be read, it cannot be mistaken for a chunk either.
                Err(error) if !is_damage(&error) => return Err(error.into()),
                _ => index.lock().forget(&hash, &at, loss)?,
            };
            continue;
        }
        if survey.has_lost_rows || (at.extent, at.offset) >= survey.indexed {
            found.insert((at.form, hash), at);
        }
        if found.len() == PAGE_ROWS {
            add_found(index, survey, std::mem::take(&mut found))?;
        }
    }
    add_found(index, survey, found)
}

/// Adds the undamaged records that the index lacks of an extent without a header. One bad sector destroys both copies of that.
fn salvage_extent(index: &Index, survey: &Survey, number: u64) -> Result<(), ChunkError> {
    let file = survey.disk.file(number)?;
    let mut scan = Scan::without_nonce(&*file, number)?;
    let mut found = Found::new();
    while let Some((hash, at)) = next_readable(&mut scan, number)? {
        if (survey.has_lost_rows || (at.extent, at.offset) >= survey.indexed) && is_whole(index, &hash, &at)?
        {
            found.insert((at.form, hash), at);
        }
        if found.len() == PAGE_ROWS {
            add_found(index, survey, std::mem::take(&mut found))?;
        }
    }
    add_found(index, survey, found)
}

/// Returns the next record, and skips blocks that cannot be read.
fn next_readable(scan: &mut Scan<'_>, extent: u64) -> io::Result<Option<(Hash, Location)>> {
    loop {
        match scan.next() {
            Err(error) if is_damage(&error) => {
                tracing::warn!(extent, offset = scan.at(), %error, "a part of an extent cannot be read");
                scan.skip();
            }
            next => return next,
        }
    }
}

/// Returns whether the record contains the chunk undamaged. False if it cannot be read.
fn is_whole(index: &Index, hash: &Hash, at: &Location) -> Result<bool, ChunkError> {
    match index.disks.read_record(hash, at) {
        Ok(read) => Ok(read.is_some_and(|data| is_intact(hash, at.form, &data))),
        Err(error) if is_damage(&error) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Adds one form after the other, so that no batch changes a row twice.
fn add_found(index: &Index, survey: &Survey, found: Found) -> Result<(), ChunkError> {
    if survey.is_late && found.len() == PAGE_ROWS {
        yield_lock();
    }
    survey.disk.check()?;
    let records: Vec<(Hash, Location)> = found.into_iter().map(|((_, hash), at)| (hash, at)).collect();
    let mut forms = records.chunk_by(|(_, one), (_, next)| one.form == next.form);
    forms.try_for_each(|of_one_form| add_records(index, survey, of_one_form))
}

/// Of two records on different disks, the one that the index has stays.
fn add_records(index: &Index, survey: &Survey, records: &[(Hash, Location)]) -> Result<(), ChunkError> {
    let guard = index.lock();
    survey.disk.check()?;
    let tag = index.backend.get(&rows::COLLECT_KEY)?.unwrap_or_else(|| rows::number(0));
    let mut batch = Batch::new();
    for (hash, at) in records {
        let mut held = guard.held_or_forget(hash)?;
        match held.get(at.form) {
            Some(before) if Slot::of(before.extent) != survey.disk.slot => continue,
            Some(before) => index.disks.lose(&before),
            None if survey.is_late => {
                batch.extend(guard.rows_of(hash, held, at, &tag)?);
                continue;
            }
            None => {}
        }
        held.insert(*at);
        batch.push((rows::of(b'L', hash), held.encode()));
        if !index.is_referenced(hash)? {
            batch.push((rows::of(b'U', hash), Some(tag.clone())));
        }
        index.disks.gain(at);
    }
    Ok(index.backend.write(batch)?)
}

fn count_unreferenced(index: &Index) -> Result<(), BackendError> {
    let mut bytes = 0;
    index.for_each_row(b'U', |hash, _| index.held(&hash).map(|held| bytes += held.span()))?;
    index.unreferenced.lock().set(bytes);
    Ok(())
}

fn count_rows(index: &Index) -> Result<(), BackendError> {
    index.counts.health.recount();
    index.for_each_row(b'M', |_, value| {
        rows::read_missing(value).map(|chunk| index.counts.health.lose(chunk))
    })?;
    index.deferred.clear();
    index.for_each_row::<BackendError>(b'D', |_, _| {
        index.deferred.add();
        Ok(())
    })?;
    let mut unexpanded = 0;
    index.for_each_list::<BackendError>(|_, value| {
        unexpanded += u64::from(matches!(rows::read_list_progress(value)?, ListProgress::Reference(_)));
        Ok(())
    })?;
    index.counts.unexpanded.store(unexpanded, Ordering::Relaxed);
    let collect = index.backend.get(&rows::COLLECT_KEY)?.map_or(Ok(0), |row| rows::read_number(&row))?;
    index.counts.collect.store(collect, Ordering::Relaxed);
    Ok(())
}

/// Adds a disk and its chunks, which are checked as after a crash. If the disk fails meanwhile, it is out when this returns.
pub(crate) fn attach(index: &Index, new: &ChunkDisk) -> Result<(), ChunkError> {
    forget_disks(index)?;
    let disk = index.disks.insert(new);
    disk.absorb_failure(recover_new(index, &disk, new.stamp)).map(drop)
}

/// Removes the rows of all disks that are out. Their chunks are then missing, and are fetched again.
pub(crate) fn forget_disks(index: &Index) -> Result<(), ChunkError> {
    for disk in index.disks.out() {
        index.backend.write(vec![(rows::stamp_key(disk.slot), None)])?;
        let mut after = None;
        loop {
            let guard = index.lock();
            let page = index.page(b'L', after.as_ref(), PAGE_ROWS)?;
            for (hash, value) in &page {
                for at in Held::decode(value)?.iter().filter(|at| Slot::of(at.extent) == disk.slot) {
                    guard.forget_record(hash, &at, Loss::Crash)?;
                }
            }
            drop(guard);
            let Some((last, _)) = page.get(PAGE_ROWS - 1) else { break };
            after = Some(*last);
            yield_lock();
        }
        index.disks.remove(disk.slot);
    }
    Ok(())
}
