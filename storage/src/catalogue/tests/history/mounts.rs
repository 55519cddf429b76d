//! Patches, shared references and leases.

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::name::internal;
use gossamer_records::patch;
use gossamer_records::v1::{MountRefusal, RevisionKind, mount_change::Kind as Mount};
use prost::Message;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::kv::backend::BackendError;

const SIZE: u64 = 2 << 20;

impl Store {
    /// Has the sessions 1 and 2 of `try/`, and takes commits.
    fn mounted() -> Self {
        let mut store = Store::new();
        let entry = Entry { at: at(store.index() + 1), payload: Payload::Membership(Default::default()) };
        store.log.push(entry.clone());
        store.catalogue.apply(vec![entry]).unwrap();
        for id in [1, 2] {
            store.apply(MEMBER, begin(id));
        }
        store
    }

    pub(super) fn send(&mut self, by: u64, session: u64, sequence: u64, kind: Kind) -> Applied {
        let operation = Some(v1::Operation { by, mount: session, ..operation(2, sequence, self.index()) });
        self.batch(vec![v1::Command { operation, kind: Some(kind) }]).remove(0)
    }

    pub(super) fn record(&self, name: &str) -> v1::FileRecord {
        self.catalogue.file(name).unwrap().unwrap_or_default()
    }

    /// A commit whose first chunk equals the patch with this `content`.
    pub(super) fn commit(&self, name: &str, kind: RevisionKind, content: u8) -> v1::Commit {
        v1::Commit {
            name: name.into(),
            size: SIZE,
            blake3: vec![0; 32].into(),
            chunks: Hash::join(&[Hash::of(&patch_of(&[content])), Hash::of(b"end")]),
            sealed_under: self.catalogue.applied().membership_at.map(Into::into),
            revision: Some(Box::new(v1::Revision {
                kind: kind.into(),
                tree: vec![1; content.into()].into(),
                ..Default::default()
            })),
            ..Default::default()
        }
    }

    pub(super) fn patch(&self, name: &str, data: &[u8]) -> Kind {
        let condition =
            Some(v1::Condition { kind: Some(v1::condition::Kind::IfVersion(self.record(name).version)) });
        let revision = v1::Revision {
            kind: RevisionKind::Patch.into(),
            size: SIZE,
            blake3: vec![0; 32].into(),
            ..Default::default()
        };
        Kind::Put(v1::PutSmall { condition, revision: Some(Box::new(revision)), ..put(name, data) })
    }

    /// Checks that a node which installs these rows has the same references.
    pub(super) fn check_references(&self) {
        let backend: Arc<dyn Backend> = Arc::new(Memory::default());
        let rows = fake::rows(&self.backend, "a", "{").into_iter().map(Ok::<_, BackendError>);
        fake::catalogue(&backend).0.replace(self.catalogue.applied(), self.catalogue.digest(), rows).unwrap();
        assert_eq!(fake::rows(&backend, "R", "S"), fake::rows(&self.backend, "R", "S"));
    }
}

pub(super) fn patch_of(content: &[u8]) -> Bytes {
    patch::encode([(&5, &Bytes::copy_from_slice(content))])
}

pub(super) fn mount(kind: Mount) -> Kind {
    Kind::Mount(v1::MountChange { kind: Some(kind) })
}

fn begin(id: u64) -> Kind {
    mount(Mount::Begin(v1::MountSession { id, folder: "try/".into(), ..Default::default() }))
}

pub(super) fn reason(applied: Applied) -> MountRefusal {
    match applied {
        Applied::MountRefused(refused) => refused.reason(),
        other => panic!("{other:?}"),
    }
}

/// Whatever retains and releases the records that share references, exactly the named chunks are referenced. So they are after a restore.
#[test]
fn references_are_exact() {
    let mut shared = 0;
    for seed in 0..12 {
        let (mut store, mut random) = (Store::mounted(), SmallRng::seed_from_u64(seed));
        for step in 0..200 {
            let [name, other] =
                [(); 2].map(|()| format!("try/{}/{}", random.random_range(0..2), random.random_range(0..2)));
            let (content, record) = (random.random_range(0..4), store.record(&name));
            let kind = match random.random_range(0..22) {
                0..2 => Kind::Commit(store.commit(&name, RevisionKind::New, content)),
                2 => Kind::Commit(store.commit(&name, RevisionKind::Merge, content)),
                3 => store.patch(&name, &[]),
                4..6 => Kind::CopyFile(v1::CopyFile {
                    from: name,
                    to: other,
                    remove: random.random(),
                    ..Default::default()
                }),
                6 => mount(Mount::MoveFolder(v1::MoveFolder {
                    from: name[..6].into(),
                    to: other[..6].into(),
                    ..Default::default()
                })),
                7 => remove(&name),
                12 => Kind::Put(put(&name, &patch_of(&[content]))),
                8 => history(purge(&name)),
                9 => history(snapshot(&format!("s{step}"), &name[..6])),
                10 => history(Change::SetBucket(v1::SetBucket {
                    keep_ms: Some(u64::from(content) * 2000),
                    versioning: (seed % 3 == 0).then(|| random.random_range(1..3)),
                    ..bucket()
                })),
                11 => history(Change::RemoveVersion(v1::RemoveVersion {
                    name,
                    version_id: record.version_id().into(),
                    ..Default::default()
                })),
                _ => store.patch(&name, &patch_of(&[content])),
            };
            store.apply(MEMBER, kind);
            store.now_ms += 200;
            store.trim();
            if step % 10 == 0 {
                store.check_references();
            }
            if step == 150 {
                shared += fake::rows(&store.backend, "gs", "gt").len();
                let mut rows = Vec::new();
                let saved = store
                    .catalogue
                    .export(|row| {
                        rows.push(Ok::<_, BackendError>(row));
                        Ok::<_, BackendError>(())
                    })
                    .unwrap();
                let moment = v1::Moment { index: saved.at.index, unix_ms: store.now_ms, snapshot: 0 };
                store.catalogue.import(moment, saved.at, rows.into_iter()).unwrap();
            }
        }
    }
    assert!(shared > 12, "{shared}");
}

