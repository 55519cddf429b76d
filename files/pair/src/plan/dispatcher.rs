//! Fills one batch from the work queue. Each step is decided anew, passes the guards against accidents, and claims its names.

use std::time::Duration;

use super::decide::decide_step;
use super::half_moves;
use super::ignore_file::{choose_next, lacks_rules};
use super::last_copy_guard::{LastCopyGuard, Precaution};
use super::old_files::{OldFiles, Verdict};
use super::renames::Renames;
use super::row::{Agreed, Here, There};
use super::task::{Step, Task};
use super::tree::Tree;
use super::work_queue::{Lane, WorkQueue};
use crate::ignore::is_ignore_file;
use crate::{Hold, Name, Side, Trouble, sets};

/// A batch pays for two flushes and a commit, and is repeated after a kill.
const MAX_BATCH_TASKS: usize = 2048;
const MAX_BATCH_BYTES: u64 = 32 << 20;
/// Renames of large files send nothing, but they share a narrow lane.
const MAX_LARGE_BATCH_TASKS: usize = 64;

/// The parts of the planner that a new batch reads and changes.
pub(super) struct Dispatcher<'a> {
    pub(super) tree: &'a mut Tree,
    pub(super) work_queue: &'a mut WorkQueue,
    pub(super) renames: &'a mut Renames,
    pub(super) last_copy_guard: &'a mut LastCopyGuard,
    pub(super) old_files: &'a mut OldFiles,
    /// Is set when a name is held until the ignore file has arrived.
    pub(super) awaits_rules: &'a mut bool,
}

impl Dispatcher<'_> {
    /// Claims the next tasks of a lane. There may be none.
    pub(super) fn take_batch(&mut self, lane: Lane, now: Duration) -> Vec<Task> {
        let max_tasks = if lane == Lane::Small { MAX_BATCH_TASKS } else { MAX_LARGE_BATCH_TASKS };
        let mut tasks = Vec::new();
        let mut batch_bytes = 0_u64;
        while let Some((name, bytes)) = choose_next(self.tree, self.work_queue, lane)
            && tasks.len() < max_tasks
            && (batch_bytes == 0 || batch_bytes.saturating_add(bytes) <= MAX_BATCH_BYTES)
        {
            self.work_queue.queue(lane).remove(&name);
            let step = decide_step(self.tree, &name);
            let is_forbidden = step.side().is_some_and(|side| {
                step.is_deletion() && !self.work_queue.deletions(side).is_permitted(&name)
            });
            if is_forbidden || matches!(step, Step::Rest | Step::Wait | Step::Skip(_)) {
                // A change above it has given it another step since it was sorted.
                self.work_queue.sort_name(self.tree, &name, self.tree.files, now);
                continue;
            }
            if step.side() == Some(Side::There) && !is_ignore_file(name.as_str()) && lacks_rules(self.tree) {
                *self.awaits_rules = true;
                self.work_queue.remove(&name);
                self.work_queue.troubles.insert(&name, Trouble::Held(Hold::IgnoreFile), now);
                continue;
            }
            let Some(mut task) = self.make_task(name, step, now) else { continue };
            task.has_stored_journal = self.has_stored_journal(&task);
            for name in task.names() {
                self.work_queue.remove(name);
                self.tree.claim(name);
            }
            batch_bytes += if task.leaving().is_some() { 0 } else { bytes };
            if matches!(task.step, Step::Put { .. } | Step::PutFolder) {
                tasks.extend(self.claim_deleted_folders(&task.name));
            }
            tasks.push(task);
        }
        tasks
    }

    /// An upload brings back the folders above it that the store has deleted. They need their records again, which have their modes.
    fn claim_deleted_folders(&mut self, name: &Name) -> Vec<Task> {
        let is_deleted = |folder: &&str| {
            let row = self.tree.row(folder);
            let had_record = matches!(row.base, Some(Agreed::Folder(Some(_))));
            had_record
                && row.here == Here::Folder
                && row.there == There::Absent
                && !self.tree.is_claimed(folder)
        };
        let folders: Vec<Name> = name.ancestors().rev().take_while(is_deleted).map(Name::of_valid).collect();
        for folder in &folders {
            self.work_queue.remove(folder);
            self.tree.claim(folder);
        }
        folders.into_iter().map(|folder| Task::new(folder, Step::PutFolder, None)).collect()
    }

    fn has_stored_journal(&self, task: &Task) -> bool {
        let mut journals = task.names().flat_map(sets::list_journals);
        journals.any(|journal| self.tree.row(journal.as_str()).record().is_some_and(|record| record.size > 0))
    }

    /// There is none if the name has to wait, or is planned anew.
    fn make_task(&mut self, name: Name, step: Step, now: Duration) -> Option<Task> {
        if sets::git::find_repository(&name).is_some() {
            // Its repository guards it.
            return self.renames.make_task(self.tree, self.work_queue, name, step, now);
        }
        let deleted_side = step.side().filter(|_| step.is_deletion());
        let hold = match self.old_files.check_step(self.tree, &name, &step, now) {
            Some(Verdict::Wait) => return None,
            Some(Verdict::Reject(step)) => return Some(Task::new(name, step, None)),
            Some(Verdict::Hold) => Some(Hold::OldFile),
            None => deleted_side.and_then(|side| half_moves::hold_deletion(self.tree, &name, side)),
        };
        if let Some(hold) = hold {
            self.work_queue.remove(&name);
            self.work_queue.troubles.insert(&name, Trouble::Held(hold), now);
            return None;
        }
        match self.last_copy_guard.check_step(self.tree, &name, &step) {
            None => self.renames.make_task(self.tree, self.work_queue, name, step, now),
            Some(Precaution::Rewrite(task)) => Some(*task),
            Some(Precaution::Wait) => None,
            Some(Precaution::Refetch(other)) => {
                self.tree.set_base(&other, None);
                self.work_queue.unsorted.insert(name);
                None
            }
        }
    }
}
