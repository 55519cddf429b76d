//! Hands out batches of tasks, and takes in what they have done.

use std::collections::BTreeSet;
use std::time::Duration;

use super::dispatcher::Dispatcher;
use super::ignore_file::lacks_rules;
use super::last_copy_guard::LastCopyGuard;
use super::marks::Mark;
use super::old_files::{Finding, OldFiles};
use super::renames::Renames;
use super::repository::{Context, Repositories, Turn};
use super::row::Agreed;
use super::task::{Fact, StepError, Task};
use super::tree::Tree;
use super::work_queue::{Lane, WorkQueue};
use super::{mount_points, open_editors};
use crate::{Hold, Mode, Modified, Name, Order, Report, Side, Trouble};

const SIDES: [Side; 2] = [Side::Here, Side::There];

/// What the running batches may still bring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Load {
    Idle,
    /// They only send large files, which shows nothing new about other names.
    Sending,
    /// They may uncover deletions or renames.
    Exploring,
}

pub(crate) struct Planner {
    pub(crate) tree: Tree,
    work_queue: WorkQueue,
    renames: Renames,
    last_copy_guard: LastCopyGuard,
    old_files: OldFiles,
    pub(crate) repositories: Repositories,
    mode: Mode,
    /// Paths on the disk that have to be looked at.
    pub(crate) touched: BTreeSet<Name>,
    /// How many files the pair had when the store was listed, until all that this has shown is explored.
    files_at_listing: Option<u64>,
    /// Since the last listing. Until then, a deletion that it has shown may still wait for its confirmation, and an order would miss it.
    has_explored: bool,
    order: Option<Order>,
    /// Deletions that an order has permitted have yet to begin.
    has_ordered_deletions: bool,
    /// Names are held until the ignore file has arrived.
    awaits_rules: bool,
}

impl Planner {
    pub(crate) fn new(tree: Tree, mode: Mode, held: impl Fn(Side) -> bool) -> Planner {
        let mut work_queue = WorkQueue::default();
        for side in SIDES.into_iter().filter(|side| held(*side)) {
            let deletions = work_queue.deletions_mut(side);
            deletions.is_held = true;
            deletions.held_folder = tree.marks.list(Mark::of_held(side)).next().cloned();
        }
        Planner {
            tree,
            work_queue,
            renames: Renames::default(),
            last_copy_guard: LastCopyGuard::default(),
            old_files: OldFiles::default(),
            repositories: Repositories::default(),
            mode,
            touched: BTreeSet::new(),
            files_at_listing: None,
            has_explored: false,
            order: None,
            has_ordered_deletions: false,
            awaits_rules: false,
        }
    }

    pub(crate) fn is_held(&self, side: Side) -> bool {
        self.work_queue.deletions(side).is_held
    }

    /// Takes the user's decision about the deletions.
    pub(crate) fn take_order(&mut self, order: Order) {
        self.order = Some(order);
    }

    /// The order that would be lost if this plan were dropped.
    pub(crate) fn unfinished_order(&self) -> Option<Order> {
        self.order.or_else(|| self.has_ordered_deletions.then_some(Order::Delete))
    }

    /// Notes that both sides have been read anew, which gives every name another chance.
    pub(crate) fn refresh(&mut self, refused: impl IntoIterator<Item = (String, Trouble)>) {
        self.work_queue.troubles.refused = refused.into_iter().collect();
        self.work_queue.unsorted.extend(self.work_queue.troubles.take_where(|_| true));
        self.work_queue.unsorted.append(&mut self.tree.leftovers);
        self.tree.drop_stale_marks();
        self.files_at_listing = Some(self.tree.files).filter(|files| *files > 0);
        self.has_explored = false;
        self.repositories.refresh();
    }

    /// Notes that the store has got or lost a name that cannot be synced.
    pub(crate) fn refuse(&mut self, name: String, trouble: Option<Trouble>) {
        match trouble {
            Some(trouble) => drop(self.work_queue.troubles.refused.insert(name, trouble)),
            None => drop(self.work_queue.troubles.refused.remove(&name)),
        }
    }

    /// Has both sides of the names looked at whose next attempt is due.
    pub(crate) fn retry_due(&mut self, now: Duration) {
        if self.mode == Mode::Watch {
            self.work_queue.troubles.take_due(now).into_iter().for_each(|name| self.look_again(name));
        }
    }

    fn look_again(&mut self, name: Name) {
        self.tree.doubt_there(&name);
        self.work_queue.unsorted.insert(name.clone());
        self.touched.insert(name);
    }

