//! Lets an edit follow its file into another folder, if one side has edited the file and the other has moved it or renamed its folder.
//!
//! The edit is moved on its own side, and the new name gets the former content as its base. From there on it is an ordinary edit.
//!
//! # Invariants
//! - An edit follows only to a name that this laptop has not synced yet, and that ends in more parts of the former one than any other.
//! - Otherwise it becomes a conflict copy under the former name, so that everybody is told.
//! - After a kill between the move and the commit, the new name has no base, and so both versions stay.

use std::collections::{BTreeMap, BTreeSet};

use super::contents::Fingerprint;
use super::decide::decide_step;
use super::half_moves::Key;
use super::marks::Mark;
use super::old_files::is_backdated;
use super::row::{Here, Local, Row, Synced, There};
use super::task::{Displaced, Fate, Source, Step, Task};
use super::tree::Tree;
use crate::known_bug::{self, KnownBug};
use crate::sets::git;
use crate::{Condition, Name, Record};

/// How many files with the same content are considered.
const MAX_CANDIDATES: usize = 8;
/// A move that a side refuses must not hold up the edit. Both names then stay.
const MAX_ATTEMPTS: u32 = 2;

/// What is done instead of a step.
pub(super) enum Alternative {
    Task(Box<Task>),
    /// The other names of the move may not be ready yet.
    Wait,
}

#[derive(Default)]
pub(super) struct MovedEdits {
    /// By the former names.
    attempts: BTreeMap<Name, u32>,
}

impl MovedEdits {
    pub(super) fn check_step(
        &mut self,
        tree: &Tree,
        name: &Name,
        step: &Step,
        has_waited: bool,
    ) -> Option<Alternative> {
        if git::find_repository(name).is_some() || known_bug::is_back(KnownBug::EditStranded) {
            return None;
        }
        let row = tree.row(name.as_str());
        let wait = || (!has_waited).then_some(Alternative::Wait);
        match (step, row.synced()) {
            (Step::Put { condition: Condition::IfAbsent, .. }, Some(_)) => {
                let edit = LocalEdit::find(tree, name)?;
                self.attempt(name, edit.follow())
                    .or_else(wait)
                    .or_else(|| self.attempt(name, edit.set_aside()))
            }
            (Step::Fetch { record, displaced: None }, None) => {
                let fingerprint = Fingerprint::new(record.size, record.attributes.modified, record.hash);
                let formers = tree.contents.find(fingerprint).take(MAX_CANDIDATES);
                let mut tasks = formers.filter_map(|former| LocalEdit::find(tree, former)?.follow());
                let task = tasks.find(|task| task.name == *name)?;
                self.attempt(&task.leaving()?.name.clone(), Some(task))
            }
            (Step::Put { local, condition: Condition::IfAbsent, .. }, None) => {
                let (former, task) = move_stored_edit(tree, name, *local)?;
                match task.step {
                    Step::Hash(_) => Some(Alternative::Task(Box::new(task))),
                    _ => self.attempt(former, Some(task)),
                }
            }
            (Step::Fetch { record, displaced: None }, Some(synced)) if record.hash != synced.content.hash => {
                let key = Key::of_inode(synced.file.stamp);
                if tree.new_names.find(key).take(MAX_CANDIDATES).any(|new| is_in_other_folder(name, new)) {
                    return wait();
                }
                let set_aside = || Task::new(name.clone(), Step::SetAsideThere(*record), None);
                self.attempt(name, is_stored_elsewhere(tree, name, synced).then(set_aside))
            }
            // The folder would be made again for an edit that is about to leave it.
            (Step::MakeFolder { .. }, _) if row.base.is_some() => wait(),
            _ => None,
        }
    }

    fn attempt(&mut self, former: &Name, task: Option<Task>) -> Option<Alternative> {
        let task = task?;
        let attempts = self.attempts.entry(former.clone()).or_default();
        *attempts += 1;
        (*attempts <= MAX_ATTEMPTS).then(|| Alternative::Task(Box::new(task)))
    }

    /// Notes that a name has a new base.
    pub(super) fn forget(&mut self, name: &Name) {
        self.attempts.remove(name);
    }
}

fn is_in_other_folder(name: &Name, other: &Name) -> bool {
    // The files of a git repository move only together.
    let are_free = [name, other].into_iter().all(|name| git::find_repository(name).is_none());
    name != other && name.leaf() == other.leaf() && are_free
}

/// In how many parts two names end alike.
fn count_common_parts(one: &Name, other: &Name) -> usize {
    one.as_str().rsplit('/').zip(other.as_str().rsplit('/')).take_while(|(one, other)| one == other).count()
}

/// A file that was edited here, and whose former content the store has only in other folders.
struct LocalEdit<'a> {
    tree: &'a Tree,
    name: &'a Name,
    former: Synced,
    /// The file as it is now.
    edited: Synced,
    /// The names under which the store has got the former content.
    successors: BTreeSet<&'a Name>,
}

