//! Keys of people and programs: the order of the log decides which rights apply to a command.

use std::sync::Arc;

use gossamer_records::name::internal;
use gossamer_records::rights::{EVERYTHING, GUESTS, GUESTS_NAME, Rights};
use gossamer_records::setting::TextSetting;
use gossamer_records::v1::{self, command::Kind};

use super::fake;
use super::random::{at, entry, operation, own, put};
use crate::catalogue::client_keys::Missing;
use crate::catalogue::{Applied, Catalogue, Entry, Payload};
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;

/// A catalogue at the level at which there are keys, and a counter for the indexes of its entries.
pub(super) struct Store {
    pub(super) backend: Arc<dyn Backend>,
    pub(super) catalogue: Catalogue,
    pub(super) next: u64,
}

impl Store {
    pub(super) fn new() -> Self {
        let backend: Arc<dyn Backend> = Arc::new(Memory::default());
        let (catalogue, _) = fake::catalogue(&backend);
        let raise = v1::Raise { level: 2, members: Vec::new(), founding: true };
        catalogue.apply(vec![Entry { at: at(2), payload: Payload::Raise(raise) }]).unwrap();
        Store { backend, catalogue, next: 3 }
    }

    /// Applies an entry with a single command. `by` is the requester.
    pub(super) fn apply(&mut self, by: u64, kind: Kind) -> Applied {
        self.next += 1;
        let operation = v1::Operation { by, ..operation(1, self.next, self.next) };
        let command = v1::Command { operation: Some(operation), kind: Some(kind) };
        self.catalogue.apply(vec![entry(self.next, vec![command])]).unwrap().remove(0).remove(0)
    }

    pub(super) fn raise(&mut self, level: u32) {
        self.next += 1;
        let raise = v1::Raise { level, members: Vec::new(), founding: false };
        self.catalogue.apply(vec![Entry { at: at(self.next), payload: Payload::Raise(raise) }]).unwrap();
    }

    /// Adds a key, and returns its number.
    pub(super) fn add(&mut self, name: &str, grants: &[(&str, Rights)]) -> u64 {
        assert_eq!(self.apply(0, add(name, grants)), Applied::Configured);
        self.next
    }

    pub(super) fn writes(&mut self, by: u64, name: &str) -> bool {
        match self.apply(by, Kind::Put(put(name, b"x"))) {
            Applied::Written { .. } => true,
            Applied::Denied => false,
            other => panic!("{other:?}"),
        }
    }
}

fn grants(grants: &[(&str, Rights)]) -> Vec<v1::Grant> {
    let one = |(scope, rights): &(&str, Rights)| v1::Grant {
        scope: (*scope).to_owned(),
        rights: rights.number().into(),
        ..Default::default()
    };
    grants.iter().map(one).collect()
}

/// Returns a command that adds a key. The public key is derived from the first letter of the name.
pub(super) fn add(name: &str, granted: &[(&str, Rights)]) -> Kind {
    let public_key = vec![name.as_bytes()[0]; 32].into();
    let greeting = vec![5; 16].into();
    let grants = grants(granted);
    let (name, until_ms) = (name.into(), 9);
    Kind::AddKey(v1::AddKey { name, public_key, greeting, grants, until_ms, ..Default::default() })
}

pub(super) fn grant(name: &str, granted: &[(&str, Rights)], revoked: &[&str]) -> Kind {
    let revoked = revoked.iter().map(|scope| (*scope).to_owned()).collect();
    Kind::GrantKey(v1::GrantKey { name: name.into(), grants: grants(granted), revoked })
}

pub(super) fn end(name: &str) -> Kind {
    Kind::EndKey(v1::EndKey { name: name.into(), number: 0 })
}

