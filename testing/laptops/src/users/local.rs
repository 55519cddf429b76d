//! The user of a laptop, and their programs. An act that makes no sense at the moment is left out.

use gossamer_pair::{Attributes, Modified};
use rand::RngExt;

use crate::disk::paths::{descend, fold, is_within, parent};
use crate::disk::{Disk, File, FileId, Mount, Node};
use crate::setup::{LAPTOPS, Scenario};
use crate::world::World;

pub(crate) struct LocalUser<'a> {
    pub(crate) world: &'a mut World,
    pub(crate) laptop: usize,
}

impl LocalUser<'_> {
    pub(crate) fn act(&mut self) {
        if self.disk().mount != Mount::Mounted {
            return;
        }
        let done = match self.world.random.random_range(0..100) {
            0..21 => self.save_in_place(),
            21..25 => self.copy(),
            25..42 => self.save_by_rename(),
            42..54 => self.delete(),
            54..68 => self.rename(),
            68..74 => self.change_case(),
            74..80 => self.open(),
            80..89 => self.write_to_descriptor(),
            89..92 => self.disk().volume.open.pop().map(|id| format!("closes {id:?}")),
            92..96 => self.change_attributes(),
            _ => self.make_other(),
        };
        if let Some(done) = done {
            self.world.log(&format!("{}'s user", LAPTOPS[self.laptop]), done);
        }
    }

    /// Saves or deletes a certain file.
    pub(crate) fn edit(&mut self, path: &str) {
        let Some(Node::File(id)) = self.disk().volume.node(path) else { return };
        let done = if self.world.one_in(4) {
            let released = self.release(path);
            self.disk().remove(path);
            format!("deletes {path:?}{released}")
        } else {
            format!("writes {} to {path:?}", self.write(id))
        };
        self.world.log(&format!("{}'s user", LAPTOPS[self.laptop]), done);
    }

    fn disk(&mut self) -> &mut Disk {
        &mut self.world.disks[self.laptop]
    }

    fn takes_turns(&self) -> bool {
        self.world.setup.scenario == Scenario::Turns
    }

    /// A resolved path, at which there may be anything or nothing.
    fn choose_path(&mut self) -> String {
        let busy = self.world.busy_paths[self.laptop].clone();
        let is_usable = !busy.is_empty() && !busy.starts_with('.');
        let path = if is_usable && self.world.one_in(2) { busy } else { self.world.draw_path() };
        self.disk().resolve(&path)
    }

    fn choose_existing(&mut self) -> Option<(String, Node)> {
        let path = self.choose_path();
        if let Some(node) = self.disk().volume.node(&path) {
            return Some((path, node));
        }
        let all: Vec<_> =
            self.disk().volume.list_visible().map(|(path, node)| (path.clone(), node)).collect();
        self.world.pick(&all)
    }

    fn choose_file(&mut self) -> Option<(String, FileId)> {
        match self.choose_existing()? {
            (path, Node::File(id)) => Some((path, id)),
            _ => None,
        }
    }

    /// Twins are names that one laptop cannot have both of, so users who take turns make none.
    fn avoids_as_twin(&mut self, path: &str) -> bool {
        let names = &self.world.disks[self.laptop].volume.tree.names;
        let has_twin = |part: &str| names.keys().any(|other| other != part && fold(other) == fold(part));
        self.takes_turns() && descend(path).any(has_twin)
    }

    /// A path that is vacant or a file, in a folder that is made if necessary.
    fn choose_target(&mut self) -> Option<String> {
        let path = self.choose_path();
        if self.avoids_as_twin(&path) || self.disk().is_refused(&path) || self.disk().is_locked(&path) {
            return None;
        }
        for folder in descend(parent(&path)) {
            if self.disk().make(folder, Node::Folder).is_ok() {
                self.world.log(&format!("{}'s user", LAPTOPS[self.laptop]), format_args!("makes {folder:?}"));
            }
        }
        let volume = &self.disk().volume;
        let is_file_or_vacant = matches!(volume.node(&path), None | Some(Node::File(_)));
        (volume.node(parent(&path)) == Some(Node::Folder) && is_file_or_vacant).then_some(path)
    }

    /// Gives up all that is at and below a path, and says what that is.
    fn release(&mut self, path: &str) -> String {
        let contents = self.disk().volume.list_contents_within(path);
        contents.iter().for_each(|content| self.world.ledger.release(*content));
        contents.iter().map(|content| format!(", giving up {content}")).collect()
    }

    fn write(&mut self, id: FileId) -> String {
        let old = *self.disk().volume.file(id);
        let content = self.world.ledger.draw_content();
        self.world.ledger.release(old.content);
        self.disk().write(id, content);
        // As `cp -p` and some editors of tags do.
        if self.world.one_in(8) {
            self.disk().set_attributes(id, Attributes { modified: old.modified, executable: old.executable });
        }
        let path = self.disk().volume.find_path(id).filter(|_| !self.world.one_in(3));
        if let Some(path) = &path {
            self.disk().volume.flush(&[path]);
            self.world.ledger.note_durable(content);
        }
        format!("{content} over {}{}", old.content, if path.is_some() { "" } else { ", unflushed," })
    }

    fn save_in_place(&mut self) -> Option<String> {
        let path = self.choose_target()?;
        let id = match self.disk().volume.node(&path) {
            Some(Node::File(id)) => id,
            _ => self.disk().create(&path).ok()?,
        };
        Some(format!("writes {} to {path:?}", self.write(id)))
    }

    /// As `cp -p`. Who gives up one copy gives up the content, so copies are rare.
    fn copy(&mut self) -> Option<String> {
        let (from, original) = self.choose_file()?;
        let File { content, modified, executable, .. } = *self.disk().volume.file(original);
        let to = self.choose_target()?;
        let id = self.disk().create(&to).ok()?;
        self.disk().write(id, content);
        self.disk().set_attributes(id, Attributes { modified, executable });
        self.disk().volume.flush(&[&to]);
        Some(format!("copies {content} from {from:?} to {to:?}"))
    }

    fn save_by_rename(&mut self) -> Option<String> {
        let path = self.choose_target()?;
        let draft = format!("{path}~");
        let id = self.disk().create(&draft).ok()?;
        let written = self.write(id);
        let released = self.release(&path);
        self.close_within(&path);
        self.disk().rename(&draft, &path);
        Some(format!("writes {written} to a draft, and renames it to {path:?}{released}"))
    }

    /// A program that wrote to a file which its user has removed would lose that on any disk.
    fn close_within(&mut self, path: &str) {
        let volume = &mut self.disk().volume;
        let within = volume.list_within(path);
        volume.open.retain(|id| !within.iter().any(|(_, node)| *node == Node::File(*id)));
    }

    fn delete(&mut self) -> Option<String> {
        let (path, _) = self.choose_existing()?;
        let released = self.release(&path);
        self.close_within(&path);
        self.disk().remove(&path);
        Some(format!("deletes {path:?}{released}"))
    }

    fn rename(&mut self) -> Option<String> {
        let (from, node) = self.choose_existing()?;
        let to = self.choose_target()?;
        let replaces = self.disk().volume.node(&to).is_some();
        if is_within(&to, &from) || self.disk().is_locked(&from) || (replaces && node == Node::Folder) {
            return None;
        }
        let released = self.release(&to);
        self.close_within(&to);
        self.move_path(&from, &to);
        Some(format!("renames {from:?} to {to:?}{released}"))
    }

    fn move_path(&mut self, from: &str, to: &str) {
        for content in self.disk().volume.list_contents_within(from) {
            self.world.ledger.note_renamed(content);
        }
        self.disk().rename(from, to);
    }

    fn change_case(&mut self) -> Option<String> {
        let (from, _) = self.choose_existing()?;
        let (folder, leaf) = from.split_at(from.rfind('/').map_or(0, |at| at + 1));
        let to = format!("{folder}{}", if fold(leaf) == leaf { leaf.to_uppercase() } else { fold(leaf) });
        if self.disk().volume.node(&to).is_some() || self.disk().is_locked(&from) {
            return None;
        }
        self.move_path(&from, &to);
        Some(format!("renames {from:?} to {to:?}"))
    }

    fn open(&mut self) -> Option<String> {
        let (path, id) = self.choose_file()?;
        self.disk().volume.open.push(id);
        Some(format!("opens {path:?} as {id:?}"))
    }

    /// The file may be in the trash by now.
    fn write_to_descriptor(&mut self) -> Option<String> {
        let open = self.disk().volume.open.clone();
        let id = self.world.pick(&open)?;
        let path = self.disk().volume.find_path(id);
        Some(format!("writes {} to {id:?}, which is at {path:?}", self.write(id)))
    }

    fn change_attributes(&mut self) -> Option<String> {
        let (path, id) = self.choose_file()?;
        let file = *self.disk().volume.file(id);
        let mut attributes = Attributes { modified: file.modified, executable: file.executable };
        if self.world.one_in(2) {
            attributes.executable ^= true;
        } else {
            attributes.modified =
                Modified { seconds: self.world.random.random_range(0..2_000_000_000), nanos: 123_456_789 };
        }
        self.disk().set_attributes(id, attributes);
        Some(format!("gives {path:?} {attributes:?}"))
    }

    fn make_other(&mut self) -> Option<String> {
        let path = self.choose_target()?;
        let node = if self.takes_turns() || self.world.one_in(2) { Node::Folder } else { Node::Link };
        if self.world.one_in(3) {
            return self.disk().create(&path).ok().map(|_| format!("makes an empty file {path:?}"));
        }
        self.disk().make(&path, node).ok().map(|()| format!("makes a {node:?} {path:?}"))
    }
}
