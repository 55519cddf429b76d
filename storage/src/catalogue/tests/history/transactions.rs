//! Changes and conditions that apply together.

use gossamer_records::history::VersionId;
use gossamer_records::level;
use gossamer_records::mount::XATTR_BYTES;
use gossamer_records::quota::Limit;
use gossamer_records::v1::{
    HistoryRefusal, MountRefusal, RevisionKind, Versioning, condition, mount_change::Kind as Mount,
};
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

use super::hard_links::{check as check_hard_links, link, rewrite};
use super::mounts::{mount, reason};
use super::moves::install_snapshot;
use super::quotas::{check_counts, limit};
use super::*;

pub(super) fn of_changes(changes: impl IntoIterator<Item = Kind>) -> v1::Transaction {
    v1::Transaction { changes: changes.into_iter().map(own).collect(), ..Default::default() }
}

pub(super) trait Parts {
    /// `None` requires that the name is absent.
    fn with_version(self, name: &str, version: Option<u64>) -> Self;
    fn with_folder(self, folder: &str, exceptions: &[&str]) -> Self;
}

impl Parts for v1::Transaction {
    fn with_version(mut self, name: &str, version: Option<u64>) -> Self {
        self.conditions.push(v1::NameCondition { name: name.into(), condition: Some(if_version(version)) });
        self
    }

    fn with_folder(mut self, folder: &str, exceptions: &[&str]) -> Self {
        let exceptions = exceptions.iter().map(|exception| (*exception).into()).collect();
        self.folders.push(v1::FolderCondition { folder: folder.into(), exceptions });
        self
    }
}

fn if_version(version: Option<u64>) -> v1::Condition {
    v1::Condition { kind: Some(version.map_or(condition::Kind::IfAbsent(true), condition::Kind::IfVersion)) }
}

fn put_of(name: &str, size: usize) -> Kind {
    Kind::Put(put(name, &vec![1; size]))
}

/// A store that has transactions, and takes commits.
fn start() -> Store {
    let mut store =
        Store::raised(v1::Raise { level: level::TRANSACTIONS, members: Vec::new(), founding: true });
    let entry = Entry { at: at(store.index() + 1), payload: Payload::Membership(Default::default()) };
    store.log.push(entry.clone());
    store.catalogue.apply(vec![entry]).unwrap();
    store
}

impl Store {
    #[track_caller]
    fn transact(&mut self, by: u64, transaction: v1::Transaction) {
        let applied = self.apply(by, Kind::Transaction(transaction));
        assert!(
            matches!(applied, Applied::Transacted { version, .. } if version == self.index()),
            "{applied:?}"
        );
    }

    /// Returns the name and the cause of the refusal, and checks that no record, count, stamp or reference has changed.
    #[track_caller]
    fn refuse(&mut self, by: u64, transaction: v1::Transaction) -> (String, Applied) {
        let before = self.rows_of_files();
        let applied = self.apply(by, Kind::Transaction(transaction));
        assert!(self.rows_of_files() == before, "{applied:?} has changed rows");
        let Applied::PartRefused(part) = applied else { panic!("{applied:?}") };
        (part.name, part.cause)
    }

    /// All but remembered operations, the globals that count them, and the position in the log.
    fn rows_of_files(&self) -> Vec<(bytes::Bytes, bytes::Bytes)> {
        use crate::catalogue::rows::{globals, state};
        let mut rows = fake::rows(&self.backend, "A", "{");
        rows.retain(|(key, _)| key[0] != b'o' && *key != globals::KEY && *key != state::KEY);
        rows
    }

    /// The content and the hard links of each name, without versions.
    fn contents(&self) -> Vec<(String, bytes::Bytes, bool)> {
        let files = self.catalogue.list("try/", "", 100).unwrap().0;
        files
            .into_iter()
            .map(|file| (file.name.clone(), file.blake3, self.record(&file.name).link_id != 0))
            .collect()
    }
}

