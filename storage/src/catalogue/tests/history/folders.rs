//! The times of folders, and the top of a bucket.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use bytes::Bytes;
use gossamer_records::mount::folders_above;
use gossamer_records::name::{self, internal};
use gossamer_records::v1::{FolderTiming, MountRefusal, RevisionKind, mount_change::Kind as MountKind};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::kv::backend::{BackendError, Batch};

const FOLDERS: [&str; 5] = ["try/a/", "try/b/", "try/a/a/", "try/b/a/", "try/a/a/a/"];

/// The stamp of a folder without its index, and the names that are directly in it.
type Folders = BTreeMap<String, (Option<(u64, u32)>, BTreeSet<String>)>;

fn start() -> Store {
    Store::raised(v1::Raise { level: 4, members: Vec::new(), founding: true })
}

fn change_mount(kind: MountKind) -> Kind {
    Kind::Mount(v1::MountChange { kind: Some(kind) })
}

fn read_folders(store: &Store) -> Folders {
    let mut folders = Folders::new();
    for listed in store.catalogue.list("", "", usize::MAX).unwrap().0 {
        if name::is_folder(&listed.name) {
            folders.entry(listed.name.clone()).or_default();
        }
        let mut child = listed.name.as_str();
        for folder in folders_above(&listed.name) {
            folders.entry(folder.to_owned()).or_default().1.insert(child[folder.len()..].to_owned());
            child = folder;
        }
    }
    for (folder, (time, _)) in &mut folders {
        let Some(stamp) = store.catalogue.folder_time(folder).unwrap() else { continue };
        assert!(stamp.index >= store.catalogue.file(folder).unwrap().unwrap_or_default().version);
        *time = Some((stamp.unix_ms, stamp.nanos));
    }
    folders
}

fn write_folder(name: &str, modified_s: i64, timing: FolderTiming) -> Kind {
    let revision =
        v1::Revision { kind: RevisionKind::Rewrite.into(), timing: timing.into(), ..Default::default() };
    let attributes = Some(v1::Attributes { modified_s, ..Default::default() });
    Kind::Put(v1::PutSmall { attributes, revision: Some(Box::new(revision)), ..put(name, b"") })
}

/// After random changes, exactly the folders whose names have changed have the time of the entry. Moved ones keep theirs, and vanished ones
/// leave no row.
#[test]
fn a_time_changes_with_the_names() {
    let (mut stamped, mut carried) = (0, 0);
    for seed in 0..20 {
        let (mut store, mut random) = (start(), SmallRng::seed_from_u64(seed));
        // Some keys of stamps are shortened.
        let deep = format!("{}/x", "d".repeat(100));
        for _ in 0..150 {
            let [from, to] = [(); 2].map(|()| *FOLDERS.choose(&mut random).unwrap());
            let name = format!("{from}{}", ["", "x", "y", deep.as_str()].choose(&mut random).unwrap());
            let mut expected = read_folders(&store);
            let (mut moved, mut entered) = (None, None);
            let kind = match random.random_range(0..10) {
                0..3 => Kind::Put(put(&name, b"")),
                3..8 => remove(&name),
                8 => {
                    entered = Some(to);
                    let (from, to) = (format!("{from}x"), format!("{to}y"));
                    Kind::CopyFile(v1::CopyFile { from, to, remove: true, ..Default::default() })
                }
                _ => {
                    moved = Some((from, to));
                    let (from, to) = (from.to_owned(), to.to_owned());
                    change_mount(MountKind::MoveFolder(v1::MoveFolder { from, to, ..Default::default() }))
                }
            };
            store.now_ms += random.random_range(0..2);
            if !store.apply(MEMBER, kind).has_changed_file() {
                assert_eq!(read_folders(&store), expected, "seed {seed}");
                continue;
            }
            if let Some((from, to)) = moved {
                let sources: Vec<_> = expected.keys().filter(|it| it.starts_with(from)).cloned().collect();
                for source in sources {
                    let folder = expected.remove(&source).unwrap();
                    expected.insert(source.replacen(from, to, 1), folder);
                    carried += 1;
                }
                entered = folders_above(to).next();
            }
            let (now, found) = (Some((store.now_ms, store.index() as u32)), read_folders(&store));
            for (folder, (time, names)) in &found {
                let (old_time, old_names) = expected.get(folder).cloned().unwrap_or_default();
                let has_lost_record =
                    *folder == name && entered.is_none() && store.catalogue.file(folder).unwrap().is_none();
                let is_stamped = *names != old_names || entered == Some(folder.as_str()) || has_lost_record;
                assert_eq!(*time, if is_stamped { now } else { old_time }, "seed {seed}, {folder}");
                stamped += usize::from(is_stamped);
            }
            let with_time = found.values().filter(|(time, _)| time.is_some()).count();
            assert_eq!(fake::rows(&store.backend, "gf", "gg").len(), with_time, "seed {seed}");
        }
        let backend: Arc<dyn Backend> = Arc::new(Memory::default());
        let (in_groups, _) = fake::catalogue(&backend);
        in_groups.apply(store.log.clone()).unwrap();
        assert_eq!(in_groups.digest(), store.catalogue.recompute_digest().unwrap().1);
    }
    assert!(stamped > 1000 && carried > 50, "{stamped} stamped, {carried} carried");
}

