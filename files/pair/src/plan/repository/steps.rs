//! The steps that a name in a repository may take by itself. All else is left to a job for the whole repository.
//!
//! # Invariants
//! - A file of the state is only read, and noted if both sides have the same.
//! - Objects are only added, and never become conflict copies.
//! - No object is stored before the record of its repository, whose mode may keep others out.
//! - A deletion is returned only for a repository that is gone from one side. It asks for consent, and no batch takes it.

use super::Phase;
use crate::plan::row::{Agreed, Content, Here, Local, Row, Synced, There};
use crate::plan::task::{Displaced, Fate, Step};
use crate::plan::tree::Tree;
use crate::sets::git::{self, Role};
use crate::{Condition, LocalFile, Name, Record};

/// Git sets the time of an object whenever it would write it again. A larger one is not read again for that.
const SMALL_OBJECT_BYTES: u64 = 1 << 20;

/// Where a repository exists. A folder without `HEAD` is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Presence {
    pub(super) in_base: bool,
    pub(super) here: bool,
    pub(super) there: bool,
}

impl Presence {
    pub(super) fn read(tree: &Tree, repository: &str) -> Presence {
        let head = tree.row(git::name_head(repository).as_str());
        Presence {
            in_base: head.base.is_some(),
            here: head.here != Here::Absent,
            there: head.there != There::Absent,
        }
    }
}

/// Whether only the job of a repository may delete this name.
pub(in crate::plan) fn is_deleted_by_job(name: &Name) -> bool {
    !name.is_folder()
        && git::locate(name).is_some_and(|(_, role)| !matches!(role, Role::Lock | Role::Private))
}

/// Takes the step that a name would have outside a repository.
pub(in crate::plan) fn adapt_step(tree: &Tree, name: &Name, row: &Row, step: Step) -> Step {
    let Some((repository, role)) = git::locate(name) else { return step };
    let phase = tree.phases.get(repository).copied();
    let presence = Presence::read(tree, repository);
    let is_unrecorded = phase == Some(Phase::Uploading) && tree.row(repository).record().is_none();
    match (step, role) {
        _ if phase == Some(Phase::Exclusive) => Step::Rest,
        (step @ Step::Stat { .. }, _) => step,
        (step, Role::Lock | Role::Private) => adapt_private(row, step),
        (step @ Step::Skip(_), _) => step,
        _ if is_unrecorded && name.as_str() == repository && row.here == Here::Folder => Step::PutFolder,
        (step, _) if name.is_folder() => adapt_folder(tree, name, role, presence, step),
        (_, Role::Object) => match decide_object(row, presence, phase) {
            Step::Put { .. } if is_unrecorded => Step::Wait,
            step => step,
        },
        (_, Role::State | Role::Auxiliary) => decide_state(row, presence),
    }
}

/// One that release 0.4.0 has synced still goes when the other side deletes it.
fn adapt_private(row: &Row, step: Step) -> Step {
    match step {
        _ if row.base.is_none() => Step::Rest,
        Step::Rest | Step::Hash(_) | Step::Note(_) => step,
        step if step.is_deletion() => step,
        _ => Step::Note(None),
    }
}

/// Git tells from some folders that a rebase is under way, so those of the state come and go with it.
fn adapt_folder(tree: &Tree, name: &Name, role: Role, presence: Presence, step: Step) -> Step {
    let is_wanted = |(name, row): (&Name, Row)| {
        let is_new = !name.is_folder() && row.record().is_some() && !row.is_same_there();
        is_new && git::locate(name).is_some_and(|(_, role)| role == Role::Object)
    };
    match step {
        // Only the laptop that has written the record of a repository without a state may take it back.
        Step::Note(Some(_)) if !presence.there && git::find_repository(name) == Some(name.as_str()) => {
            Step::Rest
        }
        Step::Note(_) => step,
        Step::MakeFolder { .. } if presence.there && tree.within(name.as_str()).any(is_wanted) => step,
        Step::Delete { .. } | Step::RemoveFolder if role == Role::Object => step,
        Step::RemoveFolder if is_left_by_submodule(tree, name) => step,
        _ => Step::Rest,
    }
}

