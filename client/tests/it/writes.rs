//! Puts of every size, with every failure on the way; each operation is applied once.

use std::time::Duration;

use bytes::Bytes;
use gossamer_client::{
    BytesSource, Condition, Kind, ObjectOptions, PutError, PutOptions, Silent, Source, SourceError,
    StreamSource,
};
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::v1::{Code, Failure};
use gossamer_world::network::BoxFuture;
use tokio::io::AsyncWriteExt;

use crate::fake::{CommitFault, Fake};

const MIB: usize = 1 << 20;

/// Content in which every MiB is different.
pub(crate) fn content(length: usize) -> Bytes {
    let mut bytes = vec![0; length];
    let mut reader = blake3::Hasher::new().update(&length.to_le_bytes()).finalize_xof();
    reader.fill(&mut bytes);
    bytes.into()
}

/// Files with sizes around every limit come back unchanged, stored from memory and from a stream of unknown length.
#[tokio::test(flavor = "multi_thread")]
async fn round_trips() {
    let fake = Fake::start().await;
    let client = fake.client();
    for size in
        [0, 1, 64 << 10, (64 << 10) + 1, MIB - 1, MIB, MIB + 1, 2 * MIB, 4 * MIB, 17 * MIB + 3, 70 * MIB]
    {
        let bytes = content(size);
        let name = format!("sizes/{size}");
        let stored = client.put_bytes(&name, bytes.clone(), PutOptions::default()).await.unwrap();
        assert_eq!((stored.size, stored.sent_bytes, stored.resumed_bytes), (size as u64, size as u64, 0));
        assert_eq!(stored.blake3, Hash::of(&bytes), "{size}");
        let streamed = StreamSource::new(&bytes[..]);
        let again = client.put(&name, streamed, PutOptions::default(), &Silent).await.unwrap();
        assert_eq!(again.blake3, stored.blake3, "{size}");
        let inline = size <= 64 << 10;
        assert_eq!(
            again.sent_bytes,
            if inline { size as u64 } else { 0 },
            "chunks that are held are not sent"
        );
        assert_eq!(fake.state().inline.contains_key(&name), inline);
        let (info, got) = client.get_bytes(&name, 1 << 30).await.unwrap();
        assert!(got == bytes, "{size}");
        assert_eq!((info.version, info.blake3), (again.version, stored.blake3));
        assert_eq!(client.stat(&name).await.unwrap(), info);
    }
}

/// After UNKNOWN, FULL or UNAVAILABLE, the client repeats the same operation, which is applied only once.
#[tokio::test]
async fn same_operation_again() {
    let fake = Fake::start().await;
    let client = fake.client();
    let unknown = Failure::new(Code::Unknown, "the leader died");
    let full = Failure::new(Code::Full, "come again").retry_after(20);
    let unavailable = Failure::new(Code::Unavailable, "no leader");
    fake.state().failures.extend([unknown, full, unavailable]);
    let stored = client.put_bytes("a", content(9), PutOptions::default()).await.unwrap();
    assert_eq!((stored.name.as_str(), stored.version), ("files/a", 1));
    // This commit is applied, but its answer is lost. Its condition is not checked again when it is repeated.
    fake.state().commit_faults.push_back(CommitFault::AppliedUnknown);
    let if_absent = PutOptions { condition: Some(Condition::IfAbsent), ..PutOptions::default() };
    let stored = client.put_bytes("b", content(3 * MIB), if_absent).await.unwrap();
    assert_eq!((stored.version, fake.state().version), (2, 2));
    let state = fake.state();
    let (small, large) = state.operations.split_at(4);
    assert!(small.windows(2).all(|pair| pair[0] == pair[1]) && small[0].known_index == 1);
    assert!(large.len() == 2 && large[0] == large[1] && large[0].sequence != small[0].sequence);
}

