//! Reads that use several nodes, work around bad ones, and return a single version.

use std::time::Instant;

use futures_util::future::join_all;
use gossamer_client::{GetError, PutOptions, Silent, StreamSink};
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::PART_CHUNKS;

use crate::fake::Fake;
use crate::writes::content;

/// If a node sends a chunk with a flipped byte, the client reports it to that node and gets the right data from the other.
#[tokio::test(flavor = "multi_thread")]
async fn bad_bytes() {
    let fake = Fake::start().await;
    let bytes = content(40 << 20);
    fake.client().put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    for node in [1, 2] {
        let bad = Hash::of(&bytes[5 << 20..6 << 20]);
        fake.state().flipped = Some((node, bad));
        // The nodes take turns, so every other read asks the bad node first. On a very busy machine its answer may be late, and the
        // other node is asked instead. Each read uses a new client, which does not remember that.
        for _ in 0..10 {
            assert!(fake.client().get_bytes("a", 1 << 30).await.unwrap().1 == bytes);
            if !fake.state().suspects.is_empty() {
                break;
            }
        }
        let suspects = std::mem::take(&mut fake.state().suspects);
        assert!(!suspects.is_empty() && suspects.iter().all(|suspect| *suspect == (node, bad)));
    }
    assert!(fake.state().largest_read <= PART_CHUNKS);
}

/// Small files are fetched together and returned in order. Files that are missing, large or damaged are left to reads of their own.
#[tokio::test]
async fn together() {
    let fake = Fake::start().await;
    let client = fake.client();
    for (name, size) in [("a", 1), ("b", 60_000), ("large", 70_000), ("bad", 100), ("empty", 0)] {
        client.put_bytes(name, content(size), PutOptions::default()).await.unwrap();
    }
    fake.state().inline.insert("files/bad".to_owned(), content(99));
    let names = ["b", "no such file", "a", "large", "bad", "empty"].map(str::to_owned);
    let found = client.get_together(&names, &Silent).await.unwrap();
    let sizes: Vec<_> = found.iter().map(|found| found.as_ref().map(|(info, _)| info.size)).collect();
    assert_eq!(sizes, [Some(60_000), None, Some(1), None, None, Some(0)]);
    assert!(found.into_iter().flatten().all(|(info, bytes)| bytes == content(info.size as usize)));
    assert!(client.get_together(&["".to_owned()], &Silent).await.is_err());
}

/// Concurrent reads share requests once the client has found only small files, and each gets its own file. A read that the shared request
/// cannot answer gets the same result as alone. After a missing or large file, each read has a request of its own again.
#[tokio::test]
async fn combined() {
    let fake = Fake::start().await;
    let client = fake.client();
    let size = |name: &str| name.parse().unwrap_or(100_000);
    let small: Vec<String> = (0..32).map(|size| size.to_string()).collect();
    let small: Vec<&str> = small.iter().map(String::as_str).collect();
    for name in small.iter().chain(&["large", "99"]) {
        client.put_bytes(name, content(size(name)), PutOptions::default()).await.unwrap();
    }
    fake.state().inline.insert("files/99".to_owned(), content(100).slice(1..));
    // Not all requests: if the large file is late, a second node is asked for it, and that request may arrive after the read has ended.
    let requests_for = async |names: &[&str]| {
        let before = fake.state().look_ups;
        let results = join_all(names.iter().map(|name| client.get_bytes(name, 1 << 20))).await;
        for (name, result) in names.iter().zip(results) {
            match *name {
                "missing" => assert!(matches!(result, Err(GetError::NotFound(_))), "{result:?}"),
                "99" => assert!(result.unwrap_err().to_string().contains("do not match their hash")),
                _ => assert!(result.unwrap().1 == content(size(name)), "{name}"),
            }
        }
        fake.state().look_ups - before
    };
    assert_eq!(requests_for(&small).await, 32, "nothing is known of the sizes");
    assert_eq!(requests_for(&small).await, 3, "the first read leaves at once");
    assert_eq!(requests_for(&["1"]).await, 1);
    requests_for(&["1", "2", "99", "3"]).await;
    assert_eq!(requests_for(&["1", "2", "missing", "3"]).await, 3, "the missing file is asked for again");
    assert_eq!(requests_for(&small).await, 32);
    requests_for(&["1", "2", "large", "3"]).await;
    assert_eq!(requests_for(&small).await, 32);
}

