//! Keys of people and programs: what they permit, and what they do not.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use gossamer_client::Condition;
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::level;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::v1::door_client::DoorClient;
use gossamer_proto::v1::{self, Code, outcome, put_outcome, task};
use gossamer_world::World;
use prost::Message;

use crate::cluster::wait_lasting;
use crate::content::{self, MIB};
use crate::hosts::{Clients, Hosts};

/// Starts a cluster of h1 and these hosts, and waits until its level supports keys.
#[track_caller]
fn start_cluster<'hosts>(hosts: &'hosts Hosts, others: &[&str]) -> Clients<'hosts> {
    let clients = hosts.found("h1", "lab");
    clients.up(others);
    wait_lasting("all machines", || (clients.nodes("h1").len() == others.len() + 1).then_some(()));
    clients.wait_level("h1", level::OLDEST_SERVED);
    clients
}

/// A key for one folder can read that folder with every command, on any machine. Each command that would read, write or manage anything
/// else is refused with exit code 6, and nothing changes. Requests by the hash of a chunk are refused, too.
#[test]
fn one_folder() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let clients = start_cluster(&hosts, &["h2"]);
    for (name, seed, length) in [
        ("trips/2026/film", 1, 9 * MIB),
        ("trips/note", 2, 100),
        ("photos/film", 3, MIB),
        ("photos/note", 4, 100),
    ] {
        clients.put("h3", name, seed, length);
    }
    let names = |clients: &Clients<'_>| clients.run("h3", &["find", "*", "--json"]).ok().text();
    let before = names(&clients);
    let anna = clients.add_key("h1", &["anna", "--read", "trips/"]);

    anna.check("h3", "trips/2026/film", 1, 9 * MIB);
    anna.check("h2", "trips/note", 2, 100);
    let dir = hosts.path("h3").join("got");
    let dir = dir.to_str().unwrap();
    anna.run("h3", &["get", "-r", "trips/", dir]).ok();
    assert_eq!(anna.run("h3", &["ls"]).ok().text().lines().count(), 1, "it sees one bucket");
    let listed = anna.run("h3", &["ls", "-r", "--json"]).ok().json();
    assert!(
        listed.len() == 2 && listed.iter().all(|file| file["name"].as_str().unwrap().starts_with("trips/"))
    );
    for allowed in
        [&["du"][..], &["stat", "trips/note"], &["status"], &["nodes"], &["tree"], &["ping"], &["key", "ls"]]
    {
        anna.run("h3", allowed).ok();
    }

    let id = clients.id("h3", "h2").to_string();
    let (film, new_dir) = (format!("{dir}/2026/film"), format!("{dir}-new"));
    for refused in [
        &["ls", "photos/"][..],
        &["ls", "-r", "photos/"],
        &["du", "photos/"],
        &["watch", "photos/"],
        &["cat", "photos/film"],
        &["cat", "photos/note"],
        &["cat", "photos/nothing"],
        &["stat", "photos/note"],
        &["get", "-r", "photos/", dir],
        &["sync", "photos/", dir],
        &["put", "/etc/services", "trips/new"],
        &["put", "/etc/hostname", "trips/note"],
        &["put", "/etc/hostname", "photos/new"],
        &["put", &film, "trips/film"],
        &["put", "-r", dir, "trips/"],
        &["sync", dir, "photos/new/"],
        &["cp", "trips/note", "trips/copy"],
        &["cp", "photos/note", "trips/copy"],
        &["cp", "-r", "trips/", "photos/trips/"],
        &["mv", "trips/note", "trips/moved"],
        &["rm", "trips/note"],
        &["rm", "photos/note"],
        &["rm", "-r", "--yes", "trips/"],
        &["hook", "add", "trips/", "http://127.0.0.3/"],
        &["mirror", "trips/", "beta:trips/", "--follow"],
        &["clusters"],
        &["verify"],
        &["recover"],
        &["config"],
        &["config", "set", "voters", "1"],
        &["node", "remove", &id, "--yes"],
        &["token", "new"],
        &["audit"],
        &["key", "add", "eve", "--read", "trips/"],
        &["key", "grant", "anna", "--write", "trips/"],
        &["key", "end", "anna"],
        &["up", "--dir", &new_dir],
    ] {
        let ran = anna.run("h3", refused);
        assert_eq!(ran.code, 6, "{refused:?}: {ran:?}");
        assert!(ran.stderr.contains("anna"), "{refused:?} does not say who may not: {ran:?}");
    }
    let both = anna.run("h3", &["stat", "--json", "photos/note", "trips/note"]).exit(6).json();
    assert_eq!(both[0]["name"], "trips/note", "a name that is refused keeps the next one from nothing");
    let said = anna.run("h3", &["rm", "trips/note"]).stderr;
    assert!(said.contains("gossamer key grant anna --write trips/"), "{said}");

    let said = clients.run("h1", &["key", "grant", "anna", "--revoke", "trips/2026/"]).exit(4).stderr;
    assert!(said.contains("anna may still read trips/"), "{said}");

    let ben = clients.add_key("h1", &["ben", "--own", "trips/"]);
    let cora = ben.add_key("h1", &["cora", "--own", "trips/2026/"]);
    // The wider right is in a place that cora does not own.
    cora.run("h1", &["key", "grant", "anna", "--revoke", "trips/2026/"])
        .fails(4, "anna may still read trips/");
    assert_hash_is_useless(&hosts.queue_address("h1"), &ben.token, Hash::of(&content::bytes(3, MIB)));
    assert_eq!(names(&clients), before);
}

