//! Rescues files from the data folders of dead machines.

mod damage;
mod disks;
mod machine;
mod past;
mod refused;
mod tail;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::program::{CommandResult, finish, gossamer};

/// A `gossamer rescue` command, not started yet. It needs no cluster.
fn command(folders: &[&Path], out: &Path) -> Command {
    let mut command = gossamer();
    command.arg("rescue").args(folders).arg(out).arg("--json");
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn rescue(folders: &[&Path], out: &Path) -> CommandResult {
    finish(command(folders, out).spawn().unwrap())
}

/// The size and all times of everything in a folder, including access times.
fn metadata_snapshot(folder: &Path) -> BTreeMap<PathBuf, [i64; 8]> {
    let mut found = BTreeMap::new();
    let mut left = vec![folder.to_owned()];
    while let Some(path) = left.pop() {
        // Listing a folder changes its access time, so it comes before reading the times.
        if path.is_dir() {
            left.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
        let it = fs::metadata(&path).unwrap();
        let times = [it.atime(), it.atime_nsec(), it.mtime(), it.mtime_nsec(), it.ctime(), it.ctime_nsec()];
        let [a, b, c, d, e, f] = times;
        found.insert(path, [it.len() as i64, it.ino() as i64, a, b, c, d, e, f]);
    }
    found
}
