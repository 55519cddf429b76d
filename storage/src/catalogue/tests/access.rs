//! Tests of the keys and secrets of members and clients, and of what is noted and announced when they change.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::object;
use gossamer_records::rights::{GRANTS, Rights};
use gossamer_records::v1::{self, command::Kind};
use prost::Message;

use super::fake;
use super::keys::{Store, add, grant};
use super::random::{at, entry, own, put};
use crate::catalogue::rows::client_key;
use crate::catalogue::{Applied, Entry, Payload};
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;

/// The shortest secret that may belong to an id.
const SECRET: &str = "0123456789abcdef";

/// Returns a valid key, which may read a folder.
fn key(name: &str) -> v1::AddKey {
    let Kind::AddKey(key) = add(name, &[("trips/", Rights::READ)]) else { unreachable!() };
    key
}

/// A task that waits on `access_changes` is woken when the key of a machine, a setting or the level changes, and by nothing else.
#[test]
fn who_is_woken() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, _) = fake::catalogue(&backend);
    let mut changes = catalogue.access_changes();
    let (storage_id, machine_key) = (vec![7; 16].into(), vec![8; 32].into());
    let admit = v1::Admit { storage_id, machine_key, ..v1::Admit::default() };
    let set =
        v1::SetSetting { key: "voters".into(), value: 3, text: String::new(), if_text: None, resets: false };
    let raise = v1::Raise { level: 2, members: vec![2], founding: false };
    for (next, wakes) in [
        (entry(2, vec![own(Kind::Admit(admit))]), true),
        (entry(3, vec![own(Kind::SetSetting(set))]), true),
        (entry(4, vec![own(Kind::Put(put("files/a", b"a")))]), false),
        (Entry { at: at(5), payload: Payload::Raise(raise) }, true),
        (Entry { at: at(6), payload: Payload::Blank }, false),
    ] {
        let index = next.at.index;
        catalogue.apply(vec![next]).unwrap();
        assert_eq!(changes.has_changed().unwrap(), wakes, "entry {index}");
        changes.mark_unchanged();
    }
}

/// A short secret needs a salt, which is not noted.
#[test]
fn short_secrets() {
    let mut store = Store::new();
    let raise = v1::Raise { level: 3, members: Vec::new(), founding: false };
    store.catalogue.apply(vec![Entry { at: at(3), payload: Payload::Raise(raise) }]).unwrap();
    for (secret, salt_bytes, applied) in [
        ("password", 0, Applied::Invalid),
        ("password", 15, Applied::Invalid),
        ("1234567", 16, Applied::Invalid),
        ("password", 16, Applied::Configured),
    ] {
        let salt = vec![7; salt_bytes].into();
        let login = v1::AddKey { id: "app".into(), secret: secret.into(), salt, ..key("root") };
        assert_eq!(store.apply(0, Kind::AddKey(login)), applied, "{secret} {salt_bytes}");
    }
    let noted = store.catalogue.noted_changes().unwrap().remove(0).command.unwrap().kind;
    assert!(matches!(noted, Some(Kind::AddKey(key)) if key.salt.is_empty() && key.secret.is_empty()));
}

/// Noted changes say what was done. They have no secrets, and no fields of the command that had no effect.
#[test]
fn what_is_noted() {
    let mut store = Store::new();
    let (storage_id, machine_key) = (vec![7; 16].into(), vec![8; 32].into());
    let admit = v1::Admit { storage_id, capacity: 5, machine_key, ..Default::default() };
    assert_eq!(store.apply(0, Kind::Admit(admit)), Applied::Admitted { node: store.next });
    let node = store.next;
    let set = v1::SetSetting {
        key: "voters".into(),
        value: 3,
        text: "in vain".into(),
        if_text: None,
        resets: false,
    };
    assert_eq!(store.apply(0, Kind::SetSetting(set.clone())), Applied::Configured);
    let login = v1::AddKey { id: "anna-1".into(), secret: SECRET.into(), ..key("anna") };
    assert_eq!(store.apply(0, Kind::AddKey(login.clone())), Applied::Configured);

    let noted = store.catalogue.noted_changes().unwrap().into_iter();
    let noted: Vec<_> = noted.map(|change| (change.node, change.command.unwrap().kind.unwrap())).collect();
    let (public_key, greeting, secret) = (Bytes::new(), Bytes::new(), String::new());
    let expected = [
        (0, Kind::AddKey(v1::AddKey { public_key, greeting, secret, ..login })),
        (0, Kind::SetSetting(v1::SetSetting { text: String::new(), ..set })),
        (node, Kind::Admit(v1::Admit { capacity: 5, ..v1::Admit::default() })),
    ];
    assert_eq!(noted, expected);
}

