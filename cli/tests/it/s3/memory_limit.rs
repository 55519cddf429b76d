//! Machines under a memory limit, as in a pod, serve a heavy S3 load and are not killed (ADR 166).

use std::net::Ipv4Addr;
use std::path::Path;
use std::thread;
use std::time::Duration;

use gossamer_testbed::lab::{Host, Lab, free_name};
use gossamer_testbed::{MemoryCgroup, Need, lacks};

use super::{TEST_DIR, clients};
use crate::program::PROGRAM;

const MAX_IDLE_MIB: u64 = 100;
/// What the budget of 512 MiB has for S3's connections, and some more for those between machines.
const MAX_SOCKET_MIB: u64 = 128;
const LOAD_TIMEOUT: Duration = Duration::from_secs(900);

/// One run of `mixed_load.py`. One address gets only a part of each limit, so it takes two runs to reach them.
#[derive(Clone, Copy)]
struct Load {
    from: Host,
    to: Host,
}

impl Load {
    fn between(from: u8, to: u8) -> Load {
        Load { from: Host(from), to: Host(to) }
    }

    fn run(self, lab: &Lab, python: &Path, secret: &str) {
        let address =
            if self.from == self.to { Ipv4Addr::LOCALHOST.to_string() } else { lab.address(self.to) };
        let endpoint = format!("AWS_ENDPOINT_URL=http://{address}:4070");
        let secret = format!("AWS_SECRET_ACCESS_KEY={secret}");
        let script = format!("{TEST_DIR}/mixed_load.py");
        let folder = format!("{}-{}", self.from, self.to);
        let environment = ["env", "AWS_ACCESS_KEY_ID=app", secret.as_str(), endpoint.as_str()];
        let command = [python.to_str().unwrap(), script.as_str(), folder.as_str()];
        lab.run_within(LOAD_TIMEOUT, self.from, &[&environment[..], &command[..]].concat()).unwrap().ok();
    }
}

#[test]
fn one_machine_in_512_mib() {
    serve_within(512, 1, &[Load::between(1, 1), Load::between(2, 1)]);
}

#[test]
fn one_machine_in_256_mib() {
    serve_within(256, 1, &[Load::between(1, 1)]);
}

#[test]
fn three_machines_in_512_mib_each() {
    serve_within(512, 3, &[Load::between(1, 1), Load::between(2, 2), Load::between(3, 3)]);
}

/// Starts machines with this limit each, and runs all loads at once. One more host has no machine.
fn serve_within(limit_mib: u64, machines: u8, loads: &[Load]) {
    if lacks(&[Need::Lab, Need::MemoryCgroup]) {
        return;
    }
    let Some(clients) = clients() else { return };
    let _turn = gossamer_testbed::turn();
    let cgroups: Vec<_> = (0..machines).map(|_| MemoryCgroup::create(limit_mib).unwrap()).collect();
    // Files in a tmpfs would count as memory.
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let hosts = u32::from(machines) + 1;
    let lab = Lab::start(&free_name(), "10.1.0.0/24", hosts, dir.path(), Path::new(PROGRAM)).unwrap();

    start_machine(&lab, Host(1), &cgroups[0], &[]);
    let token = format!("GOSSAMER_TOKEN={}", lab.token(Host(1)).unwrap());
    for (number, cgroup) in (2..).zip(&cgroups[1..]) {
        start_machine(&lab, Host(number), cgroup, &[token.as_str()]);
    }
    let run = |args: &[&str]| {
        lab.run(Host(machines + 1), &[&["env", token.as_str(), "gossamer"], args].concat()).unwrap().ok()
    };
    run(&["status", "--wait", &machines.to_string()]);
    run(&["config", "set", "lan", "plain"]);
    run(&["put", &format!("{TEST_DIR}/mixed_load.py"), "photos/first"]);
    let secret = run(&["key", "add", "app", "--id", "app", "--read", "photos/", "--write", "photos/"]).text();
    for cgroup in &cgroups {
        assert!(cgroup.resident_mib() < MAX_IDLE_MIB, "idle: {} MiB", cgroup.resident_mib());
    }

    let python = clients.join("python");
    let outcomes: Vec<_> = thread::scope(|scope| {
        let lab = &lab;
        let python = &python;
        let secret = secret.trim();
        let running: Vec<_> =
            loads.iter().map(|load| scope.spawn(move || load.run(lab, python, secret))).collect();
        running.into_iter().map(|load| load.join()).collect()
    });
    for cgroup in &cgroups {
        assert_eq!(cgroup.count_kills(), 0, "a machine was killed for lack of memory");
        let socket_mib = cgroup.uncharged_socket_peak_mib().unwrap_or_default();
        assert!(socket_mib < MAX_SOCKET_MIB, "sockets have held {socket_mib} MiB");
    }
    assert!(outcomes.iter().all(Result::is_ok), "a load has failed");
}

fn start_machine(lab: &Lab, host: Host, cgroup: &MemoryCgroup, variables: &[&str]) {
    let prefix = cgroup.command_prefix();
    let dir = lab.path(host).join("data");
    let mut words = vec!["env"];
    words.extend(variables);
    words.extend(prefix.iter().map(String::as_str));
    words.extend(["gossamer", "up", "--dir", dir.to_str().unwrap(), "--reserve", "16", "--s3"]);
    lab.spawn(host, "up", &words).unwrap();
}
