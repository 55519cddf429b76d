//! Remembers the folders on which other disks were mounted. Without its disk, such a folder looks emptied.
//!
//! # Invariants
//! - A mount point with synced files below it stays unknown until the user decides, so nothing is deleted in it or fetched into it.

use std::sync::Arc;

use super::marks::Mark;
use super::row::Here;
use super::tree::Tree;
use crate::known_bug::{self, KnownBug};
use crate::{Hold, Name, Order, Trouble};

/// Notes that another disk is mounted at this path. Nothing can be deleted below it unless the base has files there.
pub(crate) fn see_mounted(tree: &mut Tree, path: &Name) {
    let folder = path.to_folder();
    if has_files(tree, &folder) && !known_bug::is_back(KnownBug::MountPointForgotten) {
        tree.marks.set(Mark::MountPoint, &folder, 0);
    }
}

fn has_files(tree: &Tree, folder: &Name) -> bool {
    tree.within(folder.as_str()).any(|(_, row)| row.synced().is_some())
}

/// Whether a walk has to leave out what it finds at this name.
pub(crate) fn is_known(tree: &Tree, name: &Name) -> bool {
    tree.marks.list(Mark::MountPoint).next().is_some() && tree.marks.has(Mark::MountPoint, &name.to_folder())
}

/// Notes the mount points at and below a walked path at which the walk has found no disk.
pub(crate) fn see_missing(tree: &mut Tree, path: &Name) {
    let folder = path.to_folder();
    let known = tree.marks.within(Mark::MountPoint, folder.as_str()).map(Name::to_file);
    let missing: Vec<Name> = known.filter(|path| !tree.is_walked(path)).collect();
    for path in missing {
        // The rows are gone if the user has excluded it.
        if has_files(tree, &path.to_folder()) {
            tree.see_here(&path, describe_missing());
        } else {
            tree.marks.remove(Mark::MountPoint, &path.to_folder());
        }
    }
}

fn describe_missing() -> Here {
    Here::Unknown(Arc::new(Trouble::Held(Hold::MissingDisk)))
}

/// Forgets the disks that are missing, and returns their folders, which have to be walked.
pub(super) fn release(tree: &mut Tree, order: Order) -> Vec<Name> {
    let is_missing = |folder: &&Name| tree.row(folder.as_path()).here == describe_missing();
    let missing: Vec<Name> = tree.marks.list(Mark::MountPoint).filter(is_missing).cloned().collect();
    for folder in &missing {
        tree.marks.remove(Mark::MountPoint, folder);
        if order == Order::Refetch {
            // The rows go in the same commit as the mark. Otherwise a kill would leave deletions.
            let below = tree.within(folder.as_str()).map(|(name, _)| name.clone());
            let names: Vec<Name> = folder.ancestors().map(Name::of_valid).chain(below).collect();
            for name in names {
                if tree.row(name.as_str()).here == Here::Absent {
                    tree.set_base(&name, None);
                }
            }
        }
    }
    missing
}
