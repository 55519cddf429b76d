//! Groups, and the reasons for the rights of their members.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_records::group::MAX_PER_KEY;
use gossamer_records::level;
use gossamer_records::rights::{self, EVERYTHING, MEMBER, Rights};
use gossamer_records::v1::{self, GroupStep, command::Kind};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::keys::{Store, add, end, grant};
use super::links::invite;
use crate::catalogue::Applied;
use crate::catalogue::client_keys::ClientKeys;
use crate::catalogue::reasons::Reasons;

const SCOPES: [&str; 6] = ["", "aaa/", "aaa/b/", "aaa/b/c", "aaa/b/cc", "ddd/"];
const LINK: &str = "link-0123456789abcdef";

fn start() -> Store {
    let mut store = Store::new();
    store.raise(level::GROUPS);
    store
}

/// Also checks that a node which starts now has the same keys.
pub(super) fn read_clients(store: &Store) -> ClientKeys {
    let clients = store.catalogue.access().unwrap().clients.clone();
    assert!(clients == ClientKeys::read(&*store.backend).unwrap());
    clients
}

fn change(step: GroupStep, name: &str, members: &[&str]) -> Kind {
    let members = members.iter().map(|member| (*member).to_owned()).collect();
    Kind::ChangeGroup(v1::ChangeGroup { name: name.into(), step: step.into(), members, claim: String::new() })
}

fn add_member(name: &str, group: &str) -> Kind {
    let Kind::AddKey(key) = add(name, &[]) else { unreachable!() };
    let memberships = v1::Memberships { numbers: Vec::new(), names: vec![group.into()] };
    Kind::AddKey(v1::AddKey { memberships: Some(Box::new(memberships)), ..key })
}

/// After random changes, rights equal those of a naive model, and both the listed reasons and the scopes of listings add up to them.
#[test]
fn rights_and_reasons_follow_a_model() {
    let holders = ["anna", "ben", "camera", "@one", "@two"];
    for seed in 0..40 {
        let random = &mut SmallRng::seed_from_u64(seed);
        let mut store = start();
        let anna = store.add("anna", &[(EVERYTHING, Rights::OWN)]);
        let ben = store.add("ben", &[("ddd/", Rights::READ)]);
        store.apply(anna, add("camera", &[("aaa/", Rights::OWN)]));
        let camera = store.next;
        let mut granted: BTreeMap<(&str, &str), Rights> =
            [(("anna", ""), Rights::OWN), (("ben", "ddd/"), Rights::READ), (("camera", "aaa/"), Rights::OWN)]
                .into();
        let mut joined: BTreeSet<(&str, &str)> = BTreeSet::new();
        for group in &holders[3..] {
            store.apply(MEMBER, change(GroupStep::Add, group, &[]));
        }
        for _ in 0..40 {
            let holder = holders[random.random_range(0..5)];
            let key = holders[random.random_range(0..3)];
            let group = holders[random.random_range(3..5)];
            let scope = SCOPES[random.random_range(0..SCOPES.len())];
            let rights = [Rights::READ, Rights::WRITE, Rights::OWN][random.random_range(0..3)];
            match random.random_range(0..12) {
                0..4 => {
                    store.apply(MEMBER, grant(holder, &[(scope, rights)], &[]));
                    let known = granted.entry((holder, scope)).or_default();
                    *known = *known | rights;
                }
                4..7 => {
                    store.apply(MEMBER, grant(holder, &[], &[scope]));
                    granted.retain(|(other, at), _| *other != holder || !rights::contains(scope, at));
                }
                7..10 => {
                    store.apply(MEMBER, change(GroupStep::Join, group, &[key]));
                    joined.insert((key, group));
                }
                10 => {
                    let applied = store.apply(MEMBER, change(GroupStep::Leave, group, &[key]));
                    assert_eq!(applied == Applied::Configured, joined.remove(&(key, group)));
                }
                _ => {
                    store.apply(MEMBER, end(group));
                    store.apply(MEMBER, change(GroupStep::Add, group, &[]));
                    granted.retain(|(other, _), _| *other != group);
                    joined.retain(|(_, other)| *other != group);
                }
            }
            let sum = |key: &str, name: &str| {
                let holding = granted.iter().filter(|((holder, scope), _)| {
                    (*holder == key || joined.contains(&(key, *holder))) && rights::contains(scope, name)
                });
                holding.fold(Rights::NONE, |all, (_, some)| all | *some)
            };
            let clients = read_clients(&store);
            for (number, key) in [(anna, "anna"), (ben, "ben"), (camera, "camera")] {
                let reasons = Reasons(&clients).list(number, scope);
                let both = Rights::READ | Rights::WRITE;
                let open = clients.scopes_with(number, both, EVERYTHING);
                for name in SCOPES {
                    let limit = if key == "camera" { sum("anna", name) } else { Rights::OWN };
                    let expected = sum(key, name) & limit;
                    assert_eq!(clients.rights(number, name), expected, "seed {seed}: {key} in {name}");
                    let is_open = open.iter().any(|scope| rights::contains(scope, name));
                    assert_eq!(is_open, expected.has(both), "seed {seed}: {key} in {name}");
                    let around = reasons.iter().filter(|reason| rights::contains(reason.place, name));
                    let listed = around.fold(Rights::NONE, |all, reason| all | reason.rights);
                    let expected = if rights::contains(scope, name) { expected } else { Rights::NONE };
                    assert_eq!(listed, expected, "seed {seed}: {key} in {name} of {scope}");
                }
            }
        }
    }
}

