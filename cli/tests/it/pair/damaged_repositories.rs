//! Git repositories that have lost a part, or whose cluster has gone back in time.

use gossamer_testbed::{Need, lacks};
use serde_json::json;

use super::laptop::{Laptop, found, restore_cluster};
use super::repositories::{count_changes, read_log, start_hosts, work};

const INIT: &str = "git init -q -b main --template=";

fn list_objects(laptop: &Laptop<'_>) -> String {
    work(laptop, "code", "find .git -path '*/objects/*' -type f | sort")
}

/// Neither a fetched pack nor a repack excuses a loss, and a laptop gives back what the store has lost.
#[test]
fn lost_objects_return() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    work(&anna, "code", &format!("{INIT}; commit one; git gc -q; ls .git/objects/pack/* >~/old; commit two"));
    anna.sync();

    let upstream = "git clone -q . ~/upstream; (cd ~/upstream; commit far)";
    let fetch = "git -c fetch.unpackLimit=1 fetch -q ~/upstream main:refs/remotes/origin/main";
    // Only the three loose objects go that the repack has put into its pack.
    for (loss, packed) in [
        (format!("{upstream}; {fetch}; rm -rf .git/objects/??"), 0),
        ("git repack -dq; rm -f $(cat ~/old)".into(), 3),
    ] {
        work(&anna, "code", &loss);
        assert_eq!(anna.sync()["deleted_there"], packed, "{loss}");
        assert_eq!(read_log(&anna, "code"), "one two");
    }

    anna.sh("gossamer rm -r --yes family/docs/code/.git/objects/").ok();
    assert_eq!(anna.sync()["deleted_here"], 0);
    ben.sync();
    assert_eq!([read_log(&anna, "code"), read_log(&ben, "code")], ["one two"; 2]);
}

/// What `git gc` prunes goes everywhere, whether it has run on a laptop or in a mount. So does a deleted submodule.
#[test]
fn pruned_objects_go() {
    if lacks(&[Need::Fuse]) {
        return;
    }
    let Some(hosts) = start_hosts() else { return };
    let (admin, anna, mut ben) = found(&hosts);
    let in_mount = |script: &str| {
        anna.sh(&format!("mkdir -p mnt; gossamer mount family/docs/ mnt -- sh -ec 'cd mnt/code; {script}'"))
            .ok()
    };
    let add_unused = "date +%N | git hash-object -w --stdin";
    let library = format!("mkdir ~/library; (cd ~/library; {INIT}; commit inner)");
    let add_library = "git -c protocol.file.allow=always submodule -q add ~/library";
    work(&anna, "code", &format!("{library}; {INIT}; {add_library}; {add_unused}; commit one"));
    anna.sync();
    ben.token = admin.run("h1", &["key", "add", "reader", "--read", "family/"]).ok().text().trim().to_owned();
    ben.sync();

    // This looks like a loss. A key that cannot undo it still receives commits.
    in_mount("git prune");
    ben.sync();
    anna.sync();
    in_mount("git gc -q --prune=now");
    assert_eq!(anna.sync()["stored"], 0);
    assert_eq!(work(&anna, "code", "git count-objects"), "0 objects, 0 kilobytes\n");

    work(&anna, "code", &format!("git rm -qf library; rm -rf .git/modules; {add_unused}; commit two"));
    anna.sync();
    ben.sync();
    assert_eq!((read_log(&ben, "code"), ben.path("code/.git/modules").exists()), ("one two".into(), false));
    work(&anna, "code", "git prune; git gc -q");
    let packed = list_objects(&anna);
    assert_eq!([anna.sync()["fetched"].clone(), ben.sync()["stored"].clone()], [json!(0), json!(0)]);
    assert_eq!(list_objects(&anna), packed);
    // It has kept the one object that it could not give back.
    assert_eq!(list_objects(&ben).split_once('\n').unwrap().1, packed);
}

/// These commands write no pack list, so the indexes of the packs have to show that nothing is lost.
#[test]
fn packed_objects_go() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    let maintain = "git maintenance run --quiet --task=loose-objects --task=incremental-repack";
    work(
        &anna,
        "code",
        &format!("{INIT}; commit one; git repack -dnq; commit two; {maintain}; commit three"),
    );
    anna.sync();
    ben.sync();
    for script in [format!("{maintain}; {maintain}; {maintain}"), "git repack -adnq".into()] {
        let before = list_objects(&anna);
        work(&anna, "code", &script);
        let packed = list_objects(&anna);
        assert!(before.lines().any(|file| file.ends_with(".pack") && !packed.contains(file)), "{script}");
        assert_eq!([anna.sync()["fetched"].clone(), ben.sync()["stored"].clone()], [json!(0), json!(0)]);
        assert_eq!([list_objects(&anna), list_objects(&ben)], [packed.as_str(); 2], "{script}");
    }
    assert_eq!(read_log(&ben, "code"), "one three two");
}

