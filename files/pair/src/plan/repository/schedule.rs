//! When one repository is considered: its pauses, its attempts after a failure, and why it is listed.
//!
//! # Invariants
//! - A repository that has waited for [`PATIENCE`] is listed. A single run then leaves it alone, and a watch goes on trying.

use std::mem;
use std::time::Duration;

use super::job::{Ending, Work};
use super::progress::{Next, Progress, SHORT_PAUSE, check_removal};
use super::pruning::Packed;
use super::steps::Presence;
use super::{Context, Phase, is_settled};
use crate::plan::task::StepError;
use crate::{Hold, Mode, Name, RepositoryWait, Side, Trouble};

/// How long a repository waits before it is listed.
const PATIENCE: Duration = Duration::from_secs(6);
/// How often a listed repository is considered although its rows are unchanged.
const WAIT_PAUSE: Duration = Duration::from_secs(10);
/// The pause after a first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
const MAX_DOUBLINGS: u32 = 8;
/// A repository that has changed under this many attempts in a row is left alone for a while.
const MAX_ATTEMPTS: u32 = 8;

#[derive(Default)]
pub(super) struct Schedule {
    pub(super) progress: Progress,
    pub(super) presence: Presence,
    /// It has to be considered at the next turn at which its names have no steps.
    pub(super) is_dirty: bool,
    pub(super) is_running: bool,
    /// This run has nothing more to do with it.
    pub(super) is_finished: bool,
    pub(super) due: Option<Duration>,
    /// The store is listed again when the pause is over.
    needs_listing: bool,
    /// It is due to be removed from this side, and may not be yet.
    awaited_removal: Option<Side>,
    pub(super) waiting_since: Option<Duration>,
    attempts: u32,
    failures: u32,
    pub(super) trouble: Option<Trouble>,
    /// Both sides were read anew since `trouble` was found, so it may be gone.
    pub(super) is_rechecked: bool,
}

impl Schedule {
    pub(super) fn consider(
        &mut self,
        name: &Name,
        context: &mut Context<'_>,
        has_room: bool,
    ) -> Option<Work> {
        if self.is_running || self.is_finished {
            return None;
        }
        let now = context.now;
        context.is_due = self.due.take_if(|due| *due <= now).is_some();
        if context.is_due && mem::take(&mut self.needs_listing) {
            context.wants_listing = true;
            self.is_dirty = true;
            return None;
        }
        self.is_dirty |= context.is_due;
        if let Some(side) = self.awaited_removal {
            match check_removal(name, side, context) {
                None => {
                    self.awaited_removal = None;
                    self.note_change();
                }
                Some(Next::Hold(..)) => self.is_dirty |= self.waiting_since.is_none(),
                Some(_) => {}
            }
        }
        if !self.is_dirty || !has_room {
            return None;
        }
        if context.has_work_within(name.as_str()) {
            // Moving objects is no waiting, however long it takes.
            self.waiting_since.take_if(|_| self.progress.is_moving_objects(context));
            return None;
        }
        self.is_dirty = false;
        self.due = None;
        self.needs_listing = false;
        self.awaited_removal = None;
        let next = self.progress.advance(name, context);
        self.follow(next, context)
    }

    fn follow(&mut self, next: Next, context: &Context<'_>) -> Option<Work> {
        let now = context.now;
        match next {
            Next::Start(work) => return Some(work),
            Next::Yield => {
                self.is_dirty = true;
                return None;
            }
            Next::Rest => self.note_success(),
            Next::Lag(pause) => {
                self.is_dirty = true;
                self.due = Some(now + pause);
                self.waiting_since = None;
            }
            Next::Consent(side) => {
                self.note_success();
                self.awaited_removal = Some(side);
            }
            Next::Hold(side, hold) => self.hold_removal(side, hold, now),
            Next::Wait(_, pause) if now < *self.waiting_since.get_or_insert(now) + PATIENCE => {
                self.due = Some(now + pause);
            }
            Next::Wait(cause @ RepositoryWait::Busy(_), pause) => {
                self.list(Trouble::Repository(cause), pause, context)
            }
            Next::Wait(cause, _) | Next::Stuck(cause) => {
                self.list(Trouble::Repository(cause), WAIT_PAUSE, context)
            }
            Next::OutdatedHere => self.repeat(None, context),
            Next::OutdatedThere => self.list_store_later(context),
        }
        self.progress.scan = None;
        None
    }