/// The owner of a folder grants it to a group, but decides nothing about members. A group is no person, no maker and no member.
#[test]
fn only_owners_of_everything_decide_about_members() {
    let mut store = start();
    let owner = store.add("owner", &[("photos/", Rights::OWN)]);
    store.add("ben", &[("photos/", Rights::READ)]);
    store.add(LINK, &[("photos/", Rights::READ)]);
    let adopt =
        |name: &str, maker: &str| Kind::AdoptKey(v1::AdoptKey { name: name.into(), maker: maker.into() });
    for (by, kind, expected) in [
        (owner, change(GroupStep::Add, "@family", &[]), Applied::Denied),
        (MEMBER, change(GroupStep::Add, "@guests", &[]), Applied::Invalid),
        (MEMBER, change(GroupStep::Add, "family", &[]), Applied::Invalid),
        (MEMBER, change(GroupStep::Add, "@family", &["ben"]), Applied::Configured),
        (MEMBER, change(GroupStep::Add, "@family", &[]), Applied::Invalid),
        (owner, grant("@family", &[("photos/", Rights::WRITE)], &[]), Applied::Configured),
        (owner, grant("@family", &[("trips/", Rights::WRITE)], &[]), Applied::Denied),
        (owner, change(GroupStep::Join, "@family", &["owner"]), Applied::Denied),
        (owner, add_member("cora", "@family"), Applied::Denied),
        (owner, end("@family"), Applied::Denied),
        (owner, end("ben"), Applied::Denied),
        (owner, adopt("ben", ""), Applied::Denied),
        (MEMBER, change(GroupStep::Join, "@family", &["@family"]), Applied::Invalid),
        (MEMBER, change(GroupStep::Join, "@family", &["owner", LINK]), Applied::Invalid),
        (MEMBER, change(GroupStep::Leave, "@family", &["owner"]), Applied::Invalid),
        (MEMBER, invite("@family"), Applied::Invalid),
        (MEMBER, adopt("@family", "owner"), Applied::Invalid),
        (MEMBER, adopt("ben", "@family"), Applied::Invalid),
        (MEMBER, add_member("cora", "@staff"), Applied::Invalid),
        (MEMBER, add_member("cora", "@family"), Applied::Configured),
    ] {
        assert_eq!(store.apply(by, kind.clone()), expected, "{kind:?}");
    }
    let cora = store.next;
    assert!(store.writes(cora, "photos/a"));
    for count in 2..=MAX_PER_KEY + 1 {
        let applied = store.apply(MEMBER, change(GroupStep::Add, &format!("@g{count}"), &["cora"]));
        assert_eq!(applied == Applied::Configured, count <= MAX_PER_KEY);
    }
    store.apply(MEMBER, change(GroupStep::Leave, "@family", &["cora"]));
    assert!(!store.writes(cora, "photos/a"));
}
