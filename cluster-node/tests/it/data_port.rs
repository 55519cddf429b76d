//! The data port over loopback: uploads and reads of chunks, and the answers to bad requests.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use gossamer_cluster_node::data::ticket::{Grant, Tickets};
use gossamer_cluster_node::storage::extents;
use gossamer_proto::hash::Hash;
use gossamer_proto::hex;
use gossamer_proto::identity::credentials::{Client, Credentials};
use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::limits::{CHUNK_BYTES, QUESTION_CHUNKS};
use gossamer_proto::rights::Rights;
use gossamer_proto::transport::local_port::HashedChunk;
use gossamer_proto::transport::read::{Question, ReadError};
use gossamer_proto::v1::{self, command::Kind};
use gossamer_world::World;
use gossamer_world::random::Kernel;

use super::port::{Port, chunk, names};

fn frame(hash: Hash, bytes: &[u8]) -> Bytes {
    let mut frame = BytesMut::new();
    frame.put_u32_le(bytes.len() as u32);
    frame.put_slice(hash.as_bytes());
    frame.put_slice(bytes);
    frame.freeze()
}

/// Uploaded chunks are stored, and can be read back exactly, in whole or in part. What is sent is counted.
#[tokio::test(flavor = "multi_thread")]
async fn there_and_back() {
    let port = Port::open().await;
    let upload = port.ticket(Grant::Upload { upload_id: [1; 16] });
    let sizes = [CHUNK_BYTES, CHUNK_BYTES, 1, CHUNK_BYTES, CHUNK_BYTES, CHUNK_BYTES, 4097];
    let chunks: Vec<Bytes> = sizes.into_iter().zip(0..).map(|(size, seed)| chunk(seed, size)).collect();
    let hashes: Vec<Hash> = chunks.iter().map(|chunk| Hash::of(chunk)).collect();
    let list = Hash::join(&hashes);
    assert_eq!(port.post("/have", &upload, &[], list.clone()).await, (200, vec![0; sizes.len()].into()));
    let body: BytesMut = hashes.iter().zip(&chunks).flat_map(|(hash, chunk)| frame(*hash, chunk)).collect();
    assert_eq!(port.post("/upload", &upload, &[], body.freeze()).await, (200, Bytes::new()));
    assert_eq!(port.post("/have", &upload, &[], list.clone()).await, (200, vec![1; sizes.len()].into()));

    let read = port.ticket(Grant::Read { list: Hash::of(&list) });
    assert!(port.read(&read, &list, 0..chunks.len()).await.unwrap() == chunks);
    assert!(port.read(&read, &list, 2..4).await.unwrap() == chunks[2..4]);
    // The last bytes are counted just after they were sent.
    let sent = (sizes.iter().sum::<usize>() + sizes[2] + sizes[3]) as u64;
    let counted = async {
        while port.peers.sent_bytes() < sent {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), counted).await.unwrap();
    assert_eq!(port.peers.sent_bytes(), sent);
    for bad in [Range { start: 3, end: 2 }, 3..3, 0..8, 0..70_000] {
        let refused = port.read(&read, &list, bad).await;
        assert!(
            matches!(&refused, Err(ReadError::Broken(why)) if why.contains("of a list of 7")),
            "{refused:?}"
        );
    }
    let long = Hash::join(&vec![hashes[2]; QUESTION_CHUNKS + 1]);
    let (ticket, most) = (port.ticket(Grant::Read { list: Hash::of(&long) }), long.slice(Hash::BYTES..));
    assert!(port.read(&ticket, &long, 0..1).await.is_err(), "more than it takes in one question");
    let ticket = port.ticket(Grant::Read { list: Hash::of(&most) });
    assert_eq!(port.read(&ticket, &most, 0..QUESTION_CHUNKS).await.unwrap().len(), QUESTION_CHUNKS);
    let suspected = Bytes::copy_from_slice(hashes[0].as_bytes());
    assert_eq!(port.post("/suspect", &read, &[], suspected).await, (200, Bytes::new()));
    assert!(port.chunks.has(&hashes[0]).unwrap(), "a good chunk stays");
}

