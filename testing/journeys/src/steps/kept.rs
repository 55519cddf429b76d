//! Journeys that have found a fault, or that seeds seldom draw. They are written out, because each new kind of step changes all seeds.

use std::rc::Rc;

use super::Step;
use super::backups::{BackUp, Restore};
use super::beside::{KeepBoth, MakeFolder};
use super::files::{Move, Put, Remove};
use super::hard_links::{MakeHardLink, SaveLinked};
use super::inboxes::{GuestUpload, OpenInbox};
use super::laptop::{BRANCH, OnLaptop};
use super::quotas::AtQuota;
use super::rollback::{Course, RollBack};
use super::sharing::{Link, MoveWithRights};
use super::transactions::Transact;
use super::undo::{Mark, Schedule, UndoDeletions, UndoFile};
use crate::dice::HOME;
use crate::drivers::Via;
use crate::model::{Content, Label, MomentKind};

type Steps = Vec<Rc<dyn Step>>;

pub(crate) fn list_journeys() -> Vec<Steps> {
    vec![
        return_to_remade_folder(),
        undo_removal_by_rollback(),
        move_successor_of_linked_file(),
        return_to_scheduled_snapshot(),
        roll_back_after_restore(),
        keep_names_linked(),
        copy_beside_linked_file(),
        fill_inbox(),
        carry_laptop(),
        commit_on_laptop(),
        fill_quota(),
        take_transaction_back(),
    ]
}

/// A transaction is refused, then applies, and comes through a restore. Undo and rollback take its parts back like any others.
fn take_transaction_back() -> Steps {
    let transact = || -> Rc<dyn Step> {
        let puts = [("home/docs/a", 70_000), ("home/docs/b", 30)]
            .map(|(name, size)| (name.to_owned(), Content::of_size(size)));
        Rc::new(Transact { puts, deleted: "home/notes".to_owned(), absent: "home/old/a".to_owned() })
    };
    vec![
        put(Via::Mount, "home/docs/a", 10),
        put(Via::S3, "home/notes", 20),
        put(Via::Page, "home/old/a", 40),
        transact(),
        remove(Via::Command, "home/old/a"),
        Rc::new(Mark { label: Label(1), kind: MomentKind::Index }),
        transact(),
        Rc::new(UndoFile { name: "home/notes".to_owned() }),
        Rc::new(RollBack { folder: HOME, to: Label(1), course: Course::Command, way_back: Label(2) }),
        transact(),
        Rc::new(BackUp { label: Label(3) }),
        Rc::new(Restore),
    ]
}

/// A folder has no record, then one from the mount, and then none again. The mount must still be able to enter it.
fn return_to_remade_folder() -> Steps {
    vec![
        put(Via::Page, "home/old/a", 10),
        remove(Via::Page, "home/old/a"),
        put(Via::Mount, "home/old/a", 20),
        remove(Via::S3, "home/old/"),
        Rc::new(UndoFile { name: "home/old/a".to_owned() }),
    ]
}

/// A rollback has a mount session, but what it removes is no journal.
fn undo_removal_by_rollback() -> Steps {
    vec![
        Rc::new(Mark { label: Label(1), kind: MomentKind::Index }),
        put(Via::Command, "home/notes", 10),
        Rc::new(RollBack { folder: HOME, to: Label(1), course: Course::Command, way_back: Label(2) }),
        Rc::new(UndoDeletions { via: Via::Command, folder: HOME, since: Some(Label(1)) }),
    ]
}

/// A sleeping link must not follow the next file of its name.
fn move_successor_of_linked_file() -> Steps {
    vec![
        put(Via::Command, "home/docs/a", 10),
        Rc::new(Link { label: Label(1), scope: "home/docs/a".to_owned() }),
        remove(Via::Command, "home/docs/a"),
        put(Via::Command, "home/docs/a", 20),
        Rc::new(MoveWithRights {
            via: Via::Command,
            from: "home/docs/a".to_owned(),
            to: "home/docs/b".to_owned(),
        }),
    ]
}

/// The snapshot of a schedule outlives a restore, and serves undo and rollback.
fn return_to_scheduled_snapshot() -> Steps {
    vec![
        put(Via::Mount, "home/docs/a", 70_000),
        put(Via::S3, "home/notes", 10),
        Rc::new(Schedule { label: Label(1) }),
        put(Via::Page, "home/docs/a", 20),
        remove(Via::Command, "home/notes"),
        Rc::new(BackUp { label: Label(2) }),
        Rc::new(Restore),
        Rc::new(UndoDeletions { via: Via::Command, folder: HOME, since: Some(Label(1)) }),
        Rc::new(RollBack { folder: HOME, to: Label(1), course: Course::Command, way_back: Label(3) }),
    ]
}

