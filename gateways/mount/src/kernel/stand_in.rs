//! Takes the place of the kernel in tests: turns system calls into the requests that Linux sends for them, without FUSE or privileges.
//!
//! # Invariants
//! - No timer runs. What a mount does later by itself happens only in [`StandIn::pass_time`], [`StandIn::release_unused_leases`] and
//!   [`StandIn::wait_until_idle`].
//!
//! # What it does not guarantee
//! - It has no caches, checks neither modes nor types, forgets no node, and sends one request at a time, all as the main thread of this process.

use std::ops::Range;
use std::process;
use std::sync::Arc;
use std::time::Duration;

use gossamer_client::mount::{Replace, Xattrs};
use gossamer_client::{Bytes, Client, Modified};
use rustix::fs::{FileType, XattrFlags};
use rustix::io::{Errno, Result};

use crate::content::attributes::{Attributes, Update, XattrUpdate};
use crate::content::copy::{Cursor, UNSHARED, copy_range};
use crate::content::open::{HandleId, Purpose};
use crate::content::reserve::Reserver;
use crate::content::write::Position;
use crate::content::xattrs::XattrReader;
pub use crate::locks::Sharing;
use crate::locks::{Attempt, Lock, LockOwner, WHOLE_FILE};
use crate::names::change::{Name, New};
use crate::names::find::Freshness;
use crate::names::hard_links::Linker;
use crate::names::path;
use crate::node::NodeId;
use crate::state::FileSystem;
use crate::{Config, Error, Owner};

const IDLE_POLL_INTERVAL: Duration = Duration::from_millis(1);

/// A shared mount without a mount point. Paths are relative to its folder.
pub struct StandIn {
    fs: Arc<FileSystem>,
}

/// An open file.
pub struct Descriptor {
    node: NodeId,
    handle: HandleId,
}

/// A name in a listing.
pub struct Listed {
    /// The last part of its path.
    pub part: String,
    /// `None` for a folder.
    pub size: Option<u64>,
}

/// What `stat` shows of a file, as far as a copy can have it, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stat {
    /// Type and permissions.
    pub mode: u32,
    owner: Owner,
    modified: Modified,
}

impl StandIn {
    /// Begins a mount session.
    pub async fn start(client: &Client, config: Config) -> std::result::Result<StandIn, Error> {
        let volume = config.open(client).await?;
        let session = volume.begin(&config.machine, "/").await?;
        Ok(StandIn { fs: Arc::new(FileSystem::new(config, "/".to_owned(), volume, Some(session))) })
    }

    /// `open` with `O_RDWR | O_CREAT`.
    pub async fn open(&self, path: &str) -> Result<Descriptor> {
        match self.open_existing(path, Purpose::Write).await {
            Err(Errno::NOENT) => self.create(path).await,
            opened => opened,
        }
    }

    /// `open` with `O_RDONLY`.
    pub async fn open_to_read(&self, path: &str) -> Result<Descriptor> {
        self.open_existing(path, Purpose::Read).await
    }

    /// `open` with `O_RDWR | O_CREAT | O_TRUNC`. The kernel truncates by a request of its own.
    pub async fn open_truncated(&self, path: &str) -> Result<Descriptor> {
        match self.open_existing(path, Purpose::Write).await {
            Err(Errno::NOENT) => self.create(path).await,
            Err(errno) => Err(errno),
            Ok(file) => self.truncate(&file, 0).await.map(|()| file),
        }
    }

    /// `open` with `O_RDWR | O_CREAT | O_EXCL`.
    pub async fn create(&self, path: &str) -> Result<Descriptor> {
        let name = self.find_free_name(path).await?;
        let new = self.describe_new(FileType::RegularFile);
        let (made, handle) = self.fs.create(name, new, Purpose::Write, process::id()).await?;
        Ok(Descriptor { node: made.id, handle })
    }

    /// `pwrite`.
    pub async fn write(&self, file: &Descriptor, offset: u64, data: Bytes) -> Result<()> {
        if data.is_empty() { Ok(()) } else { self.fs.write(file.handle, Position::At(offset), data).await }
    }

    /// `write` with `O_APPEND`.
    pub async fn append(&self, file: &Descriptor, data: Bytes) -> Result<()> {
        let size = self.fs.with_node(file.node, |node| node.size())?;
        self.fs.write(file.handle, Position::End(size), data).await
    }

    /// `copy_file_range`, until a range of the source or all that it has of that is at `offset` in the target.
    pub async fn copy(
        &self,
        source: &Descriptor,
        range: Range<u64>,
        target: &Descriptor,
        offset: u64,
    ) -> Result<()> {
        let end = range.end.min(self.fs.stat(source.node).await?.size);
        let mut from = Cursor { handle: source.handle, offset: range.start };
        while from.offset < end {
            let to = Cursor { handle: target.handle, offset: offset + (from.offset - range.start) };
            match Box::pin(copy_range(&self.fs, from, to, end - from.offset)).await {
                Ok(0) => break,
                Err(UNSHARED) => {
                    let data = self.fs.read(source.node, source.handle, from.offset..end).await?;
                    return self.write(target, to.offset, data).await;
                }
                copied => from.offset += copied?,
            }
        }
        Ok(())
    }

