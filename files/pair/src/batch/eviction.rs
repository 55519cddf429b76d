//! Keeps the trash within its bound, and makes room for downloads. The oldest files go first.
//!
//! # Invariants
//! - A file is read before it goes, and returns as a conflict copy if it was edited in the trash.
//! - Nothing goes for a download that would not fit anyway.

use std::cell::Cell;

use gossamer_proto::size;
use tokio::sync::Mutex;

use super::Sides;
use super::trash::Trash;
use crate::plan::Fact;
use crate::trash::{TrashedFile, estimate_room, find_bound, list_trash};
use crate::{Folder, Name, Trouble};

/// What a download leaves free if the trash can give it, for the base and for the user's next save.
const SPARE_BYTES: u64 = 4 << 20;
/// A full trash is emptied by its bound divided by this, so that it is not listed after every batch.
const SLACK_DIVISOR: u64 = 10;
/// A file that a program has open stays, because it may still be written. Asking is slow, so of many small files only the first are asked about.
const MAX_OPEN_CHECKS: usize = 64;
const SMALL_BYTES: u64 = 1 << 20;

/// What the batches of a session know about the size of the trash.
#[derive(Default)]
pub(super) struct TrashSize {
    /// As of the last listing, if there was one. Whoever evicts holds the lock.
    listed_bytes: Mutex<Option<u64>>,
    /// What has come since that listing began.
    added_bytes: Cell<u64>,
}

impl TrashSize {
    pub(super) fn note_added(&self, size: u64) {
        self.added_bytes.update(|added| added.saturating_add(estimate_room(size)));
    }
}

pub(super) struct Eviction<'a, S>(pub(super) Trash<'a, S>);

impl<S: Sides> Eviction<'_, S> {
    /// For the end of a batch. Does nothing unless files have come.
    pub(super) async fn trim_if_grown(&self) {
        if self.0.guard.trash_size.added_bytes.get() > 0 {
            self.trim().await;
        }
    }

    /// Brings the trash within its bound.
    pub(super) async fn trim(&self) {
        let size = &self.0.guard.trash_size;
        let Some(bound) = self.0.guard.folder().room().await.map(find_bound) else { return };
        let mut listed_bytes = size.listed_bytes.lock().await;
        if listed_bytes.is_some_and(|listed| listed.saturating_add(size.added_bytes.get()) <= bound) {
            return;
        }
        let (files, mut bytes) = self.list_files().await;
        if bytes > bound {
            bytes -= self.evict_files(&files, bytes - bound + bound / SLACK_DIVISOR).await;
        }
        *listed_bytes = Some(bytes);
    }

    /// Fails if the disk has no room for a download, even without the trash.
    pub(super) async fn make_room(&self, download_bytes: u64) -> Result<(), Trouble> {
        let find_free = async || self.0.guard.folder().room().await.map_or(u64::MAX, |room| room.free_bytes);
        let wanted = download_bytes.saturating_add(SPARE_BYTES);
        if find_free().await >= wanted {
            return Ok(());
        }
        let mut listed_bytes = self.0.guard.trash_size.listed_bytes.lock().await;
        let (files, mut bytes) = self.list_files().await;
        let free = find_free().await;
        let fits = free.saturating_add(bytes) >= download_bytes;
        if fits {
            bytes -= self.evict_files(&files, wanted.saturating_sub(free)).await;
        }
        *listed_bytes = Some(bytes);
        if fits {
            return Ok(());
        }
        let (needed, free) = (size::bytes(download_bytes), size::bytes(free));
        Err(Trouble::Failed(format!(
            "this disk has no space for it: {needed} are needed, and {free} are free"
        )))
    }

    /// Also returns the room that the files take. A trash that cannot be read has nothing to evict.
    async fn list_files(&self) -> (Vec<TrashedFile>, u64) {
        self.0.guard.trash_size.added_bytes.set(0);
        let files = list_trash(self.0.guard.folder()).await.unwrap_or_default();
        let bytes = files.iter().map(|file| estimate_room(file.size())).fold(0, u64::saturating_add);
        (files, bytes)
    }

    /// Removes the first files until they make up `wanted_bytes`, and returns the room that they took.
    async fn evict_files(&self, files: &[TrashedFile], wanted_bytes: u64) -> u64 {
        let (folder, mut freed_bytes) = (self.0.guard.folder(), 0_u64);
        for (position, file) in files.iter().enumerate() {
            if freed_bytes >= wanted_bytes {
                break;
            }
            let is_asked = position < MAX_OPEN_CHECKS || file.size() > SMALL_BYTES;
            if is_asked && folder.is_open(&file.path).await == Ok(true) {
                continue;
            }
            if self.0.check_file(&file.path, None).await && folder.remove(&file.path).await.is_ok() {
                self.0.log.note([Fact::LeftTrash(file.path.clone())]);
                freed_bytes = freed_bytes.saturating_add(estimate_room(file.size()));
                self.remove_empty_folders(&file.path).await;
            }
        }
        freed_bytes
    }

    /// The state folder, the trash and the folder of the day stay.
    async fn remove_empty_folders(&self, removed: &Name) {
        let folders: Vec<&str> = removed.ancestors().skip(3).collect();
        for folder in folders.into_iter().rev() {
            if self.0.guard.folder().remove(&Name::of_valid(folder)).await.is_err() {
                return;
            }
        }
    }
}
