//! Rescues a cluster's files from its only remaining machine.

use std::fs;
use std::path::Path;
use std::time::Duration;

use super::{command, metadata_snapshot, rescue};
use crate::cluster::{Cluster, Who, wait};
use crate::content::{self, MIB};
use crate::trees::tree::{TreeGenerator, assert_equal};

/// The folder of one killed node of three yields everything: names, content, times, executable bits and empty folders, including files that
/// are only in the log, after the snapshot. The folder is not changed at all, not even its access times. Files that are already at the
/// target are not written again.
#[test]
fn everything_comes_back() {
    let mut cluster = Cluster::tuned(1, 3, &["--snapshot-entries", "60", "--keep-entries", "20"]);
    let mine = cluster.dir().join("mine");
    let mut generator = TreeGenerator::new(7);
    generator.generate(&mine, 150);
    content::write(&mine.join("large"), 3, 9 * MIB + 5);
    fs::write(mine.join("zeros"), vec![0; 3 * MIB]).unwrap();
    for _ in 0..2 {
        cluster.run(&["sync", "--delete", "--yes", "./mine", "trip/x"]).ok();
        generator.change(&mine);
    }
    cluster.run(&["sync", "--delete", "--yes", "./mine", "trip/x"]).ok();
    // This entry records that the entries before it, the last changes to the folder, are committed.
    cluster.run(&["put", "mine/zeros", "trip/last"]).ok();
    cluster.wait_caught_up();
    let dead = Who::Node(cluster.leader());
    cluster.kill(dead);
    let (folder, out) = (cluster.folder(dead).to_owned(), cluster.dir().join("out"));
    let before = metadata_snapshot(&folder);
    let said = rescue(&[&folder], &out).ok().json();
    assert_eq!((&said[0]["verb"], &said[0]["missing"]), (&"rescued".into(), &0.into()), "{said:?}");
    assert_equal(&mine, &out.join("trip/x"));
    assert_eq!(names(&out), ["trip"]);
    assert!(metadata_snapshot(&folder) == before, "the folder was changed");

    // A second run restores a file that is gone and one that is incomplete.
    fs::remove_file(out.join("trip/x/large")).unwrap();
    fs::write(out.join("trip/x/zeros"), "cut").unwrap();
    fs::File::open(out.join("trip/x/zeros")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    let said = rescue(&[&folder], &out).ok().json();
    assert_eq!(said[0]["files"], 2, "{said:?}");
    assert_equal(&mine, &out.join("trip/x"));

    // A file that was edited since then stays, even if it is shorter.
    let stored = fs::metadata(mine.join("large")).unwrap().modified().unwrap();
    fs::write(out.join("trip/x/large"), "new").unwrap();
    let worked_on = fs::File::options().write(true).open(out.join("trip/x/large")).unwrap();
    worked_on.set_modified(stored + Duration::from_millis(1)).unwrap();
    rescue(&[&folder], &out).exit(1);
    assert_eq!(fs::read(out.join("trip/x/large")).unwrap(), b"new");
    // The rescued node can still go back to its cluster.
    cluster.start_again(dead);
    cluster.wait_voters(3);
}

/// A rescue is killed in the middle of a file: no file has that name yet. Repeating the command completes the rest and leaves no
/// temporary files.
#[test]
fn goes_on() {
    let mut cluster = Cluster::start(1);
    let mine = cluster.dir().join("mine");
    TreeGenerator::new(8).generate(&mine, 40);
    content::write(&mine.join("zz-large"), 3, 300 * MIB);
    cluster.run(&["put", "-r", "mine", "trip/x"]).ok();
    cluster.kill(Who::Node(0));
    let (folder, out) = (cluster.folder(Who::Node(0)).to_owned(), cluster.dir().join("out"));
    let mut killed = command(&[&folder], &out).spawn().unwrap();
    let is_part = |name: &String| name.starts_with(".zz-large");
    wait("the large file to be begun", || {
        let there =
            fs::read_dir(out.join("trip/x")).is_ok() && names(&out.join("trip/x")).iter().any(is_part);
        (there || killed.try_wait().unwrap().is_some()).then_some(())
    });
    killed.kill().unwrap();
    killed.wait().unwrap();
    // A busy machine may deliver the signal only after the file is complete.
    if let Ok(large) = fs::metadata(out.join("trip/x/zz-large")) {
        assert_eq!(large.len(), 300 * MIB as u64, "a part of the file has its name");
    }
    rescue(&[&folder], &out).ok();
    assert_equal(&mine, &out.join("trip/x"));
    assert_eq!(names(&out), ["trip"]);
}

fn names(folder: &Path) -> Vec<String> {
    let mut names: Vec<String> = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}
