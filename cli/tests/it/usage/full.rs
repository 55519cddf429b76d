//! Full disks, of the user and of the nodes. Small file systems in memory stand in for them, which needs root.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::User;
use crate::cluster::Cluster;
use crate::content::{self, MIB};

/// Size of a node's disk. The first two segments of the log take 128 MiB of it.
const NODE_MIB: u32 = 256;

/// Mounted file systems; dropping them unmounts them.
#[derive(Default)]
struct Disks(Vec<PathBuf>);

impl Disks {
    /// Mounts a file system of `mib` MiB at `path`. Where that is not allowed, says so and returns false.
    fn mount(&mut self, path: &Path, mib: u32) -> bool {
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &format!("size={mib}m"), "tmpfs"]).arg(path);
        let mounted = mount.output().is_ok_and(|output| output.status.success());
        if mounted {
            self.0.push(path.to_owned());
        } else {
            gossamer_testbed::skip("needs the right to mount a tmpfs");
        }
        mounted
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        for path in &self.0 {
            // Unmounts lazily, because a process may still use it.
            let _ = Command::new("umount").arg("-l").arg(path).status();
        }
    }
}

/// A get that does not fit on the user's disk says so and leaves nothing behind; the existing file stays.
#[test]
fn of_the_user() {
    let user = User::new();
    let mut disks = Disks::default();
    std::fs::create_dir(user.path("small")).unwrap();
    if !disks.mount(&user.path("small"), 4) {
        return;
    }
    content::write(&user.path("file"), 7_000, 8 * MIB);
    user.run(&["put", "file", "full/file"]).ok();
    std::fs::write(user.path("small/file"), "old").unwrap();
    let ran = user.run(&["get", "full/file", "small"]).fails(1, "No space left on device");
    assert!(ran.stderr.contains("small/file") && ran.stderr.contains("free some space"), "{}", ran.stderr);
    assert_eq!(std::fs::read(user.path("small/file")).unwrap(), b"old");
    assert_eq!(std::fs::read_dir(user.path("small")).unwrap().count(), 1);
    let out = std::fs::File::create("/dev/full").unwrap();
    let output = user.command(&["cat", "full/file"]).stdout(out).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("standard output"), "{output:?}");
}

/// When the nodes' disks are full, uploads are refused with the reason, stored files stay intact, and deletes
/// work. The space that they free is used again, and no node exits.
#[test]
fn of_the_nodes() {
    let mut cluster = Cluster::empty(1, &["--collect-every", "1s"]);
    let mut disks = Disks::default();
    for number in 0..3 {
        let folder = cluster.dir().join(format!("node-{number}"));
        std::fs::create_dir(&folder).unwrap();
        if !disks.mount(&folder, NODE_MIB) {
            return;
        }
        cluster.add_node();
    }
    cluster.wait_voters(3);
    let file = cluster.dir().join("file");
    let mut stored = Vec::new();
    let refused = loop {
        let hash = content::write(&file, 7_100 + stored.len() as u64, 20 * MIB);
        let name = format!("full/{}", stored.len());
        let ran = cluster.run(&["put", "file", &name]);
        if ran.code != 0 {
            break ran;
        }
        stored.push((name, hash));
    };
    assert!((3..8).contains(&stored.len()), "{NODE_MIB} MiB hold {} files", stored.len());
    refused.fails(1, "space");
    cluster.status();
    let (first, hash) = &stored[0];
    assert_eq!(blake3::hash(&cluster.run(&["cat", first]).ok().stdout).to_string(), *hash);
    // An extent of 64 MiB is freed when less than half of it is in use, which takes the deletion of two files of
    // 20 MiB.
    for (name, _) in stored.drain(..2) {
        cluster.run(&["rm", &name]).ok();
    }
    cluster.wait("space for another file", || {
        let ran = cluster.run(&["put", "file", "full/again"]);
        assert!(ran.code == 0 || ran.stderr.contains("space"), "{}", ran.stderr);
        (ran.code == 0).then_some(())
    });
    for (name, hash) in &stored {
        assert_eq!(blake3::hash(&cluster.run(&["cat", name]).ok().stdout).to_string(), *hash, "{name}");
    }
    cluster.wait_caught_up();
    cluster.verify();
}
