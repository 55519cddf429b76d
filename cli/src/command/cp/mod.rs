//! `gossamer cp NAME… NAME` and `gossamer mv`. Within a cluster they move no bytes. `cp` also copies from one cluster
//! to another; the bytes then go directly between the two.
//!
//! - [`item`]: the names that were typed, and where each of them goes
//! - [`check`]: what is refused before anything is copied

mod check;
mod item;

use std::cell::Cell;

use gossamer_client::folders::{Sum, is_bucket};
use gossamer_client::mount::MountError;
use gossamer_client::{Client, Condition, DeleteError, Kind, ListError, Listing};
use gossamer_proto::history::bucket_of;
use gossamer_proto::mount::MAX_MOVED_NAMES;
use gossamer_proto::name;
use gossamer_sync::many::{Failures, WRITE_CONCURRENCY, many};
use serde::Serialize;

use self::item::Item;
use super::history::view;
use super::other_clusters::{self, NamedClient};
use super::{dry_run, own_client};
use crate::args::{Common, Cp, Past};
use crate::failure::{Failure, NOT_FOUND, USAGE};
use crate::failures::{self, say_failed};
use crate::show::output::Output;
use crate::show::progress::Bar;
use crate::show::{self, size, tell};

/// How many files are sent to another cluster at a time.
const SEND_CONCURRENCY: usize = 16;
/// How many names are kept in memory at a time.
const NAMES_PER_BATCH: usize = 4_000;

#[derive(Serialize)]
struct Copied<'a> {
    name: &'a str,
    from: &'a str,
    size: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<u64>,
}

pub(super) enum Mode {
    Copy(Past),
    Move,
}

pub(super) async fn run(common: &Common, mut cp: Cp, mode: Mode) -> Result<(), Failure> {
    let remove = matches!(mode, Mode::Move);
    let (from, to) = clusters(common, &mut cp, remove).await?;
    let typed = item::typed(&cp)?;
    let (client, there) = match (&from, &to) {
        (None, None) => (own_client(common).await?, None),
        (from, to) => {
            let from = other_clusters::place(common, from.as_deref()).await?;
            let to = other_clusters::place(common, to.as_deref()).await?;
            let is_same = from.cluster == to.cluster;
            (from.client, Some(to).filter(|_| !is_same))
        }
    };
    if remove && there.is_some() {
        let why = "mv stays within one cluster: copy with `gossamer cp`, then remove with `gossamer rm`";
        return Err(Failure::new(USAGE, why));
    }
    let client = match &mode {
        Mode::Copy(past) if there.is_some() && past.is_given() => {
            let why =
                "only current files go to another cluster: copy the old ones within their own cluster first";
            return Err(Failure::new(USAGE, why));
        }
        Mode::Copy(past) => view::of_names(common, client, past, &typed.sources).await?,
        Mode::Move => client,
    };
    let looking = Bar::looking(common.quiet);
    let mut failures = Failures::default();
    let items = found(&client, &typed, cp.recursive, &mut failures).await?;
    let sum = check::check(&client, there.as_ref().map(|there| &there.client), &items).await?;
    drop(looking);
    let bar = match there {
        Some(_) => Bar::of_many(sum.files, sum.bytes, common.quiet),
        None => Bar::of_files(sum.files, common.quiet),
    };
    let done = Cell::default();
    let job = CopyJob { common, client: &client, there, bar, remove, if_absent: cp.if_absent, done };
    if let ([file @ Item::File { .. }], true) = (&items[..], typed.sources.len() == 1) {
        // Only one file was asked for, so its failure is that of the command.
        if !cp.dry_run {
            return job.copy(&file.single(), true).await;
        }
        let mut out = Output::new();
        job.dry_run_one(&mut out, &file.single(), None).await?;
        out.flush()?;
    } else if cp.dry_run {
        job.dry_run_all(&items, &mut failures).await?;
    } else {
        job.all(&items, &mut failures).await;
    }
    job.end(&items, cp.dry_run, failures)
}

/// Takes the clusters out of the names, and returns that of the sources and that of the target.
async fn clusters(
    common: &Common,
    cp: &mut Cp,
    remove: bool,
) -> Result<(Option<String>, Option<String>), Failure> {
    let Some((to, from)) = cp.names.split_last_mut() else { return Ok((None, None)) };
    let is_here = other_clusters::are_here(common, from.iter().map(String::as_str)).await?;
    let source = if is_here { None } else { other_clusters::one(from.iter_mut().collect())? };
    // A move never leaves the cluster, so the new name may contain a colon as well.
    if source.is_none() && remove && other_clusters::are_here(common, std::iter::once(to.as_str())).await? {
        return Ok((None, None));
    }
    let target = other_clusters::one(vec![to])?;
    if target.is_some() && to.is_empty() {
        other_clusters::DEFAULT_FOLDER.clone_into(to);
    }
    Ok((source, target))
}

