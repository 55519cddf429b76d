//! Judges how urgently the space of deleted files is needed, and whether a refused upload will fit once it is back.
//!
//! *Room* is the free space above the reserve. *Dead* bytes lie in extents, but are no longer in the index. A *shortage* begins when
//! something is refused for lack of room, or the disk is nearly full. Each [`Pool`] is judged by itself.
//!
//! # Invariants
//! - Space counts as coming only if it returns without anybody's help.

use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use gossamer_records::limits::RESERVE_BYTES;
use parking_lot::MutexGuard;
use tokio::time::Instant;

use super::{Filling, Space};
use crate::extents::disk::Disk;
use crate::extents::disk_set::Pool;
use crate::extents::table::{Extent, WHOLE_SHARE};
use crate::extents::{ChunkError, Remedy};
use crate::trim_log::LogSurplus;

/// How long a shortage is remembered: time for a person to choose files and delete them.
const SHORTAGE_MEMORY: Duration = Duration::from_secs(600);
/// How long removed bytes still count as coming. A reader may have the file open, and some file systems count free space late.
const REMOVAL_DELAY: Duration = Duration::from_secs(3);
/// After a shortage, space is reclaimed until the room is this many times as large as what is left to reclaim.
const ROOM_PER_LEFTOVER: u64 = 32;
/// The same for dead bytes after undo has given way to filling disks. There is room left, so less copying is worthwhile.
const ROOM_PER_DEAD_BYTE: u64 = 8;

/// How much copying a dead byte is worth.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// There is plenty of room.
    Relaxed,
    /// There are more dead bytes than room, or undo has just given way to filling disks.
    Tight,
    /// There was a shortage, and much of the space has yet to return.
    Shortage,
    /// An upload was refused that would fit.
    Refusing,
}

impl Urgency {
    /// Returns whether enough of an extent is dead to compact it.
    pub(in crate::extents) fn takes(self, extent: &Extent) -> bool {
        match self {
            Urgency::Relaxed => extent.live * 2 < extent.end,
            Urgency::Tight => extent.dead() * 32 >= extent.end,
            Urgency::Shortage => extent.dead() * 256 >= extent.end,
            Urgency::Refusing => extent.dead() > 0,
        }
    }

    /// Returns a bound for the [`Extent::live_share`] of the extents that it takes.
    pub(in crate::extents) fn max_live_share(self) -> u64 {
        match self {
            Urgency::Relaxed => WHOLE_SHARE / 2,
            Urgency::Tight => WHOLE_SHARE - WHOLE_SHARE / 32,
            Urgency::Shortage => WHOLE_SHARE - WHOLE_SHARE / 256,
            Urgency::Refusing => WHOLE_SHARE,
        }
    }
}

/// The space that is to return, as of about a second ago.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outlook {
    /// Bytes that only wait for a Collect or for compaction.
    pub freeing_bytes: u64,
    /// Bytes that uploads have stored and not yet committed.
    pub uploading_bytes: u64,
    /// Whether room is short, and Collects would help.
    pub needs_collect: bool,
}

/// What is remembered between two judgements. Its lock is never held during a call to the disk.
#[derive(Default)]
pub(in crate::extents) struct Pressure {
    was_reviewed: bool,
    short_at: Option<Instant>,
    /// The size of the last refused write in bytes.
    refused_bytes: u64,
    /// Dead bytes of the last shortage that are still there. On a large disk, compacting them outlasts [`SHORTAGE_MEMORY`].
    backlog_bytes: u64,
    /// When an extent was last removed or cut, and by how many bytes.
    removed: Option<(Instant, u64)>,
    /// Bytes of the copies that compaction is making. The disk gets them back when the originals are removed.
    pub(super) copied_bytes: u64,
    log: Weak<LogSurplus>,
    outlook: Outlook,
}

/// Bytes on the disk that no file needs.
struct Reclaimable {
    dead: u64,
    /// In chunks that wait for a Collect.
    garbage: u64,
    uploading: u64,
    /// In all chunks of the index, including these two kinds.
    live: u64,
}

