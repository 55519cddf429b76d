//! Stores drafts.
//!
//! # Invariants
//! - A commit has the turn of its node, so the draft does not change meanwhile. Reads go on.
//! - A draft whose room was reserved is not dropped for lack of space, which only other programs on the nodes' disks can cause.
//! - It replaces only the version that it builds on. If there is a newer one of the same file, it is repeated on that.

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::mount::{File, HardLinks, Marks, MountError, Reserving};
use rustix::fs::FileType;
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use crate::error::errno_of;
use crate::names::find::{Detail, Freshness};
use crate::names::path;
use crate::node::{Node, NodeId, Place};
use crate::state::{Detached, FileSystem, State, Turn};

impl FileSystem {
    pub(crate) async fn commit(self: &Arc<Self>, id: NodeId) -> Result<()> {
        let is_dirty = self.state().dirty.contains_key(&id);
        if is_dirty { self.start_commit(id).result().await } else { Ok(()) }
    }

    pub(super) fn start_commit(self: &Arc<Self>, id: NodeId) -> Detached<()> {
        self.detach(async move |fs| match fs.turn(id).await {
            Ok(turn) => fs.commit_in(&turn, id).await,
            Err(_) => Ok(()),
        })
    }

    /// Commits the drafts of this age, and does not wait for that.
    pub(crate) fn start_commits(self: &Arc<Self>, age: Duration) {
        self.start_commits_if(|_, since| since.elapsed() >= age);
    }

    /// Commits the drafts that have not changed for this long, and does not wait for that.
    pub(crate) fn start_idle_commits(self: &Arc<Self>, idle: Duration) {
        let find_edit = |node: &Node| node.draft.as_ref().and_then(|draft| draft.edited);
        self.start_commits_if(|node, _| find_edit(node).is_some_and(|at| at.elapsed() >= idle));
    }

    pub(super) fn start_commits_if(self: &Arc<Self>, is_due: impl Fn(&Node, Instant) -> bool) {
        let state = self.state();
        for (&id, &since) in &state.dirty {
            if let Some(node) = state.nodes.get(&id).filter(|node| is_due(node, since))
                && let Ok(turn) = node.turn.clone().try_lock_owned()
            {
                self.detach(async move |fs| fs.commit_in(&turn, id).await);
            }
        }
    }

    pub(crate) async fn commit_all(self: &Arc<Self>) -> Result<()> {
        let commits: Vec<_> = self.state().dirty.keys().map(|id| self.start_commit(*id)).collect();
        let mut result = Ok(());
        for commit in commits {
            result = result.and(commit.result().await);
        }
        result
    }

    /// Stores the new files of an exclusive mount. Their errors are left for [`FileSystem::settle`].
    pub(crate) async fn commit_delayed(self: &Arc<Self>) {
        let commits: Vec<_> = self.state().delayed.iter().map(|id| self.start_commit(*id)).collect();
        for commit in commits {
            let _ = commit.result().await;
        }
    }

    /// Stores the new files of an exclusive mount, and fails if one was lost since the last call, or waits for space.
    pub(crate) async fn settle(self: &Arc<Self>) -> Result<()> {
        self.commit_delayed().await;
        let mut state = self.state();
        let lost = std::mem::take(&mut state.unreported).into_values().next();
        state.lost_after_close = state.lost_after_close.or(lost);
        match lost {
            Some(why) => Err(why),
            None if state.has_stuck_draft(&state.delayed) => Err(Errno::NOSPC),
            None => Ok(()),
        }
    }

    /// Must not be dropped.
    pub(crate) async fn commit_in(&self, _turn: &Turn, id: NodeId) -> Result<()> {
        loop {
            let stored = self.stored.notified();
            match self.with_node(id, |node| node.draft.as_ref().map(|_| node.staging)) {
                Ok(Some(0)) => break,
                Ok(Some(_)) => stored.await,
                _ => return Ok(()),
            }
        }
        let result = Box::pin(self.store(id)).await;
        // The cache has the former versions of its other names.
        if self.with_node(id, |node| node.names() > 1) == Ok(true) && Box::pin(self.pull()).await.is_err() {
            self.state().cache.clear();
        }
        let mut state = self.state();
        match result {
            Ok(()) => {}
            Err(Errno::NOSPC) if self.has_reservations() && state.has_stuck_draft([&id]) => {}
            Err(why) => state.lose_draft(id, why),
        }
        state.tidy(id);
        self.stored.notify_waiters();
        result
    }

    async fn store(&self, id: NodeId) -> Result<()> {
        // The names of a file with hard links may have the same version.
        let identify_base = |node: &mut Node| (node.entry.version, node.entry.name.clone());
        loop {
            let base = self.with_node(id, identify_base)?;
            match self.try_store(id).await {
                Err(Errno::STALE | Errno::NOENT) => {}
                done => return done,
            }
            self.pull().await?;
            self.refresh(id, Freshness::Recent, Detail::File).await?;
            if self.with_node(id, identify_base)? == base {
                return Err(Errno::STALE);
            }
        }
    }

