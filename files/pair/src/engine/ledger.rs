//! Loads the base into a planner, and saves what has changed since.

use std::collections::BTreeMap;
use std::mem;

use crate::base::Header;
use crate::known_bug::{self, KnownBug};
use crate::plan::{Loader, Planner};
use crate::{Base, BaseError, Folder, Identity, Marker, Mode, Name, Side, Stamp};

pub(super) struct Ledger<'a> {
    pub(super) base: &'a Base,
    /// As it was last saved.
    pub(super) header: Option<Header>,
    marker: Option<Marker>,
    /// The base was written in another state folder, or was put back from a backup. Its files may then be older than it says, or be missing.
    is_copied: bool,
    /// The rows in memory have been marked as copied, and have yet to be saved.
    has_joined: bool,
    /// Unsaved stamps of files in the trash.
    pub(super) trash: BTreeMap<Name, Option<Stamp>>,
}

impl<'a> Ledger<'a> {
    pub(super) fn open(base: &'a Base, marker: Option<Marker>) -> Result<Self, BaseError> {
        let header = base.read_header()?;
        let is_elsewhere = header.as_ref().is_some_and(|header| Some(header.marker) != marker);
        let is_copied = (is_elsewhere || base.is_copy()?) && !known_bug::is_back(KnownBug::MarkerIgnored);
        Ok(Ledger { base, header, marker, is_copied, has_joined: false, trash: BTreeMap::new() })
    }

    pub(super) fn is_copied(&self) -> bool {
        self.is_copied
    }

    /// Marks the rows of a copied base as copied. It is called whenever both sides have been read, and so before anything is saved.
    pub(super) fn mark_rows_copied(&mut self, planner: &mut Planner) {
        if mem::take(&mut self.is_copied) {
            planner.tree.mark_rows_copied();
            self.has_joined = true;
        }
    }

    /// Excluded names lose their rows, so that their absence is no deletion when they are included again.
    pub(super) fn load_planner(&self, folder: &impl Folder, mode: Mode) -> Result<Planner, BaseError> {
        let is_held = |side| {
            self.header.as_ref().is_some_and(|header| {
                if side == Side::Here { header.is_held_here } else { header.is_held_there }
            })
        };
        let mut loader = Loader::default();
        self.base.read_marks(|mark, name, value| loader.add_mark(mark, name, value))?;
        self.base.read_rows(|name, agreed| {
            if name.is_in_state_folder() || folder.admit(&name).is_err() {
                loader.discard_row(name);
            } else {
                loader.add_row(name, agreed);
            }
        })?;
        Ok(Planner::new(loader.finish(), mode, is_held))
    }

    /// Commits, unless only the index has risen: other folders of the store raise it too, and an idle laptop writes nothing.
    pub(super) fn save(&mut self, planner: &mut Planner, store: &Identity) -> Result<(), BaseError> {
        let Some(marker) = self.marker else { return Ok(()) };
        let header = Header {
            store: store.clone(),
            marker,
            is_held_here: planner.is_held(Side::Here),
            is_held_there: planner.is_held(Side::There),
        };
        let is_saved = |saved: &Header| {
            saved.store.index <= store.index
                && header
                    == Header { store: Identity { index: store.index, ..saved.store.clone() }, ..*saved }
        };
        let has_changes =
            mem::take(&mut self.has_joined) || planner.tree.has_unsaved() || !self.trash.is_empty();
        if self.header.as_ref().is_some_and(is_saved) && !has_changes {
            return Ok(());
        }
        let marks = planner.tree.marks.take_unsaved();
        self.base.commit(
            &header,
            planner.tree.take_unsaved(),
            mem::take(&mut self.trash).into_iter(),
            marks,
        )?;
        self.header = Some(header);
        Ok(())
    }
}