/// The space that returns without anybody's help, and what takes the rest.
pub(super) struct Coming {
    pub(super) bytes: u64,
    pub(super) uploading: u64,
    /// Of files, old records and uploads.
    pub(super) stored: u64,
}

impl Pressure {
    /// Notes that compaction is copying these bytes.
    pub(in crate::extents) fn copying(&mut self, bytes: u64) {
        self.copied_bytes = bytes;
    }

    /// Notes that an extent is about to lose these bytes.
    pub(in crate::extents) fn removing(&mut self, bytes: u64) {
        self.removed = Some((Instant::now(), bytes));
    }

    /// Notes that compaction has got rid of these dead bytes.
    pub(in crate::extents) fn compacted(&mut self, bytes: u64) {
        self.backlog_bytes = self.backlog_bytes.saturating_sub(bytes);
    }
}

impl Space {
    /// Returns the space that is to return. Does not block.
    pub fn outlook(&self) -> Outlook {
        let folder = self.pressure(Pool::Folder).outlook;
        let large = self.pressure(self.disks.large_pool()).outlook;
        Outlook {
            freeing_bytes: folder.freeing_bytes.max(large.freeing_bytes),
            uploading_bytes: folder.uploading_bytes.max(large.uploading_bytes),
            needs_collect: folder.needs_collect || large.needs_collect,
        }
    }

