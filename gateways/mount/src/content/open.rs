//! Opens, syncs and closes files.
//!
//! The kernel opens a node that it may have found a second ago. If the name may belong to another file by now, the answer is ESTALE, at which
//! the kernel looks the path up again. It does so only once, so the second attempt takes the file that this lookup has found.

use std::sync::Arc;

use gossamer_client::mount::File;
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use super::closer::ClosingThread;
use super::read::ReadAhead;
use super::saves::Finisher;
use crate::Access;
use crate::drops::content::DropContent;
use crate::locks::LockOwner;
use crate::names::find::{CACHE_TIME, Detail, Freshness};
use crate::names::new_file::NewFile;
use crate::names::path;
use crate::node::{NodeId, Place};
use crate::state::{FileSystem, State};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct HandleId(pub(crate) u64);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Read,
    Write,
}

/// An open file.
pub(crate) struct Handle {
    pub(crate) node: NodeId,
    purpose: Purpose,
    /// Whether it counts among the writers of its node.
    awaits_close: bool,
    /// The thread that has opened it.
    pub(crate) opener: u32,
    pub(super) has_written: bool,
    /// The losses of its node before it was opened.
    losses: u64,
    /// Whether its next write waits until it is stored.
    pub(super) is_at_risk: bool,
    pub(super) ahead: ReadAhead,
}

/// An `open` that the kernel is about to repeat.
pub(crate) struct Reopening {
    since: Instant,
    pub(crate) found: Option<(NodeId, File)>,
}

impl Reopening {
    pub(crate) fn is_recent(&self) -> bool {
        self.since.elapsed() < CACHE_TIME
    }
}

impl FileSystem {
    pub(crate) async fn open(&self, id: NodeId, purpose: Purpose, thread: u32) -> Result<HandleId> {
        // Windows opens a previous version for writing when it restores it, and only reads.
        let is_version = self.with_node(id, |node| matches!(node.place, Place::Past(1.., _)))?;
        let is_of_share = matches!(self.config.access, Access::Within(_));
        let purpose = if is_version && is_of_share { Purpose::Read } else { purpose };
        if purpose == Purpose::Write {
            self.state().admit(id)?;
        }
        let reopening = self.state().reopening.remove(&thread);
        let _turn = self.turn(id).await?;
        let refreshed = self.refresh(id, Freshness::Current, Detail::File).await;
        let is_at_risk = purpose == Purpose::Write && self.is_at_risk(id).await;
        let mut state = self.state();
        let has_moved = state.node(id)?.has_just_moved();
        let file = match (refreshed, reopening) {
            (Ok(file), reopening) if !has_moved || reopening.is_some() => file,
            (Err(Errno::STALE), Some(Reopening { found: Some((found, file)), .. })) if found == id => {
                Some(file)
            }
            (Ok(_) | Err(Errno::STALE), _) => {
                state.reopening.insert(thread, Reopening { since: Instant::now(), found: None });
                return Err(Errno::STALE);
            }
            (Err(errno), _) => return Err(errno),
        };
        if purpose == Purpose::Write {
            state.require_write_right(id)?;
        }
        state.build_on(id, file)?;
        let handle = state.add_handle(id, purpose, thread)?;
        state.handles.entry(handle).and_modify(|handle| handle.is_at_risk = is_at_risk);
        Ok(handle)
    }

    pub(crate) async fn sync(self: &Arc<Self>, handle: HandleId) -> Result<()> {
        let id = self.state().check(handle)?;
        if self.is_dropped(id) {
            return self.flush_dropped(id).await;
        }
        self.state().saves.note_sync(id);
        let (committed, settled) = tokio::join!(self.commit(id), self.settle());
        Finisher(self).start();
        committed.and(settled).and_then(|()| self.state().check(handle).map(drop))
    }

    /// Closes one descriptor of an open file, which releases the `fcntl` locks of its process.
    pub(crate) async fn close(
        self: &Arc<Self>,
        handle: HandleId,
        owner: LockOwner,
        thread: u32,
    ) -> Result<()> {
        let closer = self.state().find_closer(handle, thread);
        let (id, purpose) = self.state().note_close(handle)?;
        self.unlock_all(id, |lock| lock.owner == owner);
        // A file may also have been created for reading.
        if self.is_dropped(id) && (purpose == Purpose::Write || self.with_node(id, |node| node.writers)? == 0)
        {
            return self.flush_dropped(id).await;
        }
        if purpose == Purpose::Read {
            return Ok(());
        }
        if let Some(closer) = closer
            && closer.closes_last_copy().await
        {
            self.state().saves.presume_closed(id, handle);
        }
        let waits = match self.with_node(id, |node| node.place.clone())? {
            Place::Delayed => self.is_at_risk(id).await,
            place => matches!(place, Place::Stored | Place::Removed),
        };
        let committed = if waits { self.commit(id).await } else { Ok(()) };
        let mut state = self.state();
        let checked = state.check(handle);
        if checked.is_err() {
            state.unreported.remove(&id);
        }
        committed.and(checked).map(drop)
    }

