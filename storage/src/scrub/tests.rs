//! Scrubs a node's stores in simulated time. They are on a disk in memory that develops faults, and another node has good copies.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::setting::Setting;
use gossamer_records::v1::{self, command::Kind};
use gossamer_world::files::Mode;
use gossamer_world::memory::Memory;
use gossamer_world::network::BoxFuture;
use gossamer_world::{Blocking, Clock, Files, World};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{Cut, Mark, POLL_INTERVAL, Progress, Scrub, run};
use crate::catalogue::Catalogue;
use crate::catalogue::tests::random::{entry, own, put};
use crate::extents::tests::chunk;
use crate::extents::{self, Chunks, LockedIndex, Purpose};
use crate::kv::backend::Backend;
use crate::kv::memory;
use crate::kv::transaction::Transaction;
use crate::log::{self, Log};
use crate::snapshot::Snapshots;
use crate::{position::Position, repair};

const MIB: usize = 1 << 20;
/// Timeout for each step of a test, in simulated time.
const STEP_TIMEOUT: Duration = Duration::from_secs(3600);

/// A wall clock that follows tokio's time.
struct SimulatedClock(Instant);

impl Clock for SimulatedClock {
    fn unix_ms(&self) -> u64 {
        1_800_000_000_000 + self.0.elapsed().as_millis() as u64
    }
}

/// Another node, which has all chunks.
#[derive(Clone, Default)]
struct OtherNode(Arc<Mutex<BTreeMap<Hash, Bytes>>>);

impl repair::Source for OtherNode {
    fn fetch(&self, hashes: Vec<Hash>) -> BoxFuture<'_, Vec<(Hash, Bytes)>> {
        let held = self.0.lock();
        let found = hashes.iter().filter_map(|hash| Some((*hash, held.get(hash)?.clone()))).collect();
        Box::pin(async move { found })
    }
}

/// Does what Raft would do to shorten the log.
struct Purge(Log);

impl Cut for Purge {
    fn towards(&self, index: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move { self.0.purge(index, Bytes::from_static(b"id")).await.unwrap() })
    }
}

/// The parts that outlive a process.
pub(super) struct Machine {
    pub(super) disk: Memory,
    pub(super) backend: Arc<memory::Memory>,
    other: OtherNode,
    clock: Arc<SimulatedClock>,
}

/// A process on the machine that scrubs and repairs.
pub(super) struct Node {
    pub(super) scrub: Scrub,
    pub(super) shutdown: CancellationToken,
    _stop: DropGuard,
}

impl Machine {
    pub(super) fn new() -> Self {
        let clock = Arc::new(SimulatedClock(Instant::now()));
        Machine { disk: Memory::new(), backend: Arc::default(), other: OtherNode::default(), clock }
    }

    pub(super) fn world(&self) -> World {
        let files = Arc::new(self.disk.clone());
        World { files, clock: self.clock.clone(), blocking: Blocking::Inline, ..World::real() }
    }

    async fn open(&self) -> Scrub {
        let settings = extents::Config { extent_bytes: 4 * MIB as u64, reserve_bytes: 0, after_crash: false };
        let chunks = Chunks::open(&self.world(), Path::new("/node/extents"), self.backend.clone(), settings);
        self.scrub_of(chunks.unwrap()).await
    }

    pub(super) async fn scrub_of(&self, chunks: Arc<Chunks>) -> Scrub {
        let (world, dir, backend) = (self.world(), Path::new("/node"), self.backend.clone());
        let catalogue = Arc::new(Catalogue::open(backend, chunks.clone()).unwrap());
        let config = log::Config { segment_bytes: 1024, cache_bytes: 0 };
        let log = Log::open(&world, &dir.join("log"), config).await.unwrap();
        let snapshots = Snapshots::open(&world, &dir.join("snapshots")).unwrap();
        let (cut, progress) = (Arc::new(Purge(log.clone())), Arc::<Progress>::default());
        let (dir, stepping) = (dir.to_owned(), Arc::default());
        Scrub { world, dir, catalogue, chunks, snapshots, log, cut, others: None, progress, stepping }
    }

    pub(super) fn run(&self, scrub: Scrub) -> Node {
        let shutdown = CancellationToken::new();
        let (world, chunks) = (scrub.world.clone(), scrub.chunks.clone());
        tokio::spawn(repair::run(
            world,
            chunks,
            scrub.catalogue.clone(),
            Arc::new(self.other.clone()),
            shutdown.clone(),
        ));
        tokio::spawn(run(scrub.clone(), shutdown.clone()));
        Node { scrub, _stop: shutdown.clone().drop_guard(), shutdown }
    }

    async fn start(&self) -> Node {
        self.run(self.open().await)
    }

