//! Chunks on disk: append-only extents, and index rows that locate the chunks and record which are needed.
//!
//! # Layout
//! [`Space`] uses [`Index`], which uses [`DiskSet`]. [`Chunks`] and the jobs use all three, and no part calls upwards.
//! - [`record`]: the format of an extent; [`scan`]: finds records without an index; [`search`]: in extents that are not open;
//!   [`walk`]: lists those of an extent
//! - [`rows`]: keys and values; [`held`]: the records of one chunk; [`lock`]: serializes changes of rows; [`refused`]: log entries whose bytes did not fit on the disk
//! - [`disk`]: one directory of extents; [`append`], [`small`]: write records; [`sync`]: makes them durable; [`handles`]: open files;
//!   [`account`]: its free space; [`reserve`]: how much has to stay free; [`table`]: the sizes of its extents, and which need work
//! - [`disk_set`]: chunk disks come and go; [`probe`]: whether the data folder takes a file now
//! - [`inventory`]: lists the records of each sealed extent, so that a start need not scan it; [`survey`]: examines a disk at its opening
//! - [`bundle`]: describes many extents, so that a start need not open them; [`names`]: the names of all these files
//! - [`index`]: where the chunks are, and which are needed
//! - [`space`]: which disk takes a write, or why none does
//! - [`access`]: put, get, pin; [`payload`]: the bytes of a chunk in their file; [`arriving`]: waits for chunks that other nodes forward without being asked
//! - [`pieces`]: the same for pieces of chunks
//! - jobs: [`mod@expand`] hash lists; [`free`] chunks after a Collect; [`compact`] extents and drain disks; [`check`] them for scrub
//!
//! # Invariants
//! - The index can be lost at any time, because extents describe themselves. A row that points to a chunk is written after the chunk.
//! - A chunk without a reference has a tag, or is about to get one: the number of the last Collect when the chunk was stored, pinned or
//!   released. It is freed only after a Collect with a number of at least tag + 2 was applied and this process has replayed the log that
//!   existed at its start.
//! - Nothing is freed while a hash list that a record names has not been expanded, because it may name any chunk.
//! - Extents before the `durable_below` of any header contain no torn record with a valid header: the first start after the power loss has
//!   voided it.
//! - After a failed fdatasync, or a write that failed for another reason than lack of space, every operation fails. If that was on
//!   a chunk disk, only its chunks are gone.
//!
//! # What it does not guarantee
//! - `put` alone makes nothing durable. `get` checks only that the record belongs to the chunk, not its bytes.

mod access;
mod account;
mod append;
mod arriving;
mod bundle;
mod check;
pub(crate) mod compact;
mod disk;
mod disk_set;
mod expand;
pub(crate) mod free;
mod handles;
mod held;
mod index;
mod inventory;
mod lock;
mod names;
mod payload;
mod pieces;
mod probe;
mod record;
mod refused;
mod reserve;
mod rows;
mod scan;
mod search;
mod small;
mod space;
mod survey;
mod sync;
mod table;
#[cfg(test)]
pub(crate) mod tests;
mod walk;

use std::io;
use std::path::Path;
use std::sync::Arc;

use gossamer_records::hash::Hash;
use gossamer_records::limits::{EXTENT_BYTES, SMALL_EXTENT_BYTES};
use gossamer_records::size;
use gossamer_world::World;

use crate::kv::backend::{Backend, BackendError};
pub use account::Remedy;
pub use bundle::{Bundling, write_bundle};
pub(crate) use check::ExtentCheck;
pub(crate) use disk::Slot;
pub use disk::is_damage;
pub(crate) use disk_set::ChunkDisk;
pub use disk_set::{DiskMark, DiskSet};
pub(crate) use expand::expand;
pub use index::{BackupHold, BulkRefusal, BulkSpace, Healing, Index, IndexGuard, LockedIndex, Provision};
pub(crate) use index::{OwnForm, PendingDrop, PendingDrops, attach, forget_disks, suffices};
pub use inventory::take_inventory;
pub use payload::Payload;
pub use pieces::Pieces;
pub use search::{StoredForms, absent_from, find_forms};
pub(crate) use space::Urgency;
pub use space::{Filling, Outlook, Reservations, Shortfall, Space, UndoAccount};
pub(crate) use walk::surplus_in;