/// A patch is a new S3 version without the old checksums. A change of mode or a merge is the same one, unless that is locked.
#[test]
fn s3_versions() {
    let mut store = Store::mounted();
    store.change(Change::SetBucket(v1::SetBucket {
        versioning: Some(v1::Versioning::Enabled.into()),
        locking: Some(Default::default()),
        ..bucket()
    }));
    let object = |etag: &str, names: &[&str]| {
        let headers =
            names.iter().map(|name| v1::Property { name: (*name).into(), value: "x".into() }).collect();
        Bytes::from(v1::Object { etag: etag.into(), headers, ..Default::default() }.encode_to_vec())
    };
    let given = object("e", &["content-type", "x-amz-checksum-crc32", "parts"]);
    store.apply(
        MEMBER,
        Kind::Commit(v1::Commit { object: given, ..store.commit("try/a", RevisionKind::New, 1) }),
    );
    let stays = |store: &mut Store, kind: fn(&Store) -> Kind| {
        let seen = |record: v1::FileRecord| (record.version_id(), record.modified_ms, record.object);
        let before = seen(store.record("try/a"));
        store.now_ms += 1000;
        assert!(store.apply(MEMBER, kind(store)).has_changed_file());
        before == seen(store.record("try/a"))
    };
    let patch = |store: &Store| store.patch("try/a", &patch_of(b"x"));
    let merge = |store: &Store| Kind::Commit(store.commit("try/a", RevisionKind::Merge, 2));
    assert!(stays(&mut store, |store| store.patch("try/a", &[])));
    assert!(!stays(&mut store, patch) && stays(&mut store, merge) && !stays(&mut store, patch));
    assert_eq!(store.record("try/a").object, object("", &["content-type"]));
    store.change(Change::Amend(v1::Amend {
        name: "try/a".into(),
        change: Some(v1::amend::Change::LegalHold(true)),
        ..Default::default()
    }));
    assert!(!stays(&mut store, merge));
    assert_eq!(store.versions(HistorySelection::S3Versions, None).len(), 4);
    assert_eq!(store.apply(MEMBER, store.patch("try/a", b"no patch")), Applied::Invalid);
}

/// Operations that arrive late or twice neither free a lease nor undo a refusal.
#[test]
fn late_operations() {
    let mut store = Store::mounted();
    let lease = || v1::MountLease { name: "try/".into(), inode: 0 };
    let write = || Kind::Put(put("try/a", b"a"));
    assert_eq!(store.send(MEMBER, 1, 2, mount(Mount::Acquire(lease()))), Applied::Configured);
    store.send(MEMBER, 1, 1, mount(Mount::Release(lease())));
    assert_eq!(reason(store.send(MEMBER, 2, 3, mount(Mount::Acquire(lease())))), MountRefusal::Leased);
    assert_eq!(reason(store.send(MEMBER, 0, 4, write())), MountRefusal::Leased);
    let written = store.send(MEMBER, 1, 5, write());
    store.apply(MEMBER, mount(Mount::End(1)));
    assert_eq!(reason(store.send(MEMBER, 0, 4, write())), MountRefusal::Leased);
    assert_eq!(store.send(MEMBER, 1, 5, write()), written);
    assert_eq!(reason(store.send(MEMBER, 1, 6, write())), MountRefusal::Ended);
}

