//! Compares a laptop with the store. A difference needs both: a reason in the model, and a line in the engine's report.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_pair::{Hold, Name, Report, Trouble};

use crate::Violation;
use crate::content::Content;
use crate::disk::paths::{descend, is_within};
use crate::disk::{Disk, Node};
use crate::setup::LAPTOPS;
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Entry {
    File { content: Content, executable: bool },
    Folder,
    Link,
}

/// By names, so a folder has its slash.
type Side = BTreeMap<String, Entry>;

fn read_disk(disk: &Disk) -> Side {
    let describe = |(path, node): (&String, Node)| match node {
        Node::Folder => (format!("{path}/"), Entry::Folder),
        Node::Link | Node::MountPoint => (path.clone(), Entry::Link),
        Node::File(id) => {
            let file = disk.volume.file(id);
            (path.clone(), Entry::File { content: file.content, executable: file.executable })
        }
    };
    disk.volume.list_visible().map(describe).collect()
}

/// Leaves out what may reach no disk.
fn read_store(world: &World, disk: &Disk) -> Side {
    let mut side = Side::new();
    for (text, file) in &world.cluster.files {
        let Some(name) = Name::parse(text).ok().filter(|name| !name.is_in_state_folder()) else { continue };
        side.extend(name.ancestors().map(|folder| (folder.to_owned(), Entry::Folder)));
        let executable = file.attributes.executable && !disk.is_windows;
        let entry =
            if name.is_folder() { Entry::Folder } else { Entry::File { content: file.content, executable } };
        side.insert(text.clone(), entry);
    }
    side
}

fn cannot_sync(disk: &Disk, path: &str) -> bool {
    disk.is_refused(path) || disk.is_behind_link(path) || disk.resolve(path) != path
}

pub(crate) fn check_agreement(world: &World, laptop: usize, report: &Report) -> Result<(), Violation> {
    let disk = &world.disks[laptop];
    let here = read_disk(disk);
    let there = read_store(world, disk);
    let names: BTreeSet<&String> = here.keys().chain(there.keys()).collect();
    let is_listed = |path: &str| {
        let mut listed = report.unsynced.iter().map(|unsynced| unsynced.name.trim_end_matches('/'));
        listed.any(|listed| descend(path).any(|above| above == listed))
    };
    // The former name of a moved file stays on the side that lacks the new one.
    let is_half_moved = |name: &str| {
        let find =
            |name: &str| report.unsynced.iter().find(|left| left.name == name).map(|left| &left.trouble);
        let (file, trouble) = match find(name) {
            Some(Trouble::Held(Hold::MovedWith { file })) => (file.as_str(), find(file.as_str())),
            trouble => (name, trouble),
        };
        let (to, kept, moved) = match trouble {
            Some(Trouble::Held(Hold::MovedHere { to })) => (to, &there, &here),
            Some(Trouble::Held(Hold::MovedThere { to })) => (to, &here, &there),
            _ => return false,
        };
        let read = |entry: Option<&Entry>| match entry {
            Some(Entry::File { content, .. }) => Some(*content),
            _ => None,
        };
        let is_alike =
            read(kept.get(file)) == read(moved.get(to)) || file.rsplit('/').next() == to.rsplit('/').next();
        cannot_sync(disk, to) && !moved.contains_key(name) && is_alike
    };
    let is_left_out = |name: &str| {
        let path = name.trim_end_matches('/');
        // `history` compares repositories.
        path.contains("/.git")
            || disk.is_excluded(path)
            || (cannot_sync(disk, path) && is_listed(path))
            || is_half_moved(name)
    };
    // A folder that is on one side only, for the sake of something that is left out.
    let only_holds_left_out = |name: &str| {
        name.ends_with('/')
            && names.iter().any(|other| is_within(other, name.trim_end_matches('/')) && is_left_out(other))
    };
    let differs = |name: &str| here.get(name) != there.get(name);
    match names.iter().find(|name| differs(name) && !is_left_out(name) && !only_holds_left_out(name)) {
        None => Ok(()),
        Some(name) => Err(Violation::Disagreement(format!(
            "{name:?} is {:?} for {}, and {:?} in the store: {report:?}",
            here.get(*name),
            LAPTOPS[laptop],
            there.get(*name),
        ))),
    }
}
