//! A paired folder on a disk of this machine.
//!
//! # Invariants
//! - A name becomes a path only by [`user_file::join`], and is used only after each folder above it was seen to be an ordinary one.
//! - No call follows a link. A link gets a name in the folder only by a rename, which checks it against that name.
//!
//! # What it does not guarantee
//! - A folder that is replaced by a link between that look and the call is followed.

mod changes;
mod duplicate;
mod flush;
mod ignore_file;
mod links;
mod mounts;
mod scanner;
mod skipped;
mod space;
mod spelling;
mod successors;
#[cfg(test)]
#[cfg(unix)]
mod tests;
mod trash_modes;
mod usage;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use gossamer_client::FileSink;
use gossamer_client::sqlite::HEADER_BYTES;
use gossamer_proto::name;
use gossamer_sync::Exclude;
use gossamer_sync::rule::{Bounds, Links, Mode};
use gossamer_world::user_file::{self, Kind, Stat, System, Time};
use gossamer_world::{Blocking, World};
use parking_lot::RwLock;

use self::changes::Changes;
use self::flush::Flush;
pub(super) use self::links::make_link;
use self::scanner::Scanner;
use self::skipped::SkippedName;
use self::successors::Successors;
use crate::ignore::IgnoreRules;
use crate::link::hash_link;
use crate::{
    Attributes, DiskSpace, Duplicate, Folder, FolderError, Found, Hash, Marker, Name, Skip, Skipped, Stamp,
    Touched, Trouble,
};

/// The local side of a pair.
pub struct DiskFolder {
    root: PathBuf,
    /// The folder in the store, with its slash.
    there: String,
    exclude: Exclude,
    rules: RwLock<IgnoreRules>,
    /// The ignore file that counts while the disk has none.
    assumed_ignore_file: Vec<u8>,
    bounds: Bounds,
    scanner: Arc<Scanner>,
    successors: Successors,
    changes: Option<Changes>,
    blocking: Blocking,
}

/// The path of what the engine takes for a file.
enum Content {
    File(PathBuf),
    Link(PathBuf),
}

impl DiskFolder {
    /// `root` is absolute, and has no links. If it does not exist, it looks empty.
    pub fn new(root: &Path, there: &str, exclude: Exclude) -> DiskFolder {
        let scanner = Arc::new(Scanner::new(root));
        let blocking = World::real().blocking;
        DiskFolder {
            root: root.to_owned(),
            there: there.to_owned(),
            exclude,
            rules: RwLock::new(ignore_file::read_rules(root, &[])),
            assumed_ignore_file: Vec::new(),
            bounds: Bounds::new(root, Links::Inside),
            scanner,
            successors: Successors::default(),
            changes: None,
            blocking,
        }
    }

    /// For a dry run, which fetches nothing: the content of the ignore file in the store. It counts if the disk has none.
    pub fn assume_ignore_file(&mut self, content: Vec<u8>) {
        self.assumed_ignore_file = content;
    }

    /// Begins to listen for changes, except in ignored folders and in those that these patterns exclude.
    /// After an error, such as a limit of the system, it has everything walked now and then instead.
    pub async fn listen(&mut self, excluded: &[String]) -> io::Result<()> {
        let shared = self.rules.read().patterns.clone();
        let (changes, listening) = Changes::begin(&self.root, excluded, &shared).await;
        self.changes = Some(changes);
        listening
    }

    /// The path of a regular file.
    fn reach_file(&self, name: &Name) -> Result<PathBuf, FolderError> {
        match self.reach_content(name)? {
            Content::File(path) => Ok(path),
            Content::Link(_) => Err(FolderError::Missing),
        }
    }

    fn reach_content(&self, name: &Name) -> Result<Content, FolderError> {
        let path = self.scanner.reach(name)?;
        match Stat::of_path(&path)?.kind {
            Kind::File => Ok(Content::File(path)),
            Kind::Link if cfg!(unix) => Ok(Content::Link(path)),
            _ => Err(FolderError::Missing),
        }
    }
}

impl Folder for DiskFolder {
    /// `None` for a name that this system cannot hold.
    type File = Option<PathBuf>;

    fn file(&self, name: &Name) -> Option<PathBuf> {
        user_file::join(&self.root, name.as_str()).ok()
    }

