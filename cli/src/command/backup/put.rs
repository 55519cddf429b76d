//! `gossamer backup put`: stores a folder or file of a backup in a running cluster.
//!
//! # Invariants
//! - What is replaced or removed is in a snapshot, unless the key may not take one. Such a key removes nothing.
//! - Nothing is removed if the backup's list of files is incomplete.

use std::time::Duration;

use gossamer_actions::undo::is_off;
use gossamer_client::{Client, Kind};
use gossamer_proto::input::typed::for_shell;
use gossamer_proto::name::is_folder;
use gossamer_restore::put::{Destination, Done, Event, Plan, Reach, Transfer, await_unused};
use gossamer_restore::selection::{Scope, Selection};
use gossamer_sync::{Error, Failures};
use serde::Serialize;

use super::names::tell_names;
use super::opened::Opened;
use crate::args::{BackupPut, Common};
use crate::command::{client_of_folder, full_entry};
use crate::copier::{CopyBar, say};
use crate::failure::{Failure, USAGE};
use crate::failures::{self, FailureJson};
use crate::question;
use crate::show::progress::Bar;
use crate::show::{self, inform, size, tell};

/// How long the snapshot of the former state stays.
const SNAPSHOT_LIFETIME: Duration = Duration::from_secs(3 * 24 * 3600);

/// The summary in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Outcome<'a> {
    backup: String,
    dry_run: bool,
    #[serde(flatten)]
    done: &'a Done,
    unchanged: u64,
    changed: &'a [String],
    added: &'a [String],
    outdated_journals: &'a [String],
    snapshot: Option<String>,
    failed: usize,
    failures: Vec<FailureJson<'a>>,
}

pub(super) async fn run(common: &Common, put: BackupPut) -> Result<(), Failure> {
    if [Some(&put.name), put.to.as_ref()].into_iter().flatten().any(|name| name.trim_matches('/').is_empty())
    {
        return Err(Failure::new(
            USAGE,
            "name a bucket, folder or file; `backup restore` brings back a whole cluster",
        ));
    }
    let reach = match (put.replace, put.delete) {
        (_, true) => Reach::Exact,
        (true, false) => Reach::Changed,
        (false, false) => Reach::Missing,
    };
    let (opened, repository) = Opened::typed(common, &put.target, &put.access).await?;
    let client = client_of_folder(common, put.access.dir.as_deref()).await?;
    let selection = opened.select(repository, put.which.at.as_deref(), &put.name).await?;
    let mut failures = Failures::default();
    match selection.gap() {
        Some(gap) if reach == Reach::Exact => {
            return Err(Failure::client(
                gap.kind,
                format!("{gap}. --delete would remove those; nothing was changed"),
            ));
        }
        gap => gap.into_iter().for_each(|gap| failures.add(gap)),
    }
    let Selection { reader, manifest, scope, records, .. } = selection;
    let to = put.to.as_deref().map(full_entry).transpose()?;
    let destination = Destination::new(&client, &scope, to, records)?;
    let present = destination.compare(tell_event).await?;
    let plan = Plan::new(&destination.saved, &present, reach);
    for (name, why) in &plan.blocked {
        let why = format!("not stored, because {why}; add --replace --delete, or name another folder");
        failures.add(Error::because(name, why).named(Some(name), None));
    }

    let (done, mut snapshot) = (Done::default(), None);
    if put.dry_run {
        print_plan(common, &plan, &destination, &done)?;
    } else {
        if !plan.remove.is_empty() && !put.yes {
            confirm_removal(common, &plan).await?;
        }
        let tell_wait = |event: Event<'_>| {
            if !common.quiet {
                tell_event(event);
            }
        };
        await_unused(&client, &plan, tell_wait).await?;
        if reach > Reach::Missing && plan.overwrites() {
            snapshot = keep_present(common, &client, &destination, reach, put.yes).await?;
        }
        let bytes = destination.count_bytes(&plan);
        let bar = CopyBar { bar: Bar::of_many(plan.store.len() as u64, bytes, common.quiet), verbose: false };
        let transfer = Transfer {
            client: &client,
            reader: &reader,
            saved: &destination.saved,
            done: &done,
            events: tell_event,
        };
        Box::pin(transfer.run(&plan, &present, &bar, &mut failures)).await;
    }
    reader.damage(&manifest).iter().for_each(|damage| tell!("gossamer: {damage}"));
    let outcome = Outcome {
        backup: manifest.id().to_string(),
        dry_run: put.dry_run,
        done: &done,
        unchanged: plan.unchanged,
        changed: &plan.changed,
        added: &plan.added,
        outdated_journals: &plan.outdated_journals,
        snapshot,
        failed: failures.count(),
        failures: failures.kept().iter().map(FailureJson::of).collect(),
    };
    outcome.report(common, &failures)
}