/// The cluster refuses an operation whose name is too old, as it may have forgotten the outcome. The client then gives the operation a new
/// name, unless an earlier attempt may have been carried out. An operation that other clients may have sent too keeps its name.
#[tokio::test]
async fn too_old() {
    let fake = Fake::start().await;
    let client = fake.client();
    let old = Failure::new(Code::Expired, "too old");
    fake.state().failures.push_back(old.clone());
    client.put_bytes("a", content(9), PutOptions::default()).await.unwrap();
    {
        let operations = &fake.state().operations;
        assert!(operations.len() == 2 && operations[0] != operations[1], "{operations:?}");
    }
    fake.state().failures.push_back(old.clone());
    fake.state().commit_faults.push_back(CommitFault::TooOld);
    for (name, length) in [(1, 9), (2, 3 * MIB)] {
        let options = ObjectOptions { operation: Some([name; 16]), ..ObjectOptions::default() };
        client.put_object(&format!("abc/{name}"), BytesSource::new(content(length)), options).await.unwrap();
    }
    let named = fake.state().operations.split_off(2);
    assert!(named.iter().map(|operation| operation.session[0]).eq([1, 1, 2, 2]), "{named:?}");
    fake.state().failures.extend([Failure::new(Code::Unknown, "the leader died"), old]);
    assert_eq!(client.delete("a", None).await.unwrap_err().kind(), Kind::Unknown);
    assert_eq!(fake.state().operations.len(), 4);
}

/// A change with a name is made once, whichever client sends it, and each client can find out what it has done.
#[tokio::test]
async fn named_changes() {
    let fake = Fake::start().await;
    let [client, other] = [fake.client(), fake.client()];
    let options = ObjectOptions { operation: Some([1; 16]), ..ObjectOptions::default() };
    let written = client.put_object("abc/a", BytesSource::new(content(9)), options).await.unwrap().version;
    assert_eq!(client.delete_object("abc/a", None, Some([2; 16])).await.unwrap(), written);
    let newer = client.put_bytes("abc/a", content(8), PutOptions::default()).await.unwrap().version;
    let again = other.put_object("abc/a", BytesSource::new(content(9)), options).await.unwrap().version;
    assert_eq!((again, other.delete_object("abc/a", None, Some([2; 16])).await.unwrap()), (written, written));
    let mut outcomes = Vec::new();
    for name in 1..=3 {
        let outcome = other.outcome_of("abc/a", [name; 16]).await.unwrap();
        outcomes.push(outcome.map(|written| written.version));
    }
    assert_eq!(outcomes, [Some(written), Some(0), None]);
    assert_eq!(client.stat("abc/a").await.unwrap().version, newer);
}

/// While its source pauses, an upload keeps asking about all chunks that have arrived; otherwise the cluster would free them.
#[tokio::test(flavor = "multi_thread")]
async fn keeps_what_has_arrived() {
    let fake = Fake::start().await;
    let (client, bytes) = (fake.client(), content(20 * MIB));
    let (mut writer, reader) = tokio::io::duplex(MIB);
    let put = tokio::spawn(async move {
        client.put("a", StreamSource::new(reader), PutOptions::default(), &Silent).await
    });
    writer.write_all(&bytes[..13 * MIB]).await.unwrap();
    // Windows of four and eight chunks have been sent, and the next one is not full yet.
    let kept = async {
        while fake.state().uploaded.len() < 12 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        fake.state().offered.clear();
        while fake.state().offered.len() < 12 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), kept).await.expect("nobody asked about them");
    writer.write_all(&bytes[13 * MIB..]).await.unwrap();
    drop(writer);
    assert_eq!(put.await.unwrap().unwrap().blake3, Hash::of(&bytes));
}

