//! The ignore file and its conflict copies sync first.
//!
//! # Invariants
//! - While one of them has a step to take, no other step begins.
//! - While the store has rules that this disk lacks, nothing else in the store is changed.

use super::row::{Here, Row, There};
use super::tree::Tree;
use super::work_queue::{Lane, WorkQueue};
use crate::ignore::{COPY_PREFIX, is_ignore_file};
use crate::{IGNORE_FILE, Name};

fn list_ignore_files(tree: &Tree) -> impl Iterator<Item = (&Name, Row)> {
    let original = tree.within(IGNORE_FILE).take(1).filter(|(name, _)| name.as_str() == IGNORE_FILE);
    original.chain(tree.within(COPY_PREFIX).filter(|(name, _)| is_ignore_file(name.as_str())))
}

fn is_any_claimed(tree: &Tree) -> bool {
    list_ignore_files(tree).any(|(name, _)| tree.is_claimed(name.as_str()))
}

/// The next name of a lane, with its size.
pub(super) fn choose_next(tree: &Tree, work_queue: &mut WorkQueue, lane: Lane) -> Option<(Name, u64)> {
    if is_any_claimed(tree) {
        return None;
    }
    for (name, _) in list_ignore_files(tree) {
        if let Some(own) = [Lane::Small, Lane::Large].into_iter().find(|it| work_queue.queue(*it).has(name)) {
            return (own == lane).then(|| (name.clone(), 0));
        }
    }
    work_queue.queue(lane).first()
}

/// Whether the store may have rules that have not reached this disk.
pub(super) fn lacks_rules(tree: &Tree) -> bool {
    list_ignore_files(tree).any(|(_, row)| match row.there {
        There::Absent => false,
        There::Present(record) => {
            let seen = [row.synced().map(|synced| synced.content.hash), row.local_hash()];
            !seen.contains(&Some(record.hash))
        }
        There::Unconfirmed | There::Unknown(_) => true,
    })
}

/// The ignore files on the disk. `None` while one may be missing only for a moment, because an editor or a batch is replacing it.
pub(crate) fn find_ignore_files(tree: &Tree) -> Option<Vec<Here>> {
    let original = tree.row(IGNORE_FILE);
    let is_in_flux = is_any_claimed(tree) || original.here == Here::Absent && original.base.is_some();
    (!is_in_flux).then(|| list_ignore_files(tree).map(|(_, row)| row.here).collect())
}
