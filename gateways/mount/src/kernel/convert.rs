//! Converts between the types of fuser and ours.

use std::ffi::OsStr;
use std::time::SystemTime;

use fuser::asynchronous::{AttrResponse, EntryResponse, LockResponse, Result, SetAttr, StatfsResponse};
use fuser::{Errno, FileAttr, Generation, INodeNo, LockType, Mode, OpenAccMode, OpenFlags, TimeOrNow};
use gossamer_client::Bytes;
use gossamer_client::mount::Space;
use rustix::fs::{FileType, OFlags, XattrFlags};

use crate::Owner;
use crate::content::attributes::{Attributes, Update, XattrUpdate};
use crate::content::draft::PERMISSION_BITS;
use crate::content::open::Purpose;
use crate::locks::{Lock, Sharing};
use crate::names::change::{Name, New};
use crate::names::find::CACHE_TIME;
use crate::names::path::PART_BYTES;
use crate::node::{NodeId, now, time_of};

/// The units of `stat` and `statfs`.
const SECTOR_BYTES: u64 = 512;
const BLOCK_BYTES: u32 = 4096;
/// Programs size their buffers by this.
const PREFERRED_IO_BYTES: u32 = 128 << 10;

pub(super) fn errno(errno: rustix::io::Errno) -> Errno {
    Errno::from_i32(errno.raw_os_error())
}

pub(super) fn name(parent: INodeNo, part: &OsStr) -> Result<Name> {
    Ok(Name { parent: NodeId(parent.0), part: part.to_str().ok_or(Errno::EINVAL)?.to_owned() })
}

pub(super) fn new(kind: FileType, mode: Mode, owner: fuser::Owner) -> New {
    New {
        kind,
        permissions: mode.bits().into(),
        owner: Owner { uid: owner.uid, gid: owner.gid },
        content: Bytes::new(),
    }
}

/// The types that `mknod` can make.
pub(super) fn special(kind: fuser::FileType) -> Result<FileType> {
    match kind {
        fuser::FileType::RegularFile => Ok(FileType::RegularFile),
        fuser::FileType::NamedPipe => Ok(FileType::Fifo),
        fuser::FileType::Socket => Ok(FileType::Socket),
        _ => Err(Errno::EPERM),
    }
}

pub(super) fn kind(mode: u32) -> fuser::FileType {
    match FileType::from_raw_mode(mode) {
        FileType::Directory => fuser::FileType::Directory,
        FileType::Symlink => fuser::FileType::Symlink,
        FileType::Fifo => fuser::FileType::NamedPipe,
        FileType::Socket => fuser::FileType::Socket,
        _ => fuser::FileType::RegularFile,
    }
}

pub(super) fn has(flags: OpenFlags, flag: OFlags) -> bool {
    OFlags::from_bits_retain(flags.0.cast_unsigned()).contains(flag)
}

pub(super) fn purpose(flags: OpenFlags) -> Purpose {
    if flags.acc_mode() == OpenAccMode::O_RDONLY { Purpose::Read } else { Purpose::Write }
}

pub(super) fn update(changes: SetAttr) -> Update {
    let SetAttr { size, mode, uid, gid, mtime, .. } = changes;
    let modified =
        mtime.map(|time| if let TimeOrNow::SpecificTime(time) = time { time_of(time) } else { now() });
    Update { size, permissions: mode.map(|mode| mode.bits().into()), uid, gid, modified, ..Update::default() }
}

/// Only attributes of users are stored. The kernel asks for another one before every write.
pub(super) fn xattr_name(name: &OsStr) -> Result<&str> {
    name.to_str().filter(|name| name.starts_with("user.")).ok_or(Errno::EOPNOTSUPP)
}

pub(super) fn xattr_update(name: &OsStr, value: Option<&[u8]>, flags: fuser::XattrFlags) -> Result<Update> {
    let flags = XattrFlags::from_bits_retain(flags.bits().cast_unsigned());
    let xattr =
        XattrUpdate { name: xattr_name(name)?.to_owned(), value: value.map(Bytes::copy_from_slice), flags };
    Ok(Update { xattr: Some(xattr), ..Update::default() })
}

pub(super) fn entry(attributes: Attributes) -> EntryResponse {
    EntryResponse::new(CACHE_TIME, CACHE_TIME, file_attr(attributes), Generation(0))
}

pub(super) fn attr(attributes: Attributes) -> AttrResponse {
    AttrResponse::new(CACHE_TIME, file_attr(attributes))
}

fn file_attr(attributes: Attributes) -> FileAttr {
    let Attributes { id, size, mode, links, owner, modified, changed } = attributes;
    let [mtime, ctime] = [modified, changed].map(|time| time.system_time().unwrap_or(SystemTime::UNIX_EPOCH));
    FileAttr {
        ino: INodeNo(id.0),
        size,
        blocks: size.div_ceil(SECTOR_BYTES),
        atime: mtime,
        mtime,
        ctime,
        crtime: mtime,
        kind: kind(mode),
        perm: (mode & PERMISSION_BITS) as u16,
        nlink: links,
        uid: owner.uid,
        gid: owner.gid,
        rdev: 0,
        blksize: PREFERRED_IO_BYTES,
        flags: 0,
    }
}

pub(super) fn statfs(space: &Space) -> StatfsResponse {
    let [total, free] = [space.total_bytes, space.free_bytes].map(|bytes| bytes / u64::from(BLOCK_BYTES));
    let mut answer = StatfsResponse::default();
    (answer.blocks, answer.bfree, answer.bavail) = (total, free, free);
    (answer.files, answer.ffree) = (space.files + free, free);
    (answer.bsize, answer.frsize, answer.namelen) = (BLOCK_BYTES, BLOCK_BYTES, PART_BYTES as u32);
    answer
}

/// `None` unlocks.
pub(super) fn sharing(kind: LockType) -> Option<Sharing> {
    match kind {
        LockType::Read => Some(Sharing::Shared),
        LockType::Write => Some(Sharing::Exclusive),
        LockType::Unlock => None,
    }
}

pub(super) fn lock(lock: Lock) -> LockResponse {
    let kind = if lock.sharing == Sharing::Shared { LockType::Read } else { LockType::Write };
    LockResponse::new(lock.range.start, lock.range.end - 1, kind, lock.pid)
}
