//! Changes a repository on the disk.
//!
//! # Invariants
//! - Nothing is changed before the store has confirmed the state, and the disk has been scanned under git's locks.
//! - A journal of all that may be placed is saved first. So after a kill, a mixed state is no change, and is received again.
//! - Each file is replaced in one step. A file that refers to others comes after them, and objects go when the state is flushed. So
//!   every reference is valid at every moment.
//! - Only objects, and removed repositories, go to the trash. The store has had a state that is replaced, and undo keeps it.

use std::collections::BTreeSet;

use super::download::{Downloads, Fetched};
use super::locks::Locks;
use super::scan::Scanner;
use super::send::Sender;
use super::{Abort, describe_change};
use crate::base::Notes;
use crate::batch::trash::Trash;
use crate::batch::{CHANGED, Failure, Guard, Halt, Log, Sides};
use crate::plan::repository::{Ending, Member, Plan};
use crate::plan::{Agreed, Content, Fact, Synced};
use crate::sets::git;
use crate::{Folder, FolderError, Found, Hash, Name, Side, Skip, Stop, Store, Trouble, Verb};

/// Nearly every command that changes a repository takes the lock of one of these.
const MAIN_FILES: [&str; 2] = ["index", "HEAD"];

/// The order in which the files of a state are placed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Plain,
    /// It names other files.
    List,
    OtherHead,
    /// Without it, a new repository is none to git.
    MainHead,
}

pub(super) struct Receiver<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
    pub(super) log: &'a Log,
    pub(super) plan: &'a Plan,
}

