//! Keys of people and programs: what they permit, and what they do not.

use std::fs;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use gossamer_client::Condition;
use gossamer_proto::channel::Channels;
use gossamer_proto::hash::Hash;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::token::Token;
use gossamer_proto::trust::Trust;
use gossamer_proto::v1::door_client::DoorClient;
use gossamer_proto::v1::{self, Code, outcome, put_outcome, task};
use gossamer_world::World;
use prost::Message;

use super::clients::Clients;
use super::lab::Lab;
use crate::cluster::{wait, wait_lasting};
use crate::content::{self, MIB};

/// The name of [`by_hash`], to pass with `--exact`.
const TEST_NAME: &str = "lan::keys::by_hash";
/// The environment variable with the key to use, and the hash of a chunk that it may not read. Without it, no request is sent.
const BY_HASH_VARIABLE: &str = "GOSSAMER_TEST_BY_HASH";

/// Starts a cluster of h1 and these hosts, and waits until its level supports keys.
#[track_caller]
fn start_cluster<'lab>(lab: &'lab Lab, others: &[&str]) -> Clients<'lab> {
    let clients = lab.found("h1", "lab");
    clients.up(others);
    wait("all machines", || (clients.nodes("h1").len() == others.len() + 1).then_some(()));
    wait_lasting("the level that has keys", || {
        clients.status("h1").filter(|status| status["level"].as_u64() >= Some(2)).map(drop)
    });
    clients
}

/// Adds a key, and returns clients that use it.
#[track_caller]
fn add<'lab>(lab: &'lab Lab, clients: &Clients<'_>, args: &[&str]) -> Clients<'lab> {
    let printed = clients.run("h1", &[&["key", "add"][..], args].concat()).ok().text();
    Clients::new(lab, printed.trim().to_owned())
}

/// A key for one folder can read that folder with every command, on any machine. Each command that would read, write or manage anything
/// else is refused with exit code 6, and nothing changes. Requests by the hash of a chunk are refused, too.
#[test]
fn one_folder() {
    let Some(lab) = Lab::start(3) else { return };
    let clients = start_cluster(&lab, &["h2"]);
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
    let anna = add(&lab, &clients, &["anna", "--read", "trips/"]);

    anna.check("h3", "trips/2026/film", 1, 9 * MIB);
    anna.check("h2", "trips/note", 2, 100);
    let dir = lab.path("h3").join("got");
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
        &["hook", "add", "trips/", "http://10.1.0.3/"],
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

    let said = clients.run("h1", &["key", "grant", "anna", "--revoke", "trips/2026/"]).ok().stderr;
    assert!(said.contains("anna may still read trips/"), "{said}");

    let program = std::env::current_exe().unwrap();
    let secret = Hash::of(&content::bytes(3, MIB)).to_string();
    let ben = add(&lab, &clients, &["ben", "--own", "trips/"]);
    let asked = format!("{BY_HASH_VARIABLE}={} {secret}", ben.token);
    let words = ["env", &asked, program.to_str().unwrap(), "--ignored", "--exact", "--nocapture", TEST_NAME];
    let ran = lab.run("h3", &words).ok();
    assert!(ran.text().contains("nothing was given away"), "{ran:?}");
    assert_eq!(names(&clients), before);
}

/// Runs only when [`one_folder`] starts it on a host of its lab; on its own it does nothing.
#[test]
#[ignore = "lan::keys::one_folder runs it, inside a host of the lab"]
fn by_hash() {
    let Ok(asked) = std::env::var(BY_HASH_VARIABLE) else { return };
    let (key, secret) = asked.split_once(' ').unwrap();
    let secret = Hash::from_hex(secret).unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let trust = Trust::Cluster(key.parse::<Token>().unwrap().into());
        let channels = Channels::new(&World::real(), trust);
        let mut door = DoorClient::new(channels.grpc("10.1.0.1:4068").unwrap());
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
    println!("nothing was given away");
}

