//! Transactions of the client library, on real nodes.

use bytes::Bytes;
use gossamer_client::transaction::Invalid;
use gossamer_client::{
    Attributes, BytesSource, Client, Condition, Kind, Modified, PutOptions, Silent, StreamSource,
    Transaction, TransactionError, Watch,
};
use gossamer_proto::level;
use gossamer_proto::limits::{TRANSACTION_BYTES, TRANSACTION_PARTS};
use gossamer_proto::v1::{FileRecord, Posix, SetQuota};

use crate::cluster::Cluster;
use crate::content::{self, MIB};
use crate::hosts::Hosts;

const SYMLINK: u32 = 0o120_777;

fn start(nodes: usize) -> Cluster {
    let cluster = Cluster::start(nodes);
    cluster.wait("the level", || (cluster.status()["level"] == level::HIGHEST).then_some(()));
    cluster
}

fn bytes(seed: u64, length: usize) -> Bytes {
    content::bytes(seed, length).into()
}

fn if_version(version: u64) -> PutOptions {
    PutOptions { condition: Some(Condition::IfVersion(version)), attributes: None }
}

async fn versions(client: &Client, prefix: &str) -> Vec<(String, u64)> {
    let (files, _) = client.list(prefix, "", 1000).await.unwrap();
    files.into_iter().map(|file| (file.name, file.version)).collect()
}

async fn refuse(transaction: Transaction<'_>) -> TransactionError {
    transaction.commit(&Silent).await.unwrap_err()
}

/// Every kind of part applies at one index, where a watcher sees them together. One failed condition keeps all of them out.
#[tokio::test(flavor = "multi_thread")]
async fn all_parts_or_none() {
    let cluster = start(3);
    let (client, plain) = (cluster.client(), PutOptions::default());
    let old = client.put_bytes("try/old", "old".into(), plain).await.unwrap().version;
    let kept = client.put_bytes("try/kept", "kept".into(), plain).await.unwrap().version;
    let before = versions(&client, "try/").await;
    let attributes = Some(Attributes { modified: Modified { seconds: 7, nanos: 8 }, executable: true });
    let link =
        FileRecord { posix: Some(Posix { mode: SYMLINK, ..Posix::default() }), ..FileRecord::default() };
    let [large, streamed] = [bytes(1, 2 * MIB + 1), bytes(2, 70_000)];
    let begin = |kept: u64| {
        let mut transaction = client.transaction();
        transaction
            .put_bytes("try/large", large.clone(), PutOptions { attributes, ..plain })
            .put("try/streamed", StreamSource::new(std::io::Cursor::new(streamed.clone())), plain)
            .put_like("try/link", BytesSource::new("large".into()), plain, &link)
            .put_folder("try/empty/", plain)
            .delete("try/old", Some(Condition::IfVersion(old)))
            .require("try/kept", Condition::IfVersion(kept))
            .require_no_others("try/", &[]);
        transaction
    };
    let error = refuse(begin(old)).await;
    assert!(matches!(&error, TransactionError::Condition { name, .. } if name == "try/kept"), "{error}");
    assert_eq!(versions(&client, "try/").await, before);

    let mut watch = Watch::new(&client, "try/", Some(kept + 1)).unwrap();
    let committed = begin(kept).commit(&Silent).await.unwrap();
    let sizes: Vec<_> = committed.stored.iter().map(|stored| (stored.version, stored.size)).collect();
    assert_eq!(sizes, [large.len() as u64, 70_000, 5, 0].map(|size| (committed.version, size)));
    let (info, content) = client.get_bytes("try/large", 3 * MIB as u64).await.unwrap();
    assert!((info.version, info.attributes, content) == (committed.version, attributes, large));
    assert!(client.get_bytes("try/streamed", MIB as u64).await.unwrap().1 == streamed);
    assert_eq!(client.stat_object("try/link").await.unwrap().into_record().posix.unwrap().mode, SYMLINK);
    let mut changes = Vec::new();
    while changes.is_empty() {
        changes = watch.next().await.unwrap().changes;
    }
    assert_eq!(changes.iter().map(|change| change.index).collect::<Vec<_>>(), [committed.version; 5]);

    let mut stale = client.transaction();
    stale.require("try/kept", Condition::IfVersion(kept)).require_no_others("try/", &["try/l", "try/s"]);
    assert_eq!(
        refuse(stale).await.to_string(),
        format!(
            "the transaction was not applied, because a condition on try/empty/ does not hold: try/empty/ exists in version {}",
            committed.version
        )
    );
    cluster.verify();
}

