//! Says what is at a name, and what a folder holds. All calls block.

use std::collections::HashMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use gossamer_world::user_file::{self, Kind, Stat};
use parking_lot::Mutex;

use super::convert_stamp;
use super::links::LinkCheck;
use super::mounts::{is_mount_point, is_ordinary_folder};
use super::spelling::Spellings;
use crate::real::site::{FORMAT_FILE, Taken};
use crate::{FolderError, Found, LocalFile, Marker, Name, STATE_FOLDER, Trouble};

pub(super) struct Scanner {
    root: PathBuf,
    /// The file system of the top. It may get another number when it is mounted again.
    device: AtomicU64,
    /// The folders that were last seen to be taken, so that a look below them need not ask again.
    taken: Mutex<HashMap<PathBuf, Taken>>,
    pub(super) spellings: Spellings,
    pub(super) links: LinkCheck,
}

impl Scanner {
    pub(super) fn new(root: &Path) -> Scanner {
        let device = AtomicU64::new(Stat::of_path(root).map_or(0, |stat| stat.stamp.id.device));
        Scanner {
            root: root.to_owned(),
            device,
            taken: Mutex::default(),
            spellings: Spellings::default(),
            links: LinkCheck::new(root),
        }
    }

    pub(super) fn find_marker(&self) -> Result<Option<Marker>, FolderError> {
        let state = find(&self.root.join(STATE_FOLDER))?.filter(|stat| stat.kind == Kind::Folder);
        let Some(id) = state.map(|stat| stat.stamp.id) else { return Ok(None) };
        self.device.store(id.device, Ordering::Relaxed);
        Ok(Some(Marker(id.number)))
    }

    /// The path of a name, if only ordinary folders lead to it.
    pub(super) fn reach(&self, name: &Name) -> Result<PathBuf, FolderError> {
        match self.find_obstacle(name)? {
            None => self.join(name.as_str()),
            Some(Found::Unknown(trouble)) => Err(convert_obstacle(trouble)),
            Some(Found::Twin) => Err(FolderError::Occupied),
            Some(_) => Err(FolderError::Missing),
        }
    }

    pub(super) fn look(&self, name: &Name) -> Result<Found, FolderError> {
        if name.is_top() {
            return Ok(Found::Folder);
        }
        if name.leaf() == FORMAT_FILE && !name.parent().is_empty() {
            self.ask_taken(&self.join(name.parent())?);
        }
        if let Some(obstacle) = self.find_obstacle(name)? {
            return Ok(obstacle);
        }
        let path = self.join(name.as_str())?;
        match find(&path)? {
            None => Ok(Found::Absent),
            Some(_) if !is_state(name) && self.spellings.is_twin(&path)? => Ok(Found::Twin),
            Some(stat) if stat.kind == Kind::Link => Ok(self.classify_link(name.as_path(), &path, stat)),
            Some(stat) if is_state(name) => Ok(self.classify(stat)),
            Some(stat) => Ok(self.examine(&path, stat)),
        }
    }

