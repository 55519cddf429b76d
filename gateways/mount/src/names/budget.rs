//! Decides when the cache of names is dropped to bound its memory.
//!
//! `find`, `du` and Samba look at each name of a folder after they have listed it. That takes a request for each name that the cache has
//! lost, so a folder has to fit, however large it is.
//!
//! # Invariants
//! - While names are in use, the cache takes at most twice its usual limit and its largest listing. An idle cache returns to that limit.
//! - A listing begins with room for one as large as the largest, so that it is not dropped before its names have been used.
//!
//! # What it does not guarantee
//! - That a large folder stays while its subfolders add more names than the usual limit.

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::mount::MetadataCache;
use tokio::time::Instant;

use crate::state::{FileSystem, State};

/// Covers the time in which a program sorts a large listing, or a client of Samba displays a part of one.
const IDLE_TIME: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct NameBudget {
    /// Since the cache was last dropped.
    largest_listing_bytes: usize,
    /// When a name was last looked up or listed.
    used: Option<Instant>,
    /// Each [`Fetch`] has a clone.
    fetches: Arc<()>,
}

/// A listing that is being fetched from the cluster.
pub(super) struct Fetch {
    _counted: Arc<()>,
    bytes_before: usize,
}

impl NameBudget {
    pub(super) fn note_use(&mut self) {
        self.used = Some(Instant::now());
    }

    fn begin_fetch(&self, bytes: usize) -> Fetch {
        Fetch { _counted: self.fetches.clone(), bytes_before: bytes }
    }

    fn end_fetch(&mut self, fetch: Fetch, bytes: usize) {
        self.largest_listing_bytes = self.largest_listing_bytes.max(bytes.saturating_sub(fetch.bytes_before));
        self.note_use();
    }

    fn has_room_for_listing(&self, bytes: usize, usual_bytes: usize) -> bool {
        bytes <= usual_bytes + self.find_allowance(usual_bytes)
    }

    /// Room for the largest listing, and for the subfolders of a large one.
    fn find_allowance(&self, usual_bytes: usize) -> usize {
        self.largest_listing_bytes + self.largest_listing_bytes.min(usual_bytes)
    }

    /// The size of a listing that is still being fetched is not known, so nothing is too much meanwhile.
    fn is_exceeded(&self, bytes: usize, usual_bytes: usize) -> bool {
        let is_in_use = self.used.is_some_and(|at| at.elapsed() < IDLE_TIME);
        let allowance =
            if is_in_use { self.find_allowance(usual_bytes) + self.largest_listing_bytes } else { 0 };
        Arc::strong_count(&self.fetches) == 1 && bytes > usual_bytes + allowance
    }
}

impl Fetch {
    pub(super) fn begin(state: &State, extras: &MetadataCache) -> Fetch {
        state.budget.begin_fetch(count_bytes(state, extras))
    }

    /// The listing is in the cache now.
    pub(super) fn end(self, state: &mut State, extras: &MetadataCache) {
        let bytes = count_bytes(state, extras);
        state.budget.end_fetch(self, bytes);
    }
}

/// Drops the cache if it is over its limit.
pub(crate) fn trim_names(fs: &FileSystem) {
    let mut state = fs.state();
    state.forget_unused();
    let bytes = count_bytes(&state, fs.volume.extras());
    if state.budget.is_exceeded(bytes, fs.config.memory().name_bytes) {
        drop_names(&mut state, fs.volume.extras());
    }
}

/// Drops the cache if a further listing could take it over its limit, and returns whether it did.
pub(super) fn make_room_for_listing(fs: &FileSystem) -> bool {
    let mut state = fs.state();
    let bytes = count_bytes(&state, fs.volume.extras());
    let has_room = state.budget.has_room_for_listing(bytes, fs.config.memory().name_bytes);
    if !has_room {
        drop_names(&mut state, fs.volume.extras());
    }
    !has_room
}

fn count_bytes(state: &State, extras: &MetadataCache) -> usize {
    state.cache.bytes + extras.memory_bytes() + state.times.stamps.bytes()
}

fn drop_names(state: &mut State, extras: &MetadataCache) {
    state.cache.clear();
    extras.clear();
    state.times.stamps.forget_unused();
    state.budget.largest_listing_bytes = 0;
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL_BYTES: usize = 32;

    #[test]
    fn a_large_folder_stays_while_names_are_used() {
        let mut budget = NameBudget::default();
        let fetch = budget.begin_fetch(USUAL_BYTES);
        assert!(!budget.is_exceeded(500, USUAL_BYTES), "the listing is still arriving");
        budget.end_fetch(fetch, 520);
        assert!(!budget.is_exceeded(520, USUAL_BYTES));
        assert!(budget.has_room_for_listing(550, USUAL_BYTES), "subfolders do not displace it");
        assert!(budget.is_exceeded(1100, USUAL_BYTES), "lookups do not grow the cache without limit");
        budget.used = Instant::now().checked_sub(IDLE_TIME);
        assert!(budget.is_exceeded(520, USUAL_BYTES));
    }

    #[test]
    fn a_walk_loses_no_folder_while_it_is_there() {
        for listing_bytes in [1, 20, 33, 500] {
            let mut budget = NameBudget::default();
            let mut bytes = 0;
            for _ in 0..100 {
                if !budget.has_room_for_listing(bytes, USUAL_BYTES) {
                    budget = NameBudget::default();
                    bytes = 0;
                }
                let fetch = budget.begin_fetch(bytes);
                bytes += listing_bytes;
                budget.end_fetch(fetch, bytes);
                assert!(!budget.is_exceeded(bytes, USUAL_BYTES), "{listing_bytes}");
                assert!(bytes <= 2 * (USUAL_BYTES + listing_bytes), "{listing_bytes}");
            }
        }
    }
}
