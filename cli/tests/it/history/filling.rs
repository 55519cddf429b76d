//! The thirty days of a new cluster, on a disk that fills.

use gossamer_testbed::{Need, lacks};

use crate::cluster::wait;
use crate::content::MIB;
use crate::hosts::{Disk, FAKETIME, Hosts};

#[test]
fn the_oldest_history_gives_way_before_the_disk_is_full() {
    fill_disks(&["data"], "400m");
}

/// They count together. Each has a reserve, and the sum has only one.
#[test]
fn the_oldest_history_gives_way_on_chunk_disks() {
    fill_disks(&["a", "b"], "208m");
}

/// Four days later, a file fills the disks to 87 %. The two oldest files make up for that, and their space returns without a Collect
/// being due. A chosen period, and what was deleted today, stay.
fn fill_disks(folders: &[&str], size: &str) {
    if lacks(&[Need::Program("faketime")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let data = hosts.path("h1").join("data");
    let mut disks = Vec::new();
    let mut options = vec!["--cluster", "lab"];
    let paths = Vec::from_iter(folders.iter().map(|folder| hosts.path("h1").join(folder)));
    for (folder, path) in folders.iter().zip(&paths) {
        disks.push(Disk::plug_sized(&hosts, "h1", &format!("{folder}-files"), path.clone(), size));
        if *path != data {
            options.extend(["--disk", path.to_str().unwrap()]);
        }
    }
    let used_mib = || {
        let all = paths.iter().map(|path| rustix::fs::statvfs(path).unwrap());
        all.map(|disk| (disk.f_blocks - disk.f_bavail) * disk.f_frsize).sum::<u64>() as usize / MIB
    };
    let clients = hosts.found_with("h1", &options);
    let run = |line: &str| clients.run("h2", &line.split(' ').collect::<Vec<_>>());
    let delete = |name: &str, seed, mib: usize| {
        clients.put("h2", name, seed, mib * MIB);
        run(&format!("rm {name}")).ok();
    };
    let deleted = || -> Vec<String> {
        let list = |bucket| run(&format!("ls --deleted --json {bucket}/")).ok().json();
        let rows = ["ant", "bee", "chosen"].into_iter().flat_map(list);
        rows.map(|row| row["name"].as_str().unwrap().into()).collect()
    };
    clients.wait_voters("h2", 1);
    run("bucket chosen/ --keep 30d").ok();
    delete("chosen/0", 0, 4);
    for (seed, name) in (1..).zip(["bee/1", "ant/2", "bee/3", "ant/4"]) {
        delete(name, seed, 24);
    }
    let first = run("ls --deleted --json bee/1").ok().json()[0]["version"].clone();

    hosts.end("h1");
    hosts.up_in(
        &[&["env", "NO_FAKE_STAT=1"][..], &FAKETIME, &["+4 days", "gossamer"]].concat(),
        "h1",
        &data,
        &[],
    );
    delete("ant/today", 5, 4);
    assert_eq!(deleted().len(), 6);
    clients.put("h2", "ant/large", 6, (348 - used_mib()) * MIB);
    wait("undo to give way", || (clients.status("h2")?["undo"]["has_given_way"] == true).then_some(()));
    wait("the space to return", || (used_mib() < 320).then_some(()));
    assert_eq!(deleted(), ["ant/4", "ant/today", "bee/3", "chosen/0"]);
    assert!(run("status").text().contains("(shortened, because the disks were nearly 80 % full)"));
    run(&format!("rollback bee/ --to {first} --yes")).fails(7, "nearly 80 % full");
    run("undo bee/3").ok();
    clients.check("h2", "bee/3", 3, 24 * MIB);

    let min_keep_ms = || run("bucket ant/ --json").ok().json()[0]["min_keep_ms"].clone();
    run("config set keep 30d").ok();
    assert_eq!(min_keep_ms(), 30 * 86_400_000_u64);
    assert_eq!(run("config set keep default").ok().text(), "keep 30d\n");
    assert_eq!(min_keep_ms(), 3 * 86_400_000);
}