/// A key writes where it may, and its name is in the record. Copying needs rights on both sides. Once an entry has taken the right away or
/// ended the key, the same commands are refused. A refused command may be repeated when the right is granted again.
#[test]
fn writes_are_judged_in_the_order_of_the_log() {
    let mut store = Store::new();
    let anna = store.add("anna", &[("trips/", Rights::WRITE), ("photos/2024/", Rights::READ)]);
    assert!(store.writes(0, "photos/2024/a") && store.writes(anna, "trips/a"));
    assert!(!store.writes(anna, "photos/2024/a") && !store.writes(anna, "trips2/a"));
    let by = |name| store.catalogue.file(name).unwrap().unwrap().by;
    assert_eq!((by("trips/a"), by("photos/2024/a")), ("anna".to_owned(), String::new()));

    let copy = |from: &str, to: &str, remove| {
        Kind::CopyFile(v1::CopyFile {
            from: from.into(),
            to: to.into(),
            condition: None,
            remove,
            ..Default::default()
        })
    };
    assert!(matches!(store.apply(anna, copy("photos/2024/a", "trips/b", false)), Applied::Written { .. }));
    assert_eq!(store.apply(anna, copy("photos/2024/a", "trips/c", true)), Applied::Denied);
    assert_eq!(
        store.apply(anna, copy("trips/a", "trips/c", false)),
        Applied::Denied,
        "it may not read there"
    );
    assert_eq!(store.catalogue.file("trips/b").unwrap().unwrap().by, "anna");

    assert_eq!(store.apply(0, grant("anna", &[], &["trips/"])), Applied::Configured);
    let rights = |name| store.catalogue.access().unwrap().clients.rights(anna, name);
    assert_eq!((rights("trips/a"), rights("photos/2024/a")), (Rights::NONE, Rights::READ));
    let refused = v1::Command {
        operation: Some(v1::Operation { by: anna, ..operation(2, 1, store.next) }),
        kind: Some(Kind::Put(put("trips/d", b"x"))),
    };
    let again = |store: &mut Store| {
        store.next += 1;
        store.catalogue.apply(vec![entry(store.next, vec![refused.clone()])]).unwrap().remove(0).remove(0)
    };
    assert_eq!(again(&mut store), Applied::Denied);
    assert_eq!(store.apply(0, grant("anna", &[("trips/", Rights::WRITE)], &[])), Applied::Configured);
    let written = again(&mut store);
    assert!(matches!(written, Applied::Written { .. }));
    assert_eq!(store.apply(0, end("anna")), Applied::Configured);
    assert_eq!(again(&mut store), written, "what was done before the end stays done");
    assert!(!store.writes(anna, "trips/e"));
    assert_eq!(store.apply(0, end("anna")), Applied::NotFound);
}

/// A key that owns a scope can grant rights there, and nowhere else. Names and public keys are unique. A new key with the name of an ended
/// one gets none of its rights.
#[test]
fn owners_decide() {
    let mut store = Store::new();
    let ben = store.add("ben", &[("photos/", Rights::OWN), ("trips/", Rights::READ | Rights::WRITE)]);
    for (kind, expected) in [
        (add("cora", &[("photos/2024/", Rights::OWN)]), Applied::Configured),
        (add("dan", &[("photos/", Rights::READ), ("trips/", Rights::READ)]), Applied::Denied),
        (add("ben", &[("photos/", Rights::READ)]), Applied::Invalid),
        (grant("ben", &[("trips/", Rights::OWN)], &[]), Applied::Denied),
        (grant("cora", &[("photos/b", Rights::WRITE)], &[]), Applied::Configured),
        (grant("eve", &[("photos/b", Rights::WRITE)], &[]), Applied::NotFound),
        (grant("cora", &[("photos/b", Rights::NONE)], &[]), Applied::Invalid),
        (grant("cora", &[], &[]), Applied::Invalid),
        (grant(GUESTS_NAME, &[("photos/", Rights::READ)], &[]), Applied::Denied),
        (end("ben"), Applied::Denied),
        (end("cora"), Applied::Configured),
        (add("fay", &[("photos/a", Rights::READ)]), Applied::Configured),
        (grant("fay", &[], &["photos/"]), Applied::Configured),
        // This key has no rights in any folder, so no folder's owner may end it.
        (end("fay"), Applied::Denied),
        (Kind::SetSetting(v1::SetSetting::default()), Applied::Denied),
        (Kind::Mark(v1::MarkDigest {}), Applied::Denied),
    ] {
        assert_eq!(store.apply(ben, kind.clone()), expected, "{kind:?}");
    }
    let cora = store.add("cora", &[("trips/", Rights::READ)]);
    let access = store.catalogue.access().unwrap();
    assert_eq!(access.clients.rights(cora, "photos/2024/a"), Rights::NONE);
    let missing = access.clients.check(cora, Rights::WRITE, "trips/a");
    assert_eq!(missing, Err(Missing::Rights(Rights::WRITE, "trips/a".to_owned())));
    assert!(access.clients.check(0, Rights::OWN, EVERYTHING).is_ok());
    let missing = access.clients.check_prefix(cora, "photos/");
    assert_eq!(missing, Err(Missing::Rights(Rights::READ, "photos/".to_owned())));
    assert_eq!(access.clients.check_prefix(cora, &format!("{}photos/", internal::MARK)), missing);
    // The refusal must not reveal where the key has rights.
    let missing = access.clients.judge(ben, &end("cora"));
    assert_eq!(missing, Err(Missing::Rights(Rights::OWN, EVERYTHING.to_owned())));
    assert!(access.clients.owners("photos/2024/").eq(["ben"]));
    let Kind::AddKey(key) = add("cora", &[("trips/", Rights::READ)]) else { unreachable!() };
    let named = v1::AddKey { public_key: vec![1; 32].into(), ..key.clone() };
    assert_eq!(store.apply(0, Kind::AddKey(named)), Applied::Condition { found: Some(cora) });
    assert_eq!(store.apply(0, Kind::AddKey(v1::AddKey { name: "other".into(), ..key })), Applied::Invalid);
}

