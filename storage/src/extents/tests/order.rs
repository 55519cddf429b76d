//! Files stay in one piece through repair, and through drops and their compaction.

use std::time::Duration;

use gossamer_records::limits::{CHUNK_BYTES, HASHES_INLINE, INLINE_BYTES};
use gossamer_records::placement::SHARDS;
use gossamer_records::v1::{self, command::Kind};
use gossamer_world::network::BoxFuture;
use tokio::time::{Instant, sleep};

use super::super::record::{EXTENT_HEADER_BYTES, Location};
use super::super::{Provision, expand, take_inventory};
use super::*;
use crate::catalogue::{Applied, Entry, Payload};
use crate::copies::{DropSweep, Stores};
use crate::position::Position;

/// As many as a real extent has of a large file.
const CHUNKS_PER_EXTENT: u64 = 63;
pub(super) const LARGE_BYTES: usize = INLINE_BYTES + 8;

/// A node whose files have shorter chunks than their records say.
pub(super) struct Node {
    pub(super) fixture: Fixture,
    pub(super) stores: Stores,
    chunk_bytes: usize,
    /// The content of the other nodes.
    pub(super) contents: BTreeMap<Hash, Bytes>,
    /// The chunks of each file, each once.
    pub(super) files: Vec<Vec<Hash>>,
}

impl Node {
    pub(super) fn new(chunk_bytes: usize) -> Node {
        let fixture = Fixture::new();
        let stores = open(&fixture, chunk_bytes);
        let voters = v1::Membership { configs: vec![v1::Voters { ids: vec![0] }], nodes: vec![0] };
        let entry = Entry { at: Position::default(), payload: Payload::Membership(voters) };
        stores.catalogue.apply(vec![entry]).unwrap();
        Node { fixture, stores, chunk_bytes, contents: BTreeMap::new(), files: Vec::new() }
    }

    fn restart(&mut self) {
        self.stores = open(&self.fixture, self.chunk_bytes);
    }

    pub(super) fn apply(&self, kind: Kind) {
        let catalogue = &self.stores.catalogue;
        let at = Position { index: catalogue.applied().at.unwrap().index + 1, ..Position::default() };
        let commands = vec![v1::Command { operation: None, kind: Some(kind) }];
        let payload = Payload::Batch(v1::Batch { commands, ..Default::default() });
        let applied = catalogue.apply(vec![Entry { at, payload }]).unwrap();
        assert!(!matches!(applied[0][0], Applied::Invalid | Applied::SealAgain));
    }

    /// Commits a file that repeats `distinct` chunks until it has `count`. Only the other nodes have them.
    pub(super) fn commit(&mut self, name: &str, distinct: usize, count: usize) {
        let mut hashes = Vec::new();
        for _ in 0..distinct {
            let mut data = self.contents.len().to_le_bytes().to_vec();
            data.resize(self.chunk_bytes, 0);
            hashes.push(self.add_content(data.into()));
        }
        let mut chunks = Hash::join(&Vec::from_iter(hashes.iter().copied().cycle().take(count)));
        let depth = u32::from(count > HASHES_INLINE);
        if depth > 0 {
            chunks = Hash::join(&[self.add_content(chunks)]);
        }
        self.files.push(hashes);
        self.apply(Kind::Commit(v1::Commit {
            name: format!("files/{name}"),
            size: (count * CHUNK_BYTES) as u64,
            blake3: vec![7; 32].into(),
            chunks,
            depth,
            sealed_under: Some(v1::LogId::default()),
            ..Default::default()
        }));
    }

    fn add_content(&mut self, data: Bytes) -> Hash {
        let hash = Hash::of(&data);
        self.contents.insert(hash, data);
        hash
    }

    /// Returns the task of repair. The other nodes answer only after `silence`.
    pub(super) fn repair_task(&self, silence: Duration) -> impl Future<Output = ()> + use<> {
        let source = UnevenSource { contents: self.contents.clone(), answers_from: Instant::now() + silence };
        self.fixture.repair(&self.stores.chunks, Arc::new(source), CancellationToken::new())
    }

