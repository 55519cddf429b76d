//! Changes the user's folder.
//!
//! # Invariants
//! - No file is written, replaced or removed where it is. It is only renamed, and never onto another one. So whatever the user saves
//!   between two calls is under its name, or in the trash, which gives it back.
//! - A kill between the two renames of a fetch leaves the name free. That reads as a deletion against an edit, and the edit is fetched.

use super::log::{CHANGED, Failure, Log};
use super::rejected::keep_rejected;
use super::trash::Trash;
use super::{Guard, Sides};
use crate::known_bug::{self, KnownBug};
use crate::plan::{
    Agreed, Content, Displaced, Fact, Fate, Here, Local, Source, Step, StepError, Synced, Task,
};
use crate::sets::Databases;
use crate::{
    Attributes, Folder, FolderError, Found, LocalFile, Name, Record, Side, Skip, Stamp, Store, Trouble, Verb,
};

/// Where the content for a task is.
pub(super) enum Arrival {
    /// It needs none.
    Nothing,
    Download {
        download: Name,
        sent_bytes: u64,
    },
    /// Under the former name of the file.
    Rename,
}

impl Arrival {
    pub(super) fn download(&self) -> Option<&Name> {
        match self {
            Arrival::Download { download, .. } => Some(download),
            _ => None,
        }
    }
}

pub(super) struct Placement<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
    pub(super) log: &'a Log,
}