/// A key that may write in a bucket may upload there in parts, but not change the bucket's settings, by whatever command.
#[test]
fn settings_of_buckets() {
    let mut store = Store::new();
    let anna = store.add("anna", &[("trips/", Rights::WRITE)]);
    assert!(store.writes(anna, &internal::upload("trips/a", "0f")));
    let name = internal::settings("trips");
    assert!(!store.writes(anna, &name));
    let commit = Kind::Commit(v1::Commit { name: name.clone(), ..Default::default() });
    assert_eq!(store.apply(anna, commit), Applied::Denied);
    assert_eq!(
        store.apply(anna, Kind::Remove(v1::Remove { name, condition: None, ..Default::default() })),
        Applied::Denied
    );
}

/// Below level 5, guests may read and write everything until rights are first granted to them, and from then on only what was granted. They own nothing.
/// Their key cannot be ended, because that would restore the first state.
#[test]
fn guests() {
    let mut store = Store::new();
    assert!(store.writes(GUESTS, "trips/a"));
    assert_eq!(store.catalogue.file("trips/a").unwrap().unwrap().by, GUESTS_NAME);
    assert_eq!(store.apply(GUESTS, add("eve", &[("trips/", Rights::READ)])), Applied::Denied);
    assert_eq!(store.apply(0, grant(GUESTS_NAME, &[("trips/", Rights::OWN)], &[])), Applied::Invalid);
    assert_eq!(store.apply(0, grant(GUESTS_NAME, &[("trips/", Rights::WRITE)], &[])), Applied::Configured);
    assert!(store.writes(GUESTS, "trips/b") && !store.writes(GUESTS, "photos/a"));
    assert_eq!(store.apply(0, end(GUESTS_NAME)), Applied::Invalid);
    assert_eq!(store.apply(0, grant(GUESTS_NAME, &[], &[EVERYTHING])), Applied::Configured);
    assert!(!store.writes(GUESTS, "trips/c"));
}

/// Pages of any size show every name that a key may read, in order, and no other.
#[test]
fn listings() {
    let mut store = Store::new();
    let names = ["aaa/b", "aaa/b/c", "aaa/b/d/e", "aaa/b/d/f", "aaa/bc", "aaa/c", "bbb/b", "bbb/c/"];
    for name in names {
        let content: &[u8] = if name.ends_with('/') { b"" } else { b"x" };
        assert!(matches!(store.apply(0, Kind::Put(put(name, content))), Applied::Written { .. }));
    }
    let scopes = ["", "aaa/", "aaa/b", "aaa/b/", "aaa/b/d/", "aaa/b/d/f", "bbb/", "bbb/c/"];
    for chosen in 1..1u32 << scopes.len() {
        let chosen = |at: usize| (chosen >> at) & 1 == 1;
        let granted = scopes.iter().enumerate().filter(|(at, _)| chosen(*at));
        let granted: Vec<_> = granted.map(|(_, scope)| (*scope, Rights::READ)).collect();
        let key = store.add("anna", &granted);
        let access = store.catalogue.access().unwrap();
        for prefix in ["", "aaa/b", "aaa/b/", "bbb/c"] {
            let may_read = |name: &str| access.clients.rights(key, name).has(Rights::READ);
            let mut expected = names.to_vec();
            expected.retain(|name| name.starts_with(prefix) && may_read(name));
            if !expected.is_empty() {
                assert_eq!(access.clients.check_prefix(key, prefix), Ok(()));
            }
            for limit in (1..=names.len()).chain([usize::MAX]) {
                let (mut listed, mut more) = (Vec::<String>::new(), true);
                while more {
                    let after = listed.last().cloned().unwrap_or_default();
                    let page = store.catalogue.list_for(&access.clients, key, prefix, &after, limit);
                    let (page, further) = page.unwrap();
                    assert!(page.len() <= limit && (page.len() == limit || !further));
                    listed.extend(page.into_iter().map(|file| file.name));
                    more = further;
                    assert_eq!(more, listed.len() < expected.len());
                }
                assert_eq!(listed, expected, "{granted:?}, {prefix:?}, {limit}");
            }
        }
        assert_eq!(store.apply(0, end("anna")), Applied::Configured);
    }
}

