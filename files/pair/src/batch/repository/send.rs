//! Changes a repository in the store, and checks it there.
//!
//! # Invariants
//! - Each transaction names the whole state with its versions, and fails if the store has any other name there, such as a lock.
//! - Each transaction that deletes objects also writes a name of the state: `HEAD`, or without one the record of the folder. So a
//!   transaction of another laptop that still counts on these objects fails.
//! - A pack list is written by the last transaction. So it is still new to a laptop that has seen only some of the deletions.

use std::collections::BTreeSet;

use super::scan::Scanner;
use super::{Abort, describe_change};
use crate::batch::{Failure, Guard, Log, Sides};
use crate::known_bug::{self, KnownBug};
use crate::plan::repository::{Ending, Member, Plan, Subfolder};
use crate::plan::{Agreed, Fact, StepError, Synced};
use crate::sets::git;
use crate::{
    Condition, Folder, Name, Part, Record, Side, Skip, Store, StoreError, Transacted, Trouble, Upload, Verb,
};

/// How many excluded names in the store one job gets to know. They have no rows.
const MAX_EXCLUDED: usize = 64;

pub(super) struct Sender<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
    pub(super) log: &'a Log,
    pub(super) plan: &'a Plan,
}

/// The state as the store should have it before the next transaction.
struct Expected {
    files: Vec<Member>,
    folders: Vec<Subfolder>,
    skipped: BTreeSet<Name>,
}

/// What one transaction does with a name.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Keep,
    Put,
    Delete,
}

/// The changes of one transaction, in the order of [`Expected`].
struct Changes<'a> {
    files: Vec<Change>,
    folders: Vec<Change>,
    deletions: &'a [(Name, u64)],
}

