//! Data folders across restarts, crashes and damage.

use bytes::Bytes;
use gossamer_records::v1;

use super::*;
use crate::folder::barred::State;
use crate::folder::identity::Former;

fn member() -> Member {
    Member {
        cluster_id: Bytes::from_static(&[7; 16]),
        cluster_name: "über uns".to_owned(),
        node_id: 9,
        founder: true,
        epoch: 3,
    }
}

/// Identity, ports and a person's decision survive a restart. A second process cannot open the folder while the first one has it open.
#[test]
fn one_process_one_identity() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    assert!(folder.is_trusted());
    folder.enter(member()).unwrap();
    folder.keep_ports(1, 2).unwrap();
    folder.decide(Wish::Hold).unwrap();
    let identity = folder.identity().clone();
    assert!(matches!(Folder::open(&world, dir.path()), Err(FolderError::Locked(_))));
    assert_eq!(super::member(&world, dir.path()).unwrap(), identity.member, "seen from outside");
    drop(folder);
    let folder = Folder::open(&world, dir.path()).unwrap();
    let expected = Identity { run: identity.run + 1, ..identity };
    assert_eq!((folder.identity(), folder.ports()), (&expected, Some((1, 2))));
    assert!(folder.program().holds());
}

/// A restore is the way back to an older program, so the restored cluster must not rise as a new one does.
#[test]
fn inherited_level() {
    let (world, older) = (World::real(), level::HIGHEST - 1);
    for inherited in [older, level::HIGHEST] {
        let dir = tempfile::tempdir().unwrap();
        Folder::open(&world, dir.path()).unwrap().inherit_level(inherited).unwrap();
        assert_eq!(Folder::open(&world, dir.path()).unwrap().program().agrees(older), inherited);
    }
}

/// A cluster may have any name. A name with several lines adds no field to the identity, not even for older programs, which know only the
/// first of its two lines.
#[test]
fn name_of_several_lines() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    for name in ["a\nstorage x", "a\nnode 7", "\n", "a\r", "a\rb", "", " a\\n "] {
        let mut folder = Folder::open(&world, dir.path()).unwrap();
        folder.enter(Member { cluster_name: name.to_owned(), ..member() }).unwrap();
        let identity = folder.identity().clone();
        drop(folder);
        let text = std::fs::read_to_string(dir.path().join("identity")).unwrap();
        for field in ["storage ", "node ", "name "] {
            assert_eq!(text.lines().filter(|line| line.starts_with(field)).count(), 1, "{name:?}: {text}");
        }
        assert_eq!(super::member(&world, dir.path()).unwrap(), identity.member);
    }
}

/// A node starts again however long its cluster's name is. The file has room for a few thousand bytes of the name.
#[test]
fn long_name() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    for name in ["a\n".repeat(700), "a\n".repeat(1900), "ä\n".repeat(9000), "ä".repeat(9000)] {
        let mut folder = Folder::open(&world, dir.path()).unwrap();
        folder.enter(Member { cluster_name: name.clone(), ..member() }).unwrap();
        drop(folder);
        let folder = Folder::open(&world, dir.path()).unwrap();
        let kept = &folder.identity().member.as_ref().unwrap().cluster_name;
        assert!(name.replace('\n', " ").starts_with(kept) && kept.len() >= name.len().min(3000), "{kept:?}");
    }
}

/// Lines that a newer program wrote survive runs of this one. A new node in the same folder does not inherit them.
#[test]
fn lines_of_newer_programs() {
    let dir = tempfile::tempdir().unwrap();
    let (world, file) = (World::real(), dir.path().join("identity"));
    Folder::open(&world, dir.path()).unwrap().enter(member()).unwrap();
    let text = std::fs::read_to_string(&file).unwrap();
    let lines = checksum::check(&text).unwrap().to_owned() + "colour dark red\nalone\n";
    std::fs::write(&file, checksum::add(lines)).unwrap();
    let has_lines = || std::fs::read_to_string(&file).unwrap().contains("\ncolour dark red\nalone\n");
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    folder.recovered(4).unwrap();
    assert_eq!(folder.identity().run, 3);
    assert!(has_lines());
    folder.succeed([8; 16]).unwrap();
    assert!(!has_lines());
}