    /// Runs repair until nothing is missing.
    pub(super) async fn repair(&self, silence: Duration) {
        let task = self.repair_task(silence);
        let whole = async {
            while self.stores.chunks.missing_count() > 0 {
                sleep(Duration::from_millis(100)).await;
            }
        };
        tokio::select! {
            () = whole => {}
            _ = tokio::time::timeout(Duration::from_secs(600), task) => panic!("chunks stay missing"),
        }
    }

    /// Of the held chunks that have a predecessor in their file, returns the percentage that is the next live record after it.
    fn contiguous_percent(&self) -> f64 {
        let locate = |hash| self.stores.chunks.index.held(hash).unwrap().iter().next();
        let files: Vec<Vec<Location>> =
            self.files.iter().map(|file| file.iter().filter_map(locate).collect()).collect();
        let mut on_disk = files.concat();
        on_disk.sort_unstable();
        let place = |at| on_disk.binary_search(at).unwrap();
        let pairs: Vec<_> = files.iter().flat_map(|file| file.windows(2)).collect();
        let following = pairs.iter().filter(|pair| place(&pair[0]) + 1 == place(&pair[1])).count();
        100.0 * following as f64 / pairs.len() as f64
    }

    #[track_caller]
    pub(super) fn assert_contiguous(&self, after: &str, percent: f64) {
        let measured = self.contiguous_percent();
        println!("{after}: {measured:.1} % of the chunks follow their predecessor");
        assert!(measured >= percent, "{after}: {measured} %");
    }
}

fn open(fixture: &Fixture, chunk_bytes: usize) -> Stores {
    let extent_bytes = EXTENT_HEADER_BYTES + CHUNKS_PER_EXTENT * Location::span_of(chunk_bytes);
    let chunks =
        fixture.open_with(Config { extent_bytes, reserve_bytes: 2 * extent_bytes, after_crash: false });
    let catalogue = Arc::new(Catalogue::open(fixture.backend.clone(), chunks.clone()).unwrap());
    chunks.index.lock().assume(0, Provision::default()).unwrap();
    chunks.index.lock().replayed();
    Stores { node: 0, catalogue, chunks }
}

/// Other nodes that answer in another order than they were asked, both within a group and between groups.
struct UnevenSource {
    contents: BTreeMap<Hash, Bytes>,
    answers_from: Instant,
}

impl repair::Source for UnevenSource {
    fn fetch(&self, hashes: Vec<Hash>) -> BoxFuture<'_, Vec<(Hash, Bytes)>> {
        Box::pin(async move {
            if Instant::now() < self.answers_from {
                return Vec::new();
            }
            sleep(Duration::from_millis(hashes[0].as_bytes()[0].into())).await;
            hashes.iter().rev().map(|hash| (*hash, self.contents[hash].clone())).collect()
        })
    }
}

/// One file has a hash list and repeats its chunks, and the names are in another order than the commits.
fn node_that_lacks_files() -> Node {
    let mut node = Node::new(LARGE_BYTES);
    node.commit("c", 150, 150);
    node.commit("b", 250, HASHES_INLINE + 1);
    node.commit("a", 100, 100);
    node
}

#[tokio::test(start_paused = true)]
async fn a_node_that_catches_up_stores_files_in_one_piece() {
    let node = node_that_lacks_files();
    node.repair(Duration::from_secs(5)).await;
    node.assert_contiguous("a join", 100.0);
}

/// After a restart only the records have the order. If the first walk finds no node, one chunk is out of place.
#[tokio::test(start_paused = true)]
async fn a_rebuilt_node_stores_files_in_one_piece() {
    let mut node = node_that_lacks_files();
    node.restart();
    node.repair(Duration::ZERO).await;
    node.assert_contiguous("a restart during a join", 100.0);

    node.fixture.extents().iter().for_each(|extent| std::fs::remove_file(extent).unwrap());
    node.restart();
    assert_eq!(node.stores.chunks.missing_count(), 501);
    node.repair(Duration::from_secs(5)).await;
    node.assert_contiguous("a rebuild whose sources come late", 99.0);
}

