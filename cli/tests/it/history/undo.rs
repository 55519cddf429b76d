//! `undo`, and the lines that other commands print for it.

use std::fs;
use std::io::{BufRead, BufReader};
use std::time::Instant;

use gossamer_client::PutOptions;
use rustix::process::{Pid, Signal, kill_process};

use crate::cluster::wait;
use crate::program::finish;
use crate::usage::User;

#[test]
fn one_file() {
    let user = User::with_history();
    let content = || user.types("cat undo-one/a").ok().text();
    user.stores("undo-one/a", "first");
    user.types("undo undo-one/a").fails(3, "nothing is retained");
    user.stores("undo-one/a", "second");
    user.types("undo --dry-run undo-one/a").ok();
    let undone = user.types("undo undo-one/a").ok();
    assert_eq!(content(), "first");
    user.undoes(&undone.stderr).ok();
    assert_eq!(content(), "second");

    user.types("rm undo-one/a").ok();
    assert!(user.types("ls --deleted undo-one/").ok().text().contains("undo until"));
    user.types("undo undo-one/a").ok();
    assert_eq!(content(), "second");
    let versions = user.types("ls --versions --json undo-one/a").ok().json();
    let states: Vec<_> = versions.iter().map(|line| line["state"].as_str().unwrap()).collect();
    assert_eq!(states, ["current", "deleted", "replaced", "replaced", "replaced"]);
    let first = format!("--version {} undo-one/a", versions[4]["version"]);
    user.types(&format!("cp {first} undo-one/b")).ok();
    assert_eq!(
        user.types(&format!("get {first} -")).ok().text() + &user.types("cat undo-one/b").ok().text(),
        "firstfirst"
    );

    user.types("purge undo-one/a").fails(2, "--yes to drop 4 versions");
    assert_eq!(user.types("purge --yes --json undo-one/a").ok().json()[0]["versions"], 4);
    user.types(&format!("cat {first}")).fails(3, "has no version");
    assert_eq!(content(), "second");
}

