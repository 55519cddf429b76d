//! Hosts h1, h2, … on which tests type what users type, from `gossamer up` on. They are on loopback, unless a test is about the network
//! and needs the lab of [`crate::lan`].
//!
//! # Layout
//! - `loopback`: the usual [`Network`]; `clients`: users with a token or a key; `gateway`: requests to S3
//! - `disk`: disks that can be unmounted; `release`: released programs

mod clients;
mod disk;
mod gateway;
mod loopback;
mod release;

use std::path::{Path, PathBuf};

use gossamer_testbed::lab::Process;
use gossamer_testbed::{HostFolder, Loopback};

pub(crate) use self::clients::Clients;
pub(crate) use self::disk::Disk;
pub(crate) use self::gateway::Gateway;
pub(crate) use self::release::{Release, level_of};
use crate::cluster::wait;
use crate::program::CommandResult;

/// Disk space that nodes here keep free, MiB: less than on a real machine, because test clusters are small.
pub(crate) const RESERVE_MIB: &str = "16";
/// Runs the command that follows with the date that follows first. A faketime that was killed leaves two files with its process id, at
/// which a later one with that id would fail.
pub(crate) const FAKETIME: [&str; 4] =
    ["sh", "-c", r#"rm -f /dev/shm/*faketime_*_$$; exec faketime -m --exclude-monotonic "$@""#, "sh"];

/// What hosts run on. In all commands, the word `gossamer` stands for the program under test.
pub(crate) trait Network {
    fn folder(&self, host: &str) -> HostFolder;

    /// Runs a command to its end.
    fn run(&self, host: &str, words: &[&str]) -> CommandResult;

    /// Starts a command in the background. `name` identifies its process and its log.
    fn spawn(&self, host: &str, name: &str, words: &[&str]);

    /// Kills everything that runs on these hosts at once, and gives them new boot ids.
    fn power_cycle(&self, hosts: &[&str]);

    /// The options that keep `gossamer up` from the ports of other hosts.
    fn listen_options(host: &str) -> Vec<String>;

    /// The port of a host's page and metrics.
    fn http_port(host: &str) -> u16;
}

/// The hosts of one test. Dropping them ends their programs and removes their files.
pub(crate) struct Hosts<N = Loopback> {
    pub(crate) network: N,
}

impl<N: Network> Hosts<N> {
    /// A host's folder, which contains `data`, `log` and others.
    pub(crate) fn path(&self, host: &str) -> PathBuf {
        self.network.folder(host).path().to_owned()
    }

    /// Founds a cluster with `gossamer up` on a host with an empty data folder. Returns clients with the token that
    /// it printed.
    #[track_caller]
    pub(crate) fn found(&self, host: &str, cluster: &str) -> Clients<'_, N> {
        self.found_with(host, &["--cluster", cluster])
    }

    /// Founds a cluster like [`Hosts::found`], with other options for `gossamer up`.
    #[track_caller]
    pub(crate) fn found_with(&self, host: &str, args: &[&str]) -> Clients<'_, N> {
        self.up(host, args);
        Clients::new(self, self.token(host))
    }

    /// The token that the first `gossamer up` on a host has printed.
    #[track_caller]
    pub(crate) fn token(&self, host: &str) -> String {
        self.network.folder(host).token().unwrap()
    }

    /// The token that a host's data folder has now.
    #[track_caller]
    pub(crate) fn token_now(&self, host: &str) -> String {
        let data = self.path(host).join("data");
        let printed = self.run(host, &["gossamer", "token", "--dir", data.to_str().unwrap()]).ok();
        printed.text().trim().to_owned()
    }

    /// Starts `gossamer up` in the background.
    #[track_caller]
    pub(crate) fn up(&self, host: &str, args: &[&str]) {
        self.up_with("gossamer", host, args);
    }

    /// Starts another program with `up` in the background, on the same data folder.
    #[track_caller]
    pub(crate) fn up_with(&self, program: &str, host: &str, args: &[&str]) {
        self.up_in(&[program], host, &self.path(host).join("data"), args);
    }

    /// Starts `up` in the background on any data folder. `launcher` has the words before `up`.
    #[track_caller]
    pub(crate) fn up_in(&self, launcher: &[&str], host: &str, dir: &Path, args: &[&str]) {
        let up = Self::up_words(host, dir);
        self.network.spawn(
            host,
            "up",
            &[launcher, &Vec::from_iter(up.iter().map(String::as_str)), args].concat(),
        );
    }

    /// Runs a `gossamer up` that ends by itself.
    #[track_caller]
    pub(crate) fn run_up(&self, host: &str, dir: &Path, args: &[&str]) -> CommandResult {
        let up = Self::up_words(host, dir);
        self.run(host, &[&["gossamer"][..], &Vec::from_iter(up.iter().map(String::as_str)), args].concat())
    }

    fn up_words(host: &str, dir: &Path) -> Vec<String> {
        let usual = ["up", "--dir", dir.to_str().unwrap(), "--reserve", RESERVE_MIB];
        usual.map(str::to_owned).into_iter().chain(N::listen_options(host)).collect()
    }

    /// The `gossamer up` that was last started on a host.
    #[track_caller]
    pub(crate) fn process(&self, host: &str) -> Process {
        self.network.folder(host).process("up").unwrap()
    }

    /// The id of [`Hosts::process`].
    pub(crate) fn pid(&self, host: &str) -> u32 {
        self.process(host).pid as u32
    }

    /// Stops the `gossamer up` on a host by SIGTERM, and waits until it has ended.
    #[track_caller]
    pub(crate) fn end(&self, host: &str) {
        let process = self.process(host);
        process.begin_stop().unwrap();
        wait("the program to end", || (!process.is_alive()).then_some(()));
    }

    /// The output of a background program so far, on standard output and standard error.
    pub(crate) fn log(&self, host: &str, program: &str) -> String {
        self.network.folder(host).log(program)
    }

    /// Starts a command in the background on a host, with these environment variables.
    #[track_caller]
    pub(crate) fn spawn(&self, host: &str, program: &str, words: &[&str], variables: &[(&str, &str)]) {
        let variables: Vec<String> =
            variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let variables = variables.iter().map(String::as_str);
        let words: Vec<&str> = ["env"].into_iter().chain(variables).chain(words.iter().copied()).collect();
        self.network.spawn(host, program, &words);
    }

    /// Runs a command on a host to its end; the word `gossamer` stands for the program under test.
    #[track_caller]
    pub(crate) fn run(&self, host: &str, args: &[&str]) -> CommandResult {
        self.network.run(host, args)
    }

    /// Kills everything that runs on these hosts at once; they get a new boot id.
    #[track_caller]
    pub(crate) fn power_cycle(&self, hosts: &[&str]) {
        self.network.power_cycle(hosts);
    }

    /// The whole answer of the HTTP port of `host`.
    pub(crate) fn http_get(&self, host: &str, path: &str) -> String {
        let request = format!(r"GET {path} HTTP/1.0\r\nhost: localhost\r\n\r\n");
        let port = N::http_port(host);
        let script = format!("exec 3<>/dev/tcp/127.0.0.1/{port} && printf '{request}' >&3 && cat <&3");
        self.run(host, &["bash", "-c", &script]).text()
    }
}
