//! A SQLite database travels as one file, and only while that file is all of it.
//!
//! # Invariants
//! - Side files are neither sent nor fetched. Those that version 0.4.0 has synced still go when the other side deletes them.
//! - A database is not sent while it has a journal or a write lock. That is checked after its stamp was taken, and the upload keeps the stamp.
//! - A database is not replaced, renamed or deleted on the disk while it has a journal or is open. None is put beside a journal.
//! - While the store has a journal, its database is not fetched, and is changed on neither side.
//! - A database in the store is not replaced while a mount has locked it. The real store sees to that, by taking its lease.
//!
//! # What it does not guarantee
//! - Safety for a program that opens a database between the last check and the rename.

use gossamer_client::sqlite::{self, Header};

use crate::batch::{CHANGED, Failure, Guard, Sides};
use crate::known_bug::{self, KnownBug};
use crate::plan::{Agreed, Source, Step, Task};
use crate::{Folder, FolderError, Name, Side, Store, StoreError, Trouble, Wait};

/// What common file systems allow for one part of a path.
const MAX_LEAF_BYTES: usize = 255;
/// The store is asked for journals before a larger file is downloaded. Afterwards, it is asked only if the file is a database.
const CHEAP_DOWNLOAD_BYTES: u64 = 1 << 20;

/// The names that the journals of a file would have.
pub(crate) fn list_journals(database: &Name) -> impl Iterator<Item = Name> + use<> {
    keep_possible(sqlite::journals_of(database.as_str()))
}

fn list_side_files(database: &Name) -> impl Iterator<Item = Name> + use<> {
    keep_possible(sqlite::side_files_of(database.as_str()))
}

fn keep_possible(texts: impl IntoIterator<Item = String>) -> impl Iterator<Item = Name> {
    let names = texts.into_iter().map(|text| Name::of_valid(&text));
    names.filter(|name| name.leaf().len() <= MAX_LEAF_BYTES)
}

fn find_database(side_file: &Name) -> Option<Name> {
    sqlite::database_of_side_file(side_file.as_str()).map(Name::of_valid)
}

/// The other names that may be in one set with a file.
pub(crate) fn list_members(name: &Name) -> impl Iterator<Item = Name> + use<> {
    find_database(name).into_iter().chain(list_side_files(name))
}

/// The checks of a batch. For a file whose size and name fit no database and no side file, they make no call.
pub(crate) struct Databases<'a, S> {
    pub(crate) guard: &'a Guard<'a, S>,
}

