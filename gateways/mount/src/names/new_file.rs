//! Stores a new file of an exclusive mount in one request with the link or rename that follows its close (ADR 172).
//!
//! # Invariants
//! - The call returns only when the content is stored under all names that it has afterwards.
//! - If anything is in doubt, the file is stored by itself, and the caller sends the change as for any other file.

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::mount::HardLinks;
use rustix::fs::FileType;
use rustix::io::Result;

use super::change::Name;
use super::find::{Detail, Freshness};
use super::path;
use super::rename::Rename;
use crate::node::{Node, NodeId, Place};
use crate::state::{FileSystem, State};

/// How long a closed file waits for a link or rename. Programs make that call right after the close.
const HOLD_TIME: Duration = Duration::from_millis(2);

/// Whether a change was made together with the file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Carried {
    Yes,
    No,
}

/// A file that may be at [`Place::Delayed`].
pub(crate) struct NewFile<'a> {
    pub(crate) fs: &'a Arc<FileSystem>,
    pub(crate) id: NodeId,
}

impl NewFile<'_> {
    /// Stores it after its last close, unless a call does that first. Nothing waits for this.
    pub(crate) fn store_soon(&self) {
        let id = self.id;
        self.fs.detach(async move |fs| {
            tokio::time::sleep(HOLD_TIME).await;
            // A program that has opened it again will close it again.
            if fs.with_node(id, |node| node.writers == 0)? { fs.commit(id).await } else { Ok(()) }
        });
    }

    /// Must not be dropped.
    pub(super) async fn store_with_link(&self, to: &Name) -> Result<Carried> {
        let &NewFile { fs, id } = self;
        let turn = fs.turn(id).await?;
        let folder = fs.path_of(to.parent);
        let can_carry = |node: &mut Node| {
            matches!(node.place, Place::Delayed)
                && path::split(&node.path).0 == folder
                && HardLinks(fs.volume.client()).can_carry(node.size())
        };
        if !fs.with_node(id, can_carry)? {
            return Ok(Carried::No);
        }
        fs.state().edit(id, |draft| draft.hard_link = Some(to.clone()))?;
        fs.commit_in(&turn, id).await?;
        let paths = fs.paths.read().await;
        let name = fs.full(to, FileType::RegularFile)?;
        let Some(found) = fs.ask(&name).await? else { return Ok(Carried::No) };
        if !fs.with_node(id, |node| node.is(&found.entry) && node.path != name)? {
            return Ok(Carried::No);
        }
        if fs.with_node(id, |node| node.linked.is_none())? {
            // The answer has lacked the changes.
            let _ = fs.ask(&fs.path_of(id)).await;
        }
        fs.state().touch(to.parent);
        fs.with_node(id, |node| node.last_link = Some(name.into()))?;
        // The link exists, whether or not the node learns of it now.
        let _ = fs.refresh_in(&paths, id, Freshness::Recent, Detail::Entry).await;
        Ok(Carried::Yes)
    }

    /// Stores a new file under the name to which it is renamed, if that is free and in the same folder.
    pub(super) async fn store_renamed(fs: &Arc<FileSystem>, rename: &Rename) -> Result<Carried> {
        let Some(id) = find_only_delayed(&fs.state()).filter(|_| rename.from.parent == rename.to.parent)
        else {
            return Ok(Carried::No);
        };
        let from = rename.from.clone();
        let to = rename.to.clone();
        fs.detach(async move |fs| NewFile { fs: &fs, id }.store_as(&from, &to).await).result().await
    }

    /// Must not be dropped. No folder is renamed meanwhile, because that first waits for this file.
    async fn store_as(&self, from: &Name, to: &Name) -> Result<Carried> {
        let &NewFile { fs, id } = self;
        let Ok(turn) = fs.turn(id).await else { return Ok(Carried::No) };
        let paths = fs.paths.read().await;
        let old = fs.child(from.parent, &from.part)?;
        if fs.state().by_path.get(&old) != Some(&id) {
            return Ok(Carried::No);
        }
        let new = fs.full(to, FileType::RegularFile)?;
        if fs.find(&new, Freshness::Recent, Detail::Entry).await?.is_some() {
            return Ok(Carried::No);
        }
        {
            let mut state = fs.state();
            // A refusal loses the file, so the rights must not depend on its name.
            let may_write = state.may_write(&path::folder(path::split(&new).0));
            if find_only_delayed(&state) != Some(id) || state.node(id)?.has_staged() || !may_write {
                return Ok(Carried::No);
            }
            set_path(&mut state, id, &new)?;
            // A rename ends a save, even while the file is open.
            state.saves.note_sync(id);
        }
        drop(paths);
        let stored = fs.commit_in(&turn, id).await;
        let mut state = fs.state();
        if stored.is_ok() {
            state.touch(to.parent);
            return Ok(Carried::Yes);
        }
        if state.delayed.contains(&id) {
            set_path(&mut state, id, &old)?;
        }
        // The caller finds that the file is lost, or waits for space.
        Ok(Carried::No)
    }
}

/// A rename is stored after all earlier files, and fails if one of them was lost. So it can travel only with the last one.
fn find_only_delayed(state: &State) -> Option<NodeId> {
    state.delayed.first().copied().filter(|_| state.delayed.len() == 1 && state.unreported.is_empty())
}

fn set_path(state: &mut State, id: NodeId, path: &str) -> Result<()> {
    state.unname(id);
    let node = state.node(id)?;
    path.clone_into(&mut node.path);
    path.clone_into(&mut node.entry.name);
    state.by_path.insert(path.to_owned(), id);
    Ok(())
}