/// A transaction applies exactly if each of its changes would alone, and then leaves the same files and old records.
#[test]
fn the_parts_obey_the_rules_of_single_commands() {
    let (mut applied, mut refused) = (0, 0);
    for seed in 0..40 {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut names = ["try/a", "try/b", "try/d/a", "try/d/b", "try/e/a", "try/f"];
        let versioning = *[Versioning::Off, Versioning::Enabled].choose(&mut random).unwrap();
        let [mut together, mut singly] = [(); 2].map(|()| {
            let mut store = start();
            if versioning != Versioning::Off {
                store.change(Change::SetBucket(v1::SetBucket {
                    versioning: Some(versioning.into()),
                    ..bucket()
                }));
            }
            store.put("try/a", "a");
            store.put("try/d/a", "d");
            link(&mut store, MEMBER, "try/a", "try/b");
            store
        });
        names.shuffle(&mut random);
        let draw = |name: &&str| {
            let found = Some(together.record(name).version).filter(|version| *version > 0);
            let condition = Some(if_version(if random.random_ratio(1, 8) { Some(1) } else { found }));
            match random.random_range(0..5) {
                0 => Kind::Remove(v1::Remove { name: (*name).into(), condition, ..Default::default() }),
                1 | 2 => {
                    Kind::Commit(v1::Commit { condition, ..together.commit(name, RevisionKind::New, 1) })
                }
                _ => Kind::Put(v1::PutSmall { condition, ..put(name, b"new") }),
            }
        };
        let changes: Vec<Kind> = names[..4].iter().map(draw).collect();
        let results: Vec<_> = changes.iter().map(|change| singly.apply(MEMBER, change.clone())).collect();
        if let Some(first) = results.iter().position(|result| !result.has_changed_file()) {
            assert_eq!(
                together.refuse(MEMBER, of_changes(changes)),
                (names[first].into(), results[first].clone())
            );
            refused += 1;
            continue;
        }
        together.transact(MEMBER, of_changes(changes));
        assert_eq!(together.contents(), singly.contents());
        assert_eq!(
            together.list(HistorySelection::All, None).len(),
            singly.list(HistorySelection::All, None).len()
        );
        together.check_references();
        check_counts(&together);
        check_hard_links(&together);
        applied += 1;
    }
    assert!(applied > 5 && refused > 5, "{applied} and {refused}");
}

/// Each record has references of its own, although all have one version.
#[test]
fn equal_files_are_released_one_by_one() {
    let mut store = start();
    store.change(Change::SetBucket(v1::SetBucket { keep_ms: Some(0), ..bucket() }));
    store.transact(MEMBER, of_changes([put_of("try/a", 9), put_of("try/b", 9)]));
    store.transact(MEMBER, of_changes([remove("try/a")]));
    assert_eq!(fake::rows(&store.backend, "R", "S").len(), 1);
    store.check_references();
}

#[test]
fn a_repetition_has_the_first_result() {
    let mut store = start();
    store.change(Change::SetBucket(v1::SetBucket {
        versioning: Some(Versioning::Enabled.into()),
        ..bucket()
    }));
    let add = || Kind::Transaction(of_changes([put_of("try/a", 1)]).with_version("try/b", None));
    let first = store.send(MEMBER, 0, 1, add());
    let version = store.index();
    assert_eq!(
        first,
        Applied::Transacted { version, modified_ms: FOUNDED_MS, version_id: Some(VersionId::Index(version)) }
    );
    let found = Some(store.put("try/b", "b"));
    let refused = store.send(MEMBER, 0, 2, add());
    assert_eq!(refused, Applied::Condition { found }.for_part("try/b"));
    store.apply(MEMBER, remove("try/b"));
    install_snapshot(&mut store);
    assert_eq!([store.send(MEMBER, 0, 1, add()), store.send(MEMBER, 0, 2, add())], [first, refused]);
    assert_eq!(store.record("try/a").version, version);
}

#[test]
fn a_condition_on_a_folder_finds_every_other_name() {
    let mut store = start();
    let many: Vec<String> = (0..600).map(|number| format!("try/g/refs/{number}")).collect();
    let outside = ["try/g/", "try/g/objects/a", "try/g/objects/b/c", "try/g/x/1", "try/g0", "try/g.x"];
    store.transact(
        MEMBER,
        of_changes(many.iter().map(String::as_str).chain(outside).map(|name| put_of(name, 0))),
    );
    let version = Some(store.index());
    let unchanged = || {
        let named = many
            .iter()
            .fold(of_changes([put_of("try/g/new", 1)]), |all, name| all.with_version(name, version));
        named.with_folder("try/g/", &["try/g/x", "try/g/objects/b/", "try/g/objects/"])
    };
    store.transact(MEMBER, unchanged());
    for added in ["try/g/a", "try/g/objects", "try/g/objects0", "try/g/refs/", "try/g/refs/599/0", "try/g/z"]
    {
        let found = Some(store.put(added, ""));
        assert_eq!(store.refuse(MEMBER, unchanged()), (added.into(), Applied::Condition { found }));
        store.apply(MEMBER, remove(added));
    }
    store.apply(MEMBER, remove(&many[7]));
    assert_eq!(store.refuse(MEMBER, unchanged()), (many[7].clone(), Applied::Condition { found: None }));
}

