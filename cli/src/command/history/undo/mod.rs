//! `gossamer undo NAME…`: makes copies of old records the current ones.
//!
//! - [`file`]: an earlier version of one file; [`folders`]: all that has changed since a moment

mod file;
mod folders;

use gossamer_actions::undo::{Restore, explain_nothing_retained};
use gossamer_proto::name;
use serde::Serialize;

use super::{scopes, view};
use crate::args::{Common, Undo};
use crate::command::{client, full_entry};
use crate::failure::{COMPACTED, Failure, combine};
use crate::failures::one_by_one;
use crate::show;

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
                failures.push(explain_nothing_retained(&client, &name).await.into());
                many.push(name);
            }
            None => failures.push(explain_nothing_retained(&client, &name).await.into()),
            Some(first) if undo.since.is_none() && is_file(first) => files.push(name),
            Some(_) => many.extend(found),
        }
    }
    let one = async |name: &str| Box::pin(file::run(common, &client, &undo, name)).await;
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

fn say(common: &Common, Restore { old, name, current, version, .. }: &Restore) -> Result<(), Failure> {
    let row = Row {
        name,
        size: old.size,
        version: *version,
        from_version: old.version,
        replaced_version: *current,
    };
    show::unless_closed(if common.json { show::json(&row) } else { show::line(name) })
}

fn is_file(scope: &str) -> bool {
    !scope.is_empty() && !name::is_folder(scope)
}