/// The folders of a deleted submodule outlast its state, because those of its objects go later.
fn is_left_by_submodule(tree: &Tree, folder: &Name) -> bool {
    let Some(repository) = git::find_repository(folder) else { return false };
    let mut above = folder.ancestors().filter(|above| above.len() > repository.len());
    folder.as_str()[repository.len()..].starts_with("modules/")
        && above.all(|above| !Presence::read(tree, above).here)
}

fn decide_state(row: &Row, presence: Presence) -> Step {
    match (&row.here, row.record()) {
        (Here::File(Local { file, content: None }), _) => Step::Hash(*file),
        (Here::File(Local { file, content: Some(content) }), Some(record))
            if is_same(*file, *content, record) =>
        {
            note_agreement(row, *file, *content, record)
        }
        _ => decide_removal(row, presence),
    }
}

/// Git does not look at the times of these files.
pub(super) fn is_same(file: LocalFile, content: Content, record: Record) -> bool {
    content.hash == record.hash && file.executable.is_none_or(|bit| bit == record.attributes.executable)
}

fn decide_object(row: &Row, presence: Presence, phase: Option<Phase>) -> Step {
    match (&row.here, row.record()) {
        (Here::File(local), Some(record)) => compare_objects(row, *local, record),
        (Here::File(local), None) if row.base.is_none() && phase == Some(Phase::Uploading) => {
            put(*local, None)
        }
        (Here::File(local), None)
            if row.base.is_some() && presence.there && phase == Some(Phase::Repairing) =>
        {
            put(*local, None)
        }
        (Here::Absent, Some(record)) if presence.there && !row.is_same_there() => {
            Step::Fetch { record, displaced: None }
        }
        _ => decide_removal(row, presence),
    }
}

/// Two files under one name hold the same object, unless one is cut short. So the longer one wins.
fn compare_objects(row: &Row, local: Local, record: Record) -> Step {
    let stamp = local.file.stamp;
    let is_only_touched = |synced: &Synced| {
        let former = synced.file.stamp;
        stamp.size > SMALL_OBJECT_BYTES && (former.inode, former.size) == (stamp.inode, stamp.size)
    };
    let former =
        row.synced().filter(is_only_touched).map(|synced| Content { is_racy: false, ..synced.content });
    match local.content.or(former) {
        None => Step::Hash(local.file),
        Some(content) if content.hash == record.hash => note_agreement(row, local.file, content, record),
        Some(_) if stamp.size > record.size => put(local, Some(record)),
        Some(content) => Step::Fetch { record, displaced: Some(displace(local.file, content)) },
    }
}

fn decide_removal(row: &Row, presence: Presence) -> Step {
    match (&row.here, row.record(), row.synced()) {
        (Here::Absent, None, Some(_)) => Step::Note(None),
        // A copy of the folder may lack files.
        (Here::Absent, Some(_), Some(synced)) if synced.is_copied() => Step::Note(None),
        (Here::Absent, Some(record), Some(_)) if presence.in_base && !presence.here => {
            Step::Delete { version: record.version }
        }
        (Here::File(local), None, Some(synced)) if presence.in_base && !presence.there => {
            Step::Displace(displace(local.file, synced.content))
        }
        _ => Step::Rest,
    }
}

fn note_agreement(row: &Row, file: LocalFile, content: Content, record: Record) -> Step {
    let base = Some(Agreed::File(Synced { version: record.version, file, content }));
    if row.base == base { Step::Rest } else { Step::Note(base) }
}

fn put(local: Local, replaced: Option<Record>) -> Step {
    let condition = replaced.map_or(Condition::IfAbsent, |record| Condition::IfVersion(record.version));
    Step::Put { local, attributes: local.file.attributes(replaced), condition }
}

fn displace(file: LocalFile, content: Content) -> Displaced {
    Displaced { stamp: file.stamp, hash: content.hash, fate: Fate::Trash, own_bit: None }
}
