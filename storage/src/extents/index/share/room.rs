//! How many bulk chunks a node takes, with `copies N` or as an arbiter. Whether they fit on a disk is decided when they are written.
//!
//! # What it does not guarantee
//! - The limit is not exact: all pieces and all chunks over 64 KiB count as bulk and no others, and concurrent writes do not see each other.

use std::io;
use std::time::Duration;

use gossamer_records::hash::Hash;
use gossamer_records::placement::{Shards, VACANT, for_uploads};
use tokio::time::Instant;

use super::wanted::Need;
use crate::extents::disk_set::Pool;
use crate::extents::index::Index;
use crate::extents::rows::payload_length;
use crate::kv::backend::BackendError;

/// How long a node asks for Collects after a refusal: longer than two hurried ones take.
const REFUSAL_MEMORY: Duration = Duration::from_secs(30);

/// While it converts, repair leaves the space divided by this to uploads, but no more than half of the room that it has found.
const HEADROOM_DIVISOR: u64 = 50;

/// A node's space for bulk chunks, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct BulkSpace {
    /// Used or not.
    pub total: u64,
    /// Whether that is the limit that the node was given.
    pub is_limited: bool,
    /// What uploads may still take.
    pub room: u64,
    /// What the node has to store, held or not.
    pub assigned: u64,
    /// Whether chunks were refused lately, and Collects may make room.
    pub needs_collect: bool,
}

/// Why a node does not take the bulk chunks of an upload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BulkRefusal {
    /// They will fit after the next Collects.
    #[error("space is being freed")]
    Freeing,
    /// They do not fit.
    #[error("it has room for only {0} bytes")]
    Full(u64),
}

#[derive(Default)]
pub(super) struct Account {
    /// What the disks could hold, as last measured.
    disk_bytes: u64,
    /// What they held when that could last be read.
    held_bytes: u64,
    refused_at: Option<Instant>,
    /// The room that repair leaves to uploads while surplus is about to go.
    headroom: u64,
    has_silent_assignee: bool,
}

impl Account {
    pub(super) fn renew_headroom(&mut self) {
        self.headroom = 0;
    }
}

/// Judges how many more bulk chunks the node takes.
pub struct BulkRoom<'a> {
    index: &'a Index,
}

impl Index {
    /// Returns the judge of the room for bulk chunks.
    pub fn bulk_room(&self) -> BulkRoom<'_> {
        BulkRoom { index: self }
    }
}

