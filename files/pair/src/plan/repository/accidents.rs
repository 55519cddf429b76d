//! Keeps an accident with a repository on its laptop: half a move, and a commit beside a deletion.
//!
//! # Invariants
//! - A moved repository stays under its former name until the new one has reached the other side, which may refuse it.

use super::compare::Verdict;
use super::steps::Presence;
use crate::plan::half_moves::find_new_name;
use crate::plan::marks::Mark;
use crate::plan::tree::Tree;
use crate::sets::git::{self, Format, Role};
use crate::{Hold, Name, Side};

/// Says why a repository must not be removed from this side yet. Any file of its state tells, because git may have replaced the others since
/// the move. Only those that reading changes do not: they may never be synced.
pub(super) fn hold_removal(tree: &Tree, repository: &Name, side: Side) -> Option<Hold> {
    let is_telling = |name: &&Name| {
        git::locate(name).is_some_and(|(_, role)| role == Role::State) && Format::of(name).is_none()
    };
    let mut files = tree.within(repository.as_str()).map(|(name, _)| name).filter(is_telling);
    let (file, new) = files.find_map(|file| Some((file, find_new_name(tree, file, side)?.1)))?;
    let path = &file.as_str()[repository.as_str().len()..];
    let to = new.strip_suffix(path).filter(|folder| folder.ends_with('/')).unwrap_or(new).to_owned();
    Some(match side {
        Side::There => Hold::MovedHere { to },
        Side::Here => Hold::MovedThere { to },
    })
}

/// Marks a repository that one side has deleted and the other has changed, until it changes again. If the deletion was half of a move, the
/// moved repository lacks that change.
pub(super) fn mark_if_kept(tree: &mut Tree, repository: &Name, verdict: Verdict, presence: Presence) {
    if matches!(verdict, Verdict::Remove(_)) || presence.here && presence.there {
        tree.marks.remove(Mark::KeptRepository, repository);
    } else if presence.in_base {
        tree.marks.set(Mark::KeptRepository, repository, 0);
    }
}
