//! Tells a repository from what an interrupted `rm -rf .git` leaves of it.
//!
//! # What it does not guarantee
//! - That it notices the loss of single references, logs or hooks. Users delete those, too.

use super::view::{View, exists_on};
use crate::plan::row::Agreed;
use crate::plan::tree::Tree;
use crate::sets::git;
use crate::{Name, Side};

/// No git folder is without these. Nor is it without `objects/`, but lost objects are copied back.
const REQUIRED: [&str; 3] = ["HEAD", "config", "refs/"];
/// Git never deletes these. But a repository that has replaced the former one may lack them.
const LASTING: [&str; 6] = ["index", "packed-refs", "logs/", "hooks/", "info/", "modules/"];

/// What one side has done to the state since the last sync.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Activity {
    /// It has written a reference, the index or the configuration.
    Written,
    AtMostDeleted,
}

/// Finds a name whose loss on this side shows that the repository, or a submodule, is half deleted.
pub(super) fn find_lost_part(tree: &Tree, view: &View, side: Side, activity: Activity) -> Option<Name> {
    let is_lost = |name: &Name| !exists_on(tree, name.as_str(), side) && was_synced(tree, name, side);
    // An empty folder may be what is left of a deletion that has arrived.
    let had_files = |name: &Name| tree.within(name.as_str()).any(|(_, row)| row.synced().is_some());
    let stores = view.folders.iter().filter(|folder| git::is_object_store(&folder.name));
    let git_folders = stores.map(|store| store.name.parent());
    git_folders.filter(|folder| view.has_state_within(folder, side)).find_map(|folder| {
        let name_part = |part: &str| Name::of_valid(&format!("{folder}{part}"));
        let required = REQUIRED.into_iter().map(name_part).find(is_lost);
        if required.is_some() || activity == Activity::Written {
            return required;
        }
        LASTING.into_iter().map(name_part).filter(is_lost).find(had_files)
    })
}

fn was_synced(tree: &Tree, name: &Name, side: Side) -> bool {
    match tree.row(name.as_str()).base {
        // A copy of the paired folder may lack files, and gets them back.
        Some(Agreed::File(synced)) => !synced.is_copied(),
        // Without a record, a folder in the store goes with its last file.
        Some(Agreed::Folder(version)) => version.is_some() || side == Side::Here,
        None => false,
    }
}
