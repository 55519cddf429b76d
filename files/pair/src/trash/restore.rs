//! Moves files from the trash back into the folder, where the next sync finds them as new ones. It needs no lock.
//!
//! # Invariants
//! - Nothing is overwritten, and nothing is put into an existing `.git` folder: a former reference would take commits back.

use std::collections::BTreeMap;

use super::{TrashedFile, list_trash};
use crate::conflict::{format_day, mark_name};
use crate::sets::git::find_repository;
use crate::{Folder, FolderError, Found, Modified, Name};

/// How many names are tried for a file whose own is taken.
const MAX_CANDIDATES: u32 = 100;

/// What has become of one file.
#[derive(Debug)]
pub struct Restored {
    /// The name that it had.
    pub original: Name,
    /// The name that it has now, or why it is still in the trash.
    pub outcome: Result<Name, FolderError>,
}

/// Why nothing was restored.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// No file or folder has this name, or no version has this id.
    #[error("the trash does not have it")]
    NotInTrash,
    /// It is a folder that lacks nothing.
    #[error("each file that the trash has of this folder exists; name one to get its former version")]
    NothingMissing,
    /// It belongs to a repository that exists.
    #[error("a former file would damage the repository")]
    InRepository,
    /// The trash cannot be read.
    #[error("the trash cannot be read: {0}")]
    Unreadable(#[from] FolderError),
}

/// Restores the latest version of a file, or that with this id. If its name is taken, it gets another one. Of a folder, it restores the
/// files that are missing.
pub async fn restore_files(
    folder: &impl Folder,
    wanted: &Name,
    id: Option<&str>,
) -> Result<Vec<Restored>, RestoreError> {
    let trash = list_trash(folder).await?;
    let with_id = trash.iter().filter(|file| id.is_none_or(|id| file.id() == id));
    let mut latest: BTreeMap<&Name, &TrashedFile> = with_id.map(|file| (file.original(), file)).collect();
    if let Some(file) = latest.get(wanted) {
        if is_in_repository(folder, wanted).await {
            return Err(RestoreError::InRepository);
        }
        return Ok(vec![Restored { original: wanted.clone(), outcome: move_back(folder, file).await }]);
    }
    let above = wanted.to_folder();
    latest.retain(|name, _| name.as_str().starts_with(above.as_str()));
    if latest.is_empty() {
        return Err(RestoreError::NotInTrash);
    }
    let mut missing = Vec::new();
    for (name, file) in latest {
        let exists = matches!(folder.look(name).await, Ok(Found::File(_) | Found::Folder));
        if !exists && !is_in_repository(folder, name).await {
            missing.push(file);
        }
    }
    if missing.is_empty() {
        return Err(RestoreError::NothingMissing);
    }
    let mut restored = Vec::new();
    for file in missing {
        restored.push(Restored { original: file.original().clone(), outcome: move_back(folder, file).await });
    }
    Ok(restored)
}

async fn is_in_repository(folder: &impl Folder, name: &Name) -> bool {
    let Some(git) = find_repository(name) else { return false };
    folder.look(&Name::of_valid(&format!("{git}HEAD"))).await != Ok(Found::Absent)
}

async fn move_back(folder: &impl Folder, file: &TrashedFile) -> Result<Name, FolderError> {
    let original = file.original();
    for above in original.ancestors().map(Name::of_valid) {
        match folder.make_folder(&above).await {
            Err(FolderError::Occupied) if folder.look(&above).await? == Found::Folder => {}
            made => made?,
        }
    }
    let day = format_day(Modified { seconds: file.label.day_began_s, nanos: 0 });
    let name_copy = |number: u32| {
        let number = if number == 1 { String::new() } else { format!("-{number}") };
        mark_name(original, &format!(" (restored, {day}, {}{number})", file.id()))
    };
    for name in std::iter::once(original.clone()).chain((1..=MAX_CANDIDATES).map(name_copy)) {
        match folder.rename(&file.path, &name).await {
            Err(FolderError::Occupied) => {}
            renamed => return renamed.map(|()| name),
        }
    }
    Err(FolderError::Occupied)
}
