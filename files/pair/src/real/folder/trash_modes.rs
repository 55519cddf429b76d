//! The folders in the trash keep the modes of the private folders that their files came from.
//!
//! # Invariants
//! - A file that leaves the trash is not readable by more users because its folder had to be made again.

use std::io;
use std::path::Path;

use gossamer_sync::rule::Mode;

use super::successors::Successors;
use crate::Name;
use crate::trash::Label;

/// A rename into or out of the trash.
pub(super) struct Passage {
    direction: Direction,
    /// How many folders the original name has.
    depth: usize,
}

enum Direction {
    IntoTrash,
    ToOwnFolder,
    ToOtherFolder,
}

impl Passage {
    /// `None` for any other rename.
    pub(super) fn of(from: &Name, to: &Name) -> Option<Passage> {
        let read_label = |name: &Name| name.is_in_state_folder().then(|| Label::read(name)).flatten();
        let (direction, original) = match (read_label(from), read_label(to)) {
            (None, Some(label)) => (Direction::IntoTrash, label.original),
            (Some(label), None) if label.original.parent() == to.parent() => {
                (Direction::ToOwnFolder, label.original)
            }
            (Some(label), None) => (Direction::ToOtherFolder, label.original),
            _ => return None,
        };
        Some(Passage { direction, depth: original.ancestors().count() })
    }

    /// Comes before the rename. Folders that the user has made stay as they are. Blocks.
    pub(super) fn carry_modes(&self, from: &Path, to: &Path, successors: &Successors) -> io::Result<()> {
        for (former, height) in from.ancestors().zip(0..).skip(1).take(self.depth) {
            let mode = Mode::of(&former.symlink_metadata()?);
            let counterpart = to.ancestors().nth(height);
            let restricted = match self.direction {
                _ if !mode.is_private() => None,
                Direction::IntoTrash => counterpart,
                Direction::ToOwnFolder => counterpart.filter(|folder| successors.has_made(folder)),
                Direction::ToOtherFolder => Some(from),
            };
            if let Some(path) = restricted {
                mode.restrict(path)?;
            }
        }
        Ok(())
    }
}
