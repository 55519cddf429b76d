//! Lists a repository on the disk.
//!
//! # Invariants
//! - A folder of objects is skipped only if it has kept a stamp that was old when its listing agreed with the rows.

use std::collections::{BTreeMap, BTreeSet};

use super::{Abort, locks};
use crate::batch::{CHANGED, Guard, Sides};
use crate::plan::Content;
use crate::plan::repository::{Ending, KnownFolders, Plan, Scan};
use crate::sets::git::{self, Role};
use crate::{Folder, FolderError, Found, Hash, LocalFile, Name, Skip, Stamp};

pub(super) struct Scanner<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
}

impl<S: Sides> Scanner<'_, S> {
    /// The first scan for a change. It tells our locks from those of git.
    pub(super) async fn begin(&self, repository: &Name, known: &KnownFolders) -> Result<Ending, Abort> {
        let mut scan = self.read(repository, known).await?;
        for lock in &scan.locks {
            if locks::is_own(self.guard, lock).await? {
                scan.own_locks.insert(lock.clone());
            }
        }
        Ok(Ending::Scanned(scan))
    }

    /// Fails unless the disk is as planned, with no locks but these.
    pub(super) async fn confirm(&self, plan: &Plan, own_locks: &BTreeSet<Name>) -> Result<(), Abort> {
        let later = self.read(&plan.view.repository, &plan.known).await?;
        self.guard.check_marker().await?;
        let is_free = later.locks == *own_locks;
        if is_free && plan.scan.is_confirmed_by(&later) { Ok(()) } else { Err(CHANGED.into()) }
    }

    /// All files and folders in a folder, at any depth. Each folder comes before what it holds.
    pub(super) async fn list_all(&self, top: &Name) -> Result<Vec<(Name, Found)>, FolderError> {
        let mut all = Vec::new();
        let mut unlisted = vec![top.clone()];
        while let Some(folder) = unlisted.pop() {
            let mut entries = self.guard.folder().list(&folder).await?;
            entries.sort_by(|one, other| one.0.cmp(&other.0));
            unlisted.extend(
                entries.iter().filter(|(_, found)| *found == Found::Folder).map(|(name, _)| name.clone()),
            );
            all.extend(entries);
        }
        Ok(all)
    }

    async fn read(&self, repository: &Name, known: &KnownFolders) -> Result<Scan, FolderError> {
        let mut scan = Scan::default();
        let mut unlisted = vec![repository.clone()];
        while let Some(folder) = unlisted.pop() {
            let stamp = match git::locate(&folder) {
                Some((_, Role::Object)) => self.guard.folder().stamp_folder(&folder).await?,
                _ => None,
            };
            if let Some((_, subfolders)) = known.get(&folder).filter(|(former, _)| Some(*former) == stamp) {
                unlisted.extend(subfolders.iter().cloned());
                continue;
            }
            let old_stamp = stamp.filter(|stamp| self.is_old(*stamp));
            let entries = self.list(&folder, &mut scan).await?;
            let subfolders = entries.iter().filter(|(_, found)| **found == Found::Folder);
            let subfolders: Vec<Name> = subfolders.map(|(name, _)| name.clone()).collect();
            unlisted.extend(subfolders.iter().cloned());
            scan.settled.extend(old_stamp.map(|stamp| (folder.clone(), (stamp, subfolders))));
            scan.folders.insert(folder, entries);
        }
        Ok(scan)
    }

    fn is_old(&self, stamp: Stamp) -> bool {
        !Content::read(Hash::of(b""), LocalFile { stamp, executable: None }, self.guard.now()).is_racy
    }

    async fn list(&self, folder: &Name, scan: &mut Scan) -> Result<BTreeMap<Name, Found>, FolderError> {
        let listed = match self.guard.folder().list(folder).await {
            Err(FolderError::Missing) => Vec::new(),
            listed => listed?,
        };
        let mut entries = BTreeMap::new();
        for (name, found) in listed {
            match git::locate(&name) {
                Some((_, Role::Lock)) => drop(scan.locks.insert(name)),
                Some((_, Role::Private)) => {}
                _ if name.is_in_state_folder() || self.guard.folder().admit(&name) == Err(Skip::Excluded) => {
                }
                _ => drop(entries.insert(name, found)),
            }
        }
        Ok(entries)
    }
}
