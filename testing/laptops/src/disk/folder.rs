//! A modelled disk as the engine's [`Folder`]. It does no more than that trait promises: a flush covers only the names that it is given.

use std::collections::BTreeSet;
use std::fmt::Debug;

use gossamer_pair::{
    Attributes, Duplicate, Folder, FolderError, Found, Hash, LocalFile, Marker, Name, STATE_FOLDER, Skip,
    Skipped, Stamp, Touched,
};
use rand::seq::SliceRandom;

use super::paths::{is_state, is_trash_of, is_within, parent};
use super::{Disk, FileId, Mount, Node};
use crate::content::{Content, GitFile};
use crate::world::Seat;

pub(crate) struct LocalFolder(pub(crate) Seat);

impl LocalFolder {
    /// Runs one system call. `while_unmounted` is what the empty mount point answers.
    async fn call<T: Debug>(
        &self,
        what: &str,
        path: &str,
        while_unmounted: Result<T, FolderError>,
        act: impl FnOnce(&mut Disk) -> Result<T, FolderError>,
    ) -> Result<T, FolderError> {
        self.0.pause().await;
        let mut world = self.0.enter();
        let fails = world.disks[self.0.laptop].is_flaky && world.one_in(15);
        let disk = &mut world.disks[self.0.laptop];
        let changes_before = disk.engine_changes;
        let result = match disk.mount {
            _ if fails => Err(FolderError::Failed("input/output error".into())),
            Mount::Mounted => act(disk),
            Mount::Gone | Mount::GoneAndNoticed => while_unmounted,
        };
        if disk.engine_changes != changes_before {
            world.wake_all();
        }
        if !is_state(path) && !path.is_empty() {
            path.clone_into(&mut world.busy_paths[self.0.laptop]);
        }
        world.log(self.0.name(), format_args!("disk: {what} {path:?}: {result:?}"));
        result
    }
}

/// An answer, with the short form that it has in the trace.
struct Shown<T>(T, String);

impl<T> Debug for Shown<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.1)
    }
}

fn show_node(disk: &Disk, node: Node) -> String {
    disk.volume.read(node).map_or_else(|| format!("{node:?}"), |content| content.to_string())
}

fn check_readable(disk: &Disk, path: &str) -> Result<(), FolderError> {
    match &disk.unreadable {
        Some(top) if is_within(path, top) => Err(FolderError::Failed("permission denied".into())),
        _ => Ok(()),
    }
}

/// Opens a file for reading. Like any system call, it takes a twin for the name.
pub(crate) fn find_file(disk: &Disk, path: &str) -> Result<FileId, FolderError> {
    check_readable(disk, path)?;
    match disk.volume.node(&disk.resolve(path)) {
        Some(Node::File(id)) if disk.mount == Mount::Mounted => Ok(id),
        Some(Node::Folder | Node::Link) => Err(FolderError::Failed("not a file".into())),
        _ => Err(FolderError::Missing),
    }
}

fn describe(disk: &Disk, node: Node) -> Found {
    match node {
        Node::Folder => Found::Folder,
        Node::Link => Found::Unknown(gossamer_pair::Trouble::Unsupported("a link".into())),
        Node::MountPoint => Found::Unknown(gossamer_pair::Trouble::Unsupported("another disk".into())),
        Node::File(id) => {
            let file = disk.volume.file(id);
            Found::File(LocalFile {
                stamp: file.stamp(),
                executable: (!disk.is_windows).then_some(file.executable),
            })
        }
    }
}

fn count_change(disk: &mut Disk, paths: &[&str]) {
    disk.engine_changes += u64::from(!paths.iter().all(|path| is_state(path)));
}

impl Folder for LocalFolder {
    type File = Name;

    fn file(&self, name: &Name) -> Name {
        name.clone()
    }

    fn admit(&self, name: &Name) -> Result<(), Skip> {
        let disk = &self.0.enter().disks[self.0.laptop];
        if disk.is_excluded(name.as_path()) {
            return Err(Skip::Excluded);
        }
        if disk.is_refused(name.as_path()) {
            return Err(Skip::Refused("a colon".into()));
        }
        Ok(())
    }

    async fn marker(&self) -> Result<Option<Marker>, FolderError> {
        let find = |disk: &mut Disk| Ok(disk.volume.node(STATE_FOLDER).map(|_| Marker(disk.marker)));
        let marker = self.call("marker", "", Ok(None), find).await?;
        let disk = &mut self.0.enter().disks[self.0.laptop];
        if disk.mount == Mount::Gone {
            disk.mount = Mount::GoneAndNoticed;
        }
        Ok(marker)
    }

    async fn look(&self, name: &Name) -> Result<Found, FolderError> {
        let path = name.as_path();
        let plain = |found: Found| Shown(found.clone(), format!("{found:?}"));
        let look = |disk: &mut Disk| {
            check_readable(disk, parent(path))?;
            Ok(match disk.volume.node(path) {
                Some(node) => Shown(describe(disk, node), show_node(disk, node)),
                None if disk.is_behind_link(path) => plain(describe(disk, Node::Link)),
                None if disk.resolve(path) != path => plain(Found::Twin),
                None => plain(Found::Absent),
            })
        };
        let unmounted = plain(if name.is_top() { Found::Folder } else { Found::Absent });
        Ok(self.call("look", path, Ok(unmounted), look).await?.0)
    }