    /// Tells the index that the Collect with this number is applied.
    pub(super) fn collect(&self, chunks: &Chunks, number: u64) {
        let mut txn = Transaction::new(&*self.backend);
        chunks.index.lock().collected(&mut txn, number);
        self.backend.write(txn.into_batch()).unwrap();
    }

    /// Flips a bit in the first occurrence of these bytes in a file.
    fn flip(&self, path: &str, wanted: &[u8]) {
        let path = Path::new(path);
        let file = self.disk.open(path, Mode::Read).unwrap();
        let mut bytes = vec![0; file.len().unwrap() as usize];
        file.read_exact_at(&mut bytes, 0).unwrap();
        let at = bytes.windows(wanted.len()).position(|window| window == wanted).unwrap();
        self.disk.flip(path, at as u64, 0x10).unwrap();
    }
}

impl Node {
    pub(super) async fn until(&self, what: &str, condition: impl Fn(&Scrub) -> bool) {
        let began = Instant::now();
        while !condition(&self.scrub) {
            assert!(
                began.elapsed() < STEP_TIMEOUT,
                "waited for {what}: {:?}",
                self.scrub.progress.standing()
            );
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Waits for the end of a pass that begins after this call.
    async fn pass(&self) {
        let before = self.scrub.progress.standing();
        self.until("a pass", |scrub| {
            let now = scrub.progress.standing();
            now.begun_ms > before.begun_ms && now.finished_ms >= now.begun_ms
        })
        .await;
    }
}

/// Stores these chunks on this node and the other one, and commits a file with them in entry `index`.
fn store(machine: &Machine, scrub: &Scrub, index: u64, contents: &[(Hash, Bytes)]) {
    for (hash, data) in contents {
        scrub.chunks.put(*hash, data, Purpose::Upload).unwrap();
    }
    scrub.chunks.sync().unwrap();
    commit(machine, scrub, index, contents);
}

/// Commits a file whose chunks the other node has.
pub(super) fn commit(machine: &Machine, scrub: &Scrub, index: u64, contents: &[(Hash, Bytes)]) {
    machine.other.0.lock().extend(contents.iter().cloned());
    let membership = scrub.catalogue.applied().membership_at.map(Into::into);
    let hashes: Vec<Hash> = contents.iter().map(|(hash, _)| *hash).collect();
    let commit = v1::Commit {
        name: format!("files/{index}"),
        size: contents.iter().map(|(_, data)| data.len() as u64).sum(),
        blake3: vec![7; 32].into(),
        chunks: Hash::join(&hashes),
        sealed_under: membership,
        ..v1::Commit::default()
    };
    scrub.catalogue.apply(vec![entry(index, vec![own(Kind::Commit(commit))])]).unwrap();
    assert!(scrub.catalogue.file(&format!("files/{index}")).unwrap().is_some(), "it was committed");
}

fn set(scrub: &Scrub, index: u64, setting: Setting, value: u64) {
    let set = v1::SetSetting { key: setting.key().to_owned(), value, ..v1::SetSetting::default() };
    scrub.catalogue.apply(vec![entry(index, vec![own(Kind::SetSetting(set))])]).unwrap();
}

/// Adds a membership, without which nothing can be committed, and sets a pass every minute at 1 MiB per second.
pub(super) fn found_cluster(scrub: &Scrub) {
    let membership = v1::Membership { configs: vec![v1::Voters { ids: vec![1] }], nodes: vec![1] };
    let at = Position { term: 1, node: 1, index: 1 };
    let payload = crate::catalogue::Payload::Membership(membership);
    scrub.catalogue.apply(vec![crate::catalogue::Entry { at, payload }]).unwrap();
    set(scrub, 2, Setting::ScrubEvery, 60_000);
    set(scrub, 3, Setting::ScrubRate, MIB as u64);
}

/// The next pass finds chunks whose bytes, header or row in the index have changed, without any client reading them. They are fetched from
/// the other node, and the figures show that. Chunks are missing only in between.
#[tokio::test(start_paused = true)]
async fn flipped_bits_heal() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    let contents: Vec<_> = (0..12).map(|seed| chunk(seed, MIB)).collect();
    store(&machine, &scrub, 4, &contents);
    let node = machine.run(scrub);
    node.pass().await;
    assert_eq!(node.scrub.chunks.index.health().healing(), extents::Healing::default());
    let extent = "/node/extents/000000000001.extent";
    machine.flip(extent, &contents[1].1[500..600]);
    machine.flip(extent, contents[2].0.as_bytes());
    let row = [&b"L"[..], contents[3].0.as_bytes()].concat();
    machine.backend.write(vec![(row.into(), None)]).unwrap();
    node.pass().await;
    node.until("the chunks", |scrub| scrub.chunks.missing_count() == 0).await;
    let healing = node.scrub.chunks.index.health().healing();
    assert_eq!((healing.bad, healing.healed, healing.missing_bytes), (3, 3, 0));
    assert_eq!((healing.fetched, healing.fetched_bytes), (3, 3 * MIB as u64));
    for (hash, data) in &contents {
        assert_eq!(node.scrub.chunks.get_checked(hash).unwrap().as_ref(), Some(data));
    }
    node.pass().await;
    assert_eq!(node.scrub.chunks.index.health().healing().bad, 3, "nothing else is bad");
}

/// 12 MiB at 1 MiB per second take twelve seconds, and a pass begins every minute. A pass that is interrupted halfway resumes there after a
/// restart, and the end time of the previous pass is still known.
#[tokio::test(start_paused = true)]
async fn keeps_its_rate_and_its_place() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    store(&machine, &scrub, 4, &(0..12).map(|seed| chunk(seed, MIB)).collect::<Vec<_>>());
    let node = machine.run(scrub);
    sleep(Duration::from_millis(1)).await;
    let begun = node.scrub.progress.standing();
    assert!(begun.done_bytes == 0 && begun.total_bytes > 12 * MIB as u64, "{begun:?}");
    node.until("the first pass", |scrub| scrub.progress.standing().finished_ms > 0).await;
    let first = node.scrub.progress.standing();
    let took = first.finished_ms - first.begun_ms;
    assert!((12_000..13_500).contains(&took), "{took} ms for 12 MiB");

