//! Folders and their copies while people work in the source.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::process::{Child, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::cluster::{Cluster, Who, wait};

const NODE: Who = Who::Node(0);

/// A running `sync --watch`.
struct SyncWatch(Child);

impl SyncWatch {
    fn start(cluster: &Cluster, source: &str, target: &str) -> Self {
        let options = ["--watch", "--delete", "--exclude", "out/"];
        let mut command = cluster.command(&[&["sync"], &options[..], &[source, target]].concat());
        SyncWatch(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
    }
}

impl Drop for SyncWatch {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// Waits until a plain `sync` would have nothing to do.
#[track_caller]
fn wait_equal(cluster: &Cluster, source: &str, target: &str) {
    wait("the copy to be equal", || {
        // The command fails if a file is removed that it has just seen.
        let would = cluster.run(&["sync", "--delete", "--yes", "--dry-run", "--json", source, target]);
        let sum = would.json().pop()?;
        (would.code == 0 && sum["files"] == 0 && sum["deleted"] == 0).then_some(())
    });
}

/// Writes, moves and removals in a local folder, at any depth, soon reach the store. After `kill -9` the same command catches up.
#[test]
fn into_the_store() {
    let cluster = Cluster::start(1);
    let at = |path: &str| cluster.dir().join("work").join(path);
    fs::create_dir_all(at("a/b")).unwrap();
    for path in ["top", "a/one", "a/b/two"] {
        fs::write(at(path), path).unwrap();
    }
    let sync_watch = SyncWatch::start(&cluster, "./work", ":copy/work/");
    wait_equal(&cluster, "./work", ":copy/work/");

    fs::write(at("a/b/new"), "new").unwrap();
    fs::write(at("a/b/out"), "Only folders of this name are left out.").unwrap();
    fs::write(at("top"), "changed").unwrap();
    fs::remove_file(at("a/one")).unwrap();
    fs::create_dir_all(at("c/d")).unwrap();
    fs::write(at("c/d/deep"), "deep").unwrap();
    wait_equal(&cluster, "./work", ":copy/work/");
    fs::rename(at("a/b"), at("c/b")).unwrap();
    fs::write(at("c/b/later"), "later").unwrap();
    wait_equal(&cluster, "./work", ":copy/work/");
    drop(sync_watch);
    fs::remove_dir_all(at("c/d")).unwrap();
    fs::write(at("meanwhile"), "").unwrap();
    let _sync_watch = SyncWatch::start(&cluster, "./work", ":copy/work/");
    wait_equal(&cluster, "./work", ":copy/work/");
}

/// If a folder is moved away and another takes its place at once, the files of the first are deleted from the store.
#[test]
fn a_replaced_folder() {
    let cluster = Cluster::start(1);
    let at = |path: &str| cluster.dir().join(path);
    for folder in ["work/site", "next"] {
        fs::create_dir_all(at(folder)).unwrap();
    }
    for path in ["work/top", "work/site/old", "next/new"] {
        fs::write(at(path), path).unwrap();
    }
    let _sync_watch = SyncWatch::start(&cluster, "./work", ":copy/work/");
    wait_equal(&cluster, "./work", ":copy/work/");
    fs::rename(at("work/site"), at("former")).unwrap();
    fs::rename(at("next"), at("work/site")).unwrap();
    wait_equal(&cluster, "./work", ":copy/work/");
}

/// Changes in the store soon reach the local folder. If no node still knows what changed while `sync` was paused, `sync` compares
/// everything.
#[test]
fn out_of_the_store() {
    let mut cluster = Cluster::start(1);
    fs::write(cluster.dir().join("file"), "content").unwrap();
    let put = |cluster: &Cluster, name: &str| drop(cluster.run(&["put", "file", name]).ok());
    ["live/a", "live/b", "live/c/d", "live/e/f"].iter().for_each(|name| put(&cluster, name));
    let sync_watch = SyncWatch::start(&cluster, ":live/", "./live");
    wait_equal(&cluster, ":live/", "./live");

    put(&cluster, "live/new/deep");
    cluster.run(&["rm", "live/c/d"]).ok();
    cluster.run(&["mv", "live/b", "live/e/b"]).ok();
    wait_equal(&cluster, ":live/", "./live");
    wait("the folder to go with its last file", || (!cluster.dir().join("live/c").exists()).then_some(()));

    sync_watch.signal(Signal::STOP);
    put(&cluster, "live/late");
    cluster.run(&["rm", "live/a"]).ok();
    cluster.terminate(NODE);
    fs::remove_dir_all(cluster.folder(NODE).join("catalogue/changes")).unwrap();
    cluster.start_again(NODE);
    sync_watch.signal(Signal::CONT);
    wait_equal(&cluster, ":live/", "./live");
}

/// A source that is emptied, as by a disk that is taken away, does not empty its copy. The command says so, and goes on.
#[test]
fn an_emptied_source() {
    let cluster = Cluster::start(1);
    let file = cluster.dir().join("work/file");
    fs::create_dir(file.parent().unwrap()).unwrap();
    fs::write(&file, "content").unwrap();
    let mut command = cluster.command(&["sync", "--watch", "--delete", "./work", ":copy/work/"]);
    let mut sync_watch = SyncWatch(command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap());
    let mut told = BufReader::new(sync_watch.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(told.any(|line| line.contains("stored 1 file")));
    fs::remove_file(&file).unwrap();
    assert!(told.any(|line| line.contains("looks empty")));
    cluster.run(&["stat", "copy/work/file"]).ok();
    fs::write(&file, "again").unwrap();
    wait_equal(&cluster, "./work", ":copy/work/");
}

/// A link that leads nowhere is reported, and blocks nothing else: a file that is deleted is soon gone from the copy, without another
/// comparison of everything.
#[test]
fn beside_a_broken_link() {
    let cluster = Cluster::start(1);
    let at = |name: &str| cluster.dir().join("work").join(name);
    fs::create_dir(at("")).unwrap();
    symlink("nothing", at("link")).unwrap();
    for name in ["a", "b"] {
        fs::write(at(name), name).unwrap();
    }
    let mut command = cluster.command(&["sync", "--watch", "--delete", "./work", ":copy/work/"]);
    let mut sync_watch = SyncWatch(command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap());
    let mut told = BufReader::new(sync_watch.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    // The first comparison has copied something, so a second one follows.
    for _ in 0..2 {
        assert!(told.any(|line| line.contains("leads nowhere")));
    }
    fs::remove_file(at("a")).unwrap();
    let next = told.find(|line| line.contains("leads nowhere") || line.contains("deleted 1"));
    assert!(next.unwrap().contains("deleted 1"));
}
