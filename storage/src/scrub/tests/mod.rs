//! Scrubs a node's stores in simulated time. They are on a disk in memory that develops faults, and another node has good copies.

mod disks;
mod passes;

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

use super::{Cut, Progress, Scrub, run};
use crate::catalogue::Catalogue;
use crate::catalogue::tests::random::{entry, own};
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
struct Machine {
    disk: Memory,
    backend: Arc<memory::Memory>,
    other: OtherNode,
    clock: Arc<SimulatedClock>,
}

/// A process on the machine that scrubs and repairs.
struct Node {
    scrub: Scrub,
    shutdown: CancellationToken,
    _stop: DropGuard,
}

impl Machine {
    fn new() -> Self {
        let clock = Arc::new(SimulatedClock(Instant::now()));
        Machine { disk: Memory::new(), backend: Arc::default(), other: OtherNode::default(), clock }
    }

    fn world(&self) -> World {
        let files = Arc::new(self.disk.clone());
        World { files, clock: self.clock.clone(), blocking: Blocking::Inline, ..World::real() }
    }

    async fn open(&self) -> Scrub {
        let settings = extents::Config { extent_bytes: 4 * MIB as u64, reserve_bytes: 0, after_crash: false };
        let chunks = Chunks::open(&self.world(), Path::new("/node/extents"), self.backend.clone(), settings);
        self.scrub_of(chunks.unwrap()).await
    }

    async fn scrub_of(&self, chunks: Arc<Chunks>) -> Scrub {
        let (world, dir, backend) = (self.world(), Path::new("/node"), self.backend.clone());
        let catalogue = Arc::new(Catalogue::open(backend, chunks.clone()).unwrap());
        let config = log::Config { segment_bytes: 1024, cache_bytes: 0 };
        let log = Log::open(&world, &dir.join("log"), config).await.unwrap();
        let snapshots = Snapshots::open(&world, &dir.join("snapshots")).unwrap();
        let (cut, progress) = (Arc::new(Purge(log.clone())), Arc::<Progress>::default());
        let (dir, stepping) = (dir.to_owned(), Arc::default());
        Scrub { world, dir, catalogue, chunks, snapshots, log, cut, others: None, progress, stepping }
    }

    fn run(&self, scrub: Scrub) -> Node {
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
    fn collect(&self, chunks: &Chunks, number: u64) {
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
    async fn until(&self, what: &str, condition: impl Fn(&Scrub) -> bool) {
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
fn commit(machine: &Machine, scrub: &Scrub, index: u64, contents: &[(Hash, Bytes)]) {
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
fn found_cluster(scrub: &Scrub) {
    let membership = v1::Membership { configs: vec![v1::Voters { ids: vec![1] }], nodes: vec![1] };
    let at = Position { term: 1, node: 1, index: 1 };
    let payload = crate::catalogue::Payload::Membership(membership);
    scrub.catalogue.apply(vec![crate::catalogue::Entry { at, payload }]).unwrap();
    set(scrub, 2, Setting::ScrubEvery, 60_000);
    set(scrub, 3, Setting::ScrubRate, MIB as u64);
}
