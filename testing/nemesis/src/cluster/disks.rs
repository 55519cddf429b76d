//! One disk per machine for its data folder, and power losses of machines.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, ensure};
use gossamer_history::failed_sync::is_soon_rewritten;
use rand::RngExt;
use rand::rngs::SmallRng;
use tokio::time::Instant;

use super::{Cluster, Layout};
use crate::disk::{Backup, Disk, Loss};
use crate::lab::{Host, Process};

/// Machines that lose power together all lose it within this time.
const POWER_LOSS_WINDOW: Duration = Duration::from_millis(50);

/// Files of the other servers of a machine. After a failure they are written anew as a whole, and no file of the store depends on them.
const OF_OTHER_SERVERS: [&str; 4] = ["leaves", "names", "topics", "topics-journal"];

/// Whether a node may carry on after a failed sync of this file or folder. That holds for the catalogue, which the node can rebuild from
/// its other files and whose store (sled) carries on after a failed sync. It also holds for files that are soon written again, and for the
/// folders of node and queue server, which contain them.
pub fn may_carry_on(file: &Path) -> bool {
    let is_data_folder = file.file_name().is_none_or(|name| name == "data" || name == "queue-server");
    let is_of_other_server =
        file.file_stem().is_some_and(|stem| OF_OTHER_SERVERS.iter().any(|name| stem == *name));
    is_data_folder
        || is_of_other_server
        || file.components().any(|name| name.as_os_str() == "catalogue")
        || is_soon_rewritten(file)
}

impl Cluster {
    /// Must run before any process starts: a process sees only what was mounted when it was started.
    pub(super) fn mount_disks(&mut self) -> anyhow::Result<()> {
        let count = self.plan.spread.chunk_disks;
        ensure!(
            count == 0 || self.plan.disks && self.plan.layout == Layout::Machines,
            "chunk disks need FUSE, and the layout `machines`"
        );
        if !self.plan.disks {
            return Ok(());
        }
        for host in self.machines() {
            let folder = self.lab.path(host).join("data");
            let disk = Disk::mount(&folder).with_context(|| format!("a disk for {host}"))?;
            self.disks.insert(host, disk);
            for number in 1..=count {
                let folder = self.lab.path(host).join(format!("disk-{number}"));
                fs::create_dir_all(&folder)?;
                self.chunk_disks.entry(host).or_default().push(Disk::mount(&folder)?);
            }
        }
        Ok(())
    }

    /// The disk of a machine, if it has one of its own.
    pub fn disk(&self, host: Host) -> Option<&Disk> {
        self.disks.get(&host)
    }

    /// The further disks of a machine.
    pub fn chunk_disks(&self, host: Host) -> &[Disk] {
        self.chunk_disks.get(&host).map_or(&[], Vec::as_slice)
    }

    /// All hosts with a data folder: those of nodes, and those of queue servers on machines of their own.
    fn machines(&self) -> Vec<Host> {
        let mut hosts = self.nodes();
        if self.plan.layout == Layout::Apart {
            hosts.extend(self.queues());
        }
        hosts
    }

    /// The machines that a total power loss affects: those of [`Cluster::first_nodes`], and queue servers on machines of their own.
    pub fn powered(&self) -> Vec<Host> {
        let first = self.first_nodes();
        let spare = |host: &Host| self.nodes().contains(host) && !first.contains(host);
        self.machines().into_iter().filter(|host| !spare(host)).collect()
    }

    fn program_of(&self, host: Host) -> anyhow::Result<Process> {
        if self.nodes().contains(&host) { self.node(host) } else { self.queue(host) }
    }

    /// Whether the program of a machine (its node or its queue server) is running.
    pub fn runs(&self, host: Host) -> bool {
        self.program_of(host).is_ok_and(|program| program.is_alive())
    }

