//! The set of chunk disks: they enter it with their chunks, and leave it without them, while the node runs.
//!
//! # Invariants
//! - From the moment a disk is out, none of its chunks counts as held, and the node counts as lacking chunks. Its rows go afterwards.
//! - A disk enters a slot only when no row names that slot.
//! - No chunk on a disk that was taken out is confirmed: see [`Chunks::sync_since`].

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use gossamer_records::v1::DiskReport;
use gossamer_world::detachable::{Detachable, Detached};

use super::disk::{Disk, Slot};
use super::index::Loss;
use super::lock::yield_lock;
use super::record::Location;
use super::{ChunkError, Chunks, locked, rows};

/// Number of rows that are examined while the index is locked.
const STEP_ROWS: usize = 1024;

/// A chunk disk whose identity was checked, and which is locked.
#[derive(Clone)]
pub(crate) struct ChunkDisk {
    pub(crate) slot: Slot,
    /// Its directory of extents.
    pub(crate) dir: PathBuf,
    pub(crate) files: Detachable,
    pub(crate) takes_large: bool,
    /// The random numbers that its last opening and this one have written on it.
    pub(crate) last_stamp: u64,
    pub(crate) stamp: u64,
}

/// The chunk disks that rows may name.
#[derive(Default)]
pub(super) struct Attached {
    disks: BTreeMap<Slot, Arc<Disk>>,
    /// Number of disks that have left the set.
    gone: usize,
}

impl Attached {
    pub(super) fn is_empty(&self) -> bool {
        self.disks.is_empty()
    }

    /// Returns the number of disks that are out, but whose chunks are not all marked as missing yet.
    pub(super) fn out(&self) -> usize {
        self.disks.values().filter(|disk| disk.is_out()).count()
    }
}

/// Changes whenever a disk is taken out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskMark(usize);

impl Chunks {
    /// Returns the mark for [`Chunks::sync_since`]. It is taken before the chunks are looked up. Does not block.
    pub fn disk_mark(&self) -> DiskMark {
        let attached = locked(&self.attached);
        DiskMark(attached.gone + attached.out())
    }

    /// Adds a disk and its chunks, which are checked as after a crash. If the disk fails meanwhile, it is out when this returns.
    pub(crate) fn attach(&self, new: &ChunkDisk) -> Result<(), ChunkError> {
        self.forget_disks()?;
        let disk = self.insert(new);
        self.unless_disk_fails(&disk, self.recover_new(&disk, new.stamp)).map(drop)
    }

    /// Removes the rows of all disks that are out. Their chunks are then missing, and are fetched again.
    pub(crate) fn forget_disks(&self) -> Result<(), ChunkError> {
        let out: Vec<Arc<Disk>> =
            locked(&self.attached).disks.values().filter(|disk| disk.is_out()).cloned().collect();
        for disk in out {
            self.backend.write(vec![(rows::stamp_key(disk.slot), None)])?;
            let mut after = None;
            loop {
                let guard = self.lock();
                let page = self.page(b'L', after.as_ref(), STEP_ROWS)?;
                for (hash, value) in &page {
                    let at = rows::read_location(value)?;
                    if Slot::of(at.extent) == disk.slot {
                        guard.forget_record(hash, &at, Loss::Crash)?;
                    }
                }
                drop(guard);
                let Some((last, _)) = page.get(STEP_ROWS - 1) else { break };
                after = Some(*last);
                yield_lock();
            }
            let mut attached = locked(&self.attached);
            attached.disks.remove(&disk.slot);
            attached.gone += 1;
        }
        Ok(())
    }

    /// Says whether a disk takes large chunks. If not, those that it has move to the others.
    pub(crate) fn set_takes_large(&self, slot: Slot, takes_large: bool) {
        if let Ok(disk) = self.disk_of(slot.extent(0)) {
            disk.takes_large.store(takes_large, Ordering::Relaxed);
        }
    }

    /// Returns the sizes of a disk that is in use, and why its chunks do not move if they should.
    pub(crate) fn disk_report(&self, slot: Slot) -> io::Result<DiskReport> {
        let disk = self.disk_of(slot.extent(0))?;
        let space = self.measure(&disk)?;
        let layout = locked(&disk.layout);
        let large_bytes = layout.large();
        Ok(DiskReport {
            why: layout.stuck.clone().filter(|_| large_bytes > 0 && !disk.takes_large()).unwrap_or_default(),
            stored_bytes: layout.live(),
            large_bytes,
            free_bytes: space.free,
            room_bytes: space.free.saturating_sub(self.reserve_of(&disk)),
            total_bytes: space.total,
            is_data_folder: disk.is_folder(),
            ..DiskReport::default()
        })
    }

    pub(super) fn insert(&self, new: &ChunkDisk) -> Arc<Disk> {
        let disk = Arc::new(Disk {
            slot: new.slot,
            detachable: Some(new.files.clone()),
            takes_large: new.takes_large.into(),
            ..Disk::new(
                Arc::new(new.files.clone()),
                &new.dir,
                self.folder.random.clone(),
                self.config.extent_bytes,
            )
        });
        locked(&self.attached).disks.insert(new.slot, disk.clone());
        disk
    }

    /// Turns an error of a chunk disk into `None`, and takes the disk out. Errors of the index and the data folder remain.
    pub(super) fn unless_disk_fails<T>(
        &self,
        disk: &Disk,
        result: Result<T, ChunkError>,
    ) -> Result<Option<T>, ChunkError> {
        let Err(error) = &result else { return result.map(Some) };
        let Some(files) = &disk.detachable else { return result.map(Some) };
        files.detach(Detached::Failed(error.to_string()));
        if matches!(error, ChunkError::Index(_) | ChunkError::Failed(_)) {
            result.map(Some)
        } else {
            Ok(None)
        }
    }

    /// Returns the disks that are open and not out, the data folder first.
    pub(super) fn disks(&self) -> Vec<Arc<Disk>> {
        let attached = locked(&self.attached);
        let working =
            attached.disks.values().filter(|disk| disk.is_open.load(Ordering::Acquire) && !disk.is_out());
        [&self.folder].into_iter().chain(working).cloned().collect()
    }

    /// Returns the disk of an extent. The error is `NotFound` if it is out.
    pub(super) fn disk_of(&self, extent: u64) -> io::Result<Arc<Disk>> {
        match Slot::of(extent) {
            Slot::FOLDER => Ok(self.folder.clone()),
            slot => {
                let disk = locked(&self.attached).disks.get(&slot).filter(|disk| !disk.is_out()).cloned();
                disk.ok_or_else(|| io::ErrorKind::NotFound.into())
            }
        }
    }

    /// Whether the disk of this record is in use.
    pub(super) fn is_reachable(&self, at: &Location) -> bool {
        Slot::of(at.extent) == Slot::FOLDER || self.disk_of(at.extent).is_ok()
    }

    /// Counts a record that the index now points to.
    pub(super) fn gain(&self, at: &Location) {
        if let Ok(disk) = self.disk_of(at.extent) {
            locked(&disk.layout).gain(at);
        }
    }

    /// Counts a record that the index no longer points to.
    pub(super) fn lose(&self, at: &Location) {
        if let Ok(disk) = self.disk_of(at.extent) {
            locked(&disk.layout).lose(at);
        }
    }
}
