//! What an operator does with backups, by docs/operations/backup.md.

use anyhow::Result;

use super::Step;
use crate::dice::Dice;
use crate::drivers::Site;
use crate::model::{Label, Model, Policy};
use crate::promise::Promise;

/// `backup run`. A cluster without a job first gets one, by the command that `restore` prints.
#[derive(Debug)]
pub(super) struct BackUp {
    pub(super) label: Label,
}

impl Step for BackUp {
    fn draw(dice: &mut Dice, _: &Model) -> Option<Self> {
        Some(BackUp { label: dice.new_label() })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        let policy = model.backups.provide_job().policy;
        let cluster = model.clone();
        model.backups.write(self.label, &cluster, policy);
        Some(())
    }

    fn perform(&self, site: &mut Site, before: &Model, _: &Model) -> Result<()> {
        if before.backups.job.is_none() {
            site.disks.add_job(&site.running.machine, None)?;
        }
        site.disks.run_job(&site.running.machine, self.label)
    }
}

/// `--keep-last`, for `backup set`, or for `backup add` if there is no job. It takes effect at the next run.
#[derive(Debug)]
pub(super) struct SetPolicy {
    pub(super) keep_last: u32,
}

impl Step for SetPolicy {
    fn draw(dice: &mut Dice, _: &Model) -> Option<Self> {
        Some(SetPolicy { keep_last: dice.pick(1..=3)? })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        model.backups.provide_job().policy = Policy::KeepLast(self.keep_last);
        Some(())
    }

    fn perform(&self, site: &mut Site, before: &Model, _: &Model) -> Result<()> {
        match before.backups.job {
            Some(_) => site.disks.change_job(&site.running.machine, self.keep_last),
            None => site.disks.add_job(&site.running.machine, Some(self.keep_last)),
        }
    }
}

/// Plugs the other disk in at the same path. The first time, `backup add` is repeated, so that the job adopts it.
#[derive(Debug)]
pub(super) struct SwapDisks;

impl Step for SwapDisks {
    fn draw(_: &mut Dice, _: &Model) -> Option<Self> {
        Some(SwapDisks)
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        model.backups.job.as_mut()?.has_both_disks = true;
        model.backups.swap_disks();
        Some(())
    }

    fn perform(&self, site: &mut Site, before: &Model, _: &Model) -> Result<()> {
        site.disks.swap()?;
        if before.backups.job.is_some_and(|job| !job.has_both_disks) {
            site.disks.add_job(&site.running.machine, None)?;
        }
        Ok(())
    }
}

/// The machine is lost, and a new one is restored from the disk.
#[derive(Debug)]
pub(super) struct Restore;

impl Step for Restore {
    fn draw(_: &mut Dice, _: &Model) -> Option<Self> {
        Some(Restore)
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        let mut backups = model.backups.clone();
        backups.job = None;
        *model = Model { backups, ..Model::clone(&model.backups.newest()?.restored) };
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, _: &Model) -> Result<()> {
        site.replace_machine()
    }

    fn promise(&self) -> Promise {
        Promise::NewestBackup
    }
}

/// Restores a second machine that is cut off, and goes so far as to make a backup there. Then the real cluster gets its disk back, with a new
/// job at its next run.
#[derive(Debug)]
pub(super) struct Rehearse {
    pub(super) label: Label,
}

impl Step for Rehearse {
    fn draw(dice: &mut Dice, _: &Model) -> Option<Self> {
        Some(Rehearse { label: dice.new_label() })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        let rehearsal = model.backups.newest()?.restored.clone();
        model.backups.write(self.label, &rehearsal, model.backups.inherited_policy());
        model.backups.job = None;
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, _: &Model) -> Result<()> {
        let rehearsal = site.disks.restore_machine()?;
        site.disks.add_job(&rehearsal, None)?;
        site.disks.run_job(&rehearsal, self.label)?;
        site.disks.remove_job(&site.running.machine)
    }
}
