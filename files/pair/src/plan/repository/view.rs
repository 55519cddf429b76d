//! The rows of one repository: all of its state, and the objects that differ. Reading them costs nothing for the other objects.

use std::collections::BTreeSet;

use super::steps::is_same;
use crate::plan::row::{Content, Here, Local, Row, Synced, There};
use crate::plan::tree::Tree;
use crate::sets::git::{self, Role};
use crate::{Hash, LocalFile, Name, Record};

/// A file of the state.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) name: Name,
    pub(crate) role: Role,
    pub(crate) base: Option<Synced>,
    pub(crate) here: Option<(LocalFile, Content)>,
    pub(crate) there: Option<Record>,
}

/// A folder of the state, or the repository itself.
#[derive(Clone, Debug)]
pub(crate) struct Subfolder {
    pub(crate) name: Name,
    pub(crate) is_here: bool,
    pub(crate) is_there: bool,
    /// Of its record in the store.
    pub(crate) version: Option<u64>,
}

/// The objects that only one side has.
#[derive(Debug, Default)]
pub(crate) struct Objects {
    pub(crate) new_here: Vec<Name>,
    pub(crate) new_there: Vec<Name>,
    /// With the versions that the store still has.
    pub(crate) pruned_here: Vec<(Name, u64)>,
    /// With the contents that the disk still has.
    pub(crate) pruned_there: Vec<(Name, Hash)>,
}

#[derive(Debug)]
pub(crate) struct View {
    pub(crate) repository: Name,
    /// In the order of names.
    pub(crate) files: Vec<Member>,
    /// Each comes before what it holds.
    pub(crate) folders: Vec<Subfolder>,
    /// The beginnings of the names that are no part of the state.
    pub(crate) skipped: Vec<Name>,
    pub(crate) objects: Objects,
    /// The latest version among the packs on the disk. One that is not stored yet is later than all.
    last_pack_version: u64,
    pub(super) lock_there: Option<Name>,
    /// A name of which a side is not known.
    pub(super) unknown: Option<Name>,
    /// A mount is saving a file.
    pub(super) is_unfinished: bool,
}

impl Member {
    pub(crate) fn hash_here(&self) -> Option<Hash> {
        self.here.map(|(_, content)| content.hash)
    }

    pub(crate) fn hash_there(&self) -> Option<Hash> {
        self.there.map(|record| record.hash)
    }

    pub(super) fn hash_in_base(&self) -> Option<Hash> {
        self.base.map(|synced| synced.content.hash)
    }

    pub(crate) fn differs(&self) -> bool {
        match (self.here, self.there) {
            (Some((file, content)), Some(record)) => !is_same(file, content, record),
            (here, there) => here.is_some() || there.is_some(),
        }
    }
}

