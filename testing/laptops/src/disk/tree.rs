//! The names of a file system, and which changes of them a power cut can take back.
//!
//! # Invariants
//! - A change, such as a rename, survives completely or not at all.
//! - If it survives, so do the earlier ones of its paths and of the paths above and below them. All others are independent.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::SmallRng;

use super::paths::{fold, is_within};

/// Identifies a file for all time, unlike the number of its inode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileId(pub(super) usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Node {
    File(FileId),
    Folder,
    Link,
    /// Another disk, whose files are not modelled.
    MountPoint,
}

/// Paths that are set or removed in one step, in this order.
pub(crate) type Change = Vec<(String, Option<Node>)>;

type Names = BTreeMap<String, Node>;

#[derive(Default)]
pub(crate) struct Tree {
    pub(crate) names: Names,
    durable: Names,
    unflushed: Vec<Change>,
}

impl Tree {
    pub(crate) fn change(&mut self, change: Change) {
        apply(&change, &mut self.names);
        self.unflushed.push(change);
    }

    /// Also those that a power cut could bring back.
    pub(crate) fn list_files(&self) -> impl Iterator<Item = FileId> {
        let unflushed = self.unflushed.iter().flatten().filter_map(|(_, node)| node.as_ref());
        self.durable.values().chain(unflushed).filter_map(|node| match node {
            Node::File(file) => Some(*file),
            Node::Folder | Node::Link | Node::MountPoint => None,
        })
    }

    pub(crate) fn flush(&mut self, paths: &[&str]) {
        self.persist(|change| {
            change.iter().any(|(changed, _)| paths.iter().any(|path| is_within(path, changed)))
        });
    }

    pub(crate) fn flush_all(&mut self) {
        self.persist(|_| true);
    }

    pub(crate) fn cut_power(&mut self, random: &mut SmallRng) {
        let luck = [0.0, 0.2, 0.6][random.random_range(0..3)];
        self.persist(|_| random.random_bool(luck));
        self.unflushed.clear();
        self.names = self.durable.clone();
    }

    /// Makes the chosen changes durable, and those on which they depend.
    fn persist(&mut self, mut is_chosen: impl FnMut(&Change) -> bool) {
        let mut persisted = Vec::new();
        let mut needed: Vec<String> = Vec::new();
        for at in (0..self.unflushed.len()).rev() {
            let paths: Vec<String> = self.unflushed[at].iter().map(|(path, _)| fold(path)).collect();
            let is_needed =
                |path: &String| needed.iter().any(|other| is_within(path, other) || is_within(other, path));
            if is_chosen(&self.unflushed[at]) || paths.iter().any(is_needed) {
                needed.extend(paths);
                persisted.push(self.unflushed.remove(at));
            }
        }
        persisted.iter().rev().for_each(|change| apply(change, &mut self.durable));
    }
}

fn apply(change: &Change, names: &mut Names) {
    for (path, node) in change {
        match node {
            Some(node) => names.insert(path.clone(), *node),
            None => names.remove(path),
        };
    }
}
