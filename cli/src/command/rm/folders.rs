//! `gossamer rm -r NAME…`: counts first, asks, then removes what was counted.

use futures_util::TryStreamExt;
use gossamer_actions::remove::{BareName, Plan};
use gossamer_actions::rights::find_folder_links;
use gossamer_actions::{Error, Observer};
use gossamer_client::folders::as_folder;
use gossamer_client::history::HistorySelection;
use gossamer_client::{Client, Info, Kind};

use super::{Removed, say};
use crate::args::{Common, Rm};
use crate::command::prefix::first_of;
use crate::command::{client, uploads};
use crate::failure::{Failure, combine};
use crate::failures::{self, say_failed};
use crate::show::output::Output;
use crate::show::progress::Bar;
use crate::show::{inform, size, tell};
use crate::{look_alike, question, undo_line};

pub(super) async fn run(common: &Common, rm: &Rm, names: Vec<String>) -> Result<(), Failure> {
    let client = client(common).await?;
    let looking = Bar::looking(common.quiet);
    let mut plan = Box::pin(Plan::make(&client, &names, BareName::FileOrFolder)).await?;
    for missing in plan.failures.iter_mut().filter(|failure| failure.kind == Kind::NotFound) {
        let name = missing.name.clone().unwrap_or_default();
        *missing =
            look_alike::explain(&client, &name, Failure::from(&*missing)).await.named(Some(&name), None);
    }
    drop(looking);
    Box::pin(uploads::tell_remaining(common, &client, &list_folders(&plan))).await;
    let scopes = plan.scopes();
    if scopes.is_empty() {
        if names.len() > 1 {
            say_failed(common, &plan.failures)?;
        }
        return combine(&plan.failures);
    }
    if rm.dry_run {
        preview(common, &plan).await?;
        say_failed(common, &plan.failures)?;
        return combine(&plan.failures);
    }
    if !rm.yes {
        ask(&plan).await?;
    }
    undo_line::prepare(common, &client, &scopes, HistorySelection::Deleted).await?;
    let printer = Printer { common, named: &plan.files, bar: Bar::of_files(plan.sum().files, common.quiet) };
    let outcome = Box::pin(plan.run(&printer)).await;
    drop(printer);
    if !common.quiet && outcome.failures.count() == 0 {
        tell_links(&client, &plan).await?;
    }
    let done = format!("removed {}", size::sum(outcome.done));
    if outcome.failures.count() == 0 && !common.quiet && !plan.folders.is_empty() {
        tell!("gossamer: {done}");
    }
    say_failed(common, outcome.failures.kept())?;
    failures::end(common, &outcome.failures, &done)
}

/// A folder that has nothing but unfinished uploads counts as missing.
fn list_folders(plan: &Plan) -> Vec<String> {
    let missing = plan.failures.iter().filter(|failure| failure.kind == Kind::NotFound);
    let missing = missing.filter_map(|failure| failure.name.as_deref()).map(as_folder);
    plan.folders.iter().map(|folder| folder.name.clone()).chain(missing).collect()
}

async fn tell_links(client: &Client, plan: &Plan) -> Result<(), Failure> {
    let folders: Vec<&str> = plan.folders.iter().map(|folder| folder.name.as_str()).collect();
    for (key, folder) in find_folder_links(client, &folders).await? {
        tell!(
            "gossamer: a link to {folder} stays, and works for whatever is stored there later; to end it: gossamer key end {key}"
        );
    }
    Ok(())
}

/// Prints every name that would be removed.
async fn preview(common: &Common, plan: &Plan) -> Result<(), Failure> {
    let mut out = Output::new();
    let mut leaves = plan.preview();
    while let Some(info) = leaves.try_next().await? {
        match common.json {
            true => out.json(&Removed { name: &info.name, version: info.version })?,
            false => out.line(&info.name)?,
        }
    }
    out.flush()?;
    inform!(common, "gossamer: would remove {}", size::sum(plan.sum()));
    Ok(())
}

/// Asks before removing files that were not named one by one.
async fn ask(plan: &Plan) -> Result<(), Failure> {
    let folders = || plan.folders.iter().filter(|folder| folder.sum.files > 0);
    let Some(sum) = folders().map(|folder| folder.sum).reduce(|all, one| all + one) else { return Ok(()) };
    let sum = size::sum(sum);
    let folder = first_of(&folders().map(|folder| &folder.name).collect::<Vec<_>>());
    let unattended =
        format!("{folder} has {sum}; without a terminal for confirmation, add --yes to remove them");
    question::require_consent(&format!("remove {sum} in {folder}"), "nothing was removed", &unattended).await
}

struct Printer<'a> {
    common: &'a Common,
    /// These are printed also without `-v`. They are in order.
    named: &'a [Info],
    bar: Bar,
}

impl Observer<Info> for Printer<'_> {
    fn observe(&self, Info { name, version, .. }: &Info) -> Result<(), Error> {
        self.bar.step();
        let is_named = self.named.binary_search_by(|file| file.name.cmp(name)).is_ok();
        if !is_named && !self.common.json && self.common.verbose == 0 {
            return Ok(());
        }
        self.bar.suspend(|| say(self.common, name, *version)).map_err(|failure| failure.of_item(&[name]))
    }
}
