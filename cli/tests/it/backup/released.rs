//! Backups beside released programs.

use std::fs;

use gossamer_proto::level;

use super::{FORMAT, backup, other_disk, path};
use crate::cluster::wait_lasting;
use crate::hosts::{Clients, Hosts, Release, level_of};

/// Until the level rises, release 0.3.0 goes on with a job and a target that this program has changed, and restores from it. It also
/// runs what this program has restored. Afterwards it refuses the target, and takes no older backup for the newest.
#[test]
fn first_format_until_the_level_rises() {
    for release in Release::all() {
        let folder = tempfile::tempdir().unwrap();
        let released = release.program(folder.path());
        if level_of(&released) == level::BACKUPS {
            go_back_and_forth(&released);
        }
    }
}

fn go_back_and_forth(released: &str) {
    let Some(_) = gossamer_testbed::install("cli/tests/it/backup/install") else { return };
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let disk = other_disk();
    let (usb, [key, out, data]) =
        (disk.path().to_str().unwrap(), ["key", "out", "data"].map(|name| path(&hosts, "h1", name)));
    hosts.up_with(released, "h1", &["--cluster", "lab"]);
    let clients = Clients::new(&hosts, hosts.token("h1"));
    let old = |words: &str| {
        hosts.run("h1", &Vec::from_iter([released, "backup"].into_iter().chain(words.split(' '))))
    };
    let save = |name: &str| {
        clients.put("h1", name, 1, 100_000 + name.len());
        backup(&clients, "h1", "run usb").ok();
    };
    clients.wait_voters("h1", 1);
    old(&format!("add usb {usb} --key-file {key} --every never --keep-last 2")).ok();
    save("trips/a");

    hosts.end("h1");
    hosts.up("h1", &[]);
    backup(&clients, "h1", "set usb --keep-last 3 --time 03:00").ok();
    save("trips/bb");
    save("trips/ccc");
    assert!(!fs::exists(format!("{usb}/packs/2")).unwrap());
    assert_eq!(old("check usb --json").ok().json()[0]["backups"], 3);

    hosts.end("h1");
    hosts.up_with(released, "h1", &[]);
    save("trips/dddd");
    hosts.end("h1");
    hosts.up("h1", &[]);
    save("trips/eeeee");
    hosts.end("h1");
    fs::remove_dir_all(&data).unwrap();
    backup(&clients, "h1", &format!("restore {usb} --key-file {key} --dir {data} --reserve 16")).ok();
    hosts.up("h1", &[]);
    // A cluster that is about to rise would do so first, and then accept this.
    clients.run("h1", &["quota", "set", "trips/", "--size", "1GiB"]).fails(6, "level 4");
    hosts.end("h1");
    hosts.up_with(released, "h1", &[]);
    clients.check("h1", "trips/eeeee", 1, 100_011);

    hosts.end("h1");
    fs::remove_dir_all(&data).unwrap();
    old(&format!("restore {usb} --key-file {key} --dir {data} --reserve 16")).ok();
    hosts.up_with(released, "h1", &[]);
    clients.check("h1", "trips/eeeee", 1, 100_011);

    hosts.end("h1");
    hosts.up("h1", &[]);
    let added = backup(&clients, "h1", &format!("add usb {usb} --key-file {key} --json")).ok().json();
    assert!(added[0]["keep"].is_null(), "{added:?}");
    clients.run("h1", &["config", "set", "level", "now"]).ok();
    wait_lasting("the level", || clients.status("h1").filter(|status| status["level"] == level::HIGHEST));
    save("trips/last");
    assert_eq!(backup(&clients, "h1", "check usb --json").ok().json()[0]["backups"], 4);
    old(&format!("get {usb} / {out} --key-file {key}")).fails(6, "newer gossamer");
    let script = FORMAT.split("```").find_map(|block| block.strip_prefix("python\n")).unwrap();
    for name in ["trips/a", "trips/last"] {
        assert_eq!(
            hosts.run("h1", &["python3", "-c", script, usb, &key, name]).ok().stdout.len(),
            100_000 + name.len()
        );
    }
}
