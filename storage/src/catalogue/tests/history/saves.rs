//! What undo makes of the records in which a mount stores a file.

use gossamer_records::hash::Hash;
use gossamer_records::mount::REGULAR;
use gossamer_records::v1::SaveState::{self, Finished, Unfinished, Unknown};
use gossamer_records::v1::mount_change::Kind as MountKind;

use super::*;

/// A store with the mount sessions 1 and 2 of `try/`.
pub(super) struct Mounted {
    pub(super) store: Store,
    /// The one that makes the changes.
    pub(super) session: u64,
}

impl Mounted {
    pub(super) fn at_level(level: u32) -> Self {
        let store = Store::raised(v1::Raise { level, members: Vec::new(), founding: true });
        let mut mounted = Mounted { store, session: 0 };
        for id in [1, 2] {
            mounted.change(MountKind::Begin(v1::MountSession {
                id,
                folder: "try/".into(),
                ..Default::default()
            }));
        }
        Mounted { session: 1, ..mounted }
    }

    /// Returns the index of the entry.
    pub(super) fn send(&mut self, kind: Kind) -> u64 {
        let index = self.store.index();
        let operation = Some(v1::Operation { mount: self.session, ..operation(2, index, index) });
        let applied = self.store.batch(vec![v1::Command { operation, kind: Some(kind) }]).remove(0);
        assert!(applied.has_changed_file() || applied == Applied::Configured, "{applied:?}");
        index + 1
    }

    fn change(&mut self, kind: MountKind) -> u64 {
        self.send(Kind::Mount(v1::MountChange { kind: Some(kind) }))
    }

    pub(super) fn write(&mut self, name: &str, content: &str, save: SaveState) -> u64 {
        self.correct(name, content, save, Unknown)
    }

    fn correct(&mut self, name: &str, content: &str, save: SaveState, replaced: SaveState) -> u64 {
        let posix = Some(v1::Posix { inode: 7, mode: REGULAR | 0o644, ..Default::default() });
        let exists = self.store.catalogue.file(name).unwrap().is_some();
        let revision = v1::Revision {
            kind: if exists { v1::RevisionKind::Rewrite } else { v1::RevisionKind::New }.into(),
            posix,
            save: save.into(),
            replaced_save: replaced.into(),
            ..Default::default()
        };
        self.send(Kind::Put(v1::PutSmall {
            revision: Some(Box::new(revision)),
            ..put(name, content.as_bytes())
        }))
    }

    /// Creates or truncates a file, and then stores it.
    pub(super) fn save(&mut self, name: &str, content: &str) -> u64 {
        self.write(name, "", Unfinished);
        self.write(name, content, Finished)
    }

    fn finish(&mut self, name: &str, version: u64) {
        self.change(MountKind::FinishSave(v1::FinishSave { name: name.into(), version }));
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) -> u64 {
        self.send(Kind::CopyFile(v1::CopyFile {
            from: from.into(),
            to: to.into(),
            remove: true,
            ..Default::default()
        }))
    }

    fn list(&self, selection: HistorySelection, list: v1::ListHistory) -> Vec<v1::ListedVersion> {
        let list = v1::ListHistory { selection: selection.into(), limit: 2, ..list };
        pages(list, |list| self.store.catalogue.past(MEMBER).unwrap().list(list).unwrap())
    }

    fn all(&self) -> Vec<u64> {
        self.store.versions(HistorySelection::All, None)
    }

    fn changed(&self, since: u64) -> Vec<u64> {
        self.store.versions(HistorySelection::Changed, Some(since))
    }
}

fn versions(entries: &[v1::ListedVersion], is_wanted: impl Fn(&v1::ListedVersion) -> bool) -> Vec<u64> {
    entries
        .iter()
        .filter(|entry| is_wanted(entry))
        .map(|entry| entry.file.as_ref().unwrap().version)
        .collect()
}

