//! `gossamer rm -r NAME…`: counts first, asks, then removes what was counted.

use std::cell::Cell;

use gossamer_client::folders::{Leaves, Sum, as_folder};
use gossamer_client::history::HistorySelection;
use gossamer_client::{Client, Condition, DeleteError, Info, ListError, Listing, StatError};
use gossamer_proto::name;
use gossamer_sync::many::{Failures, WRITE_CONCURRENCY, many};

use super::say;
use crate::args::{Common, Rm};
use crate::command::client;
use crate::failure::{FAILED, Failure, NOT_FOUND, USAGE, combine};
use crate::failures::{self, say_failed};
use crate::look_alike;
use crate::question;
use crate::show::output::Output;
use crate::show::progress::Bar;
use crate::show::{size, tell};
use crate::undo_line;

/// How many names are kept in memory at a time.
const NAMES_PER_BATCH: usize = 4_000;
/// Every read waits until the deletes that are in flight have been applied. With fewer than these, deleting would have less than half the
/// rate of copying where disks or links are slow.
const DELETE_CONCURRENCY: usize = WRITE_CONCURRENCY / 2;

pub(super) async fn run(common: &Common, rm: &Rm, names: Vec<String>) -> Result<(), Failure> {
    let client = client(common).await?;
    let looking = Bar::looking(common.quiet);
    let (mut found, mut failures) = (Vec::new(), Vec::new());
    for name in without_inner(&names) {
        match count(&client, name).await.map_err(|failure| failure.named(Some(name), None)) {
            Ok(counted) => found.push(counted),
            // The others would fail in the same way, and nothing has been removed yet.
            Err(failure) if failure.is_final() => return Err(failure.into()),
            Err(failure) => failures.push(failure),
        }
    }
    drop(looking);
    if found.is_empty() {
        if names.len() > 1 {
            say_failed(common, &failures)?;
        }
        return combine(&failures);
    }
    if rm.dry_run {
        dry_run(common, &client, &found).await?;
        say_failed(common, &failures)?;
        return combine(&failures);
    }
    if !rm.yes {
        ask(&found).await?;
    }
    let scopes =
        found.iter().flat_map(|counted| counted.file.iter().map(|file| &file.name).chain(&counted.folder));
    undo_line::prepare(common, &client, &scopes.cloned().collect::<Vec<_>>(), HistorySelection::Deleted)
        .await?;
    let mut all = Failures::default();
    failures.into_iter().for_each(|failure| all.add(failure));
    remove(common, &client, &found, all).await
}

/// What one name stands for: the file of that name, the folder, or both.
struct RemovalTarget {
    name: String,
    file: Option<Info>,
    /// The folder's name with its slash.
    folder: Option<String>,
    sum: Sum,
    /// The newest version at the time of counting. Anything newer was written afterwards, and stays.
    newest: u64,
}

/// The names that are not within another one.
fn without_inner(names: &[String]) -> Vec<&String> {
    let mut outer: Vec<&String> = names.iter().collect();
    outer.sort();
    outer.dedup();
    let is_inner =
        |name: &&String| names.iter().any(|other| other != *name && name.starts_with(&as_folder(other)));
    outer.retain(|name| !is_inner(name));
    outer
}

/// Counts everything that a name stands for.
async fn count(client: &Client, name: &str) -> Result<RemovalTarget, Failure> {
    let file = if name::is_folder(name) { None } else { stat(client, name).await? };
    let inside = as_folder(name);
    let (mut sum, mut newest, mut is_there) = (Sum::default(), 0, false);
    let mut listing = Listing::new(client, &inside);
    while let Some(info) = listing.next().await? {
        is_there = true;
        newest = newest.max(info.version);
        sum = sum + Sum::of(&info);
    }
    if file.is_none() && !is_there {
        let what = format!("{name}: no such file or folder, nothing was removed");
        return Err(look_alike::explain(client, name, Failure::new(NOT_FOUND, what)).await);
    }
    Ok(RemovalTarget { name: name.to_owned(), file, folder: is_there.then_some(inside), sum, newest })
}

/// The record of exactly this name, if there is one.
async fn stat(client: &Client, name: &str) -> Result<Option<Info>, Failure> {
    match client.stat(name).await {
        Ok(info) => Ok(Some(info)),
        Err(StatError::NotFound(_)) => Ok(None),
        Err(error) => Err(Failure::client(error.kind(), &error)),
    }
}

