//! The steps that change the disk, up to the moment at which they do: asking the store, and downloading into the state folder.
//!
//! # Invariants
//! - Each step has the word of the store, from within this batch, that what it brings is current or that what it removes is gone.
//! - A download is flushed before it gets its name.

use std::cell::RefCell;

use futures_util::stream::{self, StreamExt};

use super::eviction::Eviction;
use super::log::{CHANGED, Failure, Log};
use super::place::{Arrival, Placement};
use super::trash::{Trash, name_download};
use super::{Guard, Halt, Sides};
use crate::known_bug::{self, KnownBug};
use crate::plan::{Content, Fact, Source, Step, StepError, Synced, Task};
use crate::{Download, Folder, Found, LocalFile, Name, Record, Store, StoreError, Trouble};

/// The limits of one call of [`Store::fetch`].
const MAX_FETCH_FILES: usize = 64;
const MAX_FETCH_BYTES: u64 = 1 << 20;
/// How many such calls a batch has in flight.
const MAX_FETCHES: usize = 4;

pub(super) struct Inbound<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
    pub(super) log: &'a Log,
}

/// What a task still needs after the store was asked.
enum Need {
    Nothing(Arrival),
    Download(Record),
}

impl<S: Sides> Inbound<'_, S> {
    pub(super) async fn run_tasks(&self, tasks: Vec<&Task>, width: usize) {
        let ready = &RefCell::new(Vec::new());
        let wanted = &RefCell::new(Vec::new());
        let prepare = |task| async move {
            let task: &Task = task;
            if !self.log.is_halted() {
                match self.log.check(&task.name, Box::pin(self.prepare_task(task)).await) {
                    Some(Need::Nothing(arrival)) => ready.borrow_mut().push((task, arrival)),
                    Some(Need::Download(record)) => wanted.borrow_mut().push((task, record)),
                    None => {}
                }
            }
        };
        stream::iter(tasks).for_each_concurrent(width, prepare).await;
        let download = |group| async move {
            let fetched = self.download_group(group).await;
            ready.borrow_mut().extend(fetched);
        };
        stream::iter(group_downloads(wanted.take()))
            .for_each_concurrent(width.min(MAX_FETCHES), download)
            .await;
        let ready = ready.take();
        if ready.is_empty() || self.log.is_halted() {
            return;
        }
        if let Err(halt) = self.secure_downloads(&ready).await {
            return self.log.halt(halt);
        }
        let placement = &Placement { guard: self.guard, log: self.log };
        let place = |(task, arrival)| async move {
            let task: &Task = task;
            self.log.check(&task.name, Box::pin(placement.place_task(task, arrival)).await);
        };
        stream::iter(ready).for_each_concurrent(width, place).await;
    }

    async fn prepare_task(&self, task: &Task) -> Result<Need, Failure> {
        match task.step {
            Step::Fetch { record, displaced: None } => return self.prepare_new(task, record).await,
            Step::Fetch { record, .. } => return Ok(Need::Download(record)),
            _ if task.step.is_deletion() => self.confirm_gone(&task.name).await?,
            _ => {}
        }
        Ok(Need::Nothing(Arrival::Nothing))
    }

    async fn confirm_gone(&self, name: &Name) -> Result<(), Failure> {
        match self.guard.store().stat(name).await {
            Err(StoreError::Denied(_)) if known_bug::is_back(KnownBug::UnknownIsAbsent) => Ok(()),
            found => found?.map_or(Ok(()), |_| Err(CHANGED)),
        }
    }

    /// Prepares a file whose name is free, from content on this disk if there is any.
    async fn prepare_new(&self, task: &Task, record: Record) -> Result<Need, Failure> {
        match self.guard.folder().look(&task.name).await? {
            Found::Absent => {}
            Found::Twin if known_bug::is_back(KnownBug::CaseRenameDeletes) => {
                let content = Content { hash: record.hash, is_racy: true };
                self.log.note(Fact::agree(
                    &task.name,
                    Synced { version: record.version, file: LocalFile::unseen(record), content },
                ));
                return Err(Trouble::Twin.into());
            }
            Found::Twin => return Err(Trouble::Twin.into()),
            _ => return Err(CHANGED),
        }
        let Some(source) = task.source.as_deref() else { return Ok(Need::Download(record)) };
        let current = self.guard.store().stat(&task.name).await?;
        if current.is_none_or(|current| current.version != record.version || current.is_unfinished) {
            return Err(CHANGED);
        }
        if source.is_leaving && self.log.check(&source.name, self.confirm_gone(&source.name).await).is_some()
        {
            return Ok(Need::Nothing(Arrival::Rename));
        }
        let download = name_download(self.guard);
        if self.copy_source(source, record, &download).await.is_ok()
            && self.guard.store().restrict(&task.name, self.guard.folder().file(&download)).is_ok()
        {
            return Ok(Need::Nothing(Arrival::Download { download, sent_bytes: 0 }));
        }
        self.discard_download(&download).await;
        Ok(Need::Download(record))
    }

    async fn copy_source(&self, source: &Source, record: Record, download: &Name) -> Result<(), Failure> {
        self.guard.copy_file(&source.name, download).await?;
        if self.guard.hash_file(download).await? != record.hash {
            return Err(CHANGED);
        }
        Ok(self.guard.folder().set_attributes(download, record.attributes).await?)
    }

    async fn download_group<'t>(&self, group: Vec<(&'t Task, Record)>) -> Vec<(&'t Task, Arrival)> {
        if self.log.is_halted() {
            return Vec::new();
        }
        let bytes = group.iter().map(|(_, record)| record.size).fold(0, u64::saturating_add);
        let eviction = Eviction(Trash { guard: self.guard, log: self.log });
        if let Err(trouble) = Box::pin(eviction.free_space_for(bytes)).await {
            let fail = |name: &Name| Fact::Failed(name.clone(), StepError::Trouble(trouble.clone()));
            self.log.note(group.iter().map(|(task, _)| fail(&task.name)));
            return Vec::new();
        }
        let folder = self.guard.folder();
        let names: Vec<Name> = group.iter().map(|_| name_download(self.guard)).collect();
        let describe = |((task, record), into): (&(&Task, Record), &Name)| {
            let replaces =
                matches!(task.step, Step::Fetch { displaced: Some(_), .. }).then(|| folder.file(&task.name));
            Download { name: task.name.clone(), record: *record, into: folder.file(into), replaces }
        };
        let downloads = group.iter().zip(&names).map(describe).collect();
        let results = self.guard.store().fetch(downloads).await;
        let mut fetched = Vec::new();
        for (((task, record), download), result) in group.into_iter().zip(names).zip(results) {
            match self.log.check(&task.name, result.map_err(Failure::from)) {
                Some(()) => fetched.push((task, Arrival::Download { download, sent_bytes: record.size })),
                None => self.discard_download(&download).await,
            }
        }
        fetched
    }

    async fn discard_download(&self, download: &Name) {
        // The next run removes what is left.
        let _ = self.guard.folder().remove(download).await;
    }

    /// Flushes the downloads, and checks that all that was read comes from the expected store and goes to the expected folder.
    async fn secure_downloads(&self, ready: &[(&Task, Arrival)]) -> Result<(), Halt> {
        let downloads: Vec<Name> =
            ready.iter().filter_map(|(_, arrival)| arrival.download().cloned()).collect();
        let is_flushed = downloads.is_empty() || known_bug::is_back(KnownBug::BaseBeforeFlush);
        let flushed = if is_flushed { Ok(()) } else { self.guard.folder().flush(&downloads).await };
        self.guard.check_store().await?;
        self.guard.check_marker().await?;
        flushed.map_err(|error| Halt::Stop(error.into()))
    }
}

fn group_downloads(wanted: Vec<(&Task, Record)>) -> Vec<Vec<(&Task, Record)>> {
    let mut groups: Vec<Vec<_>> = Vec::new();
    let mut bytes = 0_u64;
    for (task, record) in wanted {
        bytes = bytes.saturating_add(record.size);
        match groups.last_mut() {
            Some(group) if group.len() < MAX_FETCH_FILES && bytes <= MAX_FETCH_BYTES => {
                group.push((task, record))
            }
            _ => {
                groups.push(vec![(task, record)]);
                bytes = record.size;
            }
        }
    }
    groups
}
