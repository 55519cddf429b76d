//! Ties paths to nodes, while this mount and other clients rename and replace files.

use std::collections::{HashMap, HashSet};

use gossamer_client::mount::{Change, Entry, Feed, File, MetadataCache};
use rustix::io::Result;
use tokio::time::Instant;

use super::cache::index_of;
use super::find::{Detail, Freshness};
use super::hard_links::Aliases;
use super::path;
use crate::node::{Node, NodeId, Place, now};
use crate::state::{FileSystem, StablePaths, State};

impl FileSystem {
    /// The id for an entry that was just found.
    pub(super) async fn identify_found(&self, paths: &StablePaths<'_>, entry: &Entry) -> Result<NodeId> {
        let id = self.identify(entry).await?;
        let is_elsewhere =
            self.with_node(id, |node| node.path != entry.name) == Ok(true) && !entry.is_folder();
        let is_taken = is_elsewhere && Box::pin(Aliases { fs: self, id }.exclude(paths, entry)).await?;
        Ok(if is_taken { NodeId::derived((id, self.volume.new_inode())) } else { id })
    }

    /// The id for an entry, without regard to hard links.
    pub(super) async fn identify(&self, entry: &Entry) -> Result<NodeId> {
        if let Some(id) = self.state().node_of(entry) {
            return Ok(id);
        }
        // Its inode may be known under another path. Either it was renamed, or the id is in use: the node of a renamed folder keeps
        // one that is derived from its former name.
        let id = NodeId::of(entry);
        let is_taken = match self.with_node(id, |node| (node.place.clone(), node.path.clone())) {
            Err(_) => false,
            // The node of a folder without a record may have taken over a later folder of that name, which is gone again.
            Ok((Place::Stored, former)) if former == path::of(&entry.name) => {
                self.with_node(id, |node| node.is(entry)) == Ok(false)
            }
            Ok((Place::Stored, _)) if !entry.is_folder() => false,
            Ok((Place::Stored, former)) => {
                let there = self.find(&former, Freshness::Recent, Detail::Entry).await?;
                let is_other = |node: &mut Node| {
                    entry.version < node.entry.version || there.is_some_and(|known| node.is(&known.entry))
                };
                self.with_node(id, is_other) == Ok(true)
            }
            Ok(_) => true,
        };
        Ok(if is_taken { NodeId::derived((id, self.volume.new_inode())) } else { id })
    }
}

impl State {
    pub(crate) fn node_of(&self, entry: &Entry) -> Option<NodeId> {
        let id = *self.by_path.get(path::of(&entry.name))?;
        self.nodes.get(&id)?.is(entry).then_some(id)
    }

    /// Counts that the kernel is told of a node.
    pub(crate) fn enter(&mut self, id: NodeId, entry: &Entry, place: Place) {
        let node = self.nodes.entry(id).or_insert_with(|| Box::new(Node::new(entry.clone(), place)));
        node.lookups += 1;
        let path = path::of(&entry.name);
        if matches!(node.place, Place::Stored) {
            if let Some(file) = self.cache.links.find(entry) {
                node.note_links(file);
            }
            if node.linked.is_some() && node.path != path {
                // This is an alias. Whatever had its path has lost it.
                self.by_path.remove(path);
                return;
            }
        }
        node.note(entry);
        if node.path != path {
            node.moved = Some(Instant::now());
        }
        match node.place {
            Place::Stored => self.name(id, path, entry.version),
            Place::Delayed => {
                self.by_path.insert(path.to_owned(), id);
            }
            _ => {}
        }
    }

    pub(crate) fn forget(&mut self, id: NodeId, lookups: u64) {
        if let Ok(node) = self.node(id) {
            node.lookups = node.lookups.saturating_sub(lookups);
            self.tidy(id);
        }
    }

    /// Notes the path that a node had at a version. A late answer neither takes a file back to a former path, nor takes the path from the
    /// file that has replaced it.
    pub(crate) fn name(&mut self, id: NodeId, path: &str, version: u64) {
        let is_file = self.nodes.get(&id).is_some_and(|node| !node.entry.is_folder());
        let is_newer = |node: &Node| is_file && !node.entry.is_folder() && node.named > version;
        if self.nodes.get(&id).is_some_and(|node| is_newer(node)) {
            return;
        }
        let other =
            self.by_path.get(path).filter(|other| **other != id).and_then(|other| self.nodes.get(other));
        let is_replaced = other.is_some_and(|other| is_newer(other) || matches!(other.place, Place::Delayed));
        self.unname(id);
        let Ok(node) = self.node(id) else { return };
        (node.path, node.named) = (path.to_owned(), version);
        if !is_replaced {
            self.by_path.insert(path.to_owned(), id);
        }
    }

