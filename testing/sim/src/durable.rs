//! Checks that acknowledged data is on a majority of disks, by reading the disks themselves in the state that a power loss would leave now.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use gossamer_cluster_node::storage::disks::extents_dir;
use gossamer_cluster_node::storage::extents::{absent_from, find_forms};
use gossamer_cluster_node::storage::log::{self, Log};
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::Form;
use gossamer_world::memory::Memory;
use gossamer_world::{Files, World};
use tokio::runtime::Builder;

use crate::coverage::Counter;
use crate::decode::{Content, find_fatal_loss};
use crate::faults::chunk_disks;
use crate::host::SEGMENT_BYTES;
use crate::ledger::Ledger;
use crate::spread::Obligation;
use crate::world::{self, Connections};

/// Interval between checks, because each of them reads whole logs.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Checks the disks from time to time.
#[derive(Default)]
pub struct DurabilityChecker {
    last_check: Duration,
}

/// The input of a check.
pub struct CheckInput<'a> {
    /// Simulated time.
    pub now: Duration,
    /// Hosts whose logs are not read. They count as holding the entry, because they may have acknowledged it a moment ago.
    pub damaged: Vec<String>,
    /// Whether a disk was lost for good a moment ago. If so, voters that no longer exist may have acknowledged the entry as well.
    pub lost: bool,
    /// Every disk with its host. A host that was just set back also has its former disk here, because the acknowledgement may have been on
    /// its way to the client at that moment.
    pub disks: Vec<(&'a str, &'a Memory)>,
}

impl DurabilityChecker {
    /// Whether the next acknowledged entry is to be checked.
    pub fn is_due(&self, now: Duration) -> bool {
        now >= self.last_check + CHECK_INTERVAL
    }

    /// Checks that a majority of each set of voters holds the log up to `index`, which was just acknowledged, and all chunks written
    /// there. This cannot be checked later: by then a disk may be lost for good, or the file replaced and its chunks collected.
    pub fn check(
        &mut self,
        input: CheckInput<'_>,
        index: u64,
        ledger: &Ledger,
        counter: &Counter,
    ) -> Result<()> {
        let CheckInput { now, damaged, lost, disks } = input;
        self.last_check = now;
        // Chunks are not checked once bits have flipped: a damaged chunk would count as missing although it was written.
        let rotten = counter.coverage().0.contains_key("fault: flipped bits in an extent");
        let chunks = if rotten { Vec::new() } else { ledger.chunks(index) };
        for voters in ledger.voters() {
            let gone = if lost { voters.iter().filter(|host| host.is_none()).count() } else { 0 };
            let mut holders = Vec::new();
            let is_majority = |holders: &[&String]| (holders.len() + gone) * 2 > voters.len();
            for host in voters.iter().flatten() {
                if damaged.contains(host) || any_disk(&disks, host, |disk| reaches(disk, index))? {
                    holders.push(host);
                }
            }
            ensure!(
                is_majority(&holders),
                "entry {index} was acknowledged, and of {voters:?} only {holders:?} have it on disk"
            );
            if chunks.is_empty() {
                continue;
            }
            let mut holders = Vec::new();
            for host in voters.iter().flatten() {
                if !is_majority(&holders)
                    && any_disk(&disks, host, |disk| Ok(absent(disk, &chunks)?.is_empty()))?
                {
                    holders.push(host);
                }
            }
            ensure!(
                is_majority(&holders),
                "the file of entry {index} was acknowledged, and of {voters:?} only {holders:?} have its chunks on disk"
            );
            counter.happened("chunks checked on a majority of disks");
        }
        counter.happened("entry checked on a majority of disks");
        Ok(())
    }
}

/// Checks that each chunk is on enough machines. The `excused` one counts in any case.
pub fn check_copies<'a>(
    obligation: &Obligation,
    disks: impl Iterator<Item = (&'a str, &'a Memory)>,
    excused: Option<String>,
    ledger: &Ledger,
) -> Result<()> {
    let Obligation { after, chunks, copies, may_have_pieces } = obligation;
    if *may_have_pieces {
        return check_decodable(obligation, disks, excused, ledger);
    }
    let mut holders: BTreeMap<Hash, BTreeSet<&str>> =
        chunks.iter().map(|hash| (*hash, excused.as_deref().into_iter().collect())).collect();
    for (host, disk) in
        disks.filter(|(host, _)| host.starts_with("node") && Some(*host) != excused.as_deref())
    {
        holders.retain(|_, hosts| hosts.len() < *copies);
        let known: Vec<Hash> = holders
            .keys()
            .copied()
            .filter(|hash| !ledger.copies(|all| all.is_unknown(host, hash, Form::Whole)))
            .collect();
        let lacking = if known.is_empty() { Vec::new() } else { absent(disk, &known)? };
        for hash in known.into_iter().filter(|hash| !lacking.contains(hash)) {
            holders.entry(hash).or_default().insert(host);
        }
    }
    holders.retain(|_, hosts| hosts.len() < *copies);
    ensure!(holders.is_empty(), "after {after}, fewer than {copies} copies are left: {holders:?}");
    ledger.counter().happened(&format!("copies counted after {after}"));
    Ok(())
}