impl<'a> LocalEdit<'a> {
    fn find(tree: &'a Tree, name: &'a Name) -> Option<LocalEdit<'a>> {
        let row = tree.row(name.as_str());
        let former = row.synced().filter(|former| !former.is_copied() && former.file.stamp.size > 0)?;
        let Here::File(Local { file, content: Some(content) }) = row.here else { return None };
        let is_old = tree.marks.has(Mark::OldFile, name) || is_backdated(&row, file.stamp);
        if row.there != There::Absent || content.hash == former.content.hash || is_old {
            return None;
        }
        let fingerprint = Fingerprint::of(former);
        let is_moved = |record: Record| {
            record.version > former.version
                && Fingerprint::new(record.size, record.attributes.modified, record.hash) == fingerprint
        };
        let unfetched = tree.new_names.find(Key::of_record(former.record(former.file.attributes(None))));
        let others =
            unfetched.take(MAX_CANDIDATES).chain(tree.contents.find(fingerprint).take(MAX_CANDIDATES));
        let successors: BTreeSet<&Name> = others
            .filter(|other| is_in_other_folder(name, other))
            .filter(|other| tree.row(other.as_str()).record().is_some_and(is_moved))
            .collect();
        let edited = Synced { file, content, ..former };
        (!successors.is_empty()).then_some(LocalEdit { tree, name, former, edited, successors })
    }

    /// The rename of the local file, if its new name is certain and is ready for it.
    fn follow(&self) -> Option<Task> {
        let tree = self.tree;
        let new = *self.successors.iter().max_by_key(|new| count_common_parts(self.name, new))?;
        let parts = count_common_parts(self.name, new);
        let is_other_successor =
            |other: &&Name| *other != new && count_common_parts(self.name, other) == parts;
        let is_other_former = |other: &Name| {
            let is_gone = || tree.row(other.as_str()).record().is_none();
            other != self.name && count_common_parts(other, new) >= parts && is_gone()
        };
        let alike = || tree.contents.find(Fingerprint::of(self.former));
        let is_ambiguous = self.successors.iter().any(is_other_successor)
            || alike().nth(MAX_CANDIDATES).is_some()
            || alike().any(is_other_former);
        let is_busy = [self.name, new].into_iter().any(|name| tree.is_claimed(name.as_str()));
        let step = decide_step(tree, new);
        let is_free =
            matches!(step, Step::Fetch { displaced: None, .. }) && tree.row(new.as_str()).base.is_none();
        let source = Source { name: self.name.clone(), synced: self.edited, is_leaving: true };
        (is_free && !is_ambiguous && !is_busy).then(|| Task::new(new.clone(), step, Some(source)))
    }

    /// If its folder is still in the store, it is an edit against a deletion, and keeps its name.
    fn set_aside(&self) -> Option<Task> {
        let folder = self.name.parent();
        let is_folder_gone = !folder.is_empty() && self.tree.row(folder).record().is_none();
        let Synced { file, content, .. } = self.edited;
        let old =
            Displaced { stamp: file.stamp, hash: content.hash, fate: Fate::ConflictCopy, own_bit: None };
        is_folder_gone.then(|| Task::new(self.name.clone(), Step::Displace(old), None))
    }
}

/// For a file that was moved here: its former name if that was edited in the store, and the next step of moving the edit.
fn move_stored_edit<'a>(tree: &'a Tree, name: &Name, local: Local) -> Option<(&'a Name, Task)> {
    let stamp = local.file.stamp;
    let find_edit = |former: &'a Name| {
        let row = tree.row(former.as_str());
        let synced = row.synced().filter(|synced| synced.file.stamp.inode == stamp.inode)?;
        let is_edit = |record: &Record| {
            record.version > synced.version && record.hash != synced.content.hash && !record.is_unfinished
        };
        let record = row.record().filter(is_edit)?;
        (row.here == Here::Absent && !tree.is_claimed(former.as_str())).then_some((former, synced, record))
    };
    let alike = tree.contents.find_alike(stamp.size, stamp.modified).take(MAX_CANDIDATES);
    let (former, synced, record) =
        alike.filter(|former| is_in_other_folder(name, former)).find_map(find_edit)?;
    let Some(content) = local.content else {
        return Some((former, Task::new(name.clone(), Step::Hash(local.file), None)));
    };
    let source = Source {
        name: former.clone(),
        synced: Synced { version: record.version, ..synced },
        is_leaving: true,
    };
    let step = Step::MoveEdit { record, base: Synced { file: local.file, content, ..synced } };
    (content.hash == synced.content.hash).then(|| (former, Task::new(name.clone(), step, Some(source))))
}

/// Whether the very file of a row was moved to another folder, and has been synced there.
fn is_stored_elsewhere(tree: &Tree, name: &Name, former: Synced) -> bool {
    let is_same_file = |row: Row| {
        let is_later = row.record().is_some_and(|record| record.version > former.version);
        is_later && matches!(row.here, Here::File(local) if local.file.stamp.inode == former.file.stamp.inode)
    };
    let alike = tree.contents.find(Fingerprint::of(former)).take(MAX_CANDIDATES);
    alike.filter(|other| is_in_other_folder(name, other)).any(|other| is_same_file(tree.row(other.as_str())))
}
