//! Rescues files from folders whose disks have lost some of the data.

use std::fs;

use super::{metadata_snapshot, rescue};
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};
use crate::faults::flip::{self, BytePosition};

/// Two nodes have a different damaged chunk each. From each folder alone one file is missing, and `rescue` names it; together the folders
/// yield all files.
#[test]
fn two_complete_each_other() {
    let mut cluster = Cluster::start(3);
    for (name, seed) in [("one", 1), ("two", 2), ("three", 3)] {
        content::write(&cluster.dir().join(name), seed, 3 * MIB);
        cluster.run(&["put", name, &format!("some/{name}")]).ok();
    }
    cluster.wait_caught_up();
    let folders = [0, 1].map(|node| cluster.folder(Who::Node(node)).to_owned());
    (0..3).for_each(|node| cluster.kill(Who::Node(node)));
    for (folder, seed) in folders.iter().zip([1, 2]) {
        flip::chunk(&folder.join("extents"), &content::bytes(seed, 3 * MIB)[MIB..MIB + 64]);
    }
    let out = cluster.dir().join("out");
    for (folder, lacks) in folders.iter().zip(["one", "two"]) {
        let ran = rescue(&[folder], &out).exit(1);
        let said = &ran.json()[0];
        assert_eq!((&said["files"], &said["missing"]), (&2.into(), &1.into()), "{said}");
        assert_eq!(said["failures"][0]["name"], format!("some/{lacks}"), "{said}");
        assert!(!out.join("some").join(lacks).exists());
        fs::remove_dir_all(&out).unwrap();
    }
    let said = rescue(&[&folders[0], &folders[1]], &out).ok().json();
    assert_eq!((&said[0]["files"], &said[0]["missing"]), (&3.into(), &0.into()));
    for (name, seed) in [("one", 1), ("two", 2), ("three", 3)] {
        assert!(fs::read(out.join("some").join(name)).unwrap() == content::bytes(seed, 3 * MIB), "{name}");
    }
}

/// The only node of a cluster refuses to start with a damaged log. `rescue` still recovers its files, except for entries after the damage,
/// and says that some may be missing. With a damaged snapshot, it uses the node's own catalogue instead.
#[test]
fn of_what_no_node_starts_with() {
    let mut cluster = Cluster::tuned(1, 1, &["--snapshot-entries", "40", "--keep-entries", "5"]);
    // Some files are too large for the log.
    let length = |number: u64| if number.is_multiple_of(9) { 100_000 } else { 500 };
    let put = |cluster: &Cluster, number: u64| {
        let name = format!("f{number}");
        content::write(&cluster.dir().join(&name), number, length(number));
        cluster.run(&["put", &name, &format!("some/{name}")]).ok();
    };
    (0..100).for_each(|number| put(&cluster, number));
    cluster.terminate(Who::Node(0));
    let folder = cluster.folder(Who::Node(0)).to_owned();
    let there = |out: &std::path::Path| {
        let is_right = |number: &u64| {
            let content = content::bytes(*number, length(*number));
            fs::read(out.join(format!("some/f{number}"))).is_ok_and(|it| it == content)
        };
        (0..100).filter(is_right).count()
    };
    let out = |name: &str| cluster.dir().join(name);
    rescue(&[&folder], &out("whole")).ok();
    assert_eq!(there(&out("whole")), 100);

    let snapshot = BytePosition { file: folder.join("snapshots/current"), offset: 3000 };
    snapshot.flip();
    rescue(&[&folder], &out("no-snapshot")).ok();
    assert_eq!(there(&out("no-snapshot")), 100, "the catalogue that the node has left is whole");
    let catalogue = folder.join("catalogue");
    let aside = folder.join("aside");
    fs::rename(&catalogue, &aside).unwrap();
    // How many files the log contains depends on when it was last truncated.
    let ran = rescue(&[&folder], &out("log-only"));
    let found = there(&out("log-only"));
    assert_eq!((ran.code, found >= 5), (i32::from(found < 100), true), "{found}: {}", ran.stderr);
    snapshot.flip();

    let (file, written) = flip::newest_segment(&folder.join("log"));
    let position = BytePosition { file, offset: written / 2 };
    position.flip();
    let before = metadata_snapshot(&folder);
    let ran = rescue(&[&folder], &out("half-a-log")).exit(1);
    assert!(ran.stderr.contains("damaged") && ran.stderr.contains("may be missing"), "{}", ran.stderr);
    assert!(there(&out("half-a-log")) >= 40, "what the snapshot has: {}", there(&out("half-a-log")));
    assert!(metadata_snapshot(&folder) == before, "the folder was changed");
    fs::rename(&aside, &catalogue).unwrap();
    rescue(&[&folder], &out("half-a-log-and-catalogue")).exit(1);
    assert_eq!(there(&out("half-a-log-and-catalogue")), 100);
}
