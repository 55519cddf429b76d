//! The ignore file syncs first: while it has a step to take, no other step begins.

use super::row::Here;
use super::tree::Tree;
use super::work_queue::{Lane, WorkQueue};
use crate::{IGNORE_FILE, Name};

/// The next name of a lane, with its size.
pub(super) fn choose_next(tree: &Tree, work_queue: &mut WorkQueue, lane: Lane) -> Option<(Name, u64)> {
    if !tree.has(IGNORE_FILE) {
        return work_queue.queue(lane).first();
    }
    if tree.is_claimed(IGNORE_FILE) {
        return None;
    }
    let name = Name::of_valid(IGNORE_FILE);
    match [Lane::Small, Lane::Large].into_iter().find(|lane| work_queue.queue(*lane).has(&name)) {
        Some(own_lane) => (own_lane == lane).then_some((name, 0)),
        None => work_queue.queue(lane).first(),
    }
}

/// The ignore file on the disk. `None` while it may be missing only for a moment, because an editor or a batch is replacing it.
pub(crate) fn find_ignore_file(tree: &Tree) -> Option<Here> {
    let row = tree.row(IGNORE_FILE);
    let is_in_flux = tree.is_claimed(IGNORE_FILE) || row.here == Here::Absent && row.base.is_some();
    (!is_in_flux).then_some(row.here)
}