    async fn list(&self, folder: &Name) -> Result<Vec<(Name, Found)>, FolderError> {
        let path = folder.as_path();
        let list = |disk: &mut Disk| {
            check_readable(disk, path)?;
            let resolved = disk.resolve(path);
            if disk.volume.node(&resolved) != Some(Node::Folder) {
                return Err(FolderError::Missing);
            }
            let mut listed = Shown(Vec::new(), String::new());
            for (child, node) in disk.volume.tree.names.iter().filter(|(child, _)| parent(child) == resolved)
            {
                let leaf = child[resolved.len()..].trim_start_matches('/');
                let name = folder.join(leaf).map_err(|error| FolderError::Failed(error.to_string()))?;
                listed.0.push((
                    if *node == Node::Folder { name.to_folder() } else { name },
                    describe(disk, *node),
                ));
                listed.1 += &format!("{leaf}={} ", show_node(disk, *node));
            }
            Ok(listed)
        };
        let unmounted =
            if folder.is_top() { Ok(Shown(Vec::new(), String::new())) } else { Err(FolderError::Missing) };
        let mut listed = self.call("list", path, unmounted, list).await?.0;
        listed.shuffle(&mut self.0.enter().random);
        Ok(listed)
    }

    async fn examine(&self, names: &[Name]) -> Vec<Skipped> {
        self.0.pause().await;
        let disk = &self.0.enter().disks[self.0.laptop];
        let read_stamp = |(_, node)| match node {
            Node::File(id) => Some(disk.volume.file(id).stamp()),
            _ => None,
        };
        let examine = |path: &str| match disk.volume.node(path) {
            Some(Node::MountPoint) => Skipped::MountPoint,
            _ if disk.is_refused(path) => {
                Skipped::Files(disk.volume.list_within(path).into_iter().filter_map(read_stamp).collect())
            }
            _ => Skipped::Other,
        };
        names.iter().map(|name| examine(name.as_path())).collect()
    }

    async fn hash(&self, name: &Name) -> Result<Hash, FolderError> {
        let path = name.as_path();
        let read = |disk: &mut Disk| {
            let content = disk.volume.file(find_file(disk, path)?).content;
            Ok(Shown(content.hash(), content.to_string()))
        };
        Ok(self.call("hash", path, Err(FolderError::Missing), read).await?.0)
    }

    async fn read_start(&self, name: &Name) -> Result<Vec<u8>, FolderError> {
        let path = name.as_path();
        let read = |disk: &mut Disk| {
            if !matches!(disk.volume.node(&disk.resolve(path)), None | Some(Node::File(_))) {
                return Err(FolderError::Missing);
            }
            let content = disk.volume.file(find_file(disk, path)?).content;
            Ok(Shown(content.start(), content.to_string()))
        };
        Ok(self.call("read the start of", path, Err(FolderError::Missing), read).await?.0)
    }

    /// The modelled databases have a log whenever they are written.
    async fn is_write_locked(&self, name: &Name) -> Result<bool, FolderError> {
        let path = name.as_path();
        self.call("find a lock on", path, Err(FolderError::Missing), |disk| {
            find_file(disk, path).map(|_| false)
        })
        .await
    }

    async fn is_open(&self, name: &Name) -> Result<bool, FolderError> {
        let path = name.as_path();
        let find = |disk: &mut Disk| find_file(disk, path).map(|id| disk.volume.open.contains(&id));
        self.call("find a user of", path, Err(FolderError::Missing), find).await
    }

    async fn rename(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        let rename = |disk: &mut Disk| {
            check_readable(disk, parent(from.as_path()))?;
            check_readable(disk, parent(to.as_path()))?;
            // The system call moves whatever has the name by now, also a folder.
            let from = disk.resolve(from.as_path());
            let node = disk.volume.node(&from).ok_or(FolderError::Missing)?;
            let to = disk.find_vacancy(to.as_path())?;
            if disk.is_locked(&from) || is_within(&to, &from) {
                return Err(FolderError::Failed("it is in use".into()));
            }
            disk.rename(&from, &to);
            count_change(disk, &[&from, &to]);
            Ok(Shown(disk.volume.list_contents_within(&to), show_node(disk, node)))
        };
        let what = format!("rename {from:?} to");
        let moved = self.call(&what, to.as_path(), Err(FolderError::Missing), rename).await?.0;
        let ledger = &mut self.0.enter().ledger;
        for content in moved.into_iter().filter(|_| !is_state(from.as_path())) {
            if is_trash_of(to.as_path(), content) {
                ledger.note_removed(content);
            } else {
                ledger.note_renamed(content);
            }
        }
        Ok(())
    }

