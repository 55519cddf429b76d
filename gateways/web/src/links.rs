//! Makes, lists, ends and serves [links](gossamer_client::link).

use gossamer_client::KeyInfo;
use gossamer_client::folders::last_part;
use gossamer_client::link::{KEY_PREFIX, Link, encoded};
use gossamer_proto::channel::Body;
use gossamer_proto::name::{self, is_folder};
use hyper::header::{HeaderValue, LOCATION};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::files::{archive, get, shared_folder};
use crate::page::Page;
use crate::qr::Qr;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::{Call, nothing_here};
use crate::session::Session;

#[derive(Deserialize)]
pub(crate) struct NewLinkRequest {
    name: String,
    until_ms: Option<u64>,
    /// The address of the page, with which the QR code begins.
    base: Option<String>,
}

#[derive(Serialize)]
struct NewLinkResponse {
    url: String,
    key: String,
    /// `None` if the link is too long for a code.
    qr: Option<Qr>,
}

#[derive(Serialize)]
struct ListedLink {
    key: String,
    name: String,
    until_ms: Option<u64>,
    /// Its file has left that name.
    asleep: bool,
    /// Nothing has that name, but the link opens whatever gets it.
    gone: bool,
}

impl Page {
    /// `POST /api/links`.
    pub(crate) async fn make_link(
        &self,
        session: &Session,
        request: NewLinkRequest,
    ) -> Result<Response<Body>, Refusal> {
        let NewLinkRequest { name, until_ms, base } = request;
        if is_folder(&name) { name::check_scope(&name) } else { name::check(&name) }?;
        if until_ms.is_some_and(|until| until <= self.world.clock.unix_ms()) {
            return Err(Refusal::invalid("this date has passed"));
        }
        let Some(token) = self.clients.token() else {
            return Err(Refusal::invalid("this cluster has no token, so links would keep nobody out"));
        };
        if !is_folder(&name) {
            session.client.object(&name, false).await?;
        } else if !session.client.has_folder(&name).await? {
            return Err(Refusal::missing(format!("there is no folder {name}")));
        }
        let link = Link::draw(name, &*self.world.random);
        let key = link.key(&token).map_err(|error| Refusal::invalid(error.to_string()))?;
        session.client.add_key(&key, &[link.grant()], until_ms).await?;
        self.clients.until_known(&key).await;
        let qr = base.and_then(|base| Qr::of(&(base + &link.path())).ok());
        Ok(json(&NewLinkResponse { url: link.path(), key: link.key_name, qr }))
    }

    /// `GET /api/links`.
    pub(crate) async fn links(&self, session: &Session) -> Result<Response<Body>, Refusal> {
        let keys = session.client.keys_with_gone().await?;
        let links = keys.into_iter().filter(|key| key.name.starts_with(KEY_PREFIX)).filter_map(|key| {
            let name = awake_scopes(&key).next().or_else(|| key.asleep.first())?.clone();
            let (asleep, gone) = (key.asleep.contains(&name), key.gone.contains(&name));
            Some(ListedLink { key: key.name, name, until_ms: key.until_ms, asleep, gone })
        });
        Ok(json(&links.collect::<Vec<_>>()))
    }

    /// `DELETE /api/links/KEY`.
    pub(crate) async fn end_link(&self, session: &Session, key: &str) -> Result<Response<Body>, Refusal> {
        if !key.starts_with(KEY_PREFIX) {
            return Err(Refusal::invalid("this is not a link"));
        }
        session.client.end_key(key).await?;
        Ok(status(StatusCode::NO_CONTENT))
    }

    /// `GET /share/KEY/NAME`, for anybody. A wrong secret is answered like one that has ended.
    pub(crate) async fn follow_link(&self, call: &Call) -> Result<Response<Body>, Refusal> {
        if !call.is_read() {
            return Err(nothing_here());
        }
        let (link, token) =
            Link::of_path(call.parts.uri.path()).zip(self.clients.token()).ok_or_else(incomplete)?;
        let session = self.of_key(&token, link.key(&token).map_err(|_| incomplete())?)?;
        let keys = session.client.keys().await.map_err(|error| for_guest(error.into()))?;
        let own =
            keys.iter().find(|key| key.name == link.key_name && !key.grants.is_empty()).ok_or_else(ended)?;
        let Some(scope) = awake_scopes(own).find(|scope| contains(scope, &link.name)) else {
            return redirect(&find_way(own, &link.name, call)?);
        };
        let (client, name) = (&session.client, &link.name);
        let answered = match is_folder(name) {
            true if call.query("zip").is_empty() => shared_folder::show(client, call, scope, name).await,
            true => archive::archive(self, &session, call, name).await,
            false => get::get(self, client, call, name, !call.query("save").is_empty()).await,
        };
        answered.map_err(for_guest)
    }
}

fn awake_scopes(key: &KeyInfo) -> impl Iterator<Item = &String> {
    key.grants.iter().map(|(scope, _)| scope).filter(|scope| !key.asleep.contains(scope))
}

fn contains(scope: &str, name: &str) -> bool {
    name == scope || (is_folder(scope) && name.starts_with(scope))
}

/// Returns the relative address that is meant by a name which a link does not open.
fn find_way(key: &KeyInfo, name: &str, call: &Call) -> Result<String, Refusal> {
    let left = || key.asleep.iter().chain(key.former_scopes.iter().rev());
    // Programs for messages drop a slash at the end of a link.
    if let Some(folder) = awake_scopes(key).chain(left()).find(|scope| scope.strip_suffix('/') == Some(name))
    {
        return Ok(format!("{}/", encoded(last_part(folder))));
    }
    let former = left().find(|scope| contains(scope, name)).ok_or_else(incomplete)?;
    let present = awake_scopes(key).find(|scope| is_folder(scope) == is_folder(former)).ok_or_else(gone)?;
    let uri = &call.parts.uri;
    // The first three slashes are those of `/share/KEY/`.
    let upwards = "../".repeat(uri.path().matches('/').count().saturating_sub(3));
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    Ok(format!("{upwards}{}{}{query}", encoded(present), encoded(&name[former.len()..])))
}

fn redirect(to: &str) -> Result<Response<Body>, Refusal> {
    let mut response = status(StatusCode::FOUND);
    response.headers_mut().insert(LOCATION, HeaderValue::from_str(to).map_err(|_| incomplete())?);
    Ok(response)
}

/// A refusal in words for somebody who knows nothing of keys.
fn for_guest(refusal: Refusal) -> Refusal {
    match refusal.why {
        RefusalKind::Invalid => incomplete(),
        RefusalKind::Denied => ended(),
        RefusalKind::Missing => gone(),
        _ => refusal,
    }
}

fn incomplete() -> Refusal {
    Refusal::missing("This link is incomplete. Ask for another one.")
}

fn gone() -> Refusal {
    Refusal::missing("What this link leads to is no longer there.")
}

fn ended() -> Refusal {
    Refusal::missing("This link has ended. Ask for another one.")
}
