//! Git repositories, with the real `git`.

use std::collections::BTreeSet;

use gossamer_testbed::{Need, lacks};
use serde_json::{Value, json};

use super::laptop::{Laptop, found};
use crate::cluster::wait;
use crate::hosts::{Hosts, Release};

/// Lets git commit, and adds `commit NAME`, which commits a new file of that name with that subject.
pub(super) const PRELUDE: &str = "export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@example.org GIT_COMMITTER_NAME=a \
    GIT_COMMITTER_EMAIL=a@example.org; commit() { echo $1 >$1 && git add $1 && git commit -qm $1; }";

pub(super) fn start_hosts() -> Option<Hosts> {
    if lacks(&[Need::Program("git")]) { None } else { Hosts::on_loopback(3) }
}

/// Runs a script in a folder within the paired one, and returns what it prints.
#[track_caller]
pub(super) fn work(laptop: &Laptop<'_>, folder: &str, script: &str) -> String {
    laptop.sh(&format!("{PRELUDE}; mkdir -p docs/{folder}; cd docs/{folder}; {script}")).ok().text()
}

/// Checks the repository, and returns the subjects of its branch.
#[track_caller]
pub(super) fn read_log(laptop: &Laptop<'_>, folder: &str) -> String {
    work(laptop, folder, "git fsck --no-dangling >&2; git log --format=%s | sort | xargs").trim().to_owned()
}

pub(super) fn count_changes(summary: &Value) -> u64 {
    ["stored", "fetched", "deleted_here", "deleted_there"]
        .iter()
        .map(|key| summary[key].as_u64().unwrap())
        .sum()
}

/// A reader stores nothing and takes nothing back. Two writers both keep their commits, and the printed command merges them.
#[test]
fn readers_and_writers() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    work(&anna, "code", "git init -q -b main --template=; commit one");
    anna.sync();
    ben.sync();

    work(&anna, "code", "commit two; git gc -q");
    let upstream = "git clone -q . ~/upstream; (cd ~/upstream; commit far)";
    work(
        &ben,
        "code",
        &format!("{upstream}; git status -s; git fetch -q ~/upstream main:refs/remotes/origin/main"),
    );
    assert_eq!(count_changes(&ben.sync()), 0);
    anna.sync();
    ben.sync();
    assert_eq!(
        (read_log(&ben, "code"), work(&ben, "code", "git status -s")),
        ("one two".into(), String::new())
    );

    work(&anna, "code", "commit anna");
    work(&ben, "code", "commit ben; git branch idea; echo untracked >notes");
    anna.sync();
    let said = ben.pair("").exit(4).stderr;
    let merge = said.lines().find_map(|line| line.split_once("/docs/code: ")).unwrap().1;
    assert_eq!(read_log(&ben, "code"), "anna one two");
    // The copy reaches every laptop, and is merged on any of them.
    anna.sync();
    assert!(anna.pair("--status").exit(4).text().contains(merge));
    work(&anna, "code", &format!("git --git-dir .git\\ \\(* fsck --no-dangling; {merge} --no-edit"));
    assert_eq!(work(&anna, "code", "git status -s; cat anna ben"), "?? notes\nanna\nben\n");
    assert!(work(&anna, "code", "git for-each-ref").contains("/heads/idea"));
}

/// Other formats and a submodule, through the life of a project: it is cloned, changed, packed, renamed and deleted.
#[test]
fn from_clone_to_deletion() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    // Git has had reftables since 2.45.
    let init = "git init -q -b main --object-format=sha256";
    let make = |name| {
        format!("mkdir ~/{name}; (cd ~/{name}; {init} --ref-format=reftable || {init}; commit {name})")
    };
    let add = "git -c protocol.file.allow=always submodule -q add ~/library; git commit -qm add";
    work(&anna, "", &format!("{}; {}; mv ~/app .; cd app; {add}", make("library"), make("app")));
    anna.write("other", "other");
    let pass_on = |from: &Laptop<'_>, to: &Laptop<'_>| {
        let summaries = [from.sync(), to.sync()];
        assert_eq!(summaries.each_ref().map(|summary| &summary["conflicts"]), [&json!([]); 2]);
        summaries
    };
    pass_on(&anna, &ben);
    assert_eq!(anna.tree(), ben.tree());

    work(&anna, "app", "git status -s");
    work(
        &ben,
        "app",
        "git branch a; (cd library; commit inner; git gc -q); git commit -qam outer; git gc -q",
    );
    pass_on(&ben, &anna);
    assert_eq!([read_log(&anna, "app"), read_log(&anna, "app/library")], ["add app outer", "inner library"]);
    assert_eq!(anna.tree(), ben.tree());

    work(&anna, "", "mv app renamed");
    pass_on(&anna, &ben);
    assert_eq!((read_log(&ben, "renamed"), ben.path("app").exists()), ("add app outer".into(), false));

    work(&ben, "", "rm -rf renamed/.git");
    ben.pair("").fails(2, "--refetch");
    ben.pair("--refetch").ok();
    assert_eq!(read_log(&ben, "renamed"), "add app outer");
    work(&ben, "", "rm -rf renamed/.git");
    ben.pair("--yes").ok();
    anna.pair("").fails(2, "--yes");
    assert_eq!(read_log(&anna, "renamed"), "add app outer");
    anna.pair("--yes").ok();
    assert!(!anna.path("renamed/.git").exists());
    assert_eq!(anna.tree(), ben.tree());
}

