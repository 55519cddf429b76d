//! `/api/links`: makes, lists and ends links.

use gossamer_actions::folder;
use gossamer_actions::rights::{choose_limit, list_links};
use gossamer_client::link::{KEY_PREFIX, LinkRequest};
use gossamer_proto::name::{self, is_folder};
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::page::Page;
use crate::qr::Qr;
use crate::refusal::Refusal;
use crate::session::Session;

#[derive(Deserialize)]
pub(crate) struct NewLinkRequest {
    name: String,
    until_ms: Option<u64>,
    /// The address of the page, with which the QR code begins.
    base: Option<String>,
    /// What guests have to know.
    password: Option<String>,
    /// Guests upload instead of reading.
    upload: Option<WantedLimit>,
}

/// What is left out has its default.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WantedLimit {
    files: Option<u64>,
    bytes: Option<u64>,
}

#[derive(Serialize)]
struct NewLinkResponse {
    url: String,
    key: String,
    /// When it ends, which is no later than the key that has made it.
    until_ms: Option<u64>,
    /// `None` if the link is too long for a code.
    qr: Option<Qr>,
}

impl Page {
    /// `POST /api/links`.
    pub(crate) async fn make_link(
        &self,
        session: &Session,
        request: NewLinkRequest,
    ) -> Result<Response<Body>, Refusal> {
        let NewLinkRequest { name, until_ms, base, password, upload } = request;
        if is_folder(&name) { name::check_scope(&name) } else { name::check(&name) }?;
        if until_ms.is_some_and(|until| until <= self.world.clock.unix_ms()) {
            return Err(Refusal::invalid("this date has passed"));
        }
        let Some(token) = self.clients.token() else {
            return Err(Refusal::invalid("this cluster has no token, so links would keep nobody out"));
        };
        if !is_folder(&name) {
            session.client.object(&name, false).await?;
        } else if !folder::exists(&session.client, &name).await? {
            return Err(Refusal::missing(format!("there is no folder {name}")));
        }
        let limit = upload.map(|wanted| choose_limit(&name, wanted.files, wanted.bytes)).transpose()?;
        let password = match password {
            Some(password) => Some(self.passwords.hash(password).await?),
            None => None,
        };
        let request = LinkRequest { name, until_ms, password, limit };
        let (link, key) =
            Box::pin(request.make(&session.client, session.key.as_ref().unwrap_or(&token))).await?;
        self.clients.until_known(&key).await;
        // The address is shown only once, so a failure must not withhold it.
        let stored = Box::pin(session.client.find_holder(&link.key_name)).await.ok().flatten();
        let until_ms = stored.map_or(until_ms, |key| key.until_ms);
        let qr = base.and_then(|base| Qr::of(&(base + &link.path())).ok());
        Ok(json(&NewLinkResponse { url: link.path(), key: link.key_name, until_ms, qr }))
    }

    /// `GET /api/links`.
    pub(crate) async fn links(&self, session: &Session) -> Result<Response<Body>, Refusal> {
        Ok(json(&list_links(&session.client).await?))
    }

    /// `DELETE /api/links/KEY`.
    pub(crate) async fn end_link(&self, session: &Session, key: &str) -> Result<Response<Body>, Refusal> {
        if !key.starts_with(KEY_PREFIX) {
            return Err(Refusal::invalid("this is not a link"));
        }
        session.client.end_key(key).await?;
        Ok(status(StatusCode::NO_CONTENT))
    }
}