/// Finds the items that were typed. A missing one is added to the failures, or fails the command if it was the only
/// one.
async fn found(
    client: &Client,
    typed: &item::TypedNames,
    recursive: bool,
    failures: &mut Failures,
) -> Result<Vec<Item>, Failure> {
    let mut items = Vec::new();
    for source in &typed.sources {
        match item::find(client, source, &typed.target, recursive).await {
            Ok(item) => items.push(item),
            Err(failure) if typed.sources.len() > 1 && failure.code == NOT_FOUND => {
                failures.add(failure.named(Some(source), None));
            }
            Err(failure) => return Err(failure),
        }
    }
    Ok(items)
}

/// The name of a source and of its target.
struct Pair {
    from: String,
    to: String,
    size: u64,
}

struct CopyJob<'a> {
    common: &'a Common,
    client: &'a Client,
    /// The target cluster, if it is another one.
    there: Option<NamedClient>,
    bar: Bar,
    remove: bool,
    if_absent: bool,
    done: Cell<Sum>,
}

impl CopyJob<'_> {
    /// Copies everything, single files first. Failures are collected, and the rest goes on.
    async fn all(&self, items: &[Item], failures: &mut Failures) {
        let files = items.iter().filter(|item| matches!(item, Item::File { .. })).map(Item::single);
        many(files, self.concurrency(), failures, |pair| self.one(pair, true)).await;
        for item in items {
            if let Item::Folder { from, to } = item
                && !self.move_whole(from, to, failures).await
                && let Err(failure) = self.folder(from, to, failures).await
            {
                failures.add(failure.into());
            }
        }
    }

    /// Tries to move a folder in one step. Returns false if it has to be done name by name.
    async fn move_whole(&self, from: &str, to: &str, failures: &mut Failures) -> bool {
        if !self.remove || !self.client.has_mounts() || bucket_of(from) != bucket_of(to) {
            return false;
        }
        let names = Listing::new(self.client, from).several(MAX_MOVED_NAMES + 1).await;
        let Some(names) = names.ok().filter(|names| names.len() <= MAX_MOVED_NAMES) else { return false };
        let reported = match self.client.move_folder(from, to).await {
            Ok(version) => names.into_iter().filter(|info| !info.is_folder()).try_for_each(|info| {
                let pair = Pair {
                    to: format!("{to}{}", &info.name[from.len()..]),
                    from: info.name,
                    size: info.size,
                };
                self.report(&pair, version, self.common.verbose > 0)
            }),
            Err(error @ (MountError::Leased(_) | MountError::Unavailable(_) | MountError::Unknown(_))) => {
                Err(Failure::client(error.kind(), &error))
            }
            Err(_) => return false,
        };
        if let Err(failure) = reported {
            failures.add(failure.of_item(&[from, to]));
        }
        true
    }

    /// Copies a folder page by page, the files of each page concurrently.
    async fn folder(&self, from: &str, to: &str, failures: &mut Failures) -> Result<(), ListError> {
        let mut listing = Listing::new(self.client, from);
        while !failures.is_final() {
            let page = listing.several(NAMES_PER_BATCH).await?;
            if page.is_empty() {
                break;
            }
            let pairs = page.into_iter().map(|info| {
                let to = format!("{to}{}", &info.name[from.len()..]);
                Pair { from: info.name, to, size: info.size }
            });
            many(pairs, self.concurrency(), failures, |pair| self.one(pair, self.common.verbose > 0)).await;
        }
        Ok(())
    }

    /// Copies one file, or a folder's own record.
    async fn one(&self, pair: Pair, shown: bool) -> Result<(), gossamer_sync::Error> {
        let Pair { from, to, .. } = &pair;
        self.copy(&pair, shown).await.map_err(|failure| failure.of_item(&[from, to]))
    }

    async fn copy(&self, pair: &Pair, shown: bool) -> Result<(), Failure> {
        let Pair { from, to, .. } = pair;
        if is_bucket(to) {
            return self.to_bucket(from).await;
        }
        let is_folder = name::is_folder(to);
        // It does not matter if the folder exists already.
        let condition = (self.if_absent && !is_folder).then_some(Condition::IfAbsent);
        let copied = match (&self.there, self.remove) {
            (Some(there), _) => {
                let progress = self.bar.of_one();
                let sent = self.client.send_file(from, &there.cluster, to, condition, &progress).await;
                sent.map(|sent| sent.version)
            }
            (None, true) => self.client.rename(from, to, condition).await,
            (None, false) => self.client.copy(from, to, condition).await,
        };
        let version = copied?;
        if is_folder { Ok(()) } else { self.report(pair, version, shown) }
    }

    /// Counts and prints a file that is done.
    fn report(&self, pair: &Pair, version: u64, shown: bool) -> Result<(), Failure> {
        let Pair { from, to, size } = pair;
        self.done.update(|done| done + Sum::file(*size));
        match self.there {
            Some(_) => self.bar.file_done(),
            None => self.bar.step(),
        }
        let to = self.place(to);
        let printed = self.bar.suspend(|| match (self.common.json, shown) {
            (true, _) => show::json(&Copied { name: &to, from, size: *size, version: Some(version) }),
            (false, true) => show::line(&to),
            (false, false) => Ok(()),
        });
        show::unless_closed(printed)
    }

    /// How many names are copied at a time. It is fewer if they go to another cluster: their content is sent, and has
    /// to queue there.
    fn concurrency(&self) -> usize {
        if self.there.is_some() { SEND_CONCURRENCY } else { WRITE_CONCURRENCY }
    }

    /// A target name as the user would type it.
    fn place(&self, to: &str) -> String {
        self.there.as_ref().map_or_else(|| to.to_owned(), |there| format!("{}:{to}", there.cluster))
    }

    /// Copies a folder's record to a bucket. Buckets have no record, so a move only removes the folder's.
    async fn to_bucket(&self, from: &str) -> Result<(), Failure> {
        if !self.remove {
            return Ok(());
        }
        match self.client.delete(from, None).await {
            Ok(_) | Err(DeleteError::NotFound(_)) => Ok(()),
            Err(error) => Err(Failure::client(error.kind(), &error)),
        }
    }

    /// Prints each name and what it would become.
    async fn dry_run_all(&self, items: &[Item], failures: &mut Failures) -> Result<(), Failure> {
        let mut out = Output::new();
        for item in items {
            if let Item::File { .. } = item {
                self.dry_run_one(&mut out, &item.single(), Some(failures)).await?;
            }
            let Item::Folder { from, to } = item else { continue };
            let mut listing = Listing::new(self.client, from);
            while let Some(info) = listing.next().await? {
                if !info.is_folder() {
                    let to = format!("{to}{}", &info.name[from.len()..]);
                    self.dry_run_one(
                        &mut out,
                        &Pair { from: info.name, to, size: info.size },
                        Some(failures),
                    )
                    .await?;
                }
            }
        }
        out.flush()
    }

    /// Prints one name. A failed condition is added to `failures` if that is given, so that the other names are still printed.
    async fn dry_run_one(
        &self,
        out: &mut Output,
        pair: &Pair,
        failures: Option<&mut Failures>,
    ) -> Result<(), Failure> {
        let Pair { from, to, size } = pair;
        let target = self.there.as_ref().map_or(self.client, |there| &there.client).at_present();
        match (dry_run::check(&target, to, self.if_absent.then_some(Condition::IfAbsent)).await, failures) {
            (Err(failure), Some(failures)) if failure.code == Kind::Condition.exit_code() => {
                failures.add(failure.of_item(&[from, to]));
                return Ok(());
            }
            (checked, _) => checked?,
        }
        self.done.update(|done| done + Sum::file(*size));
        let to = self.place(to);
        match self.common.json {
            true => out.json(&Copied { name: &to, from, size: *size, version: None }),
            false => out.line(&format!("{from} -> {to}")),
        }
    }

    /// Reports all failures. If there are none, sums up what was done to folders or would be done by a dry run.
    fn end(self, items: &[Item], dry_run: bool, failures: Failures) -> Result<(), Failure> {
        let CopyJob { bar, done, remove, common, .. } = self;
        drop(bar);
        let Sum { files, bytes } = done.get();
        let did = match (dry_run, remove) {
            (true, true) => "would move",
            (true, false) => "would copy",
            (false, true) => "moved",
            (false, false) => "copied",
        };
        let done = format!("{did} {}, {}", size::files(files), size::bytes(bytes));
        let many = items.iter().any(|item| matches!(item, Item::Folder { .. }));
        if failures.count() == 0 && !common.quiet && (many || dry_run) {
            tell!("gossamer: {done}");
        }
        say_failed(common, failures.kept())?;
        failures::end(common, &failures, &done)
    }
}