impl<S: Sides> Receiver<'_, S> {
    pub(super) async fn receive(&self) -> Result<Ending, Abort> {
        let mut downloads = Downloads::new(self.guard);
        let mut locks = Locks::new(self.guard, self.log, &self.plan.scan);
        let received = async {
            let mut fetched = downloads.fetch(self.list_differing()).await?;
            fetched.sort_by_key(|file| self.rank(&file.member.name));
            let digests = downloads.digest_fetched(&fetched).await?;
            self.guard.folder().flush(&downloads.names).await?;
            self.save_journal(&digests)?;
            self.lock(&mut locks).await?;
            locks.is_mixed = true;
            self.place_state(&fetched).await?;
            self.flush_state().await?;
            locks.is_mixed = false;
            // Git ignores a pack without its index, which is sorted before it.
            for (name, hash) in &self.plan.view.objects.pruned_there {
                self.trash_file(name, *hash).await?;
            }
            Ok(Ending::Received(digests))
        };
        let received: Result<Ending, Abort> = received.await;
        let released = locks.release().await;
        if received.is_err() {
            downloads.discard().await;
        }
        received.and_then(|ending| Ok(released.map(|()| ending)?))
    }

    /// `HEAD` goes first, so that git finds no repository with parts missing.
    pub(super) async fn remove(&self) -> Result<Ending, Abort> {
        let view = &self.plan.view;
        let mut locks = Locks::new(self.guard, self.log, &self.plan.scan);
        let emptied = async {
            self.save_journal(&[])?;
            self.lock(&mut locks).await?;
            self.log.note([Fact::Touched(view.repository.clone())]);
            if let Some(head) = view.find_head().filter(|head| head.here.is_some()) {
                self.trash_file(&head.name, self.guard.hash_file(&head.name).await?).await?;
                self.guard.folder().flush(std::slice::from_ref(&head.name)).await?;
            }
            locks.is_mixed = true;
            let all = Scanner { guard: self.guard }.list_all(&view.repository).await?;
            for (name, found) in &all {
                let is_excluded = self.guard.folder().admit(name) == Err(Skip::Excluded);
                if matches!(found, Found::File(_)) && !locks.held.contains(name) && !is_excluded {
                    self.trash_file(name, self.guard.hash_file(name).await?).await?;
                }
            }
            locks.is_mixed = false;
            Ok(all)
        };
        let emptied: Result<Vec<(Name, Found)>, Abort> = emptied.await;
        let released = locks.release().await;
        let all = emptied?;
        released?;
        let folders = all.iter().map(|(name, _)| name).filter(|name| name.is_folder());
        self.remove_folders([&view.repository].into_iter().chain(folders)).await?;
        self.log.note([Fact::Base(view.repository.clone(), None)]);
        Ok(Ending::Received(Vec::new()))
    }

    /// With the digests of what arrives: `git status` may rewrite the index before the rows are saved.
    fn save_journal(&self, digests: &[(Hash, Hash)]) -> Result<(), Halt> {
        let mut notes = self.plan.notes.clone();
        notes.digests.extend(digests.iter().copied());
        Ok(Notes::save_all(self.guard.base(), &[(self.plan.view.repository.clone(), notes)])
            .map_err(Stop::Base)?)
    }

    fn list_differing(&self) -> impl Iterator<Item = &Member> {
        self.plan.view.files.iter().filter(|member| member.differs())
    }

    fn rank(&self, name: &Name) -> Rank {
        match name.leaf() {
            "HEAD" if name.parent() == self.plan.view.repository.as_str() => Rank::MainHead,
            "HEAD" => Rank::OtherHead,
            "index" | "tables.list" | "commit-graph-chain" => Rank::List,
            _ => Rank::Plain,
        }
    }

    /// Checks both sides. From then on, git leaves alone what is going to change.
    async fn lock(&self, locks: &mut Locks<'_, S>) -> Result<(), Abort> {
        Sender { guard: self.guard, log: self.log, plan: self.plan }.confirm().await?;
        self.guard.check_store().await?;
        self.guard.check_marker().await?;
        let view = &self.plan.view;
        let stays: BTreeSet<&str> = view
            .folders
            .iter()
            .filter(|folder| folder.is_here && folder.is_there)
            .map(|folder| folder.name.as_str())
            .collect();
        let main = MAIN_FILES.map(|leaf| Name::of_valid(&format!("{}{leaf}", view.repository)));
        let others = self.list_differing().map(|member| member.name.clone());
        let others = others.filter(|name| {
            git::is_locked_by_git(name) && stays.contains(name.parent()) && !main.contains(name)
        });
        if !view.folders[0].is_here {
            self.make_folder(&view.repository).await?;
        }
        locks.take(main.iter().cloned().chain(others)).await?;
        Scanner { guard: self.guard }.confirm(self.plan, &locks.held).await
    }

    async fn place_state(&self, fetched: &[Fetched<'_>]) -> Result<(), Abort> {
        let view = &self.plan.view;
        let made = || {
            view.folders.iter().filter(|folder| folder.is_there && !folder.is_here).map(|folder| &folder.name)
        };
        // The branch `a` may give way to `a/b`, or the reverse.
        let paths: BTreeSet<&str> =
            made().chain(fetched.iter().map(|file| &file.member.name)).map(Name::as_path).collect();
        let is_in_the_way = |name: &Name| {
            paths.contains(name.as_path())
                || name.ancestors().any(|folder| view.is_file_there(&folder[..folder.len() - 1]))
        };
        let deleted = self.list_differing().filter(|member| member.there.is_none());
        let (early, late): (Vec<&Member>, Vec<&Member>) =
            deleted.partition(|member| is_in_the_way(&member.name));
        for member in early {
            self.delete_file(member).await?;
        }
        let removed = || {
            view.folders.iter().filter(|folder| folder.is_here && !folder.is_there).map(|folder| &folder.name)
        };
        self.remove_folders(removed().filter(|name| is_in_the_way(name))).await?;
        for name in made().filter(|name| **name != view.repository) {
            self.make_folder(name).await?;
        }
        for file in fetched {
            self.place_file(file).await?;
        }
        for member in late {
            self.delete_file(member).await?;
        }
        Ok(self.remove_folders(removed()).await?)
    }

    async fn flush_state(&self) -> Result<(), FolderError> {
        let folders = self.plan.view.folders.iter().filter(|folder| folder.is_here != folder.is_there);
        let names =
            self.list_differing().map(|member| &member.name).chain(folders.map(|folder| &folder.name));
        self.guard.folder().flush(&names.cloned().collect::<Vec<_>>()).await
    }

    async fn make_folder(&self, name: &Name) -> Result<(), Abort> {
        self.guard.folder().make_folder(name).await?;
        self.log.note([Fact::Touched(name.clone())]);
        Ok(self.guard.store().restrict(name, self.guard.folder().file(name))?)
    }

    async fn place_file(&self, Fetched { member, record, download }: &Fetched<'_>) -> Result<(), Abort> {
        let folder = self.guard.folder();
        let name = &member.name;
        let Found::File(file) = folder.look(download).await? else { return Err(CHANGED.into()) };
        match member.here {
            Some(_) => folder.replace(download, name).await?,
            None if folder.look(name).await? == Found::Twin => {
                return Err(Failure::from(Trouble::Twin).into());
            }
            None => folder.rename(download, name).await?,
        }
        let synced =
            Synced { version: record.version, file, content: Content { hash: record.hash, is_racy: true } };
        self.log.note([
            Fact::Base(name.clone(), Some(Agreed::File(synced))),
            Fact::Touched(name.clone()),
            describe_change(Side::Here, member),
        ]);
        Ok(())
    }

    async fn delete_file(&self, member: &Member) -> Result<(), FolderError> {
        let name = &member.name;
        self.guard.folder().remove(name).await?;
        self.log.note([
            Fact::Base(name.clone(), None),
            Fact::Touched(name.clone()),
            describe_change(Side::Here, member),
        ]);
        Ok(())
    }

    /// Each has to come before what it holds. One that still holds something stays.
    async fn remove_folders<'n>(
        &self,
        folders: impl DoubleEndedIterator<Item = &'n Name>,
    ) -> Result<(), FolderError> {
        for name in folders.rev() {
            if self.guard.folder().look(name).await? == Found::Folder {
                match self.guard.folder().remove(name).await {
                    Ok(()) | Err(FolderError::Occupied) => self.log.note([Fact::Touched(name.clone())]),
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// The next review of the trash reads it.
    async fn trash_file(&self, name: &Name, hash: Hash) -> Result<(), FolderError> {
        if let Found::File(file) = self.guard.folder().look(name).await? {
            self.guard.trash_size.note_added(file.stamp.size);
        }
        let trashed = Trash { guard: self.guard, log: self.log }.take_file(name, hash).await?;
        self.log.note([
            Fact::InTrash(trashed, None),
            Fact::Base(name.clone(), None),
            Fact::Touched(name.clone()),
            Fact::did(Side::Here, name, Verb::Delete),
        ]);
        Ok(())
    }
}
