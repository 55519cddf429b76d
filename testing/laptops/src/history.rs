//! The commits of the modelled git repositories, and what has to hold for each of these.
//!
//! A repository has one branch. A commit needs its own object, one of a few blobs, and its parent. The index names the last commit.

use std::collections::{BTreeMap, BTreeSet};

use crate::Violation;
use crate::content::{Content, GitFile};
use crate::setup::LAPTOPS;
use crate::world::World;

/// Objects up to this number are blobs. They are few, so that a commit often needs one that another laptop is pruning.
pub(crate) const BLOBS: u32 = 2;

/// A laptop's folder, or with `None` the store.
pub(crate) type Place = Option<usize>;

pub(crate) fn name_place(place: Place) -> &'static str {
    place.map_or("the store", |laptop| LAPTOPS[laptop])
}

#[derive(Clone, Copy)]
pub(crate) struct Commit {
    pub(crate) parent: Option<u32>,
    pub(crate) blob: u32,
}

#[derive(Default)]
pub(crate) struct History {
    pub(crate) commits: BTreeMap<u32, Commit>,
    /// The objects in each pack.
    pub(crate) packs: Vec<BTreeSet<u32>>,
    /// The commits that no user has given up.
    pub(crate) owed: BTreeSet<u32>,
    /// The laptop whose user only reads.
    pub(crate) reader: Option<usize>,
    pub(crate) has_reader_stored: bool,
}

/// The files of a repository, by their paths within it.
#[derive(Default)]
pub(crate) struct Repository(pub(crate) BTreeMap<String, Content>);

impl Repository {
    pub(crate) fn is_locked(&self) -> bool {
        self.0.keys().any(|path| path.ends_with(".lock") || path == "gc.pid")
    }

    pub(crate) fn find_tip(&self) -> Option<u32> {
        match self.0.get("refs/heads/main").or_else(|| self.0.get("packed-refs")) {
            Some(Content::Git(GitFile::Reference(commit))) => Some(*commit),
            _ => None,
        }
    }

    pub(crate) fn find_staged(&self) -> Option<u32> {
        match self.0.get("index") {
            Some(Content::Git(GitFile::Index { commit, .. })) => Some(*commit),
            _ => None,
        }
    }

    pub(crate) fn list_objects(&self, history: &History) -> BTreeSet<u32> {
        let unpack = |content: &Content| match content {
            Content::Git(GitFile::Object(object)) => BTreeSet::from([*object]),
            Content::Git(GitFile::Pack(pack)) => history.packs[*pack as usize].clone(),
            _ => BTreeSet::new(),
        };
        self.0.values().flat_map(unpack).collect()
    }
}

impl History {
    pub(crate) fn list_needed(&self, tip: Option<u32>) -> BTreeSet<u32> {
        let line = std::iter::successors(tip, |commit| self.commits[commit].parent);
        line.flat_map(|commit| [commit, self.commits[&commit].blob]).collect()
    }
}

/// Those with a `HEAD`, by their paths. Conflict copies are among them.
pub(crate) fn list_repositories(world: &World, place: Place) -> BTreeMap<String, Repository> {
    let files: Vec<(&String, Content)> = match place.map(|laptop| &world.disks[laptop].volume) {
        Some(volume) => {
            volume.list_visible().filter_map(|(path, node)| Some((path, volume.read(node)?))).collect()
        }
        None => world.cluster.files.iter().map(|(name, file)| (name, file.content)).collect(),
    };
    let mut all: BTreeMap<String, Repository> = BTreeMap::new();
    for (path, content) in files.into_iter().filter(|(path, _)| !path.ends_with('/')) {
        if let Some(start) = path.find("/.git")
            && let Some((leaf, rest)) = path[start + 1..].split_once('/')
        {
            all.entry(format!("{}/{leaf}", &path[..start])).or_default().0.insert(rest.to_owned(), content);
        }
    }
    all.retain(|_, repository| repository.0.contains_key("HEAD"));
    all
}

/// Each repository that is not locked is in a state that a user has made, and has all its objects.
pub(crate) fn check_whole(world: &World, place: Place) -> Result<(), Violation> {
    if world.history.commits.is_empty() {
        return Ok(());
    }
    if world.history.has_reader_stored {
        return Err(Violation::Repository("a laptop that only reads has changed one in the store".into()));
    }
    for (path, repository) in list_repositories(world, place).iter().filter(|(_, other)| !other.is_locked()) {
        let tip = repository.find_tip();
        let staged = repository.find_staged();
        let missing = &world.history.list_needed(tip) - &repository.list_objects(&world.history);
        if tip != staged || !missing.is_empty() || repository.0.keys().any(|path| path.contains("(conflict"))
        {
            let place = name_place(place);
            let found = format!(
                "{path:?} of {place} is at {tip:?}, its index at {staged:?}, and it lacks {missing:?}"
            );
            return Err(Violation::Repository(found));
        }
    }
    Ok(())
}

/// After healing, all places have the same repositories, unlocked, and these have every commit.
pub(crate) fn check_converged(world: &World) -> Result<(), Violation> {
    let describe = |place| -> BTreeMap<String, (Option<u32>, bool)> {
        let all = list_repositories(world, place).into_iter();
        all.map(|(path, repository)| (path, (repository.find_tip(), repository.is_locked()))).collect()
    };
    let stored = describe(None);
    for (laptop, name) in LAPTOPS.iter().enumerate() {
        check_whole(world, Some(laptop))?;
        let local = describe(Some(laptop));
        if local != stored || stored.values().any(|(_, is_locked)| *is_locked) {
            return Err(Violation::Disagreement(format!("{name} has {local:?}, the store {stored:?}")));
        }
    }
    let kept: BTreeSet<u32> = stored.values().flat_map(|(tip, _)| world.history.list_needed(*tip)).collect();
    match world.history.owed.difference(&kept).next() {
        Some(lost) => Err(Violation::Lost(Content::Git(GitFile::Reference(*lost)).to_string())),
        None => check_whole(world, None),
    }
}
