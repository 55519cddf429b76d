//! How far the copy of a local folder reaches, whether it reads or writes.

use std::fs;
use std::path::{Path, PathBuf};

use super::Mode;
use super::own::{Own, OwnPaths};
use crate::walk::plain;

/// Which symbolic links below a folder are followed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Links {
    /// Those that stay in the folder.
    #[default]
    Inside,
    /// Also those that lead out of it.
    All,
}

/// Why a copy stops at a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Barred {
    /// It is such a link, or lies behind one.
    #[error("a symbolic link leads out of the folder here; --follow-links follows it")]
    Outside,
    /// It is such a folder, or lies in one.
    #[error("this is {0}, which copies of folders leave alone")]
    Own(Own),
}

/// The limits for one local folder, which need not exist. Paths are relative to it.
#[derive(Clone, Debug)]
pub struct Bounds {
    /// Absolute, and without links.
    root: PathBuf,
    links: Links,
    own: OwnPaths,
}

impl Bounds {
    /// The folder itself may be behind links: the user has named it. Blocks.
    pub fn new(top: &Path, links: Links) -> Bounds {
        Bounds { root: resolve(top), links, own: OwnPaths::find() }
    }

    /// Refuses a folder that has credentials. Others of Gossamer's own may be named, to copy files back from them. Blocks.
    pub fn check_top(&self) -> Result<(), Barred> {
        // A data folder may share a disk's top with other folders.
        if self.own.judge_folder(&self.root) == Some(Own::Data) {
            return Err(Barred::Own(Own::Data));
        }
        if self.root.ancestors().any(|above| self.own.judge_name(above) == Some(Own::Settings)) {
            return Err(Barred::Own(Own::Settings));
        }
        Ok(())
    }

    /// Checks where a path leads, with all links on the way. Blocks.
    pub fn check(&self, path: &str) -> Result<(), Barred> {
        if let Some(own) = self.find_own_by_name(path) {
            return Err(Barred::Own(own));
        }
        let real = resolve(&self.root.join(path));
        if self.links == Links::Inside && !real.starts_with(&self.root) {
            return Err(Barred::Outside);
        }
        let own = self.list_way(&real).find_map(|part| self.own.judge_folder(part));
        own.map_or(Ok(()), |own| Err(Barred::Own(own)))
    }

    /// Whether the names in a path show that it is Gossamer's own. Does not touch the disk.
    pub fn find_own_by_name(&self, path: &str) -> Option<Own> {
        if !Path::new(path).iter().any(|part| self.own.may_end_with(part)) {
            return None;
        }
        self.list_way(&self.root.join(path)).find_map(|part| self.own.judge_name(part))
    }

    /// Judges a folder that no link leads to, if those above it have passed. Blocks.
    pub(crate) fn find_own_folder(&self, path: &str) -> Option<Own> {
        self.own.judge_folder(&self.root.join(path))
    }

    /// The same for a file.
    pub(crate) fn find_own_file(&self, path: &str) -> Option<Own> {
        self.own.judge_name(&self.root.join(path))
    }

    /// The mode of what a path leads to, less what the folders on the way there keep from others. Blocks.
    pub fn find_effective_mode(&self, path: &str) -> Mode {
        let real = resolve(&self.root.join(path));
        let read = |path: &Path| fs::metadata(path).map_or(Mode::OPEN, |metadata| Mode::of(&metadata));
        self.list_way(&real).skip(1).fold(read(&real), |mode, folder| mode.behind(read(folder)))
    }

    /// The path and the folders above it, up to those that it shares with the top.
    fn list_way<'a>(&'a self, path: &'a Path) -> impl Iterator<Item = &'a Path> {
        path.ancestors().take_while(|part| !self.root.starts_with(part))
    }
}

/// The absolute path without links, as far as it exists.
pub(crate) fn resolve(path: &Path) -> PathBuf {
    let path = std::path::absolute(Path::new(".").join(path)).unwrap_or_else(|_| path.to_owned());
    let resolve_from = |above: &Path| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?));
    plain(&path.ancestors().find_map(resolve_from).unwrap_or_else(|| path.clone()))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    #[test]
    fn links_and_own_folders() {
        let dir = tempfile::tempdir().unwrap();
        let at = |path: &str| dir.path().join(path);
        for folder in ["out", "top/closed", "top/node", "top/.config"] {
            fs::create_dir_all(at(folder)).unwrap();
        }
        fs::write(at("top/node/format"), "gossamer node 3\n").unwrap();
        fs::write(at("top/closed/file"), "").unwrap();
        fs::set_permissions(at("top/closed"), fs::Permissions::from_mode(0o700)).unwrap();
        for (link, target) in [
            ("away", "../out"),
            ("hop", "away"),
            ("near", "closed/file"),
            ("data", "node/format"),
            ("c", ".config"),
        ] {
            symlink(target, at("top").join(link)).unwrap();
        }
        symlink("top", at("alias")).unwrap();
        let inside = Bounds::new(&at("alias"), Links::Inside);
        let all = Bounds::new(&at("alias"), Links::All);
        for path in ["away", "hop/new/file"] {
            assert_eq!([inside.check(path), all.check(path)], [Err(Barred::Outside), Ok(())], "{path}");
        }
        for path in ["node/", "data", "c/gossamer/login", "x/.Config/Gossamer", "a/.gossamer-replaced/b"] {
            assert!(matches!(all.check(path), Err(Barred::Own(_))), "{path}");
        }
        for path in ["", "near", "new/file", ".config/gossamer-other", "gossamer/"] {
            assert_eq!(inside.check(path), Ok(()), "{path}");
        }
        assert_eq!(inside.find_effective_mode("near").bits() & 0o077, 0);
        let is_refused = |top: &str| Bounds::new(&at(top), Links::All).check_top().is_err();
        assert!(is_refused("top/node") && is_refused("top/c/gossamer/pairs") && !is_refused("top/c"));
    }
}
