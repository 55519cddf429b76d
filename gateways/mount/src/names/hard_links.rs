//! Gives a file further names, and lets its node outlive any one of them (ADR 91).
//!
//! A node has one path, under which the mount reads and writes it. The cluster takes each change to the other names, the *aliases*. They
//! lead to the node by its inode, and one of them becomes its path when that is gone.

use std::sync::Arc;

use gossamer_client::mount::{Entry, HardLinks, LinkNote, MountError};
use gossamer_proto::hard_link::LinkId;
use gossamer_proto::v1::{LinkedFile, MountRefusal, MountRefused};
use rustix::fs::FileType;
use rustix::io::{Errno, Result};

use super::change::Name;
use super::find::{Detail, Freshness};
use super::follow_up::FollowUp;
use super::new_file::{Carried, NewFile};
use crate::content::attributes::Attributes;
use crate::error::errno_of;
use crate::node::NodeId;
use crate::refusal::refuse;
use crate::state::{FileSystem, StablePaths, State};

/// Makes hard links.
pub(crate) struct Linker<'a>(pub(crate) &'a Arc<FileSystem>);

impl Linker<'_> {
    /// `link`. Like a rename, it first stores what was written, so that the new name never has less.
    pub(crate) async fn link(&self, id: NodeId, to: Name) -> Result<Attributes> {
        let evictions = self.0.admit_name(&to)?;
        if self.0.with_node(id, |node| node.place.is_private())? {
            return Err(Errno::XDEV);
        }
        let linking = self.0.detach(async move |fs| {
            if (NewFile { fs: &fs, id }).store_with_link(&to).await? == Carried::Yes {
                return Ok(());
            }
            fs.commit(id).await?;
            let linker = Linker(&fs);
            fs.in_folder(to.parent, || linker.add_name(evictions, id, &to)).await
        });
        linking.result().await?;
        let mut state = self.0.state();
        state.node(id)?.lookups += 1;
        self.0.attributes(&state, id)
    }

    async fn add_name(&self, evictions: u64, id: NodeId, to: &Name) -> Result<()> {
        let fs = self.0;
        let _turn = fs.turn(id).await?;
        let paths = fs.paths.read().await;
        let name = &fs.full(to, FileType::RegularFile)?;
        let follow_up = FollowUp::begin(fs);
        let mut added = Err(Errno::NOENT);
        // Another client may just have renamed the file.
        for freshness in [Freshness::Recent, Freshness::Current] {
            fs.refresh_in(&paths, id, freshness, Detail::Entry).await?;
            let (from, inode) = &fs.with_node(id, |node| (node.path.clone(), node.entry.metadata.inode))?;
            if from == name {
                return Err(Errno::EXIST);
            }
            added = fs
                .send(evictions, name, |session| async move {
                    let explain =
                        |why: MountRefusal, errno| Ok(Err(refuse(name, MountRefused::from(why), errno)));
                    match follow_up.attach_to(&session).link(from, *inode, name).await {
                        Err(MountError::CannotMove) => explain(MountRefusal::CrossesGrants, Errno::XDEV),
                        Err(MountError::TooLarge) => explain(MountRefusal::TooManyNames, Errno::MLINK),
                        added => added.map(Ok),
                    }
                })
                .await
                .and_then(|added| added);
            if !matches!(added, Err(Errno::NOENT)) {
                break;
            }
        }
        follow_up.learn(name, added?.lookup, &[to.parent]).await;
        let _ = fs.with_node(id, |node| node.last_link = Some(name.as_str().into()));
        // The link exists, whether or not the node learns of it now.
        let _ = fs.refresh_in(&paths, id, Freshness::Recent, Detail::Entry).await;
        Ok(())
    }
}

/// The names of a node beside its path.
pub(super) struct Aliases<'a> {
    pub(super) fs: &'a FileSystem,
    pub(super) id: NodeId,
}

