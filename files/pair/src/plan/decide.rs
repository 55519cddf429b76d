//! The rules: the next step for one name. This is where it is decided which side wins.
//!
//! # Invariants
//! - Content is replaced or deleted only if the base says that the other side has had it.
//! - No step is taken for a name of which a side is unknown.
//! - No step gives a side a file and a folder of the same name.

use super::marks::Mark;
use super::open_editors;
use super::repository;
use super::row::{Agreed, Content, Here, Local, Row, Synced, There};
use super::task::{Displaced, Fate, Step};
use super::tree::Tree;
use crate::known_bug::{self, KnownBug};
use crate::{Condition, Name, Record, Stamp, Trouble};

pub(super) fn decide_step(tree: &Tree, name: &Name) -> Step {
    let row = tree.row(name.as_str());
    let step = match (check_known(&row), name.is_folder()) {
        (Some(step), _) => step,
        (None, true) => decide_folder(tree, name, &row),
        (None, false) => {
            let step = keep_later_name(tree, name, decide_file(&row));
            yield_to_folder(tree, name, &row, open_editors::keep_replaced(tree, name, &row, step))
        }
    };
    let step = repository::adapt_step(tree, name, &row, step);
    if matches!(step, Step::Rest | Step::Wait | Step::Stat { .. }) || !is_blocked(tree, name, &step) {
        step
    } else {
        Step::Wait
    }
}

/// The step for a row of which a side is not known.
fn check_known(row: &Row) -> Option<Step> {
    match (&row.here, &row.there) {
        (_, There::Unconfirmed) => Some(Step::Stat { noted: row.base.and_then(Agreed::version) }),
        (Here::Unknown(trouble), _) | (_, There::Unknown(trouble)) => {
            Some(Step::Skip(Trouble::clone(trouble)))
        }
        (_, There::Present(record)) if record.is_unfinished => Some(Step::Skip(Trouble::Unfinished)),
        _ => None,
    }
}

fn decide_file(row: &Row) -> Step {
    let is_void = row.has_fallen() && !known_bug::is_back(KnownBug::EpochIgnored);
    let base = row.synced().filter(|_| !is_void);
    if let Some(copied) = base.filter(|base| base.is_copied()) {
        return decide_copied(row, copied);
    }
    let Here::File(local) = row.here else {
        return match row.record() {
            None => note(row, None),
            Some(record) if row.is_same_there() => Step::Delete { version: record.version },
            Some(record) => Step::Fetch { record, displaced: None },
        };
    };
    if base.is_none() && row.record().is_none() {
        return put(local, None);
    }
    let Some(content) = local.content else { return Step::Hash(local.file) };
    let is_in_base = |hash| base.is_some_and(|base| base.content.hash == hash);
    let displace = |fate| Displaced { stamp: local.file.stamp, hash: content.hash, fate, own_bit: None };
    match row.record() {
        None if is_in_base(content.hash) && !is_touched(local, base) => Step::Displace(displace(Fate::Trash)),
        None => put(local, None),
        Some(record) if record.hash == content.hash => decide_attributes(row, base, local, content, record),
        Some(record) if is_in_base(content.hash) => {
            let own_bit = find_own_bit(local, base, record);
            Step::Fetch { record, displaced: Some(Displaced { own_bit, ..displace(Fate::Trash) }) }
        }
        Some(record) if is_in_base(record.hash) => {
            adopt_bit(row, local, record).unwrap_or_else(|| put(local, Some(record)))
        }
        Some(record) if !known_bug::is_back(KnownBug::NewestTimeWins) => {
            Step::Fetch { record, displaced: Some(displace(Fate::ConflictCopy)) }
        }
        Some(record) if record.attributes.modified < local.file.stamp.modified => put(local, Some(record)),
        Some(record) => Step::Fetch { record, displaced: Some(displace(Fate::Trash)) },
    }
}

/// The row has come with a copy of the folder, which may lack files or have older ones. An unedited file follows the store, whatever its
/// attributes. For any other, the row counts for nothing.
fn decide_copied(row: &Row, copied: Synced) -> Step {
    let Here::File(local) = row.here else { return Step::Note(None) };
    let Some(Content { hash, .. }) = local.content else { return Step::Hash(local.file) };
    let is_unedited = hash == copied.content.hash;
    let displaced = Displaced { stamp: local.file.stamp, hash, fate: Fate::Trash, own_bit: None };
    match row.record() {
        None if is_unedited => Step::Displace(displaced),
        Some(record) if is_unedited && record.hash != hash => {
            Step::Fetch { record, displaced: Some(displaced) }
        }
        _ => decide_file(&Row { base: None, ..row.clone() }),
    }
}

