//! What makes a pair fit for daily use.

use gossamer_testbed::{Need, lacks};
use serde_json::json;

use super::laptop::{Laptop, found, list_texts};
use crate::cluster::{wait, wait_lasting};
use crate::content;
use crate::hosts::{Disk, Hosts};

fn list_links(laptop: &Laptop<'_>) -> String {
    laptop.sh("cd docs; find * -type l -printf '%p>%l\\n' | sort | xargs").ok().text()
}

/// Links change, move and take the place of files and folders. None arrives where it would lead out, not even by a rename in the store.
#[test]
fn only_links_that_stay_inside_are_synced() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    ["plan", "a/file", "b/file"].into_iter().for_each(|name| anna.write(name, name));
    anna.sh("cd docs; printf plan >same; ln -s plan near; ln -s .. a/up; ln -s own/x a/hop").ok();
    anna.sh(
        "cd docs; ln -s ../.. a/out; ln -s a/out chain; ln -s a/up/.. back; ln -s a/up/.gossamer-pair state",
    )
    .ok();
    assert_eq!(anna.sync()["unsynced"].as_array().unwrap().len(), 4);
    assert!(anna.pair("--status").ok().text().contains("a/out: it is a symbolic link"));
    ben.sync();
    assert_eq!(list_links(&ben), "a/hop>own/x a/up>.. near>plan\n");

    ben.sh("cd docs; rm -r near same b; printf plan >near; ln -s plan same; ln -s a b").ok();
    ben.sync();
    anna.sh("cd docs; rm a/out chain back state").ok();
    anna.sync();
    assert_eq!(list_links(&anna), "a/hop>own/x a/up>.. b>a same>plan\n");
    assert_eq!(anna.tree(), ben.tree());
    assert_eq!(anna.sync()["stored"], 0);

    ben.sh("ln -s ../outside docs/own").ok();
    admin.run("h1", &["mv", "family/docs/a/up", "family/docs/up"]).ok();
    admin.run("h1", &["mv", "family/docs/a/hop", "family/docs/hop"]).ok();
    ben.pair("").fails(1, "it was moved to up in the store");
    assert_eq!(list_links(&ben), "a/hop>own/x a/up>.. b>a own>../outside same>plan\n");
}

/// A laptop obeys the shared rules before it has sent anything, and a watch follows their changes.
#[test]
fn the_ignore_file_syncs_first_and_never_deletes() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    let stored = |name: &str| admin.run("h1", &["stat", &format!("family/docs/{name}")]).code == 0;
    ["plan", "build/old", ".DS_Store", ".plan.swp"].into_iter().for_each(|name| anna.write(name, name));
    assert_eq!(anna.sync()["stored"], 2);
    anna.write(".gossamerignore", "\u{feff}# from Notepad\r\nbuild/\r\n*.log\r\n");
    anna.sh("rm -r docs/build").ok();
    anna.sync();
    ["build/own", "a.log"].into_iter().for_each(|name| ben.write(name, name));
    assert!(!ben.pair("family/docs/ --dry-run").ok().text().contains("put"));
    assert_eq!(ben.sync()["stored"], 0);
    assert!(stored("build/old") && ben.read("build/old").is_none());

    anna.write(".gossamerignore", "build/\r\n*.{a,b}\r\n");
    anna.sh("echo new >docs/new; rm docs/plan").ok();
    admin.put("h1", "family/docs/arrives", 1, 0);
    anna.pair("").fails(1, "line 2: \"*.{a,b}\": braces");
    assert!(!stored("new") && stored("plan") && anna.read("arrives").is_some());

    ben.watch();
    anna.write(".gossamerignore", "*.log\n");
    anna.sync();
    ben.await_content("build/old", Some("build/old"));
    ben.write("build/later", "later");
    wait("the files that are no longer ignored", || {
        (stored("build/own") && stored("build/later")).then_some(())
    });
    assert!(stored("new") && !stored("a.log") && anna.read("build/old").is_some());

    ben.write(".gossamerignore", "!a.log\n");
    ben.await_log("line 1: exceptions");
    ben.sh("rm docs/.gossamerignore").ok();
    wait_lasting("the last ignored file", || stored("a.log").then_some(()));
}

/// The rules of both sides apply after a conflict. An order outlasts a change of the rules.
#[test]
fn a_conflict_of_the_ignore_file_uploads_nothing_ignored() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    let stored = |name: &str| admin.run("h1", &["stat", &format!("family/docs/{name}")]).code == 0;
    ben.write(".gossamerignore", "build/\n");
    ben.write("plan", "plan");
    ben.sync();
    anna.write(".gossamerignore", "secrets/\n");
    [&anna, &ben].into_iter().for_each(|laptop| laptop.write("secrets/key", "key"));
    anna.pair("family/docs/").exit(4);
    ben.sync();
    assert!(!stored("secrets/key"));

    anna.sh("cd docs; rm -r plan secrets .gossamerignore*").ok();
    anna.pair("--yes").ok();
    ben.sh("rm -r docs/secrets").ok();
    ben.pair("--yes").ok();
    assert!(!stored("plan") && ben.read("plan").is_none());
}

