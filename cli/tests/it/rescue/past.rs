//! Snapshots, past times and old versions.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use super::command;
use crate::cluster::{Cluster, Who};
use crate::program::finish;

#[test]
fn as_it_was() {
    let mut cluster = Cluster::start(1);
    cluster.run(&["bucket", "off/", "--keep", "0"]).ok();
    let put = |name: &str, content: &str| {
        fs::write(cluster.dir().join("file"), content).unwrap();
        cluster.run(&["put", "file", name]).ok();
    };
    put("try/a", "first");
    put("off/a", "not kept");
    cluster.run(&["snapshot", "add", "kept", "try/"]).ok();
    put("try/a", "second");
    put("try/b", "deleted");
    // Times are exact to the second.
    std::thread::sleep(Duration::from_millis(1100));
    let then = format!("{:.0}", jiff::Timestamp::now());
    put("try/a", "third");
    cluster.run(&["rm", "try/b", "off/a"]).ok();
    cluster.terminate(Who::Node(0));

    let check = |options: &[&str], code: i32, expected: &[&str]| {
        let out = tempfile::tempdir().unwrap();
        finish(command(&[cluster.folder(Who::Node(0))], out.path()).args(options).spawn().unwrap())
            .exit(code);
        let files = fs::read_dir(out.path().join("try")).into_iter().flatten();
        let contents: BTreeSet<_> =
            files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
        assert!(contents.iter().eq(expected), "{options:?}: {contents:?}");
    };
    check(&["--at", "kept"], 0, &["first"]);
    // off/ is named as incomplete.
    check(&["--at", &then], 1, &["deleted", "second"]);
    check(&["--versions"], 0, &["deleted", "first", "second", "third"]);
    check(&["--at", "other"], 3, &[]);
    check(&["--at", "2020-01-01T00:00Z"], 7, &[]);
}