/// After a restore of the cluster, the local file keeps the name against a record that the restore has brought back. Against one that
/// another laptop has given back since, it does if it is the later one. Both versions stay, so a wrong clock loses nothing.
fn keep_later_name(tree: &Tree, name: &Name, step: Step) -> Step {
    let is_later = |stamp: Stamp, record: Record| {
        let lost = tree.marks.get(Mark::Lost, name);
        lost.is_some_and(|version| record.version <= version || record.attributes.modified < stamp.modified)
    };
    match step {
        Step::Fetch { record, displaced: Some(Displaced { fate: Fate::ConflictCopy, stamp, .. }) }
            if is_later(stamp, record) =>
        {
            Step::SetAsideThere(record)
        }
        step => step,
    }
}

/// Both sides have the same content, so nothing can be lost. If both have changed the time, that of the store stays.
fn decide_attributes(
    row: &Row,
    base: Option<Synced>,
    local: Local,
    content: Content,
    record: Record,
) -> Step {
    let agreed = Agreed::File(Synced { version: record.version, file: local.file, content });
    match (local.file.has(record.attributes), row.is_same_there()) {
        (true, _) => note(row, Some(agreed)),
        (false, true) if is_touched(local, row.synced()) => put(local, Some(record)),
        // The disk cannot keep them.
        (false, true) => note(row, Some(agreed)),
        (false, false) => {
            Step::Adopt { record, file: local.file, own_bit: find_own_bit(local, base, record) }
        }
    }
}

/// The executable bit of the local file, if it was changed here and not in the store.
fn find_own_bit(local: Local, base: Option<Synced>, record: Record) -> Option<bool> {
    let former = base?.file.executable?;
    local.file.executable.filter(|bit| *bit != former && record.attributes.executable == former)
}

/// The step for an edited file whose executable bit was changed in the store and not here.
fn adopt_bit(row: &Row, local: Local, record: Record) -> Option<Step> {
    let base = row.synced()?;
    let executable = record.attributes.executable;
    let is_changed = [base.file, local.file].iter().all(|file| file.executable == Some(!executable));
    let base = Synced { version: record.version, ..base };
    (is_changed && !row.is_same_there()).then_some(Step::AdoptBit { file: local.file, executable, base })
}

fn is_touched(local: Local, base: Option<Synced>) -> bool {
    base.is_none_or(|base| !local.file.has(base.file.attributes(None)))
}

fn put(local: Local, replaced: Option<Record>) -> Step {
    let condition = replaced.map_or(Condition::IfAbsent, |record| Condition::IfVersion(record.version));
    Step::Put { local, attributes: local.file.attributes(replaced), condition }
}

fn note(row: &Row, base: Option<Agreed>) -> Step {
    if row.base == base { Step::Rest } else { Step::Note(base) }
}

/// A folder is made before what it holds, and is removed after it, if nothing stays.
fn decide_folder(tree: &Tree, name: &Name, row: &Row) -> Step {
    let below = || tree.within(name.as_str()).filter(|(other, _)| *other != name).map(|(_, row)| row);
    let version = row.record().map(|record| record.version);
    let is_there = version.is_some() || below().any(|row| row.record().is_some());
    if !is_there && below().any(|row| row.there != There::Absent) {
        return Step::Wait;
    }
    let is_new_there = |row: &Row| row.record().is_some() && !row.is_same_there();
    match FolderState::of(row, is_there) {
        FolderState::OnBothSides => note(row, Some(Agreed::Folder(version))),
        FolderState::OnNeitherSide => note(row, None),
        FolderState::CreatedLocally => Step::PutFolder,
        FolderState::DeletedRemotely => {
            if below().any(|row| matches!(row.here, Here::File(_) | Here::Folder)) {
                Step::Wait
            } else if !tree.leftovers.contains(name) {
                Step::RemoveFolder
            } else if is_file_there(tree, name) {
                // It counts as new, so the file makes way.
                Step::Note(None)
            } else {
                Step::Wait
            }
        }
        // What looks new in it may be the feed's echo of a running upload.
        FolderState::CreatedRemotely | FolderState::DeletedLocally
            if tree.has_claims_within(name.as_str()) =>
        {
            Step::Wait
        }
        FolderState::CreatedRemotely => Step::MakeFolder { version },
        FolderState::DeletedLocally => {
            if is_new_there(row) || below().any(|row| is_new_there(&row)) {
                Step::MakeFolder { version }
            } else if let Some(version) = version
                && below().all(|row| row.there == There::Absent)
            {
                Step::Delete { version }
            } else {
                Step::Wait
            }
        }
    }
}

