//! What programs do in a mount, as their system calls.

use anyhow::Result;

use super::Step;
use crate::dice::{DATABASE, Dice};
use crate::drivers::Site;
use crate::model::{Author, Content, Departure, Model};

/// One save of a document.
#[derive(Debug)]
pub(super) struct Save {
    pub(super) program: Program,
    pub(super) name: String,
    pub(super) content: Content,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Program {
    /// `>` opens the file, duplicates its descriptor, and closes the first one before anything is written.
    Shell,
    /// A download takes so long that the mount stores the first half by itself.
    Download,
    /// vim renames the file to `NAME~`, writes a new one, and removes the former.
    Vim,
    /// Many programs write `NAME.tmp`, and rename it over the file.
    Atomic,
}

impl Step for Save {
    fn draw(dice: &mut Dice, model: &Model) -> Option<Self> {
        let program = dice.pick([Program::Shell, Program::Download, Program::Vim, Program::Atomic])?;
        Some(Save { program, name: dice.pick_target(model)?, content: dice.pick_content() })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        match self.program {
            Program::Shell | Program::Download => {}
            Program::Vim => {
                // The name is vacant only for an instant, so its links stay as they are.
                let former = model.files.vacate(&self.name, Departure::Moved, Author::Mount)?;
                model.write(&self.spare_name(), former, Author::Mount);
                model.vacate(&self.spare_name(), Departure::Deleted, Author::Mount)?;
            }
            Program::Atomic => {
                model.write(&self.spare_name(), self.content, Author::Mount);
                model.vacate(&self.spare_name(), Departure::Moved, Author::Mount)?;
            }
        }
        model.write(&self.name, self.content, Author::Mount);
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, _: &Model) -> Result<()> {
        let bytes = self.content.to_bytes();
        let mount = &site.running.mount;
        let path = mount.prepare_path(&self.name)?;
        let spare = mount.prepare_path(&self.spare_name())?;
        mount.run_program(async |kernel| match self.program {
            Program::Shell => {
                let file = kernel.open_truncated(&path).await?;
                kernel.close_duplicate(&file).await?;
                kernel.write(&file, 0, bytes).await?;
                kernel.close(file).await
            }
            Program::Download => {
                let half = bytes.len() / 2;
                let file = kernel.open_truncated(&path).await?;
                kernel.write(&file, 0, bytes.slice(..half)).await?;
                kernel.pass_time().await?;
                kernel.write(&file, half as u64, bytes.slice(half..)).await?;
                kernel.close(file).await
            }
            Program::Vim => {
                kernel.rename(&path, &spare).await?;
                let file = kernel.open_truncated(&path).await?;
                kernel.write(&file, 0, bytes).await?;
                kernel.sync(&file).await?;
                kernel.close(file).await?;
                kernel.remove(&spare).await
            }
            Program::Atomic => {
                let file = kernel.open_truncated(&spare).await?;
                kernel.write(&file, 0, bytes).await?;
                kernel.close(file).await?;
                kernel.rename(&spare, &path).await
            }
        })
    }
}

impl Save {
    fn spare_name(&self) -> String {
        format!("{}{}", self.name, if self.program == Program::Vim { "~" } else { ".tmp" })
    }
}

/// `chmod`, which stores the same content again.
#[derive(Debug)]
pub(super) struct ChangeMode {
    pub(super) name: String,
    pub(super) permissions: u32,
}

impl Step for ChangeMode {
    fn draw(dice: &mut Dice, model: &Model) -> Option<Self> {
        Some(ChangeMode { name: dice.pick_file(model)?, permissions: dice.pick([0o600, 0o640, 0o755])? })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        let content = model.files.content(&self.name)?;
        model.files.write(&self.name, content, Author::Mount);
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, _: &Model) -> Result<()> {
        let path = site.running.mount.prepare_path(&self.name)?;
        site.running.mount.run_program(async |kernel| kernel.change_mode(&path, self.permissions).await)
    }
}

/// One transaction of a database in the manner of SQLite: it syncs a file beside the database, changes the database in place, and removes
/// that file. A reader applies such a file if it finds one, so it must never return beside a database of another moment.
#[derive(Debug)]
pub(super) struct Commit {
    pub(super) mode: Mode,
    pub(super) ending: Ending,
    pub(super) beside: Content,
    pub(super) database: Content,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Mode {
    Journal,
    WriteAheadLog,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Ending {
    Clean,
    /// A journal stays beside the changed database, and a log beside the unchanged one.
    Crash,
}

impl Step for Commit {
    fn draw(dice: &mut Dice, _: &Model) -> Option<Self> {
        let mode = dice.pick([Mode::Journal, Mode::WriteAheadLog])?;
        let ending = if dice.is_one_in(3) { Ending::Crash } else { Ending::Clean };
        Some(Commit { mode, ending, beside: dice.pick_content(), database: dice.pick_content() })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        for (name, content) in self.writes() {
            model.write(&name, content, Author::Mount);
        }
        if self.ending == Ending::Clean {
            model.vacate(&self.name_beside(), Departure::Deleted, Author::Mount)?;
        }
        Some(())
    }

    fn perform(&self, site: &mut Site, _: &Model, _: &Model) -> Result<()> {
        let mount = &site.running.mount;
        for (name, content) in self.writes() {
            let path = mount.prepare_path(&name)?;
            mount.run_program(async |kernel| {
                let file = kernel.open(&path).await?;
                kernel.write(&file, 0, content.to_bytes()).await?;
                kernel.truncate(&file, content.size).await?;
                kernel.sync(&file).await?;
                kernel.close(file).await
            })?;
        }
        if self.ending == Ending::Clean {
            let path = mount.prepare_path(&self.name_beside())?;
            mount.run_program(async |kernel| kernel.remove(&path).await)?;
        }
        Ok(())
    }
}

impl Commit {
    fn name_beside(&self) -> String {
        format!("{DATABASE}-{}", if self.mode == Mode::Journal { "journal" } else { "wal" })
    }

    fn writes(&self) -> Vec<(String, Content)> {
        let mut writes = vec![(self.name_beside(), self.beside)];
        if self.mode == Mode::Journal || self.ending == Ending::Clean {
            writes.push((DATABASE.to_owned(), self.database));
        }
        writes
    }
}
