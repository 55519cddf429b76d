//! Answers the kernel's requests, each in a task of its own. The kernel has checked modes and owners.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fuser::asynchronous::{
    AsyncFilesystem, AttrResponse, DirEntList, DirEntListBuilder, DirEntPlusList, DirEntPlusListBuilder,
    EntryResponse, LockResponse, OpenResponse, ReadResponse, RequestContext as Context, Result, SetAttr,
    StatfsResponse, WriteData,
};
use fuser::{
    CopyFileRangeFlags, Errno, FallocateFlags, FileHandle, Forget, INodeNo, KernelConfig, LockOwner,
    LockType, Mode, OpenFlags, Owner, RenameFlags, SecurityContext, WriteFlags, XattrFlags,
};
use gossamer_client::Bytes;
use gossamer_client::mount::Replace;
use rustix::fs::{FileType, OFlags};

use super::convert::{self, attr, entry, errno, has, name, new, purpose};
use super::listing::Page;
use super::{capabilities, handles, xattrs};
use crate::content::attributes::Update;
use crate::content::copy::{Cursor, copy_range};
use crate::content::open::HandleId;
use crate::content::room::SpaceMonitor;
use crate::content::write::Position;
use crate::content::xattrs::XattrReader;
use crate::locks::LockOwner::{Fcntl, Flock};
use crate::locks::{Lock, Question, WHOLE_FILE};
use crate::names::change::New;
use crate::names::hard_links::Linker;
use crate::names::intent;
use crate::node::NodeId;
use crate::state::FileSystem;

pub(super) struct Requests(pub(super) Arc<FileSystem>);

impl AsyncFilesystem for Requests {
    async fn init(&self, config: &mut KernelConfig) -> io::Result<()> {
        capabilities::negotiate(config)
    }

    async fn lookup(&self, cx: &Context, parent: INodeNo, part: &OsStr) -> Result<EntryResponse> {
        let name = name(cx, parent, part);
        let if_cached = intent::choose_freshness(&self.0, &name, cx.pid()).await;
        self.wait(cx, self.0.lookup(name.parent, &name.part, cx.pid(), if_cached))
            .await
            .map(|it| entry(cx, it))
    }

    async fn forget(&self, forgets: &[Forget]) {
        let mut state = self.0.state();
        forgets.iter().for_each(|forget| state.forget(NodeId(forget.ino().0), forget.nlookup()));
    }

    async fn getattr(&self, cx: &Context, ino: INodeNo, _: Option<FileHandle>) -> Result<AttrResponse> {
        self.wait(cx, self.0.stat(NodeId(ino.0))).await.map(attr)
    }

    async fn setattr(
        &self,
        cx: &Context,
        ino: INodeNo,
        changes: SetAttr,
        fh: Option<FileHandle>,
        _: bool,
    ) -> Result<AttrResponse> {
        let update = Update { handle: fh.map(|fh| HandleId(fh.0)), ..convert::update(changes) };
        self.wait(cx, self.0.update(NodeId(ino.0), update)).await.map(attr)
    }

    async fn readlink(&self, cx: &Context, ino: INodeNo) -> Result<PathBuf> {
        Ok(OsStr::from_bytes(&self.wait(cx, self.0.read_link(NodeId(ino.0))).await?).into())
    }