/// A file that is made and saved again right after a restore is not taken for one whose records are forgotten.
fn roll_back_after_restore() -> Steps {
    vec![
        put(Via::Command, "home/notes", 10),
        put(Via::Command, "home/notes", 20),
        Rc::new(BackUp { label: Label(1) }),
        Rc::new(Restore),
        Rc::new(Mark { label: Label(2), kind: MomentKind::Index }),
        put(Via::Command, "home/docs/b", 10),
        put(Via::Command, "home/docs/b", 20),
        Rc::new(RollBack { folder: HOME, to: Label(2), course: Course::Page, way_back: Label(3) }),
    ]
}

/// Names stay one file through a rollback, an undo and a restore. A put makes its name another file.
fn keep_names_linked() -> Steps {
    const NAMES: &[&str] = &["home/docs/a", "home/old/a", "home/notes"];
    let save =
        |names, size| -> Rc<dyn Step> { Rc::new(SaveLinked { names, content: Content::of_size(size) }) };
    vec![
        put(Via::Command, NAMES[0], 10),
        Rc::new(MakeHardLink { from: NAMES[0], to: NAMES[1] }),
        Rc::new(MakeHardLink { from: NAMES[1], to: NAMES[2] }),
        Rc::new(Mark { label: Label(1), kind: MomentKind::Snapshot }),
        save(NAMES, 20),
        remove(Via::S3, NAMES[1]),
        Rc::new(RollBack {
            folder: HOME,
            to: Label(1),
            course: Course::InterruptedAndRepeated,
            way_back: Label(2),
        }),
        remove(Via::Page, NAMES[2]),
        Rc::new(UndoFile { name: NAMES[2].to_owned() }),
        Rc::new(BackUp { label: Label(3) }),
        Rc::new(Restore),
        save(NAMES, 30),
        put(Via::S3, NAMES[2], 40),
        save(&NAMES[..2], 50),
    ]
}

/// A link stays with the file that was there. The copy beside it goes and comes back like any other file.
fn copy_beside_linked_file() -> Steps {
    let copy = || Rc::new(KeepBoth { from: "home/notes".to_owned(), to: "home/docs/a".to_owned() });
    vec![
        Rc::new(MakeFolder("home/docs/")),
        put(Via::Mount, "home/docs/a", 10),
        put(Via::S3, "home/notes", 20),
        Rc::new(Link { label: Label(1), scope: "home/docs/a".to_owned() }),
        Rc::new(Mark { label: Label(2), kind: MomentKind::Snapshot }),
        copy(),
        Rc::new(MakeFolder("home/old/")),
        remove(Via::Page, "home/docs/a (2)"),
        Rc::new(UndoFile { name: "home/docs/a (2)".to_owned() }),
        Rc::new(RollBack { folder: HOME, to: Label(2), course: Course::Command, way_back: Label(3) }),
        copy(),
        Rc::new(BackUp { label: Label(4) }),
        Rc::new(Restore),
    ]
}

/// An upload link follows its folder, and neither a rollback nor a restore makes it forget what it has taken.
fn fill_inbox() -> Steps {
    let upload = |name, size| -> Rc<dyn Step> {
        Rc::new(GuestUpload { label: Label(1), name, content: Content::of_size(size) })
    };
    vec![
        put(Via::Command, "home/docs/a", 10),
        Rc::new(OpenInbox { label: Label(1), folder: "home/docs/", files: 3 }),
        Rc::new(Mark { label: Label(2), kind: MomentKind::Snapshot }),
        upload("b", 20),
        Rc::new(RollBack { folder: HOME, to: Label(2), course: Course::Command, way_back: Label(3) }),
        upload("a", 70_000),
        Rc::new(MoveWithRights { via: Via::Page, from: "home/docs/".to_owned(), to: "home/old/".to_owned() }),
        Rc::new(BackUp { label: Label(4) }),
        Rc::new(Restore),
        upload("b", 30),
        upload("b", 40),
    ]
}

/// What a laptop saves and removes can be undone and rolled back, and it follows both. It gives back what a restore has lost,
/// and its edits follow a folder that is renamed.
fn carry_laptop() -> Steps {
    let on_laptop = |step: OnLaptop| -> Rc<dyn Step> { Rc::new(step) };
    vec![
        put(Via::Mount, "home/docs/a", 70_000),
        put(Via::S3, "home/notes", 10),
        Rc::new(MakeHardLink { from: "home/docs/a", to: "home/old/a" }),
        on_laptop(OnLaptop::Sync),
        Rc::new(Link { label: Label(1), scope: "home/notes".to_owned() }),
        Rc::new(Mark { label: Label(2), kind: MomentKind::Snapshot }),
        on_laptop(OnLaptop::Save("home/docs/a", Content::of_size(20))),
        on_laptop(OnLaptop::Remove("home/notes")),
        Rc::new(UndoFile { name: "home/notes".to_owned() }),
        on_laptop(OnLaptop::Save("home/docs/b", Content::of_size(30))),
        Rc::new(RollBack { folder: HOME, to: Label(2), course: Course::Command, way_back: Label(3) }),
        on_laptop(OnLaptop::Sync),
        on_laptop(OnLaptop::Restore("home/docs/b", Content::of_size(30))),
        on_laptop(OnLaptop::Remove("home/docs/b")),
        Rc::new(BackUp { label: Label(4) }),
        on_laptop(OnLaptop::Save("home/docs/b", Content::of_size(40))),
        Rc::new(Restore),
        on_laptop(OnLaptop::GiveBack("home/docs/b", Content::of_size(40))),
        Rc::new(Move { via: Via::Command, from: "home/docs/".to_owned(), to: "home/moved/".to_owned() }),
        on_laptop(OnLaptop::SaveMoved("home/docs/b", "home/moved/b", Content::of_size(50))),
        Rc::new(Move { via: Via::Mount, from: "home/moved/".to_owned(), to: "home/docs/".to_owned() }),
        on_laptop(OnLaptop::SaveMoved("home/moved/a", "home/docs/a", Content::of_size(60))),
    ]
}

