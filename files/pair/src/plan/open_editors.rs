//! After a conflict, a name holds one person's version while the other's editor may still have the version that lost it. The next save
//! then looks like an edit of the first, and would replace it everywhere.
//!
//! So the next edit on such a laptop first keeps the version of the store as a conflict copy. Nothing shows whether an editor has reloaded
//! a file. Only a user who deletes a conflict copy has shown that the conflict is known.
//!
//! # Invariants
//! - A name is marked before its file becomes a conflict copy, so a kill cannot lose the mark.
//! - The laptop whose version is set aside in this way is marked in turn, for as long as that copy exists.

use super::marks::Mark;
use super::row::{Here, Row, There};
use super::task::{Displaced, Fate, Step};
use super::tree::Tree;
use crate::known_bug::{self, KnownBug};
use crate::{Action, Name, Side, Verb, conflict};

const MARKS: [Mark; 2] = [Mark::Displaced, Mark::SetAside];

/// What the next step of some name says about a conflict at this one.
pub(super) enum ConflictEvent {
    Begins(Mark, Name),
    /// Somebody else has deleted a conflict copy.
    ResolvedThere(Name),
    ResolvedHere(Name),
}

/// Puts the copy before an upload that replaces other content.
pub(super) fn keep_replaced(tree: &Tree, name: &Name, row: &Row, step: Step) -> Step {
    let is_marked = || {
        MARKS.into_iter().any(|mark| tree.marks.has(mark, name)) && !known_bug::is_back(KnownBug::StaleEditor)
    };
    match (&step, row.record()) {
        (Step::Put { .. }, Some(record)) if Some(record.hash) != row.local_hash() && is_marked() => {
            Step::CopyAsideThere(record)
        }
        _ => step,
    }
}

pub(super) fn detect_event(tree: &Tree, name: &Name, step: &Step) -> Option<ConflictEvent> {
    if let Step::Fetch { displaced: Some(Displaced { fate: Fate::ConflictCopy, .. }), .. } = step {
        return Some(ConflictEvent::Begins(Mark::Displaced, name.clone()));
    }
    let original = conflict::find_original(name)?;
    let copy = tree.row(name.as_str());
    match step {
        Step::Delete { .. } => Some(ConflictEvent::ResolvedHere(original)),
        _ if copy.base.is_some() && copy.there == There::Absent => {
            Some(ConflictEvent::ResolvedThere(original))
        }
        Step::Fetch { record, displaced: None } => {
            let row = tree.row(original.as_str());
            let is_synced = row.synced().is_some_and(|synced| synced.content.hash == record.hash);
            let is_unedited =
                matches!(row.here, Here::File(_)) && row.local_hash().is_none_or(|hash| hash == record.hash);
            (is_synced && is_unedited).then_some(ConflictEvent::Begins(Mark::SetAside, original))
        }
        _ => None,
    }
}

pub(super) fn apply_event(tree: &mut Tree, event: ConflictEvent) {
    match event {
        ConflictEvent::Begins(mark, name) => tree.marks.set(mark, &name, 0),
        ConflictEvent::ResolvedThere(name) => unmark(tree, &name, &[Mark::SetAside]),
        ConflictEvent::ResolvedHere(name) => unmark(tree, &name, &MARKS),
    }
}

/// Takes in what a batch has done.
pub(super) fn take_action(tree: &mut Tree, action: &Action) {
    match (&action.verb, action.side) {
        // The trash gives files back without a plan.
        (Verb::Conflict { .. }, Side::Here) => tree.marks.set(Mark::Displaced, &action.name, 0),
        (Verb::Conflict { .. } | Verb::Delete, Side::There) => unmark(tree, &action.name, &MARKS),
        // An old file was rejected before its conflict.
        (Verb::Move { from }, Side::Here) if action.name.is_in_state_folder() => unmark(tree, from, &MARKS),
        _ => {}
    }
}

fn unmark(tree: &mut Tree, name: &Name, marks: &[Mark]) {
    for mark in marks {
        if tree.marks.remove(*mark, name) {
            tree.changed.insert(name.clone());
        }
    }
}
