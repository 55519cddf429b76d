//! Begins single faults, and ends them.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use gossamer_history::failed_sync::is_soon_rewritten;
use turmoil::Sim;

use super::nemesis::{ActiveFault, Nemesis};
use super::{Fault, Harm, chunk_disks, disks};
use crate::host::{End, ExitReason};

/// The data folder of each node.
const FOLDER: &str = "/node";

impl Nemesis {
    /// Begins a fault. Returns `None` if that is not possible now; otherwise, the node that leaves the cluster because of it, if any.
    pub(super) fn begin(&mut self, sim: &mut Sim<'_>, fault: &Fault) -> Result<Option<Option<u64>>> {
        let mut leaving = None;
        match fault {
            Fault::Crash { hosts, end, damage } => {
                if !self.are_free(sim, hosts) {
                    return Ok(None);
                }
                self.crash(sim, hosts, *end, *damage)?;
            }
            Fault::Full(hosts) => {
                if !self.are_free(sim, hosts) {
                    return Ok(None);
                }
                for server in hosts.iter().map(|host| self.server(host)) {
                    // When the log has used up its reserved space, the process ends.
                    server.allow_exit(ExitReason::DiskFull);
                    server.disk.set_capacity(server.disk.used() + disks::FULL_DISK_FREE_BYTES);
                }
            }
            Fault::Stop(host)
            | Fault::FailSync(host, _)
            | Fault::FailWrite(host, ..)
            | Fault::Hang(host)
            | Fault::Rot(host, _) => {
                if !self.are_free(sim, std::slice::from_ref(host)) {
                    return Ok(None);
                }
                if !self.harm(host, fault)? {
                    return Ok(None);
                }
            }
            Fault::Wipe(host) | Fault::Replace(host) => {
                let Some(id) = self.ledger.id(host) else { return Ok(None) };
                if !self.are_free(sim, std::slice::from_ref(host)) {
                    return Ok(None);
                }
                self.remove_all(host);
                if matches!(fault, Fault::Wipe(_)) {
                    self.end(sim, host, End::PowerLost)?;
                    self.server(host).disk.wipe();
                    self.ledger.wiped(host);
                    self.lost = Some(sim.elapsed());
                    self.counter.happened("fault: wipe");
                } else {
                    self.server(host).allow_exit(ExitReason::Removed);
                    self.counter.happened("fault: replacement");
                }
                leaving = Some(id);
            }
            Fault::SetBack(host) => {
                let Some(id) = self.ledger.id(host) else { return Ok(None) };
                leaving = Some(id);
            }
            Fault::ChunkDisk(hosts, mishap) => {
                if !self.are_free(sim, hosts) {
                    return Ok(None);
                }
                hosts.iter().try_for_each(|host| mishap.begin(self.server(host)))?;
                self.counter.happened(mishap.name());
            }
            Fault::Join(host) => {
                self.server(host).start(sim);
                self.counter.happened("fault: join");
            }
            network => {
                if !self.cut(sim, network) {
                    return Ok(None);
                }
                self.note_leader(network);
                self.counter.happened(name(network));
            }
        }
        Ok(Some(leaving))
    }

    /// Asks for the removal of all nodes that this host has had since its disk was last empty. There may be several, because a node whose
    /// log is damaged comes back under a new id.
    pub(super) fn remove_all(&self, host: &str) {
        self.ledger.ids(host).into_iter().for_each(|id| self.removals.ask(id));
    }

