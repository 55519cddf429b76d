//! The files that the kernel knows by inode number, and their present paths.

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use gossamer_world::File;

/// The inode number of the root, fixed by FUSE.
const ROOT: u64 = 1;

pub(super) struct Inodes {
    known: HashMap<u64, Inode>,
    names: HashMap<(u64, String), u64>,
    /// The last inode number given out. Numbers are never reused.
    last: u64,
}

struct Inode {
    /// Parent directory and name; None if the file was removed.
    location: Option<(u64, String)>,
    node: Node,
    /// The kernel's lookup count: how often it was told of this inode and has not forgotten it.
    lookups: u64,
}

/// What an inode is.
#[derive(Clone)]
pub(super) enum Node {
    Dir,
    /// Kept open as long as the kernel knows the inode, because an open file outlives its name.
    File(Arc<dyn File>),
}

impl Default for Inodes {
    fn default() -> Self {
        Inodes { known: HashMap::new(), names: HashMap::new(), last: ROOT }
    }
}

impl Inodes {
    /// The present path of an inode on the disk.
    pub(super) fn path(&self, number: u64) -> io::Result<PathBuf> {
        let mut names = Vec::new();
        let mut number = number;
        while number != ROOT {
            let (dir, name) =
                self.known.get(&number).and_then(|inode| inode.location.as_ref()).ok_or_else(stale)?;
            names.push(name);
            number = *dir;
        }
        Ok(names.into_iter().rev().fold(PathBuf::from("/"), |path, name| path.join(name)))
    }

    pub(super) fn node(&self, number: u64) -> io::Result<Node> {
        match number {
            ROOT => Ok(Node::Dir),
            _ => self.known.get(&number).map(|inode| inode.node.clone()).ok_or_else(stale),
        }
    }

    /// The inode number for a name; counts as one lookup by the kernel.
    pub(super) fn enter(&mut self, dir: u64, name: &str, node: impl FnOnce() -> Node) -> u64 {
        let location = (dir, name.to_owned());
        if let Some(number) = self.names.get(&location)
            && let Some(inode) = self.known.get_mut(number)
        {
            inode.lookups += 1;
            return *number;
        }
        self.last += 1;
        self.names.insert(location.clone(), self.last);
        self.known.insert(self.last, Inode { location: Some(location), node: node(), lookups: 1 });
        self.last
    }

    pub(super) fn forget(&mut self, number: u64, lookups: u64) {
        let Some(inode) = self.known.get_mut(&number) else { return };
        inode.lookups = inode.lookups.saturating_sub(lookups);
        if inode.lookups == 0
            && let Some(Inode { location: Some(location), .. }) = self.known.remove(&number)
        {
            self.names.remove(&location);
        }
    }

    pub(super) fn remove(&mut self, dir: u64, name: &str) {
        let number = self.names.remove(&(dir, name.to_owned()));
        if let Some(inode) = number.and_then(|number| self.known.get_mut(&number)) {
            inode.location = None;
        }
    }

    pub(super) fn rename(&mut self, from: (u64, &str), to: (u64, &str)) {
        self.remove(to.0, to.1);
        let to = (to.0, to.1.to_owned());
        let Some(number) = self.names.remove(&(from.0, from.1.to_owned())) else { return };
        if let Some(inode) = self.known.get_mut(&number) {
            inode.location = Some(to.clone());
            self.names.insert(to, number);
        }
    }

    /// Forgets every inode: none that the kernel knows exists any longer.
    pub(super) fn clear(&mut self) {
        self.known.clear();
        self.names.clear();
    }
}

fn stale() -> io::Error {
    io::Error::from_raw_os_error(libc::ESTALE)
}
