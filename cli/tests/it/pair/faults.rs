//! Kills, and all that looks like a deletion but is none.

use std::fs;

use gossamer_testbed::{Need, lacks};
use serde_json::json;

use super::laptop::{Laptop, found, list_texts, restore_cluster};
use crate::cluster::wait;
use crate::content;
use crate::hosts::{Disk, Hosts};

const FILES: usize = 30;

fn fill(laptop: &Laptop<'_>) {
    (0..FILES).for_each(|number| laptop.write(&format!("many/{number}"), number.to_string()));
}

/// A run is killed after its first action, on the way up and on the way down, for new files and for replaced ones.
#[test]
fn killed_in_mid_run() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.sync();
    ben.sync();
    for round in 0..2 {
        // The names make more output than a pipe holds, so no run can end before its kill.
        let name = |number| format!("{}/{number:0>200}", number % 7);
        (0..700).for_each(|number| anna.write(&name(number), format!("{round} {number}")));
        anna.write("large", content::bytes(round, 5 << 20));
        let wanted = anna.tree();
        for laptop in [&anna, &ben] {
            let script = "mkfifo out; gossamer pair docs -v 2>out & exec 3<out; grep -qE '^(put|get) .*[0-9]$' <&3; kill -9 $!; rm out; wait $! || echo $?";
            assert_eq!(laptop.sh(script).ok().text(), "137\n");
            assert_eq!(laptop.sync()["conflicts"], json!([]));
            assert!(laptop.tree() == wanted, "round {round}");
        }
    }
}

/// Mass deletions wait for consent, whether they come from a laptop or from a rollback. Edits go on meanwhile.
#[test]
fn emptied_and_rolled_back() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    anna.write("first", "first");
    anna.sync();
    admin.run("h1", &["snapshot", "add", "early", "family/"]).ok();
    fill(&anna);
    anna.sync();
    ben.sync();
    let full = anna.tree();

    anna.sh("rm -r docs/*").ok();
    anna.pair("").fails(2, "--refetch");
    assert_eq!(ben.sync()["files"], FILES + 1);
    anna.pair("--refetch").ok();
    assert_eq!(anna.tree(), full);

    ben.watch();
    admin.run("h1", &["rollback", "family/", "--to", "early", "--yes"]).ok();
    anna.write("first", "edited");
    anna.pair("").fails(2, "--yes");
    assert_eq!(anna.status()["held_here"].as_array().unwrap().len(), FILES);
    assert_eq!(anna.pair("--yes --dry-run --json").ok().json().pop().unwrap()["deleted_here"], FILES);
    ben.await_content("first", Some("edited"));
    wait("a notification", || ben.calls("notify-send").find("wait for you"));
    assert_eq!(ben.tree(), anna.tree());
    // The watch of one laptop takes the consent, and the other has none.
    for laptop in [&ben, &anna] {
        laptop.pair("--yes").ok();
        assert_eq!(list_texts(&laptop.tree()), ["edited"]);
        assert!(laptop.trash().len() >= FILES);
    }
}

/// A watch waits for its disk and for its cluster, and then catches up.
#[test]
fn unmounted_and_offline() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    // Each process has mounts of its own.
    anna.sh("mkdir docs stick; printf kept >stick/kept").ok();
    let watch =
        anna.spawn("pair", "sh -c 'mount --bind stick docs; exec gossamer pair docs family/docs/ --watch'");
    let beside_watch =
        |command: &str| anna.sh(&format!("nsenter --target {} --mount {command}", watch.pid)).ok();
    anna.await_log("1 file in sync");
    beside_watch("umount --lazy ~/docs");
    anna.await_log("is its disk not mounted");
    anna.pair("").fails(2, "not mounted");
    ben.write("new", "new");
    assert_eq!(ben.sync()["files"], 2);
    assert_eq!(fs::read_dir(anna.path("")).unwrap().count(), 0);
    beside_watch("mount --bind ~/stick ~/docs");
    anna.await_content("../stick/new", Some("new"));

    hosts.end("h1");
    anna.write("../stick/kept", "offline");
    ben.pair("--timeout 1s").exit(5);
    assert!(ben.pair("--status").exit(5).text().contains("the last attempt failed"));
    hosts.up("h1", &[]);
    ben.watch();
    ben.await_content("kept", Some("offline"));
}

/// Without a base that it can trust, a pair deletes nothing in the store, and keeps both sides.
#[test]
fn lost_state() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    let losses = [
        "rm -r docs/.gossamer-pair",
        "head -c 100000 /dev/zero | tr '\\0' x >docs/.gossamer-pair/base.redb",
        "cp -a docs copy; rm -r docs; mv copy docs",
    ];
    for (round, loss) in losses.into_iter().enumerate() {
        let names = ["gone here", "gone there", "edited"].map(|name| format!("{round}/{name}"));
        names.iter().for_each(|name| anna.write(name, name));
        anna.sync();
        ben.sync();
        fs::remove_file(ben.path(&names[1])).unwrap();
        ben.sync();
        anna.sh(loss).ok();
        fs::remove_file(anna.path(&names[0])).unwrap();
        anna.write(&names[2], format!("edit {round}"));
        anna.pair("family/docs/").fails(4, "conflict");
        ben.sync();
        assert_eq!(anna.tree(), ben.tree());
        let texts = list_texts(&ben.tree());
        let kept = [&names[0], &names[2], &format!("edit {round}")];
        assert!(kept.into_iter().all(|text| texts.contains(text)), "{loss}: {texts:?}");
        // A copied base still shows that this file is unedited.
        assert_eq!(texts.contains(&names[1]), !loss.starts_with("cp"), "{loss}");
    }
}

