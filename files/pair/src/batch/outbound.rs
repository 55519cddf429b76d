//! The steps that leave the disk alone: those that change the store, each under a condition, and those that only read.

use std::sync::Arc;

use futures_util::stream::{self, StreamExt};

use super::log::{CHANGED, Failure, Log};
use super::{Guard, Halt, Sides};
use crate::known_bug::{self, KnownBug};
use crate::plan::{Agreed, Content, Fact, Here, Local, Source, Step, Synced, Task, There};
use crate::{
    Attributes, Condition, Folder, Found, LocalFile, Name, Record, Side, Store, StoreError, Trouble, Upload,
    Verb,
};

pub(super) struct Outbound<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
    pub(super) log: &'a Log,
}

impl<S: Sides> Outbound<'_, S> {
    pub(super) async fn run_tasks(&self, tasks: Vec<&Task>, width: usize) {
        if tasks.iter().any(|task| task.step.side().is_some())
            && let Err(halt) = self.secure_uploads(&tasks).await
        {
            return self.log.halt(halt);
        }
        let run = |task| async move {
            let task: &Task = task;
            if !self.log.is_halted() {
                self.log.check(&task.name, Box::pin(self.run_task(task)).await);
            }
        };
        stream::iter(tasks).for_each_concurrent(width, run).await;
    }

    /// Flushes the files that are going to be sent, and checks the store. The flush at the end of the batch would miss a file that its user
    /// has renamed by then. A power cut could empty that one, while its former name reads as deleted.
    async fn secure_uploads(&self, tasks: &[&Task]) -> Result<(), Halt> {
        let puts = tasks.iter().filter(|task| matches!(task.step, Step::Put { .. }));
        let uploads: Vec<Name> = puts.map(|task| task.name.clone()).collect();
        let is_flushed = uploads.is_empty() || known_bug::is_back(KnownBug::BaseBeforeFlush);
        if !is_flushed && let Err(error) = self.guard.folder().flush(&uploads).await {
            self.guard.check_marker().await?;
            return Err(Halt::Stop(error.into()));
        }
        self.guard.check_store().await.map(drop)
    }

    async fn run_task(&self, task: &Task) -> Result<(), Failure> {
        let name = &task.name;
        match task.step {
            Step::Hash(file) => self.hash_file(name, file).await?,
            Step::Stat { noted } => self.stat_name(name, noted).await?,
            Step::Note(base) => {
                // The record of a folder may arrive after its files.
                if let Some(Agreed::Folder(Some(_))) = base {
                    self.guard.store().restrict(name, self.guard.folder().file(name))?;
                }
                self.log.note([Fact::Base(name.clone(), base)]);
            }
            Step::Put { local, attributes, condition } => {
                if !self.copy_source(task, local, attributes, condition).await? {
                    self.put_file(name, local.file, attributes, condition).await?;
                }
            }
            Step::PutFolder => {
                let record = Record::of_folder(
                    self.guard.store().put_folder(name, self.guard.folder().file(name)).await?,
                );
                self.log.note([
                    Fact::Wrote(name.clone(), record),
                    Fact::did(Side::There, name, Verb::Write { sent_bytes: 0 }),
                ]);
            }
            Step::Delete { version } => {
                self.delete_name(name, version).await?;
                self.log.note([Fact::did(Side::There, name, Verb::Delete)]);
            }
            Step::SetAsideThere(record) => self.set_aside(name, record).await?,
            Step::CopyAsideThere(record) => {
                let (copy, _) = self.copy_aside(name, record).await?;
                self.log.note([Fact::did(Side::There, name, Verb::Conflict { copy })]);
            }
            Step::MoveEdit { base, .. } => {
                let source = task.leaving().ok_or(CHANGED)?;
                self.rename_source(source, name, Condition::IfAbsent).await?.ok_or(CHANGED)?;
                // The store is asked for the new record, which may have a mode.
                self.log.note([
                    Fact::Base(name.clone(), Some(Agreed::File(base))),
                    Fact::Doubted(name.clone()),
                    Fact::did(Side::There, name, Verb::Move { from: source.name.clone() }),
                ]);
            }
            _ => debug_assert!(false, "{task:?} is not outbound"),
        }
        Ok(())
    }

    async fn hash_file(&self, name: &Name, planned: LocalFile) -> Result<(), Failure> {
        let now = self.guard.now();
        let hash = self.guard.hash_file(name).await;
        let file = match self.guard.folder().look(name).await? {
            Found::File(file) if file.stamp == planned.stamp => file,
            _ => return Err(CHANGED),
        };
        let content = Some(Content::read(hash?, file, now));
        self.log.note([Fact::Here(name.clone(), Here::File(Local { file, content }))]);
        Ok(())
    }

    async fn stat_name(&self, name: &Name, noted: Option<u64>) -> Result<(), Failure> {
        let there = match self.guard.store().stat(name).await {
            Ok(Some(record))
                if Some(record.version) < noted && !known_bug::is_back(KnownBug::EpochIgnored) =>
            {
                return Err(Halt::Restored.into());
            }
            Ok(record) => record.into(),
            Err(StoreError::Denied(_)) if known_bug::is_back(KnownBug::UnknownIsAbsent) => There::Absent,
            Err(StoreError::Denied(why)) => There::Unknown(Arc::new(Trouble::Denied(why))),
            Err(StoreError::Link(link)) => There::Unknown(Arc::new(Trouble::Link(link))),
            Err(StoreError::Unsupported(why)) => There::Unknown(Arc::new(Trouble::Unsupported(why))),
            Err(error) => return Err(error.into()),
        };
        self.log.note([Fact::Answered(name.clone(), there)]);
        Ok(())
    }

    async fn put_file(
        &self,
        name: &Name,
        file: LocalFile,
        attributes: Attributes,
        mut condition: Condition,
    ) -> Result<(), Failure> {
        if known_bug::is_back(KnownBug::UnconditionalPut) {
            let current = self.guard.store().stat(name).await?;
            condition = current.map_or(Condition::IfAbsent, |record| Condition::IfVersion(record.version));
        }
        let now = self.guard.now();
        let upload = Upload { file: self.guard.folder().file(name), stamp: file.stamp, attributes };
        let record = self.guard.store().put(name, upload, condition).await?;
        self.note_stored(
            name,
            Synced { version: record.version, file, content: Content::read(record.hash, file, now) },
            attributes,
        );
        self.log.note([Fact::did(Side::There, name, Verb::Write { sent_bytes: record.size })]);
        Ok(())
    }

    fn note_stored(&self, name: &Name, synced: Synced, attributes: Attributes) {
        self.log.note([Fact::Wrote(name.clone(), synced.record(attributes))]);
        self.log.note(Fact::agree(name, synced));
    }

    /// Stores a file by a copy within the store, if it can. For a rename, the source is deleted afterwards.
    async fn copy_source(
        &self,
        task: &Task,
        local: Local,
        attributes: Attributes,
        condition: Condition,
    ) -> Result<bool, Failure> {
        let (Some(source), Some(content)) = (task.source.as_deref(), local.content) else { return Ok(false) };
        let Source { name: from, synced: Synced { version, .. }, is_leaving } = source;
        if self.guard.store().exposes(from, self.guard.folder().file(&task.name)) {
            return Ok(false);
        }
        let copied = match self.guard.store().copy(from, *version, &task.name, condition).await {
            // A bucket near its quota has no room for a copy.
            Err(StoreError::Denied(_) | StoreError::Failed(_)) if *is_leaving => {
                self.rename_source(source, &task.name, condition).await?.map(|version| (version, true))
            }
            copied => keep_if_done(copied)?.map(|version| (version, false)),
        };
        let Some((copied, is_renamed)) = copied else { return Ok(false) };
        self.note_stored(&task.name, Synced { version: copied, file: local.file, content }, attributes);
        let is_moved = is_renamed
            || *is_leaving && self.log.check(from, self.delete_name(from, *version).await).is_some();
        let verb = if is_moved { Verb::Move { from: from.clone() } } else { Verb::Write { sent_bytes: 0 } };
        self.log.note([Fact::did(Side::There, &task.name, verb)]);
        Ok(true)
    }

    /// Returns the version of the new name, unless nothing was done.
    async fn rename_source(
        &self,
        source: &Source,
        to: &Name,
        condition: Condition,
    ) -> Result<Option<u64>, Failure> {
        let from = &source.name;
        let version = source.synced.version;
        if self.log.check(from, self.confirm_gone(from).await).is_none() {
            return Err(CHANGED);
        }
        let renamed = keep_if_done(self.guard.store().rename(from, version, to, condition).await)?;
        self.log.note(renamed.map(|_| Fact::Deleted(from.clone(), version)));
        Ok(renamed)
    }

    /// Deletes a name in the store if the disk still lacks it.
    async fn delete_name(&self, name: &Name, version: u64) -> Result<(), Failure> {
        self.confirm_gone(name).await?;
        self.guard.store().delete(name, version).await?;
        self.log.note([Fact::Deleted(name.clone(), version)]);
        Ok(())
    }

    async fn confirm_gone(&self, name: &Name) -> Result<(), Failure> {
        let is_gone = match self.guard.folder().look(name).await {
            Ok(Found::Unknown(_)) | Err(_) if known_bug::is_back(KnownBug::UnknownIsAbsent) => true,
            Ok(Found::Absent | Found::Twin) => true,
            Ok(Found::File(_)) => name.is_folder(),
            Ok(Found::Folder) => !name.is_folder(),
            Ok(Found::Unknown(_)) => false,
            Err(error) => return Err(error.into()),
        };
        if !is_gone {
            return Err(CHANGED);
        }
        Ok(self.guard.check_marker().await?)
    }

    /// Renames a file in the store to a conflict copy. Every laptop then sees that as a rename.
    async fn set_aside(&self, name: &Name, record: Record) -> Result<(), Failure> {
        let (copy, copied) = self.copy_aside(name, record).await?;
        // No disk may have this content. So only a version that is later than the copy is deleted: a restored cluster that has it also
        // has the copy.
        let store = self.guard.store();
        let version = store.copy(&copy, copied, name, Condition::IfVersion(record.version)).await?;
        store.delete(name, version).await?;
        self.log.note([
            Fact::Deleted(name.clone(), version),
            Fact::did(Side::There, name, Verb::Conflict { copy }),
        ]);
        Ok(())
    }

    /// Copies a file in the store to a conflict copy, and returns the name and version of that.
    async fn copy_aside(&self, name: &Name, record: Record) -> Result<(Name, u64), Failure> {
        let store = self.guard.store();
        let names = self.guard.copy_names();
        for copy in names.list(name, record.hash) {
            let copied = match store.copy(name, record.version, &copy, Condition::IfAbsent).await {
                Ok(version) => version,
                Err(StoreError::Changed) => match store.stat(&copy).await? {
                    // An earlier attempt has got this far.
                    Some(existing) if existing.hash == record.hash => existing.version,
                    Some(_) => continue,
                    None => return Err(CHANGED),
                },
                Err(error) => return Err(error.into()),
            };
            self.log.note(self.guard.folder().admit(&copy).is_ok().then(|| Fact::Doubted(copy.clone())));
            return Ok((copy, copied));
        }
        Err(CHANGED)
    }
}

/// The version that a copy or rename has written. `None` if it has changed nothing, so that an upload may be tried.
fn keep_if_done(written: Result<u64, StoreError>) -> Result<Option<u64>, StoreError> {
    match written {
        Err(
            StoreError::Changed | StoreError::Denied(_) | StoreError::Unsupported(_) | StoreError::Failed(_),
        ) => Ok(None),
        written => written.map(Some),
    }
}
