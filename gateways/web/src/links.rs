//! Links, by which somebody without a key fetches one file until a date. A link is a key that may read this one file: it is listed by
//! `gossamer key ls`, checked by the cluster, and revoked like any other key.

use gossamer_proto::channel::Body;
use gossamer_proto::rights::Rights;
use gossamer_proto::{hex, name};
use hyper::{Response, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::files::get;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::{Call, nothing_here};
use crate::session::Session;

/// Prefix of the names of these keys.
const LINK_PREFIX: &str = "link-";
/// The characters that are percent-encoded in paths. Slashes are not.
const PATH: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.').remove(b'~');

#[derive(Deserialize)]
pub(crate) struct NewLinkRequest {
    name: String,
    until_ms: Option<u64>,
}

#[derive(Serialize)]
struct NewLinkResponse {
    url: String,
    key: String,
}

#[derive(Serialize)]
struct Link {
    key: String,
    name: String,
    until_ms: Option<u64>,
}

impl Page {
    /// `POST /api/links`.
    pub(crate) async fn make_link(
        &self,
        session: &Session,
        request: NewLinkRequest,
    ) -> Result<Response<Body>, Refusal> {
        let NewLinkRequest { name, until_ms } = request;
        name::check(&name)?;
        if until_ms.is_some_and(|until| until <= self.world.clock.unix_ms()) {
            return Err(Refusal::invalid("this date has passed"));
        }
        let Some(token) = self.clients.token() else {
            return Err(Refusal::invalid("this cluster has no token, so links would keep nobody out"));
        };
        session.client.object(&name, false).await?;
        let random = &self.world.random;
        let (key, secret) = (format!("{LINK_PREFIX}{}", hex(&random.id()[..8])), hex(&random.id()));
        let own = token.of_secret(&key, &secret).map_err(|error| Refusal::invalid(error.to_string()))?;
        session.client.add_key(&own, &[(name.clone(), Rights::READ)], until_ms).await?;
        self.clients.until_known(&own).await;
        let url = format!("/share/{key}.{secret}/{}", utf8_percent_encode(&name, PATH));
        Ok(json(&NewLinkResponse { url, key }))
    }

    /// `GET /api/links`.
    pub(crate) async fn links(&self, session: &Session) -> Result<Response<Body>, Refusal> {
        let keys = session.client.keys().await?;
        let links = keys.into_iter().filter(|key| key.name.starts_with(LINK_PREFIX)).filter_map(|key| {
            let (name, _) = key.grants.into_iter().next()?;
            Some(Link { key: key.name, name, until_ms: key.until_ms })
        });
        Ok(json(&links.collect::<Vec<_>>()))
    }

    /// `DELETE /api/links/KEY`.
    pub(crate) async fn end_link(&self, session: &Session, key: &str) -> Result<Response<Body>, Refusal> {
        if !key.starts_with(LINK_PREFIX) {
            return Err(Refusal::invalid("this is not a link"));
        }
        session.client.end_key(key).await?;
        Ok(status(StatusCode::NO_CONTENT))
    }

    /// `GET /share/KEY/NAME`, for anybody. A wrong secret is answered like one that has ended.
    pub(crate) async fn follow_link(&self, call: &Call, link: &str) -> Response<Body> {
        self.serve_link(call, link).await.unwrap_or_else(|refusal| refusal.answer_as_text())
    }

    async fn serve_link(&self, call: &Call, link: &str) -> Result<Response<Body>, Refusal> {
        let incomplete = || Refusal::missing("This link is incomplete. Ask for another one.");
        if !matches!(call.parts.method.as_str(), "GET" | "HEAD") {
            return Err(nothing_here());
        }
        let (key, name) = link.split_once('/').ok_or_else(incomplete)?;
        let (key, secret) =
            key.split_once('.').filter(|(key, _)| key.starts_with(LINK_PREFIX)).ok_or_else(incomplete)?;
        let name = percent_decode_str(name).decode_utf8().map_err(|_| incomplete())?;
        let own = self
            .clients
            .token()
            .and_then(|token| token.of_secret(key, secret).ok())
            .ok_or_else(incomplete)?;
        let client = self.clients.of_key(&own)?;
        let answered = get::get(self, &client, call, &name, !call.query("save").is_empty()).await;
        let Err(refusal) = answered else { return answered };
        Err(match refusal.why {
            RefusalKind::Invalid => incomplete(),
            // Its key is valid, so the name is another.
            RefusalKind::Denied
                if client.keys().await.is_ok_and(|all| all.iter().any(|known| known.name == key)) =>
            {
                incomplete()
            }
            RefusalKind::Denied => Refusal::missing("This link has ended. Ask for another one."),
            RefusalKind::Missing => Refusal::missing("The file of this link is no longer there."),
            _ => refusal,
        })
    }
}
