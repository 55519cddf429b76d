//! Finds out what is mounted where. `fstab(5)` says what should be mounted, and `/proc/self/mountinfo` what is.
//!
//! Invalid lines are skipped, so nothing here fails.

use std::ffi::OsString;
use std::fmt::Write;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

/// The mount points in an fstab, including those that are mounted only on request (`noauto`).
pub fn wanted(fstab: &[u8]) -> Vec<PathBuf> {
    let wanted = |line| {
        let mut words = words(line);
        words.next().filter(|what| !what.starts_with(b"#"))?;
        let (at, kind) = (words.next()?, words.next());
        (kind != Some(b"ignore")).then(|| path(at)).flatten()
    };
    lines(fstab).filter_map(wanted).collect()
}

/// The volume of a `crypttab(5)` that an fstab mounts at this mount point, as `/dev/mapper/NAME`.
pub fn encrypted_volume(mount_point: &Path, fstab: &[u8], crypttab: &[u8]) -> Option<String> {
    let line = lines(fstab).rfind(|line| wanted(line).iter().any(|at| at == mount_point))?;
    let name = words(line).next()?.strip_prefix(b"/dev/mapper/")?;
    let is_listed = lines(crypttab).any(|line| words(line).next() == Some(name) && !name.starts_with(b"#"));
    is_listed.then(|| String::from_utf8_lossy(name).into_owned())
}

/// A line of mountinfo.
#[derive(Debug, PartialEq, Eq)]
pub struct Mount<'a> {
    /// The mount point.
    pub at: PathBuf,
    /// The folder of the file system that is seen there. Only for a bind mount or a subvolume is it not `/`.
    pub root: PathBuf,
    /// The number of its device, such as `8:1`.
    pub device: &'a [u8],
    /// The type of the file system, such as `ext4` or `fuse.sshfs`.
    pub kind: &'a [u8],
    /// What is mounted, such as `/dev/sda1`.
    pub source: PathBuf,
}

/// The current mount points. What the kernel would only mount on first access (`autofs`) does not count.
pub fn mounted(mountinfo: &[u8]) -> Vec<PathBuf> {
    mounts(mountinfo).map(|mount| mount.at).collect()
}

/// The type of the file system that a folder is on, such as `ext4` or `fuse.sshfs`. The path must have no symbolic links.
pub fn kind<'a>(folder: &Path, mountinfo: &'a [u8]) -> Option<&'a [u8]> {
    find_mount(folder, mountinfo).map(|mount| mount.kind)
}

/// The mount that a folder is in. The path must have no symbolic links.
pub fn find_mount<'a>(folder: &Path, mountinfo: &'a [u8]) -> Option<Mount<'a>> {
    // If several file systems have the same mount point, the last one hides the others.
    let above = mounts(mountinfo).filter(|mount| folder.starts_with(&mount.at));
    above.max_by_key(|mount| mount.at.components().count())
}

/// All current mounts, in the order in which they were made.
pub fn mounts(mountinfo: &[u8]) -> impl Iterator<Item = Mount<'_>> {
    lines(mountinfo).filter_map(|line| {
        let words: Vec<&[u8]> = words(line).collect();
        // There may be any number of other fields between the options and the type.
        let mut last = words.iter().skip(6).skip_while(|word| **word != b"-").skip(1).copied();
        let kind = last.next().filter(|kind| *kind != b"autofs")?;
        let source = OsString::from_vec(unescaped(last.next().unwrap_or_default())).into();
        Some(Mount {
            at: path(words[4])?,
            root: path(words[3]).unwrap_or_default(),
            device: words[2],
            kind,
            source,
        })
    })
}

/// The innermost mount point at or above a folder where something should be mounted but is not, so that the folder is on the underlying
/// disk instead. All paths must have no symbolic links.
pub fn missing<'a>(folder: &Path, wanted: &'a [PathBuf], mounted: &[PathBuf]) -> Option<&'a Path> {
    let depth = |at: &&PathBuf| at.components().count();
    let above = |at: &&PathBuf| folder.starts_with(at);
    // The root is always mounted, even if this process does not see it.
    let on = mounted.iter().filter(above).map(|at| depth(&at)).max().unwrap_or(1);
    wanted.iter().filter(above).filter(|at| depth(at) > on.max(1)).max_by_key(depth).map(PathBuf::as_path)
}

/// Escapes bytes as a UTF-8 field of fstab or mountinfo. Blanks and everything ambiguous are written like `\040`.
pub fn escaped(bytes: &[u8]) -> String {
    let mut word = String::with_capacity(bytes.len());
    let escape = |word: &mut String, bytes: &[u8]| {
        // Writing to a string does not fail.
        bytes.iter().for_each(|byte| _ = write!(word, "\\{byte:03o}"));
    };
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            if letter.is_whitespace() || letter.is_control() || matches!(letter, '\\' | '#') {
                escape(&mut word, letter.encode_utf8(&mut [0; 4]).as_bytes());
            } else {
                word.push(letter);
            }
        }
        escape(&mut word, chunk.invalid());
    }
    word
}

/// The bytes that an escaped word stands for.
pub fn unescaped(word: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(word.len());
    let mut rest = word;
    loop {
        let (byte, after) = match rest {
            [b'\\', high @ b'0'..=b'3', middle @ b'0'..=b'7', low @ b'0'..=b'7', after @ ..] => {
                ((high - b'0') << 6 | (middle - b'0') << 3 | (low - b'0'), after)
            }
            [byte, after @ ..] => (*byte, after),
            [] => return bytes,
        };
        bytes.push(byte);
        rest = after;
    }
}

