//! Passwords and child keys: the order of the log decides.

use gossamer_records::login::{self, ChildId, INVITATION_LIFETIME_MS};
use gossamer_records::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_records::v1::{self, ChildKey, ChildKind, change_login::Change, command::Kind};

use super::keys::{Store, add};
use super::random::at;
use crate::catalogue::client_keys::ClientKeys;
use crate::catalogue::logins::{Refusal, changed};
use crate::catalogue::{Applied, Entry, Payload};

const NOW_MS: u64 = 1000;

/// A catalogue in which anna has the invitation 1, and her number.
fn invited() -> (Store, u64) {
    let mut store = Store::new();
    let raise = v1::Raise { level: 3, members: Vec::new(), founding: true };
    store.catalogue.apply(vec![Entry { at: at(3), payload: Payload::Raise(raise) }]).unwrap();
    let anna = store.add("anna", &[("photos/", Rights::READ)]);
    store.allows(MEMBER, invite(1));
    (store, anna)
}

impl Store {
    #[track_caller]
    fn allows(&mut self, by: u64, change: Change) {
        assert_eq!(self.apply(by, Kind::ChangeLogin(command(change))), Applied::Configured);
    }

    #[track_caller]
    fn refuses(&mut self, command: v1::ChangeLogin, why: Refusal) {
        assert_eq!(changed(&self.catalogue.access().unwrap(), &command), Err(why));
        assert_eq!(self.apply(MEMBER, Kind::ChangeLogin(command)), Applied::Invalid);
    }

    /// The child keys, after checking that a restart would find the same.
    fn children(&self) -> Vec<u8> {
        let stored = ClientKeys::read(&*self.backend).unwrap();
        assert!(stored == self.catalogue.access().unwrap().clients);
        stored.children().map(|(_, child)| child.public_key[0]).collect()
    }
}

fn command(change: Change) -> v1::ChangeLogin {
    v1::ChangeLogin { name: "anna".into(), now_ms: NOW_MS, change: Some(change) }
}

fn child(kind: ChildKind, key: u8) -> ChildKey {
    ChildKey {
        kind: kind.into(),
        public_key: vec![key; 32].into(),
        greeting: vec![b'S'; 16].into(),
        ..Default::default()
    }
}

fn password(salt: u8) -> Option<v1::PasswordHash> {
    Some(v1::PasswordHash { salt: vec![salt; 16].into(), hash: vec![b'S'; 32].into() })
}

fn invite(key: u8) -> Change {
    Change::Invite(child(ChildKind::Invitation, key))
}

/// The salt of the password is the number of the invitation.
fn accept(invitation: u8, session: u8) -> Change {
    let (password, session) = (password(invitation), Some(child(ChildKind::Session, session)));
    Change::Accept(v1::AcceptInvitation { invitation: vec![invitation; 32].into(), password, session })
}

fn begin(salt: u8, session: u8) -> Change {
    Change::Begin(v1::BeginSession {
        checked: vec![salt; 16].into(),
        session: Some(child(ChildKind::Session, session)),
    })
}

fn s3(key: u8) -> Change {
    Change::AddS3(ChildKey { secret: "S".repeat(16), ..child(ChildKind::S3, key) })
}

fn end(key: u8) -> Change {
    Change::End(v1::EndChildKeys { ids: vec![ChildId::of(&[key; 32]).0] })
}

/// An invitation works once and for a week. A new password ends sessions, but no S3 key. Everything ends with the key.
#[test]
fn life_of_a_login() {
    let (mut store, anna) = invited();
    let now_ms = NOW_MS + INVITATION_LIFETIME_MS;
    store.refuses(v1::ChangeLogin { now_ms, ..command(accept(1, 2)) }, Refusal::Expired(now_ms));
    store.allows(login::invited(anna), accept(1, 2));
    store.refuses(command(accept(1, 3)), Refusal::Spent(NOW_MS));
    store.refuses(command(accept(2, 3)), Refusal::NoInvitation);
    store.allows(MEMBER, begin(1, 3));
    store.allows(anna, s3(4));
    let kept = ChildId::of(&[3; 32]).0;
    store.allows(
        MEMBER,
        Change::Password(v1::ChangePassword { checked: vec![1; 16].into(), password: password(2), kept }),
    );
    store.refuses(command(begin(1, 5)), Refusal::PasswordChanged);
    assert_eq!(store.children(), [1, 3, 4]);

    store.allows(MEMBER, invite(6));
    store.refuses(command(accept(1, 7)), Refusal::NoInvitation);
    store.allows(MEMBER, accept(6, 7));
    assert_eq!(store.children(), [4, 6, 7]);
    assert!(!format!("{:?}", store.catalogue.noted_changes().unwrap()).contains("SSS"));
    store.apply(MEMBER, Kind::EndKey(v1::EndKey { name: "anna".into(), number: 0 }));
    assert!(store.children().is_empty());
}

/// To own all folders of a key is not enough to become that key.
#[test]
fn rights() {
    let (mut store, anna) = invited();
    let ben = store.add("ben", &[("photos/", Rights::OWN)]);
    let root = store.add("root", &[(EVERYTHING, Rights::OWN)]);
    let guest = login::invited(anna);
    let clients = &store.catalogue.access().unwrap().clients;
    assert_eq!(clients.rights(guest, "photos/a"), Rights::NONE);
    for (change, expected) in [
        (invite(2), &[root][..]),
        (accept(1, 2), &[guest]),
        (begin(1, 2), &[]),
        (s3(2), &[anna]),
        (end(2), &[anna, root]),
        (end(1), &[root]),
    ] {
        let kind = Kind::ChangeLogin(command(change));
        let mut allowed = vec![anna, ben, root, guest, login::invited(ben)];
        allowed.retain(|by| clients.judge(*by, &kind).is_ok());
        assert_eq!(allowed, expected, "{kind:?}");
    }
}

/// The 17th session ends the oldest, the 17th S3 key is refused, no public key is used twice, and one key cannot fill the notes.
#[test]
fn limits() {
    let (mut store, anna) = invited();
    store.allows(MEMBER, accept(1, 2));
    let noted = store.catalogue.noted_changes().unwrap().len();
    (3..=18).for_each(|session| store.allows(MEMBER, begin(1, session)));
    assert_eq!(store.children()[..2], [1, 3]);
    (b'b'..b'b' + 16).for_each(|key| store.allows(anna, s3(key)));
    store.refuses(command(s3(200)), Refusal::KeyFull);
    store.refuses(command(begin(1, b'a')), Refusal::Malformed);
    store.refuses(command(begin(1, 18)), Refusal::Malformed);
    assert_eq!(store.apply(MEMBER, add("ben", &[("photos/", Rights::READ)])), Applied::Invalid);
    assert_eq!(store.catalogue.noted_changes().unwrap().len(), noted + 20);
}
