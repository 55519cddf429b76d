//! Finds, makes, removes and renames the names in drop folders. The folders are ordinary nodes without a record, so they stay the same when
//! the rights change.

use std::collections::BTreeSet;

use gossamer_client::mount::{Entry, File, MountError, WriteOnly, Xattrs};
use gossamer_proto::name::subfolder;
use rustix::fs::FileType;
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use super::content::{Author, DropContent, refuse_spool};
use super::spool::Spool;
use super::upload::remove_version;
use super::{DroppedFile, MAX_FILES, list_files, make_room};
use crate::content::attributes::Attributes;
use crate::content::open::{HandleId, Purpose};
use crate::error::errno_of;
use crate::names::cache::Known;
use crate::names::change::Name;
use crate::names::list::Child;
use crate::names::path;
use crate::node::{NodeId, Place};
use crate::refusal::refuse;
use crate::state::{FileSystem, State};

#[derive(Clone, Copy)]
pub(crate) struct DropNames<'a>(pub(crate) &'a FileSystem);

impl DropNames<'_> {
    /// The name in the store, if it is in a drop folder or is one.
    pub(crate) fn find_name(self, name: &Name, kind: FileType) -> Option<String> {
        let path = path::folder(&self.0.path_of(name.parent)) + &name.part;
        let unchecked = if kind.is_dir() { path::folder(&path) } else { path };
        let is_write_only = self.0.state().rights.is_write_only(&unchecked);
        is_write_only.then(|| self.0.full(name, kind).ok()).flatten()
    }

    pub(crate) fn find_file(self, path: &str) -> Option<Child> {
        let mut state = self.0.state();
        let id = find_id(&state, path)?;
        state.drops.use_file(id).ok()?;
        describe_file(&state, id)
    }

    /// The folder at a path, if it is a drop folder that the mount shows, or leads to one.
    pub(crate) fn find_folder(self, path: &str) -> Option<Known> {
        let name = path::folder(path);
        let mut state = self.0.state();
        state.drops.folders.entry(name.clone()).and_modify(|folder| folder.used = Instant::now());
        let is_shown = list_shown(&state, &name).next().is_some();
        is_shown.then(|| File::implied_folder(&name).ok()).flatten().map(Known::from)
    }

    /// Adds what the mount shows in a folder beyond the names that the key may read.
    pub(crate) fn extend_listing(self, path: &str, children: &mut Vec<Child>) {
        let folder = path::folder(path);
        let state = self.0.state();
        let mut subfolders: BTreeSet<&str> =
            list_shown(&state, &folder).filter_map(|name| subfolder(name, &folder)).collect();
        for child in children.iter() {
            subfolders.remove(child.entry.name.as_str());
        }
        for implied in subfolders.into_iter().filter_map(|name| File::implied_folder(name).ok()) {
            let entry = implied.entry().clone();
            let id = state.node_of(&entry).unwrap_or_else(|| NodeId::of(&entry));
            children.push(Child::new(id, entry, Place::Stored));
        }
        let files = list_files(&state).filter(|(_, file)| path::split(file).0 == path);
        children.extend(files.filter_map(|(id, _)| describe_file(&state, id)));
    }

    /// Makes an empty file and opens it. Its first close stores it.
    pub(crate) async fn create(
        self,
        entry: Entry,
        purpose: Purpose,
        thread: u32,
    ) -> Result<(Attributes, HandleId)> {
        let spool = Spool::create().await.map_err(|error| refuse_spool(&entry.name, &error))?;
        let mut state = self.0.state();
        if find_id(&state, &entry.name).is_some() {
            return Err(Errno::EXIST);
        }
        if !make_room(&mut state, 1, 0) {
            let why = format!("at most {MAX_FILES} files may be open in drop folders");
            return Err(refuse(&entry.name, why, Errno::NFILE));
        }
        let id = NodeId::of(&entry);
        state.enter(id, &entry, Place::Dropped);
        state.node(id)?.lookups += 1;
        let file = DroppedFile {
            spool,
            uploaded: None,
            is_changed: true,
            failure: None,
            is_removed: false,
            is_blank: true,
            author: Author::Unknown,
            xattrs: Xattrs::new(),
            used: Instant::now(),
        };
        state.drops.files.insert(id, file);
        Ok((self.0.attributes(&state, id)?, state.add_handle(id, purpose, thread)?))
    }

    /// Succeeds whether or not the store has the folder. Refuses any other name.
    pub(crate) async fn make_folder(self, name: &str) -> Result<File> {
        if !name.ends_with('/') {
            return Err(refuse(name, "a drop folder takes neither links nor special files", Errno::PERM));
        }
        let session = self.0.session().await?;
        let version = match Box::pin(WriteOnly(&session).put_folder(name)).await {
            Err(MountError::Conflict) => None,
            stored => Some(stored.map_err(errno_of(name))?),
        };
        self.0.state().drops.add_folder(name.to_owned(), version);
        File::implied_folder(name).map_err(errno_of(name))
    }

    pub(crate) async fn remove(self, name: &str) -> Result<()> {
        if name.ends_with('/') {
            return self.remove_folder(name).await;
        }
        let id = find_id(&self.0.state(), name).ok_or(Errno::NOENT)?;
        let _turn = self.0.turn(id).await?;
        let uploaded = self.0.state().drops.use_file(id)?.uploaded.clone();
        if let Some(uploaded) = uploaded {
            uploaded.remove(self.0).await?;
        }
        self.0.state().drops.use_file(id)?.is_removed = true;
        Ok(())
    }

    /// Returns the names in the store if both are in drop folders, and fails if only one is. Programs then copy the file.
    pub(crate) fn find_move(self, from: &Name, to: &Name) -> Result<Option<(String, String)>> {
        let path = self.0.child(from.parent, &from.part)?;
        let is_folder = {
            let state = self.0.state();
            let node = state.by_path.get(&path).and_then(|id| state.nodes.get(id));
            find_id(&state, &path).is_none() && node.is_some_and(|node| node.entry.is_folder())
        };
        let kind = if is_folder { FileType::Directory } else { FileType::RegularFile };
        match (self.find_name(from, kind), self.find_name(to, kind)) {
            (None, None) => Ok(None),
            (Some(from), Some(to)) => Ok(Some((from, to))),
            _ => Err(refuse(&path, "a rename can neither enter nor leave a drop folder", Errno::XDEV)),
        }
    }

    /// Stores the file anew, and then removes its former version.
    pub(crate) async fn rename(self, from: &str, to: &str) -> Result<()> {
        if from.ends_with('/') {
            return self.rename_folder(from, to).await;
        }
        let id = find_id(&self.0.state(), from).ok_or(Errno::NOENT)?;
        self.vacate(to).await?;
        let _turn = self.0.turn(id).await?;
        let former = self.0.state().drops.use_file(id)?.uploaded.clone();
        if let Some(former) = former {
            let upload = DropContent { fs: self.0, id }.prepare_upload()?;
            let uploaded = upload.store(to, None).await?;
            former.remove(self.0).await?;
            let mut state = self.0.state();
            let file = state.drops.use_file(id)?;
            file.uploaded = Some(uploaded);
            file.is_changed = false;
        }
        self.0.with_node(id, |node| {
            to.clone_into(&mut node.path);
            to.clone_into(&mut node.entry.name);
        })
    }

    /// Takes its path from a file that a rename replaces. It stays in the store, unless it is empty and so has only reserved the name.
    async fn vacate(self, path: &str) -> Result<()> {
        let Some(id) = find_id(&self.0.state(), path) else { return Ok(()) };
        if self.0.with_node(id, |node| node.entry.size)? == 0 {
            return self.remove(path).await;
        }
        DropContent { fs: self.0, id }.flush().await?;
        self.0.state().drops.use_file(id)?.is_removed = true;
        Ok(())
    }

    async fn remove_folder(self, name: &str) -> Result<()> {
        if let Some(version) = self.check_removable(name)? {
            remove_version(self.0, name, version).await?;
        }
        self.0.state().drops.folders.remove(name);
        Ok(())
    }

    /// Explorer names a new folder that way.
    async fn rename_folder(self, from: &str, to: &str) -> Result<()> {
        let why = "in a drop folder, only a new and empty folder can be renamed";
        self.check_removable(from).map_err(|_| refuse(from, why, Errno::ACCESS))?;
        self.make_folder(to).await?;
        self.remove_folder(from).await?;
        let mut state = self.0.state();
        if let Some(id) = state.by_path.get(path::of(from)).copied() {
            state.name(id, path::of(to), 0);
        }
        Ok(())
    }

    /// Fails unless this mount has made the folder and shows nothing in it. Returns the version of the record that it has stored.
    fn check_removable(self, name: &str) -> Result<Option<u64>> {
        let state = self.0.state();
        let Some(made) = state.drops.folders.get(name) else {
            return Err(refuse(
                name,
                "a drop folder is removed only by whoever has just made it",
                Errno::ACCESS,
            ));
        };
        let is_empty = list_shown(&state, name).all(|shown| shown == name);
        if is_empty { Ok(made.version) } else { Err(Errno::NOTEMPTY) }
    }
}

fn find_id(state: &State, path: &str) -> Option<NodeId> {
    list_files(state).find(|(_, file)| *file == path).map(|(id, _)| id)
}

fn describe_file(state: &State, id: NodeId) -> Option<Child> {
    state.nodes.get(&id).map(|node| Child::new(id, node.entry.clone(), Place::Dropped))
}

/// The names of the drop folders and dropped files that are shown at or below a folder.
fn list_shown<'a>(state: &'a State, folder: &'a str) -> impl Iterator<Item = &'a str> {
    let made = state.drops.folders.range(folder.to_owned()..).map(|(name, _)| name.as_str());
    let made = made.take_while(move |name| name.starts_with(folder));
    let files = list_files(state).map(|(_, path)| path).filter(move |path| path.starts_with(folder));
    let granted = state.rights.list_drop_folders(folder);
    granted.chain(made.filter(|name| state.rights.is_write_only(name))).chain(files)
}
