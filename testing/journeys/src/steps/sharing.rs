//! Gives links and rights. What they read is checked after every step.

use anyhow::Result;

use super::Step;
use crate::dice::{Dice, TWIN_FOLDERS};
use crate::drivers::{Site, Via};
use crate::model::{Author, Label, Model};

#[derive(Debug)]
pub(super) struct Link {
    pub(super) label: Label,
    pub(super) scope: String,
}

impl Step for Link {
    fn draw(dice: &mut Dice, model: &Model) -> Option<Self> {
        Some(Link { label: dice.new_label(), scope: dice.pick_scope(model)? })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        model.files.current_names(&self.scope).first()?;
        model.sharing.add_link(self.label, &self.scope);
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, _: &Model) -> Result<()> {
        site.links.insert(self.label, site.running.page.make_link(&self.scope)?);
        Ok(())
    }
}

/// Lets the guest read this folder, and not its twin.
#[derive(Debug)]
pub(super) struct Grant {
    pub(super) folder: &'static str,
}

impl Step for Grant {
    fn draw(dice: &mut Dice, _: &Model) -> Option<Self> {
        Some(Grant { folder: dice.pick(TWIN_FOLDERS)? })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        let granted = std::mem::replace(&mut model.sharing.granted, [self.folder.to_owned()].into());
        (granted != model.sharing.granted).then_some(())
    }

    fn perform(&self, site: &mut Site, before: &Model, _: &Model) -> Result<()> {
        let revoked: Vec<_> = before.sharing.granted.iter().cloned().collect();
        site.running.command.grant_to_guest(self.folder, &revoked)
    }
}

/// `mv --with-rights`. Any other move leaves all links and rights behind.
#[derive(Debug)]
pub(super) struct MoveWithRights {
    pub(super) via: Via,
    pub(super) from: String,
    pub(super) to: String,
}

impl Step for MoveWithRights {
    fn draw(dice: &mut Dice, model: &Model) -> Option<Self> {
        let (from, to) = dice.pick_move(model)?;
        Some(MoveWithRights { via: dice.pick([Via::Command, Via::Page])?, from, to })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        model.sharing.take_along(&self.from, &self.to, &model.files)?;
        model.rename(&self.from, &self.to, Author::Other)
    }

    fn perform(&self, site: &mut Site, before: &Model, _: &Model) -> Result<()> {
        // The model has no empty folders, and one at the target would make this a merge.
        if self.to.ends_with('/') && !before.files.is_filled_folder(&self.to) {
            site.running.mount.clear_folder(&self.to)?;
        }
        match self.via {
            Via::Page => site.running.page.rename_with_rights(&self.from, &self.to),
            _ => site.running.command.rename_with_rights(&self.from, &self.to),
        }
    }
}