/// Why a chunk could not be stored, read or made durable.
#[derive(Debug, thiserror::Error)]
pub enum ChunkError {
    /// The free space is below the reserve, or the disk reported that it is full.
    #[error(
        "the disk has {} free, {} are kept for the log, the catalogue and deletes; {remedy}",
        size::bytes(*free), size::bytes(*reserve)
    )]
    NoSpace {
        /// Free space in bytes.
        free: u64,
        /// Reserved space in bytes.
        reserve: u64,
        /// What would make room.
        remedy: Remedy,
    },
    /// There is no room now, but there will be soon.
    #[error("the disk is full, but space is being freed ({}), so there will be room soon", size::bytes(*bytes))]
    Freeing {
        /// Bytes that are about to return.
        bytes: u64,
    },
    /// There is no room unless uploads are given up, perhaps including the one that is refused.
    #[error(
        "the disk has {} free, {} are kept for the log, the catalogue and deletes; unfinished uploads take {}, which are freed \
         within a minute unless they continue",
        size::bytes(*free), size::bytes(*reserve), size::bytes(*uploading)
    )]
    FilledByUploads {
        /// Free space in bytes.
        free: u64,
        /// Reserved space in bytes.
        reserve: u64,
        /// Bytes that uploads have stored and not yet committed.
        uploading: u64,
    },
    /// The bytes on disk do not match the chunk's hash. The chunk was dropped, and marked as missing if a record names it.
    #[error("chunk {0} does not match its hash on disk")]
    Corrupt(Hash),
    /// The extent was written by a newer version of Gossamer.
    #[error("{file} has format {found}, this program reads up to {known}")]
    Newer {
        /// File name of the extent.
        file: String,
        /// The format of the extent.
        found: u32,
        /// The newest format that this version reads.
        known: u32,
    },
    /// A write or an fdatasync failed earlier, so nothing can be guaranteed any more.
    #[error("storage has failed and the node must stop: {0}")]
    Failed(String),
    /// A chunk disk was taken out of use meanwhile. Another attempt does without it.
    #[error("a disk of this machine was just taken out of use")]
    DiskLeft,
    /// The index failed.
    #[error(transparent)]
    Index(#[from] BackendError),
    /// Reading or writing an extent failed.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl ChunkError {
    /// Returns whether the disk is too full, for good or for the moment.
    pub fn is_lack_of_room(&self) -> bool {
        matches!(self, Self::NoSpace { .. } | Self::Freeing { .. } | Self::FilledByUploads { .. })
    }
}

/// Identifies a record of the catalogue that names a chunk, by version and ordinal of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Owner {
    /// Index of the log entry that wrote the record.
    pub version: u64,
    /// Position of the command in that entry.
    pub ordinal: u32,
}

/// Settings of the chunk store.
pub struct Config {
    /// Maximum size of an extent in bytes.
    pub extent_bytes: u64,
    /// Disk space in bytes that uploads and repair leave to log, catalogue and deletes.
    pub reserve_bytes: u64,
    /// Whether the last run ended without a clean stop. Chunks that it may not have made durable are then read and written again, whatever
    /// the index says.
    pub after_crash: bool,
}

impl Config {
    /// Makes extents no larger than half of the reserve, if that has at least 16 MiB. Compaction can then copy a whole extent even when
    /// uploads have filled the disk.
    pub fn new(reserve_bytes: u64, after_crash: bool) -> Self {
        let extent_bytes = (reserve_bytes / 2).clamp(SMALL_EXTENT_BYTES, EXTENT_BYTES);
        Config { extent_bytes, reserve_bytes, after_crash }
    }
}