    async fn mknod(
        &self,
        cx: &Context,
        parent: INodeNo,
        part: &OsStr,
        kind: fuser::FileType,
        mode: Mode,
        _: Mode,
        rdev: u32,
        owner: Owner,
        _: &[SecurityContext<'_>],
    ) -> Result<EntryResponse> {
        let new = convert::special(kind, mode, rdev, owner).ok_or(Errno::EINVAL)?;
        self.wait(cx, self.0.make(name(cx, parent, part), new)).await.map(|it| entry(cx, it))
    }

    async fn mkdir(
        &self,
        cx: &Context,
        parent: INodeNo,
        part: &OsStr,
        mode: Mode,
        _: Mode,
        owner: Owner,
        _: &[SecurityContext<'_>],
    ) -> Result<EntryResponse> {
        let new = new(FileType::Directory, mode, owner);
        self.wait(cx, self.0.make(name(cx, parent, part), new)).await.map(|it| entry(cx, it))
    }

    async fn symlink(
        &self,
        cx: &Context,
        parent: INodeNo,
        part: &OsStr,
        target: &Path,
        owner: Owner,
        _: &[SecurityContext<'_>],
    ) -> Result<EntryResponse> {
        let content = Bytes::copy_from_slice(target.as_os_str().as_bytes());
        let new = New { content, ..new(FileType::Symlink, Mode::from_bits_retain(0o777), owner) };
        self.wait(cx, self.0.make(name(cx, parent, part), new)).await.map(|it| entry(cx, it))
    }

    async fn create(
        &self,
        cx: &Context,
        parent: INodeNo,
        part: &OsStr,
        mode: Mode,
        _: Mode,
        flags: OpenFlags,
        _: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],
    ) -> Result<(EntryResponse, OpenResponse)> {
        let new = new(FileType::RegularFile, mode, owner);
        match self.wait(cx, self.0.create(name(cx, parent, part), new, purpose(flags), cx.pid())).await {
            Ok((made, handle)) => {
                let opened = handles::describe_new(&self.0, made.id, handle);
                Ok((entry(cx, made), opened))
            }
            // Another client was quicker. This makes the kernel start over, and check the mode of that file.
            Err(Errno::EEXIST) if !has(flags, OFlags::EXCL) => Err(Errno::ESTALE),
            Err(errno) => Err(errno),
        }
    }

    async fn link(&self, cx: &Context, ino: INodeNo, parent: INodeNo, part: &OsStr) -> Result<EntryResponse> {
        self.wait(cx, Linker(&self.0).link(NodeId(ino.0), name(cx, parent, part)))
            .await
            .map(|it| entry(cx, it))
    }

    async fn unlink(&self, cx: &Context, parent: INodeNo, part: &OsStr) -> Result<()> {
        self.wait(cx, self.0.remove(name(cx, parent, part), FileType::RegularFile)).await
    }

    async fn rmdir(&self, cx: &Context, parent: INodeNo, part: &OsStr) -> Result<()> {
        self.wait(cx, self.0.remove(name(cx, parent, part), FileType::Directory)).await
    }

    async fn rename(
        &self,
        cx: &Context,
        parent: INodeNo,
        part: &OsStr,
        new_parent: INodeNo,
        new_part: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
    ) -> Result<()> {
        let (from, to) = (name(cx, parent, part), name(cx, new_parent, new_part));
        let replace = match flags {
            RenameFlags::RENAME_NOREPLACE => Replace::Never,
            _ if flags.is_empty() => Replace::Allowed,
            _ => {
                return Err(self.refuse_name(
                    &from,
                    "a rename can neither exchange names nor leave a whiteout",
                    Errno::EINVAL,
                ));
            }
        };
        self.wait(cx, self.0.rename(from, to, replace)).await
    }

    async fn open(&self, cx: &Context, ino: INodeNo, flags: OpenFlags, _: bool) -> Result<OpenResponse> {
        let id = NodeId(ino.0);
        let handle = self.wait(cx, self.0.open(id, purpose(flags), cx.pid())).await?;
        Ok(handles::describe_existing(&self.0, id, handle))
    }

    async fn read(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
    ) -> Result<ReadResponse> {
        let range = offset..offset + u64::from(size);
        self.wait(cx, self.0.read(NodeId(ino.0), HandleId(fh.0), range)).await.map(ReadResponse::new)
    }

    async fn write(
        &self,
        cx: &Context,
        _: INodeNo,
        fh: FileHandle,
        offset: u64,
        data: WriteData,
        how: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
    ) -> Result<u32> {
        let length = data.len() as u32;
        let data = Bytes::from_owner(data);
        if how.contains(WriteFlags::FUSE_WRITE_CACHE) {
            return self.wait(cx, self.0.write_back(HandleId(fh.0), offset, data)).await.map(|()| length);
        }
        let position = if has(flags, OFlags::APPEND) { Position::End(offset) } else { Position::At(offset) };
        self.wait(cx, self.0.write(HandleId(fh.0), position, data)).await.map(|()| length)
    }

    async fn copy_file_range(
        &self,
        cx: &Context,
        _: INodeNo,
        source: FileHandle,
        source_offset: u64,
        _: INodeNo,
        target: FileHandle,
        target_offset: u64,
        length: u64,
        _: CopyFileRangeFlags,
    ) -> Result<u64> {
        let from = Cursor { handle: HandleId(source.0), offset: source_offset };
        let to = Cursor { handle: HandleId(target.0), offset: target_offset };
        self.wait(cx, copy_range(&self.0, from, to, length)).await
    }

    async fn fallocate(
        &self,
        cx: &Context,
        _: INodeNo,
        fh: FileHandle,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
    ) -> Result<()> {
        if !mode.is_empty() {
            return Err(Errno::EOPNOTSUPP);
        }
        self.wait(cx, self.0.extend(HandleId(fh.0), offset.saturating_add(length))).await
    }

    async fn fsync(&self, cx: &Context, ino: INodeNo, fh: FileHandle, _: bool) -> Result<()> {
        let synced = self.wait(cx, self.0.sync(HandleId(fh.0))).await;
        synced.inspect_err(|errno| handles::report_failed_sync(&self.0, cx, ino, *errno))
    }

    async fn flush(&self, cx: &Context, _: INodeNo, fh: FileHandle, owner: LockOwner) -> Result<()> {
        self.wait(cx, self.0.close(HandleId(fh.0), Fcntl(owner.0), cx.pid())).await
    }

    async fn release(
        &self,
        _: INodeNo,
        fh: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
    ) -> Result<()> {
        self.0.release(HandleId(fh.0)).map_err(errno)
    }

    async fn getlk(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        owner: LockOwner,
        start: u64,
        last: u64,
        kind: LockType,
    ) -> Result<Option<LockResponse>> {
        let (owner, range) = (Fcntl(owner.0), start..last + 1);
        let sharing = convert::sharing(kind).ok_or(Errno::EINVAL)?;
        let wanted = Lock { owner, handle: HandleId(fh.0), range, sharing, pid: 0 };
        let question = Question { id: NodeId(ino.0), wanted };
        Ok(self.wait(cx, question.find_conflict(&self.0)).await?.map(convert::lock))
    }

    async fn setlk(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        owner: LockOwner,
        start: u64,
        last: u64,
        kind: LockType,
        pid: u32,
        non_blocking: bool,
    ) -> Result<()> {
        let (id, owner, range) = (NodeId(ino.0), Fcntl(owner.0), start..last + 1);
        let Some(sharing) = convert::sharing(kind) else {
            self.0.unlock(id, owner, &range);
            return Ok(());
        };
        self.lock(cx, id, &Lock { owner, handle: HandleId(fh.0), range, sharing, pid }, non_blocking).await
    }

    async fn flock(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        owner: LockOwner,
        kind: LockType,
        pid: u32,
        non_blocking: bool,
    ) -> Result<()> {
        let (id, owner, range) = (NodeId(ino.0), Flock(owner.0), WHOLE_FILE);
        let Some(sharing) = convert::sharing(kind) else {
            self.0.unlock(id, owner, &range);
            return Ok(());
        };
        self.lock(cx, id, &Lock { owner, handle: HandleId(fh.0), range, sharing, pid }, non_blocking).await
    }

    async fn opendir(&self, cx: &Context, ino: INodeNo, _: OpenFlags) -> Result<OpenResponse> {
        self.wait(cx, self.0.open_folder(NodeId(ino.0))).await.map(handles::describe_folder)
    }

    async fn readdir(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        list: DirEntListBuilder,
    ) -> Result<DirEntList> {
        self.wait(cx, Page::new(&self.0, cx, ino, fh, offset).fill_with_names(list)).await
    }

    async fn readdirplus(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        list: DirEntPlusListBuilder,
    ) -> Result<DirEntPlusList> {
        self.wait(cx, Page::new(&self.0, cx, ino, fh, offset).fill_with_attributes(list)).await
    }

    async fn releasedir(&self, _: INodeNo, fh: FileHandle, _: OpenFlags) -> Result<()> {
        self.0.state().listings.remove(&HandleId(fh.0));
        Ok(())
    }

    async fn fsyncdir(&self, cx: &Context, ino: INodeNo, _: FileHandle, _: bool) -> Result<()> {
        let synced = self.wait(cx, self.0.settle()).await;
        synced.inspect_err(|errno| handles::report_failed_sync(&self.0, cx, ino, *errno))
    }

    async fn statfs(&self, cx: &Context, ino: INodeNo) -> Result<StatfsResponse> {
        self.wait(cx, SpaceMonitor(&self.0).read(NodeId(ino.0))).await.map(convert::statfs)
    }

    async fn getxattr(&self, cx: &Context, ino: INodeNo, name: &OsStr) -> Result<Vec<u8>> {
        let name = convert::xattr_name(cx.pid(), name)?;
        self.wait(cx, XattrReader(&self.0).read(NodeId(ino.0)))
            .await?
            .remove(&*name)
            .map(Vec::from)
            .ok_or(Errno::NO_XATTR)
    }

    async fn listxattr(&self, cx: &Context, ino: INodeNo) -> Result<Vec<OsString>> {
        Ok(convert::xattr_names(cx.pid(), &self.wait(cx, XattrReader(&self.0).read(NodeId(ino.0))).await?))
    }

    async fn setxattr(
        &self,
        cx: &Context,
        ino: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: XattrFlags,
        _: bool,
    ) -> Result<()> {
        xattrs::set(self, cx, NodeId(ino.0), name, value, flags).await
    }

    async fn removexattr(&self, cx: &Context, ino: INodeNo, name: &OsStr) -> Result<()> {
        xattrs::remove(self, cx, NodeId(ino.0), name).await
    }
}
