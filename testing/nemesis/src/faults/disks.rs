//! Disk faults: power loss, failing or slow syncs, full or hanging disks, flipped bits.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, ensure};
use gossamer_history::progress;
use rand::RngExt;
use rand::seq::IndexedRandom;
use tokio::time::Instant;

use super::{Injector, Kind, Undo};
use crate::cluster::{RESERVE_MIB, may_carry_on};
use crate::disk::Disk;
use crate::lab::Host;

/// Extra time that a slow sync takes.
const SYNC_DELAY: Duration = Duration::from_millis(200);
/// A working node must have synced something within this time.
const SYNC_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// The subfolders in which a node stores its data.
const PARTS: [&str; 4] = ["log", "snapshots", "extents", "catalogue"];

impl Injector<'_> {
    pub(super) fn break_disks(&mut self, kind: Kind) -> anyhow::Result<Option<Undo>> {
        if kind == Kind::PowerAll {
            let hosts = self.cluster.powered();
            // During a membership change the machines without power could remain a majority of the voters for good.
            if self.is_changing || hosts.iter().any(|host| self.down.contains(host)) {
                return Ok(None);
            }
            for host in &hosts {
                // A process may exit after it has lost its disk, but not before.
                ensure!(self.cluster.runs(*host), "the program of {host} ended before anybody told it to");
            }
            return self.lose_power(hosts).map(Some);
        }
        if kind == Kind::Rot {
            return self.rot();
        }
        let Some((leader, others)) = self.roles().filter(|_| self.can_spare()) else { return Ok(None) };
        let other = others.first().filter(|_| self.random.random());
        let host = other.copied().unwrap_or(leader);
        match kind {
            Kind::PowerOne => self.lose_power(vec![host]).map(Some),
            // A node that is cut off has nothing to sync.
            _ if self.is_cut => Ok(None),
            Kind::FailSync => self.fail_sync(host).map(Some),
            Kind::SlowSyncs => {
                let (disk, before) = (self.disk(host)?, self.disk(host)?.counts().slowed_syncs);
                disk.slow_syncs(SYNC_DELAY);
                until("a slow sync", || disk.counts().slowed_syncs > before)?;
                self.down.insert(host);
                Ok(Some(Undo::HealDisk(host)))
            }
            Kind::FullDisk => {
                let disk = self.disk(host)?;
                let mut capacity = u64::MAX;
                self.watch.until("a node that knows that its disk is full", SYNC_TIMEOUT, |seen| {
                    // The limit is lowered on each pass, because the node may have freed space meanwhile.
                    capacity = capacity.min(disk.used() + (RESERVE_MIB << 20));
                    disk.set_capacity(capacity);
                    let report = seen.report(host)?;
                    let free =
                        report.chunk_disks.first().map_or(report.disk_free_bytes, |folder| folder.free_bytes);
                    (free <= RESERVE_MIB << 20).then_some(())
                })?;
                self.down.insert(host);
                Ok(Some(Undo::HealDisk(host)))
            }
            _ => Ok(None),
        }
    }

    /// Keeps the leader from storing, and checks the rule of progress.
    pub(super) fn disable_leader(&mut self, harm: fn(&Disk)) -> anyhow::Result<Option<Undo>> {
        let is_calm =
            self.is_healthy() && self.can_spare() && !self.is_impaired && self.slow_hosts.is_empty();
        let Some((leader, _)) = self.roles().filter(|_| is_calm) else { return Ok(None) };
        harm(self.disk(leader)?);
        self.down.insert(leader);
        let (client, seed) = (self.admin.clone(), self.random.random());
        let checked = self.runtime.run(async move { progress::check_resumes(&client, seed).await });
        checked.inspect_err(|_| self.heal_disk(leader))?;
        Ok(Some(Undo::HealDisk(leader)))
    }

    fn disk(&self, host: Host) -> anyhow::Result<&Disk> {
        self.cluster.disk(host).with_context(|| format!("{host} has no disk"))
    }

    fn lose_power(&mut self, hosts: Vec<Host>) -> anyhow::Result<Undo> {
        self.cluster.lose_power(&hosts, &mut self.random)?;
        self.down.extend(&hosts);
        Ok(Undo::PowerOn(hosts))
    }

    /// Makes a sync fail and waits until the node exits, or kills it if it may carry on. At random, the machine loses its power as well.
    fn fail_sync(&mut self, host: Host) -> anyhow::Result<Undo> {
        let (n, power_fails) = (self.random.random_range(1..20), self.random.random());
        let disk = self.disk(host)?;
        disk.fail_sync(n);
        until("a sync to fail", || disk.failed_sync().is_some())?;
        let file = disk.failed_sync().context("no sync failed")?;
        let process = self.cluster.node(host)?;
        if may_carry_on(&file) {
            process.begin_kill()?;
        }
        eprintln!("          the sync of {} of {host}", file.display());
        process.ended().with_context(|| format!("{host}, whose sync failed"))?;
        self.down.insert(host);
        if power_fails {
            return self.lose_power(vec![host]);
        }
        Ok(Undo::StartNodes(vec![host]))
    }

    pub(super) fn heal_disk(&mut self, host: Host) {
        if let Some(disk) = self.cluster.disk(host) {
            disk.set_capacity(0);
            disk.heal();
        }
        self.down.remove(&host);
    }

    /// Flips a few bits in one file of the machine chosen for bit rot, while its node is down.
    fn rot(&mut self) -> anyhow::Result<Option<Undo>> {
        let host = self.rotten;
        if !self.is_healthy() {
            return Ok(None);
        }
        self.cluster.node(host)?.kill()?;
        let disk = self.cluster.disk(host).with_context(|| format!("{host} has no disk"))?;
        let part = *PARTS.choose(&mut self.random).unwrap_or(&PARTS[0]);
        let written: Vec<_> =
            disk.files()?.into_iter().filter_map(|(file, _)| written(disk, &file)).collect();
        let there = |it: &&(PathBuf, u64)| it.0.components().any(|name| name.as_os_str() == part);
        let of_part: Vec<_> = written.iter().filter(there).collect();
        let all: Vec<_> = written.iter().collect();
        // Not every part exists at once: a young node has no snapshot.
        let (file, length) =
            of_part.choose(&mut self.random).or_else(|| all.choose(&mut self.random)).context("no file")?;
        for _ in 0..self.random.random_range(1..4) {
            let offset = self.random.random_range(0..*length);
            disk.flip(file, offset, 1 << self.random.random_range(0..8))?;
            eprintln!("          a bit at {offset} of {length} in {} of {host}", file.display());
        }
        (self.is_changing, _) = (true, self.down.insert(host));
        Ok(Some(Undo::StartNodes(vec![host])))
    }
}

/// Leaves a disk only the reserve.
pub(super) fn fill(disk: &Disk) {
    disk.set_capacity(disk.used() + (RESERVE_MIB << 20));
}

/// A file and its length in bytes up to the last byte that is not zero; None if there is no such byte, or if the file belongs
/// to none of the parts.
fn written(disk: &Disk, file: &Path) -> Option<(PathBuf, u64)> {
    let is_part = file.components().any(|name| PARTS.iter().any(|part| name.as_os_str() == *part));
    let bytes = is_part.then(|| fs::read(disk.path().join(file.strip_prefix("/").ok()?)).ok()).flatten()?;
    Some((file.to_owned(), bytes.iter().rposition(|byte| *byte != 0)? as u64 + 1))
}

fn until(what: &str, condition: impl Fn() -> bool) -> anyhow::Result<()> {
    let begun = Instant::now();
    while !condition() {
        ensure!(begun.elapsed() < SYNC_TIMEOUT, "waited {SYNC_TIMEOUT:?} for {what}");
        sleep(POLL_INTERVAL);
    }
    Ok(())
}
