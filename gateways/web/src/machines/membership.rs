//! Drains and removes a machine.
//!
//! # Invariants
//! - A machine does not remove itself: it would stop before it could answer.
//! - The number of voters falls only after a confirmation of its own.

use gossamer_actions::health::Wording;
use gossamer_actions::machines::{FewerVoters, MachineRemoval, describe_drain};
use gossamer_client::{AskError, Client, Kind, Removal, RemoveNodeError};
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use super::list::find_own_node;
use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::page::Page;
use crate::refusal::Refusal;

#[derive(Deserialize)]
pub(super) struct RemovalRequest {
    /// From the former answer, if that had it.
    fewer_voters: Option<FewerVoters>,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
enum RemovalResponse {
    Removed,
    /// It leaves as soon as the others hold everything.
    Leaving,
    /// Nothing was done. The request has to be repeated with this field.
    Unconfirmed {
        fewer_voters: FewerVoters,
    },
}

/// `POST /api/machines/ID/drain`. The cluster goes on after the answer.
pub(super) async fn drain(
    page: &Page,
    client: &Client,
    node: u64,
    confirmation: Confirmation,
) -> Result<Response<Body>, Refusal> {
    let consequences = describe_drain(&page.description().await?, node);
    let change = async {
        client.drain_node(node).await.map_err(refuse_drain)?;
        Ok(status(StatusCode::NO_CONTENT))
    };
    confirmation.run(consequences, Box::pin(change)).await
}

/// `DELETE /api/machines/ID/drain`.
pub(super) async fn cancel_drain(client: &Client, node: u64) -> Result<Response<Body>, Refusal> {
    client.cancel_drain(node).await.map_err(refuse_drain)?;
    Ok(status(StatusCode::NO_CONTENT))
}

/// Only the token gets here, so the leader's refusal is not about rights.
fn refuse_drain(error: AskError) -> Refusal {
    match error {
        AskError::Failure { ref failure, .. } if error.kind() == Kind::Refused => {
            Refusal::invalid(&failure.message)
        }
        error => error.into(),
    }
}

/// `POST /api/machines/ID/removal`.
pub(super) async fn remove(
    page: &Page,
    client: &Client,
    node: u64,
    RemovalRequest { fewer_voters, confirmation }: RemovalRequest,
) -> Result<Response<Body>, Refusal> {
    let name = Wording::of(&page.description().await?).label(node);
    if node == find_own_node(page) {
        return Err(Refusal::invalid(format!(
            "{name} serves this web UI, and cannot remove itself; open the web UI of another machine"
        )));
    }
    let consequences = match fewer_voters {
        Some(fewer_voters) => fewer_voters.consequences(&name),
        None => Box::pin(MachineRemoval::plan(client, node)).await.consequences(&name),
    };
    let change = async {
        let response = match client.remove_node(node, fewer_voters.is_some()).await {
            Ok((Removal::Done { .. }, _)) => RemovalResponse::Removed,
            Ok((Removal::FewerVoters { now, then }, _)) => {
                RemovalResponse::Unconfirmed { fewer_voters: FewerVoters { now, then } }
            }
            Err(RemoveNodeError::Leaving(_)) => RemovalResponse::Leaving,
            Err(RemoveNodeError::NotFound(_)) => {
                return Err(Refusal::missing(format!("{name} is not in this cluster")));
            }
            Err(RemoveNodeError::Refused { why, .. }) => {
                return Err(Refusal::invalid(format!("{name} was not removed: {why}")));
            }
            Err(RemoveNodeError::Ask(error)) => return Err(Refusal::from(error)),
        };
        Ok(json(&response))
    };
    confirmation.run(consequences, Box::pin(change)).await
}
