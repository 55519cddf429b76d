//! The receivers of alerts, as `gossamer alert` has them. For the token and administrators.

use gossamer_actions::alerts::{self, NewReceiver, Overview};
use gossamer_client::Client;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::refusal::Refusal;

#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    overview: Overview,
    /// Those that can be muted.
    concerns: Vec<String>,
}

/// What a request to `POST /api/alerts` asks for.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Action {
    Add(Box<NewReceiver>),
    Remove(String),
    Test(String),
    Mute(String),
    Unmute(String),
}

/// `GET /api/alerts`.
pub(crate) async fn list(client: &Client) -> Result<Response<Body>, Refusal> {
    Ok(json(&Shown {
        overview: Overview::read(client).await?,
        concerns: alerts::list_concerns(client).await?,
    }))
}

/// `POST /api/alerts`.
pub(crate) async fn act(client: &Client, action: Action) -> Result<Response<Body>, Refusal> {
    match action {
        Action::Add(receiver) => drop(receiver.add(client).await?),
        Action::Remove(name) => alerts::remove_receiver(client, &name).await?,
        Action::Mute(words) => drop(alerts::mute(client, &words).await?),
        Action::Unmute(words) => drop(alerts::unmute(client, &words).await?),
        Action::Test(name) => {
            return Ok(json(&serde_json::json!({ "problem": alerts::test_receiver(client, &name).await? })));
        }
    }
    Ok(status(StatusCode::NO_CONTENT))
}