/// If the connection breaks in the middle of an upload and the leader changes, the same upload continues, and almost nothing is sent twice.
#[tokio::test(flavor = "multi_thread")]
async fn resumes() {
    let fake = Fake::start().await;
    fake.state().break_after = Some(20);
    let bytes = content(40 * MIB);
    let stored = fake.client().put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    {
        let mut state = fake.state();
        assert_eq!(state.opened.len(), 2);
        assert_eq!(state.opened[0], state.opened[1]);
        assert_eq!(state.uploaded.len(), 40, "no chunk that had arrived was sent again");
        assert!(stored.sent_bytes < 60 * MIB as u64, "at most the window that was on its way");
        // The next put has the same content, half of which the cluster still has.
        for hash in state.uploaded.split_off(20) {
            state.chunks.remove(&hash);
        }
        state.forbidden_until = 4;
    }
    let stored = fake.client().put_bytes("b", bytes, PutOptions::default()).await.unwrap();
    assert_eq!(stored.resumed_bytes, 20 * MIB as u64);
    assert_eq!(fake.state().opened.len(), 4, "a ticket that is refused is replaced by a new one");
    assert_eq!(fake.state().uploaded.len(), 20 + 20);
}

/// Chunks that the cluster lost before the commit are sent again. For a stream this is impossible, and the put fails.
#[tokio::test(flavor = "multi_thread")]
async fn missing_at_commit() {
    let fake = Fake::start().await;
    let client = fake.client();
    let bytes = content(5 * MIB + 5);
    fake.state().commit_faults.push_back(CommitFault::LostChunks);
    // Spawned as a task to prove that the future is `Send`.
    let (put, content) = (client.clone(), bytes.clone());
    let put = tokio::spawn(async move { put.put_bytes("a", content, PutOptions::default()).await });
    let stored = put.await.unwrap().unwrap();
    assert_eq!(stored.sent_bytes, 2 * bytes.len() as u64);
    assert!(client.get_bytes("a", 1 << 30).await.unwrap().1 == bytes);
    fake.state().commit_faults.push_back(CommitFault::LostChunks);
    let error =
        client.put("b", StreamSource::new(&bytes[..]), PutOptions::default(), &Silent).await.unwrap_err();
    assert!(matches!(error, PutError::Stream { .. }), "{error}");
}

/// A leader may ask for the chunks in any number of rounds. But a put gives up if the same chunks are missing again and again.
#[tokio::test(flavor = "multi_thread")]
async fn missing_in_rounds() {
    let fake = Fake::start().await;
    let client = fake.client();
    fake.state().max_missing = Some(1);
    fake.state().commit_faults.push_back(CommitFault::LostChunks);
    let stored = client.put_bytes("a", content(20 * MIB), PutOptions::default()).await.unwrap();
    assert_eq!(stored.sent_bytes, 2 * stored.size);
    fake.state().commit_faults.extend([CommitFault::LostChunks; 20]);
    let error = client.put_bytes("b", content(2 * MIB), PutOptions::default()).await.unwrap_err();
    assert!(error.to_string().contains("keeps losing"), "{error}");
}

/// While an earlier delivery of a commit may still be carried out, the client repeats the same operation, and does not report any later
/// failure as "not stored".
#[tokio::test(flavor = "multi_thread")]
async fn doubt() {
    let fake = Fake::start().await;
    let client = fake.client();
    let bytes = content(2 * MIB);
    let lose = |fake: &Fake| fake.state().commit_faults.push_back(CommitFault::LostInDoubt);
    lose(&fake);
    client.put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    {
        let operations = &fake.state().operations;
        assert!(operations.len() == 2 && operations[0] == operations[1], "{operations:?}");
    }
    lose(&fake);
    let stream = StreamSource::new(&bytes[..]);
    let error = client.put("b", stream, PutOptions::default(), &Silent).await.unwrap_err();
    assert_eq!(error.kind(), Kind::Unknown, "{error}");
    let full = Failure::new(Code::NoSpace, "node 1 is full");
    fake.state().failures.extend([Failure::new(Code::Unknown, "the leader died"), full]);
    let error = client.delete("a", None).await.unwrap_err();
    assert_eq!(error.kind(), Kind::Unknown, "{error}");
}

