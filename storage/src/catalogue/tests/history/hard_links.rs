//! Files with several names.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_records::hard_link::{LinkId, MAX_LINKED_BYTES, MAX_NAMES, look_alike};
use gossamer_records::level;
use gossamer_records::mount::{REGULAR, inode};
use gossamer_records::v1::{MountRefusal, RevisionKind, mount_change::Kind as Mount};
use prost::Message;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::folders::Counting;
use super::mounts::{mount, patch_of, reason};
use super::*;
use crate::catalogue::hard_links::HardLinks;

/// A store that has hard links, and takes commits.
pub(super) fn start() -> Store {
    let mut store = Store::raised(v1::Raise { level: 4, members: Vec::new(), founding: true });
    let entry = Entry { at: at(store.index() + 1), payload: Payload::Membership(Default::default()) };
    store.log.push(entry.clone());
    store.catalogue.apply(vec![entry]).unwrap();
    store
}

fn inode_of(store: &Store, name: &str) -> u64 {
    let record = store.record(name);
    inode(name, record.version, record.posix)
}

pub(super) fn link(store: &mut Store, by: u64, from: &str, to: &str) -> Applied {
    let link = v1::HardLink { from: from.into(), inode: inode_of(store, from), to: to.into(), replaces: 0 };
    store.apply(by, mount(Mount::HardLink(link)))
}

/// Makes a put or commit the change of a mount, which keeps the inode.
fn in_place(store: &Store, mut kind: Kind, permissions: u32) -> Kind {
    let (name, revision, attributes) = match &mut kind {
        Kind::Put(put) => (&put.name, &mut put.revision, &mut put.attributes),
        Kind::Commit(commit) => (&commit.name, &mut commit.revision, &mut commit.attributes),
        other => panic!("{other:?}"),
    };
    *attributes = Some(v1::Attributes { modified_s: store.index() as i64, ..Default::default() });
    let rewrite = || Box::new(v1::Revision { kind: RevisionKind::Rewrite.into(), ..Default::default() });
    revision.get_or_insert_with(rewrite).posix =
        Some(v1::Posix { inode: inode_of(store, name), mode: REGULAR | permissions, ..Default::default() });
    kind
}

pub(super) fn rewrite(store: &Store, name: &str, content: &str) -> Kind {
    in_place(store, Kind::Put(put(name, content.as_bytes())), 0o644)
}

pub(super) fn copy(from: &str, to: &str, remove: bool, from_version: u64) -> Kind {
    Kind::CopyFile(v1::CopyFile { from: from.into(), to: to.into(), remove, from_version, condition: None })
}

pub(super) fn move_folder(from: &str, to: &str) -> Kind {
    mount(Mount::MoveFolder(v1::MoveFolder { from: from.into(), to: to.into(), ..Default::default() }))
}

/// Checks that all names of each file agree, and that the rows count exactly them. Returns the files with several names.
pub(super) fn check(store: &Store) -> Vec<Vec<String>> {
    let mut files: BTreeMap<LinkId, Vec<String>> = BTreeMap::new();
    let mut inodes = BTreeSet::new();
    let listing = store.catalogue.list("", "", usize::MAX).unwrap().0;
    for listed in &listing {
        let record = store.record(&listed.name);
        let Some(id) = LinkId::of(&record) else {
            assert!(inodes.insert(inode_of(store, &listed.name)), "{} shares its inode", listed.name);
            continue;
        };
        let names = files.entry(id).or_default();
        assert_eq!(inodes.insert(inode_of(store, &listed.name)), names.is_empty(), "{}", listed.name);
        names.push(listed.name.clone());
        let first = store.record(&names[0]);
        assert!(look_alike(&first, &record), "{names:?}");
        assert_eq!((first.chunks, first.patches), (record.chunks, record.patches), "{names:?}");
        let all = HardLinks(&store.catalogue).list_names(id).unwrap();
        let counted = listed.linked.map(|file| (file.names as usize, file.inode));
        assert_eq!(counted, Some((all.len(), inode_of(store, &names[0]))));
    }
    let names: usize = files.values().map(Vec::len).sum();
    assert_eq!(fake::rows(&store.backend, "gn", "go").len(), names);
    assert_eq!(fake::rows(&store.backend, "gi", "gj").len(), names + files.len());
    let mut linked: Vec<_> = files.into_values().filter(|names| names.len() > 1).collect();
    linked.sort();
    linked
}

