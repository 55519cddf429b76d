//! Translates the kernel's requests into operations on the disk.

use std::collections::HashMap;
use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::SystemTime;

use fuser::{FileAttr, FileType, INodeNo};
use gossamer_world::files::{Mode, Space};
use gossamer_world::memory::Memory;
use gossamer_world::{File, Files};

use super::faults::{Access, Faults};
use super::inodes::{Inodes, Node};

/// The block size that the disk reports, bytes.
pub(super) const BLOCK_BYTES: u64 = 4096;

pub(super) struct Adapter {
    memory: Memory,
    pub(super) faults: Faults,
    inodes: Mutex<Inodes>,
    opened: RwLock<HashMap<u64, Arc<OpenHandle>>>,
    handles: AtomicU64,
}

/// A file or directory that a process has open.
pub(super) enum OpenHandle {
    /// An open file, with its path at the time of opening.
    File(Arc<dyn File>, PathBuf),
    /// The entries of a directory at the time of opening.
    Dir(Vec<(String, FileType)>),
}

/// A sync that was requested, and the path that it is for.
pub(super) struct PendingSync<S> {
    pub(super) path: PathBuf,
    pub(super) sync: S,
}

impl Adapter {
    pub(super) fn new(memory: Memory) -> Self {
        let (faults, inodes, opened, handles) = Default::default();
        Adapter { memory, faults, inodes, opened, handles }
    }

    /// Forgets all inodes and handles: after a power loss, those that the kernel still holds are invalid.
    pub(super) fn forget_all(&self) {
        self.inodes().clear();
        self.opened_mut().clear();
    }

    pub(super) fn forget(&self, number: INodeNo, lookups: u64) {
        self.inodes().forget(number.0, lookups);
    }

    pub(super) fn lookup(&self, dir: INodeNo, name: &OsStr) -> io::Result<FileAttr> {
        let (mut inodes, name) = (self.inodes(), text(name)?);
        let path = inodes.path(dir.0)?.join(name);
        let node = self.node(&path)?;
        let number = inodes.enter(dir.0, name, || node.clone());
        attributes(number, &inodes.node(number)?)
    }

    pub(super) fn attributes(&self, number: INodeNo) -> io::Result<FileAttr> {
        let node = self.inodes().node(number.0)?;
        if let Node::Dir = node {
            self.memory.space(Path::new("/"))?;
        }
        attributes(number.0, &node)
    }