/// The most parts fit one request, and small files for which it has no room are uploaded.
#[tokio::test(flavor = "multi_thread")]
async fn the_largest_transaction_applies() {
    let cluster = start(1);
    let client = cluster.client();
    let content = |number: usize| bytes(number as u64, if number < 50 { 60_000 } else { 8 });
    let mut transaction = client.transaction();
    for number in 0..TRANSACTION_PARTS {
        transaction.put_bytes(&format!("try/{number}"), content(number), PutOptions::default());
    }
    let version = transaction.commit(&Silent).await.unwrap().version;
    for number in [0, 49, TRANSACTION_PARTS - 1] {
        let (info, read) = client.get_bytes(&format!("try/{number}"), MIB as u64).await.unwrap();
        assert!((info.version, read) == (version, content(number)), "{number}");
    }
}

/// A full bucket takes a large file in place of others.
#[tokio::test(flavor = "multi_thread")]
async fn the_quota_counts_what_is_left() {
    let cluster = start(1);
    let (client, plain) = (cluster.client(), PutOptions::default());
    let set = SetQuota { bucket: "try".into(), bytes: Some(200_000), ..SetQuota::default() };
    gossamer_client::quota::Quotas(&client).set(set).await.unwrap();
    client.put_bytes("try/old", bytes(1, 150_000), plain).await.unwrap();
    for (length, deletes, fits) in [(100_000, false, false), (200_001, true, false), (200_000, true, true)] {
        let mut transaction = client.transaction();
        transaction.put_bytes("try/new", bytes(2, length), plain);
        if deletes {
            transaction.delete("try/old", None);
        }
        match transaction.commit(&Silent).await {
            Err(TransactionError::NoSpace { name, why }) if !fits => {
                assert!(name == "try/new" && why.contains("quota"), "{name}: {why}");
            }
            result => assert!(fits && result.is_ok(), "{length}: {result:?}"),
        }
    }
}

/// No transaction that is too large waits for a cluster, and none is uploaded to one that has a lower level.
#[tokio::test(flavor = "multi_thread")]
async fn limits_and_the_level_refuse_at_once() {
    let cluster = Cluster::tuned(1, 1, &["--hold-level"]);
    let client = cluster.client();
    let commit = async |count: usize, length: usize| {
        let mut transaction = client.transaction();
        for number in 0..count {
            transaction.put_bytes(&format!("try/{number:0length$}"), Bytes::new(), if_version(1));
        }
        refuse(transaction).await
    };
    assert!(matches!(commit(0, 1).await, TransactionError::Invalid(Invalid::Empty)));
    assert!(matches!(commit(1, 2000).await, TransactionError::Name(_)));
    assert!(matches!(
        commit(TRANSACTION_PARTS + 1, 1).await,
        TransactionError::Invalid(Invalid::TooManyParts(_))
    ));
    assert!(matches!(
        commit(TRANSACTION_BYTES / 1000, 1000).await,
        TransactionError::Invalid(Invalid::TooLarge(_))
    ));
    let error = commit(1, 1).await;
    assert!(matches!(error, TransactionError::Unsupported { level: level::OLDEST_SERVED }), "{error}");
}

/// A key uploads its own chunks, and is told for which name it lacks a right.
#[test]
fn keys_need_the_rights_for_each_part() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let clients = hosts.found("h1", "lab");
    clients.wait_level("h1", level::TRANSACTIONS);
    let anna = clients.add_key("h1", &["anna", "--read", "try/own/", "--write", "try/own/"]);
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let config = gossamer_client::Config::for_token(&anna.token).unwrap();
        let queues = vec![hosts.queue_address("h1")];
        let client = Client::connect_with(gossamer_client::Config { queues, ..config }).await.unwrap();
        let begin = || {
            let mut transaction = client.transaction();
            transaction.put_bytes("try/own/large", bytes(1, MIB + 1), PutOptions::default());
            transaction
        };
        let (mut writing, mut reading) = (begin(), begin());
        writing.delete("try/other", None);
        reading.require("try/other", Condition::IfAbsent);
        for (transaction, right) in [(writing, "may not write"), (reading, "may not read")] {
            let error = refuse(transaction).await;
            assert_eq!(error.kind(), Kind::Refused);
            assert!(matches!(&error, TransactionError::Refused { name, why } if name == "try/other" && why.contains(right)), "{error}");
        }
        assert_eq!(versions(&client, "try/own/").await, []);
        begin().commit(&Silent).await.unwrap();
    });
    anna.check("h1", "try/own/large", 1, MIB + 1);
}
