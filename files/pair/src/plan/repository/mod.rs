//! Plans each git repository as a whole (ADR 140). Its names have rows like all others, but `steps` lets them do little by themselves.
//!
//! - `view`: the rows of one repository; `compare`: which side has changed it; `progress`: its way to a `job`, once it is `quiet`
//! - `accidents`, `pruning`, `remains`: what must not spread to the other side
//! - `schedule`: when one repository is considered; this file: takes all of them in turn
//!
//! # Invariants
//! - A repository has one job at a time. While that changes a side, none of its names takes a step.

mod accidents;
mod compare;
mod job;
mod progress;
mod pruning;
mod quiet;
mod remains;
mod schedule;
mod steps;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

pub(crate) use self::compare::Verdict;
pub(crate) use self::job::{Ending, Job, KnownFolders, Plan, Scan, Work};
pub(crate) use self::pruning::{PackLists, PackSearch};
use self::schedule::Schedule;
use self::steps::Presence;
pub(super) use self::steps::{adapt_step, is_deleted_by_job};
pub(crate) use self::view::{Member, Subfolder, View};
use super::marks::Mark;
use super::row::{Agreed, Here, Row, There};
use super::tree::Tree;
use super::work_queue::WorkQueue;
use crate::base::Notes;
use crate::sets::git;
use crate::{Mode, Modified, Name, Report, Unsynced, conflict};

const MAX_JOBS: usize = 8;

/// What the names of a repository may do, apart from the usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// The state is going to be sent, so new objects are. Otherwise they stay, such as those of `git fetch`.
    Uploading,
    /// The store has lost objects, so these are stored again.
    Repairing,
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
pub(crate) struct Repositories {
    all: BTreeMap<Name, Schedule>,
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
        let take = |(name, repository): (&Name, &mut Schedule)| {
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
        let is_active = |repository: &Schedule| {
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
        let describe = |(name, repository): (&Name, &Schedule)| {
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

/// Whether the base describes both sides.
fn is_settled(row: &Row) -> bool {
    match (row.base, &row.here) {
        (Some(Agreed::File(synced)), Here::File(local)) => row.is_same_there() && local.file == synced.file,
        (Some(Agreed::Folder(None)), Here::Folder) => row.there == There::Absent,
        (Some(Agreed::Folder(_)), Here::Folder) => row.is_same_there(),
        _ => *row == Row::default(),
    }
}
