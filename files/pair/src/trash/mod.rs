//! What the trash holds, at `.gossamer-pair/trash/DAY/HASH/NAME`, and how files leave it at the user's wish. Batches fill it, check it and
//! keep it within its bound.

mod restore;

use gossamer_proto::input::date;

pub use self::restore::{RestoreError, Restored, restore_files};
use crate::{DiskSpace, Folder, FolderError, Found, Hash, Name, STATE_FOLDER, Stamp};

/// The trash takes at most the disk divided by this.
const DISK_DIVISOR: u64 = 10;
/// The usual unit in which a disk gives out space.
const BLOCK_BYTES: u64 = 4096;
/// The digits of a hash that tell the versions of a file apart.
const ID_DIGITS: usize = 8;

/// What the path of a file in the trash says.
#[derive(Clone, Debug)]
pub(crate) struct Label {
    pub(crate) day_began_s: i64,
    pub(crate) hash: Hash,
    pub(crate) original: Name,
}

impl Label {
    pub(crate) fn read(trashed: &Name) -> Option<Label> {
        let mut parts = trashed.as_str().splitn(5, '/').skip(2);
        let day = parts.next()?;
        let hash = parts.next()?;
        let original = parts.next()?;
        let hash = Hash::from_hex(hash.split('.').next()?)?;
        Some(Label { day_began_s: read_day(day)?, hash, original: Name::parse(original).ok()? })
    }
}

pub(crate) fn read_day(day: &str) -> Option<i64> {
    let unix_ms = date::read_rfc3339(&format!("{day}T00:00:00Z"))?;
    (unix_ms / 1000).try_into().ok()
}

pub(crate) fn trash_folder() -> Name {
    Name::of_valid(&format!("{STATE_FOLDER}/trash/"))
}

/// A file in the trash.
#[derive(Clone, Debug)]
pub struct TrashedFile {
    /// Where it is.
    pub path: Name,
    label: Label,
    stamp: Stamp,
}

impl TrashedFile {
    /// The name that it had.
    pub fn original(&self) -> &Name {
        &self.label.original
    }

    /// Tells it from other versions of that name.
    pub fn id(&self) -> String {
        self.label.hash.to_string()[..ID_DIGITS].to_owned()
    }

    /// Size in bytes.
    pub fn size(&self) -> u64 {
        self.stamp.size
    }

    /// When it came, in Unix time. The rename has set its change time, unless that lies on another day.
    pub fn trashed_ms(&self) -> u64 {
        let day_began_ms = self.label.day_began_s.saturating_mul(1000);
        let day_ended_ms = day_began_ms.saturating_add(24 * 3600 * 1000 - 1);
        (self.stamp.changed_ns / 1_000_000).clamp(day_began_ms, day_ended_ms).try_into().unwrap_or(0)
    }
}

/// The most that the trash takes of a disk.
pub fn find_bound(space: DiskSpace) -> u64 {
    space.total_bytes / DISK_DIVISOR
}

/// About what a file takes in the trash, with the folder that it has there.
pub(crate) fn estimate_space(size: u64) -> u64 {
    size.div_ceil(BLOCK_BYTES).saturating_add(1).saturating_mul(BLOCK_BYTES)
}

/// Lists the trash, the oldest file first.
pub async fn list_trash(folder: &impl Folder) -> Result<Vec<TrashedFile>, FolderError> {
    let mut files = Vec::new();
    let mut unlisted = vec![trash_folder()];
    while let Some(listed) = unlisted.pop() {
        let entries = match folder.list(&listed).await {
            Err(FolderError::Missing) => continue,
            entries => entries?,
        };
        for (path, found) in entries {
            match (found, Label::read(&path)) {
                (Found::Folder, _) => unlisted.push(path),
                (Found::File(file), Some(label)) => {
                    files.push(TrashedFile { path, label, stamp: file.stamp })
                }
                _ => {}
            }
        }
    }
    // The `HEAD` of a repository comes first even within one tick of the clock. A restore relies on that.
    files.sort_by_cached_key(|file| {
        (file.label.day_began_s, file.stamp.changed_ns, file.path.leaf() != "HEAD", file.path.clone())
    });
    Ok(files)
}
