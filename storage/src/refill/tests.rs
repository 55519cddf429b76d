//! Small files that did not fit on the disk when they were applied.

use std::fs;
use std::sync::atomic::Ordering;

use gossamer_records::v1::command::Kind;

use super::*;
use crate::catalogue::tests::random::{entry, own, put};
use crate::catalogue::{self, Entry};
use crate::extents::tests::Fixture;
use crate::log;

/// A disk, and the node whose stores are on it.
struct Node {
    fixture: Fixture,
    dir: tempfile::TempDir,
}

/// The content of the file in the entry with this index.
fn content(index: u64) -> String {
    format!("content of entry {index}")
}

fn hash(index: u64) -> Hash {
    Hash::of(content(index).as_bytes())
}

/// Returns an entry with a small file. The one in entry 1 replaces that in entry 0.
fn file(index: u64) -> Entry {
    let name = format!("files/{}", index.max(1));
    entry(index, vec![own(Kind::Put(put(&name, content(index).as_bytes())))])
}

/// Returns the entry with this index, encoded as in the log.
fn logged(index: u64) -> (u64, Bytes) {
    let Entry { at, payload: catalogue::Payload::Batch(batch) } = file(index) else { unreachable!() };
    let entry = v1::LogEntry { id: Some(at.into()), payload: Some(Payload::Batch(batch)) };
    (index, entry.encode_to_vec().into())
}

impl Node {
    fn new() -> Self {
        Node { fixture: Fixture::new(), dir: tempfile::tempdir().unwrap() }
    }

    async fn open(&self) -> Refill {
        let chunks = self.fixture.open();
        let catalogue = Catalogue::open(self.fixture.backend.clone(), chunks.clone()).unwrap();
        let config = log::Config { segment_bytes: 1 << 16, cache_bytes: 0 };
        let log = Log::open(&self.fixture.world, self.dir.path(), config).await.unwrap();
        Refill::new(&self.fixture.world, &log, &Arc::new(catalogue), &chunks)
    }

    fn fill_disk(&self, is_full: bool) {
        self.fixture.faults.full.store(is_full, Ordering::Relaxed);
    }

    /// Writes entries 0 to 5 to the log, and applies the first five. The disk is full from entry `full` on.
    async fn write(&self, refill: &Refill, full: u64) {
        let (done, durable) = tokio::sync::oneshot::channel();
        let entries = (0..6).map(logged).collect();
        refill.log.append(entries, Box::new(|written| done.send(written).unwrap())).await.unwrap();
        durable.await.unwrap().unwrap();
        refill.catalogue.apply((0..full).map(file).collect()).unwrap();
        self.fill_disk(true);
        refill.catalogue.apply((full..5).map(file).collect()).unwrap();
    }
}

/// Returns those of the six files whose content is here.
fn held(refill: &Refill) -> Vec<u64> {
    (0..6).filter(|index| refill.chunks.has(&hash(*index)).unwrap()).collect()
}

/// The log must keep the entries of files that did not fit until these are stored, and no earlier ones. As long as the disk is full, only
/// the entries before the first such file are released.
#[tokio::test]
async fn stored_once_there_is_room() {
    let (node, going) = (Node::new(), CancellationToken::new());
    let refill = node.open().await;
    node.write(&refill, 2).await;
    assert_eq!((held(&refill), refill.chunks.refused.range()), (vec![0, 1], Some(2..=4)));
    assert!(refill.pass(&going).await.is_err());
    assert_eq!(refill.chunks.refused.range(), Some(2..=4));

    node.fill_disk(false);
    // Repair has fetched this chunk from another node.
    refill.chunks.put(hash(2), &content(2).into(), Purpose::Repair).unwrap();
    node.fill_disk(true);
    assert!(refill.pass(&going).await.is_err());
    assert_eq!(refill.chunks.refused.range(), Some(3..=4));

    node.fill_disk(false);
    let stopped = CancellationToken::new();
    stopped.cancel();
    refill.pass(&stopped).await.unwrap();
    assert_eq!((held(&refill), refill.chunks.refused.range()), (vec![0, 1, 2], Some(3..=4)));
    refill.pass(&going).await.unwrap();
    assert_eq!((held(&refill), refill.chunks.refused.range()), (vec![0, 1, 2, 3, 4], None));
}

/// After a restart, the whole log is searched for what is missing, except for entries that are not yet applied. Content that no file has
/// any more is not stored, and a damaged entry costs only its own file. A log that cannot be read for the moment costs no file. If nothing
/// is missing, nothing is searched.
#[tokio::test]
async fn searched_after_a_restart() {
    let node = Node::new();
    let refill = node.open().await;
    refill.begin();
    assert_eq!(refill.chunks.refused.range(), None);
    node.write(&refill, 0).await;
    node.fill_disk(false);
    refill.log.close().await.unwrap();
    assert!(refill.pass(&CancellationToken::new()).await.is_err());
    assert_eq!(refill.chunks.refused.range(), Some(0..=4));

    let refill = node.open().await;
    assert_eq!(refill.chunks.refused.range(), None);
    refill.begin();
    assert_eq!(refill.chunks.refused.range(), Some(0..=5));
    let segment = node.dir.path().join("0000000000000001.log");
    let (intact, lost) = (fs::read(&segment).unwrap(), content(3));
    let mut bytes = intact.clone();
    let at = bytes.windows(lost.len()).position(|window| window == lost.as_bytes()).unwrap();
    bytes[at] ^= 1;
    fs::write(&segment, bytes).unwrap();
    refill.pass(&CancellationToken::new()).await.unwrap();
    assert_eq!((held(&refill), refill.chunks.refused.range()), (vec![1, 2, 4], Some(5..=5)));
    assert_eq!(refill.chunks.index.missing(None, 9).unwrap(), [hash(3)]);

    refill.chunks.put(hash(3), &content(3).into(), Purpose::Repair).unwrap();
    refill.chunks.sync().unwrap();
    refill.chunks.index.lock().settle(&[hash(3)]).unwrap();
    refill.log.close().await.unwrap();
    // A node does not start with a damaged log.
    fs::write(&segment, intact).unwrap();
    let refill = node.open().await;
    refill.begin();
    assert_eq!(refill.chunks.refused.range(), None);
}