/// The owner of `trips/` knows the hash of a chunk in another folder, and gets its content by no request.
fn assert_hash_is_useless(queue: &str, key: &str, secret: Hash) {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let trust = Trust::Cluster(key.parse::<Token>().unwrap().into());
        let channels = Channels::new(&World::real(), trust);
        let mut door = DoorClient::new(channels.grpc(queue).unwrap());
        let known_index =
            door.describe(v1::DescribeRequest::default()).await.unwrap().into_inner().known_index;
        let ask = async |queue: v1::Queue, kind| {
            let task = Bytes::from(v1::Task { kind: Some(kind) }.encode_to_vec());
            let request =
                v1::Request { id: 1, queue: queue.into(), time_left_ms: 30_000, task, ..Default::default() };
            // The stream must stay open: its end would cancel the request.
            let requests = stream::iter([request]).chain(stream::pending());
            let mut answers = door.clone().submit(requests).await.unwrap().into_inner();
            let answer = answers.message().await.unwrap().expect("an answer");
            v1::Outcome::decode(answer.outcome).unwrap().kind.unwrap()
        };
        let hashes = Hash::join(&[secret]);
        for (name, expected) in
            [("", Code::Refused), ("photos/film", Code::Refused), ("trips/note", Code::NotFound)]
        {
            let serve =
                v1::Serve { hashes: hashes.clone(), name: name.to_owned(), first: 0, ..Default::default() };
            match ask(v1::Queue::ReadQueue, task::Kind::Serve(serve)).await {
                outcome::Kind::Failure(failure) => {
                    assert_eq!(failure.code(), expected, "{name}: {failure:?}")
                }
                other => panic!("{name}: {other:?}"),
            }
        }
        // If the key could commit a file that refers to the chunk, it could read the chunk through that file.
        let operation = v1::Operation { session: vec![1; 16].into(), known_index, ..Default::default() };
        let commit = v1::CommitWrite {
            operation: Some(operation.clone()),
            upload_id: vec![2; 16].into(),
            name: "trips/stolen".to_owned(),
            originals: ["photos/film", "trips/note"].map(str::to_owned).into(),
            size: MIB as u64,
            blake3: hashes.clone(),
            chunks: hashes.clone(),
            ..Default::default()
        };
        let open = v1::OpenWrite {
            upload_id: vec![2; 16].into(),
            name: "trips/stolen".to_owned(),
            known: hashes.clone(),
            ..Default::default()
        };
        match ask(v1::Queue::LeaderQueue, task::Kind::OpenWrite(open)).await {
            outcome::Kind::Opened(opened) => assert_eq!(opened.held[..], [0]),
            other => panic!("{other:?}"),
        }
        let committed = ask(v1::Queue::LeaderQueue, task::Kind::CommitWrite(commit)).await;
        assert_eq!(committed, outcome::Kind::Missing(v1::Missing { hashes }));
        // Each put of a combined request is judged by the key of the connection, whichever requester it names.
        let put = |(name, sequence): (&str, u64)| v1::Put {
            operation: Some(v1::Operation { sequence, by: MEMBER, ..operation.clone() }),
            name: name.to_owned(),
            blake3: Hash::join(&[Hash::of(b"")]),
            condition: Some(Condition::IfVersion(1).into()),
            ..Default::default()
        };
        let puts = [("trips/combined", 1), ("photos/combined", 2)].map(put).into();
        let puts = v1::Puts { puts }.encode_to_vec().into();
        let outcome::Kind::PutOutcomes(many) =
            ask(v1::Queue::LeaderQueue, task::Kind::PutMany(v1::PutMany { puts })).await
        else {
            panic!("no outcome for each put")
        };
        let code = |outcome: v1::PutOutcome| match outcome.kind {
            Some(put_outcome::Kind::Failure(failure)) => failure.code(),
            other => panic!("{other:?}"),
        };
        assert_eq!(many.outcomes.into_iter().map(code).collect::<Vec<_>>(), [Code::Condition, Code::Refused]);
    });
}

