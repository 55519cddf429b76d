//! Moves and removes files and whole folders. A folder is changed name by name. If that is interrupted, repeating the request finishes it;
//! a move then needs `replace`.

use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_client::folders::Beside;
use gossamer_client::{Client, Condition, CopyError, DeleteError, Kind, Listing};
use gossamer_proto::channel::Body;
use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::name::{self, is_folder};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::refusal::{Refusal, RefusalKind};

/// How many names are changed at a time. The leader writes these changes together.
const CONCURRENT_CHANGES: usize = 64;

#[derive(Deserialize)]
pub(crate) struct Move {
    from: String,
    to: String,
    #[serde(default)]
    replace: bool,
}

#[derive(Deserialize)]
pub(crate) struct Delete {
    #[serde(deserialize_with = "crate::body::names")]
    names: Vec<String>,
}

#[derive(Serialize)]
struct DeleteResponse {
    removed: u64,
    /// The log index before the deletion, for `/api/undo`. Absent at levels without undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<String>,
}

pub(crate) async fn rename(client: &Client, request: Move) -> Result<Response<Body>, Refusal> {
    let Move { from, to, replace } = request;
    if !is_folder(&from) {
        name::check_copy(&from, &to)?;
        client.check_free(&to).await?;
        let condition = (!replace).then_some(Condition::IfAbsent);
        client.rename(&from, &to, condition).await?;
        return Ok(status(StatusCode::NO_CONTENT));
    }
    name::check_scope(&from)?;
    name::check_scope(&to)?;
    if !is_folder(&to) {
        return Err(Refusal::invalid(format!("a folder cannot get the name of a file; write {to}/")));
    }
    // If one folder were inside the other, some files would be moved twice, and could replace others.
    if to.starts_with(&from) {
        return Err(Refusal::invalid("a folder cannot be moved into itself"));
    }
    if from.starts_with(&to) {
        return Err(Refusal::invalid("a folder cannot replace one that it is in"));
    }
    if client.has_folder(&to).await? {
        if !replace {
            return Err(Refusal::new(RefusalKind::Exists, format!("there is a folder {to} already")));
        }
        Box::pin(check_merge(client, &from, &to)).await?;
    }
    client.check_free(&to).await?;
    let mut is_there = false;
    loop {
        // What was moved is not listed again.
        let (listed, more) = client.list(&from, "", LIST_PAGE).await?;
        is_there |= !listed.is_empty();
        let moves = listed.into_iter().map(|info| {
            let target = format!("{to}{}", &info.name[from.len()..]);
            move_one(client.clone(), info.name, target, replace)
        });
        stream::iter(moves).buffer_unordered(CONCURRENT_CHANGES).try_collect::<()>().await?;
        if !more {
            break;
        }
    }
    if is_there {
        Ok(status(StatusCode::NO_CONTENT))
    } else {
        Err(Refusal::missing(format!("there is no folder {from}")))
    }
}

/// Refuses to merge two folders if a file and a folder would then have the same name.
async fn check_merge(client: &Client, from: &str, to: &str) -> Result<(), Refusal> {
    let (mut coming, mut there) = (Listing::new(client, from), Listing::new(client, to));
    let mut beside = Beside::default();
    let mut ahead = there.next().await?;
    while let Some(info) = coming.next().await? {
        let name = format!("{to}{}", &info.name[from.len()..]);
        while let Some(before) = ahead.take_if(|ahead| ahead.name <= name) {
            check_next(&mut beside, &before.name)?;
            ahead = there.next().await?;
        }
        check_next(&mut beside, &name)?;
    }
    while let Some(after) = ahead.take_if(|ahead| beside.may_matter(&ahead.name)) {
        check_next(&mut beside, &after.name)?;
        ahead = there.next().await?;
    }
    Ok(())
}

/// Refuses a name in a folder that has the name of an earlier file.
fn check_next(beside: &mut Beside, name: &str) -> Result<(), Refusal> {
    let Some(file) = beside.next(name) else { return Ok(()) };
    let why = format!("{file} would be a file and, because of {name}, also a folder; rename one of them");
    // Not `RefusalKind::Exists`, because the page would offer to replace what is there.
    Err(Refusal::invalid(why).with_status(StatusCode::CONFLICT))
}

/// Moves one name of a folder. It may be gone by now.
async fn move_one(client: Client, from: String, to: String, replace: bool) -> Result<(), Refusal> {
    // A bucket cannot have a folder record. Such a record holds only a modification time, so it is just deleted.
    if is_folder(&to) && name::check_entry(&to).is_err() {
        return delete_one(client, from).await.map(drop);
    }
    let condition = (!replace && !is_folder(&to)).then_some(Condition::IfAbsent);
    match client.rename(&from, &to, condition).await {
        Ok(_) | Err(CopyError::NotFound(_)) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

pub(crate) async fn delete(client: &Client, request: Delete) -> Result<Response<Body>, Refusal> {
    for name in &request.names {
        // An empty name would stand for everything.
        if name.is_empty() {
            return Err(Refusal::invalid("a name is empty"));
        }
        if is_folder(name) { name::check_scope(name)? } else { name::check(name)? }
    }
    let (folders, files): (Vec<String>, Vec<String>) =
        request.names.into_iter().partition(|name| is_folder(name));
    let since = match client.last_index().await {
        Err(error) if error.kind() == Kind::Refused => None,
        index => Some(index?.to_string()),
    };
    let mut removed = delete_all(client, files).await?;
    for folder in folders {
        loop {
            let (listed, more) = client.list(&folder, "", LIST_PAGE).await?;
            removed += delete_all(client, listed.into_iter().map(|info| info.name).collect()).await?;
            if !more {
                break;
            }
        }
    }
    Ok(json(&DeleteResponse { removed, since }))
}

/// Removes files concurrently, and returns how many existed.
async fn delete_all(client: &Client, names: Vec<String>) -> Result<u64, Refusal> {
    let deletes = names.into_iter().map(|name| delete_one(client.clone(), name));
    let deleted: Vec<bool> = stream::iter(deletes).buffer_unordered(CONCURRENT_CHANGES).try_collect().await?;
    Ok(deleted.into_iter().filter(|was_there| *was_there).count() as u64)
}

async fn delete_one(client: Client, name: String) -> Result<bool, Refusal> {
    match client.delete(&name, None).await {
        Ok(_) => Ok(true),
        Err(DeleteError::NotFound(_)) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
