//! The data folder of a node that does not run. It is opened as at a start of the node, but never changed.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use gossamer_world::World;
use gossamer_world::files::Files;
use gossamer_world::overlay::Overlay;
use gossamer_world::read_only::ReadOnly;

use super::RescueError;
use super::journal::Journal;
use super::store::open_store;
use crate::barred::FORMAT_OFFSET;
use crate::folder::{FORMAT, FORMAT_PREFIX, Folder, FolderError, read, replace};
use crate::identity::Member;
use crate::storage::extents::{self, Chunks};
use crate::storage::position::Position;
use crate::storage::snapshot::{SnapshotError, Snapshots};

/// Names that are found only in the data folder of a node.
const DATA_FOLDER_NAMES: [&str; 4] = ["identity", "log", "extents", "snapshots"];
/// Path of the data folder on the disk of a whole machine.
const USUAL_DATA_PATH: &str = "var/lib/gossamer";

/// A data folder that can be opened.
pub(super) struct LockedFolder {
    pub(super) dir: PathBuf,
    /// Gives access to the folder's files as if they could be written.
    world: World,
    scratch: PathBuf,
    /// Holds the folder's lock, so that no node uses the folder meanwhile.
    folder: Folder,
}

/// The opened data folder of a node.
pub(super) struct DeadFolder {
    pub(super) dir: PathBuf,
    pub(super) world: World,
    pub(super) scratch: PathBuf,
    pub(super) member: Option<Member>,
    pub(super) journal: Journal,
    pub(super) snapshots: Option<Arc<Snapshots>>,
    pub(super) chunks: Arc<Chunks>,
    _folder: Folder,
}

impl LockedFolder {
    /// Checks whether `dir` is a data folder. Writes go into the existing folder `scratch`. Blocks, but only briefly.
    pub(super) fn look(world: &World, dir: &Path, scratch: &Path) -> Result<LockedFolder, RescueError> {
        let overlay = Overlay::new(Arc::new(ReadOnly), dir, world.files.clone(), scratch);
        let world = World { files: Arc::new(overlay), ..world.clone() };
        let folder = open_folder(&world, dir)?;
        Ok(LockedFolder { dir: dir.to_owned(), world, scratch: scratch.to_owned(), folder })
    }

    /// Returns id and name of the cluster to which the folder belongs, if known.
    pub(super) fn cluster(&self) -> Option<(&Bytes, &str)> {
        self.folder
            .identity()
            .member
            .as_ref()
            .map(|member| (&member.cluster_id, member.cluster_name.as_str()))
    }

    /// Opens log, snapshots and chunks.
    pub(super) async fn open(self) -> Result<DeadFolder, RescueError> {
        let LockedFolder { dir, world, scratch, folder } = self;
        let mut journal = Journal::open(&world, &dir.join("log")).await?;
        let (opening, at, index) = (world.clone(), dir.clone(), scratch.join("chunks"));
        let ended_well = folder.ended_well();
        let opened = world.blocking.run(move || -> Result<_, RescueError> {
            let snapshots = match Snapshots::open(&opening, &at.join("snapshots")) {
                Err(error @ SnapshotError::Corrupt { .. }) => Err(error.to_string()),
                opened => Ok(opened.map_err(|error| RescueError::damaged(&at, error))?),
            };
            let settings = extents::Config::new(0, !ended_well);
            let chunks = Chunks::open(&opening, &at.join("extents"), open_store(&index), settings);
            Ok((snapshots, chunks.map_err(|error| RescueError::damaged(&at, error))?))
        });
        let (snapshots, chunks) = opened.await?;
        let snapshots = snapshots.inspect_err(|error| tracing::warn!(%error, "ignoring the snapshots")).ok();
        journal.keep_small(&world, &chunks).await.map_err(|error| RescueError::damaged(&dir, error))?;
        let at = snapshots.as_ref().and_then(|snapshots| snapshots.current()?.meta.at);
        journal.committed = journal.committed.max(at);
        journal.last = journal.last.max(at);
        let member = folder.identity().member.clone();
        Ok(DeadFolder { dir, world, scratch, member, journal, snapshots, chunks, _folder: folder })
    }
}

impl DeadFolder {
    /// Returns the epoch of the cluster, as far as this node knew.
    pub(super) fn epoch(&self) -> u64 {
        self.member.as_ref().map_or(0, |member| member.epoch)
    }

    /// Returns whether the node has this entry, or had it before cutting its log.
    pub(super) async fn holds(&self, entry: Position) -> bool {
        if entry.index < self.journal.begins() {
            // Only committed entries are ever cut.
            return true;
        }
        match self.journal.position(entry.index).await {
            Some(position) => position == entry,
            None => self.journal.last >= Some(entry),
        }
    }
}

fn open_folder(world: &World, dir: &Path) -> Result<Folder, RescueError> {
    check(&*world.files, dir)?;
    check_format(world, dir)?;
    match Folder::open(world, dir) {
        // Everything else can be read without the node's identity.
        Err(FolderError::Damaged(path, _)) if path.ends_with("identity") => {
            tracing::warn!(path = %path.display(), "ignoring a damaged file");
            world.files.remove(&path).map_err(|error| RescueError::io(&path, error))?;
            Ok(Folder::open(world, dir)?)
        }
        opened => Ok(opened?),
    }
}

/// Refuses a folder that is not a data folder, and suggests where one may be.
fn check(files: &dyn Files, dir: &Path) -> Result<(), RescueError> {
    let names = files.list(dir).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => RescueError::Absent(dir.to_owned()),
        _ => RescueError::io(dir, error),
    })?;
    if names.iter().all(|name| name == "lost+found") {
        return Err(RescueError::Empty(dir.to_owned()));
    }
    if names.iter().any(|name| DATA_FOLDER_NAMES.contains(&name.as_str())) {
        return Ok(());
    }
    let is_ours = |path: &PathBuf| {
        files
            .list(path)
            .is_ok_and(|names| names.iter().any(|name| DATA_FOLDER_NAMES.contains(&name.as_str())))
    };
    let places = std::iter::once(dir.join(USUAL_DATA_PATH)).chain(names.iter().map(|name| dir.join(name)));
    Err(RescueError::Other { dir: dir.to_owned(), near: places.filter(is_ours).collect() })
}

/// Restores the original format number if it was raised because the node is barred, possibly for a reason that only a newer program knows:
/// the files can be rescued all the same. Also replaces a format that cannot be read.
fn check_format(world: &World, dir: &Path) -> Result<(), RescueError> {
    let Some(text) = read(world, &dir.join("format")).unwrap_or_else(|_| Some(String::new())) else {
        return Ok(());
    };
    let number = text.trim().strip_prefix(FORMAT_PREFIX).and_then(|number| number.parse::<u32>().ok());
    let format = match number {
        Some(number) if number > FORMAT_OFFSET => number - FORMAT_OFFSET,
        Some(_) => return Ok(()),
        None => FORMAT,
    };
    let written = replace(world, dir, "format", format!("{FORMAT_PREFIX}{format}\n"));
    written.map_err(|error| RescueError::io(dir, error))
}