/// If a node breaks off every answer, the rest of each part comes from the other node.
#[tokio::test(flavor = "multi_thread")]
async fn broken_off() {
    let fake = Fake::start().await;
    let client = fake.client();
    let bytes = content((33 << 20) + 1);
    client.put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    fake.state().cut_reads = true;
    assert!(client.get_bytes("a", 1 << 30).await.unwrap().1 == bytes);
}

/// If a node hangs, other nodes deliver what it was asked for, and it is not asked again for a while.
#[tokio::test(flavor = "multi_thread")]
async fn passed_by() {
    let fake = Fake::start().await;
    let client = fake.client();
    let bytes = content(40 << 20);
    client.put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    fake.state().stands_still = Some(1);
    let began = Instant::now();
    for _ in 0..10 {
        assert!(client.get_bytes("a", 1 << 30).await.unwrap().1 == bytes);
    }
    // Every ten seconds the node gets another chance, and on a busy machine the reads may take longer than that.
    let chances = 1 + began.elapsed().as_secs() as usize / 10;
    let asked = std::mem::take(&mut fake.state().asked);
    let in_vain = asked.iter().filter(|node| **node == 1).count();
    let under_way = 1..=4 * chances;
    assert!(under_way.contains(&in_vain), "the parts that were under way, and no more: {asked:?}");
}

/// If a file is replaced before any data was delivered, the new version is read. After that, the read fails; it never returns a
/// mixture.
#[tokio::test(flavor = "multi_thread")]
async fn replaced() {
    let fake = Fake::start().await;
    let client = fake.client();
    let bytes = content(200 << 20);
    client.put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    fake.state().replace = Some(("files/a".to_owned(), content(5)));
    let (info, got) = client.get_bytes("a", 1 << 30).await.unwrap();
    assert_eq!((info.size, got), (5, content(5)));

    client.put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    let (writer, mut reader) = tokio::io::duplex(1 << 20);
    let get = tokio::spawn(async move { client.get("a", &mut StreamSink::new(writer), &Silent).await });
    let mut first = vec![0; 1 << 20];
    tokio::io::AsyncReadExt::read_exact(&mut reader, &mut first).await.unwrap();
    assert!(first == bytes[..1 << 20]);
    // At most 64 MiB are in flight, so the rest has not been requested yet.
    fake.state().replace = Some(("files/a".to_owned(), content(5)));
    let mut rest = Vec::new();
    tokio::io::AsyncReadExt::read_to_end(&mut reader, &mut rest).await.unwrap();
    assert!(bytes[1 << 20..].starts_with(&rest));
    assert!(matches!(get.await.unwrap().unwrap_err(), GetError::Replaced(_)));
}

/// A replaced version whose chunks are still there is read to its end, although no node has answered for a while.
#[tokio::test(flavor = "multi_thread")]
async fn replaced_before_an_outage() {
    let fake = Fake::start().await;
    let (client, bytes) = (fake.client(), content(100 << 20));
    client.put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    let (writer, mut reader) = tokio::io::duplex(1 << 20);
    let get = async { client.get("a", &mut StreamSink::new(writer), &Silent).await.unwrap() };
    let mut got = vec![0; bytes.len()];
    let read = async {
        let (first, rest) = got.split_at_mut(1 << 20);
        tokio::io::AsyncReadExt::read_exact(&mut reader, first).await.unwrap();
        client.put_bytes("a", content(5), PutOptions::default()).await.unwrap();
        fake.state().is_down = true;
        tokio::io::AsyncReadExt::read_exact(&mut reader, rest).await.unwrap();
    };
    tokio::join!(get, read);
    assert!(got == bytes && !fake.state().is_down);
}