    /// Brings the work queue up to date with the rows and with the time.
    pub(crate) fn plan(&mut self, load: Load, now: Duration) {
        if std::mem::take(&mut self.tree.has_made_room) {
            self.work_queue
                .unsorted
                .extend(self.work_queue.troubles.take_where(|trouble| *trouble == Trouble::Twin));
        }
        if self.awaits_rules && !lacks_rules(&self.tree) {
            self.awaits_rules = false;
            let held = self.work_queue.troubles.take_where(|it| *it == Trouble::Held(Hold::IgnoreFile));
            self.work_queue.unsorted.extend(held);
        }
        self.sort_changes(now);
        let is_timeless = self.mode == Mode::Once;
        let has_news =
            load == Load::Exploring || !self.work_queue.small.is_empty() || !self.touched.is_empty();
        let is_patient =
            has_news || !self.work_queue.large.is_empty() || !is_timeless && !self.renames.is_quiet(now);
        if self.renames.is_pending() && (!is_patient || !is_timeless && self.renames.is_overdue(now)) {
            self.work_queue.unsorted.extend(self.renames.resume());
            self.sort_changes(now);
        }
        let is_idle = |planner: &Planner| {
            let WorkQueue { small, large, .. } = &planner.work_queue;
            !has_news && small.is_empty() && large.is_empty() && !planner.renames.is_pending()
        };
        let is_due = is_idle(self) && (is_timeless || self.old_files.is_quiet(now));
        if self.old_files.is_pending() && (is_due || !is_timeless && self.old_files.is_overdue(now)) {
            // A restore may also have deleted what is newer than its backup.
            if self.old_files.judge(&mut self.tree) == Finding::Restore {
                self.work_queue.deletions_mut(Side::There).hold_all();
            }
            self.sort_changes(now);
        }
        // A deletion that went ahead of these could be half of a rename, or part of a restore.
        let is_explored = is_idle(self) && !self.old_files.is_pending();
        if is_explored {
            self.has_explored = true;
            self.files_at_listing = None;
        }
        let order = self.take_due_order();
        let is_explored = is_explored && self.has_explored;
        for side in SIDES {
            let deletions = self.work_queue.deletions_mut(side);
            let is_over = is_explored && (is_timeless || deletions.is_quiet(now));
            let names = match order {
                Some(Order::Delete) => deletions.permit(),
                Some(Order::Refetch) => {
                    let names = deletions.take_waiting();
                    names.iter().for_each(|name| self.tree.set_base(name, None));
                    names
                }
                _ if is_over || !is_timeless && deletions.is_overdue(now) => {
                    deletions.judge(&self.tree, side, is_over)
                }
                _ => Vec::new(),
            };
            self.work_queue.unsorted.extend(names);
            let held_folder = self.work_queue.deletions(side).held_folder.as_ref();
            self.tree.marks.set_only(Mark::of_held(side), held_folder);
        }
        self.sort_changes(now);
        let has_permitted = SIDES.into_iter().any(|side| self.work_queue.deletions(side).has_permitted());
        self.has_ordered_deletions =
            has_permitted && (self.has_ordered_deletions || order == Some(Order::Delete));
    }

    /// Takes the order once all that it concerns is known, and carries out what is no deletion.
    fn take_due_order(&mut self) -> Option<Order> {
        let order = self.order.filter(|_| self.has_explored)?;
        let unwalked = mount_points::release(&mut self.tree, order);
        if !unwalked.is_empty() {
            self.touched.extend(unwalked);
            self.has_explored = false;
            return None;
        }
        self.old_files.take_order(&mut self.tree, order);
        self.order.take()
    }

    fn sort_changes(&mut self, now: Duration) {
        let files = self.files_at_listing.unwrap_or(self.tree.files);
        self.repositories.note_changes(&self.tree, &mut self.work_queue.unsorted);
        self.work_queue.sort_changes(&mut self.tree, files, now);
    }

    /// Takes the git repositories a step further. It follows [`Planner::plan`].
    pub(crate) fn plan_repositories(
        &mut self,
        now: Duration,
        wall_clock: Modified,
        is_preview: bool,
    ) -> Turn {
        self.repositories.take_turn(Context {
            tree: &mut self.tree,
            work_queue: &mut self.work_queue,
            touched: &mut self.touched,
            mode: self.mode,
            is_preview,
            now,
            wall_clock,
            is_due: false,
            wants_listing: false,
        })
    }

    /// Claims the next tasks of a lane. There may be none.
    pub(crate) fn take_batch(&mut self, lane: Lane, now: Duration) -> Vec<Task> {
        let Planner { tree, work_queue, renames, last_copy_guard, old_files, awaits_rules, .. } = self;
        Dispatcher { tree, work_queue, renames, last_copy_guard, old_files, awaits_rules }
            .take_batch(lane, now)
    }

