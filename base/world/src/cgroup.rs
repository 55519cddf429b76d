//! The memory limit that a container or a systemd unit gives this process, with cgroup v1 or v2.
//!
//! # What it does not guarantee
//! - The limit is read once, so a change counts from the next start.
//! - A container does not see the limits of the cgroups around its own.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use crate::mounts::{Mount, mounts};

/// Without a limit, v1 shows almost `i64::MAX`.
const UNLIMITED_FROM_BYTES: u64 = 1 << 62;

/// The lowest memory limit of this process's cgroup and those above it, in bytes. `None` if there is none, or it cannot be read.
pub fn memory_limit() -> Option<u64> {
    static LIMIT: LazyLock<Option<u64>> = LazyLock::new(|| {
        let cgroups = fs::read("/proc/self/cgroup").ok()?;
        let mountinfo = fs::read("/proc/self/mountinfo").ok()?;
        read_lowest_limit(&cgroups, &mountinfo)
    });
    *LIMIT
}

fn read_lowest_limit(cgroups: &[u8], mountinfo: &[u8]) -> Option<u64> {
    list_limit_files(cgroups, mountinfo).iter().filter_map(|file| read_limit(file)).min()
}

/// Without a limit, v2 shows `max`.
fn read_limit(file: &Path) -> Option<u64> {
    let bytes: u64 = fs::read_to_string(file).ok()?.trim().parse().ok()?;
    (bytes < UNLIMITED_FROM_BYTES).then_some(bytes)
}

/// The files that may hold a memory limit of a process, given its `cgroup` and `mountinfo` in `/proc`. Most of them do not exist.
pub fn list_limit_files(cgroups: &[u8], mountinfo: &[u8]) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for mount in mounts(mountinfo) {
        let (controller, names) = match mount.kind {
            b"cgroup" => ("memory", ["memory.limit_in_bytes"].as_slice()),
            // Above `memory.high`, the kernel does not kill a process, but almost stops it.
            b"cgroup2" => ("", ["memory.max", "memory.high"].as_slice()),
            _ => continue,
        };
        let Some(cgroup) = find_cgroup(cgroups, controller) else { continue };
        for folder in list_visible_folders(cgroup, &mount) {
            files.extend(names.iter().map(|name| folder.join(name)));
        }
    }
    files
}

/// Finds a path among lines like `4:cpu,memory:/path`. The line of v2 has an empty list of controllers.
fn find_cgroup<'a>(cgroups: &'a [u8], controller: &str) -> Option<&'a Path> {
    cgroups.split(|byte| *byte == b'\n').find_map(|line| {
        let mut fields = line.splitn(3, |byte| *byte == b':').skip(1);
        let controllers = fields.next()?;
        let path = Path::new(OsStr::from_bytes(fields.next()?));
        controllers.split(|byte| *byte == b',').any(|name| name == controller.as_bytes()).then_some(path)
    })
}

/// The folders of a cgroup and of those above it, as far as the mount shows them.
fn list_visible_folders(cgroup: &Path, mount: &Mount<'_>) -> Vec<PathBuf> {
    let below_root = cgroup.strip_prefix(&mount.root).ok().filter(|path| path.is_relative());
    below_root.into_iter().flat_map(Path::ancestors).map(|path| mount.at.join(path)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The limit of a process in `cgroups`, if a hierarchy of this `kind` is mounted from `root` and has these files.
    fn find_limit(cgroups: &str, kind: &str, root: &str, files: &[(&str, &str)]) -> Option<u64> {
        let dir = tempfile::tempdir().unwrap();
        for (name, content) in files {
            let file = dir.path().join(name);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, format!("{content}\n")).unwrap();
        }
        let mountinfo = format!("36 35 0:30 {root} {} rw - {kind} none rw\n", dir.path().display());
        read_lowest_limit(cgroups.as_bytes(), mountinfo.as_bytes())
    }

    #[test]
    fn v2_takes_the_lowest_limit_above_the_process() {
        let container = [("memory.max", "512"), ("memory.high", "max")];
        assert_eq!(find_limit("0::/\n", "cgroup2", "/", &container), Some(512));
        let host = [("a/b:c/memory.max", "900"), ("a/memory.high", "700"), ("other/memory.max", "1")];
        assert_eq!(find_limit("0::/a/b:c\n", "cgroup2", "/", &host), Some(700));
        assert_eq!(find_limit("0::/\n", "cgroup2", "/", &[("memory.max", "max")]), None);
    }

    #[test]
    fn v1_follows_the_memory_controller_and_the_root_of_its_mount() {
        let cgroups = "5:cpu:/other\n4:blkio,memory:/docker/1\n0::/\n";
        let limited = [("memory.limit_in_bytes", "512")];
        assert_eq!(find_limit(cgroups, "cgroup", "/docker/1", &limited), Some(512));
        assert_eq!(find_limit(cgroups, "cgroup", "/docker/2", &limited), None);
        let unlimited = [("docker/1/memory.limit_in_bytes", "9223372036854771712")];
        assert_eq!(find_limit(cgroups, "cgroup", "/", &unlimited), None);
    }
}
