//! Guarded links: who makes them, how they follow their maker, and what an upload link stores.

use gossamer_records::name::internal;
use gossamer_records::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_records::v1::{self, LinkAmount, change_login::Change, command::Kind};
use gossamer_records::{level, link, login};
use prost::Message;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::keys::{Store, grant};
use super::random::{at, put};
use crate::catalogue::client_keys::ClientKeys;
use crate::catalogue::links::read_use;
use crate::catalogue::{Applied, Entry, Payload};
use crate::kv::backend::BackendError;

const INBOX: &str = "photos/in/";

/// A catalogue in which the person anna reads and writes `photos/`, and her number.
pub(super) fn with_person() -> (Store, u64) {
    let mut store = Store::new();
    for level in [level::LOGINS, level::GUARDED_LINKS] {
        store.next += 1;
        let raise = v1::Raise { level, members: Vec::new(), founding: true };
        store.catalogue.apply(vec![Entry { at: at(store.next), payload: Payload::Raise(raise) }]).unwrap();
    }
    let anna = store.add("anna", &[("photos/", Rights::READ | Rights::WRITE)]);
    assert_eq!(store.apply(MEMBER, invite("anna")), Applied::Configured);
    let session = Some(child(v1::ChildKind::Session, 2));
    let accept = v1::AcceptInvitation { invitation: vec![1; 32].into(), password: Some(password()), session };
    let accept = v1::ChangeLogin { name: "anna".into(), now_ms: 1, change: Some(Change::Accept(accept)) };
    assert_eq!(store.apply(login::invited(anna), Kind::ChangeLogin(accept)), Applied::Configured);
    (store, anna)
}

pub(super) fn child(kind: v1::ChildKind, key: u8) -> v1::ChildKey {
    let (public_key, greeting) = (vec![key; 32].into(), vec![key; 16].into());
    v1::ChildKey { kind: kind.into(), public_key, greeting, ..Default::default() }
}

pub(super) fn invite(name: &str) -> Kind {
    let change = Some(Change::Invite(child(v1::ChildKind::Invitation, if name == "anna" { 1 } else { 3 })));
    Kind::ChangeLogin(v1::ChangeLogin { name: name.into(), now_ms: 1, change })
}

fn password() -> v1::PasswordHash {
    v1::PasswordHash { salt: vec![b'S'; 16].into(), hash: vec![b'S'; 32].into() }
}

fn name_key(id: usize) -> String {
    format!("link-{id:016x}")
}

/// A link with a password. It claims that the token has made it.
fn add_link(id: usize, scope: &str, limit: Option<LinkAmount>) -> v1::AddKey {
    let rights = if limit.is_some() { Rights::WRITE } else { Rights::READ };
    let terms = v1::LinkTerms {
        salt: vec![b'S'; 16].into(),
        password: Some(password()),
        limit,
        ..Default::default()
    };
    v1::AddKey {
        name: name_key(id),
        public_key: format!("{id:032}").into(),
        greeting: vec![5; 16].into(),
        grants: vec![v1::Grant { scope: scope.into(), rights: rights.number().into(), ..Default::default() }],
        link: Some(Box::new(terms)),
        ..Default::default()
    }
}

fn make(store: &mut Store, by: u64, add: v1::AddKey) -> u64 {
    assert_eq!(store.apply(by, Kind::AddKey(add)), Applied::Configured);
    store.next
}

fn end(name: &str) -> Kind {
    Kind::EndKey(v1::EndKey { name: name.into(), number: 0 })
}

fn remove(name: &str) -> Kind {
    Kind::Remove(v1::Remove { name: name.into(), ..Default::default() })
}

fn clients(store: &Store) -> ClientKeys {
    store.catalogue.access().unwrap().clients.clone()
}

fn restore_backup(store: &mut Store) {
    let mut rows = Vec::new();
    let save = |row| {
        rows.push(Ok::<_, BackendError>(row));
        Ok::<_, BackendError>(())
    };
    let saved = store.catalogue.export(save).unwrap();
    let moment = v1::Moment { index: saved.at.index, unix_ms: 1, snapshot: 0 };
    store.catalogue.import(moment, saved.at, rows.into_iter()).unwrap();
}

/// From level 5 on, a link works only while its maker could make it.
#[test]
fn a_maker_who_only_reads_has_no_links() {
    let (mut store, anna) = with_person();
    assert!(store.writes(anna, "photos/a"));
    let link = make(&mut store, anna, add_link(1, "photos/", None));
    store.apply(MEMBER, grant("anna", &[("photos/", Rights::READ)], &["photos/"]));
    assert_eq!(clients(&store).rights(link, "photos/a"), Rights::READ);
    store.raise(level::MAKERS);
    assert_eq!(clients(&store).rights(link, "photos/a"), Rights::NONE);
    store.apply(MEMBER, grant("anna", &[("photos/", Rights::WRITE)], &[]));
    assert_eq!(clients(&store).rights(link, "photos/a"), Rights::READ);
}