/// The laptop gives back what a restored cluster lacks. Another cluster gets nothing.
#[test]
fn restored_cluster() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, mut anna, ben) = found(&hosts);
    anna.write("edited", "backed up");
    anna.sync();
    restore_cluster(&hosts, &admin, || {
        anna.write("edited", "later edit");
        anna.write("added", "later file");
        anna.sync();
        ben.sync();
    });
    // Only the epoch tells of the restore once the log is as long as before.
    anna.sh("for n in $(seq 12); do echo $n | gossamer -q put - other/$n; done").ok();
    anna.pair("").fails(4, "restored");
    assert_eq!(list_texts(&anna.tree()), ["backed up", "later edit", "later file"]);
    assert_eq!(admin.run("h1", &["cat", "family/docs/added"]).ok().text(), "later file");
    assert_eq!(admin.run("h1", &["cat", "family/docs/edited"]).ok().text(), "later edit");
    ben.pair("").ok();
    assert_eq!(ben.tree(), anna.tree());
    anna.sh("gossamer pair new family/docs/added").fails(2, "is a file");
    anna.sh("mkdir docs/below; gossamer pair docs/below --status").fails(2, "is in the paired folder");

    let other = hosts.found("h3", "other");
    anna.token.clone_from(&other.token);
    anna.sh(&format!("GOSSAMER_QUEUE={} gossamer pair docs", hosts.queue_address("h3")))
        .fails(6, "is paired with");
    assert_eq!(other.run("h3", &["ls", "-r"]).ok().text(), "");
}

/// The new name arrives, and the former one is listed until it can go.
#[test]
fn renamed_out_of_a_read_only_folder() {
    if lacks(&[Need::Program("setpriv")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    ["fixed/old", "fixed/other"].into_iter().for_each(|name| anna.write(name, name));
    anna.sync();
    ben.sync();
    anna.sh("mv docs/fixed/old docs/new").ok();
    anna.sync();
    // Root could write there all the same.
    let bare = "$([ $(id -u) != 0 ] || echo setpriv --bounding-set -dac_override --inh-caps -all)";
    let ran = ben.sh(&format!("chmod 555 docs/fixed; {bare} gossamer pair docs"));
    ben.sh("chmod 755 docs/fixed").ok();
    ran.fails(1, "fixed/old is not synced");
    assert_eq!(ben.read("new").as_deref(), Some("fixed/old"));
    ben.sync();
    assert_eq!(ben.tree(), anna.tree());
}

/// The status of the last round does not outlive a failure, although there is no room for another beside it.
#[test]
fn a_full_disk_shows_in_the_status() {
    if lacks(&[Need::Mount]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    let _disk = Disk::plug_sized(&hosts, "h2", "small", anna.path(""), "16m");
    anna.write("first", "first");
    anna.watch();
    anna.sh("! cat /dev/zero >docs/.gossamer-pair/filler").ok();
    ben.write("new", "new");
    ben.sync();
    wait("the failure", || (anna.status()["unsynced"][0]["name"] == "new").then_some(()));
    assert_eq!(anna.pair("--status").code, 1);
    anna.sh("rm docs/.gossamer-pair/filler").ok();
    anna.await_same(&ben);
    assert_eq!(anna.log().matches("new is not synced").count(), 1, "{}", anna.log());
}

/// A rename needs no room.
#[test]
fn renamed_in_a_full_bucket() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    anna.write("old", content::bytes(1, 3 << 20));
    anna.sync();
    ben.sync();
    admin.run("h1", &["quota", "set", "family/", "--size", "4MiB"]).ok();
    anna.sh("mv docs/old docs/new").ok();
    for laptop in [&anna, &ben] {
        let summary = laptop.sync();
        assert_eq!(["moved", "stored", "fetched"].map(|field| &summary[field]), [1, 0, 0], "{summary}");
    }
    assert!(ben.tree() == anna.tree());
}

/// Files that a key may no longer read stay, and so do edits that it may not write.
#[test]
fn revoked_rights() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, mut anna, ben) = found(&hosts);
    ["open/a", "open/b", "open/c", "tax/d"].into_iter().for_each(|name| ben.write(name, name));
    ben.sync();
    anna.token =
        admin.add_key("h1", &["anna", "--read", "family/docs/open/", "--read", "family/docs/tax/"]).token;
    anna.sh("gossamer pair new family/typo/").fails(6, "may not read");
    anna.sync();
    admin.run("h1", &["key", "grant", "anna", "--revoke", "family/docs/tax/"]).ok();
    anna.write("open/a", "edited");
    anna.pair("--yes").fails(1, "open/a is not synced");
    assert!(anna.status()["unsynced"].to_string().contains("tax/"));
    assert_eq!(list_texts(&anna.tree()), ["edited", "open/b", "open/c", "tax/d"]);
    admin.run("h1", &["key", "grant", "anna", "--read", "family/", "--write", "family/"]).ok();
    wait("the right to hold", || (anna.pair("").code == 0).then_some(()));
    ben.sync();
    assert_eq!((ben.tree(), ben.read("open/a").unwrap()), (anna.tree(), "edited".to_owned()));
    admin.run("h1", &["key", "end", "anna"]).ok();
    anna.pair("").exit(6);
    assert_eq!(ben.tree(), anna.tree());
}
