//! Finds where the saves of programs end, so that undo and watchers can tell a whole file from half of one (ADR 86).
//!
//! A save ends at `fsync`, or when the handles that wrote are released. The kernel's flush comes earlier, at each `close` of a copy of the
//! descriptor, and must store the data. If that looks like the last `close`, the record is marked as finished at once, and corrected if the
//! handle writes on. Otherwise the mark is cleared afterwards, by the next write or else by a command of its own.
//!
//! # Invariants
//! - No program waits for such a command.
//! - A save that has lost data is never finished.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use gossamer_client::Hash;
use gossamer_client::mount::{File, Marks, Session};
use gossamer_proto::name::internal;
use gossamer_proto::save::SETTLED_AFTER;
use gossamer_proto::v1::SaveState;
use tokio::time::Instant;

use super::open::HandleId;
use crate::node::NodeId;
use crate::state::FileSystem;

/// How long ended saves are gathered. They then share log entries, and those that are replaced meanwhile need none.
const GATHER_TIME: Duration = Duration::from_millis(50);
const CONCURRENT_FINISHES: usize = 64;

/// The version and the name of a record.
type RecordId = (u64, String);

fn id_of(file: &File) -> RecordId {
    (file.entry().version, file.entry().name.clone())
}

/// The saves of this mount.
#[derive(Default)]
pub(crate) struct Saves {
    /// Of open files.
    running: HashMap<NodeId, Save>,
    /// Records that are marked as unfinished, although their saves have ended.
    due: BTreeSet<RecordId>,
    is_sending: bool,
}

#[derive(Default)]
struct Save {
    /// Handles that have changed the content, and whose save has not ended.
    writers: BTreeSet<HandleId>,
    /// The handle whose flush was taken for the end of its save.
    presumed_closed: Option<HandleId>,
    stored: Option<Stored>,
}

/// The record that this mount has last written for a file.
struct Stored {
    id: RecordId,
    blake3: Hash,
    is_empty: bool,
    at: Instant,
    /// The writers that had not ended when it was stored, and have not since.
    awaited: BTreeSet<HandleId>,
    /// One of its writers has written on, so it is the end of no save.
    is_continued: bool,
}

impl Saves {
    /// Notes that a handle has created a file or changed its content.
    pub(crate) fn note_change(&mut self, id: NodeId, handle: HandleId) {
        let save = self.running.entry(id).or_default();
        let was_presumed_closed = save.presumed_closed.take() == Some(handle);
        save.writers.insert(handle);
        if let Some(stored) =
            save.stored.as_mut().filter(|it| was_presumed_closed || it.awaited.contains(&handle))
        {
            stored.is_continued = true;
            self.due.remove(&stored.id);
        }
    }

    /// Ends the save of a handle that seems to be closed.
    pub(super) fn presume_closed(&mut self, id: NodeId, handle: HandleId) {
        if let Some(save) = self.running.get_mut(&id).filter(|save| save.writers.contains(&handle)) {
            save.presumed_closed = Some(handle);
            save.end(|writer| writer == handle, &mut self.due);
        }
    }

    /// Ends the save of a handle.
    pub(super) fn note_release(&mut self, id: NodeId, handle: HandleId) {
        if let Some(save) = self.running.get_mut(&id) {
            save.end(|writer| writer == handle, &mut self.due);
        }
    }

    /// Ends the saves of all handles of a file.
    pub(crate) fn note_sync(&mut self, id: NodeId) {
        if let Some(save) = self.running.get_mut(&id) {
            save.presumed_closed = None;
            save.end(|_| true, &mut self.due);
        }
    }

    pub(crate) fn has_writers(&self) -> bool {
        self.running.values().any(|save| !save.writers.is_empty())
    }

    /// Ends the saves of all files, none of which is open any longer.
    pub(crate) fn end_all(&mut self) {
        for save in self.running.values_mut() {
            save.end(|_| true, &mut self.due);
        }
    }

