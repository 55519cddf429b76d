//! The symbolic links on the disk. All calls block, and none follows a link without having checked it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use gossamer_sync::rule::{Barred, Bounds, Links};

use crate::Modified;
use crate::link::{SkippedLink, resolve_target};

/// Linux follows no longer chain.
const MAX_HOPS: usize = 40;

/// Decides which links of a folder are synced.
pub(super) struct LinkCheck {
    root: PathBuf,
    bounds: Bounds,
}

impl LinkCheck {
    pub(super) fn new(root: &Path) -> LinkCheck {
        LinkCheck { root: root.to_owned(), bounds: Bounds::new(root, Links::Inside) }
    }

    /// Judges the link at `path` as if it had this name. Each link that it leads through has to pass, too: the user may have made one that
    /// leads out.
    pub(super) fn check(&self, name: &str, path: &Path) -> Result<(), SkippedLink> {
        if cfg!(windows) {
            return Err(SkippedLink::Windows);
        }
        let mut parts = resolve_target(name, &read_target(path).map_err(|_| SkippedLink::Invalid)?)?;
        for _ in 0..MAX_HOPS {
            let Some((length, target)) = self.find_first_link(&parts) else {
                return self.bounds.check(&parts.join("/")).map_err(|barred| match barred {
                    Barred::Outside => SkippedLink::Outside,
                    Barred::Own(_) => SkippedLink::Own,
                });
            };
            let rest = parts.split_off(length);
            parts = resolve_target(&parts.join("/"), &target)?;
            parts.extend(rest);
        }
        // It leads nowhere.
        Ok(())
    }

    /// How many parts of a path name the first link on it, and its target.
    fn find_first_link(&self, parts: &[String]) -> Option<(usize, Vec<u8>)> {
        let mut path = self.root.clone();
        for (part, length) in parts.iter().zip(1..) {
            path.push(part);
            if path.symlink_metadata().ok()?.is_symlink() {
                return Some((length, read_target(&path).ok()?));
            }
        }
        None
    }
}

pub(super) fn read_target(link: &Path) -> io::Result<Vec<u8>> {
    Ok(fs::read_link(link)?.into_os_string().into_encoded_bytes())
}

/// Makes a link with this modification time.
#[cfg(unix)]
pub(in crate::real) fn make_link(link: &Path, target: &[u8], modified: Modified) -> io::Result<()> {
    use std::os::unix::ffi::OsStrExt;
    std::os::unix::fs::symlink(std::ffi::OsStr::from_bytes(target), link)?;
    set_link_time(link, modified)
}

#[cfg(unix)]
pub(super) fn set_link_time(link: &Path, modified: Modified) -> io::Result<()> {
    use rustix::fs::{AtFlags, CWD, Timespec, Timestamps};
    let time = Timespec { tv_sec: modified.seconds, tv_nsec: modified.nanos.into() };
    let times = Timestamps { last_access: time, last_modification: time };
    let set = rustix::fs::utimensat(CWD, link, &times, AtFlags::SYMLINK_NOFOLLOW);
    gossamer_world::user_file::ignore_unsupported(set.map_err(io::Error::from))
}

/// No link is synced on Windows.
#[cfg(windows)]
pub(in crate::real) fn make_link(_: &Path, _: &[u8], _: Modified) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(windows)]
pub(super) fn set_link_time(_: &Path, _: Modified) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