/// What is in memory is the same after a restart, and the digest covers all rows. The last thousand changes are kept, without secrets.
#[test]
fn rows() {
    let mut store = Store::new();
    let anna = store.add("anna", &[("trips/", Rights::OWN)]);
    store.add("ben", &[("trips/", Rights::READ)]);
    store.apply(anna, grant("ben", &[("trips/a", Rights::WRITE)], &["trips/"]));
    let secret = v1::SetSetting {
        key: TextSetting::RegistryKey.key().into(),
        text: "a".repeat(64),
        value: 0,
        if_text: None,
        resets: false,
    };
    assert_eq!(store.apply(0, Kind::SetSetting(secret)), Applied::Configured);
    store.apply(
        0,
        Kind::ChangeToken(v1::ChangeToken {
            secret: vec![1; 16].into(),
            replaces: vec![2; 16].into(),
            ..Default::default()
        }),
    );

    let noted = store.catalogue.noted_changes().unwrap();
    let numbers: Vec<u64> = noted.iter().map(|change| change.number).collect();
    assert_eq!((&numbers[..], store.catalogue.noted()), (&[5, 4, 3, 2, 1][..], 5));
    assert_eq!(noted.iter().map(|change| change.by.as_str()).collect::<Vec<_>>(), ["", "", "anna", "", ""]);
    let kind = |at: usize| noted[at].command.clone().unwrap().kind.unwrap();
    assert_eq!(kind(0), Kind::ChangeToken(v1::ChangeToken::default()));
    assert!(matches!(kind(1), Kind::SetSetting(set) if set.text.is_empty()));
    assert!(matches!(kind(4), Kind::AddKey(add) if add.greeting.is_empty() && add.name == "anna"));

    let access = store.catalogue.access().unwrap();
    assert_eq!(access.clients.rights(anna, "trips/a/b"), Rights::OWN);
    assert_eq!(format!("{access:?}"), "Access(0 keys, 0 removed, 2 clients, secrets)");
    assert!(fake::catalogue(&store.backend).0.access() == Some(access));
    for number in 0..1000 {
        let capacity =
            v1::Admit { storage_id: vec![1; 16].into(), capacity: number % 3, ..Default::default() };
        store.next += 1;
        store.catalogue.apply(vec![entry(store.next, vec![own(Kind::Admit(capacity))])]).unwrap();
        store.apply(0, grant("ben", &[("trips/", Rights::READ)], &["trips/"]));
    }
    let noted = store.catalogue.noted_changes().unwrap();
    assert_eq!((noted.len(), noted[0].number), (1000, 1006), "a node that only starts again is no change");
    let (_, recomputed, kept) = store.catalogue.recompute_digest().unwrap();
    assert_eq!(recomputed, kept);
}

/// An imported file keeps its time from level 3 on, and only if an owner writes it.
#[test]
fn time_of_an_import() {
    let mut store = Store::new();
    let owner = store.add("owner", &[("aaa/", Rights::OWN)]);
    let writer = store.add("writer", &[("aaa/", Rights::WRITE)]);
    let keeps_time = |store: &mut Store, by| {
        let object =
            prost::Message::encode_to_vec(&v1::Object { imported_ms: 1, ..v1::Object::default() }).into();
        match store.apply(by, Kind::Put(v1::PutSmall { object, ..put("aaa/a", b"a") })) {
            Applied::Written { modified_ms, .. } => modified_ms == 1,
            other => panic!("{other:?}"),
        }
    };
    assert!(!keeps_time(&mut store, owner));
    store.next += 1;
    let raise = v1::Raise { level: 3, members: Vec::new(), founding: true };
    store.catalogue.apply(vec![Entry { at: at(store.next), payload: Payload::Raise(raise) }]).unwrap();
    assert_eq!([0, owner, writer].map(|by| keeps_time(&mut store, by)), [true, true, false]);
}
