//! A laptop with the folder `~/docs`. Its `systemctl` and `notify-send` only write down their arguments.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use gossamer_testbed::lab::Process;
use serde_json::Value;

use crate::cluster::{wait, wait_lasting};
use crate::hosts::{Clients, Hosts};
use crate::program::CommandResult;

/// The content of each file; a folder has a slash, and none.
pub(super) type Tree = BTreeMap<String, Vec<u8>>;

pub(super) struct Laptop<'a> {
    hosts: &'a Hosts,
    host: &'static str,
    pub(super) token: String,
}

/// Founds the cluster. Neither folder exists yet.
pub(super) fn found(hosts: &Hosts) -> (Clients<'_>, Laptop<'_>, Laptop<'_>) {
    for tool in ["systemctl", "notify-send"] {
        let file = hosts.path("bin").join(tool);
        fs::write(&file, format!("#!/bin/sh\necho \"$*\" >>\"$HOME/{tool}.calls\"\n")).unwrap();
        fs::set_permissions(file, Permissions::from_mode(0o755)).unwrap();
    }
    let admin = hosts.found("h1", "lab");
    admin.wait_level("h1", gossamer_proto::level::TRANSACTIONS);
    let [anna, ben] = ["h2", "h3"].map(|host| Laptop::new(hosts, host, admin.token.clone()));
    (admin, anna, ben)
}

/// Makes a backup, lets `later_work` happen, and replaces the cluster by one that is restored from the backup.
pub(super) fn restore_cluster(hosts: &Hosts, admin: &Clients<'_>, later_work: impl FnOnce()) {
    let [usb, key, data] =
        ["usb", "key", "data"].map(|name| hosts.path("h1").join(name).display().to_string());
    admin.run("h1", &["backup", "add", "usb", &usb, "--key-file", &key, "--every", "never"]).ok();
    admin.run("h1", &["backup", "run", "usb"]).ok();
    later_work();
    hosts.end("h1");
    hosts.wipe("h1");
    let restore =
        ["gossamer", "backup", "restore", &usb, "--key-file", &key, "--dir", &data, "--reserve", "16"];
    hosts.run("h1", &restore).ok();
    hosts.up("h1", &[]);
    admin.wait_voters("h1", 1);
}

impl<'a> Laptop<'a> {
    pub(super) fn new(hosts: &'a Hosts, host: &'static str, token: String) -> Self {
        Laptop { hosts, host, token }
    }

    pub(super) fn home(&self) -> PathBuf {
        self.hosts.path(self.host).join("home")
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home().join("docs").join(name)
    }

    /// Runs a script in the home folder.
    #[track_caller]
    pub(super) fn sh(&self, script: &str) -> CommandResult {
        self.hosts.run(self.host, &["sh", "-ec", &self.prepare(script)])
    }

    fn prepare(&self, script: &str) -> String {
        format!(
            "cd; export GOSSAMER_TOKEN='{}' GOSSAMER_QUEUE={}; {script}",
            self.token,
            self.hosts.queue_address("h1")
        )
    }

    /// Runs `gossamer pair docs` with further words.
    #[track_caller]
    pub(super) fn pair(&self, words: &str) -> CommandResult {
        self.sh(&format!("gossamer pair docs {words}"))
    }

    /// Syncs once without a complaint, and returns the summary.
    #[track_caller]
    pub(super) fn sync(&self) -> Value {
        self.pair("family/docs/ --json").ok().json().pop().unwrap()
    }

    #[track_caller]
    pub(super) fn status(&self) -> Value {
        self.pair("--status --json").json().pop().unwrap()
    }

    /// Starts a command in the background, in the home folder.
    pub(super) fn spawn(&self, name: &str, command: &str) -> Process {
        self.hosts.network.spawn(self.host, name, &["sh", "-ec", &self.prepare(&format!("exec {command}"))]);
        self.hosts.network.folder(self.host).process(name).unwrap()
    }

    /// Waits until a command in the background has ended, if there was one.
    #[track_caller]
    pub(super) fn await_end(&self, name: &str) {
        if let Ok(process) = self.hosts.network.folder(self.host).process(name) {
            wait("its end", || (!process.is_alive()).then_some(()));
        }
    }

    /// Starts a watch, and waits for its first round.
    #[track_caller]
    pub(super) fn watch(&self) {
        let before = self.log().len();
        self.spawn("pair", "gossamer pair docs family/docs/ --watch");
        wait("the first round", || self.log()[before..].find("in sync"));
    }

    /// The output of all watches so far.
    pub(super) fn log(&self) -> String {
        self.hosts.log(self.host, "pair")
    }

    #[track_caller]
    pub(super) fn await_log(&self, words: &str) {
        wait(words, || self.log().find(words));
    }

    pub(super) fn calls(&self, tool: &str) -> String {
        fs::read_to_string(self.home().join(format!("{tool}.calls"))).unwrap_or_default()
    }

    pub(super) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), content).unwrap();
    }

    pub(super) fn read(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.path(name)).ok()
    }

    #[track_caller]
    pub(super) fn await_content(&self, name: &str, content: Option<&str>) {
        wait(&format!("{name} to be {content:?}"), || (self.read(name).as_deref() == content).then_some(()));
    }

    /// Leaves out links, and the state of the pair.
    pub(super) fn tree(&self) -> Tree {
        read_tree(&self.path(""))
    }

    pub(super) fn trash(&self) -> Vec<String> {
        list_texts(&read_tree(&self.path(".gossamer-pair/trash")))
    }

    #[track_caller]
    pub(super) fn await_same(&self, other: &Laptop<'_>) {
        wait_lasting("equal folders", || (self.tree() == other.tree()).then_some(()));
    }
}

/// The contents of all files, sorted.
pub(super) fn list_texts(tree: &Tree) -> Vec<String> {
    let files = tree.iter().filter(|(name, _)| !name.ends_with('/'));
    let mut texts: Vec<String> =
        files.map(|(_, content)| String::from_utf8_lossy(content).into_owned()).collect();
    texts.sort();
    texts
}

/// What vanishes meanwhile is left out.
fn read_tree(top: &Path) -> Tree {
    let mut tree = Tree::new();
    let mut folders = vec![String::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(top.join(&folder)).into_iter().flatten().flatten() {
            let name = format!("{folder}{}", entry.file_name().to_string_lossy());
            match entry.file_type() {
                Ok(kind) if kind.is_dir() && name != ".gossamer-pair" => {
                    tree.insert(format!("{name}/"), Vec::new());
                    folders.push(name + "/");
                }
                Ok(kind) if kind.is_file() => {
                    tree.extend(fs::read(entry.path()).ok().map(|content| (name, content)))
                }
                _ => {}
            }
        }
    }
    tree
}