/// A purge that leaves the packs as they were looks like a loss. With the commit that the reference asks for, it reaches all laptops.
#[test]
fn a_purge_needs_a_new_pack() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    let secret = work(
        &anna,
        "code",
        &format!("{INIT}; commit one; git gc -q; commit secret; git rev-parse HEAD:secret"),
    );
    let has_secret = |laptop: &Laptop<'_>| {
        work(laptop, "code", "git cat-file --batch-all-objects --batch-check").contains(secret.trim())
    };
    anna.sync();
    ben.sync();
    work(
        &anna,
        "code",
        "git reset -q --hard HEAD^; git reflog expire --expire=now --all; git gc -q --prune=now",
    );
    anna.sync();
    assert!(has_secret(&anna));

    work(&anna, "code", "git commit -q --allow-empty -m purge; git gc -q --prune=now");
    anna.sync();
    ben.sync();
    assert_eq!([has_secret(&anna), has_secret(&ben)], [false; 2]);
}

/// A commit on either side replaces a state that has only lost a part, without a conflict.
#[test]
fn a_commit_restores_a_lost_part() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    work(&anna, "code", &format!("{INIT}; commit one"));
    anna.sync();
    ben.sync();

    anna.sh("gossamer rm -r --yes family/docs/code/.git/logs/").ok();
    work(&anna, "code", "commit two");
    anna.sync();
    work(&ben, "code", "rm -r .git/logs");
    ben.sync();
    assert_eq!(work(&ben, "code", "git log --walk-reflogs --format=%s"), "two\none\n");
    assert_eq!(anna.tree(), ben.tree());
}

/// What an interrupted `rm -rf .git` leaves is listed, on either side. A new repository in its place is sent.
#[test]
fn half_a_repository_is_no_state() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    work(&anna, "code", &format!("{INIT}; commit one; git gc -q; commit two"));
    anna.sync();
    ben.sync();

    work(&anna, "code", "git branch a; mv .git/config ~");
    anna.pair("").fails(1, "has no code/.git/config on this computer");
    work(&anna, "code", "mv ~/config .git; git branch -qD a; rm -rf .git/logs .git/objects/??");
    anna.pair("--yes").fails(1, "has no code/.git/logs/ on this computer");
    assert_eq!(count_changes(&ben.sync()), 0);

    ben.sh("gossamer rm family/docs/code/.git/packed-refs").ok();
    ben.pair("").fails(1, "has no code/.git/packed-refs in the store");
    ben.sh("gossamer put docs/code/.git/packed-refs family/docs/code/.git/packed-refs").ok();

    work(&anna, "code", &format!("rm -rf .git; {INIT}; commit anew"));
    anna.sync();
    ben.sync();
    assert_eq!(read_log(&ben, "code"), "anew");
}

/// The laptops give back the commits that a restored cluster lacks, whichever of them comes first.
#[test]
fn after_a_restore_of_the_cluster() {
    let Some(hosts) = start_hosts() else { return };
    let (admin, anna, ben) = found(&hosts);
    let work_in_all = |script: &str| ["code", "ahead", "same"].map(|folder| work(&anna, folder, script));
    work_in_all(&format!("{INIT}; commit one"));
    anna.sync();
    ben.sync();
    restore_cluster(&hosts, &admin, || {
        work(&anna, "code", "commit two; git gc -q");
        work(&anna, "ahead", "commit two");
        work(&anna, "new", &format!("{INIT}; commit one"));
        anna.sync();
        ben.sync();
        work(&anna, "ahead", "commit three");
        anna.sync();
    });
    assert!(ben.pair("").ok().stderr.contains("restored"));
    anna.pair("").fails(4, "git fetch");
    ben.sync();
    for laptop in [&anna, &ben] {
        let logs = ["code", "ahead", "same", "new"].map(|folder| read_log(laptop, folder));
        assert_eq!(logs, ["one two", "one two", "one", "one"]);
        let in_copy =
            "git --git-dir .git\\ \\(* fsck --no-dangling; git --git-dir .git\\ \\(* log -1 --format=%s";
        assert_eq!(work(laptop, "ahead", in_copy), "three\n");
        assert_eq!(laptop.status()["conflicts"].as_array().unwrap().len(), 1);
    }
    let fetched = "gossamer -q get -r family/docs/code/ fetched/; cd fetched; git fsck --no-dangling; git log -1 --format=%s";
    assert_eq!(ben.sh(fetched).ok().text(), "two\n");
}