    pub(super) fn set_len(&self, number: INodeNo, length: u64) -> io::Result<()> {
        match self.inodes().node(number.0)? {
            Node::File(file) => file.set_len(length),
            Node::Dir => Err(ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn create(&self, dir: INodeNo, name: &OsStr) -> io::Result<(FileAttr, u64)> {
        let path = self.inodes().path(dir.0)?.join(text(name)?);
        self.memory.open(&path, Mode::CreateOrWrite)?;
        let attributes = self.lookup(dir, name)?;
        let handle = self.open(attributes.ino);
        if handle.is_err() {
            self.forget(attributes.ino, 1);
        }
        Ok((attributes, handle?))
    }

    pub(super) fn open(&self, number: INodeNo) -> io::Result<u64> {
        let inodes = self.inodes();
        match inodes.node(number.0)? {
            Node::File(file) => {
                Ok(self.add_handle(OpenHandle::File(file, inodes.path(number.0).unwrap_or_default())))
            }
            Node::Dir => Err(ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn open_dir(&self, number: INodeNo) -> io::Result<u64> {
        let path = self.inodes().path(number.0)?;
        let kind = |name: String| match self.node(&path.join(&name)) {
            Ok(Node::Dir) => Some(Ok((name, FileType::Directory))),
            Ok(Node::File(_)) => Some(Ok((name, FileType::RegularFile))),
            // Removed or renamed since the names were listed.
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => Some(Err(error)),
        };
        let entries: io::Result<_> = self.memory.list(&path)?.into_iter().filter_map(kind).collect();
        Ok(self.add_handle(OpenHandle::Dir(entries?)))
    }

    pub(super) fn close(&self, handle: u64) {
        self.opened_mut().remove(&handle);
    }

    pub(super) fn opened(&self, handle: u64) -> io::Result<Arc<OpenHandle>> {
        let opened: RwLockReadGuard<'_, _> = self.opened.read().unwrap_or_else(PoisonError::into_inner);
        opened.get(&handle).cloned().ok_or_else(|| io::Error::from_raw_os_error(libc::ESTALE))
    }

    pub(super) fn file(&self, handle: u64) -> io::Result<Arc<dyn File>> {
        match &*self.opened(handle)? {
            OpenHandle::File(file, _) => Ok(file.clone()),
            OpenHandle::Dir(_) => Err(ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn read(&self, handle: u64, offset: u64, size: u32) -> io::Result<Vec<u8>> {
        let file = self.file_for(handle, Access::Read)?;
        let mut bytes = vec![0; size as usize];
        let length = file.read_at(&mut bytes, offset)?;
        bytes.truncate(length);
        Ok(bytes)
    }

    pub(super) fn write(&self, handle: u64, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.file_for(handle, Access::Write)?.write_all_at(bytes, offset)
    }

    pub(super) fn make_dir(&self, dir: INodeNo, name: &OsStr) -> io::Result<FileAttr> {
        let path = self.inodes().path(dir.0)?.join(text(name)?);
        if self.memory.exists(&path)? {
            return Err(ErrorKind::AlreadyExists.into());
        }
        self.memory.create_dir_all(&path)?;
        self.lookup(dir, name)
    }

    pub(super) fn unlink(&self, dir: INodeNo, name: &OsStr) -> io::Result<()> {
        let (mut inodes, name) = (self.inodes(), text(name)?);
        self.memory.remove(&inodes.path(dir.0)?.join(name))?;
        inodes.remove(dir.0, name);
        Ok(())
    }

    pub(super) fn remove_dir(&self, dir: INodeNo, name: &OsStr) -> io::Result<()> {
        let (mut inodes, name) = (self.inodes(), text(name)?);
        let path = inodes.path(dir.0)?.join(name);
        self.check_empty(&path)?;
        self.memory.remove_dir_all(&path)?;
        inodes.remove(dir.0, name);
        Ok(())
    }

    /// Renames; replaces an existing target unless that is a directory that is not empty.
    pub(super) fn rename(
        &self,
        from: (INodeNo, &OsStr),
        to: (INodeNo, &OsStr),
        replaces: bool,
    ) -> io::Result<()> {
        let (mut inodes, from, to) = (self.inodes(), (from.0.0, text(from.1)?), (to.0.0, text(to.1)?));
        let source = inodes.path(from.0)?.join(from.1);
        let target = inodes.path(to.0)?.join(to.1);
        if self.memory.exists(&target)? {
            if !replaces {
                return Err(ErrorKind::AlreadyExists.into());
            }
            if let Node::Dir = self.node(&target)? {
                self.check_empty(&target)?;
            }
        }
        self.memory.rename(&source, &target)?;
        if from != to {
            inodes.rename(from, to);
        }
        Ok(())
    }

    pub(super) fn file_sync(
        &self,
        handle: u64,
    ) -> io::Result<PendingSync<impl FnOnce() -> io::Result<()> + use<>>> {
        match &*self.opened(handle)? {
            OpenHandle::File(file, path) => {
                let (path, file) = (path.clone(), file.clone());
                Ok(PendingSync { path, sync: move || file.sync_data() })
            }
            OpenHandle::Dir(_) => Err(ErrorKind::IsADirectory.into()),
        }
    }

    pub(super) fn dir_sync(
        &self,
        number: INodeNo,
    ) -> io::Result<PendingSync<impl FnOnce() -> io::Result<()> + use<>>> {
        let (path, memory) = (self.inodes().path(number.0)?, self.memory.clone());
        Ok(PendingSync { path: path.clone(), sync: move || memory.sync_dir(&path) })
    }

    pub(super) fn fail_next_sync(&self) {
        self.memory.fail_sync(1);
    }

    pub(super) fn is_sync_to_fail(&self) -> bool {
        self.memory.is_sync_to_fail()
    }

    pub(super) fn space(&self) -> io::Result<Space> {
        self.memory.space(Path::new("/"))
    }

    fn node(&self, path: &Path) -> io::Result<Node> {
        match self.memory.open(path, Mode::Write) {
            Ok(file) => Ok(Node::File(file)),
            Err(error) if error.kind() == ErrorKind::IsADirectory => Ok(Node::Dir),
            Err(error) => Err(error),
        }
    }

    fn check_empty(&self, dir: &Path) -> io::Result<()> {
        if self.memory.list(dir)?.is_empty() { Ok(()) } else { Err(ErrorKind::DirectoryNotEmpty.into()) }
    }

    /// Returns the open file of a handle, or an error if this access is to fail.
    fn file_for(&self, handle: u64, access: Access) -> io::Result<Arc<dyn File>> {
        match &*self.opened(handle)? {
            OpenHandle::File(_, path) if self.faults.should_fail(access, path) => {
                Err(io::Error::other("injected"))
            }
            OpenHandle::File(file, _) => Ok(file.clone()),
            OpenHandle::Dir(_) => Err(ErrorKind::IsADirectory.into()),
        }
    }

    fn add_handle(&self, opened: OpenHandle) -> u64 {
        let handle = self.handles.fetch_add(1, Ordering::Relaxed);
        self.opened_mut().insert(handle, Arc::new(opened));
        handle
    }

    fn inodes(&self) -> MutexGuard<'_, Inodes> {
        self.inodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn opened_mut(&self) -> RwLockWriteGuard<'_, HashMap<u64, Arc<OpenHandle>>> {
        self.opened.write().unwrap_or_else(PoisonError::into_inner)
    }
}

fn text(name: &OsStr) -> io::Result<&str> {
    name.to_str().ok_or_else(|| ErrorKind::InvalidFilename.into())
}

/// Owners, permissions and times are not stored: no program under test needs them.
fn attributes(number: u64, node: &Node) -> io::Result<FileAttr> {
    let (kind, perm, size) = match node {
        Node::Dir => (FileType::Directory, 0o755, 0),
        Node::File(file) => (FileType::RegularFile, 0o644, file.len()?),
    };
    let time = SystemTime::UNIX_EPOCH;
    Ok(FileAttr {
        ino: INodeNo(number),
        size,
        blocks: size.div_ceil(512),
        atime: time,
        mtime: time,
        ctime: time,
        crtime: time,
        kind,
        perm,
        nlink: 1,
        uid: 0,
        gid: 0,
        rdev: 0,
        blksize: BLOCK_BYTES as u32,
        flags: 0,
    })
}
