//! The faults: each is injected, confirmed to have taken effect, and undone. All of them can be chosen at random. No
//! combination that [`Injector::begin`] allows may lose an acknowledged write or return stale data.
//!
//! - [`cuts`]: links and what happens on them; [`processes`]: kills, pauses, stops, wipes; [`members`]: nodes that join
//!   and leave; [`copies`]: conversions
//! - [`disks`]: power, syncs, space and bits; [`chunk_disks`]: one of several disks; [`clocks`]: the time of day

mod chunk_disks;
pub mod clocks;
mod copies;
mod cuts;
mod disks;
mod members;
mod processes;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context;
use gossamer_client::Client;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use tokio::time::Instant;

use crate::cluster::{Cluster, Layout, Watch};
use crate::disk::Disk;
use crate::lab::{Firewall, Host, HostRuntime, Process};

/// Every kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// SIGKILL for the leader.
    KillLeader,
    /// SIGKILL for a follower.
    KillFollower,
    /// SIGKILL for a majority of the nodes, all within a few milliseconds.
    KillMajority,
    /// SIGKILL for all nodes.
    KillAll,
    /// SIGKILL for a queue server on a machine of its own.
    KillQueue,
    /// SIGTERM for a node.
    Stop,
    /// SIGSTOP for the leader.
    PauseLeader,
    /// SIGSTOP for a follower.
    PauseFollower,
    /// SIGSTOP for a queue server on a machine of its own.
    PauseQueue,
    /// A node's folder is emptied, so it comes back as a new node.
    Wipe,
    /// A new node joins, and is removed for good.
    JoinAndRemove,
    /// The leader and the other nodes do not hear each other: the leader is in the minority.
    IsolateLeader,
    /// A follower and the other nodes do not hear each other: the leader is in the majority.
    IsolateFollower,
    /// No node hears the leader.
    Mute,
    /// The leader hears no node.
    Deaf,
    /// The leader is on the side of a minority, cut off from the majority.
    MinorityWithLeader,
    /// The leader is on the side of the majority, cut off from a minority.
    MajorityWithLeader,
    /// The leader and one follower do not hear each other; both hear all others.
    Partial,
    /// With five or more nodes: each hears a majority, and no two hear the same majority.
    Ring,
    /// Packets are delayed, reordered, lost and duplicated.
    Weather,
    /// Links carry only a few Mbit/s, and the rate keeps changing.
    SlowLinks,
    /// Broadcasts do not reach other machines: nodes that start must find each other without them.
    NoBroadcasts,
    /// One machine loses its power: data that was not synced is lost or torn.
    PowerOne,
    /// All machines lose their power within 50 ms.
    PowerAll,
    /// A sync of one node fails: the node exits, and is restarted with the page cache intact or after a power loss.
    FailSync,
    /// Every sync of one node takes 200 ms longer.
    SlowSyncs,
    /// One node's disk is full except for the reserve.
    FullDisk,
    /// The leader's disk hangs in a healthy cluster, until small and large writes have succeeded.
    HangLeaderDisk,
    /// The leader's disk is full in a healthy cluster, until small and large writes have succeeded.
    FullLeaderDisk,
    /// Bits flip in the stored data of one node: its log, snapshots, extents or catalogue.
    Rot,
    /// Writes or syncs of one of the leader's chunk disks fail, until files have been written without it.
    FailChunkDisk,
    /// One of the leader's chunk disks hangs, until files have been written without it.
    HangChunkDisk,
    /// One of the leader's chunk disks is emptied, removed and added again.
    DrainChunkDisk,
    /// A node's wall clock is an hour ahead or behind.
    JumpClock,
    /// The setting `copies` gets another value.
    ChangeCopies,
}

impl Kind {
    /// All kinds of faults.
    pub const ALL: [Kind; 35] = [
        Kind::KillLeader,
        Kind::KillFollower,
        Kind::KillMajority,
        Kind::KillAll,
        Kind::KillQueue,
        Kind::Stop,
        Kind::PauseLeader,
        Kind::PauseFollower,
        Kind::PauseQueue,
        Kind::Wipe,
        Kind::JoinAndRemove,
        Kind::IsolateLeader,
        Kind::IsolateFollower,
        Kind::Mute,
        Kind::Deaf,
        Kind::MinorityWithLeader,
        Kind::MajorityWithLeader,
        Kind::Partial,
        Kind::Ring,
        Kind::Weather,
        Kind::SlowLinks,
        Kind::NoBroadcasts,
        Kind::PowerOne,
        Kind::PowerAll,
        Kind::FailSync,
        Kind::SlowSyncs,
        Kind::FullDisk,
        Kind::HangLeaderDisk,
        Kind::FullLeaderDisk,
        Kind::Rot,
        Kind::FailChunkDisk,
        Kind::HangChunkDisk,
        Kind::DrainChunkDisk,
        Kind::JumpClock,
        Kind::ChangeCopies,
    ];

