//! Tells objects that git has pruned from lost ones.
//!
//! A file that one side lacks counts as pruned in two cases:
//! - That side has a new *pack list*, `objects/info/packs`, and all packs in it. `git gc` and `git repack` end by writing that file, and no
//!   accident does.
//! - Its objects are *packed*: the packs of that side have all of them. So it is after `git maintenance`, which writes no list.
//!
//! # What it does not guarantee
//! - That a pruned object was unused. Git is trusted in that.

use std::collections::{BTreeMap, BTreeSet};

use super::view::{Member, View, exists_on};
use crate::base::Notes;
use crate::plan::tree::Tree;
use crate::sets::git::{self, Holding};
use crate::{Hash, Name, Record, Side};

/// The packs in some pack lists, by the hashes of these lists.
pub(crate) type PackLists = BTreeMap<Hash, Vec<String>>;

/// Asks which of the files that a side lacks in one git folder are packed.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PackSearch {
    /// No pack can replace one without a holding.
    pub(crate) missing: Vec<(Name, Option<Holding>)>,
    /// The indexes of the packs that this side has. The disk has them in either case, since objects arrive before the state.
    pub(crate) kept: Vec<Name>,
    /// The indexes of missing packs that only the store has.
    pub(crate) stored: BTreeMap<Name, Record>,
}

/// The answer to some searches.
#[derive(Default)]
pub(super) struct Packed {
    pub(super) searches: Vec<PackSearch>,
    pub(super) files: BTreeSet<Name>,
}

/// The objects that one side of a repository has had, and lacks.
pub(super) struct MissingObjects<'a> {
    pub(super) view: &'a View,
    pub(super) notes: &'a Notes,
    pub(super) side: Side,
}

impl<'a> MissingObjects<'a> {
    /// The pack lists that have to be read before [`MissingObjects::list_unexplained`].
    pub(super) fn list_new_pack_lists(&self) -> Vec<&'a Member> {
        self.group_by_git_folder().into_keys().filter_map(|folder| self.find_new_pack_list(folder)).collect()
    }

    /// The files that no pack list explains, by their git folders. A pack list that is not among `lists` is trusted, as in a dry run.
    pub(super) fn list_unexplained(&self, tree: &Tree, lists: &PackLists) -> Vec<PackSearch> {
        let mut unexplained = self.group_by_git_folder();
        unexplained.retain(|folder, _| !self.is_explained(tree, lists, folder));
        unexplained.into_iter().map(|(folder, files)| self.plan_search(tree, folder, &files)).collect()
    }

    fn is_explained(&self, tree: &Tree, lists: &PackLists, folder: &str) -> bool {
        let has_pack = |pack: &String| self.has_pack(tree, folder, pack);
        match self.find_new_pack_list(folder).and_then(|list| list.hash_on(self.side)) {
            Some(hash) => {
                lists.get(&hash).is_none_or(|packs| !packs.is_empty() && packs.iter().all(has_pack))
            }
            // A submodule is deleted with its objects.
            None => !self.view.has_state_within(folder, self.side),
        }
    }

    fn has_pack(&self, tree: &Tree, folder: &str, pack: &str) -> bool {
        git::name_pack_files(folder, pack).iter().all(|file| exists_on(tree, file, self.side))
    }

    fn plan_search(&self, tree: &Tree, folder: &str, files: &[&Name]) -> PackSearch {
        let is_kept = |index: &Name| {
            index.leaf().strip_suffix(".idx").is_some_and(|pack| self.has_pack(tree, folder, pack))
        };
        let packs = Name::of_valid(&format!("{folder}objects/pack/"));
        let mut search = PackSearch {
            kept: tree.list_children(&packs).filter(is_kept).collect(),
            ..PackSearch::default()
        };
        for &file in files {
            let holding = git::read_holding(folder, file).filter(|holding| match holding {
                Holding::Pack(index) => !is_kept(index) || git::is_optional_in_pack(file),
                Holding::Loose(_) => true,
            });
            if let Some(Holding::Pack(index)) = &holding
                && !exists_on(tree, index.as_str(), Side::Here)
            {
                search.stored.extend(tree.row(index.as_str()).record().map(|record| (index.clone(), record)));
            }
            search.missing.push((file.clone(), holding));
        }
        search
    }

    fn group_by_git_folder(&self) -> BTreeMap<&'a str, Vec<&'a Name>> {
        let objects = &self.view.objects;
        let files: Vec<&Name> = match self.side {
            Side::Here => objects.pruned_here.iter().map(|(name, _)| name).collect(),
            Side::There => objects.pruned_there.iter().map(|(name, _)| name).collect(),
        };
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for file in files {
            if let Some(folder) = git::find_git_folder(file) {
                groups.entry(folder).or_default().push(file);
            }
        }
        groups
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