    pub(in crate::extents) fn pressure(&self, pool: Pool) -> MutexGuard<'_, Pressure> {
        self.pressure[pool as usize].lock()
    }

    /// Lets refusals count on the space that the log gives back.
    pub(crate) fn count_on(&self, log: &Arc<LogSurplus>) {
        self.pressure(Pool::Folder).log = Arc::downgrade(log);
    }

    /// Returns the error for a write of `bytes` that does not fit, and starts to make room for it.
    pub(super) fn refusal(&self, pool: Pool, free: u64, bytes: u64) -> ChunkError {
        self.index.suspend_deferring();
        // Bytes move from old records through hash lists to garbage, and are read in that order.
        let retained = self.undo.retained();
        let is_dereferencing = self.index.is_dereferencing().unwrap_or(false);
        let (Coming { bytes: coming, uploading, stored }, reserve) =
            (self.coming(pool, free), self.min_free());
        let referenced = stored.saturating_sub(uploading);
        let releasable = if is_dereferencing {
            referenced
        } else {
            referenced.min(self.undo.releasable_at_most(&retained))
        };
        let has_bulk = pool == self.disks.large_pool();
        let coming = coming + if has_bulk { self.index.bulk_room().count_converted_gain() } else { 0 };
        let mut pressure = self.pressure(pool);
        (pressure.short_at, pressure.refused_bytes) = (Some(Instant::now()), bytes);
        drop(pressure);
        let lacking = reserve.saturating_add(bytes).saturating_sub(free);
        if lacking <= coming {
            ChunkError::Freeing { bytes: coming }
        } else if lacking <= coming + releasable {
            self.undo.wait_for_undo(pool, bytes);
            ChunkError::Freeing { bytes: lacking }
        } else if lacking <= coming + releasable + uploading {
            ChunkError::FilledByUploads { free, reserve, uploading }
        } else {
            let remedy = if self.disks.members(pool).is_empty() {
                Remedy::AddDisk
            } else if lacking <= coming + stored {
                Remedy::for_stored(&retained)
            } else {
                Remedy::FreeOtherSpace
            };
            ChunkError::NoSpace { free, reserve, remedy }
        }
    }

    /// Returns the space that is on its way back to a disk with `free` bytes.
    pub(super) fn coming(&self, pool: Pool, free: u64) -> Coming {
        let Reclaimable { dead, garbage, uploading, live } = self.reclaimable(pool);
        let stored = live.saturating_sub(garbage);
        let log = self.pressure(pool).log.upgrade();
        let of_log = log.map_or(0, |log| log.coming(free, free.saturating_sub(self.min_free())));
        let removed = self.pressure(pool).removed.filter(|(at, _)| at.elapsed() < REMOVAL_DELAY);
        Coming { bytes: dead + garbage + of_log + removed.map_or(0, |(_, bytes)| bytes), uploading, stored }
    }

    /// Renews the [`Outlook`], and returns the highest urgency of any disk.
    pub(crate) fn review(&self) -> io::Result<Urgency> {
        Ok(self.review_disks()?.first().map_or(Urgency::Relaxed, |(_, urgency)| *urgency))
    }

    /// Renews the [`Outlook`], and returns the disks that take chunks, the most urgent first.
    pub(in crate::extents) fn review_disks(&self) -> io::Result<Vec<(Arc<Disk>, Urgency)>> {
        let (mut pools, mut disks) = (vec![Pool::Folder, self.disks.large_pool()], Vec::new());
        pools.dedup();
        for pool in pools {
            let urgency = self.review_pool(pool, self.disks.space_of(pool)?.free);
            disks.extend(self.disks.members(pool).into_iter().map(|disk| (disk, urgency)));
        }
        disks.sort_by_key(|(_, urgency)| std::cmp::Reverse(*urgency));
        Ok(disks)
    }

    fn review_pool(&self, pool: Pool, free: u64) -> Urgency {
        let (Reclaimable { dead, garbage, uploading, .. }, reserve) =
            (self.reclaimable(pool), self.min_free());
        let room = free.saturating_sub(reserve);
        let is_hurried = Filling(self).is_hurried();
        let mut pressure = self.pressure(pool);
        if pressure.short_at.take_if(|at| at.elapsed() >= SHORTAGE_MEMORY).is_some() {
            pressure.refused_bytes = 0;
        }
        // The last run may have ended during a shortage.
        let is_first = !std::mem::replace(&mut pressure.was_reviewed, true);
        if room < reserve.min(RESERVE_BYTES) && (is_first || room < dead + garbage) {
            pressure.short_at = Some(Instant::now());
        }
        let is_short = pressure.short_at.is_some();
        let matters = |bytes: u64| bytes > room / ROOM_PER_LEFTOVER;
        if !matters(dead) {
            pressure.backlog_bytes = 0;
        } else if is_short {
            pressure.backlog_bytes = dead;
        }
        let lacking = reserve.saturating_add(pressure.refused_bytes).saturating_sub(free);
        let would_fit_with = |bytes: u64| is_short && (1..=bytes).contains(&lacking);
        // Only Collects show which uploads were given up while others go on.
        let needs_collect = (is_short || is_hurried) && matters(garbage)
            || garbage + uploading > 0 && would_fit_with(dead + garbage + uploading);
        pressure.outlook =
            Outlook { freeing_bytes: dead + garbage, uploading_bytes: uploading, needs_collect };
        if would_fit_with(dead + garbage) {
            Urgency::Refusing
        } else if pressure.backlog_bytes > 0 {
            Urgency::Shortage
        } else if dead > room || is_hurried && dead > room / ROOM_PER_DEAD_BYTE {
            Urgency::Tight
        } else {
            Urgency::Relaxed
        }
    }

    fn reclaimable(&self, pool: Pool) -> Reclaimable {
        // Bytes move from unreferenced to dead to removed, and are read in that order, so that none is missed on its way.
        let unreferenced = self.index.unreferenced();
        let (garbage, uploading) = (unreferenced.garbage(), unreferenced.bytes() - unreferenced.garbage());
        drop(unreferenced);
        let is_known = self.index.knows_references();
        let (copied, mut dead, mut live) = (self.pressure(pool).copied_bytes, 0, 0);
        for disk in self.disks.members(pool) {
            let budget = disk.space.reserve.copy_budget(disk.space.last_free() + copied);
            let layout = disk.layout.lock();
            dead += layout.extents.reclaimable(budget);
            live += layout.live();
        }
        // It is not known on which disks the unreferenced chunks are.
        Reclaimable {
            dead,
            garbage: if is_known { garbage.min(live) } else { 0 },
            uploading: uploading.min(live),
            live,
        }
    }
}
