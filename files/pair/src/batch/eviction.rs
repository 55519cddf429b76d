//! Keeps the trash within its bound, and makes space for downloads. The oldest files go first.
//!
//! # Invariants
//! - A file is read before it goes, and returns as a conflict copy if it was edited in the trash.
//! - A file stays while it may still be written: while a program has it open, and for [`TRASH_DELAY`].
//! - Nothing goes for a download that would not fit anyway.

use std::cell::Cell;
use std::collections::VecDeque;
use std::time::Duration;

use gossamer_proto::size;
use tokio::sync::Mutex;

use super::Sides;
use super::trash::{TRASH_DELAY, Trash};
use crate::plan::Fact;
use crate::trash::{TrashedFile, estimate_space, find_bound, list_trash};
use crate::{Clock, Folder, Name, Trouble};

/// What a download leaves free if the trash can give it, for the base and for the user's next save.
const SPARE_BYTES: u64 = 4 << 20;
/// A full trash is emptied by its bound divided by this, so that it is not listed after every batch.
const SLACK_DIVISOR: u64 = 10;

/// What the batches of a session know about the size of the trash.
#[derive(Default)]
pub(super) struct TrashSize {
    /// The last one, if there was any. Whoever evicts holds the lock.
    listing: Mutex<Option<Listing>>,
    /// What has come since that listing began.
    added_bytes: Cell<u64>,
}

/// The trash as it was listed, less what has been evicted since.
struct Listing {
    ended_at: Duration,
    bytes: u64,
    /// The oldest first. They are kept only while downloads need space.
    files: VecDeque<TrashedFile>,
}

impl TrashSize {
    pub(super) fn note_added(&self, size: u64) {
        self.added_bytes.update(|added| added.saturating_add(estimate_space(size)));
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
        let Some(bound) = self.0.guard.folder().measure_space().await.map(find_bound) else { return };
        let mut last = size.listing.lock().await;
        let is_within = |listing: &Listing| listing.bytes.saturating_add(size.added_bytes.get()) <= bound;
        // What has come since a recent listing cannot go yet.
        if last.as_ref().is_some_and(|listing| is_within(listing) || self.is_recent(listing)) {
            return;
        }
        let listing = last.insert(self.list_files().await);
        if listing.bytes > bound {
            self.evict_files(listing, listing.bytes - bound + bound / SLACK_DIVISOR).await;
        }
        listing.files = VecDeque::new();
    }

    /// Fails if the disk has no space for a download, even without the trash. It may wait for [`TRASH_DELAY`].
    pub(super) async fn free_space_for(&self, download_bytes: u64) -> Result<(), Trouble> {
        let find_free =
            async || self.0.guard.folder().measure_space().await.map_or(u64::MAX, |space| space.free_bytes);
        let wanted = download_bytes.saturating_add(SPARE_BYTES);
        if find_free().await >= wanted {
            return Ok(());
        }
        let size = &self.0.guard.trash_size;
        let mut last = size.listing.lock().await;
        let free = find_free().await;
        let fits = |listing: &Listing| free.saturating_add(listing.bytes) >= download_bytes;
        let is_current = |listing: &Listing| size.added_bytes.get() == 0 && self.is_recent(listing);
        let listing = match last.take() {
            Some(listing) if !listing.files.is_empty() && (fits(&listing) || is_current(&listing)) => listing,
            _ => self.list_files().await,
        };
        let listing = last.insert(listing);
        if !fits(listing) {
            let needed = size::bytes(download_bytes);
            let free = size::bytes(free);
            return Err(Trouble::Failed(format!(
                "this disk has no space for it: {needed} are needed, and {free} are free"
            )));
        }
        let freed = self.evict_files(listing, wanted.saturating_sub(free)).await;
        let free = free.saturating_add(freed);
        if free < download_bytes
            && let Some(newest) = listing.files.back()
        {
            self.0.guard.clock().sleep(self.find_delay(newest)).await;
            self.evict_files(listing, wanted - free).await;
        }
        Ok(())
    }

    fn is_recent(&self, listing: &Listing) -> bool {
        self.0.guard.clock().uptime() < listing.ended_at + TRASH_DELAY
    }

    /// How long a file still has to stay. The clock may have been set back.
    fn find_delay(&self, file: &TrashedFile) -> Duration {
        let now = self.0.guard.now();
        let now = Duration::new(now.seconds.try_into().unwrap_or(0), now.nanos);
        TRASH_DELAY.saturating_sub(now.abs_diff(Duration::from_millis(file.trashed_ms())))
    }

    /// A trash that cannot be read has nothing to evict.
    async fn list_files(&self) -> Listing {
        self.0.guard.trash_size.added_bytes.set(0);
        let files = list_trash(self.0.guard.folder()).await.unwrap_or_default();
        let bytes = files.iter().map(|file| estimate_space(file.size())).fold(0, u64::saturating_add);
        Listing { ended_at: self.0.guard.clock().uptime(), bytes, files: files.into() }
    }

    /// Removes the oldest files until they make up `wanted_bytes`, and returns the space that they took.
    async fn evict_files(&self, listing: &mut Listing, wanted_bytes: u64) -> u64 {
        let folder = self.0.guard.folder();
        let mut freed_bytes = 0_u64;
        loop {
            let files = self.take_oldest(listing, wanted_bytes.saturating_sub(freed_bytes));
            if files.is_empty() {
                return freed_bytes;
            }
            let open = folder.find_open(&Vec::from_iter(files.iter().map(|file| file.path.clone()))).await;
            for file in files.iter().filter(|file| !open.contains(&file.path)) {
                if self.0.check_file(&file.path, None).await && folder.remove(&file.path).await.is_ok() {
                    self.0.log.note([Fact::LeftTrash(file.path.clone())]);
                    freed_bytes = freed_bytes.saturating_add(estimate_space(file.size()));
                    self.remove_empty_folders(&file.path).await;
                }
            }
        }
    }

    /// A file that then stays is left to the next listing.
    fn take_oldest(&self, listing: &mut Listing, wanted_bytes: u64) -> Vec<TrashedFile> {
        let mut files = Vec::new();
        let mut bytes = 0_u64;
        while bytes < wanted_bytes
            && let Some(file) = listing.files.pop_front_if(|file| self.find_delay(file).is_zero())
        {
            bytes = bytes.saturating_add(estimate_space(file.size()));
            files.push(file);
        }
        listing.bytes = listing.bytes.saturating_sub(bytes);
        files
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
