//! Sources and targets that `rescue` refuses.

use std::fs;

use super::{metadata_snapshot, rescue};
use crate::cluster::{Cluster, Who};

/// Each invalid source or target is refused at once with a message of its own; nothing is written, and no folder is created.
#[test]
fn quickly_and_clearly() {
    let mut cluster = Cluster::start(1);
    fs::write(cluster.dir().join("file"), "here").unwrap();
    cluster.run(&["put", "file", "some/file"]).ok();
    let (folder, out) = (cluster.folder(Who::Node(0)).to_owned(), cluster.dir().join("deep/out"));
    let used = rescue(&[&folder], &out).fails(6, "is in use by process ");
    assert!(used.stderr.contains("(gossamer node)"), "{}", used.stderr);
    cluster.kill(Who::Node(0));

    let [empty, other, above] = ["empty", "other", "above"].map(|name| cluster.dir().join(name));
    fs::create_dir(&empty).unwrap();
    fs::create_dir(&other).unwrap();
    fs::write(other.join("photo.jpg"), "").unwrap();
    fs::create_dir_all(above.join("var/lib")).unwrap();
    fs::rename(&folder, above.join("var/lib/gossamer")).unwrap();
    rescue(&[&empty], &out).fails(1, "is its disk mounted?");
    rescue(&[&cluster.dir().join("nothing")], &out).fails(3, "there is no folder");
    rescue(&[&other], &out).fails(1, "is not the data folder of a node");
    rescue(&[cluster.folder(Who::Queue(0))], &out).fails(1, "is not the data folder of a node");
    rescue(&[&above], &out).fails(1, "var/lib/gossamer is");
    fs::rename(above.join("var/lib/gossamer"), &folder).unwrap();

    let before = metadata_snapshot(&folder);
    rescue(&[&folder], &folder).fails(2, "nothing in it may change");
    rescue(&[&folder], &folder.join("x/y")).fails(2, "nothing in it may change");
    rescue(&[&folder], cluster.dir()).fails(2, "nothing in it may change");
    assert!(metadata_snapshot(&folder) == before);

    let mut another = Cluster::start(1);
    another.kill(Who::Node(0));
    rescue(&[&folder, another.folder(Who::Node(0))], &out).fails(6, "another one");
    // OUT was forgotten.
    rescue(&[&folder], another.folder(Who::Node(0))).fails(2, "is a data folder, too");
    assert!(!cluster.dir().join("deep").exists(), "nothing is left of it");

    // The folder of a newer program is refused. A folder that only nodes may not use, such as a diverged one, is accepted.
    let format = folder.join("format");
    fs::write(&format, "gossamer node 7\n").unwrap();
    rescue(&[&folder], &out).fails(1, "use a newer gossamer");
    fs::write(&format, "gossamer node 1000001\n").unwrap();
    fs::write(folder.join("diverged"), "").unwrap();
    rescue(&[&folder], &out).ok();
    assert_eq!(fs::read(out.join("some/file")).unwrap(), b"here");
    assert_eq!(fs::read_to_string(&format).unwrap(), "gossamer node 1000001\n");
}