/// A key expires at its end date, and a new key can then take its name. No two keys have the same id.
#[test]
fn until() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let clients = start_cluster(&hosts, &[]);
    clients.put("h2", "trips/note", 1, 100);
    // Nothing can be said of a key whose date has passed before a busy machine has used it. The next key then lasts longer.
    let anna =
        [3, 12, 48].into_iter().find_map(|seconds| use_until(&hosts, &clients, Duration::from_secs(seconds)));
    let anna = anna.expect("a key that was used before its date");
    wait_lasting("the key to end", || (anna.run("h2", &["ls"]).code == 6).then_some(()));
    let next = clients.add_key("h1", &["anna", "--write", "trips/"]);
    next.run("h2", &["cat", "trips/note"]).exit(6);
    next.run("h2", &["put", "/etc/services", "trips/services"]).ok();
    anna.run("h2", &["ls"]).exit(6);

    let with_id = |name: &str| clients.run("h2", &["key", "add", name, "--id", "app", "--read", "trips/"]);
    with_id("ben").ok();
    with_id("cora").fails(2, "a key with the id app already");
}

/// Adds the key `anna` for so long, and asserts that it works and that its name is taken. Returns None if its date came first.
fn use_until<'hosts>(
    hosts: &'hosts Hosts,
    clients: &Clients<'_>,
    lifetime: Duration,
) -> Option<Clients<'hosts>> {
    let until = humantime::format_rfc3339_seconds(SystemTime::now() + lifetime).to_string();
    let added = clients.run("h1", &["key", "add", "anna", "--read", "/", "--until", &until]);
    let anna = Clients::new(hosts, added.text().trim().to_owned());
    let read = anna.run("h2", &["cat", "trips/note"]);
    let namesake = clients.run("h2", &["key", "add", "anna", "--read", "trips/"]);
    if SystemTime::now() >= humantime::parse_rfc3339(&until).unwrap() {
        if namesake.code == 0 {
            clients.run("h1", &["key", "end", "anna"]).ok();
        }
        return None;
    }
    added.ok();
    assert!(read.ok().stdout == content::bytes(1, 100));
    namesake.exit(4);
    Some(anna)
}
