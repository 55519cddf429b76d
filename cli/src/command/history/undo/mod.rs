//! `gossamer undo NAME…`: makes copies of old records the current ones.
//!
//! - [`previous`]: an earlier version of one file; [`folders`]: all that has changed since a moment
//! - [`changes`]: finds those files; [`survey`]: counts them, and finds what is in their way
//!
//! # Invariants
//! - A file that is written between being listed and being restored is left alone.
//! - Memory does not grow with the number of files.

mod changes;
mod folders;
mod previous;
mod survey;

use gossamer_client::history::{self, HistorySelection};
use gossamer_client::{Client, Condition, Info};
use gossamer_proto::history::bucket_of;
use gossamer_proto::name;
use serde::Serialize;

use super::{scopes, view};
use crate::args::{Common, Undo};
use crate::command::{client, full_entry, prefix};
use crate::failure::{COMPACTED, Failure, NOT_FOUND, combine};
use crate::failures::one_by_one;
use crate::show;

/// An old record to bring back.
struct Restore {
    old: Info,
    /// The version that it replaces.
    current: Option<u64>,
}

/// A restored file in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    name: &'a str,
    size: u64,
    /// None in a dry run.
    version: Option<u64>,
    from_version: u64,
    replaced_version: Option<u64>,
}

pub(super) async fn run(common: &Common, undo: Undo) -> Result<(), Failure> {
    let full = |given: &String| if given == "/" { Ok(String::new()) } else { full_entry(given) };
    let mut names = undo.names.iter().map(full).collect::<Result<Vec<_>, _>>()?;
    if undo.version.is_some() {
        view::one_file(&names)?;
    }
    names.sort();
    names.dedup();
    let client = client(common).await?;
    let (mut files, mut many, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for name in names {
        let found = scopes(&client, &name).await?;
        match found.first() {
            _ if undo.version.is_some() => files.push(name),
            // Whether it has expired shows when its changes are listed.
            None if undo.since.is_some() => {
                failures.push(not_retained(&client, &name).await);
                many.push(name);
            }
            None => failures.push(not_retained(&client, &name).await),
            Some(first) if undo.since.is_none() && is_file(first) => files.push(name),
            Some(_) => many.extend(found),
        }
    }
    many.sort();
    many.dedup_by(|inner, outer| !is_file(outer) && inner.starts_with(&*outer));
    let one = async |name: &str| previous::run(common, &client, &undo, name).await;
    failures.extend(one_by_one(common, &files, one, |_, ()| Ok(())).await.err());
    if !many.is_empty() {
        let undone = Box::pin(folders::run(common, &client, &undo, many)).await.map_err(|mut failure| {
            if failure.code == COMPACTED && !failure.message.is_empty() {
                failure.message += "; give a later --since, or none for all deleted files that are left";
            }
            failure
        });
        undone.inspect_err(|_| failures.iter().for_each(Failure::tell))?;
    }
    combine(failures)
}

impl Restore {
    /// Returns the new version, or None for a dry run.
    async fn run(&self, client: &Client, undo: &Undo) -> Result<Option<u64>, Failure> {
        if undo.dry_run {
            return Ok(None);
        }
        let unchanged = self.current.map_or(Condition::IfAbsent, Condition::IfVersion);
        Ok(Some(client.restore(&self.old.name, self.old.version, Some(unchanged)).await?))
    }

    fn say(&self, common: &Common, version: Option<u64>) -> Result<(), Failure> {
        let Restore { old, current } = self;
        let row = Row {
            name: &old.name,
            size: old.size,
            version,
            from_version: old.version,
            replaced_version: *current,
        };
        show::unless_closed(if common.json { show::json(&row) } else { show::line(&old.name) })
    }
}

fn is_file(scope: &str) -> bool {
    !scope.is_empty() && !name::is_folder(scope)
}

async fn not_retained(client: &Client, name: &str) -> Failure {
    // A listing of versions hides from a reader what undo retains. This one names the missing right.
    if let Err(error) = client.history_page(history::of(name, HistorySelection::Deleted)).await {
        return error.into();
    }
    let hint = hint_if_off(client, name).await;
    Failure::new(
        NOT_FOUND,
        format!("{}: nothing is retained that could be brought back{hint}", prefix::first_of(&[name])),
    )
}

/// Whether what is replaced under this name is lost.
async fn is_off(client: &Client, name: &str) -> bool {
    !name.is_empty() && client.bucket_history(bucket_of(name)).await.is_ok_and(|bucket| !bucket.can_undo())
}

/// The end of a message that says how to turn undo on. Empty if it is on.
pub(super) async fn hint_if_off(client: &Client, name: &str) -> String {
    match is_off(client, name).await {
        true => {
            format!("; undo is off there, and `gossamer bucket {}/ --keep 3d` turns it on", bucket_of(name))
        }
        false => String::new(),
    }
}
