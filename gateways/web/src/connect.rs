//! Keys and settings for other programs, as `gossamer connect` makes them.

use gossamer_actions::rights::TypedRights;
use gossamer_client::programs::Request;
use gossamer_proto::channel::Body;
use hyper::Response;
use serde::Deserialize;

use crate::answer::json;
use crate::logins::device;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;
use crate::session::Session;

/// A misspelled field is refused, because a key without named rights gets the widest.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ConnectRequest {
    program: String,
    rights: Option<TypedRights>,
}

impl Page {
    /// `POST /api/connect`.
    pub(crate) async fn connect(
        &self,
        call: &Call,
        session: &Session,
        request: ConnectRequest,
    ) -> Result<Response<Body>, Refusal> {
        let grants = request.rights.map(|typed| typed.parse()).transpose()?;
        if grants.as_ref().is_some_and(Vec::is_empty) {
            return Err(Refusal::invalid("say what the key may do, or leave `rights` out"));
        }
        let (program, device) = (request.program.parse()?, format!("made in {}", device(call)));
        let request = Request { program, grants: grants.unwrap_or_default(), device };
        let own = session.key.clone().map_or_else(|| self.token_for_keys(), Ok)?;
        let endpoints = session.client.endpoints().await?;
        let setup = Box::pin(session.client.set_up(&own, &endpoints, request)).await?;
        self.clients.until_known(&setup.key).await;
        Ok(json(&setup.json(None)))
    }
}
