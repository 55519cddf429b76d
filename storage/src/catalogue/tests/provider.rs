//! People who sign in at the provider: the order of the log decides.

use gossamer_records::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_records::v1::provider_change::Kind as Change;
use gossamer_records::v1::{self, ChildKind, GroupStep, Suspension, change_login, command::Kind};
use gossamer_records::{level, login};

use super::key_groups::read_clients;
use super::keys::{Store, add, end, grant};
use super::links::{child, with_person};
use super::random::at;
use super::subscriptions;
use crate::catalogue::Applied;
use crate::catalogue::provider::{Refusal, plan_sign_in};
use crate::kv::backend::BackendError;

const ISSUER: &str = "https://id.example";
const SECRET: &str = "a secret of the provider";

fn wrap(kind: Change) -> Kind {
    Kind::Provider(v1::ProviderChange { now_ms: 1, kind: Some(kind) })
}

fn set(issuer: &str) -> Kind {
    wrap(Change::Set(v1::Provider {
        issuer: issuer.into(),
        client_id: "files".into(),
        client_secret: SECRET.into(),
        page_url: "https://files.example/".into(),
        groups_claim: "groups".into(),
        scopes: Vec::new(),
        confirm_every_ms: 1000,
        ..v1::Provider::default()
    }))
}

fn change_staff(step: GroupStep, claim: &str, members: &[&str]) -> Kind {
    let members = members.iter().map(|member| (*member).to_owned()).collect();
    Kind::ChangeGroup(v1::ChangeGroup {
        name: "@staff".into(),
        step: step.into(),
        members,
        claim: claim.into(),
    })
}

/// The local person anna, a provider, and the group of its claim `staff`, which owns `tax/`.
fn start() -> (Store, u64) {
    let (mut store, anna) = with_person();
    store.raise(level::PROVIDER);
    for kind in [
        set(ISSUER),
        change_staff(GroupStep::Add, "staff", &[]),
        grant("@staff", &[("tax/", Rights::OWN)], &[]),
    ] {
        assert_eq!(store.apply(MEMBER, kind), Applied::Configured);
    }
    (store, anna)
}

impl Store {
    /// Signs in the account `subject` with the claim `staff`.
    fn sign_in(&mut self, name: &str, subject: &str, invitation: Option<u8>) -> Result<(), Refusal> {
        let sign_in = v1::SignIn {
            issuer: ISSUER.into(),
            client_id: "files".into(),
            subject: subject.into(),
            refresh_token: format!("{SECRET} for refreshing"),
            claim_values: vec!["staff".into()],
            name: name.into(),
            invitation: invitation.map(|key| vec![key; 32].into()).unwrap_or_default(),
            public_key: vec![128 + self.next as u8; 32].into(),
            greeting: vec![0; 16].into(),
            ..Default::default()
        };
        let planned = plan_sign_in(&self.catalogue.access().unwrap(), &sign_in, 1).map(drop);
        assert_eq!(self.apply(MEMBER, wrap(Change::SignIn(sign_in))) == Applied::Configured, planned.is_ok());
        read_clients(self);
        planned
    }

    fn invite_anna(&mut self, key: u8, is_for_provider: bool) {
        let invitation = v1::ChildKey { is_for_provider, ..child(ChildKind::Invitation, key) };
        assert_eq!(
            self.apply(MEMBER, change_anna(change_login::Change::Invite(invitation))),
            Applied::Configured
        );
    }

    fn find_serial(&self, number: u64) -> u64 {
        read_clients(self).keys[&number].record.binding.as_ref().unwrap().serial
    }
}

fn change_anna(change: change_login::Change) -> Kind {
    Kind::ChangeLogin(v1::ChangeLogin { name: "anna".into(), now_ms: 1, change: Some(change) })
}

fn choose_password(invitation: u8) -> Kind {
    let password = Some(v1::PasswordHash { salt: vec![1; 16].into(), hash: vec![1; 32].into() });
    let session = Some(child(ChildKind::Session, invitation + 1));
    change_anna(change_login::Change::Accept(v1::AcceptInvitation {
        invitation: vec![invitation; 32].into(),
        password,
        session,
    }))
}

/// No account gets an existing person by its name. The maker of an invitation decides whether it leads to the provider or to a password.
#[test]
fn only_an_invitation_binds_an_existing_person() {
    let (mut store, anna) = start();
    assert_eq!(store.sign_in("anna", "1", None), Err(Refusal::Outdated));
    store.invite_anna(10, false);
    assert_eq!(store.sign_in("anna", "1", Some(10)), Err(Refusal::Invitation));
    store.invite_anna(20, true);
    assert_eq!(store.apply(login::invited(anna), choose_password(20)), Applied::Invalid);
    assert_eq!(store.sign_in("ben-0000", "2", None), Ok(()));
    assert_eq!(store.sign_in("anna", "2", Some(20)), Err(Refusal::Taken("ben-0000".into())));

    store.apply(MEMBER, end("ben-0000"));
    assert_eq!(store.sign_in("ben-1111", "2", None), Err(Refusal::Barred));
    assert_eq!(store.sign_in("anna", "2", Some(20)), Ok(()));
    assert_eq!(store.sign_in("anna", "3", Some(20)), Err(Refusal::Invitation));
    let clients = read_clients(&store);
    assert!(clients.keys[&anna].logins.password.is_none());
    assert!(
        !clients.has_public_key(&[b'a'; 32]) && !clients.has_public_key(&[2; 32]),
        "her secret and session have ended"
    );
    assert!(store.writes(anna, "tax/a"));
    assert_eq!(store.apply(MEMBER, change_staff(GroupStep::Leave, "", &["anna"])), Applied::Invalid);

    store.invite_anna(30, false);
    assert_eq!(store.apply(login::invited(anna), choose_password(30)), Applied::Configured);
    assert!(read_clients(&store).keys[&anna].record.binding.is_none());
    assert!(!store.writes(anna, "tax/a") && store.writes(anna, "photos/a"));

    assert_eq!(store.sign_in("cora-0000", "3", None), Ok(()));
    let cora = store.next;
    store.apply(MEMBER, change_staff(GroupStep::Map, "", &[]));
    assert!(!store.writes(cora, "tax/a"));
    assert_eq!(store.sign_in("dora-0000", "4", None), Err(Refusal::NoGroup));
}