/// Where a folder exists, compared with the base.
enum FolderState {
    OnBothSides,
    OnNeitherSide,
    CreatedLocally,
    CreatedRemotely,
    DeletedLocally,
    DeletedRemotely,
}

impl FolderState {
    fn of(row: &Row, is_in_store: bool) -> FolderState {
        let is_local = row.here == Here::Folder;
        let was_synced = row.base.is_some();
        if is_local && is_in_store {
            FolderState::OnBothSides
        } else if is_local {
            if was_synced { FolderState::DeletedRemotely } else { FolderState::CreatedLocally }
        } else if is_in_store {
            if was_synced { FolderState::DeletedLocally } else { FolderState::CreatedRemotely }
        } else {
            FolderState::OnNeitherSide
        }
    }
}

/// Whether the store has a file in the place of this folder, or of one above it.
fn is_file_there(tree: &Tree, folder: &Name) -> bool {
    let mut folders = folder.ancestors().chain([folder.as_str()]);
    folders.any(|folder| tree.row(&folder[..folder.len() - 1]).record().is_some())
}

/// What becomes of a row, from the least lasting to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outlook {
    Gone,
    /// It is going to be deleted, or that is not decided yet.
    Open,
    Stays,
}

fn foresee(name: &Name, row: &Row) -> Outlook {
    if row.here == Here::Absent && row.there == There::Absent {
        return Outlook::Gone;
    }
    let stays = match (check_known(row), name.is_folder()) {
        (Some(_), _) => false,
        (None, true) if row.here == Here::Folder => row.record().is_some() || row.base.is_none(),
        (None, true) => !row.is_same_there(),
        (None, false) => {
            !matches!(decide_file(row), step if step.is_deletion() || matches!(step, Step::Hash(_)))
        }
    };
    if stays { Outlook::Stays } else { Outlook::Open }
}

/// If a file and a folder of the same name both stay, the file becomes a conflict copy.
fn yield_to_folder(tree: &Tree, name: &Name, row: &Row, step: Step) -> Step {
    let folder = name.to_folder();
    let foresee_unclaimed = |(name, row): (&Name, Row)| {
        if tree.is_claimed(name.as_str()) { Outlook::Open } else { foresee(name, &row) }
    };
    let outlooks = || tree.within(folder.as_str()).map(foresee_unclaimed);
    if outlooks().all(|outlook| outlook == Outlook::Gone) || foresee(name, row) != Outlook::Stays {
        return step;
    }
    if !outlooks().any(|outlook| outlook == Outlook::Stays) {
        return Step::Wait;
    }
    match (row.record(), &row.here) {
        (Some(record), _) => Step::SetAsideThere(record),
        (None, Here::File(Local { file, content: Some(content) })) => Step::Displace(Displaced {
            stamp: file.stamp,
            hash: content.hash,
            fate: Fate::ConflictCopy,
            own_bit: None,
        }),
        (None, Here::File(local)) => Step::Hash(local.file),
        (None, _) => step,
    }
}

/// Whether another row stands in the way: the other one of the same path, or one of a folder above.
fn is_blocked(tree: &Tree, name: &Name, step: &Step) -> bool {
    let is_unknown = |row: &Row| matches!(row.here, Here::Unknown(_));
    if is_unknown(&tree.row(name.as_str())) {
        return false;
    }
    let is_put = matches!(step, Step::Put { .. } | Step::PutFolder);
    let is_made = matches!(step, Step::Fetch { .. } | Step::MakeFolder { .. });
    let as_folder = name.to_folder();
    let blocks = |folder: &str| {
        let path = &folder[..folder.len() - 1];
        let file = tree.row(path);
        let is_needed = folder != as_folder.as_str() || name.is_folder();
        // A running upload may be about to take the name.
        let is_taken = is_put && (file.there != There::Absent || tree.is_claimed(path))
            || is_made && file.here != Here::Absent;
        is_unknown(&file) || is_unknown(&tree.row(folder)) || is_needed && is_taken
    };
    is_made && !tree.is_folder_here(name.parent()) || name.ancestors().chain([as_folder.as_str()]).any(blocks)
}