/// A key can neither use nor end the session of another. Its own ends with it, and leaves nothing.
#[test]
fn sessions_belong_to_keys() {
    let mut store = Store::mounted();
    let (reader, key) =
        (store.add_key("reader", "try/", Rights::READ), store.add_key("app", "try/", Rights::WRITE));
    let before = fake::rows(&store.backend, "gl", "h");
    assert_eq!(
        [store.apply(reader, begin(3)), store.apply(key, mount(Mount::End(1)))],
        [Applied::Denied, Applied::Denied]
    );
    assert_eq!(reason(store.send(key, 1, 1, Kind::Put(put("try/a", b"a")))), MountRefusal::Ended);
    store.apply(key, begin(3));
    let temporary = internal::temporary("try/a", 3, 0);
    assert!(store.send(key, 3, 2, Kind::Put(put(&temporary, b"a"))).has_changed_file());
    assert_eq!(store.apply(MEMBER, remove(&temporary)), Applied::Invalid);
    assert_eq!(
        store.send(key, 3, 3, mount(Mount::Acquire(v1::MountLease { name: "try/a".into(), inode: 2 }))),
        Applied::Configured
    );
    store.apply(MEMBER, Kind::EndKey(v1::EndKey { name: "app".into(), number: 0 }));
    assert_eq!(
        (fake::rows(&store.backend, "gl", "h"), fake::rows(&store.backend, "R", "S")),
        (before, Vec::new())
    );
}

#[test]
fn one_key_cannot_take_all_sessions() {
    let mut store = Store::mounted();
    let [greedy, other] = ["greedy", "other"].map(|name| store.add_key(name, "try/", Rights::WRITE));
    assert_eq!((3..2000).filter(|id| store.apply(greedy, begin(*id)) == Applied::Configured).count(), 256);
    assert_eq!(store.apply(other, begin(2000)), Applied::Configured);
}

fn begin_smb(id: u64, smb_node: u64) -> Kind {
    mount(Mount::Begin(v1::MountSession { id, smb_node, ..Default::default() }))
}

fn begin_within(id: u64, within: u64) -> Kind {
    mount(Mount::Begin(v1::MountSession { id, within, ..Default::default() }))
}

/// The next SMB session ends the former one and all within it, with their leases and temporary files, and no other session.
#[test]
fn one_samba() {
    let mut store = saves::Mounted::at_level(4).store;
    let reader = store.add_key("reader", "try/", Rights::READ);
    let anna = store.add_key("anna", "try/", Rights::READ | Rights::WRITE);
    let write = || Kind::Put(put("try/a", b"a"));
    let lock = || mount(Mount::Acquire(v1::MountLease { name: "try/a".into(), inode: 2 }));
    let sessions = |store: &Store| store.catalogue.mounts().all().map(|it| it.id).collect::<Vec<_>>();
    assert_eq!(store.apply(anna, begin_smb(10, 1)), Applied::Denied);
    assert_eq!(reason(store.apply(anna, begin_within(11, 1))), MountRefusal::Ended);
    store.apply(MEMBER, begin_smb(10, 1));
    store.apply(anna, begin_within(11, 10));
    store.apply(reader, begin_within(12, 10));
    assert_eq!(sessions(&store), [1, 2, 10, 11, 12]);
    assert_eq!(store.send(reader, 12, 101, write()), Applied::Denied);
    assert!(store.send(anna, 11, 102, write()).has_changed_file());
    let temporary = internal::temporary("try/a", 11, 0);
    assert!(store.send(anna, 11, 103, Kind::Put(put(&temporary, b"a"))).has_changed_file());
    assert_eq!(store.send(anna, 11, 104, lock()), Applied::Configured);

    assert_eq!(store.apply(MEMBER, begin_smb(20, 2)), Applied::Configured);
    assert_eq!(sessions(&store), [1, 2, 20]);
    assert_eq!(
        (store.catalogue.file_leases().unwrap(), store.catalogue.file(&temporary).unwrap()),
        (vec![], None)
    );
    assert_eq!(reason(store.send(anna, 11, 105, write())), MountRefusal::Ended);
    assert_eq!(reason(store.apply(anna, begin_within(13, 10))), MountRefusal::Ended);
    store.apply(anna, begin_within(21, 20));
    assert_eq!(store.send(anna, 21, 106, lock()), Applied::Configured);
    store.apply(MEMBER, mount(Mount::End(20)));
    assert_eq!(sessions(&store), [1, 2]);
}

#[test]
fn samba_begins_when_sessions_are_used_up() {
    let mut store = saves::Mounted::at_level(4).store;
    store.apply(MEMBER, begin_smb(3, 1));
    let begun = (4..2000).take_while(|id| store.apply(MEMBER, begin(*id)) == Applied::Configured).count();
    assert_eq!(begun, 1021);
    store.apply(MEMBER, mount(Mount::End(3)));
    assert_eq!(store.apply(MEMBER, begin(2000)), Applied::Configured);
    assert_eq!(store.apply(MEMBER, begin_smb(2001, 2)), Applied::Configured);
}

/// Of two changes of the shares that have read the same list, the second is refused.
#[test]
fn shares_change_conditionally() {
    let mut store = saves::Mounted::at_level(4).store;
    let mut change = |from: &str, to: &str| {
        let set = v1::SetSetting {
            key: "shares".into(),
            value: 0,
            text: to.into(),
            if_text: Some(from.into()),
            resets: false,
        };
        store.apply(MEMBER, Kind::SetSetting(set))
    };
    assert_eq!(change("", "a=try/"), Applied::Configured);
    assert_eq!(change("", "b=try/"), Applied::Condition { found: None });
    assert_eq!(change("a=try/", "a=try/,b=try/"), Applied::Configured);
}