    /// Takes in what a batch has done with the names that it had claimed.
    pub(crate) fn finish_batch(&mut self, claimed: Vec<Name>, facts: Vec<Fact>, now: Duration) {
        facts.into_iter().for_each(|fact| self.learn(fact, now));
        self.work_queue.unsorted.append(&mut self.last_copy_guard.waiting);
        self.work_queue.unsort_above(&self.tree, &claimed);
        for name in claimed {
            let missed = self.tree.release(&name);
            if missed.listing {
                self.tree.doubt_there(&name);
            }
            if missed.deletion {
                self.tree.keep_folder(name.as_str());
            }
            if missed.walk {
                self.touched.insert(name.clone());
            }
            self.work_queue.unsorted.insert(name);
        }
    }

    fn learn(&mut self, fact: Fact, now: Duration) {
        match fact {
            Fact::Base(name, base) => {
                self.work_queue.troubles.forget_failures(&name);
                self.old_files.forget(&name);
                self.renames.moved_edits.forget(&name);
                self.tree.set_base(&name, base);
            }
            Fact::Here(name, here) => self.tree.update(&name, |row, _| row.here = here),
            Fact::Answered(name, there) => self.tree.confirm(&name, there),
            Fact::Wrote(name, record) => {
                self.tree.see_written(&name, record);
                if name.is_folder() {
                    self.tree.set_base(&name, Some(Agreed::Folder(Some(record.version))));
                }
            }
            Fact::Deleted(name, version) => {
                self.tree.see_deleted(&name, version);
                self.tree.set_base(&name, None);
                name.ancestors().for_each(|folder| self.tree.keep_folder(folder));
            }
            Fact::Touched(name) => drop(self.touched.insert(name)),
            Fact::Leftover(name) => drop(self.tree.leftovers.insert(name)),
            Fact::Doubted(name) => self.tree.doubt_there(&name),
            Fact::Failed(name, StepError::Changed) if self.work_queue.troubles.may_repeat(&name) => {
                self.look_again(name)
            }
            Fact::Failed(name, StepError::Changed) => {
                self.work_queue.troubles.insert(&name, Trouble::Restless, now)
            }
            Fact::Failed(name, StepError::Trouble(trouble)) => {
                self.work_queue.troubles.insert(&name, trouble, now)
            }
            Fact::Did(action) => open_editors::take_action(&mut self.tree, &action),
            Fact::InTrash(..) | Fact::LeftTrash(_) => {}
            Fact::Repository(name, ending) => self.repositories.note_ending(name, ending),
        }
    }

    /// Whether planning again would change something, without any news and without time passing.
    pub(crate) fn can_advance(&self) -> bool {
        !self.touched.is_empty()
            || !self.tree.changed.is_empty()
            || self.tree.new_names.has_woken()
            || !self.work_queue.unsorted.is_empty()
    }

    /// Whether nothing is left to do but what needs the user or a later attempt.
    pub(crate) fn is_settled(&self) -> bool {
        let is_waiting = self.renames.is_pending()
            || self.old_files.is_pending()
            || SIDES.into_iter().any(|side| self.work_queue.deletions(side).is_pending());
        !is_waiting
            && !self.can_advance()
            && self.order.is_none()
            && self.repositories.is_settled()
            && self.work_queue.small.is_empty()
            && self.work_queue.large.is_empty()
    }

    /// When time alone makes more work.
    pub(crate) fn next_deadline(&self, now: Duration) -> Option<Duration> {
        let deletions = SIDES.map(|side| self.work_queue.deletions(side).next_deadline(now));
        deletions
            .into_iter()
            .chain([self.renames.next_deadline(now), self.work_queue.troubles.next_deadline()])
            .chain([self.old_files.next_deadline(now)])
            .chain([self.repositories.next_deadline()])
            .flatten()
            .min()
    }

    /// The names that no batch has yet, and their size.
    pub(crate) fn count_left(&self) -> (u64, u64) {
        let queues = [&self.work_queue.small, &self.work_queue.large, &self.work_queue.blocked];
        queues.into_iter().fold((0, 0), |(names, bytes), queue| {
            (names + queue.len() as u64, bytes.saturating_add(queue.bytes))
        })
    }

    pub(crate) fn report(&self) -> Report {
        self.repositories.complete_report(
            &self.tree,
            Report {
                files: self.tree.files,
                conflicts: self.tree.conflicts.iter().cloned().collect(),
                unsynced: self.work_queue.troubles.list(),
                held_here: self.work_queue.deletions(Side::Here).list_held(),
                held_there: self.work_queue.deletions(Side::There).list_held(),
            },
        )
    }
}
