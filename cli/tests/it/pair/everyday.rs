//! What people do every day.

use std::fs;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;

use gossamer_testbed::{Need, lacks};
use serde_json::{Value, json};

use super::laptop::{found, list_texts};
use crate::cluster::wait;
use crate::content;
use crate::hosts::Hosts;

fn pick(summary: &Value, fields: &[&str]) -> Value {
    fields.iter().map(|field| summary[field].clone()).collect()
}

/// Edits, deletions and renames travel both ways. Of two edits both stay, whichever is newer.
#[test]
fn two_laptops() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    ["plan.txt", "old", "secret", "run"].into_iter().for_each(|name| anna.write(name, name));
    anna.write("films/large", content::bytes(1, 3 << 20));
    anna.sh("mkdir docs/empty; chmod +x docs/run; touch -d 2001-02-03 docs/old").ok();
    let would = anna.pair("family/docs/ --dry-run").ok().text();
    assert!(would.contains("put family/docs/plan.txt\n") && !anna.path(".gossamer-pair").exists(), "{would}");
    assert!(ben.pair("family/docs/ --dry-run").ok().text().is_empty() && !ben.path("").exists());
    assert_eq!(pick(&anna.sync(), &["stored", "files"]), json!([5, 5]));
    assert_eq!(ben.sync()["fetched"], 5);
    assert_eq!(anna.tree(), ben.tree());
    let modified = |path| fs::metadata(path).unwrap().modified().unwrap();
    assert_eq!(modified(anna.path("old")), modified(ben.path("old")));
    ben.sh("test -x docs/run; chmod 600 docs/secret").ok();

    anna.sh("mv docs/films docs/videos; rm docs/old; rmdir docs/empty; printf new >docs/secret").ok();
    assert_eq!(anna.sync()["stored_bytes"], 3, "a rename sends no content");
    assert_eq!(ben.sync()["fetched_bytes"], 3, "nor is any fetched");
    assert_eq!(anna.tree(), ben.tree());
    assert!(ben.trash().contains(&"old".to_owned()) && ben.trash().contains(&"secret".to_owned()));
    assert_eq!(fs::metadata(ben.path("secret")).unwrap().permissions().mode() & 0o777, 0o600);

    anna.sh("printf 'from anna' >docs/plan.txt; printf edited >docs/run").ok();
    ben.sh("printf 'from ben' >docs/plan.txt; touch -d 1999-01-01 docs/plan.txt; rm docs/run").ok();
    anna.sync();
    ben.pair("--quiet").fails(4, "conflict");
    anna.sync();
    assert_eq!(anna.tree(), ben.tree());
    let copy = anna.status()["conflicts"][0].as_str().unwrap().to_owned();
    assert!(copy.starts_with("plan (conflict, h3, "), "{copy}");
    assert_eq!(
        [&copy, "plan.txt", "run"].map(|name| anna.read(name).unwrap()),
        ["from ben", "from anna", "edited"]
    );
    assert!(anna.pair("--status").exit(4).text().contains(&copy));
    fs::remove_file(anna.path(&copy)).unwrap();
    anna.pair("--status").ok();
    assert_eq!(
        pick(&ben.sync(), &["stored", "fetched", "deleted_here", "deleted_there"]),
        json!([0, 0, 0, 0])
    );

    anna.sh("gossamer put -r docs copy/; gossamer sync ./docs other/docs/").ok();
    let names = admin.run("h1", &["ls", "-r"]).ok().text();
    assert!(names.contains("other/docs/plan.txt") && !names.contains(".gossamer-pair"), "{names}");
    assert!(ben.pair("--end").ok().stderr.contains("trash"));
    ben.pair("").fails(2, "not paired");
    assert!(ben.read("plan.txt").is_some() && !ben.trash().is_empty());
}