    /// The kinds that a cluster of this layout and size can be subjected to.
    pub fn possible(cluster: &Cluster) -> Vec<Kind> {
        let (apart, nodes) = (cluster.layout() == Layout::Apart, cluster.first_nodes().len());
        let fits = |kind: &Kind| match kind {
            Kind::KillQueue | Kind::PauseQueue => apart,
            // In that layout the nodes are given the addresses of the queue servers, and need no broadcasts.
            Kind::NoBroadcasts => !apart,
            Kind::Ring | Kind::MajorityWithLeader => nodes >= 5,
            Kind::JoinAndRemove => cluster.nodes().len() > nodes,
            Kind::PowerOne
            | Kind::PowerAll
            | Kind::FailSync
            | Kind::SlowSyncs
            | Kind::FullDisk
            | Kind::HangLeaderDisk
            | Kind::FullLeaderDisk
            | Kind::Rot => cluster.first_nodes().iter().all(|host| cluster.disk(*host).is_some()),
            Kind::FailChunkDisk | Kind::HangChunkDisk | Kind::DrainChunkDisk => {
                cluster.chunk_disks(Host(1)).len() > 1
            }
            Kind::JumpClock => cluster.has_clocks(),
            Kind::ChangeCopies => cluster.has_parity(),
            _ => true,
        };
        Kind::ALL.into_iter().filter(fits).collect()
    }
}

/// A fault that is in effect.
pub struct ActiveFault {
    /// The kind of fault.
    pub kind: Kind,
    /// When to undo it.
    pub until: Instant,
    undo: Undo,
}

/// How to undo a fault.
enum Undo {
    Nothing,
    StartNodes(Vec<Host>),
    StartQueue(Host),
    Resume(Process),
    Reconnect(Vec<(Host, Host)>),
    EndImpairment(Vec<Host>),
    RestoreBandwidth(Vec<Host>),
    Unmute(Vec<Host>),
    Remove(Host, u64),
    PowerOn(Vec<Host>),
    HealDisk(Host),
    AddChunkDisk(Host, usize),
    SetClock(Host),
}

/// Injects faults into a cluster, and keeps track of those in effect.
pub struct Injector<'a> {
    /// The cluster to break.
    pub cluster: &'a Cluster,
    /// Observes the cluster.
    pub watch: Watch,
    firewall: Firewall,
    runtime: HostRuntime,
    admin: Client,
    random: SmallRng,
    /// Hosts whose processes are dead or paused now.
    down: BTreeSet<Host>,
    /// A cut is in effect.
    is_cut: bool,
    /// Packets are delayed, lost or duplicated.
    is_impaired: bool,
    /// Hosts whose links are slow.
    slow_hosts: Vec<Host>,
    /// Broadcasts are blocked.
    is_muted: bool,
    /// A membership change is in progress.
    is_changing: bool,
    /// A clock is wrong.
    is_clock_wrong: bool,
    /// The only machine with bit rot, so that a majority of the disks stays intact.
    rotten: Host,
}

/// Timeout for a membership change that no other fault delays.
const MEMBERSHIP_TIMEOUT: Duration = Duration::from_secs(60);

impl<'a> Injector<'a> {
    /// Starts with nothing broken.
    pub fn new(cluster: &'a Cluster, mut random: SmallRng) -> anyhow::Result<Self> {
        let runtime = HostRuntime::enter(&cluster.lab, cluster.clients())?;
        let admin = cluster.connect(&runtime, 1, MEMBERSHIP_TIMEOUT)?.remove(0);
        let every = (1..=cluster.clients().0).map(Host).collect();
        let (watch, firewall) = (cluster.watch()?, Firewall::new(every));
        let rotten = Host(random.random_range(1..=cluster.first_nodes().len() as u8));
        Ok(Injector {
            cluster,
            watch,
            firewall,
            runtime,
            admin,
            random,
            down: BTreeSet::new(),
            is_cut: false,
            is_impaired: false,
            slow_hosts: Vec::new(),
            is_muted: false,
            is_changing: false,
            is_clock_wrong: false,
            rotten,
        })
    }

    /// Lets the cluster replace voters that have been silent for this long.
    pub fn replace_after(&self, silence: Duration) -> anyhow::Result<()> {
        let (admin, ms) = (self.admin.clone(), silence.as_millis() as u64);
        self.runtime.run(async move { admin.configure("replace-after", ms).await }).context("replace-after")
    }