/// A move to a name that is refused deletes nothing, even if git has rewritten `HEAD` since. A commit beside a move is reported.
#[test]
fn refused_and_concurrent_moves() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    work(&anna, "code", "git init -q -b main --template=; commit one");
    anna.sync();
    ben.sync();

    let refused = r#""$(printf 'line\nbreak')""#;
    work(&anna, "", &format!("mv code {refused}; git -C {refused} switch -qc topic"));
    anna.pair("--yes").fails(1, "code/.git/ is not synced: it was moved to line");
    assert_eq!((count_changes(&ben.sync()), read_log(&ben, "code")), (0, "one".into()));

    work(&anna, "", &format!("mv {refused} new"));
    work(&ben, "code", "commit two");
    anna.sync();
    let said = ben.pair("--yes").stderr;
    let merge = said.lines().find_map(|line| line.split_once("run in its new folder: ")).expect(&said).1;
    assert!(ben.pair("--status").exit(4).text().contains(merge));
    work(&ben, "new", merge);
    assert_eq!(read_log(&ben, "new"), "one two");
    work(&ben, "", "rm -rf code");
    assert_eq!(ben.pair("--yes --json").ok().json().pop().unwrap()["conflicts"], json!([]));
}

/// Lost objects return, also beside a commit. So does a packed repository from the trash.
#[test]
fn lost_objects_and_the_trash() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    work(&anna, "code", "git init -q -b main --template=; commit one; git gc -q; commit two");
    anna.sync();
    work(&anna, "code", "rm -rf .git/objects/??");
    assert_eq!((&anna.sync()["deleted_there"], read_log(&anna, "code")), (&json!(0), "one two".into()));
    work(&anna, "code", "commit three; rm -f .git/objects/pack/*.pack");
    anna.sync();
    ben.sync();
    assert_eq!([read_log(&anna, "code"), read_log(&ben, "code")], ["one three two"; 2]);

    work(&anna, "code", "git gc -q");
    anna.sync();
    ben.sync();
    assert_eq!(work(&ben, "code", "git count-objects"), "0 objects, 0 kilobytes\n");
    work(&anna, "", "rm -rf code");
    anna.pair("--yes").ok();
    ben.pair("--yes").ok();
    ben.pair("--restore code").ok();
    assert_eq!(read_log(&ben, "code"), "one three two");
}

/// The objects of a private repository are private before its first transaction. A hook that a mount has linked holds up nothing.
#[test]
fn private_folder_and_linked_hook() {
    if lacks(&[Need::Fuse]) {
        return;
    }
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    let in_mount = |script: &str| {
        let mount = "mkdir -p mnt; gossamer mount family/docs/ mnt --";
        ben.sh(&format!("{mount} sh -ec 'cd mnt/code/.git; {script}'")).ok().text()
    };
    anna.write("other", "other");
    anna.sync();
    ben.sync();
    work(&anna, "code", "git init -q -b main --template=; commit one; chmod 700 .git; touch .git/index.lock");
    anna.pair("").fails(1, "is locked");
    assert_eq!(in_mount("stat -c %a .; ls"), "700\nobjects\n");
    work(&anna, "code", "rm .git/index.lock");
    anna.sync();

    in_mount("mkdir hooks; ln -s ../../one hooks/post-merge");
    assert!(ben.pair("").ok().stderr.contains("hooks/post-merge is not synced: it is a symbolic link"));
    work(&anna, "code", "commit two");
    anna.pair("").ok();
    ben.pair("").ok();
    assert_eq!(read_log(&ben, "code"), "one two");
}

