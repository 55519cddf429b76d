//! Plans each git repository as a whole (ADR 140). Its names have rows like all others, but `steps` lets them do little by themselves.
//!
//! - `view`: the rows of one repository; `compare`: which side has changed it; `progress`: its way to a `job`
//! - `accidents`: what must not spread to the other side
//! - this file: when each repository is considered, and which ones are listed as waiting
//!
//! # Invariants
//! - A repository has one job at a time. While that changes a side, none of its names takes a step.
//! - A repository that has waited for [`PATIENCE`] is listed. A single run then leaves it alone, and a watch goes on trying.

mod accidents;
mod compare;
mod job;
mod progress;
mod steps;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

pub(crate) use self::compare::Verdict;
pub(crate) use self::job::{Ending, Job, KnownFolders, Plan, Scan, Work};
use self::progress::{Next, Progress, SHORT_PAUSE, check_removal};
use self::steps::Presence;
pub(super) use self::steps::{adapt_step, is_deleted_by_job};
pub(crate) use self::view::{Member, Subfolder, View};
use super::marks::Mark;
use super::row::{Agreed, Here, Row, There};
use super::task::StepError;
use super::tree::Tree;
use super::work_queue::WorkQueue;
use crate::base::Notes;
use crate::sets::git;
use crate::{Hold, Mode, Modified, Name, Report, RepositoryWait, Side, Trouble, Unsynced, conflict};

/// How long a repository waits before it is listed.
const PATIENCE: Duration = Duration::from_secs(6);
/// How often a listed repository is considered although its rows are unchanged.
const WAIT_PAUSE: Duration = Duration::from_secs(10);
/// The pause after a first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
const MAX_DOUBLINGS: u32 = 8;
/// A repository that has changed under this many attempts in a row is left alone for a while.
const MAX_ATTEMPTS: u32 = 8;
const MAX_JOBS: usize = 8;

/// What the names of a repository may do, apart from the usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// The state is going to be sent, so new objects are. Otherwise they stay, such as those of `git fetch`.
    Uploading,
    /// Nothing: a job is changing a side.
    Exclusive,
}

/// The rest of the planner, during one turn.
pub(super) struct Context<'a> {
    pub(super) tree: &'a mut Tree,
    pub(super) work_queue: &'a mut WorkQueue,
    pub(super) touched: &'a mut BTreeSet<Name>,
    pub(super) mode: Mode,
    pub(super) is_preview: bool,
    pub(super) now: Duration,
    pub(super) wall_clock: Modified,
    /// The pause of the repository in hand is over.
    pub(super) is_due: bool,
    pub(super) wants_listing: bool,
}

/// What the repositories need after a turn.
pub(crate) struct Turn {
    pub(crate) jobs: Vec<Job>,
    /// Both sides have to be read anew.
    pub(crate) wants_listing: bool,
    /// A repository has begun or ceased to be listed.
    pub(crate) has_news: bool,
}

impl Context<'_> {
    fn has_work_within(&self, folder: &str) -> bool {
        self.tree.has_claims_within(folder) || self.work_queue.has_queued_within(folder)
    }
}

#[derive(Default)]
struct Repository {
    progress: Progress,
    presence: Presence,
    /// It has to be considered at the next turn at which its names have no steps.
    is_dirty: bool,
    is_running: bool,
    /// This run has nothing more to do with it.
    is_finished: bool,
    due: Option<Duration>,
    /// The store is listed again when the pause is over.
    needs_listing: bool,
    /// It is due to be removed from this side, and may not be yet.
    awaited_removal: Option<Side>,
    waiting_since: Option<Duration>,
    attempts: u32,
    failures: u32,
    trouble: Option<Trouble>,
    /// Both sides were read anew since `trouble` was found, so it may be gone.
    is_rechecked: bool,
}

#[derive(Default)]
pub(crate) struct Repositories {
    all: BTreeMap<Name, Repository>,
    endings: Vec<(Name, Ending)>,
}

impl Repositories {
    pub(crate) fn load(&mut self, saved: BTreeMap<Name, Notes>) {
        for (name, notes) in saved {
            let repository = self.all.entry(name).or_default();
            repository.progress.notes = notes;
            repository.is_dirty = true;
        }
    }

    /// The notes that have to be saved. That has to follow the rows, or an empty journal would leave them unexplained.
    pub(crate) fn take_unsaved(&mut self) -> Vec<(Name, Notes)> {
        let take = |(name, repository): (&Name, &mut Repository)| {
            let progress = &mut repository.progress;
            mem::take(&mut progress.has_unsaved_notes).then(|| (name.clone(), progress.notes.clone()))
        };
        self.all.iter_mut().filter_map(take).collect()
    }