    fn admit(&self, name: &Name) -> Result<(), Skip> {
        if name.is_top() {
            return Ok(());
        }
        let is_own = self.bounds.find_own_by_name(name.as_str()).is_some();
        let is_ignored = self.exclude.fits(name.as_str()) || self.rules.read().ignores(name);
        if is_own || is_ignored || FileSink::is_part(name.leaf().as_ref()) {
            return Err(Skip::Excluded);
        }
        let refuse = |why: &dyn Display| Skip::Refused(format!("{why}; rename it, or --exclude it"));
        System::THIS.check_path(name.as_str()).map_err(|why| refuse(&why))?;
        name::check_entry(&format!("{}{name}", self.there)).map_err(|why| refuse(&why))
    }

    async fn reload_ignore_file(&self) -> bool {
        let new = ignore_file::read_rules(&self.root, &self.assumed_ignore_file);
        let mut rules = self.rules.write();
        if (&new.patterns, &new.fault) == (&rules.patterns, &rules.fault) {
            return false;
        }
        if let Some(changes) = &self.changes {
            changes.set_shared_patterns(&new.patterns);
        }
        *rules = new;
        true
    }

    fn check_ignore_file(&self) -> Result<(), Trouble> {
        self.rules.read().fault.clone().map_or(Ok(()), |fault| Err(Trouble::IgnoreFile(fault)))
    }

    async fn measure_space(&self) -> Option<DiskSpace> {
        space::measure_space(&self.root).ok().filter(|space| space.total_bytes > 0)
    }

    async fn marker(&self) -> Result<Option<Marker>, FolderError> {
        self.scanner.find_marker()
    }

    async fn look(&self, name: &Name) -> Result<Found, FolderError> {
        self.scanner.look(name)
    }

    async fn list(&self, folder: &Name) -> Result<Vec<(Name, Found)>, FolderError> {
        let scanner = self.scanner.clone();
        let folder = folder.to_folder();
        self.blocking.run(move || scanner.list(&folder)).await
    }

    async fn examine(&self, names: &[Name]) -> Vec<Skipped> {
        let classify = |name: &Name| match self.admit(name) {
            Err(Skip::Refused(_)) => SkippedName::Refused(name.clone()),
            _ => SkippedName::Unknown(name.clone()),
        };
        let names: Vec<SkippedName> = names.iter().map(classify).collect();
        let root = self.root.clone();
        self.blocking.run(move || skipped::examine(&root, &names)).await
    }

    async fn hash(&self, name: &Name) -> Result<Hash, FolderError> {
        let path = match self.reach_content(name)? {
            Content::File(path) => path,
            Content::Link(path) => return Ok(hash_link(Hash::of(&links::read_target(&path)?))),
        };
        let hash = move || io::Result::Ok(blake3::Hasher::new().update_reader(File::open(path)?)?.finalize());
        Ok(Hash::from(*self.blocking.run(hash).await?.as_bytes()))
    }

    async fn read_start(&self, name: &Name) -> Result<Vec<u8>, FolderError> {
        let path = match self.reach_content(name)? {
            Content::File(path) => path,
            Content::Link(path) => {
                return Ok(links::read_target(&path)?.into_iter().take(HEADER_BYTES).collect());
            }
        };
        // Like `look`, on this thread. The file was just written or is about to be read, and waking another thread takes longer.
        let mut start = Vec::with_capacity(HEADER_BYTES);
        File::open(path)?.take(HEADER_BYTES as u64).read_to_end(&mut start)?;
        Ok(start)
    }

    async fn is_write_locked(&self, name: &Name) -> Result<bool, FolderError> {
        let path = self.reach_file(name)?;
        Ok(self.blocking.run(move || usage::is_write_locked(&path)).await?)
    }

    async fn is_open(&self, name: &Name) -> Result<bool, FolderError> {
        let path = self.reach_file(name)?;
        Ok(self.blocking.run(move || usage::is_open(&path)).await?)
    }

    async fn find_open(&self, names: &[Name]) -> BTreeSet<Name> {
        let reach = |name: &Name| Some((self.reach_file(name).ok()?, name.clone()));
        let files = names.iter().filter_map(reach).collect();
        self.blocking.run(move || usage::find_open(files)).await
    }

    async fn rename(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        let passage = trash_modes::Passage::of(from, to);
        let from = match self.reach_content(from)? {
            Content::Link(path) if !to.is_in_state_folder() => {
                let checked = self.scanner.links.check(to.as_str(), &path);
                checked.map(|()| path).map_err(FolderError::Link)?
            }
            Content::File(path) | Content::Link(path) => path,
        };
        let to = self.scanner.reach(to)?;
        if let Some(passage) = passage {
            passage.carry_modes(&from, &to, &self.successors)?;
        }
        user_file::rename_new(&from, &to)?;
        self.scanner.spellings.note_removed(&from);
        self.scanner.spellings.note_added(&to);
        self.successors.note_moved(&from, &to);
        Ok(())
    }

