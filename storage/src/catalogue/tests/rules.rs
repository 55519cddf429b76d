//! Single rules that random commands would rarely exercise.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::TREE_CHILDREN;
use gossamer_records::name::internal;
use gossamer_records::object;
use gossamer_records::setting::{Setting, TextSetting};
use gossamer_records::v1::{self, command::Kind};
use prost::Message;

use super::keys::Store;
use super::random::{entry, own, put};
use super::{fake, fake::rows};
use crate::catalogue::Applied;
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;

fn fresh() -> (Arc<dyn Backend>, crate::catalogue::Catalogue, Arc<fake::FakeChunks>) {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, chunks) = fake::catalogue(&backend);
    (backend, catalogue, chunks)
}

/// On a full disk a record is still applied. Its chunk is not stored, and counts as missing.
#[test]
fn full_disk_applies() {
    let (backend, catalogue, chunks) = fresh();
    chunks.full.store(true, Ordering::Relaxed);
    let results = catalogue.apply(vec![entry(2, vec![own(Kind::Put(put("files/a", b"a")))])]).unwrap();
    assert!(matches!(results[0][0], Applied::Written { version: 2, .. }));
    assert!(chunks.held.lock().is_empty());
    assert_eq!(rows(&backend, "R", "S").len(), 1);
    let (named, unknown) = (Hash::of(b"a"), Hash::of(b"b"));
    assert_eq!(catalogue.files_of(&[unknown, named]).unwrap(), [(named, "files/a".to_owned())].into());
}

/// Commands that can never succeed are refused and leave no row: bytes that do not match their hash, chunk lists that
/// do not fit the size, numbers that skip, sessions that are too short.
#[test]
fn nonsense_is_refused() {
    let (_, catalogue, chunks) = fresh();
    let commit = |size, chunks: usize, depth| {
        let (name, chunks) = ("files/c".to_owned(), vec![1; 32 * chunks].into());
        Kind::Commit(v1::Commit {
            name,
            size,
            blake3: vec![2; 32].into(),
            chunks,
            depth,
            ..Default::default()
        })
    };
    let whole = |name: &str, hash_bytes| {
        let (name, chunks) = (name.to_owned(), vec![1; 32].into());
        Kind::Commit(v1::Commit {
            name,
            size: 1,
            blake3: vec![2; hash_bytes].into(),
            chunks,
            ..Default::default()
        })
    };
    let kinds = vec![
        Kind::Put(v1::PutSmall { blake3: Bytes::from(vec![0; 32]), ..put("files/a", b"a") }),
        Kind::Put(put("files/a", &vec![0; (64 << 10) + 1])),
        Kind::Remove(v1::Remove { name: "files".into(), condition: None, ..Default::default() }),
        commit(1 << 20, 2, 0),
        commit((1 << 20) + 1, 1, 0),
        commit(1025 << 20, 1025, 0),
        commit(1025 << 20, 1, 2),
        whole("files", 32),
        whole("files/c/", 32),
        whole("files/c", 31),
        Kind::Admit(v1::Admit { storage_id: Bytes::from_static(b"short"), ..Default::default() }),
        Kind::Collect(v1::Collect { number: 2 }),
        Kind::SetSetting(v1::SetSetting { key: "voters".into(), value: 4, ..Default::default() }),
        Kind::SetSetting(v1::SetSetting { key: "colour".into(), value: 3, ..Default::default() }),
        Kind::SetSetting(v1::SetSetting {
            key: "registry-key".into(),
            text: "short".into(),
            value: 0,
            if_text: None,
            resets: false,
        }),
        // There is no such setting before level 2.
        Kind::SetSetting(v1::SetSetting {
            key: "chunks".into(),
            text: "plain".into(),
            value: 0,
            if_text: None,
            resets: false,
        }),
        Kind::Expire(v1::Expire { generation: 2 }),
    ];
    for (index, kind) in (2..).zip(kinds) {
        assert_eq!(catalogue.apply(vec![entry(index, vec![own(kind)])]).unwrap(), [[Applied::Invalid]]);
    }
    let session = vec![1; 15].into();
    let operation = Some(v1::Operation { session, ..super::random::operation(1, 1, 0) });
    let kind =
        Some(Kind::Remove(v1::Remove { name: "files/a".into(), condition: None, ..Default::default() }));
    let command = v1::Command { operation, kind };
    assert_eq!(catalogue.apply(vec![entry(99, vec![command])]).unwrap(), [[Applied::Invalid]]);
    assert_eq!(catalogue.digest(), [0; 32]);
    assert!(chunks.held.lock().is_empty());
}