/// Programs that do not know Gossamer's keys, such as S3 clients, authenticate by an id and a secret. A key has both or neither, and no
/// two have the same id.
#[test]
fn logins() {
    let mut store = Store::new();
    store.add("anna", &[("trips/", Rights::READ)]);
    for (name, id, secret, expected) in [
        ("ben", "ben-1", SECRET, Applied::Configured),
        ("cora", "ben-1", SECRET, Applied::Invalid),
        ("cora", "cora-1", "", Applied::Invalid),
        ("cora", "", SECRET, Applied::Invalid),
        ("cora", "cora-1", "short", Applied::Invalid),
        ("cora", "cora-1", SECRET, Applied::Configured),
    ] {
        let login = v1::AddKey { id: id.into(), secret: secret.into(), ..key(name) };
        assert_eq!(store.apply(0, Kind::AddKey(login)), expected, "{name}, {id:?}, {secret:?}");
    }
    let access = store.catalogue.access().unwrap();
    let named = ["ben-1", "cora-1", "dan-1", ""].map(|id| access.clients.with_id(id));
    let names = named.map(|key| key.map_or("nobody", |key| key.record.name.as_str()));
    assert_eq!(names, ["ben", "cora", "nobody", "nobody"]);
}

/// A key needs a valid name, both of its secrets, and rights in valid scopes. Its number is the index of the entry, so an entry adds only
/// one key.
#[test]
fn what_a_key_needs() {
    let mut store = Store::new();
    let in_scope = |scope: &str| {
        vec![v1::Grant { scope: scope.into(), rights: Rights::READ.number().into(), ..Default::default() }]
    };
    let good = key("anna");
    for bad in [
        v1::AddKey { name: "Anna".into(), ..good.clone() },
        v1::AddKey { public_key: vec![1; 31].into(), ..good.clone() },
        v1::AddKey { greeting: vec![1; 15].into(), ..good.clone() },
        v1::AddKey { grants: Vec::new(), ..good.clone() },
        v1::AddKey { grants: in_scope("trips"), ..good.clone() },
    ] {
        assert_eq!(store.apply(0, Kind::AddKey(bad.clone())), Applied::Invalid, "{bad:?}");
    }
    let other = v1::AddKey { grants: in_scope("$topics/home/#"), ..key("ben") };
    let both = [good, other].map(|key| own(Kind::AddKey(key)));
    let results = store.catalogue.apply(vec![entry(store.next + 1, both.to_vec())]).unwrap();
    assert_eq!(results, [[Applied::Configured, Applied::SealAgain]]);
    let results = store.catalogue.apply(vec![entry(store.next + 2, both.into())]).unwrap();
    assert_eq!(results, [[Applied::Invalid, Applied::Configured]]);
}

/// All keys together have rights in a limited number of scopes, however they get them. Revoked grants no longer count.
#[test]
fn grants_are_bounded() {
    let store = Store::new();
    // Two grants fewer than the limit. They are written as rows, because it would take long to grant them one after the other.
    let rows = (2..GRANTS).map(|number| {
        let key = client_key::grant_key(100 + number as u64 % 64, &format!("trips/{number}"));
        (key, Some(client_key::grant(Rights::READ, None)))
    });
    store.backend.write(rows.collect()).unwrap();
    let mut store = Store { catalogue: fake::catalogue(&store.backend).0, ..store };
    let one = [("trips/", Rights::READ)];
    for (kind, expected) in [
        (add("anna", &one), Applied::Configured),
        (add("ben", &one), Applied::Configured),
        (add("cora", &one), Applied::Invalid),
        (grant("ben", &[("photos/", Rights::READ)], &[]), Applied::Invalid),
        (grant("ben", &[], &["trips/"]), Applied::Configured),
        (grant("ben", &[("photos/", Rights::READ)], &[]), Applied::Configured),
        // At the limit, a key can still get more rights in a scope that it has, or exchange a scope for another.
        (grant("ben", &[("photos/", Rights::WRITE)], &[]), Applied::Configured),
        (grant("ben", &one, &["photos/"]), Applied::Configured),
        (grant("ben", &[("photos/", Rights::READ), one[0]], &["trips/"]), Applied::Invalid),
    ] {
        assert_eq!(store.apply(0, kind.clone()), expected, "{kind:?}");
    }
}