/// The state of a git repository is stored in one step, after its objects. A commit in a mount and a rollback reach the laptop.
fn commit_on_laptop() -> Steps {
    vec![
        Rc::new(OnLaptop::Commit("home/code/.git/objects/pack/pack-1.pack", Content::of_size(40))),
        Rc::new(Mark { label: Label(1), kind: MomentKind::Snapshot }),
        put(Via::Mount, "home/code/.git/objects/pack/pack-2.pack", 70_000),
        put(Via::Mount, BRANCH, 41),
        Rc::new(OnLaptop::Sync),
        Rc::new(OnLaptop::Commit("home/code/.git/objects/pack/pack-3.pack", Content::of_size(42))),
        Rc::new(RollBack { folder: HOME, to: Label(1), course: Course::Command, way_back: Label(2) }),
        Rc::new(OnLaptop::KeepObjects([
            ("home/code/.git/objects/pack/pack-2.pack", Content::of_size(70_000)),
            ("home/code/.git/objects/pack/pack-3.pack", Content::of_size(42)),
        ])),
    ]
}

/// Every interface is refused, and can still move and delete. Undo and rollback exceed the quota, and a restore keeps it.
fn fill_quota() -> Steps {
    let step = |step: AtQuota| -> Rc<dyn Step> { Rc::new(step) };
    let [small, medium, large] = [30, 30_001, 90_000].map(Content::of_size);
    let mut steps: Steps = vec![
        put(Via::Command, "home/docs/a", 70_000),
        put(Via::Command, "home/notes", 10),
        Rc::new(OpenInbox { label: Label(1), folder: "home/docs/", files: 3 }),
        Rc::new(Mark { label: Label(2), kind: MomentKind::Snapshot }),
        step(AtQuota::Set { bytes: 100_000 }),
        step(AtQuota::GuestUpload(Label(1), medium)),
        // Its part and its file do not fit together.
        Rc::new(GuestUpload { label: Label(1), name: "b", content: Content::of_size(29_000) }),
    ];
    for via in Via::ALL {
        steps.extend([medium, large].map(|content| step(AtQuota::Put(via, "home/notes", content))));
        steps.extend((via != Via::Mount).then(|| step(AtQuota::Copy(via, "home/docs/a", "home/docs/b"))));
    }
    steps.extend::<Steps>(vec![
        Rc::new(OnLaptop::Sync),
        step(AtQuota::Sync([("home/large", large), ("home/small", small)])),
        step(AtQuota::Set { bytes: 200_000 }),
        Rc::new(OnLaptop::GiveBack("home/large", large)),
        step(AtQuota::Set { bytes: 1 }),
        Rc::new(Move { via: Via::Mount, from: "home/docs/".to_owned(), to: "home/old/".to_owned() }),
        Rc::new(Move { via: Via::WebDav, from: "home/old/a".to_owned(), to: "home/a".to_owned() }),
    ]);
    steps.extend(
        Via::ALL
            .into_iter()
            .zip(["home/large", "home/small", "home/notes", "home/a", "home/old/b"])
            .map(|(via, name)| remove(via, name)),
    );
    steps.extend::<Steps>(vec![
        Rc::new(UndoFile { name: "home/large".to_owned() }),
        Rc::new(RollBack { folder: HOME, to: Label(2), course: Course::Command, way_back: Label(3) }),
        Rc::new(BackUp { label: Label(4) }),
        Rc::new(Restore),
        step(AtQuota::Put(Via::S3, "home/notes", small)),
    ]);
    steps
}

fn put(via: Via, name: &str, size: u64) -> Rc<dyn Step> {
    Rc::new(Put { via, name: name.to_owned(), content: Content::of_size(size) })
}

fn remove(via: Via, scope: &str) -> Rc<dyn Step> {
    Rc::new(Remove { via, scope: scope.to_owned() })
}