    /// `ftruncate`.
    pub async fn truncate(&self, file: &Descriptor, size: u64) -> Result<()> {
        self.fs.update(file.node, Update { size: Some(size), ..Update::default() }).await.map(drop)
    }

    /// `fallocate` from the start of the file.
    pub async fn allocate(&self, file: &Descriptor, size: u64) -> Result<()> {
        self.fs.extend(file.handle, size).await
    }

    /// What the kernel sends for the changed pages of a mapping.
    pub async fn write_back(&self, file: &Descriptor, offset: u64, data: Bytes) -> Result<()> {
        self.fs.write_back(file.handle, offset, data).await
    }

    /// `fsync`.
    pub async fn sync(&self, file: &Descriptor) -> Result<()> {
        self.fs.sync(file.handle).await
    }

    /// `flock` with `LOCK_NB`; `None` unlocks. It does not wait for another mount to release a lease.
    pub async fn lock(&self, file: &Descriptor, sharing: Option<Sharing>) -> Result<()> {
        let owner = LockOwner::Flock(file.handle.0);
        let Some(sharing) = sharing else {
            self.fs.unlock(file.node, owner, &WHOLE_FILE);
            return Ok(());
        };
        let lock = Lock { owner, handle: file.handle, range: WHOLE_FILE, sharing, pid: process::id() };
        if self.fs.try_lock(file.node, &lock).await? == Attempt::Granted { Ok(()) } else { Err(Errno::AGAIN) }
    }

    /// `close` of a descriptor that has a duplicate, so that the file stays open.
    pub async fn close_duplicate(&self, file: &Descriptor) -> Result<()> {
        self.fs.close(file.handle, LockOwner::Fcntl(process::id().into()), process::id()).await
    }

    /// `close` of the last descriptor.
    pub async fn close(&self, file: Descriptor) -> Result<()> {
        let flushed = self.close_duplicate(&file).await;
        self.fs.release(file.handle).and(flushed)
    }

    /// `open`, `fstat`, `read` and `close`.
    pub async fn read(&self, path: &str) -> Result<Bytes> {
        let file = self.open_existing(path, Purpose::Read).await?;
        let content = self.read_from(&file, 0).await;
        self.close(file).await.and(content)
    }

    /// `fstat`, and `pread` up to the end.
    pub async fn read_from(&self, file: &Descriptor, offset: u64) -> Result<Bytes> {
        let size = self.fs.stat(file.node).await?.size;
        self.fs.read(file.node, file.handle, offset..size).await
    }

    /// `readlink`.
    pub async fn read_link(&self, path: &str) -> Result<Bytes> {
        self.fs.read_link(self.find_node(path).await?).await
    }

    /// `stat`.
    pub async fn stat(&self, path: &str) -> Result<Stat> {
        let Attributes { mode, owner, modified, .. } = self.fs.stat(self.find_node(path).await?).await?;
        Ok(Stat { mode, owner, modified })
    }

    /// The size that `stat` shows if the mount can tell that call from others, and so may lag.
    pub async fn find_recent_size(&self, path: &str) -> Result<u64> {
        let name = self.find_name(path).await?;
        Ok(self.fs.lookup(name.parent, &name.part, process::id(), Freshness::Recent).await?.size)
    }

    /// `chmod`.
    pub async fn change_mode(&self, path: &str, permissions: u32) -> Result<()> {
        let update = Update { permissions: Some(permissions), ..Update::default() };
        self.fs.update(self.find_node(path).await?, update).await.map(drop)
    }

    /// `listxattr` and `getxattr`.
    pub async fn read_xattrs(&self, path: &str) -> Result<Xattrs> {
        XattrReader(&self.fs).read(self.find_node(path).await?).await
    }

    /// `setxattr`, or `removexattr` without a value.
    pub async fn change_xattr(&self, path: &str, name: &str, value: Option<Bytes>) -> Result<()> {
        let flags = if value.is_some() { XattrFlags::empty() } else { XattrFlags::REPLACE };
        let xattr = Some(XattrUpdate { name: name.to_owned(), value, flags });
        self.fs.update(self.find_node(path).await?, Update { xattr, ..Update::default() }).await.map(drop)
    }

