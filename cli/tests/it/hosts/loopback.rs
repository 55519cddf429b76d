//! Hosts on the loopback of their test.

use std::fs;
use std::path::Path;

use gossamer_testbed::{HostFolder, Loopback};

use super::{Hosts, Network};
use crate::program::{CommandResult, PROGRAM};

impl Hosts<Loopback> {
    /// Makes this many hosts. Returns None if the test has to return, as [`Loopback::start`] does.
    #[track_caller]
    pub(crate) fn on_loopback(hosts: u8) -> Option<Self> {
        Some(Hosts { network: Loopback::start(hosts, Path::new(PROGRAM))? })
    }

    /// Where a host's queue server listens, as `--listen` and `--queue` take it.
    pub(crate) fn queue_address(&self, host: &str) -> String {
        Loopback::queue_address(host).to_string()
    }

    /// Kills the background programs of these hosts at once.
    pub(crate) fn kill(&self, hosts: &[&str]) {
        self.network.kill(hosts);
    }

    /// Empties the data folder of a host on which nothing runs.
    pub(crate) fn wipe(&self, host: &str) {
        for entry in fs::read_dir(self.path(host).join("data")).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }.unwrap();
        }
    }
}

impl Network for Loopback {
    fn folder(&self, host: &str) -> HostFolder {
        self.folder(host)
    }

    #[track_caller]
    fn run(&self, host: &str, words: &[&str]) -> CommandResult {
        self.run(host, words)
    }

    #[track_caller]
    fn spawn(&self, host: &str, name: &str, words: &[&str]) {
        self.spawn(host, name, words);
    }

    fn power_cycle(&self, hosts: &[&str]) {
        self.power_cycle(hosts);
    }

    fn listen_options(host: &str) -> Vec<String> {
        vec![
            format!("--listen={}", Loopback::queue_address(host)),
            format!("--node-listen={}", Loopback::node_address(host)),
        ]
    }

    fn http_port(host: &str) -> u16 {
        Loopback::queue_address(host).port() + 1
    }
}
