//! A cluster on loopback whose machines each have a disk and a boot id of their own.

use std::ops::{Deref, DerefMut};

use gossamer_nemesis::disk::Loss;
use gossamer_nemesis::lab::Process;
use gossamer_testbed::{Server, Turn, built_program, turn};

pub(super) use gossamer_testbed::{RESERVE_MIB, wait};

use super::mounted::MountedDisk;

/// A [`gossamer_testbed::Cluster`] on such machines.
pub(super) struct Cluster {
    cluster: gossamer_testbed::Cluster<Machine>,
    _turn: Turn,
}

/// One server and its disk.
pub(super) struct Machine {
    // Declared before the disk, which is unmounted when the server has ended.
    server: Server,
    pub(super) disk: MountedDisk,
}

impl Cluster {
    /// Starts a queue server and `nodes` nodes, all of them voters (so an odd number). Where no disk can be mounted,
    /// says so and returns None.
    #[track_caller]
    pub(super) fn start(nodes: usize, tuning: &[&str]) -> Option<Cluster> {
        let turn = turn();
        let disk = MountedDisk::new()?;
        let mut cluster = gossamer_testbed::Cluster::new(built_program(), tuning);
        cluster.add_queue_on(|server| Machine::new(server, disk));
        for _ in 0..nodes {
            let disk = MountedDisk::new()?;
            cluster.add_node_on(|server| Machine::new(server, disk));
        }
        cluster.wait_voters(nodes);
        Some(Cluster { cluster, _turn: turn })
    }

    /// Waits until every node has applied everything and lacks no chunk, then asserts that all hold the same data,
    /// reading every chunk again from disk.
    #[track_caller]
    pub(super) fn verify(&self) {
        self.wait_caught_up();
        let report = self.cluster.verify();
        assert_eq!(report.len(), self.nodes.len(), "every node is verified: {report:?}");
    }
}

impl Deref for Cluster {
    type Target = gossamer_testbed::Cluster<Machine>;

    fn deref(&self) -> &Self::Target {
        &self.cluster
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.cluster
    }
}

impl Machine {
    fn new(server: Server, disk: MountedDisk) -> Machine {
        let server = server.in_folder(disk.at("data"));
        server.boot();
        Machine { server, disk }
    }

    /// Whether the process is running now.
    pub(super) fn is_alive(&self) -> bool {
        self.server.pid().is_some_and(|pid| Process::new(pid as i32).is_alive())
    }

    /// Starts the process in the background.
    pub(super) fn start(&mut self) {
        self.server.start();
    }

    /// Sends SIGTERM and waits; returns the exit code.
    #[track_caller]
    pub(super) fn terminate(&mut self) -> Option<i32> {
        self.begin_stop();
        self.ended()
    }

    /// Sends SIGTERM without waiting. The process must not have ended by itself.
    pub(super) fn begin_stop(&self) {
        Process::new(self.server.pid().unwrap() as i32).begin_stop().unwrap();
    }

    /// Sends SIGKILL without waiting.
    pub(super) fn kill(&mut self) {
        self.server.begin_kill();
    }

    /// Waits for a killed process to end.
    pub(super) fn reap(&mut self) {
        self.server.reap();
    }

    /// Waits until the process exits by itself; returns its exit code.
    #[track_caller]
    pub(super) fn ended(&mut self) -> Option<i32> {
        self.server.ended().code()
    }

    /// Cuts the power of the disk; a process that still runs can no longer read or write.
    pub(super) fn lose_power(&self, loss: Loss) {
        self.disk.lose_power(loss);
    }

    /// Restores the power and starts the process as after any boot, with what is left on the disk.
    pub(super) fn power_on(&mut self) {
        assert!(self.server.pid().is_none() && self.disk.power_on());
        self.server.boot();
        self.server.start();
    }

    /// Its output on standard error so far.
    pub(super) fn stderr(&self) -> String {
        self.server.log()
    }
}

impl gossamer_testbed::Machine for Machine {
    fn server(&self) -> &Server {
        &self.server
    }

    fn server_mut(&mut self) -> &mut Server {
        &mut self.server
    }
}
