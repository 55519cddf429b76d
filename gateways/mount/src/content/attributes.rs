//! Reads and changes size, mode, owner, times and extended attributes. A change is stored at once, unless a `close` will do that.

use std::sync::Arc;

use gossamer_client::mount::{Device, File, Metadata, XATTR_BYTES, Xattrs};
use gossamer_client::{Bytes, Modified};
use gossamer_proto::mount::{DEVICE_TYPES, TYPE_BITS};
use gossamer_proto::v1::FolderTiming;
use rustix::fs::XattrFlags;
use rustix::io::{Errno, Result};

use super::draft::AccessTime;
use super::open::HandleId;
use super::reserve::{Change, Reserver};
use super::write::{Position, check_size};
use crate::drops::content::DropContent;
use crate::error::errno_of;
use crate::names::find::{Detail, Freshness};
use crate::names::path;
use crate::node::{Node, NodeId, Place};
use crate::refusal::refuse;
use crate::state::{FileSystem, State};
use crate::{Config, Owner, Ownership};

/// What an extended attribute takes of [`XATTR_BYTES`] beside its name and value.
const XATTR_OVERHEAD_BYTES: usize = 12;

/// What `stat` shows.
pub(crate) struct Attributes {
    pub(crate) id: NodeId,
    pub(crate) size: u64,
    pub(crate) mode: u32,
    /// 0 unless it is one.
    pub(crate) device: Device,
    pub(crate) links: u32,
    pub(crate) owner: Owner,
    pub(crate) accessed: Modified,
    pub(crate) modified: Modified,
    pub(crate) changed: Modified,
}

#[derive(Default)]
pub(crate) struct Update {
    pub(crate) size: Option<u64>,
    /// The open file through which the size is changed, if the kernel tells.
    pub(crate) handle: Option<HandleId>,
    pub(crate) permissions: Option<u32>,
    pub(crate) uid: Option<u32>,
    pub(crate) gid: Option<u32>,
    pub(crate) accessed: Option<Modified>,
    pub(crate) modified: Option<Modified>,
    pub(crate) xattr: Option<XattrUpdate>,
}

pub(crate) struct XattrUpdate {
    pub(crate) name: String,
    /// `None` removes it.
    pub(crate) value: Option<Bytes>,
    pub(crate) flags: XattrFlags,
}

impl FileSystem {
    pub(crate) fn attributes(&self, state: &State, id: NodeId) -> Result<Attributes> {
        let node = state.nodes.get(&id).ok_or(Errno::STALE)?;
        let mut attributes = self.describe(id, node);
        if matches!(node.place, Place::Stored) && node.entry.is_folder() {
            // 1 tells programs that the subfolders were not counted.
            attributes.links = state.cache.subfolders(&node.path).map_or(1, |count| count + 2);
        }
        if let Some(stamp) = state.times.find_stamp(node) {
            (attributes.modified, attributes.changed) = (stamp, stamp.max(node.entry.metadata.changed));
        }
        Ok(attributes)
    }

    pub(crate) fn describe(&self, id: NodeId, node: &Node) -> Attributes {
        let Metadata { mode, uid, gid, mut modified, mut changed, .. } = node.metadata();
        if changed == Modified::of_ms(0) {
            (modified, changed) = (self.started, self.started);
        }
        let owner = Owner {
            uid: self.config.unless_squashed(uid).unwrap_or(self.config.owner.uid),
            gid: self.config.unless_squashed(gid).unwrap_or(self.config.owner.gid),
        };
        let links = if matches!(node.place, Place::Kept | Place::Removed) { 0 } else { node.names() };
        let volume = if let Place::Past(_, volume) = &node.place { &**volume } else { &self.volume };
        let accessed = node.find_access_time(volume.extras()).unwrap_or(modified);
        let is_device = DEVICE_TYPES.contains(&(mode & TYPE_BITS));
        let device =
            is_device.then(|| volume.extras().find_device(&node.entry)).flatten().unwrap_or_default();
        Attributes { id, size: node.size(), mode, device, links, owner, accessed, modified, changed }
    }

    pub(crate) async fn stat(&self, id: NodeId) -> Result<Attributes> {
        let refreshed = self.refresh(id, Freshness::Recent, Detail::Entry).await;
        let attributes = self.attributes(&self.state(), id)?;
        match refreshed {
            Err(Errno::STALE) => Ok(Attributes { links: 0, ..attributes }),
            refreshed => refreshed.map(|_| attributes),
        }
    }

