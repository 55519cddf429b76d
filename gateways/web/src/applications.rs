//! `/api/applications`: lists the applications in the folders that a key may read, and moves one for an owner of its folder.

use gossamer_actions::applications::{self, Move};
use gossamer_client::Client;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::Deserialize;

use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::refusal::Refusal;

#[derive(Deserialize)]
pub(crate) struct MoveRequest {
    folder: String,
    /// The id of a standby.
    to: String,
    #[serde(flatten)]
    confirmation: Confirmation,
}

/// `GET`.
pub(crate) async fn list(client: &Client) -> Result<Response<Body>, Refusal> {
    Ok(json(&applications::list(client).await?))
}

/// `POST`. It does not wait for the move, which may take minutes.
pub(crate) async fn begin_move(client: &Client, request: MoveRequest) -> Result<Response<Body>, Refusal> {
    let planned = Move::plan(client, &request.folder, Some(&request.to)).await?;
    let begin = async {
        planned.begin(client).await?;
        Ok(status(StatusCode::ACCEPTED))
    };
    request.confirmation.run(planned.consequences(), Box::pin(begin)).await
}