impl View {
    /// `unsettled` has at least the names whose sides differ from the base.
    pub(super) fn read(tree: &Tree, repository: &Name, unsettled: &BTreeSet<Name>) -> View {
        let mut view = View {
            repository: repository.clone(),
            files: Vec::new(),
            folders: Vec::new(),
            skipped: Vec::new(),
            objects: Objects::default(),
            last_pack_version: 0,
            lock_there: None,
            unknown: None,
            is_unfinished: false,
        };
        let mut unread = vec![repository.clone()];
        while let Some(name) = unread.pop() {
            let Some((_, role)) = git::locate(&name) else { continue };
            let row = tree.row(name.as_str());
            let is_stored = || tree.within(name.as_str()).any(|(_, row)| row.record().is_some());
            if name.is_folder() && git::is_object_store(&name) {
                view.skipped.push(name.clone());
            }
            match role {
                Role::Object if name.leaf().ends_with(".pack") && matches!(row.here, Here::File(_)) => {
                    let version = row.record().map_or(u64::MAX, |record| record.version);
                    view.last_pack_version = view.last_pack_version.max(version);
                }
                Role::Object => {}
                Role::Lock if row.record().is_some() => view.lock_there = Some(name),
                Role::Lock => {}
                Role::Private => view.skipped.extend(is_stored().then(|| name.clone())),
                // Hooks are often links, and a repository is whole without them.
                _ if git::is_hook(&name)
                    && (is_unknown_here(tree, &name) || matches!(row.there, There::Unknown(_))) =>
                {
                    view.skipped.push(name)
                }
                _ if !view.check_known(&name, &row) => {}
                _ if name.is_folder() => {
                    let (is_here, is_there) = (row.here == Here::Folder, is_stored());
                    let version = row.record().map(|record| record.version);
                    unread.extend(tree.list_children(&name));
                    view.folders.push(Subfolder { name, is_here, is_there, version });
                }
                _ => view.add_file(name, role, &row),
            }
        }
        for name in
            unsettled.iter().filter(|name| git::locate(name).is_some_and(|(_, role)| role == Role::Object))
        {
            let row = tree.row(name.as_str());
            if view.check_known(name, &row) && !name.is_folder() {
                view.objects.add(name.clone(), &row);
            }
        }
        view.files.sort_by(|one, other| one.name.cmp(&other.name));
        view
    }

    fn check_known(&mut self, name: &Name, row: &Row) -> bool {
        self.is_unfinished |= row.record().is_some_and(|record| record.is_unfinished);
        let is_unknown = matches!(row.here, Here::Unknown(_))
            || matches!(row.there, There::Unknown(_) | There::Unconfirmed);
        if is_unknown {
            self.unknown = Some(name.clone());
        }
        !is_unknown
    }

    fn add_file(&mut self, name: Name, role: Role, row: &Row) {
        let here = match row.here {
            Here::File(Local { file, content: Some(content) }) => Some((file, content)),
            Here::File(_) => return self.unknown = Some(name),
            _ => None,
        };
        if *row != Row::default() {
            self.files.push(Member { name, role, base: row.synced(), here, there: row.record() });
        }
    }

    pub(crate) fn find_head(&self) -> Option<&Member> {
        let head = git::name_head(self.repository.as_str());
        self.files.iter().find(|member| member.name == head)
    }

    pub(crate) fn is_file_there(&self, path: &str) -> bool {
        let found = self.files.binary_search_by(|member| member.name.as_str().cmp(path));
        found.is_ok_and(|at| self.files[at].there.is_some())
    }

    /// Whether the disk has got a pack since the state was stored.
    pub(super) fn has_new_pack(&self) -> bool {
        self.last_pack_version > self.find_last_version()
    }

    /// The version of the last write to the state in the store.
    pub(super) fn find_last_version(&self) -> u64 {
        let versions = self.files.iter().filter_map(|member| member.there).map(|record| record.version);
        versions.max().unwrap_or(0)
    }
}

impl Objects {
    fn add(&mut self, name: Name, row: &Row) {
        match (&row.here, row.record(), row.synced()) {
            (Here::File(_), None, None) => self.new_here.push(name),
            (Here::File(_), None, Some(synced)) => self.pruned_there.push((name, synced.content.hash)),
            (Here::Absent, Some(record), _) if row.is_same_there() => {
                self.pruned_here.push((name, record.version))
            }
            (Here::Absent, Some(_), _) => self.new_there.push(name),
            // One of the two is going to be replaced.
            (Here::File(local), Some(record), _) if local.file.stamp.size > record.size => {
                self.new_here.push(name)
            }
            (Here::File(local), Some(record), _) if local.file.stamp.size < record.size => {
                self.new_there.push(name)
            }
            _ => {}
        }
    }
}

/// Whether a path cannot be read, as a file or as a folder.
pub(super) fn is_unknown_here(tree: &Tree, name: &Name) -> bool {
    [name.as_path(), name.to_folder().as_str()]
        .iter()
        .any(|path| matches!(tree.row(path).here, Here::Unknown(_)))
}