#[test]
fn who_makes_them() {
    let (mut store, anna) = with_person();
    let program = store.add("camera", &[("photos/", Rights::READ | Rights::WRITE)]);
    let owner = store.add("owner", &[("photos/", Rights::OWN)]);
    store.apply(MEMBER, grant("anna", &[("tax/", Rights::READ)], &[]));
    let limit = Some(LinkAmount { files: 1, bytes: 1 });
    let good = add_link(1, INBOX, None);
    let with_rights = |rights: Rights| {
        let grant = v1::Grant { rights: rights.number().into(), ..good.grants[0].clone() };
        v1::AddKey { grants: vec![grant], ..good.clone() }
    };
    for (by, add, outcome) in [
        (program, good.clone(), Applied::Denied),
        (anna, add_link(1, "tax/", None), Applied::Denied),
        (anna, v1::AddKey { link: None, ..good.clone() }, Applied::Denied),
        (anna, with_rights(Rights::OWN), Applied::Invalid),
        (anna, with_rights(Rights::WRITE), Applied::Invalid),
        (anna, v1::AddKey { name: "ben".into(), ..good.clone() }, Applied::Invalid),
        (anna, v1::AddKey { id: "for-s3".into(), secret: "s".repeat(16), ..good.clone() }, Applied::Invalid),
        (anna, add_link(1, "photos/a", limit), Applied::Invalid),
        (MEMBER, add_link(1, EVERYTHING, None), Applied::Invalid),
    ] {
        assert_eq!(store.apply(by, Kind::AddKey(add.clone())), outcome, "{add:?}");
    }
    make(&mut store, owner, good);
    assert_eq!(store.apply(anna, end(&name_key(1))), Applied::Denied);
    for id in 0..link::MAX_PER_MAKER {
        make(&mut store, anna, add_link(100 + id, INBOX, limit));
    }
    assert_eq!(store.apply(anna, Kind::AddKey(add_link(2, INBOX, None))), Applied::Invalid);
    assert_eq!(store.apply(anna, end(&name_key(100))), Applied::Configured);
    make(&mut store, anna, add_link(2, INBOX, None));
    assert!(!format!("{:?}", store.catalogue.noted_changes().unwrap()).contains("SSS"));
}

/// A link has its maker's rights at most, cannot be turned into an ordinary key, and ends with its maker. A restore changes none of that.
#[test]
fn bound_to_its_maker() {
    let (mut store, anna) = with_person();
    let reader = make(&mut store, anna, add_link(1, INBOX, None));
    let uploader = make(&mut store, anna, add_link(2, INBOX, Some(LinkAmount { files: 9, bytes: 9 })));
    restore_backup(&mut store);
    let mut works = |rights: Option<Rights>| {
        let granted = rights.map(|rights| ("photos/", rights));
        store.apply(MEMBER, grant("anna", granted.as_slice(), &["photos/"]));
        let written = store.apply(uploader, Kind::Put(put(&format!("{INBOX}{}", store.next), b"x")));
        let reads = clients(&store).check(reader, Rights::READ, "photos/in/a").is_ok();
        assert_eq!(clients(&store).check_prefix(reader, "photos/").is_ok(), reads);
        (reads, written != Applied::Denied)
    };
    assert_eq!(works(None), (false, false));
    assert_eq!(works(Some(Rights::READ)), (true, false));
    assert_eq!(works(Some(Rights::READ | Rights::WRITE)), (true, true));

    let name = name_key(1);
    for (by, kind, outcome) in [
        (MEMBER, grant(&name, &[("tax/", Rights::READ)], &[]), Applied::Invalid),
        (MEMBER, grant(&name, &[(INBOX, Rights::WRITE)], &[]), Applied::Invalid),
        (MEMBER, invite(&name), Applied::Invalid),
        (anna, grant(&name, &[("tax/", Rights::READ)], &[INBOX]), Applied::Denied),
        (anna, grant(&name, &[("photos/new/", Rights::READ)], &[INBOX]), Applied::Configured),
        (reader, end(&name), Applied::Denied),
    ] {
        assert_eq!(store.apply(by, kind.clone()), outcome, "{kind:?}");
    }
    assert_eq!(clients(&store).rights(reader, "photos/new/a"), Rights::READ);
    store.apply(MEMBER, end("anna"));
    assert_eq!(read_use(&store.catalogue, uploader).unwrap(), v1::LinkUse::default());
    restore_backup(&mut store);
    assert!(clients(&store).keys.is_empty());
}

