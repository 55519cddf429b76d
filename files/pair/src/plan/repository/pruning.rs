//! Tells objects that git has pruned from lost ones.
//!
//! `git gc` and `git repack` end by naming the remaining packs in `objects/info/packs`, the *pack list*. No accident writes that file. So
//! objects count as pruned only if the side that lacks them has a new pack list, and has all packs in it.
//!
//! # What it does not guarantee
//! - That a pruned object was unused. Git is trusted in that.

use std::collections::{BTreeMap, BTreeSet};

use super::view::{Member, View, exists_on};
use crate::base::Notes;
use crate::plan::tree::Tree;
use crate::sets::git;
use crate::{Hash, Side};

/// The packs in some pack lists, by the hashes of these lists.
pub(crate) type PackLists = BTreeMap<Hash, Vec<String>>;

/// The objects that one side of a repository has had, and lacks.
pub(super) struct MissingObjects<'a> {
    pub(super) view: &'a View,
    pub(super) notes: &'a Notes,
    pub(super) side: Side,
}

impl<'a> MissingObjects<'a> {
    /// The pack lists that have to be read before [`MissingObjects::are_pruned`].
    pub(super) fn list_new_pack_lists(&self) -> Vec<&'a Member> {
        self.list_git_folders().into_iter().filter_map(|folder| self.find_new_pack_list(folder)).collect()
    }

    /// Whether that is true of all of them. A pack list that is not among `lists` is trusted, as in a dry run.
    pub(super) fn are_pruned(&self, tree: &Tree, lists: &PackLists) -> bool {
        self.list_git_folders().into_iter().all(|folder| {
            let has_pack = |pack: &String| {
                git::name_pack_files(folder, pack).iter().all(|file| exists_on(tree, file, self.side))
            };
            match self.find_new_pack_list(folder).and_then(|list| list.hash_on(self.side)) {
                Some(hash) => {
                    lists.get(&hash).is_none_or(|packs| !packs.is_empty() && packs.iter().all(has_pack))
                }
                // A submodule is deleted with its objects.
                None => !self.view.has_state_within(folder, self.side),
            }
        })
    }

    fn list_git_folders(&self) -> BTreeSet<&'a str> {
        let objects = &self.view.objects;
        match self.side {
            Side::Here => {
                objects.pruned_here.iter().filter_map(|(name, _)| git::find_git_folder(name)).collect()
            }
            Side::There => {
                objects.pruned_there.iter().filter_map(|(name, _)| git::find_git_folder(name)).collect()
            }
        }
    }

    /// One that an unfinished job has placed is still new.
    fn find_new_pack_list(&self, folder: &str) -> Option<&'a Member> {
        let list = self.view.find_member(git::name_pack_list(folder).as_str())?;
        let hash = list.hash_on(self.side)?;
        let is_arriving =
            self.side == Side::There && self.notes.journal.contains(&(list.name.clone(), Some(hash)));
        (Some(hash) != list.hash_in_base() || is_arriving).then_some(list)
    }
}