/// Checks that a node which gets the whole log at once has the same rows.
fn replay(store: &Store, backend: &Arc<dyn Backend>) {
    let (at_once, _) = fake::catalogue(backend);
    assert_eq!(at_once.apply(store.log.clone()).unwrap().len(), store.log.len());
    assert_eq!(at_once.digest(), store.catalogue.digest());
    assert_eq!(fake::rows(backend, "R", "S"), fake::rows(&store.backend, "R", "S"));
}

#[test]
fn all_names_agree() {
    const NAMES: [&str; 6] = ["try/0/a", "try/0/b", "try/0/c", "try/1/a", "try/1/b", "other/a"];
    let mut spread = 0;
    for seed in 0..12 {
        let (mut store, mut random) = (start(), SmallRng::seed_from_u64(seed));
        for step in 0..250 {
            let [name, other] = [(); 2].map(|()| *NAMES.choose(&mut random).unwrap());
            let (content, record, before) = (random.random_range(0..3), store.record(name), check(&store));
            let old =
                store.list(HistorySelection::All, None).choose(&mut random).and_then(|it| it.file.clone());
            let commit = |kind| Kind::Commit(store.commit(name, kind, content));
            let kind = match random.random_range(0..24) {
                0 => commit(RevisionKind::New),
                1..3 => in_place(&store, commit(RevisionKind::Rewrite), 0o644),
                3 => commit(RevisionKind::Merge),
                4 => in_place(&store, store.patch(name, &[]), content.into()),
                5..8 => in_place(&store, store.patch(name, &patch_of(&[content])), 0o644),
                8 => rewrite(&store, name, "small"),
                9 => Kind::Put(put(name, b"small")),
                10..12 => copy(name, other, random.random(), 0),
                12 => move_folder(&name[..6], ["try/0/", "try/1/"][step % 2]),
                13 => remove(name),
                14..16 => {
                    old.map_or_else(|| remove(name), |old| copy(&old.name, &old.name, false, old.version))
                }
                16 => history(Change::SetBucket(v1::SetBucket {
                    keep_ms: Some(u64::from(content) * 5000),
                    versioning: (seed % 3 == 0).then(|| random.random_range(1..3)),
                    ..bucket()
                })),
                17 => history(Change::RemoveVersion(v1::RemoveVersion {
                    name: name.into(),
                    version_id: record.version_id().into(),
                    ..Default::default()
                })),
                _ => mount(Mount::HardLink(v1::HardLink {
                    from: name.into(),
                    inode: inode_of(&store, name),
                    to: other.into(),
                    replaces: store.record(other).version,
                })),
            };
            let is_in_place = own(kind.clone()).revised_name().is_some();
            let has_changed = store.apply(MEMBER, kind).has_changed_file();
            if is_in_place {
                assert_eq!(check(&store), before, "seed {seed}, step {step}");
                spread += usize::from(has_changed && before.iter().flatten().any(|linked| linked == name));
            }
            store.now_ms += 200;
            store.trim();
            if step % 25 == 0 {
                store.check_references();
            }
        }
        replay(&store, &(Arc::new(Memory::default()) as Arc<dyn Backend>));
    }
    assert!(spread > 100, "only {spread} changes of files with several names");
}

/// One entry allows one version of a name, so such a write is refused without a trace unless it is alone.
#[test]
fn a_write_to_several_names_needs_its_own_entry() {
    let mut store = start();
    store.put("try/a", "1");
    link(&mut store, MEMBER, "try/a", "try/b");
    let write = v1::Command {
        operation: Some(operation(3, 1, store.index())),
        kind: Some(rewrite(&store, "try/a", "2")),
    };
    assert_eq!(
        store.batch(vec![write.clone(), own(Kind::Put(put("try/c", b"3")))])[0],
        Applied::NeedsOwnEntry
    );
    assert!(store.batch(vec![write])[0].has_changed_file());
    assert_eq!(store.record("try/b").version, store.index());
}