/// A change of the executable bit and an edit on the other laptop both stay, whichever is synced first.
#[test]
fn chmod_beside_an_edit() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.sh("mkdir docs; cd docs; for name in a b c d; do echo $name >$name; done; chmod +x c").ok();
    anna.sync();
    ben.sync();
    anna.sh("cd docs; chmod +x a; printf edited >b; printf edited >c; touch -d 2001-02-03 d").ok();
    ben.sh("cd docs; printf edited >a; chmod +x b d; chmod -x c").ok();
    for laptop in [&anna, &ben, &anna] {
        assert_eq!(laptop.sync()["conflicts"], json!([]));
    }
    for laptop in [&anna, &ben] {
        let found = laptop.sh("cd docs; cat a b c d; for name in *; do test ! -x $name || echo $name; done");
        assert_eq!(found.ok().text(), "editededitededitedd\na\nb\nd\n");
    }
}

/// A deleted folder stays only where it holds excluded files. It goes with them, and makes a file of its name a conflict copy.
#[test]
fn deleted_folder_with_excluded_files() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    ["kept", "a/sub/file", "b/sub/file"].into_iter().for_each(|name| anna.write(name, name));
    anna.sync();
    ["a/sub/own.tmp", "b/sub/own.tmp"].into_iter().for_each(|name| ben.write(name, name));
    ben.pair("family/docs/ --exclude '*.tmp'").ok();
    anna.sh("rm -r docs/a docs/b").ok();
    for laptop in [&anna, &ben, &ben, &anna] {
        laptop.sync();
    }
    assert_eq!(Vec::from_iter(anna.tree().into_keys()), ["kept"]);
    assert_eq!(list_texts(&ben.tree()), ["a/sub/own.tmp", "b/sub/own.tmp", "kept"]);
    anna.write("b", "a file");
    anna.sync();
    fs::remove_file(ben.path("a/sub/own.tmp")).unwrap();
    ben.pair("").fails(4, "conflict");
    assert_eq!(list_texts(&ben.tree()), ["a file", "b/sub/own.tmp", "kept"]);
    assert!(!ben.path("a").exists());
}

/// What is excluded or cannot be synced stays as it is on both sides, and the rest goes on.
#[test]
fn left_out() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    ["a", "cache/b", "c.tmp", "line\nbreak"].into_iter().for_each(|name| anna.write(name, name));
    anna.write("node/format", "gossamer node 1\n");
    anna.sh("mkdir outside; ln -s ../outside docs/link; mkfifo docs/pipe").ok();
    for name in ["link/x", ".GOSSAMER-PAIR/pairing.json", "node/log"] {
        admin.put("h1", &format!("family/docs/{name}"), 1, 10);
    }
    anna.pair("family/docs/ --exclude '*.tmp' --exclude ./docs/cache/").fails(1, "link is not synced");
    let status = anna.status();
    let unsynced = status["unsynced"]
        .as_array()
        .unwrap()
        .iter()
        .map(|left| left["name"].as_str().unwrap().trim_end_matches('/'));
    assert_eq!(
        Vec::from_iter(unsynced),
        [".GOSSAMER-PAIR/pairing.json", "line\nbreak", "link", "node", "pipe"],
        "{status}"
    );
    let has_remedy = |left: &Value| {
        ["; rename", "--exclude it"].iter().any(|remedy| left["why"].as_str().unwrap().contains(remedy))
    };
    assert!(status["unsynced"].as_array().unwrap().iter().all(has_remedy), "{status}");
    assert_eq!(status["exclude"], json!(["*.tmp", "/cache/"]));
    anna.sh("rmdir outside; test ! -e docs/.GOSSAMER-PAIR; test ! -e docs/node/log; rm -r docs/line* docs/link docs/pipe docs/node").ok();
    admin.run("h1", &["rm", "family/docs/.GOSSAMER-PAIR/pairing.json"]).ok();
    anna.pair("--exclude a --drop-exclude '*.tmp'").ok();
    fs::remove_file(anna.path("a")).unwrap();
    anna.sync();
    ben.sync();
    assert_eq!(["a", "c.tmp", "cache/b"].map(|name| ben.read(name).is_some()), [true, true, false]);

    for (words, code, why) in [
        ("docs other/docs/", 6, "is paired with family/docs/"),
        ("docs/cache other/docs/", 6, "is a paired folder"),
        (". other/docs/", 6, "it holds"),
        ("../../h1/data/new other/docs/", 6, "data folder"),
        ("missing/new other/docs/", 2, "does not exist"),
        ("new ./docs", 2, "is local"),
        ("new Bad/", 2, "bucket"),
        ("new other/docs/ --exclude 'a['", 2, "--exclude"),
    ] {
        anna.sh(&format!("gossamer pair {words}")).fails(code, why);
    }
    assert!(!anna.home().join("new").exists());
    admin.run("h1", &["bucket", "family/", "--keep", "off", "--yes"]).ok();
    assert!(ben.pair("").ok().stderr.contains("undo is off"));
}