/// Readers that take nothing hold all sender threads, and the next reader gets its chunks all the same.
#[tokio::test(flavor = "multi_thread")]
async fn silent_readers() {
    const SILENT: usize = 40;
    const CHUNKS: usize = 64;
    let port = Port::open().await;
    let content = chunk(1, CHUNK_BYTES);
    port.chunks.put(Hash::of(&content), &content, extents::Purpose::Upload).unwrap();
    let list = Hash::join(&[Hash::of(&content); CHUNKS]);
    let ticket = port.ticket(Grant::Read { list: Hash::of(&list) });
    let question = Question { ticket: ticket.clone(), list: list.clone(), wanted: 0..CHUNKS };
    let mut silent = Vec::new();
    for _ in 0..SILENT {
        silent.push(port.channels.read(&port.addr, &question).await.unwrap());
    }
    assert!(port.read(&ticket, &list, 0..2).await.unwrap() == [content.clone(), content.clone()]);
    for _ in 0..CHUNKS {
        assert!(silent[0].next(|_| ()).await.unwrap() == content, "no silent reader has lost its connection");
    }
}

/// A client that may not read everything learns of a chunk only after sending it, as long as it uses the same key.
#[tokio::test(flavor = "multi_thread")]
async fn only_what_was_brought() {
    let port = Port::open().await;
    let content = chunk(1, 70_000);
    let hash = Hash::of(&content);
    let (list, whole) = (Hash::join(&[hash]), frame(hash, &content));
    let held =
        async |grant: Grant| port.post("/have", &port.ticket(grant), &[], list.clone()).await.1[0] == 1;
    let bring = |upload: u8, key| Grant::Bring { upload_id: [upload; 16], key };
    let upload = port.ticket(Grant::Upload { upload_id: [1; 16] });
    assert_eq!(port.post("/upload", &upload, &[], whole.clone()).await.0, 200);
    assert!(held(Grant::Upload { upload_id: [2; 16] }).await && !held(bring(1, 7)).await);
    assert_eq!(port.post("/upload", &port.ticket(bring(3, 7)), &[], whole).await.0, 200);
    assert!(held(bring(4, 7)).await && !held(bring(3, 8)).await);
}

/// Every bad request gets its status and a line of text, and leaves nothing behind.
#[tokio::test(flavor = "multi_thread")]
async fn refusals() {
    let port = Port::open().await;
    let (good, bad) = (chunk(1, 70_000), chunk(2, 70_000));
    let (hash, list) = (Hash::of(&good), Hash::join(&[Hash::of(&good)]));
    let upload = port.ticket(Grant::Upload { upload_id: [1; 16] });
    let read = port.ticket(Grant::Read { list: Hash::of(&list) });
    let others = Tickets::new(&World::real()).issue(&Grant::Upload { upload_id: [1; 16] });
    let mut long = BytesMut::from(&(CHUNK_BYTES as u32 + 1).to_le_bytes()[..]);
    long.put_slice(&chunk(3, 3 << 20));
    let whole = frame(hash, &good);
    for (status, path, ticket, body) in [
        (404, "/", &upload, Bytes::new()),
        (403, "/upload", &others, whole.clone()),
        (403, "/upload", &read, whole.clone()),
        (403, "/have", &read, list.clone()),
        (400, "/have", &upload, list.slice(1..)),
        (400, "/have", &upload, Bytes::from(vec![0; 32 * 1025])),
        (422, "/upload", &upload, frame(hash, &bad)),
        (400, "/upload", &upload, long.freeze()),
        (400, "/upload", &upload, frame(hash, &[])),
        (400, "/upload", &upload, whole.slice(..whole.len() - 1)),
    ] {
        let (found, text) = port.post(path, ticket, &[], body).await;
        assert_eq!(found, status, "{path}: {text:?}");
        assert!(text.ends_with(b"\n") && text.len() > 10, "{text:?}");
    }
    let other = Hash::join(&[Hash::of(&bad)]);
    for (ticket, list) in [(&upload, &list), (&read, &other)] {
        let refused = port.read(ticket, list, 0..1).await;
        assert!(matches!(&refused, Err(ReadError::Broken(why)) if why.contains("ticket")), "{refused:?}");
    }
    let refused = port.read(&read, &list, 0..1).await;
    assert!(matches!(refused, Err(ReadError::Gone(_))), "{refused:?}");
    // A client that is refused at the first chunk gets the answer even if it goes on sending a whole window.
    let rest = frame(hash, &bad).repeat(33 * CHUNK_BYTES / bad.len());
    let early = Bytes::from([&frame(hash, &bad)[..], &rest[..]].concat());
    for _ in 0..5 {
        assert_eq!(port.post("/upload", &upload, &[], early.clone()).await.0, 422);
    }
    for hash in [hash, Hash::of(&bad)] {
        assert!(!port.chunks.has(&hash).unwrap(), "nothing is stored");
    }
    assert_eq!(port.post("/upload", &upload, &[], whole).await.0, 200, "the port still serves");
}