fn tell_event(event: Event<'_>) {
    match event {
        Event::ContentUnchecked(why) => {
            tell!(
                "gossamer: files that look unchanged may lack their content, and are not stored again: {why}"
            )
        }
        Event::Waiting(obstacle) => tell!("gossamer: waiting: {obstacle}"),
        Event::NotLinked { name, original, why } => {
            tell!("gossamer: {name} returns as a copy, not as a hard link to {original}: {why}")
        }
    }
}

fn print_plan(
    common: &Common,
    plan: &Plan,
    destination: &Destination<'_>,
    done: &Done,
) -> Result<(), Failure> {
    for (name, _) in &plan.remove {
        done.note_deleted(name);
        say(common, "delete", name)?;
    }
    for (name, replaced) in &plan.store {
        done.note_stored(name, destination.saved[name].size, *replaced);
        say(common, if replaced.is_some() { "replace" } else { "put" }, name)?;
    }
    Ok(())
}

async fn confirm_removal(common: &Common, plan: &Plan) -> Result<(), Failure> {
    let names: Vec<String> = plan.remove.iter().map(|(name, _)| name.clone()).collect();
    tell_names(common, "added since the backup", &names);
    let files = size::files(names.iter().filter(|name| !is_folder(name)).count() as u64);
    question::confirm(&format!("delete what was added since the backup, {files}")).await
}

/// Takes a snapshot, says how to return to it, and returns its name.
async fn keep_present(
    common: &Common,
    client: &Client,
    destination: &Destination<'_>,
    reach: Reach,
    is_confirmed: bool,
) -> Result<Option<String>, Failure> {
    let taken = async {
        let name = format!("before-backup-put-{}", client.last_index().await?);
        client.add_snapshot(&name, destination.folder(), Some(SNAPSHOT_LIFETIME)).await.map(|_| name)
    };
    let name = match taken.await {
        Err(error) if error.kind() == Kind::Refused && reach < Reach::Exact => {
            if !is_off(client, destination.folder()).await {
                tell!("gossamer: only undo keeps what is replaced: {error}");
            } else if !is_confirmed {
                question::confirm(
                    "replace files permanently, because undo is off there and this key takes no snapshot",
                )
                .await?;
            }
            return Ok(None);
        }
        taken => taken?,
    };
    let way_back = match &destination.scope {
        Scope::Folder(folder) => {
            format!("`gossamer rollback {} --to {name}` returns to it", for_shell(folder))
        }
        Scope::File(file) => format!("`gossamer get {} --at {name}` fetches the file", for_shell(file)),
    };
    inform!(common, "gossamer: a snapshot keeps the present state for three days; {way_back}");
    Ok(Some(name))
}

impl Outcome<'_> {
    fn report(&self, common: &Common, failures: &Failures) -> Result<(), Failure> {
        if common.json {
            show::unless_closed(show::json(self))?;
        } else {
            let count = |names: &[String]| size::count(names.len() as u64);
            let changed = format!(
                "{} changed since the backup, and not replaced without --replace",
                count(self.changed)
            );
            tell_names(common, &changed, self.changed);
            tell_names(
                common,
                "not stored, because these journals do not fit their databases",
                self.outdated_journals,
            );
            let added = format!(
                "{} added since the backup, and kept; --replace --delete gives the exact state of the backup",
                count(self.added)
            );
            tell_names(common, &added, self.added);
            if failures.count() == 0 && !common.quiet {
                tell!("gossamer: {}", self.line());
            }
        }
        failures::end(common, failures, &self.line())
    }

    fn line(&self) -> String {
        let Done { files, bytes, replaced, deleted } = self.done;
        let verb = if self.dry_run { "would have stored" } else { "stored" };
        let mut line = format!("{verb} {}, {}", size::files(files.get()), size::bytes(bytes.get()));
        for (count, what) in
            [(replaced.get(), "replaced"), (deleted.get(), "deleted"), (self.unchanged, "unchanged")]
        {
            if count > 0 {
                line += &format!("; {} {what}", size::count(count));
            }
        }
        line
    }
}