/// The fake has `copies all`, so only a change to that may have happened.
#[tokio::test(flavor = "multi_thread")]
async fn a_refused_change_of_copies_is_in_doubt_only_if_the_setting_has_that_value() {
    let fake = Fake::start().await;
    let client = fake.client();
    for (copies, kind) in [(3, Kind::Refused), (0, Kind::Unknown)] {
        let refused = Failure::new(Code::Refused, "too few machines; nothing was changed");
        fake.state().failures.extend([Failure::new(Code::Unknown, "the leader died"), refused]);
        let error = client.configure("copies", copies).await.unwrap_err();
        assert_eq!(error.kind(), kind, "{error}");
    }
}

/// A transaction sends the lost chunks of each of its files again, and keeps its operation while an attempt is in doubt.
#[tokio::test(flavor = "multi_thread")]
async fn transactions_are_repeated_safely() {
    let fake = Fake::start().await;
    let commit = |fault, has_stream: bool| {
        let client = fake.client();
        fake.state().operations.clear();
        fake.state().commit_faults.push_back(fault);
        // Spawned as a task to prove that the future is `Send`.
        tokio::spawn(async move {
            let (mut transaction, streamed) = (client.transaction(), content(MIB / 4));
            transaction.put_bytes("a", content(MIB + 5), PutOptions::default());
            transaction.put_bytes("b", content(MIB / 2), PutOptions::default());
            if has_stream {
                transaction.put(
                    "c",
                    StreamSource::new(std::io::Cursor::new(streamed)),
                    PutOptions::default(),
                );
            }
            transaction.commit(&Silent).await.map(|committed| committed.version).map_err(|error| error.kind())
        })
    };
    let faults =
        [CommitFault::LostChunks, CommitFault::LostInDoubt, CommitFault::AppliedUnknown, CommitFault::TooOld];
    for ((fault, is_in_doubt), version) in faults.into_iter().zip([false, true, true, false]).zip(1..) {
        assert_eq!(commit(fault, false).await.unwrap(), Ok(version));
        let operations = &fake.state().operations;
        assert!(operations.len() == 2 && (operations[0] == operations[1]) == is_in_doubt, "{operations:?}");
    }
    assert_eq!(commit(CommitFault::LostChunks, true).await.unwrap(), Err(Kind::Failed));
    assert_eq!(commit(CommitFault::LostInDoubt, true).await.unwrap(), Err(Kind::Unknown));
}

/// Failed conditions, missing files and invalid names end an operation at once, each with its own kind of error. The error of a put that
/// may have been applied says so.
#[tokio::test]
async fn ends() {
    let fake = Fake::start().await;
    let client = fake.client();
    let if_version =
        |version| PutOptions { condition: Some(Condition::IfVersion(version)), ..PutOptions::default() };
    assert_eq!(client.put_bytes("a", content(1), if_version(9)).await.unwrap_err().kind(), Kind::Condition);
    assert_eq!(client.put_bytes("a", content(MIB), if_version(9)).await.unwrap_err().kind(), Kind::Condition);
    assert_eq!(client.put_bytes("../a", content(1), if_version(9)).await.unwrap_err().kind(), Kind::Usage);
    assert_eq!(client.stat("a").await.unwrap_err().kind(), Kind::NotFound);
    assert_eq!(client.get_bytes("a", 1).await.unwrap_err().kind(), Kind::NotFound);
    assert_eq!(client.delete("a", None).await.unwrap_err().kind(), Kind::NotFound);
    let stored = client.put_bytes("a", content(1), PutOptions::default()).await.unwrap();
    let wrong = Some(Condition::IfVersion(stored.version + 1));
    assert_eq!(client.delete("a", wrong).await.unwrap_err().kind(), Kind::Condition);
    assert_eq!(client.delete("a", None).await.unwrap(), stored.version);
    fake.state().failures.push_back(Failure::new(Code::NoSpace, "node 1 is full"));
    let error = client.put_bytes("a", content(1), PutOptions::default()).await.unwrap_err();
    assert!(matches!(error, PutError::NoSpace { .. }), "{error}");

    let hasty = fake.patient(Duration::from_millis(200));
    // The upload is opened again and again, but never gets past that.
    fake.state().forbidden_until = usize::MAX;
    let error = hasty.put_bytes("a", content(MIB), PutOptions::default()).await.unwrap_err();
    assert_eq!(error.kind(), Kind::Unavailable);
    let busy = Failure::new(Code::Unavailable, "no quorum");
    fake.state().failures = std::iter::repeat_n(busy.clone(), 1000).collect();
    assert_eq!(hasty.delete("a", None).await.unwrap_err().kind(), Kind::Unavailable);
    // One attempt has an unknown outcome, so the whole operation does, although the later ones certainly had no effect.
    fake.state().failures.push_front(Failure::new(Code::Unknown, "the leader died"));
    let error = hasty.delete("a", None).await.unwrap_err();
    assert_eq!(error.kind(), Kind::Unknown);
    assert!(error.to_string().contains("UNKNOWN"), "{error}");
    // A request that changes nothing never has an unknown outcome.
    fake.state().failures.push_front(Failure::new(Code::Unknown, "the leader died"));
    assert_eq!(hasty.subscriptions().await.unwrap_err().kind(), Kind::Unavailable);
}