/// After a reboot without a clean stop the node does not trust data that was not fsynced. After a clean stop it does.
#[test]
fn trust() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    drop(Folder::open(&world, dir.path()).unwrap());
    let noted = std::fs::read(dir.path().join("running")).unwrap();
    assert_eq!(noted, std::fs::read("/proc/sys/kernel/random/boot_id").unwrap());
    let folder = Folder::open(&world, dir.path()).unwrap();
    assert!(folder.is_trusted() && !folder.ended_well(), "same boot");
    drop(folder);
    std::fs::write(dir.path().join("running"), "another boot").unwrap();
    drop(Folder::open(&world, dir.path()).unwrap());
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    assert!(!folder.is_trusted(), "a start that went no further changes nothing");
    folder.trust().unwrap();
    drop(folder);
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    assert!(folder.is_trusted(), "built anew");
    folder.distrust().unwrap();
    drop(folder);
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    assert!(!folder.is_trusted(), "it failed");
    folder.trust().unwrap();
    folder.close().unwrap();
    let folder = Folder::open(&world, dir.path()).unwrap();
    assert!(folder.is_trusted() && folder.ended_well());
}

/// A node that lost its log becomes a new node that names its predecessor. If the new node loses its log, too, before any other node has
/// heard of it, the third node still names the original node. Only the last log is kept.
#[test]
fn set_aside() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    folder.enter(member()).unwrap();
    let before = folder.identity().clone();
    std::fs::create_dir(dir.path().join("log")).unwrap();
    std::fs::create_dir(dir.path().join("catalogue")).unwrap();
    folder.set_log_aside().unwrap();
    drop(folder);
    let folder = Folder::open(&world, dir.path()).unwrap();
    assert_eq!(folder.identity().replaces, [Former { node_id: 9, storage_id: before.storage_id }]);
    assert_ne!(folder.identity().storage_id, before.storage_id);
    assert_eq!(folder.identity().member, None);
    assert!(dir.path().join("damaged-1").exists() && !dir.path().join("catalogue").exists());

    let mut folder = folder;
    folder.enter(Member { node_id: 12, ..member() }).unwrap();
    std::fs::create_dir(dir.path().join("log")).unwrap();
    folder.set_log_aside().unwrap();
    assert!(dir.path().join("damaged-2").exists() && !dir.path().join("damaged-1").exists());
    drop(folder);
    let replaces = Folder::open(&world, dir.path()).unwrap().identity().replaces.clone();
    assert_eq!(replaces.iter().map(|former| former.report().node_id).collect::<Vec<_>>(), [9, 12]);
}

/// A start that ends before the node joins a cluster leaves no log behind. A log that was used is never removed.
#[test]
fn waiting_leaves_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    for _ in 0..3 {
        let folder = Folder::open(&world, dir.path()).unwrap();
        folder.clear_non_member().unwrap();
        std::fs::create_dir(dir.path().join("log")).unwrap();
    }
    assert!(!dir.path().join("damaged-1").exists());
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    folder.enter(member()).unwrap();
    folder.set_log_aside().unwrap();
    assert!(dir.path().join("damaged-1").exists() && !dir.path().join("log").exists());
}

/// What a first start writes or removes has a name that a program can check beforehand.
#[test]
fn names_of_a_first_start() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    let folder = Folder::open(&world, dir.path()).unwrap();
    folder.keep_ports(1, 2).unwrap();
    folder.clear_non_member().unwrap();
    let mut others = world.files.list(dir.path()).unwrap();
    others.retain(|name| name != "lock" && !names::is_taken_over(name));
    assert_eq!(others, names::FIRST_FILES);
    assert!(["log", "snapshots", "catalogue", "damaged-1"].into_iter().all(names::is_taken_over));
    assert!(!names::is_taken_over("damaged-photos"));
}

