//! A folder that another laptop has renamed is made anew here, its files are moved, and it is removed. This gives the new one its mode.
//! So it does for a private folder that was removed and is made again, as for a file that returns from the trash.
//!
//! # What it does not guarantee
//! - A rename that takes several runs keeps only the mode that the store has.

use std::collections::{HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use gossamer_sync::rule::Mode;
use parking_lot::Mutex;

/// After this many new folders, the earlier ones are forgotten.
const MAX_FOLDERS: usize = 100_000;

#[derive(Default)]
pub(super) struct Successors(Mutex<Known>);

#[derive(Default)]
struct Known {
    made: HashSet<PathBuf>,
    /// The new folder into which files of a former one have moved.
    by_former: HashMap<PathBuf, PathBuf>,
    /// The modes of the private folders that were removed.
    removed: HashMap<PathBuf, Mode>,
}

impl Successors {
    /// Blocks.
    pub(super) fn note_made(&self, folder: &Path) -> io::Result<()> {
        let mut known = self.0.lock();
        let former_mode = known.removed.remove(folder);
        if known.made.len().max(known.by_former.len()) >= MAX_FOLDERS {
            *known = Known::default();
        }
        known.made.insert(folder.to_owned());
        former_mode.map_or(Ok(()), |mode| mode.restrict(folder))
    }

    pub(super) fn has_made(&self, folder: &Path) -> bool {
        self.0.lock().made.contains(folder)
    }

    pub(super) fn note_moved(&self, from: &Path, to: &Path) {
        let mut known = self.0.lock();
        for (former, new) in from.ancestors().zip(to.ancestors()).skip(1) {
            if former == new || !known.made.contains(new) {
                break;
            }
            known.by_former.insert(former.to_owned(), new.to_owned());
        }
    }

    /// Removes an empty folder. Blocks.
    pub(super) fn remove(&self, folder: &Path) -> io::Result<()> {
        let mode = Mode::of(&folder.symlink_metadata()?);
        std::fs::remove_dir(folder)?;
        let mut known = self.0.lock();
        if mode.is_private() && known.removed.len() < MAX_FOLDERS {
            known.removed.insert(folder.to_owned(), mode);
        }
        let successor = known.by_former.remove(folder);
        match successor.filter(|successor| mode.is_private() && successor.is_dir()) {
            Some(successor) => mode.restrict(&successor),
            None => Ok(()),
        }
    }
}
