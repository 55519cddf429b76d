//! A file system: names, and the files behind them. Content is flushed apart from names, and numbers of inodes are used again.

use std::collections::BTreeSet;

use gossamer_pair::{Modified, STATE_FOLDER, Stamp};
use rand::RngExt;
use rand::rngs::SmallRng;

use super::paths::{is_state, is_trash_of, is_within};
use super::tree::{FileId, Node, Tree};
use crate::content::Content;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct File {
    pub(crate) content: Content,
    pub(crate) inode: u64,
    pub(crate) modified: Modified,
    pub(crate) changed_ns: i64,
    pub(crate) executable: bool,
}

impl File {
    pub(crate) fn stamp(&self) -> Stamp {
        let File { inode, modified, changed_ns, .. } = *self;
        Stamp { inode, size: self.content.size(), modified, changed_ns }
    }
}

#[derive(Default)]
pub(crate) struct Volume {
    pub(crate) tree: Tree,
    /// The descriptors of users' programs.
    pub(crate) open: Vec<FileId>,
    cached: Vec<File>,
    durable: Vec<File>,
}

impl Volume {
    pub(crate) fn file(&self, id: FileId) -> &File {
        &self.cached[id.0]
    }

    pub(super) fn file_mut(&mut self, id: FileId) -> &mut File {
        &mut self.cached[id.0]
    }

    /// An empty file that has no name yet.
    pub(super) fn allocate(&mut self, now: Modified) -> FileId {
        let used: BTreeSet<u64> =
            self.tree.list_files().chain(self.open.iter().copied()).map(|id| self.file(id).inode).collect();
        let inode =
            (1..=used.len() as u64).find(|inode| !used.contains(inode)).unwrap_or(used.len() as u64 + 1);
        let file = File { content: Content::Empty, inode, modified: now, changed_ns: 0, executable: false };
        self.cached.push(file);
        self.durable.push(file);
        FileId(self.cached.len() - 1)
    }

    pub(crate) fn node(&self, path: &str) -> Option<Node> {
        if path.is_empty() { Some(Node::Folder) } else { self.tree.names.get(path).copied() }
    }

    pub(crate) fn find_path(&self, id: FileId) -> Option<String> {
        self.tree.names.iter().find(|(_, node)| **node == Node::File(id)).map(|(path, _)| path.clone())
    }

    /// A path and all below it.
    pub(crate) fn list_within(&self, top: &str) -> Vec<(String, Node)> {
        let within = self.tree.names.iter().filter(|(path, _)| is_within(path, top));
        within.map(|(path, node)| (path.clone(), *node)).collect()
    }

    /// All outside the state folder.
    pub(crate) fn list_visible(&self) -> impl Iterator<Item = (&String, Node)> {
        self.tree.names.iter().filter(|(path, _)| !is_state(path)).map(|(path, node)| (path, *node))
    }

    pub(crate) fn read(&self, node: Node) -> Option<Content> {
        match node {
            Node::File(id) => Some(self.file(id).content),
            Node::Folder | Node::Link | Node::MountPoint => None,
        }
    }

    pub(crate) fn list_contents_within(&self, top: &str) -> Vec<Content> {
        self.list_within(top).iter().filter_map(|(_, node)| self.read(*node)).collect()
    }

    /// With the old files that the user has rejected, which stay for good.
    pub(crate) fn list_visible_contents(&self) -> impl Iterator<Item = Content> {
        let is_rejected = |path: &str| path.split('/').nth(1) == Some("rejected");
        let kept = self.tree.names.iter().filter(move |(path, _)| !is_state(path) || is_rejected(path));
        kept.filter_map(|(_, node)| self.read(*node))
    }

    /// What is in the trash under the hash of another content, and so has yet to come back.
    pub(crate) fn list_returning_contents(&self) -> Vec<Content> {
        let trash = self.list_within(&format!("{STATE_FOLDER}/trash"));
        let is_misfiled = |path: &str, content: Content| !is_trash_of(path, content);
        trash
            .iter()
            .filter_map(|(path, node)| self.read(*node).filter(|content| is_misfiled(path, *content)))
            .collect()
    }

    pub(crate) fn flush(&mut self, paths: &[&str]) {
        self.tree.flush(paths);
        for path in paths {
            if let Some(Node::File(id)) = self.node(path) {
                self.durable[id.0] = self.cached[id.0];
            }
        }
    }

    pub(crate) fn flush_all(&mut self) {
        self.tree.flush_all();
        self.durable.clone_from(&self.cached);
    }

    pub(crate) fn cut_power(&mut self, random: &mut SmallRng) {
        self.open.clear();
        self.tree.cut_power(random);
        for (cached, durable) in
            self.cached.iter_mut().zip(&mut self.durable).filter(|(one, other)| one != other)
        {
            match random.random_range(0..3) {
                0 => *cached = *durable,
                // The inode was written, and the data was not.
                1 => cached.content = durable.content,
                _ => {}
            }
            *durable = *cached;
        }
    }
}
