//! What a user does in a paired folder. Only written-out journeys have these steps: the model does not know what a laptop has last seen.

use std::fs;

use anyhow::{Context, Result, ensure};

use super::Step;
use crate::dice::Dice;
use crate::drivers::Site;
use crate::model::{Author, Content, Departure, Model};

pub(super) const BRANCH: &str = "home/code/.git/refs/heads/main";
const HEAD: (&str, Content) = ("home/code/.git/HEAD", Content::of_size(21));

/// Each ends with a sync, after which the laptop has the files of the model.
#[derive(Debug)]
pub(super) enum OnLaptop {
    Sync,
    Save(&'static str, Content),
    Remove(&'static str),
    /// Takes a file out of the trash, which must have this content.
    Restore(&'static str, Content),
    /// As git does, it writes this object, points the branch at it, and leaves `HEAD` as it is.
    Commit(&'static str, Content),
    /// The laptop has edited a file under its former name, before it learns of the move to the second one.
    SaveMoved(&'static str, &'static str, Content),
    /// A restore has lost this file, and the laptop still has it.
    GiveBack(&'static str, Content),
    /// These objects have left the store although git has not pruned them, so the laptop stores them again.
    KeepObjects([(&'static str, Content); 2]),
}

impl Step for OnLaptop {
    fn draw(_: &mut Dice, _: &Model) -> Option<Self> {
        None
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        match *self {
            OnLaptop::Sync => {}
            OnLaptop::Save(name, content)
            | OnLaptop::Restore(name, content)
            | OnLaptop::SaveMoved(_, name, content)
            | OnLaptop::GiveBack(name, content) => model.write(name, content, Author::Other),
            OnLaptop::Commit(object, content) => {
                for (name, content) in [(object, content), (BRANCH, content), HEAD] {
                    model.write(name, content, Author::Other);
                }
            }
            OnLaptop::KeepObjects(objects) => {
                for (name, content) in objects {
                    model.write(name, content, Author::Other);
                }
            }
            OnLaptop::Remove(name) => _ = model.vacate(name, Departure::Deleted, Author::Other)?,
        }
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, after: &Model) -> Result<()> {
        let laptop = &site.laptop;
        match *self {
            OnLaptop::Sync | OnLaptop::GiveBack(..) | OnLaptop::KeepObjects(_) => {}
            OnLaptop::Save(name, content) | OnLaptop::SaveMoved(name, _, content) => {
                fs::write(laptop.locate(name), content.to_bytes())?
            }
            OnLaptop::Restore(name, _) => laptop.restore(&site.running.machine, name)?,
            OnLaptop::Commit(object, content) => {
                for (name, content) in [(object, content), (BRANCH, content), HEAD] {
                    fs::create_dir_all(laptop.locate(name).with_file_name(""))?;
                    fs::write(laptop.locate(name), content.to_bytes())?;
                }
            }
            OnLaptop::Remove(name) => fs::remove_file(laptop.locate(name))?,
        }
        let (files, tree) = (laptop.sync(&site.running.machine)?, after.files.tree());
        ensure!(files == tree.len() as u64, "the laptop has {files} files");
        for (name, content) in tree {
            let read = fs::read(laptop.locate(&name)).with_context(|| format!("{name} on the laptop"))?;
            ensure!(read == content.to_bytes(), "{name} differs on the laptop");
        }
        if let OnLaptop::Commit(object, _) = *self {
            let machine = &site.running.machine;
            let find_version = |name| machine.waiter.wait(machine.client.stat(name)).map(|info| info.version);
            let [object, branch, head] =
                [find_version(object)?, find_version(BRANCH)?, find_version(HEAD.0)?];
            ensure!(
                object < branch && branch == head,
                "object, branch and HEAD have the versions {object}, {branch} and {head}"
            );
        }
        Ok(())
    }
}
