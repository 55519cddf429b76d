//! Makes a conflict copy of a repository: `.git (conflict, anna-laptop, 2027-01-04, 3f2a)/`, beside `.git/`.
//!
//! # Invariants
//! - The repository itself is not changed, so git never finds it missing. The copy shares its objects by hard links.
//! - The copy is built in the state folder, and gets its name when it is complete and flushed.

use std::collections::BTreeSet;

use super::Abort;
use super::scan::Scanner;
use crate::batch::{CHANGED, Guard, Log, Sides};
use crate::plan::Fact;
use crate::plan::repository::{Ending, Plan, View};
use crate::sets::git::{self, Role};
use crate::{Duplicate, Folder, FolderError, Found, Hash, Name, STATE_FOLDER, Side, Verb};

pub(super) struct Copier<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
    pub(super) log: &'a Log,
    pub(super) plan: &'a Plan,
}

/// The names for a copy of this state, the best one first.
pub(super) fn list_names<S: Sides>(guard: &Guard<'_, S>, view: &View) -> Vec<Name> {
    let hashes: Vec<u8> =
        view.files.iter().filter_map(|member| member.hash_here()).flat_map(|hash| *hash.as_bytes()).collect();
    guard
        .copy_names()
        .list(&view.repository.to_file(), Hash::of(&hashes))
        .map(|name| name.to_folder())
        .collect()
}

impl<S: Sides> Copier<'_, S> {
    pub(super) async fn copy(&self) -> Result<Ending, Abort> {
        let view = &self.plan.view;
        // A run that is killed leaves it behind. The next one finds the same conflict, and removes it.
        let draft = Name::of_valid(&format!(
            "{STATE_FOLDER}/copy-{}/",
            Hash::of(view.repository.as_str().as_bytes())
        ));
        self.discard(&draft).await?;
        let named = async {
            self.build(&draft).await?;
            Scanner { guard: self.guard }.confirm(self.plan, &BTreeSet::new()).await?;
            self.give_name(&draft).await
        };
        let copy = match named.await {
            Ok(copy) => copy,
            Err(abort) => {
                // The next attempt reports what is wrong with that.
                let _ = self.discard(&draft).await;
                return Err(abort);
            }
        };
        self.log.note([
            Fact::Touched(copy.clone()),
            Fact::did(Side::Here, &view.repository, Verb::Conflict { copy }),
        ]);
        let counted = view.files.iter().filter(|member| member.role == Role::State);
        Ok(Ending::Copied(counted.map(|member| (member.name.clone(), member.hash_here())).collect()))
    }

    async fn build(&self, draft: &Name) -> Result<(), FolderError> {
        let folder = self.guard.folder();
        let repository = &self.plan.view.repository;
        folder.duplicate(repository, draft, Duplicate::Copy).await?;
        let mut made = vec![draft.clone()];
        for (name, found) in (Scanner { guard: self.guard }).list_all(repository).await? {
            let how = match (found, git::locate(&name)) {
                (Found::Unknown(_), _) | (_, Some((_, Role::Lock | Role::Private))) => continue,
                (_, Some((_, Role::Object))) => Duplicate::Link,
                _ => Duplicate::Copy,
            };
            let copy = Name::of_valid(&format!("{draft}{}", &name.as_str()[repository.as_str().len()..]));
            folder.duplicate(&name, &copy, how).await?;
            made.push(copy);
        }
        // To git, the copy is an ordinary folder in the working tree, which `git add -A` would take.
        let ignore_file = Name::of_valid(&format!("{draft}.gitignore"));
        if !made.contains(&ignore_file) {
            folder.create(&ignore_file, b"*\n").await?;
            made.push(ignore_file);
        }
        folder.flush(&made).await
    }

    async fn give_name(&self, draft: &Name) -> Result<Name, Abort> {
        for copy in list_names(self.guard, &self.plan.view) {
            match self.guard.folder().rename_folder(draft, &copy).await {
                Err(FolderError::Occupied) => {}
                renamed => return Ok(renamed.map(|()| copy)?),
            }
        }
        Err(CHANGED.into())
    }

    async fn discard(&self, draft: &Name) -> Result<(), FolderError> {
        if self.guard.folder().look(draft).await? == Found::Absent {
            return Ok(());
        }
        let all = Scanner { guard: self.guard }.list_all(draft).await?;
        for name in all.iter().map(|(name, _)| name).rev().chain([draft]) {
            self.guard.folder().remove(name).await?;
        }
        Ok(())
    }
}