/// A barred folder stays barred across restarts, whichever steps of barring reached the disk, and older programs refuse its format.
/// After the bar is lifted, everything is as before.
#[test]
fn barred_over_restarts() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    let format = || std::fs::read_to_string(dir.path().join("format")).unwrap();
    let open = || Folder::open(&world, dir.path()).unwrap();
    let barred = Barred { state: State::Diverged, why: "it had more\nthan the leader".to_owned() };
    let mut folder = open();
    folder.bar(barred).unwrap();
    assert_eq!(format(), "gossamer node 1000001\n");
    drop(folder);
    let barred = open().barred().unwrap().clone();
    assert_eq!(barred.to_string(), "diverged: it had more than the leader");
    assert_eq!(barred.state.report(), v1::Barred::Diverged);
    // A crash between the steps of barring or of lifting the bar.
    std::fs::write(dir.path().join("format"), "gossamer node 1\n").unwrap();
    let mut folder = open();
    assert_eq!(format(), "gossamer node 1000001\n");
    folder.unbar().unwrap();
    drop(folder);
    assert_eq!((format().as_str(), open().barred()), ("gossamer node 1\n", None));
    // A newer program raised the format because of a state that this one does not know.
    std::fs::write(dir.path().join("format"), "gossamer node 1000001\n").unwrap();
    assert!(matches!(Folder::open(&world, dir.path()), Err(FolderError::Newer { .. })));
    // A state that cannot be removed is not forgotten.
    std::fs::create_dir(dir.path().join("recover")).unwrap();
    assert!(barred::forget(&world, dir.path()).is_err());
}

/// A suspended folder either resumes, with a higher run number than other nodes know, or becomes the folder of a new node. Until the last
/// step is on the disk, the folder is suspended or has no member.
#[test]
fn no_longer_suspended() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    let open = || Folder::open(&world, dir.path()).unwrap();
    let suspended = || Barred { state: State::Suspended, why: "older".to_owned() };
    let mut folder = open();
    folder.enter(member()).unwrap();
    folder.bar(suspended()).unwrap();
    folder.resume(70).unwrap();
    drop(folder);
    let mut folder = open();
    assert_eq!((folder.barred(), folder.identity().run), (None, 72));
    let before = folder.identity().clone();
    folder.bar(suspended()).unwrap();
    let marked = std::fs::read(dir.path().join("suspended")).unwrap();
    folder.succeed([7; 16]).unwrap();
    drop(folder);
    std::fs::write(dir.path().join("suspended"), marked).unwrap();
    let mut folder = open();
    assert_eq!((folder.barred().is_some(), &folder.identity().member), (true, &None));
    folder.unbar().unwrap();
    assert_eq!(folder.identity().storage_id, [7; 16]);
    assert_eq!(folder.identity().replaces, [Former { node_id: 9, storage_id: before.storage_id }]);
    // If a suspended node turns out to hold more than the leader, the whole folder is kept.
    folder.enter(member()).unwrap();
    folder.bar(suspended()).unwrap();
    folder.bar(Barred { state: State::Diverged, why: "more".to_owned() }).unwrap();
    drop(folder);
    let mut folder = open();
    assert_eq!(folder.barred().unwrap().state, State::Diverged);
    let moved = folder.replace_diverged().unwrap();
    drop(folder);
    assert_eq!((open().barred(), moved.join("suspended").exists()), (None, true));
}