impl<S: Sides> Placement<'_, S> {
    pub(super) async fn place_task(&self, task: &Task, arrival: Arrival) -> Result<(), Failure> {
        let download = arrival.download().cloned();
        let placed = async {
            let databases = Databases { guard: self.guard };
            let side_files = Box::pin(databases.check_placement(task, download.as_ref())).await?;
            self.take_step(task, arrival).await.map(|()| side_files)
        };
        let placed = placed.await;
        if let (Err(_), Some(download)) = (&placed, &download) {
            // The next run removes what is left.
            let _ = self.guard.folder().remove(download).await;
        }
        for name in placed? {
            // One that stays is an ordinary file from now on.
            let _ = self.trash_side_file(&name).await;
        }
        Ok(())
    }

    /// A side file goes with its database, so that it keeps no folder alive.
    async fn trash_side_file(&self, name: &Name) -> Result<(), Failure> {
        let stamp = self.expect_file(name, None).await?.stamp;
        let hash = self.guard.hash_file(name).await?;
        self.displace_file(name, Displaced { stamp, hash, fate: Fate::Trash, own_bit: None }).await
    }

    async fn take_step(&self, task: &Task, arrival: Arrival) -> Result<(), Failure> {
        let name = &task.name;
        let verb = match (&task.step, arrival, task.leaving()) {
            (Step::Fetch { record, displaced }, Arrival::Download { download, sent_bytes }, _) => {
                self.place_download(name, *record, *displaced, &download).await?;
                Some(Verb::Write { sent_bytes })
            }
            (Step::Fetch { record, .. }, Arrival::Rename, Some(source)) => {
                self.move_source(name, *record, source).await?;
                Some(Verb::Move { from: source.name.clone() })
            }
            (Step::Adopt { record, file, own_bit }, ..) => {
                self.expect_file(name, Some(file.stamp)).await?;
                self.restrict(name)?;
                self.adopt_attributes(name, *record, *own_bit).await?;
                Some(Verb::Write { sent_bytes: 0 })
            }
            (Step::AdoptBit { file, executable, base }, ..) => {
                self.expect_file(name, Some(file.stamp)).await?;
                let attributes = Attributes { executable: *executable, modified: file.stamp.modified };
                self.guard.folder().set_attributes(name, attributes).await?;
                let file = self.expect_file(name, None).await?;
                self.log.note([
                    Fact::Base(name.clone(), Some(Agreed::File(*base))),
                    Fact::Here(name.clone(), Here::File(Local { file, content: None })),
                ]);
                None
            }
            (Step::MakeFolder { version }, ..) => self.make_folder(name, *version).await?,
            (Step::Displace(old), ..) => {
                self.displace_file(name, *old).await?;
                self.log.note([Fact::Base(name.clone(), None)]);
                task.step.is_deletion().then_some(Verb::Delete)
            }
            (Step::RemoveFolder, ..) => self.remove_folder(name).await?,
            _ => return Err(CHANGED),
        };
        self.log.note(verb.map(|verb| Fact::did(Side::Here, name, verb)));
        Ok(())
    }

    fn restrict(&self, name: &Name) -> Result<(), Failure> {
        Ok(self.guard.store().restrict(name, self.guard.folder().file(name))?)
    }

    async fn expect_file(&self, name: &Name, stamp: Option<Stamp>) -> Result<LocalFile, Failure> {
        match self.guard.folder().look(name).await? {
            Found::File(file) if stamp.is_none_or(|stamp| stamp == file.stamp) => Ok(file),
            _ => Err(CHANGED),
        }
    }

    /// Only attributes that have failed to stay twice count as more than the disk can keep. The user may have changed them once.
    async fn adopt_attributes(
        &self,
        name: &Name,
        record: Record,
        own_bit: Option<bool>,
    ) -> Result<(), Failure> {
        let executable = own_bit.unwrap_or(record.attributes.executable);
        let attributes = Attributes { executable, ..record.attributes };
        let give = async || {
            self.guard.folder().set_attributes(name, attributes).await?;
            self.expect_file(name, None).await
        };
        let first = give().await?;
        let file = if first.has(attributes) { first } else { give().await? };
        // The base gets the bit of the store, so that the user's is sent next.
        let executable = own_bit.map_or(file.executable, |_| Some(record.attributes.executable));
        // This has hidden the time of any write since the look, so the file is read again.
        self.log.note(describe_unread(name, record, LocalFile { executable, ..file }, file));
        Ok(())
    }

    async fn place_download(
        &self,
        name: &Name,
        record: Record,
        displaced: Option<Displaced>,
        download: &Name,
    ) -> Result<(), Failure> {
        let folder = self.guard.folder();
        let downloaded = self.expect_file(download, None).await?;
        // The base describes the download as it was before this, so the bit is sent next.
        if let Some(executable) = displaced.and_then(|old| old.own_bit) {
            folder.set_attributes(download, Attributes { executable, ..record.attributes }).await?;
        }
        let trashed = match displaced {
            Some(Displaced { fate: Fate::Trash, .. })
                if known_bug::is_back(KnownBug::UnscannedEditOverwritten) =>
            {
                folder.remove(name).await.map(|()| None)?
            }
            Some(old) => self.free_name(name, old).await?,
            None => None,
        };
        // The name is free only for a moment, so the trash is checked afterwards.
        let renamed = folder.rename(download, name).await;
        if renamed.is_ok() {
            self.note_arrival(name, record, downloaded).await;
        }
        self.check_trashed(trashed).await;
        Ok(renamed?)
    }

    async fn displace_file(&self, name: &Name, old: Displaced) -> Result<(), Failure> {
        let trashed = self.free_name(name, old).await?;
        self.check_trashed(trashed).await;
        Ok(())
    }

    /// Renames a file away, and returns its name in the trash if it has gone there.
    async fn free_name(&self, name: &Name, old: Displaced) -> Result<Option<Name>, Failure> {
        let trash = Trash { guard: self.guard, log: self.log };
        let trashed = match old.fate {
            Fate::Trash => {
                self.expect_file(name, Some(old.stamp)).await?;
                self.guard.trash_size.note_added(old.stamp.size);
                Some(trash.take_file(name, old.hash).await?)
            }
            Fate::ConflictCopy => {
                self.expect_file(name, None).await?;
                // The other side may have made the file private meanwhile.
                self.restrict(name)?;
                trash.keep_as_copy(name, name, old.hash).await.map(|()| None)?
            }
            Fate::Rejected => {
                self.expect_file(name, Some(old.stamp)).await?;
                let kept = keep_rejected(self.guard, name).await?;
                self.log.note([Fact::did(Side::Here, &kept, Verb::Move { from: name.clone() })]);
                None
            }
        };
        self.log.note([Fact::Here(name.clone(), Here::Absent)]);
        Ok(trashed)
    }

    async fn check_trashed(&self, trashed: Option<Name>) {
        if let Some(trashed) = trashed {
            Trash { guard: self.guard, log: self.log }.check_file(&trashed, None).await;
        }
    }

    async fn move_source(&self, name: &Name, record: Record, source: &Source) -> Result<(), Failure> {
        let rename = async {
            self.expect_file(&source.name, Some(source.synced.file.stamp)).await?;
            Ok::<(), Failure>(self.guard.folder().rename(&source.name, name).await?)
        };
        match rename.await {
            // The former name is listed, and so is no source of a rename any more. The next attempt copies it.
            Err(Failure::StepError(StepError::Trouble(Trouble::Failed(why)))) => {
                let trouble = Trouble::Failed(format!("it cannot be moved to {name}: {why}"));
                self.log.note([Fact::Failed(source.name.clone(), StepError::Trouble(trouble))]);
                return Err(CHANGED);
            }
            renamed => renamed.inspect_err(|_| self.log.note([Fact::Touched(source.name.clone())]))?,
        }
        self.log.note(Fact::forget(&source.name));
        self.restrict(name)?;
        if source.synced.content.hash == record.hash {
            self.note_arrival(name, record, source.synced.file).await;
        } else {
            let file = self.expect_file(name, None).await?;
            self.log.note(describe_unread(name, record, LocalFile::unseen(record), file));
        }
        Ok(())
    }

    /// Notes that a file with a record's content has got its name. The user may have changed it since, even without a sign of that: a save
    /// can keep size and modification time. So the next look reads the file again.
    async fn note_arrival(&self, name: &Name, record: Record, renamed: LocalFile) {
        let is_intact = |file: LocalFile| {
            let stamp = Stamp { changed_ns: renamed.stamp.changed_ns, ..file.stamp };
            LocalFile { stamp, ..file } == renamed
        };
        match self.guard.folder().look(name).await {
            Ok(Found::File(file)) if is_intact(file) => {
                self.log.note(Fact::agree(name, describe_arrived(record, file)))
            }
            Ok(Found::File(file)) => self.log.note(describe_unread(name, record, renamed, file)),
            // Where it has gone is not known. Without a row in the base, it is fetched again rather than deleted in the store.
            _ => self.log.note([Fact::Base(name.clone(), None), Fact::Touched(name.clone())]),
        }
    }

    async fn make_folder(&self, name: &Name, version: Option<u64>) -> Result<Option<Verb>, Failure> {
        match self.guard.folder().make_folder(name).await {
            Err(FolderError::Occupied) if self.guard.folder().look(name).await? == Found::Twin => {
                return Err(Trouble::Twin.into());
            }
            made => made?,
        }
        self.restrict(name)?;
        self.log.note([
            Fact::Base(name.clone(), Some(Agreed::Folder(version))),
            Fact::Here(name.clone(), Here::Folder),
        ]);
        Ok(Some(Verb::Write { sent_bytes: 0 }))
    }

    async fn remove_folder(&self, name: &Name) -> Result<Option<Verb>, Failure> {
        if self.guard.folder().look(name).await? != Found::Folder {
            return Err(CHANGED);
        }
        match self.guard.folder().remove(name).await {
            Err(FolderError::Occupied) if self.holds_only_excluded(name).await? => {
                self.log.note([Fact::Leftover(name.clone())])
            }
            // It holds something new. So it counts as new itself.
            Err(FolderError::Occupied) => {
                self.log.note([Fact::Base(name.clone(), None), Fact::Touched(name.clone())])
            }
            removed => {
                removed?;
                self.log.note(Fact::forget(name));
                return Ok(Some(Verb::Delete));
            }
        }
        Ok(None)
    }

    async fn holds_only_excluded(&self, name: &Name) -> Result<bool, Failure> {
        let folder = self.guard.folder();
        let is_excluded =
            |name: &Name| name.is_in_state_folder() || folder.admit(name) == Err(Skip::Excluded);
        Ok(folder.list(name).await?.iter().all(|(name, _)| is_excluded(name)))
    }
}

fn describe_arrived(record: Record, file: LocalFile) -> Synced {
    Synced { version: record.version, file, content: Content { hash: record.hash, is_racy: true } }
}

/// The record has arrived as one file, and the disk has another one now, or the same. That has to be read.
fn describe_unread(name: &Name, record: Record, arrived: LocalFile, file: LocalFile) -> [Fact; 2] {
    [
        Fact::Base(name.clone(), Some(Agreed::File(describe_arrived(record, arrived)))),
        Fact::Here(name.clone(), Here::File(Local { file, content: None })),
    ]
}
