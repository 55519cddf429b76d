//! The FUSE layer: receives the kernel's requests and answers them.

use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use fuser::{
    Errno, FallocateFlags, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, LockOwner,
    Mode, OpenFlags, Owner, RenameFlags, ReplyAttr, ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty,
    ReplyEntry, ReplyOpen, ReplyStatfs, ReplyWrite, Request, SecurityContext, SetAttr, WriteFlags,
};

use super::adapter::{Adapter, BLOCK_BYTES, OpenHandle, PendingSync};
use super::faults::Access;

/// The kernel may not cache attributes or names at all.
const CACHE_TTL: Duration = Duration::ZERO;
/// File contents are not cached, and writes to the same file run in parallel.
const UNCACHED: FopenFlags = FopenFlags::FOPEN_DIRECT_IO.union(FopenFlags::FOPEN_PARALLEL_DIRECT_WRITES);
/// A placeholder inode number for directory listings, where the number has no meaning.
const PLACEHOLDER_INODE: INodeNo = INodeNo(u32::MAX as u64);

pub(super) struct Fuse(pub(super) Arc<Adapter>);

impl Fuse {
    /// Answers a sync after its delay, without blocking other requests.
    fn sync(
        &self,
        what: io::Result<PendingSync<impl FnOnce() -> io::Result<()> + Send + 'static>>,
        reply: ReplyEmpty,
    ) {
        let PendingSync { path, sync } = match what {
            Ok(what) => what,
            Err(error) => return reply.error(errno(&error)),
        };
        self.0.faults.pass();
        let (adapter, delay) = (self.0.clone(), self.0.faults.delay());
        let answer = move || {
            if adapter.faults.should_fail(Access::Sync, &path) {
                adapter.fail_next_sync();
            }
            let due = adapter.is_sync_to_fail();
            let synced = sync();
            // A sync that failed for another reason (such as a power loss) does not count.
            if synced.is_err() && due && !adapter.is_sync_to_fail() {
                adapter.faults.sync_failed(path);
            }
            reply_with(reply, synced);
        };
        if delay.is_zero() {
            return answer();
        }
        std::thread::spawn(move || {
            std::thread::sleep(delay);
            answer();
        });
    }
}

