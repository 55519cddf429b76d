//! Takes writes into memory. Full chunks go to the cluster in batches while the program writes on, and a writer waits when memory is full.

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::Bytes;
use gossamer_client::mount::{CHUNK_BYTES, Reserving};
use gossamer_proto::limits::FILE_BYTES;
use gossamer_proto::v1::Room;
use rustix::io::{Errno, Result};

use super::open::HandleId;
use super::reserve::{Change, Reserver};
use crate::drops::content::DropContent;
use crate::node::NodeId;
use crate::state::{FileSystem, State};

const BATCH_CHUNKS: u64 = 16;
/// How often a waiting writer looks for drafts that can be committed.
const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Copy)]
pub(crate) enum Position {
    At(u64),
    /// The end of the file, which the kernel believes to be here.
    End(u64),
}

pub(super) fn check_size(size: u64) -> Result<()> {
    if size <= FILE_BYTES { Ok(()) } else { Err(Errno::FBIG) }
}

impl State {
    pub(super) fn note_write(&mut self, id: NodeId, handle: HandleId) {
        self.saves.note_change(id, handle);
        self.handles.entry(handle).and_modify(|handle| handle.has_written = true);
    }
}

impl FileSystem {
    pub(crate) async fn write(
        self: &Arc<Self>,
        handle: HandleId,
        position: Position,
        data: Bytes,
    ) -> Result<()> {
        let id = self.state().check(handle)?;
        if self.is_dropped(id) {
            return Box::pin(DropContent { fs: self, id }.write(handle, position, data)).await;
        }
        let change = Change::Write(position, data.len() as u64);
        let id = self.write_to_draft(handle, position, data, change).await?;
        self.commit_if_at_risk(id, handle).await
    }

    /// Lets the first write of a handle wait for the cluster if that may well refuse it.
    pub(super) async fn commit_if_at_risk(self: &Arc<Self>, id: NodeId, handle: HandleId) -> Result<()> {
        let is_at_risk =
            self.state().handles.get_mut(&handle).is_some_and(|it| std::mem::take(&mut it.is_at_risk));
        if is_at_risk { self.commit(id).await } else { Ok(()) }
    }

    /// Takes the changed pages of a mapping.
    pub(crate) async fn write_back(
        self: &Arc<Self>,
        handle: HandleId,
        offset: u64,
        data: Bytes,
    ) -> Result<()> {
        let change = Change::WriteBack(offset, data.len() as u64);
        self.write_to_draft(handle, Position::At(offset), data, change).await.map(drop)
    }

    async fn write_to_draft(
        self: &Arc<Self>,
        handle: HandleId,
        position: Position,
        data: Bytes,
        change: Change,
    ) -> Result<NodeId> {
        let (Position::At(offset) | Position::End(offset)) = position;
        let (id, end) = (self.state().check(handle)?, offset.saturating_add(data.len() as u64));
        check_size(end)?;
        if let Position::At(offset) = position {
            self.prepare_hole(id, offset).await?;
        }
        self.keep_appends_apart(id, position).await?;
        self.wait_for_memory().await?;
        let (_turn, hold) = Reserver(self).prepare_change(id, change).await?;
        let mut state = self.state();
        state.check(handle)?;
        let evictions = state.admit(id)?;
        if matches!(position, Position::End(_)) && state.node(id)?.size() != offset {
            state.outdate(id);
        }
        state.add_hold(id, hold)?;
        let batch = state.edit(id, |draft| {
            draft.touch();
            match position {
                Position::At(_) => draft.content.write(offset, &data),
                Position::End(_) => draft.content.append(&data),
            }
            draft.content.batch(end, BATCH_CHUNKS)
        })?;
        state.note_write(id, handle);
        if let Some((first, chunks)) = batch {
            state.node(id)?.staging += 1;
            self.detach(async move |fs| fs.stage(evictions, id, first, chunks).await);
        }
        Ok(id)
    }

    /// Makes a file at least this long. The new part has to fit on the disks, but its room is held only until the commit.
    pub(crate) async fn extend(self: &Arc<Self>, handle: HandleId, size: u64) -> Result<()> {
        check_size(size)?;
        let id = self.state().check(handle)?;
        if self.is_dropped(id) {
            return Box::pin(DropContent { fs: self, id }.extend(size)).await;
        }
        self.prepare_hole(id, size).await?;
        self.keep_appends_apart(id, Position::At(size)).await?;
        let (_turn, hold) = Reserver(self).prepare_change(id, Change::Allocate(size)).await?;
        let mut state = self.state();
        state.admit(id)?;
        state.add_hold(id, hold)?;
        state.saves.note_change(id, handle);
        state.edit(id, |draft| {
            draft.touch();
            draft.content.extend(size);
        })
    }

    /// Hashes the zeros that a file gets if it grows to this size. The call can be interrupted meanwhile, and has then changed nothing.
    pub(super) async fn prepare_hole(&self, id: NodeId, end: u64) -> Result<()> {
        let size = self.with_node(id, |node| node.size())?;
        if end > size {
            Box::pin(self.volume.holes().prepare(size..end)).await;
        }
        Ok(())
    }

    /// Stores a draft before it would have both appends and other changes. Its appends could then overwrite those of another client.
    pub(super) async fn keep_appends_apart(self: &Arc<Self>, id: NodeId, next: Position) -> Result<()> {
        let would_mix = self.with_node(id, |node| {
            node.draft.as_ref().is_some_and(|draft| draft.content.would_pin_appends(next))
        })?;
        if would_mix && !self.is_exclusive() { self.commit(id).await } else { Ok(()) }
    }

    async fn wait_for_memory(self: &Arc<Self>) -> Result<()> {
        loop {
            let stored = self.stored.notified();
            if self.state().dirty_bytes < self.config.memory().dirty_bytes {
                return Ok(());
            }
            let is_stuck = {
                let state = self.state();
                state.has_stuck_draft(state.dirty.keys())
            };
            if is_stuck {
                self.commit_all().await?;
                continue;
            }
            self.start_commits_if(|node, _| node.staging == 0);
            let _ = tokio::time::timeout(MEMORY_POLL_INTERVAL, stored).await;
        }
    }

    /// If this fails, the chunks stay in memory, and the commit reports what is wrong.
    async fn stage(&self, evictions: u64, id: NodeId, first: u64, chunks: Vec<Bytes>) -> Result<()> {
        let (name, chunks) = (&self.with_node(id, |node| node.path.clone())?, &chunks);
        let staged = self
            .send(evictions, name, |session| async move {
                Reserving(&session).for_writes().stage(name, first, chunks.clone()).await
            })
            .await;
        let mut state = self.state();
        self.stored.notify_waiters();
        let node = state.node(id)?;
        node.staging -= 1;
        let (Ok(staged), Some(_)) = (staged, &node.draft) else { return Ok(()) };
        state.edit(id, |draft| {
            for ((number, chunk), staged) in (first..).zip(chunks).zip(staged) {
                if draft.content.release(number, chunk) {
                    draft.staged.insert(number, staged);
                    if let Some(hold) = &mut draft.hold {
                        hold.release(Room { disk_bytes: CHUNK_BYTES, ..Room::default() });
                    }
                }
            }
        })
    }
}
