//! Somebody who uses git, on a laptop or in a mount. A command takes a lock, and then changes one file at each act.

use std::collections::VecDeque;

use rand::RngExt;

use crate::content::{Content, GitFile};
use crate::disk::Node;
use crate::disk::paths::{descend, parent};
use crate::history::{BLOBS, Commit, Place, Repository, list_repositories, name_place};
use crate::world::World;

const REPOSITORY: &str = "code/.git";
const PACK_LIST: &str = "objects/info/packs";

/// A path in the repository, and its new content.
type Write = (String, Option<GitFile>);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Command {
    /// `git status` and `git fetch`.
    Read,
    Commit,
    /// Gives up the last commit.
    Reset,
    CollectGarbage,
    /// Unused objects go without a new pack, so they are fetched again.
    Prune,
    /// The same with a new pack.
    Repack,
    /// `rm -rf .git`
    Delete,
}

pub(crate) struct GitUser {
    place: Place,
    writes: VecDeque<Write>,
}

fn write(path: &str, file: GitFile) -> Write {
    (path.to_owned(), Some(file))
}

fn write_object(object: u32) -> Write {
    write(&format!("objects/{:02x}/{object:038x}", object % 2), GitFile::Object(object))
}

/// A pack, its index, and the pack list.
fn write_pack(world: &mut World, tip: u32) -> [Write; 3] {
    let pack = world.history.packs.len() as u32;
    world.history.packs.push(world.history.list_needed(Some(tip)));
    [
        write(&format!("objects/pack/pack-{pack}.pack"), GitFile::Pack(pack)),
        write(&format!("objects/pack/pack-{pack}.idx"), GitFile::PackIndex(pack)),
        write(PACK_LIST, GitFile::PackList(pack)),
    ]
}

fn write_tip(commit: u32) -> [Write; 2] {
    [
        write("index", GitFile::Index { commit, refresh: 0 }),
        write("refs/heads/main", GitFile::Reference(commit)),
    ]
}

impl GitUser {
    pub(crate) fn new(place: Place) -> GitUser {
        GitUser { place, writes: VecDeque::new() }
    }