impl BulkRoom<'_> {
    /// Renews [`BulkSpace::total`].
    pub fn measure_bulk_space(&self) -> io::Result<()> {
        let pool = self.index.disks.large_pool();
        let mut disk_bytes = self.index.disks.space_of(pool)?.free + self.index.disks.large_bytes();
        for disk in self.index.disks.members(pool) {
            disk_bytes += disk.layout.lock().extents.sums().dead;
            if pool == Pool::Large {
                // Compaction and conversions borrow from the reserve, which the free space of the pool does not show.
                let borrowed = disk.space.reserve.min_free().saturating_sub(disk.space.last_free());
                disk_bytes = disk_bytes.saturating_sub(borrowed);
            }
        }
        disk_bytes = disk_bytes.saturating_sub(self.index.disks.folder().space.reserve.min_free());
        self.index.share.lock().room.disk_bytes = disk_bytes;
        Ok(())
    }

    /// Returns the space for bulk chunks. Does not block.
    pub fn bulk_space(&self) -> BulkSpace {
        let (held, missing, unnamed) = (
            self.bulk_bytes(),
            self.index.health().healing().missing_bytes,
            self.index.unreferenced().bytes(),
        );
        let share = self.index.share.lock();
        let Account { disk_bytes, refused_at, .. } = share.room;
        let default = if share.provision.is_arbiter { disk_bytes / 2 } else { disk_bytes };
        let total = share.provision.space_bytes.map_or(default, |limit| limit.min(disk_bytes));
        BulkSpace {
            total,
            is_limited: share.provision.space_bytes == Some(total),
            room: for_uploads(total).saturating_sub(held),
            assigned: held.saturating_sub(unnamed + share.surplus.bytes)
                + missing
                + share.surplus.uncut_bytes,
            needs_collect: unnamed > 0 && refused_at.is_some_and(|at| at.elapsed() < REFUSAL_MEMORY),
        }
    }

    /// Checks that uploads may add so many bytes, if `leaving` bytes of those held are about to leave. Does not block.
    pub fn takes_bulk(&self, bytes: u64, leaving: u64) -> Result<(), BulkRefusal> {
        if !self.limits_bulk() {
            return Ok(());
        }
        let BulkSpace { total, room, .. } = self.bulk_space();
        // A former piece leaves only after its successor has come.
        let coming =
            if self.index.may_have_pieces() { self.index.health().healing().missing_bytes } else { 0 };
        let leaving = leaving.saturating_sub(coming);
        let lacking = (self.bulk_bytes() + bytes).saturating_sub(for_uploads(total) + leaving);
        if lacking == 0 {
            return Ok(());
        }
        self.index.share.lock().room.refused_at = Some(Instant::now());
        let is_coming = bytes <= for_uploads(total) && lacking <= self.index.unreferenced().garbage();
        Err(if is_coming { BulkRefusal::Freeing } else { BulkRefusal::Full(room) })
    }

    /// Returns the room that repair has to leave to uploads, because drops will free the former forms of what it has converted. `None`
    /// if it need not wait for any: little is missing, or no room is left to keep. Does not block.
    pub(crate) fn find_headroom(&self) -> Option<u64> {
        if !self.index.may_have_pieces() || self.index.surplus_bytes() == 0 {
            return None;
        }
        let BulkSpace { total, room, .. } = self.bulk_space();
        if self.index.health().healing().missing_bytes <= room / 2 {
            return None;
        }
        let headroom = &mut self.index.share.lock().room.headroom;
        *headroom = (total / HEADROOM_DIVISOR).min(room / 2).max(*headroom);
        (*headroom > 0).then_some(*headroom)
    }

    /// Returns the bytes that a running conversion will free. Its new forms may take all room until the former ones are dropped.
    pub(in crate::extents) fn count_converted_gain(&self) -> u64 {
        // Nothing is dropped while a position is vacant or silent.
        if !self.index.may_have_pieces()
            || self.has_silent_assignee()
            || self.index.share.lock().placement.table.contains(&VACANT)
        {
            return 0;
        }
        let added = self.index.uncut_bytes() + self.index.health().healing().missing_bytes;
        self.index.surplus_bytes().saturating_sub(added)
    }

    /// Notes whether an assignee has failed to answer in the last sweep of drops.
    pub(crate) fn set_silent_assignee(&self, is_silent: bool) {
        self.index.share.lock().room.has_silent_assignee = is_silent;
    }

    pub(crate) fn has_silent_assignee(&self) -> bool {
        self.index.share.lock().room.has_silent_assignee
    }

    /// Lets repair take half of the room that is left, because no drops have come.
    pub(crate) fn lower_headroom(&self) {
        let room = self.bulk_space().room;
        self.index.share.lock().room.headroom = room / 2;
    }

    /// Returns those of the missing chunks that repair should fetch now.
    pub(crate) fn worth_fetching(&self, missing: Vec<Hash>) -> Result<Vec<Hash>, BackendError> {
        if !self.limits_bulk() {
            return Ok(missing);
        }
        let share = self.index.share.lock();
        if share.provision.is_arbiter && share.shards != Shards::NONE {
            // It is about to learn that it needs hardly any of them.
            return Ok(Vec::new());
        }
        drop(share);
        // Surplus does not count, or two full nodes could never exchange shards.
        let mut room =
            (self.bulk_space().total + self.index.surplus_bytes()).saturating_sub(self.bulk_bytes());
        let mut chosen = Vec::new();
        for hash in missing {
            match self.index.need(&hash)? {
                Need::Common => chosen.push(hash),
                Need::Assigned(length, form) if u64::from(payload_length(form, length)) <= room => {
                    room -= u64::from(payload_length(form, length));
                    chosen.push(hash);
                }
                Need::Assigned(..) => self.index.share.lock().room.refused_at = Some(Instant::now()),
                Need::Unnamed | Need::Elsewhere => {}
            }
        }
        Ok(chosen)
    }

    /// Returns [`DiskSet::large_bytes`], or its last value if that would wait for another thread, which may be waiting for a disk.
    fn bulk_bytes(&self) -> u64 {
        let now: Option<u64> =
            self.index.disks.in_use().iter().map(|disk| Some(disk.layout.try_lock()?.large())).sum();
        let mut share = self.index.share.lock();
        share.room.held_bytes = now.unwrap_or(share.room.held_bytes);
        share.room.held_bytes
    }

    fn limits_bulk(&self) -> bool {
        let share = self.index.share.lock();
        (share.placement.is_spread() && !share.provision.is_far) || share.provision.is_arbiter
    }
}