    pub(super) fn list(&self, folder: &Name) -> Result<Vec<(Name, Found)>, FolderError> {
        match self.look(folder)? {
            Found::Folder => {}
            Found::Unknown(trouble) => return Err(convert_obstacle(trouble)),
            _ => return Err(FolderError::Missing),
        }
        let path = self.join(folder.as_str())?;
        self.spellings.forget(&path);
        let entries = match fs::read_dir(&path) {
            // The dry run of a new pair.
            Err(error) if error.kind() == io::ErrorKind::NotFound && folder.is_top() => return Ok(Vec::new()),
            entries => entries?,
        };
        let mut listed = Vec::new();
        for entry in entries {
            let entry = entry?;
            let leaf = entry.file_name();
            let found = match Stat::of_entry(&entry) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                _ if leaf.to_str().is_none() => refuse("the name is not UTF-8; rename it"),
                Err(error) => refuse(format!("{error}; make it readable, or --exclude it")),
                Ok(stat) if stat.kind == Kind::Folder && !is_state(folder) => {
                    self.examine(&entry.path(), stat)
                }
                Ok(stat) if stat.kind == Kind::Link => {
                    self.classify_link(&format!("{folder}{}", leaf.display()), &entry.path(), stat)
                }
                Ok(stat) => self.classify(stat),
            };
            let slash = if found == Found::Folder { "/" } else { "" };
            let name = Name::parse(&format!("{folder}{}{slash}", leaf.to_string_lossy()));
            listed.push((name.map_err(|error| FolderError::Failed(error.to_string()))?, found));
        }
        Ok(listed)
    }

    /// What a name counts as because of a folder above it. The folders in the state folder are our own, but links come there with the user's files.
    fn find_obstacle(&self, name: &Name) -> Result<Option<Found>, FolderError> {
        if is_state(name) {
            return self.find_obstacle_in_state(name);
        }
        let mut path = self.root.clone();
        for (part, folder) in name.parent().split_terminator('/').zip(name.ancestors()) {
            path = user_file::join(&path, part).map_err(io::Error::from)?;
            if is_ordinary_folder(&path, self.device.load(Ordering::Relaxed))
                && !self.taken.lock().contains_key(&path)
                && !self.spellings.is_twin(&path)?
            {
                continue;
            }
            let found = match find(&path)? {
                None => Found::Absent,
                Some(_) if self.spellings.is_twin(&path)? => Found::Twin,
                Some(stat) if stat.kind == Kind::Link => {
                    self.classify_link(folder.trim_end_matches('/'), &path, stat)
                }
                Some(stat) if self.taken.lock().contains_key(&path) => self.examine(&path, stat),
                Some(stat) => self.classify_at(&path, stat),
            };
            match found {
                Found::Folder => {}
                Found::File(_) => return Ok(Some(Found::Absent)),
                obstacle => return Ok(Some(obstacle)),
            }
        }
        Ok(None)
    }

    /// The state folder, and the folders directly in it, are never links.
    fn find_obstacle_in_state(&self, name: &Name) -> Result<Option<Found>, FolderError> {
        for folder in name.ancestors().skip(2) {
            if find(&self.join(folder)?)?.is_none_or(|stat| stat.kind != Kind::Folder) {
                return Ok(Some(Found::Absent));
            }
        }
        Ok(None)
    }

    /// A link in the state folder is checked when it leaves.
    fn classify_link(&self, name: &str, path: &Path, stat: Stat) -> Found {
        let is_own = cfg!(unix) && name.split('/').next() == Some(STATE_FOLDER);
        match if is_own { Ok(()) } else { self.links.check(name, path) } {
            Ok(()) => self.classify(Stat { kind: Kind::File, ..stat }),
            Err(skipped) => Found::Unknown(Trouble::Link(skipped)),
        }
    }

    /// Classifies, and looks into a folder.
    fn examine(&self, path: &Path, stat: Stat) -> Found {
        match self.classify_at(path, stat) {
            Found::Folder => self
                .ask_taken(path)
                .map_or(Found::Folder, |taken| refuse(format!("it is {taken}; --exclude it"))),
            found => found,
        }
    }

    /// Classifies, and recognizes a bind mount.
    fn classify_at(&self, path: &Path, stat: Stat) -> Found {
        match self.classify(stat) {
            Found::Folder if is_mount_point(path) => {
                refuse("it is a mount point; --exclude it, and pair it separately if needed")
            }
            found => found,
        }
    }

    fn classify(&self, stat: Stat) -> Found {
        let why = match stat.kind {
            Kind::File => {
                return Found::File(LocalFile {
                    stamp: convert_stamp(stat.stamp),
                    executable: stat.executable,
                });
            }
            Kind::Folder if stat.stamp.id.device == self.device.load(Ordering::Relaxed) => {
                return Found::Folder;
            }
            Kind::Folder => "it is on another file system; --exclude it, and pair it separately if needed",
            Kind::Link | Kind::Other => "it is neither an ordinary file nor a folder; --exclude it",
        };
        refuse(why)
    }

    fn ask_taken(&self, folder: &Path) -> Option<Taken> {
        let taken = Taken::of(folder);
        match taken {
            Some(taken) => self.taken.lock().insert(folder.to_owned(), taken),
            None => self.taken.lock().remove(folder),
        };
        taken
    }

    fn join(&self, name: &str) -> Result<PathBuf, FolderError> {
        Ok(user_file::join(&self.root, name).map_err(io::Error::from)?)
    }
}

fn refuse(why: impl Into<String>) -> Found {
    Found::Unknown(Trouble::Unsupported(why.into()))
}

fn convert_obstacle(trouble: Trouble) -> FolderError {
    match trouble {
        Trouble::Link(link) => FolderError::Link(link),
        other => FolderError::Failed(other.to_string()),
    }
}

fn is_state(name: &Name) -> bool {
    name.as_str().split('/').next() == Some(STATE_FOLDER)
}

fn find(path: &Path) -> Result<Option<Stat>, FolderError> {
    match Stat::of_path(path).map_err(FolderError::from) {
        Err(FolderError::Missing) => Ok(None),
        found => found.map(Some),
    }
}
