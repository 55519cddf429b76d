//! Takes the locks that git itself takes, so that no command changes a repository while its state is replaced.
//!
//! # Invariants
//! - A lock of ours has its content from the moment at which it has its name. So a later run can tell it from those of git.

use std::collections::BTreeSet;

use crate::batch::trash::name_download;
use crate::batch::{Guard, Log, Sides};
use crate::plan::Fact;
use crate::plan::repository::Scan;
use crate::sets::git;
use crate::{Folder, FolderError, Found, Hash, Name};

const CONTENT: &[u8] = b"gossamer pair is updating this repository. If it was stopped, run it again.\n";

pub(super) async fn is_own<S: Sides>(guard: &Guard<'_, S>, lock: &Name) -> Result<bool, FolderError> {
    let found = guard.folder().look(lock).await?;
    let has_size = matches!(found, Found::File(file) if file.stamp.size == CONTENT.len() as u64);
    Ok(has_size && guard.hash_file(lock).await? == Hash::of(CONTENT))
}

pub(super) struct Locks<'a, S> {
    guard: &'a Guard<'a, S>,
    log: &'a Log,
    pub(super) held: BTreeSet<Name>,
    /// The state may be a mixture of two, on which git must not build. The locks then outlast a failure.
    pub(super) is_mixed: bool,
}

impl<'a, S: Sides> Locks<'a, S> {
    /// Takes over the locks that an unfinished job has left.
    pub(super) fn new(guard: &'a Guard<'a, S>, log: &'a Log, scan: &Scan) -> Self {
        Locks { guard, log, held: scan.own_locks.clone(), is_mixed: !scan.own_locks.is_empty() }
    }

    /// Locks these files durably. After a failure, some may be held.
    pub(super) async fn take(&mut self, files: impl Iterator<Item = Name>) -> Result<(), FolderError> {
        let folder = self.guard.folder();
        let locks: Vec<Name> =
            files.map(|file| git::name_lock(&file)).filter(|lock| !self.held.contains(lock)).collect();
        let drafts: Vec<Name> = locks.iter().map(|_| name_download(self.guard)).collect();
        let taken = async {
            for draft in &drafts {
                folder.create(draft, CONTENT).await?;
            }
            folder.flush(&drafts).await?;
            for (draft, lock) in drafts.iter().zip(&locks) {
                folder.rename(draft, lock).await?;
                self.held.insert(lock.clone());
            }
            folder.flush(&locks).await
        };
        let taken = taken.await;
        for draft in drafts.iter().filter(|_| taken.is_err()) {
            // The next run removes what is left.
            let _ = folder.remove(draft).await;
        }
        taken
    }

    /// Releases the locks, unless the state is mixed. The next job takes over one that cannot be removed.
    pub(super) async fn release(&mut self) -> Result<(), FolderError> {
        while !self.is_mixed
            && let Some(lock) = self.held.pop_last()
        {
            match self.guard.folder().remove(&lock).await {
                Ok(()) | Err(FolderError::Missing) => self.log.note([Fact::Touched(lock)]),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}
