//! Writers that never pause, concurrent readers, and a record of the answers that they got.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use blake3::Hash;
use bytes::Bytes;
use gossamer_client::{Client, Info, Kind, PutOptions};
use gossamer_proto::placement::is_bulk;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::cluster::{Cluster, wait};

/// Number of names that each writer overwrites in turn.
const NAMES_PER_WRITER: u64 = 24;
/// Writers of small files, whose content travels through the queue. The content of large files does not.
const SMALL_WRITERS: u64 = 8;
const LARGE_WRITERS: u64 = 1;
const READERS: u64 = 2;
const KIB: usize = 1 << 10;

/// The running load. It can be paused without leaving an operation half done.
pub(super) struct Workload {
    runtime: Runtime,
    progress: Arc<Progress>,
    pause: watch::Sender<bool>,
    tasks: JoinSet<()>,
    idle_workers: watch::Receiver<u64>,
}

struct Progress {
    journal: Mutex<Journal>,
    acknowledged: AtomicU64,
    /// The part of them that were large files.
    acknowledged_large: AtomicU64,
    read: AtomicU64,
    idle_workers: watch::Sender<u64>,
}

/// The answers that clients got.
#[derive(Default)]
struct Journal {
    /// By name: the last acknowledged version, and the hash of its content.
    written: BTreeMap<String, (u64, Hash)>,
    /// By name: the newest version that a reader got, and the hash of its content.
    read: BTreeMap<String, (u64, Hash)>,
    /// All violations.
    violations: Vec<String>,
    /// The duration of each put.
    took: Vec<Duration>,
}

impl Workload {
    /// Starts the load; `seed` decides what is written.
    pub(super) fn start(cluster: &Cluster, seed: u64) -> Workload {
        let runtime = Runtime::new().unwrap();
        let (pause, paused) = watch::channel(false);
        let (idle_workers, idle_count) = watch::channel(0);
        let (journal, acknowledged, acknowledged_large, read) = Default::default();
        let progress = Arc::new(Progress { journal, acknowledged, acknowledged_large, read, idle_workers });
        let mut tasks = JoinSet::new();
        for number in 0..SMALL_WRITERS + LARGE_WRITERS + READERS {
            let worker = Worker {
                client: {
                    let _entered = runtime.enter();
                    cluster.client()
                },
                progress: progress.clone(),
                paused: paused.clone(),
                random: SmallRng::seed_from_u64(seed ^ number << 48),
                number,
            };
            tasks.spawn_on(worker.run(), runtime.handle());
        }
        let load = Workload { runtime, progress, pause, tasks, idle_workers: idle_count };
        load.wait_for_puts(20);
        load
    }

    /// Waits until this many more puts are acknowledged.
    #[track_caller]
    pub(super) fn wait_for_puts(&self, puts: u64) {
        let until = self.acknowledged() + puts;
        wait("puts to be acknowledged", || (self.acknowledged() >= until).then_some(()));
    }

    /// Waits until this many more puts of large files are acknowledged.
    #[track_caller]
    pub(super) fn wait_for_large_puts(&self, puts: u64) {
        let count = || self.progress.acknowledged_large.load(Ordering::Relaxed);
        let until = count() + puts;
        wait("large puts to be acknowledged", || (count() >= until).then_some(()));
    }

    /// Puts acknowledged so far.
    pub(super) fn acknowledged(&self) -> u64 {
        self.progress.acknowledged.load(Ordering::Relaxed)
    }

    /// Files read so far.
    pub(super) fn read(&self) -> u64 {
        self.progress.read.load(Ordering::Relaxed)
    }

    /// Starts no more operations. Returns without waiting for those in flight.
    pub(super) fn pause(&self) {
        self.pause.send_replace(true);
    }

    /// Waits for the operations that were in flight when the load was paused.
    #[track_caller]
    pub(super) fn wait_idle(&mut self) {
        let workers = SMALL_WRITERS + LARGE_WRITERS + READERS;
        let Workload { runtime, idle_workers, tasks, .. } = self;
        runtime.block_on(async {
            tokio::select! {
                idle_count = tokio::time::timeout(Duration::from_secs(90), idle_workers.wait_for(|idle| *idle == workers)) => {
                    idle_count.expect("operations that were under way end").unwrap();
                }
                ended = tasks.join_next() => panic!("a worker has ended: {ended:?}"),
            }
        });
    }

    /// Resumes after a pause.
    pub(super) fn resume(&self) {
        self.pause.send_replace(false);
    }

    /// The durations of the puts since the last call, sorted.
    pub(super) fn latencies(&self) -> Vec<Duration> {
        let mut took = std::mem::take(&mut self.progress.journal().took);
        took.sort_unstable();
        took
    }

