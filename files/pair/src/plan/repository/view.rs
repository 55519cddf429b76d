//! The rows of one repository: all of its state, and the objects that differ. Reading them costs nothing for the other objects.

use std::collections::BTreeSet;

use super::steps::is_same;
use crate::plan::row::{Content, Here, Local, Row, Synced, There};
use crate::plan::tree::Tree;
use crate::sets::git::{self, Role};
use crate::{Hash, LocalFile, Name, Record, Side};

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

    pub(crate) fn hash_on(&self, side: Side) -> Option<Hash> {
        match side {
            Side::Here => self.hash_here(),
            Side::There => self.hash_there(),
        }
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
                    let is_here = row.here == Here::Folder;
                    let is_there = is_stored();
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

    pub(super) fn find_member(&self, path: &str) -> Option<&Member> {
        let at = self.files.binary_search_by(|member| member.name.as_str().cmp(path)).ok()?;
        self.files.get(at)
    }

    pub(crate) fn find_head(&self) -> Option<&Member> {
        self.find_member(git::name_head(self.repository.as_str()).as_str())
    }

    pub(crate) fn is_file_there(&self, path: &str) -> bool {
        self.find_member(path).is_some_and(|member| member.there.is_some())
    }

    /// Whether this side has a file of the state in this folder, at any depth.
    pub(super) fn has_state_within(&self, folder: &str, side: Side) -> bool {
        let first = self.files.partition_point(|member| member.name.as_str() < folder);
        let mut within =
            self.files[first..].iter().take_while(|member| member.name.as_str().starts_with(folder));
        within.any(|member| member.hash_on(side).is_some())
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

/// Whether a side has this file or folder.
pub(super) fn exists_on(tree: &Tree, name: &str, side: Side) -> bool {
    match side {
        Side::Here => tree.row(name).here != Here::Absent,
        Side::There if name.ends_with('/') => tree.within(name).any(|(_, row)| row.there != There::Absent),
        Side::There => tree.row(name).there != There::Absent,
    }
}

/// Whether a path cannot be read, as a file or as a folder.
pub(super) fn is_unknown_here(tree: &Tree, name: &Name) -> bool {
    [name.as_path(), name.to_folder().as_str()]
        .iter()
        .any(|path| matches!(tree.row(path).here, Here::Unknown(_)))
}
