//! `GET /api/first-steps`: which of the things that a new cluster needs are done. For the token and administrators.

use gossamer_actions::alerts::Overview;
use gossamer_client::Client;
use gossamer_client::logins::Purpose;
use gossamer_proto::report::backup::JobStatus;
use gossamer_proto::report::outage::{best_informed, replicas};
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::Serialize;

use crate::answer::json;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::session::Session;

#[derive(Serialize)]
struct FirstSteps {
    backup: bool,
    alert: bool,
    /// A second one. Null in a cluster without a token, to which the web UI adds neither machines nor people.
    machine: Option<bool>,
    person: Option<bool>,
}

pub(crate) async fn show(page: &Page, session: &Session) -> Result<Response<Body>, Refusal> {
    session.check_administrator().await?;
    let alerts = Overview::read(&session.client).await?;
    let has_token = page.clients.token().is_some();
    let person = if has_token { Some(has_person(page.clients.member()).await?) } else { None };
    let description = page.description().await?;
    let members = best_informed(&description).map_or(0, |best| best.voters.len() + best.far_replicas.len());
    let machines = members + replicas(&description).len();
    Ok(json(&FirstSteps {
        backup: !JobStatus::all(&description).is_empty(),
        alert: !alerts.receivers.is_empty(),
        machine: has_token.then_some(machines > 1),
        person,
    }))
}

/// Whether anybody has a password, an invitation, or an account at the provider.
async fn has_person(member: &Client) -> Result<bool, Refusal> {
    if !member.keys_with_password().await?.is_empty() {
        return Ok(true);
    }
    if member.children().await?.iter().any(|child| child.purpose == Purpose::Invitation) {
        return Ok(true);
    }
    Ok(member.keys().await?.iter().any(|key| key.binding.is_some()))
}
