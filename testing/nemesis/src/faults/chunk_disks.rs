//! Faults of one chunk disk. Its node has to go on without it, and to use it again afterwards.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use gossamer_history::progress;
use gossamer_proto::disk::is_out;
use rand::Rng;

use super::{Injector, Kind, Undo};
use crate::disk::Access;
use crate::lab::Host;

/// A node has given up a disk within this time. It is more patient with one that has hung before.
const NOTICE_TIMEOUT: Duration = Duration::from_secs(60);

impl Injector<'_> {
    pub(super) fn break_chunk_disk(&mut self, kind: Kind) -> anyhow::Result<Option<Undo>> {
        let is_calm = self.is_healthy() && !self.is_impaired && self.slow_hosts.is_empty();
        // Every chunk is written on the leader, so a fault of its disks takes effect.
        let Some((host, _)) = self.roles().filter(|_| is_calm) else { return Ok(None) };
        let disks = self.cluster.chunk_disks(host);
        if disks.is_empty() {
            return Ok(None);
        }
        let syncs: Vec<u64> = disks.iter().map(|disk| disk.events().syncs).collect();
        self.write_files()?;
        let written = disks.iter().zip(syncs).map(|(disk, before)| disk.events().syncs - before);
        let (number, _) = written.enumerate().max_by_key(|(_, syncs)| *syncs).context("no disk")?;
        let disk = &disks[number];
        match kind {
            Kind::DrainChunkDisk => self.cluster.change_disk(host, &["remove"], disk)?,
            Kind::HangChunkDisk => disk.hang(),
            _ => disk.fail(if self.random.random() { Access::Write } else { Access::Sync }, Path::new("/")),
        }
        self.write_files().inspect_err(|_| disk.heal())?;
        if kind != Kind::DrainChunkDisk {
            let noticed = self.watch.until("a node without one of its disks", NOTICE_TIMEOUT, |seen| {
                seen.report(host)?.chunk_disks.iter().any(is_out).then_some(())
            });
            disk.heal();
            noticed?;
        }
        ensure!(self.cluster.has_node(host), "the node of {host} has ended because of a chunk disk");
        self.down.insert(host);
        Ok(Some(Undo::AddChunkDisk(host, number)))
    }

    pub(super) fn add_chunk_disk(&mut self, host: Host, number: usize) -> anyhow::Result<()> {
        self.down.remove(&host);
        self.cluster.change_disk(host, &["add"], &self.cluster.chunk_disks(host)[number])
    }

    /// Checks that small and large files can be written.
    fn write_files(&mut self) -> anyhow::Result<()> {
        let (client, seed) = (self.admin.clone(), self.random.random());
        self.runtime.run(async move { progress::check_resumes(&client, seed).await })?;
        Ok(())
    }
}
