//! Stores one large file and kills the leader after the first chunks and before the commit.

use std::fs::File;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_client::{Client, FileSink, FileSource, Got, Progress, PutOptions, Silent, Stored};
use gossamer_proto::health::connected_reports;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::v1::NodeReport;
use gossamer_world::World;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::cluster::Cluster;
use super::{Narrator, broken, rate};
use crate::command::noise;
use crate::failure::Failure;
use crate::show::size;

const DEFAULT_BYTES: u64 = 256 << 20;
/// How many bytes may be sent again: a tenth of the file, but never less than this. What was in flight to the dead
/// leader does not shrink with the file.
const MIN_RESEND_ALLOWANCE_BYTES: u64 = DEFAULT_BYTES / 10;
const MIB: usize = 1 << 20;
const NAME: &str = "demo/large";

pub(super) struct LargeFile {
    path: PathBuf,
    bytes: u64,
}

/// The user's file, unless it is too small to kill the leader in the middle of it.
pub(super) fn check(path: PathBuf) -> Result<LargeFile, Failure> {
    let bytes =
        std::fs::metadata(&path).map_err(|error| broken(format_args!("{}: {error}", path.display())))?.len();
    if bytes < 8 * MIB as u64 {
        return Err(broken(format_args!(
            "{} has {}; use one of at least 8 MiB (up to {}, a file is not uploaded in chunks)",
            path.display(),
            size::bytes(bytes),
            size::bytes(INLINE_BYTES as u64)
        )));
    }
    Ok(LargeFile { path, bytes })
}

/// Makes a file in which every MiB differs.
pub(super) fn make(narrator: &Narrator, dir: &Path) -> Result<LargeFile, Failure> {
    let path = dir.join("large");
    let mut file = File::create(&path).map_err(broken)?;
    for number in 0..DEFAULT_BYTES / MIB as u64 {
        file.write_all(&noise::bytes(u64::MAX - number, MIB)).map_err(broken)?;
    }
    narrator.tell(format_args!("made a file of {} in which every MiB differs", size::bytes(DEFAULT_BYTES)));
    Ok(LargeFile { path, bytes: DEFAULT_BYTES })
}

/// Counts the bytes sent, and signals once when they reach `kill_at`. The upload does not wait for the kill.
struct KillTrigger {
    moved: AtomicU64,
    kill_at: u64,
    reached: Notify,
}

impl Progress for KillTrigger {
    fn total(&self, _: Option<u64>) {}
    fn waiting(&self, _: &str) {}
    fn moved(&self, bytes: u64) {
        let before = self.moved.fetch_add(bytes, Ordering::Relaxed);
        if before < self.kill_at && before + bytes >= self.kill_at {
            self.reached.notify_one();
        }
    }
}

pub(super) async fn put_over_a_killed_leader(
    narrator: &Narrator,
    client: &Client,
    cluster: &mut Cluster,
    large: &LargeFile,
) -> Result<(), Failure> {
    let before = leader(client).await?;
    let trigger = KillTrigger { moved: AtomicU64::new(0), kill_at: large.bytes / 4, reached: Notify::new() };
    let source = FileSource::open(&World::real(), &large.path).await.map_err(broken)?;
    let began = Instant::now();
    let killing = async {
        trigger.reached.notified().await;
        // Both are checked below: the file is not committed yet, and chunks have gone to the leader that is killed now.
        let committed = client.stat(NAME).await.is_ok();
        cluster.kill(before.pid)?;
        let moved = trigger.moved.load(Ordering::Relaxed);
        narrator.tell(format_args!(
            "kill -9 of the leader, node {} (pid {}), after {} of {}",
            before.id,
            before.pid,
            size::bytes(moved),
            size::bytes(large.bytes)
        ));
        if committed || moved == 0 {
            return Err(broken("the leader was not killed between the first chunk and the commit"));
        }
        Ok(())
    };
    let putting = client.put(NAME, source, PutOptions::default(), &trigger);
    let (killed, stored) = tokio::join!(killing, putting);
    killed?;
    let stored: Stored =
        stored.map_err(|error| Failure::of("put of the large file", error.kind(), &error))?;
    let after = leader(client).await?;
    if after.id == before.id || after.term <= before.term {
        return Err(broken("no other leader finished the upload"));
    }
    let again = stored.sent_bytes.saturating_sub(large.bytes);
    narrator.tell(format_args!(
        "large file stored, although the leader changed to node {}: {}; {} sent again",
        after.id,
        rate(large.bytes, began),
        size::bytes(again)
    ));
    let most = (large.bytes / 10).max(MIN_RESEND_ALLOWANCE_BYTES);
    if again > most {
        let (again, most) = (size::bytes(again), size::bytes(most));
        return Err(broken(format_args!("{again} were sent again, more than {most}")));
    }
    Ok(())
}

/// The leader that has a quorum. After a kill it takes an election until there is one.
async fn leader(client: &Client) -> Result<NodeReport, Failure> {
    for _ in 0..100 {
        let description =
            client.describe().await.map_err(|error| Failure::of("describe", error.kind(), &error))?;
        let leaders = connected_reports(&description).filter(|report| report.leading);
        if let Some(leader) = leaders.max_by_key(|report| report.term) {
            return Ok(leader.clone());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Err(broken("no leader within 5 s"))
}

pub(super) async fn get(
    narrator: &Narrator,
    client: &Client,
    dir: &Path,
    large: &LargeFile,
) -> Result<(), Failure> {
    let copy = dir.join("large.copy");
    let began = Instant::now();
    let mut sink = FileSink::new(&World::real(), &copy).map_err(broken)?;
    let got = client.get(NAME, &mut sink, &Silent).await;
    let _: Got = got.map_err(|error| Failure::of("get of the large file", error.kind(), &error))?;
    narrator.tell(format_args!("large file fetched: {}", rate(large.bytes, began)));
    let (one, other) = (large.path.clone(), copy);
    let equal =
        tokio::task::spawn_blocking(move || equal(&one, &other)).await.map_err(broken)?.map_err(broken)?;
    if !equal {
        return Err(broken("the fetched large file differs"));
    }
    narrator.tell("large file compared, byte for byte: equal");
    Ok(())
}

fn equal(one: &Path, other: &Path) -> std::io::Result<bool> {
    let (mut one, mut other) = (File::open(one)?, File::open(other)?);
    if one.metadata()?.len() != other.metadata()?.len() {
        return Ok(false);
    }
    let (mut left, mut right) = (vec![0; MIB], vec![0; MIB]);
    loop {
        let length = one.read(&mut left)?;
        if length == 0 {
            return Ok(true);
        }
        other.read_exact(&mut right[..length])?;
        if left[..length] != right[..length] {
            return Ok(false);
        }
    }
}