/// The founder's id is never given to another node, one entry assigns one id, and a repeated request returns the same id.
#[test]
fn ids_are_given_once() {
    let (_, catalogue, _) = fresh();
    let admit =
        |id: u8| own(Kind::Admit(v1::Admit { storage_id: vec![id; 16].into(), ..Default::default() }));
    let entries = vec![
        entry(1, vec![admit(7)]),
        entry(2, vec![admit(7), admit(8)]),
        entry(3, vec![admit(8), admit(7)]),
    ];
    let results = catalogue.apply(entries).unwrap();
    let node = |node| Applied::Admitted { node };
    assert_eq!(
        results,
        [vec![Applied::SealAgain], vec![node(2), Applied::SealAgain], vec![node(3), node(2)]]
    );
}

/// The number of children that a node reports is valid until it reports another one. Removed nodes are not in the tree.
#[test]
fn children_that_nodes_take() {
    let (_, catalogue, _) = fresh();
    let admit = |id: u8, capacity| {
        own(Kind::Admit(v1::Admit { storage_id: vec![id; 16].into(), capacity, ..Default::default() }))
    };
    let retire = own(Kind::Retire(v1::Retire { node: 4, ..Default::default() }));
    let voters = v1::Membership { nodes: vec![2, 3], ..Default::default() };
    let voters = crate::catalogue::Payload::Membership(voters);
    let entries = vec![
        entry(2, vec![admit(7, 8)]),
        entry(3, vec![admit(8, 0), admit(7, 0)]),
        entry(4, vec![admit(9, 2)]),
        crate::catalogue::Entry { at: super::random::at(5), payload: voters },
        entry(6, vec![admit(8, 1), retire]),
    ];
    catalogue.apply(entries).unwrap();
    let members = catalogue.tree_members().unwrap();
    let members: Vec<(u64, u32)> = members.into_iter().map(|member| (member.id, member.capacity)).collect();
    assert_eq!(members, [(2, 8), (3, 1)]);
    assert_eq!([3, 4].map(|node| catalogue.has_removed(node)), [false, true]);
    assert_eq!(catalogue.capacity(99).unwrap(), TREE_CHILDREN);
}

/// The founder gets its special id, and a repeated request returns the same one. Another node that claims to be the founder is refused.
#[test]
fn founder() {
    let (_, catalogue, _) = fresh();
    let admit = |id: u8, founder| {
        own(Kind::Admit(v1::Admit { storage_id: vec![id; 16].into(), founder, ..Default::default() }))
    };
    let entries =
        vec![entry(4, vec![admit(7, true)]), entry(5, vec![admit(8, true), admit(7, true), admit(8, false)])];
    let node = |node| Applied::Admitted { node };
    assert_eq!(catalogue.apply(entries).unwrap(), [vec![node(1)], vec![Applied::Invalid, node(1), node(5)]]);
    assert_eq!(catalogue.members().unwrap()[0], (1, vec![7; 16].into()));
}

