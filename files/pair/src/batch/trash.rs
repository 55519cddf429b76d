//! The trash, at `.gossamer-pair/trash/DAY/HASH/NAME`, and the folder of downloads beside it.
//!
//! # Invariants
//! - The path of a file in the trash says which content it must have. Any other content is an edit that nobody has seen: from a save just
//!   before the rename, or through a descriptor that was still open. It returns as a conflict copy. This needs no row in the base.
//! - A file is read when it arrives, whenever its stamp has changed, and before it expires.

use std::collections::BTreeMap;
use std::time::Duration;

use super::log::Log;
use super::{Guard, Sides};
use crate::conflict::format_day;
use crate::known_bug::{self, KnownBug};
use crate::plan::{Content, Fact};
use crate::sets::git;
use crate::trash::{Label, read_day, trash_folder};
use crate::{Folder, FolderError, Found, Hash, Name, STATE_FOLDER, Side, Stamp, Verb};

/// When a file in the trash is looked at for the second time. A save that was under way has ended by then.
pub(crate) const TRASH_DELAY: Duration = Duration::from_secs(10);
/// Files stay for 30 whole days after the one on which they came.
const KEPT_SECONDS: i64 = 31 * 24 * 60 * 60;
/// A download whose name begins like this outlasts its run. See `repository/download.rs`.
pub(super) const OLDER_COPY: &str = "older-";
/// How many places in the trash are tried for one file.
const MAX_ATTEMPTS: u32 = 4;

pub(super) fn name_download<S: Sides>(guard: &Guard<'_, S>) -> Name {
    Name::of_valid(&format!("{STATE_FOLDER}/downloads/{:x}", guard.take_serial()))
}

/// Makes the folders for downloads and trash, and removes the downloads of earlier runs.
pub(crate) async fn prepare_state_folder(folder: &impl Folder) -> Result<(), FolderError> {
    let downloads = Name::of_valid(&format!("{STATE_FOLDER}/downloads/"));
    for name in [&downloads, &trash_folder()] {
        if folder.look(name).await? != Found::Folder {
            folder.make_folder(name).await?;
        }
    }
    for (name, _) in
        folder.list(&downloads).await?.into_iter().filter(|(name, _)| !name.leaf().starts_with(OLDER_COPY))
    {
        // One that cannot be removed is in nobody's way.
        let _ = folder.remove(&name).await;
    }
    Ok(())
}

/// Which files in the trash are looked at, each with the stamp under which it was found intact.
pub(crate) enum Review {
    /// Those that came a moment ago.
    Recent(BTreeMap<Name, Option<Stamp>>),
    /// All that are there. Old ones expire.
    Whole(BTreeMap<Name, Stamp>),
}

pub(super) struct Trash<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
    pub(super) log: &'a Log,
}