/// Repeats three chunks, which gives a file of any length in 3 MiB of memory.
struct Repeated {
    chunks: Vec<Bytes>,
    at: usize,
    end: usize,
}

impl Source for Repeated {
    fn length(&self) -> Option<u64> {
        Some((self.end * CHUNK_BYTES) as u64)
    }
    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        let piece = if self.at < self.end { self.chunks[self.at % 3].clone() } else { Bytes::new() };
        self.at += 1;
        Box::pin(std::future::ready(Ok(piece)))
    }
    fn again(&mut self, offset: u64, _length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        let piece = self.chunks[offset as usize / CHUNK_BYTES % 3].clone();
        Box::pin(std::future::ready(Ok(piece)))
    }
    fn check(&mut self) -> BoxFuture<'_, Result<(), SourceError>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

/// A source that returns more than a chunk at a time gets an error that says so, and nothing is stored.
#[tokio::test]
async fn piece_too_long() {
    let fake = Fake::start().await;
    let source = Repeated { chunks: vec![content(MIB), content(MIB + 1)], at: 0, end: 2 };
    let error = fake.client().put("a", source, PutOptions::default(), &Silent).await.unwrap_err();
    assert!(error.to_string().contains("a piece has 1048577 bytes"), "{error}");
    assert!(fake.state().files.is_empty());
}

/// With more than 1024 chunks, the list of hashes is itself stored as chunks. Lost ones are sent again, and a read follows the list.
#[tokio::test(flavor = "multi_thread")]
async fn long_lists() {
    let fake = Fake::start().await;
    let client = fake.client();
    let chunks: Vec<Bytes> = (0..3).map(|at| content(3 * MIB).slice(at * MIB..(at + 1) * MIB)).collect();
    let source = Repeated { chunks: chunks.clone(), at: 0, end: 1026 };
    fake.state().commit_faults.push_back(CommitFault::LostChunks);
    let stored = client.put("long", source, PutOptions::default(), &Silent).await.unwrap();
    assert_eq!(stored.size, 1026 << 20);
    let record = fake.state().files["files/long"].clone();
    assert_eq!((record.depth, record.chunks.len()), (1, 32));
    // The content is hashed while it is read: the hash of the whole file proves order and completeness.
    let (writer, mut reader) = tokio::io::duplex(1 << 20);
    let get = tokio::spawn(async move {
        client.get("long", &mut gossamer_client::StreamSink::new(writer), &Silent).await
    });
    let mut hasher = blake3::Hasher::new();
    let mut buffer = vec![0; 1 << 20];
    while let Ok(length @ 1..) = tokio::io::AsyncReadExt::read(&mut reader, &mut buffer).await {
        hasher.update(&buffer[..length]);
    }
    get.await.unwrap().unwrap();
    assert_eq!(Hash::from(*hasher.finalize().as_bytes()), stored.blake3);
}
