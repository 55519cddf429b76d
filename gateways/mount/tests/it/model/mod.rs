//! One file system with two mounts, written from POSIX and `docs/guides/mount.md`.
//!
//! # Invariants
//! - It predicts only what is promised however much or little time passes between two steps.
//! - A step without a prediction changes nothing. So any part of a script can be run.

mod inode;
mod names;

use std::collections::BTreeMap;

use gossamer_client::Bytes;
use gossamer_mount::stand_in::Sharing;
use rustix::fs::FileType;
use rustix::io::Errno;

use self::inode::{Inode, Part};
use self::names::{Entry, Names};
use crate::step::{Answer, Attributes, Call, Fd, IfExists, Path, Position, Side, Span, Step};

pub(crate) struct Model {
    names: Names,
    inodes: Vec<Inode>,
    open_files: BTreeMap<(Side, Fd), OpenFile>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct InodeId(usize);

#[derive(Clone, Copy)]
struct OpenFile {
    inode: InodeId,
    lock: Option<Sharing>,
}

/// Why a step has no [`Answer`].
enum Stop {
    Fails(Errno),
    /// Its answer is left open, or Linux gives that without asking the mount, as for a closed descriptor or a path through a file.
    Unpromised,
}

impl From<Errno> for Stop {
    fn from(errno: Errno) -> Stop {
        Stop::Fails(errno)
    }
}

fn require(is_promised: bool) -> Result<(), Stop> {
    if is_promised { Ok(()) } else { Err(Stop::Unpromised) }
}

impl Model {
    pub(crate) fn new() -> Model {
        let root = Inode::new(FileType::Directory, 0o755, Vec::new());
        Model { names: Names::new(InodeId(0)), inodes: vec![root], open_files: BTreeMap::new() }
    }

    pub(crate) fn has_name(&self, path: &str) -> bool {
        self.names.find(path).is_ok()
    }

    pub(crate) fn has_folder_for(&self, path: &str) -> bool {
        self.names.look_up(path).is_ok()
    }

    pub(crate) fn list_open_files(&self) -> Vec<(Side, Fd)> {
        self.open_files.keys().copied().collect()
    }

    /// Takes a step, if its answer is promised.
    pub(crate) fn predict(&mut self, step: Step) -> Option<Result<Answer, Errno>> {
        match self.take_step(step) {
            Ok(answer) => Some(Ok(answer)),
            Err(Stop::Fails(errno)) => Some(Err(errno)),
            Err(Stop::Unpromised) => None,
        }
    }

    fn take_step(&mut self, (side, call): Step) -> Result<Answer, Stop> {
        match call {
            Call::Read(fd, offset) => return self.read(side, fd, offset),
            Call::Inspect(path) => return self.inspect(side, path),
            Call::Open(fd, path, if_exists) => self.open(side, fd, path, if_exists)?,
            Call::Write(fd, position, data) => self.find_intact(side, fd)?.write(side, position, data)?,
            Call::WriteAndSync(fd, position, data) => {
                let file = self.find_intact(side, fd)?;
                if file.is_lost_to(side) {
                    file.view(side).has_failed = true;
                    return Err(Errno::STALE.into());
                }
                file.write(side, position, data)?;
                file.store(side);
            }
            Call::CopyRange(source, target, span) => self.copy(side, source, target, span)?,
            Call::Truncate(fd, size) => self.find_open(side, fd)?.truncate(side, size)?,
            Call::Fsync(fd) => self.find_intact(side, fd)?.store(side),
            Call::Flock(fd, sharing) => self.lock(side, fd, sharing)?,
            Call::Close(fd) => {
                let stored = self.find_intact(side, fd).map(|file| file.store(side));
                self.open_files.remove(&(side, fd));
                stored?;
            }
            Call::MakeFolder(path) => self.make(path, Inode::new(FileType::Directory, 0o755, Vec::new()))?,
            Call::MakeLink(path, target) => {
                self.make(path, Inode::new(FileType::Symlink, 0o777, target.to_bytes().into()))?;
            }
            Call::MakeHardLink(from, to) => {
                let linked = self.names.find(from)?;
                require(!linked.kind.is_dir())?;
                self.names.add(to, linked)?;
                self.inodes[linked.inode.0].store(side);
            }
            Call::Rename(from, to) => self.rename(side, from, to)?,
            Call::Remove(path) => {
                let removed = self.names.find(path)?.inode;
                self.inodes[removed.0].require_all_settled(side)?;
                self.names.remove(path)?;
                self.note_lost_name(side, removed);
            }
            Call::ChangeMode(path, permissions) => {
                self.change_attributes(side, path)?.permissions = permissions
            }
            Call::ChangeXattr(path, name, Some(value)) => {
                self.change_attributes(side, path)?.xattrs.insert(name.to_owned(), value.to_bytes());
            }
            Call::ChangeXattr(path, name, None) => {
                self.change_attributes(side, path)?.xattrs.remove(name).ok_or(Errno::NODATA)?;
            }
            Call::Pause => self.inodes.iter_mut().for_each(|inode| {
                inode.store(side);
                inode.view(side).may_lag = false;
            }),
        }
        Ok(Answer::default())
    }