/// A key is ended while one machine is cut off, and while the key's owner uploads a file and follows a topic. No read that begins later
/// succeeds, not even on the cut-off machine, before or after it is back. No part of the file appears. Everybody can see who did what.
#[test]
fn ended() {
    let Some(lab) = Lab::start(4) else { return };
    let clients = start_cluster(&lab, &["h2", "h3"]);
    clients.wait_voters("h1", 3);
    let anna = add(&lab, &clients, &["anna", "--own", "trips/", "--topics", "s/#"]);
    anna.put("h4", "trips/film", 1, 3 * MIB);
    anna.check("h2", "trips/film", 1, 3 * MIB);
    let ben = add(&lab, &anna, &["ben", "--read", "trips/"]);
    ben.check("h4", "trips/film", 1, 3 * MIB);

    let go_on = lab.path("h4").join("go-on");
    let uploads = format!(
        "(head -c 64M /dev/urandom; until [ -e {} ]; do sleep 0.1; done; head -c 64M /dev/urandom) | \
         gossamer put - trips/endless --queue 10.1.0.1:4068; echo ended $?",
        go_on.display()
    );
    lab.spawn("h4", "upload", &["bash", "-c", &uploads], &[("GOSSAMER_TOKEN", &anna.token)]);
    wait("the upload to begin", || {
        let nodes = clients.nodes("h1");
        nodes.iter().any(|node| node["stored_bytes"].as_u64() > Some(12 * MIB as u64)).then_some(())
    });
    let watches = "gossamer watch --queue 10.1.0.1:4068; echo ended $?";
    lab.spawn("h4", "watch", &["bash", "-c", watches], &[("GOSSAMER_TOKEN", &anna.token)]);
    wait("the watch to begin", || {
        anna.put("h4", "trips/seen", 2, 10);
        lab.log("h4", "watch").contains("trips/seen").then_some(())
    });
    let follows = "gossamer sub s/x --queue 10.1.0.1:4068; echo ended $?";
    lab.spawn("h4", "sub", &["bash", "-c", follows], &[("GOSSAMER_TOKEN", &anna.token)]);
    wait("the subscription to begin", || {
        clients.run("h4", &["pub", "s/x", "seen"]).ok();
        lab.log("h4", "sub").contains("seen").then_some(())
    });
    lab.call(&["cut", "h2", "all"]);
    clients.run("h1", &["key", "end", "anna", "--timeout", "60s"]).ok();
    for name in ["watch", "sub"] {
        wait("a follower to end", || lab.log("h4", name).contains("ended 6").then_some(()));
    }
    let read = |host: &str| anna.run(host, &["cat", "trips/film", "--timeout", "5s"]).code;
    // A busy machine may not answer in time, but none may serve the read.
    let wait_refused = |host: &str| {
        wait("the key to be refused", || match read(host) {
            0 => panic!("a key that has ended still reads at {host}"),
            code => (code == 6).then_some(()),
        });
    };
    assert_ne!(read("h2"), 0, "it passes no barrier");
    wait_refused("h4");
    fs::write(go_on, "").unwrap();
    let log =
        wait("the upload to end", || Some(lab.log("h4", "upload")).filter(|log| log.contains("ended ")));
    assert!(log.contains("ended 6"), "{log}");
    lab.call(&["heal"]);
    wait_refused("h2");
    clients.run("h4", &["stat", "trips/endless"]).exit(3);
    ben.check("h2", "trips/film", 1, 3 * MIB);

    let film = &clients.run("h4", &["stat", "trips/film", "--json"]).ok().json()[0];
    assert_eq!(film["by"], "anna");
    let audit = clients.run("h4", &["audit", "--json"]).ok().json();
    let of_keys: Vec<_> =
        audit.iter().filter(|change| change["change"].as_str().unwrap().starts_with("key")).collect();
    let told = of_keys.iter().map(|change| {
        let part = |name: &str| change[name].as_str().unwrap_or("-").to_owned();
        [part("change"), part("object"), part("by")].join(" ")
    });
    assert_eq!(told.collect::<Vec<_>>(), ["key ended anna -", "key added ben anna", "key added anna -"]);
}

/// A key expires at its end date, and a new key can then take its name. No two keys have the same id.
#[test]
fn until() {
    let Some(lab) = Lab::start(2) else { return };
    let clients = start_cluster(&lab, &[]);
    clients.put("h2", "trips/note", 1, 100);
    let soon = humantime::format_rfc3339_seconds(SystemTime::now() + Duration::from_secs(15)).to_string();
    let anna = add(&lab, &clients, &["anna", "--read", "/", "--until", &soon]);
    anna.check("h2", "trips/note", 1, 100);
    clients.run("h2", &["key", "add", "anna", "--read", "trips/"]).exit(4);
    wait("the key to end", || (anna.run("h2", &["ls"]).code == 6).then_some(()));
    let next = add(&lab, &clients, &["anna", "--write", "trips/"]);
    next.run("h2", &["cat", "trips/note"]).exit(6);
    next.run("h2", &["put", "/etc/services", "trips/services"]).ok();
    anna.run("h2", &["ls"]).exit(6);

    let with_id = |name: &str| clients.run("h2", &["key", "add", name, "--id", "app", "--read", "trips/"]);
    with_id("ben").ok();
    with_id("cora").fails(2, "a key with the id app already");
}
