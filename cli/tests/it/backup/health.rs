//! Backups that cannot be relied on. Each test follows the advice of `status`, until the backup is good again.

use std::fs;

use gossamer_testbed::{Need, lacks};

use super::{backup, other_disk, path};
use crate::cluster::wait_lasting;
use crate::content;
use crate::faults::flip;
use crate::hosts::{Clients, FAKETIME, Hosts};

/// Waits until `status` warns of the job `usb` in these words. Runs those of the advised commands that have no word of `skipped`, with
/// the target and the key file of `given`. Then a backup is good.
#[track_caller]
fn follow_advice(clients: &Clients<'_>, words: &str, skipped: &[&str], given: [&str; 2]) {
    let advice = wait_lasting(words, || {
        let status = clients.status("h1")?;
        let concern = status["concerns"].as_array()?.iter().find(|concern| concern["about"] == "backup")?;
        concern.to_string().contains(words).then(|| {
            assert_eq!(status["backups"][0]["good"], false);
            status["backups"][0]["problem"].as_str().unwrap().to_owned()
        })
    });
    let commands = advice.split('`').filter_map(|part| part.strip_prefix("gossamer "));
    for command in commands.filter(|command| !skipped.iter().any(|word| command.contains(word))) {
        let command =
            command.replace("TARGET", given[0]).replace("FILE", given[1]).replace("-lost", "-lost --yes");
        clients.run("h1", &Vec::from_iter(command.split(' '))).ok();
    }
    backup(clients, "h1", "run usb").ok();
    let status = wait_lasting("a good backup", || {
        clients.status("h1").filter(|status| status["backups"][0]["good"] == true)
    });
    assert!(
        status["concerns"].as_array().unwrap().iter().all(|concern| concern["about"] != "backup"),
        "{status}"
    );
}

/// In the cluster's own S3 gateway, on the disk of the data folder, and on a chunk disk.
#[test]
fn stored_on_what_it_saves() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let (clients, disk) = (hosts.found_with("h1", &["--cluster", "lab", "--s3", "--plain"]), other_disk());
    let [near, key, credentials] = ["near", "key", "credentials"].map(|name| path(&hosts, "h1", name));
    let run = |words: &str| backup(&clients, "h1", words);
    clients.put("h1", "safe/other", 1, 1);
    let secret = clients.run("h1", &["key", "add", "lab", "--id", "lab", "--own", "safe/"]).ok().text();
    fs::write(&credentials, format!("AWS_ACCESS_KEY_ID=lab\nAWS_SECRET_ACCESS_KEY={secret}")).unwrap();
    run(&format!("add usb http://127.0.0.1:4070/safe/lab --credentials {credentials}"))
        .fails(6, "this cluster itself");
    clients.run("h1", &["stat", "safe/lab/owner"]).exit(3);

    let add = format!("add usb {near} --key-file {key}");
    assert!(run(&add).ok().stderr.contains("same disk as the data folder"));
    run("run usb").ok();
    // As if a disk were mounted there.
    fs::remove_dir_all(&near).unwrap();
    std::os::unix::fs::symlink(disk.path(), &near).unwrap();
    follow_advice(&clients, "same disk as the data folder", &[" rm "], [&near, &key]);

    let chunks = other_disk();
    clients.run("h1", &["disk", "add", chunks.path().to_str().unwrap()]).ok();
    hosts.end("h1");
    hosts.up("h1", &[]);
    wait_lasting("a warning without a run", || {
        clients.status("h1")?["backups"][0]["problem"].as_str()?.find("chunk disks")
    });
}

/// Even without a schedule, by which it would become overdue.
#[test]
fn removed_machine_and_lost_file() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let (clients, disk) = (hosts.found("h1", "lab"), other_disk());
    let (usb, key) = (disk.path().to_str().unwrap(), path(&hosts, "h1", "key"));
    clients.up(&["h2"]);
    let removed = clients.id("h1", "h2").to_string();
    backup(&clients, "h2", &format!("add usb {usb} --key-file {key} --every never")).ok();
    backup(&clients, "h1", "run usb").ok();
    hosts.end("h2");
    clients.run("h1", &["node", "remove", &removed, "--yes"]).ok();
    let clients = clients.renewed("h1");
    follow_advice(&clients, "will not be made again", &[], [usb, &key]);

    fs::remove_file(path(&hosts, "h1", "data/backup-jobs/usb")).unwrap();
    backup(&clients, "h1", "run usb").fails(5, "has lost the job's file");
    follow_advice(&clients, "will not be made again", &[], [usb, &key]);
}

/// A backup that lacks a file does not count as the last good one.
#[test]
fn incomplete() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let (clients, disk) = (hosts.found("h1", "lab"), other_disk());
    let (usb, key) = (disk.path().to_str().unwrap(), path(&hosts, "h1", "key"));
    let run = |words: &str| backup(&clients, "h1", words);
    clients.wait_voters("h1", 1);
    run(&format!("add usb {usb} --key-file {key} --keep-last 1")).ok();
    let complete_ms = run("run usb --json").ok().json()[0]["unix_ms"].clone();
    clients.put("h1", "trips/a", 1, 100_000);
    flip::chunk(&hosts.path("h1").join("data/extents"), &content::bytes(1, 100_000)[..64]);
    run("run usb").fails(1, "left out");
    assert_eq!(run("ls --json").ok().json()[0]["last_success_ms"], complete_ms);
    run("prune usb").fails(1, "only copy");
    follow_advice(&clients, "is incomplete", &["refill"], [usb, &key]);
}

/// The clock was in the past, and then in the future.
#[test]
fn wrongly_dated() {
    if lacks(&[Need::Program("faketime")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let (clients, disk) = (hosts.found("h1", "lab"), other_disk());
    let (usb, key) = (disk.path().to_str().unwrap(), path(&hosts, "h1", "key"));
    clients.wait_voters("h1", 1);
    backup(&clients, "h1", &format!("add usb {usb} --key-file {key} --every never")).ok();
    let data = hosts.path("h1").join("data");
    for (date, words) in [("2001-01-01", "dated before"), ("2090-01-01", "dated in the future")] {
        hosts.power_cycle(&["h1"]);
        hosts.up_in(
            &[&["env", "NO_FAKE_STAT=1"][..], &FAKETIME, &[date, "gossamer"]].concat(),
            "h1",
            &data,
            &[],
        );
        clients.wait_voters("h1", 1);
        backup(&clients, "h1", "run usb").ok();
        hosts.power_cycle(&["h1"]);
        hosts.up("h1", &[]);
        follow_advice(&clients, words, &[], [usb, &key]);
    }
    let listed = backup(&clients, "h1", "ls usb --json").ok().json();
    let postdated = listed.iter().position(|it| it["backup"].as_str().unwrap().starts_with("2090"));
    assert_eq!((postdated, listed.len()), (Some(3), 6), "they are listed as they were written");
}
