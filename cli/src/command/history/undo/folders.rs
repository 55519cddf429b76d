//! `gossamer undo FOLDER/` and `--since`: counts first, asks, then brings back many files at a time.

use std::cell::Cell;

use futures_util::future::ready;
use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::Client;
use gossamer_client::folders::Sum;
use gossamer_client::history::{self, HistorySelection};
use gossamer_sync::many::{Failures, WRITE_CONCURRENCY, many};

use super::changes::{Changes, Restores, Source};
use super::survey::Survey;
use super::{Restore, is_file, is_off, not_retained};
use crate::args::{Common, Undo};
use crate::command::prefix::first_of;
use crate::failure::Failure;
use crate::failures::{self, say_failed};
use crate::show::progress::Bar;
use crate::show::{size, tell};
use crate::{question, undo_line};

/// How many names are kept in memory at a time.
const NAMES_PER_BATCH: usize = 4_000;

struct UndoJob<'a> {
    common: &'a Common,
    client: &'a Client,
    undo: &'a Undo,
    survey: Survey,
    bar: Bar,
    done: Cell<Sum>,
}

pub(super) async fn run(
    common: &Common,
    client: &Client,
    undo: &Undo,
    scopes: Vec<String>,
) -> Result<(), Failure> {
    let source = Source::of(common, client, undo.since.as_ref()).await?;
    let changes = if undo.replace { Changes::All } else { Changes::Deletions };
    let (looking, mut survey, mut left_alone) = (Bar::looking(common.quiet), Survey::default(), 0);
    for scope in &scopes {
        survey.add(client, scope, source.restores(client, scope, changes)).await?;
        if !undo.replace && !common.quiet {
            let others = source.restores(client, scope, Changes::Others);
            left_alone +=
                others.try_fold(0, |files, other| ready(Ok(files + Sum::of(&other.old).files))).await?;
        }
    }
    drop(looking);
    if survey.records == 0 {
        check_known(client, &scopes).await?;
    }
    if !undo.yes && !undo.dry_run {
        ask(client, &scopes, &survey).await?;
    }
    if survey.replaced > 0 && !undo.dry_run {
        undo_line::prepare(common, client, &scopes, HistorySelection::Changed).await?;
    }
    let bar = Bar::of_files(survey.sum.files, common.quiet);
    let (job, mut failures) =
        (UndoJob { common, client, undo, survey, bar, done: Cell::default() }, Failures::default());
    // Without anything counted, nobody was asked.
    for scope in scopes.iter().filter(|_| job.survey.records > 0) {
        if let Err(failure) = job.all(source.restores(client, scope, changes), &mut failures).await {
            failures.add(failure.named(Some(scope), None));
        }
    }
    job.end(&failures, left_alone)
}

/// Having nothing to do is a success, unless a folder is mistyped or has left no trace.
async fn check_known(client: &Client, scopes: &[String]) -> Result<(), Failure> {
    for folder in scopes.iter().filter(|scope| !is_file(scope)) {
        if client.history(history::of(folder, HistorySelection::All)).boxed().try_next().await?.is_none() {
            return Err(not_retained(client, folder).await);
        }
    }
    Ok(())
}

/// Asks before files change that were not named one by one, or whose present content would be lost.
async fn ask(client: &Client, scopes: &[String], survey: &Survey) -> Result<(), Failure> {
    let mut action = format!("bring back {} in {}", size::sum(survey.sum), first_of(scopes));
    if survey.replaced > 0 {
        action += &format!(", overwriting {}", size::files(survey.replaced));
        for scope in scopes {
            if is_off(client, scope).await {
                return question::confirm(&format!("{action} for good, as undo is off there")).await;
            }
        }
    }
    if survey.sum.files == 0 || scopes.iter().all(|scope| is_file(scope)) {
        return Ok(());
    }
    question::confirm(&action).await
}

impl UndoJob<'_> {
    async fn all(&self, restores: Restores<'_>, failures: &mut Failures) -> Result<(), Failure> {
        let mut batches = restores.try_chunks(NAMES_PER_BATCH).map_err(|broken| broken.1);
        while !failures.is_final()
            && let Some(batch) = batches.try_next().await?
        {
            let one = async |restore: Restore| {
                self.one(&restore).await.map_err(|failure| failure.of_item(&[&restore.old.name]))
            };
            many(batch, WRITE_CONCURRENCY, failures, one).await;
        }
        Ok(())
    }

    async fn one(&self, restore: &Restore) -> Result<(), Failure> {
        self.survey.check(restore)?;
        let version = restore.run(self.client, self.undo).await?;
        if restore.old.is_folder() {
            return Ok(());
        }
        self.done.update(|done| done + Sum::of(&restore.old));
        self.bar.step();
        if self.common.json || self.common.verbose > 0 || self.undo.dry_run {
            self.bar.suspend(|| restore.say(self.common, version))?;
        }
        Ok(())
    }

    fn end(self, failures: &Failures, left_alone: u64) -> Result<(), Failure> {
        let UndoJob { common, undo, bar, done, .. } = self;
        drop(bar);
        let done = format!(
            "{} back {}",
            if undo.dry_run { "would bring" } else { "brought" },
            size::sum(done.get())
        );
        if failures.count() == 0 && !common.quiet {
            tell!("gossamer: {done}");
        }
        if left_alone > 0 {
            let since = if undo.since.is_some() { "" } else { "--since TIME " };
            tell!(
                "gossamer: overwritten or moved, and left alone: {}; {since}--replace brings back what was there",
                size::files(left_alone)
            );
        }
        say_failed(common, failures.kept())?;
        failures::end(common, failures, &done)
    }
}