    /// Takes in the changed rows, before they are sorted.
    pub(super) fn note_changes(&mut self, tree: &Tree, unsorted: &mut BTreeSet<Name>) {
        let mut changed = BTreeSet::new();
        for name in &tree.changed {
            let Some(folder) = git::find_repository(name) else { continue };
            if changed.insert(folder) {
                self.all.entry(Name::of_valid(folder)).or_default();
            }
            let Some(repository) = self.all.get_mut(folder) else { continue };
            // A name that changes during a job may miss a step.
            if is_settled(&tree.row(name.as_str())) && tree.phases.get(folder) != Some(&Phase::Exclusive) {
                repository.progress.unsettled.remove(name);
            } else {
                repository.progress.unsettled.insert(name.clone());
            }
        }
        for folder in changed {
            let Some(repository) = self.all.get_mut(folder) else { continue };
            let presence = Presence::read(tree, folder);
            if mem::replace(&mut repository.presence, presence) != presence {
                repository.progress.replan(unsorted);
            }
            repository.is_dirty = true;
        }
    }

    /// Notes that both sides have been read anew.
    pub(super) fn refresh(&mut self) {
        for repository in self.all.values_mut() {
            repository.is_dirty = true;
            repository.is_rechecked = true;
            repository.waiting_since.take_if(|_| repository.trouble.is_some());
        }
    }

    pub(super) fn note_ending(&mut self, repository: Name, ending: Ending) {
        self.endings.push((repository, ending));
    }

    /// Considers the repositories that may have something to do, and returns their jobs.
    pub(super) fn take_turn(&mut self, mut context: Context<'_>) -> Turn {
        let context = &mut context;
        let listed = self.list_unsynced();
        let mut ended = BTreeSet::new();
        for (name, ending) in mem::take(&mut self.endings) {
            if let Some(repository) = self.all.get_mut(&name) {
                repository.end_job(&name, ending, context);
                ended.insert(name);
            }
        }
        let mut room = MAX_JOBS.saturating_sub(self.all.values().filter(|other| other.is_running).count());
        let mut jobs = Vec::new();
        for (name, repository) in &mut self.all {
            // Its names are planned first. The next turn follows at once.
            let is_unplanned = ended.contains(name) && !context.work_queue.unsorted.is_empty();
            if let Some(work) = repository.consider(name, context, room > 0 && !is_unplanned) {
                repository.is_running = true;
                room -= 1;
                jobs.push(Job { repository: name.clone(), work });
            }
        }
        self.all.retain(|name, repository| {
            let is_gone =
                repository.progress.unsettled.is_empty() && repository.presence == Presence::default();
            let is_idle =
                !repository.is_dirty && !repository.is_running && !repository.progress.has_unsaved_notes;
            !(is_gone && is_idle && repository.trouble.is_none() && !context.tree.phases.contains_key(name))
        });
        Turn { jobs, wants_listing: context.wants_listing, has_news: listed != self.list_unsynced() }
    }

    /// Whether all that have something to do are listed.
    pub(super) fn is_settled(&self) -> bool {
        let is_active = |repository: &Repository| {
            let is_listed = repository.trouble.is_some() && !repository.is_rechecked;
            (repository.is_dirty || repository.due.is_some()) && !is_listed && !repository.is_finished
        };
        self.endings.is_empty() && !self.all.values().any(is_active)
    }

    pub(crate) fn next_deadline(&self) -> Option<Duration> {
        let waiting =
            self.all.values().filter(|repository| !repository.is_finished && !repository.is_running);
        waiting.filter_map(|repository| repository.due).min()
    }

    fn list_unsynced(&self) -> Vec<Unsynced> {
        let describe = |(name, repository): (&Name, &Repository)| {
            Some(Unsynced { name: name.to_string(), trouble: repository.trouble.clone()? })
        };
        self.all.iter().filter_map(describe).collect()
    }

    /// Adds the repositories that wait, and the conflicts.
    pub(super) fn complete_report(&self, tree: &Tree, mut report: Report) -> Report {
        let is_conflict = |name: &Name| conflict::is_copy(name) || tree.marks.has(Mark::KeptRepository, name);
        let conflicts = self.all.iter().filter(|(name, other)| other.presence.here && is_conflict(name));
        report.conflicts.extend(conflicts.map(|(name, _)| name.clone()));
        report.conflicts.sort();
        report.unsynced.extend(self.list_unsynced());
        report.unsynced.sort_by(|one, other| one.name.cmp(&other.name));
        report
    }
}

impl Repository {
    fn consider(&mut self, name: &Name, context: &mut Context<'_>, has_room: bool) -> Option<Work> {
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

    fn end_job(&mut self, name: &Name, ending: Ending, context: &mut Context<'_>) {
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

/// Whether the base describes both sides.
fn is_settled(row: &Row) -> bool {
    match (row.base, &row.here) {
        (Some(Agreed::File(synced)), Here::File(local)) => row.is_same_there() && local.file == synced.file,
        (Some(Agreed::Folder(None)), Here::Folder) => row.there == There::Absent,
        (Some(Agreed::Folder(_)), Here::Folder) => row.is_same_there(),
        _ => *row == Row::default(),
    }
}
