//! Moves and removes files and whole folders. If that is interrupted, repeating the request finishes it; a move then needs `replace`.

use gossamer_actions::copy::{self, Existing, Item};
use gossamer_actions::remove::{self, BareName};
use gossamer_actions::rights::{BoundRight, find_folder_links, find_left_behind, take_along};
use gossamer_client::{Client, Kind, Silent};
use gossamer_proto::channel::Body;
use gossamer_proto::name::{self, is_folder};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use super::versions::index;
use crate::answer::{json, status};
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;

#[derive(Deserialize)]
pub(crate) struct Move {
    from: String,
    to: String,
    #[serde(default)]
    replace: bool,
    #[serde(default)]
    with_rights: bool,
}

/// A link or right that a move would leave behind.
#[derive(Serialize)]
struct LeftBehind {
    key: String,
    is_link: bool,
    name: String,
    /// False if its folder is merged with another.
    can_follow: bool,
}

#[derive(Deserialize)]
pub(crate) struct Delete {
    #[serde(deserialize_with = "crate::body::names")]
    names: Vec<String>,
    /// The log index at which the user was asked. What was written later stays.
    counted_at: Option<String>,
}

#[derive(Serialize)]
struct DeleteResponse {
    removed: u64,
    /// The log index before the deletion, for `/api/undo`. Absent at levels without undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<String>,
    /// Removed folders whose links stay.
    linked_folders: Vec<String>,
}

/// `GET /api/left-behind`.
pub(crate) async fn list_left_behind(client: &Client, call: &Call) -> Result<Response<Body>, Refusal> {
    let item = find_item(client, call.query("from"), call.query("to")).await?;
    let shown = |right: BoundRight| LeftBehind {
        is_link: right.is_link(),
        can_follow: !right.is_merged,
        key: right.key,
        name: right.from,
    };
    Ok(json(&find_left_behind(client, &[item]).await?.into_iter().map(shown).collect::<Vec<_>>()))
}

/// `POST /api/move`.
pub(crate) async fn rename(client: &Client, request: Move) -> Result<Response<Body>, Refusal> {
    let Move { from, to, replace, with_rights } = request;
    let item = find_item(client, &from, &to).await?;
    let existing = if replace { Existing::Replace } else { Existing::Keep };
    let plan = copy::Plan::make(client, vec![item], copy::Mode::Move, existing).await?;
    if !replace && is_folder(&to) && client.has_folder(&to).await? {
        return Err(Refusal::new(RefusalKind::Exists, format!("there is a folder {to} already")));
    }
    let rights = if with_rights { find_left_behind(client, plan.items()).await? } else { Vec::new() };
    let mut outcome = plan.run(&Silent).await;
    if outcome.failures.count() == 0 {
        take_along(client, rights, &mut outcome.failures).await;
    }
    outcome.into_result()?;
    Ok(status(StatusCode::NO_CONTENT))
}

/// Unlike on the command line, only a name with a slash at its end is that of a folder.
async fn find_item(client: &Client, from: &str, to: &str) -> Result<Item, Refusal> {
    if is_folder(from) {
        name::check_scope(from)?;
        name::check_scope(to)?;
        if !is_folder(to) {
            return Err(Refusal::invalid(format!("a folder cannot get the name of a file; write {to}/")));
        }
    } else {
        name::check_copy(from, to)?;
    }
    let item = Item::find(client, from, to).await?;
    if item.from() == from { Ok(item) } else { Err(Refusal::missing(format!("there is no file {from}"))) }
}

/// `POST /api/delete`. A name that does not exist counts as deleted.
pub(crate) async fn delete(client: &Client, request: Delete) -> Result<Response<Body>, Refusal> {
    for name in &request.names {
        // An empty name would stand for everything.
        if name.is_empty() {
            return Err(Refusal::invalid("a name is empty"));
        }
        if is_folder(name) { name::check_scope(name)? } else { name::check(name)? }
    }
    let since = match client.last_index().await {
        Err(error) if error.kind() == Kind::Refused => None,
        index => Some(index?.to_string()),
    };
    let mut plan = remove::Plan::make(client, &request.names, BareName::File).await?;
    plan.failures.retain(|failure| failure.kind != Kind::NotFound);
    if let Some(counted_at) = &request.counted_at {
        plan.keep_newer_than(index(counted_at)?);
    }
    let folders: Vec<&str> = plan.folders.iter().map(|folder| folder.name.as_str()).collect();
    let linked_folders =
        find_folder_links(client, &folders).await?.into_iter().map(|(_, folder)| folder).collect();
    let removed = plan.run(&Silent).await.into_result()?.files;
    Ok(json(&DeleteResponse { removed, since, linked_folders }))
}
