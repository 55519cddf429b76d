//! Moves the live chunks out of extents with dead space. [`super::space`] decides how much of an extent has to be dead.
//! A disk that no longer takes large chunks is drained in the same way.
//!
//! If the disk has no room for all copies, an extent is emptied from its end, and cut shorter after each part.
//!
//! # Invariants
//! - A record is removed from the disk only after its copy is durable.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use gossamer_records::placement::Form;
use gossamer_world::File;
use gossamer_world::files::Mode;

use super::append::{AppendedRecord, Layout, Lifetime, NewRecord};
use super::bundle::mark_changed;
use super::disk::Disk;
use super::disk_set::Pool;
use super::index::Copied;
use super::lock::yield_lock;
use super::record::is_intact;
use super::scan::Records;
use super::space::Urgency;
use super::table::{Extent, WHOLE_SHARE};
use super::walk::{bytes_of, live_records};
use super::{ChunkError, Chunks, Purpose};

/// Number of chunks whose rows are moved in one batch, while the index is locked. An extent may have a hundred thousand small ones.
const STEP_CHUNKS: usize = 1024;

/// What a step of compaction has left without live chunks.
pub(crate) enum Vacated {
    /// A whole extent, for [`super::free::unlink_some`].
    Extent,
    /// The end of an extent, for [`cut`].
    Tail(Tail),
    /// Nothing, for lack of room. Another extent may need less.
    Nothing,
}

/// Where chunks move.
#[derive(Clone, Copy)]
enum Destination<'a> {
    /// To the end of their own disk, whose reserve they may use.
    Same(&'a Arc<Disk>),
    OtherDisks,
}

/// The end of an extent, in which no chunk lives any more.
pub(crate) struct Tail {
    disk: Arc<Disk>,
    extent: u64,
    offset: u64,
    /// The handle that readers got before the chunks moved.
    former_handle: Weak<dyn File>,
}

impl Tail {
    /// Returns whether somebody may still be sending bytes from it.
    pub(crate) fn has_readers(&self) -> bool {
        self.former_handle.strong_count() > 0
    }
}

/// Empties one extent, or as much of it as there is room for: one with enough dead space, or one of several short extents that restarts
/// have left. Its chunks stay readable all the time. Returns `None` if there is nothing to do.
pub(crate) fn compact_one(chunks: &Chunks) -> Result<Option<Vacated>, ChunkError> {
    [Pool::Folder, Pool::Large].into_iter().for_each(|pool| chunks.space.pressure(pool).copying(0));
    for (disk, urgency) in chunks.space.review_disks()? {
        if let Some(vacated) = compact_on(chunks, &disk, urgency)? {
            return Ok(Some(vacated));
        }
    }
    for disk in chunks.disks.in_use().iter().filter(|disk| !disk.takes_large()) {
        if drain_one(chunks, disk)? {
            return Ok(Some(Vacated::Extent));
        }
    }
    Ok(None)
}

fn compact_on(chunks: &Chunks, disk: &Arc<Disk>, urgency: Urgency) -> Result<Option<Vacated>, ChunkError> {
    let budget = disk.space.reserve.copy_budget(disk.space.last_free());
    let Some((number, extent)) = choose(chunks, disk, urgency, budget) else { return Ok(None) };
    let mut records = live_records(chunks, number, extent.live)?;
    let moving = records.split_off(first_to_move(&records, budget));
    chunks.disks.pools_of(disk).for_each(|pool| chunks.space.pressure(pool).copying(bytes_of(&moving)));
    move_chunks(chunks, moving, Destination::Same(disk))?;
    let Some((_, last)) = records.last() else {
        // If the index has lost rows, the extent would otherwise never count as empty.
        disk.layout.lock().lose_rest(number);
        chunks.disks.pools_of(disk).for_each(|pool| chunks.space.pressure(pool).compacted(extent.dead()));
        return Ok(Some(Vacated::Extent));
    };
    if last.offset + last.span() >= extent.end {
        disk.layout.lock().extents.change(number, |extent| extent.blocked_by = last.span());
        return Ok(Some(Vacated::Nothing));
    }
    let former_handle = Arc::downgrade(&disk.file(number)?);
    disk.handles.forget(number);
    Ok(Some(Vacated::Tail(Tail { disk: disk.clone(), extent: number, offset: last.end(), former_handle })))
}