/// Purpose for which a chunk is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Upload by a client. Respects the reserve.
    Upload,
    /// Upload by a mount that has reserved its room. May use that, and most of the reserve.
    Reserved,
    /// Fetched because the chunk was missing. Respects the reserve.
    Repair,
    /// A piece that is about to replace its whole copy. May use most of the reserve.
    Replace,
    /// Bytes from a log entry, or chunks that are needed to free others. May use the reserve.
    Apply,
}

impl Purpose {
    /// Returns that of an upload, given what its request says.
    pub fn of_upload(is_reserved: bool) -> Purpose {
        if is_reserved { Purpose::Reserved } else { Purpose::Upload }
    }
}

/// The chunks of a node: stores and reads them with the help of its parts. Shared. All methods block except the `async` ones.
pub struct Chunks {
    /// The directories of extents.
    pub disks: Arc<DiskSet>,
    /// Where the chunks are, and which are needed.
    pub index: Arc<Index>,
    /// Whether a write fits.
    pub space: Space,
    /// What undo could free.
    pub undo: Arc<UndoAccount>,
    /// The log entries whose files did not fit.
    pub refused: refused::RefusedEntries,
    /// The chunks that other nodes are forwarding.
    pub arriving: arriving::ArrivalTracker,
}

impl Chunks {
    /// Opens the extents in `dir` and updates the index to match them. If the backend is empty, rebuilds the whole index.
    ///
    /// After a crash of the machine the backend cannot be trusted, and the caller must clear it first.
    pub fn open(
        world: &World,
        dir: &Path,
        backend: Arc<dyn Backend>,
        config: Config,
    ) -> Result<Arc<Self>, ChunkError> {
        Chunks::open_with_disks(world, dir, backend, config, &[])
    }

    /// Opens the extents like [`Chunks::open`], and those of these chunk disks. A disk that fails is out when this returns.
    pub(crate) fn open_with_disks(
        world: &World,
        dir: &Path,
        backend: Arc<dyn Backend>,
        config: Config,
        chunk_disks: &[ChunkDisk],
    ) -> Result<Arc<Self>, ChunkError> {
        let after_crash = config.after_crash;
        let disks = Arc::new(DiskSet::new(world, dir, config));
        let index = Arc::new(Index::new(disks.clone(), backend));
        index::recover(&index, chunk_disks, after_crash)?;
        let undo = Arc::<UndoAccount>::default();
        let space = Space::new(disks.clone(), index.clone(), undo.clone());
        Ok(Arc::new(Chunks {
            disks,
            index,
            space,
            undo,
            refused: Default::default(),
            arriving: Default::default(),
        }))
    }

    /// Makes everything durable that was put before the call and is still held: see [`DiskSet::sync`].
    pub fn sync(&self) -> Result<(), ChunkError> {
        self.disks.sync()
    }

    /// Returns the number of chunks and hash lists that a record names but that are not held or not yet durable.
    pub fn missing_count(&self) -> u64 {
        let disks_out = self.disks.count_out() as u64;
        disks_out
            + u64::from(self.index.is_reconciling())
            + self.index.health().missing()
            + self.index.count_unexpanded()
    }

    /// Whether chunks are still being marked as missing, because a disk has left or the shards have changed. Does not block.
    pub(crate) fn is_finding_missing(&self) -> bool {
        self.disks.count_out() > 0 || self.index.is_reconciling()
    }

    /// Returns the part of [`Chunks::missing_count`] that every node has to store.
    pub fn missing_common(&self) -> u64 {
        // A disk that has just gone may have had hash lists.
        let disks_out = self.disks.count_out() as u64;
        disks_out + self.index.health().missing_common() + self.index.count_unexpanded()
    }
}
