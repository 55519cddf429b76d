//! Makes, removes and renames names. The cluster decides each change, and the cache learns of removals and renames from the feed.

use std::sync::Arc;

use gossamer_client::Bytes;
use gossamer_client::mount::{Device, Edit, Entry, File, Marks, Metadata, Replace, Reserving};
use gossamer_proto::v1::SaveState;
use rustix::fs::{FileType, Mode};
use rustix::io::{Errno, Result};
use tokio::sync::OwnedRwLockReadGuard;
use tokio::time::Instant;

use super::displace::Displacement;
use super::follow_up::FollowUp;
use super::new_file::{Carried, NewFile};
use super::rename::Rename;
use super::versions::Versions;
use super::{path, snapshots};
use crate::Owner;
use crate::content::attributes::{Attributes, Update};
use crate::content::open::{HandleId, Purpose};
use crate::content::reserve::Reserver;
use crate::drops::names::DropNames;
use crate::node::{NodeId, Place, now};
use crate::refusal::refuse;
use crate::state::{FileSystem, State};

/// New files of an exclusive mount that may wait for their commit.
const MAX_DELAYED_FILES: usize = 512;

/// A name in a folder.
#[derive(Clone)]
pub(crate) struct Name {
    pub(crate) parent: NodeId,
    pub(crate) part: String,
}

/// Something that is to be made.
#[derive(Clone)]
pub(crate) struct New {
    pub(crate) kind: FileType,
    pub(crate) permissions: u32,
    pub(crate) owner: Owner,
    /// The target of a symbolic link.
    pub(crate) content: Bytes,
    /// Set for a block or character device.
    pub(crate) device: Option<Device>,
}

impl FileSystem {
    pub(crate) async fn make(self: &Arc<Self>, name: Name, new: New) -> Result<Attributes> {
        let marks = if new.kind.is_file() { Marks::of_new(SaveState::Finished) } else { Marks::default() };
        let (file, _paths) = match DropNames(self).find_name(&name, new.kind) {
            Some(full) => {
                self.admit_name(&name)?;
                (DropNames(self).make_folder(&full).await?, self.paths.clone().read_owned().await)
            }
            None => self.in_folder(name.parent, || self.store_new(name.clone(), new.clone(), marks)).await?,
        };
        let id = self.identify(file.entry()).await?;
        let mut state = self.state();
        state.enter(id, file.entry(), Place::Stored);
        self.attributes(&state, id)
    }

    /// Makes a regular file, and opens it.
    pub(crate) async fn create(
        self: &Arc<Self>,
        name: Name,
        new: New,
        purpose: Purpose,
        thread: u32,
    ) -> Result<(Attributes, HandleId)> {
        if let Some(full) = DropNames(self).find_name(&name, new.kind) {
            self.admit_name(&name)?;
            let entry = Entry { name: full, size: 0, version: 0, metadata: self.inherit(&name, &new)? };
            return DropNames(self).create(entry, purpose, thread).await;
        }
        let will_write = purpose == Purpose::Write;
        let marks = Marks::of_new(if will_write { SaveState::Unfinished } else { SaveState::Finished });
        let (id, stored) = if self.is_exclusive() && !self.is_at_risk(name.parent).await {
            (self.create_delayed(&name, &new).await?, None)
        } else {
            let (file, _paths) =
                self.in_folder(name.parent, || self.store_new(name.clone(), new.clone(), marks)).await?;
            let (id, mut state) = (NodeId::of(file.entry()), self.state());
            state.enter(id, file.entry(), Place::Stored);
            state.adopt(id, &file);
            (id, Some(file))
        };
        let mut state = self.state();
        let (attributes, handle) = (self.attributes(&state, id)?, state.add_handle(id, purpose, thread)?);
        if will_write {
            state.saves.note_change(id, handle);
        }
        if let Some(file) = stored {
            state.saves.note_stored(id, None, &file, marks);
        }
        Ok((attributes, handle))
    }

    async fn create_delayed(self: &Arc<Self>, name: &Name, new: &New) -> Result<NodeId> {
        self.admit_name(name)?;
        if self.state().delayed.len() >= MAX_DELAYED_FILES {
            self.commit_delayed().await;
        }
        let hold = Reserver(self).prepare_name(name.parent, 1, 0).await?;
        let _paths = self.paths.read().await;
        let entry = Entry {
            name: self.full(name, new.kind)?,
            size: 0,
            version: 0,
            metadata: self.inherit(name, new)?,
        };
        let (id, mut state) = (NodeId::of(&entry), self.state());
        state.enter(id, &entry, Place::Delayed);
        state.add_hold(id, hold)?;
        state.delayed.insert(id);
        state.touch(name.parent);
        Ok(id)
    }

    /// Adds a name to a folder. If that has gone with its last file, it gets a record first.
    pub(super) async fn in_folder<T, F>(self: &Arc<Self>, folder: NodeId, add: impl Fn() -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        match add().await {
            Err(Errno::NOENT) if self.with_node(folder, |node| node.is_implied())? => {}
            added => return added,
        }
        self.pull().await?;
        self.update(folder, Update::default()).await?;
        add().await
    }