impl<S: Sides> Trash<'_, S> {
    /// Renames a file into the trash, and returns its name there. The caller has to check it.
    pub(super) async fn take_file(&self, name: &Name, hash: Hash) -> Result<Name, FolderError> {
        let day = format_day(self.guard.now());
        for attempt in 0..MAX_ATTEMPTS {
            let suffix =
                if attempt == 0 { String::new() } else { format!(".{:x}", self.guard.take_serial()) };
            let trashed = Name::of_valid(&format!("{}{day}/{hash}{suffix}/{name}", trash_folder()));
            // The state folder itself is never made: without it, this is not the paired disk.
            let moved = match self.make_folders(trashed.ancestors().skip(1)).await {
                Ok(()) => self.guard.folder().rename(name, &trashed).await,
                Err(error) => Err(error),
            };
            match moved {
                Err(FolderError::Missing | FolderError::Occupied) => {}
                moved => return moved.map(|()| trashed),
            }
        }
        Err(FolderError::Missing)
    }

    async fn make_folders(&self, folders: impl Iterator<Item = &str>) -> Result<(), FolderError> {
        for folder in folders {
            match self.guard.folder().make_folder(&Name::of_valid(folder)).await {
                Ok(()) | Err(FolderError::Occupied) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Renames a file to a conflict copy of `original`.
    pub(super) async fn keep_as_copy(
        &self,
        file: &Name,
        original: &Name,
        hash: Hash,
    ) -> Result<(), FolderError> {
        let names = self.guard.copy_names();
        for copy in names.list(original, hash) {
            match self.guard.folder().rename(file, &copy).await {
                Err(FolderError::Occupied) => {}
                renamed => {
                    renamed?;
                    self.log.note([
                        Fact::Touched(copy.clone()),
                        Fact::did(Side::Here, original, Verb::Conflict { copy }),
                    ]);
                    return Ok(());
                }
            }
        }
        Err(FolderError::Occupied)
    }

    /// Reads a file in the trash unless it still has the stamp `checked`, and gives it back if it was edited. Says whether it is intact.
    pub(super) async fn check_file(&self, trashed: &Name, checked: Option<Stamp>) -> bool {
        let folder = self.guard.folder();
        let now = self.guard.now();
        let Some(label) = Label::read(trashed) else { return false };
        let Ok(Found::File(file)) = folder.look(trashed).await else { return false };
        if Some(file.stamp) == checked || known_bug::is_back(KnownBug::TrashUnchecked) {
            return true;
        }
        let read = self.guard.hash_file(trashed).await;
        if let Ok(hash) = read
            && hash != label.hash
            && self.give_back(trashed, &label.original, hash).await.is_ok()
        {
            self.log.note([Fact::LeftTrash(trashed.clone())]);
            return false;
        }
        let is_intact = read == Ok(label.hash) && folder.look(trashed).await == Ok(Found::File(file));
        let is_certain = is_intact && !Content::read(label.hash, file, now).is_racy;
        self.log.note([Fact::InTrash(trashed.clone(), is_certain.then_some(file.stamp))]);
        is_intact
    }

    /// If the folder of the original cannot be made, or is in a git repository, the copy goes to the top.
    async fn give_back(&self, trashed: &Name, original: &Name, hash: Hash) -> Result<(), FolderError> {
        if self.guard.check_marker().await.is_err() {
            return Err(FolderError::Missing);
        }
        let parent = Name::of_valid(original.parent());
        let has_parent = parent.is_top()
            || git::find_repository(original).is_none()
                && self.make_folders(original.ancestors()).await.is_ok()
                && self.guard.folder().look(&parent).await == Ok(Found::Folder);
        if has_parent && self.keep_as_copy(trashed, original, hash).await.is_ok() {
            return Ok(());
        }
        self.keep_as_copy(trashed, &Name::of_valid(original.leaf()), hash).await
    }

    pub(super) async fn review(&self, review: Review) {
        match review {
            Review::Recent(files) => {
                for (trashed, checked) in files {
                    self.check_file(&trashed, checked).await;
                }
            }
            Review::Whole(mut checked) => {
                self.review_whole(&mut checked).await;
                self.log.note(checked.into_keys().map(Fact::LeftTrash));
            }
        }
    }

    /// Takes the files that it finds out of `checked`. What cannot be read or removed stays for the next review.
    async fn review_whole(&self, checked: &mut BTreeMap<Name, Stamp>) {
        let folder = self.guard.folder();
        let now_s = self.guard.now().seconds;
        let is_old = |day_began_s: i64| day_began_s.saturating_add(KEPT_SECONDS) <= now_s;
        let mut unlisted = vec![trash_folder()];
        let mut old_folders = Vec::new();
        while let Some(listed) = unlisted.pop() {
            let mut entries = folder.list(&listed).await.unwrap_or_default();
            entries.sort_by(|one, other| one.0.cmp(&other.0));
            for (name, found) in entries {
                let Found::File(file) = found else {
                    unlisted.extend((found == Found::Folder).then_some(name));
                    continue;
                };
                let stamp = checked.remove(&name);
                if Label::read(&name).is_some_and(|label| is_old(label.day_began_s)) {
                    if self.check_file(&name, None).await && folder.remove(&name).await.is_ok() {
                        self.log.note([Fact::LeftTrash(name)]);
                    }
                } else if stamp != Some(file.stamp) {
                    self.check_file(&name, None).await;
                }
            }
            if listed.as_str().split('/').nth(2).and_then(read_day).is_some_and(is_old) {
                old_folders.push(listed);
            }
        }
        for old in old_folders.iter().rev() {
            // It stays if it still holds a file.
            let _ = folder.remove(old).await;
        }
    }
}