    node.until("the second pass", |scrub| scrub.progress.standing().done_bytes > 7 * MIB as u64).await;
    let broken_off = node.scrub.progress.standing();
    assert!(broken_off.done_bytes < broken_off.total_bytes);
    assert!((60_000..61_500).contains(&(broken_off.begun_ms - first.begun_ms)));
    node.shutdown.cancel();
    sleep(POLL_INTERVAL).await;
    drop(node);
    machine.disk.kill();
    let began = Instant::now();
    let node = machine.start().await;
    node.until("the rest", |scrub| scrub.progress.standing().finished_ms > first.finished_ms).await;
    let standing = node.scrub.progress.standing();
    assert_eq!(standing.begun_ms, broken_off.begun_ms, "it is the same pass");
    // Two extents of three chunks were done, and the third begins again.
    assert!((6000..6500).contains(&began.elapsed().as_millis()), "{:?} for the rest", began.elapsed());
}

/// The progress is saved about once a minute, so that a kill loses at most a minute of a pass.
#[tokio::test(start_paused = true)]
async fn saved_every_minute() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    // With their headers, three fill an extent.
    store(&machine, &scrub, 4, &[chunk(0, MIB)]);
    for number in 1..66u8 {
        let data = Bytes::from(vec![number; MIB]);
        scrub.chunks.put(Hash::of(&data), &data, Purpose::Upload).unwrap();
    }
    let node = machine.run(scrub);
    let saved = || Mark::read(&node.scrub.world, &node.scrub.dir);
    sleep(Duration::from_secs(59)).await;
    assert!(saved().at.is_some() && !saved().has_checked(1));
    sleep(Duration::from_secs(2)).await;
    assert!(saved().has_checked(19) && !saved().has_checked(21), "{:?}", saved());
}

/// For chunks that were never held, the node knows how many bytes are missing and how long ago the last one arrived.
#[tokio::test(start_paused = true)]
async fn what_is_missing_is_known() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    let contents = [chunk(1, MIB), chunk(2, MIB), chunk(3, 100)];
    commit(&machine, &scrub, 4, &contents[..1]);
    sleep(STEP_TIMEOUT / 2).await;
    commit(&machine, &scrub, 5, &contents[1..]);
    sleep(STEP_TIMEOUT / 2).await;
    let healing = scrub.chunks.index.health().healing();
    assert_eq!((scrub.chunks.missing_count(), healing.missing_bytes), (3, 2 * MIB as u64 + 100));
    assert_eq!((healing.idle, healing.bad), (STEP_TIMEOUT, 0));
    drop(scrub);
    machine.disk.kill();
    let node = machine.start().await;
    assert_eq!(
        node.scrub.chunks.index.health().healing().missing_bytes,
        2 * MIB as u64 + 100,
        "also after a restart"
    );
    node.until("the chunks", |scrub| scrub.chunks.missing_count() == 0).await;
    let expected = extents::Healing { fetched: 3, fetched_bytes: 2 * MIB as u64 + 100, ..Default::default() };
    assert_eq!(node.scrub.chunks.index.health().healing(), expected);
}

