//! What a user does without meaning it. Each accident befalls a new folder that all laptops have, while engines run and are killed.
//!
//! # Invariants
//! - A refused move or a missing disk deletes nothing, in the store or on a laptop.
//! - An edit follows its folder if that is renamed.
//! - A restored laptop changes nothing in the store.
//! - An editor that has not reloaded a file after a conflict replaces nobody's edit.
//! - The way out that the engine names leads to agreement.

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_pair::{Attributes, Hold, Order, Trouble};

use crate::Violation;
use crate::content::Content;
use crate::disk::paths::{descend, is_within, parent};
use crate::disk::{File, Node};
use crate::run::{PROMPTLY, Run};
use crate::setup::{LAPTOPS, WINDOWS_LAPTOP};

const FILES: [&str; 6] = ["a", "b", "c", "d/a", "d/b", "d/c"];

/// The content of each file, by its path.
type Files = BTreeMap<String, Content>;

pub(crate) struct Accident<'a> {
    run: &'a mut Run,
    folder: String,
    /// The laptop on which it happens.
    victim: usize,
    other: usize,
}

impl Accident<'_> {
    pub(crate) fn play(run: &mut Run, number: u32) -> Result<(), Violation> {
        let victim = run.draw_below(LAPTOPS.len());
        let other = (victim + 1 + run.draw_below(LAPTOPS.len() - 1)) % LAPTOPS.len();
        let mut accident = Accident { run, folder: format!("p{number}"), victim, other };
        for file in FILES {
            accident.save(other, &accident.path(file));
        }
        accident.rest()?;
        match accident.run.draw_below(6) {
            0 | 1 => accident.refuse_move(),
            2 => accident.lose_disk(),
            3 => accident.rename_under_edit(),
            4 => accident.restore_laptop(),
            _ => accident.save_from_stale_editor(),
        }?;
        accident.rest()?;
        accident.run.check_sides()
    }

    fn path(&self, file: &str) -> String {
        format!("{}/{file}", self.folder)
    }

    fn log(&self, what: impl std::fmt::Display) {
        self.run.world().log("ACCIDENT", format_args!("{}: {what}", LAPTOPS[self.victim]));
    }

    fn rest(&mut self) -> Result<(), Violation> {
        self.run.come_to_rest(PROMPTLY, None)
    }

    /// Comes to rest after a kill at some moment.
    fn stumble(&mut self) -> Result<(), Violation> {
        self.run.let_engines_work()?;
        let laptop = self.run.draw_below(LAPTOPS.len());
        self.run.laptops[laptop].kill();
        self.rest()
    }

    fn give_order(&mut self, order: Order) -> Result<(), Violation> {
        self.run.work_for(Duration::ZERO)?;
        self.run.laptops[self.victim].start(Some(order));
        self.rest()
    }

    /// Writes a new content without giving up the former one.
    fn write(&self, laptop: usize, path: &str) -> Content {
        let mut world = self.run.world();
        let content = world.ledger.draw_content();
        world.log(&format!("{}'s user", LAPTOPS[laptop]), format_args!("writes {content} to {path:?}"));
        drop(world);
        self.create(laptop, path, content, None);
        content
    }

    fn save(&self, laptop: usize, path: &str) -> Content {
        self.release(laptop, path);
        self.write(laptop, path)
    }

    fn release(&self, laptop: usize, path: &str) {
        let mut world = self.run.world();
        for content in world.disks[laptop].volume.list_contents_within(path) {
            world.ledger.release(content);
        }
    }

    fn create(&self, laptop: usize, path: &str, content: Content, attributes: Option<Attributes>) {
        let disk = &mut self.run.world().disks[laptop];
        descend(parent(path)).for_each(|folder| drop(disk.make(folder, Node::Folder)));
        disk.remove(path);
        let id = disk.create(path).expect("the name is free");
        disk.write(id, content);
        attributes.into_iter().for_each(|attributes| disk.set_attributes(id, attributes));
    }

    fn rename(&self, laptop: usize, from: &str, to: &str) {
        let mut world = self.run.world();
        for content in world.disks[laptop].volume.list_contents_within(from) {
            world.ledger.note_renamed(content);
        }
        world.disks[laptop].rename(from, to);
        world.log(&format!("{}'s user", LAPTOPS[laptop]), format_args!("renames {from:?} to {to:?}"));
    }

    fn read_store(&self) -> Files {
        let world = self.run.world();
        let files = world.cluster.files.iter().filter(|(name, _)| !name.ends_with('/'));
        files.map(|(name, file)| (name.clone(), file.content)).collect()
    }

    /// Checks that the store and these laptops have each of the files under some name.
    fn check_kept(&self, files: &Files, laptops: &[usize]) -> Result<(), Violation> {
        let stored = self.read_store();
        let world = self.run.world();
        let is_kept = |content: Content| {
            let has = |laptop: &usize| {
                world.disks[*laptop].volume.list_visible_contents().any(|own| own == content)
            };
            stored.values().any(|other| *other == content) && laptops.iter().all(has)
        };
        match files.values().find(|content| !is_kept(**content)) {
            Some(content) => Err(Violation::Displaced(content.to_string())),
            None => Ok(()),
        }
    }

    fn check_listed(&self, laptop: usize, is_expected: impl Fn(&Hold) -> bool) -> Result<(), Violation> {
        let report = self.run.laptops[laptop].read_report();
        if report
            .unsynced
            .iter()
            .any(|left| matches!(&left.trouble, Trouble::Held(hold) if is_expected(hold)))
        {
            return Ok(());
        }
        Err(Violation::Disagreement(format!("{} does not say what waits: {report:?}", LAPTOPS[laptop])))
    }

    /// The store refuses the new name, for a right, a quota or its spelling, or the disk of another laptop does.
    fn refuse_move(&mut self) -> Result<(), Violation> {
        let before = self.read_store();
        let from = if self.run.world().one_in(2) { self.folder.clone() } else { self.path("a") };
        let mut to = format!("{} moved", self.folder);
        let mut waiting = self.victim;
        let mut kept = before.clone();
        match self.run.draw_below(4) {
            0 => self.run.world().cluster.access[self.victim].read_only = Some(to.clone()),
            1 => self.run.world().cluster.access[self.victim].full = Some(to.clone()),
            _ => (to, waiting) = (format!("{to}:"), WINDOWS_LAPTOP),
        }
        self.log(format_args!("{to:?} is refused"));
        self.rename(self.victim, &from, &to);
        if from == self.folder && !to.ends_with(':') && self.run.world().one_in(2) {
            let edit = self.save(self.victim, &format!("{to}/d/b"));
            self.run.world().ledger.note_renamed(edit);
            kept.insert(self.path("d/b"), edit);
        }
        self.stumble()?;
        self.give_order(Order::Delete)?;
        let others: Vec<usize> = (0..LAPTOPS.len()).filter(|laptop| *laptop != self.victim).collect();
        self.check_kept(&before, &others)?;
        self.check_listed(waiting, |hold| matches!(hold, Hold::MovedHere { .. } | Hold::MovedThere { .. }))?;
        if to.ends_with(':') || self.run.world().one_in(2) {
            self.rename(self.victim, &to, &from);
        }
        let mut world = self.run.world();
        world.cluster.access[self.victim].read_only = None;
        world.cluster.access[self.victim].full = None;
        drop(world);
        self.give_order(Order::Refresh)?;
        self.check_kept(&kept, &[0, 1, 2])
    }

    /// The files move to a disk that is mounted in their place. Later it is missing.
    fn lose_disk(&mut self) -> Result<(), Violation> {
        let before = self.read_store();
        self.log("another disk is mounted");
        let mut world = self.run.world();
        let disk = &mut world.disks[self.victim];
        disk.remove(&self.folder);
        disk.make(&self.folder, Node::MountPoint).expect("the name is free");
        drop(world);
        self.stumble()?;
        self.log("it is missing");
        let mut world = self.run.world();
        let leaves_folder = world.one_in(2);
        let disk = &mut world.disks[self.victim];
        disk.remove(&self.folder);
        if leaves_folder {
            disk.make(&self.folder, Node::Folder).expect("the name is free");
        }
        drop(world);
        self.stumble()?;
        self.check_kept(&before, &[self.other])?;
        self.check_listed(self.victim, |hold| *hold == Hold::MissingDisk)?;
        if self.run.world().one_in(2) {
            self.give_order(Order::Refetch)?;
            return self.check_kept(&before, &[0, 1, 2]);
        }
        self.release(self.other, &self.folder);
        self.give_order(Order::Delete)?;
        self.run.come_to_rest(PROMPTLY, Some(Order::Delete))?;
        match self.read_store().keys().find(|name| is_within(name, &self.folder)) {
            Some(name) => Err(Violation::Disagreement(format!("{name:?} stays against the user's order"))),
            None => Ok(()),
        }
    }

    /// The victim is offline while one of the two is synced.
    fn rename_under_edit(&mut self) -> Result<(), Violation> {
        let (editor, mover) =
            if self.run.world().one_in(2) { (self.victim, self.other) } else { (self.other, self.victim) };
        let file = FILES[self.run.draw_below(FILES.len())];
        let renamed = format!("{}{}", ["a", "z"][self.run.draw_below(2)], self.folder);
        self.log("is offline");
        self.run.laptops[self.victim].pause();
        let edit = self.save(editor, &self.path(file));
        self.run.world().ledger.note_renamed(edit);
        self.rename(mover, &self.folder, &renamed);
        self.rest()?;
        self.run.laptops[self.victim].is_paused = false;
        self.rest()?;
        let stored = self.read_store();
        let is_left = self.run.world().cluster.files.keys().any(|name| is_within(name, &self.folder));
        if is_left || stored.get(&format!("{renamed}/{file}")) != Some(&edit) {
            return Err(Violation::Displaced(edit.to_string()));
        }
        Ok(())
    }

    /// A backup is unpacked over the folder, or the folder returns with its state from before the others' changes.
    fn restore_laptop(&mut self) -> Result<(), Violation> {
        let world = self.run.world();
        let volume = &world.disks[self.victim].volume;
        let read = |(path, node)| match node {
            Node::File(id) => Some((path, *volume.file(id))),
            _ => None,
        };
        let backup: Vec<(String, File)> =
            volume.list_within(&self.folder).into_iter().filter_map(read).collect();
        drop(world);
        let has_state = self.run.world().one_in(2);
        if has_state {
            self.run.laptops[self.victim].pause();
        }
        // The clocks of the laptops differ by less than this.
        let hours = Duration::from_secs(3 * 3600);
        self.run.world().pass_time(hours);
        self.save(self.other, &self.path("a"));
        self.release(self.other, &self.path("b"));
        self.run.world().disks[self.other].remove(&self.path("b"));
        self.rest()?;
        self.run.world().pass_time(hours);
        self.rest()?;
        let before = self.read_store();
        self.log(format_args!("is restored; with its state: {has_state}"));
        for (path, File { content, modified, executable, .. }) in backup {
            self.create(self.victim, &path, content, Some(Attributes { modified, executable }));
        }
        if has_state {
            self.run.world().disks[self.victim].marker += 1;
            self.run.world().disks[self.victim].remove(&self.path("c"));
            self.run.laptops[self.victim].is_paused = false;
            self.stumble()?;
        } else {
            self.rest()?;
            self.stumble()?;
            self.check_kept(&before, &[self.other])?;
            self.check_listed(self.victim, |hold| *hold == Hold::OldFile)?;
            self.give_order(Order::Refetch)?;
        }
        match self.read_store().into_iter().find(|(name, content)| before.get(name) != Some(content)) {
            Some((name, _)) => Err(Violation::Disagreement(format!("the backup has spread {name:?}"))),
            None => self.check_kept(&before, &[0, 1, 2]),
        }
    }

    /// Two editors go on saving, and never load what the other has saved.
    fn save_from_stale_editor(&mut self) -> Result<(), Violation> {
        let path = self.path("a");
        self.log("has a conflict");
        self.run.laptops[self.victim].pause();
        self.save(self.victim, &path);
        self.save(self.other, &path);
        self.rest()?;
        self.run.laptops[self.victim].is_paused = false;
        self.stumble()?;
        for laptop in [self.victim, self.other, self.victim] {
            self.write(laptop, &path);
            self.stumble()?;
        }
        Ok(())
    }
}