/// The versions of a file are its saves, even empty ones, whenever the mount tells which they are.
#[test]
fn steps_are_no_versions() {
    let mut mount = Mounted::at_level(4);
    let first = mount.save("try/a", "first");
    let emptied = mount.write("try/a", "", Unfinished);
    mount.finish("try/a", emptied);
    let told_late = mount.write("try/a", "late", Unfinished);
    let told_by_next = mount.write("try/a", "next", Unfinished);
    mount.finish("try/a", told_late);
    assert!(mount.store.catalogue.file("try/a").unwrap().unwrap().is_unfinished());
    let mistaken = mount.correct("try/a", "half", Finished, Finished);
    let whole = mount.correct("try/a", "half and half", Finished, Unfinished);
    assert_eq!(mount.all(), [whole, told_by_next, told_late, emptied, first]);
    let every =
        mount.list(HistorySelection::All, v1::ListHistory { lists_unfinished: true, ..Default::default() });
    assert_eq!(versions(&every, |entry| entry.is_unfinished), [mistaken, first - 1]);
}

/// What a dead mount has left counts as a save after a minute, unless it is empty.
#[test]
fn content_settles() {
    let mut mount = Mounted::at_level(4);
    let left = mount.write("try/a", "left", Unfinished);
    mount.write("try/b", "", Unfinished);
    mount.store.now_ms += 60_000;
    let (a, b) = (mount.store.put("try/a", "a"), mount.store.put("try/b", "b"));
    assert_eq!(mount.all(), [a, left, b]);
}

/// Of a burst, the previous save stays, and so do the first ten. The others go, however their marks are cleared.
#[test]
fn thinning_keeps_saves() {
    for is_late in [false, true] {
        let (mut mount, mut saves) = (Mounted::at_level(4), Vec::new());
        for round in 0..30 {
            mount.write("try/a", "", Unfinished);
            if let Some(previous) = saves.last().filter(|_| is_late) {
                mount.finish("try/a", *previous);
            }
            mount.write("try/a", "half", Unfinished);
            saves.push(mount.write("try/a", &round.to_string(), if is_late { Unfinished } else { Finished }));
        }
        let mut kept = mount.all();
        kept.reverse();
        assert_eq!(kept, [&saves[..10], &saves[28..]].concat());
        assert!(mount.store.catalogue.retained().undo.unwrap().records <= 22);
        mount.store.change(purge("try/"));
        assert_eq!(fake::rows(&mount.store.backend, "y", "z"), []);
    }
}

/// A file that was added is never emptied or cut. It gets its first save back if it has another one by now.
#[test]
fn added_files() {
    let mut mount = Mounted::at_level(4);
    mount.save("try/untouched", "old");
    let since = mount.store.index();
    let copied = mount.save("try/copied", "photo");
    mount.write("try/reserved", "", Finished);
    let reserved = mount.save("try/reserved", "download");
    for length in 0..25 {
        mount.write("try/slow", &"x".repeat(length), Unfinished);
    }
    let slow = mount.write("try/slow", "film", Finished);
    let stored = mount.store.put("try/stored", "put");
    assert_eq!(mount.changed(since), [0; 0]);
    mount.save("try/slow", "junk");
    let list = v1::ListHistory { since: Some(since), lists_added: true, ..Default::default() };
    let entries = mount.list(HistorySelection::Changed, list);
    assert_eq!(versions(&entries, |entry| entry.is_added), [copied, reserved, slow, stored]);
    assert_eq!(versions(&entries, |entry| !entry.is_added || entry.ending.is_some()), [slow]);
}

/// A name that existed gets what it had, however it was saved since. A moment just after a truncation gives the save before.
#[test]
fn files_of_the_moment() {
    let mut mount = Mounted::at_level(4);
    let good = ["try/cut", "try/renamed-onto", "try/vim"].map(|name| mount.save(name, "good"));
    let since = mount.write("try/cut", "", Unfinished);
    mount.write("try/cut", "junk", Finished);
    mount.save("try/tmp", "junk");
    mount.rename("try/tmp", "try/renamed-onto");
    mount.rename("try/vim", "try/vim~");
    mount.save("try/vim", "junk");
    mount.send(remove("try/vim~"));
    assert_eq!(mount.changed(since), good);
    assert!(mount.store.list(HistorySelection::Changed, Some(since)).iter().all(|entry| !entry.is_added));
}