/// `utimes` replaces a stamp, and `chmod` keeps it, also in a mount that does not say which it is.
#[test]
fn a_mount_sets_or_keeps_the_time() {
    use FolderTiming::{Kept, Set, Unknown};
    let mut store = start();
    for (modified_s, timing, stays) in
        [(5, Kept, true), (5, Set, false), (5, Unknown, true), (6, Unknown, false)]
    {
        store.put(&format!("try/a/{}", store.index()), "");
        let (before, _) = read_folders(&store)["try/a/"];
        assert!(store.apply(MEMBER, write_folder("try/a/", modified_s, timing)).has_changed_file());
        assert_eq!(read_folders(&store)["try/a/"].0, before.filter(|_| stays), "{timing:?}");
    }
}

/// A top needs the rights for the whole bucket, obeys its exclusive mount, and goes with its settings.
#[test]
fn the_top_of_a_bucket() {
    let set = |folder: &str, if_version| {
        let posix = Some(v1::Posix { mode: 0o40_700, ..Default::default() });
        let set = v1::SetTop { folder: folder.to_owned(), if_version, posix, ..Default::default() };
        change_mount(MountKind::SetTop(set))
    };
    let mut store = start();
    let both = Rights::READ | Rights::WRITE;
    let (whole, part) = (store.add_key("whole", "try/", both), store.add_key("part", "try/a/", both));
    assert_eq!(store.apply(part, set("try/", None)), Applied::Denied);
    for folder in ["", "try", "try/a/"] {
        assert_eq!(store.apply(MEMBER, set(folder, None)), Applied::Invalid);
    }
    assert_eq!(Store::new().apply(MEMBER, set("try/", None)), Applied::Invalid);
    assert!(store.apply(whole, set("try/", Some(0))).has_changed_file());
    let found = Some(store.index());
    assert_eq!(store.apply(whole, set("try/", Some(0))), Applied::Condition { found });

    store.put("try/file", "");
    store.apply(MEMBER, remove("try/file"));
    assert_eq!(store.catalogue.top("try/").unwrap().unwrap().posix.unwrap().mode, 0o40_700);
    store.put(&internal::settings("try"), "{}");
    store.apply(MEMBER, remove(&internal::settings("try")));
    assert_eq!(
        (store.catalogue.top("try/").unwrap(), store.catalogue.folder_time("try/").unwrap()),
        (None, None)
    );

    let session = v1::MountSession { id: 1, folder: "try/".to_owned(), ..Default::default() };
    store.apply(MEMBER, change_mount(MountKind::Begin(session)));
    let lease = MountKind::Acquire(v1::MountLease { name: "try/".to_owned(), inode: 0 });
    let operation = Some(v1::Operation { mount: 1, ..operation(2, 1, store.index()) });
    store.batch(vec![v1::Command { operation, kind: Some(change_mount(lease)) }]);
    let refused = store.apply(whole, set("try/", None));
    assert!(
        matches!(&refused, Applied::MountRefused(it) if it.reason() == MountRefusal::Leased),
        "{refused:?}"
    );
}

/// Counts the rows that are read, the scans, the rows that are written, and their batches.
#[derive(Default)]
pub(super) struct Counting(Memory, [AtomicUsize; 4]);

impl Counting {
    pub(super) fn count_batches(&self) -> usize {
        self.1[3].load(Relaxed)
    }
}

impl Backend for Counting {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        self.1[0].fetch_add(1, Relaxed);
        self.0.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError> {
        self.1[1].fetch_add(1, Relaxed);
        self.0.scan(from, to, limit)
    }

    fn write(&self, batch: Batch) -> Result<(), BackendError> {
        self.1[2].fetch_add(batch.len(), Relaxed);
        self.1[3].fetch_add(1, Relaxed);
        self.0.write(batch)
    }

    fn flush(&self) -> Result<(), BackendError> {
        self.0.flush()
    }
}

/// Beyond the work of level 3, 64 puts into a folder scan nothing, and write two rows: its stamp, which they read once, and the count of its
/// bucket, which they read twice.
#[test]
fn the_puts_of_an_entry_share_one_stamp() {
    let [without, with] = [3, 4].map(|level| {
        let counting = Arc::new(Counting::default());
        let (catalogue, _) = fake::catalogue(&(counting.clone() as Arc<dyn Backend>));
        let raise = Payload::Raise(v1::Raise { level, members: Vec::new(), founding: true });
        let puts = |index| {
            let commands = (0..64).map(|n| own(Kind::Put(put(&format!("try/a/b/{index}-{n}"), b"x"))));
            let batch = v1::Batch { commands: commands.collect(), now_ms: FOUNDED_MS, agreed_ms: FOUNDED_MS };
            Entry { at: at(index), payload: Payload::Batch(batch) }
        };
        catalogue.apply(vec![Entry { at: at(1), payload: raise }, puts(2)]).unwrap();
        counting.1.iter().for_each(|count| count.store(0, Relaxed));
        catalogue.apply(vec![puts(3)]).unwrap();
        counting.1.each_ref().map(|count| count.load(Relaxed))
    });
    assert_eq!(with, [without[0] + 3, without[1], without[2] + 2, without[3]]);
}
