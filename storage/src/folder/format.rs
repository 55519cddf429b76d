//! The file `format` says which programs may open a folder: those that know the level in it. That is the highest level of any log entry or
//! row in the folder, or of one that was about to be written. Older programs refuse the folder before they write anything.
//!
//! # Invariants
//! - The level is in the file before anything of that level is in the folder.

use std::path::{Path, PathBuf};

use gossamer_world::World;
use gossamer_world::small_file::replace_line;

use super::{FolderError, barred, read, replace};

/// The format of a new folder, and of every folder at the first level.
pub const FORMAT: u32 = gossamer_records::level::FIRST;

/// What the file `format` begins with. The number follows.
pub const FORMAT_PREFIX: &str = "gossamer node ";

/// The file `format` of one folder.
#[derive(Clone)]
pub struct Format {
    world: World,
    dir: PathBuf,
    highest: u32,
}

impl Format {
    /// Creates the handle for a program that knows no level after `highest`.
    pub fn new(world: &World, dir: &Path, highest: u32) -> Self {
        Format { world: world.clone(), dir: dir.to_owned(), highest }
    }

    /// The highest level that the program knows.
    pub fn highest(&self) -> u32 {
        self.highest
    }

    /// From now on, programs that do not know this level refuse the folder. Durable when it returns.
    pub async fn raise(&self, level: u32) -> Result<(), FolderError> {
        let format = self.clone();
        self.world.blocking.run(move || format.blocking_raise(level)).await
    }

    /// Raises the format like [`Format::raise`], for callers that may block.
    pub fn blocking_raise(&self, level: u32) -> Result<(), FolderError> {
        match self.level(false)? {
            Some(found) if found >= level => Ok(()),
            _ => self.write(level),
        }
    }

    /// Returns whether programs that do not know this level refuse the folder.
    pub fn has_reached(&self, level: u32) -> Result<bool, FolderError> {
        Ok(self.level(true)? >= Some(level))
    }

    /// Writes the number with `barred::FORMAT_OFFSET` added if the folder `is_barred`, and without it otherwise. `before` says whether the
    /// present number may include it.
    pub(super) fn set_barred(&self, before: bool, is_barred: bool) -> Result<(), FolderError> {
        self.write(self.level(before)?.unwrap_or(FORMAT) + if is_barred { barred::FORMAT_OFFSET } else { 0 })
    }

    /// Returns the level in the file, or `None` without a file. With `is_barred`, subtracts `barred::FORMAT_OFFSET` if the number includes
    /// it.
    fn level(&self, is_barred: bool) -> Result<Option<u32>, FolderError> {
        let Some(text) = self.text()? else { return Ok(None) };
        let number = text.trim().strip_prefix(FORMAT_PREFIX).and_then(|number| number.parse::<u32>().ok());
        let found = number.ok_or_else(|| FolderError::Damaged(self.path(), "is not of a gossamer node"))?;
        let plain = if is_barred { found.checked_sub(barred::FORMAT_OFFSET).unwrap_or(found) } else { found };
        if plain > self.highest {
            return Err(FolderError::Newer { dir: self.dir.clone(), found, known: self.highest });
        }
        Ok(Some(plain))
    }

    fn write(&self, number: u32) -> Result<(), FolderError> {
        let text = format!("{FORMAT_PREFIX}{number}\n");
        let written = match self.text()? {
            Some(former) if former == text => return Ok(()),
            Some(former) if former.len() == text.len() => {
                replace_line(&self.world, &self.dir, "format", &text)
            }
            _ => replace(&self.world, &self.dir, "format", text),
        };
        written.map_err(|error| FolderError::Io(self.path(), error))
    }

    fn text(&self) -> Result<Option<String>, FolderError> {
        read(&self.world, &self.path()).map_err(|error| FolderError::Io(self.path(), error))
    }

    fn path(&self) -> PathBuf {
        self.dir.join("format")
    }
}