    pub(crate) async fn update(self: &Arc<Self>, id: NodeId, update: Update) -> Result<Attributes> {
        let evictions = self.state().admit(id)?;
        let update = update.squash_owner(&self.config)?;
        if id == NodeId::ROOT && self.config.folder.is_empty() {
            return Err(refuse(
                "",
                "the folder of all buckets has no mode, owner, times or attributes",
                Errno::PERM,
            ));
        }
        update.size.map_or(Ok(()), check_size)?;
        if self.is_dropped(id) {
            return Box::pin(DropContent { fs: self, id }.update(update)).await;
        }
        let name = self.with_node(id, |node| node.entry.is_folder().then(|| path::folder(&node.path)))?;
        if name.is_some_and(|name| self.state().rights.is_write_only(&name)) {
            // The record of a drop folder may be somebody else's. Samba sets attributes on each folder that it makes.
            return self.attributes(&self.state(), id);
        }
        // Emptying a file has to work in a full cluster, and leaves nothing of its appends.
        if let Some(size @ 1..) = update.size {
            self.prepare_hole(id, size).await?;
            self.keep_appends_apart(id, Position::At(size)).await?;
        }
        // A new file that is stored later would stamp its folder again.
        if update.modified.is_some() && self.with_node(id, |node| node.entry.is_folder())? {
            self.commit_delayed().await;
        }
        let updating = self.detach(async move |fs| {
            let (turn, hold) = match update.size {
                Some(size) => Reserver(&fs).prepare_change(id, Change::Resize(size)).await?,
                None => (fs.turn(id).await?, None),
            };
            // Staged chunks cannot be cut. They can all be dropped, unless some are still on their way.
            if fs.with_node(id, |node| {
                let drops_all = update.size == Some(0) && node.staging == 0;
                node.has_staged() && !drops_all && update.size.is_some_and(|size| size < node.size())
            })? {
                fs.commit_in(&turn, id).await?;
            }
            let mut found = fs.refresh(id, Freshness::Recent, Detail::File).await?;
            if found.is_none() && id == NodeId::ROOT && !path::is_top(fs.config.root()) {
                // The mounted folder has gone with its last file, and gets a record.
                let folder = &fs.config.folder;
                found = Some(File::implied_folder(folder).map_err(errno_of(folder))?);
            }
            let can_wait = {
                let mut state = fs.state();
                if state.admit(id)? != evictions {
                    return Err(Errno::IO);
                }
                state.build_on(id, found)?;
                // A new time of modification alone leaves the access time as programs have seen it.
                let shown = fs.attributes(&state, id)?.accessed;
                let kept = (update.modified.is_some() && update.size.is_none()).then_some(shown);
                let update = Update { accessed: update.accessed.or(kept), ..update };
                state.apply_update(id, update).inspect_err(|_| state.tidy(id))?;
                state.add_hold(id, hold)?;
                state.node(id)?.writers > 0
            };
            if !can_wait {
                fs.commit_in(&turn, id).await?;
            }
            fs.attributes(&fs.state(), id)
        });
        updating.result().await
    }
}

impl State {
    fn apply_update(&mut self, id: NodeId, update: Update) -> Result<()> {
        if let Some(xattr) = &update.xattr {
            xattr.check(self.node(id)?)?;
        }
        if let Some(handle) = update.size.and_then(|_| update.handle.or_else(|| self.find_newest_writer(id)))
        {
            self.saves.note_change(id, handle);
        }
        let node = self.nodes.get(&id).ok_or(Errno::STALE)?;
        let has_no_time = node.metadata().changed == Modified::of_ms(0);
        let stamp = self.times.find_stamp(node);
        let timing = match update.modified.or(node.touched) {
            _ if !node.entry.is_folder() => FolderTiming::Unknown,
            Some(_) => FolderTiming::Set,
            None => FolderTiming::Kept,
        };
        self.edit(id, |draft| {
            draft.note_change();
            if has_no_time || update.size.is_some() {
                draft.touch();
            }
            if let Some(size) = update.size {
                draft.content.truncate(size);
                if size == 0 {
                    draft.staged.clear();
                }
            }
            draft.permissions = update.permissions.or(draft.permissions);
            draft.uid = update.uid.or(draft.uid);
            draft.gid = update.gid.or(draft.gid);
            draft.accessed = update.accessed.map(AccessTime::Set).or(draft.accessed);
            draft.modified = update.modified.or(stamp).or(draft.modified);
            draft.timing = timing;
            draft.xattrs.extend(update.xattr.map(|xattr| (xattr.name, xattr.value)));
        })
    }
}

impl Update {
    /// A squashed mount stores no owner. So it accepts the one that it shows, and refuses any other instead of forgetting it.
    fn squash_owner(self, config: &Config) -> Result<Update> {
        let is_shown = self.uid.is_none_or(|uid| uid == config.owner.uid)
            && self.gid.is_none_or(|gid| gid == config.owner.gid);
        match config.ownership {
            Ownership::Stored => Ok(self),
            Ownership::Squashed if is_shown => Ok(Update { uid: None, gid: None, ..self }),
            Ownership::Squashed => Err(Errno::PERM),
        }
    }
}

impl XattrUpdate {
    /// Refuses now what would make the commit fail, and take the written data with it.
    fn check(&self, node: &Node) -> Result<()> {
        if node.entry.is_folder() && node.file.is_none() {
            return Err(refuse(&node.path, "this folder cannot have extended attributes", Errno::OPNOTSUPP));
        }
        self.check_among(node.xattrs(None), &node.path)
    }

    /// The same, given the attributes that the file at a path has.
    pub(crate) fn check_among(&self, mut others: Xattrs, path: &str) -> Result<()> {
        match others.remove(&self.name) {
            Some(_) if self.flags.contains(XattrFlags::CREATE) => return Err(Errno::EXIST),
            None if self.flags.contains(XattrFlags::REPLACE) => return Err(Errno::NODATA),
            _ => {}
        }
        let all = others.iter().chain(self.value.iter().map(|value| (&self.name, value)));
        let bytes: usize = all.map(|(name, value)| name.len() + value.len() + XATTR_OVERHEAD_BYTES).sum();
        if bytes > XATTR_BYTES {
            let why = format!(
                "with {:?}, its streams and extended attributes would take {bytes} bytes; at most {XATTR_BYTES} are allowed",
                self.name
            );
            return Err(refuse(path, why, Errno::NOSPC));
        }
        Ok(())
    }
}