    fn find_open(&mut self, side: Side, fd: Fd) -> Result<&mut Inode, Stop> {
        let open = self.open_files.get(&(side, fd)).ok_or(Stop::Unpromised)?;
        Ok(&mut self.inodes[open.inode.0])
    }

    /// After an error, every `write`, `fsync` and `close` of an open file fails.
    fn find_intact(&mut self, side: Side, fd: Fd) -> Result<&mut Inode, Stop> {
        let file = self.find_open(side, fd)?;
        if file.view(side).has_failed { Err(Errno::STALE.into()) } else { Ok(file) }
    }

    fn make(&mut self, path: Path, inode: Inode) -> Result<(), Stop> {
        self.names.add(path, Entry { inode: InodeId(self.inodes.len()), kind: inode.attributes.kind })?;
        self.inodes.push(inode);
        Ok(())
    }

    fn open(&mut self, side: Side, fd: Fd, path: Path, if_exists: IfExists) -> Result<(), Stop> {
        require(!self.open_files.contains_key(&(side, fd)))?;
        match self.names.look_up(path)? {
            Some(found) if if_exists != IfExists::Fail => {
                require(found.kind.is_file())?;
                if if_exists == IfExists::Empty {
                    self.inodes[found.inode.0].truncate(side, 0)?;
                }
            }
            _ => self.make(path, Inode::new(FileType::RegularFile, 0o644, Vec::new()))?,
        }
        let inode = self.names.find(path)?.inode;
        self.inodes[inode.0].view(side).may_lag = false;
        self.open_files.insert((side, fd), OpenFile { inode, lock: None });
        Ok(())
    }

    fn read(&mut self, side: Side, fd: Fd, offset: usize) -> Result<Answer, Stop> {
        let file = self.find_open(side, fd)?;
        require(!file.is_lost_to(side) && !file.view(side).may_lag)?;
        file.require_settled(side, &Part::CONTENT)?;
        let content = Bytes::copy_from_slice(file.content.get(offset..).unwrap_or_default());
        Ok(Answer { content, ..Answer::default() })
    }

    /// Linux refuses ranges that overlap in one file, and answers a copy of nothing by itself.
    fn copy(&mut self, side: Side, source: Fd, target: Fd, span: Span) -> Result<(), Stop> {
        let mut copied = self.read(side, source, span.from)?.content;
        copied.truncate(span.length);
        require(!copied.is_empty())?;
        let inodes = [source, target].map(|fd| self.open_files.get(&(side, fd)).map(|open| open.inode));
        require(inodes[0] != inodes[1] || span.from.abs_diff(span.to) >= copied.len())?;
        self.find_intact(side, target)?.write_bytes(side, Position::At(span.to), &copied)
    }