/// A walk reads hash lists, so its repetition would keep the disks awake.
#[tokio::test(start_paused = true)]
async fn content_that_is_lost_or_does_not_fit_causes_one_walk() {
    for (is_full, silence) in [(true, Duration::ZERO), (false, Duration::from_secs(3600))] {
        let mut node = Node::new(LARGE_BYTES);
        node.commit("a", 50, HASHES_INLINE + 1);
        let (list, content) = node.contents.iter().find(|(_, data)| data.len() != LARGE_BYTES).unwrap();
        node.stores.chunks.put(*list, content, Purpose::Repair).unwrap();
        expand(&node.stores.chunks).unwrap();
        node.restart();
        node.fixture.faults.full.store(is_full, Ordering::Relaxed);
        node.fixture.faults.reads.store(0, Ordering::Relaxed);
        tokio::time::timeout(Duration::from_secs(60), node.repair_task(silence)).await.unwrap_err();
        assert_eq!(node.fixture.faults.reads.load(Ordering::Relaxed), 1, "full: {is_full}");
    }
}

/// The node had everything, and keeps `kept` of every six shards.
fn node_with_surplus(kept: usize) -> Node {
    let mut node = Node::new(500);
    (0..7).for_each(|name| node.commit(&name.to_string(), 900, 900));
    for hash in node.files.concat() {
        node.stores.chunks.put(hash, &node.contents[&hash], Purpose::Repair).unwrap();
    }
    node.stores.chunks.sync().unwrap();
    while take_inventory(&node.stores.chunks.disks).unwrap() {}
    let nodes = (0..3).map(|id| v1::PlacedNode { id, ..Default::default() }).collect();
    let table = (0..SHARDS).flat_map(|shard| [u32::from(shard % 6 >= kept), 2]).collect();
    node.apply(Kind::SetPlacement(v1::Placement { copies: 2, nodes, table, ..Default::default() }));
    while node.stores.chunks.index.lock().reconcile_some().unwrap() {}
    node
}

/// Runs a sweep that these nodes confirm, and compacts after each round.
fn drop_surplus(node: &Node, confirming: &[u64]) {
    let mut sweep = DropSweep::default();
    while let Some(mut round) = sweep.begin_round(&node.stores).unwrap() {
        confirming.iter().for_each(|assignee| round.confirmed(*assignee, &[]));
        if !sweep.finish_round(&node.stores, &round).unwrap().is_empty() {
            node.fixture.sweep(&node.stores.chunks);
        }
    }
}

/// With plenty of room, only extents that are more than half dead are compacted. If half of the chunks go, that is every other one.
#[test]
fn drops_leave_files_in_one_piece_and_copy_them_once() {
    for (kept, free, percent) in [(2, 0, 99.0), (3, 0, 95.0), (4, 100_000, 99.0)] {
        let node = node_with_surplus(kept);
        let (chunks, faults) = (&node.stores.chunks, &node.fixture.faults);
        faults.free.store(free, Ordering::Relaxed);
        faults.written.store(0, Ordering::Relaxed);
        drop_surplus(&node, &[1, 2]);
        assert_eq!(chunks.index.surplus_bytes(), 0);
        node.assert_contiguous(&format!("keeping {kept} shards of 6"), percent);
        let (written, held) = (faults.written.load(Ordering::Relaxed), chunks.disks.stored_bytes());
        // Inventories add 8 % to chunks of this size.
        assert!((held / 4..held * 11 / 10).contains(&written), "{written} bytes written for {held}");
    }
}

#[test]
fn surplus_that_has_to_stay_lets_its_disk_sleep() {
    let node = node_with_surplus(2);
    let surplus = node.stores.chunks.index.surplus_bytes();
    node.fixture.faults.reads.store(0, Ordering::Relaxed);
    drop_surplus(&node, &[1]);
    assert_eq!(node.stores.chunks.index.surplus_bytes(), surplus);
    assert_eq!(node.fixture.faults.reads.load(Ordering::Relaxed), 0);
}
