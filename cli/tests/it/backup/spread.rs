//! Disasters in a cluster with `copies 2`, in which no machine can hold everything.

use std::fs;

use super::{MACHINES, path};
use crate::cluster::{wait, wait_lasting};
use crate::content::MIB;
use crate::hosts::{Disk, Hosts};

/// With the reserve, each machine has room for 40 of the 45 MiB.
const DISK_SIZE: &str = "56m";
const FILES: u64 = 15;
const FILE_BYTES: usize = 3 * MIB;

/// `recover` and `rescue` say what one machine lacks. Its backup has everything, and is restored although that machine restarts meanwhile.
#[test]
fn more_than_one_machine_holds() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let _disks = MACHINES
        .map(|host| Disk::plug_sized(&hosts, host, "files", hosts.path(host).join("disk"), DISK_SIZE));
    let [data, disk, usb, key, out] =
        ["data", "disk", "usb", "key", "out"].map(|name| path(&hosts, "h1", name));
    let clients = hosts.found_with("h1", &["--disk", &disk]);
    let join =
        |host| hosts.up(host, &["--token", &clients.token, "--new", "--disk", &path(&hosts, host, "disk")]);
    clients.wait_voters("h1", 1);
    ["h2", "h3"].into_iter().for_each(join);
    clients.wait_voters("h1", 3);
    let set = ["gossamer", "config", "set", "copies", "2", "--yes", "--token", &clients.token];
    hosts.run("h1", &set).ok();
    (0..FILES).for_each(|seed| clients.put("h1", &format!("big/{seed}"), seed, FILE_BYTES));
    clients.put("h1", "small/a", 1, 100);
    clients.run("h1", &["backup", "add", "usb", &usb, "--every", "never", "--key-file", &key]).ok();
    clients.run("h1", &["backup", "run", "usb"]).ok();

    let second = clients.id("h1", "h2");
    hosts.power_cycle(&["h2", "h3"]);
    wait_lasting("the warning", || clients.run("h1", &["recover"]).output().find("large files may be lost"));
    hosts.power_cycle(&["h1"]);
    let said = hosts.run("h1", &["gossamer", "rescue", &data, &out]).exit(1).output();
    assert!(said.contains(&format!("node {second}")), "{said}");
    hosts.run("h1", &["gossamer", "rescue", &data, &path(&hosts, "h2", "data"), &out]).ok();

    for host in MACHINES {
        ["data", "disk/gossamer"]
            .iter()
            .for_each(|name| fs::remove_dir_all(hosts.path(host).join(name)).unwrap());
    }
    let restore = [
        "gossamer",
        "backup",
        "restore",
        &usb,
        "--key-file",
        &key,
        "--dir",
        &data,
        "--disk",
        &disk,
        "--reserve",
        "16",
        "--spread",
    ];
    hosts.run("h1", &restore).ok();
    hosts.up("h1", &[]);
    for text in ["being restored", "waits for room"] {
        wait_lasting(text, || clients.run("h1", &["status", "--json"]).output().find(text));
    }
    for refused in [&["cat", "small/a"][..], &["verify", "--drop-lost", "--yes"]] {
        // On a busy machine the command may give up before it has heard why.
        wait_lasting("the reason", || {
            let ran = clients.run("h1", &[refused, &["--timeout", "1s"]].concat());
            assert_ne!(ran.code, 0, "{refused:?}");
            ran.stderr.find("being restored")
        });
    }
    hosts.power_cycle(&["h1"]);
    hosts.up("h1", &[]);
    ["h2", "h3"].into_iter().for_each(join);
    wait("the key to be removed", || fs::metadata(format!("{data}/filling")).err());
    (0..FILES).for_each(|seed| clients.check("h2", &format!("big/{seed}"), seed, FILE_BYTES));
    clients.verify("h1", 3);
}
