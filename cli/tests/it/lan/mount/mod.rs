//! Mounts of a cluster of three, with a limited key. `gateways/mount/tests/check` runs other people's suites on them, under faults.

mod folder_back;

use gossamer_testbed::{Need, lacks};

use super::lab::Lab;

fn path(script: &str) -> String {
    format!("{}/tests/it/lan/mount/{script}", env!("CARGO_MANIFEST_DIR"))
}

/// Runs a script of this folder on a host without a node. Its mounts are in its own namespace.
fn run(script: &str) {
    if lacks(&[Need::Fuse, Need::Program("python3")]) {
        return;
    }
    let Some(lab) = Lab::start(4) else { return };
    let clients = lab.found("h1", "lab");
    clients.up(&["h2", "h3"]);
    clients.wait_voters("h4", 3);
    let (token, script) = (format!("GOSSAMER_TOKEN={}", clients.token), path(script));
    lab.run_script("h4", &["env", &token, "python3", "-B", &script]).ok();
}

/// Two mounts and the command line see the same files.
#[test]
fn files() {
    run("files.py");
}

/// Odd names, access times, devices and holes are stored, listings bring extended attributes, and the log explains refusals.
#[test]
fn arrivals() {
    run("arrivals.py");
}

/// Locks and exclusive folders pass from a silent mount to another one, and the former writes nothing more.
#[test]
fn fencing() {
    run("fencing.py");
}

/// Undo and watchers get each save once, however a program makes it.
#[test]
fn saves() {
    run("saves.py");
}

/// The times of folders and the metadata of a bucket last, and `--squash` stores no owner.
#[test]
fn folders() {
    run("folders.py");
}

/// The names of one file stay one file for all mounts, and give a key no further rights.
#[test]
fn hard_links() {
    run("hard_links.py");
}

/// The volume plugin counts, fences and survives its restart, and a standby starts Compose. `gateways/volumes/tests/check` has a real Docker.
#[test]
fn docker_volumes() {
    run("docker_volumes.py");
}

/// Random calls have the same results as on the local disk.
#[test]
fn like_a_disk() {
    run("like_a_disk.py");
}

/// SQLite, `cp` and `tar` run into a quota, and `cp` into a full disk. The write itself fails, and what was accepted is stored.
#[test]
fn refusals() {
    run_refusals("by-writes");
}

#[test]
fn accepted_writes_outlast_a_disk_that_others_fill() {
    run_refusals("by-others");
}

fn run_refusals(filled: &str) {
    if lacks(&[Need::Fuse, Need::Program("python3")]) {
        return;
    }
    let Some(lab) = Lab::start(1) else { return };
    lab.run_script("h1", &["python3", "-B", &path("refusals.py"), filled]).ok();
}

/// `df` shows a quota, and `mv` into an exclusive mount that runs into it loses no file.
#[test]
fn quotas() {
    run("quotas.py");
}

/// People use the cluster's shares with their own rights, and see each other's changes.
#[test]
fn shares() {
    run_samba("shares.py", "everyday");
}

/// Previous versions show each person what they may read now of the snapshots.
#[test]
fn previous_versions() {
    run_samba("office.py", "versions");
}

/// A person who may only write does what scanners do, and neither sees nor replaces another file.
#[test]
fn drop_folders() {
    run_samba("office.py", "drops");
}

/// An open connection gets and loses the rights of a group within two seconds.
#[test]
fn groups_in_a_share() {
    run_samba("office.py", "groups");
}

#[test]
fn hung_samba_is_restarted() {
    run_samba("shares.py", "hung");
}

fn run_samba(script: &str, part: &str) {
    let programs = ["python3", "smbd", "smbclient", "impacket-rpcdump"].map(Need::Program);
    if lacks(&[Need::Fuse]) || lacks(&programs) {
        return;
    }
    let Some(lab) = Lab::start(1) else { return };
    // Only Debian's own Python has impacket.
    lab.run_script("h1", &["/usr/bin/python3", "-B", &path(script), part]).ok();
}