    /// While the load is paused, compares the cluster's content with the record; returns one line per violation.
    pub(super) fn audit(&self, cluster: &Cluster) -> Vec<String> {
        self.runtime.block_on(async {
            let client = cluster.client();
            let there = list(&client).await;
            let (written, read, mut violations) = {
                let mut journal = self.progress.journal();
                (journal.written.clone(), journal.read.clone(), std::mem::take(&mut journal.violations))
            };
            for (name, (version, hash)) in &written {
                match there.get(name) {
                    None => {
                        violations.push(format!("{name}: version {version} was acknowledged, and it is gone"))
                    }
                    Some(info) if !has_version(info, *version, hash) => violations.push(format!(
                        "{name}: version {version} was acknowledged, and it is {}",
                        info.version
                    )),
                    Some(_) => {}
                }
            }
            for (name, (version, hash)) in &read {
                let keeps = |info: &&Info| info.version > *version || has_version(info, *version, hash);
                if there.get(name).filter(keeps).is_none() {
                    violations.push(format!("{name}: version {version} was read, and it is gone"));
                }
            }
            // Only large files can have a record without their content.
            let is_large = |name: &String| there.get(name).is_some_and(|info| is_bulk(info.size));
            let sample = written.iter().enumerate().filter(|(at, (name, _))| at % 5 == 0 || is_large(name));
            for (_, (name, (version, hash))) in sample {
                match client.get_bytes(name, 8 << 20).await {
                    Ok((_, bytes)) if blake3::hash(&bytes) == *hash => {}
                    got => violations.push(format!(
                        "{name}: version {version} has other bytes: {:?}",
                        got.map(|got| got.0)
                    )),
                }
            }
            violations
        })
    }
}

async fn list(client: &Client) -> BTreeMap<String, Info> {
    let (mut there, mut after, mut more) = (BTreeMap::new(), String::new(), true);
    while more {
        let page = client.list("", &after, 1000).await.unwrap();
        after = page.0.last().map(|info| info.name.clone()).unwrap_or_default();
        there.extend(page.0.into_iter().map(|info| (info.name.clone(), info)));
        more = page.1;
    }
    there
}

fn has_version(info: &Info, version: u64, hash: &Hash) -> bool {
    info.version == version && info.blake3.as_bytes() == hash.as_bytes()
}

impl Progress {
    fn journal(&self) -> MutexGuard<'_, Journal> {
        self.journal.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Worker {
    client: Client,
    progress: Arc<Progress>,
    paused: watch::Receiver<bool>,
    random: SmallRng,
    number: u64,
}

impl Worker {
    async fn run(mut self) {
        for count in 0.. {
            if *self.paused.borrow() {
                self.progress.idle_workers.send_modify(|idle_workers| *idle_workers += 1);
                if self.paused.wait_for(|paused| !paused).await.is_err() {
                    return;
                }
                self.progress.idle_workers.send_modify(|idle_workers| *idle_workers -= 1);
            }
            if self.number < SMALL_WRITERS {
                self.write(count, &[1, 100, 4 * KIB, 16 * KIB, 64 * KIB]).await;
            } else if self.number < SMALL_WRITERS + LARGE_WRITERS {
                let least = 128 * KIB + 1;
                self.write(count, &[least, least, 300 * KIB, 300 * KIB, 1 << 20, 5 << 20]).await;
            } else {
                self.read().await;
            }
        }
    }

    /// Overwrites a name that only this writer uses, so its versions must grow.
    async fn write(&mut self, count: u64, lengths: &[usize]) {
        let name = format!("load/{}-{}", self.number, count % NAMES_PER_WRITER);
        let most = lengths[self.random.random_range(0..lengths.len())];
        let length = if most < 128 * KIB { self.random.random_range(1..=most) } else { most };
        let mut content = vec![0; length];
        self.random.fill(&mut content[..]);
        let (content, began) = (Bytes::from(content), Instant::now());
        let hash = blake3::hash(&content);
        let stored = self.client.put_bytes(&name, content, PutOptions::default()).await;
        let version = stored.unwrap_or_else(|error| panic!("put {name}: {error}")).version;
        let mut journal = self.progress.journal();
        journal.took.push(began.elapsed());
        if let Some((before, _)) = journal.written.insert(name.clone(), (version, hash))
            && before >= version
        {
            journal.violations.push(format!("{name}: version {version} after {before}"));
        }
        self.progress.acknowledged.fetch_add(1, Ordering::Relaxed);
        self.progress.acknowledged_large.fetch_add(is_bulk(length as u64).into(), Ordering::Relaxed);
    }

    /// Reads a random name; the result must not be older than any version acknowledged or read before.
    async fn read(&mut self) {
        let writer = self.random.random_range(0..SMALL_WRITERS + LARGE_WRITERS);
        let name = format!("load/{writer}-{}", self.random.random_range(0..NAMES_PER_WRITER));
        let expected = {
            let journal = self.progress.journal();
            journal.written.get(&name).copied().max_by_version(journal.read.get(&name).copied())
        };
        let (version, hash) = match self.client.get_bytes(&name, 8 << 20).await {
            Ok((info, bytes)) => (info.version, blake3::hash(&bytes)),
            Err(error) if error.kind() == Kind::NotFound => (0, blake3::hash(b"")),
            Err(error) => panic!("get {name}: {error}"),
        };
        let mut journal = self.progress.journal();
        if let Some((before, of)) = expected
            && (version < before || (version == before && hash != of))
        {
            journal.violations.push(format!("{name}: a reader got version {version} after {before}"));
        }
        if version > 0 {
            let newest = journal.read.get(&name).copied().max_by_version(Some((version, hash)));
            journal.read.extend(newest.map(|newest| (name, newest)));
            self.progress.read.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// Keeps the entry with the higher version.
trait MaxByVersion {
    fn max_by_version(self, other: Self) -> Self;
}

impl MaxByVersion for Option<(u64, Hash)> {
    fn max_by_version(self, other: Self) -> Self {
        self.into_iter().chain(other).max_by_key(|(version, _)| *version)
    }
}