/// A suspension reaches the keys that a person has made. An answer that a later change has overtaken does nothing.
#[test]
fn suspension_lasts_until_the_provider_and_the_person_end_it() {
    let (mut store, _) = start();
    let owner = store.add("owner", &[(EVERYTHING, Rights::OWN)]);
    assert_eq!(store.apply(owner, set("https://other.example")), Applied::Denied);
    store.sign_in("ben", "1", None).unwrap();
    let ben = store.next;
    store.apply(ben, add("camera", &[("tax/", Rights::WRITE)]));
    let camera = store.next;
    let suspend = |serial, cause: Suspension| {
        wrap(Change::Suspend(v1::Suspend { name: "ben".into(), serial, cause: cause.into() }))
    };
    let confirm = |serial| {
        let claim_values = vec!["staff".into()];
        wrap(Change::Confirm(v1::Confirm {
            name: "ben".into(),
            serial,
            refresh_token: SECRET.into(),
            has_claims: true,
            claim_values,
        }))
    };
    let resume = || wrap(Change::Resume("ben".into()));

    let first = store.find_serial(ben);
    store.apply(MEMBER, suspend(first, Suspension::Unconfirmed));
    assert_eq!(store.apply(MEMBER, confirm(first)), Applied::NotFound);
    assert_eq!(store.apply(ben, confirm(store.find_serial(ben))), Applied::Denied);
    assert!(!store.writes(ben, "tax/a") && !store.writes(camera, "tax/a"));
    store.apply(MEMBER, confirm(store.find_serial(ben)));
    assert!(store.writes(camera, "tax/a"));

    store.apply(MEMBER, suspend(store.find_serial(ben), Suspension::Refused));
    assert_eq!(store.apply(ben, resume()), Applied::NotFound);
    store.sign_in("ben", "1", None).unwrap();
    assert_eq!(store.apply(owner, resume()), Applied::Denied);
    assert!(!store.writes(camera, "tax/a"));
    assert_eq!(store.apply(ben, resume()), Applied::Configured);

    store.apply(MEMBER, set(ISSUER));
    assert!(store.writes(camera, "tax/a"));
    store.apply(MEMBER, set("https://other.example"));
    assert!(!store.writes(ben, "tax/a") && read_clients(&store).keys[&ben].refresh_token.is_empty());
    assert_eq!(store.sign_in("ben", "1", None), Err(Refusal::Outdated));
    assert!(!format!("{:?}", store.catalogue.noted_changes().unwrap()).contains(SECRET));
}

/// A hook alone calls for a review, in which the person ends their own hooks and no others.
#[test]
fn hooks_are_reviewed() {
    let (mut store, _) = start();
    store.sign_in("ben", "1", None).unwrap();
    let ben = store.next;
    store.apply(ben, subscriptions::hook("tax/", "https://own.example/"));
    let own = store.next;
    store.apply(MEMBER, subscriptions::hook("tax/", "https://other.example/"));
    let other = store.next;
    let suspend =
        v1::Suspend { name: "ben".into(), serial: store.find_serial(ben), cause: Suspension::Refused.into() };
    store.apply(MEMBER, wrap(Change::Suspend(suspend)));
    store.sign_in("ben", "1", None).unwrap();
    assert!(!store.writes(ben, "tax/a"));
    assert_eq!(store.apply(ben, subscriptions::end(other, "tax/")), Applied::NotFound);
    assert_eq!(store.apply(ben, subscriptions::end(own, "tax/")), Applied::Configured);
}

/// A backup has no refresh token, so a restored person has to sign in again.
#[test]
fn restored_people_are_suspended() {
    let (mut store, _) = start();
    store.sign_in("ben", "1", None).unwrap();
    let ben = store.next;
    let mut rows = Vec::new();
    let save = |row| {
        rows.push(row);
        Ok::<(), BackendError>(())
    };
    store.catalogue.export(save).unwrap();
    assert!(!format!("{rows:?}").contains("for refreshing"));
    let saved = v1::Moment { index: store.next, ..Default::default() };
    store.catalogue.import(saved, at(store.next), rows.into_iter().map(Ok::<_, BackendError>)).unwrap();
    assert!(!store.writes(ben, "tax/a"));
    store.sign_in("ben", "1", None).unwrap();
    assert!(store.writes(ben, "tax/a"));
}
