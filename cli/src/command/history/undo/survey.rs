//! Counts what would be brought back, and finds names that would then belong to a file and to a folder.

use std::collections::BTreeSet;

use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::folders::{Beside, Sum, TakenError, ancestors};
use gossamer_client::history::{self, HistorySelection};
use gossamer_client::{Client, Listing};

use super::changes::{Restores, record};
use super::{Restore, is_file};
use crate::failure::{FAILED, Failure};

#[derive(Default)]
pub(super) struct Survey {
    pub(super) sum: Sum,
    /// Files and the records of folders.
    pub(super) records: u64,
    /// Number of current files that would be replaced.
    pub(super) replaced: u64,
    /// Current files that have the name of a deleted folder.
    new_files: BTreeSet<String>,
    /// Current folders that have the name of a deleted file, without their slash.
    new_folders: BTreeSet<String>,
}

impl Survey {
    /// Adds a file or folder, by merging its restores with its current names.
    pub(super) async fn add(
        &mut self,
        client: &Client,
        scope: &str,
        mut restores: Restores<'_>,
    ) -> Result<(), Failure> {
        let mut coming = restores.try_next().await?;
        let Some(first) = &coming else { return Ok(()) };
        match client.check_free(&first.old.name).await {
            Err(TakenError::File { file, .. }) => self.new_files.extend([file]),
            Err(TakenError::Folder { name, .. }) => self.new_folders.extend([name]),
            checked => checked?,
        }
        if is_file(scope) {
            self.count(first);
            return Ok(());
        }
        let (mut present, mut beside, mut contested) =
            (Listing::new(client, scope), Beside::default(), BTreeSet::new());
        let mut ahead = present.next().await?;
        while let Some(restore) = coming {
            while let Some(before) = ahead.take_if(|ahead| ahead.name <= restore.old.name) {
                contested.extend(beside.next(&before.name));
                ahead = present.next().await?;
            }
            contested.extend(beside.next(&restore.old.name));
            self.count(&restore);
            coming = restores.try_next().await?;
        }
        while let Some(after) = ahead.take_if(|ahead| beside.may_matter(&ahead.name)) {
            contested.extend(beside.next(&after.name));
            ahead = present.next().await?;
        }
        for name in contested {
            // S3 clients can store both. So nothing is in the way if both are there.
            match (record(client, &name).await?.is_some(), client.has_folder(&name).await?) {
                (true, false) => self.new_files.extend([name]),
                (false, true) => self.new_folders.extend([name]),
                (false, false) => self.prefer_later(client, name).await?,
                (true, true) => {}
            }
        }
        Ok(())
    }

    /// Of a deleted file and a deleted folder with one name, only the later comes back, unless they have existed side by side.
    async fn prefer_later(&mut self, client: &Client, name: String) -> Result<(), Failure> {
        let spans = |scope: &str| {
            let deleted = client.history(history::of(scope, HistorySelection::Deleted));
            deleted
                .map_ok(|entry| {
                    entry.file.unwrap_or_default().version..entry.ending.unwrap_or_default().index
                })
                .boxed()
        };
        let Some(file) = spans(&name).try_next().await? else { return Ok(()) };
        let (mut within, mut is_folder_later) = (spans(&format!("{name}/")), false);
        while let Some(span) = within.try_next().await? {
            if span.start < file.end && file.start < span.end {
                return Ok(());
            }
            is_folder_later |= span.start >= file.end;
        }
        let later = if is_folder_later { &mut self.new_folders } else { &mut self.new_files };
        later.insert(name);
        Ok(())
    }

    fn count(&mut self, Restore { old, current }: &Restore) {
        self.sum = self.sum + Sum::of(old);
        self.records += 1;
        self.replaced += u64::from(current.is_some() && !old.is_folder());
    }

    /// Fails if a file or folder is in the way.
    pub(super) fn check(&self, Restore { old, current }: &Restore) -> Result<(), Failure> {
        let name = &old.name;
        let why = match ancestors(name).find(|above| self.new_files.contains(*above)) {
            _ if current.is_some() => return Ok(()),
            Some(file) => format!("{file} is a file now"),
            None if self.new_folders.contains(name) => "it is a folder now".to_owned(),
            None => return Ok(()),
        };
        Err(Failure::new(
            FAILED,
            format!("{name} was not brought back: {why}; move that away, and run this command again"),
        ))
    }
}