/// An S3 gateway stores new tags by a put of the same content, which for a patched file is in other chunks.
#[test]
fn new_tags_keep_the_link_of_a_patched_file() {
    let mut store = start();
    store.apply(MEMBER, Kind::Commit(store.commit("try/a", RevisionKind::New, 1)));
    link(&mut store, MEMBER, "try/a", "try/b");
    store.apply(MEMBER, in_place(&store, store.patch("try/a", &patch_of(b"x")), 0o644));
    let patched = store.record("try/b");
    let object = v1::Object { stored_ms: patched.modified_ms, ..Default::default() }.encode_to_vec().into();
    let content = store.commit("try/b", RevisionKind::New, 2);
    let tagging = v1::Commit { object, attributes: patched.attributes, revision: None, ..content };
    assert!(store.apply(MEMBER, Kind::Commit(tagging.clone())).has_changed_file());
    assert_eq!(store.record("try/b").object, tagging.object);
    assert_eq!(check(&store), [["try/a", "try/b"]]);
    store.check_references();
}

/// A node that catches up must not have the records of hundreds of such entries in memory together.
#[test]
fn writes_to_many_names_end_their_group() {
    let mut store = start();
    store.put("try/0", "first");
    for number in 1..300 {
        link(&mut store, MEMBER, "try/0", &format!("try/{number}"));
    }
    let count_batches = |store: &Store| {
        let counting = Arc::new(Counting::default());
        replay(store, &(counting.clone() as Arc<dyn Backend>));
        counting.count_batches()
    };
    let before = count_batches(&store);
    for content in ["1", "2", "3", "4"] {
        store.apply(MEMBER, rewrite(&store, "try/0", content));
    }
    assert_eq!(count_batches(&store), before + 3);
}

#[test]
fn further_links_rewrite_no_other_name() {
    let mut store = start();
    store.put("try/0", "1");
    let first = store.index() + 1;
    for number in 1..MAX_NAMES {
        assert!(link(&mut store, MEMBER, "try/0", &format!("try/{number}")).has_changed_file());
    }
    assert_eq!([store.record("try/0").version, store.record("try/1").version], [first; 2]);
    assert_eq!(reason(link(&mut store, MEMBER, "try/0", "try/more")), MountRefusal::TooManyNames);
}

/// Otherwise a file that grows by patches and their merges would have no limit.
#[test]
fn a_patch_keeps_the_limit_of_linked_bytes() {
    let mut store = start();
    store.apply(MEMBER, Kind::Commit(store.commit("try/a", RevisionKind::New, 0)));
    link(&mut store, MEMBER, "try/a", "try/b");
    let mut append = in_place(&store, store.patch("try/a", &patch_of(b"x")), 0o644);
    let Kind::Put(v1::PutSmall { revision: Some(revision), .. }) = &mut append else { panic!("{append:?}") };
    revision.size = MAX_LINKED_BYTES / 2 + 1;
    assert_eq!(reason(store.apply(MEMBER, append)), MountRefusal::TooManyNames);
}

#[test]
fn a_link_gives_no_key_more_rights() {
    let mut store = start();
    store.apply(
        MEMBER,
        keys::add("anna", &[("try/a/", Rights::OWN), ("try/b/", Rights::OWN), ("try/r/", Rights::READ)]),
    );
    let anna = store.index();
    for name in ["try/a/d/own", "try/r/read", "try/s/secret"] {
        store.put(name, name);
    }
    assert_eq!(link(&mut store, anna, "try/s/secret", "try/a/x"), Applied::Denied);
    for from in ["try/r/read", "try/a/d/own"] {
        assert_eq!(reason(link(&mut store, anna, from, "try/b/x")), MountRefusal::CrossesGrants);
    }
    assert!(link(&mut store, anna, "try/a/d/own", "try/a/x").has_changed_file());
    assert_eq!(reason(store.apply(anna, copy("try/a/x", "try/b/x", true, 0))), MountRefusal::CrossesGrants);
    assert_eq!(reason(store.apply(anna, move_folder("try/a/d/", "try/b/d/"))), MountRefusal::CannotMove);

    // Somebody with more rights gives her a name of the secret file.
    link(&mut store, MEMBER, "try/s/secret", "try/a/given");
    let given = store.index();
    assert_eq!(reason(store.apply(anna, rewrite(&store, "try/a/given", "x"))), MountRefusal::LinkedElsewhere);
    assert_eq!(reason(link(&mut store, anna, "try/a/given", "try/a/y")), MountRefusal::CrossesGrants);
    let clients = &store.catalogue.access().unwrap().clients;
    let indirect = HardLinks(&store.catalogue).find_indirect(clients, anna, "try/", "").unwrap();
    assert_eq!(indirect.names, ["try/s/secret"]);

    // Once that name is gone, neither her undo nor one of the secret file links them again.
    store.apply(MEMBER, remove("try/a/given"));
    assert!(store.apply(anna, copy("try/a/given", "try/a/given", false, given)).has_changed_file());
    store.apply(MEMBER, rewrite(&store, "try/s/secret", "new"));
    assert!(store.apply(MEMBER, copy("try/s/secret", "try/s/secret", false, given)).has_changed_file());
    assert_eq!(check(&store), [["try/a/d/own", "try/a/x"]]);
}

