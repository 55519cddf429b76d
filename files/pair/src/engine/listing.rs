//! Reads the store into the tree: by a listing, and then from its feed.
//!
//! # Invariants
//! - A name from the store gets a row only if it is valid, is outside every state folder, and is admitted by the disk. No other name is
//!   ever joined to a local path.

use std::cell::RefCell;

use crate::batch::{Guard, Halt, Sides};
use crate::plan::{Planner, Tree};
use crate::sets::git;
use crate::{Change, Feed, Folder, Name, Record, STATE_FOLDER, Skip, Store, Trouble};

/// A whole listing from one epoch.
pub(super) struct Listing<F> {
    pub(super) feed: F,
    /// The names that cannot be synced.
    pub(super) refused: Vec<(String, Trouble)>,
    /// No version in it is higher.
    pub(super) index: u64,
}

pub(super) async fn list_store<S: Sides>(
    guard: &Guard<'_, S>,
    tree: &RefCell<&mut Tree>,
) -> Result<Listing<<S::Store as Store>::Feed>, Halt> {
    let mut guard = guard.clone();
    guard.store.index = guard.check_store().await?;
    tree.borrow_mut().begin_listing(guard.store.index);
    let mut feed = guard.store().list().await?;
    let mut refused = Vec::new();
    while let Some(page) = feed.listed().await? {
        for (text, record) in page {
            guard.store.index = guard.store.index.max(record.version);
            match admit_name(guard.folder(), &text) {
                Ok(Some(name)) => {
                    tree.borrow_mut().see_listed(&name, record);
                    doubt_linked_hook(guard.store(), &mut tree.borrow_mut(), &name, record);
                }
                Ok(None) => {}
                Err(trouble) => {
                    tree.borrow_mut().new_names.see_refused_there(&text, Some(record));
                    refused.push((text, trouble));
                }
            }
        }
    }
    let index = guard.check_store().await?;
    tree.borrow_mut().end_listing();
    Ok(Listing { feed, refused, index })
}

/// Says whether the change concerns the pair.
pub(super) fn follow_change<S: Sides>(guard: &Guard<'_, S>, planner: &mut Planner, change: Change) -> bool {
    match admit_name(guard.folder(), &change.name) {
        Ok(Some(name)) => {
            planner.tree.follow(&name, change.index, change.record);
            if let Some(record) = change.record {
                doubt_linked_hook(guard.store(), &mut planner.tree, &name, record);
            }
        }
        Ok(None) => return false,
        Err(trouble) => {
            planner.tree.new_names.see_refused_there(&change.name, change.record);
            planner.refuse(change.name, change.record.map(|_| trouble));
        }
    }
    true
}

/// A hook that is a link never arrives. The store says so when it is asked about the name, and the repository then travels without it.
fn doubt_linked_hook(store: &impl Store, tree: &mut Tree, name: &Name, record: Record) {
    if git::is_hook(name) && store.is_link(name, record) {
        tree.doubt_there(name);
    }
}

/// `None` for a name that is left out in silence.
fn admit_name(folder: &impl Folder, text: &str) -> Result<Option<Name>, Trouble> {
    let name = Name::parse(text)
        .map_err(|error| Trouble::Unsupported(format!("{error}; rename it in the store")))?;
    if name.is_top() {
        return Ok(None);
    }
    if name.is_in_state_folder() {
        return Err(Trouble::Unsupported(format!(
            "the name {STATE_FOLDER} is reserved for the state of a pair; rename or remove it in the store"
        )));
    }
    match folder.admit(&name) {
        Ok(()) => Ok(Some(name)),
        Err(Skip::Excluded) => Ok(None),
        Err(Skip::Refused(why)) => Err(Trouble::Unsupported(why)),
    }
}
