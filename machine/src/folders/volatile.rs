//! Finds folders whose content does not survive a restart. Anyone who names a path in the web UI cannot see that it is one.

use std::path::Path;

use gossamer_world::mounts::{self, Mount};

/// File systems whose content ends with a boot, or with the container.
const VOLATILE_KINDS: [&[u8]; 4] = [b"tmpfs", b"devtmpfs", b"ramfs", b"overlay"];

/// Whether a restart would empty `path`, but not the data folder `dir`. Both are resolved.
pub(crate) fn is_volatile(dir: &Path, path: &Path, mountinfo: &[u8]) -> bool {
    let Some(mount) = mounts::find_mount(path, mountinfo) else { return false };
    if mounts::find_mount(dir, mountinfo).is_some_and(|own| own.at == mount.at) {
        return false;
    }
    VOLATILE_KINDS.contains(&mount.kind) || is_private_tmp(&mount)
}

/// Whether systemd has mounted this for `PrivateTmp`. It deletes the folder when the service stops.
pub(crate) fn is_private_tmp(mount: &Mount<'_>) -> bool {
    mount.root.to_string_lossy().contains("systemd-private-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_that_a_restart_empties_are_volatile() {
        let service = b"1 0 8:1 / / rw - ext4 /dev/sda1 rw\n\
            2 1 8:1 /tmp/systemd-private-1f-gossamer.service-a/tmp /tmp rw - ext4 /dev/sda1 rw\n\
            3 1 0:9 / /run rw - tmpfs tmpfs rw\n\
            4 1 8:17 / /mnt/b rw - ext4 /dev/sdb1 rw\n";
        let container =
            b"1 0 0:40 / / rw - overlay overlay rw\n2 1 8:1 /volumes/a /data rw - ext4 /dev/sda1 rw\n";
        let check =
            |dir: &str, path: &str, mountinfo: &[u8]| is_volatile(Path::new(dir), Path::new(path), mountinfo);
        let paths = ["/tmp/x", "/run/x", "/mnt/b", "/mnt/c"];
        assert_eq!(paths.map(|path| check("/var/lib/gossamer", path, service)), [true, true, false, false]);
        assert!(check("/data", "/mnt", container) && !check("/srv", "/mnt", container));
    }
}
