//! Mount tables: a path is read as it was written, and a folder's disk is reported as missing only if fstab lists a disk for it.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

use gossamer_world::cgroup::list_limit_files;
use gossamer_world::mounts::{encrypted_volume, escaped, missing, mounted, unescaped, wanted};

/// The input is parsed as fstab, crypttab, mountinfo and the cgroups of a process. It is also split into names, which are written as fstab
/// and mountinfo, and read back.
pub fn run(bytes: &[u8]) {
    let (wanted_there, mounted_there) = (wanted(bytes), mounted(bytes));
    for path in wanted_there.iter().chain(&mounted_there) {
        assert!(path.is_absolute() && !path.components().any(|part| part == Component::CurDir), "{path:?}");
        assert!(
            encrypted_volume(path, bytes, bytes)
                .is_none_or(|name| !name.is_empty() && wanted_there.contains(path))
        );
        let folder = path.join("folder");
        if let Some(disk) = missing(&folder, &wanted_there, &mounted_there) {
            assert!(folder.starts_with(disk) && wanted_there.iter().any(|wanted| wanted == disk));
            assert!(!mounted_there.iter().any(|mounted| mounted == disk), "{disk:?} is mounted");
        }
    }
    let cgroup_mounts = b"1 0 0:1 / /v1 rw - cgroup none rw\n2 0 0:2 /a /v2 rw - cgroup2 none rw\n";
    for file in list_limit_files(bytes, cgroup_mounts) {
        assert!(file.starts_with("/v1") || file.starts_with("/v2"), "{file:?}");
    }
    let names = || bytes.split(|byte| *byte == 0).filter(|name| !name.is_empty());
    let expected: Vec<PathBuf> =
        names().map(|name| Path::new("/").join(OsStr::from_bytes(name)).components().collect()).collect();
    let mut texts = [String::new(), String::new()];
    for name in names() {
        let word = escaped(name);
        assert_eq!(unescaped(word.as_bytes()), name);
        assert!(!word.contains(|letter: char| letter.is_whitespace() || letter.is_control()), "{word:?}");
        texts[0] += &format!("UUID=1\t/{word}  ext4 defaults 0 2\n# /{word}\n");
        texts[1] += &format!("36 35 98:0 / /{word} rw,noatime master:1 - ext4 /dev/sda1 rw\n");
    }
    assert_eq!(wanted(texts[0].as_bytes()), expected, "{}", texts[0]);
    assert_eq!(mounted(texts[1].as_bytes()), expected, "{}", texts[1]);
}
