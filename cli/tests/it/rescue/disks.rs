//! Rescues files from read-only disks and to disks that are too small. Needs root.

use std::ffi::OsStr;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use gossamer_testbed::{Need, lacks};

use super::{command, rescue};
use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};
use crate::program::finish;

/// A mounted folder; dropping it unmounts it.
struct Mount(PathBuf);

impl Mount {
    fn new(at: PathBuf, options: &[&OsStr]) -> Option<Mount> {
        if lacks(&[Need::Mount]) {
            return None;
        }
        fs::create_dir(&at).unwrap();
        let mounted = Command::new("mount").args(options).arg(&at).output().unwrap();
        assert!(mounted.status.success(), "{mounted:?}");
        Some(Mount(at))
    }
}

impl Drop for Mount {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

/// Files are rescued from a read-only disk. A target inside the source folder is refused, even if that is mounted
/// elsewhere. If the files do not fit, `rescue` says so before it writes anything; with `--yes` it rescues what fits.
#[test]
fn read_only_and_small() {
    let mut cluster = Cluster::start(1);
    for (name, length) in [("a", 5000), ("b", 40 * MIB), ("c", 5000)] {
        content::write(&cluster.dir().join(name), 1, length);
        cluster.run(&["put", name, &format!("some/{name}")]).ok();
    }
    cluster.kill(Who::Node(0));
    let folder = cluster.folder(Who::Node(0)).to_owned();
    let path = |name: &str| cluster.dir().join(name);
    let options = ["--bind", "-o", "ro"].map(OsStr::new);
    let Some(dead) = Mount::new(path("dead"), &[&options[..], &[folder.as_os_str()]].concat()) else {
        return;
    };
    assert!(fs::write(dead.0.join("x"), "").is_err());
    rescue(&[&dead.0], &path("out")).ok();
    assert!(fs::read(path("out/some/b")).unwrap() == content::bytes(1, 40 * MIB));
    rescue(&[&dead.0], &folder.join("out")).fails(2, "nothing in it may change");

    let options = ["-t", "tmpfs", "-o", "size=32m", "tmpfs"].map(OsStr::new);
    let Some(small) = Mount::new(path("small"), &options) else { return };
    rescue(&[&dead.0], &small.0).fails(1, "has room for");
    assert_eq!(fs::read_dir(&small.0).unwrap().count(), 0);
    let ran = finish(command(&[&dead.0], &small.0).arg("--yes").spawn().unwrap()).exit(1);
    assert!(ran.stderr.contains("No space left"), "{}", ran.stderr);
    assert!(fs::read(small.0.join("some/a")).unwrap() == content::bytes(1, 5000));
    assert!(small.0.join("some/c").exists() && !small.0.join("some/b").exists());
}