fn lines(text: &[u8]) -> impl DoubleEndedIterator<Item = &[u8]> {
    text.split(|byte| *byte == b'\n')
}

fn words(line: &[u8]) -> impl Iterator<Item = &[u8]> {
    line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty())
}

/// Parses a mount point; `None` if the word is no absolute path, as for swap space. Superfluous slashes, such as trailing ones, are
/// removed.
fn path(word: &[u8]) -> Option<PathBuf> {
    let path = PathBuf::from(OsString::from_vec(unescaped(word)));
    path.is_absolute().then(|| path.components().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::{Kernel, Random};

    const FSTAB: &[u8] = b"# /etc/fstab: static file system information.\n\
        UUID=5f0c1f6e-1111 / ext4 errors=remount-ro 0 1\n\
        \t LABEL=data\t/srv/my\\040disk/\text4 noauto,nofail\n\
        /dev/disk/by-id/x  /mnt//backup\r\n\
        UUID=0 none swap sw 0 0\n/swapfile swap swap defaults 0 0\n\
        /big/part /srv/part none bind\n  #/dev/sdb /old ext4\nserver:/x /home/ignored ignore\nalone\n\n\
        //nas/share /mnt/nas cifs credentials=/etc/x,x-systemd.automount";

    const MOUNTS: &[u8] = b"28 1 254:0 / / rw,relatime - ext4 /dev/vda rw\n\
        36 28 8:1 /@x /mnt/backup rw,noatime master:1 shared:7 - btrfs /dev/sda1 rw\n\
        37 28 0:50 / /mnt/nas rw - autofs systemd-1 rw\n\
        38 28 8:2 / /mnt/with\\040blank rw - ext4 /dev/sdb rw\nnonsense\n1 2 3 4 5 6 7 -\n";

    /// An fstab as people write it, and mounts as the kernel reports them.
    #[test]
    fn both_texts() {
        let wanted = wanted(FSTAB);
        let expected = ["/", "/srv/my disk", "/mnt/backup", "/srv/part", "/mnt/nas"];
        assert_eq!(wanted, expected.map(PathBuf::from));
        let mounted = mounted(MOUNTS);
        assert_eq!(mounted, ["/", "/mnt/backup", "/mnt/with blank"].map(PathBuf::from));
        for (folder, expected) in [
            ("/srv/my disk", Some("/srv/my disk")),
            ("/srv/my disk/gossamer/x", Some("/srv/my disk")),
            ("/srv/my disks", None),
            ("/srv", None),
            ("/mnt/backup/gossamer", None),
            ("/mnt/nas/gossamer", Some("/mnt/nas")),
            ("/var/lib/gossamer", None),
        ] {
            assert_eq!(missing(Path::new(folder), &wanted, &mounted), expected.map(Path::new), "{folder}");
        }
        for (folder, expected) in [("/mnt/backup/x", "btrfs"), ("/mnt/nas", "ext4"), ("/mnt", "ext4")] {
            assert_eq!(kind(Path::new(folder), MOUNTS), Some(expected.as_bytes()), "{folder}");
        }
        let backup = find_mount(Path::new("/mnt/backup/x"), MOUNTS).unwrap();
        assert_eq!([backup.root, backup.source], ["/@x", "/dev/sda1"].map(PathBuf::from));
        // Another disk is mounted further down. Where no mount is known, the root counts as mounted.
        let further = [PathBuf::from("/srv/part/inner")];
        assert_eq!(missing(Path::new("/srv/part/inner/x"), &wanted, &further), None);
        assert_eq!(missing(Path::new("/var"), &wanted, &[]), None);
    }

    /// Every path survives a round trip through both formats: tested with thousands of paths of special characters and of arbitrary bytes.
    #[test]
    fn any_path() {
        const LETTERS: &[u8] = b" \t\n\\#/=.:0417a\xc3\xa4\xff\x7f\x85";
        for seed in 0..5000 {
            let random: Vec<u8> = Kernel.id().into_iter().cycle().take(seed % 40).collect();
            let among = |byte: &u8| LETTERS[usize::from(*byte) % LETTERS.len()];
            let name: Vec<u8> = if seed % 3 == 0 { random } else { random.iter().map(among).collect() };
            let name: Vec<u8> = name.into_iter().filter(|byte| *byte != 0).collect();
            let word = escaped(&name);
            assert_eq!(unescaped(word.as_bytes()), name, "{word:?}");
            let path: PathBuf =
                Path::new("/").join(PathBuf::from(OsString::from_vec([b"/x", &name[..]].concat())));
            let path: PathBuf = path.components().collect();
            let fstab = format!("# a\nUUID=1 /x{word} ext4 defaults 0 2\nUUID=2 /after ext4\n");
            assert_eq!(wanted(fstab.as_bytes()), [path.clone(), PathBuf::from("/after")], "{fstab:?}");
            let info = format!("36 28 8:1 / /x{word} rw,noatime master:1 - ext4 /dev/sda1 rw\n");
            assert_eq!(mounted(info.as_bytes()), [path], "{info:?}");
        }
    }
}
