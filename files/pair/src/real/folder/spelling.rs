//! Tells a name that exists from one that the disk merely takes for it, such as `Notes` for `notes`.
//!
//! Only a listing shows how a name is spelled. Each folder may have rules of its own, so no disk is assumed to tell all names apart. The
//! listings are kept for a moment, or else each look would read a whole folder.
//!
//! # What it does not guarantee
//! - After a rename between twins, the former name may count as exact until the change is reported, for at most [`KEEP_TIME`].

use std::collections::{HashMap, HashSet};
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use gossamer_sync::names::folded;
use parking_lot::{Mutex, MutexGuard};

const KEEP_TIME: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Spellings(Mutex<Listings>);

#[derive(Default)]
struct Listings {
    /// When the oldest of them was read.
    since: Option<Instant>,
    by_folder: HashMap<PathBuf, HashSet<OsString>>,
}

impl Spellings {
    /// Whether what the disk has found at `path` is spelled differently. Blocks.
    pub(super) fn is_twin(&self, path: &Path) -> io::Result<bool> {
        let (Some(folder), Some(leaf)) = (path.parent(), path.file_name()) else { return Ok(false) };
        if self.lock().by_folder.get(folder).is_some_and(|names| names.contains(leaf)) {
            return Ok(false);
        }
        let names = match fs::read_dir(folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            entries => entries?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<HashSet<_>>>()?,
        };
        let is_twin = has_only_twin(&names, leaf);
        let mut listings = self.lock();
        listings.since.get_or_insert_with(Instant::now);
        listings.by_folder.insert(folder.to_owned(), names);
        Ok(is_twin)
    }

    pub(super) fn note_added(&self, path: &Path) {
        self.change(path, |names, leaf| names.insert(leaf.to_owned()));
    }

    pub(super) fn note_removed(&self, path: &Path) {
        self.change(path, |names, leaf| names.remove(leaf));
    }

    pub(super) fn forget(&self, folder: &Path) {
        self.lock().by_folder.remove(folder);
    }

    pub(super) fn forget_all(&self) {
        *self.lock() = Listings::default();
    }

    fn change(&self, path: &Path, change: impl FnOnce(&mut HashSet<OsString>, &OsStr) -> bool) {
        if let (Some(folder), Some(leaf)) = (path.parent(), path.file_name())
            && let Some(names) = self.lock().by_folder.get_mut(folder)
        {
            change(names, leaf);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Listings> {
        let mut listings = self.0.lock();
        if listings.since.is_some_and(|since| since.elapsed() > KEEP_TIME) {
            *listings = Listings::default();
        }
        listings
    }
}

/// A name that is missing without a twin was removed a moment ago.
fn has_only_twin(names: &HashSet<OsString>, leaf: &OsStr) -> bool {
    if names.contains(leaf) {
        return false;
    }
    let wanted = folded(&leaf.to_string_lossy());
    names.iter().any(|name| folded(&name.to_string_lossy()) == wanted)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As if the disk had found each of these paths.
    #[test]
    fn twins() {
        let dir = tempfile::tempdir().unwrap();
        let spellings = Spellings::default();
        let at = |leaf: &str| dir.path().join(leaf);
        fs::write(at("Käse"), "").unwrap();
        let twins = ["Käse", "käse", "Ka\u{308}se", "gone"].map(|leaf| spellings.is_twin(&at(leaf)).unwrap());
        assert_eq!(twins, [false, true, true, false]);
        fs::rename(at("Käse"), at("käse")).unwrap();
        assert!(!spellings.is_twin(&at("käse")).unwrap() && spellings.is_twin(&at("Käse")).unwrap());
    }
}
