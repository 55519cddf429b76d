//! The hosts of one scenario, with the program under test. Each lab has a unique name and is removed when dropped.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use gossamer_proto::input::address::QUEUE_PORT;
use gossamer_testbed::{HostFolder, Need, Turn, lab, lacks, turn};
use tempfile::TempDir;

pub(super) use crate::hosts::{FAKETIME, RESERVE_MIB};
use crate::hosts::{Hosts, Network};
use crate::program::{CommandResult, PROGRAM};

/// The beginning of the name of the temporary folder that holds all files of a lab.
pub(super) const FOLDER_PREFIX: &str = "gossamer-lab-";
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(400);

/// Hosts h1, h2, … on a LAN of their own.
pub(super) type Lab = Hosts<Lan>;
/// The users of a cluster in a lab.
pub(super) type Clients<'lab> = crate::hosts::Clients<'lab, Lan>;

/// Network namespaces on a bridge.
pub(super) struct Lan {
    lab: lab::Lab,
    _dir: TempDir,
    _turn: Turn,
}

impl Lab {
    /// Starts a lab of `hosts` hosts with the addresses 10.1.0.1, 10.1.0.2, …. Where no lab can run, says so and
    /// returns None.
    #[track_caller]
    pub(super) fn start(hosts: u32) -> Option<Lab> {
        Lab::start_in(hosts, "10.1.0.0/24")
    }

    /// Starts a lab like [`Lab::start`], in another network.
    #[track_caller]
    pub(super) fn start_in(hosts: u32, net: &str) -> Option<Lab> {
        if lacks(&[Need::Lab, Need::Program("socat"), Need::Program("redis-server"), Need::Program("curl")]) {
            return None;
        }
        let turn = turn();
        let dir = tempfile::Builder::new().prefix(FOLDER_PREFIX).tempdir().unwrap();
        let lab = lab::Lab::start(&lab::free_name(), net, hosts, dir.path(), Path::new(PROGRAM)).unwrap();
        Some(Hosts { network: Lan { lab, _dir: dir, _turn: turn } })
    }

    /// Runs a command of the script that must succeed; returns its output.
    #[track_caller]
    pub(super) fn call(&self, args: &[&str]) -> String {
        self.network.lab.call(args).unwrap()
    }

    /// Runs a script that is a whole test, and so needs more time than one command.
    #[track_caller]
    pub(super) fn run_script(&self, host: &str, words: &[&str]) -> CommandResult {
        self.network.lab.run_within(SCRIPT_TIMEOUT, host, words).unwrap()
    }

    /// What `ip -o address` prints on a host. [`Lab::run`] would start a dozen programs for it, which adds to measured times.
    #[track_caller]
    pub(super) fn addresses(&self, host: &str) -> String {
        let space = self.network.lab.space(lab::Host(host[1..].parse().unwrap()));
        let ran =
            Command::new("timeout").args(["120", "ip", "-n", &space, "-o", "address"]).output().unwrap();
        assert!(ran.status.success(), "{ran:?}");
        String::from_utf8(ran.stdout).unwrap()
    }
}

impl Network for Lan {
    fn folder(&self, host: &str) -> HostFolder {
        self.lab.host_folder(host)
    }

    #[track_caller]
    fn run(&self, host: &str, words: &[&str]) -> CommandResult {
        self.lab.run(host, words).unwrap()
    }

    #[track_caller]
    fn spawn(&self, host: &str, name: &str, words: &[&str]) {
        self.lab.spawn(host, name, words).unwrap();
    }

    /// The hosts also lose their link for a moment.
    #[track_caller]
    fn power_cycle(&self, hosts: &[&str]) {
        self.lab.call(&[&["power-cycle"], hosts].concat()).unwrap();
    }

    fn listen_options(_: &str) -> Vec<String> {
        Vec::new()
    }

    fn http_port(_: &str) -> u16 {
        QUEUE_PORT + 1
    }
}

impl Drop for Lan {
    /// Fails the test if the lab cannot be removed.
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.lab.stop().unwrap();
        }
    }
}