    /// Every move waits here until its new name is synced. So a single run goes on trying, and only a long wait is listed.
    fn hold_removal(&mut self, side: Side, hold: Hold, now: Duration) {
        self.awaited_removal = Some(side);
        let listed_at = *self.waiting_since.get_or_insert(now) + PATIENCE;
        if now < listed_at {
            self.due = Some(listed_at);
        } else {
            self.trouble = Some(Trouble::Held(hold));
            self.is_rechecked = false;
        }
    }

    pub(super) fn end_job(&mut self, name: &Name, ending: Ending, context: &mut Context<'_>) {
        self.is_running = false;
        if context.tree.phases.get(name) == Some(&Phase::Exclusive) {
            self.progress.set_phase(name, context, None);
            self.progress.unsettled.retain(|name| !is_settled(&context.tree.row(name.as_str())));
        }
        let progress = &mut self.progress;
        match ending {
            Ending::Digested(digests) => {
                progress.notes.digests.extend(digests);
                progress.has_unsaved_notes = true;
                self.is_dirty = true;
            }
            Ending::ReadPackLists(lists) => {
                progress.pack_lists = lists;
                self.is_dirty = true;
            }
            Ending::SearchedPacks(searches, files) => {
                progress.packed = Packed { searches, files };
                self.is_dirty = true;
            }
            Ending::Scanned(scan) => {
                progress.scan = Some(scan);
                self.is_dirty = true;
            }
            Ending::Sent(version) => {
                progress.written = version;
                progress.clear_journal();
                self.note_change();
            }
            Ending::Received(digests) => {
                progress.notes.digests.extend(digests);
                progress.clear_journal();
                self.note_change();
            }
            Ending::Copied(contents) => {
                progress.notes.journal.extend(contents);
                progress.has_unsaved_notes = true;
                self.note_change();
            }
            Ending::Probed => {
                progress.has_transactions = true;
                self.note_change();
            }
            Ending::Predicted => self.is_finished = true,
            Ending::OutdatedThere => self.list_store_later(context),
            Ending::Failed(StepError::Changed) => self.repeat(None, context),
            Ending::Failed(StepError::Trouble(trouble)) => self.fail(trouble, context),
        }
    }

    fn note_success(&mut self) {
        self.waiting_since = None;
        self.attempts = 0;
        self.failures = 0;
        self.trouble = None;
    }

    fn note_change(&mut self) {
        self.note_success();
        self.is_dirty = true;
    }

    /// A watch usually hears the news from its feed before the pause is over.
    fn list_store_later(&mut self, context: &Context<'_>) {
        self.repeat(Some(if context.mode == Mode::Watch { FIRST_PAUSE } else { SHORT_PAUSE }), context);
        self.needs_listing = true;
    }

    /// Tries again after a side has changed.
    fn repeat(&mut self, pause: Option<Duration>, context: &Context<'_>) {
        self.attempts += 1;
        match pause {
            _ if self.attempts >= MAX_ATTEMPTS => {
                self.attempts = 0;
                self.fail(Trouble::Restless, context);
            }
            Some(pause) => self.due = Some(context.now + pause),
            None => self.is_dirty = true,
        }
    }

    fn fail(&mut self, trouble: Trouble, context: &Context<'_>) {
        self.list(trouble, FIRST_PAUSE * (1 << self.failures.min(MAX_DOUBLINGS)), context);
        self.failures += 1;
    }

    fn list(&mut self, trouble: Trouble, pause: Duration, context: &Context<'_>) {
        self.trouble = Some(trouble);
        self.is_rechecked = false;
        self.due = Some(context.now + pause);
        self.is_finished = context.mode == Mode::Once;
    }
}