#[test]
fn only_creates_names() {
    let (mut store, anna) = with_person();
    let link = make(&mut store, anna, add_link(1, INBOX, Some(LinkAmount { files: 9, bytes: 99 })));
    let foreign = internal::upload(INBOX, &format!("{:016x}ff", 2));
    for name in ["photos/in/taken", &foreign] {
        store.apply(anna, Kind::Put(put(name, b"hers")));
    }
    assert!(matches!(store.apply(link, Kind::Put(put("photos/in/own", b"x"))), Applied::Written { .. }));
    for name in ["photos/in/taken", "photos/in/own"] {
        assert!(matches!(store.apply(link, Kind::Put(put(name, b"y"))), Applied::Condition { .. }));
        assert_eq!(store.apply(link, remove(name)), Applied::Denied);
        assert_eq!(clients(&store).rights(link, name), Rights::NONE);
    }
    for name in [
        "photos/beside",
        "photos/in/deep/a",
        "photos/in/deep/",
        INBOX,
        &foreign,
        &internal::settings("photos"),
    ] {
        assert_eq!(store.apply(link, Kind::Put(put(name, b""))), Applied::Denied, "{name:?}");
    }
    let copy =
        v1::CopyFile { from: "photos/in/own".into(), to: "photos/in/copy".into(), ..Default::default() };
    let locked = v1::PutSmall { lock: Some(Default::default()), ..put("photos/in/locked", b"x") };
    for kind in [Kind::CopyFile(copy), Kind::Put(locked), remove(&foreign)] {
        assert_eq!(store.apply(link, kind.clone()), Applied::Denied, "{kind:?}");
    }
    assert!(clients(&store).check_prefix(link, INBOX).is_err() && !clients(&store).has_any(link, INBOX));
}

/// Whatever a link stores and whoever removes its uploads, the count is that of the records, and a write is refused exactly if it would
/// raise the count above the limit.
#[test]
fn counts_against_the_limit() {
    const LIMIT: LinkAmount = LinkAmount { files: 6, bytes: 60 };
    let (mut refused, mut joined) = (0, 0);
    for seed in 0..20 {
        let (mut random, (mut store, anna)) = (SmallRng::seed_from_u64(seed), with_person());
        let link = make(&mut store, anna, add_link(1, INBOX, Some(LIMIT)));
        let sum = |store: &Store, prefix: &str| {
            let (listed, _) = store.catalogue.list(prefix, "", 1000).unwrap();
            listed
                .iter()
                .fold(LinkAmount::default(), |sum, it| sum + LinkAmount::of_record(&it.name, it.size))
        };
        let count = |store: &Store| sum(store, INBOX) + sum(store, &internal::MARK.to_string());
        for step in 0..100 {
            let id = format!("{:016x}{}", 1, random.random_range(0..3));
            let (upload, part) =
                (internal::upload(INBOX, &id), internal::part(INBOX, &id, random.random_range(1..3)));
            let (file, content) = (format!("{INBOX}{step}"), vec![b'x'; random.random_range(0..16)]);
            let object = v1::Object { etag: format!("{id}-2"), ..Default::default() }.encode_to_vec().into();
            // The record that is written, what that replaces, and whether it needs the upload.
            let (record, freed, needs_upload) = match random.random_range(0..12) {
                0..3 => (
                    put(&upload, b""),
                    sum(&store, &upload) - sum(&store, &format!("{upload}{}", internal::MARK)),
                    false,
                ),
                3..7 => (put(&part, &content), sum(&store, &part), true),
                7 => (v1::PutSmall { object, ..put(&file, &content) }, sum(&store, &upload), true),
                8 => (put(&file, &content), LinkAmount::default(), false),
                9 => {
                    restore_backup(&mut store);
                    continue;
                }
                other => {
                    let by = if random.random() { link } else { MEMBER };
                    store.apply(by, remove(if other == 10 { &upload } else { &part }));
                    continue;
                }
            };
            let amount = LinkAmount::of_record(&record.name, record.data.len() as u64);
            let fits = amount.is_within(freed) || (count(&store) - freed + amount).is_within(LIMIT);
            let lacks_upload = needs_upload && store.catalogue.file(&upload).unwrap().is_none();
            match store.apply(link, Kind::Put(record.clone())) {
                Applied::NotFound if lacks_upload => {}
                Applied::LinkFull if !lacks_upload && !fits => refused += 1,
                Applied::Written { .. } if !lacks_upload && fits => {
                    joined += usize::from(!record.object.is_empty());
                    assert!(record.object.is_empty() || store.catalogue.file(&upload).unwrap().is_none());
                }
                other => panic!("seed {seed}, step {step}: {other:?}"),
            }
            assert_eq!(
                read_use(&store.catalogue, link).unwrap().total(),
                count(&store),
                "seed {seed}, step {step}"
            );
            assert!(sum(&store, INBOX).is_within(LIMIT), "seed {seed}, step {step}");
        }
    }
    assert!(refused > 20 && joined > 20, "{refused} {joined}");
}
