//! Makes folders, and removes files and whole folders. If a removal is interrupted, repeating the request finishes it.

use gossamer_actions::folder;
use gossamer_actions::remove::{self, BareName};
use gossamer_actions::rights::find_folder_links;
use gossamer_client::{Client, Kind, Silent};
use gossamer_proto::name::{self, is_folder};
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use super::versions::index;
use crate::answer::{json, status};
use crate::refusal::Refusal;

#[derive(Deserialize)]
pub(crate) struct NewFolder {
    name: String,
    /// The folder exists, and is to stay when its files are gone.
    #[serde(default)]
    keep: bool,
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
    /// The log index before the deletion, for `/api/undo`. Absent if the key may not see the history.
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<String>,
    /// Removed folders whose links stay.
    linked_folders: Vec<String>,
}

/// `POST /api/folders`. One that exists stays as it is.
pub(crate) async fn make_folder(client: &Client, request: NewFolder) -> Result<Response<Body>, Refusal> {
    if request.keep {
        folder::keep(client, &request.name).await?;
    } else {
        folder::make(client, &request.name).await?;
    }
    Ok(status(StatusCode::NO_CONTENT))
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
    let removed = plan.run(&Silent).await.into_result()?.files;
    let linked_folders =
        find_folder_links(client, &folders).await?.into_iter().map(|(_, folder)| folder).collect();
    Ok(json(&DeleteResponse { removed, since, linked_folders }))
}