/// A removed node is not admitted again, the last member cannot be removed, and permission to have fewer voters is not withdrawn. Settings
/// and removals survive a restart.
#[test]
fn retired_for_ever() {
    let (backend, catalogue, _) = fresh();
    let admit =
        |id: u8| own(Kind::Admit(v1::Admit { storage_id: vec![id; 16].into(), ..Default::default() }));
    let retire =
        |node, fewer_voters| own(Kind::Retire(v1::Retire { node, fewer_voters, ..Default::default() }));
    let set = own(Kind::SetSetting(v1::SetSetting { key: "voters".into(), value: 3, ..Default::default() }));
    let (key, text) = ("registry".to_owned(), "redis://here".to_owned());
    let text = own(Kind::SetSetting(v1::SetSetting { key, text, value: 0, if_text: None, resets: false }));
    let membership = v1::Membership { nodes: vec![2, 3], ..Default::default() };
    let members = crate::catalogue::Payload::Membership(membership);
    let entries = vec![
        entry(2, vec![admit(7)]),
        entry(3, vec![admit(8), retire(4, true)]),
        crate::catalogue::Entry { at: super::random::at(4), payload: members },
        entry(5, vec![retire(3, true), retire(3, false), retire(2, true), admit(8), set, text]),
    ];
    let results = catalogue.apply(entries).unwrap();
    let gone = Applied::Retired { node: 3 };
    assert_eq!(results[1][1], Applied::NotFound);
    let set = Applied::Configured;
    assert_eq!(results[3], [gone.clone(), gone.clone(), Applied::LastNode, gone, set.clone(), set]);
    drop(catalogue);
    let (catalogue, _) = fake::catalogue(&backend);
    assert_eq!(catalogue.retired().unwrap(), [(3, true)].into());
    assert_eq!((catalogue.setting(Setting::Voters), catalogue.set_to(Setting::ReplaceAfter)), (3, None));
    assert_eq!(catalogue.text(TextSetting::Registry), "redis://here");
}

/// A file that came from a stream has no attributes. A copy of it gets the time when the file was stored, and further copies keep that.
#[test]
fn time_of_a_copy() {
    let (_, catalogue, _) = fresh();
    let object = v1::Object { etag: "5d41".into(), ..v1::Object::default() };
    let object = prost::Message::encode_to_vec(&object).into();
    let stored = own(Kind::Put(v1::PutSmall { object, ..put("files/a", b"a") }));
    let batch = v1::Batch { commands: vec![stored], now_ms: 1_700_000_123_456, ..Default::default() };
    let copy = |index, from: &str, to: &str| {
        let copy = v1::CopyFile {
            from: from.into(),
            to: to.into(),
            condition: None,
            remove: false,
            ..Default::default()
        };
        entry(index, vec![own(Kind::CopyFile(copy))])
    };
    let payload = crate::catalogue::Payload::Batch(batch);
    let first = crate::catalogue::Entry { at: super::random::at(2), payload };
    let copies = [copy(3, "files/a", "files/b"), copy(4, "files/b", "files/c")];
    catalogue.apply(std::iter::once(first).chain(copies).collect()).unwrap();
    let (listed, _) = catalogue.list("files/", "", 9).unwrap();
    let time = v1::Attributes { modified_s: 1_700_000_123, modified_ns: 456_000_000, executable: false };
    let attributes: Vec<_> = listed.iter().map(|file| file.attributes).collect();
    assert_eq!(attributes, [None, Some(time), Some(time)]);
    assert_eq!(listed[0].etag, "5d41");
}

/// The pages of a listing have no gaps or overlaps. A prefix ends where the next character begins.
#[test]
fn pages_of_a_listing() {
    let (_, catalogue, _) = fresh();
    let names = ["aaa/a", "aaa/a/b", "aaa/ab", "aaa/b", "aaa/\u{10ffff}", "aaa/\u{10ffff}z", "bbb/a"];
    let puts = names.iter().map(|name| own(Kind::Put(put(name, b""))));
    catalogue.apply(vec![entry(2, puts.collect())]).unwrap();
    let page = |prefix: &str, after: &str, limit| {
        let (files, more) = catalogue.list(prefix, after, limit).unwrap();
        (files.into_iter().map(|file| file.name).collect::<Vec<_>>().join(" "), more)
    };
    assert_eq!(page("", "", 3), ("aaa/a aaa/a/b aaa/ab".into(), true));
    assert_eq!(page("", "aaa/ab", 9), ("aaa/b aaa/\u{10ffff} aaa/\u{10ffff}z bbb/a".into(), false));
    assert_eq!(page("aaa/a", "", 9), ("aaa/a aaa/a/b aaa/ab".into(), false));
    assert_eq!(page("aaa/\u{10ffff}", "", 2), ("aaa/\u{10ffff} aaa/\u{10ffff}z".into(), false));
    assert_eq!(page("aaa/", "bbb", 9), (String::new(), false));
    assert_eq!(page("", "", 0), (String::new(), true));
}