/// A watcher gets the changes of names with its prefix: those that it does not know yet, and new ones as soon as they are applied. Its
/// ticket is for this prefix only.
#[tokio::test]
async fn changes_of_files() {
    let port = Port::open().await;
    (1..5).for_each(|index| port.put(index, &format!("files/{index}")));
    let named = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    let known = port.next_changes("files/", "files/", 2).await.unwrap();
    assert_eq!(known, (named(&["files/3", "files/4"]), 4));
    let later = port.next_changes("files/6", "files/6", 4);
    let (later, ()) =
        tokio::join!(later, async { (5..8).for_each(|index| port.put(index, &format!("files/{index}"))) });
    assert_eq!(later.unwrap().0, named(&["files/6"]));
    let refusal = port.next_changes("files/", "", 2).await.unwrap_err();
    assert!(refusal.to_string().contains("something else"), "{refusal}");
}

/// A key gets only changes of names that it may read, and learns how far the log has come all the same. When the key ends, so does its
/// watch.
#[tokio::test]
async fn changes_for_a_key() {
    let lab = Token::draw("lab", &Kernel).unwrap();
    let (anna, server) = (lab.for_client("anna", &Kernel).unwrap(), Credentials::from(lab));
    let (key, greeting) = (anna.client_key().unwrap().public(), *anna.greeting().secret());
    server.know_clients(BTreeMap::from([(key, Client { number: 2, greeting })]));
    let port = Port::between(&Trust::Cluster(server.clone()), Trust::Cluster(anna.into())).await;
    port.put(1, "trips/a");
    let add = v1::AddKey {
        name: "anna".to_owned(),
        public_key: Bytes::copy_from_slice(key.as_bytes()),
        greeting: Bytes::copy_from_slice(&greeting),
        grants: vec![v1::Grant {
            scope: "trips/".to_owned(),
            rights: Rights::READ.number().into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    port.apply(2, Kind::AddKey(add));
    (3..).zip(["photos/a", "trips/b", "photos/b"]).for_each(|(index, name)| port.put(index, name));
    let mut stream = port.watch("", "", 1).await;
    let first = stream.next().await.unwrap();
    assert_eq!((names(first.changes), first.upto), (vec!["trips/b".to_owned()], 5));
    let beyond = port.watch("", "", 4).await.next().await.unwrap();
    assert_eq!((beyond.changes, beyond.upto), (Vec::new(), 5));
    server.know_clients(BTreeMap::new());
    assert!(stream.next().await.is_err());
}

/// Calls need the same tickets as requests on a connection, show damage, and end with their key.
#[tokio::test]
async fn calls() {
    let lab = Token::draw("lab", &Kernel).unwrap();
    let (anna, server) = (lab.for_client("anna", &Kernel).unwrap(), Credentials::from(lab));
    let (key, greeting) = (anna.client_key().unwrap().public(), *anna.greeting().secret());
    server.know_clients(BTreeMap::from([(key, Client { number: 2, greeting })]));
    let port = Port::between(&Trust::Cluster(server.clone()), Trust::Cluster(anna.into())).await;
    port.channels.probe(&port.addr).await.unwrap();
    assert!(port.channels.local_port("127.0.0.1:1").is_none());
    let local = port.channels.local_port(&port.addr).unwrap();

    let content = HashedChunk::of(chunk(1, 5000));
    let (hash, list) = (content.hash(), Hash::join(&[content.hash()]));
    let read = port.ticket(Grant::Read { list: Hash::of(&list) });
    let [own, other] = [2, 3].map(|key| port.ticket(Grant::Bring { upload_id: [key as u8; 16], key }));
    let question = |ticket: &Bytes| Question { ticket: ticket.clone(), list: list.clone(), wanted: 0..1 };
    assert_eq!(local.store(&hex(&read), content.clone(), 5000).await.unwrap_err().status, 403);
    assert_eq!(local.have(&hex(&read), vec![hash]).await.unwrap_err().status, 403);
    assert!(matches!(local.read(question(&read)).await, Err(ReadError::Gone(_))));
    local.store(&hex(&own), content.clone(), 5000).await.unwrap();
    assert_eq!(local.have(&hex(&own), vec![hash]).await.unwrap()[..], [1]);
    assert_eq!(local.have(&hex(&other), vec![hash]).await.unwrap()[..], [0]);
    assert!(matches!(local.read(question(&own)).await, Err(ReadError::Broken(_))));
    assert_eq!(local.read(question(&read)).await.unwrap(), (hash, content.bytes().clone()));

    port.damage(content.bytes());
    assert_ne!(local.read(question(&read)).await.unwrap().0, hash);
    server.know_clients(BTreeMap::new());
    assert!(port.channels.local_port(&port.addr).is_none());
}
