//! Downloads whose chunks are written by the threads that receive them.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use bytes::Bytes;
use gossamer_client::{Client, Config, DirectWriter, FileSink, Info, Progress, PutOptions, Sink};
use gossamer_proto::hash::Hash;
use gossamer_world::World;
use gossamer_world::network::BoxFuture;

use crate::fake::Fake;
use crate::writes::content;

/// Records all pieces. Its writer declines every fifth chunk.
#[derive(Default)]
struct Recorder {
    direct: Mutex<Vec<(u64, Bytes)>>,
    passed_on: Mutex<Vec<(u64, Bytes)>>,
    moved_bytes: AtomicU64,
}

struct RecordingSink(Arc<Recorder>);

impl DirectWriter for Recorder {
    fn try_write(&self, offset: u64, piece: &[u8]) -> bool {
        let takes = (offset >> 20) % 5 != 4;
        self.direct.lock().unwrap().extend(takes.then(|| (offset, Bytes::copy_from_slice(piece))));
        takes
    }
}

impl Progress for Recorder {
    fn total(&self, _: Option<u64>) {}

    fn moved(&self, bytes: u64) {
        self.moved_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    fn waiting(&self, _: &str) {}
}

impl Sink for RecordingSink {
    fn is_positioned(&self) -> bool {
        true
    }

    fn begin(&mut self, _: u64) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    fn write(&mut self, offset: u64, piece: Bytes) -> BoxFuture<'_, io::Result<()>> {
        self.0.passed_on.lock().unwrap().push((offset, piece));
        Box::pin(async { Ok(()) })
    }

    fn finish(&mut self, _: &Info) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    fn direct_writer(&self) -> Option<Arc<dyn DirectWriter>> {
        Some(self.0.clone())
    }
}

/// Every byte arrives by one of the two ways and is counted once, and no wrong byte arrives. That also holds if a node sends a damaged
/// chunk, breaks off or hangs in the middle of a part.
#[tokio::test(flavor = "multi_thread")]
async fn faults_within_a_part() {
    let (fake, bytes) = (Fake::start().await, content((25 << 20) + 1));
    fake.client().put_bytes("a", bytes.clone(), PutOptions::default()).await.unwrap();
    let (bad, mut direct_pieces) = (Hash::of(&bytes[2 << 20..3 << 20]), 0);
    for fault in ["none", "damage", "damage at the other node", "break", "hang"] {
        {
            let mut state = fake.state();
            state.flipped = fault.strip_prefix("damage").map(|at| (if at.is_empty() { 1 } else { 2 }, bad));
            (state.cut_reads, state.hangs_after_cut) = (matches!(fault, "break" | "hang"), fault == "hang");
        }
        let config = Config { own_threads: true, ..Config::new(World::real(), vec![fake.queue.clone()]) };
        let recorder = Arc::new(Recorder::default());
        Client::new(config)
            .unwrap()
            .get("a", &mut RecordingSink(recorder.clone()), &*recorder)
            .await
            .unwrap();

        let mut pieces = recorder.direct.lock().unwrap().clone();
        direct_pieces += pieces.len();
        pieces.append(&mut recorder.passed_on.lock().unwrap());
        pieces.sort();
        pieces.dedup();
        let expected = (0..).step_by(1 << 20).zip(bytes.chunks(1 << 20));
        assert!(pieces.iter().map(|(offset, piece)| (*offset, &piece[..])).eq(expected), "{fault}");
        assert_eq!(recorder.moved_bytes.load(Ordering::Relaxed), bytes.len() as u64, "{fault}");
    }
    assert!(direct_pieces > 0);
}

/// A piece from a node that was overtaken reaches neither the next version nor the finished file, and its writer keeps no temporary file.
#[tokio::test]
async fn late_pieces() {
    let (fake, folder) = (Fake::start().await, tempfile::tempdir().unwrap());
    let (client, path) = (fake.client(), folder.path().join("a"));
    client.put_bytes("a", Bytes::from("new"), PutOptions::default()).await.unwrap();
    let (info, _) = client.get_bytes("a", 3).await.unwrap();
    let mut sink = FileSink::new(&World::real(), &path).unwrap();
    let begin = async |sink: &mut FileSink| {
        sink.begin(3).await.unwrap();
        sink.direct_writer().unwrap()
    };

    let (old, new) = (begin(&mut sink).await, begin(&mut sink).await);
    assert!(new.try_write(0, b"new") && !old.try_write(0, b"old"));
    sink.finish(&info).await.unwrap();
    assert!(!new.try_write(0, b"bad"));

    let abandoned = begin(&mut sink).await;
    drop(sink);
    assert!(!abandoned.try_write(0, b"bad"));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    assert_eq!(fs::read(&path).unwrap(), b"new");
}