    pub(crate) fn is_busy(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Changes one file, for the running command or for a new one.
    pub(crate) fn act(&mut self, world: &mut World) {
        if self.writes.is_empty() {
            let command = self.draw_command(world);
            self.begin_command(world, command);
        }
        if let Some((path, file)) = self.writes.pop_front() {
            self.set(world, &format!("{REPOSITORY}/{path}"), file.map(Content::Git));
        }
    }

    pub(crate) fn run(&mut self, world: &mut World, command: Command) {
        self.begin_command(world, command);
        self.finish(world);
    }

    pub(crate) fn finish(&mut self, world: &mut World) {
        while self.is_busy() {
            self.act(world);
        }
    }

    fn draw_command(&self, world: &mut World) -> Command {
        let is_laptop = self.place.is_some();
        match world.random.random_range(0..80) {
            _ if is_laptop && self.place == world.history.reader => Command::Read,
            0..12 => Command::Read,
            12..28 => Command::Reset,
            28..34 => Command::CollectGarbage,
            // In a mount, that could take an object from a laptop's next commit, as it could from another git.
            34..39 if is_laptop => Command::Prune,
            39..50 if is_laptop => Command::Repack,
            50 if is_laptop => Command::Delete,
            _ => Command::Commit,
        }
    }

    fn begin_command(&mut self, world: &mut World, command: Command) {
        let Some(repository) = list_repositories(world, self.place).remove(REPOSITORY) else {
            // Nobody runs `git init` in the remains of a repository.
            if world.history.commits.is_empty() && command == Command::Commit {
                let commit = self.commit(world, &Repository::default());
                self.run_locked("index.lock", [write("HEAD", GitFile::Plain)].into_iter().chain(commit));
            }
            return;
        };
        let Some(tip) = repository.find_tip().filter(|_| !repository.is_locked()) else { return };
        match (command, world.history.commits[&tip].parent) {
            (Command::Read, _) => {
                let commit = repository.find_staged().unwrap_or(tip);
                let index = GitFile::Index { commit, refresh: world.ledger.draw_number() };
                let fetched =
                    write("refs/remotes/origin/main", GitFile::Reference(world.ledger.draw_number()));
                self.run_locked("index.lock", [write("index", index), fetched]);
            }
            (Command::Reset, Some(former)) => {
                world.history.owed.remove(&tip);
                self.run_locked("index.lock", write_tip(former));
            }
            (Command::CollectGarbage, _) => self.collect_garbage(world, &repository, tip),
            (Command::Prune, _) => self.prune(world, &repository, tip),
            (Command::Repack, _) => {
                for (path, file) in write_pack(world, tip) {
                    self.set(world, &format!("{REPOSITORY}/{path}"), file.map(Content::Git));
                }
                self.prune(world, &repository, tip);
            }
            (Command::Delete, _) => self.delete(world, tip),
            (Command::Commit | Command::Reset, _) => {
                let commit = self.commit(world, &repository);
                self.run_locked("index.lock", commit);
            }
        }
    }

    fn run_locked(&mut self, lock: &str, writes: impl IntoIterator<Item = Write>) {
        self.writes.push_back(write(lock, GitFile::Plain));
        self.writes.extend(writes);
        self.writes.push_back((lock.to_owned(), None));
    }

    /// Like git, it writes no object that the repository has.
    fn commit(&self, world: &mut World, repository: &Repository) -> Vec<Write> {
        let commit = BLOBS + world.ledger.draw_number();
        let blob = world.random.random_range(1..=BLOBS);
        // The first commit keeps no blob alive.
        let blob = if repository.0.is_empty() { commit } else { blob };
        world.history.commits.insert(commit, Commit { parent: repository.find_tip(), blob });
        world.history.owed.insert(commit);
        let present = repository.list_objects(&world.history);
        let objects = [blob, commit].into_iter().filter(|object| !present.contains(object));
        objects.map(write_object).chain(write_tip(commit)).collect()
    }

    fn collect_garbage(&mut self, world: &mut World, repository: &Repository, tip: u32) {
        let [pack, pack_index, pack_list] = write_pack(world, tip);
        let packed = [pack, pack_index, write("packed-refs", GitFile::Reference(tip))];
        let is_old =
            |path: &&String| path.starts_with("objects/") && *path != PACK_LIST || *path == "refs/heads/main";
        let deletions = repository.0.keys().filter(is_old).map(|path| (path.clone(), None));
        self.run_locked("gc.pid", packed.into_iter().chain(deletions).chain([pack_list]));
    }

    /// `git prune` takes no lock, and changes nothing but objects.
    fn prune(&self, world: &mut World, repository: &Repository, tip: u32) {
        let needed = world.history.list_needed(Some(tip));
        for (path, content) in &repository.0 {
            if matches!(content, Content::Git(GitFile::Object(object)) if !needed.contains(object)) {
                self.set(world, &format!("{REPOSITORY}/{path}"), None);
            }
        }
    }

    fn delete(&self, world: &mut World, tip: u32) {
        world.history.owed = &world.history.owed - &world.history.list_needed(Some(tip));
        self.set(world, REPOSITORY, None);
    }

    /// Each change is durable at once.
    fn set(&self, world: &mut World, path: &str, content: Option<Content>) {
        let what = content.map_or_else(|| "deletes".into(), |content| format!("writes {content} to"));
        world.log(&format!("git of {}", name_place(self.place)), format_args!("{what} {path:?}"));
        let Some(laptop) = self.place else {
            world.cluster.index += 1;
            let attributes = world.cluster.stamp_attributes();
            return world.cluster.set(path, content.map(|content| (content, attributes)));
        };
        let disk = &mut world.disks[laptop];
        let mut changed: Vec<String> =
            disk.volume.list_within(path).into_iter().map(|(path, _)| path).collect();
        if let Some(content) = content {
            descend(parent(path)).for_each(|folder| drop(disk.make(folder, Node::Folder)));
            let draft = format!("{path}.new");
            let Ok(id) = disk.create(&draft) else { return };
            disk.write(id, content);
            disk.rename(&draft, path);
        } else {
            disk.remove(path);
        }
        changed.push(path.to_owned());
        disk.volume.flush(&changed.iter().map(String::as_str).collect::<Vec<_>>());
    }
}
