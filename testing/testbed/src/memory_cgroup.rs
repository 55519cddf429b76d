//! A cgroup with a memory limit, in which a program runs as in a container. It works with v1 and v2.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::ensure;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/memory-cgroup");

/// A cgroup without swap. Drop it after its processes have ended, or it stays.
pub struct MemoryCgroup {
    folder: PathBuf,
}

impl MemoryCgroup {
    /// Needs [`Need::MemoryCgroup`](crate::Need::MemoryCgroup).
    pub fn create(limit_mib: u64) -> anyhow::Result<MemoryCgroup> {
        let output = Command::new(SCRIPT).args(["create", &limit_mib.to_string()]).output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(MemoryCgroup { folder: String::from_utf8(output.stdout)?.trim().into() })
    }

    /// The words before a command that make it run in this cgroup, also on a host of a lab.
    pub fn command_prefix(&self) -> [String; 3] {
        // A host has a `/sys` of its own, without cgroups.
        let folder = format!("/proc/{}/root{}", std::process::id(), self.folder.display());
        [SCRIPT.to_owned(), "run".to_owned(), folder]
    }

    /// How many processes the kernel has killed for lack of memory.
    pub fn count_kills(&self) -> u64 {
        let v2 = self.read_field("memory.events", "oom_kill");
        v2.or_else(|| self.read_field("memory.oom_control", "oom_kill")).unwrap()
    }

    /// The resident memory of its processes in MiB, with the pages of their programs.
    pub fn resident_mib(&self) -> u64 {
        let processes = fs::read_to_string(self.folder.join("cgroup.procs")).unwrap();
        let read_kib =
            |pid: &str| find_field(&fs::read_to_string(format!("/proc/{pid}/status")).ok()?, "VmRSS:");
        processes.lines().filter_map(read_kib).sum::<u64>() >> 10
    }

    /// The most that the buffers of its sockets have held, in MiB. `None` with v2, where they count towards the limit.
    pub fn uncharged_socket_peak_mib(&self) -> Option<u64> {
        let text = fs::read_to_string(self.folder.join("memory.kmem.tcp.max_usage_in_bytes")).ok()?;
        Some(text.trim().parse::<u64>().ok()? >> 20)
    }

    fn read_field(&self, file: &str, name: &str) -> Option<u64> {
        find_field(&fs::read_to_string(self.folder.join(file)).ok()?, name)
    }
}

impl Drop for MemoryCgroup {
    fn drop(&mut self) {
        // An empty cgroup that stays does no harm.
        let _ = fs::remove_dir(&self.folder);
    }
}

/// The number after the word `name`.
fn find_field(text: &str, name: &str) -> Option<u64> {
    text.split_whitespace().skip_while(|word| *word != name).nth(1)?.parse().ok()
}
