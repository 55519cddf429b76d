//! The set of disks. Chunk disks enter it with their chunks, and leave it without them, while the node runs.
//!
//! # Invariants
//! - From the moment a disk is out, none of its chunks counts as held, and the node counts as lacking chunks. Its rows go afterwards.
//! - A disk enters a slot only when no row names that slot.
//! - No chunk on a disk that was taken out is confirmed: see [`DiskSet::sync_since`].

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::v1::DiskReport;
use gossamer_world::detachable::Detachable;
use gossamer_world::files::{Mode, Space};
use gossamer_world::known_bug::{self, KnownBug};
use gossamer_world::{File, World};
use parking_lot::Mutex;

use super::bundle::{Bundling, mark_changed};
use super::disk::{Disk, Slot};
use super::record::{self, DecodedHeader, EXTENT_HEADER_BYTES, ExtentHeader, Location, RECORD_HEADER_BYTES};
use super::scan::{Records, Scan};
use super::table::Extent;
use super::{ChunkError, Config};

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
struct Attached {
    disks: BTreeMap<Slot, Arc<Disk>>,
    /// Number of disks that have left the set.
    gone: usize,
}

impl Attached {
    fn out(&self) -> impl Iterator<Item = &Arc<Disk>> {
        self.disks.values().filter(|disk| disk.is_out())
    }
}

/// Less room than this is of no use for large chunks: one chunk and its header.
pub(super) const MIN_ROOM_BYTES: u64 = CHUNK_BYTES as u64 + 4096;

/// Disks whose space is judged together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pool {
    /// The data folder. A machine without chunk disks has no other pool.
    Folder,
    /// All disks that take large chunks, which may include the data folder.
    Large,
}

/// Changes whenever a disk is taken out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskMark(usize);

/// The data folder and the chunk disks. It knows nothing of the index.
pub struct DiskSet {
    /// Whether bundles are written.
    pub bundling: Bundling,
    folder: Arc<Disk>,
    attached: Mutex<Attached>,
    config: Config,
}

impl DiskSet {
    pub(super) fn new(world: &World, dir: &Path, config: Config) -> Self {
        let folder = Arc::new(Disk::new(world.files.clone(), dir, world.random.clone(), &config));
        DiskSet { bundling: Bundling::default(), folder, attached: Mutex::default(), config }
    }

    pub(super) fn folder(&self) -> &Arc<Disk> {
        &self.folder
    }

    /// Returns the disks that are out, but whose chunks are not all marked as missing yet.
    pub(super) fn out(&self) -> Vec<Arc<Disk>> {
        self.attached.lock().out().cloned().collect()
    }

    pub(super) fn count_out(&self) -> usize {
        self.attached.lock().out().count()
    }

    /// Frees the slot of a disk that is out, once no row names it.
    pub(super) fn remove(&self, slot: Slot) {
        let mut attached = self.attached.lock();
        attached.disks.remove(&slot);
        attached.gone += 1;
    }

    /// Returns the mark for [`DiskSet::sync_since`]. It is taken before the chunks are looked up. Does not block.
    pub fn disk_mark(&self) -> DiskMark {
        let attached = self.attached.lock();
        DiskMark(attached.gone + attached.out().count())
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
        let space = disk.space.measure()?;
        let layout = disk.layout.lock();
        let large_bytes = layout.large();
        Ok(DiskReport {
            why: layout.stuck.clone().filter(|_| large_bytes > 0 && !disk.takes_large()).unwrap_or_default(),
            stored_bytes: layout.live(),
            large_bytes,
            free_bytes: space.free,
            room_bytes: space.free.saturating_sub(disk.space.reserve.min_free()),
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
            ..Disk::new(Arc::new(new.files.clone()), &new.dir, self.folder.random.clone(), &self.config)
        });
        self.attached.lock().disks.insert(new.slot, disk.clone());
        disk
    }

    /// Returns the disks that are open and not out, the data folder first.
    pub(super) fn in_use(&self) -> Vec<Arc<Disk>> {
        let attached = self.attached.lock();
        let working =
            attached.disks.values().filter(|disk| disk.is_open.load(Ordering::Acquire) && !disk.is_out());
        [&self.folder].into_iter().chain(working).cloned().collect()
    }