    async fn copy(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        let from = self.reach_file(from)?;
        let to = self.scanner.reach(to)?;
        let copy = move || {
            let mut source = File::open(from)?;
            let mode = Mode::of(&source.metadata()?).bits() & 0o666 | 0o600;
            io::copy(
                &mut source,
                &mut user_file::options_with_mode(mode).write(true).create_new(true).open(to)?,
            )
        };
        self.blocking.run(copy).await?;
        Ok(())
    }

    async fn replace(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        Ok(fs::rename(self.reach_file(from)?, self.reach_file(to)?)?)
    }

    async fn rename_folder(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        let from = self.scanner.reach(from)?;
        let to = self.scanner.reach(to)?;
        duplicate::rename_folder(&from, &to)?;
        self.scanner.spellings.note_added(&to);
        Ok(())
    }

    async fn duplicate(&self, from: &Name, to: &Name, how: Duplicate) -> Result<(), FolderError> {
        let from = self.scanner.reach(from)?;
        let to = self.scanner.reach(to)?;
        Ok(self.blocking.run(move || duplicate::duplicate(&from, &to, how)).await?)
    }

    async fn create(&self, name: &Name, content: &[u8]) -> Result<(), FolderError> {
        Ok(io::Write::write_all(&mut File::create_new(self.scanner.reach(name)?)?, content)?)
    }

    async fn read(&self, name: &Name, max_bytes: u64) -> Result<Vec<u8>, FolderError> {
        let path = self.reach_file(name)?;
        let read = move || {
            let mut content = Vec::new();
            File::open(path)?.take(max_bytes).read_to_end(&mut content).map(|_| content)
        };
        Ok(self.blocking.run(read).await?)
    }

    async fn stamp_folder(&self, name: &Name) -> Result<Option<Stamp>, FolderError> {
        let stat = self.scanner.reach(name).ok().and_then(|path| Stat::of_path(&path).ok());
        Ok(stat.filter(|stat| stat.kind == Kind::Folder).map(|stat| convert_stamp(stat.stamp)))
    }

    async fn set_attributes(&self, name: &Name, attributes: Attributes) -> Result<(), FolderError> {
        match self.reach_content(name)? {
            Content::File(path) => Ok(give_attributes(&user_file::open_attributes(&path)?, attributes)?),
            Content::Link(path) => Ok(links::set_link_time(&path, attributes.modified)?),
        }
    }

    async fn make_folder(&self, name: &Name) -> Result<(), FolderError> {
        let path = self.scanner.reach(name)?;
        fs::create_dir(&path)?;
        self.scanner.spellings.note_added(&path);
        Ok(self.successors.note_made(&path)?)
    }

    async fn remove(&self, name: &Name) -> Result<(), FolderError> {
        let path = self.scanner.reach(name)?;
        match name.is_folder() {
            // Windows would remove a junction in the same way.
            true if Stat::of_path(&path)?.kind != Kind::Folder => return Err(FolderError::Missing),
            true => self.successors.remove(&path)?,
            false => fs::remove_file(&path)?,
        }
        self.scanner.spellings.note_removed(&path);
        Ok(())
    }

    async fn flush(&self, names: &[Name]) -> Result<(), FolderError> {
        if names.is_empty() {
            return Ok(());
        }
        let flush = Flush::new(&self.root, names);
        Ok(self.blocking.run(move || flush.run()).await?)
    }

    async fn touched(&self) -> Touched {
        let Some(changes) = &self.changes else { return std::future::pending().await };
        let touched = changes.next().await;
        self.scanner.spellings.forget_all();
        touched
    }
}

impl From<io::Error> for FolderError {
    fn from(error: io::Error) -> FolderError {
        match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => FolderError::Missing,
            io::ErrorKind::AlreadyExists | io::ErrorKind::DirectoryNotEmpty => FolderError::Occupied,
            _ if user_file::is_busy(&error) => FolderError::Failed("another program has it open".to_owned()),
            _ => FolderError::Failed(error.to_string()),
        }
    }
}

pub(super) fn convert_stamp(stamp: user_file::Stamp) -> Stamp {
    let user_file::Stamp { id, size, modified: Time { seconds, nanos }, changed } = stamp;
    let changed_ns = changed.seconds.saturating_mul(1_000_000_000).saturating_add(changed.nanos.into());
    Stamp { inode: id.number, size, modified: crate::Modified { seconds, nanos }, changed_ns }
}

pub(super) fn give_attributes(file: &File, attributes: Attributes) -> io::Result<()> {
    user_file::set_executable(file, attributes.executable)?;
    attributes.modified.give(file)
}