    /// Stops a running process or harms its disk. Returns false if the disk holds nothing yet that could be damaged.
    fn harm(&self, host: &str, fault: &Fault) -> Result<bool> {
        let server = self.server(host);
        match fault {
            Fault::Stop(_) => {
                server.stop();
                self.counter.happened("fault: stop");
            }
            Fault::Hang(_) => {
                server.gate.close();
                self.counter.happened("fault: hanging disk");
            }
            Fault::FailSync(_, n) => {
                server.allow_exit(ExitReason::DiskFails);
                server.disk.fail_sync(*n);
                self.counter.happened("fault: failing sync");
            }
            Fault::FailWrite(_, part, n) => {
                server.allow_exit(ExitReason::DiskFails);
                server.disk.fail_write(*n, part.folder());
                self.counter.happened("fault: failing write");
            }
            Fault::Rot(_, damage) => {
                if disks::damage(&server.disk, *damage)? == 0 {
                    return Ok(false);
                }
                if damage.how == Harm::Spoil {
                    // If the next record is to begin in an unreadable sector, its write fails.
                    server.allow_exit(ExitReason::DiskFails);
                }
                self.counter.happened(disks::name(*damage));
            }
            _ => {}
        }
        Ok(true)
    }

    /// Undoes a fault. Returns false if that is not finished yet, and has to be tried again.
    pub(super) fn undo(&mut self, sim: &mut Sim<'_>, active: &mut ActiveFault, at: Duration) -> Result<bool> {
        match &active.fault {
            Fault::Crash { hosts, damage: Some(_), .. } => {
                let host = hosts[0].clone();
                return Ok(self.start_damaged(sim, active, &host, at));
            }
            Fault::Crash { hosts, .. } => hosts.iter().for_each(|host| self.server(host).start(sim)),
            Fault::Stop(host) | Fault::FailSync(host, _) | Fault::FailWrite(host, ..) => {
                let server = self.server(host);
                // The process ends when the sync or write fails. Until then, there is nothing to undo.
                if server.disk.is_sync_to_fail() || server.disk.is_write_to_fail() {
                    return Ok(false);
                }
                if server.is_running(sim) {
                    let failed = server.disk.failed_sync();
                    let may_carry_on = matches!(active.fault, Fault::FailSync(..))
                        && failed.is_some_and(|file| {
                            file == Path::new(FOLDER)
                                || file.starts_with(chunk_disks::ROOT)
                                || is_soon_rewritten(&file)
                        });
                    if !may_carry_on {
                        return Ok(false);
                    }
                    self.end(sim, host, End::Killed)?;
                }
                self.ledger.down(host);
                server.start(sim);
            }
            Fault::Full(hosts) => {
                // The nodes may have stopped writing before a disk refused anything. Then the fault does not count.
                if self.refused(&active.fault) > active.refused {
                    let all = hosts.len() == self.setup.node_hosts().len();
                    self.counter.happened(if all {
                        "fault: full disks of all nodes"
                    } else {
                        "fault: full disk"
                    });
                }
                hosts.iter().for_each(|host| self.server(host).disk.set_capacity(0));
            }
            Fault::Wipe(host) => {
                if !self.removals.is_done(active.leaving.unwrap_or_default()) {
                    return Ok(false);
                }
                self.server(host).start(sim);
            }
            Fault::Replace(host) => {
                let server = self.server(host);
                if !self.removals.is_done(active.leaving.unwrap_or_default()) || server.is_running(sim) {
                    return Ok(false);
                }
                server.disk.wipe();
                self.ledger.wiped(host);
                server.start(sim);
            }
            Fault::SetBack(host) => {
                let host = host.clone();
                return self.set_back(sim, active, &host, at);
            }
            Fault::ChunkDisk(hosts, mishap) => {
                hosts.iter().try_for_each(|host| mishap.undo(self.server(host)))?
            }
            Fault::Hang(host) => self.server(host).gate.open(),
            Fault::Rot(..) | Fault::Join(_) | Fault::Break(_) => {}
            network => self.rejoin(sim, network),
        }
        Ok(true)
    }
}

fn name(fault: &Fault) -> &'static str {
    match fault {
        Fault::Partition(..) => "fault: partition of two",
        Fault::OneWay(..) => "fault: partition one way",
        Fault::Halves(_) => "fault: partition into halves",
        Fault::Ring(_) => "fault: partition into a ring",
        Fault::Isolate(_) => "fault: isolation",
        Fault::Freeze(_) => "fault: freeze",
        Fault::Slow(..) => "fault: delay",
        _ => "fault: broken connections",
    }
}