/// Watches follow commits, also those of a mount. A stale lock on either side is reported.
#[test]
fn beside_a_mount_and_locks() {
    if lacks(&[Need::Fuse]) {
        return;
    }
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    work(&anna, "code", "git init -q -b main --template=; commit one; git branch a");
    anna.sync();
    ben.sync();
    anna.watch();
    ben.watch();
    let await_log = |laptop: &Laptop<'_>, wanted: &str| {
        let read = "[ -e .git/HEAD.lock ] || git log --format=%s | sort | xargs";
        wait(wanted, || (work(laptop, "code", read).trim() == wanted).then_some(()));
        assert_eq!(read_log(laptop, "code"), wanted);
    };
    let await_wait = |words: &str| {
        wait(words, || anna.status()["unsynced"][0]["why"].as_str().and_then(|why| why.find(words)));
    };
    let in_mount = |script: &str| {
        ben.sh(&format!(
            "mkdir -p mnt; gossamer mount family/docs/ mnt -- sh -ec '{PRELUDE}; cd mnt/code; {script}'"
        ))
        .ok()
    };
    in_mount("git fsck; commit mounted; git branch -m a a/b");
    let branches = || work(&anna, "code", "git branch --format='%(refname:short)'");
    wait("the renamed branch", || (branches() == "a/b\nmain\n").then_some(()));
    await_log(&anna, "mounted one");

    in_mount("touch .git/HEAD.lock");
    work(&anna, "code", "commit two; touch .git/index.lock");
    await_wait("delete code/.git/HEAD.lock with `gossamer rm`");
    ben.sh("gossamer rm family/docs/code/.git/HEAD.lock").ok();
    await_wait("if no git is running, delete code/.git/index.lock");
    assert_eq!(read_log(&ben, "code"), "mounted one");
    work(&anna, "code", "rm .git/index.lock");
    await_log(&ben, "mounted one two");
    assert_eq!(anna.status()["conflicts"], json!([]));
}

/// A key that may only read receives commits. Its own stay, first in the repository and then in a copy. An old backup is not sent.
#[test]
fn read_only_key_and_old_backup() {
    let Some(hosts) = start_hosts() else { return };
    let (admin, anna, mut ben) = found(&hosts);
    work(&anna, "code", "git init -q -b main --template=; commit one; tar cf ~/backup .git");
    anna.sync();
    ben.token = admin.run("h1", &["key", "add", "reader", "--read", "family/"]).ok().text().trim().to_owned();
    ben.sync();
    work(&ben, "code", "git commit -q --allow-empty -m own");
    ben.pair("").fails(1, "code/.git/");
    work(&anna, "code", "commit two");
    anna.sync();
    ben.pair("").fails(4, "git fetch");
    assert_eq!(read_log(&ben, "code"), "one two");
    assert_eq!(work(&ben, "code", "git --git-dir .git\\ \\(* log -1 --format=%s"), "own\n");

    work(&anna, "code", "tar xf ~/backup");
    anna.pair("").fails(4, "git fetch");
    assert_eq!(read_log(&anna, "code"), "one two");
}

/// The base of the last release has rows for a repository, with a lock among them. Below level 5, the repository is listed.
#[test]
fn after_the_last_release() {
    let Some(hosts) = start_hosts() else { return };
    let Some(release) = Release::last_program(&hosts.path("h1")) else { return };
    hosts.up_with(&release, "h1", &["--cluster", "lab"]);
    let [anna, ben] = ["h2", "h3"].map(|host| Laptop::new(&hosts, host, hosts.token("h1")));
    work(&anna, "code", "git init -q -b main --template=; commit one; touch .git/index.lock");
    for laptop in [&anna, &ben] {
        laptop.sh(&format!("{release} pair docs family/docs/")).ok();
    }
    work(&anna, "code", "rm .git/index.lock; commit two");
    anna.pair("").fails(1, "level 5");
    let stored = anna.sh("gossamer ls -r family/docs/code/.git/objects/").ok().text();
    let commit = work(&anna, "code", "git rev-parse HEAD HEAD~");
    assert_eq!(Vec::from_iter(commit.lines().map(|id| stored.contains(&id[2..]))), [false, true]);
    assert_eq!(
        (ben.pair("").ok().stderr.contains("conflict"), read_log(&ben, "code")),
        (false, "one".into())
    );
    work(&ben, "code", "git status -s");

    hosts.end("h1");
    hosts.up("h1", &[]);
    wait("level 5", || (anna.sh("gossamer config set level now").code == 0).then_some(()));
    wait("the commit", || {
        anna.pair("--json").json().pop().filter(|summary| summary["unsynced"] == json!([]))
    });
    assert_eq!((&ben.sync()["conflicts"], read_log(&ben, "code")), (&json!([]), "one two".into()));
    let names = |laptop: &Laptop<'_>| laptop.tree().into_keys().collect::<BTreeSet<_>>();
    assert_eq!(names(&anna), names(&ben));
}