    pub(crate) fn unname(&mut self, id: NodeId) {
        if let Some(node) = self.nodes.get(&id).filter(|node| self.by_path.get(&node.path) == Some(&id)) {
            self.by_path.remove(&node.path);
        }
    }

    /// Makes a version the base of a node's reads and of its draft, unless it has a newer one.
    pub(crate) fn adopt(&mut self, id: NodeId, file: &File) {
        let Ok(node) = self.node(id) else { return };
        if node.is_committing || file.entry().version < node.entry.version {
            return;
        }
        node.file = None;
        node.note(file.entry());
        node.file = Some(file.clone());
        let has_draft = node.draft.is_some();
        if node.content.replace(file.blake3()) != Some(file.blake3()) {
            self.outdate(id);
        }
        if has_draft {
            let _ = self.edit(id, |draft| draft.content.rebase(file.entry().size));
        }
    }

    /// Notes that the kernel's pages and size of a file may be wrong.
    pub(crate) fn outdate(&mut self, id: NodeId) {
        let Ok(node) = self.node(id) else { return };
        node.has_old_pages = true;
        if node.handles > 0 {
            self.outdated.insert(id);
        }
    }

    /// Notes in a folder and those above it whether a name was moved out or removed. The feed has no other sign that a folder without a
    /// record was renamed.
    fn note_departure(&mut self, mut folder: &str, moved: Option<Instant>) {
        while !path::is_top(folder) {
            let node = self.by_path.get(folder).and_then(|id| self.nodes.get_mut(id));
            if let Some(node) = node.filter(|node| node.entry.is_folder()) {
                node.moved = moved;
            }
            folder = path::split(folder).0;
        }
    }

    /// Takes in the changes that a request has brought, which was sent at `asked`.
    pub(super) fn follow(&mut self, mut feed: Feed, asked: Instant, extras: &MetadataCache) {
        if self.cache.cursor().is_some_and(|cursor| cursor.epoch != feed.cursor.epoch) {
            // A recovered cluster may have older versions than those that were seen.
            self.nodes.values_mut().for_each(|node| (node.entry.version, node.named) = (0, 0));
            self.nodes.values_mut().filter_map(|node| node.linked.as_mut()).for_each(|file| file.index = 0);
            extras.clear();
        }
        if self.validated <= Some(asked) {
            self.validated = Some(asked);
            self.exclusive_folders = std::mem::take(&mut feed.exclusive_folders);
        }
        let changes = self.cache.advance(feed);
        let (mut written, mut parts) = (HashMap::new(), HashSet::new());
        for change in &changes {
            let name = match change {
                Change::Written(entry) => {
                    written.insert(entry.metadata.inode, entry);
                    parts.insert((entry.version, path::split(path::of(&entry.name)).1));
                    if let Some(node) = self.node_of(entry).and_then(|id| self.nodes.get_mut(&id)) {
                        node.note(entry);
                        continue;
                    }
                    &entry.name
                }
                Change::Removed { name, index } => {
                    let (folder, part) = path::split(path::of(name));
                    self.note_departure(folder, parts.contains(&(*index, part)).then(Instant::now));
                    if let Some(&id) = self.by_path.get(name)
                        && let Ok(node) = self.node(id)
                        && let Some(to) =
                            written.get(&node.entry.metadata.inode).filter(|to| to.version == *index)
                    {
                        node.moved = Some(Instant::now());
                        node.note(to);
                        self.name(id, &to.name, *index);
                    }
                    name
                }
            };
            let parent =
                self.by_path.get(path::split(path::of(name)).0).and_then(|id| self.nodes.get_mut(id));
            if let Some(parent) = parent.filter(|parent| parent.entry.version < index_of(change))
                && parent.path.is_empty()
            {
                parent.touched = Some(now());
            }
        }
    }
}
