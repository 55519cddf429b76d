//! The hosts of one scenario, with the program under test. Each lab has a unique name and is removed when dropped.

use std::path::{Path, PathBuf};
use std::process::Command;

use gossamer_testbed::{Need, Turn, lab, lacks, turn};
use tempfile::TempDir;

use super::clients::Clients;
use crate::cluster::wait;
use crate::program::{CommandResult, PROGRAM};

/// Disk space that nodes here keep free, MiB: less than on a real machine, because test clusters are small.
pub(super) const RESERVE_MIB: &str = "16";
/// Runs the command that follows with the date that follows first. A faketime that was killed leaves two files with its process id, at
/// which a later one with that id would fail.
pub(super) const FAKETIME: [&str; 4] =
    ["sh", "-c", r#"rm -f /dev/shm/*faketime_*_$$; exec faketime -m --exclude-monotonic "$@""#, "sh"];
/// The beginning of the name of the temporary folder that holds all files of a lab.
pub(super) const FOLDER_PREFIX: &str = "gossamer-lab-";

/// Hosts h1, h2, … on a LAN of their own.
pub(super) struct Lab {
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
        Some(Lab { lab, _dir: dir, _turn: turn })
    }

    /// Runs a command of the script that must succeed; returns its output.
    #[track_caller]
    pub(super) fn call(&self, args: &[&str]) -> String {
        self.lab.call(args).unwrap()
    }

    /// A host's folder, which contains `data`, `log` and others.
    pub(super) fn path(&self, host: &str) -> PathBuf {
        self.lab.path(host)
    }

    /// What `ip -o address` prints on a host. [`Lab::run`] would start a dozen programs for it, which adds to measured times.
    #[track_caller]
    pub(super) fn addresses(&self, host: &str) -> String {
        let space = self.lab.space(lab::Host(host[1..].parse().unwrap()));
        let ran =
            Command::new("timeout").args(["120", "ip", "-n", &space, "-o", "address"]).output().unwrap();
        assert!(ran.status.success(), "{ran:?}");
        String::from_utf8(ran.stdout).unwrap()
    }

    /// Founds a cluster with `gossamer up` on a host with an empty data folder. Returns clients with the token that
    /// it printed.
    #[track_caller]
    pub(super) fn found(&self, host: &str, cluster: &str) -> Clients<'_> {
        self.found_with(host, &["--cluster", cluster])
    }

    /// Founds a cluster like [`Lab::found`], with other options for `gossamer up`.
    #[track_caller]
    pub(super) fn found_with(&self, host: &str, args: &[&str]) -> Clients<'_> {
        self.up(host, args);
        Clients::new(self, self.token(host))
    }

    /// The token that the first `gossamer up` on a host has printed.
    #[track_caller]
    pub(super) fn token(&self, host: &str) -> String {
        self.lab.token(host).unwrap()
    }

    /// The token that a host's data folder has now.
    #[track_caller]
    pub(super) fn token_now(&self, host: &str) -> String {
        let data = self.path(host).join("data");
        let printed = self.run(host, &["gossamer", "token", "--dir", data.to_str().unwrap()]).ok();
        printed.text().trim().to_owned()
    }

    /// Starts `gossamer up` in the background.
    #[track_caller]
    pub(super) fn up(&self, host: &str, args: &[&str]) {
        self.call(&[&["up", host, "--reserve", RESERVE_MIB], args].concat());
    }

    /// Starts another program with `up` in the background, on the same data folder.
    #[track_caller]
    pub(super) fn up_with(&self, program: &str, host: &str, args: &[&str]) {
        let data = self.path(host).join("data");
        let up = [program, "up", "--dir", data.to_str().unwrap(), "--reserve", RESERVE_MIB];
        self.spawn(host, "up", &[&up, args].concat(), &[]);
    }

    /// Stops the `gossamer up` on a host by SIGTERM, and waits until it has ended.
    #[track_caller]
    pub(super) fn end(&self, host: &str) {
        let process = self.lab.process(host, "up").unwrap();
        process.begin_stop().unwrap();
        wait("the program to end", || (!process.is_alive()).then_some(()));
    }

    /// The process id of the `gossamer up` that was last started on a host.
    pub(super) fn pid(&self, host: &str) -> u32 {
        self.lab.process(host, "up").unwrap().pid as u32
    }

    /// The output of a background program so far, on standard output and standard error.
    pub(super) fn log(&self, host: &str, program: &str) -> String {
        self.lab.log(host, program)
    }

    /// Starts a command in the background on a host, with these environment variables.
    #[track_caller]
    pub(super) fn spawn(&self, host: &str, program: &str, words: &[&str], variables: &[(&str, &str)]) {
        let variables: Vec<String> =
            variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let variables = variables.iter().map(String::as_str);
        let words: Vec<&str> = ["env"].into_iter().chain(variables).chain(words.iter().copied()).collect();
        self.lab.spawn(host, program, &words).unwrap();
    }

    /// Runs a command on a host to its end; the word `gossamer` stands for the program under test.
    #[track_caller]
    pub(super) fn run(&self, host: &str, args: &[&str]) -> CommandResult {
        self.lab.run(host, args).unwrap()
    }

    /// Kills everything that runs on these hosts at once; they lose their link for a moment and get a new boot id.
    #[track_caller]
    pub(super) fn power_cycle(&self, hosts: &[&str]) {
        self.call(&[&["power-cycle"], hosts].concat());
    }
}

impl Drop for Lab {
    /// Fails the test if the lab cannot be removed.
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.lab.stop().unwrap();
        }
    }
}
