//! How long each side of a repository has been left alone, as far as the stamps of its files cannot tell.

use std::time::Duration;

use super::view::View;
use crate::sets::git;

/// A side is at rest when it has not changed for this long. Commands such as `git rebase` hold no lock between their steps.
pub(super) const QUIET: Duration = Duration::from_secs(2);

/// A value, and since when it has been the same.
#[derive(Default)]
struct Debounced<T> {
    value: T,
    since: Duration,
}

impl<T: PartialEq> Debounced<T> {
    fn note(&mut self, value: T, now: Duration) {
        if value != self.value {
            *self = Debounced { value, since: now };
        }
    }

    fn find_pause(&self, now: Duration) -> Option<Duration> {
        Some((self.since + QUIET).saturating_sub(now)).filter(|pause| !pause.is_zero())
    }
}

/// What changes whenever the state in the store does.
#[derive(Clone, Copy, Default, PartialEq)]
struct StoredState {
    last_version: u64,
    lost_names: usize,
}

#[derive(Default)]
pub(super) struct Quiet {
    /// How many names the disk has lost.
    lost_here: Debounced<usize>,
    state_there: Debounced<StoredState>,
    /// Every transaction writes `HEAD`, and needs no quiet time.
    is_transacted: bool,
}

impl Quiet {
    pub(super) fn note_times(&mut self, view: &View, now: Duration) {
        let known = || view.files.iter().filter(|member| member.base.is_some());
        let lost_here = known().filter(|member| member.here.is_none()).count();
        let lost_there = known().filter(|member| member.there.is_none()).count();
        self.lost_here.note(lost_here + view.objects.pruned_here.len(), now);
        let former = self.state_there.value;
        // Each read of a split index touches its shared index.
        let written = view.files.iter().filter(|member| !git::is_shared_index(&member.name));
        let state = StoredState {
            last_version: written.filter_map(|member| Some(member.there?.version)).max().unwrap_or(0),
            lost_names: lost_there + view.objects.pruned_there.len(),
        };
        let is_written = state.last_version != former.last_version;
        self.state_there.note(state, now);
        if is_written || state.lost_names > former.lost_names {
            let head = view.find_head().and_then(|head| head.there);
            self.is_transacted = is_written && head.is_some_and(|head| head.version == state.last_version);
        }
    }

    /// The time until the disk is at rest after its last deletion.
    pub(super) fn find_pause_here(&self, now: Duration) -> Option<Duration> {
        self.lost_here.find_pause(now).filter(|_| self.lost_here.value > 0)
    }

    /// The time until the store is at rest after a change that was no transaction.
    pub(super) fn find_pause_there(&self, view: &View, now: Duration) -> Option<Duration> {
        let has_news = self.state_there.value.lost_names > 0
            || view.files.iter().any(|member| member.hash_there() != member.hash_in_base());
        self.state_there.find_pause(now).filter(|_| has_news && !self.is_transacted)
    }

    /// The time until no further transaction is expected.
    pub(super) fn find_pause_after_transaction(&self, now: Duration) -> Option<Duration> {
        self.state_there.find_pause(now)
    }
}
