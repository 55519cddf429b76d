//! Reads parts of the local folder into the tree.
//!
//! # Invariants
//! - A name counts as absent only if its folder was read, or is absent itself. What cannot be read is unknown.
//! - Nothing that it has seen is used unless the state folder is still there afterwards.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;

use futures_util::stream::{self, FuturesUnordered, StreamExt};

use crate::batch::{Guard, Halt, Sides};
use crate::known_bug::{self, KnownBug};
use crate::plan::{Here, Local, Tree, mount_points};
use crate::{Folder, FolderError, Found, Name, Skip, Skipped, Stop, Trouble};

const MAX_LOOKS: usize = 64;
const MAX_LISTS: usize = 8;

pub(super) struct Walk<'a, 't, S> {
    pub(super) guard: &'a Guard<'a, S>,
    /// A listing of the store may change it meanwhile.
    pub(super) tree: &'a RefCell<&'t mut Tree>,
}

impl<S: Sides> Walk<'_, '_, S> {
    /// Reads these paths, and all below them.
    pub(super) async fn read_paths(&self, touched: BTreeSet<Name>) -> Result<(), Halt> {
        let paths = self.find_outermost(touched).await;
        self.tree.borrow_mut().begin_walk();
        let looks = stream::iter(&paths).map(|path| self.look_at(path)).buffer_unordered(MAX_LOOKS);
        let folders: Vec<Option<Name>> = looks.collect().await;
        let listed = self.list_folders(folders.into_iter().flatten().collect()).await;
        let skipped = mem::take(&mut self.tree.borrow_mut().skipped);
        let behind =
            if skipped.is_empty() { Vec::new() } else { self.guard.folder().examine(&skipped).await };
        self.guard.check_marker().await?;
        listed.map_err(Stop::Folder)?;
        let mut tree = self.tree.borrow_mut();
        for (name, behind) in skipped.iter().zip(behind) {
            match behind {
                Skipped::MountPoint => mount_points::see_mounted(&mut tree, name),
                Skipped::Files(stamps) => tree.new_names.see_refused_here(name, &stamps),
                Skipped::Other => {}
            }
        }
        for path in &paths {
            mount_points::see_missing(&mut tree, path);
            tree.end_walk(path);
        }
        Ok(())
    }

    /// The paths, without slashes, that have to be read. One stands for all below it. A folder that has come or gone stands for what it holds.
    async fn find_outermost(&self, touched: BTreeSet<Name>) -> Vec<Name> {
        let mut paths: BTreeSet<Name> =
            touched.iter().filter(|name| !name.is_in_state_folder()).map(Name::to_file).collect();
        if paths.contains("") {
            return vec![Name::top()];
        }
        let is_outermost = |path: &Name, paths: &BTreeSet<Name>| {
            !path.ancestors().any(|folder| paths.contains(&folder[..folder.len() - 1]))
        };
        let above: BTreeSet<&str> =
            paths.iter().filter(|path| is_outermost(path, &paths)).flat_map(Name::ancestors).collect();
        let above: Vec<Name> = above.into_iter().map(Name::of_valid).collect();
        let check = |folder: Name| async move {
            let is_known = self.tree.borrow().is_folder_here(folder.as_str());
            let is_same = is_known && self.guard.folder().look(&folder).await == Ok(Found::Folder);
            (!is_same).then(|| folder.to_file())
        };
        let changed: Vec<Option<Name>> =
            stream::iter(above).map(check).buffer_unordered(MAX_LOOKS).collect().await;
        paths.extend(changed.into_iter().flatten());
        paths.iter().filter(|path| is_outermost(path, &paths)).cloned().collect()
    }

    /// Returns the folder that has to be listed, if it is one.
    async fn look_at(&self, path: &Name) -> Option<Name> {
        if path.is_top() {
            return Some(path.clone());
        }
        match self.guard.folder().look(path).await {
            Ok(Found::Folder) => self.note_found(path.to_folder(), Found::Folder),
            Ok(found) => self.note_found(path.clone(), found),
            Err(FolderError::Missing) => None,
            Err(error) => {
                self.note_unreadable(path, &error);
                None
            }
        }
    }

    fn note_found(&self, name: Name, found: Found) -> Option<Name> {
        if name.is_in_state_folder() {
            return None;
        }
        let here = match (self.guard.folder().admit(&name), found) {
            (Err(Skip::Excluded), _) | (_, Found::Absent | Found::Twin) => return None,
            (_, Found::Unknown(_)) if known_bug::is_back(KnownBug::UnknownIsAbsent) => return None,
            (Err(Skip::Refused(why)), _) => self.note_skipped(&name, Trouble::Unsupported(why)),
            (_, Found::Unknown(trouble)) => self.note_skipped(&name, trouble),
            _ if mount_points::is_known(&self.tree.borrow(), &name) => return None,
            (Ok(()), Found::File(file)) => Here::File(Local { file, content: None }),
            // It is noted once it has been listed.
            (Ok(()), Found::Folder) => return Some(name),
        };
        self.tree.borrow_mut().see_here(&name, here);
        None
    }

    fn note_skipped(&self, name: &Name, trouble: Trouble) -> Here {
        self.tree.borrow_mut().skipped.push(name.clone());
        Here::Unknown(Arc::new(trouble))
    }

    fn note_unreadable(&self, name: &Name, error: &FolderError) {
        if self.guard.folder().admit(name) != Err(Skip::Excluded)
            && !known_bug::is_back(KnownBug::UnknownIsAbsent)
        {
            self.tree
                .borrow_mut()
                .see_here(name, Here::Unknown(Arc::new(Trouble::Failed(error.to_string()))));
        }
    }

    /// Fails only if the top cannot be read.
    async fn list_folders(&self, mut unlisted: Vec<Name>) -> Result<(), FolderError> {
        let list = |folder: Name| async move {
            let listed = self.guard.folder().list(&folder).await;
            (folder, listed)
        };
        let mut lists = FuturesUnordered::new();
        loop {
            while lists.len() < MAX_LISTS
                && let Some(folder) = unlisted.pop()
            {
                lists.push(list(folder));
            }
            let Some((folder, listed)) = lists.next().await else { return Ok(()) };
            match listed {
                Ok(entries) => {
                    if !folder.is_top() {
                        self.tree.borrow_mut().see_here(&folder, Here::Folder);
                    }
                    unlisted
                        .extend(entries.into_iter().filter_map(|(name, found)| self.note_found(name, found)));
                }
                Err(error) if folder.is_top() => return Err(error),
                Err(FolderError::Missing) => {}
                Err(error) => self.note_unreadable(&folder, &error),
            }
        }
    }
}
