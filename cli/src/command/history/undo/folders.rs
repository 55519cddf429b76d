//! `gossamer undo FOLDER/` and `--since`: counts first, asks, then brings back many files at a time.

use futures_util::{StreamExt, TryStreamExt};
use gossamer_actions::text::name::shown;
use gossamer_actions::undo::{Changes, Plan, Request, Rest, Restore, SHORT_LIVED, ShortLived, Source};
use gossamer_actions::{Error, Observer, Outcome};
use gossamer_client::Client;
use gossamer_client::folders::Sum;
use gossamer_client::history::HistorySelection;
use gossamer_proto::input::typed::for_shell;

use super::{is_file, say};
use crate::args::{Common, Since, Undo};
use crate::command::history::{stranded, view};
use crate::failure::Failure;
use crate::failures::{self, say_failed};
use crate::show::progress::Bar;
use crate::show::{inform, size, tell};
use crate::{question, undo_line};

pub(super) async fn run(
    common: &Common,
    client: &Client,
    undo: &Undo,
    scopes: Vec<String>,
) -> Result<(), Failure> {
    let source = find_source(common, client, undo.since.as_ref()).await?;
    let moment = match &source {
        Source::History(since) => since.unwrap_or_default().to_string(),
        Source::Snapshot(snapshot) => for_shell(&snapshot.name).into_owned(),
    };
    let changes = if undo.replace { Changes::All } else { Changes::Deletions };
    let short_lived = if undo.all { ShortLived::BringBack } else { ShortLived::LeaveOut };
    let looking = Bar::looking(common.quiet);
    let plan = Plan::make(client, Request { scopes, source, changes, short_lived }).await?;
    let rest = if common.quiet { Rest::default() } else { plan.count_rest().await? };
    drop(looking);
    if !undo.yes
        && !undo.dry_run
        && let Some(action) = plan.consequences().await.question
    {
        question::confirm(&action).await?;
    }
    if plan.count().replaced > 0 && !undo.dry_run {
        undo_line::prepare(common, client, plan.scopes(), HistorySelection::Changed).await?;
    }
    let outcome = match undo.dry_run {
        true => preview(common, &plan).await?,
        false => {
            plan.run(&Printer { common, bar: Bar::of_files(plan.count().sum.files, common.quiet) }).await
        }
    };
    let done =
        format!("{} back {}", if undo.dry_run { "would bring" } else { "brought" }, size::sum(outcome.done));
    if !common.quiet {
        if outcome.failures.count() == 0 {
            tell!("gossamer: {done}");
        }
        tell_rest(undo, &plan, rest, &moment);
        if !undo.dry_run && outcome.done.files > 0 {
            stranded::tell_sleeping_links(client, plan.scopes()).await;
        }
    }
    say_failed(common, outcome.failures.kept())?;
    failures::end(common, &outcome.failures, &done)
}

/// Finds the moment, and says which one it is.
async fn find_source(common: &Common, client: &Client, since: Option<&Since>) -> Result<Source, Failure> {
    let (source, understood) = match since {
        None => return Ok(Source::History(None)),
        Some(Since::Index(index)) => (Source::History(Some(*index)), format!("log index {index}")),
        Some(Since::Time { unix_ms }) => {
            let (moment, understood) = view::described(*unix_ms, client.moment_since(*unix_ms).await)?;
            (Source::History(Some(moment.index)), format!("{understood} (log index {})", moment.index))
        }
        Some(Since::Snapshot(name)) => {
            let (snapshot, understood) = view::find_snapshot(client, name).await?;
            (Source::Snapshot(snapshot), understood)
        }
    };
    inform!(common, "gossamer: since {understood}");
    Ok(source)
}

async fn preview(common: &Common, plan: &Plan) -> Result<Outcome, Failure> {
    let mut outcome = Outcome::default();
    let mut restores = plan.preview();
    while !outcome.failures.is_final()
        && let Some(restore) = restores.next().await
    {
        match restore {
            Ok(restore) if restore.old.is_folder() => {}
            Ok(restore) => {
                outcome.done = outcome.done + Sum::of(&restore.old);
                say(common, &restore)?;
            }
            Err(failure) => outcome.failures.add(failure),
        }
    }
    if plan.count().left_out > 0 && !common.quiet {
        let mut left_out = plan.list_left_out();
        while let Some(restore) = left_out.try_next().await? {
            tell!("gossamer: would leave out {}", restore.old.name);
        }
    }
    Ok(outcome)
}

/// Says in which ways the files are not as they were at the moment.
fn tell_rest(undo: &Undo, plan: &Plan, rest: Rest, moment: &str) {
    let count = plan.count();
    if count.left_out > 0 {
        tell!(
            "gossamer: left out: {} {SHORT_LIVED}; --dry-run lists them, --all brings them back",
            size::files(count.left_out)
        );
    }
    let has_warning = count.short_lived > 0 && undo.since.is_none() && !undo.all;
    if has_warning && plan.scopes().iter().any(|scope| !is_file(scope)) {
        tell!(
            "gossamer: warning: among them {} {SHORT_LIVED}; --since TIME leaves those out",
            size::files(count.short_lived)
        );
    }
    if rest.changed > 0 {
        let since = if undo.since.is_some() { "" } else { "--since TIME " };
        tell!(
            "gossamer: overwritten or moved, and left alone: {}; {since}--replace brings back what was there",
            size::files(rest.changed)
        );
    }
    if count.replaced_added > 0 {
        tell!(
            "gossamer: created later and restored to the first version: {}; `gossamer undo FILE` restores the latest",
            size::files(count.replaced_added)
        );
    }
    if rest.added > 0 {
        let folder = match plan.scopes() {
            [folder] => for_shell(shown(folder)),
            _ => "FOLDER/".into(),
        };
        tell!(
            "gossamer: added since, and not deleted: {}; for exactly the former state, as a database needs it: gossamer rollback {folder} --to {moment}",
            size::files(rest.added)
        );
    }
}

struct Printer<'a> {
    common: &'a Common,
    bar: Bar,
}

impl Observer<Restore> for Printer<'_> {
    fn observe(&self, restore: &Restore) -> Result<(), Error> {
        self.bar.step();
        if !self.common.json && self.common.verbose == 0 {
            return Ok(());
        }
        self.bar
            .suspend(|| say(self.common, restore))
            .map_err(|failure| failure.of_item(&[&restore.old.name]))
    }
}
