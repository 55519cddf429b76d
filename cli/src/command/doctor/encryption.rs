//! Whether the folder is on an encrypted disk. Gossamer itself does not encrypt what it stores.
//!
//! # What it does not guarantee
//! - It knows only dm-crypt, which LUKS uses. It says nothing about a file system that names no device, such as Btrfs or ZFS.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::{major, minor};

use super::Check;
use super::folder::existing;

/// Says what was found; blocking. A disk without encryption is no warning, because it may be locked away.
pub(super) fn check(folder: &Path) -> Option<Check> {
    let number = fs::metadata(existing(folder)).ok()?.dev();
    let device = fs::canonicalize(format!("/sys/dev/block/{}:{}", major(number), minor(number))).ok()?;
    let found = match is_encrypted(&device) {
        true => "the folder is encrypted with LUKS or dm-crypt",
        false => "the folder is not on LUKS: whoever has the disk may be able to read the files",
    };
    Some(Check::ok("encryption", found))
}

/// Whether the device with this folder in `/sys` encrypts, or all devices below it do, as with LVM or RAID on LUKS.
fn is_encrypted(device: &Path) -> bool {
    let id = fs::read_to_string(device.join("dm/uuid")).unwrap_or_default();
    if ["CRYPT-LUKS", "CRYPT-PLAIN"].iter().any(|kind| id.starts_with(kind)) {
        return true;
    }
    let below: Vec<_> = fs::read_dir(device.join("slaves")).into_iter().flatten().flatten().collect();
    !below.is_empty() && below.iter().all(|entry| is_encrypted(&entry.path()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A volume counts as encrypted only if each of its disks is.
    #[test]
    fn volumes() {
        let sys = tempfile::tempdir().unwrap();
        let add = |device: &str, id: &str| {
            fs::create_dir_all(sys.path().join(device).join("dm")).unwrap();
            fs::write(sys.path().join(device).join("dm/uuid"), id).unwrap();
            is_encrypted(&sys.path().join("volume"))
        };
        assert!(!add("volume", "LVM-abc\n"));
        assert!(add("volume/slaves/first", "CRYPT-LUKS2-0123-data\n"));
        assert!(!add("volume/slaves/second", "CRYPT-INTEGRITY-data\n"));
    }
}