/// Gives the space of a tail back to the file system.
pub(crate) fn cut(chunks: &Chunks, tail: &Tail) -> Result<(), ChunkError> {
    let disk = &*tail.disk;
    // No index, inventory or bundle may name these records after a crash.
    chunks.index.flush()?;
    mark_changed(&chunks.disks, disk, tail.extent)?;
    disk.sync_names()?;
    let file = disk.files.open(&disk.path(tail.extent), Mode::Write)?;
    let length = file.len()?;
    // Another program may have made it shorter, and a start would take added zeros for the lost records.
    let end = tail.offset.min(length);
    chunks.disks.pools_of(disk).for_each(|pool| chunks.space.pressure(pool).removing(length - end));
    file.set_len(end).and_then(|()| file.sync_data()).map_err(|error| disk.failed_write(error))?;
    disk.layout.lock().extents.change(tail.extent, |extent| extent.end = tail.offset);
    Ok(())
}

/// Returns the extent that yields the most space for the least work, if any is worth it. The successor of the last one is preferred if it
/// yields at least half as much, so that a file which spans both stays in one piece.
fn choose(chunks: &Chunks, disk: &Disk, urgency: Urgency, budget: u64) -> Option<(u64, Extent)> {
    // A row that appeared later would look like that of a record with a damaged header.
    let guard = chunks.index.lock();
    let mut layout = guard.lock_layout(disk);
    let is_sparse = |extent: &Extent| urgency.takes(extent) && extent.blocked_by <= budget;
    // Closed before anything is copied into it, which would then have to be copied again.
    if urgency != Urgency::Relaxed {
        layout.close_active_if(is_sparse);
    }
    layout.extents.rank_changed();
    let best = best_candidate(&layout, urgency, budget)?;
    let yield_of = |extent: &Extent| WHOLE_SHARE.saturating_sub(extent.live_share());
    let successor = layout.compacted.and_then(|last| layout.sealed_from(last).next());
    let successor =
        successor.filter(|(_, extent)| is_sparse(extent) && 2 * yield_of(extent) >= yield_of(&best.1));
    let (number, extent) = successor.unwrap_or(best);
    layout.compacted = Some(number);
    Some((number, extent))
}

fn best_candidate(layout: &Layout, urgency: Urgency, budget: u64) -> Option<(u64, Extent)> {
    let is_movable =
        |(number, extent): &(u64, Extent)| layout.is_sealed(*number) && extent.blocked_by <= budget;
    let short = || layout.extents.short().filter(is_movable);
    let several = short().filter(|(_, extent)| (1..=budget).contains(&extent.live)).nth(1).is_some();
    let best_short = short().find(|(_, extent)| urgency.takes(extent) || several && extent.live <= budget);

    let sparse =
        layout.extents.sparse().take_while(|(_, extent)| extent.live_share() <= urgency.max_live_share());
    let best_sparse = sparse.filter(is_movable).find(|(_, extent)| urgency.takes(extent));
    best_sparse.into_iter().chain(best_short).min_by_key(|(number, extent)| extent.rank(*number))
}

/// Moves chunks. If only some can be copied, these are moved.
fn move_chunks(chunks: &Chunks, records: Records, to: Destination<'_>) -> Result<(), ChunkError> {
    let mut copies = Vec::new();
    let copied = copy(chunks, records, to, &mut copies);
    // A chunk's old record may be given up only when the new record is durable.
    let disks: BTreeMap<_, _> = copies.iter().map(|copy| (copy.disk.slot, &copy.disk)).collect();
    let mut moved = disks.values().try_for_each(|disk| disk.sync());
    // In this order, successive rows share a page of the index.
    copies.sort_unstable_by_key(|copy| (copy.disk.slot, copy.hash));
    for (step, part) in copies.chunks(STEP_CHUNKS).enumerate() {
        if step > 0 {
            yield_lock();
        }
        let guard = chunks.index.lock();
        // The copies of later steps stay pending until their rows are written, too. After a kill, they are found again.
        part.iter().for_each(|copy| guard.note_indexed(&copy.disk, &[AppendedRecord(copy.to)]));
        moved = moved.and_then(|()| guard.move_rows(part));
    }
    copied.and(moved)
}