/// Both laptops watch while an editor, git, and a program with an open file work in the folder.
#[test]
fn real_programs() {
    if lacks(&[Need::Program("git")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.watch();
    ben.watch();
    anna.write("notes", "0");
    for round in 0..4 {
        let laptop = [&ben, &anna][round % 2];
        laptop.await_content("notes", Some(&round.to_string()));
        // As `sed -i` saves, and as vim does.
        let saves = ["sed -i s/.*/NEXT/ notes", "mv notes notes~; printf NEXT >notes; rm notes~"];
        laptop.sh(&format!("cd docs; {}", saves[round / 2].replace("NEXT", &(round + 1).to_string()))).ok();
    }
    ben.await_content("notes", Some("4"));

    let git = "git -c user.name=anna -c user.email=anna@example.org -c gc.auto=0 -c maintenance.auto=false";
    let work = format!(
        "for n in 1 2 3; do echo $n >file; {git} add .; {git} commit -qm $n; done; {git} gc -q; {git} checkout -q HEAD~"
    );
    anna.sh(&format!("git init -q docs/repo; cd docs/repo; {work}")).ok();
    anna.pair("").ok();
    anna.await_same(&ben);
    assert_eq!(
        ben.sh("cd docs/repo; git fsck --no-progress; git rev-list --all --count; cat file").ok().text(),
        "3\n2\n"
    );
    assert_eq!(anna.status()["conflicts"], json!([]));

    let mut open = fs::File::options().append(true).open(ben.path("notes")).unwrap();
    anna.write("notes", "5");
    ben.await_content("notes", Some("5"));
    open.write_all(b" and more").unwrap();
    drop(open);
    ben.pair("").exit(4);
    wait("the late write", || list_texts(&anna.tree()).contains(&"4 and more".to_owned()).then_some(()));
    wait("a notification", || anna.calls("notify-send").find("notes (conflict, h3"));
    ben.pair("--end").ok();
    ben.await_end("pair");
}

/// Half a file reaches no laptop, neither by the feed nor by a listing. A link of a mount arrives as one.
#[test]
fn beside_a_mount() {
    if lacks(&[Need::Fuse]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, anna, ben) = found(&hosts);
    anna.write("film", "former");
    anna.watch();
    ben.sync();
    ben.sh("mkdir mnt; mkfifo go").ok();
    let refuse = "gossamer pair mnt/new other/ 2>refusal; ln -s film mnt/link";
    let save = "exec 3>mnt/film; printf half >&3; /bin/true; read line <go; printf ', whole' >&3";
    ben.spawn("mount", &format!("gossamer mount family/docs/ mnt -- sh -c \"{refuse}; {save}\""));
    wait("the unfinished save", || {
        (admin.run("h1", &["cat", "family/docs/film"]).text() == "half").then_some(())
    });
    admin.put("h1", "family/docs/later", 1, 0);
    anna.await_content("later", Some(""));
    ben.sync();
    assert_eq!(fs::read_link(ben.path("link")).unwrap().to_str(), Some("film"));
    assert_eq!([anna.read("film").unwrap(), ben.read("film").unwrap()], ["former"; 2]);
    assert!(fs::read_to_string(ben.home().join("refusal")).unwrap().contains("in a mount of Gossamer"));
    ben.sh("echo >go").ok();
    anna.await_content("film", Some("half, whole"));
    assert_eq!(anna.trash(), ["former"]);
    anna.sh("ln -s ./film docs/back").ok();
    anna.pair("").ok();
    assert_eq!(
        anna.sh("mkdir mnt; gossamer mount family/docs/ mnt -- readlink mnt/back").ok().text(),
        "./film\n"
    );
}
