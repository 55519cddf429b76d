//! The S3 gateway, used by the programs that people use.

mod import;
mod import_users;
mod mc;
mod memory_limit;
mod users;

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use gossamer_testbed::lab::{Host, Lab, free_name};
use gossamer_testbed::{Need, install, lacks};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::cluster::{wait, wait_lasting};
use crate::program::{PROGRAM, gossamer};
use crate::usage::usual_ports;

const TEST_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/s3");

/// A running `gossamer dev`, with its startup output.
pub(crate) struct Dev {
    process: Child,
    dir: TempDir,
    said: String,
}

impl Dev {
    pub(crate) fn start() -> Dev {
        let _ports = usual_ports();
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        let mut dev = gossamer();
        dev.args(["dev", "--nodes", "3"])
            .env("TMPDIR", dir.path())
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        let mut process = dev.stderr(File::create(&log).unwrap()).spawn().unwrap();
        let said = wait("dev to be ready", || {
            let said = fs::read_to_string(&log).unwrap();
            assert_eq!(process.try_wait().unwrap(), None, "{said}");
            said.contains("Ctrl-C stops it.").then_some(said)
        });
        Dev { process, dir, said }
    }

    /// The word between these texts, as a person would copy it.
    pub(crate) fn word(&self, before: &str, after: char) -> &str {
        self.said.split_once(before).unwrap().1.split(after).next().unwrap().trim()
    }

    fn run(&self, mut command: Command) {
        let output = command.output().unwrap();
        let [out, error] =
            [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text).into_owned());
        assert!(output.status.success(), "{command:?}\n{out}\n{error}");
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = gossamer();
        command.args(args).args(["--queue", self.word(", queue server ", ',')]).current_dir(self.dir.path());
        command
    }

    pub(crate) fn gossamer(&self, args: &[&str]) {
        self.run(self.command(args));
    }

    /// A command that runs a script with the Python in `programs`. The script gets the address, a key and a folder.
    fn script(&self, programs: &Path, name: &str) -> Command {
        let mut script = Command::new(programs.join("python"));
        script.arg(format!("{TEST_DIR}/{name}")).arg(self.dir.path());
        script.env("AWS_ENDPOINT_URL", self.word("AWS_ENDPOINT_URL=", ' ')).env("AWS_REGION", "us-east-1");
        script.env("AWS_ACCESS_KEY_ID", self.word("AWS_ACCESS_KEY_ID=", ' '));
        script.env("AWS_SECRET_ACCESS_KEY", self.word("AWS_SECRET_ACCESS_KEY=", '\n'));
        script
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        let _ports = usual_ports();
        let _ = kill_process(Pid::from_child(&self.process), Signal::INT);
        let _ = self.process.wait();
    }
}

/// The folder with the clients, which are installed when they are first needed. None if the installation fails.
pub(crate) fn clients() -> Option<PathBuf> {
    install("cli/tests/it/s3/install")
}

/// boto3, aws, s5cmd and `gossamer` can each read what the others have stored. Conditions, checksums, parts, pages, signed URLs and forms
/// behave as S3 specifies, and invalid requests are refused without leaving anything behind.
#[test]
fn real_clients() {
    let Some(clients) = clients() else { return };
    let dev = Dev::start();
    fs::write(dev.dir.path().join("from-here"), b"stored by gossamer").unwrap();
    fs::set_permissions(dev.dir.path().join("from-here"), Permissions::from_mode(0o755)).unwrap();
    dev.gossamer(&["put", "from-here", "photos/from-here"]);
    dev.gossamer(&["config", "set", "s3-public-acls", "on"]);
    dev.run(dev.script(&clients, "clients.py"));
    for name in ["whole", "in-parts", "odd-parts"] {
        dev.gossamer(&["get", &format!("photos/{name}"), "got"]);
        let [stored, got] = [name, "got"].map(|file| fs::read(dev.dir.path().join(file)).unwrap());
        assert!(stored == got, "{name} is not what was stored");
        fs::remove_file(dev.dir.path().join("got")).unwrap();
    }
    // The script has set the time of this file, which stays executable.
    dev.gossamer(&["get", "photos/from-here", "touched"]);
    let touched = fs::metadata(dev.dir.path().join("touched")).unwrap();
    assert_eq!((touched.mtime(), touched.mode() & 0o100), (1_700_000_000, 0o100));
    // S3 has both beside/a and beside/a/b. A disk cannot.
    let got = dev.command(&["get", "-r", "photos/beside/", "beside"]).output().unwrap();
    let error = String::from_utf8_lossy(&got.stderr);
    assert!(got.status.code() == Some(1) && error.contains("get photos/beside/a to "), "{error}");
    assert_eq!(fs::read(dev.dir.path().join("beside/a/b")).unwrap(), b"beside/a/b");
}

/// A key that may only write can store an object on the condition that there is none yet.
#[test]
fn write_only() {
    with_write_only_key("write_only.py");
}

/// Thousands of concurrent puts from one address succeed. Past the limits they get `SlowDown`, while another address is served.
#[test]
fn overload() {
    with_write_only_key("overload.py");
}

/// Runs a script on the machine of a `gossamer up`, with a key that may write to `photos`.
fn with_write_only_key(script: &str) {
    if lacks(&[Need::Lab]) {
        return;
    }
    let Some(clients) = clients() else { return };
    let _turn = gossamer_testbed::turn();
    let dir = tempfile::tempdir().unwrap();
    let lab = Lab::start(&free_name(), "10.1.0.0/24", 2, dir.path(), Path::new(PROGRAM)).unwrap();
    let machine = Host(1).to_string();
    lab.call(&["up", machine.as_str(), "--reserve", "16", "--s3"]).unwrap();
    let token = format!("GOSSAMER_TOKEN={}", lab.token(Host(1)).unwrap());
    let run =
        |args: &[&str]| lab.run(Host(2), &[&["env", token.as_str(), "gossamer"], args].concat()).unwrap();
    run(&["status", "--wait", "1"]).ok();
    wait_lasting("the level that has keys", || {
        let status = run(&["status", "--json"]).json();
        (status.first()?["level"].as_u64() >= Some(2)).then_some(())
    });
    let (python, script) = (clients.join("python"), format!("{TEST_DIR}/{script}"));
    run(&["put", script.as_str(), "photos/first"]).ok();
    let added = run(&["key", "add", "app", "--id", "app", "--write", "photos/"]).ok();
    let secret = format!("AWS_SECRET_ACCESS_KEY={}", added.text().trim());
    let key = ["env", "AWS_ACCESS_KEY_ID=app", secret.as_str(), "AWS_ENDPOINT_URL=http://127.0.0.1:4070"];
    lab.run(Host(1), &[&key[..], &[python.to_str().unwrap(), script.as_str()]].concat()).unwrap().ok();
}

/// rclone, restic, s3fs, a Docker registry, DuckDB and deltalake get back what they have stored, and no commit of two writers is lost. Runs
/// only with `GOSSAMER_LONG`.
#[test]
fn programs() {
    if lacks(&[Need::LongRun, Need::Fuse]) {
        return;
    }
    let Some(programs) = install("cli/tests/it/s3/install-programs") else { return };
    let dev = Dev::start();
    let mut script = dev.script(&programs, "programs.py");
    // Shows how long each program takes.
    script.stderr(Stdio::inherit());
    dev.run(script);
}