    /// Returns the disk of an extent. The error is `NotFound` if it is out.
    pub(super) fn disk_of(&self, extent: u64) -> io::Result<Arc<Disk>> {
        match Slot::of(extent) {
            Slot::FOLDER => Ok(self.folder.clone()),
            slot => {
                let disk = self.attached.lock().disks.get(&slot).filter(|disk| !disk.is_out()).cloned();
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
            disk.layout.lock().gain(at);
        }
    }

    /// Counts a record that the index no longer points to.
    pub(super) fn lose(&self, at: &Location) {
        if let Ok(disk) = self.disk_of(at.extent) {
            disk.layout.lock().lose(at);
        }
    }

    /// Returns the space of a pool as if it were one disk with the reserve of the data folder.
    pub(super) fn space_of(&self, pool: Pool) -> io::Result<Space> {
        if pool == Pool::Folder {
            return self.folder.space.measure();
        }
        let (mut room, mut size) = (0u64, 0u64);
        for disk in self.members(pool) {
            // A disk that does not tell its space takes nothing.
            let (space, reserve) = (disk.space.measure().unwrap_or_default(), disk.space.reserve.min_free());
            if space.free.saturating_sub(reserve) >= MIN_ROOM_BYTES && !disk.space.is_refusing() {
                room = room.saturating_add(space.free - reserve);
            }
            size = size.saturating_add(space.total.saturating_sub(reserve));
        }
        let reserve = self.folder.space.reserve.min_free();
        Ok(Space {
            free: room.saturating_add(reserve),
            total: size.saturating_add(reserve),
            lacks_inodes: false,
        })
    }

    /// Returns the pool to which large chunks go.
    pub(super) fn large_pool(&self) -> Pool {
        if self.folder.takes_large() && self.attached.lock().disks.is_empty() {
            Pool::Folder
        } else {
            Pool::Large
        }
    }

    pub(super) fn members(&self, pool: Pool) -> Vec<Arc<Disk>> {
        let mut disks = self.in_use();
        disks.retain(|disk| self.pools_of(disk).any(|its| its == pool));
        disks
    }

    pub(super) fn pools_of(&self, disk: &Disk) -> impl Iterator<Item = Pool> + use<> {
        let large = (disk.takes_large() && self.large_pool() == Pool::Large).then_some(Pool::Large);
        disk.is_folder().then_some(Pool::Folder).into_iter().chain(large)
    }

    /// Returns the number of bytes that the held chunks take in extents. Does not wait for a disk.
    pub fn stored_bytes(&self) -> u64 {
        self.in_use().iter().map(|disk| disk.layout.lock().live()).sum()
    }

    /// Returns the part of [`DiskSet::stored_bytes`] that is in chunks of more than 64 KiB.
    pub fn large_bytes(&self) -> u64 {
        self.in_use().iter().map(|disk| disk.layout.lock().large()).sum()
    }

    /// Returns the extents from this number on, with their lengths in bytes.
    pub(crate) fn extents_from(&self, number: u64) -> Vec<(u64, u64)> {
        let mut extents = Vec::new();
        for disk in self.in_use() {
            extents.extend(
                disk.layout.lock().extents.range(number..).map(|(number, extent)| (*number, extent.end)),
            );
        }
        extents
    }

    /// Returns the sizes of an extent, unless it is gone or its disk is out.
    pub(super) fn extent(&self, number: u64) -> Option<Extent> {
        self.disk_of(number).ok()?.layout.lock().extents.get(&number).copied()
    }

    /// Returns a number that changes whenever a chunk is read from a disk or written to it, except by the scrub. Does not wait for the disk.
    pub(crate) fn uses(&self, slot: Slot) -> u64 {
        let Ok(disk) = self.disk_of(slot.extent(0)) else { return 0 };
        let appends = disk.layout.lock().appends;
        appends + disk.handles.uses()
    }

    /// Opens the file of an extent. The error is `NotFound` if the extent was freed or compacted, or its disk is out.
    pub(super) fn file(&self, extent: u64) -> io::Result<Arc<dyn File>> {
        self.disk_of(extent)?.file(extent)
    }

    /// Returns the payload, or `None` if there is another record or none at this location.
    pub(super) fn read_record(&self, hash: &Hash, at: &Location) -> io::Result<Option<Bytes>> {
        let file = self.file(at.extent)?;
        let record = Bytes::from(file.read_new(RECORD_HEADER_BYTES + at.length as usize, at.offset)?);
        Ok(record::is_record_of(&record, hash, at.form, at.length)
            .then(|| record.slice(RECORD_HEADER_BYTES..)))
    }

    /// Tries to keep a rebuild of the index from finding a damaged record. Its replacement may go to another disk, and nothing would
    /// tell which of the two is the later one.
    pub(super) fn void_damaged(&self, at: &Location) {
        if self.large_pool() == Pool::Large {
            self.void(at);
        }
    }

    /// Tries to keep a rebuild of the index from finding this record.
    pub(super) fn void(&self, at: &Location) {
        if let Ok(disk) = self.disk_of(at.extent)
            && let Err(error) = disk.void(at).and_then(|()| mark_changed(self, &disk, at.extent))
        {
            tracing::debug!(%error, extent = at.extent, "a damaged record stays");
        }
    }

    /// Makes everything durable that was put before the call and is still held, by fdatasync. A failure is final: a chunk disk is taken
    /// out, and if it is the data folder, the node stops.
    pub fn sync(&self) -> Result<(), ChunkError> {
        self.in_use().iter().try_for_each(|disk| disk.absorb_failure(disk.sync()).map(drop))
    }

    /// Makes all chunks durable that were held at some time since `mark`. Fails with [`ChunkError::DiskLeft`] if a disk may have taken some
    /// of them away. Chunks may be confirmed only after this.
    pub fn sync_since(&self, mark: DiskMark) -> Result<(), ChunkError> {
        self.sync()?;
        let is_whole = self.disk_mark() == mark || known_bug::is_back(KnownBug::ConfirmedOnFailedDisk);
        if is_whole { Ok(()) } else { Err(ChunkError::DiskLeft) }
    }

    /// Syncs if too many extents are waiting for that.
    pub(super) fn sync_if_due(&self) -> Result<(), ChunkError> {
        if self.in_use().iter().any(|disk| disk.syncing.is_due()) { self.sync() } else { Ok(()) }
    }

    /// Syncs the data folder if a full extent of small chunks waits for that. No write asks for it, because the log has them, but a start
    /// after a kill would check each one.
    pub(crate) fn sync_small_chunks(&self) -> Result<(), ChunkError> {
        let Some(first) = self.folder.syncing.first_unsynced() else { return Ok(()) };
        let is_due =
            self.folder.layout.lock().sealed_from(first).any(|(_, extent)| extent.large < extent.live / 2);
        if is_due { self.folder.sync() } else { Ok(()) }
    }

    /// Waits until a write or a sync in the data folder has failed. The node must then stop, and the operation is never retried.
    pub async fn failed(&self) -> io::Error {
        io::Error::other(self.folder.failed.noted().await)
    }

    /// Fails if a write or a sync in the data folder has failed before.
    pub(super) fn check(&self) -> Result<(), ChunkError> {
        self.folder.check()
    }

    /// Returns at most `count` records from an offset where one begins, and the offset of the next one. `None` if both copies
    /// of the extent's header are damaged.
    pub(super) fn scan_records(
        &self,
        number: u64,
        from: u64,
        count: usize,
    ) -> io::Result<Option<(Records, u64)>> {
        let Some((file, header)) = self.open_with_header(number)? else { return Ok(None) };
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
    pub(super) fn open_with_header(&self, number: u64) -> io::Result<Option<(Arc<dyn File>, ExtentHeader)>> {
        let disk = self.disk_of(number)?;
        let file = disk.files.open(&disk.path(number), Mode::Read)?;
        let mut header = [0; EXTENT_HEADER_BYTES as usize];
        file.read_exact_at(&mut header, 0)?;
        let DecodedHeader::Known(header) = ExtentHeader::decode(&header) else { return Ok(None) };
        Ok(Some((file, header)))
    }
}