    /// The guard keeps its path valid until it has a node.
    async fn store_new(
        self: &Arc<Self>,
        name: Name,
        new: New,
        marks: Marks,
    ) -> Result<(File, OwnedRwLockReadGuard<()>)> {
        let evictions = self.admit_name(&name)?;
        let mut edit = Edit { size: new.content.len() as u64, ..Edit::new(self.inherit(&name, &new)?) };
        edit.ranges.extend((edit.size > 0).then_some((0, new.content)));
        let device = new.device;
        let hold = Reserver(self).prepare_name(name.parent, u64::from(!new.kind.is_dir()), edit.size).await?;
        let storing = self.detach(async move |fs| {
            let is_reserved = hold.is_some();
            let paths = fs.paths.clone().read_owned().await;
            let (full, edit) = (&fs.full(&name, new.kind)?, &edit);
            let file = fs
                .send(evictions, full, |session| async move {
                    let session = if is_reserved { Reserving(&session).for_writes() } else { session };
                    match device {
                        Some(device) => Box::pin(device.create(&session, full, edit)).await,
                        None => session.with_marks(marks).create(full, edit).await,
                    }
                })
                .await?;
            drop(hold);
            let mut state = fs.state();
            state.tops.note(&file, Instant::now());
            // A bucket is made in two steps, between which a file may come.
            let is_empty_folder = new.kind.is_dir() && !path::is_top(path::of(full));
            if let Some(at) = state.cache.add_written(file.clone().into()).filter(|_| is_empty_folder) {
                state.cache.add_listing(at, path::of(full), &[]);
            }
            state.touch(name.parent);
            Ok((file, paths))
        });
        storing.result().await
    }

    /// The metadata of something new. A folder with the set-group-ID bit passes on its group.
    fn inherit(&self, name: &Name, new: &New) -> Result<Metadata> {
        let parent = self.with_node(name.parent, |node| node.metadata())?;
        let (mut mode, mut gid, time) =
            (new.kind.as_raw_mode() | new.permissions, Some(new.owner.gid), now());
        if parent.mode & Mode::SGID.bits() != 0 {
            gid = parent.gid;
            mode |= if new.kind.is_dir() { Mode::SGID.bits() } else { 0 };
        }
        Ok(Metadata {
            inode: self.volume.new_inode(),
            mode,
            uid: self.config.unless_squashed(Some(new.owner.uid)),
            gid: self.config.unless_squashed(gid),
            modified: time,
            changed: time,
        })
    }

    pub(crate) async fn remove(self: &Arc<Self>, name: Name, kind: FileType) -> Result<()> {
        let evictions = self.admit_name(&name)?;
        if let Some(full) = DropNames(self).find_name(&name, kind) {
            return self.detach(async move |fs| DropNames(&fs).remove(&full).await).result().await;
        }
        match self.settle().await {
            // Removing a file is the way to make space for new ones that wait for it.
            Err(Errno::NOSPC) if self.has_reservations() && !kind.is_dir() => {}
            settled => settled?,
        }
        let removing = self.detach(async move |fs| {
            let id = fs.node_at(&name).await?;
            let _turn = match id {
                Some(id) => fs.turn(id).await.ok(),
                None => None,
            };
            if let Some(id) = id
                && fs.with_node(id, |node| matches!(node.place, Place::Delayed)) == Ok(true)
            {
                return Displacement::of_delayed(&fs, id).finish(Ok(()));
            }
            let displacement = Displacement::prepare(&fs, evictions, id).await?;
            let _paths = fs.paths.read().await;
            let full = &fs.full(&name, kind)?;
            let follow_up = FollowUp::begin(&fs);
            let removed =
                fs.send(evictions, full, |session| async move {
                    follow_up.attach_to(&session).remove(full).await
                })
                .await;
            let removed = displacement.finish(removed)?;
            follow_up.learn(full, removed.lookup, &[name.parent]).await;
            Ok(())
        });
        removing.result().await
    }

    pub(crate) async fn rename(self: &Arc<Self>, from: Name, to: Name, replace: Replace) -> Result<()> {
        let evictions = self.admit_name(&from).and_then(|_| self.admit_name(&to))?;
        if let Some((from, to)) = DropNames(self).find_move(&from, &to)? {
            return self.detach(async move |fs| DropNames(&fs).rename(&from, &to).await).result().await;
        }
        let rename = Rename { from, to, replace, evictions };
        if NewFile::store_renamed(self, &rename).await? == Carried::Yes {
            return Ok(());
        }
        self.settle().await?;
        let moving = self.detach(async move |fs| fs.in_folder(rename.to.parent, || rename.run(&fs)).await);
        moving.result().await
    }

    pub(super) fn admit_name(&self, name: &Name) -> Result<u64> {
        if snapshots::is_entrance(name.parent, &name.part) || Versions(self).is_reserved(&name.part) {
            let path = path::folder(&self.path_of(name.parent)) + &name.part;
            Err(refuse(&path, "at the top of a mount, this name shows the snapshots", Errno::ROFS))
        } else {
            self.state().admit(name.parent)
        }
    }

    /// The name in the store.
    pub(crate) fn full(&self, name: &Name, kind: FileType) -> Result<String> {
        if kind.is_dir() {
            return Ok(path::folder(&self.child(name.parent, &name.part)?));
        }
        let is_beside_buckets = self.with_node(name.parent, |parent| parent.path.is_empty())?;
        if is_beside_buckets {
            return Err(refuse(&name.part, "a file has to be in a bucket", Errno::PERM));
        }
        self.child(name.parent, &name.part)
    }

    pub(super) async fn node_at(&self, name: &Name) -> Result<Option<NodeId>> {
        let _paths = self.paths.read().await;
        let path = self.child(name.parent, &name.part)?;
        Ok(self.state().by_path.get(&path).copied())
    }

    /// Removes an internal copy. If that fails, it goes with the session.
    pub(crate) fn discard(self: &Arc<Self>, kept: File) {
        self.detach(async move |fs| Ok(Box::pin(fs.session().await?.remove(&kept.entry().name)).await));
    }
}

impl State {
    pub(super) fn touch(&mut self, folder: NodeId) {
        if let Some(node) = self.nodes.get_mut(&folder).filter(|node| self.times.are_guessed(&node.path)) {
            node.touched = Some(now());
        }
    }
}
