//! The changes to a node that are not stored yet. A draft has only what was changed, so it undoes nothing that another client does meanwhile.

use std::collections::BTreeMap;

use gossamer_client::mount::{Edit, File, Metadata, MetadataCache, Staged, Xattrs};
use gossamer_client::{Bytes, Modified};
use gossamer_proto::v1::FolderTiming;
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use super::account::Hold;
use super::overlay::Overlay;
use crate::names::change::Name;
use crate::node::{Node, NodeId, Place, now};
use crate::state::State;

/// The bits of a mode that are not its type.
pub(crate) const PERMISSION_BITS: u32 = 0o7777;

#[derive(Default)]
pub(crate) struct Draft {
    pub(crate) content: Overlay,
    /// Chunks that the cluster holds already, by their numbers. They lie between the base and the overlay.
    pub(super) staged: BTreeMap<u64, Staged>,
    pub(super) permissions: Option<u32>,
    pub(super) uid: Option<u32>,
    pub(super) gid: Option<u32>,
    pub(super) accessed: Option<AccessTime>,
    pub(super) modified: Option<Modified>,
    pub(super) changed: Option<Modified>,
    /// Whether `modified` replaces the stamp of a folder.
    pub(super) timing: FolderTiming,
    /// `None` removes one.
    pub(super) xattrs: BTreeMap<String, Option<Bytes>>,
    /// When a program last changed it.
    pub(super) edited: Option<Instant>,
    /// The room that is reserved for it.
    pub(super) hold: Option<Hold>,
    /// Whether a commit has found the disks full all the same. It is then kept, and tried again.
    pub(super) awaits_space: bool,
    /// A further name of a new file, which the next attempt to store it asks for.
    pub(crate) hard_link: Option<Name>,
}

/// Reads never change it.
#[derive(Clone, Copy)]
pub(super) enum AccessTime {
    Set(Modified),
    /// The time of modification, as after each write.
    Modified,
}

impl Draft {
    pub(super) fn note_change(&mut self) {
        (self.changed, self.edited) = (Some(now()), Some(Instant::now()));
    }

    pub(super) fn touch(&mut self) {
        self.note_change();
        self.modified = self.changed;
        self.accessed = Some(AccessTime::Modified);
    }

    pub(crate) fn metadata(&self, base: Metadata) -> Metadata {
        Metadata {
            inode: base.inode,
            mode: self
                .permissions
                .map_or(base.mode, |permissions| (base.mode & !PERMISSION_BITS) | permissions),
            uid: self.uid.or(base.uid),
            gid: self.gid.or(base.gid),
            modified: self.modified.unwrap_or(base.modified),
            changed: self.changed.unwrap_or(base.changed),
        }
    }
}

impl Node {
    pub(crate) fn has_staged(&self) -> bool {
        self.staging > 0 || self.draft.as_ref().is_some_and(|draft| !draft.staged.is_empty())
    }

    pub(super) fn awaits_space(&self) -> bool {
        self.draft.as_ref().is_some_and(|draft| draft.awaits_space)
    }

    /// `None` if it is the time of modification.
    pub(super) fn find_access_time(&self, extras: &MetadataCache) -> Option<Modified> {
        match (self.draft.as_ref().and_then(|draft| draft.accessed), &self.file) {
            (Some(AccessTime::Set(time)), _) => Some(time),
            (Some(AccessTime::Modified), _) => None,
            (None, Some(file)) => file.access_time(),
            (None, None) => extras.find_access_time(&self.entry),
        }
    }

    /// `found` serves a node that has no record of its own.
    pub(super) fn xattrs(&self, found: Option<&File>) -> Xattrs {
        let mut all = self.file.as_ref().or(found).map(|file| file.xattrs().clone()).unwrap_or_default();
        for (name, value) in self.draft.iter().flat_map(|draft| &draft.xattrs) {
            match value {
                Some(value) => all.insert(name.clone(), value.clone()),
                None => all.remove(name),
            };
        }
        all
    }

    pub(super) fn to_edit(&self) -> Option<Edit> {
        let Draft { content, staged, .. } = self.draft.as_deref()?;
        Some(Edit {
            kept: content.kept(),
            size: content.size(),
            staged: staged.clone(),
            ranges: content.runs().clone(),
            metadata: self.metadata(),
            xattrs: self.xattrs(None),
        })
    }
}

impl State {
    /// Changes the draft of a node, and begins one if there is none.
    pub(crate) fn edit<T>(&mut self, id: NodeId, change: impl FnOnce(&mut Draft) -> T) -> Result<T> {
        let node = self.nodes.get_mut(&id).ok_or(Errno::STALE)?;
        let draft = node.draft.get_or_insert_with(|| {
            self.dirty.insert(id, Instant::now());
            Box::new(Draft { content: Overlay::new(node.entry.size), ..Draft::default() })
        });
        self.dirty_bytes -= draft.content.memory_bytes();
        let result = change(draft);
        self.dirty_bytes += draft.content.memory_bytes();
        Ok(result)
    }

    /// Whether one of these nodes has a draft for which the disks were full.
    pub(super) fn has_stuck_draft<'a>(&self, ids: impl IntoIterator<Item = &'a NodeId>) -> bool {
        ids.into_iter().filter_map(|id| self.nodes.get(id)).any(|node| node.awaits_space())
    }

    pub(crate) fn take_draft(&mut self, id: NodeId) -> Option<Box<Draft>> {
        let draft = self.nodes.get_mut(&id)?.draft.take()?;
        self.dirty.remove(&id);
        self.delayed.remove(&id);
        self.dirty_bytes -= draft.content.memory_bytes();
        Some(draft)
    }

    /// Drops a draft that cannot be stored. Every handle that is open now reports that from now on.
    pub(crate) fn lose_draft(&mut self, id: NodeId, why: Errno) {
        let (Some(draft), Some(node)) = (self.take_draft(id), self.nodes.get_mut(&id)) else { return };
        self.saves.forget(id);
        let is_delayed = matches!(node.place, Place::Delayed);
        if is_delayed || node.writers > 0 || !draft.content.is_empty() {
            tracing::error!("{}: changes were not stored: {why}", node.path);
            node.losses = (node.losses.0 + 1, why);
            self.lost_at = Some(Instant::now());
        }
        if is_delayed {
            node.place = Place::Removed;
            self.unreported.insert(id, why);
            self.unname(id);
        }
        self.outdate(id);
    }
}