    /// Ends the saves of files that stay open, but no longer change.
    fn end_settled(&mut self) {
        let is_settled = |stored: &Stored| {
            !stored.is_empty && !stored.is_continued && stored.at.elapsed() >= SETTLED_AFTER
        };
        for save in self.running.values_mut() {
            if let Some(awaited) =
                save.stored.as_ref().filter(|it| is_settled(it)).map(|it| it.awaited.clone())
            {
                save.end(|writer| awaited.contains(&writer), &mut self.due);
            }
        }
    }

    /// Returns the marks for the draft of a file, which replaces `base`.
    pub(super) fn choose_marks(&self, id: NodeId, base: Option<&File>) -> Marks {
        let save = self.running.get(&id);
        // The content is compared, because a rename gives it another version.
        let is_step = |base: &File| {
            let stored = save.and_then(|save| save.stored.as_ref());
            stored.is_some_and(|it| it.blake3 == base.blake3() && (it.is_continued || !it.awaited.is_empty()))
        };
        let replaced = match base {
            Some(base) if self.due.contains(&id_of(base)) => SaveState::Finished,
            Some(base) if is_step(base) => SaveState::Unfinished,
            _ => SaveState::Unknown,
        };
        let is_running = save.is_some_and(|save| !save.writers.is_empty());
        Marks {
            written: if is_running { SaveState::Unfinished } else { SaveState::Finished },
            replaced,
            ..Marks::default()
        }
    }

    /// Notes that `file` was written with these marks.
    pub(crate) fn note_stored(&mut self, id: NodeId, base: Option<&File>, file: &File, marks: Marks) {
        if let Some(base) = base.filter(|_| marks.replaced == SaveState::Finished) {
            self.due.remove(&id_of(base));
        }
        let awaited = self.running.get(&id).map(|save| save.writers.clone()).unwrap_or_default();
        if marks.written == SaveState::Unfinished && awaited.is_empty() {
            self.due.insert(id_of(file));
        }
        if let Some(save) = self.running.get_mut(&id) {
            let (blake3, is_empty) = (file.blake3(), file.entry().size == 0);
            save.stored = Some(Stored {
                id: id_of(file),
                blake3,
                is_empty,
                at: Instant::now(),
                awaited,
                is_continued: false,
            });
        }
    }

    /// Forgets a file that is closed, or has lost its draft.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.running.remove(&id);
    }
}

impl Save {
    fn end(&mut self, ends: impl Fn(HandleId) -> bool, due: &mut BTreeSet<RecordId>) {
        self.writers.retain(|writer| !ends(*writer));
        let Some(stored) = self.stored.as_mut().filter(|stored| !stored.awaited.is_empty()) else { return };
        stored.awaited.retain(|writer| !ends(*writer));
        if stored.awaited.is_empty() && !stored.is_continued {
            due.insert(stored.id.clone());
        }
    }
}

/// Clears the marks of saves that have ended.
pub(crate) struct Finisher<'a>(pub(crate) &'a Arc<FileSystem>);

impl Finisher<'_> {
    /// Sends what is due soon, and does not wait for that.
    pub(super) fn start(&self) {
        let saves = &mut self.0.state().saves;
        if saves.due.is_empty() || std::mem::replace(&mut saves.is_sending, true) {
            return;
        }
        self.0.detach(async |fs| {
            tokio::time::sleep(GATHER_TIME).await;
            Finisher(&fs).send_due().await;
            fs.state().saves.is_sending = false;
            Finisher(&fs).start();
            Ok(())
        });
    }

    /// Also finishes saves whose files have been left open.
    pub(crate) fn start_settled(&self) {
        self.0.state().saves.end_settled();
        self.start();
    }

    pub(crate) async fn send_due(&self) {
        let (fs, due) = (self.0, self.0.state().saves.due.clone());
        let finish = |record: RecordId| async move {
            let ((version, name), evictions) = (&record, fs.state().evictions);
            let is_due = fs.state().saves.due.contains(&record);
            if is_due && !internal::is_internal(name) {
                let send =
                    |session: Session| async move { session.finish_save(name.clone(), *version).await };
                if let Err(errno) = fs.send(evictions, name, send).await {
                    tracing::debug!(%errno, "a save stays marked as unfinished");
                }
            }
            fs.state().saves.due.remove(&record);
        };
        futures_util::stream::iter(due).for_each_concurrent(CONCURRENT_FINISHES, finish).await;
    }
}