/// Its device number does not show it.
#[test]
fn unmounting_a_bind_mount_deletes_nothing() {
    if lacks(&[Need::Mount]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, _ben) = found(&hosts);
    ["plan", "note", "photos/one"].into_iter().for_each(|name| anna.write(name, name));
    anna.sync();
    anna.sh("mv docs/photos photos; mkdir docs/photos").ok();
    let mounted = "unshare --mount sh -c 'mount --bind photos docs/photos && gossamer pair docs'";
    anna.sh(mounted).fails(1, "it is a mount point");
    assert_ne!(anna.pair("").code, 0);
    admin.run("h1", &["stat", "family/docs/photos/one"]).ok();
}

#[test]
fn a_paused_folder_waits_and_a_replaced_file_can_be_restored() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.write("plan", "first");
    anna.sync();
    ben.sync();
    anna.write("plan", "second");
    anna.sync();
    ben.pair("--pause").ok();
    ben.pair("").fails(2, "--resume");
    assert!(ben.trash().is_empty());
    ben.pair("--resume").ok();
    ben.sync();
    ben.pair("--restore plan").ok();
    assert_eq!(list_texts(&ben.tree()), ["first", "second"]);
}

/// The oldest files go first: for the bound, and for a download.
#[test]
fn the_trash_has_a_bound_and_restores_without_overwriting() {
    if lacks(&[Need::Mount]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    let _disk = Disk::plug_sized(&hosts, "h3", "small", ben.path(""), "20m");
    anna.write("old/note", "note");
    for save in 0..5 {
        anna.write("poster", save.to_string().repeat(800 << 10));
        anna.sync();
        ben.sync();
    }
    anna.sh("rm -r docs/old").ok();
    anna.sync();
    ben.sync();
    // A save that was under way may still write to them.
    assert!(ben.trash().len() > 3);
    std::thread::sleep(std::time::Duration::from_secs(10));
    ben.sync();
    let trash = ben.pair("--trash --json").ok().json();
    assert_eq!(Vec::from_iter(trash.iter().map(|file| &file["name"])), ["poster", "poster", "old/note"]);
    assert_eq!(ben.status()["trash"], json!({"files": 3, "bytes": (1600 << 10) + 4, "max_bytes": 2 << 20}));

    ben.pair("--restore old").ok();
    ben.pair("--restore old/note").fails(3, "does not have it");
    ben.pair("--restore ../x").exit(2);
    ben.pair(&format!("--restore ./docs/poster --id {}", trash[0]["id"])).ok();
    ben.sync();
    anna.sync();
    let starts = Vec::from_iter(list_texts(&anna.tree()).iter().map(|text| text[..4].to_owned()));
    assert_eq!(starts, ["2222", "4444", "note"]);

    anna.write("film", content::bytes(1, 1 << 20));
    anna.sync();
    let fill = |left_kib: u32| {
        ben.sh(&format!("cd docs/.gossamer-pair; cat /dev/zero >>filler || truncate -s -{left_kib}K filler"))
            .ok();
    };
    fill(100);
    ben.pair("").fails(1, "are needed");
    assert_eq!(ben.trash().len(), 1, "it would not have helped");
    fill(700);
    ben.sync();
    assert!(ben.trash().is_empty() && ben.tree() == anna.tree());
}

/// A pause outlasts its watch. Afterwards, a file that does not fit is told once, and is stored when it does.
#[test]
fn a_watch_pauses_and_tells_the_desktop_what_does_not_fit() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    anna.watch();
    anna.pair("--pause").ok();
    anna.write("poster", content::bytes(1, 40 << 10));
    ben.write("note", "note");
    ben.sync();
    anna.pair("").fails(2, "--resume");
    anna.pair("family/docs/ --service").ok();
    anna.await_end("pair");
    anna.spawn("pair", "gossamer pair docs --watch");
    wait("the second watch", || (anna.log().matches("is paused").count() == 2).then_some(()));
    assert!(anna.pair("--status").text().contains("paused"));
    assert_eq!((anna.read("note"), &ben.sync()["fetched"]), (None, &json!(0)));

    admin.run("h1", &["quota", "set", "family/", "--size", "20KiB"]).ok();
    anna.pair("--resume").ok();
    anna.await_content("note", Some("note"));
    wait_lasting("a notification", || anna.calls("notify-send").find("poster: "));
    anna.pair("").exit(1);
    admin.run("h1", &["quota", "set", "family/", "--size", "1MiB"]).ok();
    anna.pair("").ok();
    assert_eq!((anna.calls("notify-send").lines().count(), &ben.sync()["fetched"]), (1, &json!(1)));
}

/// Also on a laptop to which the repository has come by syncing.
#[test]
fn git_leaves_the_state_folder_alone() {
    if lacks(&[Need::Program("git")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    let git = "git -c user.name=anna -c user.email=anna@example.org -C docs";
    anna.write("code", "code");
    anna.sync();
    anna.sh(&format!("{git} init -q; {git} add -A; {git} commit -qm first")).ok();
    anna.sync();
    ben.sync();
    for laptop in [&anna, &ben] {
        let clean = format!("{git} stash -aq; {git} stash pop -q >&2; {git} clean -fdXq; {git} clean -fdxq");
        let listed = laptop.sh(&format!("echo >docs/junk; {clean}; {git} add -A; {git} ls-files"));
        assert_eq!(listed.ok().text(), "code\n");
        assert!(laptop.path(".gossamer-pair/base.redb").exists() && !laptop.path("junk").exists());
        laptop.pair("--status").ok();
    }
    anna.sh(&format!("{git} clean -ffdxq")).ok();
    anna.pair("").fails(2, "git clean");
}