/// A leak ends what only the token has vouched for: queue servers, and keys that have taken the place of a member's original one. A server
/// that has proven the leaked secret cannot be recorded afterwards.
#[test]
fn after_a_leak() {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let (catalogue, _) = fake::catalogue(&backend);
    let raise = v1::Raise { level: 3, ..Default::default() };
    catalogue.apply(vec![Entry { at: at(1), payload: Payload::Raise(raise) }]).unwrap();
    let (secret, key) = (|byte: u8| Bytes::from(vec![byte; 16]), |byte: u8| Bytes::from(vec![byte; 32]));
    let admit = |node, shown| {
        Kind::Admit(v1::Admit { storage_id: secret(node), machine_key: key(shown), ..Default::default() })
    };
    let server = |shown, proven| {
        let server = Some(v1::QueueServer { machine_key: key(shown), addr: "a:1".into() });
        Kind::AddQueueServer(v1::AddQueueServer { server, proven: secret(proven) })
    };
    let change = |to: u8, leaked| {
        Kind::ChangeToken(v1::ChangeToken {
            secret: secret(to),
            replaces: secret(to - 1),
            leaked,
            dropped: Vec::new(),
        })
    };
    let steps: [(Kind, &[u8], &[u8]); 11] = [
        (admit(1, 10), &[10], &[]),
        (server(20, 1), &[10], &[20]),
        (admit(2, 20), &[10, 20], &[]),
        (server(30, 1), &[10, 20], &[30]),
        (admit(1, 11), &[11, 20], &[30]),
        (admit(2, 21), &[11, 21], &[30]),
        (admit(2, 20), &[11, 20], &[30]),
        (change(2, false), &[11, 20], &[30]),
        (change(3, true), &[20], &[]),
        (server(30, 2), &[20], &[]),
        (server(30, 3), &[20], &[30]),
    ];
    for (index, (command, machines, servers)) in (2..).zip(steps) {
        catalogue.apply(vec![entry(index, vec![own(command)])]).unwrap();
        let access = catalogue.access().unwrap();
        assert!(access.machines().iter().map(|key| &key[0]).eq(machines), "entry {index}");
        assert!(
            access.queue_servers().iter().map(|server| &server.machine_key[0]).eq(servers),
            "entry {index}"
        );
        assert_eq!(*access, crate::catalogue::access::Access::read(&*backend).unwrap());
    }
}

/// Pages of any length find each public object once.
#[test]
fn public_objects_in_pages() {
    let (catalogue, _) = fake::catalogue(&(Arc::new(Memory::default()) as Arc<dyn Backend>));
    let headers = vec![v1::Property { name: object::ACL.into(), value: object::PUBLIC.into() }];
    let public = Bytes::from(v1::Object { headers, ..Default::default() }.encode_to_vec());
    let name = |number: usize| format!("files/{number:03}");
    let file = |number: usize| {
        let object = if number.is_multiple_of(3) { public.clone() } else { Bytes::new() };
        own(Kind::Put(v1::PutSmall { object, ..put(&name(number), b"") }))
    };
    catalogue.apply(vec![entry(2, (0..900).map(file).collect())]).unwrap();
    for limit in [2, 900, 10_000] {
        let (mut names, mut next) = (Vec::new(), Some(String::new()));
        while let Some(after) = next {
            let page = catalogue.published("", &after, limit).unwrap();
            names.extend(page.0.into_iter().map(|found| found.name));
            next = page.1;
        }
        assert!(names.into_iter().eq((0..900).step_by(3).map(name)), "{limit}");
    }
}
