//! Hooks and mirrors: the rights needed to add and end them, and their progress.

use gossamer_records::rights::{EVERYTHING, GUESTS, Rights};
use gossamer_records::subscription::MIRRORS;
use gossamer_records::v1::{self, command::Kind, subscription::Target};
use prost::Message;

use super::fake;
use super::keys::Store;
use super::random::{entry, own};
use crate::catalogue::Applied;

fn subscribe(prefix: &str, target: Target) -> Kind {
    let subscription = v1::Subscription { prefix: prefix.into(), target: Some(target), by: 99 };
    Kind::Subscribe(v1::Subscribe { subscription: Some(subscription), list: false })
}

pub(super) fn hook(prefix: &str, url: &str) -> Kind {
    subscribe(
        prefix,
        Target::Hook(v1::Hook { url: url.into(), secret: vec![7; 32].into(), only_saves: false }),
    )
}

fn mirror(prefix: &str, there: &str) -> Kind {
    let mirror = v1::Mirror { cluster: "beta".into(), prefix: there.into(), ..v1::Mirror::default() };
    subscribe(prefix, Target::Mirror(mirror))
}

pub(super) fn end(number: u64, prefix: &str) -> Kind {
    Kind::Unsubscribe(v1::Unsubscribe { number, prefix: prefix.into() })
}

/// Owners of a folder decide about its hooks. Mirrors use the rights that all guests have in another cluster, so adding one also needs the
/// rights to read and write everything here. Duplicate hooks, and mirrors that would delete each other's files, are refused.
#[test]
fn owners_decide() {
    let mut store = Store::new();
    let anna = store.add("anna", &[("trips/", Rights::OWN)]);
    let ben = store.add("ben", &[("trips/", Rights::OWN), (EVERYTHING, Rights::READ | Rights::WRITE)]);
    assert_eq!(
        store.apply(anna, hook("trips/2026/", "http://h/?a")),
        Applied::Subscribed { number: store.next }
    );
    let first = store.next;
    for (by, kind, expected) in [
        (anna, hook("trips/2026/", "http://h/?a"), Applied::Condition { found: Some(first) }),
        (anna, hook("tri", "http://h"), Applied::Denied),
        (GUESTS, hook("trips/", "http://h"), Applied::Denied),
        (anna, mirror("trips/", "copy/"), Applied::Denied),
        (ben, mirror("photos/", "copy/"), Applied::Denied),
        (ben, mirror("trips/", ""), Applied::Invalid),
        (ben, mirror("trips", "copy/"), Applied::Denied),
        (0, mirror("trips/a", "copy/"), Applied::Invalid),
        (0, hook("/trips", "http://h"), Applied::Invalid),
        (0, hook("trips/", &"h".repeat(2049)), Applied::Invalid),
        // The rights are those for the prefix that the command names.
        (anna, end(first, "trips/"), Applied::NotFound),
        (anna, end(first + 1, "trips/"), Applied::NotFound),
        (anna, end(first, ""), Applied::Denied),
        (anna, Kind::NoteProgress(v1::NoteProgress::default()), Applied::Denied),
    ] {
        assert_eq!(store.apply(by, kind.clone()), expected, "{kind:?}");
    }
    assert!(matches!(store.apply(ben, mirror("trips/", "copy/")), Applied::Subscribed { .. }));
    assert!(matches!(store.apply(0, mirror("photos/", "copy/a/")), Applied::Condition { .. }));
    assert_eq!(store.apply(ben, end(first, "trips/2026/")), Applied::Configured);

    let noted = store.catalogue.noted_changes().unwrap();
    let Some(Kind::Subscribe(told)) = noted[2].command.clone().unwrap().kind else { panic!("{noted:?}") };
    let Some(Target::Hook(told)) = told.subscription.unwrap().target else { panic!("no hook") };
    assert_eq!((told.url.as_str(), told.secret.len()), ("http://h/", 0), "secrets are not told");
}

/// The number of mirrors is limited. Hooks do not count among them.
#[test]
fn mirrors_are_bounded() {
    let mut store = Store::new();
    let mut subscribed = |kind| matches!(store.apply(0, kind), Applied::Subscribed { .. });
    let there = |number| format!("copy/{number}/");
    assert!((0..MIRRORS).all(|number| subscribed(mirror("trips/", &there(number)))));
    assert!(!subscribed(mirror("trips/", &there(MIRRORS))) && subscribed(hook("trips/", "http://h")));
}

/// Progress is noted for subscriptions that still exist. It survives a restart, and is covered by the digest.
#[test]
fn progress() {
    let mut store = Store::new();
    let numbers = ["http://a", "http://b"].map(|url| {
        assert!(matches!(store.apply(0, hook("trips/", url)), Applied::Subscribed { .. }));
        store.next
    });
    assert_eq!(store.apply(0, end(numbers[0], "trips/")), Applied::Configured);
    let of =
        |number, index| v1::Progress { number, index, listed: Some("trips/a".into()), ..Default::default() };
    let note = v1::NoteProgress { progress: vec![of(numbers[0], 50), of(numbers[1], 60)] };
    store.next += 1;
    store.catalogue.apply(vec![entry(store.next, vec![own(Kind::NoteProgress(note))])]).unwrap();
    let known = store.catalogue.subscriptions().unwrap();
    assert_eq!((known.len(), &known[0].1, known[0].0.by), (1, &of(numbers[1], 60), 0));
    assert_eq!(fake::catalogue(&store.backend).0.subscriptions().unwrap(), known);
    let (_, row) = fake::rows(&store.backend, "p", "q").remove(0);
    assert_eq!(v1::Progress::decode(row).unwrap(), of(0, 60), "the number is only in the key");
    let (_, recomputed, kept) = store.catalogue.recompute_digest().unwrap();
    assert_eq!(recomputed, kept);
}
