//! Keys and settings for other programs, as `gossamer connect` makes them.

use gossamer_actions::rights::TypedRights;
use gossamer_actions::smb_setup::SmbSetup;
use gossamer_actions::text::spelling::spell_label;
use gossamer_actions::webdav_setup::WebDavSetup;
use gossamer_client::Token;
use gossamer_client::logins::{FormerPassword, PasswordRequest, Protocol};
use gossamer_client::programs::Request;
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::Deserialize;

use crate::answer::json;
use crate::logins::device;
use crate::opened::OpenedHost;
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

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SmbRequest {
    /// The default is the user who is signed in.
    person: Option<String>,
    #[serde(default)]
    replace: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WebDavRequest {
    /// The default is the user who is signed in.
    person: Option<String>,
    /// What the list of sessions calls it.
    #[serde(default)]
    device: String,
}

/// Whose password is made.
fn choose_person(named: Option<&str>, own: &Token) -> Result<String, Refusal> {
    let name = named.map(spell_label).or_else(|| own.client().map(str::to_owned));
    name.ok_or_else(|| Refusal::invalid("the token does not belong to a person: give `person`"))
}

impl Page {
    /// `POST /api/connect`.
    pub(crate) async fn connect(
        &self,
        call: &Call,
        session: &Session,
        request: ConnectRequest,
    ) -> Result<Response<Body>, Refusal> {
        let grants = match request.rights {
            Some(typed) => Some(Box::pin(typed.resolve(&session.client)).await?),
            None => None,
        };
        if grants.as_ref().is_some_and(Vec::is_empty) {
            return Err(Refusal::invalid("say what the key may do, or leave `rights` out"));
        }
        let (program, device) = (request.program.parse()?, format!("made in {}", device(call)));
        let request = Request { program, grants: grants.unwrap_or_default(), device };
        let own = session.key.clone().map_or_else(|| self.token_for_keys(), Ok)?;
        let endpoints = OpenedHost::of(call).prefer(session.client.endpoints().await?);
        let setup = Box::pin(session.client.set_up(&own, &endpoints, request)).await?;
        self.clients.until_known(&setup.key).await;
        Ok(json(&setup.json(None)))
    }

    /// `POST /api/connect/webdav`.
    pub(crate) async fn connect_webdav(
        &self,
        call: &Call,
        session: &Session,
        request: WebDavRequest,
    ) -> Result<Response<Body>, Refusal> {
        let own = session.key.clone().map_or_else(|| self.token_for_keys(), Ok)?;
        let name = &choose_person(request.person.as_deref(), &own)?;
        let named = Some(request.device).filter(|named| !named.is_empty());
        let device = &named.unwrap_or_else(|| format!("made in {}", device(call)));
        let endpoints = OpenedHost::of(call).prefer(session.client.endpoints().await?);
        let request =
            PasswordRequest { name, protocol: Protocol::WebDav, device, former: FormerPassword::Stays };
        let password = Box::pin(session.client.add_program_password(&own, request)).await?;
        self.clients.until_known(&password.key).await;
        Ok(json(&WebDavSetup::new(password, &endpoints).json()))
    }

    /// `POST /api/connect/smb`.
    pub(crate) async fn connect_smb(
        &self,
        call: &Call,
        session: &Session,
        request: SmbRequest,
    ) -> Result<Response<Body>, Refusal> {
        let own = session.key.clone().map_or_else(|| self.token_for_keys(), Ok)?;
        let name = &choose_person(request.person.as_deref(), &own)?;
        let device = format!("made in {}", device(call));
        let former = if request.replace { FormerPassword::Ends } else { FormerPassword::Stays };
        let request = PasswordRequest { name, protocol: Protocol::Smb, device: &device, former };
        let password = Box::pin(session.client.add_program_password(&own, request)).await?;
        self.clients.until_known(&password.key).await;
        let as_person = self.clients.of_key(&password.key)?;
        let setup = SmbSetup::new(password, Box::pin(as_person.shares()).await);
        Ok(json(&setup.json()))
    }
}