/// With a delimiter, names that are equal up to its first occurrence after the prefix form one group, and the next page continues after the
/// group. Internal names are not counted. They are listed only if they are asked for, and only for clients that may read the object to
/// which they belong.
#[test]
fn groups_and_internal_names() {
    let (_, catalogue, _) = fresh();
    let raise = crate::catalogue::Payload::Raise(v1::Raise { level: 2, ..Default::default() });
    catalogue.apply(vec![crate::catalogue::Entry { at: super::random::at(2), payload: raise }]).unwrap();
    let (upload, part) = (internal::upload("aaa/x", "0f"), internal::part("aaa/x", "0f", 1));
    let names = ["aaa/a", "aaa/b/1", "aaa/b/2", "aaa/c", "aaa/d/1", &upload, &part];
    let puts = names.iter().map(|name| own(Kind::Put(put(name, b""))));
    catalogue.apply(vec![entry(3, puts.collect())]).unwrap();
    assert_eq!(catalogue.file_count(), 5);
    let clients = Default::default();
    let page = |by, prefix: &str, after: &str, limit| {
        let (listed, more) = catalogue.list_grouped_for(&clients, by, (prefix, "/"), after, limit).unwrap();
        assert!(listed.iter().all(|file| file.is_group == file.name.ends_with('/')));
        (listed.into_iter().map(|file| file.name).collect::<Vec<_>>().join(" "), more)
    };
    assert_eq!(page(0, "aaa/", "", 2), ("aaa/a aaa/b/".into(), true));
    assert_eq!(page(0, "aaa/", "aaa/b/", 2), ("aaa/c aaa/d/".into(), false));
    assert_eq!(page(0, "", "", 9), ("aaa/".into(), false));
    assert_eq!(page(0, "\u{1}aaa/", "", 9), (format!("{upload} {part}"), false));
    assert_eq!(page(9, "\u{1}aaa/", "", 9), (String::new(), false));
}

/// An object keeps its own access control list if it is renamed within its bucket. A copy loses the list, and so does an object that moves
/// to another bucket.
#[test]
fn copies_are_closed() {
    let mut store = Store::new();
    let headers = vec![v1::Property { name: object::ACL.into(), value: object::PUBLIC.into() }];
    let open: Bytes = v1::Object { headers, ..v1::Object::default() }.encode_to_vec().into();
    store.apply(0, Kind::Put(v1::PutSmall { object: open.clone(), ..put("aaa/a", b"a") }));
    let steps =
        [("aaa/a", "aaa/b", true, true), ("aaa/b", "aaa/c", false, false), ("aaa/b", "bbb/b", true, false)];
    for (from, to, remove, is_open) in steps {
        let copy =
            v1::CopyFile { from: from.into(), to: to.into(), condition: None, remove, ..Default::default() };
        assert!(matches!(store.apply(0, Kind::CopyFile(copy)), Applied::Written { .. }));
        assert_eq!(store.catalogue.file(to).unwrap().unwrap().object == open, is_open, "{from} to {to}");
    }
}

/// A file keeps its time of storage if only the metadata from S3 clients changes. New content gets a new time, whatever its metadata says.
#[test]
fn time_of_the_content() {
    let mut store = Store::new();
    let mut put_again = |stored_ms, data: &[u8]| {
        let object = v1::Object { stored_ms, ..v1::Object::default() }.encode_to_vec().into();
        match store.apply(0, Kind::Put(v1::PutSmall { object, ..put("aaa/a", data) })) {
            Applied::Written { modified_ms, .. } => modified_ms,
            other => panic!("{other:?}"),
        }
    };
    let first = put_again(0, b"a");
    assert_eq!(put_again(first, b"a"), first);
    let second = put_again(first, b"b");
    assert!(second > first && put_again(first, b"b") > second);
}