    /// `opendir`, `readdir` and `closedir`.
    pub async fn list(&self, folder: &str) -> Result<Vec<Listed>> {
        let node = self.find_node(folder).await?;
        let handle = self.fs.open_folder(node).await?;
        let listing = self.fs.listing(node, handle, 0).await?;
        self.fs.state().listings.remove(&handle);
        let children = listing.iter().filter(|child| !child.is_dot()).map(|child| Listed {
            part: child.part.clone(),
            size: (!child.entry.is_folder()).then_some(child.entry.size),
        });
        Ok(children.collect())
    }

    /// `mkdir`.
    pub async fn make_folder(&self, path: &str) -> Result<()> {
        self.fs.make(self.find_free_name(path).await?, self.describe_new(FileType::Directory)).await.map(drop)
    }

    /// `symlink`.
    pub async fn make_link(&self, path: &str, target: Bytes) -> Result<()> {
        let new = New { permissions: 0o777, content: target, ..self.describe_new(FileType::Symlink) };
        self.fs.make(self.find_free_name(path).await?, new).await.map(drop)
    }

    /// `link`.
    pub async fn make_hard_link(&self, from: &str, to: &str) -> Result<()> {
        let node = self.find_node(from).await?;
        Linker(&self.fs).link(node, self.find_free_name(to).await?).await.map(drop)
    }

    /// The inode number and the link count of `stat`.
    pub async fn count_names(&self, path: &str) -> Result<(u64, u32)> {
        let Attributes { id, links, .. } = self.fs.stat(self.find_node(path).await?).await?;
        Ok((id.0, links))
    }

    /// `unlink` or `rmdir`.
    pub async fn remove(&self, path: &str) -> Result<()> {
        let name = self.find_name(path).await?;
        let found = self.look_up(&name).await?;
        self.fs.remove(name, FileType::from_raw_mode(found.mode)).await
    }

    /// `rename`.
    pub async fn rename(&self, from: &str, to: &str) -> Result<()> {
        let from = self.find_name(from).await?;
        let to = self.find_name(to).await?;
        self.look_up(&from).await?;
        match self.look_up(&to).await {
            Ok(_) | Err(Errno::NOENT) => self.fs.rename(from, to, Replace::Allowed).await,
            Err(errno) => Err(errno),
        }
    }

    /// Does what the timers of a mount would do after a long pause: stores all drafts, merges the patches of closed files, and brings open ones up to date.
    pub async fn pass_time(&self) -> Result<()> {
        self.fs.start_commits(Duration::ZERO);
        self.wait_until_idle().await;
        self.fs.merge_patches(Duration::ZERO).await;
        self.fs.catch_up(Freshness::Current).await
    }

    /// Releases the leases of files without locks, as a mount does when another one wants them.
    pub async fn release_unused_leases(&self) -> Result<()> {
        self.fs.release_leases(&self.fs.session().await?, Vec::new(), Duration::ZERO).await;
        Ok(())
    }

    /// Waits for the work that no call has waited for, and gives back spare room. The caller sets the deadline.
    pub async fn wait_until_idle(&self) {
        // Each detached task holds the file system.
        while Arc::strong_count(&self.fs) > 1 {
            tokio::time::sleep(IDLE_POLL_INTERVAL).await;
        }
        Reserver(&self.fs).return_spare().await;
    }

    async fn find_free_name(&self, path: &str) -> Result<Name> {
        let name = self.find_name(path).await?;
        match self.look_up(&name).await {
            Ok(_) => Err(Errno::EXIST),
            Err(Errno::NOENT) => Ok(name),
            Err(errno) => Err(errno),
        }
    }

    /// After `ESTALE` the kernel looks the path up again, once.
    async fn open_existing(&self, path: &str, purpose: Purpose) -> Result<Descriptor> {
        let attempt = async || {
            let node = self.find_node(path).await?;
            Ok(Descriptor { node, handle: self.fs.open(node, purpose, process::id()).await? })
        };
        match attempt().await {
            Err(Errno::STALE) => attempt().await,
            opened => opened,
        }
    }

    async fn find_node(&self, path: &str) -> Result<NodeId> {
        let mut node = NodeId::ROOT;
        for part in path.split('/').filter(|part| !part.is_empty()) {
            node = self.fs.lookup(node, part, process::id(), Freshness::Current).await?.id;
        }
        Ok(node)
    }

    async fn find_name(&self, path: &str) -> Result<Name> {
        let (parent, part) = path::split(path::of(path));
        Ok(Name { parent: self.find_node(parent).await?, part: part.to_owned() })
    }

    async fn look_up(&self, name: &Name) -> Result<Attributes> {
        self.fs.lookup(name.parent, &name.part, process::id(), Freshness::Current).await
    }

    fn describe_new(&self, kind: FileType) -> New {
        let permissions = if kind.is_dir() { 0o755 } else { 0o644 };
        New { kind, permissions, owner: self.fs.config.owner, content: Bytes::new(), device: None }
    }
}
