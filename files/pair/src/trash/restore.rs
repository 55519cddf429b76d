//! Moves files from the trash back into the folder, where the next sync finds them as new ones. It needs no lock.
//!
//! # Invariants
//! - Nothing is overwritten, and nothing is put into an existing `.git` folder: a former reference would take commits back.
//! - A repository returns in the state in which it was deleted, and a database without the journals of another time.
//! - `HEAD` is the first file of a repository to enter the trash, and the first to leave it. Without it, the rest is not restored.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_client::sqlite;

use super::{TrashedFile, list_trash};
use crate::conflict::{format_day, mark_name};
use crate::sets::git::{self, Role};
use crate::{Folder, FolderError, Found, Modified, Name};

/// How many names are tried for a file whose own is taken.
const MAX_CANDIDATES: u32 = 100;

/// The files of a deleted repository reach the trash at most this long before its `HEAD`.
const TOGETHER_MS: u64 = 2000;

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
    let latest: BTreeMap<&Name, &TrashedFile> = with_id.map(|file| (file.original(), file)).collect();
    if let Some(file) = latest.get(wanted) {
        if is_in_repository(folder, wanted).await {
            return Err(RestoreError::InRepository);
        }
        return Ok(vec![Restored { original: wanted.clone(), outcome: move_back(folder, file).await }]);
    }
    let above = wanted.to_folder();
    let within = Vec::from_iter(latest.iter().filter(|(name, _)| name.as_str().starts_with(above.as_str())));
    if within.is_empty() {
        return Err(RestoreError::NotInTrash);
    }
    let mut restored = Vec::new();
    for repository in BTreeSet::from_iter(within.iter().filter_map(|(name, _)| git::find_repository(name))) {
        let head = git::name_head(repository);
        if !latest.contains_key(&head) && !is_in_repository(folder, &head).await {
            let why = "the trash has only a part of this git repository; try `gossamer undo`".to_owned();
            restored.push(Restored {
                original: Name::of_valid(repository),
                outcome: Err(FolderError::Failed(why)),
            });
        }
    }
    let mut missing = Vec::new();
    for (name, file) in within {
        let exists = matches!(folder.look(name).await, Ok(Found::File(_) | Found::Folder));
        if exists || is_outdated_in_repository(file, &latest) || is_side_file(folder, name, &latest).await {
            continue;
        }
        if !is_in_repository(folder, name).await {
            missing.push(*file);
        }
    }
    // Without it, neither git nor a sync finds a repository with parts missing.
    missing.sort_by_key(|file| file.original().leaf() == "HEAD");
    if missing.is_empty() && restored.is_empty() {
        return Err(RestoreError::NothingMissing);
    }
    for file in missing {
        restored.push(Restored { original: file.original().clone(), outcome: move_back(folder, file).await });
    }
    Ok(restored)
}

/// Whether a file in a `.git` folder is a lock, or had gone before the repository did. A former reference would hide `packed-refs`.
fn is_outdated_in_repository(file: &TrashedFile, latest: &BTreeMap<&Name, &TrashedFile>) -> bool {
    let Some((repository, role)) = git::locate(file.original()) else { return false };
    let Some(head) = latest.get(&git::name_head(repository)) else { return true };
    match role {
        Role::Object => false,
        Role::State | Role::Auxiliary => file.trashed_ms() + TOGETHER_MS < head.trashed_ms(),
        Role::Lock | Role::Private => true,
    }
}

async fn is_side_file(folder: &impl Folder, name: &Name, latest: &BTreeMap<&Name, &TrashedFile>) -> bool {
    let Some(database) = sqlite::database_of_side_file(name.as_str()).map(Name::of_valid) else {
        return false;
    };
    latest.contains_key(&database) || matches!(folder.look(&database).await, Ok(Found::File(_)))
}

async fn is_in_repository(folder: &impl Folder, name: &Name) -> bool {
    let Some(repository) = git::find_repository(name) else { return false };
    folder.look(&git::name_head(repository)).await != Ok(Found::Absent)
}

async fn move_back(folder: &impl Folder, file: &TrashedFile) -> Result<Name, FolderError> {
    let original = file.original();
    let mut folders = Vec::from_iter(original.ancestors().map(Name::of_valid));
    if let Some(repository) = git::find_repository(original).filter(|it| git::name_head(it) == *original) {
        // Git needs them even if they are empty.
        folders.extend(["objects/", "refs/"].map(|leaf| Name::of_valid(&format!("{repository}{leaf}"))));
    }
    for above in folders {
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

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;

    use gossamer_sync::Exclude;

    use super::*;
    use crate::Hash;
    use crate::real::DiskFolder;

    fn open(root: &Path) -> DiskFolder {
        DiskFolder::new(root, "docs/", Exclude::default())
    }

    async fn trash(root: &Path, day: &str, name: &str) {
        let trashed = format!("{}{day}/{}/{name}", crate::trash::trash_folder(), Hash::of(name.as_bytes()));
        for path in [name, &trashed].map(|name| root.join(name)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
        }
        fs::write(root.join(name), name).unwrap();
        open(root).rename(&Name::of_valid(name), &Name::of_valid(&trashed)).await.unwrap();
    }

    async fn restore(root: &Path, name: &str) -> Vec<String> {
        fs::remove_dir_all(root.join(name)).unwrap();
        let restored = restore_files(&open(root), &Name::of_valid(name), None).await.unwrap();
        restored.into_iter().map(|file| file.outcome.unwrap().to_string()).collect()
    }

    #[tokio::test]
    async fn a_private_folder_returns_private() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        fs::create_dir_all(root.join("home/tax")).unwrap();
        fs::set_permissions(root.join("home/tax"), Permissions::from_mode(0o700)).unwrap();
        let read_modes =
            || ["home", "home/tax"].map(|name| root.join(name).metadata().unwrap().permissions());
        let modes = read_modes();
        trash(root, "2020-01-01", "home/tax/2019/form").await;
        assert_eq!(restore(root, "home").await, ["home/tax/2019/form"]);
        assert_eq!(read_modes(), modes);
    }

    #[tokio::test]
    async fn a_repository_returns_as_it_was_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let object = format!("a/.git/objects/ab/{}", "c".repeat(38));
        for name in [&object, "a/.git/refs/heads/main", "a/books.db-journal"] {
            trash(dir.path(), "2020-01-01", name).await;
        }
        for name in ["a/.git/HEAD", "a/.git/index.lock", "a/.git/packed-refs", "a/books.db"] {
            trash(dir.path(), "2020-01-03", name).await;
        }
        assert_eq!(
            restore(dir.path(), "a").await,
            [&object, "a/.git/packed-refs", "a/books.db", "a/.git/HEAD"]
        );
        assert!(dir.path().join("a/.git/refs").is_dir());
    }

    #[tokio::test]
    async fn a_partly_evicted_repository_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["a/.git/packed-refs", "a/plan"] {
            trash(dir.path(), "2020-01-01", name).await;
        }
        fs::remove_dir_all(dir.path().join("a")).unwrap();
        let restored = restore_files(&open(dir.path()), &Name::of_valid("a"), None).await.unwrap();
        let outcomes =
            Vec::from_iter(restored.iter().map(|file| (file.original.as_str(), file.outcome.is_ok())));
        assert_eq!(outcomes, [("a/.git/", false), ("a/plan", true)]);
        assert!(!dir.path().join("a/.git").exists());
    }
}
