//! Disks of a host, mounted in the namespace of their test.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use super::Hosts;

/// A disk in memory that keeps its files while it is not mounted.
pub(crate) struct Disk {
    files: PathBuf,
    pub(crate) mount_point: PathBuf,
}

impl Disk {
    /// Creates a disk and its mount point, and mounts it there.
    pub(crate) fn plug(hosts: &Hosts, host: &str, name: &str, mount_point: PathBuf) -> Disk {
        Disk::plug_sized(hosts, host, name, mount_point, "50%")
    }

    /// Like [`Disk::plug`], with a size as tmpfs takes it.
    pub(crate) fn plug_sized(
        hosts: &Hosts,
        host: &str,
        name: &str,
        mount_point: PathBuf,
        size: &str,
    ) -> Disk {
        let files = hosts.path(host).join(name);
        fs::create_dir(&files).unwrap();
        fs::create_dir_all(&mount_point).unwrap();
        let disk = Disk { files, mount_point };
        run("mount", &["-t", "tmpfs", "-o", &format!("size={size}"), "tmpfs"], &[&disk.files]);
        disk.mount();
        disk
    }

    pub(crate) fn mount(&self) {
        run("mount", &["--bind"], &[&self.files, &self.mount_point]);
    }

    pub(crate) fn unmount(&self) {
        run("umount", &[], &[&self.mount_point]);
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // Unmounts lazily, because a process may still run there after a failure. Errors are ignored: the disk may not be mounted.
        for at in [&self.mount_point, &self.files] {
            let _ = Command::new("umount").arg("-l").arg(at).output();
        }
    }
}

#[track_caller]
fn run(program: &str, options: &[&str], paths: &[&PathBuf]) {
    let output = Command::new(program).args(options).args(paths).output().unwrap();
    assert!(output.status.success(), "{program} {paths:?}: {output:?}");
}
