//! Identifies the directory at a path by properties that outlast a restart of the machine, unlike device numbers.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};
use std::time::UNIX_EPOCH;

use rustix::fs::{statfs, statvfs};

/// File systems, by their number in `statfs(2)`, whose `f_fsid` comes from a UUID: ext4, btrfs, bcachefs, tmpfs. On
/// others, such as xfs, it comes from the device.
const FS_WITH_STABLE_ID: [u32; 4] = [0xef53, 0x9123_683e, 0xca45_1a4e, 0x0102_1994];
/// File systems in memory: tmpfs and ramfs.
const FS_IN_MEMORY: [u32; 2] = [0x0102_1994, 0x8584_58f6];
/// File systems that may give directories new inode numbers each time: overlays, as in containers, FUSE, FAT and exFAT.
const FS_WITH_UNSTABLE_INODES: [u32; 4] = [0x794c_7630, 0x6573_5546, 0x4d44, 0x2011_bab0];
/// How many symbolic links are followed at most, as in the kernel.
const MAX_SYMLINKS: usize = 40;

/// A directory. What its file system does not provide is not compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Directory {
    pub(super) inode: Option<u64>,
    /// When it was created, nanoseconds since 1970: inode numbers are reused.
    pub(super) born: Option<u64>,
}

impl Directory {
    fn of(metadata: &Metadata, kind: u32) -> Self {
        let born = metadata.created().ok().and_then(|born| born.duration_since(UNIX_EPOCH).ok());
        let born = born.and_then(|born| u64::try_from(born.as_nanos()).ok()).filter(|born| *born > 0);
        let is_numbered = !FS_WITH_UNSTABLE_INODES.contains(&kind);
        Directory { inode: is_numbered.then(|| metadata.ino()), born }
    }
}

/// Whether all facts that are known on both sides are equal; None if there are none.
fn agree<const N: usize>(facts: [(Option<u64>, Option<u64>); N]) -> Option<bool> {
    let known = facts.into_iter().filter_map(|(before, now)| Some(before? == now?));
    known.reduce(|all, is_equal| all && is_equal)
}

/// The identity of a folder, and of all folders above it that are on the same disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Fingerprint {
    /// The kind of file system, as `statfs(2)` reports it.
    pub(super) kind: u32,
    /// The id of the file system, if it has one that survives a reboot.
    pub(super) disk: Option<u64>,
    /// For a file system in memory: the id of the boot during which it existed.
    pub(super) boot: Option<String>,
    /// The folder first, the root of its disk last.
    pub(super) directories: Vec<Directory>,
}

/// What has become of a folder that has no node in it any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FolderChange {
    /// It is the same directory, or was removed from the one that contained it.
    Emptied,
    /// Nothing is mounted where its disk was.
    Unmounted,
    /// Another disk is mounted over it.
    Covered,
    /// It is a different directory, either recreated or on another disk.
    Another,
}

impl Fingerprint {
    /// Describes an existing directory, at a path without symbolic links.
    pub(super) fn of(folder: &Path) -> io::Result<Self> {
        let device = fs::metadata(folder)?.dev();
        // The width of this field differs between architectures; the numbers have 32 bits.
        let kind = statfs(folder)?.f_type as u32;
        let is_lasting = FS_WITH_STABLE_ID.contains(&kind);
        let disk = if is_lasting { Some(statvfs(folder)?.f_fsid).filter(|id| *id != 0) } else { None };
        let boot = FS_IN_MEMORY.contains(&kind).then(boot);
        let on_it = |folder: &Path| fs::metadata(folder).ok().filter(|metadata| metadata.dev() == device);
        let directories = folder.ancestors().map_while(on_it).map(|metadata| Directory::of(&metadata, kind));
        Ok(Fingerprint { kind, disk, boot, directories: directories.collect() })
    }

    /// Compares this identity with what is now at the path `folder`.
    pub(super) fn now(&self, folder: &Path) -> FolderChange {
        let mut above = folder.ancestors().enumerate();
        let there = above.find_map(|(level, folder)| Some((level, Fingerprint::of(folder).ok()?)));
        let Some((level, there)) = there else { return FolderChange::Another };
        let is_same = self.is(level, &there);
        if is_same == Some(true) {
            FolderChange::Emptied
        } else if self.is_unmounted(folder) {
            FolderChange::Unmounted
        } else if is_same.is_none() || self.boot.as_ref().is_some_and(|before| *before != boot()) {
            // Either no known fact differs, or the folder was in memory and no disk will bring it back.
            FolderChange::Emptied
        } else if level + there.directories.len() < self.directories.len() {
            FolderChange::Covered
        } else {
            FolderChange::Another
        }
    }

    /// Whether an existing directory is the one that was `level` levels above the folder; None if that is unknown.
    fn is(&self, level: usize, there: &Fingerprint) -> Option<bool> {
        match (self.directories.get(level), there.directories.first()) {
            (Some(before), Some(now))
                if self.kind == there.kind && agree([(self.disk, there.disk)]) != Some(false) =>
            {
                agree([(before.inode, now.inode), (before.born, now.born)])
            }
            _ => Some(false),
        }
    }