impl Filesystem for Fuse {
    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        match self.0.lookup(parent, name) {
            Ok(attributes) => reply.entry(&CACHE_TTL, &attributes, Generation(0)),
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn forget(&self, _: &Request, ino: INodeNo, nlookup: u64) {
        self.0.forget(ino, nlookup);
    }

    fn getattr(&self, _: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        match self.0.attributes(ino) {
            Ok(attributes) => reply.attr(&CACHE_TTL, &attributes),
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn setattr(
        &self,
        _: &Request,
        ino: INodeNo,
        changes: SetAttr,
        _fh: Option<FileHandle>,
        _kill_suid_gid: bool,
        reply: ReplyAttr,
    ) {
        let set = changes.size.map_or(Ok(()), |size| self.0.set_len(ino, size));
        match set.and_then(|()| self.0.attributes(ino)) {
            Ok(attributes) => reply.attr(&CACHE_TTL, &attributes),
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn mkdir(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        _mode: Mode,
        _umask: Mode,
        _: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        match self.0.make_dir(parent, name) {
            Ok(attributes) => reply.entry(&CACHE_TTL, &attributes, Generation(0)),
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        reply_with(reply, self.0.unlink(parent, name));
    }

    fn rmdir(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        reply_with(reply, self.0.remove_dir(parent, name));
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        newparent: INodeNo,
        newname: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        if flags.intersects(!RenameFlags::RENAME_NOREPLACE) {
            return reply.error(Errno::EINVAL);
        }
        let replaces = !flags.contains(RenameFlags::RENAME_NOREPLACE);
        reply_with(reply, self.0.rename((parent, name), (newparent, newname), replaces));
    }

    fn open(&self, _: &Request, ino: INodeNo, _: OpenFlags, _kill_suid_gid: bool, reply: ReplyOpen) {
        match self.0.open(ino) {
            Ok(handle) => reply.opened(FileHandle(handle), UNCACHED),
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn create(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        _mode: Mode,
        _umask: Mode,
        _flags: OpenFlags,
        _kill_suid_gid: bool,
        _: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        match self.0.create(parent, name) {
            Ok((attributes, handle)) => {
                reply.created(&CACHE_TTL, &attributes, Generation(0), FileHandle(handle), UNCACHED);
            }
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn read(
        &self,
        _: &Request,
        _ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        match self.0.read(fh.0, offset, size) {
            Ok(bytes) => reply.data(&bytes),
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn write(
        &self,
        _: &Request,
        _ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        data: &[u8],
        _: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        self.0.faults.pass();
        match self.0.write(fh.0, offset, data) {
            Ok(()) => reply.written(data.len() as u32),
            Err(error) => reply.error(errno(&error)),
        }
    }

    /// The kernel calls this on every close. There is nothing to flush: writes are never buffered.
    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        reply.ok();
    }

    fn release(
        &self,
        _: &Request,
        _ino: INodeNo,
        fh: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _flush: bool,
        reply: ReplyEmpty,
    ) {
        self.0.close(fh.0);
        reply.ok();
    }

    fn fsync(&self, _: &Request, _ino: INodeNo, fh: FileHandle, _datasync: bool, reply: ReplyEmpty) {
        self.sync(self.0.file_sync(fh.0), reply);
    }

    fn fallocate(
        &self,
        _: &Request,
        _ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
        reply: ReplyEmpty,
    ) {
        if !mode.is_empty() {
            return reply.error(Errno::EOPNOTSUPP);
        }
        reply_with(reply, self.0.file(fh.0).and_then(|file| file.allocate(offset + length)));
    }

    fn opendir(&self, _: &Request, ino: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        match self.0.open_dir(ino) {
            Ok(handle) => reply.opened(FileHandle(handle), FopenFlags::empty()),
            Err(error) => reply.error(errno(&error)),
        }
    }

    fn readdir(&self, _: &Request, ino: INodeNo, fh: FileHandle, offset: u64, mut reply: ReplyDirectory) {
        let opened = match self.0.opened(fh.0) {
            Ok(opened) => opened,
            Err(error) => return reply.error(errno(&error)),
        };
        let OpenHandle::Dir(entries) = &*opened else { return reply.error(Errno::ENOTDIR) };
        let dots = [(ino, FileType::Directory, "."), (PLACEHOLDER_INODE, FileType::Directory, "..")];
        let entries = entries.iter().map(|(name, kind)| (PLACEHOLDER_INODE, *kind, name.as_str()));
        for (position, (number, kind, name)) in
            (1..).zip(dots.into_iter().chain(entries)).skip(offset as usize)
        {
            if reply.add(number, position, kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn releasedir(&self, _: &Request, _: INodeNo, fh: FileHandle, _: OpenFlags, reply: ReplyEmpty) {
        self.0.close(fh.0);
        reply.ok();
    }

    fn fsyncdir(&self, _: &Request, ino: INodeNo, _: FileHandle, _datasync: bool, reply: ReplyEmpty) {
        self.sync(self.0.dir_sync(ino), reply);
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        match self.0.space() {
            Ok(space) => {
                let free = space.free / BLOCK_BYTES;
                reply.statfs(
                    space.total / BLOCK_BYTES,
                    free,
                    free,
                    0,
                    0,
                    BLOCK_BYTES as u32,
                    255,
                    BLOCK_BYTES as u32,
                );
            }
            Err(error) => reply.error(errno(&error)),
        }
    }
}

fn reply_with(reply: ReplyEmpty, result: io::Result<()>) {
    match result {
        Ok(()) => reply.ok(),
        Err(error) => reply.error(errno(&error)),
    }
}

/// The Linux error number; an error without one becomes EIO.
fn errno(error: &io::Error) -> Errno {
    if let Some(code) = error.raw_os_error() {
        return Errno::from_i32(code);
    }
    match error.kind() {
        ErrorKind::NotFound => Errno::ENOENT,
        ErrorKind::AlreadyExists => Errno::EEXIST,
        ErrorKind::IsADirectory => Errno::EISDIR,
        ErrorKind::NotADirectory => Errno::ENOTDIR,
        ErrorKind::DirectoryNotEmpty => Errno::ENOTEMPTY,
        ErrorKind::StorageFull => Errno::ENOSPC,
        ErrorKind::InvalidFilename => Errno::EINVAL,
        _ => Errno::EIO,
    }
}
