//! Long, repeated and shared filters, and those to which a client has lost the right.

use std::sync::Arc;

use gossamer_proto::limits::{MESSAGE_BYTES, TOPIC_FILTERS};
use gossamer_proto::rights::Rights;
use prost::Message;

use super::{Mesh, open_request};
use crate::account::Account;
use crate::codec::packet::{Ack, Packet, Qos, Step, Subscribe, SubscriptionOptions, reason};
use crate::state::OpenRequest;

/// However many long filters a client has, other brokers can still be told of them. They count only as long as somebody has them.
#[test]
fn long_filters() {
    let mut mesh = Mesh::new(2);
    let (client, _) = mesh.connect(1, "x", 0);
    for number in 0..200 {
        client.subscribe(&mut mesh, &format!("{number}/{}", "x".repeat(60_000)), Qos::Least);
    }
    let (want, _) = mesh.at(1).open_inlet(2);
    assert!(want.changes.len() > 10 && want.encoded_len() < MESSAGE_BYTES);
    let now = mesh.now;
    mesh.at(1).leave(client.by, true, None, now);
    assert_eq!(mesh.at(1).wanted_bytes, 0);
}

/// A client that names one filter again and again in a packet does not keep the broker busy. It may renew all that it has.
#[test]
fn repeated_filters() {
    let mut mesh = Mesh::new(1);
    let (mut client, _) = mesh.connect(1, "x", 0);
    let mut refused = |names: &[&str]| {
        let filters = names.iter().map(|name| ((*name).to_owned(), SubscriptionOptions::default())).collect();
        let now = mesh.now;
        mesh.at(1).subscribe(client.by, Subscribe { id: 7, filters, ..Subscribe::default() }, now);
        let answers = client.answers(&mut mesh);
        let [Packet::SubAck(_, codes)] = &answers[..] else { panic!("{answers:?}") };
        codes.iter().filter(|code| **code == reason::QUOTA).count()
    };
    let names: Vec<String> = (0..TOPIC_FILTERS).map(|number| number.to_string()).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    assert_eq!([refused(&names), refused(&names)], [0, 0]);
    assert_eq!(refused(&["0"; 10_000]), 10_000 - TOPIC_FILTERS);
}

/// Subscriptions to files cannot be shared, because they would never deliver anything.
#[test]
fn shared_files() {
    let mut mesh = Mesh::new(1);
    let (mut client, _) = mesh.connect(1, "x", 0);
    client.subscribe(&mut mesh, "$share/g/$files/#", Qos::Least);
    assert_eq!(client.answers(&mut mesh), [Packet::SubAck(Ack::new(7, 0), vec![reason::FILTER])]);
}

/// A client that has lost a right while it was away gets no more messages that need it: no resent, queued or new ones.
#[test]
fn lost_rights() {
    let mut mesh = Mesh::new(1);
    let (publisher, _) = mesh.connect(1, "p", 0);
    let (mut client, _) = mesh.connect(1, "x", 60);
    ["a", "b"].iter().for_each(|topic| client.subscribe(&mut mesh, topic, Qos::Least));
    client.subscribe(&mut mesh, "$files/#", Qos::Least);
    ["a", "b"].iter().for_each(|topic| publisher.publish(&mut mesh, topic, "sent", false));
    assert_eq!(client.messages(&mut mesh, false), ["sent"; 2]);
    let (by, now) = (client.by, mesh.now);
    for bucket in ["photos", "trips"] {
        mesh.at(1).publish_file(format!("$files/{bucket}/a"), bucket.into(), now);
    }
    mesh.at(1).leave(by, true, None, now);
    ["a", "b"].iter().for_each(|topic| publisher.publish(&mut mesh, topic, "waits", false));
    let grants = vec![("$topics/b".to_owned(), Rights::READ), ("trips/".to_owned(), Rights::READ)];
    let account = Arc::new(Account { by: 7, key: None, grants });
    client.by = mesh.at(1).open(OpenRequest { account, ..open_request("x", 60, 20) }, now).unwrap().by;
    ["a", "b"].iter().for_each(|topic| publisher.publish(&mut mesh, topic, "comes", false));
    assert_eq!(client.messages(&mut mesh, true), ["sent", "trips", "waits", "comes"]);
}

/// A message with QoS 2 that a client may no longer read is not sent again. The client may have got it, so its packet id is released.
#[test]
fn lost_right_to_a_sent_message() {
    let mut mesh = Mesh::new(1);
    let (mut client, _) = mesh.connect(1, "x", 60);
    client.subscribe(&mut mesh, "$files/#", Qos::Exactly);
    assert_eq!(client.answers(&mut mesh).len(), 1);
    let now = mesh.now;
    mesh.at(1).publish_file("$files/trips/a".to_owned(), "sent".into(), now);
    assert_eq!(client.messages(&mut mesh, false), ["sent"]);
    let account = Arc::new(Account { by: 7, key: None, grants: Vec::new() });
    client.by = mesh.at(1).open(OpenRequest { account, ..open_request("x", 60, 20) }, now).unwrap().by;
    assert_eq!(client.answers(&mut mesh), [Packet::Ack(Step::Released, Ack::new(1, 0))]);
    assert!(client.taken.messages.is_empty());
}

/// Once a key is no longer valid, its clients get no more changes of files, even before they are disconnected.
#[test]
fn ended_key() {
    let mut mesh = Mesh::new(1);
    let grants = vec![("trips/".to_owned(), Rights::READ)];
    let account = Arc::new(Account { by: 7, key: None, grants });
    let (mut client, _) = mesh.enter(1, OpenRequest { account, ..open_request("x", 60, 20) });
    client.subscribe(&mut mesh, "$files/#", Qos::Least);
    let now = mesh.now;
    mesh.at(1).publish_file("$files/trips/a".to_owned(), "before".into(), now);
    mesh.at(1).recheck_rights(|_| None);
    mesh.at(1).publish_file("$files/trips/b".to_owned(), "after".into(), now);
    assert_eq!(client.messages(&mut mesh, true), ["before"]);
}