fn copy(
    chunks: &Chunks,
    records: Records,
    to: Destination<'_>,
    copies: &mut Vec<Copied>,
) -> Result<(), ChunkError> {
    for (hash, from) in records {
        chunks.disks.check()?;
        // Asking the index where it is would read a random page for each chunk. If it was freed meanwhile, its copy is dead space.
        let read = chunks.disks.read_record(&hash, &from).ok().flatten();
        let intact = read.filter(|data| is_intact(&hash, from.form, data));
        let Some(data) =
            intact.map_or_else(|| chunks.get_if_intact(&hash, from.form), |data| Ok(Some(data)))?
        else {
            // The record is damaged, and its chunk has been dropped or freed.
            continue;
        };
        let is_stand_in =
            from.form == Form::Whole && chunks.index.has_parity() && chunks.index.is_surplus(&hash)?;
        let new =
            NewRecord::new(from.form, &data, if is_stand_in { Lifetime::Short } else { Lifetime::Long });
        let (disk, AppendedRecord(to)) = match to {
            Destination::Same(disk) => {
                // Only counts the bytes, because this purpose is never refused.
                let _ = disk.space.try_claim(from.span(), Purpose::Apply)?;
                (disk.clone(), disk.append(&hash, new)?)
            }
            Destination::OtherDisks => chunks.space.place(&hash, new, Purpose::Repair)?,
        };
        copies.push(Copied { hash, from, to, disk });
    }
    Ok(())
}

/// Whether a disk has extents that it should give up.
pub(crate) fn is_draining(chunks: &Chunks) -> bool {
    let mut leaving = chunks.disks.in_use().into_iter().filter(|disk| !disk.takes_large());
    leaving.any(|disk| {
        let layout = disk.layout.lock();
        if disk.is_folder() { layout.large() > 0 } else { !layout.extents.is_empty() }
    })
}

/// Moves the large chunks of one extent to other disks. Returns false if there is none, or no room.
fn drain_one(chunks: &Chunks, disk: &Disk) -> Result<bool, ChunkError> {
    let guard = chunks.index.lock();
    let mut layout = guard.lock_layout(disk);
    layout.close_active_if(|active| active.large > 0 || !disk.is_folder());
    if layout.large() == 0 {
        return Ok(false);
    }
    let Some((number, extent)) = layout.sealed_from(0).find(|(_, extent)| extent.large > 0) else {
        return Ok(false);
    };
    drop(layout);
    drop(guard);
    let moved = live_records(chunks, number, extent.live).and_then(|mut records| {
        records.retain(|(_, at)| at.is_large());
        move_chunks(chunks, records, Destination::OtherDisks)
    });
    let mut layout = disk.layout.lock();
    layout.stuck = match &moved {
        Ok(()) | Err(ChunkError::Freeing { .. } | ChunkError::DiskLeft) => None,
        Err(error) if error.is_lack_of_room() => Some("the other disks have no room".to_owned()),
        Err(error) => Some(error.to_string()),
    };
    match moved {
        Ok(()) => layout.lose_large(number),
        Err(error) if error.is_lack_of_room() => return Ok(false),
        Err(error) => return Err(error),
    }
    Ok(true)
}

/// Returns from which record on an extent is emptied in one step. A part takes only half of the budget, or one record: after a power loss
/// its torn copies take space, and compaction must still be able to go on.
fn first_to_move(records: &Records, budget: u64) -> usize {
    if bytes_of(records) <= budget {
        return 0;
    }
    let (limit, mut bytes) = (records.last().map_or(0, |(_, at)| at.span()).clamp(budget / 2, budget), 0);
    let last_to_stay = records.iter().rposition(|(_, at)| {
        bytes += at.span();
        bytes > limit
    });
    last_to_stay.map_or(0, |last| last + 1)
}