    /// Injects a fault of this kind, or returns None if the faults already in effect rule it out. Fails if the fault took no effect.
    pub fn begin(&mut self, kind: Kind) -> anyhow::Result<Option<ActiveFault>> {
        use Kind::*;
        let lasts = Duration::from_millis(self.random.random_range(800..4000));
        let undo = match kind {
            KillLeader | KillFollower | KillMajority | KillAll | KillQueue | Stop | PauseLeader
            | PauseFollower | PauseQueue | Wipe => self.break_processes(kind)?,
            IsolateLeader | IsolateFollower | Mute | Deaf | MinorityWithLeader | MajorityWithLeader
            | Partial | Ring => self.cut(kind)?,
            Weather => self.impair_packets()?,
            SlowLinks => self.slow_links()?,
            NoBroadcasts => self.block_broadcasts()?,
            JoinAndRemove => self.join()?,
            PowerOne | PowerAll | FailSync | SlowSyncs | FullDisk | Rot => self.break_disks(kind)?,
            HangLeaderDisk => self.disable_leader(Disk::hang)?,
            FullLeaderDisk => self.disable_leader(disks::fill)?,
            FailChunkDisk | HangChunkDisk | DrainChunkDisk => self.break_chunk_disk(kind)?,
            JumpClock => self.jump()?,
            ChangeCopies => self.change_copies()?,
        };
        Ok(undo.map(|undo| ActiveFault { kind, until: Instant::now() + lasts, undo }))
    }

    /// Undoes a fault; fails if it turns out to have had no effect.
    pub fn repair(&mut self, broken: ActiveFault) -> anyhow::Result<()> {
        let lab = &self.cluster.lab;
        match broken.undo {
            Undo::Nothing => {}
            Undo::StartNodes(hosts) => {
                for host in hosts {
                    self.cluster.start_node(host)?;
                    self.down.remove(&host);
                }
            }
            Undo::StartQueue(host) => {
                self.cluster.start_queue(host)?;
                self.down.remove(&host);
            }
            Undo::Resume(process) => {
                process.resume()?;
                self.down.retain(|host| {
                    let of = [self.cluster.node(*host), self.cluster.queue(*host)];
                    !of.into_iter().flatten().any(|it| it == process)
                });
            }
            Undo::Reconnect(pairs) => {
                self.is_cut = false;
                self.firewall.repair(lab, &pairs)?;
            }
            Undo::EndImpairment(hosts) => {
                self.is_impaired = false;
                for host in hosts {
                    self.firewall.end_impairment(lab, host)?;
                }
            }
            Undo::RestoreBandwidth(hosts) => {
                self.slow_hosts.clear();
                for host in hosts {
                    lab.call(&["fast", &host.to_string()])?;
                }
            }
            Undo::Unmute(hosts) => {
                self.is_muted = false;
                self.cluster.set_mute("unmute", &hosts)?;
            }
            Undo::Remove(host, id) => self.remove(host, id)?,
            Undo::PowerOn(hosts) => {
                self.cluster.power_on(&hosts)?;
                self.down.retain(|host| !hosts.contains(host));
            }
            Undo::HealDisk(host) => self.heal_disk(host),
            Undo::AddChunkDisk(host, number) => self.add_chunk_disk(host, number)?,
            Undo::SetClock(host) => {
                self.cluster.set_clock(host, 0)?;
                self.is_clock_wrong = false;
            }
        }
        if matches!(broken.kind, Kind::Wipe | Kind::Rot) {
            self.is_changing = false;
        }
        Ok(())
    }

    /// Whether one more node may go down and still leave a majority that can make progress.
    fn can_spare(&self) -> bool {
        let nodes = self.cluster.first_nodes();
        let down = nodes.iter().filter(|host| self.down.contains(host)).count();
        (down + 1) * 2 < nodes.len()
    }

    /// Whether nothing is down, cut or changing and all nodes are up to date, so that the data of one node may be lost.
    fn is_healthy(&self) -> bool {
        let still = !self.is_changing && !self.is_cut && self.down.is_empty();
        still && self.watch.poll().is_settled(self.cluster.first_nodes().len())
    }

    /// The leader, and the other nodes that are up, in random order; None if no leader is up.
    fn roles(&mut self) -> Option<(Host, Vec<Host>)> {
        let leader = self.watch.poll().leader().filter(|leader| !self.down.contains(leader))?;
        let mut others = self.cluster.first_nodes();
        others.retain(|host| *host != leader && !self.down.contains(host));
        others.shuffle(&mut self.random);
        Some((leader, others))
    }
}