    /// Cuts the power of these machines, a few milliseconds apart; some processes run on for a moment without a disk. Data
    /// that was not synced is lost or torn.
    pub fn lose_power(&self, hosts: &[Host], random: &mut SmallRng) -> anyhow::Result<()> {
        let mut failing = Vec::new();
        for host in hosts {
            let disk = self.disk(*host).with_context(|| format!("{host} has no disk"))?;
            let loss = if random.random() { Loss::All } else { Loss::Torn(random.random()) };
            let (after, runs_on) =
                (POWER_LOSS_WINDOW.mul_f64(random.random_range(0.0..0.5)), random.random());
            failing.push((
                Vec::from_iter(self.chunk_disks(*host).iter().chain([disk])),
                self.program_of(*host)?,
                loss,
                after,
                runs_on,
            ));
        }
        let begun = Instant::now();
        let failed: anyhow::Result<Vec<Duration>> = std::thread::scope(|scope| {
            let fail =
                |(disks, program, loss, after, runs_on): (Vec<&Disk>, Process, Loss, Duration, bool)| {
                    sleep(after);
                    let failed = begun.elapsed();
                    if !runs_on {
                        program.begin_kill()?;
                    }
                    disks.iter().for_each(|disk| disk.lose_power(loss));
                    program.begin_kill()?;
                    program.ended()?;
                    Ok(failed)
                };
            let threads: Vec<_> = failing.into_iter().map(|one| scope.spawn(move || fail(one))).collect();
            threads.into_iter().map(|it| it.join().expect("a power loss does not panic")).collect()
        });
        let last = failed?.into_iter().max().unwrap_or_default();
        if last > POWER_LOSS_WINDOW {
            eprintln!("the power of {hosts:?} took {last:?} to fail: this machine is busy");
        }
        Ok(())
    }

    /// Restores the power: each machine boots as usual, with what is left on its disk.
    pub fn power_on(&self, hosts: &[Host]) -> anyhow::Result<()> {
        for host in hosts {
            let disk = self.disk(*host).with_context(|| format!("{host} has no disk"))?;
            ensure!(disk.power_on(), "the power of {host} had not failed");
            self.chunk_disks(*host).iter().for_each(|disk| _ = disk.power_on());
        }
        self.boot(hosts)
    }

    /// Copies the disk of a machine. Its program is paused meanwhile, so that all files are of the same moment.
    pub fn back_up(&self, host: Host) -> anyhow::Result<Backup> {
        let disk = self.disk(host).with_context(|| format!("{host} has no disk"))?;
        let program = self.program_of(host)?;
        program.pause()?;
        let backup = disk.back_up();
        program.resume()?;
        Ok(backup)
    }

    /// Kills the program of a machine if it runs, replaces its disk by an older copy, and boots it: this is how a snapshot of a virtual
    /// machine is restored.
    pub fn set_back(&self, host: Host, backup: &Backup) -> anyhow::Result<()> {
        let disk = self.disk(host).with_context(|| format!("{host} has no disk"))?;
        if self.runs(host) {
            self.program_of(host)?.kill()?;
        }
        disk.set_back(backup);
        self.boot(&[host])
    }

    /// Gives these machines a new boot id and starts their programs.
    fn boot(&self, hosts: &[Host]) -> anyhow::Result<()> {
        let names: Vec<String> = hosts.iter().map(Host::to_string).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        self.lab.call(&[&["power-cycle"], &names[..]].concat())?;
        for host in hosts {
            if self.nodes().contains(host) { self.start_node(*host)? } else { self.start_queue(*host)? }
        }
        Ok(())
    }

    /// Empties the data folder of a host's node, which must not be running. The deletion is durable, even if the power fails next.
    pub fn empty(&self, host: Host) -> anyhow::Result<()> {
        if let Some(disk) = self.disk(host) {
            disk.wipe();
            self.chunk_disks(host).iter().for_each(Disk::wipe);
            return Ok(());
        }
        // The directory itself stays: if it were created again, the node would conclude that its disk is not mounted.
        let folder = self.node_folder(host);
        for entry in fs::read_dir(&folder).with_context(|| folder.display().to_string())? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                fs::remove_dir_all(entry.path())?;
            } else {
                fs::remove_file(entry.path())?;
            }
        }
        Ok(())
    }

    /// Bytes lost in power losses because they were not synced, over all machines.
    pub fn lost_bytes(&self) -> u64 {
        self.disks.values().map(|disk| disk.events().lost_bytes).sum()
    }
}
