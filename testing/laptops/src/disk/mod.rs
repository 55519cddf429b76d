//! The disk of a laptop, with the system calls that users and the engine share.

mod base_file;
mod folder;
pub(crate) mod paths;
mod tree;
mod volume;

use std::collections::BTreeSet;
use std::time::Duration;

use gossamer_pair::{Attributes, FolderError, Modified, STATE_FOLDER};
use rand::RngExt;
use rand::rngs::SmallRng;

pub(crate) use self::base_file::BaseFile;
pub(crate) use self::folder::{LocalFolder, find_file};
use self::paths::{descend, fold, is_state, is_within, parent};
pub(crate) use self::tree::{FileId, Node};
pub(crate) use self::volume::{File, Volume};
use crate::content::Content;
use crate::setup::WINDOWS_LAPTOP;

/// What is at the folder's path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mount {
    Mounted,
    /// An empty folder. The engine cannot notice a disk that is back before it has asked for the marker, so the disk stays away.
    Gone,
    GoneAndNoticed,
}

pub(crate) struct Disk {
    pub(crate) volume: Volume,
    pub(crate) base: BaseFile,
    /// The inode of the state folder, if there is one.
    pub(crate) marker: u64,
    pub(crate) mount: Mount,
    pub(crate) is_windows: bool,
    pub(crate) wall_clock: Duration,
    /// What the watcher has yet to report. `None` if it has lost events.
    pub(crate) touched: Option<BTreeSet<String>>,
    /// A file or folder that the engine may not read.
    pub(crate) unreadable: Option<String>,
    pub(crate) excluded: Option<String>,
    /// Some calls fail, as on a disk that is nearly full.
    pub(crate) is_flaky: bool,
    /// How often an engine has changed what the user sees.
    pub(crate) engine_changes: u64,
    tick: Duration,
}

impl Disk {
    pub(crate) fn new(laptop: usize, tick: Duration, random: &mut SmallRng) -> Disk {
        Disk {
            volume: Volume::default(),
            base: BaseFile::default(),
            marker: 0,
            mount: Mount::Mounted,
            is_windows: laptop == WINDOWS_LAPTOP,
            wall_clock: Duration::from_secs(1_800_000_000 + random.random_range(0..7200)),
            touched: Some(BTreeSet::new()),
            unreadable: None,
            excluded: None,
            is_flaky: false,
            engine_changes: 0,
            tick,
        }
    }

    pub(crate) fn pass_time(&mut self, duration: Duration) {
        self.wall_clock += duration;
    }

    fn read_clock(&self) -> Modified {
        let tick_ms = self.tick.as_millis();
        Modified::of_ms((self.wall_clock.as_millis() / tick_ms * tick_ms) as u64)
    }

    /// As `pair` does when it begins.
    pub(crate) fn make_state_folder(&mut self) {
        if self.volume.node(STATE_FOLDER).is_none() {
            self.volume.tree.change(vec![(STATE_FOLDER.to_owned(), Some(Node::Folder))]);
            self.volume.flush(&[STATE_FOLDER]);
            self.base = BaseFile::default();
            self.marker += 1;
        }
    }

    /// The path that the disk means by this one: as far as it exists, in the spelling that it has.
    pub(crate) fn resolve(&self, path: &str) -> String {
        if !self.is_windows || self.volume.node(path).is_some() {
            return path.to_owned();
        }
        let folded = fold(path);
        if let Some(twin) = self.volume.tree.names.keys().find(|other| fold(other) == folded) {
            return twin.clone();
        }
        match path.rsplit_once('/') {
            Some((parent, leaf)) => format!("{}/{leaf}", self.resolve(parent)),
            None => path.to_owned(),
        }
    }

    pub(crate) fn is_refused(&self, path: &str) -> bool {
        self.is_windows && path.contains(':')
    }

    pub(crate) fn is_excluded(&self, path: &str) -> bool {
        self.excluded.as_ref().is_some_and(|top| is_within(path, top))
    }

    pub(crate) fn is_behind_link(&self, path: &str) -> bool {
        descend(path).any(|above| matches!(self.volume.node(above), Some(Node::Link | Node::MountPoint)))
    }

    /// Whether an open file keeps this path from being renamed or removed.
    pub(crate) fn is_locked(&self, path: &str) -> bool {
        let mut open = self.volume.open.iter().filter_map(|id| self.volume.find_path(*id));
        self.is_windows && open.any(|open| is_within(&open, path))
    }

    pub(crate) fn touch(&mut self, path: &str) {
        if let Some(touched) = self.touched.as_mut().filter(|_| !is_state(path)) {
            touched.insert(path.to_owned());
        }
    }

    /// Resolves a path at which something new can be made.
    pub(crate) fn find_vacancy(&self, path: &str) -> Result<String, FolderError> {
        let path = self.resolve(path);
        match (self.volume.node(parent(&path)), self.volume.node(&path)) {
            _ if self.is_refused(&path) => Err(FolderError::Failed("invalid name".into())),
            (Some(Node::Folder), None) => Ok(path),
            (Some(Node::Folder), Some(_)) => Err(FolderError::Occupied),
            _ => Err(FolderError::Missing),
        }
    }

    pub(crate) fn make(&mut self, path: &str, node: Node) -> Result<(), FolderError> {
        let path = self.find_vacancy(path)?;
        self.touch(&path);
        self.volume.tree.change(vec![(path, Some(node))]);
        Ok(())
    }

    pub(crate) fn create(&mut self, path: &str) -> Result<FileId, FolderError> {
        let id = self.volume.allocate(self.read_clock());
        self.make(path, Node::File(id))?;
        self.note_change(id);
        Ok(id)
    }

    pub(crate) fn write(&mut self, id: FileId, content: Content) {
        let now = self.read_clock();
        let file = self.volume.file_mut(id);
        file.content = content;
        file.modified = now;
        self.note_change(id);
    }

    pub(crate) fn set_attributes(&mut self, id: FileId, attributes: Attributes) {
        let file = self.volume.file_mut(id);
        file.modified = attributes.modified;
        file.executable = attributes.executable && !self.is_windows;
        if self.is_windows {
            file.modified.nanos -= file.modified.nanos % 100;
        }
        self.note_change(id);
    }

    fn note_change(&mut self, id: FileId) {
        let now = self.read_clock();
        self.volume.file_mut(id).changed_ns = now.seconds * 1_000_000_000 + i64::from(now.nanos);
        if let Some(path) = self.volume.find_path(id) {
            self.touch(&path);
        }
    }

    /// Moves a file or folder in one step, over whatever file is at `to`. Both paths are resolved.
    pub(crate) fn rename(&mut self, from: &str, to: &str) {
        let moved = self.volume.list_within(from);
        let removed = moved.iter().map(|(path, _)| (path.clone(), None));
        let added = moved.iter().map(|(path, node)| (format!("{to}{}", &path[from.len()..]), Some(*node)));
        self.volume.tree.change(removed.chain(added).collect());
        self.touch(from);
        self.touch(to);
        if let Some(Node::File(id)) = self.volume.node(to) {
            self.note_change(id);
        }
    }

    /// Removes a resolved path with all that it holds.
    pub(crate) fn remove(&mut self, path: &str) {
        for (path, _) in self.volume.list_within(path).into_iter().rev() {
            self.touch(&path);
            self.volume.tree.change(vec![(path, None)]);
        }
    }
}