/// Prints every name that would be removed.
async fn dry_run(common: &Common, client: &Client, found: &[RemovalTarget]) -> Result<(), Failure> {
    let mut out = Output::new();
    let mut sum = Sum::default();
    for counted in found {
        if let Some(file) = &counted.file {
            sum = sum + Sum::of(file);
            say(common, &file.name, file.version)?;
        }
        let Some(folder) = &counted.folder else { continue };
        sum = sum + counted.sum;
        let mut leaves = Leaves::new(client, folder);
        while let Some(info) = leaves.next().await? {
            match common.json {
                true => out.json(&super::Removed { name: &info.name, version: info.version })?,
                false => out.line(&info.name)?,
            }
        }
        out.flush()?;
    }
    if !common.quiet {
        tell!("gossamer: would remove {}", size::sum(sum));
    }
    Ok(())
}

/// Asks before removing files that were not named one by one.
async fn ask(found: &[RemovalTarget]) -> Result<(), Failure> {
    let mut folders = found.iter().filter(|counted| counted.sum.files > 0);
    let Some(first) = folders.next() else { return Ok(()) };
    let (mut sum, mut more) = (first.sum, 0);
    folders.for_each(|counted| {
        sum = sum + counted.sum;
        more += 1;
    });
    let (sum, folder) = (size::sum(sum), as_folder(&first.name));
    let folder = if more == 0 { folder } else { format!("{folder} and {more} more") };
    if !question::can_be_asked() {
        let why = format!("{folder} has {sum}; without a terminal to ask on, add --yes to remove them");
        return Err(Failure::new(USAGE, why));
    }
    match question::is_yes(&format!("remove {sum} in {folder}")).await {
        true => Ok(()),
        false => Err(Failure::new(FAILED, "nothing was removed")),
    }
}

/// Removes the files that were counted, concurrently.
async fn remove(
    common: &Common,
    client: &Client,
    found: &[RemovalTarget],
    mut failures: Failures,
) -> Result<(), Failure> {
    let files = found.iter().map(|counted| counted.sum.files + u64::from(counted.file.is_some())).sum();
    let bar = Bar::of_files(files, common.quiet);
    let job = RemoveJob { common, client, bar, done: Cell::default() };
    for counted in found {
        if let Some(file) = &counted.file {
            many([file.clone()], 1, &mut failures, |file| job.one(file, u64::MAX, true)).await;
        }
        if let Some(folder) = &counted.folder
            && let Err(failure) = job.folder(folder, counted.newest, &mut failures).await
        {
            failures.add(failure.into());
        }
    }
    let RemoveJob { bar, done, .. } = job;
    drop(bar);
    let done = format!("removed {}", size::sum(done.get()));
    if failures.count() == 0 && !common.quiet && found.iter().any(|counted| counted.folder.is_some()) {
        tell!("gossamer: {done}");
    }
    say_failed(common, failures.kept())?;
    failures::end(common, &failures, &done)
}

struct RemoveJob<'a> {
    common: &'a Common,
    client: &'a Client,
    bar: Bar,
    done: Cell<Sum>,
}

impl RemoveJob<'_> {
    async fn folder(&self, folder: &str, newest: u64, failures: &mut Failures) -> Result<(), ListError> {
        let mut listing = Listing::new(self.client, folder);
        let shown = self.common.json || self.common.verbose > 0;
        while !failures.is_final() {
            let names = listing.several(NAMES_PER_BATCH).await?;
            if names.is_empty() {
                break;
            }
            many(names, DELETE_CONCURRENCY, failures, |info| self.one(info, newest, shown)).await;
        }
        Ok(())
    }

    /// Removes exactly this version. If another client has removed it already, that counts as done.
    async fn one(&self, info: Info, newest: u64, shown: bool) -> Result<(), gossamer_sync::Error> {
        let name = info.name.clone();
        self.removed(info, newest, shown).await.map_err(|failure| failure.of_item(&[&name]))
    }

    async fn removed(&self, info: Info, newest: u64, shown: bool) -> Result<(), Failure> {
        let stays =
            || Failure::new(FAILED, format!("{} was written in the meantime, and is kept", info.name));
        if info.version > newest {
            return Err(stays());
        }
        match self.client.delete(&info.name, Some(Condition::IfVersion(info.version))).await {
            Ok(version) => {
                self.done.update(|done| done + Sum::of(&info));
                if shown && !info.is_folder() {
                    self.bar.suspend(|| say(self.common, &info.name, version))?;
                }
            }
            // The file has another version by now, or is gone.
            Err(DeleteError::Condition { .. }) if stat(self.client, &info.name).await?.is_some() => {
                return Err(stays());
            }
            Err(DeleteError::Condition { .. } | DeleteError::NotFound(_)) => {}
            Err(error) => return Err(Failure::client(error.kind(), &error)),
        }
        if !info.is_folder() {
            self.bar.step();
        }
        Ok(())
    }
}