#[test]
fn an_exclusive_folder_covers_all_names_of_its_files() {
    let mut store = start();
    store.put("try/in/a", "1");
    link(&mut store, MEMBER, "try/in/a", "try/out");
    for (id, folder) in [(1, "try/in/"), (2, "try/")] {
        store.apply(
            MEMBER,
            mount(Mount::Begin(v1::MountSession { id, folder: folder.into(), ..Default::default() })),
        );
    }
    let folder = || v1::MountLease { name: "try/in/".into(), inode: 0 };
    let file = v1::MountLease { name: "try/out".into(), inode: inode_of(&store, "try/out") };
    store.send(MEMBER, 2, 1, mount(Mount::Acquire(file.clone())));
    assert_eq!(reason(store.send(MEMBER, 1, 2, mount(Mount::Acquire(folder())))), MountRefusal::Leased);
    store.send(MEMBER, 2, 3, mount(Mount::Release(file.clone())));
    assert_eq!(store.send(MEMBER, 1, 4, mount(Mount::Acquire(folder()))), Applied::Configured);
    assert_eq!(reason(store.send(MEMBER, 2, 5, mount(Mount::Acquire(file)))), MountRefusal::Leased);
    assert_eq!(reason(store.send(MEMBER, 2, 6, rewrite(&store, "try/out", "2"))), MountRefusal::Leased);
    assert!(store.send(MEMBER, 1, 7, rewrite(&store, "try/in/a", "2")).has_changed_file());
    assert_eq!(check(&store), [["try/in/a", "try/out"]]);
}

/// A refused link leaves the new file, and a carried one makes the same file as a link of its own.
#[test]
fn a_new_file_carries_a_link() {
    let mut store =
        Store::raised(v1::Raise { level: level::CARRIED_LINKS, members: Vec::new(), founding: true });
    let writer = store.add_key("writer", "try/g", Rights::READ | Rights::WRITE);
    store.put("try/taken", "before");
    let create = |store: &mut Store, by: u64, name: &str, to: &str| {
        let posix = v1::Posix { inode: store.index(), mode: REGULAR | 0o644, ..Default::default() };
        let revision = v1::Revision { posix: Some(posix), hard_link: to.into(), ..Default::default() };
        let new = v1::PutSmall {
            attributes: Some(v1::Attributes::default()),
            revision: Some(Box::new(v1::Revision { kind: RevisionKind::New.into(), ..revision })),
            ..put(name, name.as_bytes())
        };
        assert!(store.apply(by, Kind::Put(new)).has_changed_file(), "{name}");
    };
    create(&mut store, MEMBER, "try/a", "try/b");
    assert_eq!([store.record("try/a").version, store.record("try/b").version], [store.index(); 2]);
    create(&mut store, MEMBER, "try/c", "try/taken");
    create(&mut store, MEMBER, "try/d", "other/d");
    create(&mut store, MEMBER, "try/e", "try/e");
    create(&mut store, MEMBER, "try/f", "try/folder/");
    create(&mut store, writer, "try/g", "try/h");
    assert_eq!(check(&store), [["try/a", "try/b"]]);
    assert_eq!(store.record("try/taken").size, 6);

    let changed = rewrite(&store, "try/b", "changed");
    assert!(store.apply(MEMBER, changed).has_changed_file());
    assert_eq!(store.record("try/a").size, 7);
    store.apply(MEMBER, remove("try/a"));
    assert!(check(&store).is_empty());
    store.check_references();
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    replay(&store, &backend);
}
