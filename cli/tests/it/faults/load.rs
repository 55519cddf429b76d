//! Several clients that put small files without a pause, and a record of what was acknowledged.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;

use futures_util::{StreamExt, stream};
use gossamer_client::{Client, Condition, Kind, PutOptions};

use crate::cluster::{Cluster, wait};
use crate::content;

/// Number of names that each writer overwrites in turn.
const NAMES_PER_WRITER: u64 = 40;
/// Number of writers that compete for the same names with if-absent.
const RACERS: u64 = 2;

/// The running load.
pub(crate) struct WriteLoad {
    stop: Arc<AtomicBool>,
    acknowledged: Arc<AtomicU64>,
    writing: Option<JoinHandle<Vec<AckedPuts>>>,
}

/// What was acknowledged: the latest version of each name, with the seed of its content.
#[derive(Default)]
pub(crate) struct AckedPuts {
    files: BTreeMap<String, AckedFile>,
    /// Names that this writer put with if-absent and won.
    won: Vec<String>,
    /// Names that this writer put with if-absent, but that another writer had won.
    lost: Vec<String>,
}

#[derive(Clone, Copy)]
struct AckedFile {
    version: u64,
    seed: u64,
}

impl WriteLoad {
    /// Starts `writers` that each overwrite names of their own as fast as they are answered, and two more that
    /// compete for names with if-absent. Every second writer uses the same client, which combines their puts.
    pub(crate) fn start(cluster: &Cluster, writers: u64) -> WriteLoad {
        let (stop, acknowledged) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let clients: Vec<Client> = {
            let _entered = runtime.enter();
            let shared = cluster.client();
            let client = |writer| if writer % 2 == 0 { shared.clone() } else { cluster.client() };
            (0..writers + RACERS).map(client).collect()
        };
        let (stopped, counted) = (stop.clone(), acknowledged.clone());
        let writing = std::thread::spawn(move || {
            let results = clients.into_iter().zip(0..).map(|(client, writer)| {
                let (stop, count) = (stopped.clone(), counted.clone());
                runtime.spawn(async move {
                    if writer < writers {
                        overwrite(client, writer, &stop, &count).await
                    } else {
                        race(client, writer, &stop, &count).await
                    }
                })
            });
            let results: Vec<_> = results.collect();
            runtime.block_on(async {
                stream::iter(results).then(|acked| async { acked.await.unwrap() }).collect().await
            })
        });
        let load = WriteLoad { stop, acknowledged, writing: Some(writing) };
        load.wait_for_progress();
        load
    }

    /// Waits until more puts have been acknowledged. Fails if the load is stuck or has failed.
    #[track_caller]
    pub(crate) fn wait_for_progress(&self) {
        let before = self.acknowledged.load(Ordering::Relaxed);
        wait("small puts to be acknowledged", || {
            assert!(!self.writing.as_ref().unwrap().is_finished(), "a writer has failed");
            (self.acknowledged.load(Ordering::Relaxed) >= before + 100).then_some(())
        });
    }

    /// Stops the load and merges the writers' records. Fails unless every put succeeded and every name had exactly
    /// one winner.
    #[track_caller]
    pub(crate) fn stop(mut self) -> AckedPuts {
        self.stop.store(true, Ordering::Relaxed);
        let results = self.writing.take().unwrap().join().expect("every put succeeds");
        let mut all = AckedPuts::default();
        for acked in results {
            all.files.extend(acked.files);
            all.won.extend(acked.won);
            all.lost.extend(acked.lost);
        }
        let wins = all.won.len();
        all.won.sort();
        all.won.dedup();
        assert_eq!(all.won.len(), wins, "a name that was put with if-absent has one winner");
        let orphan = all.lost.iter().find(|name| all.won.binary_search(name).is_err());
        assert_eq!(orphan, None, "a name that was lost was won by somebody");
        all
    }
}

impl Drop for WriteLoad {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}

/// Overwrites names that only this writer uses, so their versions must strictly grow.
async fn overwrite(client: Client, writer: u64, stop: &AtomicBool, count: &AtomicU64) -> AckedPuts {
    let mut acked = AckedPuts::default();
    for number in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let name = format!("load/{writer}/{}", number % NAMES_PER_WRITER);
        let seed = writer << 32 | number;
        let stored = client.put_bytes(&name, small(seed), PutOptions::default()).await;
        let version = stored.unwrap_or_else(|error| panic!("put {name}: {error}")).version;
        let before = acked.files.insert(name.clone(), AckedFile { version, seed });
        assert!(before.is_none_or(|before| before.version < version), "{name}: versions grow");
        count.fetch_add(1, Ordering::Relaxed);
    }
    acked
}

/// Puts names with if-absent that the other racers put, too. For each name one put succeeds, and the other racers are told that the file
/// exists.
async fn race(client: Client, writer: u64, stop: &AtomicBool, count: &AtomicU64) -> AckedPuts {
    let mut acked = AckedPuts::default();
    for number in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let name = format!("race/{number}");
        let seed = writer << 32 | number;
        let options = PutOptions { condition: Some(Condition::IfAbsent), ..PutOptions::default() };
        match client.put_bytes(&name, small(seed), options).await {
            Ok(stored) => {
                acked.files.insert(name.clone(), AckedFile { version: stored.version, seed });
                acked.won.push(name);
            }
            Err(error) => {
                assert_eq!(error.kind(), Kind::Condition, "put {name}: {error}");
                acked.lost.push(name);
            }
        }
        count.fetch_add(1, Ordering::Relaxed);
    }
    acked
}

/// Between 1 and 4 KiB; the length varies with the seed.
fn small(seed: u64) -> bytes::Bytes {
    content::bytes(seed, 1024 + (seed as usize * 7919) % 3072).into()
}

impl AckedPuts {
    /// Asserts that every acknowledged file is there with the acknowledged version and bytes.
    #[track_caller]
    pub(crate) fn check(&self, cluster: &Cluster) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        runtime.block_on(async {
            let client = cluster.client();
            let gets = stream::iter(&self.files).map(|(name, written)| {
                let client = client.clone();
                async move {
                    let expected = small(written.seed);
                    let got = client.get_bytes(name, expected.len() as u64 + 1).await;
                    let (info, got) = got.unwrap_or_else(|error| panic!("get {name}: {error}"));
                    assert_eq!(info.version, written.version, "{name} has the acknowledged version");
                    assert!(got == expected, "{name} has the acknowledged bytes");
                }
            });
            gets.buffer_unordered(16).collect::<()>().await;
        });
    }
}