impl<S: Sides> Sender<'_, S> {
    pub(super) async fn send(&self) -> Result<Ending, Abort> {
        self.guard.folder().check_ignore_file().map_err(Failure::from)?;
        let mut expected = self.expect();
        let sent = expected.files.iter().filter(|member| member.differs());
        self.guard.folder().flush(&sent.map(|member| member.name.clone()).collect::<Vec<_>>()).await?;
        Scanner { guard: self.guard }.confirm(self.plan, &BTreeSet::new()).await?;
        let mut left = &self.plan.deletions[..];
        loop {
            let deletions;
            (deletions, left) = left.split_at(left.len().min(S::Store::MAX_DELETIONS));
            let changes = self.choose_changes(&expected, deletions, left.is_empty());
            self.guard.check_store().await?;
            let version = self.commit(&mut expected, &changes).await?;
            self.note_changes(&mut expected, &changes, version);
            if left.is_empty() {
                return Ok(Ending::Sent(version));
            }
        }
    }

    /// Fails unless the store has, at one moment of the call, exactly the state in the plan.
    pub(super) async fn confirm(&self) -> Result<(), Abort> {
        let mut expected = self.expect();
        let keep = |count| vec![Change::Keep; count];
        let changes = Changes {
            files: keep(expected.files.len()),
            folders: keep(expected.folders.len()),
            deletions: &[],
        };
        match self.commit(&mut expected, &changes).await {
            // Without transactions, only mounts and older laptops write the state. They have been quiet.
            Err(Abort::Failure(Failure::StepError(StepError::Trouble(Trouble::NoTransactions)))) => Ok(()),
            committed => committed.map(drop),
        }
    }

    fn expect(&self) -> Expected {
        let view = &self.plan.view;
        Expected {
            files: view.files.clone(),
            folders: view.folders.clone(),
            skipped: view.skipped.iter().cloned().collect(),
        }
    }

    fn choose_changes<'s>(
        &self,
        expected: &Expected,
        deletions: &'s [(Name, u64)],
        is_last: bool,
    ) -> Changes<'s> {
        let head = self.plan.view.find_head().filter(|head| head.here.is_some()).map(|head| &head.name);
        let announces = !known_bug::is_back(KnownBug::PruningUnannounced);
        let choose_file = |member: &Member| match (member.here, member.there) {
            (Some(_), _) if git::is_pack_list(&member.name) && !(is_last && announces) => Change::Keep,
            (Some(_), _) if member.differs() || Some(&member.name) == head && announces => Change::Put,
            (None, Some(_)) => Change::Delete,
            _ => Change::Keep,
        };
        let choose_folder = |folder: &Subfolder| match (folder.is_here && head.is_some(), folder.version) {
            _ if head.is_none() && !is_last && folder.name == self.plan.view.repository => Change::Put,
            (true, None) => Change::Put,
            (false, Some(_)) => Change::Delete,
            _ => Change::Keep,
        };
        let files = expected.files.iter().map(choose_file).collect();
        Changes { files, folders: expected.folders.iter().map(choose_folder).collect(), deletions }
    }

    /// Returns the version.
    async fn commit(&self, expected: &mut Expected, changes: &Changes<'_>) -> Result<u64, Abort> {
        let folder = self.guard.folder();
        let is_excluded =
            |name: &Name| name.is_in_state_folder() || folder.admit(name) == Err(Skip::Excluded);
        for _ in 0..MAX_EXCLUDED {
            match self.guard.store().transact(self.list_parts(expected, changes)).await? {
                Transacted::Applied { version } => return Ok(version),
                Transacted::ConditionFailed { name: Some(name) } if is_excluded(&name) => {
                    let outermost = name.ancestors().map(Name::of_valid).find(is_excluded);
                    expected.skipped.insert(outermost.unwrap_or(name));
                }
                Transacted::ConditionFailed { .. } => return Err(Abort::OutdatedThere),
                Transacted::Unavailable => return Err(Failure::from(Trouble::NoTransactions).into()),
            }
        }
        Err(StoreError::Failed("the store has too many excluded files in this repository".to_owned()).into())
    }

    fn list_parts(
        &self,
        expected: &Expected,
        changes: &Changes<'_>,
    ) -> Vec<Part<<S::Folder as Folder>::File>> {
        let disk = self.guard.folder();
        let expect = |version: Option<u64>| version.map_or(Condition::IfAbsent, Condition::IfVersion);
        let mut parts = Vec::new();
        for (member, change) in expected.files.iter().zip(&changes.files) {
            let name = member.name.clone();
            let version = member.there.map(|record| record.version);
            parts.extend(match (change, member.here, version) {
                (Change::Put, Some((file, content)), _) => {
                    let upload = Upload {
                        file: disk.file(&name),
                        stamp: file.stamp,
                        attributes: file.attributes(member.there),
                    };
                    Some(Part::Put { name, upload, hash: content.hash, condition: expect(version) })
                }
                (Change::Delete, _, Some(version)) => Some(Part::Delete { name, version }),
                _ => version.map(|version| Part::Require { name, condition: Condition::IfVersion(version) }),
            });
        }
        for (Subfolder { name, version, .. }, change) in expected.folders.iter().zip(&changes.folders) {
            let name = name.clone();
            let condition = expect(*version);
            parts.push(match (change, *version) {
                (Change::Put, _) => Part::PutFolder { folder: disk.file(&name), name, condition },
                (Change::Delete, Some(version)) => Part::Delete { name, version },
                _ => Part::Require { name, condition },
            });
        }
        parts.extend(
            changes
                .deletions
                .iter()
                .map(|(name, version)| Part::Delete { name: name.clone(), version: *version }),
        );
        let except = expected.skipped.iter().cloned().collect();
        parts.push(Part::RequireNoOthers { folder: self.plan.view.repository.clone(), except });
        parts
    }

    fn note_changes(&self, expected: &mut Expected, changes: &Changes<'_>, version: u64) {
        for (member, change) in expected.files.iter_mut().zip(&changes.files) {
            if *change != Change::Keep && member.differs() {
                self.log.note([describe_change(Side::There, member)]);
            }
            let name = member.name.clone();
            match (change, member.here, member.there) {
                (Change::Put, Some((file, content)), replaced) => {
                    let synced = Synced { version, file, content };
                    let record = synced.record(file.attributes(replaced));
                    self.log.note([
                        Fact::Wrote(name.clone(), record),
                        Fact::Base(name, Some(Agreed::File(synced))),
                    ]);
                    member.there = Some(record);
                }
                (Change::Delete, _, Some(record)) => {
                    self.log.note([Fact::Deleted(name, record.version)]);
                    member.there = None;
                }
                _ => {}
            }
        }
        for (folder, change) in expected.folders.iter_mut().zip(&changes.folders) {
            match change {
                Change::Put => {
                    folder.version = Some(version);
                    self.log.note([Fact::Wrote(folder.name.clone(), Record::of_folder(version))]);
                }
                Change::Delete => {
                    self.log.note(folder.version.take().map(|old| Fact::Deleted(folder.name.clone(), old)))
                }
                Change::Keep => {}
            }
        }
        for (name, version) in changes.deletions {
            self.log
                .note([Fact::Deleted(name.clone(), *version), Fact::did(Side::There, name, Verb::Delete)]);
        }
    }
}
