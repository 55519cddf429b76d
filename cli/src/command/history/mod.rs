//! Commands about deleted files and old versions.
//!
//! - [`undo`], [`rollback`], [`snapshot`], [`schedule`], [`purge`], [`bucket`]: one command each; [`ls`]: `ls --deleted` and `ls --versions`
//! - [`view`]: `--at` and `--version` of the commands that read
//! - [`stranded`]: rights that do not come back with their files

mod bucket;
pub(super) mod ls;
mod purge;
mod rollback;
mod schedule;
mod snapshot;
mod stranded;
mod undo;
pub(super) mod view;

use futures_util::{StreamExt, TryStreamExt};
pub(super) use gossamer_actions::text::lock;
use gossamer_client::folders::as_folder;
use gossamer_client::history::{self, HistorySelection, ListHistory, ListedVersion};
use gossamer_client::{Client, Info, Kind};
use gossamer_proto::name;

use crate::args::{Common, History};
use crate::failure::{FAILED, Failure};

pub(super) async fn run(common: &Common, command: History) -> Result<(), Failure> {
    match command {
        History::Undo(undo) => undo::run(common, undo).await,
        History::Rollback(rollback) => Box::pin(rollback::run(common, rollback)).await,
        History::Snapshot(action) => snapshot::run(common, action).await,
        History::Purge(purge) => purge::run(common, purge).await,
        History::Bucket(bucket) => bucket::run(common, bucket).await,
    }
}

/// What a full name stands for, now or in the past: the file, the folder, both in this order, or nothing.
async fn scopes(client: &Client, name: &str) -> Result<Vec<String>, Failure> {
    if name.is_empty() || name::is_folder(name) {
        return Ok(vec![name.to_owned()]);
    }
    let (mut found, mut refusals) = (Vec::new(), Vec::new());
    for scope in
        [name.to_owned(), as_folder(name)].into_iter().filter(|scope| name::check_prefix(scope).is_ok())
    {
        let first = ListHistory { limit: 1, ..history::of(&scope, HistorySelection::All) };
        match client.history(first).boxed().try_next().await {
            Ok(entry) => found.extend(entry.map(|_| scope)),
            // A key may have rights for only one of the two.
            Err(error) if error.kind() == Kind::Refused => refusals.push(error),
            Err(error) => return Err(error.into()),
        }
    }
    match refusals.into_iter().next() {
        Some(refusal) if found.is_empty() => Err(refusal.into()),
        _ => Ok(found),
    }
}

fn info(entry: &ListedVersion) -> Result<Info, Failure> {
    entry
        .file
        .clone()
        .and_then(Info::of_listed)
        .ok_or_else(|| Failure::new(FAILED, "the cluster has listed an invalid version"))
}

/// The name of a key. None for the token.
fn author(by: &str) -> Option<&str> {
    Some(by).filter(|by| !by.is_empty())
}