/// A file that is deleted in the middle of a save has its last save, unless it has grown beyond that.
#[test]
fn deleted_while_open() {
    let mut mount = Mounted::at_level(4);
    let whole = mount.save("try/a", "whole");
    mount.write("try/a", "", Unfinished);
    mount.write("try/a", "ha", Unfinished);
    mount.save("try/log", "one");
    let grown = mount.write("try/log", "one two", Unfinished);
    let deleted = ["try/a", "try/log"].map(|name| mount.send(remove(name)));
    let entries = mount.store.list(HistorySelection::Deleted, None);
    assert_eq!(versions(&entries, |_| true), [whole, grown]);
    assert!(entries.iter().map(|entry| entry.ending.as_ref().unwrap().index).eq(deleted));
}

/// Only what came after the moment, and what a mount removed at once, is left out.
#[test]
fn short_lived_files() {
    let mut mount = Mounted::at_level(4);
    // Undo drops the record that this name has at the moment.
    let mut busy = Vec::from_iter((0..15).map(|round| mount.save("try/busy", &round.to_string())));
    let since = mount.store.index();
    busy.extend((0..3).map(|round| mount.save("try/busy", &round.to_string())));
    let [by_command, journal, photo] =
        ["try/by-command", "try/journal", "try/photo"].map(|name| mount.save(name, "x"));
    mount.store.apply(MEMBER, remove("try/by-command"));
    mount.send(remove("try/busy"));
    mount.send(remove("try/journal"));
    mount.store.now_ms += 60_000;
    mount.send(remove("try/photo"));
    assert!(!mount.all().contains(&since));
    for (selection, chosen) in [(HistorySelection::Deleted, busy[17]), (HistorySelection::Changed, busy[9])] {
        let list = v1::ListHistory { since: Some(since), ..Default::default() };
        assert_eq!(versions(&mount.list(selection, list.clone()), |_| true), [chosen, by_command, photo]);
        let all = mount.list(selection, v1::ListHistory { lists_short_lived: true, ..list.clone() });
        assert_eq!(versions(&all, |entry| entry.is_short_lived), [journal]);
        let named = v1::ListHistory { prefix: "try/journal".into(), is_exact: true, ..list };
        assert_eq!(versions(&mount.list(selection, named), |_| true), [journal]);
    }
    let ever = mount.store.list(HistorySelection::Deleted, None);
    assert_eq!((ever.len(), versions(&ever, |entry| entry.is_short_lived)), (4, vec![busy[17], journal]));

    // The journal of a running transaction is not replaced by an earlier one.
    mount.save("try/journal", "hot");
    assert_eq!(mount.changed(since), [busy[9], by_command, photo]);
}

/// Without marks, the empty record of a mount and its journals are still recognized, and no row gets a field of level 4.
#[test]
fn records_of_level_3() {
    let mut mount = Mounted::at_level(3);
    let since = mount.store.index();
    let [photo, journal] = ["try/a", "try/journal"].map(|name| {
        mount.write(name, "", Unknown);
        mount.write(name, "content", Unknown)
    });
    mount.send(remove("try/journal"));
    let (empty, filled) = (mount.store.put("try/put", ""), mount.store.put("try/put", "content"));
    assert_eq!((mount.all(), mount.changed(since)), (vec![photo, journal, filled, empty], vec![empty]));
    let record = mount.store.catalogue.file("try/a").unwrap().unwrap();
    assert_eq!((record.named_at, &record.blake3[..]), (0, &Hash::of(b"content").as_bytes()[..]));
    assert_eq!(mount.store.list(HistorySelection::Deleted, None)[0].ending.as_ref().unwrap().by_mount, None);
}