impl<S: Sides> Databases<'_, S> {
    /// Fails if a task must not begin. Changes nothing.
    pub(crate) async fn check_task(&self, task: &Task) -> Result<(), Failure> {
        if task.name.is_folder() || known_bug::is_back(KnownBug::DatabaseUnrecognized) {
            return Ok(());
        }
        if let Some(database) = find_database(&task.name)
            && self.check_side_file(task, &database).await?
        {
            return Ok(());
        }
        if task.has_stored_journal && task.step.side().is_some() {
            for name in task.names() {
                self.check_store(name).await?;
            }
        }
        match task.step {
            // A copy within the store has content that was checked when it was sent.
            Step::Put { local, .. } if task.source.is_none() => {
                self.check_upload(&task.name, local.file.stamp.size).await
            }
            Step::Fetch { record, .. }
                if task.source.is_none()
                    && record.size > CHEAP_DOWNLOAD_BYTES
                    && sqlite::can_be_database(record.size) =>
            {
                self.check_store(&task.name).await?;
                self.check_leaving(task).await.map(drop)
            }
            _ => self.check_leaving(task).await.map(drop),
        }
    }

    /// Fails if a task must not change the disk now. Returns the side files that lose their database by it.
    pub(crate) async fn check_placement(
        &self,
        task: &Task,
        download: Option<&Name>,
    ) -> Result<Vec<Name>, Failure> {
        if known_bug::is_back(KnownBug::DatabaseUnrecognized) {
            return Ok(Vec::new());
        }
        if let Step::Fetch { record, .. } = task.step
            && record.size > 0
            && sqlite::can_be_database(record.size)
            && let Some(content) = download.or_else(|| task.leaving().map(|source| &source.name))
            && self.read_here(content).await? == Some(Header::Database)
        {
            self.check_store(&task.name).await?;
            // If the version is still current, it was so while the store had no journal.
            if self.guard.store().stat(&task.name).await?.is_none_or(|now| now.version != record.version) {
                return Err(CHANGED);
            }
            self.check_closed(&task.name).await?;
        }
        let is_vacated = |name: &Name| match task.step {
            Step::Displace(_) => true,
            _ => *name != task.name && download.is_none(),
        };
        let vacated = self.check_leaving(task).await?.filter(|name| is_vacated(name));
        let mut side_files = Vec::new();
        for name in vacated.into_iter().flat_map(list_side_files) {
            if self.read_here(&name).await?.is_some_and(|header| header != Header::Database) {
                side_files.push(name);
            }
        }
        Ok(side_files)
    }

    /// Says whether the task is for a side file, and fails unless it only serves to remove that.
    async fn check_side_file(&self, task: &Task, database: &Name) -> Result<bool, Failure> {
        let side = match task.step {
            Step::Fetch { .. } => Side::There,
            Step::Hash(_)
            | Step::Note(Some(Agreed::File(_)))
            | Step::Put { .. }
            | Step::Adopt { .. }
            | Step::AdoptBit { .. }
            | Step::Displace(_) => Side::Here,
            _ => return Ok(false),
        };
        let own = match side {
            Side::Here => self.read_here(&task.name).await?,
            Side::There => self.read_there(&task.name).await?,
        };
        let owner = match self.read_here(database).await? {
            None => self.read_there(database).await?,
            here => here,
        };
        let is_side_file = match (own.ok_or(CHANGED)?, owner) {
            (Header::Database, _) => false,
            (Header::Journal, _) | (_, Some(Header::Database)) => true,
            (Header::Blank, Some(Header::Blank)) => task.name.as_str().ends_with(sqlite::ROLLBACK_ENDING),
            _ => false,
        };
        let may_lead_to_removal = matches!(task.step, Step::Hash(_) | Step::Displace(_));
        if !is_side_file || may_lead_to_removal && !self.is_open(database).await? {
            return Ok(is_side_file);
        }
        Err(match (own, owner, side) {
            (Some(Header::Journal), None, _) => {
                let why = "it is the journal of a SQLite database that is not beside it; move it to that, or delete it";
                Trouble::Unsupported(why.to_owned()).into()
            }
            (Some(Header::Journal), _, Side::Here) => wait(database, Wait::InUseHere),
            (Some(Header::Journal), _, Side::There) => wait(database, Wait::InUseThere),
            _ => Trouble::SideFile.into(),
        })
    }

    async fn check_upload(&self, name: &Name, size: u64) -> Result<(), Failure> {
        if !self.is_database(name, size).await? {
            return Ok(());
        }
        if self.has_journal_here(name).await? || or_absent(self.guard.folder().is_write_locked(name).await)? {
            return Err(wait(name, Wait::InUseHere));
        }
        self.check_store(name).await
    }

    /// Checks the local file that a task takes from its name. Returns that name if it is a database.
    async fn check_leaving<'t>(&self, task: &'t Task) -> Result<Option<&'t Name>, Failure> {
        let (name, stamp) = match (&task.step, task.leaving()) {
            (Step::Displace(old) | Step::Fetch { displaced: Some(old), .. }, _) => (&task.name, old.stamp),
            (Step::Fetch { .. }, Some(Source { name, synced, .. })) => (name, synced.file.stamp),
            _ => return Ok(None),
        };
        if !self.is_database(name, stamp.size).await? {
            return Ok(None);
        }
        self.check_closed(name).await.map(|()| Some(name))
    }

    /// Whether a local file is a database. Until its first commit, one is empty or begins with zeros, beside a journal.
    async fn is_database(&self, name: &Name, size: u64) -> Result<bool, Failure> {
        if !sqlite::can_be_database(size) {
            return Ok(false);
        }
        match self.read_here(name).await? {
            Some(Header::Blank) => self.has_journal_here(name).await,
            header => Ok(header == Some(Header::Database)),
        }
    }

    async fn check_closed(&self, database: &Name) -> Result<(), Failure> {
        if self.is_open(database).await? || self.has_journal_here(database).await? {
            return Err(wait(database, Wait::InUseHere));
        }
        Ok(())
    }

    async fn check_store(&self, database: &Name) -> Result<(), Failure> {
        for journal in list_journals(database) {
            if self.read_there(&journal).await? == Some(Header::Journal) {
                return Err(wait(database, Wait::InUseThere));
            }
        }
        Ok(())
    }

    async fn has_journal_here(&self, database: &Name) -> Result<bool, Failure> {
        for journal in list_journals(database) {
            if self.read_here(&journal).await? == Some(Header::Journal) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn is_open(&self, name: &Name) -> Result<bool, Failure> {
        or_absent(self.guard.folder().is_open(name).await)
    }

    async fn read_here(&self, name: &Name) -> Result<Option<Header>, Failure> {
        or_absent(self.guard.folder().read_start(name).await.map(|start| Some(Header::read(&start))))
    }

    /// A key with rights for single files may not ask about their neighbours.
    async fn read_there(&self, name: &Name) -> Result<Option<Header>, Failure> {
        match self.guard.store().read_start(name).await {
            Err(StoreError::Denied(_)) => Ok(None),
            start => Ok(start?.map(|start| Header::read(&start))),
        }
    }
}

fn wait(database: &Name, cause: Wait) -> Failure {
    Trouble::Database { name: database.clone(), cause }.into()
}

/// A file that is not there has no header, no lock and no user.
fn or_absent<T: Default>(answer: Result<T, FolderError>) -> Result<T, Failure> {
    match answer {
        Err(FolderError::Missing) => Ok(T::default()),
        answer => Ok(answer?),
    }
}