    async fn flush_dropped(self: &Arc<Self>, id: NodeId) -> Result<()> {
        self.detach(async move |fs| DropContent { fs: &fs, id }.flush().await).result().await
    }

    /// Ends an open file. No program waits for this.
    pub(crate) fn release(self: &Arc<Self>, handle: HandleId) -> Result<()> {
        let (id, _) = self.state().note_close(handle)?;
        self.unlock_all(id, |lock| lock.handle == handle);
        self.state().saves.note_release(id, handle);
        Finisher(self).start();
        let mut state = self.state();
        state.handles.remove(&handle);
        state.fenced.remove(&handle);
        state.patched.entry(id).and_modify(|used| *used = Instant::now());
        let is_outdated = state.outdated.contains(&id);
        let node = state.node(id)?;
        node.handles -= 1;
        if node.handles > 0 {
            return Ok(());
        }
        node.has_old_pages = is_outdated;
        if let (Place::Kept, Some(file)) = (&node.place, &node.file) {
            self.discard(file.clone());
            node.place = Place::Removed;
            state.take_draft(id);
        } else if matches!(node.place, Place::Delayed) {
            NewFile { fs: self, id }.store_soon();
        } else if node.draft.is_some() {
            self.start_commit(id);
        }
        state.tidy(id);
        Ok(())
    }
}

impl State {
    /// Gives a node a base, even if the feed has just named a newer version.
    pub(super) fn build_on(&mut self, id: NodeId, file: Option<File>) -> Result<()> {
        let (Some(file), node) = (file, self.node(id)?) else { return Ok(()) };
        if node.file.is_none() {
            node.entry = file.entry().clone();
        }
        self.adopt(id, &file);
        Ok(())
    }

    pub(crate) fn next_handle(&mut self) -> HandleId {
        self.last_handle += 1;
        HandleId(self.last_handle)
    }

    pub(crate) fn add_handle(&mut self, id: NodeId, purpose: Purpose, opener: u32) -> Result<HandleId> {
        let (handle, awaits_close) = (self.next_handle(), purpose == Purpose::Write);
        let node = self.node(id)?;
        node.handles += 1;
        node.writers += usize::from(awaits_close);
        let losses = node.losses.0;
        let ahead = ReadAhead::default();
        self.handles.insert(
            handle,
            Handle {
                node: id,
                purpose,
                awaits_close,
                opener,
                has_written: false,
                losses,
                is_at_risk: false,
                ahead,
            },
        );
        Ok(handle)
    }

    /// Describes a flush that may end a save. A shell closes a copy before the first write, and a delayed file waits for its release anyway.
    fn find_closer(&self, handle: HandleId, thread: u32) -> Option<ClosingThread> {
        let handle = self.handles.get(&handle).filter(|handle| handle.awaits_close && handle.has_written)?;
        let node = self.nodes.get(&handle.node).filter(|node| matches!(node.place, Place::Stored))?;
        Some(ClosingThread { thread, opener: handle.opener, part: path::split(&node.path).1.to_owned() })
    }

    /// The newest handle of a node whose first `close` is still to come.
    pub(super) fn find_newest_writer(&self, id: NodeId) -> Option<HandleId> {
        self.nodes.get(&id).filter(|node| node.writers > 0)?;
        self.handles
            .iter()
            .filter(|(_, it)| it.node == id && it.awaits_close)
            .map(|(handle, _)| *handle)
            .max()
    }

    /// The node of a handle that has lost neither data nor a lock.
    pub(crate) fn check(&mut self, handle: HandleId) -> Result<NodeId> {
        let &Handle { node, losses, .. } = self.handles.get(&handle).ok_or(Errno::BADF)?;
        match self.nodes.get(&node).ok_or(Errno::STALE)?.losses {
            (now, why) if now > losses => Err(why),
            _ if self.fenced.contains(&handle) => Err(Errno::IO),
            _ => Ok(node),
        }
    }

    fn note_close(&mut self, handle: HandleId) -> Result<(NodeId, Purpose)> {
        let handle = self.handles.get_mut(&handle).ok_or(Errno::BADF)?;
        let (id, purpose, was_writer) =
            (handle.node, handle.purpose, std::mem::take(&mut handle.awaits_close));
        self.node(id)?.writers -= usize::from(was_writer);
        Ok((id, purpose))
    }
}