#[test]
fn the_quota_judges_the_sum() {
    let mut store = start();
    limit(&mut store, Some(100), Some(3));
    store.transact(MEMBER, of_changes([put_of("try/a", 60), put_of("try/b", 40)]));
    store.transact(MEMBER, of_changes([put_of("try/c", 50), put_of("try/d", 10), remove("try/a")]));
    let too_large = of_changes([remove("try/b"), put_of("try/e", 39), put_of("try/d", 12)]);
    assert_eq!(store.refuse(MEMBER, too_large), ("try/e".into(), Applied::OverQuota(Limit::Bytes(100))));
    let too_many = of_changes([put_of("try/e", 0), put_of("try/b", 0)]);
    assert_eq!(store.refuse(MEMBER, too_many), ("try/e".into(), Applied::OverQuota(Limit::Files(3))));
    // A deleted file stays as a version, and makes no room.
    store.change(Change::SetBucket(v1::SetBucket {
        versioning: Some(Versioning::Enabled.into()),
        ..bucket()
    }));
    assert!(matches!(
        store.refuse(MEMBER, of_changes([remove("try/b"), put_of("try/e", 1)])).1,
        Applied::OverQuota(_)
    ));
    check_counts(&store);
}

#[test]
fn rights_leases_locks_and_seals_refuse_the_whole() {
    let mut store = start();
    let beside = |change: Kind| of_changes([put_of("try/own/a", 1), change]);
    let writer = store.add_key("writer", "try/own/", Rights::WRITE);
    assert_eq!(store.refuse(writer, beside(put_of("try/b", 1))), ("try/b".into(), Applied::Denied));
    let own = || beside(put_of("try/own/b", 1));
    assert_eq!(
        store.refuse(writer, own().with_version("try/own/c", None)),
        ("try/own/c".into(), Applied::Denied)
    );
    assert_eq!(
        store.refuse(writer, own().with_folder("try/own/", &[])),
        ("try/own/".into(), Applied::Denied)
    );
    store.transact(writer, own());
    assert_eq!(store.record("try/own/b").by, "writer");

    store.apply(
        MEMBER,
        mount(Mount::Begin(v1::MountSession { id: 1, folder: "try/app/".into(), ..Default::default() })),
    );
    store.send(MEMBER, 1, 1, mount(Mount::Acquire(v1::MountLease { name: "try/app/".into(), inode: 0 })));
    let (name, cause) = store.refuse(MEMBER, beside(put_of("try/app/db", 1)));
    assert_eq!((&*name, reason(cause)), ("try/app/db", MountRefusal::Leased));

    let lock = Some(v1::ObjectLock { legal_hold: Some(true), ..Default::default() });
    let (_, cause) = store.refuse(MEMBER, beside(Kind::Put(v1::PutSmall { lock, ..put("try/b", b"") })));
    assert!(matches!(cause, Applied::Refused(refusal) if refusal != HistoryRefusal::None), "{cause:?}");

    let unsealed = v1::Commit { sealed_under: None, ..store.commit("try/b", RevisionKind::New, 0) };
    assert_eq!(store.refuse(MEMBER, beside(Kind::Commit(unsealed))), ("try/b".into(), Applied::SealAgain));
    let damaged = v1::PutSmall { data: "other".into(), ..put("try/b", b"bytes") };
    assert_eq!(store.refuse(MEMBER, beside(Kind::Put(damaged))).1, Applied::Invalid);
}

#[test]
fn apply_checks_the_form_and_the_level_again() {
    let mut store = start();
    store.put("try/a", "a");
    let valid = || Kind::Transaction(of_changes([put_of("try/b", 1)]));
    let too_many = of_changes((0..=10_000).map(|number| remove(&format!("try/{number}"))));
    for invalid in [too_many, of_changes([rewrite(&store, "try/a", "b")]), of_changes([valid()])] {
        assert_eq!(store.apply(MEMBER, Kind::Transaction(invalid)), Applied::Invalid);
    }
    let command = v1::Command { operation: Some(operation(3, 1, store.index())), kind: Some(valid()) };
    assert_eq!(store.batch(vec![command, own(put_of("try/c", 1))])[0], Applied::Invalid);
    assert_eq!(super::hard_links::start().apply(MEMBER, valid()), Applied::Invalid);
}

/// A few bytes of the log must not make apply release any number of chunks.
#[test]
fn the_ended_records_have_a_limit() {
    let mut store = start();
    let names: Vec<String> = (0..1030).map(|number| format!("try/{number:04}")).collect();
    let revision =
        || Some(Box::new(v1::Revision { xattrs: vec![0; XATTR_BYTES].into(), ..Default::default() }));
    store.transact(
        MEMBER,
        of_changes(
            names.iter().map(|name| Kind::Put(v1::PutSmall { revision: revision(), ..put(name, b"") })),
        ),
    );
    let remove_first = |count: usize| of_changes(names[..count].iter().map(|name| remove(name)));
    assert_eq!(store.refuse(MEMBER, remove_first(1030)).1, Applied::TooLarge);
    store.transact(MEMBER, remove_first(1000));
}