/// A node that starts again as a new one loses nothing: all files of the diverged node move to a folder of their own, which is barred
/// itself. A crash in between does not change that.
#[test]
fn begins_anew() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    let make = |name: &str| {
        std::fs::create_dir_all(dir.path().join(name)).unwrap();
        std::fs::write(dir.path().join(name).join("file"), name).unwrap();
    };
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    folder.enter(member()).unwrap();
    let before = folder.identity().clone();
    let all = ["log", "snapshots", "catalogue", "extents", "damaged-3"];
    all.iter().for_each(|name| make(name));
    std::fs::write(dir.path().join("token"), "secret").unwrap();
    folder.bar(Barred { state: State::Diverged, why: "why".to_owned() }).unwrap();
    // An earlier attempt crashed after moving the log.
    make("diverged-1");
    std::fs::rename(dir.path().join("log"), dir.path().join("diverged-1/log")).unwrap();
    // An earlier attempt crashed before the folder was made that of a new node.
    barred::move_away(&world, dir.path()).unwrap();
    let moved = folder.replace_diverged().unwrap();
    assert_eq!(moved, dir.path().join("diverged-1"));
    for name in all {
        assert_eq!(std::fs::read_to_string(moved.join(name).join("file")).unwrap(), name);
        assert!(!dir.path().join(name).exists());
    }
    drop(folder);
    let mut folder = Folder::open(&world, dir.path()).unwrap();
    assert_eq!((folder.barred(), &folder.identity().member), (None, &None));
    assert_eq!(folder.identity().replaces, [Former { node_id: 9, storage_id: before.storage_id }]);
    assert_ne!(folder.identity().storage_id, before.storage_id);
    assert!(dir.path().join("token").exists());
    let old = Folder::open(&world, &moved).unwrap();
    assert_eq!((&old.identity().member, old.barred().is_some()), (&before.member, true));
    // A second time, the files go to another folder.
    make("log");
    folder.bar(Barred { state: State::Diverged, why: "again".to_owned() }).unwrap();
    assert_eq!(folder.replace_diverged().unwrap(), dir.path().join("diverged-2"));
}

/// The node refuses a newer format and a flipped bit instead of guessing.
#[test]
fn refusals() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    drop(Folder::open(&world, dir.path()).unwrap());
    std::fs::write(dir.path().join("format"), "gossamer node 999\n").unwrap();
    assert!(matches!(Folder::open(&world, dir.path()), Err(FolderError::Newer { found: 999, .. })));
    std::fs::write(dir.path().join("format"), "gossamer node 1\n").unwrap();
    let mut identity = std::fs::read(dir.path().join("identity")).unwrap();
    identity[10] ^= 1;
    std::fs::write(dir.path().join("identity"), identity).unwrap();
    assert!(matches!(Folder::open(&world, dir.path()), Err(FolderError::Damaged(..))));
}

/// Once anything of a higher level may be in a folder, programs that do not know it refuse the folder, also after it was barred.
#[tokio::test]
async fn higher_level() {
    let dir = tempfile::tempdir().unwrap();
    let world = World::real();
    let mut folder = Folder::open_up_to(&world, dir.path(), 3).unwrap();
    assert_eq!(folder.format().highest(), 3);
    folder.format().raise(2).await.unwrap();
    folder.format().raise(1).await.unwrap();
    folder.bar(Barred { state: State::Suspended, why: String::new() }).unwrap();
    folder.unbar().unwrap();
    drop(folder);
    let refused = Folder::open_up_to(&world, dir.path(), 1);
    assert!(matches!(refused, Err(FolderError::Newer { found: 2, known: 1, .. })));
    assert!(Folder::open_up_to(&world, dir.path(), 2).is_ok());
}

/// The level can rise on a full disk, and the next start learns that it must not trust the catalogue.
#[test]
fn on_a_full_disk() {
    let (disk, dir) = (gossamer_world::memory::Memory::new(), Path::new("/node"));
    let world = World { files: std::sync::Arc::new(disk.clone()), ..World::real() };
    let mut folder = Folder::open(&world, dir).unwrap();
    folder.write("running", "the id of this boot of the machine").unwrap();
    disk.set_capacity(disk.used());
    assert!(folder.keep_ports(1, 2).is_err());
    folder.format().blocking_raise(level::HIGHEST).unwrap();
    folder.distrust().unwrap();
    disk.crash();
    assert!(folder.format().has_reached(level::HIGHEST).unwrap());
    assert_eq!(read(&world, &dir.join("running")).unwrap().unwrap(), DISTRUSTED_MARKER);
}
