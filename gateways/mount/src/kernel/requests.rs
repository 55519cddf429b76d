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
    Errno, FallocateFlags, FileHandle, FopenFlags, Forget, INodeNo, InitFlags, KernelConfig, LockOwner,
    LockType, Mode, OpenFlags, Owner, RenameFlags, SecurityContext, WriteFlags, XattrFlags,
};
use gossamer_client::Bytes;
use gossamer_client::mount::{CHUNK_BYTES, Replace};
use rustix::fs::{FileType, OFlags};

use super::convert::{self, attr, entry, errno, has, name, new, purpose};
use super::entries::Entries;
use crate::acl::Acl;
use crate::caller::Caller;
use crate::content::attributes::Update;
use crate::content::open::HandleId;
use crate::content::room::SpaceMonitor;
use crate::content::write::Position;
use crate::content::xattrs::XattrReader;
use crate::locks::LockOwner::{Fcntl, Flock};
use crate::locks::{Lock, Question, WHOLE_FILE};
use crate::names::change::New;
use crate::names::hard_links::Linker;
use crate::names::intent;
use crate::names::spelling::Subject;
use crate::node::{Node, NodeId};
use crate::refusal;
use crate::state::FileSystem;

/// Reads ahead, writes of mapped pages and releases that the kernel may have under way.
const MAX_BACKGROUND_REQUESTS: u16 = 64;
/// The least that a listed name takes together with its attributes.
const LISTED_BYTES: usize = 160;

pub(super) struct Requests(pub(super) Arc<FileSystem>);

impl AsyncFilesystem for Requests {
    async fn init(&self, config: &mut KernelConfig) -> io::Result<()> {
        let listings = InitFlags::FUSE_DO_READDIRPLUS
            | InitFlags::FUSE_READDIRPLUS_AUTO
            | InitFlags::FUSE_PARALLEL_DIROPS;
        let wanted =
            InitFlags::FUSE_POSIX_LOCKS | InitFlags::FUSE_FLOCK_LOCKS | (listings & config.capabilities());
        // With this, the pieces of a direct write could be appended out of order, and no signal would end their wait.
        config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
        // These only tune the speed.
        let _ = config.set_max_write(CHUNK_BYTES as u32);
        let _ = config.set_max_background(MAX_BACKGROUND_REQUESTS);
        config
            .add_capabilities(wanted)
            .map_err(|lacking| io::Error::other(format!("the kernel lacks {lacking:?}")))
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
                let opened = self.describe_open(made.id, handle, FopenFlags::empty());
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
        if self.0.with_node(id, |node| node.has_old_pages) == Ok(false) {
            return Ok(self.describe_open(id, handle, FopenFlags::FOPEN_KEEP_CACHE));
        }
        self.0.pages.invalidate_attributes(id);
        Ok(self.describe_open(id, handle, FopenFlags::empty()))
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
        self.wait(cx, self.0.sync(HandleId(fh.0))).await.inspect_err(|errno| self.fail_flush(cx, ino, *errno))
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
        Ok(opened(self.wait(cx, self.0.open_folder(NodeId(ino.0))).await?, FopenFlags::empty()))
    }

    async fn readdir(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        mut list: DirEntListBuilder,
    ) -> Result<DirEntList> {
        let listing = self.wait(cx, self.0.listing(NodeId(ino.0), HandleId(fh.0), offset)).await?;
        let caller = Caller::new(cx.pid());
        for (next, child) in (offset + 1..).zip(listing.iter().skip(offset as usize)) {
            let kind = convert::kind(child.entry.metadata.mode);
            if list.add(next, caller.show(Subject::File, &child.part), INodeNo(child.id.0), kind).is_err() {
                break;
            }
        }
        Ok(list.build())
    }

    async fn readdirplus(
        &self,
        cx: &Context,
        ino: INodeNo,
        fh: FileHandle,
        offset: u64,
        mut list: DirEntPlusListBuilder,
    ) -> Result<DirEntPlusList> {
        let most = list.remaining_capacity() / LISTED_BYTES;
        let (children, _paths) =
            self.wait(cx, self.0.present_children(NodeId(ino.0), HandleId(fh.0), offset, most)).await?;
        let caller = Caller::new(cx.pid());
        let entries = Entries::listed(&caller, offset);
        let mut state = self.0.state();
        for (next, child) in children {
            let counts = !child.is_dot();
            let attributes = if counts {
                state.enter(child.id, &child.entry, child.place);
                self.0.attributes(&state, child.id).map_err(errno)?
            } else {
                self.0.describe(child.id, &Node::new(child.entry, child.place))
            };
            if list.add(next, caller.show(Subject::File, &child.part), &entries.describe(attributes)).is_err()
            {
                state.forget(child.id, counts.into());
                break;
            }
        }
        Ok(list.build())
    }

    async fn releasedir(&self, _: INodeNo, fh: FileHandle, _: OpenFlags) -> Result<()> {
        self.0.state().listings.remove(&HandleId(fh.0));
        Ok(())
    }

    async fn fsyncdir(&self, cx: &Context, ino: INodeNo, _: FileHandle, _: bool) -> Result<()> {
        self.wait(cx, self.0.settle()).await.inspect_err(|errno| self.fail_flush(cx, ino, *errno))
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
        if let Some(acl) = Acl::named(&self.0, NodeId(ino.0), name, cx.pid()) {
            return self.wait(cx, acl.write(Some(value))).await;
        }
        let stored = convert::xattr_name(cx.pid(), name);
        if stored.is_err() && !convert::is_plain_acl(name, value) {
            let why = format!("{name:?} is not stored: only attributes that begin with \"user.\" are");
            refusal::warn(&self.0.path_of(NodeId(ino.0)), why);
        }
        let update = convert::xattr_update(&stored?, Some(value), flags);
        self.wait(cx, self.0.update(NodeId(ino.0), update)).await.map(drop)
    }

    async fn removexattr(&self, cx: &Context, ino: INodeNo, name: &OsStr) -> Result<()> {
        if let Some(acl) = Acl::named(&self.0, NodeId(ino.0), name, cx.pid()) {
            return self.wait(cx, acl.write(None)).await;
        }
        let update =
            convert::xattr_update(&convert::xattr_name(cx.pid(), name)?, None, XattrFlags::XATTR_REPLACE);
        self.wait(cx, self.0.update(NodeId(ino.0), update)).await.map(drop)
    }
}

impl Requests {
    /// The kernel keeps no pages of a dropped file, because it would show them to every process.
    fn describe_open(&self, id: NodeId, handle: HandleId, flags: FopenFlags) -> OpenResponse {
        opened(handle, if self.0.is_dropped(id) { FopenFlags::FOPEN_DIRECT_IO } else { flags })
    }

    /// Sees to it that a client of Samba learns of a failed `fsync`. Samba repeats one that was interrupted.
    fn fail_flush(&self, cx: &Context, ino: INodeNo, errno: Errno) {
        if errno != Errno::EINTR && Caller::new(cx.pid()).end_if_it_loses_errors() {
            let cause = io::Error::from_raw_os_error(errno.code());
            refusal::warn(
                &self.0.path_of(NodeId(ino.0)),
                format_args!("a flush has failed, so its client is disconnected: {cause}"),
            );
        }
    }
}

fn opened(handle: HandleId, flags: FopenFlags) -> OpenResponse {
    OpenResponse::new(FileHandle(handle.0), flags)
}