#[test]
fn versions_follow_a_rename() {
    let user = User::with_history();
    user.stores("undo-renamed/a", "first");
    user.stores("undo-renamed/a", "second");
    user.types("mv undo-renamed/a undo-renamed/b").ok();
    let versions = user.types("ls --versions --json undo-renamed/b").ok().json();
    let names: Vec<_> = versions.iter().map(|line| line["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["undo-renamed/b", "undo-renamed/a", "undo-renamed/a"]);
    let first = format!("--version {} undo-renamed/b", versions[2]["version"]);
    user.types(&format!("cat {first}")).fails(3, "read it as undo-renamed/a");
    user.types(&format!("undo {first}")).ok();
    assert_eq!(user.types("cat undo-renamed/b").ok().text(), "first");
}

/// A file that was added since the moment goes back to its first save, which the question and the summary say.
#[test]
fn added_and_overwritten() {
    let user = User::with_history();
    user.stores("undo-added/old", "old");
    let since = user.types("stat --json undo-added/old").ok().json()[0]["version"].clone();
    ["draft", "final"].into_iter().for_each(|text| user.stores("undo-added/new", text));
    let line = format!("undo undo-added/ --since {since} --replace");
    user.types(&line).fails(2, "1 created later, restored to the first version");
    assert!(
        user.types(&format!("{line} --yes")).ok().stderr.contains("restored to the first version: 1 file")
    );
    user.types("undo undo-added/new").ok();
    assert_eq!(user.types("cat undo-added/new").ok().text(), "final");
}

/// The line brings back what the command has deleted, whatever the names are, and nothing that was deleted before.
#[test]
fn after_rm() {
    let user = User::with_history();
    let odd = ["undo-rm/it's $HOME *", "undo-rm/\u{202e}%s\\"];
    let many: Vec<_> = (0..1_100).map(|number| format!("undo-rm/a/{}/{number}", number % 7)).collect();
    user.fill(
        odd.into_iter()
            .chain(["undo-rm/a/empty/", "undo-rm/a/before"])
            .map(str::to_owned)
            .chain(many.clone()),
    );
    user.types("rm undo-rm/a/before").ok();
    let all = user.all("undo-rm/");
    for args in
        [vec!["-r", "--yes", "undo-rm/a"], odd.to_vec(), many[..101].iter().map(String::as_str).collect()]
    {
        let removed = user.run(&[&["rm"], &args[..]].concat()).ok();
        user.undoes(&removed.stderr).ok();
        assert_eq!(user.all("undo-rm/"), all);
    }
    assert!(!user.types("rm undo-rm/x undo-rm/y").exit(3).stderr.contains("To undo"));

    let mut rm = user.command(&["rm", "-r", "--yes", "--json", "undo-rm/"]).spawn().unwrap();
    BufReader::new(rm.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
    kill_process(Pid::from_child(&rm), Signal::INT).unwrap();
    let interrupted = finish(rm);
    assert!(
        interrupted.stderr.lines().last().unwrap().starts_with("To undo: gossamer undo undo-rm/ "),
        "{interrupted:?}"
    );
}

#[test]
fn after_sync() {
    let user = User::with_history();
    for path in ["docs/a", "docs/b", "docs/sub/c", "half/a"] {
        user.saves(path, &path.replace("half", "shorter"));
    }
    user.types("sync docs undo-sync/docs/").ok();
    let differences = || user.types("sync --dry-run --checksum docs undo-sync/docs/").ok().text();
    let synced = user.types("sync --delete half undo-sync/docs/").ok();
    user.types("undo undo-sync/docs --since 1h").fails(2, "--yes to bring back 2 files");
    let dry = user.types("undo undo-sync/docs --since 1h --dry-run").ok();
    assert!(
        dry.text().lines().count() == 2 && dry.stderr.contains("left alone: 1 file; --replace"),
        "{dry:?}"
    );
    let undone = user.undoes(&synced.stderr).ok();
    assert_eq!(differences(), "");
    assert!(user.undoes(&synced.stderr).ok().stderr.contains("brought back 0 files"));
    user.undoes(&undone.stderr).ok();
    assert_eq!(user.types("cat undo-sync/docs/a").ok().text(), "shorter/a");

    let mut watch =
        user.command(&["sync", "--delete", "--watch", "docs", "undo-sync/docs/"]).spawn().unwrap();
    wait("the first round", || differences().is_empty().then_some(()));
    fs::remove_file(user.path("docs/b")).unwrap();
    wait("the deletion", || (user.types("stat undo-sync/docs/b").code == 3).then_some(()));
    assert!(watch.try_wait().unwrap().is_none());
    kill_process(Pid::from_child(&watch), Signal::INT).unwrap();
    user.undoes(finish(watch).stderr.lines().rfind(|line| line.starts_with("To undo")).unwrap()).ok();
    assert_eq!(user.types("cat undo-sync/docs/b").ok().text(), "docs/b");
}

/// The last change of a name decides whether it comes back or counts as left alone.
#[test]
fn counts_what_it_leaves_alone() {
    let user = User::with_history();
    for content in ["first", "second"] {
        for name in ["a-deleted", "b-kept", "c-deleted"] {
            user.stores(&format!("undo-count/{name}"), content);
        }
    }
    user.stores("undo-count/d-moved", "first");
    user.types("rm undo-count/a-deleted undo-count/c-deleted undo-count/d-moved").ok();
    let said = user.types("undo --dry-run undo-count/").ok().stderr;
    assert!(said.contains("bring back 3 files") && said.contains("left alone: 1 file;"), "{said}");

    user.stores("undo-count/d-moved", "second");
    user.types("mv undo-count/d-moved undo-count/e").ok();
    let said = user.types("undo --yes undo-count/").ok().stderr;
    assert!(said.contains("brought back 2 files") && said.contains("left alone: 2 files;"), "{said}");
    assert_eq!(user.types("cat undo-count/c-deleted").ok().text(), "second");
}

/// A name was first a file and then a folder, or the other way round, and both were deleted.
#[test]
fn the_later_of_file_and_folder() {
    let user = User::with_history();
    for names in [["undo-both/a", "undo-both/b/x"], ["undo-both/a/x", "undo-both/b"]] {
        user.fill(names.map(str::to_owned));
        user.types("rm -r --yes undo-both/").ok();
    }
    assert!(user.types("undo --yes undo-both/").exit(1).stderr.contains("2 failures; brought back 2 files"));
    user.types("cat undo-both/a/x undo-both/b").ok();
}

/// No file comes back beside a folder of its name, nor the other way round.
#[test]
fn names_that_are_taken() {
    let user = User::with_history();
    user.fill(["undo-taken/a", "undo-taken/b", "undo-taken/c/x"].map(str::to_owned));
    let removed = user.types("rm -r --yes undo-taken/").ok();
    user.fill(["undo-taken/b/x", "undo-taken/c"].map(str::to_owned));
    assert!(user.undoes(&removed.stderr).exit(1).stderr.contains("2 failures; brought back 1 file"));
    user.types("mv -r undo-taken/b undo-taken/c undo-away/").ok();
    user.undoes(&removed.stderr).ok();
    assert_eq!(user.all("undo-taken/"), ["undo-taken/a", "undo-taken/b", "undo-taken/c/x"]);
}

#[test]
fn a_file_that_is_rewritten_very_often() {
    let (user, began) = (User::with_history(), Instant::now());
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = user.cluster.client();
        for number in 1..=200 {
            client.put_bytes("undo-hot/a", number.to_string().into(), PutOptions::default()).await.unwrap();
        }
    });
    let versions = user.types("ls --versions undo-hot/a").ok().text().lines().count() as u64;
    assert!((12..=13 + began.elapsed().as_secs() / 60).contains(&versions), "{versions}");
    user.types("undo undo-hot/a").ok();
    assert_eq!(user.types("cat undo-hot/a").ok().text(), "199");
}
