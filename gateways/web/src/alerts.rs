//! Warnings, the receivers of alerts and past messages, as `gossamer alert` has them. For the token and administrators.

use gossamer_actions::alerts::{self, NewReceiver, Overview, Warning};
use gossamer_actions::health::Wording;
use gossamer_client::Client;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::page::Page;
use crate::refusal::Refusal;

#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    overview: Overview,
    warnings: Vec<ShownWarning>,
}

#[derive(Serialize)]
struct ShownWarning {
    /// The words by which it is muted.
    what: String,
    /// The same, with machines by name.
    title: String,
    next: String,
    is_problem: bool,
}

/// What a request to `POST /api/alerts` asks for.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Action {
    Add(Box<NewReceiver>),
    Edit(Box<NewReceiver>),
    Remove(String),
    Test(String),
    Mute(String),
    Unmute(String),
}

/// `GET /api/alerts`.
pub(crate) async fn list(page: &Page, client: &Client) -> Result<Response<Body>, Refusal> {
    let mut overview = Overview::read(client).await?;
    let wording = Wording::of(&page.description().await?);
    for message in &mut overview.sent {
        message.title = wording.clause(&message.title);
    }
    let show = |Warning { what, next, is_problem }| ShownWarning {
        title: wording.sentence(&what),
        what,
        next: wording.sentence(&next),
        is_problem,
    };
    let warnings = list_warnings(page).await?.into_iter().map(show).collect();
    Ok(json(&Shown { overview, warnings }))
}

/// `POST /api/alerts`.
pub(crate) async fn act(page: &Page, client: &Client, action: Action) -> Result<Response<Body>, Refusal> {
    match action {
        Action::Add(receiver) => drop(receiver.add(client).await?),
        Action::Edit(receiver) => drop(receiver.edit(client).await?),
        Action::Remove(name) => alerts::remove_receiver(client, &name).await?,
        Action::Mute(words) => drop(alerts::mute_among(client, list_warnings(page).await?, &words).await?),
        Action::Unmute(words) => drop(alerts::unmute(client, &words).await?),
        Action::Test(name) => {
            return Ok(json(&serde_json::json!({ "problem": alerts::test_receiver(client, &name).await? })));
        }
    }
    Ok(status(StatusCode::NO_CONTENT))
}

/// They come from the same description as the health line. Only a member gets the words that alerts use, and that a mute has to match.
async fn list_warnings(page: &Page) -> Result<Vec<Warning>, Refusal> {
    let description = page.description().await?;
    Ok(Box::pin(alerts::list_warnings(page.clients.member(), description)).await)
}
