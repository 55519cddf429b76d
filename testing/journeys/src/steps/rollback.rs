//! `gossamer rollback FOLDER/ --to MOMENT`. The snapshot that it takes is a moment like any other, so later steps return to it.

use anyhow::Result;

use super::Step;
use super::undo::list_changed;
use crate::dice::Dice;
use crate::drivers::{Marked, Site};
use crate::model::{Author, Departure, Label, Model, MomentKind};
use crate::promise::Promise;

#[derive(Debug)]
pub(super) struct RollBack {
    pub(super) folder: &'static str,
    pub(super) to: Label,
    pub(super) course: Course,
    pub(super) way_back: Label,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Course {
    Command,
    Page,
    InterruptedAndRepeated,
}

impl Step for RollBack {
    fn draw(dice: &mut Dice, model: &Model) -> Option<Self> {
        let (latest, moment) = model.moments.last_key_value()?;
        let (folder, to) = match dice.is_one_in(2) {
            true => (moment.folder, *latest),
            false => (dice.pick_folder()?, dice.pick(model.moments.keys().copied())?),
        };
        let course = dice.pick([Course::Command, Course::Page, Course::InterruptedAndRepeated])?;
        Some(RollBack { folder, to, course, way_back: dice.new_label() })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        let to = model.find_moment(self.to, self.folder)?;
        let changed = list_changed(model, self.folder, Some(&to))?;
        changed.iter().find(|name| to.tree.get(*name).copied() != model.files.content(name))?;
        // Once it is empty again, a folder that was empty then counts as mistyped.
        if self.course == Course::InterruptedAndRepeated {
            to.tree.keys().find(|name| name.starts_with(self.folder))?;
        }
        model.note_moment(self.way_back, MomentKind::Snapshot, self.folder);
        for name in changed {
            match to.tree.get(&name) {
                Some(content) => model.write(&name, *content, Author::Other),
                None => drop(model.vacate(&name, Departure::Deleted, Author::Other)),
            }
        }
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, _: &Model) -> Result<()> {
        let to = &site.moments[&self.to];
        let command = &site.running.command;
        let stats = site.running.mount.stat_files()?;
        let since = match self.course {
            Course::Command => command.roll_back(self.folder, &to.since)?,
            Course::Page => site.running.page.roll_back(self.folder, command.find_moment(&to.since)?)?,
            Course::InterruptedAndRepeated => {
                let way_back = command.interrupt_rollback(self.folder, &to.since)?;
                command.roll_back(self.folder, &to.since)?;
                way_back
            }
        };
        for (name, stat) in site.running.mount.stat_files()? {
            let expected = if name.starts_with(self.folder) { to.stats.get(&name) } else { stats.get(&name) };
            self.promise().compare(&format!("stat of {name} shows"), Some(&stat), expected)?;
        }
        site.moments.insert(self.way_back, Marked { since, stats });
        Ok(())
    }

    fn promise(&self) -> Promise {
        Promise::RollbackEqualsMoment
    }
}