/// Decodes each chunk from the durable bytes, with any machines removed whose loss it has to survive. The `excused` one is among those.
fn check_decodable<'a>(
    Obligation { after, chunks, copies, .. }: &Obligation,
    disks: impl Iterator<Item = (&'a str, &'a Memory)>,
    excused: Option<String>,
    ledger: &Ledger,
) -> Result<()> {
    let Some(losses) = copies.checked_sub(1 + usize::from(excused.is_some())) else { return Ok(()) };
    let mut held: BTreeMap<Hash, BTreeMap<&str, Content>> =
        chunks.iter().map(|hash| (*hash, BTreeMap::new())).collect();
    for (host, disk) in
        disks.filter(|(host, _)| host.starts_with("node") && Some(*host) != excused.as_deref())
    {
        let disk = disk.durable_copy();
        for dir in list_extent_dirs().filter(|dir| disk.exists(dir).unwrap_or(false)) {
            for ((hash, form), payload) in
                find_forms(&disk, &dir, chunks).context("durable extents cannot be read")?
            {
                if !ledger.copies(|all| all.is_unknown(host, &hash, form)) {
                    held.entry(hash).or_default().entry(host).or_default().insert(form, payload);
                }
            }
        }
    }
    for (hash, machines) in &held {
        let forms: Vec<_> =
            machines.iter().map(|(host, content)| (host, Vec::from_iter(content.keys()))).collect();
        let fatal = find_fatal_loss(hash, machines, losses);
        ensure!(
            fatal.is_none(),
            "after {after}, too few copies are left of {hash:?} without {fatal:?}: {forms:?}"
        );
    }
    ledger.counter().happened(&format!("chunks decoded after {after}"));
    Ok(())
}

fn list_extent_dirs() -> impl Iterator<Item = PathBuf> {
    let of_chunk_disks = chunk_disks::PATHS.into_iter().chain([chunk_disks::UNMOUNTED_PATH]).map(extents_dir);
    of_chunk_disks.chain(["/node/extents".into()])
}

/// Whether one of the disks of this host passes the test.
fn any_disk(disks: &[(&str, &Memory)], host: &str, test: impl Fn(&Memory) -> Result<bool>) -> Result<bool> {
    for (_, disk) in disks.iter().filter(|(owner, _)| *owner == host) {
        if test(disk)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the log on a disk holds this entry.
fn reaches(disk: &Memory, index: u64) -> Result<bool> {
    Ok(read_durable_log(disk, async |log| Ok(log.indexes().end > index))?.unwrap_or(false))
}

/// Reads the log that a power loss would leave on a disk. `None` if there is none, or it is corrupt.
pub(crate) fn read_durable_log<T>(
    disk: &Memory,
    read: impl AsyncFnOnce(&Log) -> Result<T>,
) -> Result<Option<T>> {
    let world: World = world::of_host("durable", &disk.durable_copy(), &Connections::default(), 0);
    let config = log::Config { segment_bytes: SEGMENT_BYTES, cache_bytes: 1 << 20 };
    let dir = Path::new("/node/log");
    if !world.files.exists(dir).unwrap_or(false) {
        return Ok(None);
    }
    // The log gets a runtime of its own. Dropping that runtime ends the log's writer, which would otherwise keep the whole copy of the disk
    // in memory.
    let runtime = Builder::new_current_thread().build()?;
    match runtime.block_on(Log::open(&world, dir, config)) {
        Ok(log) => runtime.block_on(read(&log)).map(Some),
        // Only the disk on which bits were flipped has a corrupt log.
        Err(log::OpenError::Corrupt { .. }) => Ok(None),
        Err(error) => Err(error).context("a durable log cannot be opened"),
    }
}

/// Those of the chunks that the extents on a disk lack.
pub(crate) fn absent(disk: &Memory, chunks: &[Hash]) -> Result<Vec<Hash>> {
    let disk = disk.durable_copy();
    let mut absent = chunks.to_vec();
    for dir in list_extent_dirs() {
        if !absent.is_empty() && disk.exists(&dir)? {
            absent = absent_from(&disk, &dir, &absent).context("durable extents cannot be read")?;
        }
    }
    Ok(absent)
}