    async fn copy(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        let copy = |disk: &mut Disk| {
            let content = disk.volume.file(find_file(disk, from.as_path())?).content;
            let id = disk.create(to.as_path())?;
            disk.write(id, content);
            Ok(Shown((), content.to_string()))
        };
        self.call(&format!("copy {from:?} to"), to.as_path(), Err(FolderError::Missing), copy).await.map(drop)
    }

    async fn replace(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        let replace = |disk: &mut Disk| {
            let content = disk.volume.file(find_file(disk, from.as_path())?).content;
            find_file(disk, to.as_path())?;
            disk.rename(from.as_path(), to.as_path());
            count_change(disk, &[to.as_path()]);
            Ok(Shown((), content.to_string()))
        };
        self.call(&format!("put {from:?} over"), to.as_path(), Err(FolderError::Missing), replace)
            .await
            .map(drop)
    }

    async fn rename_folder(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        self.rename(from, to).await
    }

    /// The model has no hard links.
    async fn duplicate(&self, from: &Name, to: &Name, _: Duplicate) -> Result<(), FolderError> {
        if from.is_folder() { self.make_folder(to).await } else { self.copy(from, to).await }
    }

    async fn create(&self, name: &Name, content: &[u8]) -> Result<(), FolderError> {
        let create = |disk: &mut Disk| {
            let id = disk.create(name.as_path())?;
            disk.write(id, Content::Git(GitFile::Created(content.len() as u64, Hash::of(content))));
            Ok(())
        };
        self.call("create", name.as_path(), Err(FolderError::Missing), create).await
    }

    /// Only files of git are read whole, and their start is all of them.
    async fn read(&self, name: &Name, _: u64) -> Result<Vec<u8>, FolderError> {
        self.read_start(name).await
    }

    /// A hash of the names takes the place of the times.
    async fn stamp_folder(&self, name: &Name) -> Result<Option<Stamp>, FolderError> {
        let stamp = |disk: &mut Disk| {
            let hash = Hash::of(format!("{:?}", disk.volume.list_within(name.as_path())).as_bytes());
            let inode = hash.as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes);
            Ok(Shown(
                Some(Stamp { inode, size: 0, modified: gossamer_pair::Modified::of_ms(0), changed_ns: 0 }),
                String::new(),
            ))
        };
        Ok(self.call("stamp", name.as_path(), Ok(Shown(None, String::new())), stamp).await?.0)
    }

    async fn set_attributes(&self, name: &Name, attributes: Attributes) -> Result<(), FolderError> {
        let path = name.as_path();
        let set = |disk: &mut Disk| {
            let id = find_file(disk, path)?;
            disk.set_attributes(id, attributes);
            count_change(disk, &[path]);
            Ok(())
        };
        self.call("set attributes of", path, Err(FolderError::Missing), set).await
    }

    async fn make_folder(&self, name: &Name) -> Result<(), FolderError> {
        let path = name.as_path();
        let make = |disk: &mut Disk| {
            check_readable(disk, parent(path))?;
            disk.make(path, Node::Folder)?;
            count_change(disk, &[path]);
            Ok(())
        };
        // In the mount point it succeeds, and is hidden when the disk is back.
        let unmounted = if name.parent().is_empty() { Ok(()) } else { Err(FolderError::Missing) };
        self.call("make folder", path, unmounted, make).await
    }

    async fn remove(&self, name: &Name) -> Result<(), FolderError> {
        let remove = |disk: &mut Disk| {
            check_readable(disk, name.parent().trim_end_matches('/'))?;
            let path = disk.resolve(name.as_path());
            let node = disk.volume.node(&path).ok_or(FolderError::Missing)?;
            if (node == Node::Folder) != name.is_folder() || disk.is_locked(&path) {
                return Err(FolderError::Failed("it is of another kind, or in use".into()));
            }
            if disk.volume.list_within(&path).len() > 1 {
                return Err(FolderError::Occupied);
            }
            disk.remove(&path);
            count_change(disk, &[&path]);
            Ok(Shown((), show_node(disk, node)))
        };
        self.call("remove", name.as_path(), Err(FolderError::Missing), remove).await.map(drop)
    }

    async fn flush(&self, names: &[Name]) -> Result<(), FolderError> {
        let paths: Vec<&str> = names.iter().map(Name::as_path).collect();
        let flush = |disk: &mut Disk| {
            disk.volume.flush(&paths);
            Ok(())
        };
        self.call(&format!("flush {paths:?} in"), "", Ok(()), flush).await
    }

    async fn touched(&self) -> Touched {
        self.0
            .wait_for(|world| {
                let touched = match world.disks[self.0.laptop].touched.replace(BTreeSet::new()) {
                    None => Touched::Everything,
                    Some(paths) if paths.is_empty() => return None,
                    Some(paths) => Touched::Names(paths.iter().flat_map(|path| Name::parse(path)).collect()),
                };
                world.log(self.0.name(), format_args!("disk: touched {touched:?}"));
                Some(touched)
            })
            .await
    }
}
