//! Administrators, and what stays with the token.

use gossamer_records::level;
use gossamer_records::password::Protocol;
use gossamer_records::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_records::v1::{self, ChildKind, change_login::Change, command::Kind};

use super::key_groups::read_clients;
use super::keys::{add, end};
use super::links::{child, with_person};
use crate::catalogue::Applied;
use crate::catalogue::reasons::{Origin, Reasons};

fn appoint(name: &str, is_administrator: bool) -> Kind {
    Kind::SetAdministrator(v1::SetAdministrator { name: name.into(), is_administrator })
}

fn change_anna(change: Change) -> Kind {
    Kind::ChangeLogin(v1::ChangeLogin { name: "anna".into(), now_ms: 1, change: Some(change) })
}

fn invite_anna(key: u8) -> Kind {
    change_anna(Change::Invite(child(ChildKind::Invitation, key)))
}

fn add_password(key: u8) -> Kind {
    let password =
        v1::ChildKey { secret: "s".repeat(25), salt: vec![1; 16].into(), ..child(ChildKind::Webdav, key) };
    change_anna(Change::AddPassword(v1::AddPassword { child: Some(password), replaces: false }))
}

fn end_child(key: u8) -> Kind {
    let ids = vec![child(ChildKind::Session, key).id().0];
    change_anna(Change::End(v1::EndChildKeys { ids }))
}

fn set_voters() -> Kind {
    Kind::SetSetting(v1::SetSetting { key: "voters".into(), value: 5, ..Default::default() })
}

#[test]
fn only_the_token_makes_and_equips_administrators() {
    let (mut store, anna) = with_person();
    store.raise(level::ADMINISTRATORS);
    let owner = store.add("owner", &[(EVERYTHING, Rights::OWN)]);
    let keeper = store.add("keeper", &[("photos/", Rights::OWN)]);
    let Kind::AddKey(forged) = add("forged", &[("photos/", Rights::READ)]) else { unreachable!() };
    store.apply(owner, Kind::AddKey(v1::AddKey { is_administrator: true, ..forged }));
    let forged = store.next;
    let mute = Kind::Alerts(v1::AlertChange { kind: Some(v1::alert_change::Kind::Mute("a disk".into())) });
    for (by, kind, expected) in [
        (anna, set_voters(), Applied::Denied),
        (forged, set_voters(), Applied::Denied),
        (owner, invite_anna(7), Applied::Configured),
        (owner, add_password(6), Applied::Configured),
        (owner, appoint("anna", true), Applied::Denied),
        (MEMBER, appoint("owner", true), Applied::Invalid),
        (MEMBER, appoint("anna", false), Applied::Invalid),
        (MEMBER, appoint("anna", true), Applied::Configured),
        (owner, set_voters(), Applied::Denied),
        (owner, invite_anna(8), Applied::Denied),
        (owner, add_password(9), Applied::Denied),
        (keeper, end("anna"), Applied::Denied),
        (owner, end("anna"), Applied::Denied),
        (anna, end("anna"), Applied::Denied),
        (owner, end_child(2), Applied::Denied),
        (anna, end_child(2), Applied::Configured),
        (anna, invite_anna(8), Applied::Denied),
        (anna, appoint("anna", true), Applied::Denied),
        (anna, Kind::ChangeToken(v1::ChangeToken::default()), Applied::Denied),
        (anna, add_password(9), Applied::Configured),
        (Protocol::WebDav.requester(anna), set_voters(), Applied::Denied),
        (anna, mute, Applied::Configured),
        (anna, set_voters(), Applied::Configured),
    ] {
        assert_eq!(store.apply(by, kind.clone()), expected, "{kind:?}");
    }
    assert_eq!(store.catalogue.noted_changes().unwrap()[0].by, "anna");
    let clients = read_clients(&store);
    assert!(!clients.has_public_key(&[7; 32]), "the owner's invitation has ended");
    assert!(!clients.has_public_key(&[b'a'; 32]), "and so has the secret with which the key was made");
    assert!(!clients.has_public_key(&[6; 32]), "and the password that the owner has made");
    assert_eq!(Reasons(&clients).list(anna, "tax/")[0].origin, Origin::Administrator);
    assert_eq!(clients.list_rights(anna)[EVERYTHING], Rights::OWN);

    assert_eq!(store.apply(anna, add("script", &[(EVERYTHING, Rights::OWN)])), Applied::Configured);
    let script = store.next;
    assert_eq!(store.apply(script, set_voters()), Applied::Denied);
    assert!(store.writes(script, "tax/a"));
    assert_eq!(store.apply(MEMBER, appoint("anna", false)), Applied::Configured);
    assert_eq!(store.apply(anna, set_voters()), Applied::Denied);
    assert!(!store.writes(script, "tax/a") && !store.writes(anna, "tax/a") && store.writes(anna, "photos/a"));
}