    async fn try_store(&self, id: NodeId) -> Result<()> {
        let _paths = self.paths.read().await;
        let link = self.with_node(id, |node| node.draft.as_mut()?.hard_link.take())?;
        let link = &link.and_then(|name| self.full(&name, FileType::RegularFile).ok());
        let (evictions, path, base, edit, marks, accessed) = {
            let mut state = self.state();
            let evictions = state.evictions;
            let node = state.node(id)?;
            let edit = node.to_edit().ok_or(node.losses.1)?;
            match (&node.place, &node.file) {
                (Place::Stored, Some(base)) if path::of(&base.entry().name) == node.path => {}
                (Place::Kept, Some(_)) | (Place::Delayed, None) => {}
                _ => return Err(Errno::STALE),
            }
            node.is_committing = true;
            let accessed = node.find_access_time(self.volume.extras());
            let (path, base, is_folder) = (node.path.clone(), node.file.clone(), node.entry.is_folder());
            let timing = node.draft.as_ref().map(|draft| draft.timing).unwrap_or_default();
            let marks = if is_folder {
                Marks { timing, ..Marks::default() }
            } else {
                state.saves.choose_marks(id, base.as_ref())
            };
            (evictions, path, base, edit, marks, accessed)
        };
        let (path, base, edit) = (&path, &base, &edit);
        let stored = self.send(evictions, path, |session| async move {
            let session = Reserving(&session).for_writes().with_marks(marks).with_access_time(accessed);
            let written = match base {
                Some(base) => session.write(base, edit).await,
                None => HardLinks::carry_in(session, link.as_deref()).create(path, edit).await,
            };
            // Too large attributes have the same error number, but no wait helps them.
            match written {
                Err(full @ MountError::NoSpace(_)) => Ok(Err(full)),
                other => other.map(Ok),
            }
        });
        let stored = stored.await;
        let mut state = self.state();
        let node = state.node(id)?;
        node.is_committing = false;
        if let Some(draft) = &mut node.draft {
            draft.awaits_space = matches!(stored, Ok(Err(_)));
        }
        let stored = stored?.map_err(errno_of(path))?;
        state.saves.note_stored(id, base.as_ref(), &stored, marks);
        state.note_stored(id, stored)
    }

    /// Merges the patches of files that have been closed for this long, or of all if the mount stops.
    pub(crate) async fn merge_patches(&self, closed_for: Duration) {
        let is_due = |state: &State, id: &NodeId| {
            let is_closed = state.nodes.get(id).is_none_or(|node| node.handles == 0 && node.draft.is_none());
            state
                .patched
                .get(id)
                .is_some_and(|used| state.is_stopping || (is_closed && used.elapsed() >= closed_for))
        };
        let due: Vec<NodeId> = {
            let state = self.state();
            state.patched.keys().copied().filter(|id| is_due(&state, id)).collect()
        };
        for id in due {
            let _turn = self.turn(id).await;
            if !is_due(&self.state(), &id) {
                continue;
            }
            if let Err(errno) = Box::pin(self.merge(id)).await {
                tracing::debug!(%errno, "patches are left to the cluster");
            }
            let mut state = self.state();
            state.patched.remove(&id);
            state.tidy(id);
        }
    }

    async fn merge(&self, id: NodeId) -> Result<()> {
        let evictions = self.state().evictions;
        if let Some(file) = &self.refresh(id, Freshness::Recent, Detail::File).await?.filter(File::is_patched)
        {
            let merged = self
                .send(evictions, &file.entry().name, |session| async move { session.merge(file).await })
                .await?;
            self.state().cache.add_written(merged.into());
        }
        Ok(())
    }
}

impl State {
    fn note_stored(&mut self, id: NodeId, file: File) -> Result<()> {
        self.take_draft(id);
        let grown_bytes = file.entry().size.saturating_sub(self.node(id)?.entry.size);
        self.room.note_growth(grown_bytes);
        let node = self.node(id)?;
        (node.entry, node.touched) = (file.entry().clone(), None);
        (node.content, node.file) = (Some(file.blake3()), Some(file.clone()));
        if matches!(node.place, Place::Stored | Place::Delayed) {
            (node.place, node.named) = (Place::Stored, node.named.max(node.entry.version));
            match file.is_patched() {
                true => self.patched.insert(id, Instant::now()),
                false => self.patched.remove(&id),
            };
            self.tops.note(&file, Instant::now());
            self.cache.add_written(file.into());
        }
        Ok(())
    }
}