    /// Whether the mount point of the folder's disk is now an ordinary directory, or gone. This cannot be detected if what was mounted was
    /// another part of the same disk.
    fn is_unmounted(&self, folder: &Path) -> bool {
        let root = self.directories.len().checked_sub(1).and_then(|levels| folder.ancestors().nth(levels));
        let Some((root, above)) = root.and_then(|root| Some((root, root.parent()?))) else { return false };
        match (fs::metadata(root), fs::metadata(above)) {
            (Ok(root), Ok(above)) => root.dev() == above.dev(),
            (Err(error), _) => error.kind() == io::ErrorKind::NotFound,
            (Ok(_), Err(_)) => false,
        }
    }

    /// Whether the folder is on the root file system, and not on a mounted disk.
    pub(super) fn is_on_root(&self, folder: &Path) -> bool {
        folder.ancestors().count() == self.directories.len()
    }
}

/// The id that Linux generates at every boot.
fn boot() -> String {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

/// The absolute path without symbolic links, `.` and `..`. Parts that do not exist are kept, as a link may lead to a
/// disk that is not mounted.
pub fn resolved(path: &Path) -> PathBuf {
    let mut whole = PathBuf::from("/");
    let mut rest: Vec<PathBuf> = parts(path);
    let mut links = 0;
    while let Some(part) = rest.pop() {
        if part == Path::new("..") {
            whole.pop();
            continue;
        }
        // A part that begins with a slash leads back to the root.
        let next = whole.join(part);
        match fs::read_link(&next) {
            Ok(target) if links < MAX_SYMLINKS => {
                links += 1;
                rest.extend(parts(&target));
            }
            _ => whole = next,
        }
    }
    whole
}

/// The parts of a path, the last one first.
fn parts(path: &Path) -> Vec<PathBuf> {
    let parts = path.components().rev().filter(|part| *part != Component::CurDir);
    parts.map(|part| PathBuf::from(part.as_os_str())).collect()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    /// A folder counts as emptied if it was emptied, or removed alone or with its parent. It counts as another one if it or its parent was
    /// recreated.
    #[test]
    fn what_became_of_it() {
        let dir = tempfile::tempdir().unwrap();
        let top = resolved(dir.path());
        let (above, folder) = (top.join("above"), top.join("above/folder"));
        fs::create_dir_all(&folder).unwrap();
        let fingerprint = Fingerprint::of(&folder).unwrap();
        assert!(
            fingerprint.directories.len() > 2 && fingerprint.directories[0].inode.is_some(),
            "{fingerprint:?}"
        );
        assert_eq!(fingerprint.now(&folder), FolderChange::Emptied);
        // The folder is renamed, not removed: otherwise the next one could get its inode number.
        fs::rename(&folder, top.join("old")).unwrap();
        assert_eq!(fingerprint.now(&folder), FolderChange::Emptied, "removed");
        fs::create_dir(&folder).unwrap();
        assert_eq!(fingerprint.now(&folder), FolderChange::Another, "made anew");
        fs::rename(&above, top.join("older")).unwrap();
        assert_eq!(fingerprint.now(&folder), FolderChange::Emptied, "removed with the one above");
        fs::create_dir(&above).unwrap();
        assert_eq!(fingerprint.now(&folder), FolderChange::Another, "what was above it is another");
        fs::rename(top.join("old"), &folder).unwrap();
        assert_eq!(fingerprint.now(&folder), FolderChange::Emptied, "back again");
    }

    /// A property that the file system does not provide is ignored; a single property that differs makes it another directory.
    #[test]
    fn unknown() {
        let fingerprint = |kind, disk, inode, born| Fingerprint {
            kind,
            disk,
            directories: vec![Directory { inode, born }],
            ..Fingerprint::default()
        };
        let (one, two) = (Some(1), Some(2));
        let before = fingerprint(1, one, one, one);
        for (now, expected) in [
            (fingerprint(1, one, one, one), Some(true)),
            (fingerprint(1, None, one, None), Some(true)),
            (fingerprint(1, one, None, None), None),
            (fingerprint(1, one, one, two), Some(false)),
            (fingerprint(1, one, two, one), Some(false)),
            (fingerprint(1, two, one, one), Some(false)),
            (fingerprint(2, one, one, one), Some(false)),
        ] {
            assert_eq!(before.is(0, &now), expected, "{now:?}");
            assert_eq!(before.is(1, &now), Some(false), "nothing is known of what was above");
        }
    }

    /// Links are followed even if their target does not exist, and a loop of links ends.
    #[test]
    fn links() {
        let dir = tempfile::tempdir().unwrap();
        let top = fs::canonicalize(dir.path()).unwrap();
        fs::create_dir(top.join("real")).unwrap();
        symlink("real", top.join("near")).unwrap();
        symlink(top.join("near/away/disk"), top.join("far")).unwrap();
        symlink("round", top.join("round")).unwrap();
        assert_eq!(resolved(&top.join("near/./x/../y")), top.join("real/y"));
        assert_eq!(resolved(&top.join("far/gossamer")), top.join("real/away/disk/gossamer"));
        assert!(resolved(&top.join("round/x")).ends_with("round/x"));
    }
}