    fn inspect(&mut self, side: Side, path: Path) -> Result<Answer, Stop> {
        let found = self.names.find(path)?;
        let inode = &mut self.inodes[found.inode.0];
        inode.require_all_settled(side)?;
        inode.view(side).may_lag = false;
        Ok(Answer {
            attributes: Some(inode.attributes.clone()),
            names: self.names.list(path),
            content: inode.content.clone().into(),
            links: (!found.kind.is_dir()).then(|| self.names.count(found.inode)),
        })
    }

    fn rename(&mut self, side: Side, from: Path, to: Path) -> Result<(), Stop> {
        // Linux walks to both folders before it looks into one.
        self.names.look_up(from)?;
        let replaced = self.names.look_up(to)?;
        let moved = self.names.find(from)?;
        if from != to && replaced.is_some_and(|replaced| replaced.inode == moved.inode) {
            return Ok(());
        }
        if let Some(replaced) = replaced {
            self.inodes[replaced.inode.0].require_all_settled(side)?;
        }
        self.names.rename(from, to)?;
        self.inodes[moved.inode.0].store(side);
        if let Some(replaced) = replaced {
            self.note_lost_name(side, replaced.inode);
        }
        Ok(())
    }

    fn note_lost_name(&mut self, side: Side, inode: InodeId) {
        if self.names.count(inode) == 0 {
            self.inodes[inode.0].removed_by = Some(side);
        }
    }

    /// The change is stored at once, unless this mount has the file open.
    fn change_attributes(&mut self, side: Side, path: Path) -> Result<&mut Attributes, Stop> {
        let found = self.names.find(path)?;
        require(!found.kind.is_symlink())?;
        let inode = &mut self.inodes[found.inode.0];
        inode.begin_change(side, Part::Attributes)?;
        if !self.open_files.iter().any(|((by, _), open)| *by == side && open.inode == found.inode) {
            inode.store(side);
        }
        Ok(&mut inode.attributes)
    }

    fn lock(&mut self, side: Side, fd: Fd, sharing: Option<Sharing>) -> Result<(), Stop> {
        require(!self.find_open(side, fd)?.is_lost_to(side))?;
        self.hand_over_unlocked_files(side.other());
        let inode = self.open_files[&(side, fd)].inode;
        let is_first = self.list_locks(inode).next().is_none();
        // As on Linux, the former lock is lost even if the new one is refused.
        self.open_files.insert((side, fd), OpenFile { inode, lock: None });
        let Some(sharing) = sharing else { return Ok(()) };
        // Only one mount at a time has locks on a file, even shared ones.
        if self
            .list_locks(inode)
            .any(|(by, held)| by != side || [held, sharing].contains(&Sharing::Exclusive))
        {
            return Err(Errno::AGAIN.into());
        }
        self.open_files.insert((side, fd), OpenFile { inode, lock: Some(sharing) });
        let file = &mut self.inodes[inode.0];
        file.locked_by = Some(side);
        file.view(side).may_lag &= !is_first;
        Ok(())
    }

    /// What a mount has written under a lock is stored before the other one can have the lock.
    fn hand_over_unlocked_files(&mut self, side: Side) {
        for id in (0..self.inodes.len()).map(InodeId) {
            if self.inodes[id.0].locked_by == Some(side) && self.list_locks(id).next().is_none() {
                self.inodes[id.0].locked_by = None;
                self.inodes[id.0].store(side);
            }
        }
    }

    fn list_locks(&self, inode: InodeId) -> impl Iterator<Item = (Side, Sharing)> {
        let open_files = self.open_files.iter().filter(move |(_, open)| open.inode == inode);
        open_files.filter_map(|((side, _), open)| Some((*side, open.lock?)))
    }
}