/// A damaged snapshot is replaced by a new one built from the catalogue: by a pass, or at once if another node could not use it.
#[tokio::test(start_paused = true)]
async fn a_damaged_snapshot_is_built_anew() {
    for suspected in [false, true] {
        let machine = Machine::new();
        let scrub = machine.open().await;
        found_cluster(&scrub);
        let files = (0..50).map(|n| own(Kind::Put(put(&format!("files/{n}"), b"content")))).collect();
        scrub.catalogue.apply(vec![entry(4, files)]).unwrap();
        scrub.snapshots.build(&scrub.catalogue, &|| Ok(())).unwrap();
        let node = machine.run(scrub);
        node.pass().await;
        machine.flip("/node/snapshots/current", b"files/33");
        assert!(node.scrub.snapshots.check().is_err());
        if suspected {
            node.scrub.snapshots.suspect();
            node.until("a sound snapshot", |scrub| scrub.snapshots.check().is_ok()).await;
        } else {
            node.pass().await;
        }
        node.scrub.snapshots.check().unwrap();
        assert_eq!(node.scrub.snapshots.current().unwrap().meta.at, node.scrub.catalogue.applied().at);
        let standing = node.scrub.progress.standing();
        assert_eq!((standing.bad, standing.healed), (1, 1));
    }
}

/// A damaged segment is counted once, however often it is found before it is gone.
#[tokio::test(start_paused = true)]
async fn one_damage_is_counted_once() {
    /// Never shortens the log.
    struct Idle;
    impl Cut for Idle {
        fn towards(&self, _: u64) -> BoxFuture<'_, ()> {
            Box::pin(async {})
        }
    }
    let machine = Machine::new();
    let scrub = Scrub { cut: Arc::new(Idle), ..machine.open().await };
    found_cluster(&scrub);
    fill(&scrub.log).await;
    let node = machine.run(scrub);
    node.pass().await;
    machine.flip("/node/log/0000000000000002.log", &[8; 100]);
    for _ in 0..3 {
        node.pass().await;
        let standing = node.scrub.progress.standing();
        assert_eq!((standing.bad, standing.healed), (1, 0));
    }
}

/// Writes forty entries, which fill several segments.
async fn fill(log: &Log) {
    for index in 0..40u64 {
        let (done, durable) = tokio::sync::oneshot::channel();
        let entry = (index, Bytes::from(vec![index as u8 + 1; 100]));
        log.append(vec![entry], Box::new(move |result| drop(done.send(result)))).await.unwrap();
        durable.await.unwrap().unwrap();
    }
}

/// A damaged closed segment is purged, and the log can be opened again without it.
#[tokio::test(start_paused = true)]
async fn a_damaged_segment_goes() {
    let machine = Machine::new();
    let scrub = machine.open().await;
    found_cluster(&scrub);
    fill(&scrub.log).await;
    let node = machine.run(scrub);
    node.pass().await;
    assert_eq!((node.scrub.log.indexes(), node.scrub.progress.standing().bad), (0..40, 0));
    let newest = format!("/node/log/{:016}.log", node.scrub.log.closed().len());
    machine.flip("/node/log/0000000000000002.log", &[8; 100]);
    node.pass().await;
    node.until("the segment to go", |scrub| scrub.progress.standing().healed == 1).await;
    let held = node.scrub.log.indexes();
    assert!(held.start > 8 && held.end == 40, "{held:?}");
    assert!(machine.disk.exists(Path::new(&newest)).unwrap(), "no more than need be");
    drop(node);
    machine.disk.kill();
    assert_eq!(machine.open().await.log.indexes(), held);
}

/// A row that differs from what was applied stops the node. The reason is noted, so that the next start rebuilds the catalogue,
/// and no snapshot is made of the damaged rows.
#[tokio::test(start_paused = true)]
async fn a_changed_row_stops_the_node() {
    let machine = Machine::new();
    let node = machine.start().await;
    found_cluster(&node.scrub);
    node.scrub.catalogue.apply(vec![entry(4, vec![own(Kind::Put(put("files/1", b"x")))])]).unwrap();
    node.pass().await;
    let row = machine.backend.get(b"ffiles/1").unwrap().unwrap();
    let changed = [&row[..row.len() - 1], &[row[row.len() - 1] ^ 1]].concat();
    machine.backend.write(vec![(Bytes::from_static(b"ffiles/1"), Some(changed.into()))]).unwrap();
    assert!(node.scrub.snapshots.build(&node.scrub.catalogue, &|| Ok(())).is_err());
    assert!(node.scrub.snapshots.current().is_none());
    let why = tokio::time::timeout(STEP_TIMEOUT, node.scrub.progress.failed()).await.unwrap();
    assert!(why.contains("do not match its digest"), "{why}");
}