impl Aliases<'_> {
    /// Whether an entry with the node's inode, at another path, is a different file. Otherwise it is an alias, or the node was renamed.
    pub(super) async fn exclude(&self, paths: &StablePaths<'_>, entry: &Entry) -> Result<bool> {
        let find_theirs = || self.fs.state().cache.links.find(entry).map(|file| LinkId(file.id));
        if self.link_id().is_none() && find_theirs().is_none() {
            return Ok(false);
        }
        match self.fs.refresh_in(paths, self.id, Freshness::Recent, Detail::Entry).await {
            Ok(_) => {}
            Err(Errno::STALE) => return Ok(self.link_id().is_some() && self.link_id() != find_theirs()),
            Err(errno) => return Err(errno),
        }
        if self.link_id() != find_theirs() {
            // One of them may be known from before the first link, or the cache was dropped meanwhile.
            self.fs.ask(&entry.name).await?;
            let _ = self.fs.refresh_in(paths, self.id, Freshness::Recent, Detail::Entry).await;
        }
        Ok(self.link_id() != find_theirs())
    }

    /// Gives the node another path before this mount removes its present one. Returns whether it has another one now.
    pub(super) async fn leave_path(&self) -> Result<bool> {
        let paths = self.fs.paths.read().await;
        let Ok((former, is_open)) = self.fs.with_node(self.id, |node| (node.path.clone(), node.handles > 0))
        else {
            return Ok(false);
        };
        if is_open {
            // Another client may just have linked it. If it is gone, the removal says so.
            let _ = self.fs.refresh_in(&paths, self.id, Freshness::Current, Detail::File).await;
        }
        let may_have_others = self.fs.with_node(self.id, |node| {
            node.path == former && node.linked.is_some_and(|file| is_open || file.names > 1)
        });
        if may_have_others == Ok(true) && !self.move_to_last_link() {
            self.replace_path(&former).await?;
        }
        Ok(self.fs.with_node(self.id, |node| node.path != former) == Ok(true))
    }

    /// Makes the name that this mount has last linked the path of a closed file, without asking the cluster, and returns whether it did.
    /// git and Maildir remove the first name right after the link. If the new one is gone as well, the next use of the node finds another.
    fn move_to_last_link(&self) -> bool {
        let mut state = self.fs.state();
        let Ok(node) = state.node(self.id) else { return false };
        let is_closed = node.handles == 0 && node.draft.is_none();
        let Some(name) = node.last_link.take().filter(|name| is_closed && **name != *node.path) else {
            return false;
        };
        if find_aliased(&state, &name) != Some(self.id) {
            return false;
        }
        let Some(version) = state.cache.get(&name).flatten().map(|known| known.entry.version) else {
            return false;
        };
        if let Ok(node) = state.node(self.id) {
            node.named = 0;
        }
        state.name(self.id, &name, version);
        true
    }

    /// Makes an alias the node's path in place of `former`, if there is one. The caller keeps paths stable.
    pub(super) async fn replace_path(&self, former: &str) -> Result<()> {
        let Some(link_id) = self.link_id() else { return Ok(()) };
        let links = HardLinks(self.fs.volume.client());
        let mut names =
            Box::pin(links.list_names(link_id, &self.fs.config.folder)).await.map_err(errno_of(former))?;
        // Only a program that has the file open can reach it under a name outside the mount.
        let is_open = self.fs.with_node(self.id, |node| node.handles > 0 || node.draft.is_some())?;
        names.retain(|name| name != former && (is_open || self.fs.is_mounted(name)));
        // Programs tend to remove names in their order.
        names.sort_by_key(|name| self.fs.is_mounted(name));
        for name in names.iter().rev() {
            let found = self.fs.ask(name).await?;
            let mut state = self.fs.state();
            if state.node(self.id)?.path != former {
                break;
            }
            let is_alias =
                |entry: &Entry| state.cache.links.find(entry).is_some_and(|file| file.id == link_id.0);
            if let Some(known) = found.filter(|known| is_alias(&known.entry)) {
                state.node(self.id)?.named = 0;
                state.name(self.id, name, known.entry.version);
                break;
            }
        }
        Ok(())
    }

    fn link_id(&self) -> Option<LinkId> {
        self.fs.with_node(self.id, |node| node.linked).ok().flatten().map(|file| LinkId(file.id))
    }
}

/// What an answer says about hard links.
pub(super) struct LinkNotes(pub(super) Vec<LinkNote>);

impl LinkNotes {
    /// Adds it to the cache, and to the nodes of these files.
    pub(super) fn apply(&self, state: &mut State) {
        for note in &self.0 {
            state.cache.bytes += state.cache.links.add(note);
            let at_name = note.name.as_ref().and_then(|(name, _)| state.by_path.get(name)).copied();
            for id in at_name.into_iter().chain([NodeId(note.file.inode)]) {
                let Ok(node) = state.node(id) else { continue };
                let has_name = note.name.as_ref().is_some_and(|(name, _)| *name == node.path);
                let is_same = node.linked.map_or(has_name, |known| known.id == note.file.id);
                if is_same && node.entry.metadata.inode.0 == note.file.inode {
                    node.note_links(note.file);
                }
            }
        }
    }
}

/// The node of which the cache knows a path to be an alias.
pub(super) fn find_aliased(state: &State, path: &str) -> Option<NodeId> {
    let LinkedFile { id, inode, .. } = state.cache.links.find(&state.cache.get(path)??.entry)?;
    state.nodes.get(&NodeId(inode))?.linked.filter(|known| known.id == id).map(|_| NodeId(inode))
}
